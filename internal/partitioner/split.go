package partitioner

import (
	"runtime"
	"sync"
	"sync/atomic"
	"time"
)

// splitFor is how long the goroutines of each processor fill a partition of their own.
const splitFor = 100 * time.Millisecond

// Mine returns the Sticky for the caller's records: s, or the part of the caller's processor while s is split.
func (s *Sticky) Mine() *Sticky {
	if s.parts.Load() == nil {
		return s
	}
	return s.part()
}

// part is Mine for a Sticky that was split a moment ago. It is separate so that Mine is inlined.
func (s *Sticky) part() *Sticky {
	if parts := s.parts.Load(); parts != nil {
		if part, _ := parts.Get().(*Sticky); part != nil {
			parts.Put(part)
			return part
		}
	}
	return s
}

// Waited records that a record of the given size had to wait for the partition's lock. If such records are an eighth of the bytes
// in a turn, s is split.
func (s *Sticky) Waited(bytes, turnBytes int) {
	most := int64(max(turnBytes/8, 1))
	if !s.isPart && s.waited.Add(min(int64(bytes), most/2+1)) > most && s.parts.Load() == nil {
		s.split()
	}
}

// split gives each processor a part, if there are enough partitions. A sync.Pool holds the parts, because it returns to a
// processor what was put back there.
func (s *Sticky) split() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.waited.Store(0)
	processors := runtime.GOMAXPROCS(0)
	n := min(processors, len(s.mu.view.Available))
	if n < 2 || s.parts.Load() != nil {
		return
	}
	parts := make([]*Sticky, n)
	for i := range parts {
		parts[i] = NewSticky(StickyOptions{Uniform: !s.adaptive, Seed: s.mu.random.Uint64()}, s.mu.view)
		parts[i].isPart = true
	}
	var given atomic.Int32
	s.parts.Store(&sync.Pool{New: func() any {
		if i := int(given.Add(1)); i <= processors {
			return parts[i%n]
		}
		return nil // the processor's part is in use by an interrupted goroutine, or was lost to a garbage collection
	}})
	time.AfterFunc(splitFor, func() { s.parts.Store(nil) })
}
