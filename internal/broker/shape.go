package broker

import (
	"fmt"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/omnibus-kafka/omnibus/internal/recordbatch"
)

// CheckAnswer protects the generated decoder from responses to control requests that would take too much memory or time. It runs
// before every kmsg ReadFrom.
//
// It is needed because kmsg (v1.15) compares an array's length with the remaining bytes at one byte per element, whatever the
// size of a decoded element is, and continues to read tagged fields after the end of the data. So a response of 64 MiB becomes
// gigabytes of empty structures, and one of 78 bytes keeps a core busy for minutes. (Kafka's own client does not even limit the
// size of a frame, KIP-498.)
//
// A response is described by a structure: its fields in the order of the wire, each with the versions that have it, and lists
// with the structure of their elements.
//
//	Metadata  | throttle | brokers: n x | id | host | port | rack | tags | | cluster id | controller | topics: n x …
//	            fixed 4    list           a structure of its own
//
// Invariants:
//
//  1. CheckAnswer reads the bytes once, does not keep them, and allocates next to nothing, whatever they are.
//  2. A count is accepted only if that many of the smallest possible elements fit into the remaining bytes.
//  3. The memory that decoding will allocate is added up. A response is refused if that exceeds the maximum for its kind. kmsg
//     keeps the unknown tagged fields of each structure in a map, which takes hundreds of bytes for two bytes of data, and they
//     are counted as such.
//  4. Bytes after the end of the description are ignored, as in kmsg. librdkafka's mock cluster sends some.
//  5. kmsg decodes every accepted response without an error (this is fuzzed). Some values that the schema forbids are accepted,
//     as in kmsg: null for an array or for bytes. Brokers other than Apache Kafka send them.
//  6. Every control request needs a description in the table (answers.go).
//
// Rejected: a decoder of our own for every message, because the messages change with each release of Kafka, kmsg follows these
// changes, and a description here takes only a few lines. Also rejected: only a limit for the frame, because it cannot be low
// enough for the worst response and high enough for the largest honest one.

// Memory that kmsg uses for unknown tagged fields. The first one in a structure needs a map.
const (
	firstTagBytes = 336
	nextTagBytes  = 160
	// pointerBytes is the memory of a nullable string besides its bytes.
	pointerBytes = 16
)

// answer describes the responses to one kind of request.
type answer struct {
	structure
	// flexible is the first version with compact lengths and tagged fields (KIP-482).
	flexible int16
	// bytesMax is the maximum size on the wire, without the length of the frame. decodedBytesMax is the maximum size in memory.
	bytesMax, decodedBytesMax int
}

// kind is the encoding of a field.
type kind uint8

const (
	fixed    kind = iota // a fixed number of bytes
	text                 // a string that may not be null
	nullText             // a string or null
	data                 // bytes or null
	list                 // a count and that many structures, or null
	int32s               // a count and that many numbers, or null
	inline               // one structure
)

// field describes a field of a structure.
type field struct {
	kind  kind
	bytes int // size of a fixed field
	// from is the first version that has the field. before is the first version that does not have it any more; 0 means that
	// there is none.
	from, before int16
	// of is the structure of a list's elements, or of an inline field.
	of *structure
}

func (f *field) in(version int16) bool {
	return version >= f.from && (f.before == 0 || version < f.before)
}

// structure describes a part of a response.
type structure struct {
	fields []field
	// tags are the tagged fields that kmsg knows, by number.
	tags []field
	// bare means that no tagged fields follow, because the element is a plain value.
	bare bool
	// decodedBytes is the size of kmsg's structure in memory, without the data that it refers to.
	decodedBytes int
}

// bytesMin returns the length of the shortest encoding, but at least 1.
func (s *structure) bytesMin(version int16, flexible bool) int {
	n := 0
	for i := range s.fields {
		if f := &s.fields[i]; f.in(version) {
			n += f.bytesMin(version, flexible)
		}
	}
	if flexible && !s.bare {
		n++
	}
	return max(n, 1)
}

func (f *field) bytesMin(version int16, flexible bool) int {
	switch {
	case f.kind == fixed:
		return f.bytes
	case f.kind == inline:
		return f.of.bytesMin(version, flexible)
	case flexible:
		return 1
	case f.kind == text || f.kind == nullText:
		return 2
	}
	return 4
}

// CheckAnswer checks a response without decoding it. It returns an error if the response does not have the format of its
// request's key and version, or if decoding it would take more memory than allowed for its kind. body is the data after the
// response's header. The error is a *recordbatch.FormatError or a *CostError, unless there is no description for the key.
func CheckAnswer(key, version int16, body []byte) error {
	a, ok := answers[kmsg.Key(key)]
	if !ok {
		return fmt.Errorf("shape: answers with key %d are not described here", key)
	}
	w := a.walk(version, body, a.decodedBytesMax)
	w.structure(&a.structure)
	if w.left < 0 {
		return &CostError{LimitBytes: a.decodedBytesMax}
	}
	return w.Err()
}

// answerBytesMax returns the maximum size in bytes, without the length of the frame, of a response to a request with this key. It
// is 0 if there is no description for the key.
func answerBytesMax(key int16) int { return answers[kmsg.Key(key)].bytesMax }

// CostError is the error of a response whose decoding would take too much memory.
type CostError struct {
	// LimitBytes is the maximum for a response of this kind.
	LimitBytes int
}

// Error returns the text with the limit.
func (e *CostError) Error() string {
	return fmt.Sprintf("decoding it would take more than %d bytes of memory, the most that an answer of its kind may take",
		e.LimitBytes)
}

// walk is the state of one CheckAnswer.
type walk struct {
	answerReader
	left int // memory that decoding may still take; if it is negative, the walk stops
}

func (a *answer) walk(version int16, body []byte, left int) walk {
	return walk{answerReader{recordbatch.NewReader(body), version, version >= a.flexible}, left}
}

// ended reports whether the walk has stopped.
func (w *walk) ended() bool { return w.left < 0 || w.Err() != nil }

func (w *walk) structure(s *structure) {
	for i := range s.fields {
		if f := &s.fields[i]; f.in(w.version) && !w.ended() {
			w.field(f)
		}
	}
	if w.flexible && !s.bare && !w.ended() {
		w.tags(s)
	}
}

func (w *walk) field(f *field) {
	switch f.kind {
	case fixed:
		w.Bytes(f.bytes)
	case text:
		w.left -= len(w.text())
	case nullText:
		w.left -= pointerBytes + len(w.nullText())
	case data: // kmsg does not copy it
		w.Bytes(w.count(1))
	case int32s:
		n := w.count(4)
		w.left -= 4 * n
		w.Bytes(4 * n)
	case list:
		w.list(f.of)
	case inline:
		w.structure(f.of)
	}
}

func (w *walk) list(of *structure) {
	n := w.count(of.bytesMin(w.version, w.flexible))
	w.left -= n * of.decodedBytes
	for ; n > 0 && !w.ended(); n-- {
		w.structure(of)
	}
}

func (w *walk) tags(s *structure) {
	unknown := 0
	w.Tags(func(tag uint32, _ *recordbatch.Reader) {
		switch {
		case w.left < 0:
		case int64(tag) < int64(len(s.tags)):
			w.field(&s.tags[tag])
		case unknown == 0:
			unknown++
			w.left -= firstTagBytes
		default:
			w.left -= nextTagBytes
		}
	})
}

// answerReader reads the fields of a response in the encoding of its version.
type answerReader struct {
	recordbatch.Reader
	version  int16
	flexible bool // the version has compact lengths and tagged fields (KIP-482)
}

// text reads a string that may not be null.
func (r *answerReader) text() []byte {
	if r.flexible {
		return r.CompactString()
	}
	return r.String()
}

func (r *answerReader) nullText() []byte {
	if r.flexible {
		return r.CompactNullableString()
	}
	return r.NullableString()
}

func (r *answerReader) count(elementBytesMin int) int {
	if r.flexible {
		return r.CompactCount(elementBytesMin)
	}
	return r.Count(elementBytesMin)
}

func (r *answerReader) skipTags() {
	if r.flexible {
		r.SkipTags()
	}
}
