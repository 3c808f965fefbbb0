package table

import (
	"bytes"
	"context"
	"io"
	"slices"
	"time"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/text"
)

// These limit the part of a source in which the dialect is detected.
const (
	sampleRows  = 100
	sampleBytes = 64 << 10
)

// waitingNoteAfter is how long fillSample waits before it says so.
const waitingNoteAfter = 2 * time.Second

// fillSample extends the sample to sampleRows lines after the current one, and waits for them or for the end of the source. So the
// dialect does not depend on how fast the bytes arrive.
func (r *Reader) fillSample(ctx context.Context) error {
	r.sampleLines = sampleRows
	return r.awaitLines(ctx, sampleRows)
}

// awaitLines waits until so many lines after the current one were read.
func (r *Reader) awaitLines(ctx context.Context, lines int) (err error) {
	if note, seq := r.config.Note, r.row.Seq; note != nil {
		defer time.AfterFunc(waitingNoteAfter, func() {
			note(noteWaiting, seq, "waiting for the rows after %s to detect the table's format: set --field-separator and --quotes to start immediately")
		}).Stop()
	}
	r.row.Bytes = bytes.Clone(r.row.Bytes)
	for more := r.row.End != ""; more; {
		ahead := r.source.Lookahead()
		if len(ahead) >= sampleBytes || bytes.Count(ahead, r.lineEnd()) >= lines {
			break
		}
		more, err = r.source.ExtendLookahead(ctx)
		r.ended = !more && (r.config.Follow == nil || !r.config.Follow.Growing)
	}
	return err
}

// lineEnd returns the byte that ends the lines after the current one.
func (r *Reader) lineEnd() []byte {
	if r.row.End == "\r" {
		return []byte{'\r'}
	}
	return []byte{'\n'}
}

// forEachSampleRow calls f for the current row and for the rows after it that the sample has. It reports whether f returned
// true for all of them. It returns false if the first row cannot be read.
func (r *Reader) forEachSampleRow(d dialect, f func(row int, fields []Field) bool) bool {
	lines := &sample{first: r.row.Line, ahead: r.sampleText()}
	s := Reader{source: lines, config: r.config, dialect: d, width: r.width}
	s.config.BytesMax = sampleBytes
	for row := 0; row < sampleRows; {
		line, err := s.source.Next(context.Background())
		if err != nil {
			break
		}
		if isBlank(line.Bytes) {
			continue
		}
		s.row.Line, r.sampledLine = line, lines.count
		if err = s.readContinuation(context.Background()); err == nil {
			err = s.split(s.row.Bytes)
		}
		switch {
		case err != nil && row > 0:
			return true // a broken row proves nothing, and the start of the next row is unknown
		case err != nil || !f(row, s.row.Fields):
			return false
		}
		row++
	}
	return true
}

// sampleText returns the sample after the current line. It returns nothing if lines have an unusual end.
func (r *Reader) sampleText() []byte {
	if r.row.End == "" {
		return nil
	}
	ahead := r.source.Lookahead()
	ahead = ahead[:min(len(ahead), sampleBytes)]
	end := 0
	for range r.sampleLines {
		length := bytes.Index(ahead[end:], r.lineEnd()) + 1
		if length == 0 && r.ended {
			return slices.Concat(ahead, r.lineEnd()) // the last line needs no end
		}
		end += length
	}
	return ahead[:end]
}

// sample is a source with the lines that were already read.
type sample struct {
	first text.Line
	ahead []byte
	count uint64
}

// NextBuffered leaves every line to Next.
func (s *sample) NextBuffered(*text.Line) bool { return false }

// ExtendLookahead reports that the sample has ended.
func (s *sample) ExtendLookahead(context.Context) (bool, error) { return false, nil }

// Lookahead returns the text after the last line.
func (s *sample) Lookahead() []byte { return s.ahead }

// Next returns the next complete line.
func (s *sample) Next(context.Context) (text.Line, error) {
	s.count++
	if s.count == 1 {
		return s.first, nil
	}
	ends := "\n"
	if s.first.End == "\r" {
		ends = "\r\n"
	}
	end := bytes.IndexAny(s.ahead, ends)
	if end < 0 {
		return text.Line{}, io.EOF
	}
	line := text.Line{Bytes: bytes.TrimSuffix(s.ahead[:end], []byte{'\r'}), End: "\n", Seq: s.count, Number: s.count}
	if bytes.HasPrefix(s.ahead[end:], []byte("\r\n")) {
		end++
	}
	s.ahead = s.ahead[end+1:]
	return line, nil
}
