package kafkaapi

import (
	"bufio"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"math"
)

var errShortRequest = errors.New("the request is truncated")

// requestReader reads the fields of one request from the connection. After an error it returns only zero values.
type requestReader struct {
	in        *bufio.Reader
	remaining int
	flexible  bool // lengths are varints, and structures end with tagged fields (KIP-482)
	err       error
	scratch   [4]byte
}

// consume accounts for n bytes, and reports whether they may be read.
func (r *requestReader) consume(n int) bool {
	if r.err == nil && (n < 0 || n > r.remaining) {
		r.err = errShortRequest
	}
	r.remaining -= n
	return r.err == nil
}

func (r *requestReader) readFull(b []byte) []byte {
	if r.consume(len(b)) {
		_, r.err = io.ReadFull(r.in, b)
	}
	if r.err != nil {
		clear(b)
	}
	return b
}

func (r *requestReader) int16() int16 {
	return int16(binary.BigEndian.Uint16(r.readFull(r.scratch[:2])))
}
func (r *requestReader) int32() int32 {
	return int32(binary.BigEndian.Uint32(r.readFull(r.scratch[:4])))
}

// ReadByte implements io.ByteReader.
func (r *requestReader) ReadByte() (byte, error) {
	b := r.readFull(r.scratch[:1])
	return b[0], r.err
}

// uvarint reads a length, a count or a tag.
func (r *requestReader) uvarint() int {
	n, err := binary.ReadUvarint(r)
	if r.err == nil && (err != nil || n > math.MaxInt32) {
		r.err = errors.New("the request has a varint of more than 31 bits")
	}
	if r.err != nil {
		return 0
	}
	return int(n)
}

// length reads the length of an array or of bytes. It returns 0 for null.
func (r *requestReader) length() int {
	if r.flexible {
		return max(r.uvarint()-1, 0)
	}
	return max(int(r.int32()), 0)
}

// string returns "" for null.
func (r *requestReader) string() string {
	var n int
	if !r.flexible {
		n = max(int(r.int16()), 0)
	} else if n = r.length(); n > math.MaxInt16 {
		n, r.err = 0, fmt.Errorf("the request has a string of %d bytes, and the limit is %d", n, math.MaxInt16)
	}
	return string(r.readFull(make([]byte, n)))
}

// arrayLength reads the length of an array, and subtracts it from the number of elements that the request may still have.
func (r *requestReader) arrayLength(allowed *int) int {
	n := r.length()
	if *allowed -= n; *allowed < 0 && r.err == nil {
		r.err = fmt.Errorf("the request has more than %d topics and partitions", elementsMax)
	}
	return n
}

// skipTags skips the tagged fields at the end of a structure. The agent needs none of them.
func (r *requestReader) skipTags() {
	if !r.flexible {
		return
	}
	for n := r.uvarint(); n > 0 && r.err == nil; n-- {
		r.uvarint() // the tag
		r.skip(r.uvarint())
	}
}

func (r *requestReader) skip(n int) {
	if r.consume(n) {
		_, r.err = r.in.Discard(n)
	}
}

// readSection calls read with a reader for the next n bytes, and skips those that it leaves.
func (r *requestReader) readSection(n int, read func(io.Reader)) {
	if !r.consume(n) {
		return
	}
	s := &sectionReader{request: r, remaining: n}
	if read(s); r.err == nil {
		_, r.err = r.in.Discard(s.remaining)
	}
}

// sectionReader is like io.LimitedReader, but an early end is an error, also for the request.
type sectionReader struct {
	request   *requestReader
	remaining int
}

func (s *sectionReader) Read(b []byte) (int, error) {
	if s.remaining == 0 {
		return 0, io.EOF
	}
	n, err := s.request.in.Read(b[:min(len(b), s.remaining)])
	if s.remaining -= n; err == io.EOF {
		err = io.ErrUnexpectedEOF
	}
	s.request.err = err
	return n, err
}
