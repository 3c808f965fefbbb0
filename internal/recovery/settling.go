package recovery

import (
	"errors"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
)

// Question is what the sender asks about one partition.
type Question struct {
	Topic       string
	TopicID     [16]byte // zero on brokers without topic ids
	Partition   int32
	LeaderEpoch int32 // -1 if unknown
	// ID is the producer id and epoch of the partition's sequences.
	ID ProducerID
	// Acked is the last sequence that was acked in this epoch, and AckedOffset the highest offset known to be written by this
	// producer; each is -1 if there is none. AckedBy is the producer id that wrote at AckedOffset.
	Acked       int32
	AckedOffset int64
	AckedBy     int64
	// Floor is an end that the log had before the open batches were sent, or 0. None of them is before it.
	Floor int64
	// SinceMillis is no later than the largest timestamp in each open batch, nor than the time at which the first of them was
	// sent. Older batches in the log are none of the open ones, and are not read.
	SinceMillis int64
	// Locate asks for the log to be read back, whatever the leader remembers.
	Locate bool
	// Checksums is the number of records after Acked whose checksums are wanted if the log is read back. Reading ends with the
	// last of them.
	Checksums int
	// Aged is set if the oldest open batch has records so old that brokers forget a producer by their timestamps. Its leader
	// may forget the producer before the batch is sent again, so the log is always read back.
	Aged bool
}

// Evidence is the answer to a Question.
type Evidence struct {
	// Err is set if nothing was found out. The question should be asked again.
	Err error
	// Refused is set if this client may not ask, or the broker does not support the request. Cause then says which.
	Refused bool
	Cause   *InquiryError
	// Remembered is set if the leader has an entry for the producer id. Then Epoch and Last are its epoch and last sequence, and
	// LastMillis is the timestamp of its last batch.
	Remembered bool
	Epoch      int16
	Last       int32
	LastMillis int64
	// End is the log end offset.
	End int64
	// Read is set if the log was read to its end. Then Own lists the producer's batches in it, of any epoch, oldest first, at
	// least those from SinceMillis on.
	Read bool
	Own  []Own
	// Removed is set if the log begins after AckedOffset, and has nothing older than SinceMillis: batches of this producer may
	// have been deleted. If nothing was acked, it is set for Aged batches only.
	Removed bool
	// RemovedLast is set if such a gap is after all batches in Own.
	RemovedLast bool
	// Checksums are those of the records after Question.Acked that were read, by sequence. A missing record has 0.
	Checksums []uint64
	// Loss is set if the log lacks acked records.
	Loss *Loss
}

// Own is a batch of this producer in the log.
type Own struct {
	Epoch  int16
	First  int32 // sequence of its first record
	Offset int64 // offset of its first record
	Count  int32 // number of its records
}

// Loss is a range of acknowledged records that are no longer in the log. From is the first offset at which the log has changed,
// To the highest offset that was acknowledged to this producer. Records of other producers may lie between.
type Loss struct{ From, To int64 }

// Span is the first and last sequence of an open batch.
type Span struct{ First, Last int32 }

// Verdict is what evidence proves about open batches.
type Verdict struct {
	// In is the number of open batches, from the oldest on, that are in the leader's log.
	In int
	// Offsets are the offsets of those batches, -1 for each that is not known. It is nil unless the log was read to its end:
	// then the batches are on all replicas, and need no confirmation.
	Offsets []int64
	// Confirm is set if the leader recognizes the last of those batches when it is sent again.
	Confirm bool
	// Gap is set if the sequence to be sent next is not the one that the leader accepts next.
	Gap bool
	// Fenced is set if the leader knows a later epoch of the producer id, because another producer uses it.
	Fenced bool
}

// Judge returns what the evidence proves about a partition's open batches, which are in order of age, oldest first. next is the
// sequence after them. refused is set if a broker refused one of their sequences. Then the leader remembers the producer
// although the evidence does not show it, or an older broker (59) accepts only sequences that begin at 0.
func (q *Question) Judge(e *Evidence, open []Span, next int32, refused bool) (v Verdict) {
	expected := int32(0) // the sequence that the leader accepts next
	switch {
	case e.Remembered && e.Epoch > q.ID.Epoch:
		return Verdict{Fenced: true}
	case e.Remembered && e.Epoch == q.ID.Epoch:
		for v.In < len(open) && !SequenceAfter(open[v.In].Last, e.Last) {
			v.In++
		}
		v.Confirm = v.In > 0 && open[v.In-1].Last == e.Last
		expected = AddSequence(e.Last, 1)
	case !e.Remembered:
		for i := range open {
			if e.OffsetOf(q.ID.Epoch, open[i].First) >= 0 {
				v.In = i + 1
			}
		}
	}
	v.locate(e, q.ID.Epoch, open)
	if v.In < len(open) {
		next = open[v.In].First
	}
	v.Gap = next != expected
	if !e.Remembered {
		v.Gap = refused // a leader that remembers nothing accepts any sequence
	}
	return v
}

// locate looks up the offsets of the batches that are in the log.
func (v *Verdict) locate(e *Evidence, epoch int16, open []Span) {
	if !e.Read || v.In == 0 {
		return
	}
	v.Offsets = make([]int64, v.In)
	for i := range v.Offsets {
		v.Offsets[i] = e.OffsetOf(epoch, open[i].First)
	}
}

// LastOf returns the last sequence of an epoch that the leader is known to have, or -1 if it has none. known is false if the
// evidence does not show that.
func (e *Evidence) LastOf(epoch int16) (last int32, known bool) {
	switch {
	case e.Remembered && e.Epoch == epoch:
		return e.Last, true
	case e.Remembered:
		return -1, e.Epoch < epoch
	}
	for i := len(e.Own) - 1; i >= 0; i-- {
		if e.Own[i].Epoch == epoch {
			return LastSequence(e.Own[i].First, e.Own[i].Count), true
		}
	}
	return -1, e.Read
}

// HasLater reports whether the leader has records of a later epoch, in its memory or in the log.
func (e *Evidence) HasLater(epoch int16) bool {
	return e.Remembered && e.Epoch > epoch || slices.ContainsFunc(e.Own, func(own Own) bool { return own.Epoch > epoch })
}

// OffsetOf returns the offset of one of the producer's batches, or -1 if the evidence does not have it.
func (e *Evidence) OffsetOf(epoch int16, first int32) int64 {
	for i := range e.Own {
		if e.Own[i].Epoch == epoch && e.Own[i].First == first {
			return e.Own[i].Offset
		}
	}
	return -1
}

var (
	// ErrOvertaken means that a leader has more records than this process sent: requests of an earlier process arrived after
	// this one began.
	ErrOvertaken = errors.New("records of an earlier run arrived after this one began")
	// ErrRecreated means that the records that were sent before are gone, together with the topic.
	ErrRecreated = errors.New("the topic was deleted and made anew, or this is another cluster: what was sent before is not there")
)

// RecordAtFault reports whether the error is the record's own: it would fail again, whenever and with whatever it is sent.
func RecordAtFault(err error) bool {
	return errors.Is(err, kerr.MessageTooLarge) || errors.Is(err, kerr.RecordListTooLarge) ||
		errors.Is(err, kerr.InvalidRecord) || errors.Is(err, kerr.InvalidTimestamp)
}
