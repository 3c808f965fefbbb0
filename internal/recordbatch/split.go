package recordbatch

import (
	"fmt"
	"maps"
	"slices"

	"github.com/omnibus-kafka/omnibus/internal/bufferpool"
)

// Part is one of the batches that a refused batch was split into.
type Part struct {
	Batch *Batch
	// Err is set on a part with a single record that must fail with this error.
	Err error
}

// stretch is a range of records in a batch.
type stretch struct {
	first, count int
	bytes        int
	err          error
}

// SplitBySize splits the batch into parts of at most about targetBytes each, including the header, and smaller than refusedBytes.
// A record larger than the target gets a part of its own.
func (b *Batch) SplitBySize(targetBytes, refusedBytes int) ([]Part, error) {
	return b.SplitGrowing(targetBytes, targetBytes, refusedBytes)
}

// SplitGrowing is like SplitBySize, but only the first part has firstBytes. Each later one may have four times the size of the
// previous one, up to targetBytes.
func (b *Batch) SplitGrowing(firstBytes, targetBytes, refusedBytes int) ([]Part, error) {
	records, plain, err := b.Records()
	if err != nil {
		return nil, err
	}
	// Targets are compressed sizes, but the sizes of records are not. Scale them by the batch's ratio, assuming that each part
	// compresses as well as the whole.
	ofRecords := func(bytes int) int {
		bytes = min(bytes, targetBytes, refusedBytes-1) - BatchHeaderLen
		if b.body.compressed > 0 {
			bytes = int(int64(bytes) * int64(plain) / int64(b.body.compressed))
		}
		return bytes
	}
	var cut []stretch
	room, next := 0, firstBytes
	for i := range records {
		size := records[i].size
		if n := len(cut); n > 0 && cut[n-1].bytes+size <= room {
			cut[n-1].count++
			cut[n-1].bytes += size
			continue
		}
		cut = append(cut, stretch{first: i, count: 1, bytes: size})
		room, next = ofRecords(next), int(min(4*int64(next), int64(targetBytes)))
	}
	return b.parts(records, cut), nil
}

// SplitHead splits an uncompressed batch of several records in two: a head of at most headBytes or of one record, and the rest.
func (b *Batch) SplitHead(headBytes int) ([]Part, error) {
	records, _, err := b.Records()
	if err != nil {
		return nil, err
	}
	head := stretch{count: 1, bytes: records[0].size}
	for head.count < len(records)-1 && BatchHeaderLen+head.bytes+records[head.count].size <= headBytes {
		head.bytes += records[head.count].size
		head.count++
	}
	return b.parts(records, []stretch{head, {first: head.count, count: len(records) - head.count}}), nil
}

// Plain returns the batch uncompressed, as a single part with all records.
func (b *Batch) Plain() ([]Part, error) {
	records, _, err := b.Records()
	if err != nil {
		return nil, err
	}
	return b.parts(records, []stretch{{count: len(records)}}), nil
}

// SplitAround splits the batch so that each record in culprits is alone in a part, with its error. The records between them stay
// together.
func (b *Batch) SplitAround(culprits map[int]error) ([]Part, error) {
	records, _, err := b.Records()
	if err != nil {
		return nil, err
	}
	var cut []stretch
	next := 0
	for _, i := range slices.Sorted(maps.Keys(culprits)) {
		if i > next {
			cut = append(cut, stretch{first: next, count: i - next})
		}
		cut = append(cut, stretch{first: i, count: 1, err: culprits[i]})
		next = i + 1
	}
	if next < len(records) {
		cut = append(cut, stretch{first: next, count: len(records) - next})
	}
	return b.parts(records, cut), nil
}

// parts makes a batch of each stretch, with memory from outside the pool. The slabs of the whole batch stay charged to the pool
// until all parts are done. So each split takes as much memory again as the batch has. Each part holds a reference to the
// whole batch.
func (b *Batch) parts(records []Stored, cut []stretch) []Part {
	parts := make([]Part, 0, len(cut))
	for _, s := range cut {
		part := New()
		part.Created, part.First, part.Aged = b.Created, b.First+int64(s.first), b.Aged
		part.whole = b
		b.Retain()
		bytes := 0
		for _, r := range records[s.first : s.first+s.count] {
			bytes += r.size + MaxVarlongLen
		}
		part.AddSlabs(&bufferpool.Slab{Buf: make([]byte, 0, bytes)})
		for i := s.first; i < s.first+s.count; i++ {
			e := records[i].entry(b.building.baseTimestamp)
			labels := b.Labels(i)
			part.Append(&e, b.Callback(i), labels.Tag)
			if labels.Opaque != nil {
				part.Attach(labels.Opaque)
			}
		}
		part.result, part.indexBase = b.result, b.indexBase+s.first
		part.Close()
		parts = append(parts, Part{Batch: part, Err: s.err})
	}
	return parts
}

// Stored is a record read back from a batch. Its slices refer to the data that was read.
type Stored struct {
	RecordView
	size    int
	headers []byte // encoded header section without the count
}

// entry returns the record as an Entry for another batch.
func (s *Stored) entry(baseTimestamp int64) Entry {
	return Entry{
		Record: Record{
			Key: s.Key, Value: s.Value, Headers: s.headers, HeaderCount: int32(len(s.Headers)),
		},
		Timestamp: baseTimestamp + s.TimestampDelta,
	}
}

// Records reads the batch's records back. It also returns their total uncompressed size. It does not change the batch, and the
// caller must make sure that nothing else does.
func (b *Batch) Records() ([]Stored, int, error) {
	plain := make([]byte, 0, b.building.recordsBytes)
	for s := b.body.head; s != nil; s = s.Next {
		plain = append(plain, s.Buf...)
	}
	if b.body.codec != Uncompressed {
		var err error
		plain, err = Decompress(b.body.codec, nil, plain, b.building.recordsBytes)
		if err != nil {
			return nil, 0, fmt.Errorf("reading the batch back: %w", err)
		}
	}
	reader := NewReader(plain)
	records := make([]Stored, 0, b.building.count)
	for range b.building.count {
		before := reader.Len()
		view := ReadRecord(&reader)
		s := Stored{RecordView: view, size: before - reader.Len()}
		for _, h := range view.Headers {
			s.headers = AppendHeader(s.headers, string(h.Name), h.Value)
		}
		records = append(records, s)
	}
	if err := reader.Err(); err != nil {
		return nil, 0, fmt.Errorf("reading the batch back: %w", err)
	}
	return records, len(plain), nil
}
