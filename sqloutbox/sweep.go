package sqloutbox

import (
	"context"
	"math/bits"
	"slices"

	"github.com/omnibus-kafka/omnibus/internal/journal"
)

// sweepMax is the number of rows that one transaction removes. It is more than a search finds, so that removal keeps up.
const sweepMax = 2 * pageMax

// leaving has the next rows to remove, the first positions of pages without other rows, and what remains of other pages.
type leaving struct {
	rows  []positioned
	pages []int64
	left  []pageUpdate
}

// sweep removes some of the finished rows, and their positions. A row that was updated since it was read stays, and gets a new
// position.
func (q *queue) sweep(ctx context.Context) error {
	if !q.sweepDue() {
		return nil
	}
	q.saving.Lock()
	defer q.saving.Unlock()
	if err := q.flushLocked(ctx, q.lease.only()); err != nil {
		return err
	}
	done := q.finished()
	if len(done.rows)+len(done.pages) == 0 {
		return nil
	}
	var updated []positioned
	err := q.lease.atomically(ctx, q.lease.only(), func(tx statements) (err error) {
		// This comes first: this relay may not know which rows its successor still has.
		if err := q.lease.lockState(ctx, tx); err != nil {
			return err
		}
		if updated, err = q.lease.deleteRows(ctx, tx, done.rows); err != nil {
			return err
		}
		if err := q.lease.updatePages(ctx, tx, done.left); err != nil {
			return err
		}
		return q.lease.deletePages(ctx, tx, done.pages)
	})
	if err != nil {
		q.mu.Lock()
		defer q.mu.Unlock()
		q.mu.due = true
		return err
	}
	q.forget(done, updated)
	q.logUpdated(updated)
	return nil
}

// deleteRows deletes those rows that still have their checksums. It returns the others that the table has, with their current
// checksums.
func (l *lease) deleteRows(ctx context.Context, tx statements, rows []positioned) (updated []positioned, err error) {
	if len(rows) == 0 {
		return nil, nil
	}
	deleted, err := l.deleteUnchanged(ctx, tx, rows)
	if err != nil {
		return nil, err
	}
	if deleted < len(rows) {
		if _, err := l.checkPolicies(ctx, tx); err != nil {
			return nil, err
		}
	} else if reliable, err := l.countsDeleted(ctx, tx); err != nil || reliable {
		return nil, err
	}
	left, err := l.checksums(ctx, tx, rows)
	if err != nil || len(left) == 0 {
		return nil, err
	}
	for _, r := range rows {
		switch sum := left[r.id]; sum {
		case 0:
		case r.sum:
			return nil, l.noEffect("delete", "")
		default:
			updated = append(updated, positioned{r.position, r.id, sum})
		}
	}
	return updated, nil
}

// countsDeleted reports whether the outbox has no trigger or rule that could count a row as deleted although it stays.
func (l *lease) countsDeleted(ctx context.Context, tx statements) (reliable bool, err error) {
	if !l.dialect.locks || l.hasView {
		return false, nil
	}
	err = tx.QueryRowContext(ctx, l.sql(`select not relhasrules and not relhassubclass and not exists (
		select from pg_trigger where tgrelid = c.oid and tgtype & 8 <> 0) from pg_class c where oid = {regclass}`)).Scan(&reliable) // 8: on delete
	return reliable, err
}

func (l *lease) deleteUnchanged(ctx context.Context, tx statements, rows []positioned) (deleted int, err error) {
	if !l.dialect.locks { // no other transaction writes until this one ends
		now, err := l.checksums(ctx, tx, rows)
		if err != nil {
			return 0, err
		}
		rows = slices.DeleteFunc(slices.Clone(rows), func(r positioned) bool { return now[r.id] != r.sum })
		return l.affected(ctx, tx, `delete from {rows} where id {listed}`, l.ids(rows))
	}
	sums := make([]int64, len(rows))
	for i, r := range rows {
		sums[i] = int64(r.sum)
	}
	// "is true" keeps Postgres from planning a join, which takes quadratic time if its statistics say that the table is empty.
	return l.affected(ctx, tx, `delete from {rows} where id {listed} and {same}
		and ((id, {checksum}) in (select * from unnest($1::bigint[], $2::bigint[]))) is true`, l.ids(rows), l.dialect.array(sums))
}

// sweepDue reports whether there may be rows to remove.
func (q *queue) sweepDue() bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.mu.due
}

// finished returns the finished rows, and the pages without other rows.
func (q *queue) finished() (done leaving) {
	q.mu.Lock()
	defer q.mu.Unlock()
	missing := q.mu.missing
	q.mu.due, q.mu.missing = false, nil
	for i := range q.mu.pages {
		p, before := &q.mu.pages[i], len(done.rows)
		if empty := q.addFinishedLocked(p, &done); empty && p.end() <= q.mu.saved { // otherwise the next relay would use its positions again
			done.pages = append(done.pages, int64(p.first))
		} else if len(done.rows) > before {
			done.left = append(done.left, pageUpdate{p.first, p.numbers(done.rows[before:])})
		}
	}
	if len(q.mu.missing) > len(missing) {
		q.mu.due = true // their outcomes may be noted at this moment
	}
	return done
}

// addFinishedLocked adds the finished rows of a page to done, and reports whether it has no others.
func (q *queue) addFinishedLocked(p *page, done *leaving) (empty bool) {
	empty = true
	for i, to := range p.to {
		position := p.first + uint64(i)
		switch {
		case to == absent:
		case to == 0 || position >= q.mu.from[to] || q.mu.keeping[position]:
			empty = false
		case !q.tally.Has(position):
			if empty = false; len(q.mu.missing) < journal.MissingMax {
				q.mu.missing = append(q.mu.missing, position)
			}
		case len(done.rows) == sweepMax:
			q.mu.due = true
			return false
		default:
			if len(done.rows) == cap(done.rows) {
				done.rows = slices.Grow(done.rows, max(len(done.rows), len(p.to)-i))
			}
			done.rows = append(done.rows, p.row(i))
		}
	}
	return empty
}

// forget removes from memory what sweep has removed from the tables. The ids of updated rows are left to the planner.
func (q *queue) forget(done leaving, updated []positioned) {
	q.mu.Lock()
	defer q.mu.Unlock()
	n := 0
	for _, r := range done.rows {
		for q.mu.pages[n].end() <= r.position {
			n++
		}
		q.mu.pages[n].to[r.position-q.mu.pages[n].first] = absent
		q.mu.known.remove(r.id)
	}
	for _, r := range updated {
		q.mu.known.add(r.id)
	}
	q.mu.revoked = append(q.mu.revoked, updated...)
	q.mu.pages = slices.DeleteFunc(q.mu.pages, func(p page) bool {
		_, gone := slices.BinarySearch(done.pages, int64(p.first))
		return gone
	})
	if len(q.mu.pages) > 0 {
		q.tally.Forget(q.mu.pages[0].first)
	}
}

// idSet is a set of ids, most of which are consecutive.
type idSet map[int64]uint64

func (s idSet) add(id int64)      { s[id>>6] |= 1 << (id & 63) }
func (s idSet) has(id int64) bool { return s[id>>6]&(1<<(id&63)) != 0 }

// above returns at least the number of ids greater than id, and at most 64 more.
func (s idSet) above(id int64) (count int) {
	for word, ids := range s {
		if word >= id>>6 {
			count += bits.OnesCount64(ids)
		}
	}
	return count
}

func (s idSet) remove(id int64) {
	if s[id>>6] &^= 1 << (id & 63); s[id>>6] == 0 {
		delete(s, id>>6)
	}
}
