// Package idempotence finds out which of a producer's batches a partition's leader has: after a response was lost, or after the broker
// rejected a sequence as out of order. The sender asks the leader ([QueryLeader], over a control connection), [StateQuery.Evaluate] says
// what the response proves, and [InDoubtResolver.NextStep] returns what the sender does next. Package checkpoint asks the same after a restart.
//
// # Why a producer must ask
//
// A broker remembers the last five batches of a producer and recognizes them when they are sent again. Its snapshot keeps only
// one. So after a restart of the broker, four of five batches whose responses were lost are rejected as out of order (45) although
// they are in the log. The same error is the response to a batch that follows a missing one. Clients that take 45 to mean
// "missing", bump their epoch and send again, write those four batches twice. Java's producer and franz-go do that.
//
// DescribeProducers (KIP-664) returns the last sequence L that a broker has of a producer id and epoch. A follower answers too,
// from a log that may lack records of the leader's. So the response counts only if the broker then confirms that it leads the
// partition, in the leader epoch that the client knows (OffsetForLeaderEpoch):
//
//		open batches   |  in the log  |  in the log  |  in the log, ends at L  |  not there  |  not there
//		                 oldest                        sent again: recognized     goes on at L+1
//
//	 1. A batch that ends at or before L is in the leader's log. Every broker recognizes the batch that ends at L. If that one
//	    is sent again with acks=all, it is answered once the replicas have it, which proves all batches before it. Without that
//	    confirmation L may be above the high watermark, and be lost with this leader.
//	 2. Sequences never change while a request may still be under way. If a broker reads a request late, from a dead connection,
//	    that request is then a harmless duplicate. The partition takes its next epoch only if a sequence in between is missing,
//	    because its batch expired or was rejected.
//	 3. The leader may remember nothing of the producer: the state expired by the timestamps of the records, or was truncated.
//	    Then the log itself is read back, headers only, from the first record that can belong to an open batch to the leader's
//	    log end offset. The high watermark is not enough, because batches may stand above it. Batches found there are in the log.
//	    If retention deleted some of that range, or may have, because the log begins with nothing older, nothing can be proven,
//	    and the batches stay in doubt.
//	    If nothing was acked yet, a leader that remembers nothing is the ordinary case, and no broker forgets within minutes. So
//	    the leader is believed, unless the records are so old that it does forget the producer, or it rejected a sequence.
//	 4. A batch that is in the log, but was not answered, gets the offset in its header in the log. If the log cannot be read it
//	    gets none: another producer may have written in between, so counting would be a guess. A batch that the log lacks
//	    although it has a later one was deleted, or was skipped by a leader that forgot the producer and takes any sequence. It
//	    stays in doubt.
//	 5. Acked records are reported as lost only if the log proves it: it ends before them, or has other records in their place.
//	    Retention and compaction remove records too, and raise no alarm. A producer with checkpoints asks each new leader for that proof.
//	 6. A batch that was read in the log is in the log, whatever DescribeProducers says: that table may lag. So batches in doubt get new
//	    sequences only after the log was read.
//
// # The stages of a partition
//
//	Settled ─response lost, sequence rejected─▶ Unsettled ──nothing in flight──▶ Querying
//	   ▲                                           ▲                              │
//	   │                                           └──no response, other leader─────┤
//	   ├──none or only the oldest is in the log: it is sent next──────────────────┤
//	   ├──a sequence is missing: next epoch───────────────────────────────────────┤
//	   │                                                                          ▼
//	   ├──offsets found, or given up── Locating ◀─▶ Relocating ◀──ack── Confirming (several are in the log: the newest is resent)
//	   │                                                ▲
//	   └──none is recognized: unknown── Guessing ──ack──┘    (the leader cannot be asked, and a sequence was rejected: newest first)
//
// Asking and reading need READ on the topic. A client that may only write is rejected once. Its batches are then sent again,
// oldest first. If a broker returns error 45, which proves that it remembers the producer, they are sent newest first until the
// broker recognizes one: all batches before that one are in the log. A broker rejects a wrong guess and never appends it.
//
// A request that keeps failing counts as unavailable. If the broker lacks DescribeProducers, or it fails again after the broker has
// confirmed that it leads, the log is read instead. If the whole query keeps failing, the sender may proceed like a client that may
// only write.
//
// Rejected: the high watermark in place of OffsetForLeaderEpoch. A dead process's batch above it would count as missing, and be
// written again under new sequences.
//
// Rejected: asking after every retriable error. A batch that a broker rejects before it appends is not in the log. Only lost
// connections, errors after an append, changed leaders and rejected sequences put a batch in doubt.
package idempotence
