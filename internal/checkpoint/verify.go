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

func (m *PartitionCheckpoint) lastAcked() AckedRecord {
	return AckedRecord{m.Offset, m.OffsetBy, m.OffsetMillis}
}

// query returns the query for the batch with the record.
func (r AckedRecord) query(partition int32) idempotence.StateQuery {
	return idempotence.StateQuery{Partition: partition, Acked: -1, AckedOffset: r.Offset, AckedBy: r.By, AckedMillis: r.Millis, OnlyAcked: true}
}

// isReported reports whether the loss of the last acknowledged record was reported, from an offset on or from an earlier one.
func (m *PartitionCheckpoint) isReported(from int64) bool {
	return m.LostFrom != nil && *m.LostFrom <= from
}

// FindLosses asks the leaders for the last acknowledged record of each partition, and returns the losses that were not reported. Records
// may be sent meanwhile. With an error, it returns the losses of the other topics. Another cluster has lost nothing: then the error
// is an *[OtherClusterError].
func (l *Checkpointer) FindLosses(ctx context.Context) ([]Loss, error) {
	topics := l.Checkpoint().Topics
	maps.DeleteFunc(topics, func(_ string, topic TopicCheckpoint) bool {
		maps.DeleteFunc(topic.ByPartition, func(_ int32, m PartitionCheckpoint) bool { return !m.HasSequences() || m.Offset < 0 || m.isReported(0) })
		return len(topic.ByPartition) == 0
	})
	if len(topics) == 0 {
		return nil, nil
	}
	names := slices.Sorted(maps.Keys(topics))
	ids, missing, err := l.cluster.TopicIDs(ctx, names)
	if err == nil {
		err = l.CheckCluster(ctx)
	}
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
				losses[i] = append(losses[i], Loss{name, partition, TopicGone, idempotence.LostRange{To: m.Offset}})
			}
		case visible:
			queries.Go(func() {
				last, err := l.Topic(name).verifyLastRecords(ctx, &topic)
				earlier, earlierErr := l.Topic(name).verifyEarlierRecords(ctx, &topic)
				losses[i], errs[i] = append(last, earlier...), cmp.Or(err, earlierErr)
			})
		default:
			errs[i] = fmt.Errorf("topic %s has no leaders, or this client may not describe it", name)
		}
	}
	queries.Wait()
	return slices.Concat(losses...), cmp.Or(errs...)
}

// verifyLastRecords returns the partitions whose logs lack the last record that checkpoint counts as acknowledged.
func (t *Topic) verifyLastRecords(ctx context.Context, checkpoint *TopicCheckpoint) (losses []Loss, err error) {
	closed := make(map[int32]PartitionCheckpoint, len(checkpoint.ByPartition))
	for partition, m := range checkpoint.ByPartition {
		m.Closed = true // the records after it are not read
		closed[partition] = m
	}
	found, err := t.queryLeaders(ctx, checkpoint.ID, closed)
	var unsure []idempotence.StateQuery
	for _, partition := range slices.Sorted(maps.Keys(found)) {
		m := checkpoint.ByPartition[partition]
		switch lost, ok := errors.AsType[*DataLossError](found[partition].doubt); {
		case ok && !m.isReported(lost.From):
			losses = append(losses, Loss{t.name, partition, Truncated, idempotence.LostRange(*lost)})
		case !ok && m.OffsetMillis != 0 && m.OffsetMillis != found[partition].lastMillis && m.LostFrom == nil:
			unsure = append(unsure, m.lastAcked().query(partition))
		}
		if m.Closed && found[partition].ahead {
			losses = append(losses, Loss{t.name, partition, IDReused, idempotence.LostRange{To: m.Offset}})
		}
	}
	if len(unsure) == 0 {
		return losses, err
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
		if m := checkpoint.ByPartition[partition]; m.Unverified != nil && m.Unverified.Offset != m.Offset {
			queries = append(queries, m.Unverified.query(partition))
		}
	}
	if len(queries) == 0 {
		return nil, nil
	}
	states, err := t.checkpointer.cluster.QueryLeaders(ctx, t.name, checkpoint.ID, queries)
	for i, state := range states {
		if q := queries[i]; state.Loss != nil {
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
	m, known := t.checkpoint.ByPartition[partition]
	if m.Offset == offset {
		millis = m.OffsetMillis
	}
	switch {
	case known && m.Unverified == nil:
		m.Unverified = &AckedRecord{offset, by, millis}
		t.checkpoint.ByPartition[partition] = m
	case known && m.Unverified.Offset == offset:
		millis = m.Unverified.Millis
	}
	return millis
}

// EndVerification records that the leader has responded about the record at an offset. It returns false if that was known.
func (t *Topic) EndVerification(partition int32, offset int64) (wasOpen bool) {
	t.checkpointer.mu.Lock()
	defer t.checkpointer.mu.Unlock()
	m := t.checkpoint.ByPartition[partition]
	if m.Unverified == nil || m.Unverified.Offset != offset {
		return false
	}
	m.Unverified = nil
	t.checkpoint.ByPartition[partition] = m
	t.checkpointer.mu.changed = t.checkpointer.mu.changed || m.Offset != offset
	return true
}

// MarkLossReported records that a loss is reported. It returns false if it was reported before.
func (t *Topic) MarkLossReported(partition int32, loss idempotence.LostRange) (first bool) {
	wasOpen := t.EndVerification(partition, loss.To)
	t.checkpointer.mu.Lock()
	defer t.checkpointer.mu.Unlock()
	m, known := t.checkpoint.ByPartition[partition]
	if !known || m.Offset != loss.To {
		return wasOpen
	}
	if m.isReported(loss.From) {
		return false
	}
	m.LostFrom = &loss.From
	t.checkpoint.ByPartition[partition] = m
	t.checkpointer.mu.changed = true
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
			if m := c.Topics[name].ByPartition[partition]; m.LostFrom != nil && *m.LostFrom >= 0 {
				losses = append(losses, Loss{name, partition, Truncated, idempotence.LostRange{From: *m.LostFrom, To: m.Offset}})
			}
		}
	}
	return losses
}
