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
	"github.com/omnibus-kafka/omnibus/internal/journal"
	"github.com/omnibus-kafka/omnibus/internal/recovery"
)

// openMax is the number of rows that may have a position at the same time. It bounds the memory for them.
const openMax = 1_000_000

// queue gives a producer access to the table's rows by their positions. It implements journal.Queue.
type queue struct {
	ctx   context.Context // context of the relay's statements
	lease *lease
	again bool
	log   *slog.Logger

	timeline string                 // of Postgres, or ""
	held     *held                  // nil unless refused rows hold back their keys
	trouble  atomic.Pointer[error]  // why rows get no positions
	fatal    atomic.Pointer[error]  // see endIfWrong
	warning  atomic.Pointer[string] // about row level security
	readers  atomic.Int64           // how many there have been
	// saving is held while the relay's tables change, until mu has the same changes. It is locked after held, and before mu.
	saving sync.Mutex
	tally  journal.Tally

	mu struct {
		sync.Mutex
		marks   []byte
		pages   []page
		next    uint64
		saved   uint64                          // next, as saved in the table
		read    uint64                          // position up to which the first reader has read
		known   idSet                           // the ids of all rows in pages, and in revoked
		places  map[broker.TopicPartition]int32 // a number for each partition that got rows, from 1 on
		from    []uint64                        // by these numbers: rows before the position are finished, as saved marks show
		keeping map[uint64]bool                 // refused rows that are still to be moved
		numbers map[int32]recovery.ProducerID   // by the same numbers
		gaps    map[broker.TopicPartition]gap
		unnoted bool                                     // the table may lack some of the gaps
		spreads map[string][]checkpoint.PartitionMapping // by topic: how its rows are spread, and from which position on
		due     bool                                     // there may be rows to remove
		missing []uint64                                 // positions of rows that cannot be removed because they have no outcome
		changed chan struct{}                            // closed when rows are added
		err     error

		revoked  []positioned    // rows that lost their positions, until the planner releases them
		rekeyed  bool            // some of them have another topic or key now
		edited   map[uint64]bool // the first positions of pages that must be saved before rows are sent
		vanished spans

		unsent uint64           // earlier relays handed over no row from this position on
		handed uint64           // the last position that this relay handed over
		lent   map[int64]uint64 // by reader: the row that it has returned, which may be about to be handed over
		closed bool
	}
}

// open reads the state that an earlier relay saved.
func (l *lease) open(ctx context.Context, again bool, log *slog.Logger) (*queue, error) {
	q := &queue{ctx: ctx, lease: l, again: again, log: log} // identify replaces the lease by one for the current table
	q.mu.known, q.mu.places, q.mu.from, q.mu.changed = make(idSet), make(map[broker.TopicPartition]int32), []uint64{0}, make(chan struct{})
	q.mu.edited, q.mu.lent = make(map[uint64]bool), make(map[int64]uint64)
	if err := q.watchPolicies(ctx, l.db); err != nil {
		return nil, err
	}
	var marks []byte
	if err := l.row(ctx, l.db, []any{&q.mu.saved, &marks}, `select next, marks from {_relay}`); err != nil {
		return nil, err
	}
	q.mu.next = q.mu.saved
	before, err := q.readNotes(marks)
	if err != nil {
		return nil, err
	}
	q.checkTimeline(ctx, before.Timeline)
	if err := q.takeLocked(marks); err != nil {
		return nil, err
	}
	if err := q.readPages(ctx); err != nil {
		return nil, err
	}
	// After a restore or a failover, the database may lack rows that an earlier relay sent. So new rows must not get the
	// positions of those rows.
	q.mu.next = journal.NextLife(q.mu.next)
	if q.mu.unsent = q.mu.next; before.Closed != 0 && before.Closed+1 == l.generation {
		q.mu.unsent = before.Unsent
	}
	if err := q.identify(ctx, before.Outbox); err != nil {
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
	return q.lease.rows(ctx, q.lease.db, func() error {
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
	}, []any{&first, &text}, `select first, cast(rows as text) from {_order} order by first`)
}

// addLocked adds a page after all others.
func (q *queue) addLocked(p page) {
	q.mu.pages = append(q.mu.pages, p)
	for i, id := range p.rows {
		if p.to[i] != absent {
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

func (q *queue) Next() uint64 {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.mu.next
}

func (q *queue) Readable() uint64 { return q.Next() - 1 }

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
	return &reader{queue: q, number: q.readers.Add(1), next: position}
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
	now, err := q.lease.current(q.ctx, q.lease.db, []positioned{saved})
	return err != nil || now[0] == saved && saved.sum != 0 || q.revoke(q.ctx, q.lease.db, now) != nil // after an error the row is not given up
}

// row returns the row at a position, unless it is absent.
func (q *queue) row(position uint64) (r positioned, ok bool) {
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
	if len(pages) == 0 || position < pages[0].first || pages[0].to[position-pages[0].first] == absent {
		return nil, 0
	}
	return &pages[0], int(position - pages[0].first)
}

// pagesLocked returns the pages that end after a position.
func (q *queue) pagesLocked(position uint64) []page {
	return q.mu.pages[sort.Search(len(q.mu.pages), func(i int) bool { return q.mu.pages[i].end() > position }):]
}

func (q *queue) Marks() []byte {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.mu.marks
}

// Tally implements journal.Queue.
func (q *queue) Tally() *journal.Tally { return &q.tally }

// Missing implements journal.Queue.
func (q *queue) Missing() []uint64 {
	q.mu.Lock()
	defer q.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(q.mu.missing), q.tally.Has)
}

// Save saves marks. It leaves the removal of rows to sweep.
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
	edited, marks := len(q.mu.edited) > 0, q.mu.marks
	q.mu.Unlock()
	if !edited {
		return nil
	}
	return q.saveLocked(ctx, on, marks)
}

// saveLocked saves marks and the edited pages, while q.saving is held.
func (q *queue) saveLocked(ctx context.Context, on connection, marks []byte) error {
	var pages []pageUpdate
	q.mu.Lock()
	for first := range q.mu.edited {
		pages = append(pages, pageUpdate{first, q.pagesLocked(first)[0].numbers(nil)})
	}
	q.mu.Unlock()
	next := uint64(0)
	err := q.lease.atomically(ctx, on, func(tx statements) (err error) {
		if next, err = q.writeMarks(ctx, tx, marks); err != nil {
			return err
		}
		return q.lease.updatePages(ctx, tx, pages)
	})
	if err != nil {
		q.keepGaps()
		q.endIfWrong(err)
		return err
	}
	q.mu.Lock()
	defer q.mu.Unlock()
	q.mu.saved = next
	clear(q.mu.edited)
	return q.takeLocked(marks)
}

// takeLocked takes over marks that were saved in the table.
func (q *queue) takeLocked(text []byte) error {
	marks, err := checkpoint.Parse(text)
	if err != nil {
		return fmt.Errorf("the marks of the outbox: %w", err)
	}
	q.mu.marks, q.mu.keeping, q.mu.due = text, make(map[uint64]bool), true
	q.mu.spreads, q.mu.numbers = make(map[string][]checkpoint.PartitionMapping), make(map[int32]recovery.ProducerID)
	for name, topic := range marks.Topics {
		q.mu.spreads[name] = append([]checkpoint.PartitionMapping{{Partitions: topic.Partitions, Rule: topic.Rule}}, topic.Grown...)
		for partition, m := range topic.Of {
			n := q.placeLocked(broker.TopicPartition{Topic: name, Partition: partition})
			q.mu.from[n], q.mu.numbers[n] = m.From, recovery.ProducerID{ID: m.ProducerID, Epoch: m.Epoch}
			for _, position := range m.Refused {
				q.mu.keeping[position] = true
			}
		}
	}
	maps.DeleteFunc(q.mu.gaps, func(in broker.TopicPartition, g gap) bool {
		n := q.placeLocked(in)
		return g.numbers() != q.mu.numbers[n] || g.Position < q.mu.from[n]
	})
	return nil
}

func (q *queue) placeLocked(p broker.TopicPartition) int32 {
	n := q.mu.places[p]
	if n == 0 {
		n = int32(len(q.mu.from))
		q.mu.places[p] = n
		q.mu.from = append(q.mu.from, 0)
	}
	return n
}

// Handed implements journal.Table.
func (q *queue) Handed(position uint64, topic string, partition int32) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.mu.handed = max(q.mu.handed, position)
	if p, i := q.findLocked(position); p != nil {
		p.to[i] = q.placeLocked(broker.TopicPartition{Topic: topic, Partition: partition})
		q.mu.due = q.mu.due || position < q.mu.from[p.to[i]]
	}
}

// spread returns how the topic's row at a position gets its partition, and the next position at which that changes.
func (q *queue) spread(topic string, position uint64) (of checkpoint.PartitionMapping, end uint64) {
	q.mu.Lock()
	defer q.mu.Unlock()
	for _, s := range q.mu.spreads[topic] {
		if s.From > position {
			return of, s.From
		}
		of = s
	}
	return of, math.MaxUint64
}

func (q *queue) Again() bool { return q.again }

// AgainOption returns the name of the option that makes Again return true.
func (q *queue) AgainOption() string { return "omnibus relay --on-doubt again (Relay.Again)" }

func (q *queue) Err() error {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.mu.err
}

func (q *queue) Close() (err error) {
	for err == nil && q.sweepDue() {
		err = q.sweep(q.ctx)
	}
	if err != nil {
		return err
	}
	q.mu.Lock()
	q.mu.closed = true
	q.mu.Unlock()
	return q.Save(q.Marks(), 0)
}

// behind returns rows from a position on that may exist, at most the given number.
func (q *queue) behind(position uint64, most int) []positioned {
	return q.collect(position, math.MaxUint64, most, func(to int32) bool { return to != absent })
}

// collect returns rows in [from, end) that are selected by their page.to, at most the given number.
func (q *queue) collect(from, end uint64, most int, selected func(to int32) bool) (rows []positioned) {
	q.mu.Lock()
	defer q.mu.Unlock()
	for _, p := range q.pagesLocked(from) {
		for i := int(max(from, p.first) - p.first); i < len(p.to); i++ {
			if len(rows) == most || p.first+uint64(i) >= end {
				return rows
			}
			if selected(p.to[i]) {
				if len(rows) == cap(rows) {
					rows = slices.Grow(rows, min(most-len(rows), max(len(rows), len(p.to)-i)))
				}
				rows = append(rows, p.row(i))
			}
		}
	}
	return rows
}

func (q *queue) readUpTo(position uint64) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.mu.read = max(q.mu.read, position)
}

// noteAbsent notes rows that a relay has moved to the refused ones.
func (q *queue) noteAbsent(rows ...positioned) {
	q.mu.Lock()
	defer q.mu.Unlock()
	for _, r := range rows {
		if p, i := q.findLocked(r.position); p != nil {
			p.to[i] = absent
			q.mu.known.remove(r.id)
			q.mu.due = true // the page may have no other rows
		}
	}
}
