package accumulator

import (
	"slices"
	"sync/atomic"

	"github.com/omnibus-kafka/omnibus/internal/bufferpool"
	"github.com/omnibus-kafka/omnibus/internal/partitioner"
)

// Topic is the producer's view of a topic: its partitions, and the partition that gets records without a key.
type Topic struct {
	Name     string
	Settings *PartitionConfig
	// Sticky chooses the partition of records without a key.
	Sticky *partitioner.Sticky
	// leaderless is the Leader of partitions that have no leader. It never changes.
	leaderless *Leader

	memory   bufferpool.Topic
	snapshot atomic.Pointer[topicSnapshot]
	// limitBytes is the size of the largest batch that the topic is not known to reject.
	limitBytes atomic.Int64
	fallbacks  atomic.Uint32 // number of detours so far
}

// SetBatchLimit records that the topic rejects batches larger than the given number of bytes.
func (t *Topic) SetBatchLimit(bytes int) {
	for {
		limit := t.limitBytes.Load()
		if limit <= int64(bytes) {
			return
		}
		if t.limitBytes.CompareAndSwap(limit, int64(bytes)) {
			break
		}
	}
	for _, p := range t.Partitions() {
		p.updateFastPathLimit()
	}
}

// BatchLimit returns the size in bytes of the largest batch that the topic is not known to reject.
func (t *Topic) BatchLimit() int { return int(t.limitBytes.Load()) }

// topicSnapshot is the state of a topic in the latest metadata. It is immutable.
type topicSnapshot struct {
	view *partitioner.TopicView
	// partitions are all partitions by number. current leaves out those that only an earlier, larger topic of the same name had.
	partitions, current []*Partition
	divisor             partitioner.FastModulo // divides hashes by the number of current partitions
}

// Partitions returns the topic's partitions by number, including those that the topic no longer has.
func (t *Topic) Partitions() []*Partition { return t.snapshot.Load().partitions }

// CurrentPartitions returns the partitions that the topic has now.
func (t *Topic) CurrentPartitions() []*Partition { return t.snapshot.Load().current }

// PartitionForHash returns the partition whose number is the hash modulo the number of partitions.
func (t *Topic) PartitionForHash(hash uint32) *Partition {
	now := t.snapshot.Load()
	return now.current[now.divisor.Remainder(hash)]
}

// View returns the view of the topic that partitions are chosen from.
func (t *Topic) View() *partitioner.TopicView { return t.snapshot.Load().view }

// AvailablePartitions returns the numbers of the partitions that have a leader.
func (t *Topic) AvailablePartitions() []int32 { return t.View().Available }

// NewTopic returns a topic without partitions. leaderless is the Leader of partitions that have none.
func NewTopic(name string, settings *PartitionConfig, sticky *partitioner.Sticky, leaderless *Leader) *Topic {
	t := &Topic{Name: name, Settings: settings, Sticky: sticky, leaderless: leaderless}
	t.snapshot.Store(&topicSnapshot{view: new(partitioner.TopicView)})
	t.limitBytes.Store(int64(settings.BatchBytesMax))
	return t
}

// UpdateTopic gives the topic as many partitions as the view has and makes records without a key follow the view. It calls announce
// with the new partitions before a record can be appended to them. UpdateTopic never removes a partition: if a topic was deleted and
// created again with fewer partitions, the old ones stay, without a leader. Calls must not overlap.
func (a *Accumulator) UpdateTopic(t *Topic, view *partitioner.TopicView, announce func([]*Partition)) {
	count := int(view.Partitions)
	partitions := t.Partitions()
	if count > len(partitions) {
		known := len(partitions)
		partitions = slices.Clone(partitions)
		for n := known; n < count; n++ {
			partitions = append(partitions, a.newPartition(t, int32(n)))
		}
		announce(partitions[known:])
	}
	t.snapshot.Store(&topicSnapshot{
		view: view, partitions: partitions, current: partitions[:count], divisor: partitioner.NewFastModulo(count),
	})
	t.Sticky.Reset(view)
}
