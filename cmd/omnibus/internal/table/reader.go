package table

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/text"
)

// ReaderConfig describes a table.
type ReaderConfig struct {
	// Tabs reports whether the table is tsv, and not csv.
	Tabs bool
	// Separator separates the fields. Empty means that it is detected for each source.
	Separator string
	// Quotes is QuotesDouble, QuotesBackslash, QuotesRows or QuotesNone. Empty means the first for csv, and that it is detected for tsv.
	Quotes string
	// Escapes gives backslashes the meaning that they have in the text formats of Postgres and MySQL.
	Escapes bool
	// SkipLines is the number of lines above the table in each source.
	SkipLines uint64
	// EmptyRows makes an empty line a row if the table has one column.
	EmptyRows bool
	// IsNull, if not nil, reports whether the caller takes a text for null. See Reader.QuotesAllFields.
	IsNull func(text []byte) bool
	// Note is told what the Reader has done at the line with a Seq. It must be safe for concurrent use.
	Note func(class string, seq uint64, details ...any)
	// Header reports whether the first row of each source has the column names.
	Header bool
	// HeaderGiven reports whether the user has said so, and the names may look like data.
	HeaderGiven bool
	// Names names the columns. With Header they replace the names of the first row, as ColumnNames.Renamed does.
	Names []string
	// DecimalSign is Columns.DecimalSign.
	DecimalSign string
	// Pauses reports whether further lines may take any time, as in a pipe.
	Pauses bool
	// TrimCR removes a carriage return at the end of a line. It is for a text.Reader without text.Config.CR.
	TrimCR bool
	// BytesMax is the maximum length of a row with several lines.
	BytesMax int
	// Fits reports whether a first row may have these fields. It helps to detect the separator. Nil accepts every row.
	Fits func(first []Field) bool
	// Follow is nil if each source is a table of its own.
	Follow *FollowConfig

	declared string // the separator in Excel's line "sep=;" of the current source
}

// These are the classes for ReaderConfig.Note. The detail of NoteLongRow is the row's last line.
const (
	NoteLongRow       = "long_row"
	NoteNamesRepeated = "names_repeated"
	NoteQuotedNull    = "quoted_null"
	NoteWaiting       = "waiting_for_rows"
)

// ColumnsMax is the maximum number of fields in a row. It is four times that of a spreadsheet.
const ColumnsMax = 1 << 16

// Reader returns the rows. Only one goroutine may use it.
type Reader struct {
	lines    *text.Reader
	config   ReaderConfig
	earlier  *Preamble // holds for the next source; nil without ReaderConfig.Follow
	splitter splitter
	source   sourceState

	row     Row
	joined  []byte      // a row with several lines
	joining bool        // readContinuation waits for a line
	openSeq uint64      // Seq of the row that is being read, or that a failed source has left open
	ahead   *lineResult // the first line of a source, if it was read while looking for a closing quote or for names
	long    longRow
}

// sourceState is what a Reader knows of the current source.
type sourceState struct {
	baseSeq    uint64 // Seq of its first line minus 1; ^0 before the first source
	rows       int    // rows that were begun
	decided    bool   // the dialect is known
	err        error  // why none of its rows can be read
	width      int    // fields in the last row
	quotedNull bool   // a cell in quotes was taken for null

	deadline     time.Time // of promptSample
	below        sample    // begins with the current row, until settled
	settled      bool      // the first row of data was read, in a table with names
	firstRows    []Row     // for TakeSample
	surplus      int       // empty fields with which all rows end
	decimalSigns DecimalSigns

	earlierSurplus int   // that of the file before a rotation
	splitNumbers   error // see SplitNumbers
	first          FirstColumn
	isRowCounted   bool // first allows the current row

	columns    ColumnNames // names, with ReaderConfig.Names in their place
	names      ColumnNames // in the first row
	namesRow   []byte      // the names as they were written
	nameFilter [32]uint64  // rules out nearly every cell that is not a name: a bit for each first byte and length
}

// lineResult is a result of the text.Reader.
type lineResult struct {
	text.Line
	err error
}

// NewReader returns a Reader for lines.
func NewReader(lines *text.Reader, config ReaderConfig) *Reader {
	r := &Reader{lines: lines, config: config, source: sourceState{baseSeq: ^uint64(0)}}
	if config.Follow != nil {
		r.earlier = config.Follow.Preamble
	}
	lines.OnDiscard(r.scanDiscarded)
	return r
}

// ColumnNames returns the column names of this source, without blanks around them. It returns nil if there are none. The
// names do not change later.
func (r *Reader) ColumnNames() ColumnNames { return r.source.columns }

// HeaderRow returns the row with the names as it was written, or nil.
func (r *Reader) HeaderRow() []byte { return r.source.namesRow }

// Unreadable reports whether all remaining rows of this source are bad input.
func (r *Reader) Unreadable() bool { return r.source.err != nil }

// Dialect returns the dialect of this source.
func (r *Reader) Dialect() *Dialect { return &r.splitter.Dialect }

// QuotesAllFields reports whether a cell in quotes may be null. Databases put quotes around a text that would look like null. Other
// programs put them around every cell, also around null.
func (r *Reader) QuotesAllFields() bool { return r.source.quotedNull }

// OpenRow returns the Seq of a row that was begun and needs further text, or 0.
func (r *Reader) OpenRow() uint64 {
	if r.long.open && r.long.last > r.long.first {
		return r.long.first
	}
	return r.openSeq
}

// IsRowUnclosed reports whether the last row has ended with the input, within quotes.
func (r *Reader) IsRowUnclosed() bool { return r.ahead != nil && errors.Is(r.ahead.err, io.EOF) }

// Next returns the next row, with the Seq and Number of its first line. It skips blank lines, and with ReaderConfig.Header also
// empty rows. If the error is a *cli.InputError or a *text.TooLongError, it concerns this row, and Line is set. Other errors
// are those of text.Reader.
func (r *Reader) Next(ctx context.Context) (_ *Row, err error) {
	line := &r.row.Line
	for {
		err = nil
		if r.ahead != nil || !r.lines.NextBuffered(line) {
			err = r.nextLine(ctx)
		}
		if line.Seq == 0 { // the end, or an unreadable source
			if errors.Is(err, io.EOF) {
				r.endLongRow()
			}
			r.row = Row{}
			return &r.row, err
		}
		if r.long.first != 0 && r.continuesLongRow(*line) {
			continue
		}

		if base := line.Seq - line.Number; base != r.source.baseSeq {
			r.beginSource(base)
			if r.config.Follow != nil && r.config.Follow.Width > 0 {
				r.resumeMidway(lineResult{*line, err})
				return &r.row, nil
			}
		}

		untrimmed := line.Bytes
		marked := r.beginRow()
		switch {
		case err == nil && r.isNoRow(line):
			continue
		case line.Number <= r.config.SkipLines: // it is too long, and may never end
			return &r.row, err
		case r.source.rows == 0 && r.earlier != nil:
			next := lineResult{*line, err}
			next.Bytes = untrimmed
			if r.inheritPreamble(ctx, next) {
				return &r.row, nil
			}
		}

		r.openSeq = line.Seq
		err = r.readRow(ctx, err)
		if err == nil || !errors.As(err, new(*text.ReadError)) {
			r.openSeq = 0
		}
		if r.row.Header || r.openSeq > 0 {
			return &r.row, err
		}
		if err != nil {
			r.countRow(err)
			return &r.row, err
		}

		if r.config.Header && !r.isData(marked) {
			continue
		}
		if r.needsSample() {
			r.settle()
		}
		r.countRow(nil)
		return &r.row, r.source.err
	}
}

// nextLine makes the next line the current one.
func (r *Reader) nextLine(ctx context.Context) (err error) {
	if ahead := r.ahead; ahead != nil {
		r.ahead = nil
		r.row.Line = ahead.Line
		return ahead.err
	}
	r.row.Line, err = r.lines.Next(ctx)
	return err
}

// beginSource forgets what the last source has shown.
func (r *Reader) beginSource(baseSeq uint64) {
	r.source = sourceState{baseSeq: baseSeq}
	r.config.declared = ""
	r.splitter.Dialect = r.config.dialect(r.config.Separator)
	if r.config.Names != nil && !r.config.Header {
		r.source.columns = ColumnNames{}.Renamed(r.config.Names)
	}
}

// beginRow makes the current line the beginning of a row. It reports whether the line had a byte order mark, as where files were
// concatenated.
func (r *Reader) beginRow() (marked bool) {
	row := &r.row
	row.Fields = row.Fields[:0]
	row.Header = false
	row.Inherited = false

	const n = len(byteOrderMark)
	marked = r.config.Header && len(row.Bytes) >= n && string(row.Bytes[:n]) == byteOrderMark
	if marked {
		row.Bytes = row.Bytes[n:]
	}
	if r.config.TrimCR || r.config.Quotes == QuotesRows {
		row.Bytes = r.config.content(row.Bytes)
	}
	return marked
}

// content returns a line without what the flags remove from each one.
func (c *ReaderConfig) content(line []byte) []byte {
	if c.TrimCR {
		line = bytes.TrimSuffix(line, []byte{'\r'})
	}
	if c.Quotes == QuotesRows {
		line, _ = unquoteLine(line)
	}
	return line
}

// needsSample reports whether the columns have names, and the next row of data is the first.
func (r *Reader) needsSample() bool { return !r.source.settled && r.source.columns != nil }

// isNoRow reports whether a line is blank, or stands above the table.
func (r *Reader) isNoRow(line *text.Line) bool {
	switch {
	case line.Number <= r.config.SkipLines:
		return true
	case isBlank(line.Bytes):
		return len(line.Bytes) > 0 || !r.config.EmptyRows || r.source.width != 1
	case r.source.rows > 0:
		return false
	}
	if bare := bytes.Trim(line.Bytes, `"`); len(bare) == len("sep=;") && bytes.EqualFold(bare[:4], []byte("sep=")) {
		r.config.declared = string(bare[4:])
		return true
	}
	return r.config.Header && len(bytes.Trim(line.Bytes, usualSeparators+r.config.Separator+r.config.declared)) == 0
}

func isBlank(line []byte) bool {
	return len(line) == 0 || (line[0] == ' ' && len(bytes.TrimLeft(line, " ")) == 0)
}

// readRow splits the row that begins with the current line into fields. err is the line's.
func (r *Reader) readRow(ctx context.Context, err error) error {
	s := &r.source
	s.rows++
	if err == nil {
		err = r.readFields(ctx)
	}
	if s.rows > 1 {
		return err
	}

	if err == nil && r.config.Follow != nil && !r.row.Empty() {
		r.savePreamble(false)
	}
	if r.config.Header {
		r.setHeaderRow()
		if err != nil && s.err == nil {
			s.err = cli.BadInput("the file's first row, which should name the columns, cannot be read", "fix it")
		}
	}
	return err
}

// readFields is readRow for a line that could be read.
func (r *Reader) readFields(ctx context.Context) (err error) {
	s := &r.source
	if s.err == nil && !s.decided {
		s.err = r.decide(ctx)
	}
	if s.err != nil {
		return s.err
	}
	if r.needsSample() { // before the row is split, because reading ahead moves its bytes
		if s.below, err = r.promptSample(ctx); err != nil {
			return err
		}
	}

	if !r.splitter.splitFast(&r.row) {
		if err := r.readRowSlow(ctx); err != nil {
			return err
		}
	}

	mayHaveQuotedNulls := r.config.IsNull != nil && (!r.splitter.bare || s.quotedNull)
	if mayHaveQuotedNulls && (s.rows > 1 || !r.config.Header) {
		if err := r.checkQuotedNulls(); err != nil {
			return err
		}
	}
	s.width = len(r.row.Fields)
	return nil
}

// readRowSlow reads a row that splitFast has declined.
func (r *Reader) readRowSlow(ctx context.Context) (err error) {
	p := &r.splitter
	row := &r.row
	firstLine := len(row.Bytes)
	row.Fields, err = p.split(row.Fields, row.Bytes)
	if end := p.continuation(row.Bytes, err); end != nil {
		if err = r.readContinuation(ctx, end); err == nil {
			row.Fields, err = p.split(row.Fields, row.Bytes)
		}
	}

	if wrong, ok := errors.AsType[*cli.InputError](err); ok && !p.usesBackslashes() && bytes.Contains(row.Bytes[:firstLine], []byte(`\"`)) {
		return cli.BadInput(wrong.What, "a backslash precedes a quote: add --quotes backslash (Spark), or --escapes (MySQL); otherwise "+wrong.Fix)
	}
	if err != nil || p.Quotes != QuotesAsNeeded {
		return err
	}

	mayJoinRows := len(row.Bytes) > firstLine && p.MayBeSeveralRows(row.Bytes, r.source.width)
	if mayJoinRows || slices.ContainsFunc(row.Fields, Field.IsInQuotes) {
		return cli.BadInput("quotes may enclose a field here, or be data: the first row has none", "add --quotes double to remove them, or --quotes none to keep them")
	}
	return nil
}

// readContinuation reads the further lines of a row. If its quote is never closed, the row ends with its source.
func (r *Reader) readContinuation(ctx context.Context, end *rowEnd) error {
	r.joined = append(r.joined[:0], r.row.Bytes...)
	r.row.Bytes = nil
	for lineEnd := r.row.End; end.open; {
		r.joining = true
		next, err := r.lines.Next(ctx)
		r.joining = false

		switch {
		case next.Number == 1, errors.Is(err, io.EOF):
			r.ahead = &lineResult{next, err}
			r.row.Bytes = r.joined
			return errUnclosedQuote
		case err != nil:
			return err
		case len(r.joined)+len(next.Bytes) >= r.config.BytesMax:
			r.long = longRow{rowEnd: *end, first: r.row.Seq}
			r.long.add(next, true)
			return &text.TooLongError{Limit: r.config.BytesMax}
		}

		if r.config.Quotes == QuotesRows {
			next.Bytes, _ = unquoteLine(next.Bytes)
		}
		r.joined = append(r.joined, cmp.Or(lineEnd, "\n")...)
		if next.Late {
			r.joined = append(r.joined, '\n')
		}
		r.joined = append(r.joined, next.Bytes...)
		lineEnd = next.End
		end.scan(next.Bytes, true)
	}
	r.row.Bytes = r.joined
	return nil
}

// checkQuotedNulls is called for a table whose sample has quotes around all cells. Once a cell has had none, one in quotes is text. If
// such cells were taken for null before, they are bad input instead, because null deletes a key.
func (r *Reader) checkQuotedNulls() error {
	d := &r.splitter.Dialect
	s := &r.source
	if !d.bare && hasUnquoted(r.row.Fields) {
		d.bare = true
		r.saveQuotedNulls()
	}
	switch {
	case !slices.ContainsFunc(r.row.Fields, func(f Field) bool { return f.Quoted && r.config.IsNull(f.Text) }):
	case d.bare && s.quotedNull:
		return cli.BadInput("a quoted cell could be null or text: all cells of the first rows are quoted, but later ones are not",
			"--quotes double treats such cells as text; those before this row were sent as null")
	case !d.bare && !s.quotedNull:
		s.quotedNull = true
		r.config.Note(NoteQuotedNull, r.row.Seq)
		r.saveQuotedNulls()
	}
	return nil
}

// setHeaderRow makes the current row the names.
func (r *Reader) setHeaderRow() {
	s := &r.source
	r.row.Header = true
	s.names = ColumnNamesOf(r.row.Fields)
	s.columns = s.names.Renamed(r.config.Names)
	s.namesRow = r.RawRow()

	for i, name := range s.names {
		for _, spelled := range []string{string(r.row.Fields[i].Text), name, strings.ToLower(name), strings.ToUpper(name)} {
			word, bit := nameBit([]byte(spelled))
			s.nameFilter[word] |= bit
		}
	}
}

func nameBit(cell []byte) (word byte, bit uint64) {
	if len(cell) == 0 {
		return 0, 1
	}
	return cell[0] & 31, 1 << (len(cell) & 63)
}

// isData reports whether a row below the names is neither empty nor names again, as where files were concatenated. After other
// names, no row can be read. marked reports whether the row began with a byte order mark.
func (r *Reader) isData(marked bool) bool {
	s := &r.source
	fields := r.row.Fields
	if len(fields) > 1 && r.row.Empty() {
		return false
	}
	if s.rows == 2 && isUnderline(r.row) {
		return false
	}
	if !marked && (s.isNoName(fields[0]) || slices.ContainsFunc(fields, s.isNoName)) { // the first cell nearly always decides
		return true
	}

	if s.repeatsNames(fields) {
		r.config.Note(NoteNamesRepeated, r.row.Seq)
		return false
	}

	names := ColumnNamesOf(fields)
	areReordered := slices.Equal(names.lowercaseSorted(), s.names.lowercaseSorted())
	beginsFile := marked && strings.Trim(kindsOf(r.row), "w") == ""
	if len(names) > 1 && (areReordered || beginsFile) {
		s.err = cli.BadInput(fmt.Sprintf("another table begins at line %d, with the columns %s", r.row.Number, names),
			"pass the files as arguments instead of concatenating them")
		r.saveLaterNames()
	}
	return true
}

// isNoName reports whether the filter rules out that a cell is one of the names.
func (s *sourceState) isNoName(cell Field) bool {
	word, bit := nameBit(cell.Text)
	return s.nameFilter[word]&bit == 0
}

// repeatsNames reports whether a row has the names of the first one.
func (s *sourceState) repeatsNames(fields []Field) bool {
	return slices.EqualFunc(fields, s.names, func(cell Field, name string) bool {
		text := bytes.TrimSpace(bytes.TrimPrefix(cell.Text, []byte(byteOrderMark)))
		return string(text) == name || (len(fields) > 1 && bytes.EqualFold(text, []byte(name)))
	})
}

// RawRow returns a copy of the current row as it was written. Names that an earlier source had are formatted again.
func (r *Reader) RawRow() []byte {
	row := bytes.Clone(r.row.Bytes)
	for i := 0; r.row.Bytes == nil && i < len(r.row.Fields); i++ {
		if i > 0 {
			row = append(row, r.splitter.Separator...)
		}
		row = appendQuoted(row, r.row.Fields[i].Text)
	}
	return row
}
