package sqloutbox

import (
	"context"
	"math"
	"math/rand/v2"
	"slices"
	"sort"

	"github.com/omnibus-kafka/omnibus/internal/journal"
)

// A checkpoint counts each row before it as sent. That holds only for the rows that had positions when it was saved. A restore of
// only some tables, or into tables that were used since, can add others. So the checkpoint lists its positions.

// positionInventory has at least those positions before End that had a row. Rows only lose their positions, so it stays valid.
type positionInventory struct {
	Spans [][2]uint64 `json:"spans,omitempty"` // sorted; the second number is the end
	End   uint64      `json:"end"`
	Rows  int         `json:"rows"`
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
			v.Rows++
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

// hasRestoredPages reports whether the table has rows with positions that the checkpoint does not know.
func (q *queue) hasRestoredPages(ctx context.Context, before *checkpointExtras) (bool, error) {
	v := before.Positions
	if v == nil && before.Outbox == "" { // no relay has saved a checkpoint, which precedes the first page
		v = &positionInventory{End: math.MaxUint64}
	}
	for i := 1; i < len(q.mu.pages); i++ {
		if q.mu.pages[i].first < q.mu.pages[i-1].end() {
			return true, nil
		}
	}
	if v == nil || q.hasPagesWithoutChecksums() {
		return false, nil
	}
	rows := q.selectRows(0, v.End, math.MaxInt, func(to int32) bool { return to != absentPartition })
	if len(rows) > v.Rows {
		if n, err := q.countUnchanged(ctx, rows); n > v.Rows || err != nil {
			return true, err
		}
	}
	n, err := q.countUnchanged(ctx, slices.DeleteFunc(rows, func(r outboxRowRef) bool { return !v.lacks(r.position) }))
	return n > 0, err
}

// countUnchanged returns how many rows the table has. A rejected row stays in its page, but not in the table.
func (q *queue) countUnchanged(ctx context.Context, all []outboxRowRef) (n int, err error) {
	for rows := range slices.Chunk(all, pageMax) {
		changed, err := q.lease.changedRows(ctx, q.lease.db, rows)
		if err != nil {
			return 0, err
		}
		n += len(rows) - len(changed)
	}
	return n, nil
}

// firstPosition returns the first position of a relay whose predecessors have used those before next. A restored database or a copy
// may have a relay with the same predecessors. The offset keeps their positions apart, in case the tables are merged.
func firstPosition(next uint64) uint64 {
	const offsetMax = 1 << 38 // a quarter of a generation
	return journal.NextGeneration(next) + rand.Uint64N(offsetMax)
}

// hasPagesWithoutChecksums reports whether there are pages of format 1. It may be called only while the queue is opened.
func (q *queue) hasPagesWithoutChecksums() bool {
	return slices.ContainsFunc(q.mu.pages, func(p page) bool { return p.sums == nil })
}
