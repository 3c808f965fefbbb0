package sqloutbox

import (
	"math/rand/v2"
	"testing"
)

func TestInventoryOf_HasEachRowAndLimitsItsSize(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 0))
	for _, pageCount := range []int{0, 1, 10, 1000} {
		var pages []page
		next := uint64(1 << 40)
		for range pageCount {
			p := newPage(next+random.Uint64N(2)*random.Uint64N(1000), make([]outboxRowRef, 1+random.IntN(10)))
			for i := range p.partitionIDs {
				p.partitionIDs[i] = int32(random.IntN(2)) * absentPartition
			}
			pages, next = append(pages, p), p.end()
		}
		v := inventoryOf(pages, next)
		if len(v.Spans) > inventorySpansMax || v.lacks(next) || !v.lacks(1) {
			t.Errorf("%d pages: got %+v", pageCount, v)
		}
		for _, p := range pages {
			for i, to := range p.partitionIDs {
				if absent, lacks := to == absentPartition, v.lacks(p.first+uint64(i)); lacks != absent && (lacks || pageCount <= 10) {
					t.Fatalf("%d pages: position %d is absent: %v, the inventory lacks it: %v", pageCount, p.first+uint64(i), absent, lacks)
				}
			}
		}
	}
}
