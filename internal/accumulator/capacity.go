package accumulator

import (
	"context"

	"github.com/omnibus-kafka/omnibus/internal/bufferpool"
	"github.com/omnibus-kafka/omnibus/internal/callbacks"
	"github.com/omnibus-kafka/omnibus/internal/partitioner"
	"github.com/omnibus-kafka/omnibus/internal/recordbatch"
)

// Room fills a buffer of sampleBytesMin, or of sampleRecordsMin records if that is more, and extrapolates to larger ones.
const (
	sampleRecordsMin = 200
	sampleBytesMin   = 4 << 20
)

// RecordCapacity returns how many records like e a buffer of bufferBytes holds while the first of the brokers does not respond. brokers are
// those that lead a partition in use. The result is less than bufferBytes divided by the record's size, because part of the
// buffer is reserved for the other brokers, other topics and callbacks. RecordCapacity fills a real buffer, so that it is right whatever the rules
// are.
func RecordCapacity(bufferBytes int64, brokers []int32, settings *PartitionConfig, e *recordbatch.Entry) int64 {
	tried := min(bufferBytes, max(sampleBytesMin, sampleRecordsMin*int64(e.SizeMax())))
	pool := bufferpool.New(tried, bufferpool.Hooks{})
	defer pool.Close()
	callbacks := callbacks.New(callbacks.Config{})
	defer callbacks.Close()
	leader := &Leader{Account: pool.Account(bufferpool.NoLeader)}
	if len(brokers) > 0 {
		leader.Account = pool.Account(brokers[0])
	}
	pool.SetAccounts(append([]int32{bufferpool.Callbacks, bufferpool.Spare}, brokers...))
	view := &partitioner.TopicView{Partitions: 1, Available: []int32{0}}
	sticky := partitioner.NewSticky(partitioner.StickyOptions{Seed: 1}, view)
	topic := NewTopic("", settings, sticky, leader)
	a := New(pool, callbacks)
	a.UpdateTopic(topic, view, func([]*Partition) {})
	opts := &AppendOptions{Partition: topic.Partitions()[0]}
	for count := int64(0); ; count++ {
		if _, err := a.Append(context.Background(), topic, e, opts); err != nil {
			return int64(float64(count) * float64(bufferBytes) / float64(tried))
		}
	}
}
