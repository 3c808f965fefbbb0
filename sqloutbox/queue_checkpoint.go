package sqloutbox

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/omnibus-kafka/omnibus/internal/broker"
	"github.com/omnibus-kafka/omnibus/internal/checkpoint"
	"github.com/omnibus-kafka/omnibus/internal/idempotence"
)

// checkpointExtras are the fields that the relay adds to the checkpoints of package checkpoint, because tables of all versions have room there.
type checkpointExtras struct {
	Outbox   string        `json:"outbox"` // the identity of the table that the positions belong to
	Gaps     []sequenceGap `json:"gaps"`
	Vanished revokedSpans  `json:"vanished"`
	Timeline string        `json:"timeline"`
	Created  string        `json:"created,omitempty"` // see mysqlCreated
	// Inventory is nil in the checkpoints of earlier versions.
	Inventory *positionInventory `json:"inventory,omitempty"`
	// Unsent is a position from which on no row was handed over. It is valid only for the generation after Closed, which is
	// that of a relay that has ended.
	Unsent uint64 `json:"unsent"`
	Closed int64  `json:"closed"`
	// SizeLimit is zero in the checkpoints of earlier versions.
	SizeLimit sizeLimit `json:"size_limit"`
}

// loadCheckpointExtras loads the checkpointExtras of the earlier relay.
func (q *queue) loadCheckpointExtras(checkpoints []byte) (before checkpointExtras, err error) {
	if len(checkpoints) > 0 {
		if err := json.Unmarshal(checkpoints, &before); err != nil {
			return before, fmt.Errorf("the checkpoint of the outbox: %w", err)
		}
	}
	q.mu.vanished, q.mu.gaps = before.Vanished, make(map[broker.TopicPartition]sequenceGap)
	for _, g := range before.Gaps {
		q.mu.gaps[broker.TopicPartition{Topic: g.Topic, Partition: g.Partition}] = g
	}
	return before, nil
}

// flush saves the edited pages, if there are any.
func (q *queue) flush(ctx context.Context, on connection) error {
	q.saving.Lock()
	defer q.saving.Unlock()
	return q.flushLocked(ctx, on)
}

// flushLocked is flush while q.saving is held.
func (q *queue) flushLocked(ctx context.Context, on connection) error {
	q.mu.Lock()
	edited, checkpoints := len(q.mu.edited) > 0, q.mu.checkpoint
	q.mu.Unlock()
	if !edited {
		return nil
	}
	return q.saveLocked(ctx, on, checkpoints)
}

// saveLocked saves checkpoints and the edited pages, while q.saving is held.
func (q *queue) saveLocked(ctx context.Context, on connection, checkpoints []byte) error {
	var pages []pageUpdate
	q.mu.Lock()
	for first := range q.mu.edited {
		pages = append(pages, pageUpdate{first, q.pagesLocked(first)[0].encode(nil)})
	}
	q.mu.Unlock()
	next := uint64(0)
	err := q.lease.withAtomicTx(ctx, on, func(tx querier) (err error) {
		if next, err = q.writeCheckpoint(ctx, tx, checkpoints); err != nil {
			return err
		}
		return q.lease.updatePages(ctx, tx, pages)
	})
	if err != nil {
		q.gapsUnsaved.Store(true)
		q.stopIfFatal(err)
		return err
	}
	q.mu.Lock()
	defer q.mu.Unlock()
	q.mu.saved = next
	clear(q.mu.edited)
	return q.applyCheckpointLocked(checkpoints)
}

// writeCheckpoint saves checkpoints with the current checkpointExtras, and with the next position. If its transaction fails, the
// caller must set gapsUnsaved.
func (q *queue) writeCheckpoint(ctx context.Context, tx querier, checkpoints []byte) (next uint64, err error) {
	q.mu.Lock()
	next = q.mu.next
	q.gapsUnsaved.Store(false)
	now := checkpointExtras{Outbox: q.lease.savedIdentity, Gaps: slices.Collect(maps.Values(q.mu.gaps)), Vanished: q.mu.vanished, Timeline: q.timeline}
	now.Created, now.Inventory, now.SizeLimit = q.created, inventoryOf(q.mu.pages, next), q.sizeLimit
	if q.mu.closed {
		now.Unsent, now.Closed = max(q.mu.unsent, q.mu.lastForwarded+1), q.lease.generation
	}
	added, err := json.Marshal(now)
	q.mu.Unlock()
	all := make(map[string]json.RawMessage)
	if len(checkpoints) > 0 && err == nil {
		err = json.Unmarshal(checkpoints, &all)
	}
	if err := errors.Join(err, json.Unmarshal(added, &all)); err != nil {
		return 0, err
	}
	text, err := json.Marshal(all)
	if err != nil {
		return 0, err
	}
	const statement = `update {_relay} set marks = $1, next = $2{touch} where generation = $3`
	return next, q.lease.updateState(ctx, tx, statement, string(text), int64(next), q.lease.generation)
}

// applyCheckpointLocked applies checkpoints that were saved in the table.
func (q *queue) applyCheckpointLocked(text []byte) error {
	checkpoints, err := checkpoint.Parse(text)
	if err != nil {
		return fmt.Errorf("the checkpoint of the outbox: %w", err)
	}
	q.mu.checkpoint, q.mu.awaitingMove, q.mu.sweepDue = text, make(map[uint64]bool), true
	q.mu.mappings, q.mu.producerIDs = make(map[string][]checkpoint.PartitionMapping), make(map[int32]idempotence.ProducerID)
	for name, topic := range checkpoints.Topics {
		q.mu.mappings[name] = append([]checkpoint.PartitionMapping{{Partitions: topic.Partitions, Rule: topic.Rule}}, topic.Grown...)
		for partition, m := range topic.ByPartition {
			n := q.partitionIDLocked(broker.TopicPartition{Topic: name, Partition: partition})
			q.mu.from[n], q.mu.producerIDs[n] = m.From, idempotence.ProducerID{ID: m.ProducerID, Epoch: m.Epoch}
			for _, position := range m.Rejected {
				q.mu.awaitingMove[position] = true
			}
		}
	}
	maps.DeleteFunc(q.mu.gaps, func(in broker.TopicPartition, g sequenceGap) bool {
		n := q.partitionIDLocked(in)
		return q.mu.producerIDs[n] != idempotence.ProducerID{ID: g.ProducerID, Epoch: g.Epoch} || g.Position < q.mu.from[n]
	})
	return nil
}

// sequenceGap is the place of a row that a partition lacks, because the row was moved to the rejected ones after it may have been sent.
// Earlier requests, which may still be under way, have the sequences after it. If another row took its sequence, the broker
// would accept these requests after that row. So the next row begins a new epoch. The gap is saved in the transaction that
// moves the row. It is valid until saved checkpoints have another epoch, or begin after the gap: then the epoch that it was recorded
// with had no sequence yet. If a partition has several gaps, only the first matters.
type sequenceGap struct {
	Topic      string `json:"topic"`
	Partition  int32  `json:"partition"`
	Position   uint64 `json:"position"`
	ProducerID int64  `json:"producer_id"`
	Epoch      int16  `json:"epoch"`
}

// recordSequenceGap records that the row at a position is about to be removed from the partition to which it was handed over. It does
// nothing if saved checkpoints show that the partition's sequences do not include the row.
func (q *queue) recordSequenceGap(position uint64) {
	q.mu.Lock()
	defer q.mu.Unlock()
	p, i := q.findLocked(position)
	if p == nil {
		return
	}
	to := p.partitionIDs[i]
	if to == 0 || position < q.mu.from[to] || q.mu.awaitingMove[position] {
		return
	}
	for in, number := range q.mu.partitionIDs {
		if number != to {
			continue
		}
		if before, there := q.mu.gaps[in]; !there || position < before.Position {
			numbers := q.mu.producerIDs[to]
			q.mu.gaps[in] = sequenceGap{in.Topic, in.Partition, position, numbers.ID, numbers.Epoch}
			q.gapsUnsaved.Store(true)
		}
	}
}
