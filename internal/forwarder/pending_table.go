package forwarder

import (
	"iter"
	"maps"
	"math/bits"
	"slices"
	"weak"

	"github.com/omnibus-kafka/omnibus/internal/recordbatch"
)

// pendingTable has the open records of one process, by position. A record that nobody waits for takes two bits. Records that share a
// waiter take one run together, and a run whose Delivery was dropped is swept. So a long outage takes little memory.
type pendingTable struct {
	chunks map[uint64]*chunk // by position / chunkPositions; each has an open record
	recent *chunk            // the chunk that was used last, or nil
	spare  *chunk
	// runs is the number of runs in all chunks, and swept that number after the last sweep.
	runs, swept int
}

const (
	chunkPositions = 512
	// sweepRunsMin is the number of runs from which on they are swept whenever it has doubled.
	sweepRunsMin = 1 << 15
)

// chunk has consecutive positions: with a million records in a map, every lookup would miss the cache.
type chunk struct {
	first uint64
	count int // the number of open records
	// submitted has the open records whose report is submitted to the Dispatcher. They stay open until it is made.
	open, submitted chunkBits
	runs            []run // in order
}

type chunkBits [chunkPositions / 64]uint64

func (b *chunkBits) has(i uint16) bool { return b[i/64]&(1<<(i%64)) != 0 }

func (b *chunkBits) set(i uint16, on bool) {
	if on {
		b[i/64] |= 1 << (i % 64)
	} else {
		b[i/64] &^= 1 << (i % 64)
	}
}

// run is consecutive records with the same callback, topic and Opaque, whose tags rise in equal steps.
type run struct {
	callback, opaque any
	tag, step        uint64
	delivery         weak.Pointer[recordbatch.Result] // of the only record, until it has its outcome
	topic            int32                            // index in pendingRecords.topics, if there is a callback
	offset, count    uint16                           // in the chunk
}

// hasDelivery reports whether the run refers to a Delivery, even to one that was dropped.
func (r *run) hasDelivery() bool { return r.delivery != weak.Pointer[recordbatch.Result]{} }

// extend adds the single record of next to the run, if it can.
func (r *run) extend(next *run) bool {
	adjacent := r.offset+r.count == next.offset
	if !adjacent || r.hasDelivery() || next.hasDelivery() {
		return false
	}
	sameWaiter := r.topic == next.topic && recordbatch.SameValue(&r.callback, &next.callback) && recordbatch.SameValue(&r.opaque, &next.opaque)
	if !sameWaiter {
		return false
	}

	if r.count == 1 {
		r.step = next.tag - r.tag
	}
	if next.tag != r.tag+uint64(r.count)*r.step {
		return false
	}
	r.count++
	return true
}

// slot is an open record. It is valid until a record is added or removed.
type slot struct {
	*chunk
	offset uint16
}

func (s slot) position() uint64  { return s.first + uint64(s.offset) }
func (s slot) isSubmitted() bool { return s.submitted.has(s.offset) }

// run returns the record's run, or nil if nobody waits for the record.
func (s slot) run() *run {
	i := len(s.runs)
	if i > 0 && s.offset >= s.runs[0].offset {
		i = int(s.offset - s.runs[0].offset) // right if each record has its own run
	}
	if i >= len(s.runs) || s.runs[i].offset != s.offset {
		i, _ = slices.BinarySearchFunc(s.runs, s.offset, func(r run, offset uint16) int { return int(r.offset+r.count-1) - int(offset) })
	}

	if i == len(s.runs) || s.runs[i].offset > s.offset {
		return nil
	}
	return &s.runs[i]
}

// add adds the record at a position, which must be higher than all positions before. r has its waiter.
func (t *pendingTable) add(position uint64, r run) {
	c := t.chunkOf(position)
	if c == nil {
		c = t.addChunk(position - position%chunkPositions)
	}

	r.offset = uint16(position - c.first)
	r.count = 1
	c.open.set(r.offset, true)
	c.count++

	hasWaiter := r.callback != nil || r.opaque != nil || r.hasDelivery()
	if !hasWaiter {
		return
	}
	if len(c.runs) > 0 {
		extended := c.runs[len(c.runs)-1].extend(&r)
		if extended {
			return
		}
	}

	c.runs = append(c.runs, r)
	t.runs++
	if t.runs >= max(2*t.swept, sweepRunsMin) {
		t.sweep()
	}
}

func (t *pendingTable) addChunk(first uint64) *chunk {
	c := t.spare
	if c == nil {
		c = new(chunk)
		if t.recent != nil { // the next records are probably like the last
			c.runs = make([]run, 0, len(t.recent.runs))
		}
	}
	c.first = first
	t.spare = nil

	if t.chunks == nil {
		t.chunks = make(map[uint64]*chunk)
	}
	t.chunks[first/chunkPositions] = c
	t.recent = c
	return c
}

func (t *pendingTable) chunkOf(position uint64) *chunk {
	if t.recent != nil && position-t.recent.first < chunkPositions {
		return t.recent
	}
	c := t.chunks[position/chunkPositions]
	if c != nil {
		t.recent = c
	}
	return c
}

// sweep frees the obsolete runs.
func (t *pendingTable) sweep() {
	t.runs = 0
	for _, c := range t.chunks {
		c.runs = slices.DeleteFunc(c.runs, c.isObsolete)
		if len(c.runs) < cap(c.runs)/2 {
			c.runs = append([]run(nil), c.runs...)
		}
		t.runs += len(c.runs)
	}
	t.swept = t.runs
}

// isObsolete reports whether all records of a run are finished, or nobody waits for them any more.
func (c *chunk) isObsolete(r run) bool {
	for i := r.offset; i < r.offset+r.count; i++ {
		if c.open.has(i) {
			return r.callback == nil && r.opaque == nil && r.delivery.Value() == nil
		}
	}
	return true
}

// find returns the record at a position, if it is open.
func (t *pendingTable) find(position uint64) (s slot, open bool) {
	s = slot{t.chunkOf(position), uint16(position % chunkPositions)}
	return s, s.chunk != nil && s.open.has(s.offset)
}

// remove removes an open record.
func (t *pendingTable) remove(s slot) {
	s.open.set(s.offset, false)
	s.submitted.set(s.offset, false)
	s.count--

	if s.count > 0 {
		if r := s.run(); r != nil && r.count == 1 { // its closure may be large
			r.callback = nil
			r.opaque = nil
		}
		return
	}

	delete(t.chunks, s.first/chunkPositions)
	t.runs -= len(s.runs)
	clear(s.runs)
	s.runs = s.runs[:0]
	t.recent = nil
	t.spare = s.chunk
}

// unsubmitted returns the open records that are not submitted, in order. The loop may remove the current record.
func (t *pendingTable) unsubmitted() iter.Seq[slot] {
	return func(yield func(slot) bool) {
		for _, number := range slices.Sorted(maps.Keys(t.chunks)) {
			c := t.chunks[number]
			for i := range c.open {
				for word := c.open[i] &^ c.submitted[i]; word != 0; word &= word - 1 {
					if !yield(slot{c, uint16(64*i + bits.TrailingZeros64(word))}) {
						return
					}
				}
			}
		}
	}
}
