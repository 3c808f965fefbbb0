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
func (m *PartitionCheckpoint) logProgressFrom(e *idempotence.LeaderState) logProgress {
	p := logProgress{next: m.Next, end: e.End}
	count := m.sequencesAhead(e)
	switch {
	case e.Loss != nil:
		p.doubt = &DataLossError{From: e.Loss.From, To: m.Offset}
	case count < 0:
		p.doubt = &DataLossError{From: m.Offset + int64(count) + 1, To: m.Offset}
	case m.Closed:
		p.ahead, p.lastMillis = count > 0, e.LastMillis
	case e.HasLaterEpoch(m.Epoch):
		p.unseen = errStaleCheckpoint
	default:
		p.next = idempotence.AddSequence(m.Next, int32(count))
		p.logged = make([]uint64, min(count, idempotence.ChecksumsMax))
		copy(p.logged, e.Checksums)
		if count > len(p.logged) {
			p.unseen = errStaleCheckpoint
		} else if !e.KnowsProducer && e.RemovedLast {
			p.unseen = errProducerExpired
		}
	}
	return p
}

// sequencesAhead returns the number of sequences by which the leader is known to be ahead of the checkpoint. It is negative if the leader lacks
// sequences that it acknowledged.
func (m *PartitionCheckpoint) sequencesAhead(e *idempotence.LeaderState) int {
	last, _ := e.LastSequence(m.Epoch)
	count := int((idempotence.AddSequence(last, 1) - m.Next) & idempotence.MaxSequence)
	switch {
	case e.HasLaterEpoch(m.Epoch):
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
func (m *PartitionCheckpoint) initialQuery(partition int32, since time.Time) idempotence.StateQuery {
	q := idempotence.StateQuery{
		Partition: partition, ID: idempotence.ProducerID{ID: m.ProducerID, Epoch: m.Epoch}, Acked: m.Next - 1,
		AckedOffset: m.Offset, AckedBy: m.OffsetBy,
		SinceMillis: max(since.UnixMilli(), 0), Checksums: idempotence.ChecksumsMax,
	}
	if m.Floor != nil {
		q.Floor = *m.Floor
	}
	if m.Closed { // only the last acknowledged record matters
		q.SinceMillis, q.Checksums = math.MaxInt64, 0
	}
	return q
}

// refineQuery changes a query whose evidence is not enough, and reports whether it did. Otherwise the evidence is ready for
// logProgressFrom. old is set if the leader may have forgotten the producer.
func (m *PartitionCheckpoint) refineQuery(q *idempotence.StateQuery, e *idempotence.LeaderState, old bool) bool {
	count := min(m.sequencesAhead(e), idempotence.ChecksumsMax)
	switch {
	case m.Closed || e.Loss != nil:
		return false
	case !e.KnowsProducer:
		// Without an acknowledged offset, only the floor shows whether the first records may have been removed. It is 0 if the
		// leader did not respond when the epoch began.
		floored := m.Offset < 0 && (m.Floor != nil || old)
		if q.Aged == floored && (e.Scanned || len(e.Checksums) == idempotence.ChecksumsMax || !old && !q.Locate) {
			return false
		}
		q.Checksums, q.Aged = idempotence.ChecksumsMax, floored
	case count <= 0:
		return false
	case !q.Locate:
		// Other producers may have written for days since the last acknowledged record.
		q.SinceMillis, q.Checksums = max(e.LastMillis-initialLookback.Milliseconds(), 0), count
	case q.SinceMillis > 0 && (len(e.Checksums) < min(count, q.Checksums) || slices.Contains(e.Checksums, 0)):
		q.SinceMillis = 0
	default:
		if count > q.Checksums { // records have arrived since the first query, as they may at any later time
			e.Last = idempotence.AddSequence(q.Acked, int32(q.Checksums))
		}
		return false
	}
	q.Locate = true
	return true
}
