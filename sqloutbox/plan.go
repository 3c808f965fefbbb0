package sqloutbox

import (
	"cmp"
	"context"
	"database/sql"
	"errors"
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
	// lookPauseMin and lookPauseMax bound the pause between two searches for new rows. The pause grows while there are none,
	// and is at least lookPauseShare times as long as the search took.
	lookPauseMin   = 5 * time.Millisecond
	lookPauseMax   = 50 * time.Millisecond
	lookPauseShare = 4
	// retryMin and retryMax bound the pause between attempts to reach a database that does not answer.
	retryMin = 100 * time.Millisecond
	retryMax = 5 * time.Second
)

// retryPause returns the pause after a number of consecutive failures.
func retryPause(failures int) time.Duration { return min(retryMin<<min(failures, 10), retryMax) }

// planner gives positions to new rows.
//
// Each search reads one snapshot of the table, and takes the rows with the smallest ids. So when a row gets its position, all
// visible rows with smaller ids already have one. A search need not begin at the first id, where there may be many dead rows,
// because Postgres shows which transactions write the table: they lock it before they take an id.
type planner struct {
	*queue
	// seen is the last visible id at the time when the writers were last listed, and begin the one of the time before. A row
	// that is not visible yet has an id above begin, or belongs to a writer.
	seen, begin int64
	writers     map[string]*writer // by transaction
	whole       time.Time          // when the next search begins at the first id again
	wholeTook   time.Duration      // how long the last such search took
	found       []positioned       // memory for the result of visible
	auditAt     time.Time          // when the next audit is due
}

// writer is a transaction that may have rows that are not visible yet.
type writer struct {
	from  int64 // all ids of its rows are larger
	since time.Time
	ended bool // the next search sees all of its rows
}

const (
	noID = math.MinInt64
	// lasting is the age of a writer from which on searches no longer begin at its ids. After it ends, one search does.
	lasting = time.Second
	// wholeEvery is how often a search begins at the first id, to find rows whose id was set by hand, or taken long before they
	// were inserted. If such searches take long, the pause is wholeShare times as long.
	wholeEvery = 10 * time.Second
	wholeShare = 200
	// auditShare is like wholeShare, for audits.
	auditShare = 50
)

// plan gives positions to rows until ctx ends or another relay takes over.
func (q *queue) plan(ctx context.Context) error {
	p := &planner{queue: q, seen: noID, begin: noID, writers: make(map[string]*writer)}
	pause, failures := lookPauseMin, 0
	for {
		if err := q.fatal.Load(); err != nil {
			return *err
		}
		err := p.lease.relock(q.ctx)
		if err == nil {
			err = p.sweep(q.ctx)
		}
		if err == nil {
			err = p.audit(q.ctx)
		}
		if err == nil {
			err = p.release(q.ctx)
		}
		began, found := time.Now(), 0
		if err == nil && p.room() {
			found, err = p.look(q.ctx)
		}
		switch {
		case errors.Is(err, errTakenOver), errors.Is(err, errReplaced), wrong(err):
			return err
		case ctx.Err() != nil:
			return context.Cause(ctx)
		case err != nil && p.lease.lost(err):
			return err
		case err != nil:
			q.trouble.Store(new(err))
			q.log.Warn("the outbox cannot be worked on now, and is tried again", "err", err)
			failures++
			pause = retryPause(failures)
		case found == pageMax:
			pause, failures = 0, 0
		case p.sweepDue():
			pause, failures = lookPauseMin, 0
		case found > 0:
			pause, failures = max(lookPauseMin, lookPauseShare*time.Since(began)), 0
		default:
			pause, failures = max(min(2*pause, lookPauseMax), lookPauseMin, lookPauseShare*time.Since(began)), 0
		}
		if err == nil {
			q.trouble.Store(nil)
		}
		select {
		case <-time.After(pause):
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
}

// audit checks now and then what no statement would notice: changes of the policies, and of rows that wait.
func (p *planner) audit(ctx context.Context) error {
	began := time.Now()
	if began.Before(p.auditAt) {
		return nil
	}
	if err := p.watchPolicies(ctx, p.lease.only()); err != nil {
		return err
	}
	err := p.checkWaiting(ctx)
	p.auditAt = began.Add(max(wholeEvery, auditShare*time.Since(began)))
	return err
}

// look gives positions to new rows, and returns their number.
func (p *planner) look(ctx context.Context) (found int, err error) {
	began := time.Now()
	from := p.from(began)
	rows, all, err := p.visible(ctx, from)
	if err != nil {
		return 0, err
	}
	if from == noID {
		p.whole = began.Add(p.wholePause(time.Since(began)))
	}
	fresh, upTo := p.fresh(rows, from)
	switch {
	case from == noID && len(fresh) > 0 && fresh[len(fresh)-1].id < p.seen: // the ids were set back, and more will follow
		upTo = fresh[len(fresh)-1].id
	case all && len(fresh) < pageMax:
		upTo = max(upTo, p.seen)
	}
	writing := make(map[string]bool)
	if p.lease.dialect.locks && (len(fresh)+len(p.writers) > 0 || p.begin != upTo) {
		if writing, err = p.writing(ctx); err != nil {
			return 0, err
		}
	}
	if len(fresh) > 0 && p.passedOver(writing, from) {
		return p.look(ctx)
	}
	if len(fresh) > 0 {
		first := fresh[0].id
		if added, err := p.add(ctx, fresh); err != nil || !added {
			p.begin = min(p.begin, first-1)
			return len(fresh), err
		}
	}
	p.note(writing, upTo)
	return len(fresh), nil
}

// wholePause returns the pause after a search from the first id. The shorter of the last two searches counts: one that waited
// for a lock or a busy machine says nothing about the table.
func (p *planner) wholePause(took time.Duration) time.Duration {
	took, p.wholeTook = min(took, p.wholeTook), took
	return max(wholeEvery, wholeShare*took)
}

// from returns the id after which a search begins.
func (p *planner) from(now time.Time) int64 {
	from := p.begin
	if now.After(p.whole) {
		from = noID
	}
	for _, w := range p.writers {
		if w.ended || now.Sub(w.since) < lasting {
			from = min(from, w.from)
		}
	}
	return from
}

// passedOver reports whether a writer has ended whose rows the search may have missed, although it saw later ones.
func (p *planner) passedOver(writing map[string]bool, from int64) (passed bool) {
	for transaction, w := range p.writers {
		if !writing[transaction] && w.from < from {
			w.ended, passed = true, true
		}
	}
	return passed
}

// note sets the id at which the next search begins. No rows before it are left except those of writers. Writers that ended
// since the snapshot was taken are searched once more.
func (p *planner) note(writing map[string]bool, upTo int64) {
	for transaction, w := range p.writers {
		if w.ended {
			delete(p.writers, transaction)
		}
		w.ended = !writing[transaction]
	}
	for transaction := range writing {
		if p.writers[transaction] == nil {
			w := &writer{from: p.seen, since: time.Now()}
			if strings.HasPrefix(transaction, prepared) { // the transaction had another name before
				w.from = noID
			}
			p.writers[transaction] = w
		}
	}
	p.begin, p.seen = min(p.seen, upTo), upTo
	if !p.lease.dialect.locks {
		p.begin = upTo
	}
}

// prepared is the beginning of the names of transactions that wait for COMMIT PREPARED.
const prepared = "-1/"

// room reports whether more rows may get positions now.
func (q *queue) room() bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.countLocked(q.mu.read) < unreadMax && q.openLocked() < openMax
}

func (q *queue) openLocked() (rows int) {
	for _, page := range q.mu.pages {
		rows += len(page.rows)
	}
	return rows
}

// visible returns the rows after from, in order. They include pageMax new ones, if there are that many. all is set if there are
// no others. Only rows that are likely to be new have checksums.
func (p *planner) visible(ctx context.Context, from int64) (rows []positioned, all bool, err error) {
	p.mu.Lock()
	most := p.mu.known.above(from) + pageMax
	p.mu.Unlock()
	newAbove := p.seen
	if newAbove == noID {
		newAbove = math.MaxInt64
	}
	var id sql.NullInt64
	var sum checksum
	rows = p.found[:0]
	err = p.lease.rows(ctx, p.lease.only(), func() error {
		if !id.Valid {
			return errReplaced
		}
		rows = append(rows, positioned{id: id.Int64, sum: sum})
		return nil
	}, []any{&id, &sum}, `select null, null where not {same} union all select * from (
		select id, case when id > $1 then {checksum} end from {rows} where id > $2 order by id limit $3) visible`, newAbove, from, most)
	if cap(rows) <= unreadMax {
		p.found = rows
	}
	return rows, len(rows) < most, err
}

// fresh returns the rows without a position, at most pageMax, and the id up to which all rows have a position once these do. It
// overwrites rows.
func (p *planner) fresh(rows []positioned, from int64) (fresh []positioned, upTo int64) {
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

// writing returns the transactions that may have rows that are not visible yet: an insert takes this lock of the table or of a
// partition. Other locks do not matter.
func (p *planner) writing(ctx context.Context) (transactions map[string]bool, err error) {
	transactions = make(map[string]bool)
	transaction := ""
	err = p.lease.rows(ctx, p.lease.only(), func() error {
		transactions[transaction] = true
		return nil
	}, []any{&transaction}, `select distinct virtualtransaction from pg_locks
		where relation in (select {regclass} union all select relid from pg_partition_tree({regclass})) and mode = 'RowExclusiveLock'
			and database = (select oid from pg_database where datname = current_database())`)
	return transactions, err
}

// add saves the positions of rows, and then makes them available to the producer. It adds none if revoked rows come first.
func (p *planner) add(ctx context.Context, rows []positioned) (added bool, err error) {
	missing := func(r positioned) bool { return r.sum == 0 }
	if slices.ContainsFunc(rows, missing) {
		if rows, err = p.lease.current(ctx, p.lease.only(), rows); err != nil {
			return false, err
		}
		rows = slices.DeleteFunc(rows, missing)
	}
	if p.held != nil {
		p.held.Lock()
		defer p.held.Unlock()
		if rows, err = p.holdNewLocked(ctx, rows); err != nil {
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
	err = p.lease.run(ctx, p.lease.only(), func(on statements) error {
		n, err := p.lease.affected(ctx, on, `insert into {_order} (first, rows)
			select cast($1 as bigint), cast($2 as {numbers}) from {_relay} where generation = $3 {locked}`,
			int64(next.first), p.lease.dialect.array(next.numbers(nil)), p.lease.generation)
		if err != nil || n > 0 {
			return err
		}
		return cmp.Or(p.lease.checkActive(ctx, on), p.lease.noEffect("insert", "_order"))
	})
	if err != nil {
		return false, err
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.mu.next = next.end()
	p.addLocked(next)
	return true, nil
}
