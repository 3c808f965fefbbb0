// Package copy tests `omnibus copy` as a process, between two clusters of real Kafka. Another client writes the source and reads
// the target. Package registry has the test with schemas.
//
//	OMNIBUS_TEST_RECORDS=5000000 OMNIBUS_TEST_KILLS=100 go test -v -timeout 0 ./copy
//	OMNIBUS_TEST_RECORDS=5000000 go test -v -timeout 0 -tags perf -run TestPerf ./copy
//
//	kills_test.go      the command and brokers of both sides are killed
//	move_test.go       the steps of docs/move.md, with kills, and with Java's consumers
//	shop_test.go       the topics and schemas of that move
//	source_test.go     a source with aborted transactions, tombstones and gaps
//	verdict_test.go    whether the target has the same records
//	perf_test.go       CPU time, rate and memory
//	move_perf_test.go  the same for 200 topics
//	rivals_test.go     MirrorMaker 2, and a pipe of two kcats
package copy
