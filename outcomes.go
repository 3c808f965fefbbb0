package omnibus

import (
	"fmt"
	"runtime/debug"
	"sync"
	"sync/atomic"

	"github.com/omnibus-kafka/omnibus/internal/accumulator"
	"github.com/omnibus-kafka/omnibus/internal/pipeline"
	"github.com/omnibus-kafka/omnibus/internal/recordbatch"
)

// failureCounters counts the failures that do not belong to a batch.
type failureCounters struct {
	// refused counts records that were not accepted, panics counts panics of the application's code.
	refused, panics atomic.Int64
	refusal         atomic.Pointer[RecordError] // the latest
}

// count counts a record that was not accepted.
func (c *failureCounters) count(e *RecordError) {
	c.refused.Add(1)
	c.refusal.Store(e)
}

// refusalTrouble returns why the latest record was rejected. The text of errors from the application's own code is left
// out, because it may contain data of the record.
func (p *Producer) refusalTrouble() string {
	e := p.failures.refusal.Load()
	switch {
	case e == nil:
		return ""
	case e.Where == "interceptor", e.Where == "key serializer", e.Where == "value serializer",
		e.Where == "partitioner" && p.settings.Partitioner != nil:
		return "the application's " + e.Where + " returned an error"
	case e.Where == "context":
		return "the context of the call had ended"
	}
	return e.Err.Error()
}

// tell reports the outcome of a batch. It runs on the send loop. Goroutines that wait for a Delivery are woken at once;
// callbacks follow in the order of the partition's records.
func (p *Producer) tell(from *pipeline.Pipeline, part *accumulator.Partition, b *recordbatch.Batch, o recordbatch.Outcome) {
	if o.Failure != nil && p.transactions != nil {
		p.transactions.failed(failed(part.Topic.Name, part.Number, b.Labels(0), o.Failure))
	}
	b.Resolve(0, b.Count(), o)
	if j := p.journal; j != nil && j.forwarder.Settle(part, b, o) {
		j.outcomes.Lock() // until the callbacks are submitted: a Flush that finds no open record must find them
		defer j.outcomes.Unlock()
		j.outcomes.settleBatchLocked(part.Number, b, o)
	}
	if !part.Turns.Pass(b, o) {
		return
	}
	for ok := true; ok; b, o, ok = part.Turns.Next() {
		p.callBack(from, part, b, o)
	}
}

// callBack submits the callbacks of a batch to the partition's queue.
func (p *Producer) callBack(from *pipeline.Pipeline, part *accumulator.Partition, b *recordbatch.Batch, o recordbatch.Outcome) {
	if !b.HasCallbacks() && (o.Failure == nil || !p.wantsFailures()) {
		from.Accumulator.ReleaseBatch(b)
		return
	}
	if o.Failure == nil {
		from.Accumulator.ReleaseSlabs(b) // acknowledged records are not read again
	}
	t, _ := p.tellings.Get().(*telling)
	if t == nil {
		t = new(telling)
	}
	*t = telling{producer: p, from: from, part: part, batch: b, outcome: o}
	from.Callbacks.Submit(&part.Callbacks, t)
}

// wantsFailures reports whether failed records are reported even if they have no callback.
func (p *Producer) wantsFailures() bool { return p.settings.OnFailure != nil || p.journal != nil }

// telling is the job that runs the callbacks of a batch.
type telling struct {
	producer *Producer
	from     *pipeline.Pipeline // with a journal, it may have been replaced by the time the job runs
	part     *accumulator.Partition
	batch    *recordbatch.Batch
	outcome  recordbatch.Outcome

	next    int                  // the next record to report
	records []recordbatch.Stored // read from a failed batch when first needed
}

// Records implements callbacks.Job.
func (t *telling) Records() int { return t.batch.Count() }

// Bytes implements callbacks.Job.
func (t *telling) Bytes() int { return t.batch.ManifestBytes() }

// Run calls all callbacks. A callback that panics, or ends its goroutine, does not affect the others.
func (t *telling) Run() {
	defer t.end() // also when a callback ends the goroutine
	t.tellAll()
}

// end releases the batch, and returns the job to the pool.
func (t *telling) end() {
	p := t.producer
	t.from.Accumulator.ReleaseBatch(t.batch)
	*t = telling{}
	p.tellings.Put(t)
}

// tellAll calls the callbacks from t.next on. If a callback ends the goroutine (runtime.Goexit), the deferred function
// calls the remaining ones.
func (t *telling) tellAll() {
	defer func() {
		if t.next < t.batch.Count() {
			t.tellAll()
		}
	}()
	for !t.tellUntilPanic() {
	}
}

// tellUntilPanic calls callbacks until one panics, and reports whether none did. If the goroutine is already ending
// (runtime.Goexit), it does not return after a panic: after recover, the goroutine continues to end.
func (t *telling) tellUntilPanic() (finished bool) {
	defer func() {
		if v := recover(); v != nil {
			t.producer.panicked(v, debug.Stack())
		}
	}()
	if t.outcome.Failure == nil {
		t.tellAcked()
	} else {
		t.tellFailed()
	}
	return true
}

// tellAcked calls the callbacks of an acknowledged batch. After the broker's answer, this is the only code that runs
// once per record.
func (t *telling) tellAcked() {
	b, o, labelled := t.batch, t.outcome, t.batch.HasLabels()
	for t.next < b.Count() {
		run := b.RunAt(t.next)
		callback, _ := run.Callback.(func(Ack, error))
		if callback == nil {
			t.next = run.End
			continue
		}
		ack := ackOf(t.part.Topic.Name, t.part.Number, recordbatch.Labels{}, o, run.Timestamp)
		for t.next < run.End {
			if labelled {
				labels := b.Labels(t.next)
				ack.Tag, ack.Opaque = labels.Tag, labels.Opaque
			}
			if o.Offset >= 0 {
				ack.Offset = o.Offset + int64(t.next)
			}
			t.next++
			callback(ack, nil)
		}
	}
}

// tellFailed reports the failure of each record of a batch, to its callback and to Config.OnFailure.
func (t *telling) tellFailed() {
	for t.next < t.batch.Count() {
		at := t.next
		t.next++
		callback, _ := t.batch.Callback(at).(func(Ack, error))
		if callback == nil && !t.producer.wantsFailures() {
			continue
		}
		t.tellFailure(at, callback)
	}
}

// tellFailure reports the failure of one record.
func (t *telling) tellFailure(at int, callback func(Ack, error)) {
	labels := t.batch.Labels(at)
	err := failed(t.part.Topic.Name, t.part.Number, labels, t.outcome.Failure)
	err.source = &recordSource{telling: t, at: at, labels: labels}
	defer err.source.close()
	defer t.onFailure(err)
	if callback != nil {
		callback(err.ack(), err)
	}
}

// onFailure calls Config.OnFailure. With a journal, that decides first whether the failure is final.
func (t *telling) onFailure(err *RecordError) {
	switch p := t.producer; {
	case p.journal != nil:
		p.guard("Config.OnFailure", func() { p.journal.failed(t.from, err) })
	case p.settings.OnFailure != nil:
		p.guard("Config.OnFailure", func() { p.settings.OnFailure(err) })
	}
}

// recordSource gives access to a failed record while its callback runs: in its batch, or the record itself if it is not
// in a batch.
type recordSource struct {
	mu struct {
		sync.Mutex
		closed bool
	}
	telling *telling
	at      int
	alone   *Record
	labels  recordbatch.Labels
}

// read returns the record, or false after close.
func (s *recordSource) read() (Record, bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	switch {
	case s.mu.closed:
		return Record{}, false
	case s.alone != nil:
		r := *s.alone
		r.Tag, r.Opaque = s.labels.Tag, s.labels.Opaque
		return r, true
	}
	return s.telling.record(s.at, s.labels)
}

// ack returns the Ack that a callback gets together with the error.
func (e *RecordError) ack() Ack {
	return Ack{Topic: e.Topic, Partition: e.Partition, Offset: -1, Tag: e.Tag, Opaque: e.Opaque}
}

// relabel replaces the labels of the error, and of the record that it returns, by the record's own. In the batches of a
// journal, Tag is the record's position.
func (e *RecordError) relabel(labels recordbatch.Labels) {
	e.Tag, e.Opaque = labels.Tag, labels.Opaque
	if s := e.source; s != nil {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.labels = labels
	}
}

// close is called when the callback has returned. The record cannot be read after that.
func (s *recordSource) close() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.mu.closed = true
	s.telling, s.alone = nil, nil
}

// record reads a failed record from its batch.
func (t *telling) record(at int, labels recordbatch.Labels) (Record, bool) {
	if t.records == nil {
		records, _, err := t.batch.Records()
		if err != nil {
			return Record{}, false
		}
		t.records = records
	}
	return recordOf(t.part.Topic.Name, t.part.Number, t.batch, &t.records[at], labels), true
}

// panicked logs and counts a panic of the application's code.
func (p *Producer) panicked(value any, stack []byte) {
	p.failures.panics.Add(1)
	p.log.Error("application code panicked; the producer goes on", "panic", value, "stack", string(stack))
}

// guard calls a function of the application and recovers from a panic.
func (p *Producer) guard(name string, f func()) {
	defer func() {
		if v := recover(); v != nil {
			p.panicked(fmt.Sprintf("%s: %v", name, v), debug.Stack())
		}
	}()
	f()
}

// recovered turns a panic of the application's code into err; it must be deferred.
func (p *Producer) recovered(name string, err *error) {
	if v := recover(); v != nil {
		p.panicked(fmt.Sprintf("%s: %v", name, v), debug.Stack())
		*err = fmt.Errorf("%w: %s: %v", ErrPanic, name, v)
	}
}
