package coresim

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/omnibus-kafka/omnibus/internal/accumulator"
	"github.com/omnibus-kafka/omnibus/internal/bufferpool"
	"github.com/omnibus-kafka/omnibus/internal/callbacks"
	"github.com/omnibus-kafka/omnibus/internal/partitioner"
	"github.com/omnibus-kafka/omnibus/internal/recordbatch"
	"github.com/omnibus-kafka/omnibus/internal/sender/core"
	"github.com/omnibus-kafka/omnibus/internal/sim/check"
	"github.com/omnibus-kafka/omnibus/internal/sim/harness"
	"github.com/omnibus-kafka/omnibus/internal/sim/model"
	"github.com/omnibus-kafka/omnibus/internal/sim/simgen"
)

// client is the part of the producer in front of the core.
type client struct {
	rng        simgen.Rand
	pool       *bufferpool.Pool
	acc        *accumulator.Accumulator
	leaderless *accumulator.Leader
	topics     []*topic
	fresh      []*recordbatch.Batch
	appendErr  error // of the last record
}

func newClient(d simgen.Rand, bufferBytes int64) client {
	pool := bufferpool.New(bufferBytes, bufferpool.Hooks{Poison: true})
	pool.SetAccounts([]int32{bufferpool.Spare}) // as a pipeline begins
	return client{
		rng: d, pool: pool, acc: accumulator.New(pool, callbacks.New(callbacks.Config{QueuePendingMax: 1})),
		leaderless: &accumulator.Leader{Account: pool.Account(bufferpool.NoLeader)},
	}
}

// topic is a topic of the producer, with the outcomes of its records.
type topic struct {
	*harness.Topic
	core     *core.Topic
	acc      *accumulator.Topic
	history  *check.History    // of the only writer
	outcomes []reportedOutcome // by sequence
}

// reportedOutcome is the outcome that the producer reported for a record.
type reportedOutcome struct {
	state     check.RecordState
	partition int32
	offset    int64
	// refusable is set for records that a broker refuses, or may refuse, because of their content.
	refusable bool
}

func (s *schedule) addTopic(t *simgen.TopicConfig) {
	boarding := &accumulator.PartitionConfig{
		BatchBytes: t.BatchBytes, BatchBytesMax: max(t.BatchBytes, s.setup.Client.RequestBytesMax-200), OneRecord: t.OneRecord,
		Compresses: t.Codec != recordbatch.Uncompressed,
	}
	sticky := partitioner.NewSticky(partitioner.StickyOptions{Seed: 1}, new(partitioner.TopicView))
	added := &topic{
		Topic: s.AddTopic(t, 1), acc: accumulator.NewTopic(t.Name, boarding, sticky, s.client.leaderless),
		core: &core.Topic{Name: t.Name, Config: core.TopicConfig{
			Acks: t.Acks, Idempotent: t.Idempotent, Codec: t.Codec, Linger: t.Linger, DeliveryTimeout: s.setup.Client.DeliveryTimeout,
		}},
	}
	added.history = added.Histories[0]
	added.history.RequireOrderedOutcomes()
	s.client.topics = append(s.client.topics, added)
	s.growTopic(added, t.Partitions)
}

// growTopic grows the producer's topic to the given number of partitions.
func (s *schedule) growTopic(t *topic, partitions int) {
	view := &partitioner.TopicView{Partitions: int32(partitions)}
	s.client.acc.UpdateTopic(t.acc, view, func(added []*accumulator.Partition) { s.core.AddPartitions(t.core, added) })
}

// topicOf returns the topic of a partition.
func (s *schedule) topicOf(l *core.Partition) *topic {
	for _, t := range s.client.topics {
		if t.core == l.Topic {
			return t
		}
	}
	return nil
}

// scheduleWorkload schedules the records of the run.
func (s *schedule) scheduleWorkload() {
	l, d := &s.setup.Load, simgen.NewRand(s.setup.Seed, simgen.ForLoad)
	for left := l.Records; left > 0; {
		at := d.DurationUpTo(simgen.FaultsEnd)
		for range min(left, 1+d.IntN(l.Burst)) {
			r := generateRecord(s.setup, d)
			s.After(at+d.DurationUpTo(20*time.Millisecond), func() { s.produce(&r) })
			left--
		}
	}
	for range l.Flushes {
		s.After(d.DurationUpTo(simgen.FaultsEnd), s.flush)
	}
}

// record is a record that is yet to be produced.
type record struct {
	topic     int
	partition int32 // modulo the number of partitions
	payload   int
	keyless   bool
	early     bool // its timestamp is in the future
	waiter    bool
	newsLate  time.Duration
}

func generateRecord(s *simgen.Setup, d simgen.Rand) record {
	r := record{topic: d.IntN(len(s.Topics)), partition: d.Int32N(60), payload: d.IntN(simgen.Pick(d, 20, 200)), waiter: d.Percent(s.Load.WaitersOf100)}
	if d.Percent(s.Load.HotOf100) {
		r.topic, r.partition = 0, 0
	}
	r.keyless = d.Percent(s.Topics[r.topic].KeylessOf100)
	if of100 := s.Topics[r.topic].EarlyOf100; of100 > 0 {
		r.early = d.Percent(of100)
	}
	if d.Percent(20) {
		r.newsLate = d.DurationUpTo(5 * time.Millisecond)
	}
	return r
}

// ageMillis is the age of the records in aged topics. It is more than the time after which brokers forget a producer.
const ageMillis = 25 * 60 * 60 * 1000

// aheadMillis is how far in the future the timestamps of early records are. It is more than a topic allows.
const aheadMillis = 48 * 60 * 60 * 1000

// recordBytes is the most that a record takes besides its value.
const recordBytes = 20

// produce passes a record to the accumulator.
func (s *schedule) produce(r *record) {
	if s.doing.closed {
		return
	}
	t := s.client.topics[r.topic]
	partitions := t.acc.Partitions()
	p := partitions[int(r.partition)%len(partitions)]
	sequence := t.history.Add(p.Number)
	t.outcomes = append(t.outcomes, reportedOutcome{
		partition: p.Number, offset: -1,
		refusable: r.keyless || r.early && !t.LogAppendTime || recordbatch.BatchHeaderLen+recordBytes+check.StampBytes+r.payload > t.BytesMax,
	})
	key := []byte("k")
	if r.keyless {
		key = nil
	}
	value := make([]byte, check.StampBytes+r.payload)
	for i := check.StampBytes; i < len(value); i++ {
		value[i] = byte(int(sequence) + i/7)
	}
	t.history.WriteRecordID(value, key, sequence)
	stamp := s.Clock().UnixMilli()
	if t.Aged {
		stamp -= ageMillis
	}
	if r.early {
		stamp += aheadMillis
	}
	entry := &recordbatch.Entry{Record: recordbatch.Record{Key: key, Value: value}, Timestamp: stamp}
	how := &accumulator.AppendOptions{Partition: p, Callback: t, Tag: uint64(sequence), Waiter: r.waiter}
	_, err := s.client.acc.Append(context.Background(), t.acc, entry, how)
	s.client.appendErr = err
	clear(value) // the caller may reuse its buffer after Append
	s.Record(s.Now, "produce t%d/%d record %d, %d bytes", int64(t.Number), int64(p.Number), int64(sequence), int64(len(value)))
	if err != nil {
		s.handleAppendError(t, sequence, err)
		return
	}
	if r.newsLate > 0 {
		s.After(r.newsLate, s.deliverPartitionEvents)
	} else {
		s.deliverPartitionEvents()
	}
}

// handleAppendError handles a record that Append did not accept.
func (s *schedule) handleAppendError(t *topic, sequence uint32, err error) {
	t.history.RecordRejection(sequence)
	t.outcomes[sequence].state = check.Refused
	switch {
	case errors.Is(err, accumulator.ErrFull):
		s.deliverPartitionEvents()
		s.core.OnMemoryPressure(s.Now)
	case !errors.Is(err, core.ErrHalted):
		s.ReportViolation("a record was refused: %v", err)
	}
}

// deliverPartitionEvents passes the events of the partitions to the core, as the send loop does.
func (s *schedule) deliverPartitionEvents() {
	for _, p := range s.client.acc.Inbox.Take(nil) {
		var waiter bool
		waiter, s.client.fresh = p.TakeEvents(s.client.fresh[:0])
		partition := s.core.Partition(p)
		for _, b := range s.client.fresh { // with this clock, not the accumulator's
			b.Created, b.AgedBefore, b.MayExpireProducerID = s.Now, 0, s.topicOf(partition).Aged
		}
		s.core.OnAppend(s.Now, partition, waiter, s.client.fresh)
	}
	s.core.SendAppended(s.Now)
}

// flush starts a flush. The verification checks that it ends.
func (s *schedule) flush() {
	if s.doing.stopped {
		return
	}
	done := make(chan struct{})
	s.doing.flushes = append(s.doing.flushes, done)
	s.deliverPartitionEvents()
	s.core.Flush(s.Now, done)
}

// onAcked is the Acked of harness.Hooks.
func (s *schedule) onAcked(at model.TopicPartition) bool {
	return slices.ContainsFunc(s.client.topics[s.TopicByName(at.Topic).Number].outcomes, func(r reportedOutcome) bool {
		return r.partition == at.Partition && r.state == check.Acked && r.offset >= 0
	})
}
