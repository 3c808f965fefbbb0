package omnibus

import (
	"context"
	"time"

	"github.com/omnibus-kafka/omnibus/internal/recordbatch"
)

// Delivery is a handle for the outcome of one accepted record. Any number of goroutines may wait for the outcome, any
// number of times, or it can be ignored. A Delivery is a 16-byte value; the outcome is stored once per batch. The zero
// Delivery does not belong to a record, and its Wait returns ErrInvalidRecord.
type Delivery struct {
	result *recordbatch.Result
	index  int32
	// delta is the record's timestamp minus the base timestamp of its batch, in milliseconds.
	delta int32
}

// Wait blocks until the outcome of the record is known or ctx ends. The record is then sent without lingering
// (linger.ms). If ctx ends first, the error is a *PendingError, and delivery continues.
func (d Delivery) Wait(ctx context.Context) (Ack, error) {
	if d.result == nil {
		return Ack{}, &RecordError{Partition: -1, Err: ErrInvalidRecord, notWritten: true}
	}
	if !d.result.Done(int(d.index)) {
		d.result.Hurry()
		if err := d.result.Wait(ctx, int(d.index)); err != nil {
			return Ack{}, &PendingError{Delivery: d, Err: err, Trouble: d.result.Trouble()}
		}
	}
	return d.outcome()
}

// hurry ends the lingering of the record's batch.
func (d Delivery) hurry() {
	if d.result != nil && !d.Done() {
		d.result.Hurry()
	}
}

// Done reports whether the outcome is known, in which case Wait returns immediately.
func (d Delivery) Done() bool { return d.result != nil && d.result.Done(int(d.index)) }

// outcome returns the outcome of the record. It must be known already.
func (d Delivery) outcome() (Ack, error) {
	o := d.result.Outcome(int(d.index))
	labels := d.result.Labels(int(d.index))
	if o.Failure != nil {
		return Ack{}, failed(d.result.Topic, d.result.Partition, labels, o.Failure)
	}
	return ackOf(d.result.Topic, d.result.Partition, labels, o, d.result.Timestamp(int(d.index), d.delta)), nil
}

// ackOf returns the Ack of a record with outcome o. created is the record's own timestamp, in milliseconds.
func ackOf(topic string, partition int32, labels recordbatch.Labels, o recordbatch.Outcome, created int64) Ack {
	appended := o.LogAppendTime >= 0
	if appended {
		created = o.LogAppendTime
	}
	return Ack{
		Topic: topic, Partition: partition, LogAppendTime: appended, Offset: o.Offset, Timestamp: time.UnixMilli(created),
		Tag: labels.Tag, Opaque: labels.Opaque,
	}
}

// failed returns the error of a record whose batch failed with f.
func failed(topic string, partition int32, labels recordbatch.Labels, f *recordbatch.Failure) *RecordError {
	return &RecordError{
		Topic: topic, Partition: partition, Tag: labels.Tag, Opaque: labels.Opaque,
		Attempts: f.Attempts, Waited: f.Age, Where: f.Where, Err: f.Err, notWritten: f.NotWritten,
	}
}
