// Package accumulator is stage 5 of the pipeline: fed by Enqueue on the callers' goroutines, drained by the send loop, owned by
// no single goroutine. Each partition has its own lock, which is held while one record is copied.
//
// # Appending
//
// A Partition keeps only its open batch. Older batches belong to the sender, which keeps the batches of a partition in a list
// that is never reordered (see the package doc of sender). A Partition leaves partition events for the sender in its mailbox, and then puts
// itself on the inbox, the list of partitions with partition events:
//
//	Append: lock partition -> room? -> record is appended -> unlock
//	            | no room                  | first record of a batch?
//	            v                          | batch has reached the size set by SetFullBatchBytes? (Batch.Full)
//	        unlock, take slabs             | a caller waits?
//	        from the pool (may wait),      v
//	        lock again, look again     mailbox -> inbox of the send loop, which sleeps until then
//
// 1. The partition's lock and the pool's lock are never held together, and no lock is held during a wait.
//
// 2. If one Append returns before another begins, its record comes first. New records always go to the newest batch, and the
// sender gets the batches in the order of their first records, because the mailbox is filled under the partition's lock.
//
// 3. The sender is notified twice for a batch: of its first record, and when it reaches the size set by Partition.SetFullBatchBytes. The
// records in between cost only the copy. While the partition's broker has as many requests in flight as it may have, the event
// waits until one of them ends and does not wake the send loop (Leader.SetSaturated). Nor does a batch that will linger: its
// caller only makes sure that the loop's alarm rings in time (Inbox.WakeBy). At modest rates most records begin a batch.
//
// # Rejected
//
// Java's RecordAccumulator keeps the whole deque here and has the sender scan all partitions in every pass: with 10,000
// partitions that scan is what the client does all day.
package accumulator
