package input

import (
	"bytes"
	"errors"
	"hash/crc32"
	"io"
	"slices"
	"sort"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/table"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/text"
)

// Stream is a part of a file whose other parts are read by other Readers. The goroutine that calls Next reads it, and only after the
// records of the text so far were returned.
type Stream struct {
	// Name is the name of the file in messages.
	Name string
	// Reader has the decompressed text from the beginning of a line on.
	Reader io.Reader
	// LinesBefore is the number of lines that precede that text. Preamble is what they have shown, or else the file before this one.
	LinesBefore uint64
	Preamble    Preamble
	// Finished is the number of lines that are not to become records again. The record Unended is returned again if it has changed.
	Finished uint64
	Unended  Unended
	// Offset is added to the number of a line to get its tag.
	Offset uint64
	// Growing reports whether a last line or row without an end is left to a later Reader. Joining also leaves the last record of
	// --record-start.
	Growing, Joining bool
	// Warnings collects the warnings.
	Warnings *WarningSet
	// SwapColumnNames is called with the column names of a table, and returns those of an earlier one.
	SwapColumnNames func([]string) []string
}

// Preamble is what the beginning of a file has shown. Package follow stores it as JSON.
type Preamble struct {
	// Form is the encoding that a byte order mark or the text has shown.
	Form text.UnicodeForm `json:"encoding,omitempty"`
	// Table is nil unless the file is a table. Width is its number of columns.
	Table *table.Preamble `json:"table,omitempty"`
	Width int             `json:"width,omitempty"`
	// Begun reports whether lines were finished. The file that continues them after a rotation is not refused.
	Begun bool `json:"begun,omitempty"`
}

// Unended identifies a last record that had no end by its first line and a checksum. The zero value means none.
type Unended struct {
	Line uint64 `json:"line"`
	CRC  uint32 `json:"sum"`
}

// errGrowing ends the text of a Stream that is growing. As a failure of the source, it makes each stage drop its unfinished piece.
var errGrowing = errors.New("the rest is not written yet")

// streamState is what a Reader knows of its Stream.
type streamState struct {
	*Stream
	source       *source
	tables       []tableFrom
	firstColumns []firstColumnAfter
	unended      Unended // of this reading
}

// tableFrom is a table's preamble, and the tag from which it holds.
type tableFrom struct {
	tag      uint64
	preamble *table.Preamble
}

// firstColumnAfter is the state of a table's unnamed first column after the row with a tag.
type firstColumnAfter struct {
	tag uint64
	table.FirstColumn
}

// Read implements io.Reader.
func (s *streamState) Read(p []byte) (int, error) {
	n, err := s.Reader.Read(p)
	if err == io.EOF && s.Growing {
		err = errGrowing
	}
	return n, err
}

// openStream returns the only source.
func (r *Reader) openStream(stream *Stream, o *Options) []text.Source {
	r.notes = stream.Warnings
	r.total = -1
	s := &source{name: stream.Name, content: o.contentConfig(), values: o.format().values, done: &r.done, resumed: true}
	s.content.NoDecompress = true
	s.content.Earlier = stream.Preamble.Form
	s.content.Midway = stream.LinesBefore > 0
	s.open = func() (io.ReadCloser, error) { return io.NopCloser(r.stream), nil }
	r.stream = &streamState{Stream: stream, source: s, tables: []tableFrom{{0, stream.Preamble.Table}}}
	r.from = stream.Offset + stream.Finished + 1
	if stream.Unended.Line > 0 {
		r.from = stream.Offset + stream.Unended.Line
	}
	return []text.Source{{Name: stream.Name, Reader: s}}
}

// tableConfig connects the reader of rows to the stream.
func (r *Reader) tableConfig(parser *csvParser) *table.FollowConfig {
	s := r.stream
	config := &table.FollowConfig{Preamble: s.Preamble.Table, IsNames: func(first []table.Field) bool { return r.options.exportReader(first) != nil }}
	if s.LinesBefore > 0 {
		config.Width = s.Preamble.Width
		parser.midway = true
	}
	config.OnPreamble = func(tag uint64, p *table.Preamble) {
		s.tables = append(s.tables, tableFrom{tag, p})
		if p.Inherited && s.Finished == 0 {
			r.note(noteKept, tag)
		}
	}
	config.OnFirstColumn = func(tag uint64, c table.FirstColumn) {
		s.firstColumns = append(s.firstColumns, firstColumnAfter{tag, c})
	}
	return config
}

// isBegun reports whether an earlier Reader has finished lines of the file, or of the log that it continues.
func (r *Reader) isBegun() bool {
	s := r.stream
	if s == nil {
		return false
	}
	return s.Finished+s.LinesBefore > 0 || s.Preamble.Begun
}

// isFinished reports whether an earlier Reader has handled a result of nextPiece. It records a piece that has no end.
func (r *Reader) isFinished(piece *text.Line, err error) bool {
	s := r.stream
	hasFailed := err != nil && errors.As(err, new(*text.ReadError))
	if piece.Seq == 0 || hasFailed {
		return false
	}

	line := piece.Seq - s.Offset
	endsInQuotes := r.table != nil && r.table.rows.IsRowUnclosed()
	unended := r.whole || r.UnterminatedLineTag() > 0 || endsInQuotes
	if !unended && line != s.Unended.Line {
		return piece.Seq < r.from
	}

	this := Unended{line, crc32.ChecksumIEEE(piece.Bytes)}
	if !r.whole { // a carriage return may be the beginning of a line's end
		this.CRC = crc32.ChecksumIEEE(bytes.TrimSuffix(piece.Bytes, []byte{'\r'}))
	}
	if unended {
		s.unended = this
	}
	return piece.Seq < r.from || this == s.Unended
}

// Unended returns the last record of a Stream if it had no end.
func (r *Reader) Unended() Unended { return r.stream.unended }

// FinishedLines returns the number of lines of a Stream's file that precede the text which has not become records.
func (r *Reader) FinishedLines() uint64 {
	if r.refused > 0 {
		return 0
	}

	next := r.lines.Count() + 1
	switch {
	case r.sampledSeq > 0:
		next = r.sampledSeq
	case r.joiner != nil && r.joiner.hasPending():
		next = r.joiner.piece.Seq
	case r.HasOpenRow():
		next = r.table.rows.OpenRow()
	}
	return next - 1 - r.stream.Offset
}

// HasOpenRow reports whether a Stream has ended within the quotes of a table's row.
func (r *Reader) HasOpenRow() bool { return r.table != nil && r.table.rows.OpenRow() > 0 }

// HasRest reports whether a Stream has ended with text that is left to a later Reader.
func (r *Reader) HasRest() bool {
	return r.stream.Growing && (r.lines.WasCutOff() || r.FinishedLines() == 0 || r.stream.Offset+r.FinishedLines() < r.lines.Count())
}

// LineEnd returns the bytes that end a line in the Stream's file. They count only at multiples of unit. The result is nil if a later
// Reader cannot begin at a line, as far as the text so far shows.
func (r *Reader) LineEnd() (end []byte, unit int) {
	lacksColumns := r.table != nil && r.table.width == 0
	if r.stream.source.text == nil || r.ofValues || !r.lines.EndsAtDelimiters() || lacksColumns {
		return nil, 0
	}
	return r.stream.source.text.EncodedDelimiter()
}

// PreambleAfter returns the preamble for a Reader that begins after a line of the Stream's file.
func (r *Reader) PreambleAfter(line uint64) Preamble {
	p := Preamble{Form: r.stream.source.text.Form(), Begun: line > 0 || r.stream.Preamble.Begun}
	if r.table != nil {
		p.Width = r.table.width
		for _, t := range r.stream.tables {
			if t.tag <= r.stream.Offset+line {
				p.Table = t.preamble
			}
		}
	}

	if n := r.stream.countedRows(line); n > 0 && p.Table != nil {
		counted := *p.Table
		counted.FirstColumn = new(r.stream.firstColumns[n-1].FirstColumn)
		p.Table = &counted
	}
	return p
}

// countedRows returns the number of firstColumns up to a line.
func (s *streamState) countedRows(line uint64) int {
	return sort.Search(len(s.firstColumns), func(i int) bool { return s.firstColumns[i].tag > s.Offset+line })
}

// ForgetBefore releases what PreambleAfter needs only for the lines before this one.
func (r *Reader) ForgetBefore(line uint64) {
	s := r.stream
	s.firstColumns = slices.Delete(s.firstColumns, 0, max(s.countedRows(line)-1, 0))
}

// CheckIsText returns an error if the options cannot read a decompressed text, such as a workbook.
func (o *Options) CheckIsText(from io.Reader, p Preamble) error {
	config := o.contentConfig()
	config.NoDecompress = true
	config.Earlier = p.Form
	return text.CheckIsText(from, config)
}
