package sqloutbox

import (
	"math/rand/v2"
	"testing"
)

func TestInventoryOf_CountsEachRowInALimitedNumberOfSpans(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 0))
	for _, pageCount := range []int{0, 1, 10, 100, 1000} {
		var pages []page
		present, next := make(map[uint64]bool), uint64(1<<40)
		for range pageCount {
			p := newPage(next+random.Uint64N(2)*random.Uint64N(1000), make([]outboxRowRef, 1+random.IntN(10)))
			for i := range p.partitionIDs {
				if p.partitionIDs[i] = int32(random.IntN(2)) * absentPartition; p.partitionIDs[i] == 0 {
					present[p.first+uint64(i)] = true
				}
			}
			pages, next = append(pages, p), p.end()
		}
		spans := inventoryOf(pages, next).Spans
		if len(spans) > inventorySpansMax || pageCount >= 100 && len(spans) < inventorySpansMax/2 {
			t.Errorf("%d pages have %d spans", pageCount, len(spans))
		}
		for _, span := range spans {
			before := len(present)
			for position := span.From; position < span.To; position++ {
				delete(present, position)
			}
			if rows := before - len(present); rows != span.Rows || pageCount <= 10 && uint64(rows) != span.To-span.From {
				t.Errorf("%d pages: %+v has %d rows", pageCount, span, rows)
			}
		}
		if len(present) > 0 {
			t.Errorf("%d pages: %d rows are in no span", pageCount, len(present))
		}
	}
}
