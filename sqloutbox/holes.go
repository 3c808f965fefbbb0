package sqloutbox

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"
)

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

// remainingIDHoles returns the holes that are left once the visible rows have positions.
func (p *positionAssigner) remainingIDHoles(visible []outboxRowRef, outOfOrder bool, now time.Time) idHoles {
	if !p.lease.isMySQL() || len(visible) == 0 {
		return p.holes
	}
	before, seen := p.holes, p.seen
	if outOfOrder {
		before, seen = nil, noID
	}
	if last := max(visible[len(visible)-1].id, p.seen); last > seen {
		before = append(slices.Clip(before), idHole{seen + 1, last, now.Sub(p.started).Truncate(holePeriod)})
	}
	return before.without(visible)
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
	first, id := h.last+1, int64(0)
	err = p.lease.query(ctx, tx, func() error {
		p.mu.Lock()
		defer p.mu.Unlock()
		if !p.mu.known.has(id) {
			first = min(first, id)
		}
		return nil
	}, []any{&id}, `select id from {rows} where id between $1 and $2 and {is event} order by id limit $3`, h.first, h.last, most)
	return first, err
}

func (s idHoles) has(id int64) bool {
	return slices.ContainsFunc(s, func(h idHole) bool { return h.first <= id && id <= h.last })
}

// without returns the holes without the ids of rows, which are in order.
func (s idHoles) without(rows []outboxRowRef) (left idHoles) {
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

// sqlCondition returns the condition that a row is in one of the holes.
func (s idHoles) sqlCondition() string {
	runs := make([]string, len(s))
	for i, h := range s {
		runs[i] = fmt.Sprintf("id between %d and %d", h.first, h.last)
	}
	return strings.Join(runs, " or ")
}
