package omnibus

import (
	"context"
	"time"

	"github.com/omnibus-kafka/omnibus/internal/recordbatch"
)

// Record is a record to send. It is passed by value, and the producer never changes it. The caller may reuse its byte
// slices as soon as the call returns.
type Record struct {
	// Topic is required: 1 to 249 characters of a-z, A-Z, 0-9, '.', '_' and '-', other than "." and "..".
	Topic string
	// Partition is the partition to write to, see At. The zero value leaves the choice to the partitioner.
	Partition Partition
	// Key determines the partition with the default partitioner. nil is Kafka's null and differs from an empty key.
	Key []byte
	// Value is the payload. nil is Kafka's null, which is a tombstone on a compacted topic. It differs from an empty
	// value.
	Value []byte
	// Timestamp is the time of the record, with a precision of one millisecond. The zero time means the time of the
	// call.
	Timestamp time.Time
	// Headers are sent in this order. Names may repeat, and a nil Value is Kafka's null.
	Headers []Header
	// Tag is for the caller's use and is not sent. Ack and RecordError have the same Tag, so that a callback shared by
	// many records can identify the record.
	Tag uint64
	// Opaque is like Tag, for any value, such as the request that caused the record. The producer keeps it in memory
	// until the outcome, beside buffer.memory. A journal does not store it: after a restart, it is nil.
	Opaque any
}

// labels returns the fields that come back with the outcome.
func (r *Record) labels() recordbatch.Labels { return recordbatch.Labels{Tag: r.Tag, Opaque: r.Opaque} }

// recordFromBatch returns a record that was read back from its batch.
func recordFromBatch(topic string, partition int32, b *recordbatch.Batch, stored *recordbatch.DecodedRecord, labels recordbatch.Labels) Record {
	r := Record{
		Topic: topic, Partition: At(partition), Key: stored.Key, Value: stored.Value,
		Timestamp: time.UnixMilli(b.BaseTimestamp() + stored.TimestampDelta), Tag: labels.Tag, Opaque: labels.Opaque,
	}
	for _, h := range stored.Headers {
		r.Headers = append(r.Headers, Header{Key: string(h.Name), Value: h.Value})
	}
	return r
}

// Header is a header of a record.
type Header struct {
	// Key is the name of the header. It may be empty, and several headers may have the same name.
	Key string
	// Value is the value of the header. nil is Kafka's null and differs from an empty value.
	Value []byte
}

// Partition is an explicitly chosen partition. The zero value means that none was chosen.
type Partition struct {
	number   int32
	explicit bool
}

// At returns the explicit choice of partition n. A record with a negative n is rejected.
func At(n int32) Partition { return Partition{number: n, explicit: true} }

// Explicit returns the chosen partition and whether one was chosen.
func (p Partition) Explicit() (n int32, ok bool) { return p.number, p.explicit }

// Ack is the acknowledgement of a record.
type Ack struct {
	// Topic and Partition are where the record was written.
	Topic     string
	Partition int32
	// LogAppendTime reports whether Timestamp was set by the broker, because the topic has
	// message.timestamp.type=LogAppendTime.
	LogAppendTime bool
	// Offset is the offset of the record in the partition. It is -1 if it is unknown: with acks=0, or if the record is
	// known to be in the log but not at which offset. It is never a guess.
	Offset int64
	// Timestamp is the record's timestamp in the log: the broker's with LogAppendTime, else the record's own.
	Timestamp time.Time
	// Tag and Opaque are those of the Record.
	Tag    uint64
	Opaque any
}

// Delivery is a handle for the outcome of one accepted record. Any number of goroutines may wait for the outcome, any
// number of times, or it can be ignored. A Delivery is a 16-byte value; the outcome is stored once per batch. The zero
// Delivery does not belong to a record, and its Wait returns ErrInvalidRecord.
type Delivery struct {
	result *recordbatch.Result
	index  int32
	// timestampDelta is the record's timestamp minus the base timestamp of its batch, in milliseconds.
	timestampDelta int32
}

// Wait blocks until the outcome of the record is known or ctx ends. The record is then sent without lingering
// (linger.ms). If ctx ends first, the error is a *PendingError, and delivery continues.
func (d Delivery) Wait(ctx context.Context) (Ack, error) {
	if d.result == nil {
		return Ack{}, &RecordError{Partition: -1, Err: ErrInvalidRecord, notWritten: true}
	}
	if !d.result.Done(int(d.index)) {
		d.result.SkipLinger()
		if err := d.result.Wait(ctx, int(d.index)); err != nil {
			return Ack{}, &PendingError{Delivery: d, Err: err, Trouble: d.result.DelayReason()}
		}
	}
	if next, ok := d.inBatch(); ok {
		return next.Wait(ctx)
	}
	return d.outcome()
}

// skipLinger ends the lingering of the record's batch.
func (d Delivery) skipLinger() {
	if d.result != nil && !d.Done() {
		d.result.SkipLinger()
	}
}

// Done reports whether the outcome is known, in which case Wait returns immediately.
func (d Delivery) Done() bool {
	if d.result == nil || !d.result.Done(int(d.index)) {
		return false
	}
	next, ok := d.inBatch()
	return !ok || next.Done()
}

// outcome returns the outcome of the record. It must be known already.
func (d Delivery) outcome() (Ack, error) {
	o := d.result.Outcome(int(d.index))
	labels := d.result.Labels(int(d.index))
	if o.Failure != nil {
		return Ack{}, newRecordError(d.result.Topic, d.result.Partition, labels, o.Failure)
	}
	return newAck(d.result.Topic, d.result.Partition, labels, o, d.result.Timestamp(int(d.index), d.timestampDelta)), nil
}

// newAck returns the Ack of a record with outcome o. created is the record's own timestamp, in milliseconds.
func newAck(topic string, partition int32, labels recordbatch.Labels, o recordbatch.Outcome, created int64) Ack {
	appended := o.LogAppendTime >= 0
	if appended {
		created = o.LogAppendTime
	}
	return Ack{
		Topic: topic, Partition: partition, LogAppendTime: appended, Offset: o.Offset, Timestamp: time.UnixMilli(created),
		Tag: labels.Tag, Opaque: labels.Opaque,
	}
}

// newRecordError returns the error of a record whose batch failed with f.
func newRecordError(topic string, partition int32, labels recordbatch.Labels, f *recordbatch.Failure) *RecordError {
	return &RecordError{
		Topic: topic, Partition: partition, Tag: labels.Tag, Opaque: labels.Opaque,
		Attempts: f.Attempts, Waited: f.Age, Where: f.Where, Err: f.Err, notWritten: f.NotWritten,
	}
}
