package telemetry

import (
	"context"
	"net"
	"strconv"
	"sync"

	"go.opentelemetry.io/otel"
	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/metric"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/internal/metricdefs"
)

// Observe exports the producer's metrics to OpenTelemetry until stop is called:
//
//   - messaging.client.operation.duration, recorded per batch: the time from its first record to its outcome
//   - messaging.client.sent.messages
//   - omnibus.queue, omnibus.request and omnibus.batch_records, histograms of latencies and batch sizes
//   - omnibus.*, the values of Producer.Stats, read when metrics are collected
//
// Metrics named omnibus.* have the producer's client id as an attribute. Their values are added up for producers with
// the same client id.
func Observe(p *omnibus.Producer, list ...Option) (stop func()) {
	o := applyOptions(list)
	meter := o.meters.Meter(scope, metric.WithInstrumentationVersion(omnibus.Version), metric.WithSchemaURL(schema))
	client := attribute.NewSet(attribute.String("messaging.client.id", metricdefs.ClientID(p.Config())))
	unwatch := newBatchInstruments(meter, client).watch(p)
	unregister := observeStats(meter, client, p)
	return func() {
		unwatch()
		unregister()
	}
}

// durationBuckets returns the bucket boundaries, in seconds, that the conventions recommend for
// messaging.client.operation.duration.
func durationBuckets() metric.HistogramOption {
	return metric.WithExplicitBucketBoundaries(.005, .01, .025, .05, .075, .1, .25, .5, .75, 1, 2.5, 5, 7.5, 10)
}

// batchInstruments are the metrics that are recorded on events. No event is more frequent than a batch.
type batchInstruments struct {
	duration       metric.Float64Histogram
	sent           metric.Int64Counter
	queue, request metric.Float64Histogram
	records        metric.Int64Histogram
	client         metric.MeasurementOption

	mu struct {
		sync.Mutex
		addresses  map[int32]string
		attributes map[operationKey]metric.MeasurementOption
	}
}

// operationKey identifies the attributes of a batch's metrics.
type operationKey struct {
	topic             string
	partition, broker int32
	failure           string
}

// operationsMax is the maximum number of cached attribute sets. The cache only saves time.
const operationsMax = 10_000

func newBatchInstruments(meter metric.Meter, client attribute.Set) *batchInstruments {
	b := &batchInstruments{client: metric.WithAttributeSet(client)}
	b.duration = reportIfError(meter.Float64Histogram("messaging.client.operation.duration", metric.WithUnit("s"), durationBuckets(),
		metric.WithDescription("Duration of messaging operation initiated by a producer or consumer client.")))
	b.sent = reportIfError(meter.Int64Counter("messaging.client.sent.messages", metric.WithUnit("{message}"),
		metric.WithDescription("Number of messages producer attempted to send to the broker.")))
	b.queue = reportIfError(meter.Float64Histogram("omnibus.queue", metric.WithUnit("s"), durationBuckets(),
		metric.WithDescription("Time from a batch's first record until it is sent.")))
	b.request = reportIfError(meter.Float64Histogram("omnibus.request", metric.WithUnit("s"), durationBuckets(),
		metric.WithDescription("Time from passing a Produce request to its connection until the response.")))
	b.records = reportIfError(meter.Int64Histogram("omnibus.batch_records", metric.WithUnit("{record}"),
		metric.WithExplicitBucketBoundaries(1, 2, 5, 10, 20, 50, 100, 200, 500, 1000, 2000, 5000, 10_000),
		metric.WithDescription("Records in a batch.")))
	b.mu.addresses = make(map[int32]string)
	b.mu.attributes = make(map[operationKey]metric.MeasurementOption)
	return b
}

// reportIfError returns an instrument. If OpenTelemetry rejects an instrument, the instrument does nothing, and OpenTelemetry's
// own handler gets the error.
func reportIfError[T any](instrument T, err error) T {
	if err != nil {
		otel.Handle(err)
	}
	return instrument
}

// watch records the producer's events until stop is called.
func (b *batchInstruments) watch(p *omnibus.Producer) (stop func()) {
	ctx := context.Background()
	stop = p.Watch(&omnibus.Trace{
		BatchDone: b.onBatchDone,
		BatchLeaves: func(l omnibus.BatchLeave) {
			if l.Reason == "retry" {
				return // it was counted when it was first sent
			}
			b.queue.Record(ctx, l.Boarded.Seconds(), b.client)
			b.records.Record(ctx, int64(l.Records), b.client)
		},
		RequestDone: func(r omnibus.RequestOutcome) {
			if r.Latency > 0 {
				b.request.Record(ctx, r.Latency.Seconds(), b.client)
			}
		},
		BrokerConnected: b.onBrokerConnected,
	})
	// Brokers that were connected before.
	if s, err := p.Snapshot(ctx); err == nil {
		for _, broker := range s.Brokers {
			b.onBrokerConnected(broker.ID, broker.Address)
		}
	}
	return stop
}

// onBrokerConnected stores a broker's address.
func (b *batchInstruments) onBrokerConnected(broker int32, address string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.mu.addresses[broker] != address {
		b.mu.addresses[broker] = address
		clear(b.mu.attributes)
	}
}

// onBatchDone records the outcome of a batch.
func (b *batchInstruments) onBatchDone(o omnibus.BatchOutcome) {
	ctx, of := context.Background(), operationKey{topic: o.Topic, partition: o.Partition, broker: o.Broker}
	if o.Err != nil {
		of.failure = errorType(o.Err)
	}
	attributes := b.attributes(of)
	b.duration.Record(ctx, o.Age.Seconds(), attributes)
	if o.Attempts > 0 {
		b.sent.Add(ctx, int64(o.Records), attributes)
	}
}

// attributes returns the attributes of an operation. They are cached, because creating them takes longer than recording
// a value.
func (b *batchInstruments) attributes(of operationKey) metric.MeasurementOption {
	b.mu.Lock()
	defer b.mu.Unlock()
	if known, ok := b.mu.attributes[of]; ok {
		return known
	}
	list := []attribute.KeyValue{
		messagingSystem.String("kafka"), messagingOperationName.String("send"), messagingOperationType.String("send"),
		messagingDestination.String(of.topic), messagingPartition.String(strconv.Itoa(int(of.partition))),
	}
	if host, port, err := net.SplitHostPort(b.mu.addresses[of.broker]); err == nil {
		list = append(list, attribute.String("server.address", host))
		if n, err := strconv.Atoi(port); err == nil {
			list = append(list, attribute.Int("server.port", n))
		}
	}
	if of.failure != "" {
		list = append(list, errorTypeKey.String(of.failure))
	}
	if len(b.mu.attributes) >= operationsMax {
		clear(b.mu.attributes)
	}
	made := metric.WithAttributeSet(attribute.NewSet(list...))
	b.mu.attributes[of] = made
	return made
}
