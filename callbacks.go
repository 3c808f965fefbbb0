package omnibus

import (
	"errors"
	"fmt"
	"runtime/debug"
	"sync"
	"sync/atomic"

	"github.com/omnibus-kafka/omnibus/internal/accumulator"
	"github.com/omnibus-kafka/omnibus/internal/pipeline"
	"github.com/omnibus-kafka/omnibus/internal/recordbatch"
)

// failureCounters counts the failures that do not belong to a batch, and paces the errors of those that do.
type failureCounters struct {
	// rejected counts records that were not accepted, panics counts panics of the application's code.
	rejected, panics atomic.Int64
	lastRejection    atomic.Pointer[RecordError] // the latest
	// allocating lets one worker at a time allocate an error. When a full buffer of small records fails, the workers together
	// would allocate faster than the garbage collector frees.
	allocating sync.Mutex
}

// countRejection counts a record that was not accepted.
func (c *failureCounters) countRejection(e *RecordError) {
	c.rejected.Add(1)
	c.lastRejection.Store(e)
}

// lastRejectionReason returns why the latest record was rejected. The text of errors from the application's own code is left
// out, because it may contain data of the record.
func (p *Producer) lastRejectionReason() error {
	e := p.failures.lastRejection.Load()
	switch {
	case e == nil:
		return nil
	case e.Where == WhereInterceptor, e.Where == WhereKeySerializer, e.Where == WhereValueSerializer,
		e.Where == WherePartitioner && p.settings.Partitioner != nil:
		return errors.New("the application's " + e.Where + " returned an error")
	case e.Where == WhereContext:
		return errors.New("the call's context was done")
	}
	return e.Err
}

// completeBatch reports the outcome of a batch. It runs on the send loop. Goroutines that wait for a Delivery are woken at once;
// callbacks follow in the order of the partition's records.
func (p *Producer) completeBatch(from *pipeline.Pipeline, part *accumulator.Partition, b *recordbatch.Batch, o recordbatch.Outcome) {
	if o.Failure != nil && p.transactions != nil {
		p.transactions.failOpenTransaction(newRecordError(part.Topic.Name, part.Number, b.Labels(0), o.Failure))
	}
	b.Resolve(0, b.Count(), o)
	if p.journal != nil {
		p.journal.forwarder.CompleteBatch(part, b, o, func() { p.submitInOrder(from, part, b, o) })
		return
	}
	p.submitInOrder(from, part, b, o)
}

// submitInOrder submits the callbacks of a batch once those of the partition's older batches are submitted.
func (p *Producer) submitInOrder(from *pipeline.Pipeline, part *accumulator.Partition, b *recordbatch.Batch, o recordbatch.Outcome) {
	if !part.Order.AdvanceOrDefer(b, o) {
		return
	}
	for ok := true; ok; b, o, ok = part.Order.NextDeferred() {
		p.submitCallbacks(from, part, b, o)
	}
}

// submitCallbacks submits the callbacks of a batch to the partition's queue.
func (p *Producer) submitCallbacks(from *pipeline.Pipeline, part *accumulator.Partition, b *recordbatch.Batch, o recordbatch.Outcome) {
	if !b.HasCallbacks() && (o.Failure == nil || !p.hasFailureHandler()) {
		from.Accumulator.ReleaseBatch(b)
		return
	}
	if o.Failure == nil {
		from.Accumulator.ReleaseSlabs(b) // acknowledged records are not read again
	}
	t, _ := p.callbackJobs.Get().(*callbackJob)
	if t == nil {
		t = new(callbackJob)
	}
	*t = callbackJob{producer: p, from: from, part: part, batch: b, outcome: o}
	from.Callbacks.Submit(&part.Callbacks, t)
}

// hasFailureHandler reports whether failed records are reported even if they have no callback.
func (p *Producer) hasFailureHandler() bool { return p.settings.OnFailure != nil || p.journal != nil }

// callbackJob is the job that runs the callbacks of a batch.
type callbackJob struct {
	producer *Producer
	from     *pipeline.Pipeline // with a journal, it may have been replaced by the time the job runs
	part     *accumulator.Partition
	batch    *recordbatch.Batch
	outcome  recordbatch.Outcome

	next    int                         // the next record to report
	records []recordbatch.DecodedRecord // read from a failed batch when first needed
	view    *failedRecordView           // shared by the errors of a failed batch
}

// Records implements callbacks.Job.
func (j *callbackJob) Records() int { return j.batch.Count() }

// Bytes implements callbacks.Job.
func (j *callbackJob) Bytes() int { return j.batch.MetaBytes() }

// Run calls all callbacks. A callback that panics, or ends its goroutine, does not affect the others.
func (j *callbackJob) Run() {
	defer j.release() // also when a callback ends the goroutine
	j.runCallbacks()
}

// release releases the batch, and returns the job to the pool.
func (j *callbackJob) release() {
	p := j.producer
	j.from.Accumulator.ReleaseBatch(j.batch)
	*j = callbackJob{}
	p.callbackJobs.Put(j)
}

// runCallbacks calls the callbacks from j.next on. If a callback ends the goroutine (runtime.Goexit), the deferred function
// calls the remaining ones.
func (j *callbackJob) runCallbacks() {
	defer func() {
		if j.next < j.batch.Count() {
			j.runCallbacks()
		}
	}()
	for !j.runUntilPanic() {
	}
}

// runUntilPanic calls callbacks until one panics, and reports whether none did. If the goroutine is already ending
// (runtime.Goexit), it does not return after a panic: after recover, the goroutine continues to end.
func (j *callbackJob) runUntilPanic() (finished bool) {
	defer func() {
		if v := recover(); v != nil {
			j.producer.reportPanic(v, debug.Stack())
		}
	}()
	if j.outcome.Failure == nil {
		j.runAckedCallbacks()
	} else {
		j.runFailureCallbacks()
	}
	return true
}

// runAckedCallbacks calls the callbacks of an acknowledged batch. After the broker's response, this is the only code that runs
// once per record.
func (j *callbackJob) runAckedCallbacks() {
	b, o, labelled := j.batch, j.outcome, j.batch.HasLabels()
	for j.next < b.Count() {
		run := b.CallbackRangeAt(j.next)
		callback := j.producer.callbackOf(run.Callback)
		if callback == nil {
			j.next = run.End
			continue
		}
		ack := newAck(j.part.Topic.Name, j.part.Number, recordbatch.Labels{}, o, run.Timestamp)
		for j.next < run.End {
			if labelled {
				labels := b.Labels(j.next)
				ack.Tag, ack.Opaque = labels.Tag, labels.Opaque
			}
			if o.Offset >= 0 {
				ack.Offset = o.Offset + int64(j.next)
			}
			j.next++
			callback(ack, nil)
		}
	}
}

// runFailureCallbacks reports the failure of each record of a batch, to its callback and to Config.OnFailure.
func (j *callbackJob) runFailureCallbacks() {
	for j.next < j.batch.Count() {
		at := j.next
		j.next++
		callback := j.producer.callbackOf(j.batch.Callback(at))
		if callback == nil && !j.producer.hasFailureHandler() {
			continue
		}
		j.reportFailure(at, callback)
	}
}

// reportFailure reports the failure of one record.
func (j *callbackJob) reportFailure(at int, callback func(Ack, error)) {
	labels := j.batch.Labels(at)
	j.producer.failures.allocating.Lock()
	err := newRecordError(j.part.Topic.Name, j.part.Number, labels, j.outcome.Failure)
	j.producer.failures.allocating.Unlock()
	if j.view == nil {
		j.view = new(failedRecordView)
	}
	err.source, err.index = j.view, int32(at)
	j.view.open(j, err.index, labels)
	defer j.view.close()
	defer j.callOnFailure(err)
	if callback != nil {
		callback(err.toAck(), err)
	}
}

// callOnFailure calls Config.OnFailure. With a journal, that decides first whether the failure is final.
func (j *callbackJob) callOnFailure(err *RecordError) {
	switch p := j.producer; {
	case p.journal != nil:
		p.callWithRecover("Config.OnFailure", func() { p.journal.handleFailure(j.from, err, j.outcome.Failure) })
	case p.settings.OnFailure != nil:
		p.callWithRecover("Config.OnFailure", func() { p.settings.OnFailure(err) })
	}
}

// failedRecordView gives access to a failed record while its callback runs: in its batch, or the record itself if it is not
// in a batch. The errors of a batch share one view, and their index tells whether it is their record's turn.
type failedRecordView struct {
	mu struct {
		sync.Mutex
		closed bool
	}
	job       *callbackJob
	index     int32
	unbatched *Record
	labels    recordbatch.Labels
}

// open makes a record of a batch readable.
func (s *failedRecordView) open(job *callbackJob, index int32, labels recordbatch.Labels) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.mu.closed, s.job, s.index, s.labels = false, job, index, labels
}

// read returns the record with an index, or false after its close.
func (s *failedRecordView) read(index int32) (Record, bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	switch {
	case s.mu.closed, index != s.index:
		return Record{}, false
	case s.unbatched != nil:
		r := *s.unbatched
		r.Tag, r.Opaque = s.labels.Tag, s.labels.Opaque
		return r, true
	}
	return s.job.readRecord(int(index), s.labels)
}

// toAck returns the Ack that a callback gets together with the error.
func (e *RecordError) toAck() Ack {
	return Ack{Topic: e.Topic, Partition: e.Partition, Offset: -1, Tag: e.Tag, Opaque: e.Opaque}
}

// close is called when the callback has returned. The record cannot be read after that.
func (s *failedRecordView) close() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.mu.closed = true
	s.job, s.unbatched, s.labels = nil, nil, recordbatch.Labels{}
}

// readRecord reads a failed record from its batch.
func (j *callbackJob) readRecord(at int, labels recordbatch.Labels) (Record, bool) {
	if j.records == nil {
		records, _, err := j.batch.DecodeRecords()
		if err != nil {
			return Record{}, false
		}
		j.records = records
	}
	return recordFromBatch(j.part.Topic.Name, j.part.Number, j.batch, &j.records[at], labels), true
}

// reportPanic logs and counts a panic of the application's code.
func (p *Producer) reportPanic(value any, stack []byte) {
	p.failures.panics.Add(1)
	p.log.Error("application code panicked; the producer continues", "panic", value, "stack", string(stack))
}

// callWithRecover calls a function of the application and recovers from a panic.
func (p *Producer) callWithRecover(name string, f func()) {
	defer func() {
		if v := recover(); v != nil {
			p.reportPanic(fmt.Sprintf("%s: %v", name, v), debug.Stack())
		}
	}()
	f()
}

// recoverAsError turns a panic of the application's code into err; it must be deferred.
func (p *Producer) recoverAsError(name string, err *error) {
	if v := recover(); v != nil {
		p.reportPanic(fmt.Sprintf("%s: %v", name, v), debug.Stack())
		*err = fmt.Errorf("%w: %s: %v", ErrPanic, name, v)
	}
}
