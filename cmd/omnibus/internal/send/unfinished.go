package send

import (
	"context"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/internal/checkpoint"
	"github.com/omnibus-kafka/omnibus/internal/recordbatch"
)

// recordBytesMin is the size of a record without key, value and headers.
const recordBytesMin = 7

// unfinished reports whether the record is left to send. If so, it sets the partition, which is the same in every run.
// given is the partition that the input or a flag gives.
func (j *job) unfinished(ctx context.Context, record *omnibus.Record, given omnibus.Partition) bool {
	r := j.resumption
	partition, explicit := given.Explicit()
	if !explicit {
		partition = r.left.Partition(record.Key, record.Tag)
	}
	if r.handed != nil {
		r.handed.note(partition, record.Tag)
	}
	if !r.left.Idle(partition, record.Tag) || r.guessed {
		if record.Partition = given; j.finished(ctx, partition, record) { // a letter has the given partition
			j.own.passed++
			return false
		}
	}
	record.Partition = omnibus.At(partition)
	return true
}

// finished reports whether an earlier run finished the record, or the run ends before it. If the earlier run may have ended
// before it wrote the record's letter, finished writes it now.
func (j *job) finished(ctx context.Context, partition int32, record *omnibus.Record) bool {
	r := j.resumption
	if !r.appended && j.source.Appended(record.Tag) {
		if !j.drain(ctx) {
			return true
		}
		r.appended = true
		r.left.AllNew()
	}
	line := checkpoint.Record{Position: record.Tag, Key: record.Key, Value: record.Value, New: r.appended || r.sent[partition] > r.inFlight}
	if r.left.Compares(partition) {
		r.headers = r.headers[:0]
		for _, h := range record.Headers {
			r.headers = recordbatch.AppendHeader(r.headers, h.Key, h.Value)
		}
		line.Headers, line.AnyHeaders = r.headers, r.headersVary
	}
	for !r.stopped() {
		from := r.left.From(partition)
		action, err := r.left.Advance(partition, &line)
		if r.guessed && r.left.CaughtUp(record.Tag+1) {
			r.guessed = false
			r.ConfirmRule(r.kept.String())
		}
		switch action {
		case checkpoint.Send:
			r.sent[partition] += int64(recordBytesMin + len(record.Key) + len(record.Value))
			return false
		case checkpoint.Skip:
			if r.left.From(partition) > from {
				j.own.found++
			}
			return true
		case checkpoint.Keep:
			j.keep(j.letter(record, "refused in an earlier run", classOther))
			r.checkpointer.MarkDeadLettered(record.Tag)
			return true
		case checkpoint.Stop:
			j.inDoubt(partition, err)
		case checkpoint.Renew:
			if !j.drain(ctx) {
				return true
			}
			r.left.Renew(partition, &line)
		}
	}
	j.own.unread = true
	j.stop.Store(true)
	return true
}

// drain waits until no record is open. If it returns false the run ends, and the next one reads the current record again.
func (j *job) drain(ctx context.Context) bool {
	if j.flush(ctx) != nil {
		j.own.unread = true
		j.stop.Store(true)
		return false
	}
	return true
}

// noteRefusal notes in the checkpointer that the producer did not accept a record. The caller must call the returned function
// after it has written the record's letter.
func (j *job) noteRefusal(ctx context.Context, r *omnibus.Record, tooLarge bool) (kept func()) {
	partition, _ := r.Partition.Explicit()
	position, left := r.Tag, j.resumption.left
	if !left.Reject(partition, position, tooLarge, true) && !(j.drain(ctx) && left.Reject(partition, position, tooLarge, false)) {
		return func() {}
	}
	return func() {
		j.resumption.checkpointer.MarkDeadLettered(position)
		j.resumption.checkpointer.Sync() // before the partition's next record takes the sequence number of this one
	}
}
