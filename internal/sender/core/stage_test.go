package core

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/omnibus-kafka/omnibus/internal/accumulator"
	"github.com/omnibus-kafka/omnibus/internal/bufferpool"
	"github.com/omnibus-kafka/omnibus/internal/callbacks"
	"github.com/omnibus-kafka/omnibus/internal/partitioner"
	"github.com/omnibus-kafka/omnibus/internal/recordbatch"
)

// testRefusal is the error for a broker's refusal in the tests.
type testRefusal struct {
	code    int16
	message string
}

func (e *testRefusal) Error() string {
	if e.message == "" {
		return fmt.Sprintf("code %d", e.code)
	}
	return fmt.Sprintf("code %d (%s)", e.code, e.message)
}

var errTestLost = errors.New("connection lost")

// stage is a core with real partitions, batches and memory. It does not implement the effects; the type that embeds it does.
type stage struct {
	t          testing.TB
	core       *Core
	now        time.Duration
	pool       *bufferpool.Pool
	acc        *accumulator.Accumulator
	leaderless *accumulator.Leader
	topics     []*stageTopic
	fresh      func(b *recordbatch.Batch) // called for each batch before the core gets it
}

// stageTopic is a topic as seen by the accumulator and by the core.
type stageTopic struct {
	topic *Topic
	acc   *accumulator.Topic
}

// newStage returns a stage. The caller must set core.
func newStage(t testing.TB, poolBytes int64) *stage {
	return stageOver(t, bufferpool.New(poolBytes, bufferpool.Hooks{Poison: true}))
}

// stageOver returns a stage that uses the pool.
func stageOver(t testing.TB, pool *bufferpool.Pool) *stage {
	return &stage{
		t: t, pool: pool, acc: accumulator.New(pool, callbacks.New(callbacks.Config{})),
		leaderless: &accumulator.Leader{Account: pool.Account(bufferpool.NoLeader)},
		fresh:      func(*recordbatch.Batch) {},
	}
}

// refusal is the Config.BrokerError of the tests.
func refusal(_ string, code int16, message string) error {
	if code == 0 {
		return nil
	}
	return &testRefusal{code, message}
}

// addTopic makes a topic with the given number of partitions and adds it to the core.
func (s *stage) addTopic(name string, partitions int, config TopicConfig, boarding *accumulator.PartitionConfig) *stageTopic {
	sticky := partitioner.NewSticky(partitioner.StickyOptions{Seed: 1}, new(partitioner.TopicView))
	t := &stageTopic{topic: &Topic{Name: name, Config: config}, acc: accumulator.NewTopic(name, boarding, sticky, s.leaderless)}
	s.acc.UpdateTopic(t.acc, &partitioner.TopicView{Partitions: int32(partitions)}, func(added []*accumulator.Partition) {
		s.core.AddPartitions(t.topic, added)
	})
	s.topics = append(s.topics, t)
	return t
}

// broker returns a Broker for the core.
func (s *stage) broker(id int32, address string) Broker {
	return Broker{ID: id, Address: address, Account: s.pool.Account(id)}
}

// appendRecord appends a record without waiting for room. The core does not know of it before news.
func (s *stage) appendRecord(part *accumulator.Partition, value []byte, waiter bool) (accumulator.AppendResult, error) {
	entry := &recordbatch.Entry{Record: recordbatch.Record{Value: value}, Timestamp: s.now.Milliseconds()}
	return s.acc.Append(context.Background(), part.Topic, entry, &accumulator.AppendOptions{Partition: part, Result: true, Waiter: waiter})
}

// news passes the partitions' news to the core, as the loop does.
func (s *stage) news() {
	var fresh []*recordbatch.Batch
	for _, part := range s.acc.Inbox.Take(nil) {
		var waiter bool
		waiter, fresh = part.TakeEvents(fresh[:0])
		for _, b := range fresh {
			b.Created, b.AgedBefore, b.MayExpireProducerID = s.now, 0, false // by the test's clock, not by the accumulator's
			s.fresh(b)
		}
		s.core.OnAppend(s.now, s.core.Partition(part), waiter, fresh)
	}
	s.core.SendAppended(s.now)
}

// next returns when the core wants to be called, but never a time in the past.
func (s *stage) next() (time.Duration, bool) {
	next := s.core.NextTick()
	return max(next, s.now), next != 0
}

func (s *stage) Release(b *Batch) { s.acc.ReleaseBatch(b.Batch) }

// tell does what a producer does with the outcome of a batch without callbacks. The batch must not be used afterwards.
func (s *stage) tell(b *Batch, o recordbatch.Outcome) {
	b.Resolve(0, b.Count(), o)
	s.acc.ReleaseBatch(b.Batch)
}

// leak returns an error if the core still has anything when everything should be done.
func (s *stage) leak() error {
	var found []error
	complain := func(format string, args ...any) { found = append(found, fmt.Errorf(format, args...)) }
	if b := s.core.open.oldest; b != nil {
		complain("a batch of %d records has no outcome, in state %d of lane %s", b.Count(), b.State, laneName(b.partition))
	}
	for _, t := range s.core.topics {
		for _, p := range t.partitions {
			if len(p.batches) != 0 || p.InFlight != 0 || p.slot.queue != nil {
				complain("lane %s: %d batches, %d in flight, place %+v", laneName(p), len(p.batches), p.InFlight, p.slot)
			}
		}
	}
	for _, n := range s.core.Nodes {
		if n.inFlightRequests != 0 || len(n.encodingRequests) != 0 || n.inFlightBatches != 0 || n.ready.waiting != 0 || n.fullPartitions != 0 {
			complain("node %d: %d unanswered, %d departing, %d batches underway, %d ready, %d grown", n.ID, n.inFlightRequests, len(n.encodingRequests), n.inFlightBatches, n.ready.waiting, n.fullPartitions)
		}
	}
	if s.core.encoding != 0 {
		complain("%d batches still count as being encoded", s.core.encoding)
	}
	if used := s.pool.Stats().Used; used != 0 {
		complain("%d bytes of the pool are still in use", used)
	}
	return errors.Join(found...)
}

func laneName(p *Partition) string { return fmt.Sprintf("%s/%d", p.Topic.Name, p.Part.Number) }
