package checkpoint

import (
	"errors"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/omnibus-kafka/omnibus/internal/recovery"
)

// progress is what a partition's log has after a checkpoint.
type progress struct {
	// next is the sequence that the partition's leader accepts next.
	next int32
	end  int64 // of the log
	// logged has the checksums of the records after the checkpoint, 0 for one that was removed.
	logged []uint64
	// unseen is why the log may have had further records, or nil.
	unseen error
	// doubt is set if the log lacks records before the checkpoint.
	doubt error
}

// Reasons for doubt.
var (
	// ErrDiffers means that the log has another record in the place of the source's.
	ErrDiffers = errors.New("the log has other records than the source there: the source was changed, or restored from an older copy, " +
		"or another copy of it has sent records")

	errOldMark   = errors.New("the log has records that were sent after the saved position was: that is a copy of an older one")
	errForgot    = errors.New("the records that were sent last were deleted from the log, and its leader does not remember them")
	errRemoved   = errors.New("the records that were sent last were deleted from the log, so they cannot be compared with the source")
	errAmbiguous = errors.New("records are missing from the source, and the log has several that equal the next one")
)

// LostError means that a log lacks records that were acknowledged.
type LostError struct{ From int64 }

// Error returns a text with the first lost offset.
func (e *LostError) Error() string {
	return fmt.Sprintf("acknowledged records are lost from offset %d on: the log was cut off, by an unclean election or a lost disk", e.From)
}

// progress interprets the evidence of the partition's leader and log.
func (m *PartitionCheckpoint) progress(e *recovery.Evidence) progress {
	p := progress{next: m.Next, end: e.End}
	count := m.ahead(e)
	switch {
	case e.Loss != nil:
		p.doubt = &LostError{e.Loss.From}
	case count < 0:
		p.doubt = &LostError{m.Offset + int64(count) + 1}
	case m.Closed:
	case e.HasLater(m.Epoch):
		p.unseen = errOldMark
	default:
		p.next = recovery.AddSequence(m.Next, int32(count))
		p.logged = make([]uint64, min(count, recovery.ChecksumsMax))
		copy(p.logged, e.Checksums)
		if count > len(p.logged) {
			p.unseen = errOldMark
		} else if !e.Remembered && e.RemovedLast {
			p.unseen = errForgot
		}
	}
	return p
}

// ahead returns the number of sequences by which the leader is known to be ahead of the checkpoint. It is negative if the leader lacks
// sequences that it acknowledged.
func (m *PartitionCheckpoint) ahead(e *recovery.Evidence) int {
	last, _ := e.LastOf(m.Epoch)
	count := int((recovery.AddSequence(last, 1) - m.Next) & recovery.MaxSequence)
	switch {
	case e.HasLater(m.Epoch):
		return 0
	case count <= recovery.MaxSequence/2:
		return count
	case e.Remembered:
		return count - recovery.MaxSequence - 1
	}
	return 0 // the leader has forgotten the producer, and the last acknowledged records were removed
}

const (
	// forgetful is the age from which on a leader may have forgotten a producer.
	forgetful = time.Hour
	// skewMax is the assumed limit for how far the clocks of brokers are behind this machine's clock.
	skewMax = time.Hour
	// recent is how long before the producer's last batch the search for its records after a checkpoint begins at first.
	recent = time.Minute
)

// question returns the first question about the partition. since is older than all records that were sent after the checkpoint.
func (m *PartitionCheckpoint) question(partition int32, since time.Time) recovery.Question {
	q := recovery.Question{
		Partition: partition, ID: recovery.ProducerID{ID: m.ProducerID, Epoch: m.Epoch}, Acked: m.Next - 1,
		AckedOffset: m.Offset, AckedBy: m.OffsetBy,
		SinceMillis: max(since.UnixMilli(), 0), Checksums: recovery.ChecksumsMax,
	}
	if m.Floor != nil {
		q.Floor = *m.Floor
	}
	if m.Closed { // only the last acknowledged record matters
		q.SinceMillis, q.Checksums = math.MaxInt64, 0
	}
	return q
}

// followUp changes a question whose evidence is not enough, and reports whether it did. Otherwise the evidence is ready for
// progress. old is set if the leader may have forgotten the producer.
func (m *PartitionCheckpoint) followUp(q *recovery.Question, e *recovery.Evidence, old bool) bool {
	count := min(m.ahead(e), recovery.ChecksumsMax)
	switch {
	case m.Closed || e.Loss != nil:
		return false
	case !e.Remembered:
		// Without an acknowledged offset, only the floor shows whether the first records may have been removed.
		floored := m.Offset < 0 && m.Floor != nil
		if q.Aged == floored && (e.Read || len(e.Checksums) == recovery.ChecksumsMax || !old && !q.Locate) {
			return false
		}
		q.Checksums, q.Aged = recovery.ChecksumsMax, floored
	case count <= 0:
		return false
	case !q.Locate:
		// Other producers may have written for days since the last acknowledged record.
		q.SinceMillis, q.Checksums = max(e.LastMillis-recent.Milliseconds(), 0), count
	case q.SinceMillis > 0 && (len(e.Checksums) < min(count, q.Checksums) || slices.Contains(e.Checksums, 0)):
		q.SinceMillis = 0
	default:
		if count > q.Checksums { // records have arrived since the first question, as they may at any later time
			e.Last = recovery.AddSequence(q.Acked, int32(q.Checksums))
		}
		return false
	}
	q.Locate = true
	return true
}
