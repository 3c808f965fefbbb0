package recordbatch

import (
	"math"

	"github.com/omnibus-kafka/omnibus/internal/bufferpool"
)

// Entry is a record to be appended. Append reads its slices and does not retain them.
type Entry struct {
	// Record has the key, value and headers. Append sets the deltas.
	Record Record
	// Timestamp is in milliseconds since the Unix epoch.
	Timestamp int64
}

// SizeMax returns the maximum size of the entry in a batch, at any position.
func (e *Entry) SizeMax() int {
	r := &e.Record
	return len(r.Key) + len(r.Value) + len(r.Headers) + RecordFramingMax
}

// Missing returns how many more bytes of slabs the batch needs for an entry of sizeMax bytes. If the result is 0 or negative, the
// entry fits. The caller holds the partition's lock.
func (b *Batch) Missing(sizeMax int) int {
	return sizeMax - b.building.chainBytes + b.building.recordsBytes
}

// AddSlabs appends a chain of empty slabs. The caller holds the partition's lock.
func (b *Batch) AddSlabs(chain *bufferpool.Slab) {
	if b.body.head == nil {
		b.body.head, b.body.tail = chain, chain
		b.building.room = chain.Buf
	} else {
		last := b.body.tail
		for last.Next != nil {
			last = last.Next
		}
		last.Next = chain
	}
	for s := chain; s != nil; s = s.Next {
		b.building.chainBytes += cap(s.Buf)
	}
}

// SumWhileAppending makes Append compute the checksum of a large body on the way. It is for batches that will not be compressed
// and must be called before the first record is appended. The caller holds the partition's lock.
func (b *Batch) SumWhileAppending() { b.building.sums = true }

// prefetchMax is the size of the largest record after which prefetchAfter is called. With 1 KiB, that cost more than it saved.
const prefetchMax = 256

// farDelta stands for a timestamp delta that does not fit into 32 bits (24 days). With 32 bits, a Delivery takes only 16 bytes.
const farDelta = math.MinInt32

// Takes reports whether an entry of at most sizeMax bytes fits into the current slabs and leaves the batch at no more than
// limitBytes, and whether no charge is due. The caller holds the partition's lock.
func (b *Batch) Takes(sizeMax, limitBytes int) bool {
	return b.building.recordsBytes+sizeMax <= min(limitBytes-BatchHeaderLen, b.building.chainBytes) && b.manifest.uncharged < unchargedMax
}

// Append writes the entry as the batch's next record. It returns the record's index and the difference between its timestamp and
// the batch's. callback and tag are optional and are kept in the manifest. They are not part of the Entry, so that the Entry and
// the caller's bytes in it can stay on the stack. There must be room for the entry (Missing). The caller holds the partition's
// lock.
func (b *Batch) Append(e *Entry, callback any, tag uint64) (index, delta int32) {
	g := &b.building
	if g.count == 0 {
		g.baseTimestamp, g.maxTimestamp = e.Timestamp, e.Timestamp
		b.refs.Store(1)
	}
	index = g.count
	d := e.Timestamp - g.baseTimestamp
	if e.Timestamp > g.maxTimestamp {
		g.maxTimestamp = e.Timestamp
	}
	r := &e.Record
	r.TimestampDelta, r.OffsetDelta = d, index
	if had := len(g.room); cap(g.room)-had >= e.SizeMax() {
		g.room = AppendRecord(g.room, r)
		g.recordsBytes += len(g.room) - had
		if len(g.room)-had <= prefetchMax {
			prefetchAfter(&g.room[len(g.room)-1])
		}
	} else {
		b.appendAcross(r)
	}
	g.count++
	if delta = int32(d); int64(delta) != d {
		delta = farDelta
	}
	m := &b.manifest
	if delta == farDelta {
		m.keepFar(index, e.Timestamp)
	}
	if (callback != nil || len(m.callbacks) > 0) && !m.repeats(delta, callback) {
		m.note(index, delta, callback)
	}
	if tag != 0 || len(m.tags) > 0 {
		m.mark(index, tag)
	}
	return index, delta
}

// appendAcross writes a record that may not fit into the current slab. It fills that slab and continues in the next ones.
func (b *Batch) appendAcross(r *Record) {
	body, total := r.Size()
	b.building.recordsBytes += total // first, because leaveTail reads recordsBytes
	var framing [RecordFramingMax]byte
	for _, piece := range r.Pieces(&framing, body) {
		b.write(piece)
	}
}

// write copies p into the chain and moves on to the next slab whenever one is full.
func (b *Batch) write(p []byte) {
	for len(p) > 0 {
		room := b.building.room
		free := cap(room) - len(room)
		if free == 0 {
			b.leaveTail()
			b.body.tail = b.body.tail.Next
			b.building.room = b.body.tail.Buf
			continue
		}
		n := min(free, len(p))
		b.building.room = append(room, p[:n]...)
		p = p[n:]
	}
}

// leaveTail is called when the last slab in use is full. For a small body, Seal computes the checksum together with the header's.
func (b *Batch) leaveTail() {
	b.body.tail.Buf = b.building.room
	if b.building.sums && b.building.recordsBytes >= combineBytesMin {
		b.body.sum.upTo(b.body.head, b.body.tail)
	}
}

// Result returns the batch's Result for the Delivery of the last record. The first call makes it. The caller holds the
// partition's lock.
func (b *Batch) Result(origin Origin) *Result {
	if b.result == nil {
		b.result = &Result{Origin: origin, BaseTimestamp: b.building.baseTimestamp}
	}
	b.result.tags, b.result.extras = b.manifest.tags, b.manifest.extras
	return b.result
}

// Origin identifies the partition of a Result.
type Origin struct {
	Topic     string
	Partition int32
	// Queue is the partition's queue, for callers that wait for the Result.
	Queue
}

// Queue is a partition as seen by a caller that waits for one of its batches.
type Queue interface {
	// Hurry tells the sender that a caller waits for the queued batches.
	Hurry()
	// Trouble returns the known reason why the batches are not acknowledged, or nil.
	Trouble() error
}
