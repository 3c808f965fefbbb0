package checkpoint

import (
	"context"
	"errors"
)

// A restart has two steps, which are the same for every source: RecoverOrResend for each topic, and then Decide for each record. The
// caller only says whether records in doubt are sent again, and how it waits for open records.

// RecoverOrResend is [Topic.Recover], but continues at the checkpoints of the partitions in doubt if resend returns true.
func (t *Topic) RecoverOrResend(ctx context.Context, resend func(*InDoubtError) bool) (*Cursor, error) {
	for {
		cursor, err := t.Recover(ctx)
		doubt, inDoubt := errors.AsType[*InDoubtError](err)
		if !inDoubt || !resend(doubt) {
			return cursor, err
		}
		t.ResendFromCheckpoint(doubt)
	}
}

// Decide returns what to do with the partition's next record. Unless that is Skip or DeadLetter, it may be asked about the same record again.
//
// If the record needs new sequences, Decide calls drain, which reports whether the partition has no open record, and may wait for that. It
// returns Renew if the sequences cannot be renewed yet. If the log may have the record, Decide calls resend, and returns Stop unless that
// returns true.
//
// extra is the number of records that the log has and the source should have, which shows that the source is an older copy.
func (c *Cursor) Decide(partition int32, r *Record, drain func() bool, resend func(*InDoubtError) bool) (action Action, extra int) {
	for {
		action, doubt := c.advance(partition, r)
		switch {
		case action == Renew && drain():
			unmatched, done := c.renew(partition, r)
			if extra += unmatched; !done {
				return Renew, extra
			}
		case action == Stop && resend(doubt):
			c.switchToOwnProducerID(partition, 0)
		default:
			return action, extra
		}
	}
}
