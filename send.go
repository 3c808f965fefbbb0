package omnibus

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/omnibus-kafka/omnibus/internal/accumulator"
	"github.com/omnibus-kafka/omnibus/internal/broker"
	"github.com/omnibus-kafka/omnibus/internal/bufferpool"
	"github.com/omnibus-kafka/omnibus/internal/callbacks"
	"github.com/omnibus-kafka/omnibus/internal/cluster"
	"github.com/omnibus-kafka/omnibus/internal/forwarder"
	"github.com/omnibus-kafka/omnibus/internal/partitioner"
	"github.com/omnibus-kafka/omnibus/internal/pipeline"
	"github.com/omnibus-kafka/omnibus/internal/recordbatch"
)

// Send sends a record and waits for its acknowledgement. Java's send(), which does not wait, corresponds to Enqueue.
// The record does not linger: it is sent at once, or with the next response if its partition has requests in flight. It
// also waits while its broker has enough requests (Config.MaxInFlight). Send waits for the topic's metadata and for room in the
// buffer, for at most max.block.ms. If ctx ends before the record is accepted, the error is a *RecordError and the record
// is not sent. If ctx ends later, the error is a *PendingError and delivery continues. Any other error is a *RecordError.
func (p *Producer) Send(ctx context.Context, r Record) (Ack, error) {
	opts := accumulator.AppendOptions{Result: true, Waiter: true, Wait: p.settings.MaxBlock}
	d, err := p.interceptAndEnqueue(ctx, &r, nil, &opts)
	if err != nil {
		return Ack{}, err
	}
	return d.Wait(ctx)
}

// Enqueue accepts a record and returns its Delivery, to wait on later or to ignore. It blocks while the buffer is full,
// for at most max.block.ms or until ctx ends. If ctx has ended before the call, the record is rejected. An error is always
// a *RecordError. It means that the record was not accepted and has no outcome.
//
// The first record of a topic waits for the topic's metadata. If no broker responds within 100 ms, it and later records
// are accepted without it. They wait in the buffer until Config.DeliveryTimeout, and get their partitions, in order, when
// the metadata comes. With Config.TransactionalID, HaltOnFailure or OutageTimeout, Enqueue waits for the metadata as Send does.
func (p *Producer) Enqueue(ctx context.Context, r Record) (Delivery, error) {
	opts := accumulator.AppendOptions{Result: true, Wait: p.settings.MaxBlock}
	return p.interceptAndEnqueue(ctx, &r, nil, &opts)
}

// EnqueueFunc is like Enqueue, but reports the outcome to a callback instead of a Delivery. The callback is called
// exactly once if EnqueueFunc returned nil, and never otherwise. The callbacks of a partition run one after the other,
// in the order of its records. They may block, and may call any method of the producer. If too many callbacks of a
// partition are waiting to run, EnqueueFunc blocks for that partition.
func (p *Producer) EnqueueFunc(ctx context.Context, r Record, callback func(Ack, error)) error {
	opts := accumulator.AppendOptions{Wait: p.settings.MaxBlock}
	_, err := p.interceptAndEnqueue(ctx, &r, callback, &opts)
	return err
}

// TryEnqueue is like Enqueue, but never blocks. If the buffer is full, the error is ErrBufferFull. If Enqueue would
// wait longer than 100 ms for the topic's metadata, the error is ErrMetadataPending. ctx is only passed to interceptors:
// the record is accepted even if ctx has ended.
func (p *Producer) TryEnqueue(ctx context.Context, r Record) (Delivery, error) {
	opts := accumulator.AppendOptions{Result: true, Wait: dontWait}
	return p.interceptAndEnqueue(ctx, &r, nil, &opts)
}

// TryEnqueueFunc is like TryEnqueue, but reports the outcome to a callback, as EnqueueFunc does. If too many callbacks
// of the partition are waiting to run, the error is ErrCallbacksBehind.
func (p *Producer) TryEnqueueFunc(ctx context.Context, r Record, callback func(Ack, error)) error {
	opts := accumulator.AppendOptions{Wait: dontWait}
	_, err := p.interceptAndEnqueue(ctx, &r, callback, &opts)
	return err
}

// dontWait is the AppendOptions.Wait of TryEnqueue. The call does not wait, so the end of a context does not matter.
const dontWait = -1

// Result is the outcome of one record of SendAll.
type Result struct {
	// Ack is the acknowledgement, or the zero value if Err is not nil.
	Ack Ack
	// Err is nil for an acknowledged record. Otherwise it is a *RecordError, or a *PendingError if ctx ended after the
	// record was accepted and before its outcome.
	Err error
}

// SendAll sends all records, waits for their outcomes, and returns the outcomes in the order of the records. It
// attempts every record, even if others fail. Like Send, it may block until a record is accepted. Waits that end
// without success are limited to one Config.MaxBlock for all records together, and after such a wait, later records of
// the same topic do not wait.
func (p *Producer) SendAll(ctx context.Context, records []Record) []Result {
	results := make([]Result, len(records))
	deliveries := p.enqueueAll(ctx, records, results)
	// Hurry all batches before the first wait. Wait alone would hurry the second batch only after the response for the
	// first.
	for i, d := range deliveries {
		if i == 0 || d.result != deliveries[i-1].result {
			d.skipLinger()
		}
	}
	for i, d := range deliveries {
		if results[i].Err == nil {
			results[i].Ack, results[i].Err = d.Wait(ctx)
		}
	}
	return results
}

// enqueueAll enqueues the records for SendAll. It must not wait for max.block.ms once per record or per topic.
func (p *Producer) enqueueAll(ctx context.Context, records []Record, results []Result) []Delivery {
	p.prefetchMetadata(ctx, records)
	deliveries := make([]Delivery, len(records))
	patience := p.settings.MaxBlock   // what is left of MaxBlock for unsuccessful waits
	hopeless := make(map[string]bool) // topics with an unsuccessful wait
	for i, r := range records {
		wait := patience
		if hopeless[records[i].Topic] {
			wait = min(wait, minWait)
		}
		opts := accumulator.AppendOptions{Result: true, Synchronous: true, Wait: wait}
		deliveries[i], results[i].Err = p.interceptAndEnqueue(ctx, &r, nil, &opts)
		if waited := wait - opts.Wait; waited > 0 && isWaitTimeout(results[i].Err) {
			hopeless[records[i].Topic] = true
			patience = max(patience-waited, min(patience, minWait))
		}
	}
	return deliveries
}

// isWaitTimeout reports whether a record was rejected after an unsuccessful wait, and not because of the record itself.
func isWaitTimeout(err error) bool {
	_, missing := errors.AsType[*cluster.TopicError](err)
	return missing || errors.Is(err, ErrBufferFull)
}

// minWait is the wait for records that should not wait. It is not 0, because 0 leads to the errors of TryEnqueue.
const minWait = time.Nanosecond

// prefetchMetadata requests the metadata of all unknown topics at once, so that a topic that does not exist does not delay the
// others. With interceptors it does nothing, because they may change the topic.
func (p *Producer) prefetchMetadata(ctx context.Context, records []Record) {
	if ctx.Err() != nil || len(p.settings.Interceptors) > 0 || p.journal != nil {
		return
	}
	for i := range records {
		topic := records[i].Topic
		if i > 0 && topic == records[i-1].Topic || p.pipeline.CachedRoute(topic) != nil || broker.CheckTopicName(topic) != "" {
			continue
		}
		p.pipeline.Metadata.AddTopic(topic)
	}
}

// interceptAndEnqueue passes a record through the interceptors, if there are any, and enqueues it.
func (p *Producer) interceptAndEnqueue(
	ctx context.Context, r *Record, callback func(Ack, error), opts *accumulator.AppendOptions,
) (Delivery, error) {
	if len(p.settings.Interceptors) > 0 {
		return p.runInterceptors(ctx, r, callback, opts)
	}
	return p.enqueue(ctx, r, callback, opts)
}

// enqueue appends a record to its partition. This code is deliberately split into few functions: with a dozen of them,
// function calls were a third of the cost of a 100-byte record.
func (p *Producer) enqueue(ctx context.Context, r *Record, callback func(Ack, error), opts *accumulator.AppendOptions) (Delivery, error) {
	if p.journal != nil {
		return p.journal.enqueue(ctx, r, callback, opts)
	}
	if callback != nil {
		opts.Callback = callback
	}
	opts.Tag, opts.Opaque = r.Tag, r.Opaque
	if p.transactions != nil && !opts.Transaction {
		return Delivery{}, p.rejectRecord(r, opts, WhereTransaction, ErrNoTransaction)
	}
	if p.pipeline.Closing() && opts.AcceptedAt == 0 {
		return Delivery{}, p.rejectRecord(r, opts, WhereClosed, ErrClosed)
	}
	if opts.Wait != dontWait && ctx.Err() != nil {
		return Delivery{}, p.rejectRecord(r, opts, WhereContext, context.Cause(ctx))
	}
	route := p.pipeline.FirstRoute(r.Topic)
	if route == nil || p.held.count.Load() > 0 {
		var err error
		if route, err = p.topicRoute(ctx, r.Topic, opts); err != nil {
			return Delivery{}, p.rejectRecord(r, opts, WhereMetadata, err)
		}
		if route == nil {
			return p.held.add(ctx, r, opts)
		}
	}
	switch {
	case r.Partition.explicit || p.settings.Partitioner != nil:
		if err := p.choosePartition(ctx, route, r, opts); errors.Is(err, accumulator.ErrRetired) {
			return p.retryEnqueue(ctx, r, opts)
		} else if err != nil {
			return Delivery{}, p.rejectRecord(r, opts, WherePartitioner, err)
		}
	case r.Key != nil && !p.settings.IgnoreKeys:
		opts.Partition = route.Topic.PartitionForHash(partitioner.JavaHash(r.Key))
	default:
		opts.Sticky = route.Topic.Sticky.ForCurrentCPU()
	}
	if len(r.Headers) > 0 {
		return p.enqueueWithHeaders(ctx, route, r, opts)
	}
	return p.enqueueToPartition(ctx, route, r, nil, opts)
}

// retryEnqueue repeats enqueue for a record whose topic was dropped from the metadata a moment ago, so that the topic
// is looked up again.
func (p *Producer) retryEnqueue(ctx context.Context, r *Record, opts *accumulator.AppendOptions) (Delivery, error) {
	opts.Sticky, opts.Partition = nil, nil
	return p.enqueue(ctx, r, nil, opts)
}

const (
	// inlineHeaderBytes is the size up to which headers are encoded on the stack.
	inlineHeaderBytes = 256
	// pooledHeaderBytesMax is the size of the largest buffer that headerBuffers keeps.
	pooledHeaderBytesMax = 64 << 10
)

// headerBuffers has the buffers for headers above inlineHeaderBytes.
var headerBuffers = sync.Pool{New: func() any { return new([]byte) }}

// enqueueWithHeaders encodes the headers of a record and appends it. It is a separate function because the array for
// the headers is cleared on each call.
func (p *Producer) enqueueWithHeaders(ctx context.Context, route *pipeline.Route, r *Record, opts *accumulator.AppendOptions) (Delivery, error) {
	if fitsInline(r.Headers) {
		var space [inlineHeaderBytes]byte
		return p.enqueueToPartition(ctx, route, r, appendHeaders(space[:0], r.Headers), opts)
	}

	buffer := headerBuffers.Get().(*[]byte)
	*buffer = appendHeaders((*buffer)[:0], r.Headers)
	if cap(*buffer) <= pooledHeaderBytesMax {
		defer headerBuffers.Put(buffer)
	}
	return p.enqueueToPartition(ctx, route, r, *buffer, opts)
}

// fitsInline reports whether the encoded headers are sure to fit into inlineHeaderBytes.
func fitsInline(headers []Header) bool {
	const lengthsBytes = 4 // of a key and a value that fit
	size := 0
	for i := range headers {
		size += len(headers[i].Key) + len(headers[i].Value) + lengthsBytes
	}
	return size <= inlineHeaderBytes
}

// enqueueToPartition appends a record to the partition that was chosen for it.
func (p *Producer) enqueueToPartition(
	ctx context.Context, route *pipeline.Route, r *Record, headers []byte, opts *accumulator.AppendOptions,
) (Delivery, error) {
	var entry recordbatch.Entry // filled in place, because a composite literal would be built elsewhere and copied
	entry.Record.Key, entry.Record.Value = r.Key, r.Value
	entry.Record.Headers, entry.Record.HeaderCount = headers, int32(len(r.Headers))
	if r.Timestamp.IsZero() {
		entry.Timestamp = route.Clock.Millis()
	} else if entry.Timestamp = pipeline.Millis(r.Timestamp); entry.Timestamp == pipeline.InvalidMillis {
		return Delivery{}, p.rejectRecord(r, opts, WhereTimestampCheck, pipeline.InvalidTimestampError(r.Timestamp))
	}
	if size := entry.SizeMax(); size > route.SizeMax {
		return Delivery{}, p.rejectRecord(r, opts, WhereSizeCheck, p.settings.tooLargeError(size, route.SizeMax))
	}
	appended, err := p.pipeline.Accumulator.Append(ctx, route.Topic, &entry, opts)
	if err != nil {
		if errors.Is(err, accumulator.ErrRetired) {
			return p.retryEnqueue(ctx, r, opts)
		}
		return Delivery{}, p.rejectRecord(r, opts, WhereBuffer, err)
	}
	return Delivery{result: appended.Result, index: appended.Index, timestampDelta: appended.Delta}, nil
}

// appendHeaders encodes the headers of a record.
func appendHeaders(dst []byte, headers []Header) []byte {
	for i := range headers {
		dst = recordbatch.AppendHeader(dst, headers[i].Key, headers[i].Value)
	}
	return dst
}

// topicRoute returns the route to a topic, or nil and no error if the record must be held. For a topic that was not used before, it
// subtracts the time for its metadata from opts.Wait.
func (p *Producer) topicRoute(ctx context.Context, topic string, opts *accumulator.AppendOptions) (*pipeline.Route, error) {
	if r := p.pipeline.CachedRoute(topic); r != nil && (p.held.count.Load() == 0 || p.held.queue(topic) == nil) {
		return r, nil
	}
	if fault := broker.CheckTopicName(topic); fault != "" {
		return nil, invalidTopicError(topic, fault)
	}
	r, err := p.held.route(ctx, topic, opts)
	return r, errClosedIfClosing(p.pipeline, err)
}

// invalidTopicError returns the error for an invalid topic name. The name may have any length, so it is truncated.
func invalidTopicError(topic, fault string) error {
	return fmt.Errorf("%w: invalid topic name %.249q: want %s", ErrInvalidRecord, topic, fault)
}

// errClosedIfClosing returns err, or ErrClosed instead of any error if the pipeline is closing.
func errClosedIfClosing(pipe *pipeline.Pipeline, err error) error {
	if err != nil && pipe.Closing() {
		return ErrClosed
	}
	return err
}

// choosePartition takes the record's explicit partition, or asks Config.Partitioner. It sets opts.Partition, or opts.Sticky for a record
// that may go to any partition.
func (p *Producer) choosePartition(ctx context.Context, route *pipeline.Route, r *Record, opts *accumulator.AppendOptions) error {
	if n, explicit := r.Partition.Explicit(); explicit {
		return p.pipeline.SetPartition(ctx, route, n, opts)
	}
	if s, ok := p.settings.Partitioner.(hashPartitioner); ok {
		partitions := route.Topic.CurrentPartitions()
		n, keyed := s.hash.Partition(r.Key, int32(len(partitions)))
		if keyed {
			opts.Partition = partitions[n]
		} else {
			opts.Sticky = route.Topic.Sticky.ForCurrentCPU()
		}
		return nil
	}
	n, err := p.callPartitioner(route, r)
	partitions := route.Topic.Partitions() // at least as many as the partitioner has seen
	switch {
	case err != nil:
		return err
	case n < 0 || int(n) >= len(partitions):
		return fmt.Errorf("%w: the partitioner chose partition %d of topic %q, which has %d (0 to %d)", ErrInvalidRecord, n, r.Topic, len(partitions), len(partitions)-1)
	}
	opts.Partition = partitions[n]
	return nil
}

// callPartitioner calls the application's partitioner. A panic becomes the error of the record.
func (p *Producer) callPartitioner(route *pipeline.Route, r *Record) (n int32, err error) {
	defer p.recoverAsError("Config.Partitioner", &err)
	return p.settings.Partitioner.Partition(r.Topic, r.Key, r.Value, Partitions{topic: route.Topic, record: *r})
}

// rejectRecord returns the error for a record that was not accepted. Such a record is certainly not in the log.
func (p *Producer) rejectRecord(r *Record, opts *accumulator.AppendOptions, stage string, err error) *RecordError {
	e := &RecordError{Topic: r.Topic, Partition: -1, Tag: r.Tag, Opaque: r.Opaque, Where: stage, Err: p.toPublicError(err), notWritten: true}
	if opts.Partition != nil {
		e.Partition = opts.Partition.Number
	}
	if opts.AcceptedAt == 0 { // for a held record, this is its outcome
		p.failures.countRejection(e)
	}
	return e
}

// toPublicError converts errors of the internal packages to errors of this package.
func (p *Producer) toPublicError(err error) error {
	var timeout *bufferpool.TimeoutError
	var tooLarge *bufferpool.TooLargeError
	switch {
	case errors.Is(err, pipeline.ErrPending):
		return ErrMetadataPending
	case errors.As(err, &timeout):
		return p.settings.bufferFullError(timeout)
	case errors.As(err, &tooLarge):
		return p.settings.tooLargeError(int(tooLarge.Wanted), int(tooLarge.Max))
	case errors.Is(err, bufferpool.ErrClosed), errors.Is(err, callbacks.ErrClosed), errors.Is(err, cluster.ErrClosed), errors.Is(err, forwarder.ErrClosed):
		return ErrClosed
	case errors.Is(err, callbacks.ErrQueueFull):
		return ErrCallbacksBehind
	}
	return err
}
