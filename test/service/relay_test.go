package main

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"sync"
	"testing"

	"go.opentelemetry.io/otel"
	"go.opentelemetry.io/otel/propagation"
	sdktrace "go.opentelemetry.io/otel/sdk/trace"
	"go.opentelemetry.io/otel/sdk/trace/tracetest"
	"go.opentelemetry.io/otel/trace"

	"github.com/omnibus-kafka/omnibus/internal/sim/pgtest"
	"github.com/omnibus-kafka/omnibus/internal/testutil"
	"github.com/omnibus-kafka/omnibus/kafkatest"
	"github.com/omnibus-kafka/omnibus/registry"
	"github.com/omnibus-kafka/omnibus/serde"
	"github.com/omnibus-kafka/omnibus/telemetry"
)

// replica is a running service.
type replica struct {
	*testing.T
	url  string
	stop func()
}

func startReplica(t *testing.T, s settings) *replica {
	t.Helper()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	var running sync.WaitGroup
	running.Go(func() {
		defer listener.Close()
		if err := serve(ctx, listener, s); err != nil {
			t.Error(err)
		}
	})
	r := &replica{t, "http://" + listener.Addr().String(), func() {
		cancel()
		running.Wait()
	}}
	t.Cleanup(r.stop)
	return r
}

func (r *replica) request(method, path, body, traceparent string) string {
	r.Helper()
	request, err := http.NewRequestWithContext(r.Context(), method, r.url+path, strings.NewReader(body))
	if err != nil {
		r.Fatal(err)
	}
	request.Header.Set("traceparent", traceparent)
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		r.Fatal(err)
	}
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	if err != nil || response.StatusCode >= 300 {
		r.Fatalf("%s: %s, %s, %v", path, response.Status, text, err)
	}
	return string(text)
}

// awaitMetric returns the metrics once they have a line.
func (r *replica) awaitMetric(line string) (all string) {
	r.Helper()
	testutil.Eventually(r, "the metrics have "+line, func() bool {
		all = r.request(http.MethodGet, "/metrics", "", "")
		return strings.Contains(all, "\n"+line+"\n")
	})
	return all
}

func TestRequestRelayAndRecordShareATrace(t *testing.T) {
	postgres, kafka := pgtest.Start(t), kafkatest.StartKafka(t, 1)
	kafka.CreateTopic("orders", 1, nil)
	spans := tracetest.NewSpanRecorder()
	otel.SetTracerProvider(sdktrace.NewTracerProvider(sdktrace.WithSpanProcessor(spans)))
	otel.SetTextMapPropagator(propagation.TraceContext{})
	registryURL, schemas := startRegistry(t)
	s := settings{database: postgres.URL(), brokers: kafka.Brokers(), registry: registryURL}
	const (
		working = `omnibus_outbox_working{table="omnibus_outbox"} `
		acked   = `omnibus_records_total{client_id="orders-relay",outcome="acked"} `
	)
	first := startReplica(t, s)
	first.awaitMetric(working + "1")
	second := startReplica(t, s)
	if all := second.awaitMetric(`omnibus_outbox_up{table="omnibus_outbox"} 1`); !strings.Contains(all, working+"0") || strings.Contains(all, acked) {
		t.Errorf("the metrics on standby:\n%s", all)
	}

	sampled, unsampled := trace.TraceID{0xab}, trace.TraceID{0xcd}
	second.request(http.MethodPost, "/orders", `{"id":"17","cents":1250}`, fmt.Sprintf("00-%s-0000000000000001-01", sampled))
	first.awaitMetric(acked + "1")
	first.stop()
	for range 2 {
		second.request(http.MethodPost, "/orders", `{"id":"18","cents":5}`, fmt.Sprintf("00-%s-0000000000000001-00", unsampled))
	}
	second.awaitMetric(acked + "1")
	second.stop()

	records := kafkatest.ReadTopic(t, kafka.Brokers(), "orders")[0]
	if len(records) != 2 {
		t.Fatalf("%d records, want 2", len(records))
	}
	order, err := registry.AvroDeserializer[Order](schemas)(serde.Meta{Context: t.Context(), Topic: "orders"}, records[0].Value)
	if err != nil || order != (Order{"17", 1250}) || string(records[0].Key) != "17" {
		t.Errorf("key %q, value %v, %v", records[0].Key, order, err)
	}
	consumed := trace.SpanContextFromContext(telemetry.Extract(t.Context(), records[0].Headers))
	other := trace.SpanContextFromContext(telemetry.Extract(t.Context(), records[1].Headers))
	if consumed.TraceID() != sampled || other.TraceID() != unsampled {
		t.Errorf("the records have the traces %s and %s", consumed.TraceID(), other.TraceID())
	}
	byName := make(map[string]sdktrace.ReadOnlySpan)
	for _, span := range spans.Ended() {
		if byName[span.Name()] = span; span.SpanContext().TraceID() != sampled {
			t.Errorf("%s has the trace %s", span.Name(), span.SpanContext().TraceID())
		}
	}
	request, send, relay := byName["POST /orders"], byName["send orders"], byName["relay orders"]
	if len(spans.Ended()) != 3 || request == nil || send == nil || relay == nil {
		t.Fatalf("%d spans: %v", len(spans.Ended()), byName)
	}
	if id := send.SpanContext().SpanID(); send.Parent().SpanID() != request.SpanContext().SpanID() || relay.Parent().SpanID() != id || consumed.SpanID() != id {
		t.Error("want the send span below the request, and the relay's span and the consumer below that")
	}
	if !strings.Contains(fmt.Sprint(relay.Attributes()), "messaging.kafka.offset") {
		t.Errorf("the relay's span has no offset: %v", relay.Attributes())
	}
}
