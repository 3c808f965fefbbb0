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
	"github.com/omnibus-kafka/omnibus/internal/journal"
	"github.com/omnibus-kafka/omnibus/internal/recovery"
	"github.com/omnibus-kafka/omnibus/internal/resume"
)

// openMax is the number of rows that may have a position at the same time. It bounds the memory for them.
const openMax = 1_000_000

// queue gives a producer access to the table's rows by their positions. It implements journal.Queue.
type queue struct {
	ctx   context.Context // context of the relay's statements
	lease *lease
	again bool
	log   *slog.Logger

	leaving leaving               // used by the planner only
	held    *held                 // nil unless refused rows hold back their keys
	trouble atomic.Pointer[error] // why rows get no positions
	saving  sync.Mutex            // held while the marks in the table change
	tally   journal.Tally

	mu struct {
		sync.Mutex
		marks   []byte
		pages   []page
		next    uint64
		saved   uint64                          // next, as saved in the table
		read    uint64                          // position up to which the first reader has read
		known   idSet                           // the ids of all rows in pages
		places  map[broker.TopicPartition]int32 // a number for each partition that got rows, from 1 on
		from    []uint64                        // by these numbers: rows before the position are finished, as saved marks show
		keeping map[uint64]bool                 // refused rows that are still to be moved
		numbers map[int32]recovery.ProducerID   // by the same numbers
		gaps    map[broker.TopicPartition]gap
		unnoted bool                       // the table may lack some of the gaps
		spreads map[string][]resume.Spread // by topic: how its rows are spread, and from which position on
		due     bool                       // there may be rows to remove
		missing []uint64                   // positions of rows that cannot be removed because they have no outcome
		changed chan struct{}              // closed when rows are added
		err     error
	}
}

// page has the rows of consecutive positions, in the order of their ids.
type page struct {
	first uint64
	rows  []int64
	to    []int32 // the number of each row's partition; 0 if it is not known, or absent
}

// absent marks a row that the table no longer has. Its id may appear again if the sequence is set back.
const absent = -1

func (p *page) end() uint64 { return p.first + uint64(len(p.rows)) }

// open reads the state that an earlier relay saved.
func (l *lease) open(ctx context.Context, again bool, log *slog.Logger) (*queue, error) {
	q := &queue{ctx: ctx, lease: l, again: again, log: log} // identify replaces the lease by one for the current table
	q.mu.known, q.mu.places, q.mu.from, q.mu.changed = make(idSet), make(map[broker.TopicPartition]int32), []uint64{0}, make(chan struct{})
	var marks []byte
	if err := l.row(ctx, l.db, []any{&q.mu.saved, &marks}, `select next, marks from {_relay}`); err != nil {
		return nil, err
	}
	q.mu.next = q.mu.saved
	if err := q.findGaps(marks); err != nil {
		return nil, err
	}
	if err := q.takeLocked(marks); err != nil {
		return nil, err
	}
	if err := q.readPages(ctx); err != nil {
		return nil, err
	}
	// After a restore or a failover, the database may lack rows that an earlier relay sent. So new rows must not get the
	// positions of those rows.
	q.mu.next = journal.NextLife(q.mu.next)
	if err := q.identify(ctx); err != nil {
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
		ids, err := q.lease.dialect.parseArray(text)
		if err != nil {
			return err
		}
		p := page{first: first, rows: ids}
		q.addLocked(p)
		q.mu.next = max(q.mu.next, p.end())
		return nil
	}, []any{&first, &text}, `select first, cast(rows as text) from {_order} order by first`)
}

// addLocked adds a page after all others.
func (q *queue) addLocked(p page) {
	p.to = make([]int32, len(p.rows))
	q.mu.pages = append(q.mu.pages, p)
	for i, id := range p.rows {
		if id == noID {
			p.to[i] = absent
		} else {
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
	return &reader{queue: q, next: position}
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
	id, ok := q.row(position)
	if !ok {
		return false
	}
	there := false
	err := q.lease.row(q.ctx, q.lease.db, []any{&there}, `select exists (select 1 from {rows} where id = $1 and {same})`, id)
	return there || err != nil // if the query fails, the row is not given up
}

// row returns the id of the row at a position, unless it is absent.
func (q *queue) row(position uint64) (id int64, ok bool) {
	q.mu.Lock()
	defer q.mu.Unlock()
	p := q.pageLocked(position)
	if p == nil || position < p.first || p.to[position-p.first] == absent {
		return 0, false
	}
	return p.rows[position-p.first], true
}

// pageLocked returns the first page that ends after a position, or nil.
func (q *queue) pageLocked(position uint64) *page {
	i := sort.Search(len(q.mu.pages), func(i int) bool { return q.mu.pages[i].end() > position })
	if i == len(q.mu.pages) {
		return nil
	}
	return &q.mu.pages[i]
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
func (q *queue) Save(text []byte, _ uint64) (err error) {
	q.saving.Lock()
	defer q.saving.Unlock()
	gaps, _ := q.takeGaps()
	defer func() {
		if err != nil {
			q.keepGaps()
		}
	}()
	marks, err := q.lease.annotate(text, gaps)
	if err != nil {
		return err
	}
	next := q.Next()
	const statement = `update {_relay} set marks = $1, next = $2 where generation = $3`
	if err := changed(q.lease.exec(q.ctx, q.lease.db, statement, marks, int64(next), q.lease.generation)); err != nil {
		return err
	}
	q.mu.Lock()
	defer q.mu.Unlock()
	q.mu.saved = next
	return q.takeLocked(text)
}

// takeLocked takes over marks that were saved in the table.
func (q *queue) takeLocked(text []byte) error {
	marks, err := resume.ParseMarks(text)
	if err != nil {
		return fmt.Errorf("the marks of the outbox: %w", err)
	}
	q.mu.marks, q.mu.keeping, q.mu.due = text, make(map[uint64]bool), true
	q.mu.spreads, q.mu.numbers = make(map[string][]resume.Spread), make(map[int32]recovery.ProducerID)
	for name, topic := range marks.Topics {
		q.mu.spreads[name] = append([]resume.Spread{{Partitions: topic.Partitions, Rule: topic.Rule}}, topic.Grown...)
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

// Handed implements journal.Tracker.
func (q *queue) Handed(position uint64, topic string, partition int32) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if p := q.pageLocked(position); p != nil && position >= p.first {
		if to := &p.to[position-p.first]; *to != absent {
			*to = q.placeLocked(broker.TopicPartition{Topic: topic, Partition: partition})
			q.mu.due = q.mu.due || position < q.mu.from[*to]
		}
	}
}

// spread returns how the topic's row at a position gets its partition, and the next position at which that changes.
func (q *queue) spread(topic string, position uint64) (of resume.Spread, end uint64) {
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
	return err
}

// positioned is a row with its position.
type positioned struct {
	position uint64
	id       int64
}

// behind returns rows from a position on that may exist, at most the given number.
func (q *queue) behind(position uint64, most int) (rows []positioned) {
	q.mu.Lock()
	defer q.mu.Unlock()
	i := sort.Search(len(q.mu.pages), func(i int) bool { return q.mu.pages[i].end() > position })
	for _, p := range q.mu.pages[i:] {
		for k, id := range p.rows {
			if at := p.first + uint64(k); at >= position && p.to[k] != absent {
				if rows = append(rows, positioned{at, id}); len(rows) == most {
					return rows
				}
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

// noteAbsent notes rows that the table no longer has.
func (q *queue) noteAbsent(rows []positioned) {
	q.mu.Lock()
	defer q.mu.Unlock()
	for _, r := range rows {
		if p := q.pageLocked(r.position); p != nil && r.position >= p.first {
			q.removeLocked(p, int(r.position-p.first))
			q.mu.due = true // the page may have no other rows
		}
	}
}

func (q *queue) removeLocked(p *page, i int) {
	if p.to[i] != absent {
		p.to[i] = absent
		q.mu.known.remove(p.rows[i])
	}
}
