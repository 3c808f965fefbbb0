package main

import (
	"context"
	"encoding/json"
	"log/slog"
	"net/http"

	"github.com/jackc/pgx/v5"
	"go.opentelemetry.io/otel"
	"go.opentelemetry.io/otel/codes"
	"go.opentelemetry.io/otel/propagation"
	"go.opentelemetry.io/otel/trace"

	"github.com/omnibus-kafka/omnibus/registry"
	"github.com/omnibus-kafka/omnibus/serde"
	"github.com/omnibus-kafka/omnibus/sqloutbox"
	"github.com/omnibus-kafka/omnibus/telemetry"
)

// Order is the body of a request, and its event.
type Order struct {
	ID    string `json:"id" avro:"id"`
	Cents int64  `json:"cents" avro:"cents"`
}

// database is a pool of pgx, or a test's fake.
type database interface {
	Begin(ctx context.Context) (pgx.Tx, error)
}

// orders handles POST /orders.
type orders struct {
	db     database
	events *sqloutbox.Topic[string, Order]
}

func newOrders(db database, schemas *registry.Client) *orders {
	value := registry.Avro[Order](schemas, registry.RegisterOwn())
	return &orders{db, sqloutbox.ForTopic(sqloutbox.DefaultTable, "orders", serde.String, value, telemetry.Interceptor())}
}

// ServeHTTP responds with 204 once the order and its event are committed. A client may repeat a request.
func (o *orders) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	// OpenTelemetry's otelhttp starts such a span for every route.
	ctx := otel.GetTextMapPropagator().Extract(r.Context(), propagation.HeaderCarrier(r.Header))
	ctx, span := otel.Tracer("orders").Start(ctx, "POST /orders", trace.WithSpanKind(trace.SpanKindServer))
	defer span.End()

	var order Order
	if err := json.NewDecoder(http.MaxBytesReader(w, r.Body, 4096)).Decode(&order); err != nil || order.ID == "" {
		http.Error(w, `want an order such as {"id":"17","cents":1250}`, http.StatusBadRequest)
		return
	}
	if err := o.place(ctx, order); err != nil {
		span.SetStatus(codes.Error, err.Error())
		slog.ErrorContext(ctx, "cannot store an order", "order", order.ID, "trace_id", span.SpanContext().TraceID().String(), "error", err)
		http.Error(w, "try again", http.StatusServiceUnavailable)
		return
	}
	w.WriteHeader(http.StatusNoContent)
}

// place stores an order and its event, both or neither.
func (o *orders) place(ctx context.Context, order Order) error {
	return pgx.BeginFunc(ctx, o.db, func(tx pgx.Tx) error {
		inserted, err := tx.Exec(ctx, `insert into orders (id, cents) values ($1, $2) on conflict do nothing`, order.ID, order.Cents)
		if err != nil || inserted.RowsAffected() == 0 { // a repeated request gets no second event
			return err
		}
		return o.events.Insert(ctx, sqloutbox.Pgx(tx), order.ID, order)
	})
}
