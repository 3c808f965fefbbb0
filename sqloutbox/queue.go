package sqloutbox

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"iter"
	"log/slog"
	"math"
	"math/bits"
	"slices"
	"sort"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/omnibus-kafka/omnibus/internal/broker"
	"github.com/omnibus-kafka/omnibus/internal/checkpoint"
	"github.com/omnibus-kafka/omnibus/internal/idempotence"
	"github.com/omnibus-kafka/omnibus/internal/journal"
)

// openRowsMax is the number of rows that may have a position at the same time. It bounds the memory for them.
const openRowsMax = 1_000_000

// queue gives a producer access to the table's rows by their positions. It implements forwarder.Source.
type queue struct {
	ctx    context.Context // context of the relay's statements
	lease  *lease
	resend bool
	log    *slog.Logger
	tracer relayTracer // or nil

	encoder *rowEncoder // nil if no relay has encoded the table's rows

	sizeLimit sizeLimit
	timeline  string                 // see checkTimeline
	created   string                 // see checkReloaded
	held      *heldKeys              // nil unless rejected rows hold back their keys
	lastErr   atomic.Pointer[error]  // why rows get no positions
	fatal     atomic.Pointer[error]  // see stopIfFatal
	warning   atomic.Pointer[string] // see checkTables
	guarded   bool                   // the outbox is known to have its guard
	guardErr  error                  // why the guard could not be added
	readers   atomic.Int64           // how many there have been

	viewChecked atomic.Bool // see checkViewTable
	moving      atomic.Bool // moveToRejected is under way
	gapsUnsaved atomic.Bool // the table may lack some of mu.gaps

	// saving is held while the relay's tables change, until mu has the same changes. It is locked after heldKeys, and before mu.
	saving     sync.Mutex
	sweepLimit int // guarded by saving
	// rejectedKeys has the keys of the rejected rows that are not overtaken, or is nil if they must be read. It is guarded by saving.
	rejectedKeys map[keyHash]bool
	completed    journal.CompletedSet

	mu struct {
		sync.Mutex
		checkpoint   []byte
		pages        []page
		next         uint64
		saved        uint64                           // next, as saved in the table
		read         uint64                           // position up to which the first reader has read
		known        idSet                            // the ids of all rows in pages and in revoked, and of the deferred ones
		topicIDs     map[string]int32                 // a number for each topic whose rows were read, from 1 on
		partitionIDs map[broker.TopicPartition]int32  // a number for each partition that got rows, from 1 on
		from         []uint64                         // by these numbers: rows before the position are finished, as saved checkpoints show
		awaitingMove map[uint64]bool                  // rejected rows that are still to be moved
		producerIDs  map[int32]idempotence.ProducerID // by the same numbers
		gaps         map[broker.TopicPartition]sequenceGap
		mappings     map[string][]checkpoint.PartitionMapping // by topic: how its rows are spread, and from which position on
		sweepDue     bool                                     // there may be rows to remove
		missing      []uint64                                 // positions of rows that cannot be removed because they have no outcome
		changed      chan struct{}                            // closed when rows are added
		err          error

		revoked  []rowRef        // rows that lost their positions, until the positionAssigner releases them
		rekeyed  bool            // some of them have another topic or key now
		edited   map[uint64]bool // the first positions of pages that must be saved before rows are sent
		vanished revokedSpans

		schemas *savedSchemas // only the encoder changes it

		unsent        uint64           // earlier relays handed over no row from this position on
		lastForwarded uint64           // the last position that this relay handed over
		returned      map[int64]uint64 // by reader: the row that it has returned, which may be about to be handed over
		closed        bool
	}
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

// row returns the row at a position, unless it is absent.
func (q *queue) row(position uint64) (r rowRef, ok bool) {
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

func (q *queue) countLocked(from uint64) (rows int64) {
	for i := range q.mu.pages {
		if p := &q.mu.pages[i]; p.end() > from {
			rows += int64(p.end() - max(p.first, from))
		}
	}
	return rows
}

// isEmpty reports whether no row has a position.
func (q *queue) isEmpty() bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	return len(q.mu.known) == 0
}

func (q *queue) isKnown(id int64) bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.mu.known.has(id)
}

// hasRoom reports whether more rows may get positions now.
func (q *queue) hasRoom() bool { return q.hasRoomUpTo(unreadMax) }

// hasRoomUpTo is hasRoom with another limit for the unread rows.
func (q *queue) hasRoomUpTo(unread int64) bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.countLocked(q.mu.read) < unread && q.countLocked(0) < openRowsMax
}

// rowsFrom returns rows from a position on that may exist, at most the given number.
func (q *queue) rowsFrom(position uint64, most int) []rowRef {
	return q.selectRows(position, math.MaxUint64, most, isPresent)
}

// selectRows returns rows in [from, end) that are selected by their page.partitionIDs, at most the given number.
func (q *queue) selectRows(from, end uint64, most int, selected func(to int32) bool) (rows []rowRef) {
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

// chunks returns the selected rows before end, pageMax at a time. The queue may change in between.
func (q *queue) chunks(end uint64, selected func(to int32) bool) iter.Seq[[]rowRef] {
	return func(yield func([]rowRef) bool) {
		for from := uint64(0); ; {
			rows := q.selectRows(from, end, pageMax, selected)
			if len(rows) == 0 {
				return
			}
			if from = rows[len(rows)-1].position + 1; !yield(rows) {
				return
			}
		}
	}
}

func (q *queue) markReadUpTo(position uint64) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.mu.read = max(q.mu.read, position)
}

// markRowsRemoved records rows that a relay has moved to the rejected ones.
func (q *queue) markRowsRemoved(rows ...rowRef) {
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

func (q *queue) partitionIDLocked(p broker.TopicPartition) int32 {
	n := q.mu.partitionIDs[p]
	if n == 0 {
		n = int32(len(q.mu.from))
		q.mu.partitionIDs[p] = n
		q.mu.from = append(q.mu.from, 0)
	}
	return n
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

// stopIfFatal makes the positionAssigner end the relay if an error needs a change by a person. The producer would retry forever.
func (q *queue) stopIfFatal(err error) {
	if isFatal(err) {
		q.fatal.Store(&err)
	}
}

// checkTables runs the dialect's periodic checks. It logs new warnings, and keeps them for the status.
func (q *queue) checkTables(ctx context.Context, on connection) error {
	var warnings []string
	before := cmp.Or(q.warning.Load(), new(""))
	for _, c := range q.lease.dialect.periodicChecks(q) {
		text, err := c.run(ctx, q.lease, on)
		if err != nil {
			return err
		}
		if text == "" {
			continue
		}
		if warnings = append(warnings, text); !strings.Contains(*before, text) {
			q.log.Warn(c.risk, "error", text)
		}
	}
	q.warning.Store(new(strings.Join(warnings, "; ")))
	return nil
}

// warnOfInsertOrder warns once in the life of a Relay. It is not a trouble of the status, because no row waits for it.
func (q *queue) warnOfInsertOrder(cause string) {
	q.lease.orderWarning.Do(func() {
		q.log.Warn("events are sent in the order of their inserts, which may differ from that of their commits", "error", cause)
	})
}

// missingOrderTrigger returns a cause for warnOfInsertOrder.
func missingOrderTrigger(t Table, purpose string) string {
	return fmt.Sprintf("%s lacks the trigger that %s: run `omnibus relay init DATABASE --table %[1]s` as the table's owner, "+
		"with --order insert if programs lock their rows first", t, purpose)
}

// rowRef is a row with its position.
type rowRef struct {
	position uint64
	id       int64
	sum      checksum
}

func idsOf(rows []rowRef) []int64 {
	ids := make([]int64, len(rows))
	for i, r := range rows {
		ids[i] = r.id
	}
	return ids
}

// excludeRows removes the rows that have the ids of others.
func excludeRows(rows, others []rowRef) []rowRef {
	ids := newIDSet(idsOf(others))
	return slices.DeleteFunc(rows, func(r rowRef) bool { return ids.has(r.id) })
}

// page has the rows of consecutive positions, in the order of their ids. It is a row of {_order}, whose column rows has the ids,
// then checksumSeparator, then the checksums. Pages of format 1 have only the ids.
type page struct {
	first        uint64
	rows         []int64
	sums         []checksum // nil until a page of format 1 is upgraded
	partitionIDs []int32    // the number of each row's partition; 0 if it is not known, or absentPartition
	topicIDs     []int32    // the number of each row's topic; 0 until a reader has returned the row
}

const (
	// absentPartition marks a position that no longer has a row. It is saved as noID: if the id appears again, it gets a new position.
	absentPartition = -1
	// checksumSeparator is the number between the ids and the checksums of a saved page.
	checksumSeparator = noID + 1
)

// isPresent reports whether a position with a given value in page.partitionIDs has a row.
func isPresent(partitionID int32) bool { return partitionID != absentPartition }

func newPage(first uint64, rows []rowRef) page {
	p := page{first, make([]int64, len(rows)), make([]checksum, len(rows)), make([]int32, len(rows)), make([]int32, len(rows))}
	for i, r := range rows {
		p.rows[i], p.sums[i] = r.id, r.sum
	}
	return p
}

// parsePage is the reverse of page.encode and dialect.formatArray.
func parsePage(first uint64, text string) (page, error) {
	var numbers []int64
	for part := range strings.SplitSeq(strings.Trim(text, "{}[]"), ",") {
		n, err := strconv.ParseInt(part, 10, 64)
		if err != nil {
			return page{}, fmt.Errorf("the outbox's saved positions are damaged: %w", err)
		}
		numbers = append(numbers, n)
	}
	p := page{first: first, rows: numbers}
	if n := slices.Index(numbers, checksumSeparator); n >= 0 {
		if len(numbers) != 2*n+1 {
			return p, errors.New("the outbox's saved positions are damaged: the numbers of ids and checksums differ")
		}
		p.rows, p.sums = slices.Clone(numbers[:n]), make([]checksum, n)
		for i, sum := range numbers[n+1:] {
			p.sums[i] = checksum(sum)
		}
	}
	p.partitionIDs = make([]int32, len(p.rows))
	p.topicIDs = make([]int32, len(p.rows))
	for i, id := range p.rows {
		if id == noID {
			p.partitionIDs[i] = absentPartition
		}
	}
	return p, nil
}

// encode returns the saved form of the page, without the given rows of it.
func (p *page) encode(without []rowRef) []int64 {
	n := len(p.rows)
	numbers := make([]int64, 2*n+1)
	numbers[n] = checksumSeparator
	for i, id := range p.rows {
		if numbers[i] = noID; p.partitionIDs[i] != absentPartition {
			numbers[i], numbers[n+1+i] = id, int64(p.sums[i])
		}
	}
	for _, r := range without {
		i := int(r.position - p.first)
		numbers[i], numbers[n+1+i] = noID, 0
	}
	return numbers
}

func (p *page) end() uint64 { return p.first + uint64(len(p.rows)) }

func (p *page) row(i int) rowRef {
	return rowRef{p.first + uint64(i), p.rows[i], p.sums[i]}
}

// idSet is a set of ids, most of which are consecutive.
type idSet map[int64]uint64

func newIDSet(ids []int64) idSet {
	s := make(idSet)
	for _, id := range ids {
		s.add(id)
	}
	return s
}

func (s idSet) add(id int64) { s[id>>6] |= 1 << (id & 63) }

func (s idSet) has(id int64) bool { return s[id>>6]&(1<<(id&63)) != 0 }

// countIn returns the number of ids that are in the ranges, which are in order.
func (s idSet) countIn(ranges idHoles) (count int) {
	for word, ids := range s {
		first, last := word<<6, word<<6|63
		i := sort.Search(len(ranges), func(i int) bool { return ranges[i].last >= first })
		for ; i < len(ranges) && ranges[i].first <= last; i++ {
			low, high := max(ranges[i].first, first)-first, min(ranges[i].last, last)-first
			count += bits.OnesCount64(ids >> low << (63 - high + low))
		}
	}
	return count
}

func (s idSet) remove(id int64) {
	if s[id>>6] &^= 1 << (id & 63); s[id>>6] == 0 {
		delete(s, id>>6)
	}
}
