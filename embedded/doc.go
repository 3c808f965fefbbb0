// Package embedded is a durable Kafka broker inside the calling process. `omnibus serve` and `omnibus produce --embedded` use
// it. It is meant for a first try, for local development and for tests. It wraps kfake, the fake cluster of franz-go, and adds
// what kfake lacks to run for a long time. kfake.md lists the faults of kfake that it works around.
//
// Limits. The broker is one node in one process: nothing is replicated, so acks=all means one machine's fsync at best, and
// min.insync.replicas is accepted and never enforced. It does not throttle, and one goroutine does most of its work. It has
// neither TLS nor SASL: the filter protects against accidents, not against attackers. With acks=0 it silently drops records
// that it rejects, where Kafka closes the connection. After a crash it reads every segment into memory while it starts. To move
// on to Apache Kafka, only the client's address must be changed.
//
// A directory holds:
//
//	omnibus.lock    locked by the one process that has the directory open
//	holder.json     that process's id and the address it listens on
//	clean-stop      exists only between a clean Close and the next Open
//	settings.json   settings that persist until they are changed: retention, partitions of a new topic
//	log/            kfake's own files (see internal/logdir)
//	lost/           bytes that were removed when a log was repaired, because they were not a complete batch
//
// Invariants, each with a test:
//
//  1. An acknowledged record survives kill -9 of the process. Unless NoSync is set, it was also fsynced before the
//     acknowledgement, and so was the directory entry of its segment (dirSyncer).
//
//  2. After a batch could not be written, nothing more is acknowledged: the broker drops every connection and stops
//     (Broker.Done, Broker.Err). kfake alone would respond to the client's retry of that batch with "duplicate, written".
//
//  3. Bytes that are not a Kafka request never reach kfake: an unknown API key makes kfake panic, and it allocates whatever
//     size the first four bytes contain (1.1 GiB for "GET "). The filter reads a frame's first twelve bytes and streams the
//     rest. A frame that has begun must arrive within a time limit, and the total size of all arriving frames is bounded
//     (memoryLimiter).
//
//  4. Only one process can use a directory. A second one gets an [*InUseError] with the holder's process id and address.
//
//  5. Idempotent producers write nothing twice, even after a crash: the last batches of each producer are read from the log at
//     every start. Epochs are kept for each partition, as on a real broker (producerIDMapper).
//
//  6. A topic that is created on first use is saved in the directory before its first record. Names and numbers that Kafka
//     does not accept are rejected (topicCreationHandler).
//
//  7. Acknowledged records are kept unless a retention is configured, for the broker or a topic. Retention never deletes a
//     partition's last batch, so offsets never start again, and it deletes nothing of a compacted topic.
//
//  8. A topic's setting that Kafka does not accept is rejected in every kind of request (checkSettings). If Kafka accepts a setting that
//     has no effect here, the log has a warning (settingRule.noEffect).
//
// Other differences from a real broker: the sequences of an idempotent producer wrap one number too early, after 2,147,483,647
// records to one partition; the producer is then rejected (OUT_OF_ORDER_SEQUENCE_NUMBER). Consumers see other producer ids than
// the producers have. With acks=0 an error is ignored, where Kafka closes the connection. kfake ignores a failed fsync. On
// disk, topics are not compacted. Offsets that DeleteRecords removed may be back after a crash. In memory, DescribeProducers
// fails, and retention applies to compacted topics.
//
// Rejected: parsing whole requests before kfake does (a second copy of every byte to detect what a header shows); kfake's own
// retention and compaction (see deleteExpired); a separate state of producers next to kfake's, which would have to predict every
// decision of kfake.
package embedded
