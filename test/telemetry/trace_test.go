package telemetry

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/exporters/otlp/otlptrace/otlptracehttp"
	"go.opentelemetry.io/otel/propagation"
	"go.opentelemetry.io/otel/sdk/resource"
	sdk "go.opentelemetry.io/otel/sdk/trace"
	"go.opentelemetry.io/otel/trace"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/internal/testutil"
	"github.com/omnibus-kafka/omnibus/kafkatest"
	"github.com/omnibus-kafka/omnibus/telemetry"
)

// service returns the tracer provider of a program that sends its spans to the collector.
func service(t *testing.T, name string, c *collector) *sdk.TracerProvider {
	t.Helper()
	exporter, err := otlptracehttp.New(t.Context(), otlptracehttp.WithEndpoint(c.endpoint),
		otlptracehttp.WithInsecure(), otlptracehttp.WithTimeout(testutil.Timeout))
	if err != nil {
		t.Fatal(err)
	}
	return sdk.NewTracerProvider(sdk.WithBatcher(exporter, sdk.WithExportTimeout(testutil.Timeout)),
		sdk.WithResource(resource.NewSchemaless(attribute.String("service.name", name))))
}

// TestATraceGoesFromARequestThroughKafkaToTheConsumer sends a request from a browser to a shop, whose record a warehouse
// consumes, and checks the collected spans of all three.
func TestATraceGoesFromARequestThroughKafkaToTheConsumer(t *testing.T) {
	if testing.Short() {
		t.Skip("it builds OpenTelemetry's collector")
	}
	c := startCollector(t)
	browser, shop, warehouse := service(t, "browser", c), service(t, "shop", c), service(t, "warehouse", c)
	w3c := propagation.TraceContext{}

	cluster := kafkatest.Start(t, kafkatest.Topic("orders", 3))
	interceptor := telemetry.Interceptor(telemetry.WithTracerProvider(shop), telemetry.WithPropagator(w3c))
	producer := open(t, cluster, omnibus.Config{Interceptors: []omnibus.Interceptor{interceptor}})
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		ctx, span := shop.Tracer("http").Start(w3c.Extract(r.Context(), propagation.HeaderCarrier(r.Header)),
			"POST /orders", trace.WithSpanKind(trace.SpanKindServer))
		defer span.End()
		if _, err := producer.Send(ctx, omnibus.Record{Topic: "orders", Value: []byte("7 chairs")}); err != nil {
			http.Error(w, err.Error(), http.StatusServiceUnavailable)
		}
	}))
	defer server.Close()

	ctx, click := browser.Tracer("ui").Start(t.Context(), "click")
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, server.URL+"/orders",
		strings.NewReader("7 chairs"))
	if err != nil {
		t.Fatal(err)
	}
	w3c.Inject(ctx, propagation.HeaderCarrier(request.Header))
	response, err := server.Client().Do(request)
	if err != nil {
		t.Fatal(err)
	}
	response.Body.Close()
	if response.StatusCode != http.StatusOK {
		t.Fatal(response.Status)
	}
	click.End()

	consumer, err := kgo.NewClient(kgo.SeedBrokers(cluster.Brokers()...), kgo.ConsumeTopics("orders"),
		kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()))
	if err != nil {
		t.Fatal(err)
	}
	defer consumer.Close()
	for _, r := range consumer.PollFetches(t.Context()).Records() {
		ctx := telemetry.Extract(t.Context(), r.Headers, telemetry.WithPropagator(w3c))
		_, span := warehouse.Tracer("orders").Start(ctx, "process "+r.Topic, trace.WithSpanKind(trace.SpanKindConsumer))
		span.End()
	}
	for _, provider := range []*sdk.TracerProvider{browser, shop, warehouse} {
		if err := provider.Shutdown(t.Context()); err != nil {
			t.Error(err)
		}
	}

	spans, parent := c.stop(), collected{TraceID: click.SpanContext().TraceID().String()}
	if len(spans) != 4 {
		t.Errorf("%d spans instead of 4: %+v", len(spans), spans)
	}
	for _, want := range []struct {
		service, name string
		kind          trace.SpanKind
	}{
		{"browser", "click", trace.SpanKindInternal}, {"shop", "POST /orders", trace.SpanKindServer},
		{"shop", "send orders", trace.SpanKindProducer}, {"warehouse", "process orders", trace.SpanKindConsumer},
	} {
		got := spans[want.name]
		if got.TraceID != parent.TraceID || got.ParentSpanID != parent.SpanID || got.Service != want.service ||
			got.Kind != int(want.kind) {
			t.Errorf("got %+v, want %+v below %+v", got, want, parent)
		}
		t.Logf("%s %s  %s: %s", got.TraceID, got.SpanID, got.Service, got.Name)
		parent = got
	}
}
