// Package resume lets the next process continue where the log ends, if the source of the records can be read again, such as a
// file or a journal. A [Ledger] keeps the [Marks] of a running producer; a [Cursor] skips the records that the log already has.
//
// Brokers count the records of a producer in each partition: a batch has the sequence of its first record, and the leader accepts
// only the batch that follows. So if the records of a partition are always numbered in the order of the source, the leader's last
// sequence says how much of the source the log has, and no batch needs to be written down before it is sent:
//
//	source     [ 1 2 3 4 5 6 7 8 9 … ]        positions, which rise
//	partition 0  0   1     2   3              sequences; a Mark says "sequence 1 is the first record at or after position 2"
//	partition 1    0   1 2   3   4
//
// After a restart the leader of each partition is asked for its last sequence. The records up to there are skipped, and the
// next record gets the next sequence. A request of the dead process may still arrive. Then the leader accepts either that
// request or the new one, whichever is first, and refuses the other; both hold the same records. If the old request had other
// batch boundaries, the leader's sequence is then ahead of this process's, which must begin again ([ErrOvertaken]).
//
// Three rules hold there:
//
//  1. A Mark is durable before the first record of its epoch is sent. An epoch begins with each partition and after a
//     refused record, and seldom otherwise. Between epochs a Mark only saves work, and is written now and then.
//  2. A record without a certain outcome stays open. The first one ends the run ([Ledger.Stop]), and the next run finds out
//     what became of it.
//  3. The source yields the same records in the same order, and each record goes to the same partition. The caller ensures that.
//
// If a log lost, forgot or never had some records, no sequence says how far it got. Then [Topic.Recover] returns a
// [DoubtError], and its caller either stops or continues at the marks ([Topic.Again]), so that some records may be there twice.
// Skipping those records was rejected: the last mark says where the doubt begins, and nothing says where it ends.
//
// Rejected: writing each batch down before it is sent. That needs a disk sync for each group of batches, where this design needs
// none, and batch boundaries that survive the process.
package resume
