package journal

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"math"
	"slices"
)

// formatVersion is the version that this package writes. It reads files whose oldest reader is not newer than that.
const (
	formatVersion = 4
	oldestReader  = 1
	// generationsVersion is the oldest reader of segments after which records may be missing.
	generationsVersion = 2
	// compactedVersion is the oldest reader of compacted segments.
	compactedVersion = 3
	// groupsVersion is the oldest reader of the notes file. Older ones also reject a groupFrame.
	groupsVersion = 4
)

const (
	segmentMagic    = "OMNIJRNL"
	checkpointMagic = "OMNIMARK"

	prefaceBytes       = 16 // magic, version, oldest reader
	segmentHeaderBytes = prefaceBytes + 12
	frameHeaderBytes   = 32
)

// The types of frames.
const (
	recordsFrame = 1
	// syncedFrame has no body. It records the synced position after the last group, when the log was closed.
	syncedFrame = 2
	// compactedFrame is the first frame of a compacted segment, whose frames may have gaps between them. Its body is
	// segment.serial.
	compactedFrame = 3
	// groupFrame is a recordsFrame with a note before its records.
	groupFrame = 4
)

// flagSkippable is the flag of frames that a reader skips if it does not know their type.
const flagSkippable = 1

// flagCleanShutdown is the flag of the last frame of a log that was closed after all remaining records in memory were written. Only a
// syncedFrame has it.
const flagCleanShutdown = 2

// flagHasNotes is the flag of the last frame of a segment that has notes. Only a syncedFrame has it.
const flagHasNotes = 4

var (
	castagnoli = crc32.MakeTable(crc32.Castagnoli)

	errInvalidFrame  = errors.New("no valid frame")
	errInvalidHeader = errors.New("no valid header")
)

// newerFormatError means that a file has a feature that this version does not know.
type newerFormatError struct{ what string }

func (e *newerFormatError) Error() string {
	return fmt.Sprintf("was written by a newer omnibus (%s, this one reads %d): use the newer omnibus", e.what, formatVersion)
}

func appendFileMagic(b []byte, magic string, oldestReader uint32) []byte {
	b = append(b, magic...)
	b = binary.LittleEndian.AppendUint32(b, formatVersion)
	return binary.LittleEndian.AppendUint32(b, oldestReader)
}

// checkFileMagic returns an error unless b begins a file of this kind that this version may read.
func checkFileMagic(b []byte, magic string) error {
	if len(b) < prefaceBytes || string(b[:len(magic)]) != magic {
		return errInvalidHeader
	}
	if binary.LittleEndian.Uint32(b[12:]) > formatVersion {
		return &newerFormatError{fmt.Sprintf("format %d", binary.LittleEndian.Uint32(b[8:]))}
	}
	return nil
}

// segmentHeader returns the header of the segment whose first record has the given position.
func segmentHeader(first uint64) []byte {
	if Generation(first) > 0 {
		return segmentHeaderFor(first, generationsVersion)
	}
	return segmentHeaderFor(first, oldestReader)
}

func segmentHeaderFor(first uint64, reader uint32) []byte {
	b := appendFileMagic(make([]byte, 0, segmentHeaderBytes), segmentMagic, reader)
	b = binary.LittleEndian.AppendUint64(b, first)
	return binary.LittleEndian.AppendUint32(b, crc32.Checksum(b, castagnoli))
}

// checkSegmentHeader returns an error unless b is the header of that segment, and this version may read it.
func checkSegmentHeader(b []byte, first uint64) error {
	if err := checkFileMagic(b, segmentMagic); err != nil {
		return err
	}
	if len(b) < segmentHeaderBytes {
		return errInvalidHeader
	}

	const sum = segmentHeaderBytes - 4
	isThatSegment := binary.LittleEndian.Uint64(b[prefaceBytes:]) == first
	isIntact := binary.LittleEndian.Uint32(b[sum:]) == crc32.Checksum(b[:sum], castagnoli)
	if !isThatSegment || !isIntact {
		return errInvalidHeader
	}
	return nil
}

// checksumSeed returns the checksum that a segment's frames continue.
func checksumSeed(first uint64) uint32 {
	return crc32.Checksum(binary.LittleEndian.AppendUint64(nil, first), castagnoli)
}

// frameHeader is the header of a frame, without its checksum.
type frameHeader struct {
	length uint32 // length of the body
	kind   uint8
	flags  uint8
	count  uint32
	first  uint64
	synced uint64 // the last position that was on the disk when the frame was written
}

// end returns the position after the frame's last record.
func (h *frameHeader) end() uint64 { return h.first + uint64(h.count) }

// records returns a decoder for the records in the frame's body. ok is false for a type of frame without records.
func (h *frameHeader) records(body []byte) (records decoder, ok bool) {
	records.rest = body
	if h.kind == groupFrame {
		records.skipNote()
	}
	return records, h.kind == recordsFrame || h.kind == groupFrame
}

// size returns the size of the whole frame.
func (h *frameHeader) size() int64 { return frameHeaderBytes + int64(h.length) }

// sealFrame writes the header into the space before the body of a frame.
func sealFrame(b []byte, h frameHeader, seed uint32) {
	putBodyFields(b, h)
	putChecksumFields(b, h.synced, seed)
}

// putBodyFields writes the header fields that describe the body.
func putBodyFields(b []byte, h frameHeader) {
	binary.LittleEndian.PutUint32(b[4:], uint32(len(b)-frameHeaderBytes))
	b[8] = h.kind
	b[9] = h.flags
	b[10] = 0
	b[11] = 0
	binary.LittleEndian.PutUint32(b[12:], h.count)
	binary.LittleEndian.PutUint64(b[16:], h.first)
}

// putChecksumFields writes the other header fields, which readers in memory do not use.
func putChecksumFields(b []byte, synced uint64, seed uint32) {
	binary.LittleEndian.PutUint64(b[24:], synced)
	binary.LittleEndian.PutUint32(b, crc32.Update(seed, castagnoli, b[4:]))
}

// decodeFrameHeader reads a header. b must have at least frameHeaderBytes.
func decodeFrameHeader(b []byte) frameHeader {
	h := decodeBodyFields(b)
	h.synced = binary.LittleEndian.Uint64(b[24:])
	return h
}

// decodeBodyFields reads the fields that putBodyFields wrote.
func decodeBodyFields(b []byte) frameHeader {
	return frameHeader{
		length: binary.LittleEndian.Uint32(b[4:]),
		kind:   b[8],
		flags:  b[9],
		count:  binary.LittleEndian.Uint32(b[12:]),
		first:  binary.LittleEndian.Uint64(b[16:]),
	}
}

// cutFrame splits b after its first frame, which must be valid. The returned header lacks the synced position.
func cutFrame(b []byte) (h frameHeader, body, rest []byte) {
	h = decodeBodyFields(b)
	return h, b[frameHeaderBytes:h.size()], b[h.size():]
}

// checkFrame returns the size of the frame at the start of b, or 0 if b has only a part of it.
func checkFrame(b []byte, seed uint32) (int64, error) {
	if len(b) < frameHeaderBytes {
		return 0, nil
	}

	h := decodeFrameHeader(b)
	switch {
	case h.kind == 0, h.length > recordBytesMax, h.count > h.length, h.synced >= h.first, h.end() < h.first:
		return 0, errInvalidFrame
	case h.size() > int64(len(b)):
		return 0, nil
	case crc32.Update(seed, castagnoli, b[4:h.size()]) != binary.LittleEndian.Uint32(b):
		return 0, errInvalidFrame
	case h.kind > groupFrame && h.flags&flagSkippable == 0:
		return 0, &newerFormatError{fmt.Sprintf("frames of type %d", h.kind)}
	}
	return h.size(), nil
}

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
	r.Key = bytes.Clone(r.Key)
	r.Value = bytes.Clone(r.Value)
	r.Headers = slices.Clone(r.Headers)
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
	d.rest = nil
	d.bad = true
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
	b := d.bytes(d.uvarint())
	if string(b) != *s {
		*s = string(b)
	}
}
