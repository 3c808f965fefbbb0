package sqloutbox

import (
	"context"
	"database/sql"
	"math/bits"
	"slices"

	"github.com/omnibus-kafka/omnibus/internal/journal"
)

// sweepMax is the number of rows that one transaction removes. It is more than a search finds, so that removal keeps up.
const sweepMax = 2 * pageMax

// leaving has the next rows to remove, the first positions of pages without other rows, and the remainders of other pages.
type leaving struct {
	rows, pages []int64
	left        []remainder
}

// remainder is a page without the ids of removed rows. If such an id appears again, it belongs to another row.
type remainder struct {
	first uint64
	rows  []int64
}

func (l *leaving) none() bool { return len(l.rows)+len(l.pages) == 0 }

// sweep removes some of the finished rows, and their positions. After an error, new rows must not be searched for until sweep
// has returned nil: the rows that it still has to remove are no longer known.
func (q *queue) sweep(ctx context.Context) error {
	if q.leaving.none() {
		q.leaving = q.finished()
	}
	if q.leaving.none() {
		return nil
	}
	tx, err := q.lease.begin(ctx, q.lease.only())
	if err != nil {
		return err
	}
	defer tx.Rollback()
	if err := q.remove(ctx, tx, &q.leaving); err != nil {
		return err
	}
	if err := tx.Commit(); err != nil {
		return err
	}
	q.leaving = leaving{}
	return nil
}

func (q *queue) remove(ctx context.Context, tx *sql.Tx, l *leaving) error {
	array := q.lease.dialect.array
	// This statement comes first, so that no other relay takes over meanwhile: this relay may not know which rows that one
	// still has.
	query := q.lease.sql(`update {_relay} set generation = generation where generation = $1`)
	if err := changed(tx.ExecContext(ctx, query, q.lease.generation)); err != nil {
		return err
	}
	_, err := tx.ExecContext(ctx, q.lease.sql(`delete from {rows} where id {listed} and {same}`), array(l.rows))
	if err != nil {
		return err
	}
	for _, left := range l.left {
		query := q.lease.sql(`update {_order} set rows = $1 where first = $2`)
		if _, err := tx.ExecContext(ctx, query, array(left.rows), int64(left.first)); err != nil {
			return err
		}
	}
	_, err = tx.ExecContext(ctx, q.lease.sql(`delete from {_order} where first {listed}`), array(l.pages))
	return err
}

// sweepDue reports whether there may be rows to remove.
func (q *queue) sweepDue() bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.mu.due
}

// finished removes the finished rows from the pages, and pages without other rows from the queue. It returns both.
func (q *queue) finished() (done leaving) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if !q.mu.due {
		return done
	}
	missing := q.mu.missing
	q.mu.due, q.mu.missing = false, nil
	q.mu.pages = slices.DeleteFunc(slices.Clone(q.mu.pages), func(p page) bool { // readers may still use the old slice
		before := len(done.rows)
		empty := q.takeFinishedLocked(&p, &done)
		if empty && p.end() <= q.mu.saved { // otherwise the next relay would use its positions again
			done.pages = append(done.pages, int64(p.first))
			return true
		}
		if len(done.rows) > before {
			done.left = append(done.left, p.remainder())
		}
		return false
	})
	if len(q.mu.missing) > len(missing) {
		q.mu.due = true // their outcomes may be noted at this moment
	}
	if len(q.mu.pages) > 0 {
		q.tally.Forget(q.mu.pages[0].first)
	}
	return done
}

// takeFinishedLocked removes the finished rows from a page, and reports whether no others are left.
func (q *queue) takeFinishedLocked(p *page, done *leaving) (empty bool) {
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
			done.rows = append(done.rows, p.rows[i])
			q.removeLocked(p, i)
		}
	}
	return empty
}

func (p *page) remainder() remainder {
	left := remainder{p.first, slices.Clone(p.rows)}
	for i, to := range p.to {
		if to == absent {
			left.rows[i] = noID
		}
	}
	return left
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
