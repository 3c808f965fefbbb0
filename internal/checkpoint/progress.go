package checkpoint

import (
	"errors"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/omnibus-kafka/omnibus/internal/idempotence"
)

// logProgress is what a partition's log has after a checkpoint.
type logProgress struct {
	// next is the sequence that the partition's leader accepts next.
	next int32
	end  int64 // of the log
	// logged has the checksums of the records after the checkpoint, 0 for one that was removed.
	logged []uint64
	// unseen is why the log may have had further records, or nil.
	unseen error
	// doubt is set if the log lacks records before the checkpoint.
	doubt error
	// ahead is set if the log has records after a closed checkpoint.
	ahead bool
	// lastMillis is the timestamp of the producer's last batch, for a closed checkpoint. It is 0 if the leader has forgotten that.
	lastMillis int64
}

// Reasons for doubt.
var (
	// ErrDiffers means that the log has another record in the place of the source's.
	ErrDiffers = errors.New("the records in the log differ from those in the source: the source may have been changed or restored from an " +
		"older copy, or another copy of it may have sent records")

	errStaleCheckpoint = errors.New("the log has records that were sent after the saved position: the position was probably restored from an older copy")
	errProducerExpired = errors.New("the last records sent were deleted from the log, and its leader no longer has their producer state")
	errRemoved         = errors.New("the last records sent were deleted from the log or skipped by its leader, so they cannot be compared with the source")
	errAmbiguous       = errors.New("records are missing from the source, and the log has several that equal the next one")
)

// DataLossError means that a log lacks records that were acknowledged.
type DataLossError idempotence.LostRange

// Error returns a text with the first lost offset.
func (e *DataLossError) Error() string {
	return fmt.Sprintf("acknowledged records were lost from offset %d on, or from an earlier one: the log was truncated, probably by an unclean leader election or a lost disk", e.From)
}

// logProgressFrom interprets the evidence of the partition's leader and log.
func (pc *PartitionCheckpoint) logProgressFrom(e *idempotence.LeaderState) logProgress {
	p := logProgress{next: pc.Next, end: e.End}
	ahead := pc.sequencesAhead(e)

	switch {
	case e.NoProducerID: // or the log was truncated, and a producer without an id has written there
		p.doubt = fmt.Errorf("%w; or else %w", idempotence.ErrNoProducerID, &DataLossError{From: e.Loss.From, To: pc.Offset})
	case e.Loss != nil:
		p.doubt = &DataLossError{From: e.Loss.From, To: pc.Offset}

	case ahead < 0:
		p.doubt = &DataLossError{From: pc.Offset + int64(ahead) + 1, To: pc.Offset}

	case pc.Closed:
		p.ahead = ahead > 0
		p.lastMillis = e.LastMillis

	case e.HasLaterEpoch(pc.Epoch):
		p.unseen = errStaleCheckpoint

	default:
		p.next = idempotence.AddSequence(pc.Next, int32(ahead))
		p.logged = make([]uint64, min(ahead, idempotence.ChecksumsMax))
		copy(p.logged, e.Checksums)

		if ahead > len(p.logged) {
			p.unseen = errStaleCheckpoint
		} else if !e.KnowsProducer && e.RemovedLast {
			p.unseen = errProducerExpired
		}
	}
	return p
}

// sequencesAhead returns the number of sequences by which the leader is known to be ahead of the checkpoint. It is negative if the leader lacks
// sequences that it acknowledged.
func (pc *PartitionCheckpoint) sequencesAhead(e *idempotence.LeaderState) int {
	last, _ := e.LastSequence(pc.Epoch)
	count := int((idempotence.AddSequence(last, 1) - pc.Next) & idempotence.MaxSequence)
	switch {
	case e.HasLaterEpoch(pc.Epoch):
		return 0
	case count <= idempotence.MaxSequence/2:
		return count
	case e.KnowsProducer:
		return count - idempotence.MaxSequence - 1
	}
	return 0 // the leader has forgotten the producer, and the last acknowledged records were removed
}

const (
	// producerExpiryMin is the age from which on a leader may have forgotten a producer.
	producerExpiryMin = time.Hour
	// skewMax is the assumed limit for how far the clocks of brokers are behind this machine's clock.
	skewMax = time.Hour
	// initialLookback is how long before the producer's last batch the search for its records after a checkpoint begins at first.
	initialLookback = time.Minute
)

// initialQuery returns the first query about the partition. since is older than all records that were sent after the checkpoint.
func (pc *PartitionCheckpoint) initialQuery(partition int32, since time.Time) idempotence.StateQuery {
	q := idempotence.StateQuery{
		Partition:   partition,
		ID:          pc.producer(),
		Acked:       pc.Next - 1,
		AckedOffset: pc.Offset,
		AckedBy:     pc.OffsetBy,
		SinceMillis: max(since.UnixMilli(), 0),
		Checksums:   idempotence.ChecksumsMax,
	}
	if pc.Floor != nil {
		q.Floor = *pc.Floor
	}

	if pc.Closed { // only the last acknowledged record matters
		q.SinceMillis = math.MaxInt64
		q.Checksums = 0
	}
	return q
}

// refineQuery changes a query whose evidence is not enough, and reports whether it did. Otherwise the evidence is ready for
// logProgressFrom. old is set if the leader may have forgotten the producer.
func (pc *PartitionCheckpoint) refineQuery(q *idempotence.StateQuery, e *idempotence.LeaderState, old bool) bool {
	if pc.Closed || e.Loss != nil {
		return false
	}
	if !e.KnowsProducer {
		return pc.refineForUnknownProducer(q, e, old)
	}

	ahead := min(pc.sequencesAhead(e), idempotence.ChecksumsMax)
	if ahead <= 0 {
		return false
	}

	if !q.Locate {
		// Other producers may have written for days since the last acknowledged record.
		q.SinceMillis = max(e.LastMillis-initialLookback.Milliseconds(), 0)
		q.Checksums = ahead
		q.Locate = true
		return true
	}

	foundAll := len(e.Checksums) >= min(ahead, q.Checksums) && !slices.Contains(e.Checksums, 0)
	if !foundAll && q.SinceMillis > 0 {
		q.SinceMillis = 0
		return true
	}

	if ahead > q.Checksums { // records have arrived since the first query, as they may at any later time
		e.Last = idempotence.AddSequence(q.Acked, int32(q.Checksums))
	}
	return false
}

// refineForUnknownProducer is refineQuery for a leader that has no state of the producer. Only its log can tell what was written.
func (pc *PartitionCheckpoint) refineForUnknownProducer(q *idempotence.StateQuery, e *idempotence.LeaderState, old bool) bool {
	// Without an acknowledged offset, only the floor shows whether the first records may have been removed. It is 0 if the
	// leader did not respond when the epoch began.
	fromFloor := pc.Offset < 0 && (pc.Floor != nil || old)

	logWasRead := e.Scanned || len(e.Checksums) == idempotence.ChecksumsMax
	leaderWouldRemember := !old && !q.Locate
	if q.Aged == fromFloor && (logWasRead || leaderWouldRemember) {
		return false
	}

	q.Checksums = idempotence.ChecksumsMax
	q.Aged = fromFloor
	q.Locate = true
	return true
}
