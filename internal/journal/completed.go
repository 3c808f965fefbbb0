package journal

import (
	"maps"
	"math/bits"
	"sync"
)

// CompletedSet has the positions of records whose outcome is final: they are in Kafka, or were dead-lettered. It is filled from the
// outcomes themselves, one by one, and does not depend on the checkpoints, from which the positions to remove are derived. A record
// is removed only if both agree, so that a fault in either loses nothing.
type CompletedSet struct {
	mu     sync.Mutex
	chunks map[uint64]*completedChunk // by position / chunkPositions
	last   *completedChunk            // the chunk that was used last, which begins at lastAt
	lastAt uint64
}

// chunkPositions is the number of positions in a chunk, which has a bit for each.
const chunkPositions = 1 << 15

type completedChunk [chunkPositions / 64]uint64

// Add records the outcomes of count records, whose positions are at(0), at(1) and so on.
func (t *CompletedSet) Add(count int, at func(i int) uint64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for i := range count {
		t.addLocked(at(i))
	}
}

func (t *CompletedSet) addLocked(position uint64) {
	t.chunkLocked(position)[position%chunkPositions/64] |= 1 << (position % 64)
}

func (t *CompletedSet) chunkLocked(position uint64) *completedChunk {
	at := position / chunkPositions
	if t.last != nil && t.lastAt == at {
		return t.last
	}

	if t.chunks == nil {
		t.chunks = make(map[uint64]*completedChunk)
	}
	if t.chunks[at] == nil {
		t.chunks[at] = new(completedChunk)
	}
	t.last = t.chunks[at]
	t.lastAt = at
	return t.last
}

// Has reports whether the outcome of the record at a position was added, and not forgotten.
func (t *CompletedSet) Has(position uint64) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.hasLocked(position)
}

func (t *CompletedSet) hasLocked(position uint64) bool {
	chunk := t.chunks[position/chunkPositions]
	return chunk != nil && chunk[position%chunkPositions/64]&(1<<(position%64)) != 0
}

// FirstIncomplete returns the first position in [from, before) without an outcome, or before if there is none.
func (t *CompletedSet) FirstIncomplete(from, before uint64) uint64 {
	t.mu.Lock()
	defer t.mu.Unlock()

	for from < before {
		chunk := t.chunks[from/chunkPositions]
		if chunk == nil {
			return from
		}

		word := chunk[from%chunkPositions/64]
		coversWord := from%64 == 0 && before-from >= 64
		switch {
		case coversWord && word == ^uint64(0):
			from += 64
		case word&(1<<(from%64)) == 0:
			return from
		default:
			from++
		}
	}
	return before
}

// DropBefore removes the outcomes before a position, in whole chunks.
func (t *CompletedSet) DropBefore(before uint64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	maps.DeleteFunc(t.chunks, func(at uint64, _ *completedChunk) bool { return (at+1)*chunkPositions <= before })
	if (t.lastAt+1)*chunkPositions <= before {
		t.last = nil
	}
}

// count returns the number of outcomes in a span.
func (t *CompletedSet) count(in positionRange) (count uint64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.forEachWordLocked(in, func(word *uint64, mask uint64) {
		count += uint64(bits.OnesCount64(*word & mask))
	})
	return count
}

// retainRuns forgets the outcomes in a span, except those in runs.
func (t *CompletedSet) retainRuns(in positionRange, runs []positionRange) {
	t.mu.Lock()
	defer t.mu.Unlock()

	var noted []uint64
	for _, run := range runs {
		for position := run.first; position <= run.last; position++ {
			if t.hasLocked(position) {
				noted = append(noted, position)
			}
		}
	}

	t.forEachWordLocked(in, func(word *uint64, mask uint64) {
		*word &^= mask
	})
	maps.DeleteFunc(t.chunks, func(_ uint64, chunk *completedChunk) bool { return *chunk == completedChunk{} })
	t.last = nil

	for _, position := range noted {
		t.addLocked(position)
	}
}

// forEachWordLocked calls visit for each word of the chunks that has positions of a span, with the bits of these positions.
func (t *CompletedSet) forEachWordLocked(in positionRange, visit func(word *uint64, mask uint64)) {
	for at, chunk := range t.chunks {
		end := min(in.last+1, (at+1)*chunkPositions)
		for position := max(in.first, at*chunkPositions); position < end; {
			n := min(64-position%64, end-position)
			mask := ^uint64(0) >> (64 - n) << (position % 64)
			visit(&chunk[position%chunkPositions/64], mask)
			position += n
		}
	}
}
