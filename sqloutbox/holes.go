package sqloutbox

import (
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

// orCondition returns the end of a condition, which adds the rows in the holes to it.
func (s idHoles) orCondition() string {
	var b strings.Builder
	for _, h := range s {
		fmt.Fprintf(&b, " or id between %d and %d", h.first, h.last)
	}
	return b.String()
}
