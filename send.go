package omnibus

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/omnibus-kafka/omnibus/internal/accumulator"
	"github.com/omnibus-kafka/omnibus/internal/broker"
	"github.com/omnibus-kafka/omnibus/internal/bufferpool"
	"github.com/omnibus-kafka/omnibus/internal/callbacks"
	"github.com/omnibus-kafka/omnibus/internal/cluster"
	"github.com/omnibus-kafka/omnibus/internal/partitioner"
	"github.com/omnibus-kafka/omnibus/internal/pipeline"
	"github.com/omnibus-kafka/omnibus/internal/recordbatch"
)

// Send sends a record and waits for its acknowledgement. Java's send(), which does not wait, corresponds to Enqueue.
// The record does not linger: it is sent at once, or with the next answer if its partition has requests in flight, and
// up to 4 ms later if its broker is busy (Config.MaxInFlight). Like Enqueue, Send may block until the record is
// accepted. If ctx ends before that, the error is a *RecordError and the record is not sent. If ctx ends later, the
// error is a *PendingError and delivery continues. Any other error is a *RecordError.
func (p *Producer) Send(ctx context.Context, r Record) (Ack, error) {
	how := accumulator.AppendOptions{Result: true, Waiter: true, Wait: p.settings.MaxBlock}
	d, err := p.submit(ctx, &r, nil, &how)
	if err != nil {
		return Ack{}, err
	}
	return d.Wait(ctx)
}

// Enqueue accepts a record and returns its Delivery, to wait on later or to ignore. It blocks while the buffer is full,
// and for the first record of a topic until the topic's metadata is known, for at most max.block.ms in total or until
// ctx ends. If ctx has ended before the call, the record is rejected. An error is always a *RecordError. It means that
// the record was not accepted and has no outcome.
func (p *Producer) Enqueue(ctx context.Context, r Record) (Delivery, error) {
	how := accumulator.AppendOptions{Result: true, Wait: p.settings.MaxBlock}
	return p.submit(ctx, &r, nil, &how)
}

// EnqueueFunc is like Enqueue, but reports the outcome to a callback instead of a Delivery. The callback is called
// exactly once if EnqueueFunc returned nil, and never otherwise. The callbacks of a partition run one after the other,
// in the order of its records. They may block, and may call any method of the producer. If too many callbacks of a
// partition are waiting to run, EnqueueFunc blocks for that partition.
func (p *Producer) EnqueueFunc(ctx context.Context, r Record, callback func(Ack, error)) error {
	how := accumulator.AppendOptions{Wait: p.settings.MaxBlock}
	_, err := p.submit(ctx, &r, callback, &how)
	return err
}

// TryEnqueue is like Enqueue, but never blocks. If the buffer is full, the error is ErrBufferFull. If the topic's
// metadata is not known yet, the error is ErrMetadataPending, and the request for it is started. ctx is only passed to
// interceptors: the record is accepted even if ctx has ended.
func (p *Producer) TryEnqueue(ctx context.Context, r Record) (Delivery, error) {
	how := accumulator.AppendOptions{Result: true, Wait: atOnce}
	return p.submit(ctx, &r, nil, &how)
}

// TryEnqueueFunc is like TryEnqueue, but reports the outcome to a callback, as EnqueueFunc does. If too many callbacks
// of the partition are waiting to run, the error is ErrCallbacksBehind.
func (p *Producer) TryEnqueueFunc(ctx context.Context, r Record, callback func(Ack, error)) error {
	how := accumulator.AppendOptions{Wait: atOnce}
	_, err := p.submit(ctx, &r, callback, &how)
	return err
}

// atOnce is the AppendOptions.Wait of TryEnqueue. The call does not wait, so the end of a context does not matter.
const atOnce = -1

// Result is the outcome of one record of SendAll.
type Result struct {
	// Ack is the acknowledgement, or the zero value if Err is not nil.
	Ack Ack
	// Err is nil for an acknowledged record. Otherwise it is a *RecordError, or a *PendingError if ctx ended after the
	// record was accepted and before its outcome.
	Err error
}

// SendAll sends all records, waits for their outcomes, and returns the outcomes in the order of the records. It
// attempts every record, even if others fail. Like Enqueue, it may block until a record is accepted. Waits that end
// without success are limited to one Config.MaxBlock for all records together, and after such a wait, later records of
// the same topic do not wait.
func (p *Producer) SendAll(ctx context.Context, records []Record) []Result {
	results := make([]Result, len(records))
	deliveries := p.enqueueAll(ctx, records, results)
	// Hurry all batches before the first wait. Wait alone would hurry the second batch only after the answer for the
	// first.
	for i, d := range deliveries {
		if i == 0 || d.result != deliveries[i-1].result {
			d.hurry()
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
	p.lookUpAll(ctx, records)
	deliveries := make([]Delivery, len(records))
	patience := p.settings.MaxBlock   // what is left of MaxBlock for unsuccessful waits
	hopeless := make(map[string]bool) // topics with an unsuccessful wait
	for i, r := range records {
		wait := patience
		if hopeless[records[i].Topic] {
			wait = min(wait, leastWait)
		}
		how := accumulator.AppendOptions{Result: true, Wait: wait}
		deliveries[i], results[i].Err = p.submit(ctx, &r, nil, &how)
		if waited := wait - how.Wait; waited > 0 && inVain(results[i].Err) {
			hopeless[records[i].Topic] = true
			patience = max(patience-waited, min(patience, leastWait))
		}
	}
	return deliveries
}

// inVain reports whether a record was rejected after an unsuccessful wait, and not because of the record itself.
func inVain(err error) bool {
	_, missing := errors.AsType[*cluster.TopicError](err)
	return missing || errors.Is(err, ErrBufferFull)
}

// leastWait is the wait for records that should not wait. It is not 0, because 0 leads to the errors of TryEnqueue.
const leastWait = time.Nanosecond

// lookUpAll requests the metadata of all unknown topics at once, so that a topic that does not exist does not delay the
// others. With interceptors it does nothing, because they may change the topic.
func (p *Producer) lookUpAll(ctx context.Context, records []Record) {
	if ctx.Err() != nil || len(p.settings.Interceptors) > 0 || p.journal != nil {
		return
	}
	for i := range records {
		topic := records[i].Topic
		if i > 0 && topic == records[i-1].Topic || p.pipeline.Known(topic) != nil || broker.TopicNameFault(topic) != "" {
			continue
		}
		p.pipeline.Metadata.Want(topic)
	}
}

// submit passes a record through the interceptors, if there are any, and enqueues it.
func (p *Producer) submit(
	ctx context.Context, r *Record, callback func(Ack, error), how *accumulator.AppendOptions,
) (Delivery, error) {
	if len(p.settings.Interceptors) > 0 {
		return p.intercept(ctx, r, callback, how)
	}
	return p.enqueue(ctx, r, callback, how)
}

// enqueue appends a record to its partition. This code is deliberately split into few functions: with a dozen of them,
// function calls were a third of the cost of a 100-byte record.
func (p *Producer) enqueue(ctx context.Context, r *Record, callback func(Ack, error), how *accumulator.AppendOptions) (Delivery, error) {
	if p.journal != nil {
		return p.journal.enqueue(ctx, r, callback, how)
	}
	if callback != nil {
		how.Callback = callback
	}
	how.Tag, how.Opaque = r.Tag, r.Opaque
	if p.transactions != nil && !how.Transaction {
		return Delivery{}, p.refused(r, how, "transaction", ErrNoTransaction)
	}
	if p.pipeline.Closing() {
		return Delivery{}, p.refused(r, how, "closed", ErrClosed)
	}
	if how.Wait != atOnce && ctx.Err() != nil {
		return Delivery{}, p.refused(r, how, "context", context.Cause(ctx))
	}
	way := p.pipeline.First(r.Topic)
	if way == nil {
		var err error
		if way, err = p.route(ctx, r.Topic, how); err != nil {
			return Delivery{}, p.refused(r, how, "metadata", err)
		}
	}
	switch {
	case r.Partition.chosen || p.settings.Partitioner != nil:
		if err := p.choose(ctx, way, r, how); errors.Is(err, accumulator.ErrRetired) {
			return p.enqueueAgain(ctx, r, how)
		} else if err != nil {
			return Delivery{}, p.refused(r, how, "partitioner", err)
		}
	case r.Key != nil && !p.settings.IgnoreKeys:
		how.Partition = way.Topic.ByHash(partitioner.JavaHash(r.Key))
	default:
		how.Sticky = way.Topic.Sticky.Mine()
	}
	if len(r.Headers) > 0 {
		return p.enqueueWithHeaders(ctx, way, r, how)
	}
	return p.enqueueTo(ctx, way, r, nil, how)
}

// enqueueAgain repeats enqueue for a record whose topic was dropped from the metadata a moment ago, so that the topic
// is looked up again.
func (p *Producer) enqueueAgain(ctx context.Context, r *Record, how *accumulator.AppendOptions) (Delivery, error) {
	how.Sticky, how.Partition = nil, nil
	return p.enqueue(ctx, r, nil, how)
}

// headerSpace is the size up to which encoded headers need no allocation.
const headerSpace = 256

// enqueueWithHeaders encodes the headers of a record and appends it. It is a separate function because the array for
// the headers is cleared on each call.
func (p *Producer) enqueueWithHeaders(ctx context.Context, way *pipeline.Route, r *Record, how *accumulator.AppendOptions) (Delivery, error) {
	var space [headerSpace]byte
	return p.enqueueTo(ctx, way, r, appendHeaders(space[:0], r.Headers), how)
}

// enqueueTo appends a record to the partition that was chosen for it.
func (p *Producer) enqueueTo(
	ctx context.Context, way *pipeline.Route, r *Record, headers []byte, how *accumulator.AppendOptions,
) (Delivery, error) {
	var entry recordbatch.Entry // filled in place, because a composite literal would be built elsewhere and copied
	entry.Record.Key, entry.Record.Value = r.Key, r.Value
	entry.Record.Headers, entry.Record.HeaderCount = headers, int32(len(r.Headers))
	if r.Timestamp.IsZero() {
		entry.Timestamp = way.Clock.Millis()
	} else if entry.Timestamp = pipeline.Millis(r.Timestamp); entry.Timestamp < 0 {
		return Delivery{}, p.refused(r, how, "timestamp check", pipeline.InvalidTimestamp(r.Timestamp))
	}
	if size := entry.SizeMax(); size > way.SizeMax {
		return Delivery{}, p.refused(r, how, "size check", p.settings.tooLarge(size, way.SizeMax))
	}
	appended, err := p.pipeline.Accumulator.Append(ctx, way.Topic, &entry, how)
	if err != nil {
		if errors.Is(err, accumulator.ErrRetired) {
			return p.enqueueAgain(ctx, r, how)
		}
		return Delivery{}, p.refused(r, how, "buffer", err)
	}
	return Delivery{result: appended.Result, index: appended.Index, delta: appended.Delta}, nil
}

// appendHeaders encodes the headers of a record.
func appendHeaders(dst []byte, headers []Header) []byte {
	for i := range headers {
		dst = recordbatch.AppendHeader(dst, headers[i].Key, headers[i].Value)
	}
	return dst
}

// route returns the route to a topic. For a topic that was not used before, it subtracts the time for its metadata from how.Wait.
func (p *Producer) route(ctx context.Context, topic string, how *accumulator.AppendOptions) (*pipeline.Route, error) {
	if r := p.pipeline.Known(topic); r != nil {
		return r, nil
	}
	if fault := broker.TopicNameFault(topic); fault != "" {
		return nil, invalidTopic(topic, fault)
	}
	r, left, err := p.pipeline.Route(ctx, topic, how.Wait)
	how.Wait = left
	return r, closedOr(p.pipeline, err)
}

// invalidTopic returns the error for an invalid topic name. The name may have any length, so it is truncated.
func invalidTopic(topic, fault string) error {
	return fmt.Errorf("%w: %.249q is no topic's name; a name has %s", ErrInvalidRecord, topic, fault)
}

// closedOr returns err, or ErrClosed instead of any error if the pipeline is closing.
func closedOr(line *pipeline.Pipeline, err error) error {
	if err != nil && line.Closing() {
		return ErrClosed
	}
	return err
}

// choose takes the record's explicit partition, or asks Config.Partitioner. It sets how.Partition, or how.Sticky for a record
// that may go to any partition.
func (p *Producer) choose(ctx context.Context, way *pipeline.Route, r *Record, how *accumulator.AppendOptions) error {
	if n, explicit := r.Partition.Explicit(); explicit {
		return p.pipeline.Choose(ctx, way, n, how)
	}
	if s, ok := p.settings.Partitioner.(scheme); ok {
		partitions := way.Topic.Current()
		n, keyed := s.hash.Partition(r.Key, int32(len(partitions)))
		if keyed {
			how.Partition = partitions[n]
		} else {
			how.Sticky = way.Topic.Sticky.Mine()
		}
		return nil
	}
	n, err := p.askPartitioner(way, r)
	partitions := way.Topic.Partitions() // at least as many as the partitioner has seen
	switch {
	case err != nil:
		return err
	case n < 0 || int(n) >= len(partitions):
		return fmt.Errorf("%w: the partitioner chose partition %d of topic %q, which has %d (0 to %d)", ErrInvalidRecord, n, r.Topic, len(partitions), len(partitions)-1)
	}
	how.Partition = partitions[n]
	return nil
}

// askPartitioner calls the application's partitioner. A panic becomes the error of the record.
func (p *Producer) askPartitioner(way *pipeline.Route, r *Record) (n int32, err error) {
	defer p.recovered("Config.Partitioner", &err)
	if f, ok := p.settings.Partitioner.(PartitionerFunc); ok {
		return f(*r, Partitions{way.Topic})
	}
	return p.settings.Partitioner.Partition(r.Topic, r.Key, r.Value, Partitions{way.Topic})
}

// refused returns the error for a record that was not accepted. Such a record is certainly not in the log.
func (p *Producer) refused(r *Record, how *accumulator.AppendOptions, where string, err error) *RecordError {
	e := &RecordError{Topic: r.Topic, Partition: -1, Tag: r.Tag, Opaque: r.Opaque, Where: where, Err: p.explain(err), notWritten: true}
	if how.Partition != nil {
		e.Partition = how.Partition.Number
	}
	p.failures.count(e)
	return e
}

// explain converts errors of the internal packages to errors of this package.
func (p *Producer) explain(err error) error {
	var timeout *bufferpool.TimeoutError
	var tooLarge *bufferpool.TooLargeError
	switch {
	case errors.Is(err, pipeline.ErrPending):
		return ErrMetadataPending
	case errors.As(err, &timeout):
		return p.settings.noRoom(timeout)
	case errors.As(err, &tooLarge):
		return p.settings.tooLarge(int(tooLarge.Wanted), int(tooLarge.Most))
	case errors.Is(err, bufferpool.ErrClosed), errors.Is(err, callbacks.ErrClosed), errors.Is(err, cluster.ErrClosed):
		return ErrClosed
	case errors.Is(err, callbacks.ErrQueueFull):
		return ErrCallbacksBehind
	}
	return err
}
