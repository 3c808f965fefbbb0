// Package produce is the last stage of the command: records to outcomes. It implements `omnibus produce` and `omnibus replay`. Both
// send the records of an input.Reader through a producer, count and report their outcomes, and write the failed ones to a
// dead-letter file.
//
//	produce.go, replay.go  the commands and their flags
//	run.go                 opens cluster, input and producer
//	job.go                 the path of a record
//	outcome_counter.go, summary.go  outcomes and the exit code
//	resume.go              --resume and --follow, with a bookmark of package follow: the start and the end of a run
//	resume_filter.go, in_doubt.go  which lines such a run sends
//	journal.go             --journal
//	folder.go              --resume with folders and patterns, through a journal
//	dry_run.go             --dry-run
//	dlq.go                 the dead-letter file
//	monitor.go             the goroutine that shows progress and gives up
//
// The counts of a summary always satisfy these invariants:
//
//	read     = accepted + skipped
//	accepted = acked + not_written + unknown
//
// A record is read once it was taken from the input. It is skipped if the producer never accepted it: it was bad input, or
// the run was given up at this record. It is unknown if the command ended before its outcome was known. With --dlq, the
// dead-letter file has all records that were read and not acked, except bad input under --on-bad-input skip, and records
// that are unknown because of acks=0.
//
// The path of a record allocates nothing and reads no clock. Acknowledgements are counted by batch; only -o has a callback
// for each record. Latencies and rates come from the producer's statistics. Taking all counts from there was rejected,
// because these statistics have neither offsets nor the records that failed.
package produce
