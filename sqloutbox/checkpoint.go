package sqloutbox

import (
	"bufio"
	"bytes"
	"context"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"math"
	"slices"
	"sort"
	"strconv"

	"github.com/klauspost/compress/flate"

	"github.com/omnibus-kafka/omnibus"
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
	// NotesOvertaken is false in the checkpoints of earlier versions: see overtakenNote.
	NotesOvertaken bool `json:"notes_overtaken"`
	// Schemas is nil unless a relay with Relay.Schemas has been active.
	Schemas *savedSchemas `json:"schemas,omitempty"`
	// Topics is read from the checkpoints themselves. It is empty until a relay has begun to send.
	Topics map[string]struct{} `json:"topics,omitempty"`
}

func parseCheckpointExtras(checkpoints []byte) (extras checkpointExtras, err error) {
	if len(checkpoints) == 0 {
		return extras, nil
	}
	if err := json.Unmarshal(checkpoints, &extras); err != nil {
		return extras, fmt.Errorf("the checkpoint of the outbox: %w", err)
	}
	return extras, nil
}

// loadCheckpointExtras loads the checkpointExtras of the earlier relay.
func (q *queue) loadCheckpointExtras(checkpoints []byte) (before checkpointExtras, err error) {
	if before, err = parseCheckpointExtras(checkpoints); err != nil {
		return before, err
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
	now.NotesOvertaken = true
	now.Schemas = q.mu.schemas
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

// pageUpdate is the new saved form of a page.
type pageUpdate struct {
	first   uint64
	numbers []int64
}

// updatePages saves pages that have changed. The transaction must have locked {_relay}.
func (l *lease) updatePages(ctx context.Context, tx querier, pages []pageUpdate) error {
	for _, p := range pages {
		err := l.execOnPages(ctx, tx, "update", []int64{int64(p.first)},
			`update {_order} set "rows" = $1{touch} where first = $2`, l.dialect.formatArray(p.numbers), int64(p.first))
		if err != nil {
			return err
		}
	}
	return nil
}

// deletePages deletes pages by their first positions. The transaction must have locked {_relay}.
func (l *lease) deletePages(ctx context.Context, tx querier, pages []int64) error {
	if len(pages) == 0 {
		return nil
	}
	return l.execOnPages(ctx, tx, "delete", pages, `delete from {_order} where first {listed}`, l.dialect.formatArray(pages))
}

// execOnPages runs a statement that must change each of the pages, unless somebody has deleted it.
func (l *lease) execOnPages(ctx context.Context, tx querier, verb string, pages []int64, statement string, args ...any) error {
	if n, err := l.exec(ctx, tx, statement, args...); err != nil || n >= len(pages) {
		return err
	}
	if err := l.checkNotHidden(ctx, tx); err != nil {
		return err
	}
	there, err := queryValue[bool](ctx, l, tx, `select exists (select 1 from {_order} where first {listed})`, l.dialect.formatArray(pages))
	if err != nil || !there {
		return err
	}
	return l.noRowsAffectedError(verb, "_order")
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

// positionInventory lists the positions before End that had a row. Rows only lose their positions, so it stays a superset.
type positionInventory struct {
	// Runs has two uvarints for each run of consecutive rows: its distance from the previous one, and its length. It is deflated,
	// so that openRowsMax positions in any pattern take about a bit each.
	Runs []byte `json:"runs"`
	End  uint64 `json:"end"`
}

// positionRange is the range [from, to).
type positionRange struct{ from, to uint64 }

// inventoryOf returns the inventory of pages.
func inventoryOf(pages []page, end uint64) *positionInventory {
	var numbers []byte
	var run positionRange
	previous := uint64(0)
	endRun := func() {
		numbers, previous = binary.AppendUvarint(binary.AppendUvarint(numbers, run.from-previous), run.to-run.from), run.to
	}
	for i := range pages {
		for n, to := range pages[i].partitionIDs {
			if to == absentPartition {
				continue
			}
			position := pages[i].first + uint64(n)
			if position != run.to {
				endRun()
				run.from = position
			}
			run.to = position + 1
		}
	}
	endRun()
	var runs bytes.Buffer
	_ = flate.StatelessDeflate(&runs, numbers, true, nil) // a Buffer returns no error
	return &positionInventory{runs.Bytes(), end}
}

// unlisted returns the ranges of positions before End that had no row.
func (v *positionInventory) unlisted() (ranges []positionRange, err error) {
	numbers, from := bufio.NewReader(flate.NewReader(bytes.NewReader(v.Runs))), uint64(0)
	for {
		distance, err := binary.ReadUvarint(numbers)
		if err == io.EOF {
			return append(ranges, positionRange{from, v.End}), nil
		}
		length := uint64(0)
		if err == nil {
			length, err = binary.ReadUvarint(numbers)
		}
		if err != nil {
			return nil, fmt.Errorf("the checkpoint of the outbox: %w", err)
		}
		ranges, from = append(ranges, positionRange{from, from + distance}), from+distance+length
	}
}

// sizeLimit says which rows are rejected by their size, without being read. A row that an earlier relay with a higher limit may have
// sent must be read, because it has a sequence. So each relay saves the limit, and the next one continues it.
type sizeLimit struct {
	Bytes int64 `json:"bytes"` // 0 for no limit
	// From is the position from which on no relay has sent a larger row.
	From uint64 `json:"from"`
	// Generation is that of the relay that has saved the limit. Nothing is known of one that has saved none.
	Generation int64 `json:"generation"`
}

// next returns the limit of a later relay. Earlier ones have handed over no row from the position unsent on.
func (s sizeLimit) next(bytes, generation int64, unsent uint64) sizeLimit {
	if s.Generation+1 == generation && 0 < s.Bytes && s.Bytes <= bytes {
		unsent = min(unsent, s.From)
	}
	return sizeLimit{bytes, unsent, generation}
}

// apply returns the first of rows that have the same limit, and that limit.
func (s sizeLimit) apply(rows []rowRef) (_ []rowRef, most int64) {
	switch before := sort.Search(len(rows), func(i int) bool { return rows[i].position >= s.From }); {
	case s.Bytes == 0:
		return rows, math.MaxInt64
	case before > 0:
		return rows[:before], math.MaxInt64
	}
	return rows, s.Bytes
}

// requestBytesMax returns the effective max.request.size, which no record can exceed.
func requestBytesMax(config omnibus.Config) (bytes int64) {
	for _, p := range config.Properties() {
		if p.Name == "max.request.size" {
			bytes, _ = strconv.ParseInt(p.Value, 10, 32) // Open rejects an invalid one
		}
	}
	return bytes
}
