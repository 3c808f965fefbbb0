package recordbatch

import (
	"sort"
	"unsafe"

	"github.com/omnibus-kafka/omnibus/internal/bufferpool"
)

// CallbackRange is a range of consecutive records with the same callback and the same timestamp.
type CallbackRange struct {
	// End is the index after the run's last record.
	End int
	// Timestamp is the timestamp of the records in milliseconds.
	Timestamp int64
	// Callback is opaque to the pipeline. It is nil for records without a callback.
	Callback any
}

// recordMeta has the callbacks and timestamps of the records, from the first record with a callback on. It has an entry only where
// the callback or the timestamp differs from the previous record's. So a producer that always uses the same callback needs one
// entry for it in each batch, stored in the batch itself, and one entry for the timestamp each millisecond. Storing a callback
// and a timestamp for each record would take 32 bytes, and a tenth of the cost of a 100-byte record.
type recordMeta struct {
	callback any   // of the last entry in callbacks
	delta    int32 // of the last entry in times
	// uncharged is the estimated memory of the entries, in bytes, that the pool was not charged for yet; see meta_memory.go.
	uncharged    int32
	chargedKiB   int32
	hasCallbacks bool
	callbacks    []runLengthEntry[any]
	times        []runLengthEntry[int32] // timestamp deltas
	// inlineCallbacks and inlineTimes are the initial memory of callbacks and times.
	inlineCallbacks [1]runLengthEntry[any]
	inlineTimes     [inlineTimesMax]runLengthEntry[int32]

	// tags has the records' tags by index, up to the last record with a tag. A Result refers to tags and extras.
	tags    []uint64
	extras  *recordExtras // nil in most batches
	charges *bufferpool.Slab
}

// recordExtras is the part of the record metadata that few batches need.
type recordExtras struct {
	overflowTimes map[int32]int64 // timestamps of records whose delta is overflowDelta
	opaques       []any           // by index, up to the last record with one
}

// opaque returns the opaque value of the record at index, or nil.
func (e *recordExtras) opaque(index int) any {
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

// runLengthEntry is a value that all records have from index first on, up to the next run.
type runLengthEntry[T any] struct {
	value T
	first int32
}

// runValueAt returns the value of the record at index, and the index after the last record that shares it. count is the number of records
// in the batch.
func runValueAt[T any](runs []runLengthEntry[T], index, count int) (value T, end int) {
	i := sort.Search(len(runs), func(i int) bool { return int(runs[i].first) > index })
	if end = count; i < len(runs) {
		end = int(runs[i].first)
	}
	if i > 0 { // otherwise the record comes before the first callback
		value = runs[i-1].value
	}
	return value, end
}

// sameAsLastRecord reports whether the record has the same callback and timestamp as the previous one, so that add would change nothing.
// That is so for nearly all records, and this method is inlined.
func (m *recordMeta) sameAsLastRecord(delta int32, callback any) bool {
	return len(m.callbacks) > 0 && m.delta == delta && SameValue(&m.callback, &callback)
}

// add adds the callback and the timestamp delta of the record at index, which is the last one in the batch.
func (m *recordMeta) add(index, delta int32, callback any) {
	if m.callbacks == nil {
		m.callbacks, m.times = m.inlineCallbacks[:0], m.inlineTimes[:0]
	}
	if len(m.callbacks) == 0 || !SameValue(&m.callback, &callback) {
		m.callbacks = append(m.callbacks, runLengthEntry[any]{callback, index})
		m.callback, m.hasCallbacks = callback, m.hasCallbacks || callback != nil
		m.uncharged += callbackBytes
	}
	if len(m.times) == 0 || m.delta != delta {
		m.times = append(m.times, runLengthEntry[int32]{delta, index})
		m.delta = delta
		m.uncharged += timeBytes
	}
}

// setTag stores the tag of the record at index, which is the last one in the batch.
func (m *recordMeta) setTag(index int32, tag uint64) {
	m.uncharged += (index + 1 - int32(len(m.tags))) * tagBytes
	for len(m.tags) < int(index) {
		m.tags = append(m.tags, 0)
	}
	m.tags = append(m.tags, tag)
}

// setOverflowTimestamp stores the timestamp of a record whose delta does not fit into 32 bits.
func (m *recordMeta) setOverflowTimestamp(index int32, timestamp int64) {
	e := m.ensureExtras()
	if e.overflowTimes == nil {
		e.overflowTimes = make(map[int32]int64)
	}
	e.overflowTimes[index] = timestamp
	m.uncharged += overflowTimeBytes
}

// ensureExtras returns the record metadata's extras. The first call makes them.
func (m *recordMeta) ensureExtras() *recordExtras {
	if m.extras == nil {
		m.extras = new(recordExtras)
	}
	return m.extras
}

// SetOpaque stores the opaque value of the record that was appended last.
func (b *Batch) SetOpaque(opaque any) {
	e := b.meta.ensureExtras()
	b.meta.uncharged += int32(b.Count()-len(e.opaques)) * opaqueBytes
	for len(e.opaques) < b.Count()-1 {
		e.opaques = append(e.opaques, nil)
	}
	e.opaques = append(e.opaques, opaque)
}

// SameValue reports whether two callbacks are the same value. Go does not compare functions. But an interface with a function is
// two words, its type and a pointer to the function with its variables. If both words are equal, so are the functions.
func SameValue(a, b *any) bool {
	return *(*[2]uintptr)(unsafe.Pointer(a)) == *(*[2]uintptr)(unsafe.Pointer(b))
}

// metaRetainedMax is the number of entries of each kind for which empty record metadata keeps its memory. It is limited because
// buffer.memory does not count that memory.
const metaRetainedMax = 16 << 10

// reset empties the record metadata and keeps its memory for reuse, except for memory that a Result refers to.
func (m *recordMeta) reset(result bool) {
	if result || cap(m.tags) > metaRetainedMax {
		m.tags = nil
	}
	if cap(m.callbacks) > metaRetainedMax {
		m.callbacks = nil
	}
	if e := m.extras; e == nil || result || cap(e.opaques) > metaRetainedMax {
		m.extras = nil
	} else {
		clear(e.opaques)
		*e = recordExtras{opaques: e.opaques[:0]}
	}
	clear(m.callbacks)
	*m = recordMeta{times: m.times[:0], callbacks: m.callbacks[:0], tags: m.tags[:0], extras: m.extras}
}

// CallbackRangeAt returns the run of the record at index, from that record on. Records before the first one with a callback have neither a
// callback nor a timestamp here.
func (b *Batch) CallbackRangeAt(index int) CallbackRange {
	callback, end := runValueAt(b.meta.callbacks, index, b.Count())
	delta, timeEnd := runValueAt(b.meta.times, index, b.Count())
	if delta == overflowDelta {
		return CallbackRange{End: index + 1, Timestamp: b.meta.extras.overflowTimes[int32(index)], Callback: callback}
	}
	return CallbackRange{End: min(end, timeEnd), Timestamp: b.BaseTimestamp() + int64(delta), Callback: callback}
}

// Tag returns the tag of the record at index.
func (b *Batch) Tag(index int) uint64 { return tagAt(b.meta.tags, index) }

// Labels returns the labels of the record at index.
func (b *Batch) Labels(index int) Labels {
	return Labels{tagAt(b.meta.tags, index), b.meta.extras.opaque(index)}
}

// HasLabels reports whether any record may have labels.
func (b *Batch) HasLabels() bool { return len(b.meta.tags) > 0 || b.meta.extras != nil }

func tagAt(tags []uint64, index int) uint64 {
	if index < len(tags) {
		return tags[index]
	}
	return 0
}

// Callback returns the callback of the record at index, or nil.
func (b *Batch) Callback(index int) any {
	callback, _ := runValueAt(b.meta.callbacks, index, b.Count())
	return callback
}

// HasCallbacks reports whether any record has a callback.
func (b *Batch) HasCallbacks() bool { return b.meta.hasCallbacks }
