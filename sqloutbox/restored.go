package sqloutbox

import (
	"context"
	"math"
	"math/rand/v2"
	"slices"

	"github.com/omnibus-kafka/omnibus/internal/journal"
)

// A checkpoint counts each row before it as sent. That holds only for the rows that had positions when it was saved. A restore of
// only some tables, or into tables that were used since, can add others. So the checkpoint lists its positions.

// hasRestoredPages reports whether the table has rows with positions that the checkpoint does not know.
func (q *queue) hasRestoredPages(ctx context.Context, before *checkpointExtras) (bool, error) {
	for i := 1; i < len(q.mu.pages); i++ {
		if q.mu.pages[i].first < q.mu.pages[i-1].end() {
			return true, nil
		}
	}
	v := before.Inventory
	if v == nil && before.Outbox == "" { // no relay has saved a checkpoint, which precedes the first page
		v = inventoryOf(nil, math.MaxUint64)
	}
	if v == nil || q.hasPagesWithoutChecksums() {
		return false, nil
	}
	ranges, err := v.unlisted()
	if err != nil {
		return false, err
	}
	var unlisted []outboxRowRef
	for _, r := range ranges {
		unlisted = append(unlisted, q.selectRows(r.from, r.to, math.MaxInt, func(to int32) bool { return to != absentPartition })...)
	}
	n, err := q.countUnchanged(ctx, unlisted)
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
