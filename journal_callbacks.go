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
func (j *journalProducer) OpenPipeline(ctx context.Context, checkpointer *checkpoint.Checkpointer, bufferBytesMin int64) *pipeline.Pipeline {
	j.unsentCallbacks = new(callbacks.Queue)
	return j.producer.openPipeline(ctx, checkpointer, max(j.producer.settings.BufferBytes, bufferBytesMin))
}

// Callback implements forwarder.Owner.
func (j *journalProducer) Callback(position uint64) any {
	if !j.hasCallbacks.Load() || j.pending.peek(position).callback == nil {
		return nil
	}
	return j.ackCallback
}

// ReportFinished implements forwarder.Owner. The offset of such a record is not known.
func (j *journalProducer) ReportFinished(r *journal.Record, partition int32, position uint64) {
	if j.pending.complete(position, partition, recordbatch.Outcome{Offset: -1, LogAppendTime: -1}) {
		ack := Ack{Topic: r.Topic, Partition: partition, Offset: -1, Timestamp: time.UnixMilli(r.Timestamp), Tag: position}
		j.submitCallback(j.unsentCallbacks, position, func() { j.reportAcked(ack, nil) })
	}
}

// reportAcked calls the callback of an acknowledged record. The tag of ack is the record's position. Failures are left to
// handleFailure.
func (j *journalProducer) reportAcked(ack Ack, err error) {
	if err != nil {
		return
	}
	if w, _ := j.pending.take(ack.Tag); w.callback != nil {
		ack.Tag, ack.Opaque = w.labels.Tag, w.labels.Opaque
		w.callback(ack, nil)
	}
}

// handleFailure is called for each record of a batch that failed, while the record can be read. If Kafka rejected the record
// permanently, it is dead-lettered and reported. Other records are left to the next pipeline.
func (j *journalProducer) handleFailure(from *pipeline.Pipeline, failure *RecordError) {
	position := failure.Tag
	if !j.forwarder.IsFinalFailure(&recordbatch.Failure{Err: failure.Err, NotWritten: failure.notWritten}) || !j.claimRejection(position) {
		return
	}
	record, _ := failure.Record()
	if err := j.writeDeadLetter(from.Checkpointer(), &record, failure); err != nil {
		from.Checkpointer().Stop(err)
		if j.pending.deferRejection(position, failure) {
			j.reportLeftInJournal(position)
		}
		return
	}
	j.reportRejected(position, failure)
}

// Reject implements forwarder.Owner. It is like handleFailure, but for a record that is not in a batch.
func (j *journalProducer) Reject(r *journal.Record, partition int32, position uint64, stage string, why error) error {
	failure := &RecordError{Topic: r.Topic, Partition: partition, Where: stage, Err: j.producer.toPublicError(why), notWritten: true}
	if stage == "partitioner" { // the topic does not have the partition
		failure.Partition = -1
	}
	if stage != forwarder.InQueue {
		j.producer.failures.countRejection(failure)
	}
	if j.pending.fail(position, failure) || !j.claimRejection(position) {
		return nil
	}
	record := copyJournalRecord(r, partition, position)
	if err := j.writeDeadLetter(j.forwarder.Pipeline().Checkpointer(), record, failure); err != nil {
		j.pending.deferRejection(position, failure)
		return err
	}
	failure.source = &failedRecordView{unbatched: record, labels: recordbatch.Labels{Tag: failure.Tag, Opaque: failure.Opaque}}
	j.submitCallback(j.unsentCallbacks, position, func() { j.reportRejected(position, failure) })
	return nil
}

// copyJournalRecord returns a copy of a record of the journal that shares no memory with it.
func copyJournalRecord(stored *journal.Record, partition int32, position uint64) *Record {
	record := &Record{
		Topic: stored.Topic, Partition: At(partition), Key: bytes.Clone(stored.Key), Value: bytes.Clone(stored.Value),
		Timestamp: time.UnixMilli(stored.Timestamp), Tag: position,
	}
	for _, h := range stored.Headers {
		record.Headers = append(record.Headers, Header{Key: h.Key, Value: bytes.Clone(h.Value)})
	}
	return record
}

// claimRejection reports whether the caller has to store and report the rejection of a record. An earlier pipeline may have
// done so already, without saving it in its checkpoint.
func (j *journalProducer) claimRejection(position uint64) bool {
	if j.log == nil { // a table's own checkpoint prevents duplicates
		return true
	}
	claimed, reported := j.pending.claimRejection(position)
	if reported && !j.pending.isDeadLetterOverflow(position) {
		j.forwarder.ReapplyDeadLettered(position)
	}
	return claimed
}

// reportRejected reports the failure of a rejected record to the application.
func (j *journalProducer) reportRejected(position uint64, failure *RecordError) {
	defer failure.source.close()
	w, first := j.pending.take(position)
	if first != nil { // the error that the Delivery has
		first.Tag, first.Opaque, first.source, first.index = failure.Tag, failure.Opaque, failure.source, failure.index
		failure = first
	}
	if f := j.producer.settings.OnFailure; f != nil {
		defer j.producer.callWithRecover("Config.OnFailure", func() { f(failure) }) // deferred, in case the callback does not return
	}
	if w.callback != nil {
		w.callback(failure.toAck(), failure)
	}
}

// failPending calls the callbacks of records without an outcome with ErrKept: the next start sends these records.
func (j *journalProducer) failPending() {
	queue := new(callbacks.Queue)
	for _, position := range j.pending.failRemaining(j.closeErrorFor) {
		j.submitCallback(queue, position, func() { j.reportLeftInJournal(position) })
	}
}

// reportLeftInJournal calls the callback of a record that is left to the next start. If Kafka rejected the record, but the rejection
// could not be stored, the callback gets the rejection, like the Delivery.
func (j *journalProducer) reportLeftInJournal(position uint64) {
	w, failure := j.pending.take(position)
	if w.callback == nil {
		return
	}
	if failure == nil {
		failure = &RecordError{Topic: j.pending.topicOf(w), Partition: -1, Where: "journal", Err: j.closeErrorFor(position)}
	}
	failure.setLabels(w.labels)
	w.callback(failure.toAck(), failure)
}

// submitCallback submits a function that reports the outcome of a record that is not in a batch. It runs on a callback
// worker, after the other jobs of the queue. It must not run on the caller's goroutine, because the callback may send,
// flush or close, and would then wait for the caller.
func (j *journalProducer) submitCallback(queue *callbacks.Queue, position uint64, report func()) {
	j.pending.submitCallback(position, j.producer.callbacks, queue, singleCallbackJob(func() { j.producer.callWithRecover("callback", report) }))
}

// singleCallbackJob is a callbacks.Job for one record.
type singleCallbackJob func()

// Run implements callbacks.Job.
func (t singleCallbackJob) Run() { t() }

// Records implements callbacks.Job.
func (singleCallbackJob) Records() int { return 1 }

// Bytes implements callbacks.Job.
func (singleCallbackJob) Bytes() int { return 0 }

// writeDeadLetter stores a record in the dead letters. It also prepares the failure for the application: it sets the
// record's own labels. If the dead letters have no room, the record stays in the journal and the checkpoint lists it as rejected, so
// that the next process stores it. To stop here would stop all topics.
func (j *journalProducer) writeDeadLetter(checkpointer *checkpoint.Checkpointer, r *Record, failure *RecordError) error {
	labels := j.labelsOf(r.Tag) // before the journal may remove the record
	err := j.appendDeadLetter(checkpointer, r, failure)
	_, full := errors.AsType[*journal.FullError](err)
	if full {
		j.pending.markDeadLetterOverflow(r.Tag)
		j.producer.log.Error("cannot move a rejected record to the journal's subfolder refused", "topic", r.Topic, "error", j.deadLettersFullError())
	} else if err != nil {
		return err
	}
	failure.setLabels(labels)
	j.pending.markDeadLettered(r.Tag) // first, so that a session which finds it unset gets the next call
	if !full {
		j.forwarder.MarkDeadLettered(r.Tag)
	}
	return nil
}

func (j *journalProducer) appendDeadLetter(checkpointer *checkpoint.Checkpointer, r *Record, failure *RecordError) error {
	if queue, ok := j.queue.(journal.ExternalQueue); ok {
		return queue.Reject(r.Tag, failure.Err.Error())
	}
	if err := checkpointer.SyncRejection(r.Tag); err != nil {
		return err
	}
	log, err := j.openDeadLetters()
	if err != nil {
		return err
	}
	record := journal.Record{Topic: r.Topic, Partition: failure.Partition, Timestamp: r.Timestamp.UnixMilli(), Key: r.Key, Value: r.Value}
	for _, h := range r.Headers {
		record.Headers = append(record.Headers, journal.Header(h))
	}
	return log.Store(j.ctx, r.Tag, record, failure.Err.Error())
}

// openDeadLetters returns the journal of dead letters.
func (j *journalProducer) openDeadLetters() (log *journal.RefusedLog, err error) {
	j.deadLetters.Lock()
	defer j.deadLetters.Unlock()
	if j.deadLetters.closed { // a late callback; the next start stores the record
		return nil, ErrClosed
	}
	if j.deadLetters.log == nil {
		j.deadLetters.log, err = j.log.OpenRefused()
	}
	return j.deadLetters.log, err
}

// labelsOf returns the labels that the application gave to the record at a position. Records in a database table have
// none, so their tag is the position.
func (j *journalProducer) labelsOf(position uint64) recordbatch.Labels {
	if j.log == nil {
		return recordbatch.Labels{Tag: position}
	}
	if w := j.pending.peek(position); w.open {
		return w.labels
	}
	r, at, ok, err := j.log.Reader(position).TryNext() // the record was written by an earlier process
	if err != nil || !ok || at != position {
		return recordbatch.Labels{}
	}
	return recordbatch.Labels{Tag: r.Tag}
}

// closeDeadLetters closes the journal of dead letters, so that another process may open the directory. writeDeadLetter fails
// after that.
func (j *journalProducer) closeDeadLetters() error {
	j.deadLetters.Lock()
	defer j.deadLetters.Unlock()
	j.deadLetters.closed = true
	if j.deadLetters.log == nil {
		return nil
	}
	return j.deadLetters.log.Close()
}
