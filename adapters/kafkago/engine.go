package omnikafkago

import (
	"context"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/segmentio/kafka-go"

	"github.com/omnibus-kafka/omnibus"
)

// engine is a producer that one writer uses at a time. In kafka-go the connections belong to the transport, and many
// programs make a writer for each call. So a closed writer leaves its engine to the next one with the same settings.
type engine struct {
	settings
	producer *omnibus.Producer
	loggers  atomic.Pointer[loggers] // those of the writer
	followed sync.Map                // by topic, the hash of the leaders for which the producer last got the metadata
	expiry   *time.Timer             // while the engine is idle
}

// idle has the engines that no writer uses, each for the transport's IdleTimeout.
var idle struct {
	sync.Mutex
	engines []*engine
}

// acquire returns an idle engine with the settings, or a new one.
func acquire(s settings, l *loggers) (*engine, error) {
	if e := takeIdle(func(e *engine) bool { return e.settings == s }); e != nil {
		e.expiry.Stop()
		e.loggers.Store(l)
		return e, nil
	}
	e, config := &engine{settings: s}, s.config()
	e.loggers.Store(l)
	config.Logger = slog.New(&printer{loggers: &e.loggers})
	var err error
	e.producer, err = omnibus.Open(context.Background(), config)
	return e, err
}

// takeIdle removes the matching engine that was used last from idle, or returns nil.
func takeIdle(matches func(*engine) bool) *engine {
	idle.Lock()
	defer idle.Unlock()
	for i, e := range slices.Backward(idle.engines) {
		if matches(e) {
			idle.engines = slices.Delete(idle.engines, i, i+1)
			return e
		}
	}
	return nil
}

// follow makes the producer get the metadata of a topic, unless it has done so for these leaders. So it needs no requests
// of its own at the transport's MetadataTTL. The brokers must show a sign of life within the timeout.
func (e *engine) follow(topic string, leaders uint64, timeout time.Duration) error {
	followed, known := e.followed.Load(topic)
	if followed == leaders {
		return nil
	}
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	err := e.producer.Ping(ctx) // does not wait for brokers that refuse connections
	if err != nil {
		return err
	}
	ctx, cancel = context.WithTimeout(context.Background(), inRange(e.limits.writeTimeout))
	defer cancel()
	if known {
		err = e.producer.RefreshMetadata(ctx, topic)
	} else {
		_, err = e.producer.PartitionsFor(ctx, topic)
	}
	if err == nil {
		e.followed.Store(topic, leaders)
	}
	return err
}

// release makes an engine idle. All its messages have their outcome.
func (e *engine) release() {
	e.loggers.Store(new(loggers))
	idle.Lock()
	defer idle.Unlock()
	idle.engines = append(idle.engines, e)
	e.expiry = time.AfterFunc(idleTimeout(e.transport), func() {
		if takeIdle(func(other *engine) bool { return other == e }) != nil {
			e.producer.Close()
		}
	})
}

func idleTimeout(t *kafka.Transport) time.Duration {
	return inRange(positive(t.IdleTimeout, 30*time.Second))
}
