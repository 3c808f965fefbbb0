// Package checkpoint lets the next process continue where the log ends, if the source of the records can be read again: a file, a
// journal or a table. A [Checkpointer] keeps the [Checkpoint] of a running producer; [Topic.RecoverOrResend] and [Cursor.Decide] drive a restart.
//
// Brokers count the records of a producer in each partition: a batch has the sequence of its first record, and the leader accepts
// only the batch that follows. The records of a partition are numbered in the order of the source, and a PartitionCheckpoint ties a sequence to
// a position. So no batch needs to be written down before it is sent:
//
//	source     [ 1 2 3 4 5 6 7 8 9 … ]        positions, which rise
//	partition 0  0   1     2   3              sequences; a PartitionCheckpoint says "sequence 1 is the first record at or after position 2"
//	partition 1    0   1 2   3   4
//
// A restart reads the records that each log has after its checkpoint (restart.go, progress.go), and compares them with the source's
// (decide.go). The first record that the log lacks gets the next sequence of the inherited producer id, because a request of the
// dead process may still arrive. Then the leader accepts either that request or the new one, whichever is first. If the old
// request had other batch boundaries, the leader is ahead of this process, which must begin again ([idempotence.ErrLateRequests]).
//
// Invariants:
//
//  1. A record after the checkpoint is skipped only if the log has a record with its checksum in its place. What cannot be compared is
//     a doubt. For the records before the checkpoint, the source ensures that they are the ones that were sent.
//  2. An acknowledgement under a producer id that another process may hold is not evidence: the batch is read back before it moves
//     the checkpoint (confirm.go). Records that no earlier process can have sent go under the process's own id.
//  3. A checkpoint passes only records that are in the log, or were rejected and are listed in it. The first record without a certain
//     outcome ends the run ([Checkpointer.Stop]), and the next run finds out what became of it.
//  4. A PartitionCheckpoint is durable before the first record of its epoch is sent. An epoch begins with each producer id and after a rejected
//     record. Between epochs a PartitionCheckpoint only saves work, and is written now and then.
//  5. Doubt needs a reason: a record that may have been sent, or a log that has lost acknowledged records. After a clean end no
//     record may have been sent (PartitionCheckpoint.Closed).
//  6. Checkpoints belong to one cluster. On another one every topic is in doubt, and nothing in them changes (in_doubt.go).
//
// At a [InDoubtError] the caller either stops or has the records sent again, so that some may be there twice. Skipping them was
// rejected: the checkpoint says where the doubt begins, and nothing says where it ends.
//
// Rejected: writing each batch down before it is sent. That needs a disk sync for each group of batches, where this design needs
// none, and batch boundaries that survive the process. Also rejected: a witness in Kafka, such as a group's offsets, that would
// expose every old copy of the checkpoints. It needs another right, is forgotten after seven days, and shows as lag in alerts.
package checkpoint
