package recordbatch

import (
	"sort"
	"unsafe"

	"github.com/omnibus-kafka/omnibus/internal/bufferpool"
)

// Run is a range of consecutive records with the same callback and the same timestamp.
type Run struct {
	// End is the index after the run's last record.
	End int
	// Timestamp is the timestamp of the records in milliseconds.
	Timestamp int64
	// Callback is opaque to the pipeline. It is nil for records without a callback.
	Callback any
}

// manifest has the callbacks and timestamps of the records, from the first record with a callback on. It has an entry only where
// the callback or the timestamp differs from the previous record's. So a producer that always uses the same callback needs one
// entry for it in each batch, stored in the batch itself, and one entry for the timestamp each millisecond. Storing a callback
// and a timestamp for each record would take 32 bytes, and a tenth of the cost of a 100-byte record.
type manifest struct {
	callback any   // of the last entry in callbacks
	delta    int32 // of the last entry in times
	// uncharged is the estimated memory of the entries, in bytes, that the pool was not charged for yet; see charge.go.
	uncharged    int32
	chargedKiB   int32
	hasCallbacks bool
	callbacks    []run[any]
	times        []run[int32] // timestamp deltas
	// inlineCallbacks and inlineTimes are the initial memory of callbacks and times.
	inlineCallbacks [1]run[any]
	inlineTimes     [inlineTimesMax]run[int32]

	// tags has the records' tags by index, up to the last record with a tag. A Result refers to tags and extras.
	tags    []uint64
	extras  *extras // nil in most batches
	charges *bufferpool.Slab
}

// extras is the part of a manifest that few batches need.
type extras struct {
	far     map[int32]int64 // timestamps of records whose delta is farDelta
	opaques []any           // by index, up to the last record with one
}

// opaque returns the opaque value of the record at index, or nil.
func (e *extras) opaque(index int) any {
	if e == nil || index >= len(e.opaques) {
		return nil
	}
	return e.opaques[index]
}

// Labels are the caller's values that come back with a record's outcome. They are not sent.
type Labels struct {
	Tag    uint64
	Opaque any
}

// inlineTimesMax is the number of entries in times that need no memory of their own. With thousands of partitions, a batch seldom
// has more. This number makes a Batch 512 bytes large, so that it begins at the start of a cache line.
const inlineTimesMax = 14

// run is a value that all records have from index first on, up to the next run.
type run[T any] struct {
	what  T
	first int32
}

// at returns the value of the record at index, and the index after the last record that shares it. count is the number of records
// in the batch.
func at[T any](runs []run[T], index, count int) (what T, end int) {
	i := sort.Search(len(runs), func(i int) bool { return int(runs[i].first) > index })
	if end = count; i < len(runs) {
		end = int(runs[i].first)
	}
	if i > 0 { // otherwise the record comes before the first callback
		what = runs[i-1].what
	}
	return what, end
}

// repeats reports whether the record has the same callback and timestamp as the previous one, so that note would change nothing.
// That is so for nearly all records, and repeats is inlined.
func (m *manifest) repeats(delta int32, callback any) bool {
	return len(m.callbacks) > 0 && m.delta == delta && identical(&m.callback, &callback)
}

// note adds the callback and the timestamp delta of the record at index, which is the last one in the batch.
func (m *manifest) note(index, delta int32, callback any) {
	if m.callbacks == nil {
		m.callbacks, m.times = m.inlineCallbacks[:0], m.inlineTimes[:0]
	}
	if len(m.callbacks) == 0 || !identical(&m.callback, &callback) {
		m.callbacks = append(m.callbacks, run[any]{callback, index})
		m.callback, m.hasCallbacks = callback, m.hasCallbacks || callback != nil
		m.uncharged += callbackBytes
	}
	if len(m.times) == 0 || m.delta != delta {
		m.times = append(m.times, run[int32]{delta, index})
		m.delta = delta
		m.uncharged += timeBytes
	}
}

// mark stores the tag of the record at index, which is the last one in the batch.
func (m *manifest) mark(index int32, tag uint64) {
	m.uncharged += (index + 1 - int32(len(m.tags))) * tagBytes
	for len(m.tags) < int(index) {
		m.tags = append(m.tags, 0)
	}
	m.tags = append(m.tags, tag)
}

// keepFar stores the timestamp of a record whose delta does not fit into 32 bits.
func (m *manifest) keepFar(index int32, timestamp int64) {
	e := m.extend()
	if e.far == nil {
		e.far = make(map[int32]int64)
	}
	e.far[index] = timestamp
	m.uncharged += farTimeBytes
}

// extend returns the manifest's extras. The first call makes them.
func (m *manifest) extend() *extras {
	if m.extras == nil {
		m.extras = new(extras)
	}
	return m.extras
}

// Attach stores the opaque value of the record that was appended last.
func (b *Batch) Attach(opaque any) {
	e := b.manifest.extend()
	b.manifest.uncharged += int32(b.Count()-len(e.opaques)) * opaqueBytes
	for len(e.opaques) < b.Count()-1 {
		e.opaques = append(e.opaques, nil)
	}
	e.opaques = append(e.opaques, opaque)
}

// identical reports whether two callbacks are the same value. Go does not compare functions. But an interface with a function is
// two words, its type and a pointer to the function with its variables. If both words are equal, so are the functions.
func identical(a, b *any) bool {
	return *(*[2]uintptr)(unsafe.Pointer(a)) == *(*[2]uintptr)(unsafe.Pointer(b))
}

// manifestKept is the number of entries of each kind for which an empty manifest keeps its memory. It is limited because
// buffer.memory does not count that memory.
const manifestKept = 16 << 10

// reset empties the manifest and keeps its memory for reuse, except for memory that a Result refers to.
func (m *manifest) reset(result bool) {
	if result || cap(m.tags) > manifestKept {
		m.tags = nil
	}
	if cap(m.callbacks) > manifestKept {
		m.callbacks = nil
	}
	if e := m.extras; e == nil || result || cap(e.opaques) > manifestKept {
		m.extras = nil
	} else {
		clear(e.opaques)
		*e = extras{opaques: e.opaques[:0]}
	}
	clear(m.callbacks)
	*m = manifest{times: m.times[:0], callbacks: m.callbacks[:0], tags: m.tags[:0], extras: m.extras}
}

// RunAt returns the run of the record at index, from that record on. Records before the first one with a callback have neither a
// callback nor a timestamp here.
func (b *Batch) RunAt(index int) Run {
	callback, end := at(b.manifest.callbacks, index, b.Count())
	delta, timeEnd := at(b.manifest.times, index, b.Count())
	if delta == farDelta {
		return Run{End: index + 1, Timestamp: b.manifest.extras.far[int32(index)], Callback: callback}
	}
	return Run{End: min(end, timeEnd), Timestamp: b.BaseTimestamp() + int64(delta), Callback: callback}
}

// Tag returns the tag of the record at index.
func (b *Batch) Tag(index int) uint64 { return tagAt(b.manifest.tags, index) }

// Labels returns the labels of the record at index.
func (b *Batch) Labels(index int) Labels {
	return Labels{tagAt(b.manifest.tags, index), b.manifest.extras.opaque(index)}
}

// HasLabels reports whether any record may have labels.
func (b *Batch) HasLabels() bool { return len(b.manifest.tags) > 0 || b.manifest.extras != nil }

func tagAt(tags []uint64, index int) uint64 {
	if index < len(tags) {
		return tags[index]
	}
	return 0
}

// Callback returns the callback of the record at index, or nil.
func (b *Batch) Callback(index int) any {
	callback, _ := at(b.manifest.callbacks, index, b.Count())
	return callback
}

// HasCallbacks reports whether any record has a callback.
func (b *Batch) HasCallbacks() bool { return b.manifest.hasCallbacks }
