package checkpoint

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"sync"

	"github.com/omnibus-kafka/omnibus/internal/idempotence"
)

// Loss is a partition that lacks its last acknowledged record.
type Loss struct {
	Topic     string
	Partition int32
	// TopicGone is set if the topic was deleted or recreated. Otherwise the log was truncated.
	TopicGone bool
	idempotence.LostRange
}

// FindLosses asks the leaders for the last acknowledged record of each partition, unless its loss was reported. Records may be sent
// meanwhile. With an error, it returns the losses of the other topics.
func (l *Checkpointer) FindLosses(ctx context.Context) ([]Loss, error) {
	topics := l.Checkpoint().Topics
	maps.DeleteFunc(topics, func(_ string, topic TopicCheckpoint) bool {
		maps.DeleteFunc(topic.ByPartition, func(_ int32, m PartitionCheckpoint) bool { return !m.HasSequences() || m.Offset < 0 || m.LossReported })
		return len(topic.ByPartition) == 0
	})
	if len(topics) == 0 {
		return nil, nil
	}
	names := slices.Sorted(maps.Keys(topics))
	ids, missing, err := l.cluster.TopicIDs(ctx, names)
	if err != nil {
		return nil, err
	}
	losses, errs := make([][]Loss, len(names)), make([]error, len(names))
	var queries sync.WaitGroup
	for i, name := range names {
		topic := topics[name]
		switch id, visible := ids[name]; {
		case missing[name] || visible && topic.isRecreated(id):
			for partition, m := range topic.ByPartition {
				losses[i] = append(losses[i], Loss{name, partition, true, idempotence.LostRange{To: m.Offset}})
			}
		case visible:
			queries.Go(func() { losses[i], errs[i] = l.Topic(name).findTruncations(ctx, topic) })
		}
	}
	queries.Wait()
	return slices.Concat(losses...), cmp.Or(errs...)
}

// findTruncations returns the partitions whose logs lack the last record that checkpoint counts as acknowledged. It changes checkpoint.
func (t *Topic) findTruncations(ctx context.Context, checkpoint TopicCheckpoint) (losses []Loss, err error) {
	for partition, m := range checkpoint.ByPartition {
		m.Closed = true // the records after it do not matter
		checkpoint.ByPartition[partition] = m
	}
	found, err := t.queryLeaders(ctx, checkpoint.ID, checkpoint.ByPartition)
	for _, partition := range slices.Sorted(maps.Keys(found)) {
		if lost, ok := errors.AsType[*DataLossError](found[partition].doubt); ok {
			losses = append(losses, Loss{Topic: t.name, Partition: partition, LostRange: idempotence.LostRange(*lost)})
		}
	}
	return losses, err
}

// MarkLossReported records that a partition's records up to an offset are reported as lost. It returns false if they were reported
// before, or if a later record was acknowledged since.
func (t *Topic) MarkLossReported(partition int32, offset int64) (first bool) {
	t.checkpointer.mu.Lock()
	defer t.checkpointer.mu.Unlock()
	m, known := t.checkpoint.ByPartition[partition]
	if !known || m.Offset != offset || m.LossReported {
		return false
	}
	m.LossReported = true
	t.checkpoint.ByPartition[partition] = m
	t.checkpointer.mu.changed = true
	return true
}

// SetClusterID records the cluster that the records go to, and returns the one before, or "" if that is not known.
func (l *Checkpointer) SetClusterID(id string) (before string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	before, l.mu.clusterID = l.mu.clusterID, id
	l.mu.changed = l.mu.changed || before != id
	return before
}
