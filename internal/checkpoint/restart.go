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
	l := t.checkpointer
	clusterID, err := t.checkCluster(ctx) // first, because asking for the topic may create it
	if err != nil {
		return nil, err
	}
	l.mu.Lock()
	checkpoint := t.copyLocked()
	l.mu.Unlock()

	id, partitions, err := l.cluster.Topic(ctx, t.name)
	if err == nil && len(checkpoint.ByPartition) == 0 { // the next process will ask, so that must be possible before anything is sent
		err = l.cluster.CheckSupport(ctx, t.name)
	}
	if err != nil {
		return nil, err
	}
	found := make(map[int32]logProgress)
	switch recreated := checkpoint.isRecreated(id); {
	case recreated && checkpoint.maxPartitionCount() > partitions:
		return nil, checkpoint.fewerPartitionsError(t.name, id, partitions, l.done)
	case recreated:
		for partition, m := range checkpoint.ByPartition {
			if m.HasSequences() {
				found[partition] = logProgress{doubt: idempotence.ErrRecreated}
			}
		}
	default:
		if found, err = t.queryLeaders(ctx, id, checkpoint.ByPartition); err == nil && hasDataLoss(found) {
			select {
			case <-time.After(StaleLeaderMax):
				found, err = t.queryLeaders(ctx, id, checkpoint.ByPartition)
			case <-ctx.Done():
				err = context.Cause(ctx)
			}
		}
		if err != nil {
			return nil, err
		}
	}

	doubt := &InDoubtError{Topic: t.name, ID: id}
	numbers := make(map[int32]*idempotence.SequenceState, len(found))
	for _, partition := range slices.Sorted(maps.Keys(found)) {
		m, p := checkpoint.ByPartition[partition], found[partition]
		if p.doubt != nil {
			doubt.Partitions = append(doubt.Partitions, InDoubtPartition{partition, m.From, p.doubt})
		}
		numbers[partition] = idempotence.ResumeSequenceState(idempotence.ProducerID{ID: m.ProducerID, Epoch: m.Epoch}, p.next, m.Offset, m.OffsetBy)
		if numbers[partition].Floor = p.end; m.Closed {
			numbers[partition].MarkEpochExhausted(true)
		}
	}
	if len(doubt.Partitions) > 0 {
		return nil, doubt
	}
	ends := t.fetchEndOffsets(ctx, partitions, found)
	l.cluster.RestoreSequences(t.name, id, numbers)

	l.mu.Lock()
	defer l.mu.Unlock()
	l.learnClusterLocked(clusterID)
	if t.checkpoint.ID = id; t.checkpoint.Partitions == 0 {
		t.checkpoint.Partitions = partitions
	}
	t.ends = ends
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
	l := t.checkpointer
	old, since := l.ownTimestamps || time.Since(l.previousSavedAt) > producerExpiryMin, l.previousSavedAt.Add(-skewMax)
	if l.ownTimestamps {
		since = time.Time{}
	}
	var queries []idempotence.StateQuery
	for _, partition := range slices.Sorted(maps.Keys(checkpoint)) {
		if m := checkpoint[partition]; m.HasSequences() {
			queries = append(queries, m.initialQuery(partition, since))
		}
	}
	found := make(map[int32]logProgress, len(queries))
	for len(queries) > 0 {
		evidence, err := l.cluster.QueryLeaders(ctx, t.name, id, queries)
		if err != nil {
			return nil, err
		}
		var again []idempotence.StateQuery
		for i, q := range queries {
			switch m, e := checkpoint[q.Partition], &evidence[i]; {
			case e.Denied:
				return nil, fmt.Errorf("partition %d of topic %s: %w", q.Partition, t.name, e.Cause)
			case m.refineQuery(&q, e, old):
				again = append(again, q)
			default:
				found[q.Partition] = m.logProgressFrom(e)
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
	var refused []uint64
	for _, of := range t.rejected {
		refused = append(refused, of...)
	}
	before := t.checkpoint.maxPartitionCount() // finished records may name the partitions that are gone
	t.checkpoint = TopicCheckpoint{ID: doubt.ID, Partitions: doubt.Fewer, Rule: t.checkpointer.rule.String(), ByPartition: make(map[int32]PartitionCheckpoint)}
	t.rejected = make(map[int32][]uint64)
	clear(t.inherited)
	for partition := range before {
		t.checkpoint.ByPartition[partition] = inDoubtFrom(doubt.RemapFrom)
		t.rejected[partition] = slices.Clone(refused)
	}
	t.checkpointer.mu.changed = true
}
