package checkpoint

import (
	"slices"

	"github.com/omnibus-kafka/omnibus/internal/idempotence"
)

// Record is a record of the source. Its slices are read only while the log has records to compare, see [Cursor.NeedsRecordContents].
type Record struct {
	Position   uint64
	Key, Value []byte
	Headers    []byte // encoded by recordbatch.AppendHeader
	// AnyHeaders is set if an earlier process gave the record other headers.
	AnyHeaders bool
	// New is set if no earlier process can have sent this record or a later one of its partition.
	New bool
}

// Action is what to do with a record of the source.
type Action uint8

// The actions.
const (
	// Send the record.
	Send Action = iota
	// Skip the record: it is in the log, or was dead-lettered.
	Skip
	// DeadLetter means to store the record as a dead letter: an earlier process may have ended before it did that.
	DeadLetter
	// Renew means that the record needs new sequences, for which the partition's open records must finish first.
	Renew
	// Stop the partition: it is not known whether the log has the record.
	Stop
)

// partitionCursor decides what happens to each record of one partition. It has no lock, clock or I/O.
type partitionCursor struct {
	known bool   // the partition has a checkpoint
	from  uint64 // the records before this position are finished
	// rejected has the positions of rejected records that are still to be dead-lettered, deadLettered those of the others. Both are sorted.
	rejected, deadLettered []uint64
	gap                    uint64 // see PartitionCheckpoint.Gap

	// logged has the checksums of the log's records after from, 0 for one that was removed. next is the sequence of the first.
	logged []uint64
	next   int32
	// unseen is why the log may have had further records, or nil.
	unseen error

	// inherited is set while the next record would be sent under the producer id of an earlier process.
	inherited bool
	renewedAt uint64 // the last position for which the sequences were renewed
}

func newPartitionCursor(pc PartitionCheckpoint, p logProgress) partitionCursor {
	c := partitionCursor{
		known:        true,
		from:         pc.From,
		rejected:     sorted(pc.Rejected),
		deadLettered: sorted(pc.DeadLettered),
		logged:       p.logged,
		next:         pc.Next,
		unseen:       p.unseen,
		inherited:    pc.isOpen(),
	}
	if c.inherited {
		c.gap = pc.Gap
	}
	return c
}

// advance returns the action for the partition's next record, and with Stop the reason. vanished is how many records the source
// may have lost between from and this one. Only Skip and DeadLetter consume the record.
func (c *partitionCursor) advance(r *Record, vanished int) (Action, error) {
	switch {
	case seekPosition(&c.rejected, r.Position):
		return DeadLetter, nil
	case seekPosition(&c.deadLettered, r.Position) || r.Position < c.from:
		return Skip, nil
	case c.gap != 0 && r.Position > c.gap:
		// With the rejected record's sequence, this one would let the broker accept the requests that are in flight after it.
		return Renew, nil
	case r.New && c.inherited && c.renewedAt != r.Position:
		return Renew, nil
	}

	if len(c.logged) > 0 {
		at, err := findInLog(c.logged, r, vanished)
		if err != nil {
			return Stop, err
		}
		if at < len(c.logged) {
			c.consumeLogRecords(at + 1)
			c.from = r.Position + 1
			return Skip, nil
		}
		c.consumeLogRecords(at)
	}

	if c.unseen != nil {
		return Stop, c.unseen
	}
	return Send, nil
}

// findInLog returns the index of a record among the log's, or their number if it comes after all of them. The record can be preceded
// by as many of them as have vanished from the source.
func findInLog(logged []uint64, r *Record, vanished int) (int, error) {
	checksum := idempotence.Checksum(r.Key, r.Value, r.Headers)
	equal := func(sum uint64) bool {
		if sum == checksum {
			return true
		}
		onlyHeadersDiffer := sum != 0 && (sum^checksum)&^idempotence.HeaderBits == 0
		return r.AnyHeaders && onlyHeadersDiffer
	}

	places := logged[:min(vanished, len(logged)-1)+1]
	at := slices.IndexFunc(places, equal)
	switch {
	case at >= 0 && slices.ContainsFunc(places[at+1:], equal):
		return 0, errAmbiguous
	case at >= 0:
		return at, nil
	case slices.Contains(places, 0):
		return 0, errRemoved
	case vanished < len(logged):
		return 0, ErrDiffers
	}
	return len(logged), nil
}

func (c *partitionCursor) consumeLogRecords(records int) {
	c.next = idempotence.AddSequence(c.next, int32(records))
	c.logged = c.logged[records:]
	if len(c.logged) == 0 {
		c.logged = nil
	}
}

// markSequencesRenewed records that the records from a position on get new sequences, so that the log's records after the checkpoint are none of
// them. It returns the number of those.
func (c *partitionCursor) markSequencesRenewed(position uint64) (unmatched int) {
	unmatched = len(c.logged)
	c.logged = nil
	c.unseen = nil
	c.gap = 0
	c.renewedAt = position
	return unmatched
}

// sendsAllRemaining reports whether advance returns Send for all records from a position on.
func (c *partitionCursor) sendsAllRemaining(position uint64) bool {
	pastCheckpoint := c.known && position >= c.from
	hasRejections := c.gap != 0 || len(c.rejected)+len(c.deadLettered) > 0
	return pastCheckpoint && !c.inherited && !hasRejections
}

// seekPosition reports whether a position is among positions, which are sorted. It removes those before it, because the positions of
// a partition only rise.
func seekPosition(positions *[]uint64, position uint64) bool {
	for len(*positions) > 0 && (*positions)[0] < position {
		*positions = (*positions)[1:]
	}
	return len(*positions) > 0 && (*positions)[0] == position
}
