package omnibus

import (
	"bytes"
	"context"
	"errors"
	"time"

	"github.com/omnibus-kafka/omnibus/internal/callbacks"
	"github.com/omnibus-kafka/omnibus/internal/checkpoint"
	"github.com/omnibus-kafka/omnibus/internal/forwarder"
	"github.com/omnibus-kafka/omnibus/internal/journal"
	"github.com/omnibus-kafka/omnibus/internal/pipeline"
	"github.com/omnibus-kafka/omnibus/internal/recordbatch"
)

// OpenPipeline implements forwarder.Owner.
func (j *journaled) OpenPipeline(ctx context.Context, checkpointer *checkpoint.Checkpointer, bufferBytesMin int64) *pipeline.Pipeline {
	j.unsent = new(callbacks.Queue)
	return j.producer.openPipeline(ctx, checkpointer, max(j.producer.settings.BufferBytes, bufferBytesMin))
}

// Callback implements forwarder.Owner.
func (j *journaled) Callback(position uint64) any {
	if j.outcomes.peek(position).callback == nil {
		return nil
	}
	return j.acked
}

// Found implements forwarder.Owner. The offset of such a record is not known.
func (j *journaled) Found(r *journal.Record, partition int32, position uint64) {
	if j.outcomes.settle(position, partition, recordbatch.Outcome{Offset: -1, LogAppendTime: -1}) {
		ack := Ack{Topic: r.Topic, Partition: partition, Offset: -1, Timestamp: time.UnixMilli(r.Timestamp), Tag: position}
		j.callLater(j.unsent, position, func() { j.tellAcked(ack, nil) })
	}
}

// tellAcked calls the callback of an acknowledged record. The tag of ack is the record's position. Failures are left to
// failed.
func (j *journaled) tellAcked(ack Ack, err error) {
	if err != nil {
		return
	}
	if w, _ := j.outcomes.take(ack.Tag); w.callback != nil {
		ack.Tag, ack.Opaque = w.labels.Tag, w.labels.Opaque
		w.callback(ack, nil)
	}
}

// failed is called for each record of a batch that failed, while the record can be read. If Kafka refused the record
// permanently, it is stored with the refused records and reported. Other records are left to the next pipeline.
func (j *journaled) failed(from *pipeline.Pipeline, failure *RecordError) {
	position := failure.Tag
	if !j.forwarder.Final(&recordbatch.Failure{Err: failure.Err, NotWritten: failure.notWritten}) || !j.claim(position) {
		return
	}
	record, _ := failure.Record()
	if err := j.keepRefused(&record, failure); err != nil {
		from.Checkpointer().Stop(err)
		if j.outcomes.miss(position, failure) {
			j.tellKept(position)
		}
		return
	}
	j.tellRefused(position, failure)
}

// Refuse implements forwarder.Owner. It is like failed, but for a record that is not in a batch.
func (j *journaled) Refuse(r *journal.Record, partition int32, position uint64, where string, why error) error {
	failure := &RecordError{Topic: r.Topic, Partition: partition, Where: where, Err: j.producer.explain(why), notWritten: true}
	if where == "partitioner" { // the topic does not have the partition
		failure.Partition = -1
	}
	if where != forwarder.InQueue {
		j.producer.failures.count(failure)
	}
	if j.outcomes.fail(position, failure) || !j.claim(position) {
		return nil
	}
	record := recordFrom(r, partition, position)
	if err := j.keepRefused(record, failure); err != nil {
		j.outcomes.miss(position, failure)
		return err
	}
	failure.source = &recordSource{alone: record, labels: recordbatch.Labels{Tag: failure.Tag, Opaque: failure.Opaque}}
	j.callLater(j.unsent, position, func() { j.tellRefused(position, failure) })
	return nil
}

// recordFrom returns a copy of a record of the journal that shares no memory with it.
func recordFrom(stored *journal.Record, partition int32, position uint64) *Record {
	record := &Record{
		Topic: stored.Topic, Partition: At(partition), Key: bytes.Clone(stored.Key), Value: bytes.Clone(stored.Value),
		Timestamp: time.UnixMilli(stored.Timestamp), Tag: position,
	}
	for _, h := range stored.Headers {
		record.Headers = append(record.Headers, Header{Key: h.Key, Value: bytes.Clone(h.Value)})
	}
	return record
}

// claim reports whether the caller has to store and report the refusal of a record. An earlier pipeline may have
// done so already, without saving it in its marks.
func (j *journaled) claim(position uint64) bool {
	if j.log == nil { // a table's own marks prevent duplicates
		return true
	}
	claimed, told := j.outcomes.claim(position)
	if told && !j.outcomes.overflowed(position) {
		j.forwarder.MarkDeadLetteredBefore(position)
	}
	return claimed
}

// tellRefused reports the failure of a refused record to the application.
func (j *journaled) tellRefused(position uint64, failure *RecordError) {
	defer failure.source.close()
	w, first := j.outcomes.take(position)
	if first != nil { // the error that the Delivery has
		first.Tag, first.Opaque, first.source = failure.Tag, failure.Opaque, failure.source
		failure = first
	}
	if f := j.producer.settings.OnFailure; f != nil {
		defer j.producer.guard("Config.OnFailure", func() { f(failure) }) // deferred, in case the callback does not return
	}
	if w.callback != nil {
		w.callback(failure.ack(), failure)
	}
}

// keep calls the callbacks of records without an outcome with ErrKept: the next start sends these records.
func (j *journaled) keep() {
	queue := new(callbacks.Queue)
	for _, position := range j.outcomes.keep(j.remains) {
		j.callLater(queue, position, func() { j.tellKept(position) })
	}
}

// tellKept calls the callback of a record that is left to the next start. If Kafka refused the record, but the refusal
// could not be stored, the callback gets the refusal, like the Delivery.
func (j *journaled) tellKept(position uint64) {
	w, failure := j.outcomes.take(position)
	if w.callback == nil {
		return
	}
	if failure == nil {
		failure = &RecordError{Topic: j.outcomes.topicOf(w), Partition: -1, Where: "journal", Err: j.remains(position)}
	}
	failure.relabel(w.labels)
	w.callback(failure.ack(), failure)
}

// callLater submits a function that reports the outcome of a record that is not in a batch. It runs on a callback
// worker, after the other jobs of the queue. It must not run on the caller's goroutine, because the callback may send,
// flush or close, and would then wait for the caller.
func (j *journaled) callLater(queue *callbacks.Queue, position uint64, tell func()) {
	j.outcomes.submit(position, j.producer.callbacks, queue, single(func() { j.producer.guard("callback", tell) }))
}

// single is a callbacks.Job for one record.
type single func()

// Run implements callbacks.Job.
func (t single) Run() { t() }

// Records implements callbacks.Job.
func (single) Records() int { return 1 }

// Bytes implements callbacks.Job.
func (single) Bytes() int { return 0 }

// keepRefused stores a record with the refused records. It also prepares the failure for the application: it sets the
// record's own labels. If the refused records have no room, the record stays in the journal and the marks list it as rejected, so
// that the next process stores it. To stop here would stop all topics.
func (j *journaled) keepRefused(r *Record, failure *RecordError) error {
	labels := j.labelsOf(r.Tag) // before the journal may remove the record
	err := j.storeRefused(r, failure)
	_, full := errors.AsType[*journal.FullError](err)
	if full {
		j.outcomes.addOverflow(r.Tag)
		j.producer.log.Error("a rejected record cannot be set aside", "topic", r.Topic, "err", j.refusedFull())
	} else if err != nil {
		return err
	}
	failure.relabel(labels)
	j.outcomes.stored(r.Tag) // first, so that a session which finds it unset gets the next call
	if !full {
		j.forwarder.MarkDeadLettered(r.Tag)
	}
	return nil
}

func (j *journaled) storeRefused(r *Record, failure *RecordError) error {
	if queue, ok := j.queue.(journal.Table); ok {
		return queue.Refuse(r.Tag, failure.Err.Error())
	}
	log, err := j.openRefused()
	if err != nil {
		return err
	}
	record := journal.Record{Topic: r.Topic, Partition: failure.Partition, Timestamp: r.Timestamp.UnixMilli(), Key: r.Key, Value: r.Value}
	for _, h := range r.Headers {
		record.Headers = append(record.Headers, journal.Header(h))
	}
	position, err := log.AppendContext(j.life, record.WithReason(failure.Err.Error()))
	if err != nil {
		return err
	}
	return log.WaitSynced(j.life, position)
}

// openRefused returns the journal of refused records.
func (j *journaled) openRefused() (log *journal.Log, err error) {
	j.refused.Lock()
	defer j.refused.Unlock()
	if j.refused.closed { // a late callback; the next start stores the record
		return nil, ErrClosed
	}
	if j.refused.log == nil {
		j.refused.log, err = j.log.OpenWithin(journal.RefusedDir)
	}
	return j.refused.log, err
}

// labelsOf returns the labels that the application gave to the record at a position. Records in a database table have
// none, so their tag is the position.
func (j *journaled) labelsOf(position uint64) recordbatch.Labels {
	if j.log == nil {
		return recordbatch.Labels{Tag: position}
	}
	if w := j.outcomes.peek(position); w.open {
		return w.labels
	}
	r, at, ok, err := j.log.Reader(position).TryNext() // the record was written by an earlier process
	if err != nil || !ok || at != position {
		return recordbatch.Labels{}
	}
	return recordbatch.Labels{Tag: r.Tag}
}

// closeRefused closes the journal of refused records, so that another process may open the directory. keepRefused fails
// after that.
func (j *journaled) closeRefused() error {
	j.refused.Lock()
	defer j.refused.Unlock()
	j.refused.closed = true
	if j.refused.log == nil {
		return nil
	}
	return j.refused.log.Close()
}
