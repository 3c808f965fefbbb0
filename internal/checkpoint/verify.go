package checkpoint

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"

	"github.com/omnibus-kafka/omnibus/internal/idempotence"
)

// Loss is a partition that lacks an acknowledged record.
type Loss struct {
	Topic     string
	Partition int32
	Cause     LossCause
	idempotence.LostRange
}

// LossCause is what shows a Loss.
type LossCause int

// The causes.
const (
	// Truncated means that the log ends before the record, or has another producer's in its place.
	Truncated LossCause = iota
	// TopicGone means that the topic was deleted or recreated.
	TopicGone
	// Replaced means that the log has a batch with the same producer id, but other timestamps, in the record's place.
	Replaced
	// IDReused means that the log has more records under the producer id than were sent. A restored cluster assigns ids again, but a
	// copy of the source may also have sent them.
	IDReused
)

// AckedRecord identifies an acknowledged record: see PartitionCheckpoint.Offset.
type AckedRecord struct {
	Offset int64 `json:"offset"`
	By     int64 `json:"by"`
	Millis int64 `json:"millis,omitempty"`
}

func (pc *PartitionCheckpoint) lastAcked() AckedRecord {
	return AckedRecord{pc.Offset, pc.OffsetBy, pc.OffsetMillis}
}

// query returns the query for the batch with the record.
func (r AckedRecord) query(partition int32) idempotence.StateQuery {
	return idempotence.StateQuery{
		Partition:   partition,
		Acked:       -1,
		AckedOffset: r.Offset,
		AckedBy:     r.By,
		AckedMillis: r.Millis,
		OnlyAcked:   true,
	}
}

// isReported reports whether the loss of the last acknowledged record was reported, from an offset on or from an earlier one.
func (pc *PartitionCheckpoint) isReported(from int64) bool {
	return pc.LostFrom != nil && *pc.LostFrom <= from
}

// FindLosses asks the leaders for the last acknowledged record of each partition, and returns the losses that were not reported. Records
// may be sent meanwhile. With an error, it returns the losses of the other topics. Another cluster has lost nothing: then the error
// is an *[OtherClusterError].
func (cp *Checkpointer) FindLosses(ctx context.Context) ([]Loss, error) {
	topics := cp.topicsToVerify()
	if len(topics) == 0 {
		return nil, nil
	}

	names := slices.Sorted(maps.Keys(topics))
	ids, missing, err := cp.cluster.TopicIDs(ctx, names)
	if err != nil {
		return nil, err
	}
	if err := cp.CheckCluster(ctx); err != nil {
		return nil, err
	}

	losses := make([][]Loss, len(names))
	errs := make([]error, len(names))
	var queries sync.WaitGroup
	for i, name := range names {
		topic := topics[name]
		id, visible := ids[name]
		recreated := visible && topic.isRecreated(id)

		switch {
		case missing[name] || recreated:
			for partition, pc := range topic.ByPartition {
				losses[i] = append(losses[i], Loss{name, partition, TopicGone, idempotence.LostRange{To: pc.Offset}})
			}
		case visible:
			queries.Go(func() { losses[i], errs[i] = cp.Topic(name).verify(ctx, &topic) })
		default:
			errs[i] = fmt.Errorf("topic %s has no leaders, or this client may not describe it", name)
		}
	}
	queries.Wait()

	return slices.Concat(losses...), cmp.Or(errs...)
}

// topicsToVerify returns the current checkpoints of those partitions that have acknowledged records which were not reported as lost.
func (cp *Checkpointer) topicsToVerify() map[string]TopicCheckpoint {
	topics := cp.Checkpoint().Topics
	for name, topic := range topics {
		maps.DeleteFunc(topic.ByPartition, func(_ int32, pc PartitionCheckpoint) bool {
			hasAckedRecord := pc.HasSequences() && pc.Offset >= 0
			return !hasAckedRecord || pc.isReported(0)
		})
		if len(topic.ByPartition) == 0 {
			delete(topics, name)
		}
	}
	return topics
}

// verify returns the topic's partitions whose logs lack an acknowledged record.
func (t *Topic) verify(ctx context.Context, checkpoint *TopicCheckpoint) ([]Loss, error) {
	last, lastErr := t.verifyLastRecords(ctx, checkpoint)
	earlier, earlierErr := t.verifyEarlierRecords(ctx, checkpoint)
	return append(last, earlier...), cmp.Or(lastErr, earlierErr)
}

// verifyLastRecords returns the partitions whose logs lack the last record that checkpoint counts as acknowledged.
func (t *Topic) verifyLastRecords(ctx context.Context, checkpoint *TopicCheckpoint) (losses []Loss, err error) {
	closed := make(map[int32]PartitionCheckpoint, len(checkpoint.ByPartition))
	for partition, pc := range checkpoint.ByPartition {
		pc.Closed = true // the records after it are not read
		closed[partition] = pc
	}
	found, err := t.queryLeaders(ctx, checkpoint.ID, closed)
	if err != nil {
		return nil, err
	}

	var unsure []idempotence.StateQuery
	for _, partition := range slices.Sorted(maps.Keys(found)) {
		pc := checkpoint.ByPartition[partition]
		progress := found[partition]

		lost, truncated := errors.AsType[*DataLossError](progress.doubt)
		if truncated && !pc.isReported(lost.From) {
			losses = append(losses, Loss{t.name, partition, Truncated, idempotence.LostRange(*lost)})
		}

		// The leader's last batch is a later one, or that of another producer with the same id. Only the log can tell.
		otherLastBatch := pc.OffsetMillis != 0 && pc.OffsetMillis != progress.lastMillis
		if !truncated && otherLastBatch && pc.LostFrom == nil {
			unsure = append(unsure, pc.lastAcked().query(partition))
		}

		if pc.Closed && progress.ahead {
			losses = append(losses, Loss{t.name, partition, IDReused, idempotence.LostRange{To: pc.Offset}})
		}
	}
	if len(unsure) == 0 {
		return losses, nil
	}

	states, err := t.checkpointer.cluster.QueryLeaders(ctx, t.name, checkpoint.ID, unsure)
	for i, state := range states {
		if state.Loss != nil {
			losses = append(losses, Loss{t.name, unsure[i].Partition, Replaced, *state.Loss})
		}
	}
	return losses, err
}

// verifyEarlierRecords returns the partitions whose logs lack their PartitionCheckpoint.Unverified.
func (t *Topic) verifyEarlierRecords(ctx context.Context, checkpoint *TopicCheckpoint) (losses []Loss, err error) {
	var queries []idempotence.StateQuery
	for _, partition := range slices.Sorted(maps.Keys(checkpoint.ByPartition)) {
		pc := checkpoint.ByPartition[partition]
		if pc.Unverified != nil && pc.Unverified.Offset != pc.Offset {
			queries = append(queries, pc.Unverified.query(partition))
		}
	}
	if len(queries) == 0 {
		return nil, nil
	}

	states, err := t.checkpointer.cluster.QueryLeaders(ctx, t.name, checkpoint.ID, queries)
	for i, state := range states {
		q := queries[i]
		if state.Loss != nil {
			losses = append(losses, Loss{t.name, q.Partition, Truncated, *state.Loss})
		} else {
			t.EndVerification(q.Partition, q.AckedOffset)
		}
	}
	return losses, err
}

// BeginVerification records that the sender asks a leader for the acknowledged record at an offset. That is saved with the next
// acknowledgement. It returns the record's AckedRecord.Millis, or 0.
func (t *Topic) BeginVerification(partition int32, offset, by int64) (millis int64) {
	t.checkpointer.mu.Lock()
	defer t.checkpointer.mu.Unlock()

	pc, known := t.checkpoint.ByPartition[partition]
	if !known {
		return 0
	}
	if pc.Unverified != nil && pc.Unverified.Offset == offset {
		return pc.Unverified.Millis
	}

	if pc.Offset == offset {
		millis = pc.OffsetMillis
	}
	if pc.Unverified == nil {
		pc.Unverified = &AckedRecord{Offset: offset, By: by, Millis: millis}
		t.checkpoint.ByPartition[partition] = pc
	}
	return millis
}

// EndVerification records that the leader has responded about the record at an offset. It returns false if that was known.
func (t *Topic) EndVerification(partition int32, offset int64) (wasOpen bool) {
	t.checkpointer.mu.Lock()
	defer t.checkpointer.mu.Unlock()

	pc := t.checkpoint.ByPartition[partition]
	if pc.Unverified == nil || pc.Unverified.Offset != offset {
		return false
	}

	pc.Unverified = nil
	t.checkpoint.ByPartition[partition] = pc

	// Unverified is saved only with a later acknowledgement.
	mayBeSaved := pc.Offset != offset
	if mayBeSaved {
		t.checkpointer.mu.changed = true
	}
	return true
}

// MarkLossReported records that a loss is reported. It returns false if it was reported before.
func (t *Topic) MarkLossReported(partition int32, loss idempotence.LostRange) (first bool) {
	wasOpen := t.EndVerification(partition, loss.To)

	t.checkpointer.mu.Lock()
	defer t.checkpointer.mu.Unlock()

	pc, known := t.checkpoint.ByPartition[partition]
	if !known || pc.Offset != loss.To {
		return wasOpen
	}
	if pc.isReported(loss.From) {
		return false
	}

	pc.LostFrom = &loss.From
	t.storeLocked(partition, pc)
	return true
}

// MarkTopicGone records that the deletion of the topic is reported for a partition whose last acknowledged record had an offset.
func (t *Topic) MarkTopicGone(partition int32, offset int64) {
	t.MarkLossReported(partition, idempotence.LostRange{From: -1, To: offset})
}

// ReportedLosses returns the losses that were reported, in partitions that have got no record since. It omits deleted topics.
func (c *Checkpoint) ReportedLosses() (losses []Loss) {
	for _, name := range slices.Sorted(maps.Keys(c.Topics)) {
		for _, partition := range slices.Sorted(maps.Keys(c.Topics[name].ByPartition)) {
			if pc := c.Topics[name].ByPartition[partition]; pc.LostFrom != nil && *pc.LostFrom >= 0 {
				losses = append(losses, Loss{name, partition, Truncated, idempotence.LostRange{From: *pc.LostFrom, To: pc.Offset}})
			}
		}
	}
	return losses
}
