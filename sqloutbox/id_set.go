package sqloutbox

import (
	"math/bits"
	"sort"
)

// idSet is a set of ids, most of which are consecutive.
type idSet map[int64]uint64

func newIDSet(ids []int64) idSet {
	s := make(idSet)
	for _, id := range ids {
		s.add(id)
	}
	return s
}

func (s idSet) add(id int64) { s[id>>6] |= 1 << (id & 63) }

func (s idSet) has(id int64) bool { return s[id>>6]&(1<<(id&63)) != 0 }

// countIn returns the number of ids that are in the ranges, which are in order.
func (s idSet) countIn(ranges idHoles) (count int) {
	for word, ids := range s {
		first, last := word<<6, word<<6|63
		i := sort.Search(len(ranges), func(i int) bool { return ranges[i].last >= first })
		for ; i < len(ranges) && ranges[i].first <= last; i++ {
			low, high := max(ranges[i].first, first)-first, min(ranges[i].last, last)-first
			count += bits.OnesCount64(ids >> low << (63 - high + low))
		}
	}
	return count
}

func (s idSet) remove(id int64) {
	if s[id>>6] &^= 1 << (id & 63); s[id>>6] == 0 {
		delete(s, id>>6)
	}
}
