package recordbatch

import (
	"sync/atomic"
	"time"

	"github.com/omnibus-kafka/omnibus/internal/bufferpool"
)

// Batch is a record batch for one partition. See the package doc for its states and owners.
type Batch struct {
	building appendState // first, with meta: appending a record touches these, so they take as few cache lines as possible
	meta     recordMeta

	// Created is when the first record was appended, on the producer's monotonic clock.
	Created time.Duration
	// Held is how long before that the record was accepted, if it had to wait for its topic's metadata.
	Held time.Duration
	// First is the index of the first record among all records ever appended to the partition.
	First int64
	// AgedBefore is the timestamp below which a broker may forget the producer. Each part of a split batch has another first record.
	AgedBefore int64
	// MayExpireProducerID is set when the first record is so old that a broker may forget the producer. Brokers forget a producer by the
	// timestamps of its records (producer.id.expiration.ms, a day), not by the time when the records arrived.
	MayExpireProducerID bool
	// Transactional is set for a batch in a transaction.
	Transactional bool
	// Full is set while the batch is closed or has the size at which the sender wants it. It is written under the partition's
	// lock.
	Full atomic.Bool

	body      body
	result    *Result
	indexBase int // index of the first record in the result, which parts share with the batch that was split
	// parent is the batch that this one was split from. Its slabs are kept until all parts are done.
	parent *Batch

	refs atomic.Int32
}

// appendState is the part that changes while records are appended, under the partition's lock. Close fixes it.
type appendState struct {
	tailBuf       []byte // the tail's buffer until Close; the slab itself is updated only when it is full
	recordsBytes  int    // size of the uncompressed records
	chainBytes    int    // capacity of all slabs
	baseTimestamp int64
	maxTimestamp  int64
	count         int32
	closed        bool
	runningCRC    bool // the body's checksum is computed while records are appended
}

// body is the part that is sent: the header and the slabs.
type body struct {
	header       [BatchHeaderLen]byte
	head, tail   *bufferpool.Slab
	checksum     runningCRC
	compressed   int // bytes in the slabs if they are compressed, otherwise 0
	codec        Codec
	encoded      bool // Compress has run, whether or not it made the records smaller
	sealed       bool // the header has the CRC of the current header and body
	producerID   int64
	epoch        int16
	baseSequence int32
}

// New returns an empty batch.
func New() *Batch { return new(Batch) }

// Reset clears a finished batch for reuse. It keeps the memory of the record metadata.
func (b *Batch) Reset() {
	b.meta.reset(b.result != nil)
	b.Created, b.Held, b.First, b.AgedBefore, b.MayExpireProducerID, b.Transactional = 0, 0, 0, 0, false, false
	b.building = appendState{}
	b.body = body{}
	b.result, b.indexBase, b.parent = nil, 0, nil
	b.refs.Store(0)
	b.Full.Store(false)
}

// Retain adds a reference to the batch's slabs. Each reference needs one Release.
func (b *Batch) Retain() { b.refs.Add(1) }

// Release drops a reference and reports whether it was the last one. The caller must then take the slabs with TakeSlabs.
func (b *Batch) Release() (last bool) { return b.refs.Add(-1) == 0 }

// Parent returns the batch that this one was split from, or nil.
func (b *Batch) Parent() *Batch { return b.parent }

// TakeSlabs removes the slabs from the batch and returns them. The caller returns them to the pool. For a part of a split batch
// it returns nil, because the part's slabs are not the pool's.
func (b *Batch) TakeSlabs() *bufferpool.Slab {
	head := b.body.head
	if b.parent != nil {
		head = nil
	}
	b.body.head, b.body.tail = nil, nil
	return b.meta.takeReservations(head)
}

// Count returns the number of records.
func (b *Batch) Count() int { return int(b.building.count) }

// Bytes returns the current size of the batch on the wire: the header and the records, in their compressed size after Compress.
func (b *Batch) Bytes() int {
	if b.body.compressed > 0 {
		return BatchHeaderLen + b.body.compressed
	}
	return BatchHeaderLen + b.building.recordsBytes
}

// RecordsBytes returns the size of the uncompressed records, without the header.
func (b *Batch) RecordsBytes() int { return b.building.recordsBytes }

// Codec returns the codec of the records. It is Uncompressed if compression did not make them smaller.
func (b *Batch) Codec() Codec { return b.body.codec }

// BaseTimestamp returns the timestamp of the first record in milliseconds.
func (b *Batch) BaseTimestamp() int64 { return b.building.baseTimestamp }

// MaxTimestamp returns the greatest timestamp of the batch's records, in Unix milliseconds.
func (b *Batch) MaxTimestamp() int64 { return b.building.maxTimestamp }

// Close ends appending permanently and returns the unused slabs, for the pool. The caller holds the partition's lock.
func (b *Batch) Close() (spare *bufferpool.Slab) {
	b.building.closed = true
	if b.body.tail == nil {
		return nil
	}
	b.body.tail.Buf = b.building.tailBuf // the rest of the checksum is left to Seal, off the send loop
	b.building.tailBuf = nil
	spare, b.body.tail.Next = b.body.tail.Next, nil
	return spare
}

// LastSlab returns the last slab of a closed batch, or nil if the slabs are not the pool's or are compressed.
func (b *Batch) LastSlab() *bufferpool.Slab {
	if b.parent != nil || b.body.compressed > 0 {
		return nil
	}
	return b.body.tail
}

// Compressed reports whether the records are compressed now.
func (b *Batch) Compressed() bool { return b.body.compressed > 0 }

// Resolve sets the outcome of count records from index first on, and wakes the goroutines that wait for them.
func (b *Batch) Resolve(first, count int, o Outcome) {
	if b.result != nil {
		b.result.addRange(OutcomeRange{First: b.indexBase + first, Count: count, Outcome: o})
	}
}
