package idempotence

import (
	"errors"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
)

// StateQuery is what the sender asks about one partition.
type StateQuery struct {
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
	// AckedMillis, if not 0, is the greatest timestamp of the batch at AckedOffset.
	AckedMillis int64
	// Floor is an end that the log had before the open batches were sent, or 0. None of them is before it.
	Floor int64
	// SinceMillis is no later than the largest timestamp in each open batch, nor than the time at which the first of them was
	// sent. Older batches in the log are none of the open ones, and are not read.
	SinceMillis int64
	// Locate asks for the log to be read back, whatever the leader remembers.
	Locate bool
	// OnlyAcked asks only for LeaderState.Loss. No more than the batch at AckedOffset is read.
	OnlyAcked bool
	// CheckRead asks for Denied if this client may not read the log, even if it need not be read now.
	CheckRead bool
	// Checksums is the number of records after Acked whose checksums are wanted if the log is read back. Reading ends with the
	// last of them.
	Checksums int
	// Aged is set if the oldest open batch has records so old that brokers forget a producer by their timestamps. Its leader
	// may forget the producer before the batch is sent again, so the log is always read back.
	Aged bool
}

// LeaderState is the response to a StateQuery.
type LeaderState struct {
	// Err is set if nothing was found out. The query should be asked again.
	Err error
	// Denied is set if this client may not ask, or the broker does not support the request. Cause then says which.
	Denied bool
	Cause  *QueryError
	// Undescribed is the error of a leader that lacks DescribeProducers, or where it keeps failing. Its log was read instead.
	Undescribed error
	// NoProducerID is set with Undescribed if the batch at AckedOffset has no producer id or no sequence. Then the log does not show
	// whose records it has.
	NoProducerID bool
	// KnowsProducer is set if the leader has an entry for the producer id. Then Epoch and Last are its epoch and last sequence, and
	// LastMillis is the timestamp of its last batch. If a later batch was read in the log, they are that batch's.
	KnowsProducer bool
	Epoch         int16
	Last          int32
	LastMillis    int64
	// End is the log end offset.
	End int64
	// Scanned is set if the log was read to its end. Then Own lists the producer's batches in it, of any epoch, oldest first, at
	// least those from SinceMillis on.
	Scanned bool
	Own     []BatchInLog
	// Removed is set if the log begins after AckedOffset, and has nothing older than SinceMillis: batches of this producer may
	// have been deleted. If nothing was acked, it is set for Aged batches only.
	Removed bool
	// RemovedLast is set if such a gap is after all batches in Own.
	RemovedLast bool
	// Checksums are those of the records after StateQuery.Acked that were read, by sequence. A missing record has 0.
	Checksums []uint64
	// Loss is set if the log lacks acked records.
	Loss *LostRange
}

// BatchInLog is a batch of this producer in the log.
type BatchInLog struct {
	Epoch  int16
	First  int32 // sequence of its first record
	Offset int64 // offset of its first record
	Count  int32 // number of its records
}

// LostRange is a range of acknowledged records that are no longer in the log. From is the first offset at which the log has changed,
// To the highest offset that was acknowledged to this producer. Records of other producers may lie between.
type LostRange struct{ From, To int64 }

// SequenceRange is the first and last sequence of an open batch.
type SequenceRange struct{ First, Last int32 }

// Verdict is what evidence proves about open batches.
type Verdict struct {
	// InLog is the number of open batches, from the oldest on, that are in the leader's log.
	InLog int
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

// Evaluate returns what the leader's state proves about a partition's open batches, which are in order of age, oldest first. next is the
// sequence after them. refused is set if a broker rejected one of their sequences. Then the leader remembers the producer
// although the leader's state does not show it, or an older broker (59) accepts only sequences that begin at 0.
func (q *StateQuery) Evaluate(e *LeaderState, open []SequenceRange, next int32, refused bool) (v Verdict) {
	expected := int32(0) // the sequence that the leader accepts next
	switch {
	case e.KnowsProducer && e.Epoch > q.ID.Epoch:
		return Verdict{Fenced: true}
	case e.KnowsProducer && e.Epoch == q.ID.Epoch:
		for v.InLog < len(open) && !SequenceAfter(open[v.InLog].Last, e.Last) {
			v.InLog++
		}
		v.Confirm = v.InLog > 0 && open[v.InLog-1].Last == e.Last
		expected = AddSequence(e.Last, 1)
	case !e.KnowsProducer:
		for i := range open {
			if e.OffsetOf(q.ID.Epoch, open[i].First) >= 0 {
				v.InLog = i + 1
			}
		}
	}
	v.resolveOffsets(e, q.ID.Epoch, open)

	if !e.KnowsProducer {
		v.Gap = refused // a leader that remembers nothing accepts any sequence
		return v
	}
	if v.InLog < len(open) {
		next = open[v.InLog].First
	}
	v.Gap = next != expected
	return v
}

// resolveOffsets looks up the offsets of the batches that are in the log.
func (v *Verdict) resolveOffsets(e *LeaderState, epoch int16, open []SequenceRange) {
	if !e.Scanned || v.InLog == 0 {
		return
	}

	v.Offsets = make([]int64, v.InLog)
	for i := range v.Offsets {
		v.Offsets[i] = e.OffsetOf(epoch, open[i].First)
	}
}

// LastSequence returns the last sequence of an epoch that the leader is known to have, or -1 if it has none. known is false if the
// evidence does not show that.
func (e *LeaderState) LastSequence(epoch int16) (last int32, known bool) {
	switch {
	case e.KnowsProducer && e.Epoch == epoch:
		return e.Last, true
	case e.KnowsProducer:
		return -1, e.Epoch < epoch
	}

	for i := len(e.Own) - 1; i >= 0; i-- {
		if e.Own[i].Epoch == epoch {
			return LastSequence(e.Own[i].First, e.Own[i].Count), true
		}
	}
	return -1, e.Scanned
}

// HasLaterEpoch reports whether the leader has records of a later epoch, in its memory or in the log.
func (e *LeaderState) HasLaterEpoch(epoch int16) bool {
	if e.KnowsProducer && e.Epoch > epoch {
		return true
	}
	return slices.ContainsFunc(e.Own, func(own BatchInLog) bool { return own.Epoch > epoch })
}

// OffsetOf returns the offset of one of the producer's batches, or -1 if the leader's state does not have it.
func (e *LeaderState) OffsetOf(epoch int16, first int32) int64 {
	for i := range e.Own {
		if e.Own[i].Epoch == epoch && e.Own[i].First == first {
			return e.Own[i].Offset
		}
	}
	return -1
}

var (
	// ErrLateRequests means that a leader has more records than this process sent: requests of an earlier process arrived after
	// this one began.
	ErrLateRequests = errors.New("records of an earlier run arrived after this run started")
	// ErrNoProducerID is the error for LeaderState.NoProducerID.
	ErrNoProducerID = errors.New("exactly-once delivery does not work with this broker: it does not answer DescribeProducers, " +
		"and returns records without their producer id")
	// ErrRecreated means that the records that were sent before are gone, together with the topic.
	ErrRecreated = errors.New("the topic was deleted and recreated, or this is a different cluster: the records sent earlier are not there")
)

// ErrEarlyAck means that a batch was acknowledged while an older one had no outcome. It counts as ErrLateRequests: only the log shows
// which of them it has.
var ErrEarlyAck error = earlyAckError{}

type earlyAckError struct{}

func (earlyAckError) Error() string { return "the leader acknowledged a batch before an older one" }
func (earlyAckError) Unwrap() error { return ErrLateRequests }

// IsRecordError reports whether the error is the record's own: it would fail again, whenever and with whatever it is sent.
func IsRecordError(err error) bool {
	return errors.Is(err, kerr.MessageTooLarge) || errors.Is(err, kerr.RecordListTooLarge) ||
		errors.Is(err, kerr.InvalidRecord) || errors.Is(err, kerr.InvalidTimestamp)
}
