package checkpoint

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/omnibus-kafka/omnibus/internal/idempotence"
)

// Cluster is a producer's access to the brokers. Methods with a context retry until it ends.
type Cluster interface {
	// ID returns the id of the brokers' cluster.
	ID(ctx context.Context) (string, error)
	// Topic returns the id of a topic and the number of its partitions.
	Topic(ctx context.Context, name string) (id TopicID, partitions int32, err error)
	// TopicIDs makes one request, which creates no topic. A topic that this client may not see is in neither result.
	TopicIDs(ctx context.Context, names []string) (ids map[string]TopicID, missing map[string]bool, err error)
	// CheckSupport returns an error if the topic's leaders do not support QueryLeaders.
	CheckSupport(ctx context.Context, topic string) error
	// Undescribed reports whether a leader has not answered DescribeProducers in a query so far.
	Undescribed() bool
	// EndOffsets returns the end offsets of those partitions whose leaders respond at once.
	EndOffsets(ctx context.Context, topic string, partitions []int32) map[int32]int64
	// QueryLeaders returns the leaders' evidence for each query. It fills in the topic and the leader epochs.
	QueryLeaders(ctx context.Context, topic string, id TopicID, questions []idempotence.StateQuery) ([]idempotence.LeaderState, error)
	// RestoreSequences sets the producer ids and sequences with which partitions continue.
	RestoreSequences(topic string, id TopicID, numbers map[int32]*idempotence.SequenceState)
	// RenewSequences gives the next records of a partition new sequences: see [idempotence.SequenceState.MarkEpochExhausted].
	RenewSequences(topic string, id TopicID, partition int32, own bool)
}

// A restart has two steps, which are the same for every source: RecoverOrResend for each topic, and then Decide for each record. The
// caller only says whether records in doubt are sent again, and how it waits for open records.

// RecoverOrResend is [Topic.Recover], but continues at the checkpoints of the partitions in doubt if resend returns true.
func (t *Topic) RecoverOrResend(ctx context.Context, resend func(*InDoubtError) bool) (*Cursor, error) {
	for {
		cursor, err := t.Recover(ctx)
		doubt, inDoubt := errors.AsType[*InDoubtError](err)
		if !inDoubt || !resend(doubt) {
			return cursor, err
		}
		t.resendFromCheckpoint(doubt)
	}
}

// Recover finds out what the logs have after the checkpoints of an earlier process. It is called before the topic's first record is
// handed over, and again after an error. It returns a *[InDoubtError] if the logs lack records that were acknowledged, or are those
// of another cluster.
func (t *Topic) Recover(ctx context.Context) (*Cursor, error) {
	cp := t.checkpointer

	// The cluster comes first, because asking for the topic may create it.
	clusterID, err := t.checkCluster(ctx)
	if err != nil {
		return nil, err
	}

	cp.mu.Lock()
	checkpoint := t.copyLocked()
	cp.mu.Unlock()

	id, partitions, err := cp.cluster.Topic(ctx, t.name)
	if err != nil {
		return nil, err
	}
	if len(checkpoint.ByPartition) == 0 {
		// The next process will query the leaders, so that must be possible before anything is sent.
		if err := cp.cluster.CheckSupport(ctx, t.name); err != nil {
			return nil, err
		}
	}

	found, err := t.findProgress(ctx, &checkpoint, id, partitions)
	if err != nil {
		return nil, err
	}
	if doubts := checkpoint.partitionsInDoubt(found); len(doubts) > 0 {
		return nil, &InDoubtError{Topic: t.name, ID: id, Partitions: doubts}
	}

	ends := t.fetchEndOffsets(ctx, partitions, found)
	cp.cluster.RestoreSequences(t.name, id, checkpoint.resumeSequences(found))

	cp.mu.Lock()
	defer cp.mu.Unlock()

	cp.learnClusterLocked(clusterID)
	t.checkpoint.ID = id
	if t.checkpoint.Partitions == 0 {
		t.checkpoint.Partitions = partitions
	}
	t.ends = ends
	t.readsNextAckBack = cp.cluster.Undescribed()
	maps.DeleteFunc(t.behind, func(partition int32, _ bool) bool {
		return len(found[partition].logged) == 0 && found[partition].unseen == nil
	})
	if err := t.applyPartitionerLocked(); err != nil {
		return nil, err
	}

	cursor := t.newCursor(t.copyLocked(), found)
	cursor.recoveredPartitions = partitions
	return cursor, nil
}

// findProgress returns what the log of each partition with sequences has after its checkpoint. id and partitions describe the
// topic as it is now.
func (t *Topic) findProgress(ctx context.Context, checkpoint *TopicCheckpoint, id TopicID, partitions int32) (map[int32]logProgress, error) {
	if checkpoint.isRecreated(id) {
		if checkpoint.maxPartitionCount() > partitions {
			return nil, checkpoint.fewerPartitionsError(t.name, id, partitions, t.checkpointer.done)
		}

		found := make(map[int32]logProgress)
		for partition, pc := range checkpoint.ByPartition {
			if pc.HasSequences() {
				found[partition] = logProgress{doubt: idempotence.ErrRecreated}
			}
		}
		return found, nil
	}

	found, err := t.queryLeaders(ctx, id, checkpoint.ByPartition)
	if err != nil || !hasDataLoss(found) {
		return found, err
	}

	select {
	case <-time.After(StaleLeaderMax):
		return t.queryLeaders(ctx, id, checkpoint.ByPartition)
	case <-ctx.Done():
		return nil, context.Cause(ctx)
	}
}

// partitionsInDoubt returns the partitions whose logs lack records before their checkpoints, in order.
func (tc *TopicCheckpoint) partitionsInDoubt(found map[int32]logProgress) (doubts []InDoubtPartition) {
	for _, partition := range slices.Sorted(maps.Keys(found)) {
		if why := found[partition].doubt; why != nil {
			doubts = append(doubts, InDoubtPartition{Partition: partition, From: tc.ByPartition[partition].From, Err: why})
		}
	}
	return doubts
}

// resumeSequences returns the sequences with which the sender continues each partition.
func (tc *TopicCheckpoint) resumeSequences(found map[int32]logProgress) map[int32]*idempotence.SequenceState {
	sequences := make(map[int32]*idempotence.SequenceState, len(found))
	for partition, progress := range found {
		saved := tc.ByPartition[partition]

		state := idempotence.ResumeSequenceState(saved.producer(), progress.next, saved.Offset, saved.OffsetBy)
		state.Floor = progress.end
		if saved.Closed {
			state.MarkEpochExhausted(true)
		}
		sequences[partition] = state
	}
	return sequences
}

// fetchEndOffsets returns the end of each partition's log, as far as it is known.
func (t *Topic) fetchEndOffsets(ctx context.Context, partitions int32, found map[int32]logProgress) map[int32]*int64 {
	ends := make(map[int32]*int64)
	var others []int32
	for partition := range partitions {
		if p, ok := found[partition]; ok {
			ends[partition] = &p.end
		} else {
			others = append(others, partition)
		}
	}

	for partition, end := range t.checkpointer.cluster.EndOffsets(ctx, t.name, others) {
		ends[partition] = &end
	}
	return ends
}

// StaleLeaderMax is how long a broker may take to learn that it no longer leads a partition. After a pause it still names itself as
// the leader, and its log lacks the records that were acknowledged meanwhile. So a loss counts only if it is reported twice.
const StaleLeaderMax = 5 * time.Second

func hasDataLoss(found map[int32]logProgress) bool {
	for _, p := range found {
		if p.doubt != nil {
			return true
		}
	}
	return false
}

// queryLeaders asks the leaders about all partitions with sequences, and reads their logs where that is necessary.
func (t *Topic) queryLeaders(ctx context.Context, id TopicID, checkpoint map[int32]PartitionCheckpoint) (map[int32]logProgress, error) {
	cp := t.checkpointer

	old := time.Since(cp.previousSavedAt) > producerExpiryMin
	since := cp.previousSavedAt.Add(-skewMax)
	if cp.ownTimestamps { // they say nothing about when a record was sent
		old = true
		since = time.Time{}
	}

	var queries []idempotence.StateQuery
	for _, partition := range slices.Sorted(maps.Keys(checkpoint)) {
		if pc := checkpoint[partition]; pc.HasSequences() {
			queries = append(queries, pc.initialQuery(partition, since))
		}
	}

	found := make(map[int32]logProgress, len(queries))
	for len(queries) > 0 {
		evidence, err := cp.cluster.QueryLeaders(ctx, t.name, id, queries)
		if err != nil {
			return nil, err
		}

		var again []idempotence.StateQuery
		for i, q := range queries {
			e := &evidence[i]
			if e.Denied {
				return nil, fmt.Errorf("partition %d of topic %s: %w", q.Partition, t.name, e.Cause)
			}

			pc := checkpoint[q.Partition]
			if pc.refineQuery(&q, e, old) {
				again = append(again, q)
			} else {
				found[q.Partition] = pc.logProgressFrom(e)
			}
		}
		queries = again
	}
	return found, nil
}

// resendFromCheckpoint makes the next Recover continue at the checkpoints of the partitions in doubt, under new sequences, as if no record after the
// checkpoints had been sent. So the log may get some of their records twice. The other partitions continue exactly.
func (t *Topic) resendFromCheckpoint(doubt *InDoubtError) {
	if doubt.Cluster != nil {
		t.checkpointer.MoveToCluster(doubt.Cluster)
		return
	}

	t.checkpointer.mu.Lock()
	defer t.checkpointer.mu.Unlock()

	if doubt.Fewer > 0 {
		t.remapLocked(doubt)
		return
	}

	for _, d := range doubt.Partitions {
		t.forgetSequencesLocked(d.Partition, d.From)
	}
	t.checkpoint.ID = doubt.ID
	t.checkpointer.mu.changed = true
}

// forgetSequencesLocked makes a partition continue at a position under new sequences.
func (t *Topic) forgetSequencesLocked(partition int32, from uint64) {
	t.checkpoint.ByPartition[partition] = inDoubtFrom(from)
	delete(t.inherited, partition)
}

// remapLocked spreads all remaining records over the partitions that the topic now has.
func (t *Topic) remapLocked(doubt *InDoubtError) {
	var rejected []uint64
	for _, positions := range t.rejected {
		rejected = append(rejected, positions...)
	}
	// Finished records may name the partitions that are gone, so these keep a checkpoint.
	partitionsBefore := t.checkpoint.maxPartitionCount()

	t.checkpoint = TopicCheckpoint{
		ID:          doubt.ID,
		Partitions:  doubt.Fewer,
		Rule:        t.checkpointer.rule.String(),
		ByPartition: make(map[int32]PartitionCheckpoint),
	}
	t.rejected = make(map[int32][]uint64)
	clear(t.inherited)

	for partition := range partitionsBefore {
		t.checkpoint.ByPartition[partition] = inDoubtFrom(doubt.RemapFrom)
		t.rejected[partition] = slices.Clone(rejected)
	}
	t.checkpointer.mu.changed = true
}
