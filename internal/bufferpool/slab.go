package bufferpool

import (
	"bytes"
	"cmp"
	"math/bits"
	"slices"
)

// SizeClass is the size of a slab.
type SizeClass uint8

// The classes, from 1 KiB to 64 KiB. Each is four times as large as the previous one.
const (
	Class1K SizeClass = iota
	Class4K
	Class16K
	Class64K
	classCount
)

// ChargeOnly is a hint that is not a size. It asks for one slab without memory, which only charges the account, in whole KiB. That
// counts memory from Go's heap against the pool's limit.
const ChargeOnly = classCount

// Bytes returns the capacity of a slab of class c.
func (c SizeClass) Bytes() int { return 1 << (10 + 2*c) }

// ClassFor returns the smallest class with room for the given number of bytes, or Class64K if no class is large enough.
func ClassFor(bytes int) SizeClass {
	c := Class1K
	for c < Class64K && c.Bytes() < bytes {
		c++
	}
	return c
}

// Slab is a piece of the pool's memory, and an element of a chain.
type Slab struct {
	// Buf is the content of the slab. It is empty when the slab is handed out. The owner may append to it within its capacity.
	Buf []byte
	// Next is the next slab of the chain, or nil. The owner may split and join chains.
	Next *Slab

	account *Account // the account that was charged; nil while the slab is in the pool
	topic   *Topic
	arena   *arena
	first   uint8 // index of its first KiB in the arena
	charged int32 // bytes, if the slab has no arena: see ChargeOnly
}

// Charged returns the bytes of a ChargeOnly slab.
func (s *Slab) Charged() int { return int(s.charged) }

// Account returns the account that the slab is charged to.
func (s *Slab) Account() *Account { return s.account }

// SplitCharge moves a part of a ChargeOnly slab to a new one, so that the two can be returned separately.
func (s *Slab) SplitCharge(bytes int) *Slab {
	s.charged -= int32(bytes)
	return &Slab{account: s.account, topic: s.topic, charged: int32(bytes)}
}

// arenaMask returns the bits of s in its arena.
func (s *Slab) arenaMask() uint64 { return allFree >> (64 - cap(s.Buf)>>10) << s.first }

// arena is 64 KiB of memory that is cut into slabs.
type arena struct {
	buf    []byte
	free   uint64           // a bit for each KiB
	listed [classCount]bool // the lists in Pool.mu.freeLists that have it
	idle   bool             // unused since the last Trim
	slabs  [64]*Slab        // by their first KiB; each is made when it is first needed, as most never are
}

// slab returns the slab that begins at the given KiB.
func (a *arena) slab(first uint8) *Slab {
	if a.slabs[first] == nil {
		a.slabs[first] = new(Slab)
	}
	return a.slabs[first]
}

const allFree = ^uint64(0)

// freeSlabMask returns the bits of the positions at which a slab of class c is free. These are multiples of its size.
func freeSlabMask(free uint64, c SizeClass) uint64 {
	if c >= Class4K {
		free &= free >> 1
		free &= free >> 2 & 0x1111_1111_1111_1111
	}
	if c >= Class16K {
		free &= free >> 4
		free &= free >> 8 & 0x0001_0001_0001_0001
	}
	if c == Class64K {
		free &= free >> 16
		free &= free >> 32 & 1
	}
	return free
}

// largestFreeClass returns the largest class that has a free slab, or a value above Class64K if none has.
func largestFreeClass(free uint64) SizeClass {
	c := Class64K
	for c < classCount && freeSlabMask(free, c) == 0 {
		c-- // wraps around below Class1K, which ends the loop
	}
	return c
}

// addToFreeListLocked adds an arena to the list of its largest free class, after its free memory has changed.
func (p *Pool) addToFreeListLocked(a *arena) {
	if c := largestFreeClass(a.free); c < classCount && !a.listed[c] {
		a.listed[c] = true
		p.mu.freeLists[c] = append(p.mu.freeLists[c], a)
	}
}

// findArenaLocked returns an arena with a free slab of class c, or nil. It prefers arenas whose free slabs are small. It removes
// arenas from lists that no longer apply.
func (p *Pool) findArenaLocked(c SizeClass) *arena {
	for ; c < classCount; c++ {
		for last := len(p.mu.freeLists[c]) - 1; last >= 0; last-- {
			a := p.mu.freeLists[c][last]
			if largestFreeClass(a.free) == c {
				return a
			}
			a.listed[c] = false
			p.mu.freeLists[c] = slices.Delete(p.mu.freeLists[c], last, last+1)
		}
	}
	if p.mu.stats.Held >= p.total {
		return nil
	}
	p.mu.stats.Held += 1 << 16
	a := &arena{buf: make([]byte, 1<<16), free: allFree}
	p.addToFreeListLocked(a)
	return a
}

// allocateSlabLocked adds a slab of class c to the front of the chain, or four slabs of a quarter of the size. The caller must make sure
// that there is enough free memory.
func (p *Pool) allocateSlabLocked(a *Account, t *Topic, c SizeClass, chain *Slab) *Slab {
	from := p.findArenaLocked(c)
	if from == nil {
		for range 4 {
			chain = p.allocateSlabLocked(a, t, c-1, chain)
		}
		return chain
	}
	found := freeSlabMask(from.free, c)
	if c < Class64K { // prefer a slab that is not part of a larger free one
		larger := freeSlabMask(from.free, c+1) * (allFree >> (64 - (c+1).Bytes()>>10))
		found = cmp.Or(found&^larger, found)
	}
	first := uint8(bits.TrailingZeros64(found))
	s := from.slab(first)
	*s = Slab{Buf: from.buf[int(first)<<10:][:0:c.Bytes()], Next: chain, account: a, topic: t, arena: from, first: first}
	from.free &^= s.arenaMask()
	from.idle = false
	p.addToFreeListLocked(from)
	if p.hooks.Poison {
		s.checkPoison()
	}
	return s
}

// putLocked takes s back.
func (p *Pool) putLocked(s *Slab) {
	if s.account == nil {
		// invariant: a batch hands out its slabs once (Batch.TakeSlabs), after the last reference was dropped.
		panic(returnedTwice)
	}
	if s.arena == nil {
		p.addUsedBytesLocked(s.account, s.topic, -int64(s.charged))
		s.account = nil
		return
	}
	if p.hooks.Poison {
		memory := s.Buf[:cap(s.Buf)]
		for i := range memory {
			memory[i] = poisonByte
		}
	}
	p.addUsedBytesLocked(s.account, s.topic, -int64(cap(s.Buf)))
	s.account = nil
	s.arena.free |= s.arenaMask()
	p.addToFreeListLocked(s.arena)
}

// Trim returns memory to the garbage collector that was not needed since the last Trim. It should be called every few seconds.
func (p *Pool) Trim() {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, a := range p.mu.freeLists[Class64K] {
		if a.idle {
			*a = arena{} // slabs that were returned still refer to the arena
			p.mu.stats.Held -= 1 << 16
		} else {
			a.idle = a.free == allFree
		}
	}
	for c, list := range p.mu.freeLists {
		p.mu.freeLists[c] = slices.DeleteFunc(list, func(a *arena) bool { return a.buf == nil })
	}
}

// poisonByte fills freed memory in a poisoned pool. As the first byte of a record's length it makes the length negative, and as
// the first byte of a text it is invalid UTF-8, so code that reads it fails.
const poisonByte = 0xdb

// The texts of panics. Both mean that some code still uses a slab that it has returned. Going on would corrupt records.
const (
	returnedTwice      = "bufferpool: a slab was returned twice"
	writtenAfterReturn = "bufferpool: a slab was written to after it was returned"
)

// checkPoison panics if s was written to after it was returned. Zeros are memory that was never used.
func (s *Slab) checkPoison() {
	memory := s.Buf[:cap(s.Buf)]
	if bytes.Count(memory, []byte{poisonByte})+bytes.Count(memory, []byte{0}) != len(memory) {
		// invariant: nobody uses a slab that was returned. Only a poisoned pool, in a test, checks this.
		panic(writtenAfterReturn)
	}
}
