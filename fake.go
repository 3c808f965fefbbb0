package omnibus

import (
	"errors"

	"github.com/omnibus-kafka/omnibus/internal/recordbatch"
)

// NewNotWrittenError returns the error of a record that is certainly not in the log, for a fake producer in tests.
// [NotWritten] is true for it, errors.Is finds the cause, and [RecordError.Record] returns r.
func NewNotWrittenError(r Record, cause error) error { return newFakeError(r, cause, true) }

// NewUnknownError is like [NewNotWrittenError] for a record that may be in the log. [Unknown] is true for it. With the cause
// ErrKept it stands for a record that stays in a journal.
func NewUnknownError(r Record, cause error) error { return newFakeError(r, cause, false) }

func newFakeError(r Record, cause error, notWritten bool) error {
	partition, explicit := r.Partition.Explicit()
	if !explicit {
		partition = -1
	}
	failure := newRecordError(r.Topic, partition, r.labels(), &recordbatch.Failure{Err: cause, NotWritten: notWritten})
	failure.source = &failedRecordView{unbatched: &r, labels: r.labels()}
	return failure
}

// NewDelivery returns a Delivery for a fake producer in tests. Its Stored returns nil. Its Wait depends on err:
//
//   - For nil, it returns ack, with the timestamp in whole milliseconds.
//   - For a *PendingError, it blocks until its context ends, as for a record without an outcome.
//   - For a *RecordError, it returns that failure. Any other error becomes the cause of an unknown outcome.
func NewDelivery(ack Ack, err error) Delivery {
	result := new(recordbatch.Result)
	if pending, ok := errors.AsType[*PendingError](err); ok {
		result.InitSingle(ack.Topic, fakeQueue{pending.Trouble}, 0, recordbatch.Labels{})
		return Delivery{result: result}
	}
	outcome := recordbatch.Outcome{Offset: ack.Offset, LogAppendTime: -1}
	if e, ok := errors.AsType[*RecordError](err); ok {
		ack = e.toAck()
		outcome.Failure = &recordbatch.Failure{Err: e.Err, NotWritten: e.notWritten, Attempts: e.Attempts, Age: e.Waited, Where: e.Where}
	} else if err != nil {
		outcome.Failure = &recordbatch.Failure{Err: err}
	} else if ack.LogAppendTime {
		outcome.LogAppendTime = max(ack.Timestamp.UnixMilli(), 0)
	}
	result.InitSingle(ack.Topic, fakeQueue{}, ack.Timestamp.UnixMilli(), recordbatch.Labels{Tag: ack.Tag, Opaque: ack.Opaque})
	result.CompleteSingle(ack.Partition, outcome)
	return Delivery{result: result}
}

// fakeQueue is the recordbatch.Queue of a Delivery from NewDelivery.
type fakeQueue struct{ trouble error }

// SkipLinger implements recordbatch.Queue.
func (fakeQueue) SkipLinger() {}

// DelayReason implements recordbatch.Queue.
func (q fakeQueue) DelayReason() error { return q.trouble }
