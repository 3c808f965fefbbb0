package registry

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/omnibus-kafka/omnibus/internal/testutil"
	"github.com/omnibus-kafka/omnibus/registry"
	"github.com/omnibus-kafka/omnibus/serde"
)

func TestTheRegistryGoesAndComesUnderLoad(t *testing.T) {
	t.Logf("the slowest record took %v", writeThroughOutage(t))
}

// writeThroughOutage writes continuously, to old and to new topics, while the registry is killed, restarted, and given new
// versions. Each record must have the id of the schema that it was written with. It returns the duration of the slowest call.
func writeThroughOutage(t *testing.T) (slowest time.Duration) {
	s := newServer(t)
	s.start(t)
	defer s.stop()
	setup := s.client(t, registry.Config{})
	const topics = 50
	for i := range topics {
		if _, err := setup.Register(t.Context(), fmt.Sprintf("t%d-value", i), version(1)); err != nil {
			t.Fatal(err)
		}
	}

	type written struct {
		topic int
		bytes string
	}
	var mu sync.Mutex
	seen := make(map[written]bool)
	var open, old, records, refused atomic.Int64
	open.Store(topics / 2)
	client := s.client(t, registry.Config{Refresh: 100 * time.Millisecond, Timeout: 2 * time.Second})
	ctx, stop := context.WithCancel(t.Context())
	write := registry.JSON(client)
	var writers sync.WaitGroup
	defer writers.Wait()
	defer stop()
	for w := range 8 {
		writers.Go(func() {
			for i := w; ctx.Err() == nil; i++ {
				topic := i % int(open.Load())
				known := topic < int(old.Load())
				within, cancel := context.WithTimeout(ctx, 200*time.Millisecond)
				begin := time.Now()
				out, err := write(nil, serde.Meta{Context: within, Topic: fmt.Sprintf("t%d", topic)}, fmt.Appendf(nil, `{"topic":%d}`, topic))
				cancel()
				mu.Lock()
				slowest = max(slowest, time.Since(begin))
				mu.Unlock()
				switch {
				case err == nil:
					records.Add(1)
					mu.Lock()
					seen[written{topic, string(out)}] = true
					mu.Unlock()
				case ctx.Err() != nil:
				case errors.Is(err, registry.ErrUnreachable):
					refused.Add(1)
					if known {
						t.Errorf("topic %d was known before: %v", topic, err)
					}
				default:
					t.Errorf("topic %d: %v", topic, err)
				}
				select {
				case <-time.After(time.Millisecond):
				case <-ctx.Done():
				}
			}
		})
	}
	distinct := func() int {
		mu.Lock()
		defer mu.Unlock()
		return len(seen)
	}
	testutil.Eventually(t, "records of all old topics", func() bool { return distinct() == topics/2 })
	old.Store(topics / 2)
	s.kill()
	open.Store(topics) // new topics, whose schemas cannot be looked up now
	testutil.Eventually(t, "refusals", func() bool { return refused.Load() > 20 })
	before := records.Load()
	testutil.Eventually(t, "records without a registry", func() bool { return records.Load() > before+200 })
	s.start(t)
	if _, err := s.client(t, registry.Config{}).Register(t.Context(), "t0-value", version(2)); err != nil {
		t.Fatal(err)
	}
	testutil.Eventually(t, "records of each topic, and of the new schema", func() bool { return distinct() > topics })
	stop()
	writers.Wait()

	reader := s.client(t, registry.Config{})
	topicsSeen, versions := make(map[int]bool), make(map[int]bool)
	for w := range seen {
		text, err := reader.Decode(serde.Meta{Context: t.Context()}, []byte(w.bytes))
		if err != nil || string(text) != fmt.Sprintf(`{"topic":%d}`, w.topic) && string(text) != fmt.Sprintf(`{"topic":%d,"more":7}`, w.topic) {
			t.Errorf("topic %d: %s, %v", w.topic, text, err)
		}
		topicsSeen[w.topic] = true
		versions[int(binary.BigEndian.Uint32([]byte(w.bytes)[1:]))] = true
	}
	if len(topicsSeen) != topics || len(versions) != 2 {
		t.Errorf("records of %d topics with %d schemas, want %d and 2", len(topicsSeen), len(versions), topics)
	}
	t.Logf("%d records, %d refused while the registry was away", records.Load(), refused.Load())
	return slowest
}

// version returns version n of a schema. Version 2 has an additional field.
func version(n int) *registry.Schema {
	more := ""
	if n == 2 {
		more = `,{"name":"more","type":"int","default":7}`
	}
	return &registry.Schema{Text: `{"type":"record","name":"Event","fields":[{"name":"topic","type":"int"}` + more + `]}`}
}
