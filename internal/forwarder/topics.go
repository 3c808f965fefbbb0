package forwarder

import (
	"cmp"
	"context"
	"sync/atomic"
	"time"

	"github.com/omnibus-kafka/omnibus/internal/broker"
	"github.com/omnibus-kafka/omnibus/internal/checkpoint"
	"github.com/omnibus-kafka/omnibus/internal/journal"
	"github.com/omnibus-kafka/omnibus/internal/pipeline"
	"github.com/omnibus-kafka/omnibus/internal/ratelog"
)

// topicState is a topic that has records in the source.
type topicState struct {
	name       string
	checkpoint *checkpoint.Topic
	recovered  chan struct{} // closed when recoverTopic has finished
	ready      bool
	active     bool // whether it is in sourceReader.active
	cursor     *checkpoint.Cursor
	// settled is the latest result of cursor.MappingStartPosition before which all records are known to have an outcome. It is used
	// with Traits.HoldsKeys.
	settled uint64
	// hasPlaced is set once a record without a partition of its own was given one. Only such records move if the topic grows.
	hasPlaced bool
	// untoldCount is the number of partitions before a growth that was not reported yet, or 0.
	untoldCount int32

	all        partitionState // behind while the topic is not ready, and until it has caught up
	partitions map[int32]*partitionState
}

// partitionState is a partition of a topic.
type partitionState struct {
	// next is the position at which the partition continues if it is behind. waits is set if it did not accept a record
	// in this round.
	next  uint64
	waits bool
	// last is the position of the last record that was passed on, and open the number of records without an outcome.
	last atomic.Uint64
	open atomic.Int64
	// generation is that of the latest record, and checkpointGeneration that of the checkpoint when the session began: see journal.Generation.
	generation, checkpointGeneration uint64
	gap                              uint64 // the last gap that the cursor was notified of
	// savedFrom is the position before which an earlier session has seen the outcomes of the partition's records.
	savedFrom uint64
	// stopped is set while the partition's next record is in doubt.
	stopped bool
	// missingSince is when a record first needed this partition although the topic did not have it.
	missingSince time.Time
	acked        atomic.Uint64 // position of the last record that is known to be in the log
	// caughtUp is set when no record is left behind. If the topic is not ready then, its records were removed from the source.
	caughtUp atomic.Bool
}

// checkPartitionCounts looks for added partitions in the topics that just had records. The pipeline forgets idle topics, so a later check
// might not find them.
func (r *sourceReader) checkPartitionCounts() error {
	for _, t := range r.active {
		t.active = false
		if err := r.useAddedPartitions(t); err != nil {
			return err
		}
	}
	r.active = r.active[:0]
	return nil
}

// useAddedPartitions distributes the future records of a topic over all partitions that the pipeline knows, if it has grown.
func (r *sourceReader) useAddedPartitions(t *topicState) error {
	route := r.pipeline.CachedRoute(t.name)
	if !t.ready || route == nil {
		return nil
	}
	count := int32(len(route.Topic.CurrentPartitions()))
	if count <= t.cursor.PartitionCount() {
		return nil
	}

	if err := r.usePartitions(t, t.cursor, r.Source.State().Next, count); err != nil {
		return err
	}
	r.reportGrowth(t)
	return nil
}

// usePartitions distributes the records from a position on over count partitions. Earlier records keep their partitions, because they
// may have been sent.
func (s *session) usePartitions(t *topicState, cursor *checkpoint.Cursor, from uint64, count int32) error {
	t.untoldCount = cmp.Or(t.untoldCount, cursor.PartitionCount())
	cursor.UsePartitions(from, count)
	return s.checkpointer.Sync()
}

// reportGrowth warns that a topic has grown, as soon as that matters to a record.
func (s *session) reportGrowth(t *topicState) {
	if t.untoldCount == 0 || !t.hasPlaced {
		return
	}
	s.Logger.WarnContext(ratelog.Unlimited(), "partitions were added to the topic: keys move to other partitions, and lose their order across this change",
		"topic", t.name, "partitions", t.cursor.PartitionCount(), "before", t.untoldCount)
	t.untoldCount = 0
}

// topic returns the topic of the record at a position. For a new topic, recoverTopic runs in the background.
func (r *sourceReader) topic(ctx context.Context, name string, position uint64) *topicState {
	t := r.topics[name]
	if t == nil {
		t = &topicState{
			name:       name,
			checkpoint: r.checkpointer.Topic(name),
			recovered:  make(chan struct{}),
			partitions: make(map[int32]*partitionState),
		}
		r.topics[name] = t
		r.recovering.Go(func() { r.recoverTopic(ctx, name, t, position) })
	}

	if !t.active {
		t.active = true
		r.active = append(r.active, t)
	}

	if !t.ready {
		select {
		case <-t.recovered:
			t.ready = true
		default:
		}
	}
	return t
}

// recoverTopic determines which records of a topic were already sent, and retries until it succeeds. Its records before first are finished.
func (r *sourceReader) recoverTopic(ctx context.Context, name string, t *topicState, first uint64) {
	hasWaitReason := false
	for failures := 1; ; failures++ {
		cursor, err := r.recoverCursor(ctx, name, t, first)
		if err == nil {
			cursor.Vanished = r.Source.CountLost
			t.cursor = cursor
			r.clearWaitReason(name)
			close(t.recovered)
			return
		}
		if ctx.Err() != nil {
			return
		}

		if !t.all.caughtUp.Load() {
			hasWaitReason = true
			r.recordWaitReason(name, err, true)
		} else if hasWaitReason {
			hasWaitReason = false
			r.clearWaitReason(name)
		}

		if !sleep(ctx, restartPause(failures)) {
			return
		}
	}
}

// recoverCursor is one attempt of recoverTopic.
func (r *sourceReader) recoverCursor(ctx context.Context, name string, t *topicState, first uint64) (*checkpoint.Cursor, error) {
	resend := func(doubt *checkpoint.InDoubtError) bool { return r.prepareResend(ctx, doubt, first) }
	cursor, err := t.checkpoint.RecoverOrResend(ctx, resend)
	r.recordSupport(name, err)
	if err != nil {
		return nil, err
	}

	if count := cursor.RecoveredPartitionCount(); count > cursor.PartitionCount() {
		if err := r.usePartitions(t, cursor, r.newFrom, count); err != nil {
			return nil, err
		}
	}
	return cursor, nil
}

// prepareResend handles a doubt that the recovery of a topic has found, and reports whether its records are to be sent again. Those
// before first are finished, so they keep their partitions.
func (r *sourceReader) prepareResend(ctx context.Context, doubt *checkpoint.InDoubtError, first uint64) (resend bool) {
	if ctx.Err() != nil {
		return false
	}

	r.reportLossesInDoubt(doubt)
	doubt.RemapFrom = max(doubt.RemapFrom, first)
	return r.allowResend(doubt)
}

// waitsForNewPartition reports whether a record has to wait for its partition, which may have been added recently.
func (r *sourceReader) waitsForNewPartition(p *partitionState, route *pipeline.Route, topic string, number int32) bool {
	if route == nil || int(number) < len(route.Topic.CurrentPartitions()) {
		return false
	}

	if p.missingSince.IsZero() {
		p.missingSince = time.Now()
	}
	r.pipeline.Metadata.Refresh(topic)
	return time.Since(p.missingSince) < pipeline.GrowthWait
}

func (r *sourceReader) partition(t *topicState, topic string, number int32) *partitionState {
	if p := t.partitions[number]; p != nil {
		return p
	}

	from := t.cursor.PartitionStartPosition(number)
	generation := journal.Generation(from)
	p := &partitionState{generation: generation, checkpointGeneration: generation, savedFrom: from}
	t.partitions[number] = p

	r.progress.mu.Lock()
	defer r.progress.mu.Unlock()
	r.progress.mu.partitions[broker.TopicPartition{Topic: topic, Partition: number}] = p
	return p
}

// partitionOf returns the partition of a record. It is the same in every process.
func (s *session) partitionOf(t *topicState, record *journal.Record, position uint64) int32 {
	if record.Partition >= 0 {
		return record.Partition
	}

	if !t.hasPlaced {
		t.hasPlaced = true
		s.reportGrowth(t)
	}
	return t.cursor.Partition(record.Key, position)
}

// isPreviousMappingDrained reports whether all records from before the last change of the partition count or rule are finished.
// Until then this record waits: an earlier record with its key may be in another partition, and may be rejected there.
func (r *sourceReader) isPreviousMappingDrained(t *topicState, position uint64) bool {
	from := t.cursor.MappingStartPosition(position)
	if from <= t.settled {
		return true
	}

	if r.lagsBefore(&t.all, from) {
		return false
	}
	for _, p := range t.partitions {
		if p.open.Load() > 0 || r.lagsBefore(p, from) {
			return false
		}
	}

	t.settled = from
	return true
}

// lagsBefore reports whether a partition is behind, and continues before a position.
func (r *sourceReader) lagsBefore(p *partitionState, position uint64) bool {
	return r.lagging[p] && p.next < position
}
