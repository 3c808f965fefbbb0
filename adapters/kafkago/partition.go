package omnikafkago

import (
	"errors"
	"log/slog"
	"runtime/debug"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/segmentio/kafka-go"

	"github.com/omnibus-kafka/omnibus"
)

// partitioner returns a partitioner that calls the Balancer, and counts messages for BatchSize.
func (w *Writer) partitioner() omnibus.PartitionerFunc {
	balancer, batchSize := w.Balancer, int64(w.limits().batchSize)
	if balancer == nil {
		balancer = new(kafka.RoundRobin)
	}
	var numbers atomic.Pointer[[]int] // 0, 1, 2, …
	return func(r omnibus.Record, p omnibus.Partitions) (int32, error) {
		all := numbers.Load()
		if all == nil || len(*all) < p.Count() {
			all = new(make([]int, p.Count()))
			for i := range *all {
				(*all)[i] = i
			}
			numbers.Store(all)
		}
		m, ours := r.Opaque.(*message)
		if !ours {
			return 0, errors.New("omnikafkago: Writer.Producer is for metrics and health checks: send with WriteMessages")
		}
		n := balancer.Balance(m.one[0], slices.Clip((*all)[:p.Count()])...)
		if n < 0 || n >= p.Count() {
			return 0, kafka.UnknownTopicOrPartition
		}
		if w.Async || w.Completion != nil {
			m.to = w.partitions.get(r.Topic, int32(n))
		}
		if w.Completion != nil {
			m.one = m.to.room.keep(&m.one[0])
		}
		m.fills = w.Async && m.to.chosen.Add(1)%batchSize == 0
		return int32(n), nil
	}
}

// partitions has the state of the partitions in use.
type partitions struct {
	last atomic.Pointer[topic] // spares a writer of one topic the lock and the lookup
	mu   struct {
		sync.Mutex
		topics map[string]*topic
	}
}

// topic is immutable. It is replaced when a higher partition is used.
type topic struct {
	name       string
	partitions []*partition
}

type partition struct {
	chosen   atomic.Int64 // messages that the Balancer has sent here
	resolved atomic.Int64 // messages that have an outcome, and whose callbacks have not run yet
	room     room

	// The callbacks of a partition run one after the other. They collect messages here for one call of Completion.
	run     run
	origins []*message
	err     error
}

func (ps *partitions) get(name string, number int32) *partition {
	if t := ps.last.Load(); t != nil && t.name == name && int(number) < len(t.partitions) {
		return t.partitions[number]
	}
	ps.mu.Lock()
	defer ps.mu.Unlock()
	t := ps.mu.topics[name]
	if t == nil || int(number) >= len(t.partitions) {
		grown := &topic{name: name}
		if t != nil {
			grown.partitions = t.partitions // appending leaves the old topic's part as it is
		}
		for len(grown.partitions) <= int(number) {
			grown.partitions = append(grown.partitions, new(partition))
		}
		if ps.mu.topics == nil {
			ps.mu.topics = make(map[string]*topic)
		}
		t, ps.mu.topics[name] = grown, grown
	}
	ps.last.Store(t)
	return t.partitions[number]
}

// completed is the callback of a message. It leaves the call of Completion to the next message's callback if that
// message has its outcome already.
func (w *Writer) completed(ack omnibus.Ack, err error) {
	failed, _ := errors.AsType[*omnibus.RecordError](err)
	if failed != nil {
		ack = omnibus.Ack{Topic: failed.Topic, Partition: failed.Partition, Offset: -1, Opaque: failed.Opaque}
	}
	own := ack.Opaque.(*message)
	p, m := own.to, &own.one[0]
	if len(p.origins) > 0 && !errors.Is(err, errors.Unwrap(p.err)) {
		w.complete(p)
	}
	m.Topic, m.Partition = ack.Topic, int(ack.Partition)
	if ack.Offset >= 0 {
		m.Offset = ack.Offset
	}
	if m.Time.IsZero() {
		m.Time = ack.Timestamp
	}
	p.run.add(own.one)
	p.origins, p.err = append(p.origins, own), err
	if more := p.resolved.Add(-1); more <= 0 || len(p.origins) == w.used.batchSize {
		p.room.leave(m)
		w.complete(p)
	}
}

// complete calls Completion with the collected messages, and then lets their calls return.
func (w *Writer) complete(p *partition) {
	defer func() {
		if r := recover(); r != nil { // the writer may have no logger
			slog.Error("omnikafkago: Writer.Completion panicked", "panic", r, "stack", string(debug.Stack()))
		}
		for _, m := range p.origins {
			m.end(p.err)
		}
		clear(p.origins)
		p.run, p.origins = run{}, p.origins[:0] // Completion may keep the messages
	}()
	w.Completion(slices.Clip(p.run.messages), translated(p.err))
}
