package omnibus

import (
	"errors"
	"fmt"
	"time"

	"github.com/omnibus-kafka/omnibus/internal/goexit"
	"github.com/omnibus-kafka/omnibus/internal/pipeline"
	"github.com/omnibus-kafka/omnibus/internal/recordbatch"
)

// drain moves the records of a queue to their partitions, or fails them, until the queue is empty.
func (h *heldRecords) drain(q *heldQueue) {
	var partitioning goexit.Coroutine // the application's partitioner may end its goroutine
	defer partitioning.Stop()
	pipe := h.producer.pipeline
	h.mu.Lock()
	r := q.records[0]
	h.mu.Unlock()
	var refusal error // the cluster's response about the topic, which applies to all records accepted until refusedAt
	var refusedAt time.Duration
	for r != nil {
		moved := false
		if r.opts.AcceptedAt <= refusedAt {
			h.fail(r, WhereMetadata, refusal)
		} else if err := h.awaitRoute(r); err != nil {
			if !errors.Is(err, ErrDeliveryTimeout) {
				refusal, refusedAt = err, pipe.Accumulator.Clock.Now()
			}
			h.fail(r, WhereMetadata, err)
		} else {
			h.releaseQueueCharge(q)
			h.mu.Lock()
			h.returnChargeLocked(r)
			h.mu.Unlock()
			moved = h.move(r, &partitioning)
		}
		r = h.advance(q, moved)
	}
}

// burstRecords is the number of records that advance moves at most, in a few hundred microseconds.
const burstRecords = 1024

// advance removes the oldest record of a queue, and returns the next one that drain must handle, or nil. If the oldest was moved, it
// also moves the following ones that need no wait. Callers cannot join the queue meanwhile, so it ends however fast they are.
func (h *heldRecords) advance(q *heldQueue, moved bool) *heldRecord {
	h.mu.Lock()
	defer h.mu.Unlock()
	r := h.popLocked(q)
	for n := 0; moved && n < burstRecords && r != nil && h.tryMoveLocked(r); n++ {
		r = h.popLocked(q)
	}
	return r
}

// popLocked removes the oldest record of a queue and returns the next. After the last one it removes the queue and returns nil.
func (h *heldRecords) popLocked(q *heldQueue) *heldRecord {
	r := q.records[0]
	if r.left != nil {
		defer close(r.left) // last, so that a waiter sees whether the queue has ended
	}
	if h.mu.moving -= r.returned; r.returned > 0 && h.mu.moved != nil {
		close(h.mu.moved)
		h.mu.moved = nil
	}
	q.records[0], q.records = nil, q.records[1:]
	if len(q.records) > 0 {
		return q.records[0]
	}
	h.releaseQueueCharge(q)
	h.queues.Delete(r.Topic)
	h.count.Add(-1)
	return nil
}

// releaseQueueCharge frees the memory that was charged for a queue itself.
func (h *heldRecords) releaseQueueCharge(q *heldQueue) {
	h.producer.pipeline.Accumulator.Pool().Put(q.charge)
	q.charge = nil
}

// returnChargeLocked frees the memory of a record that is about to move, because its batch may need it.
func (h *heldRecords) returnChargeLocked(r *heldRecord) {
	if r.charge != nil {
		r.returned = r.charge.Charged()
		h.mu.moving += r.returned
		h.producer.pipeline.Accumulator.Pool().Put(r.charge)
		r.charge = nil
	}
}

// age returns the time since a record was accepted.
func (h *heldRecords) age(r *heldRecord) time.Duration {
	return h.producer.pipeline.Accumulator.Clock.Now() - r.opts.AcceptedAt
}

// timeLeft returns the rest of a record's delivery timeout.
func (h *heldRecords) timeLeft(r *heldRecord) time.Duration {
	return h.producer.settings.topic(r.Topic).deliveryTimeout - h.age(r)
}

// awaitRoute waits for the metadata of a record's topic, until the record's delivery timeout.
func (h *heldRecords) awaitRoute(r *heldRecord) error {
	pipe := h.producer.pipeline
	if left := h.timeLeft(r); left > 0 {
		if _, _, err := pipe.Route(h.ctx, r.Topic, left); !errors.Is(err, pipeline.ErrMaxBlock) {
			return err
		}
	}
	if cause := pipe.Metadata.DelayReason(r.Topic); cause != nil {
		return fmt.Errorf("%w; %w", ErrDeliveryTimeout, cause)
	}
	return ErrDeliveryTimeout
}

// move appends a record to its partition and returns true, or fails it.
func (h *heldRecords) move(r *heldRecord, partitioning *goexit.Coroutine) bool {
	rejected := &RecordError{Where: WherePartitioner, Err: errGoexit}
	partitioning.Run(func() { rejected = h.enqueue(r, max(h.timeLeft(r), minWait)) })
	if rejected == nil {
		return true
	}
	if errors.Is(rejected.Err, ErrBufferFull) {
		rejected.Err = fmt.Errorf("%w; its partition had no room in buffer.memory", ErrDeliveryTimeout)
	}
	h.fail(r, rejected.Where, rejected.Err)
	return false
}

// tryMoveLocked appends a record to its partition if that needs neither a wait nor the application's code, and reports whether it did.
func (h *heldRecords) tryMoveLocked(r *heldRecord) bool {
	partitioner := h.producer.settings.Partitioner
	if _, builtIn := partitioner.(hashPartitioner); partitioner != nil && !builtIn {
		return false
	}
	h.returnChargeLocked(r)
	return h.enqueue(r, dontWait) == nil
}

// enqueue passes a record to Producer.enqueue. If it is rejected, it still counts as held.
func (h *heldRecords) enqueue(r *heldRecord, wait time.Duration) *RecordError {
	p, opts, appended := h.producer, r.opts, false
	opts.Wait = wait
	p.pipeline.Held.Add(-1)
	defer func() { // also if the partitioner ends the goroutine
		if !appended {
			p.pipeline.Held.Add(1)
		}
	}()
	d, err := p.enqueue(h.ctx, &r.Record, nil, &opts)
	if rejected, ok := errors.AsType[*RecordError](err); ok {
		return rejected
	}
	appended = true
	if r.delivery != nil {
		r.delivery.next = d
		r.delivery.result.CompleteSingle(-1, recordbatch.Outcome{})
	}
	return nil
}

// fail reports the outcome of a record that will not get into a batch.
func (h *heldRecords) fail(r *heldRecord, stage string, err error) {
	p := h.producer
	if h.ctx.Err() != nil {
		stage, err = WhereMetadata, ErrClosed
		h.abandoned.Add(1)
	}
	failure := &recordbatch.Failure{Err: err, NotWritten: true, Age: h.age(r), Where: stage}
	p.pipeline.Sender.CountNotWritten(r.Topic)
	p.log.Warn("record failed before it had a partition", "topic", r.Topic, "not_written", true, "error", err)
	if r.delivery != nil {
		r.delivery.result.CompleteSingle(-1, recordbatch.Outcome{Offset: -1, Failure: failure})
	}
	p.callbacks.Submit(&h.callbacks, &heldFailure{p, r, failure})
}

// heldFailure is the job that reports the failure of a held record to its callback and to Config.OnFailure.
type heldFailure struct {
	producer *Producer
	record   *heldRecord
	failure  *recordbatch.Failure
}

// Records implements callbacks.Job.
func (*heldFailure) Records() int { return 1 }

// Bytes implements callbacks.Job. The record is still charged to the buffer.
func (*heldFailure) Bytes() int { return 0 }

// Run implements callbacks.Job.
func (j *heldFailure) Run() {
	p, r := j.producer, j.record
	defer p.pipeline.Accumulator.Pool().Put(r.charge)
	err := newRecordError(r.Topic, -1, r.labels(), j.failure)
	err.source = &failedRecordView{unbatched: &r.Record, labels: r.labels()}
	defer err.source.close()
	if onFailure := p.settings.OnFailure; onFailure != nil {
		defer p.callWithRecover("Config.OnFailure", func() { onFailure(err) })
	}
	if callback := p.callbackOf(r.opts.Callback); callback != nil {
		p.callWithRecover("callback", func() { callback(err.toAck(), err) })
	}
}
