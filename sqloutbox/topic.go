package sqloutbox

import (
	"context"
	"fmt"
	"slices"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/serde"
)

// Inserter is a [Table] or a [MySQLTable].
type Inserter interface {
	// Insert writes records into the table, within the caller's transaction.
	Insert(ctx context.Context, tx Execer, records ...omnibus.Record) error
}

// Topic inserts events with keys of type K and values of type V for one topic. It is safe for concurrent use.
type Topic[K, V any] struct {
	table        Inserter
	name         string
	key          serde.Serializer[K]
	value        serde.Serializer[V]
	interceptors []omnibus.Interceptor
}

// ForTopic is like [omnibus.ForTopic], for an outbox:
//
//	orders := sqloutbox.ForTopic(sqloutbox.DefaultTable, "orders", serde.String, serde.JSON[Order], telemetry.Interceptor())
//	…
//	err := orders.Insert(ctx, tx, order.ID, order)
//
// Interceptors and serializers run as in a producer, but all on the caller's goroutine, and their panics are not recovered. After gets
// the outcome of the insert, with partition and offset -1.
func ForTopic[K, V any](
	table Inserter, topic string, key serde.Serializer[K], value serde.Serializer[V], interceptors ...omnibus.Interceptor,
) *Topic[K, V] {
	return &Topic[K, V]{table, topic, key, value, slices.Clone(interceptors)}
}

// Insert is like the function [Insert], for a typed key and value. It blocks while a serializer does, as for a schema registry.
func (t *Topic[K, V]) Insert(ctx context.Context, tx Execer, key K, value V) error {
	return t.InsertRecord(ctx, tx, omnibus.TopicRecord[K, V]{Key: key, Value: value})
}

// InsertRecord is like [Topic.Insert], for a typed record. Tag and Opaque are only for the interceptors.
func (t *Topic[K, V]) InsertRecord(ctx context.Context, tx Execer, r omnibus.TopicRecord[K, V]) error {
	out := &omnibus.Outgoing{
		Topic: t.name, Partition: r.Partition, Timestamp: r.Timestamp, Headers: r.Headers, Key: r.Key, Value: r.Value, Tag: r.Tag, Opaque: r.Opaque,
	}
	if r.Tombstone {
		out.Value = nil
	}
	return intercept(ctx, t.interceptors, out, func() error {
		record, err := t.serialize(ctx, out, r.Tombstone)
		if err != nil {
			return fmt.Errorf("record for topic %q: %w", out.Topic, err)
		}
		return t.table.Insert(ctx, tx, record)
	})
}

// intercept calls insert between Before and After of the interceptors.
func intercept(ctx context.Context, interceptors []omnibus.Interceptor, out *omnibus.Outgoing, insert func() error) error {
	if len(interceptors) == 0 {
		return insert()
	}
	first, rest := interceptors[0], interceptors[1:]
	if selective, ok := first.(omnibus.SelectiveInterceptor); ok {
		left, wanted := selective.Select(ctx, out.Headers)
		if !wanted {
			out.Headers = left
			return intercept(ctx, rest, out, insert)
		}
	}
	state, err := first.Before(ctx, out)
	if err != nil {
		return fmt.Errorf("record for topic %q: interceptor %T: %w", out.Topic, first, err)
	}
	err = intercept(ctx, rest, out, insert)
	first.After(state, omnibus.Ack{Topic: out.Topic, Partition: -1, Offset: -1, Tag: out.Tag, Opaque: out.Opaque}, err)
	return err
}

// serialize returns the record with its bytes, and its headers, which the serializers may change.
func (t *Topic[K, V]) serialize(ctx context.Context, out *omnibus.Outgoing, tombstone bool) (r omnibus.Record, err error) {
	r = omnibus.Record{Topic: out.Topic, Partition: out.Partition, Timestamp: out.Timestamp}
	meta := serde.Meta{Context: ctx, Topic: out.Topic, IsKey: true, Headers: new(serde.Headers)}
	for _, h := range out.Headers {
		meta.Headers.Add(h.Key, h.Value)
	}
	if r.Key, err = serializeAs(t.key, meta, out.Key); err != nil {
		return r, fmt.Errorf("key serializer: %w", err)
	}
	if meta.IsKey = false; !tombstone {
		if r.Value, err = serializeAs(t.value, meta, out.Value); err != nil {
			return r, fmt.Errorf("value serializer: %w", err)
		}
	}
	for name, value := range meta.Headers.All() {
		r.Headers = append(r.Headers, omnibus.Header{Key: name, Value: value})
	}
	return r, nil
}

// serializeAs serializes a key or value that has passed the interceptors.
func serializeAs[T any](serializer serde.Serializer[T], meta serde.Meta, intercepted any) ([]byte, error) {
	v, ok := intercepted.(T)
	if !ok && intercepted != nil {
		return nil, fmt.Errorf("%w: an interceptor changed the type to %T from %T; the type must not change", omnibus.ErrInvalidRecord, intercepted, v)
	}
	return serializer([]byte{}, meta, v) // not nil, so that a nil result can only mean null
}
