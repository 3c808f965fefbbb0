package omnikafkago

import (
	"context"
	"errors"
	"hash/maphash"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/segmentio/kafka-go"
	"github.com/segmentio/kafka-go/protocol"
	"github.com/segmentio/kafka-go/protocol/metadata"
)

// recheckAfter is how long a writer uses a topic's partitions without asking the transport, which has them cached.
const recheckAfter = 10 * time.Millisecond

// topic is the state of a writer for one topic.
type topic struct {
	name     string
	layout   atomic.Pointer[layout] // nil before the transport has found the topic
	checked  atomic.Int64           // when the transport last had the topic, since Writer.opened
	leaders  atomic.Uint64          // a hash of the leaders' addresses, as the transport knows them
	followed atomic.Uint64          // leaders when the producer last got the metadata
	reached  atomic.Bool            // the producer has the topic's metadata, and the backlog is empty

	mu struct {
		sync.Mutex
		backlog
	}
}

// layout has the partitions of a topic. It is immutable.
type layout struct {
	numbers    []int        // 0, 1, 2, … for the Balancer
	partitions []*partition // at least as many as numbers
}

func (w *Writer) topic(name string) *topic {
	if t := w.last.Load(); t != nil && t.name == name {
		return t
	}
	t, ok := w.topics.Load(name)
	if !ok {
		t, _ = w.topics.LoadOrStore(name, &topic{name: name})
	}
	w.last.Store(t.(*topic))
	return t.(*topic)
}

// find gets the partitions of all topics from the transport, as kafka-go does, so that the errors and their times are
// the same. It reports whether the producer has reached all of these topics.
func (w *Writer) find(ctx context.Context, messages []kafka.Message) (reached bool, err error) {
	reached = true
	for i := range messages {
		if i > 0 && messages[i].Topic == messages[i-1].Topic {
			continue
		}
		t, now := w.topic(w.Topic+messages[i].Topic), time.Since(w.opened) // one of the names is empty
		if t.layout.Load() == nil || now-time.Duration(t.checked.Load()) >= recheckAfter {
			count, leaders, err := w.describeCreated(ctx, t.name)
			if err != nil {
				return false, err
			}
			t.resize(count)
			t.checked.Store(int64(now))
			if t.leaders.Store(leaders); leaders != t.followed.Load() {
				t.reached.Store(false)
			}
		}
		reached = reached && t.reached.Load()
	}
	return reached, nil
}

// describeCreated is describe, but waits briefly for a topic that its request creates. Brokers with KRaft report such a
// topic as unknown at first.
func (w *Writer) describeCreated(ctx context.Context, name string) (count int, leaders uint64, err error) {
	const firstPause, lastPause = 25 * time.Millisecond, 200 * time.Millisecond
	for pause := firstPause; ; pause *= 2 {
		count, leaders, err = w.describe(ctx, name)
		if err != kafka.UnknownTopicOrPartition || !w.AllowAutoTopicCreation || pause > lastPause {
			return count, leaders, err
		}
		select {
		case <-time.After(pause):
		case <-ctx.Done():
			return 0, 0, err
		}
	}
}

// describe returns the number of a topic's partitions, and a hash of their leaders' addresses.
func (w *Writer) describe(ctx context.Context, name string) (count int, leaders uint64, err error) {
	request := &metadata.Request{TopicNames: []string{name}, AllowAutoTopicCreation: w.AllowAutoTopicCreation}
	response, err := w.engine.transport.RoundTrip(ctx, w.Addr, request)
	if err != nil {
		return 0, 0, err
	}
	cluster := response.(*metadata.Response)
	for _, t := range cluster.Topics {
		switch {
		case t.Name != name:
		case t.ErrorCode != 0:
			return 0, 0, kafka.Error(t.ErrorCode)
		case len(t.Partitions) > 0:
			for _, b := range cluster.Brokers { // sums, because the order may differ
				leaders += maphash.Comparable(seed, b)
			}
			for _, p := range t.Partitions {
				leaders += maphash.Comparable(seed, [2]int32{p.PartitionIndex, p.LeaderID})
			}
			return len(t.Partitions), leaders, nil
		}
	}
	return 0, 0, kafka.UnknownTopicOrPartition
}

var seed = maphash.MakeSeed()

func (t *topic) resize(count int) {
	t.mu.Lock()
	defer t.mu.Unlock()
	var partitions []*partition
	if old := t.layout.Load(); old != nil {
		if len(old.numbers) == count {
			return
		}
		partitions = slices.Clip(old.partitions)
	}
	for len(partitions) < count {
		partitions = append(partitions, new(partition))
	}
	numbers := make([]int, count)
	for i := range numbers {
		numbers[i] = i
	}
	t.layout.Store(&layout{numbers, partitions})
}

// balance asks the Balancer for the partition of a message.
func (w *Writer) balance(t *topic, m *kafka.Message) (int32, error) {
	numbers := t.layout.Load().numbers
	n := w.balancer.Balance(*m, numbers...)
	if n < 0 || n >= len(numbers) {
		return 0, protocol.NewErrNoPartition(t.name, int32(n))
	}
	return int32(n), nil
}

// reach waits until the producer's metadata of the topic is as new as the transport's. It makes as many attempts as
// kafka-go makes for a batch.
func (w *Writer) reach(t *topic) error {
	l := &w.engine.limits
	connect := w.engine.connectTimeout()
	for attempt, timeout := 1, min(inRange(l.writeTimeout), 2*connect); ; attempt, timeout = attempt+1, connect {
		leaders := t.leaders.Load()
		err := w.engine.follow(t.name, leaders, timeout)
		if err == nil {
			t.followed.Store(leaders)
			return nil
		}
		if code, ok := errors.AsType[kafka.Error](translated(err)); attempt == l.attempts || ok && !code.Temporary() {
			return err
		}
		if _, _, missing := w.describe(context.Background(), t.name); missing != nil {
			return missing
		}
		time.Sleep(l.backoff(attempt))
	}
}
