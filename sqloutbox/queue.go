package sqloutbox

import (
	"context"
	"fmt"
	"log/slog"
	"maps"
	"math"
	"slices"
	"sort"
	"sync"
	"sync/atomic"

	"github.com/omnibus-kafka/omnibus/internal/broker"
	"github.com/omnibus-kafka/omnibus/internal/checkpoint"
	"github.com/omnibus-kafka/omnibus/internal/idempotence"
	"github.com/omnibus-kafka/omnibus/internal/journal"
)

// openRowsMax is the number of rows that may have a position at the same time. It bounds the memory for them.
const openRowsMax = 1_000_000

// queue gives a producer access to the table's rows by their positions. It implements journal.Queue.
type queue struct {
	ctx    context.Context // context of the relay's statements
	lease  *lease
	resend bool
	log    *slog.Logger
	tracer relayTracer // or nil

	timeline string                 // see checkPostgresTimeline
	created  string                 // see checkReloaded
	held     *heldKeys              // nil unless rejected rows hold back their keys
	lastErr  atomic.Pointer[error]  // why rows get no positions
	fatal    atomic.Pointer[error]  // see stopIfFatal
	warning  atomic.Pointer[string] // see watchRowSecurity
	guarded  bool                   // the outbox is known to have its guard
	guardErr error                  // why the guard could not be added
	readers  atomic.Int64           // how many there have been

	viewChecked atomic.Bool // see checkViewTable

	// saving is held while the relay's tables change, until mu has the same changes. It is locked after heldKeys, and before mu.
	saving     sync.Mutex
	sweepLimit int // guarded by saving
	completed  journal.CompletedSet

	mu struct {
		sync.Mutex
		checkpoint         []byte
		pages              []page
		next               uint64
		saved              uint64                           // next, as saved in the table
		read               uint64                           // position up to which the first reader has read
		known              idSet                            // the ids of all rows in pages, and in revoked
		partitionIDs       map[broker.TopicPartition]int32  // a number for each partition that got rows, from 1 on
		from               []uint64                         // by these numbers: rows before the position are finished, as saved checkpoints show
		awaitingDeadLetter map[uint64]bool                  // rejected rows that are still to be moved
		producerIDs        map[int32]idempotence.ProducerID // by the same numbers
		gaps               map[broker.TopicPartition]sequenceGap
		gapsUnsaved        bool                                     // the table may lack some of the gaps
		mappings           map[string][]checkpoint.PartitionMapping // by topic: how its rows are spread, and from which position on
		sweepDue           bool                                     // there may be rows to remove
		missing            []uint64                                 // positions of rows that cannot be removed because they have no outcome
		changed            chan struct{}                            // closed when rows are added
		err                error

		revoked  []outboxRowRef  // rows that lost their positions, until the positionAssigner releases them
		rekeyed  bool            // some of them have another topic or key now
		edited   map[uint64]bool // the first positions of pages that must be saved before rows are sent
		vanished revokedSpans

		unsent        uint64           // earlier relays handed over no row from this position on
		lastForwarded uint64           // the last position that this relay handed over
		returned      map[int64]uint64 // by reader: the row that it has returned, which may be about to be handed over
		closed        bool
	}
}

// openQueue reads the state that an earlier relay saved.
func (l *lease) openQueue(ctx context.Context, again bool, log *slog.Logger) (*queue, error) {
	q := &queue{ctx: ctx, lease: l, resend: again, log: log, sweepLimit: sweepMax} // identify replaces the lease by one for the current table
	q.mu.known, q.mu.partitionIDs, q.mu.from, q.mu.changed = make(idSet), make(map[broker.TopicPartition]int32), []uint64{0}, make(chan struct{})
	q.mu.edited, q.mu.returned = make(map[uint64]bool), make(map[int64]uint64)
	if err := q.watchRowSecurity(ctx, l.db); err != nil {
		return nil, err
	}
	var checkpoints []byte
	if err := l.queryRow(ctx, l.db, []any{&q.mu.saved, &checkpoints}, `select next, marks from {_relay}`); err != nil {
		return nil, err
	}
	q.mu.next = q.mu.saved
	before, err := q.loadCheckpointExtras(checkpoints)
	if err != nil {
		return nil, err
	}
	q.checkPostgresTimeline(ctx, before.Timeline)
	if err := q.checkReloaded(ctx, &before); err != nil {
		return nil, err
	}
	if err := q.applyCheckpointLocked(checkpoints); err != nil {
		return nil, err
	}
	if err := q.readPages(ctx); err != nil {
		return nil, err
	}
	// After a restore or a failover, the database may lack rows that an earlier relay sent. So new rows must not get the
	// positions of those rows.
	q.mu.next = firstPosition(q.mu.next)
	if q.mu.unsent = q.mu.next; before.Closed != 0 && before.Closed+1 == l.generation {
		q.mu.unsent = before.Unsent
	}
	restored, err := q.hasRestoredPages(ctx, &before)
	if err != nil {
		return nil, err
	}
	if err := q.checkIdentity(ctx, before.Outbox, restored); err != nil {
		return nil, err
	}
	if err := q.upgrade(ctx); err != nil {
		return nil, err
	}
	if q.mu.read = q.mu.next; len(q.mu.pages) > 0 {
		q.mu.read = q.mu.pages[0].first
	}
	return q, nil
}

func (q *queue) readPages(ctx context.Context) error {
	var first uint64
	var text string
	return q.lease.queryInTx(ctx, q.lease.db, func() error {
		numbers, err := q.lease.dialect.parseArray(text)
		if err != nil {
			return err
		}
		p, err := parsePage(first, numbers)
		if err != nil {
			return err
		}
		q.addLocked(p)
		q.mu.next = max(q.mu.next, p.end())
		return nil
	}, []any{&first, &text}, `select first, cast("rows" {as text}) from {_order} order by first`)
}

// addLocked adds a page after all others.
func (q *queue) addLocked(p page) {
	q.mu.pages = append(q.mu.pages, p)
	for i, id := range p.rows {
		if p.partitionIDs[i] != absentPartition {
			q.mu.known.add(id)
		}
	}
	close(q.mu.changed)
	q.mu.changed = make(chan struct{})
}

// Validate implements omnibus.Journal.
func (q *queue) Validate() error { return nil }

// Open implements omnibus.Journal.
func (q *queue) Open() (journal.Queue, error) { return q, nil }

// Oldest implements journal.Queue, like the following methods.
func (q *queue) Oldest() uint64 {
	q.mu.Lock()
	defer q.mu.Unlock()
	if len(q.mu.pages) > 0 {
		return q.mu.pages[0].first
	}
	return q.mu.next
}

func (q *queue) NextPosition() uint64 {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.mu.next
}

func (q *queue) ReadablePosition() uint64 { return q.NextPosition() - 1 }

func (q *queue) WaitReadable(ctx context.Context, position uint64) error {
	for {
		q.mu.Lock()
		next, changed, err := q.mu.next, q.mu.changed, q.mu.err
		q.mu.Unlock()
		if next > position || err != nil {
			return err
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
}

func (q *queue) ReadFrom(position uint64) journal.QueueReader {
	return &reader{queue: q, number: q.readers.Add(1), next: position, limit: readFirst}
}

func (q *queue) Count(from uint64) int64 {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.countLocked(from)
}

func (q *queue) countLocked(from uint64) (rows int64) {
	for i := range q.mu.pages {
		if p := &q.mu.pages[i]; p.end() > from {
			rows += int64(p.end() - max(p.first, from))
		}
	}
	return rows
}

func (q *queue) Has(position uint64) bool {
	saved, ok := q.row(position)
	if !ok {
		return false
	}
	now, err := q.lease.withCurrentChecksums(q.ctx, q.lease.db, []outboxRowRef{saved})
	return err != nil || now[0] == saved && saved.sum != 0 || q.revokePositions(q.ctx, q.lease.db, now) != nil // after an error the row is not given up
}

// row returns the row at a position, unless it is absent.
func (q *queue) row(position uint64) (r outboxRowRef, ok bool) {
	q.mu.Lock()
	defer q.mu.Unlock()
	p, i := q.findLocked(position)
	if p == nil {
		return r, false
	}
	return p.row(i), true
}

// findLocked returns the page and the index of a position, or nil if it is absent.
func (q *queue) findLocked(position uint64) (p *page, i int) {
	pages := q.pagesLocked(position)
	if len(pages) == 0 || position < pages[0].first || pages[0].partitionIDs[position-pages[0].first] == absentPartition {
		return nil, 0
	}
	return &pages[0], int(position - pages[0].first)
}

// pagesLocked returns the pages that end after a position.
func (q *queue) pagesLocked(position uint64) []page {
	return q.mu.pages[sort.Search(len(q.mu.pages), func(i int) bool { return q.mu.pages[i].end() > position }):]
}

func (q *queue) Checkpoint() []byte {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.mu.checkpoint
}

// Completed implements journal.Queue.
func (q *queue) Completed() *journal.CompletedSet { return &q.completed }

// MissingPositions implements journal.Queue.
func (q *queue) MissingPositions() []uint64 {
	q.mu.Lock()
	defer q.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(q.mu.missing), q.completed.Has)
}

// Save saves checkpoints. It leaves the removal of rows to sweep.
func (q *queue) Save(text []byte, _ uint64) error {
	q.saving.Lock()
	defer q.saving.Unlock()
	return q.saveLocked(q.ctx, q.lease.db, text)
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
		q.markGapsUnsaved()
		q.stopIfFatal(err)
		return err
	}
	q.mu.Lock()
	defer q.mu.Unlock()
	q.mu.saved = next
	clear(q.mu.edited)
	return q.applyCheckpointLocked(checkpoints)
}

// applyCheckpointLocked applies checkpoints that were saved in the table.
func (q *queue) applyCheckpointLocked(text []byte) error {
	checkpoints, err := checkpoint.Parse(text)
	if err != nil {
		return fmt.Errorf("the checkpoint of the outbox: %w", err)
	}
	q.mu.checkpoint, q.mu.awaitingDeadLetter, q.mu.sweepDue = text, make(map[uint64]bool), true
	q.mu.mappings, q.mu.producerIDs = make(map[string][]checkpoint.PartitionMapping), make(map[int32]idempotence.ProducerID)
	for name, topic := range checkpoints.Topics {
		q.mu.mappings[name] = append([]checkpoint.PartitionMapping{{Partitions: topic.Partitions, Rule: topic.Rule}}, topic.Grown...)
		for partition, m := range topic.ByPartition {
			n := q.partitionIDLocked(broker.TopicPartition{Topic: name, Partition: partition})
			q.mu.from[n], q.mu.producerIDs[n] = m.From, idempotence.ProducerID{ID: m.ProducerID, Epoch: m.Epoch}
			for _, position := range m.Rejected {
				q.mu.awaitingDeadLetter[position] = true
			}
		}
	}
	maps.DeleteFunc(q.mu.gaps, func(in broker.TopicPartition, g sequenceGap) bool {
		n := q.partitionIDLocked(in)
		return g.producerID() != q.mu.producerIDs[n] || g.Position < q.mu.from[n]
	})
	return nil
}

func (q *queue) partitionIDLocked(p broker.TopicPartition) int32 {
	n := q.mu.partitionIDs[p]
	if n == 0 {
		n = int32(len(q.mu.from))
		q.mu.partitionIDs[p] = n
		q.mu.from = append(q.mu.from, 0)
	}
	return n
}

// RecordPartition implements journal.ExternalQueue.
func (q *queue) RecordPartition(position uint64, topic string, partition int32) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.mu.lastForwarded = max(q.mu.lastForwarded, position)
	if p, i := q.findLocked(position); p != nil {
		p.partitionIDs[i] = q.partitionIDLocked(broker.TopicPartition{Topic: topic, Partition: partition})
		q.mu.sweepDue = q.mu.sweepDue || position < q.mu.from[p.partitionIDs[i]]
	}
}

// mappingAt returns how the topic's row at a position gets its partition, and the next position at which that changes.
func (q *queue) mappingAt(topic string, position uint64) (of checkpoint.PartitionMapping, end uint64) {
	q.mu.Lock()
	defer q.mu.Unlock()
	for _, s := range q.mu.mappings[topic] {
		if s.From > position {
			return of, s.From
		}
		of = s
	}
	return of, math.MaxUint64
}

func (q *queue) ResendsInDoubt() bool { return q.resend }

// ResendOptionName returns the name of the option that makes Again return true.
func (q *queue) ResendOptionName() string { return "omnibus relay --on-doubt again (Relay.Again)" }

func (q *queue) Err() error {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.mu.err
}

func (q *queue) Close() (err error) {
	for err == nil && q.sweepDue() {
		err = q.sweepFinishedRows(q.ctx)
	}
	if err != nil {
		return err
	}
	q.mu.Lock()
	q.mu.closed = true
	q.mu.Unlock()
	return q.Save(q.Checkpoint(), 0)
}

// rowsFrom returns rows from a position on that may exist, at most the given number.
func (q *queue) rowsFrom(position uint64, most int) []outboxRowRef {
	return q.selectRows(position, math.MaxUint64, most, func(to int32) bool { return to != absentPartition })
}

// selectRows returns rows in [from, end) that are selected by their page.partitionIDs, at most the given number.
func (q *queue) selectRows(from, end uint64, most int, selected func(to int32) bool) (rows []outboxRowRef) {
	q.mu.Lock()
	defer q.mu.Unlock()
	for _, p := range q.pagesLocked(from) {
		for i := int(max(from, p.first) - p.first); i < len(p.partitionIDs); i++ {
			if len(rows) == most || p.first+uint64(i) >= end {
				return rows
			}
			if selected(p.partitionIDs[i]) {
				if len(rows) == cap(rows) {
					rows = slices.Grow(rows, min(most-len(rows), max(len(rows), len(p.partitionIDs)-i)))
				}
				rows = append(rows, p.row(i))
			}
		}
	}
	return rows
}

func (q *queue) markReadUpTo(position uint64) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.mu.read = max(q.mu.read, position)
}

// markRowsRemoved records rows that a relay has moved to the rejected ones.
func (q *queue) markRowsRemoved(rows ...outboxRowRef) {
	q.mu.Lock()
	defer q.mu.Unlock()
	for _, r := range rows {
		if p, i := q.findLocked(r.position); p != nil {
			p.partitionIDs[i] = absentPartition
			q.mu.known.remove(r.id)
			q.mu.sweepDue = true // the page may have no other rows
		}
	}
}
