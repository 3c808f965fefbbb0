package sqloutbox

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/omnibus-kafka/omnibus/internal/forwarder"
	"github.com/omnibus-kafka/omnibus/internal/journal"
	"github.com/omnibus-kafka/omnibus/serde"
)

const schemaRefreshDefault = time.Minute

// rowEncoder applies Relay.Schemas to rows. It belongs to the forwarder's reader, which must not wait for a registry: lookups run in the
// background, and meanwhile only the rows that need them wait.
type rowEncoder struct {
	ctx     context.Context
	queue   *queue
	schemas serde.Schemas
	refresh time.Duration
	topics  map[string]*topicSchemas

	// The last row, as the table has it and as it is sent.
	stored  *journal.Record
	encoded journal.Record
	bytes   []byte
	headers serde.Headers
}

// topicSchemas is what the encoder knows of a topic.
type topicSchemas struct {
	name        string
	pins        []schemaPin // as they are saved
	serializers map[schemaChoice]serializers
	unsent      uint64 // no relay has encoded a row from this position on
	// checked is a position before which all rows are older than the last choice. No newer version can help them.
	checked uint64
	err     error // of the last lookup

	watcher *schemaWatcher
}

type serializers struct{ key, value serde.Serializer[[]byte] }

// newRowEncoder returns nil if neither this relay nor an earlier one has schemas.
func newRowEncoder(ctx context.Context, q *queue, schemas serde.Schemas, refresh time.Duration) *rowEncoder {
	if q.mu.schemas == nil {
		return nil
	}
	if schemas == nil {
		schemas = noSchemas{}
	}
	return &rowEncoder{
		ctx: ctx, queue: q, schemas: schemas, refresh: cmp.Or(refresh, schemaRefreshDefault),
		topics: make(map[string]*topicSchemas), bytes: []byte{},
	}
}

// encode implements forwarder.Encoder.
func (e *rowEncoder) encode(position uint64, stored *journal.Record) (forwarder.Encoding, error) {
	t := e.topic(stored.Topic)
	if err := e.applyLookup(t); err != nil {
		return forwarder.Encoding{}, err
	}

	var misfit error
	for _, pin := range pinsFrom(t.pins, position) {
		with, known := t.serializers[pin.schemaChoice]
		if !known {
			return t.waitForLookup(), nil
		}
		if misfit = e.serialize(stored, with); misfit == nil {
			t.unsent = max(t.unsent, position+1)
			return forwarder.Encoding{Record: &e.encoded}, nil
		}
	}

	if misfit == nil || position >= t.checked { // it has no pin yet, or may be written for a new version
		return t.waitForLookup(), nil
	}
	return forwarder.Encoding{}, e.queue.rejectRow(position, storableReason(misfit))
}

// storableReason returns an error's text in a form that every database can store. It may quote the row.
func storableReason(err error) string {
	text := fmt.Sprintf("%.2000s", err)
	return strings.ToValidUTF8(strings.ReplaceAll(text, "\x00", `\u0000`), "\uFFFD")
}

func (e *rowEncoder) topic(name string) *topicSchemas {
	if t := e.topics[name]; t != nil {
		return t
	}

	q := e.queue
	q.mu.Lock()
	defer q.mu.Unlock()
	t := &topicSchemas{name: name, pins: q.mu.schemas.Pins[name], unsent: q.mu.unsent}
	t.watcher = &schemaWatcher{queue: q, schemas: e.schemas, topic: name, wanted: make(chan struct{}, 1)}
	go t.watcher.run(e.ctx, e.refresh)
	e.topics[name] = t
	return t
}

// serialize sets e.encoded.
func (e *rowEncoder) serialize(stored *journal.Record, with serializers) (err error) {
	e.stored = stored
	e.bytes = e.bytes[:0]
	e.headers.Reset()
	for _, h := range stored.Headers {
		e.headers.Add(h.Key, h.Value)
	}

	headers := e.encoded.Headers[:0]
	e.encoded = *stored
	e.encoded.Headers = headers
	meta := serde.Meta{Context: e.ctx, Topic: stored.Topic, IsKey: true, Headers: &e.headers}
	if e.encoded.Key, err = e.serializeContent(with.key, meta, stored.Key); err != nil {
		return fmt.Errorf("its key: %w", err)
	}
	meta.IsKey = false
	if e.encoded.Value, err = e.serializeContent(with.value, meta, stored.Value); err != nil {
		return fmt.Errorf("its value: %w", err)
	}

	for key, value := range e.headers.All() {
		e.encoded.Headers = append(e.encoded.Headers, journal.Header{Key: key, Value: value})
	}
	return nil
}

func (e *rowEncoder) serializeContent(serialize serde.Serializer[[]byte], meta serde.Meta, content []byte) ([]byte, error) {
	if content == nil {
		return nil, nil
	}

	start := len(e.bytes)
	extended, err := serialize(e.bytes, meta, content)
	if err != nil || extended == nil {
		return nil, err
	}
	e.bytes = extended
	return extended[start:], nil
}

// storedFormOf returns a result of encode as the table has it. e may be nil.
func (e *rowEncoder) storedFormOf(r *journal.Record) *journal.Record {
	if e != nil && r == &e.encoded {
		return e.stored
	}
	return r
}

// encodesKeys reports whether the keys of some of a topic's rows get a schema. e may be nil.
func (e *rowEncoder) encodesKeys(topic string) bool {
	return e != nil && slices.ContainsFunc(e.topic(topic).pins, func(pin schemaPin) bool { return pin.Key != "" })
}

// waitForLookup makes a row wait for the next lookup.
func (t *topicSchemas) waitForLookup() forwarder.Encoding {
	t.watcher.askSoon()
	return forwarder.Encoding{Wait: true, Cause: t.err}
}

// applyLookup uses the result of a lookup that has ended. A new choice is saved before any row gets it.
func (e *rowEncoder) applyLookup(t *topicSchemas) error {
	l := t.watcher.result.Load()
	if l == nil {
		return nil
	}

	pins := t.pins
	switch l.outcome {
	case schemasChosen:
		pins = withChoice(pins, l.choice, t.unsent)
	case schemasMissing: // consumers may be unable to read rows with the last choice
		pins = endedAt(pins, t.unsent)
	}
	if err := e.setPins(t, pins); err != nil {
		return fmt.Errorf("save the schemas of the outbox: %w", err) // the next row of the topic tries again
	}

	t.serializers = l.serializers
	t.checked = l.checked
	t.err = l.err
	t.watcher.result.CompareAndSwap(l, nil)
	return nil
}

// setPins saves a topic's pins if they have changed.
func (e *rowEncoder) setPins(t *topicSchemas, pins []schemaPin) error {
	if slices.Equal(pins, t.pins) {
		return nil
	}

	oldest := min(e.queue.State().Oldest, pins[len(pins)-1].Until-1) // the last pin stays, because the next choice builds on it
	pins = pinsFrom(pins, oldest)
	if err := e.queue.savePins(t.name, pins); err != nil {
		return err
	}

	if now := lastChoice(pins); now != lastChoice(t.pins) {
		e.queue.log.Info("a topic's new rows get other schemas", "topic", t.name, "key", now.Key, "value", now.Value)
	}
	t.pins = pins
	return nil
}

// noSchemas are those of a relay without Relay.Schemas, whose predecessor had some.
type noSchemas struct{}

var errNoSchemas = errors.New("an earlier relay may have sent the rows with a schema, so they need it again: " +
	"start the relay with --registry (Relay.Schemas)")

func (noSchemas) Choose(serde.Meta, string) (string, error) { return "", nil }

func (noSchemas) Serializer(_ serde.Meta, choice string) (serde.Serializer[[]byte], error) {
	if choice != "" {
		return nil, errNoSchemas
	}
	return serde.Bytes, nil
}
