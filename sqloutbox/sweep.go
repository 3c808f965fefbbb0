package sqloutbox

import (
	"context"
	"slices"
	"time"

	"github.com/omnibus-kafka/omnibus/internal/journal"
)

// sweepMax is the number of rows that one transaction removes. It is more than a search finds, so that removal keeps up.
const sweepMax = 2 * pageMax

// sweepMin is the least that a transaction removes if the database is slow.
const sweepMin = 100

// nextSweepLimit returns how many rows the next transaction removes, so that it takes about heartbeatInterval. The heartbeat waits for it.
func nextSweepLimit(limit, rows int, took time.Duration) int {
	if took <= heartbeatInterval && rows < limit {
		return limit
	}
	return int(min(max(int64(rows)*int64(heartbeatInterval)/int64(took+1), sweepMin), sweepMax))
}

// sweepBatch has the next rows to remove, the first positions of pages without other rows, and what remains of other pages.
type sweepBatch struct {
	rows  []rowRef
	pages []int64
	left  []pageUpdate
	// rejectedKeys has the checksum.topicAndKeyHash of rows that are still to be moved. Later rows stay until then: see overtakenNote.
	rejectedKeys map[int32]bool
}

// sweepFinishedRows removes some of the finished rows, and their positions. A row that was updated since it was read stays, and gets a new
// position.
func (q *queue) sweepFinishedRows(ctx context.Context) error {
	if !q.sweepDue() {
		return nil
	}
	q.saving.Lock()
	defer q.saving.Unlock()
	if err := q.flushLocked(ctx, q.lease.pinnedConnection()); err != nil {
		return err
	}
	done := q.nextSweepBatch()
	if len(done.rows)+len(done.pages) == 0 {
		return nil
	}
	var updated []rowRef
	began := time.Now()
	err := q.lease.withAtomicTx(ctx, q.lease.pinnedConnection(), func(tx querier) (err error) {
		// This comes first: this relay may not know which rows its successor still has.
		if err := q.lease.lockState(ctx, tx); err != nil {
			return err
		}
		overtaken, err := q.findOvertaken(ctx, tx, done.rows)
		if err != nil {
			return err
		}
		if updated, err = q.lease.deleteRows(ctx, tx, done.rows); err != nil {
			return err
		}
		if err := q.lease.markOvertaken(ctx, tx, overtaken); err != nil { // after the outbox, which is the order of Retry's locks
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
		q.mu.sweepDue = true
		return err
	}
	q.sweepLimit = nextSweepLimit(q.sweepLimit, len(done.rows), time.Since(began))
	q.forgetDeletedRows(done, updated)
	q.logUpdatedRows(updated)
	return nil
}

// sweepDue reports whether there may be rows to remove.
func (q *queue) sweepDue() bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.mu.sweepDue
}

// nextSweepBatch returns the finished rows, and the pages without other rows.
func (q *queue) nextSweepBatch() (done sweepBatch) {
	q.mu.Lock()
	defer q.mu.Unlock()
	missing := q.mu.missing
	q.mu.sweepDue, q.mu.missing = false, nil
	done.rejectedKeys = make(map[int32]bool)
	for i := range q.mu.pages {
		p, before := &q.mu.pages[i], len(done.rows)
		if empty := q.addFinishedLocked(p, &done); empty && p.end() <= q.mu.saved { // otherwise the next relay would use its positions again
			done.pages = append(done.pages, int64(p.first))
		} else if len(done.rows) > before {
			done.left = append(done.left, pageUpdate{p.first, p.encode(done.rows[before:])})
		}
	}
	if len(q.mu.missing) > len(missing) {
		q.mu.sweepDue = true // their outcomes may be recorded at this moment
	}
	return done
}

// addFinishedLocked adds the finished rows of a page to done, and reports whether it has no others.
func (q *queue) addFinishedLocked(p *page, done *sweepBatch) (empty bool) {
	empty = true
	for i, to := range p.partitionIDs {
		position := p.first + uint64(i)
		switch {
		case to == absentPartition:
		case q.mu.awaitingMove[position]:
			done.rejectedKeys[p.sums[i].topicAndKeyHash()] = true
			empty = false
		case to == 0 || position >= q.mu.from[to] || done.rejectedKeys[p.sums[i].topicAndKeyHash()]:
			empty = false
		case !q.completed.Has(position):
			if empty = false; len(q.mu.missing) < journal.MissingMax {
				q.mu.missing = append(q.mu.missing, position)
			}
		case len(done.rows) == q.sweepLimit:
			q.mu.sweepDue = true
			return false
		default:
			if len(done.rows) == cap(done.rows) {
				done.rows = slices.Grow(done.rows, max(len(done.rows), len(p.partitionIDs)-i))
			}
			done.rows = append(done.rows, p.row(i))
		}
	}
	return empty
}

// forgetDeletedRows removes from memory what sweep has removed from the tables. The ids of updated rows are left to the positionAssigner.
func (q *queue) forgetDeletedRows(done sweepBatch, updated []rowRef) {
	q.mu.Lock()
	defer q.mu.Unlock()
	n := 0
	for _, r := range done.rows {
		for q.mu.pages[n].end() <= r.position {
			n++
		}
		q.mu.pages[n].partitionIDs[r.position-q.mu.pages[n].first] = absentPartition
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
		q.completed.DropBefore(q.mu.pages[0].first)
	}
}

// deleteRows deletes those rows that still have their checksums. It returns the others that the table has, with their current
// checksums.
func (l *lease) deleteRows(ctx context.Context, tx querier, rows []rowRef) (updated []rowRef, err error) {
	if len(rows) == 0 {
		return nil, nil
	}
	deleted, err := l.dialect.deleteUnchanged(ctx, l, tx, rows)
	if err != nil {
		return nil, err
	}
	if deleted < len(rows) {
		if err := l.checkNotHidden(ctx, tx); err != nil {
			return nil, err
		}
	} else if reliable, err := l.dialect.deleteCountIsReliable(ctx, l, tx); err != nil || reliable {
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
			return nil, l.noRowsAffectedError("delete", "")
		default:
			updated = append(updated, rowRef{r.position, r.id, sum})
		}
	}
	return updated, nil
}
