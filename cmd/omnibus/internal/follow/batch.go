package follow

import "github.com/omnibus-kafka/omnibus"

// A batch is normally stored after each block. These limits are for records that are larger than their lines, and for very short lines.
const (
	batchBytesMax   = 2 * blockBytes
	batchRecordsMax = 4096
)

// batch holds copies of records until they are stored.
type batch struct {
	records []omnibus.Record
	bytes   []byte
	headers []omnibus.Header
}

func (b *batch) add(record *omnibus.Record) {
	b.records = append(b.records, *record)
	own := &b.records[len(b.records)-1]
	own.Key = b.copy(own.Key)
	own.Value = b.copy(own.Value)

	first := len(b.headers)
	for _, h := range own.Headers {
		b.headers = append(b.headers, omnibus.Header{Key: h.Key, Value: b.copy(h.Value)})
	}
	own.Headers = b.headers[first:]
}

// copy keeps null and empty apart.
func (b *batch) copy(text []byte) []byte {
	if len(text) == 0 {
		return text
	}
	b.bytes = append(b.bytes, text...)
	return b.bytes[len(b.bytes)-len(text):]
}

// isFull reports whether the batch has reached its limits, or most records unless that is 0.
func (b *batch) isFull(most int) bool {
	hasMost := most > 0 && len(b.records) >= most
	return hasMost || len(b.bytes) >= batchBytesMax || len(b.records) >= batchRecordsMax
}

func (b *batch) reset() {
	b.records = b.records[:0]
	b.bytes = b.bytes[:0]
	b.headers = b.headers[:0]
}
