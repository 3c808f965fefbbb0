package sqloutbox

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"sync/atomic"
	"time"

	"github.com/omnibus-kafka/omnibus/serde"
)

// schemaRetryPause is the pause after a lookup that has failed.
const schemaRetryPause = time.Second

// schemaWatcher asks Relay.Schemas about a topic. It also does so while the topic has no rows, so that the next one gets no version that
// was deleted long ago.
type schemaWatcher struct {
	queue   *queue
	schemas serde.Schemas
	topic   string

	wanted chan struct{}                // has room for one request: see askSoon
	result atomic.Pointer[schemaLookup] // nil once the encoder has applied it
}

// schemaLookup is what a watcher has learned of a topic so far.
type schemaLookup struct {
	outcome     lookupOutcome
	choice      schemaChoice                 // valid with schemasChosen
	serializers map[schemaChoice]serializers // also for the pins
	checked     uint64                       // see topicSchemas
	err         error                        // of the last attempt
}

// lookupOutcome is the last answer about the schemas for new rows. An outage does not change it.
type lookupOutcome int

const (
	schemasUnknown lookupOutcome = iota
	schemasChosen
	schemasMissing
)

// run looks the schemas up at intervals, and when a row waits for them.
func (w *schemaWatcher) run(ctx context.Context, interval time.Duration) {
	l := &schemaLookup{serializers: make(map[schemaChoice]serializers)}
	for {
		l = w.lookUp(ctx, *l)
		w.result.Store(l)
		if l.err != nil && sleep(ctx, schemaRetryPause) != nil {
			return
		}

		select {
		case <-w.wanted:
		case <-time.After(interval):
		case <-ctx.Done():
			return
		}
	}
}

// askSoon makes a lookup begin without waiting for the interval.
func (w *schemaWatcher) askSoon() {
	select {
	case w.wanted <- struct{}{}:
	default:
	}
}

// lookUp continues the last result with the serializers of the pins, and with a new choice.
func (w *schemaWatcher) lookUp(ctx context.Context, l schemaLookup) *schemaLookup {
	l.serializers = maps.Clone(l.serializers) // the encoder reads the old ones
	state, pins := w.queue.State(), w.queue.pinsOf(w.topic)

	// No row of the topic may need a pin any more, so its failure must not keep new rows from a choice.
	var pinErr error
	for _, pin := range pinsFrom(pins, state.Oldest) {
		pinErr = cmp.Or(pinErr, w.addSerializers(ctx, &l, pin.schemaChoice))
	}

	choice, err := w.choose(ctx, lastChoice(pins))
	if err == nil {
		err = w.addSerializers(ctx, &l, choice)
	}
	switch {
	case err == nil:
		l.outcome = schemasChosen
		l.choice = choice
		l.checked = state.Next
	case errors.Is(err, serde.ErrNoSchema):
		l.outcome = schemasMissing
	}

	l.err = cmp.Or(err, pinErr)
	return &l
}

func (w *schemaWatcher) choose(ctx context.Context, previous schemaChoice) (choice schemaChoice, err error) {
	key, value := w.metas(ctx)
	if choice.Key, err = w.schemas.Choose(key, previous.Key); err != nil {
		return choice, err
	}
	choice.Value, err = w.schemas.Choose(value, previous.Value)
	return choice, err
}

// addSerializers adds those of a choice to l, unless it has them.
func (w *schemaWatcher) addSerializers(ctx context.Context, l *schemaLookup, choice schemaChoice) (err error) {
	with, known := l.serializers[choice]
	if known {
		return nil
	}

	key, value := w.metas(ctx)
	if with.key, err = w.schemas.Serializer(key, choice.Key); err != nil {
		return err
	}
	if with.value, err = w.schemas.Serializer(value, choice.Value); err != nil {
		return err
	}
	l.serializers[choice] = with
	return nil
}

func (w *schemaWatcher) metas(ctx context.Context) (key, value serde.Meta) {
	return serde.Meta{Context: ctx, Topic: w.topic, IsKey: true}, serde.Meta{Context: ctx, Topic: w.topic}
}
