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

// positionInventory counts the positions before End that had a row. Rows only lose their positions, so it stays an upper bound.
type positionInventory struct {
	Spans []positionSpan `json:"spans,omitempty"`
	End   uint64         `json:"end"`
}

// positionSpan has the number of rows in [From, To). It is less than that length only if runs of rows were joined.
type positionSpan struct {
	From uint64 `json:"from"`
	To   uint64 `json:"to"`
	Rows int    `json:"rows"`
}

// inventorySpansMax limits the size of the checkpoint. Beyond it, each span has several runs of consecutive rows.
const inventorySpansMax = 128

// inventoryOf returns the inventory of pages.
func inventoryOf(pages []page, end uint64) *positionInventory {
	var spans []positionSpan
	runs, runsPerSpan := 0, 1
	for i := range pages {
		for n, to := range pages[i].partitionIDs {
			if to == absentPartition {
				continue
			}
			position := pages[i].first + uint64(n)
			if len(spans) == 0 || spans[len(spans)-1].To != position {
				if runs == inventorySpansMax*runsPerSpan {
					spans, runsPerSpan = joinPairs(spans), 2*runsPerSpan
				}
				if runs%runsPerSpan == 0 {
					spans = append(spans, positionSpan{From: position})
				}
				runs++
			}
			last := &spans[len(spans)-1]
			last.To, last.Rows = position+1, last.Rows+1
		}
	}
	return &positionInventory{spans, end}
}

func joinPairs(spans []positionSpan) (joined []positionSpan) {
	for pair := range slices.Chunk(spans, 2) {
		joined = append(joined, positionSpan{pair[0].From, pair[1].To, pair[0].Rows + pair[1].Rows})
	}
	return joined
}

// hasRestoredPages reports whether the table has rows with positions that the checkpoint does not know.
func (q *queue) hasRestoredPages(ctx context.Context, before *checkpointExtras) (bool, error) {
	for i := 1; i < len(q.mu.pages); i++ {
		if q.mu.pages[i].first < q.mu.pages[i-1].end() {
			return true, nil
		}
	}
	v := before.Positions
	if v == nil && before.Outbox == "" { // no relay has saved a checkpoint, which precedes the first page
		v = &positionInventory{End: math.MaxUint64}
	}
	if v == nil || q.hasPagesWithoutChecksums() {
		return false, nil
	}
	between := func(from, to uint64) []outboxRowRef {
		return q.selectRows(from, to, math.MaxInt, func(to int32) bool { return to != absentPartition })
	}
	var unlisted []outboxRowRef
	from := uint64(0)
	for _, span := range v.Spans {
		if surplus, err := q.hasSurplus(ctx, between(span.From, span.To), span.Rows); surplus || err != nil {
			return surplus, err
		}
		unlisted, from = append(unlisted, between(from, span.From)...), span.To
	}
	n, err := q.countUnchanged(ctx, append(unlisted, between(from, v.End)...))
	return n > 0, err
}

// hasSurplus reports whether more rows of a span have positions than were counted. Rejected rows stay in their pages, and do not count.
func (q *queue) hasSurplus(ctx context.Context, rows []outboxRowRef, counted int) (bool, error) {
	surplus := len(rows) - counted
	for some := range slices.Chunk(rows, pageMax) {
		if surplus <= 0 {
			break
		}
		rejected := 0
		err := q.lease.queryRow(ctx, q.lease.db, []any{&rejected}, `select count(*) from {_refused} f
			where id {listed} and not exists (select 1 from {rows} r where r.id = f.id)`, q.lease.idListArgument(some))
		if err != nil {
			return false, err
		}
		surplus -= rejected
	}
	return surplus > 0, nil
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
