// Package core makes the sender's decisions and does nothing else: it reads no clock, starts no goroutine and does no I/O. Each
// method with a time parameter is a step: it handles an event and calls the Effects that follow from it. The same events at the
// same times always have the same effects, so any interleaving can be written as a script (testdata/*.txt) or replayed from a
// seed.
//
// # The order of a partition
//
// A Partition is the sender's state of a partition. It has the list of batches without an outcome, oldest first:
//
//	batches:  [ in flight | in flight | waiting (retry) | waiting | waiting, still open ]
//	                  oldest                                              newest
//
// 1. Batches in this list never change places. When a batch must be sent again, its state changes from in flight to waiting, and
// it stays where it is. So a retry cannot change the order: there is no queue to put the batch back into.
//
// 2. The first waiting batch leaves next. Only the probe (unresolved.go), which was sent before, may pass it. While a waiting retry
// has newer batches in flight, nothing leaves until these are answered.
//
// 3. A retry leaves when no batch of the partition is in flight, and new batches may follow it. With idempotence, only one batch
// may be in flight after a start (KAFKA-15591), a change of leader or epoch, a long pause, old records, or a lost response.
// Otherwise the limit is max.in.flight.
//
// # When a batch leaves
//
// A batch leaves for one of these reasons:
//
//   - It is full: it has batch.size bytes while no batch of the partition is in flight, four times as many for each batch in
//     flight, and at most BatchBytesMax.
//   - Its linger is over.
//   - A caller waits for it (Send, Wait, Flush, memory) and no batch of the partition is in flight.
//   - It is a retry whose backoff is over.
//   - The producer closes.
//
// A request also takes batches that would leave soon anyway (piggyback; see addLingeringBatches). A request that would only wait at the
// broker waits in the producer instead, unless a batch is full (pace.go, gather.go). For distant brokers, requests grow (window.go), and a
// broker may get more connections (connections.go).
//
// # Sequences
//
// Only the core assigns sequences. A batch gets its sequence from the partition's idempotence.SequenceState when it departs, and keeps
// it for all retries. If a batch fails without being in the log, its sequences are missing there, and the partition has a gap.
// Then nothing leaves until no batch is in flight and the oldest batch is not in doubt, and the partition goes on in its next
// epoch. (Batches after the missing one cannot be in the log either, because a broker accepts sequences only in order.)
//
// When a response is lost, or says that a sequence is out of order (45), the partition settles (unresolved.go, package idempotence): the
// core asks the leader which batches it has. Until the response is known, no batch is sent again under another sequence. Nor is a
// batch split that was rejected after an earlier response for it was lost (split.go).
package core
