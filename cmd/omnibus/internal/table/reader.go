package table

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/text"
)

// ReaderConfig describes a table.
type ReaderConfig struct {
	// Tabs reports whether the table is tsv. The separator is then a tab unless there are signs of another one, and quotes
	// have a meaning only where a spreadsheet would have written them. Otherwise the table is csv.
	Tabs bool
	// Separator separates the fields. Empty means that it is detected for each source.
	Separator string
	// Quotes is QuotesDouble, QuotesBackslash or QuotesNone. Empty means the first for csv, and that it is detected for tsv.
	Quotes string
	// Escapes gives backslashes the meaning that they have in the text formats of Postgres and MySQL.
	Escapes bool
	// SkipLines is the number of lines above the table in each source.
	SkipLines uint64
	// EmptyRows makes an empty line a row if the table has one column.
	EmptyRows bool
	// NullMarker is the text that the caller takes for null, or nil.
	NullMarker []byte
	// IsNull, if not nil, reports whether the caller takes a text for null. See Reader.QuotesAllFields.
	IsNull func(text []byte) bool
	// Note, if not nil, gets warnings about the row with a Seq. format has a %s for its place. It must be safe for concurrent use.
	Note func(class string, seq uint64, format string)
	// Header reports whether the first row of each source has the column names.
	Header bool
	// HeaderGiven reports whether the user has said so, and the names may look like data.
	HeaderGiven bool
	// TrimCR removes a carriage return at the end of a line. It is for a text.Reader without text.Config.CR.
	TrimCR bool
	// BytesMax is the maximum length of a row with several lines.
	BytesMax int
	// Fits reports whether a first row may have these fields. It helps to detect the separator. Nil accepts every row.
	Fits func(first []Field) bool
	// Follow is nil if each source is a table of its own.
	Follow *FollowConfig
}

// source provides the lines. It is a text.Reader with text.Config.CR, or without it if carriage returns are data.
type source interface {
	NextBuffered(line *text.Line) bool
	Next(ctx context.Context) (text.Line, error)
	Lookahead() []byte
	ExtendLookahead(ctx context.Context) (more bool, err error)
}

// ColumnsMax is the maximum number of fields in a row. It is four times that of a spreadsheet.
const ColumnsMax = 1 << 16

// Reader returns the rows. Only one goroutine may use it.
type Reader struct {
	source  source
	config  ReaderConfig
	earlier *Preamble // holds for the next source; nil without ReaderConfig.Follow

	// These fields are for the current source.
	baseSeq   uint64 // Seq of its first line minus 1; ^0 before the first source
	skipped   uint64 // lines that ReaderConfig.SkipLines has skipped
	blankSeq  uint64 // Seq of the first blank line that may be a row, or 0
	first     bool   // the next row is its first
	sourceErr error  // why none of its rows can be read
	names     ColumnNames
	width     int // fields in the last row; 0 if there is none
	dialect   dialect

	namesRow        []byte // the names as they were written
	namesAt         uint64 // number of their line
	nameFilter      headerBloomFilter
	hadBOM          bool // the current line began with a byte order mark
	quotedNull      bool // a cell in quotes was taken for null
	padded          bool // the names have blanks before bars, as in a drawn table
	belowNames      bool // the next row is the first after the names
	escapesReported bool
	quotesReported  bool
	emptyReported   bool

	sampleLines int    // number of lines after the current one that forEachSampleRow may use
	sampledLine uint64 // number of the line that forEachSampleRow is at; 1 is the current one
	ended       bool   // the source has no text after that which was read ahead
	inQuotes    bool   // state of endsInsideEscapedField

	joining bool   // readContinuation waits for a line
	openSeq uint64 // Seq of the row that is being read, or that a failed source has left open
	long    longRow
	head    firstRows

	row    Row
	joined []byte      // a row with several lines
	text   []byte      // text of fields in this row that contain escaped quotes
	ahead  *lineResult // the first line of a source, if it was read while looking for a closing quote or for names
}

// lineResult is a result of the source.
type lineResult struct {
	text.Line
	err error
}

// NewReader returns a Reader for lines.
func NewReader(lines *text.Reader, config ReaderConfig) *Reader {
	r := &Reader{source: lines, config: config, baseSeq: ^uint64(0)}
	if config.Follow != nil {
		r.earlier = config.Follow.Preamble
	}
	lines.OnDiscard(r.scanDiscarded)
	return r
}

// ColumnNames returns the column names of this source, without blanks around them. It returns nil without ReaderConfig.Header. The
// names do not change later.
func (r *Reader) ColumnNames() ColumnNames { return r.names }

// HeaderRow returns the row with the names as it was written, or nil.
func (r *Reader) HeaderRow() []byte { return r.namesRow }

// Unreadable reports whether all remaining rows of this source are bad input.
func (r *Reader) Unreadable() bool { return r.sourceErr != nil }

// Separator returns the separator of this source.
func (r *Reader) Separator() string { return r.dialect.separator }

// Next returns the next row, with the Seq and Number of its first line. It skips blank lines, and with ReaderConfig.Header also
// empty rows. If the error is a *cli.InputError or a *text.TooLongError, it concerns this row, and Line is set. Other errors
// are those of text.Reader.
func (r *Reader) Next(ctx context.Context) (*Row, error) {
	for line := &r.row.Line; ; {
		err := r.readFirstLine(ctx)
		if line.Seq == 0 { // the end, or an unreadable source
			if errors.Is(err, io.EOF) {
				r.endLongRow()
				r.endSource()
			}
			r.row = Row{}
			return &r.row, err
		}
		if r.long.first != 0 && r.continuesLongRow(*line) {
			continue
		}
		if base := line.Seq - line.Number; base != r.baseSeq {
			r.endSource()
			if r.resetForNewFile(base); r.config.Follow != nil && r.config.Follow.Width > 0 {
				r.resumeMidway(lineResult{*line, err})
				return &r.row, nil
			}
		}
		untrimmed := line.Bytes
		if r.config.TrimCR {
			line.Bytes = bytes.TrimSuffix(line.Bytes, []byte{'\r'})
		}
		if line.Number <= r.config.SkipLines && err != nil { // a line that is too long may never end
			r.row.Fields, r.row.Header = r.row.Fields[:0], false
			return &r.row, err
		}
		if line.Number <= r.config.SkipLines {
			r.skipped = line.Number
			continue
		}
		if r.hadBOM = false; err == nil && r.skipLine(line) {
			continue
		}
		if r.first && r.earlier != nil {
			next := lineResult{*line, err}
			if next.Bytes = untrimmed; r.inheritPreamble(next) {
				return &r.row, nil
			}
		}
		r.row.Fields, r.row.Header, r.row.Inherited = r.row.Fields[:0], false, false
		r.openSeq = line.Seq
		if err = r.readRow(ctx, err); err == nil || !errors.As(err, new(*text.ReadError)) {
			r.openSeq = 0
		}
		skip := false
		if err == nil && r.config.Header {
			skip, err = r.isNonDataRow()
		}
		if skip {
			continue
		}
		if r.head.left > 0 && err == nil && !r.row.Header {
			r.compareFirstRows()
		}
		return &r.row, err
	}
}

// skipLine reports whether a line is not a row. It removes the byte order mark that a concatenated file begins with.
func (r *Reader) skipLine(line *text.Line) bool {
	if len(line.Bytes) == 0 && r.config.EmptyRows && r.width == 1 {
		return false
	}
	if len(line.Bytes) > 0 && line.Bytes[0] == byteOrderMark[0] && r.config.Header {
		line.Bytes, r.hadBOM = bytes.CutPrefix(line.Bytes, []byte(byteOrderMark))
	}
	if !isBlank(line.Bytes) {
		return r.first && r.parseSepLine(line.Bytes)
	}
	if r.blankSeq == 0 && (!r.first || !r.config.Header) {
		r.blankSeq = line.Seq
		r.reportBlankRows()
	}
	return true
}

// reportBlankRows adds a note if blank lines were skipped in a table of one column, where they may be rows.
func (r *Reader) reportBlankRows() {
	if r.blankSeq != 0 && r.width == 1 {
		r.warnAt(noteEmptyRows, r.blankSeq, "blank lines in a table of one column were skipped, the first at %s: "+
			"if they are rows, export the table as csv with quotes; --empty-null sends the empty ones after the first row as null")
	}
}

// isNonDataRow reports whether a row of a table with names is not data.
func (r *Reader) isNonDataRow() (skip bool, err error) {
	switch {
	case len(r.row.Fields) > 1 && r.row.Empty():
		if r.row.Header { // an empty row above the names
			r.first, r.names, r.dialect.known = true, nil, false
		} else if !r.emptyReported {
			r.emptyReported = true
			r.warn(noteEmptyRows, "rows whose cells are all empty were skipped, the first at %s")
		}
		return true, nil
	case r.row.Header:
		return false, nil
	case r.belowNames:
		r.belowNames = false
		if skip, err = r.checkHeaderUnderline(); skip || err != nil {
			return skip, err
		}
		r.checkFirstDataRow()
	}
	return r.checkRepeatedHeader()
}

// setHeaderRow makes the current row the names.
func (r *Reader) setHeaderRow() {
	r.row.Header, r.names, r.namesAt = true, ColumnNamesOf(r.row.Fields), r.row.Number
	r.namesRow, r.nameFilter = r.RawRow(), newHeaderBloomFilter(r.row.Fields)
}

// RawRow returns a copy of the current row as it was written. Names that an earlier source had are formatted again.
func (r *Reader) RawRow() []byte {
	row := bytes.Clone(r.row.Bytes)
	for i := 0; r.row.Bytes == nil && i < len(r.row.Fields); i++ {
		if i > 0 {
			row = append(row, r.dialect.separator...)
		}
		row = appendQuoted(row, r.row.Fields[i].Text)
	}
	return row
}

// endSource adds the notes that need the end of the source.
func (r *Reader) endSource() {
	r.reportFirstRows()
	if r.skipped > 0 && r.first {
		r.warnAt(noteAllSkipped, r.baseSeq+r.skipped, fmt.Sprintf("--skip-lines %d left no rows of the file, whose last skipped line is %%s: "+
			"specify the number of lines above the table", r.config.SkipLines))
	}
}

// resetForNewFile resets the state for a new source.
func (r *Reader) resetForNewFile(base uint64) {
	r.baseSeq, r.first, r.sourceErr, r.names, r.namesRow, r.width = base, true, nil, nil, nil, 0
	r.dialect, r.belowNames, r.ended, r.quotedNull = r.newDialect(r.config.Separator), false, false, false
	r.head, r.skipped, r.blankSeq = firstRows{left: comparedRows}, 0, 0
}

// readRow splits the row that begins with the current line into fields.
func (r *Reader) readRow(ctx context.Context, err error) error {
	first := r.first
	r.first = false
	if err == nil && r.sourceErr == nil && !r.dialect.known {
		r.sourceErr = r.detectDialect(ctx)
	}
	if err == nil {
		err = r.sourceErr
	}
	if err == nil && !r.splitRowFast(r.row.Bytes) {
		err = r.readRowSlow(ctx, first)
	}
	if err == nil && r.config.IsNull != nil && (!r.dialect.bare || r.quotedNull) {
		err = r.detectQuotedNulls(ctx, first)
	}
	if err == nil {
		r.width = len(r.row.Fields)
	}
	if err == nil && r.config.Escapes && !r.quotesReported {
		r.checkEscapedQuotes()
	}
	if first {
		r.reportBlankRows()
	}
	if first && err == nil && r.config.Follow != nil && !r.row.Empty() {
		r.savePreamble(false)
	}
	if first && r.config.Header {
		r.setHeaderRow()
		r.belowNames, r.padded = true, bytes.Contains(r.row.Bytes, []byte(" |"))
		if err != nil && r.sourceErr == nil {
			r.sourceErr = cli.BadInput("the file's first row, which should name the columns, cannot be read", "fix it")
		}
	}
	return err
}

// readRowSlow reads a row that splitRowFast has declined.
func (r *Reader) readRowSlow(ctx context.Context, first bool) error {
	r.row.Fields = r.row.Fields[:0]
	if err := r.detectQuotes(ctx, first); err != nil {
		return err
	}
	firstLine := len(r.row.Bytes)
	err := r.readContinuation(ctx)
	if err == nil {
		err = r.split(r.row.Bytes)
	}
	if wrong, ok := errors.AsType[*cli.InputError](err); ok && r.parsesWithBackslashEscapes(r.row.Bytes[:firstLine]) {
		return cli.BadInput(wrong.What, `a backslash precedes a quote: add --quotes backslash (Spark), or --escapes (MySQL)`)
	}
	if err == nil && !r.escapesReported && !r.config.Escapes && bytes.IndexByte(r.row.Bytes, '\\') >= 0 && slices.ContainsFunc(r.row.Fields, r.looksEscaped) {
		r.escapesReported = true
		r.warn(noteEscapes, `backslashes as in \N and \t were kept, the first at %s: if Postgres, MySQL or Hive wrote them, --escapes reads them; `+
			`the CSV format of Postgres has no escapes, and needs --null-marker '\N' instead`)
	}
	return err
}

// readFirstLine begins the row with the line that was read ahead, or with the next one.
func (r *Reader) readFirstLine(ctx context.Context) (err error) {
	if ahead := r.ahead; ahead != nil {
		r.row.Line, err, r.ahead = ahead.Line, ahead.err, nil
	} else if !r.source.NextBuffered(&r.row.Line) {
		r.row.Line, err = r.source.Next(ctx)
	}
	return err
}

// readContinuation reads further lines until the row's last quoted field is closed. If it is never closed, the row ends with its
// source.
func (r *Reader) readContinuation(ctx context.Context) error {
	if !r.rowContinues() {
		return nil
	}
	r.joined = append(r.joined[:0], r.row.Bytes...)
	end, firstLine := r.row.End, len(r.joined)
	r.row.Bytes = nil
	for {
		next, err := r.nextInQuotes(ctx)
		switch {
		case next.Number == 1, errors.Is(err, io.EOF):
			r.ahead, r.row.Bytes = &lineResult{next, err}, r.joined
			return errUnclosedQuote()
		case err != nil:
			return err
		case len(r.joined)+len(next.Bytes) >= r.config.BytesMax:
			r.beginLongRow()
			r.scanLongRow(next, true)
			return &text.TooLongError{Limit: r.config.BytesMax}
		}
		r.joined = append(r.joined, cmp.Or(end, "\n")...)
		if next.Late {
			r.joined = append(r.joined, '\n')
		}
		r.joined, end = append(r.joined, next.Bytes...), next.End
		if !r.endsInsideQuotes(next.Bytes, true) {
			r.row.Bytes = r.joined
			r.checkJoinedRows(r.joined[:firstLine], next.Bytes)
			return nil
		}
	}
}

// rowContinues reports whether the row continues after its first line.
func (r *Reader) rowContinues() bool {
	if r.usesBackslashes() {
		return r.endsInsideEscapedField(r.row.Bytes, false)
	}
	if r.dialect.literal || bytes.IndexByte(r.row.Bytes, '"') < 0 || !r.endsInsideQuotes(r.row.Bytes, false) {
		return false
	}
	if r.config.Tabs && !r.dialect.quotes { // only while detectQuotes reads its sample
		r.dialect.quotes = r.quoteClosesOnLaterLine()
		return r.dialect.quotes
	}
	return true
}

// isBlank reports whether a line has only spaces.
func isBlank(line []byte) bool {
	return len(line) == 0 || line[0] == ' ' && len(bytes.TrimLeft(line, " ")) == 0
}
