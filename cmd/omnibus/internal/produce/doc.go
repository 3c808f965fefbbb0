// Package produce is the last stage of the command: records to outcomes. It implements produce, replay and copy. Each is
// one run, which takes records from a source and gives them to a sink. It counts and reports their outcomes, and writes the failed ones
// to a dead-letter file. Only newRun knows which source and sink the flags ask for.
//
//	                     source          sink
//	files, a pipe        streamSource    producerSink
//	--transaction        streamSource    transactionSink
//	--journal            streamSource    journalSink
//	--dry-run            streamSource    checkSink
//	--resume             bookmarkSource  bookmarkSink
//	--resume of folders  folderSource    positionSink
//	copy                 topicSource     producerSink
//	copy --resume        topicSource     positionSink
//	copy --dry-run       topicSource     checkSink
//
// Sources and sinks do not know the run. They share only these parts of it:
//
//	destination  the cluster and the topic
//	ledger       what became of each record that was read, and whether the reading goes on
//	display      progress, the lines of -o, and what a service shows
//
// Start with modes.go, run.go, source.go and sink.go. All runs have one Summary, and one table of exit codes in summary.go.
//
// For records that are sent from memory, the counts of a summary satisfy these invariants:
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
