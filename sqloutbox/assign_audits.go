package sqloutbox

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"
)

// releaseRevokedRows is step 3.
func (p *positionAssigner) releaseRevokedRows(ctx context.Context) error {
	for {
		p.mu.Lock()
		revoked, rekeyed := p.mu.revoked, p.mu.rekeyed
		p.mu.rekeyed = false
		p.mu.Unlock()
		if len(revoked) == 0 {
			return nil
		}
		if rekeyed { // the same update may have changed earlier rows of the key
			if err := errors.Join(p.lease.dialect.checkStable(ctx, p.lease, revoked), p.recheckPendingRows(ctx)); err != nil {
				return err
			}
			continue
		}
		if err := p.flush(ctx, p.lease.pinnedConnection()); err != nil {
			return err
		}
		p.mu.Lock()
		for _, r := range revoked {
			p.mu.known.remove(r.id)
			p.begin = min(p.begin, r.id-1)
		}
		p.mu.revoked = slices.Clone(p.mu.revoked[len(revoked):])
		p.mu.Unlock()
		return nil
	}
}

// The producer keeps the rows that it was given until Kafka acknowledges them, so during an outage it would send a deleted or updated
// row as it was. It cannot give single records back. So the relay restarts, and reads all rows again.

var errUnackedRowChanged = errors.New("a row was updated or deleted while it waited for Kafka")

// unackedInterval is how often rows are compared that have waited since the last comparison.
const unackedInterval = 2 * time.Second

// unackedCheck is the state of checkUnackedRows.
type unackedCheck struct {
	due time.Time
	end uint64 // the rows before this position had been handed over at the last check
}

// checkUnackedRows returns errUnackedRowChanged if the table no longer has a row as the producer has it.
func (p *positionAssigner) checkUnackedRows(ctx context.Context) error {
	began, end := time.Now(), p.unacked.end
	if began.Before(p.unacked.due) {
		return nil
	}
	defer func() { p.unacked.due = began.Add(max(unackedInterval, auditFactor*time.Since(began))) }()
	p.mu.Lock()
	p.unacked.end = p.mu.lastForwarded + 1
	p.mu.Unlock()
	finished := func(r outboxRowRef) bool { return p.completed.Has(r.position) }
	for rows := range p.chunks(end, func(to int32) bool { return to > 0 }) {
		changed, err := p.lease.changedRows(ctx, p.lease.pinnedConnection(), slices.DeleteFunc(rows, finished))
		if err != nil {
			return err
		}
		for _, r := range changed {
			if _, there := p.row(r.position); there && !finished(r) { // it may have been rejected meanwhile
				return fmt.Errorf("%w (row %d)", errUnackedRowChanged, r.id)
			}
		}
	}
	return nil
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
