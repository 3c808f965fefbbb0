package table

import (
	"bytes"
	"context"
	"io"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/text"
)

// These limit the part of a source in which the dialect is detected.
const (
	sampleRows  = 100
	sampleBytes = 64 << 10
)

// eachSampled calls f for the current row and for the rows after it that were already read. It reports whether f returned
// true for all of them. It returns false if the first row cannot be read.
func (r *Reader) eachSampled(d dialect, f func(row int, fields []Field) bool) bool {
	s := Reader{source: &sample{first: r.row.Line, ahead: r.aheadOfText()}, config: r.config, dialect: d}
	s.config.BytesMax = sampleBytes
	for row := 0; row < sampleRows; {
		line, err := s.source.Next(context.Background())
		if err != nil {
			break
		}
		if blank(line.Bytes) {
			continue
		}
		s.row.Line = line
		if err = s.gather(context.Background()); err == nil {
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

// aheadOfText returns the text that was read after the current line. It returns nothing if lines have an unusual end.
func (r *Reader) aheadOfText() []byte {
	if r.row.End == "" {
		return nil
	}
	ahead := r.source.Ahead()
	return ahead[:min(len(ahead), sampleBytes)]
}

// sample is a source with the lines that were already read.
type sample struct {
	first text.Line
	ahead []byte
	count uint64
}

// NextAtHand leaves every line to Next.
func (s *sample) NextAtHand(*text.Line) bool { return false }

// Ahead returns the text after the last line.
func (s *sample) Ahead() []byte { return s.ahead }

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
