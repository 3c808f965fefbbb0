package sqloutbox

import (
	"context"
	"math"
	"slices"
	"sort"
)

// A checkpoint counts each row before it as sent. That holds only for the rows that had positions when it was saved. A restore of
// only some tables, or into tables that were used since, can add others. So the checkpoint lists its positions.

// positionInventory has at least those positions before End that had a row. Rows only lose their positions, so it stays valid.
type positionInventory struct {
	Spans [][2]uint64 `json:"spans,omitempty"` // sorted; the second number is the end
	End   uint64      `json:"end"`
}

// inventorySpansMax limits the size of the checkpoint. Beyond it, the smallest gaps are closed.
const inventorySpansMax = 128

// inventoryOf returns the inventory of pages.
func inventoryOf(pages []page, end uint64) *positionInventory {
	v, gap := &positionInventory{End: end}, uint64(0)
	for i := range pages {
		for n, to := range pages[i].partitionIDs {
			if to == absentPartition {
				continue
			}
			position := pages[i].first + uint64(n)
			for v.add([2]uint64{position, position + 1}, gap); len(v.Spans) > inventorySpansMax; {
				spans := v.Spans
				v.Spans, gap = spans[:0], 2*gap+1
				for _, span := range spans {
					v.add(span, gap)
				}
			}
		}
	}
	return v
}

// add appends a span, or extends the last one if at most gap positions are between them.
func (v *positionInventory) add(span [2]uint64, gap uint64) {
	if n := len(v.Spans); n > 0 && span[0] <= v.Spans[n-1][1]+gap {
		v.Spans[n-1][1] = max(v.Spans[n-1][1], span[1])
	} else {
		v.Spans = append(v.Spans, span)
	}
}

// lacks reports whether a position is known to have had no row.
func (v *positionInventory) lacks(position uint64) bool {
	i := sort.Search(len(v.Spans), func(i int) bool { return v.Spans[i][1] > position })
	return position < v.End && (i == len(v.Spans) || position < v.Spans[i][0])
}

// checkRestoredPages revokes all positions if the table has a row with a position that the checkpoint does not know.
func (q *queue) checkRestoredPages(ctx context.Context, before *checkpointExtras) (revoked bool, err error) {
	v := before.Positions
	if v == nil && before.Outbox == "" { // no relay has saved a checkpoint, which precedes the first page
		v = &positionInventory{End: math.MaxUint64}
	}
	if v == nil || q.hasPagesWithoutChecksums() {
		return false, nil
	}
	all := q.rowsFrom(0, math.MaxInt)
	for rows := range slices.Chunk(slices.DeleteFunc(slices.Clone(all), func(r outboxRowRef) bool { return !v.lacks(r.position) }), pageMax) {
		changed, err := q.lease.changedRows(ctx, q.lease.db, rows)
		if err != nil {
			return false, err
		}
		if len(changed) < len(rows) { // a rejected row stays in its page, but not in the table
			q.log.Warn("the outbox has rows from another state than the relay's checkpoint, as after a partial restore: " +
				"sending all of its rows, including those that were sent before")
			return true, q.revokeAll(ctx, all)
		}
	}
	return false, nil
}

func (q *queue) revokeAll(ctx context.Context, rows []outboxRowRef) error {
	q.mu.Lock()
	for _, r := range rows {
		q.revokePositionLocked(r)
	}
	q.mu.Unlock()
	return q.flush(ctx, q.lease.db)
}

// hasPagesWithoutChecksums reports whether there are pages of format 1. It may be called only while the queue is opened.
func (q *queue) hasPagesWithoutChecksums() bool {
	return slices.ContainsFunc(q.mu.pages, func(p page) bool { return p.sums == nil })
}
