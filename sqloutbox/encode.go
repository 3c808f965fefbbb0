package sqloutbox

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/omnibus-kafka/omnibus/internal/forwarder"
	"github.com/omnibus-kafka/omnibus/internal/journal"
	"github.com/omnibus-kafka/omnibus/serde"
)

const (
	schemaRefreshDefault = time.Minute
	// schemaRetryPause is the pause after a lookup that has failed.
	schemaRetryPause = time.Second
)

// rowEncoder applies Relay.Schemas to rows. It belongs to the forwarder's reader, which must not wait for a registry: lookups run in the
// background, and meanwhile only the rows that need them wait.
type rowEncoder struct {
	ctx     context.Context
	queue   *queue
	schemas serde.Schemas
	refresh time.Duration
	from    uint64 // see savedSchemas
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

	looking bool
	result  atomic.Pointer[schemaLookup] // set when the lookup has ended
	due     atomic.Bool                  // it is time for the next lookup
	timer   *time.Timer                  // sets due
}

type serializers struct{ key, value serde.Serializer[[]byte] }

// schemaLookup is the result of asking Relay.Schemas about a topic.
type schemaLookup struct {
	choice      schemaChoice
	chosen      bool                         // choice is valid, also if there is an error
	serializers map[schemaChoice]serializers // also for the pins
	checked     uint64
	err         error
}

// newRowEncoder returns nil if neither this relay nor an earlier one has schemas.
func newRowEncoder(ctx context.Context, q *queue, schemas serde.Schemas, refresh time.Duration) *rowEncoder {
	if q.mu.schemas == nil {
		return nil
	}
	if schemas == nil {
		schemas = noSchemas{}
	}
	return &rowEncoder{
		ctx: ctx, queue: q, schemas: schemas, refresh: cmp.Or(refresh, schemaRefreshDefault), from: q.mu.schemas.From,
		topics: make(map[string]*topicSchemas), bytes: []byte{},
	}
}

// encode implements forwarder.Encoder.
func (e *rowEncoder) encode(position uint64, stored *journal.Record) (forwarder.Encoding, error) {
	if position < e.from {
		return forwarder.Encoding{Record: stored}, nil
	}
	t := e.topic(stored.Topic)
	if err := e.applyLookup(t); err != nil {
		return forwarder.Encoding{}, err
	}
	if t.due.Load() {
		e.startLookup(t)
	}

	var misfit error
	for _, pin := range pinsFrom(t.pins, position) {
		with, known := t.serializers[pin.schemaChoice]
		if !known {
			return e.waitForLookup(t), nil
		}
		if misfit = e.serialize(stored, with); misfit == nil {
			t.unsent = max(t.unsent, position+1)
			return forwarder.Encoding{Record: &e.encoded}, nil
		}
	}

	if misfit == nil || position >= t.checked { // it has no pin yet, or may be written for a new version
		return e.waitForLookup(t), nil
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
	t.due.Store(true)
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

// waitForLookup makes a row wait. After a failure, the next lookup begins only when it is due.
func (e *rowEncoder) waitForLookup(t *topicSchemas) forwarder.Encoding {
	if t.err == nil {
		e.startLookup(t)
	}
	return forwarder.Encoding{Wait: true, Cause: t.err}
}

// startLookup asks for a topic's schemas in the background, unless that is under way.
func (e *rowEncoder) startLookup(t *topicSchemas) {
	if t.looking {
		return
	}
	t.looking = true
	if t.timer != nil {
		t.timer.Stop()
	}
	t.due.Store(false)

	state := e.queue.State()
	needed, previous := pinsFrom(t.pins, state.Oldest), lastChoice(t.pins)
	l := &schemaLookup{serializers: make(map[schemaChoice]serializers), checked: state.Next}
	maps.Copy(l.serializers, t.serializers)
	go func() {
		l.err = e.lookUp(l, t.name, needed, previous)
		t.result.Store(l)
	}()
}

// lookUp fills l with the serializers of pins, and with a new choice.
func (e *rowEncoder) lookUp(l *schemaLookup, topic string, pins []schemaPin, previous schemaChoice) (err error) {
	key, value := serde.Meta{Context: e.ctx, Topic: topic, IsKey: true}, serde.Meta{Context: e.ctx, Topic: topic}
	open := func(choice schemaChoice) (err error) {
		with, known := l.serializers[choice]
		if known {
			return nil
		}
		if with.key, err = e.schemas.Serializer(key, choice.Key); err != nil {
			return err
		}
		if with.value, err = e.schemas.Serializer(value, choice.Value); err != nil {
			return err
		}
		l.serializers[choice] = with
		return nil
	}

	// No row of the topic may need a pin any more, so its failure must not keep new rows from a choice.
	var pinErr error
	for _, pin := range pins {
		pinErr = cmp.Or(pinErr, open(pin.schemaChoice))
	}

	if l.choice.Key, err = e.schemas.Choose(key, previous.Key); err != nil {
		return err
	}
	if l.choice.Value, err = e.schemas.Choose(value, previous.Value); err != nil {
		return err
	}
	if err := open(l.choice); err != nil {
		return err
	}
	l.chosen = true
	return pinErr
}

// applyLookup uses the result of a lookup that has ended. A new choice is saved before any row gets it.
func (e *rowEncoder) applyLookup(t *topicSchemas) error {
	l := t.result.Load()
	if l == nil {
		return nil
	}

	if l.chosen {
		if err := e.pin(t, l.choice); err != nil {
			return fmt.Errorf("save the schemas of the outbox: %w", err) // the next row of the topic tries again
		}
		t.checked = l.checked
	}
	t.serializers = l.serializers
	t.err = l.err

	pause := e.refresh
	if l.err != nil {
		pause = schemaRetryPause
	}
	t.timer = time.AfterFunc(pause, func() { t.due.Store(true) })
	t.result.Store(nil)
	t.looking = false
	return nil
}

// pin makes a choice apply to a topic's new rows.
func (e *rowEncoder) pin(t *topicSchemas, choice schemaChoice) error {
	pins := withChoice(t.pins, choice, t.unsent)
	if slices.Equal(pins, t.pins) {
		return nil
	}

	pins = pinsFrom(pins, e.queue.State().Oldest)
	if err := e.queue.savePins(t.name, pins); err != nil {
		return err
	}

	before := lastChoice(t.pins)
	t.pins = pins
	if before != choice {
		e.queue.log.Info("a topic's new rows get other schemas", "topic", t.name, "key", choice.Key, "value", choice.Value)
	}
	if before.Key != "" && before.Key != choice.Key {
		e.queue.log.Warn("the schema of the keys has changed: keys move to other partitions, and lose their order across this change", "topic", t.name)
	}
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
