package journal

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"math"
	"slices"
)

// recordBytesMax bounds the size of a record, including its topic and headers.
const recordBytesMax = 1 << 30

// Record is a record as the caller passed it. Key and Value may be nil, which is not the same as empty.
type Record struct {
	Topic     string
	Partition int32 // -1 if the sender is to choose it
	Timestamp int64 // milliseconds
	Tag       uint64
	Key       []byte
	Value     []byte
	Headers   []Header
}

// Clone returns a copy of the record that shares no memory with it.
func (r Record) Clone() *Record {
	r.Key, r.Value, r.Headers = bytes.Clone(r.Key), bytes.Clone(r.Value), slices.Clone(r.Headers)
	for i := range r.Headers {
		r.Headers[i].Value = bytes.Clone(r.Headers[i].Value)
	}
	return &r
}

// Header is a header of a record. Its value may be nil, which is not the same as empty.
type Header struct {
	Key   string
	Value []byte
}

// maxEncodedSize returns an upper bound for the encoded size of r.
func maxEncodedSize(r *Record) (int, error) {
	const length = binary.MaxVarintLen32
	size := uint64(len(r.Topic)) + uint64(len(r.Key)) + uint64(len(r.Value)) + 5*length + 16
	for i := range r.Headers {
		size += uint64(len(r.Headers[i].Key)) + uint64(len(r.Headers[i].Value)) + 2*length
	}
	if size > recordBytesMax {
		return 0, fmt.Errorf("journal: a record for topic %s has %d bytes, but the limit is %d", r.Topic, size, recordBytesMax)
	}
	return int(size), nil
}

// appendRecord appends r to b: topic, partition + 1, timestamp, tag, key, value, the number of headers, and the key and value
// of each header. Byte strings are preceded by their length. If they may be nil, the length is increased by one, and 0 means
// nil.
func appendRecord(b []byte, r *Record) []byte {
	b = binary.AppendUvarint(b, uint64(len(r.Topic)))
	b = append(b, r.Topic...)
	b = binary.AppendUvarint(b, uint64(uint32(r.Partition+1)))
	b = binary.LittleEndian.AppendUint64(b, uint64(r.Timestamp))
	b = binary.LittleEndian.AppendUint64(b, r.Tag)
	b = appendNullable(b, r.Key)
	b = appendNullable(b, r.Value)
	b = binary.AppendUvarint(b, uint64(len(r.Headers)))
	for i := range r.Headers {
		b = binary.AppendUvarint(b, uint64(len(r.Headers[i].Key)))
		b = append(b, r.Headers[i].Key...)
		b = appendNullable(b, r.Headers[i].Value)
	}
	return b
}

func appendNullable(b, value []byte) []byte {
	if value == nil {
		return append(b, 0)
	}
	b = binary.AppendUvarint(b, uint64(len(value))+1)
	return append(b, value...)
}

// decoder reads the output of appendRecord. After an error it returns only zero values.
type decoder struct {
	rest []byte
	bad  bool
}

// record decodes the next record into r, and reuses the strings and headers of r. Its key and values point into the input.
func (d *decoder) record(r *Record) {
	d.stringInto(&r.Topic)
	r.Partition = int32(uint32(d.uvarint())) - 1
	r.Timestamp = int64(d.uint64())
	r.Tag = d.uint64()
	r.Key = d.nullableBytes()
	r.Value = d.nullableBytes()
	count := d.uvarint()
	if count > uint64(len(d.rest)) { // each header has at least some bytes
		d.fail()
		return
	}
	if int(count) > cap(r.Headers) {
		r.Headers = make([]Header, count)
	}
	r.Headers = r.Headers[:count]
	for i := range r.Headers {
		d.stringInto(&r.Headers[i].Key)
		r.Headers[i].Value = d.nullableBytes()
	}
}

func (d *decoder) fail() {
	d.rest, d.bad = nil, true
}

func (d *decoder) uvarint() uint64 {
	v, n := binary.Uvarint(d.rest)
	if n <= 0 || v > math.MaxUint32 {
		d.fail()
		return 0
	}
	d.rest = d.rest[n:]
	return v
}

func (d *decoder) uint64() uint64 {
	if len(d.rest) < 8 {
		d.fail()
		return 0
	}
	v := binary.LittleEndian.Uint64(d.rest)
	d.rest = d.rest[8:]
	return v
}

func (d *decoder) bytes(length uint64) []byte {
	if length > uint64(len(d.rest)) {
		d.fail()
		return nil
	}
	value := d.rest[:length:length]
	d.rest = d.rest[length:]
	return value
}

func (d *decoder) nullableBytes() []byte {
	length := d.uvarint()
	if length == 0 {
		return nil
	}
	return d.bytes(length - 1)
}

// stringInto decodes a string into s. It keeps s if the text is the same: most records have the topic of the previous one.
func (d *decoder) stringInto(s *string) {
	if b := d.bytes(d.uvarint()); string(b) != *s {
		*s = string(b)
	}
}
