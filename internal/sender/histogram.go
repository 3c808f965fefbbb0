package sender

import (
	"math"
	"math/bits"
	"slices"
	"sync"
	"sync/atomic"
)

// A Histogram counts values by their magnitude, in fixed memory and without a lock, so that the time spent in each stage of the
// pipeline can be measured while it runs.
//
// A value's bucket is given by its highest bit and the four bits below it, so buckets get wider with the values that they count:
//
//	value    0 1 2 … 31 | 32-33 34-35 … 62-63 | 64-67 68-71 … 124-127 | …  2^63-1
//	width      1        |          2          |           4           | …  2^58
//
// Invariants:
//
//  1. Values up to 31 are kept exactly. A larger value is off by at most 1/32 of itself (3.1 %), because its bucket is at most
//     1/16 as wide as the value is large, and the middle of the bucket stands for all its values.
//  2. Every int64 has a bucket; negative values count as 0. There is no range to configure, so one type works for nanoseconds,
//     bytes and records.
//  3. A Histogram takes less than 4 KiB, because buckets count in 32 bits. A bucket that is half full is carried over to 64 bits
//     under a lock, which happens once in two thousand million records.
//  4. Record takes at most three atomic operations and never allocates, except for the first carry.
//
// Rejected: HdrHistogram's configurable range and digits (nothing here needs them, and a wrong range loses values), and t-digests
// (they need a lock or a buffer on the recording side).

const (
	subBits     = 4            // bits of a value, below its highest one, that select its bucket
	subBuckets  = 1 << subBits // buckets for each power of two
	bucketCount = (64 - subBits) * subBuckets
	carryAt     = 1 << 31 // count at which a bucket is carried over; the other half is for writers that come before the carry
)

// Histogram counts values. The zero value is empty. It is safe for concurrent use and must not be copied.
type Histogram struct {
	counts [bucketCount]atomic.Uint32
	sum    atomic.Int64
	max    atomic.Int64

	mu struct {
		sync.Mutex
		carried *[bucketCount]uint64 // counts that were moved out of counts; nil before the first carry
	}
}

// Record counts v. It costs a few nanoseconds and blocks only for the carry of invariant 3.
func (h *Histogram) Record(v int64) {
	v = max(v, 0)
	i := bucketOf(v)
	if h.counts[i].Add(1) >= carryAt {
		h.carryOverflow(i)
	}
	h.sum.Add(v)
	for {
		top := h.max.Load()
		if v <= top || h.max.CompareAndSwap(top, v) {
			return
		}
	}
}

// carryOverflow moves half of the capacity of bucket i to its 64-bit counter. Snapshot sees the state before or after, never in between.
func (h *Histogram) carryOverflow(i int) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.counts[i].Load() < carryAt {
		return // another writer did it
	}
	if h.mu.carried == nil {
		h.mu.carried = new([bucketCount]uint64)
	}
	h.mu.carried[i] += carryAt
	h.counts[i].Add(^uint32(carryAt - 1))
}

// Snapshot returns the current counts. A concurrent Record may be included in Count but not yet in Sum or Max.
func (h *Histogram) Snapshot() HistogramSnapshot {
	h.mu.Lock()
	defer h.mu.Unlock()
	var s HistogramSnapshot
	for i := range h.counts {
		n := uint64(h.counts[i].Load())
		if h.mu.carried != nil {
			n += h.mu.carried[i]
		}
		if n > 0 {
			s.buckets = append(s.buckets, bucket{index: i, count: n})
			s.Count += n
		}
	}
	s.Sum = h.sum.Load()
	s.Max = h.max.Load()
	return s
}

// HistogramSnapshot is the state of a Histogram at one moment. The zero value is that of an empty Histogram.
type HistogramSnapshot struct {
	Count uint64 // number of values
	Sum   int64  // of all values, exactly
	Max   int64  // the largest value, exactly; 0 if there is none

	buckets []bucket // by index, without empty ones
}

type bucket struct {
	index int
	count uint64
}

// Quantile returns the smallest value that at least the share q of all values does not exceed, to 3.1 % and never more than Max.
// That is the median for q = 0.5, the maximum for q >= 1 and the minimum for q <= 0. Without any values it returns 0.
func (s HistogramSnapshot) Quantile(q float64) int64 {
	if s.Count == 0 {
		return 0
	}
	if q >= 1 {
		return s.Max
	}
	rank := uint64(math.Ceil(max(q, 0) * float64(s.Count)))
	rank = min(max(rank, 1), s.Count)
	var seen uint64
	for _, b := range s.buckets {
		if seen += b.count; seen >= rank {
			return min(bucketMiddle(b.index), s.Max)
		}
	}
	return s.Max
}

// CountUpTo returns the number of values that do not exceed bound. Each value counts as the smallest of its bucket. So the result for
// a bound never falls as values are added, and includes all values equal to the bound.
func (s HistogramSnapshot) CountUpTo(bound int64) (count uint64) {
	for _, b := range s.buckets {
		if bucketMin(b.index) > bound {
			break
		}
		count += b.count
	}
	return count
}

// Sub returns the values that were counted after an earlier snapshot of the same Histogram. Max is then the middle of the last
// bucket that grew.
func (s HistogramSnapshot) Sub(earlier HistogramSnapshot) HistogramSnapshot {
	since := HistogramSnapshot{Sum: s.Sum - earlier.Sum}
	before := earlier.buckets
	for _, b := range s.buckets {
		for len(before) > 0 && before[0].index < b.index {
			before = before[1:]
		}
		if len(before) > 0 && before[0].index == b.index {
			b.count -= min(before[0].count, b.count)
		}
		if b.count > 0 {
			since.buckets = append(since.buckets, b)
			since.Count += b.count
			since.Max = min(bucketMiddle(b.index), s.Max)
		}
	}
	return since
}

// Add returns the values of both snapshots.
func (s HistogramSnapshot) Add(other HistogramSnapshot) HistogramSnapshot {
	all := slices.Concat(s.buckets, other.buckets)
	slices.SortFunc(all, func(a, b bucket) int { return a.index - b.index })

	sum := HistogramSnapshot{Count: s.Count + other.Count, Sum: s.Sum + other.Sum, Max: max(s.Max, other.Max)}
	for _, b := range all {
		if last := len(sum.buckets) - 1; last >= 0 && sum.buckets[last].index == b.index {
			sum.buckets[last].count += b.count
		} else {
			sum.buckets = append(sum.buckets, b)
		}
	}
	return sum
}

// bucketOf returns the bucket of v, which must not be negative. Below 2*subBuckets it is v itself. Above, each power of two takes
// subBuckets buckets.
func bucketOf(v int64) int {
	if v < subBuckets {
		return int(v)
	}
	shift := bits.Len64(uint64(v)) - subBits - 1
	return shift*subBuckets + int(v>>shift)
}

// bucketMiddle returns the value that stands for all values of bucket i.
func bucketMiddle(i int) int64 {
	if i < 2*subBuckets {
		return int64(i)
	}
	shift := i/subBuckets - 1
	return bucketMin(i) + int64(1)<<shift/2
}

// bucketMin returns the smallest value of bucket i.
func bucketMin(i int) int64 {
	if i < 2*subBuckets {
		return int64(i)
	}
	shift := i/subBuckets - 1
	return int64(i-shift*subBuckets) << shift
}
