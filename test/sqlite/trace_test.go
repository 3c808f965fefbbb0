package sqlite

import (
	"path/filepath"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
	"go.opentelemetry.io/otel/codes"
	"go.opentelemetry.io/otel/propagation"
	sdktrace "go.opentelemetry.io/otel/sdk/trace"
	"go.opentelemetry.io/otel/sdk/trace/tracetest"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/kafkatest"
	"github.com/omnibus-kafka/omnibus/sqloutbox"
	"github.com/omnibus-kafka/omnibus/telemetry"
)

func TestTheRelaysSpanHasKafkasRejection(t *testing.T) {
	t.Parallel()
	db, err := open(filepath.Join(t.TempDir(), "shop.db"))
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close()
	if err := sqloutbox.DefaultTable.CreateWith(t.Context(), db, sqloutbox.CreateOptions{}); err != nil {
		t.Fatal(err)
	}
	_, err = db.Exec(`insert into omnibus_outbox (topic, headers) values ('audit', null), ('audit', '{"traceparent":"damaged"}'),
		('orders', '{"traceparent":"00-ab000000000000000000000000000000-0000000000000001-01"}')`)
	if err != nil {
		t.Fatal(err)
	}
	topics := kafkatest.Start(t, kafkatest.Topic("orders", 1), kafkatest.Topic("audit", 1))
	topics.Fail(kmsg.Produce, kerr.InvalidRecord.Code, 1, kafkatest.OnTopic("orders"))
	spans := tracetest.NewSpanRecorder()
	tracing := telemetry.Interceptor(telemetry.WithPropagator(propagation.TraceContext{}),
		telemetry.WithTracerProvider(sdktrace.NewTracerProvider(sdktrace.WithSpanProcessor(spans))))
	end := run(t, &sqloutbox.Relay{DB: db, Config: omnibus.Config{Brokers: topics.Brokers(), Interceptors: []omnibus.Interceptor{tracing}}})
	awaitRows(t, db, 0)
	end()
	if ended := spans.Ended(); len(ended) != 1 || ended[0].Name() != "relay orders" || ended[0].Status().Code != codes.Error {
		t.Errorf("got the spans %+v, want one with an error", tracetest.SpanStubsFromReadOnlySpans(ended))
	}
	if s, err := sqloutbox.DefaultTable.Status(t.Context(), db); err != nil || s.Refused != 1 || len(topics.Records("audit")[0]) != 2 {
		t.Errorf("status %+v, %v, and %d other records", s, err, len(topics.Records("audit")[0]))
	}
}
