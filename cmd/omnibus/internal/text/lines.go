package text

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"sort"
	"sync"

	"github.com/omnibus-kafka/omnibus"
)

// Source is one input, such as a file.
type Source struct {
	// Name is the name of the source in errors.
	Name string
	// Reader is read to its end, and then closed if it is an io.Closer. If the sources are repeated, it is read again after
	// that and must start from the beginning.
	Reader io.Reader
}

// Config defines the lines.
type Config struct {
	// LineBytesMax is the maximum length of a line without its delimiter. Longer lines are never held in memory.
	LineBytesMax int
	// Delimiter ends a line. Empty means a newline.
	Delimiter []byte
	// CR makes "\r\n" end a line too. A carriage return alone ends a line if it ends the source's first line. Delimiter
	// must be a newline then.
	CR bool
	// Quotes makes a newline within the quotes of a table's first row show nothing about the ends of its lines.
	Quotes bool
	// Whole makes each source one line, even an empty source. The delimiter is ignored.
	Whole bool
	// Repeat is how many times all sources are read. 0 means once.
	Repeat uint64
	// FirstSeq is the Seq of the first source's line 1. 0 means 1.
	FirstSeq uint64
	// LinesBefore is the number of lines that precede the first source's text in its file. With CR, they have ended with newlines.
	LinesBefore uint64
	// Direct makes Next itself read the only source, once, in small chunks. It then does not end when its context does. So the
	// source knows that all complete lines were returned whenever it is read.
	Direct bool
}

// Line is one line without its newline. Bytes is valid until the next call of Next, and never nil.
type Line struct {
	Bytes []byte
	// Seq is the number of the line among the lines of all sources, from 1.
	Seq uint64
	// Number is the number of the line in its source, from 1.
	Number uint64
	// End is the text that ended the line if Config.CR is set: "\n", "\r", "\r\n", or "" at the end of a source. If a
	// "\r\n" was read in two pieces, End is "\r", and Late is set in the next line.
	End string
	// Late reports whether the newline of the line before was read after that line had been returned.
	Late bool
}

// TooLongError is returned for a line as soon as it is longer than the limit. Reading may continue, and skips the rest of the line.
type TooLongError struct {
	// Limit is the maximum length of a line in bytes.
	Limit int
}

// Error returns a message with the limit.
func (e *TooLongError) Error() string {
	return fmt.Sprintf("the line is longer than %d bytes (max.request.size): raise that and the topic's max.message.bytes, or split the line", e.Limit)
}

// ReadError is returned if a source could not be read to its end.
type ReadError struct {
	// Name is the name of the source.
	Name string
	// Err is the error of the source's Reader.
	Err error
}

// Error returns the name of the source and the cause.
func (e *ReadError) Error() string { return fmt.Sprintf("read %s: %v", e.Name, e.Err) }

// Unwrap returns Err.
func (e *ReadError) Unwrap() error { return e.Err }

// Reader returns the lines of its sources. Only one goroutine may call Next; Position is safe for concurrent use.
type Reader struct {
	config     Config
	names      []string
	prefetcher *prefetcher

	// These fields are owned by the caller of Next.
	chunk           chunk
	at              int    // index of the first byte of chunk that was not returned
	begun           bool   // an unfinished line has begun
	tooLong         bool   // the unfinished line is too long
	reported        bool   // it was counted, and Next has returned its error
	carry           []byte // the unfinished line; if it is too long, only its end, which may be the beginning of a delimiter
	seq             uint64
	first           uint64   // Seq of this source's first line
	ended           int      // number of finished sources
	unterminatedSeq uint64   // Seq of the last line without a delimiter
	text            lineEnds // state for Config.CR
	cutOff          bool     // the last source failed within a line

	onDiscard func(part Line, last bool) // or nil

	mu struct {
		sync.Mutex
		first []uint64 // Seq of each source's first line
		pass  uint64   // number of lines in all sources; 0 until each was read once
	}
}

// NewReader returns a Reader that reads the sources one after the other. Close must be called to release it.
func NewReader(sources []Source, config Config) *Reader {
	if len(config.Delimiter) == 0 {
		config.Delimiter = []byte{'\n'}
	}
	r := &Reader{config: config, first: max(config.FirstSeq, 1)}
	r.seq, r.text.newlines = r.first-1+config.LinesBefore, config.LinesBefore > 0
	if config.Direct {
		r.prefetcher = newPrefetcher(sources, 1)
	} else {
		r.prefetcher = startPrefetcher(sources, max(config.Repeat, 1))
	}
	for _, source := range sources {
		r.names = append(r.names, source.Name)
	}
	r.mu.first = []uint64{r.first}
	return r
}

// Next returns the next line, or io.EOF after the last. A *TooLongError counts as a line, and reading may continue. After a
// *ReadError, reading continues with the next source. If ctx ends while Next waits for input, Next returns the context's
// cause.
func (r *Reader) Next(ctx context.Context) (Line, error) {
	for {
		skips := r.reported
		line, err := r.next(ctx)
		if !skips || line.Seq == 0 {
			return line, err
		}
	}
}

// reportTooLong returns the error for the unfinished line, without waiting for an end that may never come.
func (r *Reader) reportTooLong() (Line, error) {
	r.seq, r.reported = r.seq+1, true
	return Line{Seq: r.seq, Number: r.seq - r.first + 1}, &TooLongError{Limit: r.config.LineBytesMax}
}

// next is Next, but returns a line that was reported as too long again at its end.
func (r *Reader) next(ctx context.Context) (Line, error) {
	for {
		r.skipLFAfterCR()
		if rest := r.chunk.bytes[r.at:]; len(rest) > 0 {
			if size, end := r.findLineEnd(); size > 0 {
				r.at += size
				return r.finishLineWithEnd(rest[:size], end)
			}
			r.appendToPartialLine(rest)
			r.at = len(r.chunk.bytes)
		}
		if r.tooLong && !r.reported {
			return r.reportTooLong()
		}
		if r.chunk.end {
			if (r.begun || r.config.Whole) && r.chunk.err == nil {
				line, err := r.finishLineWithEnd(nil, 0)
				r.unterminatedSeq = line.Seq
				if r.config.Whole {
					r.endSource()
				}
				return line, err // the next call ends the source
			}
			if err := r.endSource(); err != nil {
				return Line{}, err
			}
		}
		if err := r.refill(ctx); err != nil {
			return Line{}, err
		}
	}
}

// NextBuffered is a fast Next for a line that is complete in the current chunk and has a usual end. It sets the line in place,
// because returning it through several calls costs more than finding it. If it returns false, the caller must call Next.
func (r *Reader) NextBuffered(line *Line) bool {
	if r.begun || r.config.Whole || len(r.config.Delimiter) != 1 || r.config.CR && (!r.loneCRIsData() || r.text.pending || r.text.late) {
		return false
	}
	rest := r.chunk.bytes[r.at:]
	end := bytes.IndexByte(rest, r.config.Delimiter[0])
	if end < 0 || end > r.config.LineBytesMax {
		return false
	}
	r.at += end + 1
	r.seq++
	switch {
	case !r.config.CR:
		line.End = ""
	case end > 0 && rest[end-1] == '\r':
		line.End, end = "\r\n", end-1
	default:
		line.End = "\n"
	}
	line.Bytes, line.Seq, line.Number, line.Late = rest[:end], r.seq, r.seq-r.first+1, false
	return true
}

// BufferedLines yields the record once for each line that can be returned quickly. The line is the record's Value, and Seq is its Tag.
// These are the lines that are complete in the current chunk, have a delimiter of one byte, and no byte order mark. split, unless it is
// nil, may change the record, or decline its line. The caller must call Next for the lines that follow. Nearly every line can be
// returned in this way, so it has its own fast path.
//
// BufferedLines searches for the end of the next line between changing the record and yielding it. Without this order, code that
// copies the record waits until the processor has written it, which took as long as everything else here.
func (r *Reader) BufferedLines(record *omnibus.Record, split, yield func(*omnibus.Record) bool) {
	if r.begun || r.config.Whole || r.config.CR || len(r.config.Delimiter) != 1 {
		return
	}
	delimiter, rest := r.config.Delimiter[0], r.chunk.bytes[r.at:]
	end := bytes.IndexByte(rest, delimiter)
	for end >= 0 && end <= r.config.LineBytesMax && (end < 3 || string(rest[:3]) != "\ufeff") {
		if record.Value = rest[:end]; split != nil && !split(record) {
			return
		}
		r.at += end + 1
		r.seq++
		record.Tag = r.seq
		rest = rest[end+1:]
		end = bytes.IndexByte(rest, delimiter)
		if !yield(record) {
			return
		}
	}
}

// findDelimiter returns the length of the unfinished line's last part in rest, including the delimiter. It returns 0 if the
// line continues after rest. It searches for the last byte of the delimiter, because the other bytes may be in the previous
// chunk.
func (r *Reader) findDelimiter(rest []byte) int {
	if r.config.Whole {
		return 0
	}
	last := len(r.config.Delimiter) - 1
	for from := 0; ; {
		at := bytes.IndexByte(rest[from:], r.config.Delimiter[last])
		if at < 0 {
			return 0
		}
		from += at + 1
		if last == 0 || r.endsWithDelimiter(rest[:from]) {
			return from
		}
	}
}

// endsWithDelimiter reports whether the unfinished line ends with the delimiter once piece is added.
func (r *Reader) endsWithDelimiter(piece []byte) bool {
	here := min(len(piece), len(r.config.Delimiter))
	before, behind := r.config.Delimiter[:len(r.config.Delimiter)-here], r.config.Delimiter[len(r.config.Delimiter)-here:]
	return bytes.HasSuffix(piece, behind) && (len(before) == 0 || r.begun && bytes.HasSuffix(r.carry, before))
}

// finishLine returns the line that consists of the kept text and piece, without the delimiter at its end.
func (r *Reader) finishLine(piece []byte, delimiter int) (Line, error) {
	text := piece
	if r.begun {
		r.appendToPartialLine(piece)
		text = r.carry
	}
	if text == nil {
		text = r.chunk.bytes[:0] // the source is empty
	}
	tooLong := r.tooLong || len(text)-delimiter > r.config.LineBytesMax
	if r.tooLong {
		r.discard(nil, true)
	} else if tooLong {
		r.discard(text, true)
	}
	if !r.reported {
		r.seq++
	}
	r.begun, r.tooLong, r.reported, r.carry = false, false, false, r.carry[:0]
	line := Line{Seq: r.seq, Number: r.seq - r.first + 1}
	if tooLong {
		return line, &TooLongError{Limit: r.config.LineBytesMax}
	}
	line.Bytes = text[:len(text)-delimiter]
	return line, nil
}

// appendToPartialLine adds a piece to the unfinished line. If the line is too long, it keeps only what may be part of a delimiter.
func (r *Reader) appendToPartialLine(piece []byte) {
	r.begun = true
	tail := len(r.config.Delimiter) - 1
	if !r.tooLong {
		if r.tooLong = len(r.carry)+len(piece)-tail-1 > r.config.LineBytesMax; !r.tooLong {
			r.carry = append(r.carry, piece...)
			return
		}
		r.discard(r.carry, false)
	}
	r.discard(piece, false)
	r.carry = append(r.carry, piece[max(0, len(piece)-tail):]...)
	r.carry = append(r.carry[:0], r.carry[max(0, len(r.carry)-tail):]...)
}

// endSource records where the next source begins. It returns the error that ended this source, if there was one. In that
// case the unfinished line is dropped, because its rest is unknown.
func (r *Reader) endSource() error {
	err, source := r.chunk.err, r.chunk.source
	r.cutOff, r.text.pending, r.text.late = r.begun, false, false
	r.chunk.end, r.begun, r.tooLong, r.reported, r.carry = false, false, false, false, r.carry[:0]
	r.ended++
	r.mu.Lock()
	switch r.ended {
	case len(r.names):
		r.mu.pass = r.seq
	case len(r.mu.first):
		r.mu.first = append(r.mu.first, r.seq+1)
	}
	r.mu.Unlock()
	r.first = r.seq + 1
	if err == nil {
		return nil
	}
	return &ReadError{Name: r.names[source], Err: err}
}

// Position returns the name of the source of line seq, and the line's number in the source, from 1. If the sources are
// repeated, it assumes that they have not changed.
func (r *Reader) Position(seq uint64) (name string, line uint64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.mu.pass > 0 && r.config.Repeat > 1 {
		seq = (seq-1)%r.mu.pass + 1
	}
	source := max(sort.Search(len(r.mu.first), func(i int) bool { return r.mu.first[i] > seq })-1, 0)
	return r.names[source], max(seq+1, r.mu.first[source]+1) - r.mu.first[source]
}

// IsUnterminated reports whether the last line returned by Next has no delimiter, so that it may continue if its source grows.
func (r *Reader) IsUnterminated() bool {
	return r.unterminatedSeq > 0 && r.unterminatedSeq == r.seq && !r.config.Whole
}

// WasCutOff reports whether the last source has failed within a line.
func (r *Reader) WasCutOff() bool { return r.cutOff }

// EndsAtDelimiters reports whether the lines so far have ended only at the delimiter, and not at a carriage return alone.
func (r *Reader) EndsAtDelimiters() bool { return !r.config.Whole && (!r.config.CR || r.text.newlines) }

// Count returns the Seq of the last line that Next has returned, also if that was too long.
func (r *Reader) Count() uint64 { return r.seq }

// Close stops reading ahead. A blocked read, such as that of an idle terminal, ends only with the process.
func (r *Reader) Close() { r.prefetcher.stop() }
