// Package copy tests `omnibus copy` as a process, between two clusters of real Kafka. Another client writes the source and reads
// the target. Package registry has the test with schemas.
//
//	OMNIBUS_TEST_RECORDS=5000000 OMNIBUS_TEST_KILLS=100 go test -v -timeout 0 ./copy
//	OMNIBUS_TEST_RECORDS=5000000 go test -v -timeout 0 -tags perf -run TestPerf ./copy
//
//	kills_test.go    the command and brokers of both sides are killed
//	source_test.go   a source with aborted transactions, tombstones and gaps
//	verdict_test.go  whether the target has the same records
//	perf_test.go     CPU time, rate and memory
//	rivals_test.go   MirrorMaker 2, and a pipe of two kcats
package copy
