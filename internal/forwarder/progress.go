package forwarder

import (
	"maps"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/omnibus-kafka/omnibus/internal/broker"
	"github.com/omnibus-kafka/omnibus/internal/checkpoint"
	"github.com/omnibus-kafka/omnibus/internal/pipeline"
)

// Progress is how much of the source a session has processed.
type Progress struct {
	// All records before next have been passed on, and all records before read have been read. lagging is the number of
	// records that were read and wait for room.
	next, read atomic.Uint64
	lagging    atomic.Int64
	// unpublished is the number of records that were passed on, and that read or lagging still count. publishing is held while these
	// three are changed or read together.
	unpublished atomic.Int64
	publishing  sync.Mutex
	// done is the position before which earlier sessions have finished all records. They are read again, but are not pending.
	done uint64

	mu struct {
		sync.Mutex
		partitions map[broker.TopicPartition]*partitionState
		topics     map[string]error // why the records of a topic are not passed on
	}
}

func newProgress(first uint64) *Progress {
	p := new(Progress)
	p.next.Store(first)
	p.read.Store(first)
	p.mu.partitions = make(map[broker.TopicPartition]*partitionState)
	p.mu.topics = make(map[string]error)
	return p
}

// partition returns a partition for which records were passed on, or nil.
func (p *Progress) partition(topic string, partition int32) *partitionState {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.mu.partitions[broker.TopicPartition{Topic: topic, Partition: partition}]
}

// pendingRecords returns the number of records that were passed on and have no outcome.
func (p *Progress) pendingRecords() (records int64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, partition := range p.mu.partitions {
		records += partition.open.Load()
	}
	return records
}

// blockedErr returns the reason why a partition does not acknowledge records, or why no topic can be found, or nil.
func (p *Progress) blockedErr(through *pipeline.Pipeline) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	for at, partition := range p.mu.partitions {
		if partition.open.Load() <= 0 {
			continue
		}
		if err := through.PartitionDelayReason(at.Topic, at.Partition); err != nil {
			return err
		}
	}

	if len(p.mu.partitions) == 0 {
		return through.UnreachableError()
	}
	return nil
}

// setTopicErr records why the records of a topic are not passed on, or nil if they are.
func (p *Progress) setTopicErr(topic string, err error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if err == nil {
		delete(p.mu.topics, topic)
	} else {
		p.mu.topics[topic] = err
	}
}

// firstTopicErr returns the reason of the first topic by name whose records are not passed on, or nil.
func (p *Progress) firstTopicErr() error {
	p.mu.Lock()
	defer p.mu.Unlock()
	if len(p.mu.topics) == 0 {
		return nil
	}

	topics := slices.Collect(maps.Keys(p.mu.topics))
	return p.mu.topics[slices.Min(topics)]
}

// topicBlockedErr is like blockedErr, for one topic.
func (p *Progress) topicBlockedErr(through *pipeline.Pipeline, topic string) error {
	p.mu.Lock()
	defer p.mu.Unlock()

	if err := p.mu.topics[topic]; err != nil {
		return err
	}

	for at, partition := range p.mu.partitions {
		if at.Topic != topic || partition.open.Load() <= 0 {
			continue
		}
		if err := through.PartitionDelayReason(topic, at.Partition); err != nil {
			return err
		}
	}
	return nil
}

// FirstNeededPosition returns the position before which no record will be sent again once the checkpoints are saved.
func (p *Progress) FirstNeededPosition(cp *checkpoint.Checkpoint) uint64 {
	p.mu.Lock()
	defer p.mu.Unlock()

	begin := p.next.Load()
	for at, partition := range p.mu.partitions {
		m := cp.Topics[at.Topic].ByPartition[at.Partition]
		if partition.isAheadOfCheckpoint(&m) {
			begin = min(begin, m.From)
		}
	}

	for _, topic := range cp.Topics {
		for _, m := range topic.ByPartition {
			for _, position := range m.Rejected { // they must be stored with the rejected records first
				begin = min(begin, position)
			}
		}
	}
	return begin
}

// AllFinished reports whether the checkpoints count all records as finished that were passed on, at the positions from first to last.
func (p *Progress) AllFinished(cp *checkpoint.Checkpoint, first, last uint64) bool {
	p.mu.Lock()
	defer p.mu.Unlock()

	inRange := func(position uint64) bool { return first <= position && position <= last }
	for at, partition := range p.mu.partitions {
		m := cp.Topics[at.Topic].ByPartition[at.Partition]
		overlaps := m.From <= last && partition.lastPosition() >= first
		if overlaps && partition.isAheadOfCheckpoint(&m) {
			return false
		}
		if slices.ContainsFunc(m.Rejected, inRange) {
			return false
		}
	}
	return true
}

// markAcked records that the log has the record at a position. Calls do not overlap: the reader makes its own before it sends the
// partition's first record, and the send loop makes all later ones.
func (p *partitionState) markAcked(position uint64) { p.acked.Store(max(p.acked.Load(), position)) }

// lastPosition returns the position of the last record that was passed on. Its acknowledgement may come before last is set.
func (p *partitionState) lastPosition() uint64 { return max(p.last.Load(), p.acked.Load()) }

// isAheadOfCheckpoint reports whether records were passed on that a checkpoint does not count as finished. A rejected record does not move the checkpoint, so
// the checkpoint stays before it if it is the partition's last one.
func (p *partitionState) isAheadOfCheckpoint(m *checkpoint.PartitionCheckpoint) bool {
	last := p.lastPosition()
	if last < m.From {
		return false
	}

	hasOpenOrAcked := p.open.Load() > 0 || p.acked.Load() >= m.From
	return hasOpenOrAcked || !slices.Contains(m.DeadLettered, last)
}
