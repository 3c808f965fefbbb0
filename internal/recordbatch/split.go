package recordbatch

import (
	"fmt"
	"maps"
	"slices"

	"github.com/omnibus-kafka/omnibus/internal/bufferpool"
)

// SplitPart is one of the batches that a rejected batch was split into.
type SplitPart struct {
	Batch *Batch
	// Err is set on a part with a single record that must fail with this error.
	Err error
}

// recordRange is a range of records in a batch.
type recordRange struct {
	first, count int
	bytes        int
	err          error
}

// SplitBySize splits the batch into parts of at most about targetBytes each, including the header, and smaller than rejectedBytes.
// A record larger than the target gets a part of its own.
func (b *Batch) SplitBySize(targetBytes, rejectedBytes int) ([]SplitPart, error) {
	return b.SplitWithGrowingSizes(targetBytes, targetBytes, rejectedBytes)
}

// SplitWithGrowingSizes is like SplitBySize, but only the first part has firstBytes. Each later one may have four times the size of the
// previous one, up to targetBytes.
func (b *Batch) SplitWithGrowingSizes(firstBytes, targetBytes, rejectedBytes int) ([]SplitPart, error) {
	records, plain, err := b.DecodeRecords()
	if err != nil {
		return nil, err
	}
	// Targets are compressed sizes, but the sizes of records are not. Scale them by the batch's ratio, assuming that each part
	// compresses as well as the whole.
	ofRecords := func(bytes int) int {
		bytes = min(bytes, targetBytes, rejectedBytes-1) - BatchHeaderLen
		if b.body.compressed > 0 {
			bytes = int(int64(bytes) * int64(plain) / int64(b.body.compressed))
		}
		return bytes
	}
	var cut []recordRange
	room, next := 0, firstBytes
	for i := range records {
		size := records[i].size
		if n := len(cut); n > 0 && cut[n-1].bytes+size <= room {
			cut[n-1].count++
			cut[n-1].bytes += size
			continue
		}
		cut = append(cut, recordRange{first: i, count: 1, bytes: size})
		room, next = ofRecords(next), int(min(4*int64(next), int64(targetBytes)))
	}
	return b.buildParts(records, cut), nil
}

// SplitHead splits an uncompressed batch of several records in two: a head of at most headBytes or of one record, and the rest.
func (b *Batch) SplitHead(headBytes int) ([]SplitPart, error) {
	records, _, err := b.DecodeRecords()
	if err != nil {
		return nil, err
	}
	head := recordRange{count: 1, bytes: records[0].size}
	for head.count < len(records)-1 && BatchHeaderLen+head.bytes+records[head.count].size <= headBytes {
		head.bytes += records[head.count].size
		head.count++
	}
	return b.buildParts(records, []recordRange{head, {first: head.count, count: len(records) - head.count}}), nil
}

// Decompressed returns the batch uncompressed, as a single part with all records.
func (b *Batch) Decompressed() ([]SplitPart, error) {
	records, _, err := b.DecodeRecords()
	if err != nil {
		return nil, err
	}
	return b.buildParts(records, []recordRange{{count: len(records)}}), nil
}

// SplitAroundRejected splits the batch so that each record in rejected is alone in a part, with its error. The records between them stay
// together.
func (b *Batch) SplitAroundRejected(rejected map[int]error) ([]SplitPart, error) {
	records, _, err := b.DecodeRecords()
	if err != nil {
		return nil, err
	}
	var cut []recordRange
	next := 0
	for _, i := range slices.Sorted(maps.Keys(rejected)) {
		if i > next {
			cut = append(cut, recordRange{first: next, count: i - next})
		}
		cut = append(cut, recordRange{first: i, count: 1, err: rejected[i]})
		next = i + 1
	}
	if next < len(records) {
		cut = append(cut, recordRange{first: next, count: len(records) - next})
	}
	return b.buildParts(records, cut), nil
}

// buildParts makes a batch of each range, with memory from outside the pool. The slabs of the whole batch stay charged to the pool
// until all parts are done. So each split takes as much memory again as the batch has. Each part holds a reference to the
// whole batch.
func (b *Batch) buildParts(records []DecodedRecord, cut []recordRange) []SplitPart {
	parts := make([]SplitPart, 0, len(cut))
	for _, s := range cut {
		part := New()
		part.Created, part.Held, part.First, part.AgedBefore = b.Created, b.Held, b.First+int64(s.first), b.AgedBefore
		part.parent = b
		b.Retain()
		bytes := 0
		for _, r := range records[s.first : s.first+s.count] {
			bytes += r.size + MaxVarlongLen
		}
		part.AddSlabs(&bufferpool.Slab{Buf: make([]byte, 0, bytes)})
		for i := s.first; i < s.first+s.count; i++ {
			e := records[i].toEntry(b.building.baseTimestamp)
			labels := b.Labels(i)
			part.Append(&e, b.Callback(i), labels.Tag)
			if labels.Opaque != nil {
				part.SetOpaque(labels.Opaque)
			}
		}
		part.MayExpireProducerID = b.MayExpireProducerID || part.BaseTimestamp() < b.AgedBefore
		part.result, part.indexBase = b.result, b.indexBase+s.first
		part.Close()
		parts = append(parts, SplitPart{Batch: part, Err: s.err})
	}
	return parts
}

// DecodedRecord is a record read back from a batch. Its slices refer to the data that was read.
type DecodedRecord struct {
	RecordView
	size    int
	headers []byte // encoded header section without the count
}

// toEntry returns the record as an Entry for another batch.
func (s *DecodedRecord) toEntry(baseTimestamp int64) Entry {
	return Entry{
		Record: Record{
			Key: s.Key, Value: s.Value, Headers: s.headers, HeaderCount: int32(len(s.Headers)),
		},
		Timestamp: baseTimestamp + s.TimestampDelta,
	}
}

// DecodeRecords reads the batch's records back. It also returns their total uncompressed size. It does not change the batch, and the
// caller must make sure that nothing else does.
func (b *Batch) DecodeRecords() ([]DecodedRecord, int, error) {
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
	records := make([]DecodedRecord, 0, b.building.count)
	for range b.building.count {
		before := reader.Len()
		view := ReadRecord(&reader)
		s := DecodedRecord{RecordView: view, size: before - reader.Len()}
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
