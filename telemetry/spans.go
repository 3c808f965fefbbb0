package telemetry

import (
	"context"
	"hash/maphash"
	"strconv"
	"sync"
	"sync/atomic"
	"time"
	"unicode/utf8"

	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/codes"
	"go.opentelemetry.io/otel/propagation"
	"go.opentelemetry.io/otel/trace"

	"github.com/omnibus-kafka/omnibus"
)

// Attributes of the semantic conventions.
const (
	messagingSystem        = attribute.Key("messaging.system")
	messagingOperationName = attribute.Key("messaging.operation.name")
	messagingOperationType = attribute.Key("messaging.operation.type")
	messagingDestination   = attribute.Key("messaging.destination.name")
	messagingPartition     = attribute.Key("messaging.destination.partition.id")
	kafkaOffset            = attribute.Key("messaging.kafka.offset")
	kafkaMessageKey        = attribute.Key("messaging.kafka.message.key")
	kafkaTombstone         = attribute.Key("messaging.kafka.message.tombstone")
	errorTypeKey           = attribute.Key("error.type")
)

// Interceptor returns an interceptor for omnibus.Config.Interceptors that continues the caller's trace. It writes the
// trace context of each call into the record's headers. If the caller's span is sampled, it also creates a span "send
// <topic>" that ends with the record's outcome. Callers without a sampled span get no span.
//
// If the record's headers already have a trace context, it is left unchanged, as the conventions require. The span then
// has a link to it.
//
// With an outbox, pass it to sqloutbox.ForTopic, where the span ends with the insert, and to the Config of a sqloutbox.Relay,
// where it adds a span "relay <topic>" below that one.
//
// The interceptor should be the last one in the list, so that it sees the changes of the others.
func Interceptor(list ...Option) omnibus.Interceptor {
	o := applyOptions(list)
	tracer := o.tracers.Tracer(scope, trace.WithInstrumentationVersion(omnibus.Version), trace.WithSchemaURL(schema))
	t := &tracingInterceptor{tracer: tracer, keys: o.keys, seed: maphash.MakeSeed()}
	t.carriers.New = func() any { return new(headerCarrier) }
	if o.propagator != nil {
		t.propagator.known.Store(inspectPropagator(o.propagator))
	}
	return t
}

// tracingInterceptor implements omnibus.SelectiveInterceptor.
type tracingInterceptor struct {
	tracer     trace.Tracer
	propagator lazyPropagator
	keys       bool
	carriers   sync.Pool                      // of *carrier, because propagators take an interface
	starts     [256]atomic.Pointer[spanStart] // by a hash of the topic, so that many topics take no more memory
	seed       maphash.Seed
}

// Select selects the records of sampled callers. For all others it only writes the trace context to the headers.
func (t *tracingInterceptor) Select(ctx context.Context, headers []omnibus.Header) (left []omnibus.Header, wanted bool) {
	span := trace.SpanContextFromContext(ctx)
	if span.IsSampled() {
		return headers, true
	}
	p := t.propagator.get()
	if p.nothingToInject(ctx, span) {
		return headers, false
	}
	return t.inject(ctx, p, headers), false
}

// Before starts the span. It checks again whether the caller is sampled, because this interceptor may be wrapped by one
// of the application's that does not call Select.
func (t *tracingInterceptor) Before(ctx context.Context, r *omnibus.Outgoing) (any, error) {
	if headers, wanted := t.Select(ctx, r.Headers); !wanted {
		r.Headers = headers
		return nil, nil
	}
	start, p := t.spanStartOf(r.Topic), t.propagator.get()
	how := start.options
	if own := t.appendRecordAttributes(nil, r); own != nil {
		how = append(how, trace.WithAttributes(own...))
	}
	if creation := t.extract(p, r.Headers); creation.IsValid() {
		how = append(how, trace.WithSpanKind(trace.SpanKindClient), trace.WithLinks(trace.Link{SpanContext: creation}))
	}
	ctx, span := t.tracer.Start(ctx, start.name, how...)
	r.Headers = t.inject(ctx, p, r.Headers)
	return span, nil
}

// TraceRelay is for package sqloutbox. It returns the callback for a row that a relay sends now, or nil if the row has no sampled trace.
// The span starts in the callback, with the earlier time, because a row that does not fit into the buffer gets no callback.
func (t *tracingInterceptor) TraceRelay(r *omnibus.Outgoing) func(omnibus.Ack, error) {
	parent := t.extract(t.propagator.get(), r.Headers)
	if !parent.IsSampled() {
		return nil
	}
	name, attributes, began := "relay "+r.Topic, t.appendRecordAttributes(topicAttributes("relay", r.Topic), r), time.Now()
	return func(ack omnibus.Ack, err error) {
		_, span := t.tracer.Start(trace.ContextWithRemoteSpanContext(context.Background(), parent), name,
			trace.WithSpanKind(trace.SpanKindClient), trace.WithAttributes(attributes...), trace.WithTimestamp(began))
		t.After(span, ack, err)
	}
}

// spanStart is what the "send" spans of a topic have in common. It is never changed.
type spanStart struct {
	topic, name string
	options     []trace.SpanStartOption // full, so that append copies it
}

// spanStartOf returns the spanStart of a topic, usually that of an earlier record.
func (t *tracingInterceptor) spanStartOf(topic string) *spanStart {
	slot := &t.starts[maphash.String(t.seed, topic)%uint64(len(t.starts))]
	start := slot.Load()
	if start == nil || start.topic != topic {
		start = &spanStart{topic, "send " + topic,
			[]trace.SpanStartOption{trace.WithSpanKind(trace.SpanKindProducer), trace.WithAttributes(topicAttributes("send", topic)...)}}
		slot.Store(start)
	}
	return start
}

func topicAttributes(operation, topic string) []attribute.KeyValue {
	return []attribute.KeyValue{messagingSystem.String("kafka"), messagingOperationName.String(operation),
		messagingOperationType.String("send"), messagingDestination.String(topic)}
}

// appendRecordAttributes appends the attributes of one record that are known before the outcome.
func (t *tracingInterceptor) appendRecordAttributes(to []attribute.KeyValue, r *omnibus.Outgoing) []attribute.KeyValue {
	if n, chosen := r.Partition.Explicit(); chosen {
		to = append(to, messagingPartition.String(strconv.Itoa(int(n))))
	}
	if value, isBytes := r.Value.([]byte); r.Value == nil || isBytes && value == nil {
		to = append(to, kafkaTombstone.Bool(true))
	}
	if !t.keys {
		return to
	}
	switch key := r.Key.(type) {
	case string:
		to = append(to, kafkaMessageKey.String(key))
	case []byte:
		if key != nil && utf8.Valid(key) {
			to = append(to, kafkaMessageKey.String(string(key)))
		}
	}
	return to
}

// extract returns the trace context in the headers. It is not valid if they have none.
func (t *tracingInterceptor) extract(p propagation.TextMapPropagator, headers []omnibus.Header) trace.SpanContext {
	c := t.carriers.Get().(*headerCarrier)
	c.headers = headers
	found := c.extractSpanContext(p)
	*c = headerCarrier{}
	t.carriers.Put(c)
	return found
}

// inject returns the headers with the trace context of ctx. It returns them unchanged if ctx has none, or if the
// headers already have one.
func (t *tracingInterceptor) inject(
	ctx context.Context, p propagation.TextMapPropagator, headers []omnibus.Header,
) []omnibus.Header {
	c := t.carriers.Get().(*headerCarrier)
	c.headers, c.guard = headers, p
	p.Inject(ctx, c)
	headers = c.headers
	*c = headerCarrier{}
	t.carriers.Put(c)
	return headers
}

// After sets the outcome of the record and ends the span.
func (t *tracingInterceptor) After(state any, ack omnibus.Ack, err error) {
	span, ok := state.(trace.Span)
	if !ok {
		return
	}
	told := make([]attribute.KeyValue, 0, 2)
	if ack.Partition >= 0 {
		told = append(told, messagingPartition.String(strconv.Itoa(int(ack.Partition))))
	}
	if err != nil {
		told = append(told, errorTypeKey.String(errorType(err)))
		span.SetStatus(codes.Error, err.Error())
	} else if ack.Offset >= 0 {
		told = append(told, kafkaOffset.Int64(ack.Offset))
	}
	span.SetAttributes(told...)
	span.End()
}
