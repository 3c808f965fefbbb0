package omnibus

import (
	"bytes"
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/omnibus-kafka/omnibus/internal/accumulator"
	"github.com/omnibus-kafka/omnibus/internal/bufferpool"
	"github.com/omnibus-kafka/omnibus/internal/callbacks"
	"github.com/omnibus-kafka/omnibus/internal/pipeline"
	"github.com/omnibus-kafka/omnibus/internal/recordbatch"
)

// heldRecords has the records that were accepted before their topic's metadata was known, in a queue for each topic.
//
// The invariant: while a topic has a queue, no new record of it goes to a partition. One goroutine for each queue passes the
// oldest record to Producer.enqueue, as its caller would have done (held_drain.go), and removes the queue when it is empty.
//
// A record returns its memory before it moves into a batch. It counts against the limit for held records until it is there: a later
// record that took this memory would wait behind it for good.
type heldRecords struct {
	producer *Producer
	enabled  bool
	queues   sync.Map     // topic name -> *heldQueue; changed under mu
	count    atomic.Int32 // of queues; all that a record of a known topic reads

	ctx       context.Context // ends when closing gives up the records
	abandon   context.CancelFunc
	abandoned atomic.Int64 // records that were given up
	draining  sync.WaitGroup
	callbacks callbacks.Queue // of the records that fail without a partition

	mu struct {
		sync.Mutex
		closed bool
		moving int           // bytes that records have returned which are not in a batch yet
		moved  chan struct{} // made for a waiter; closed when moving falls
	}
}

// heldQueue has the held records of a topic, oldest first. heldRecords.mu guards it. It is never empty.
type heldQueue struct {
	records []*heldRecord
	memory  *bufferpool.Topic
	credit  int              // bytes that are charged to the buffer, and that no record uses yet
	charge  *bufferpool.Slab // for the queue itself, until the metadata is known; its goroutine owns the field
}

// heldRecord is a copy of a record, with the arguments of its call.
type heldRecord struct {
	Record
	opts     accumulator.AppendOptions
	delivery *heldDelivery    // nil if the caller got none
	charge   *bufferpool.Slab // nil if the queue's credit was enough
	returned int              // the bytes of charge, once it is returned
	left     chan struct{}    // made for a waiter; closed when the record has left the queue
}

// What a held record is charged in the buffer, besides its bytes: for itself with its callback, for a Delivery, and for
// each header. A queue is charged for its goroutine, so that the buffer also limits the number of topics.
const (
	heldRecordBytes   = 384
	heldDeliveryBytes = 256
	heldHeaderBytes   = 48
	heldQueueBytes    = 16 << 10
)

// heldDelivery is behind the Delivery of a held record. Its result is complete when the record has failed or is in a batch.
type heldDelivery struct {
	result   recordbatch.Result
	next     Delivery // the one in the batch; set before result is complete
	pipeline *pipeline.Pipeline
}

// SkipLinger implements recordbatch.Queue. Held records do not linger.
func (*heldDelivery) SkipLinger() {}

// DelayReason implements recordbatch.Queue.
func (d *heldDelivery) DelayReason() error { return d.pipeline.Metadata.DelayReason(d.result.Topic) }

// inBatch returns the Delivery that has the outcome of a held record, once d.result is complete.
func (d Delivery) inBatch() (next Delivery, ok bool) {
	if held, ok := d.result.Queue.(*heldDelivery); ok {
		return held.next, held.next.result != nil
	}
	return Delivery{}, false
}

// init prepares h. A held record may fail without a partition, so nothing is held if its failure would have to halt a
// partition or end a transaction, or if attempts to reach its leader are counted.
func (h *heldRecords) init(ctx context.Context, p *Producer) {
	s := p.settings
	h.producer = p
	h.enabled = !s.HaltOnFailure && s.TransactionalID == "" && s.OutageTimeout <= 0 && p.pipeline.Checkpointer() == nil && !s.Internal.NeedsMetadata
	h.ctx, h.abandon = context.WithCancel(context.WithoutCancel(ctx))
}

// queue returns the queue of a topic, or nil.
func (h *heldRecords) queue(topic string) *heldQueue {
	found, _ := h.queues.Load(topic)
	q, _ := found.(*heldQueue)
	return q
}

// silenceWait is how long a record waits for its topic's metadata before it is held. A healthy cluster responds in this
// time, so that the caller itself gets the error for a missing topic.
const silenceWait = 100 * time.Millisecond

// route returns the route of a topic, or nil and no error if the record must be held. It subtracts the time that it has
// waited from opts.Wait.
func (h *heldRecords) route(ctx context.Context, topic string, opts *accumulator.AppendOptions) (r *pipeline.Route, err error) {
	pipe := h.producer.pipeline
	switch {
	case !h.enabled || opts.AcceptedAt != 0 || opts.Waiter || opts.Synchronous:
		r, opts.Wait, err = pipe.Route(ctx, topic, opts.Wait)
	case h.queue(topic) != nil:
		r, opts.Wait, err = pipe.RouteUnlessSilent(ctx, topic, opts.Wait, 0)
	default:
		r, opts.Wait, err = pipe.RouteUnlessSilent(ctx, topic, opts.Wait, silenceWait)
	}
	if r == nil || h.queue(topic) == nil || opts.AcceptedAt != 0 {
		return r, err
	}
	if h.mayWait(opts) {
		h.awaitEarlier(ctx, topic, opts)
	}
	if h.queue(topic) != nil {
		return nil, nil
	}
	return r, nil
}

// awaitEarlier waits for the records that are in a topic's queue now. Callers that joined at once could keep the queue from
// ending. The Try calls do join, so nobody waits for the end itself. It subtracts the time that it has waited from opts.Wait.
func (h *heldRecords) awaitEarlier(ctx context.Context, topic string, opts *accumulator.AppendOptions) {
	h.mu.Lock()
	q := h.queue(topic)
	if q == nil {
		h.mu.Unlock()
		return
	}
	left, began := q.watchNewest(), time.Now()
	h.mu.Unlock()
	select {
	case <-left:
	case <-ctx.Done():
	case <-time.After(opts.Wait):
	}
	opts.Wait = max(opts.Wait-time.Since(began), 0)
}

// mayWait reports whether a call may wait for held records to leave. They may be waiting for a callback to return.
func (h *heldRecords) mayWait(opts *accumulator.AppendOptions) bool {
	return opts.Wait > 0 && !h.producer.callbacks.InCallback()
}

// add accepts a record into the queue of its topic. It rejects what can be rejected without metadata.
func (h *heldRecords) add(ctx context.Context, r *Record, opts *accumulator.AppendOptions) (Delivery, error) {
	p := h.producer
	size := len(r.Key) + len(r.Value) + len(appendHeaders(nil, r.Headers)) + recordbatch.RecordFramingMax
	switch sizeMax := accumulator.RecordBytesMax(p.settings.MaxRequestBytes, p.settings.BufferBytes); {
	case r.Partition.number < 0:
		return Delivery{}, p.rejectRecord(r, opts, WherePartitioner, pipeline.NegativePartitionError(r.Partition.number))
	case !r.Timestamp.IsZero() && pipeline.Millis(r.Timestamp) == pipeline.InvalidMillis:
		return Delivery{}, p.rejectRecord(r, opts, WhereTimestampCheck, pipeline.InvalidTimestampError(r.Timestamp))
	case size > sizeMax:
		return Delivery{}, p.rejectRecord(r, opts, WhereSizeCheck, p.settings.tooLargeError(size, sizeMax))
	}
	held := &heldRecord{Record: cloneRecord(r), opts: *opts}
	var d Delivery
	if size += heldRecordBytes + len(r.Headers)*heldHeaderBytes + int(opts.KeptBytes); opts.Result {
		size += heldDeliveryBytes
		held.delivery = &heldDelivery{pipeline: p.pipeline}
		held.delivery.result.InitSingle(r.Topic, held.delivery, 0, r.labels())
		d.result = &held.delivery.result
	}
	switch err := h.chargeAndPush(ctx, held, size); {
	case errors.Is(err, errQueueEnded):
		opts.Wait = held.opts.Wait
		return p.retryEnqueue(ctx, r, opts)
	case err != nil:
		return Delivery{}, p.rejectRecord(r, opts, WhereBuffer, err)
	}
	return d, nil
}

// errQueueEnded means that a record need not be held any more. If it began a new queue, its caller's next record would join that.
var errQueueEnded = errors.New("the topic is known and has no queue")

// chargeAndPush takes the memory for a record of size bytes, and for its queue if that is new, and appends the record. It asks for
// both at once: callers that waited while they had a part could use up the buffer, and then wait for each other.
func (h *heldRecords) chargeAndPush(ctx context.Context, r *heldRecord, size int) error {
	pool, total := h.producer.pipeline.Accumulator.Pool(), h.producer.settings.BufferBytes
	queueBytes := int(min(heldQueueBytes, total/8) &^ 1023)
	size = int(min(int64(size), total-int64(queueBytes)))
	var queueCharge *bufferpool.Slab
	var memory *bufferpool.Topic // of the last charge
	for {
		pushed, moved, err := h.push(r, size, &queueCharge, memory)
		pool.Put(queueCharge)
		if pushed {
			return nil
		}
		pool.Put(r.charge)
		if r.charge = nil; moved != nil {
			err = h.awaitMove(ctx, moved, size, &r.opts)
		}
		if err != nil {
			return err
		}
		extra := 0
		if q := h.queue(r.Topic); q != nil {
			memory = q.memory
		} else {
			extra = queueBytes
			memory = new(bufferpool.Topic)
		}
		if r.charge, err = h.charge(ctx, memory, size+extra, &r.opts); err != nil {
			return bufferpool.WithTrouble(err, func() error { return h.producer.pipeline.Metadata.DelayReason(r.Topic) })
		}
		queueCharge = r.charge.SplitCharge(extra)
	}
}

// awaitMove waits until a record that has returned its memory is in a batch. It subtracts the time that it has waited from opts.Wait.
func (h *heldRecords) awaitMove(ctx context.Context, moved <-chan struct{}, size int, opts *accumulator.AppendOptions) error {
	pool, began := h.producer.pipeline.Accumulator.Pool(), time.Now()
	if h.mayWait(opts) {
		select {
		case <-moved:
			opts.Wait -= time.Since(began)
			return nil
		case <-ctx.Done():
			return ctx.Err()
		case <-time.After(opts.Wait):
		}
	}
	return pool.ExhaustedError(pool.Account(bufferpool.Held), size, time.Since(began))
}

// cloneRecord returns a copy that shares no memory with r, and has the time of the call if r has no timestamp.
func cloneRecord(r *Record) Record {
	c := *r
	c.Key, c.Value, c.Headers = bytes.Clone(r.Key), bytes.Clone(r.Value), slices.Clone(r.Headers)
	for i := range c.Headers {
		c.Headers[i].Value = bytes.Clone(c.Headers[i].Value)
	}
	if c.Timestamp.IsZero() {
		c.Timestamp = time.Now()
	}
	return c
}

// charge takes size bytes, in whole KiB, from the buffer. It subtracts the time that it has waited from opts.Wait.
func (h *heldRecords) charge(ctx context.Context, memory *bufferpool.Topic, size int, opts *accumulator.AppendOptions) (*bufferpool.Slab, error) {
	pool := h.producer.pipeline.Accumulator.Pool()
	account := pool.Account(bufferpool.Held)
	if charge := pool.TryGet(account, memory, size, bufferpool.ChargeOnly); charge != nil {
		return charge, nil
	}
	if !h.mayWait(opts) {
		return nil, pool.ExhaustedError(account, size, 0)
	}
	began := time.Now()
	defer func() { opts.Wait -= time.Since(began) }()
	return pool.Get(ctx, account, memory, size, bufferpool.ChargeOnly, opts.Wait)
}

// push appends a record of size bytes to its queue, and reports false if it needs a charge first. If moved is not nil, the record must
// return its charge and wait for that channel. A new queue takes queueCharge and memory.
func (h *heldRecords) push(r *heldRecord, size int, queueCharge **bufferpool.Slab, memory *bufferpool.Topic) (pushed bool, moved <-chan struct{}, err error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	q := h.queue(r.Topic)
	switch {
	case h.mu.closed:
		return false, nil, ErrClosed
	case q == nil && h.producer.pipeline.CachedRoute(r.Topic) != nil:
		return false, nil, errQueueEnded
	case r.charge == nil && (q == nil || q.credit < size):
		return false, nil, nil
	case r.charge != nil && h.crowdsOutMovingLocked(r.charge.Account()):
		if h.mu.moved == nil {
			h.mu.moved = make(chan struct{})
		}
		return false, h.mu.moved, nil
	case q == nil:
		q, *queueCharge = &heldQueue{charge: *queueCharge, memory: memory}, nil
		h.queues.Store(r.Topic, q)
		h.count.Add(1)
		h.draining.Go(func() { h.drain(q) })
	}
	if q.credit -= size; r.charge != nil {
		q.credit += (size + 1023) &^ 1023
	}
	pipe := h.producer.pipeline
	r.opts.AcceptedAt = max(pipe.Accumulator.Clock.Now(), 1)
	pipe.Held.Add(1)
	q.records = append(q.records, r)
	return true, nil, nil
}

// crowdsOutMovingLocked reports whether an account has memory that moving records may need: together they exceed half of the buffer.
func (h *heldRecords) crowdsOutMovingLocked(account *bufferpool.Account) bool {
	pool := h.producer.pipeline.Accumulator.Pool()
	return h.mu.moving > 0 && pool.AccountStats(account).Used+int64(h.mu.moving) > h.producer.settings.BufferBytes/2
}

// flush is the sender's Flush, but includes the records that are held now.
func (h *heldRecords) flush(ctx context.Context) error {
	sender, newest := h.producer.pipeline.Sender, h.watchNewest()
	if err := sender.Flush(ctx); err != nil || len(newest) == 0 {
		return err
	}
	for _, left := range newest {
		select {
		case <-left:
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
	return sender.Flush(ctx)
}

// watchNewest returns a channel for each queue, which is closed when its newest record has left it.
func (h *heldRecords) watchNewest() (left []chan struct{}) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, q := range h.queues.Range {
		left = append(left, q.(*heldQueue).watchNewest())
	}
	return left
}

// watchNewest returns a channel that is closed when the newest record has left the queue.
func (q *heldQueue) watchNewest() chan struct{} {
	newest := q.records[len(q.records)-1]
	if newest.left == nil {
		newest.left = make(chan struct{})
	}
	return newest.left
}

// close waits until all records have left their queues. When ctx ends, the rest fail, and close returns their number.
func (h *heldRecords) close(ctx context.Context) (abandoned int64) {
	h.mu.Lock()
	h.mu.closed = true
	h.mu.Unlock()
	defer h.abandon()
	if h.count.Load() > 0 {
		defer context.AfterFunc(ctx, h.abandon)()
		pipeline.RunWithGracePeriod(ctx, h.draining.Wait)
	}
	return h.abandoned.Load()
}
