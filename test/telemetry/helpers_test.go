package telemetry

import (
	"log/slog"
	"testing"

	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/propagation"
	sdk "go.opentelemetry.io/otel/sdk/trace"
	"go.opentelemetry.io/otel/sdk/trace/tracetest"
	"go.opentelemetry.io/otel/trace"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/kafkatest"
	"github.com/omnibus-kafka/omnibus/telemetry"
)

// open opens a producer on a cluster. It is closed when the test ends.
func open(t testing.TB, c *kafkatest.Cluster, config omnibus.Config) *omnibus.Producer {
	t.Helper()
	config.Brokers, config.Dial, config.Logger = c.Brokers(), c.Dial, slog.New(slog.DiscardHandler)
	p, err := omnibus.Open(t.Context(), config)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { p.Close() })
	return p
}

// rig is a producer whose spans are recorded.
type rig struct {
	*testing.T
	cluster  *kafkatest.Cluster
	producer *omnibus.Producer
	tracer   trace.Tracer
	spans    *tracetest.SpanRecorder
}

func newRig(t *testing.T, config omnibus.Config, options ...telemetry.Option) *rig {
	t.Helper()
	r := &rig{T: t, spans: tracetest.NewSpanRecorder()}
	provider := sdk.NewTracerProvider(sdk.WithSpanProcessor(r.spans))
	r.tracer = provider.Tracer("test")
	options = append(options, telemetry.WithTracerProvider(provider),
		telemetry.WithPropagator(propagation.TraceContext{}))
	config.Interceptors = append(config.Interceptors, telemetry.Interceptor(options...))
	r.cluster = kafkatest.Start(t, kafkatest.InMemory(), kafkatest.Topic("t", 1))
	r.producer = open(t, r.cluster, config)
	return r
}

// sent closes the producer and returns the ended spans, except those of callers.
func (r *rig) sent() []sdk.ReadOnlySpan {
	r.Helper()
	if err := r.producer.Close(); err != nil {
		r.Error(err)
	}
	var sent []sdk.ReadOnlySpan
	for _, s := range r.spans.Ended() {
		if s.InstrumentationScope().Name != "test" {
			sent = append(sent, s)
		}
	}
	return sent
}

// one returns the only span of a test that sends one record.
func (r *rig) one() sdk.ReadOnlySpan {
	r.Helper()
	sent := r.sent()
	if len(sent) != 1 {
		r.Fatalf("%d spans instead of one", len(sent))
	}
	return sent[0]
}

// headers returns the headers of the topic's only record.
func (r *rig) headers() map[string]string {
	r.Helper()
	records := r.cluster.Records("t")[0]
	if len(records) != 1 {
		r.Fatalf("%d records instead of one", len(records))
	}
	headers := make(map[string]string)
	for _, h := range records[0].Headers {
		if _, twice := headers[h.Key]; twice {
			r.Errorf("the header %q is there twice", h.Key)
		}
		headers[h.Key] = string(h.Value)
	}
	return headers
}

// attributes returns the attributes of a span or a metric as text.
func attributes(list []attribute.KeyValue) map[string]string {
	all := make(map[string]string)
	for _, a := range list {
		all[string(a.Key)] = a.Value.String()
	}
	return all
}
