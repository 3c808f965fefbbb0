package sqloutbox

import (
	"cmp"
	"context"
	"database/sql"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"
)

const (
	// pageMax is the number of rows that get their positions with one statement.
	pageMax = 5000
	// unreadMax is the number of unread rows with a position at which no more rows get one.
	unreadMax = 4 * pageMax
	// pollIntervalMin and pollIntervalMax bound the pause between two searches for new rows. The pause grows while there are none,
	// and is at least pollIntervalFactor times as long as the search took.
	pollIntervalMin    = 5 * time.Millisecond
	pollIntervalMax    = 50 * time.Millisecond
	pollIntervalFactor = 4
	// After idleAfter without new rows, a cheaper query replaces the search, once in idleInterval. A row still reaches Kafka in 250 ms.
	idleAfter    = 3 * time.Second
	idleInterval = 170 * time.Millisecond
	// idleAuditDelay postpones an audit while the outbox is idle and empty.
	idleAuditDelay = 20 * time.Second
)

// positionAssigner gives positions to new rows.
//
// Each search reads one snapshot of the table, and takes the rows with the smallest ids. So when a row gets its position, all
// visible rows with smaller ids already have one. A search need not begin at the first id, where there may be many dead rows,
// because Postgres shows which transactions write the table: they lock it before they take an id. For MySQL, see idHoles.
type positionAssigner struct {
	*queue
	// seen is the last visible id at the time when the writers were last listed, and begin the one of the time before. A row
	// that is not visible yet has an id above begin, or belongs to a writer.
	seen, begin  int64
	writers      map[string]*openWriteTransaction // by transaction
	holes        idHoles                          // of MySQL
	started      time.Time
	nextFullScan time.Time     // when the next search begins at the first id again
	fullScanTook time.Duration // how long the last such search took
	lastFound    time.Time     // when a search last found new rows
	found        []rowRef      // memory for the result of queryVisibleRows
	auditAt      time.Time     // when the next audit is due
	lastOmitted  int64         // see reportOmittedInHoles
	unacked      unackedCheck
	recheck      positionRange // what stepRecheck has left

	deferred      map[string]*idQueue // by topic
	foundDeferred map[int64]*idQueue  // the rows of the last search whose topics are deferred
	scan          steppedScan
}

// openWriteTransaction is a transaction that may have rows that are not visible yet.
type openWriteTransaction struct {
	from  int64 // all ids of its rows are larger
	since time.Time
	ended bool // the next search sees all of its rows
}

const (
	noID = math.MinInt64
	// longTxAge is the age of a writer from which on searches no longer begin at its ids. After it ends, one search does.
	longTxAge = time.Second
	// fullScanInterval is how often a search begins at the first id, to find rows whose id was set by hand, or taken long before they
	// were inserted. If such searches take long, the pause is fullScanFactor times as long.
	fullScanInterval = 10 * time.Second
	fullScanFactor   = 200
	// After quietMin without new rows, a search begins lookBack ids earlier. If the ids were set back meanwhile and have passed the
	// last one again, new rows are there too. A search from the first id would visit all dead rows that an old snapshot keeps.
	quietMin = time.Second
	lookBack = 256
	// auditFactor is like fullScanFactor, for audits.
	auditFactor = 50
)

// runPositionAssigner gives positions to rows until ctx ends or another relay takes over.
func (q *queue) runPositionAssigner(ctx context.Context, trouble *troubleLog) error {
	p := &positionAssigner{queue: q, seen: noID, begin: noID, writers: make(map[string]*openWriteTransaction), started: time.Now()}
	p.deferred = make(map[string]*idQueue)
	p.foundDeferred = make(map[int64]*idQueue)
	pause, failures := pollIntervalMin, 0
	for {
		if err := q.fatal.Load(); err != nil {
			return *err
		}
		err := p.maintain(q.ctx)
		began, found, idle := time.Now(), 0, false
		if err == nil {
			idle, err = p.isIdle(q.ctx, began)
		}
		if err == nil && !idle && p.hasRoom() {
			found, err = p.pollNewRows(q.ctx)
		}
		resumed := 0
		if err == nil {
			resumed, err = p.deferBlockedTopics(q.ctx)
		}
		switch {
		case errors.Is(err, errTakenOver), errors.Is(err, errTableReplaced), errors.Is(err, errUnackedRowChanged), isFatal(err):
			return err
		case ctx.Err() != nil:
			return context.Cause(ctx)
		case err != nil && p.lease.isSessionLost(err):
			return err
		case sqlState(err) == sqlStateNoColumn: // the outbox may have been recreated with other columns
			return err
		case err != nil:
			q.lastErr.Store(new(err))
			trouble.failed(err)
			failures++
			pause = retryPause(failures)
		case found == pageMax, resumed > 0:
			pause, failures = 0, 0
		case p.sweepDue():
			pause, failures = pollIntervalMin, 0
		case idle:
			pause, failures = max(idleInterval, pollIntervalFactor*time.Since(began)), 0
		case found > 0:
			pause, failures = max(pollIntervalMin, pollIntervalFactor*time.Since(began)), 0
		default:
			pause, failures = max(min(2*pause, pollIntervalMax), pollIntervalMin, pollIntervalFactor*time.Since(began)), 0
		}
		if err == nil {
			q.lastErr.Store(nil)
			trouble.worked()
		}
		if err := sleep(ctx, pause); err != nil {
			return err
		}
	}
}

// maintain does what is due between two searches.
func (p *positionAssigner) maintain(ctx context.Context) error {
	for _, step := range []func(context.Context) error{
		p.lease.reacquireLock, p.sweepFinishedRows, p.runPeriodicChecks, p.stepRecheck, p.stepScan, p.checkUnackedRows, p.releaseRevokedRows,
	} {
		if err := step(ctx); err != nil {
			return err
		}
	}
	return nil
}

// runPeriodicChecks checks now and then what no statement would notice: changes of the policies, and of rows that wait.
func (p *positionAssigner) runPeriodicChecks(ctx context.Context) error {
	began := time.Now()
	if began.Before(p.auditAt) || began.Before(p.auditAt.Add(idleAuditDelay)) && began.Sub(p.lastFound) >= idleAfter && p.isEmpty() {
		return nil
	}
	if err := p.checkTables(ctx, p.lease.pinnedConnection()); err != nil {
		return err
	}
	if p.recheck.from >= p.recheck.to {
		p.mu.Lock()
		p.recheck = positionRange{0, p.mu.read}
		p.mu.Unlock()
	}
	err := p.pruneIDHoles(ctx, began)
	p.auditAt = began.Add(max(fullScanInterval, auditFactor*time.Since(began)))
	return err
}

// isIdle reports whether no row was found for idleAfter, and a search would neither find one nor change anything.
func (p *positionAssigner) isIdle(ctx context.Context, now time.Time) (bool, error) {
	if now.Sub(p.lastFound) < idleAfter || len(p.writers) > 0 || p.begin != p.seen || p.isFullScanDue(now) {
		return false, nil
	}
	return p.lease.dialect.isUnchanged(ctx, p.lease, p.begin, p.holes)
}

// pollNewRows gives positions to new rows, and returns their number.
func (p *positionAssigner) pollNewRows(ctx context.Context) (found int, err error) {
	began := time.Now()
	from := p.scanStart(began)
	rows, all, err := p.queryVisibleRows(ctx, from)
	if err != nil {
		return 0, err
	}
	if from == noID {
		p.nextFullScan = began.Add(p.fullScanPause(time.Since(began)))
	}
	late := p.lateRows(rows)
	if len(late) > 0 && from != noID { // they may follow others with even smaller ids
		p.nextFullScan = time.Time{}
		return p.pollNewRows(ctx)
	}
	outOfOrder, err := p.reportLateRows(ctx, late)
	if err != nil {
		return 0, err
	}
	holes := p.lease.dialect.remainingHoles(p, rows, outOfOrder, began)
	fresh, upTo := p.filterNewRows(rows, from)
	switch {
	case from == noID && len(fresh) > 0 && fresh[len(fresh)-1].id < p.seen && !p.holes.has(fresh[len(fresh)-1].id):
		// The ids were set back, and more will follow.
		upTo = fresh[len(fresh)-1].id
	case all && len(fresh) < pageMax:
		upTo = max(upTo, p.seen)
	}
	holes = holes.upTo(upTo).merged()
	var writing map[string]bool
	if len(fresh)+len(p.writers) > 0 || p.begin != upTo {
		if writing, err = p.lease.dialect.openWriters(ctx, p.lease); err != nil {
			return 0, err
		}
	}
	if len(fresh) > 0 && p.mayHaveMissedRows(writing, from) {
		return p.pollNewRows(ctx)
	}
	if len(fresh) > 0 {
		if err := p.lease.dialect.reportOmittedInHoles(ctx, p, holes); err != nil {
			return 0, err
		}
		first := fresh[0].id
		p.lastFound = began
		others, deferred := p.splitDeferred(fresh)
		if added, err := p.assignPositions(ctx, others); err != nil || !added {
			p.begin = min(p.begin, first-1)
			return len(fresh), err
		}
		p.deferRows(deferred)
	}
	p.advanceScanStart(writing, upTo)
	p.holes = holes
	return len(fresh), nil
}

// fullScanPause returns the pause after a search from the first id. The shorter of the last two searches counts: one that waited
// for a lock or a busy machine says nothing about the table.
func (p *positionAssigner) fullScanPause(took time.Duration) time.Duration {
	took, p.fullScanTook = min(took, p.fullScanTook), took
	return max(fullScanInterval, fullScanFactor*took)
}

// scanStart returns the id after which a search begins.
func (p *positionAssigner) scanStart(now time.Time) int64 {
	from := p.begin
	if p.isFullScanDue(now) {
		from = noID
	} else if p.isEmpty() || now.Sub(p.lastFound) >= quietMin {
		from = max(from, noID+lookBack) - lookBack
	}
	for _, w := range p.writers {
		if w.ended || now.Sub(w.since) < longTxAge {
			from = min(from, w.from)
		}
	}
	return from
}

// mayHaveMissedRows reports whether a writer has ended whose rows the search may have missed, although it saw later ones.
func (p *positionAssigner) mayHaveMissedRows(writing map[string]bool, from int64) (passed bool) {
	for transaction, w := range p.writers {
		if !writing[transaction] && w.from < from {
			w.ended, passed = true, true
		}
	}
	return passed
}

// advanceScanStart sets the id at which the next search begins. No rows before it are left except those of writers. Writers that ended
// since the snapshot was taken are searched once more.
func (p *positionAssigner) advanceScanStart(writing map[string]bool, upTo int64) {
	for transaction, w := range p.writers {
		if w.ended {
			delete(p.writers, transaction)
		}
		w.ended = !writing[transaction]
	}
	for transaction := range writing {
		if p.writers[transaction] == nil {
			w := &openWriteTransaction{from: p.seen, since: time.Now()}
			if strings.HasPrefix(transaction, preparedTxPrefix) { // the transaction had another name before
				w.from = noID
			}
			p.writers[transaction] = w
		}
	}
	p.begin, p.seen = min(p.seen, upTo), upTo
	if writing == nil { // no writer can have ids up to there, or the holes have them
		p.begin = upTo
	}
}

// preparedTxPrefix is the beginning of the names of transactions that wait for COMMIT PREPARED.
const preparedTxPrefix = "-1/"

// queryVisibleRows returns the rows after from and in the holes, in order. They include pageMax new ones, if there are that many. all is set if there are
// no others. Only rows that are likely to be new have checksums, and none while topics are deferred. It sets foundDeferred.
func (p *positionAssigner) queryVisibleRows(ctx context.Context, from int64) (rows []rowRef, all bool, err error) {
	holes := p.holes.upTo(from)
	p.mu.Lock()
	most := p.mu.known.countIn(append(holes, idHole{first: from + 1, last: math.MaxInt64})) + pageMax
	p.mu.Unlock()
	newAbove := p.seen
	if newAbove == noID {
		newAbove = math.MaxInt64
	}
	var id int64
	var sum checksum
	var topic sql.RawBytes
	detail, detailTo := `case when id > $1 then {checksum} end`, any(&sum)
	if len(p.deferred) > 0 {
		detail, detailTo, newAbove = `case when id > $1 then cast(topic {as text}) end`, &topic, noID
	}

	rows = p.found[:0]
	clear(p.foundDeferred)
	err = p.lease.query(ctx, p.lease.pinnedConnection(), func() error {
		rows = append(rows, rowRef{id: id, sum: sum})
		if deferred := p.deferred[string(topic)]; deferred != nil && !p.isKnown(id) {
			p.foundDeferred[id] = deferred
		}
		return nil
	}, []any{integer[int64]{&id}, detailTo}, `select null, null from (select 1) one where not {same} union all select * from (
		select id, `+detail+` as detail from {rows} where (id > $2`+holes.orCondition()+`) and {is event}
		order by id limit $3) visible`, newAbove, from, most)
	if errors.Is(err, errNullInteger) {
		return nil, false, errTableReplaced
	}
	slices.SortFunc(rows, func(a, b rowRef) int { return cmp.Compare(a.id, b.id) }) // a union need not keep the order
	for i := 1; i < len(rows) && err == nil; i++ {
		if rows[i].id == rows[i-1].id {
			err = p.lease.repeatedIDError(rows[i].id)
		}
	}
	if cap(rows) <= unreadMax {
		p.found = rows
	}
	return rows, len(rows) < most, err
}

// filterNewRows returns the rows without a position, at most pageMax, and the id up to which all rows have a position once these do. It
// overwrites rows.
func (p *positionAssigner) filterNewRows(rows []rowRef, from int64) (fresh []rowRef, upTo int64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	fresh, upTo = rows[:0], from
	for _, r := range rows {
		if !p.mu.known.has(r.id) {
			if len(fresh) == pageMax {
				break
			}
			fresh = append(fresh, r)
		}
		upTo = r.id
	}
	return fresh, upTo
}

// lateRows returns the new rows with ids that searches have passed. These were set by hand or set back, or the rows were hidden or restored.
func (p *positionAssigner) lateRows(visible []rowRef) (rows []rowRef) {
	passed := p.begin
	for _, w := range p.writers {
		passed = min(passed, w.from)
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, r := range visible {
		if r.id <= passed && !p.mu.known.has(r.id) && !p.holes.has(r.id) {
			rows = append(rows, r)
		}
	}
	return rows
}

// reportLateRows warns of the result of lateRows, and reports whether the table still has one of them.
func (p *positionAssigner) reportLateRows(ctx context.Context, rows []rowRef) (found bool, err error) {
	if len(rows) == 0 {
		return false, nil
	}
	rows, err = p.lease.withCurrentChecksums(ctx, p.lease.pinnedConnection(), rows) // they may have been rejected since the search
	i := slices.IndexFunc(rows, func(r rowRef) bool { return r.sum != 0 })
	if i >= 0 {
		p.log.Warn("a row appeared below the ids that were sent: later rows of its key may have been sent before it, "+
			"and it may be sent twice if it was hidden or restored", "row", rows[i].id)
	}
	return i >= 0, err
}

// assignPositions saves the positions of rows, and then makes them available to the producer. It adds none if revoked rows come first.
func (p *positionAssigner) assignPositions(ctx context.Context, rows []rowRef) (added bool, err error) {
	missing := func(r rowRef) bool { return r.sum == 0 }
	if slices.ContainsFunc(rows, missing) {
		if rows, err = p.lease.withCurrentChecksums(ctx, p.lease.pinnedConnection(), rows); err != nil {
			return false, err
		}
		rows = slices.DeleteFunc(rows, missing)
	}
	if p.held != nil {
		p.held.Lock()
		defer p.held.Unlock()
		if rows, err = p.holdNewRowsLocked(ctx, rows); err != nil {
			return false, err
		}
	}
	if len(rows) == 0 {
		return true, nil
	}
	p.saving.Lock()
	defer p.saving.Unlock()
	p.mu.Lock()
	next, revoked := newPage(p.mu.next, rows), len(p.mu.revoked) > 0
	p.mu.Unlock()
	if revoked {
		return false, nil
	}
	err = p.lease.execWhileActive(ctx, p.lease.pinnedConnection(), "insert", "_order", `insert into {_order} (first, "rows")
		select cast($1 {as integer}), cast($2 {as numbers}) from {_relay} where generation = $3 {locked}`,
		int64(next.first), p.lease.dialect.formatArray(next.encode(nil)), p.lease.generation)
	if err != nil {
		return false, err
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.mu.next = next.end()
	p.addLocked(next)
	return true, nil
}

// idHole is a run of ids that a search has passed without seeing rows. A transaction may still commit them.
type idHole struct {
	first, last int64
	period      time.Duration // when the search ran, since positionAssigner.started and as a multiple of holePeriod
}

// idHoles are in the order of their ids. MySQL shows open transactions only to accounts with the right PROCESS, so each search
// includes the holes instead, in the same snapshot.
type idHoles []idHole

const (
	// holeAge is how long a hole is kept although it has no row, not even an uncommitted one. An insert takes its id before it
	// waits for locks, by default for at most 50 seconds.
	holeAge = time.Minute
	// holesMax is the number of holes above which those of the same holePeriod are merged, the oldest first.
	holesMax   = 100
	holePeriod = 10 * time.Second
)

func (s idHoles) has(id int64) bool {
	return slices.ContainsFunc(s, func(h idHole) bool { return h.first <= id && id <= h.last })
}

// without returns the holes without the ids of rows, which are in order.
func (s idHoles) without(rows []rowRef) (left idHoles) {
	for _, h := range s {
		for ; len(rows) > 0 && rows[0].id <= h.last; rows = rows[1:] {
			if rows[0].id > h.first {
				left = append(left, idHole{h.first, rows[0].id - 1, h.period})
			}
			h.first = max(h.first, rows[0].id+1)
		}
		if h.first <= h.last {
			left = append(left, h)
		}
	}
	return left
}

// upTo returns the holes without ids above last.
func (s idHoles) upTo(last int64) (left idHoles) {
	for _, h := range s {
		if h.last = min(h.last, last); h.first <= h.last {
			left = append(left, h)
		}
	}
	return left
}

// merged returns at most holesMax holes, or one of each period, that contain the given ones. The rows between old holes are
// usually deleted and purged, so that it costs little to search there.
func (s idHoles) merged() (merged idHoles) {
	for i, h := range s {
		if n := len(merged); n > 0 && n+len(s)-i > holesMax && merged[n-1].period == h.period {
			merged[n-1].last = h.last
		} else {
			merged = append(merged, h)
		}
	}
	return merged
}

// orCondition returns the end of a condition, which adds the rows in the holes to it.
func (s idHoles) orCondition() string {
	var b strings.Builder
	for _, h := range s {
		fmt.Fprintf(&b, " or id between %d and %d", h.first, h.last)
	}
	return b.String()
}

// pruneIDHoles shortens each old hole to begin at its first row without a position, committed or not, and drops it if there is none.
// The ids after such a row stay, because a statement that inserts many rows reserves ids in advance.
func (p *positionAssigner) pruneIDHoles(ctx context.Context, now time.Time) error {
	old := func(h idHole) bool { return now.Sub(p.started)-h.period > holeAge+holePeriod }
	if !slices.ContainsFunc(p.holes, old) {
		return nil
	}
	dirty := *p.lease
	dirty.readUncommitted = true
	return dirty.withTx(ctx, dirty.pinnedConnection(), func(tx querier) (err error) {
		var left idHoles
		for _, h := range p.holes {
			if old(h) {
				if h.first, err = p.firstUnassignedID(ctx, tx, h); err != nil {
					return err
				}
			}
			if h.first <= h.last {
				left = append(left, h)
			}
		}
		p.holes = left
		return nil
	})
}

// firstUnassignedID returns the first id in a hole whose row has no position, or the id after the hole.
func (p *positionAssigner) firstUnassignedID(ctx context.Context, tx querier, h idHole) (first int64, err error) {
	p.mu.Lock()
	most := p.mu.known.countIn(idHoles{h}) + 1
	p.mu.Unlock()
	ids, err := queryColumn[int64](ctx, p.lease, tx, `select id from {rows} where id between $1 and $2 and {is event} order by id limit $3`,
		h.first, h.last, most)
	p.mu.Lock()
	defer p.mu.Unlock()
	if ids = slices.DeleteFunc(ids, p.mu.known.has); len(ids) > 0 {
		return ids[0], err
	}
	return h.last + 1, err
}
