package omnibus

import (
	"cmp"
	"iter"
	"slices"
)

// waiters has the open records of one process, by position. Positions are consecutive, so the records are stored in
// arrays: with a million records in a map, every lookup would miss the cache.
type waiters struct {
	chunks []*waiterChunk // nil for a chunk without open records
	first  uint64         // the number of the first chunk
	spare  *waiterChunk
	count  int // the number of open records in chunks
	// stragglers are records before the first chunk, in order. gone of them are not open any more.
	stragglers []straggler
	gone       int
}

// straggler is a record that has stayed open while many later ones were finished.
type straggler struct {
	position uint64
	waiter
}

// The chunks may span sparseFactor positions for each open record, and sparseChunks more chunks.
const (
	sparseFactor = 4
	sparseChunks = 1024
)

// chunkWaiters is the number of positions per chunk.
const chunkWaiters = 64

type waiterChunk struct {
	count   int // the number of open records
	waiters [chunkWaiters]waiter
}

// add adds the record at a position, which must be higher than all positions before.
func (w *waiters) add(position uint64, added waiter) {
	number := position / chunkWaiters
	if number >= w.first+uint64(len(w.chunks)) {
		w.shrink()
	}
	if len(w.chunks) == 0 {
		w.first = number
	}
	for w.first+uint64(len(w.chunks)) <= number {
		w.chunks = append(w.chunks, nil)
	}
	c := w.chunks[number-w.first]
	if c == nil {
		if c, w.spare = w.spare, nil; c == nil {
			c = new(waiterChunk)
		}
		w.chunks[number-w.first] = c
	}
	added.open = true
	c.count++
	w.count++
	c.waiters[position%chunkWaiters] = added
}

// shrink moves the records of the oldest chunks to the stragglers while the chunks are mostly empty. Otherwise memory would grow
// with the records that have passed a waiting one.
func (w *waiters) shrink() {
	if w.gone > len(w.stragglers)/2 {
		w.stragglers, w.gone = slices.Clone(slices.DeleteFunc(w.stragglers, func(s straggler) bool { return !s.open })), 0
	}
	for len(w.chunks) > sparseChunks+sparseFactor*w.count/chunkWaiters {
		c := w.chunks[0]
		for k := range c.waiters {
			if c.waiters[k].open {
				w.stragglers = append(w.stragglers, straggler{w.first*chunkWaiters + uint64(k), c.waiters[k]})
			}
		}
		w.count -= c.count
		w.chunks[0] = nil
		w.trim()
	}
}

// trim removes the empty chunks at the beginning.
func (w *waiters) trim() {
	for len(w.chunks) > 0 && w.chunks[0] == nil {
		w.chunks = w.chunks[1:]
		w.first++
	}
}

// at returns the record at a position, or nil if it is not open. The pointer is valid until the record is removed or another is
// added.
func (w *waiters) at(position uint64) *waiter {
	if position/chunkWaiters < w.first {
		i, found := slices.BinarySearchFunc(w.stragglers, position, func(s straggler, p uint64) int { return cmp.Compare(s.position, p) })
		if !found || !w.stragglers[i].open {
			return nil
		}
		return &w.stragglers[i].waiter
	}
	i := position/chunkWaiters - w.first
	if i >= uint64(len(w.chunks)) || w.chunks[i] == nil {
		return nil
	}
	if found := &w.chunks[i].waiters[position%chunkWaiters]; found.open {
		return found
	}
	return nil
}

// remove removes and returns the record at a position, if it is open.
func (w *waiters) remove(position uint64) (removed waiter) {
	found := w.at(position)
	if found == nil {
		return waiter{}
	}
	removed, *found = *found, waiter{}
	if position/chunkWaiters < w.first {
		w.gone++
		return removed
	}
	i := position/chunkWaiters - w.first
	c := w.chunks[i]
	w.count--
	if c.count--; c.count > 0 {
		return removed
	}
	w.chunks[i], w.spare = nil, c
	w.trim()
	return removed
}

// all returns the open records in order. The loop may remove the current record.
func (w *waiters) all() iter.Seq2[uint64, *waiter] {
	return func(yield func(uint64, *waiter) bool) {
		for i := range w.stragglers {
			if s := &w.stragglers[i]; s.open && !yield(s.position, &s.waiter) {
				return
			}
		}
		first := w.first
		for i, c := range w.chunks {
			if c == nil {
				continue
			}
			for k := range c.waiters {
				if c.waiters[k].open && !yield((first+uint64(i))*chunkWaiters+uint64(k), &c.waiters[k]) {
					return
				}
			}
		}
	}
}
