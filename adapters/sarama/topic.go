package omnisarama

import (
	"context"
	"errors"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"github.com/IBM/sarama"
)

// As in sarama, after lookupsMax failed lookups of a topic its messages fail at once for lookupPause.
const (
	lookupsMax  = 3
	lookupPause = 10 * time.Second
	// outagePause replaces lookupPause for a topic whose partitions are known, where sarama pauses only single partitions.
	outagePause = time.Second
)

// topic is the state of a sender for one topic.
type topic struct {
	name     string
	ready    atomic.Bool             // the client and the producer have its metadata, so a message need not wait
	outdated atomic.Bool             // the client's metadata must be refreshed first
	updated  atomic.Bool             // the producer has reported its metadata before
	listed   atomic.Pointer[[]int32] // its partitions, as the client last had them

	choosing    sync.Mutex // because sarama calls a partitioner from one goroutine
	partitioner sarama.Partitioner

	lookup   chan struct{} // full during a lookup; guards the next three fields
	failures int           // of lookups, in a row
	failedAt time.Time
	cause    error

	// behind has the messages of an async producer that wait for the topic's metadata. waiting is their number.
	behind  chan *sarama.ProducerMessage
	waiting atomic.Int64
}

func (s *sender) topic(name string) *topic {
	if t, ok := s.topics.Load(name); ok {
		return t.(*topic)
	}
	t, _ := s.topics.LoadOrStore(name, &topic{name: name, partitioner: s.config.Producer.Partitioner(name), lookup: make(chan struct{}, 1)})
	return t.(*topic)
}

// invalidate makes the next message refresh the client's metadata.
func (t *topic) invalidate() {
	t.outdated.Store(true)
	t.ready.Store(false)
}

// metadataUpdated is called when the producer has seen new leaders or partitions, which the client should see too. As
// with sarama, no message waits for that.
func (s *sender) metadataUpdated(names []string) {
	var changed []string
	for _, name := range names {
		if t, ok := s.topics.Load(name); ok && t.(*topic).updated.Swap(true) {
			changed = append(changed, name)
		}
	}
	if changed != nil {
		go s.client.RefreshMetadata(changed...) // after an error, the client's own refresh follows
	}
}

// await returns when the topic is ready, or when a lookup has failed.
func (s *sender) await(ctx context.Context, t *topic) error {
	if t.ready.Load() {
		return nil
	}
	select {
	case t.lookup <- struct{}{}:
	case <-ctx.Done():
		return context.Cause(ctx)
	}
	done := make(chan error, 1)
	go func() { // sarama's client takes no context
		err := s.lookUpOrPause(t)
		<-t.lookup
		done <- err
	}()
	select {
	case err := <-done:
		return err
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

// lookUpOrPause looks the topic up, unless that has failed too often.
func (s *sender) lookUpOrPause(t *topic) error {
	pause := lookupPause
	if t.listed.Load() != nil && errors.Is(t.cause, sarama.ErrOutOfBrokers) {
		pause = outagePause
	}
	switch recent := time.Since(t.failedAt) < pause; {
	case t.ready.Load():
		return nil
	case recent && t.failures >= lookupsMax:
		return t.cause
	case !recent && t.failures < lookupsMax:
		t.failures = 0
	}
	if t.cause = bare(s.lookUp(t)); t.cause != nil {
		t.failures, t.failedAt = t.failures+1, time.Now()
		t.invalidate()
		return t.cause
	}
	t.failures = 0
	t.ready.Store(!t.outdated.Load())
	return nil
}

// lookUp gets the topic's metadata for the client and for the producer. The client decides when to give up, so that
// errors and their times are sarama's.
func (s *sender) lookUp(t *topic) error {
	if t.outdated.Swap(false) {
		if err := s.refresh(t.name); err != nil {
			return err
		}
	}
	partitions, err := s.client.Partitions(t.name)
	if err != nil {
		return err
	}
	t.listed.Store(&partitions)
	config := s.producer.Config()
	limit := config.ConnectTimeout + config.RetryBackoffMax
	for step, waited := max(metadataRetries(&s.config).sum, 100*time.Millisecond), time.Duration(0); ; step *= 2 {
		ctx, cancel := context.WithTimeout(context.Background(), step)
		_, err := s.producer.PartitionsFor(ctx, t.name)
		pending := err != nil && ctx.Err() != nil
		cancel()
		if waited += step; !pending || waited > limit {
			return translated(err)
		}
		if err := s.refresh(t.name); err != nil {
			return err
		}
	}
}

// refresh refreshes the client's metadata. A partition without a leader is not an error of the topic.
func (s *sender) refresh(name string) error {
	err := s.client.RefreshMetadata(name)
	if s.config.Metadata.Retry.Max == 0 && errors.Is(err, sarama.ErrOutOfBrokers) && !errors.Is(err, os.ErrDeadlineExceeded) {
		err = s.client.RefreshMetadata(name) // the client's connections carry no messages, so it may only now have found them closed
	}
	if errors.Is(err, sarama.ErrLeaderNotAvailable) {
		return nil
	}
	return err
}

// choose sets the partition of a message as sarama does: with the application's partitioner, from the partitions that
// the client knows.
func (s *sender) choose(t *topic, m *sarama.ProducerMessage) error {
	list := s.client.WritablePartitions
	if t.needsAll(m) {
		list = s.client.Partitions
	}
	partitions, err := list(t.name)
	if err == nil && len(partitions) == 0 {
		err = sarama.ErrLeaderNotAvailable
	}
	if err != nil {
		t.invalidate()
		return bare(err)
	}
	return t.place(m, partitions)
}

// place sets the partition of a message to the one that the partitioner chooses.
func (t *topic) place(m *sarama.ProducerMessage, partitions []int32) error {
	t.choosing.Lock()
	defer t.choosing.Unlock()
	n, err := t.partitioner.Partition(m, int32(len(partitions)))
	switch {
	case err != nil:
		return err
	case n < 0 || int(n) >= len(partitions):
		return sarama.ErrInvalidPartition
	}
	m.Partition = partitions[n]
	return nil
}

// needsAll reports whether the partitioner chooses among all partitions, and not only among those with a leader.
func (t *topic) needsAll(m *sarama.ProducerMessage) bool {
	t.choosing.Lock()
	defer t.choosing.Unlock()
	if d, ok := t.partitioner.(sarama.DynamicConsistencyPartitioner); ok {
		return d.MessageRequiresConsistency(m)
	}
	return t.partitioner.RequiresConsistency()
}
