package journal

import (
	"maps"
	"sync"
)

// Tally has the positions of records whose outcome is final: they are in Kafka, or were refused and kept. It is filled from the
// outcomes themselves, one by one, and does not depend on the marks, from which the positions to remove are derived. A record
// is removed only if both agree, so that a fault in either loses nothing.
type Tally struct {
	mu     sync.Mutex
	chunks map[uint64]*tallyChunk // by position / chunkPositions
	last   *tallyChunk            // the chunk that was used last, which begins at lastAt
	lastAt uint64
}

// chunkPositions is the number of positions in a chunk, which has a bit for each.
const chunkPositions = 1 << 15

type tallyChunk [chunkPositions / 64]uint64

// Settle notes the outcomes of count records, whose positions are at(0), at(1) and so on.
func (t *Tally) Settle(count int, at func(i int) uint64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for i := range count {
		position := at(i)
		t.chunkLocked(position)[position%chunkPositions/64] |= 1 << (position % 64)
	}
}

func (t *Tally) chunkLocked(position uint64) *tallyChunk {
	at := position / chunkPositions
	if t.last != nil && t.lastAt == at {
		return t.last
	}
	if t.chunks == nil {
		t.chunks = make(map[uint64]*tallyChunk)
	}
	if t.chunks[at] == nil {
		t.chunks[at] = new(tallyChunk)
	}
	t.last, t.lastAt = t.chunks[at], at
	return t.last
}

// Has reports whether the outcome of the record at a position was noted, and not forgotten.
func (t *Tally) Has(position uint64) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	chunk := t.chunks[position/chunkPositions]
	return chunk != nil && chunk[position%chunkPositions/64]&(1<<(position%64)) != 0
}

// Through returns the first position in [from, before) without a noted outcome, or before if there is none.
func (t *Tally) Through(from, before uint64) uint64 {
	t.mu.Lock()
	defer t.mu.Unlock()
	for from < before {
		chunk := t.chunks[from/chunkPositions]
		switch {
		case chunk == nil:
			return from
		case from%64 == 0 && before-from >= 64 && chunk[from%chunkPositions/64] == ^uint64(0):
			from += 64
		case chunk[from%chunkPositions/64]&(1<<(from%64)) == 0:
			return from
		default:
			from++
		}
	}
	return before
}

// Forget removes the outcomes before a position, in whole chunks.
func (t *Tally) Forget(before uint64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	maps.DeleteFunc(t.chunks, func(at uint64, _ *tallyChunk) bool { return (at+1)*chunkPositions <= before })
	if (t.lastAt+1)*chunkPositions <= before {
		t.last = nil
	}
}

// Tally returns the log's tally.
func (l *Log) Tally() *Tally { return &l.tally }

// settled returns the position up to which records may be removed: before itself, or an earlier one if a record there has no
// outcome.
func (l *Log) settled(before uint64) uint64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	if before <= l.mu.proven { // the tally may have forgotten these outcomes
		return before
	}
	l.mu.claimed = max(l.mu.claimed, before)
	for _, held := range l.spansLocked() {
		if held.last >= l.mu.proven && held.first < before {
			end := min(held.last+1, before)
			l.mu.proven = l.tally.Through(max(held.first, l.mu.proven), end)
			if l.mu.proven < end {
				return l.mu.proven
			}
		}
	}
	l.mu.proven = before
	l.tally.Forget(l.mu.proven)
	return before
}

// span is a range of positions with records. It includes both ends.
type span struct{ first, last uint64 }

// spansLocked returns the spans of the log's records, on the disk and then in memory.
func (l *Log) spansLocked() []span {
	var all []span
	for _, s := range l.mu.segments {
		all = append(all, span{s.first, min(s.last, l.mu.synced)})
	}
	return append(all, span{l.mu.synced + 1, l.mu.next - 1})
}

// MissingMax bounds the number of positions that Missing returns.
const MissingMax = 100_000

// Missing implements [Queue].
func (l *Log) Missing() (positions []uint64) {
	l.mu.Lock()
	claimed := l.mu.claimed
	l.mu.Unlock()
	if l.settled(claimed) == claimed {
		return nil
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, held := range l.spansLocked() {
		end := min(held.last+1, l.mu.claimed)
		for at := max(held.first, l.mu.proven); at < end && len(positions) < MissingMax; at++ {
			if at = l.tally.Through(at, end); at < end {
				positions = append(positions, at)
			}
		}
	}
	return positions
}
