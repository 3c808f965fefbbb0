package sqloutbox

import (
	"math/rand/v2"
	"testing"
)

func TestInventory_ListsExactlyThePositionsOfRows(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 0))
	for _, pageCount := range []int{0, 1, 10, 1000} {
		var pages []page
		present, next := make(map[uint64]bool), uint64(1)
		for range pageCount {
			p := newPage(next+random.Uint64N(2)*random.Uint64N(300), make([]rowRef, 1+random.IntN(10)))
			for i := range p.partitionIDs {
				p.partitionIDs[i] = int32(random.IntN(2)) * absentPartition
				present[p.first+uint64(i)] = p.partitionIDs[i] != absentPartition
			}
			pages, next = append(pages, p), p.end()
		}
		end := next + 5
		ranges, err := inventoryOf(pages, end).unlisted()
		if err != nil {
			t.Fatal(err)
		}
		unlisted := make(map[uint64]bool)
		for _, r := range ranges {
			for position := r.from; position < r.to; position++ {
				unlisted[position] = true
			}
		}
		for position := range end {
			if present[position] == unlisted[position] {
				t.Fatalf("%d pages: position %d has a row: %v; is unlisted: %v", pageCount, position, present[position], unlisted[position])
			}
		}
	}
}

func TestInventory_TakesLessThanTwoBitsPerPosition(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 0))
	p := newPage(1<<40, make([]rowRef, openRowsMax))
	for i := range p.partitionIDs {
		p.partitionIDs[i] = int32(random.IntN(2)) * absentPartition
	}
	if size := len(inventoryOf([]page{p}, p.end()).Runs); size > openRowsMax/4 {
		t.Errorf("%d positions take %d bytes", openRowsMax, size)
	}
}

func TestInventory_RejectsTruncatedRuns(t *testing.T) {
	v := inventoryOf([]page{newPage(7, make([]rowRef, 3))}, 10)
	for size := range len(v.Runs) {
		if _, err := (&positionInventory{v.Runs[:size], v.End}).unlisted(); err == nil {
			t.Errorf("no error for %d of %d bytes", size, len(v.Runs))
		}
	}
}
