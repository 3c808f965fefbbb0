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
	// Separator separates the fields. 0 means that it is detected for each source.
	Separator byte
	// Header reports whether the first row of each source has the column names.
	Header bool
	// TrimCR removes a carriage return at the end of a line. It is for a text.Reader without text.Config.CR.
	TrimCR bool
	// BytesMax is the maximum length of a row with several lines.
	BytesMax int
	// Fits reports whether a first row may have these fields. It helps to detect the separator. Nil accepts every row.
	Fits func(first []Field) bool
	// Follow is nil if each source is a table of its own.
	Follow *Following
}

// Field is one field of a row.
type Field struct {
	// Text is the content of the field, without the quotes around it. It is never nil, and must not be appended to.
	Text []byte
	// Quoted reports whether the field had quotes. This may distinguish null from an empty text.
	Quoted bool
	// simple is true if Text is known to need no escapes in a JSON string.
	simple bool
}

// Row is one row. The row and its bytes are valid until the next call of Next.
type Row struct {
	// Line is the row as it was read, without its end, and its position.
	text.Line
	// Fields has at least one field, unless Next returned an error.
	Fields []Field
	// Header reports whether the row has the column names of its source.
	Header bool
}

// source provides the lines. It is a text.Reader with text.Config.CR, or without it if carriage returns are data.
type source interface {
	NextAtHand(line *text.Line) bool
	Next(ctx context.Context) (text.Line, error)
	Ahead() []byte
}

// Reader returns the rows. Only one goroutine may use it.
type Reader struct {
	source  source
	config  ReaderConfig
	earlier *Preamble // holds for the next source; nil without ReaderConfig.Follow

	// These fields are for the current source.
	begun   uint64 // Seq of its first line minus 1; ^0 before the first source
	first   bool   // the next row is its first
	wrong   error  // why none of its rows can be read
	names   Names
	width   int // fields in the last row; 0 if there is none
	dialect dialect

	row    Row
	joined []byte // a row with several lines
	text   []byte // text of fields in this row that contain escaped quotes
	ahead  *read  // the first line of a source, if it was read while looking for a closing quote or for names
}

// read is a result of the source.
type read struct {
	text.Line
	err error
}

// NewReader returns a Reader for lines.
func NewReader(lines *text.Reader, config ReaderConfig) *Reader {
	r := &Reader{source: lines, config: config, begun: ^uint64(0)}
	if config.Follow != nil {
		r.earlier = config.Follow.Preamble
	}
	return r
}

// Names returns the column names of this source, without blanks around them. It returns nil without ReaderConfig.Header. The
// names do not change later.
func (r *Reader) Names() Names { return r.names }

// Separator returns the separator of this source.
func (r *Reader) Separator() byte { return r.dialect.separator }

// Next returns the next row, with the Seq and Number of its first line. It skips blank lines, and with ReaderConfig.Header also
// empty rows. If the error is a *cli.InputError or a *text.TooLongError, it concerns this row, and Line is set. Other errors
// are those of text.Reader.
func (r *Reader) Next(ctx context.Context) (*Row, error) {
	for line := &r.row.Line; ; {
		err := r.line(ctx)
		if line.Seq == 0 { // the end, or an unreadable source
			r.row = Row{}
			return &r.row, err
		}
		if base := line.Seq - line.Number; base != r.begun {
			r.begin(base)
		}
		untrimmed := line.Bytes
		if r.config.TrimCR {
			line.Bytes = bytes.TrimSuffix(line.Bytes, []byte{'\r'})
		}
		if err == nil && (blank(line.Bytes) || r.first && r.namesSeparator(line.Bytes)) {
			continue
		}
		if r.first && r.earlier != nil {
			next := read{*line, err}
			if next.Bytes = untrimmed; r.inherit(next) {
				return &r.row, nil
			}
		}
		r.row.Fields, r.row.Header = r.row.Fields[:0], false
		if err = r.read(ctx, err); err == nil && r.config.Header && len(r.row.Fields) > 1 && r.row.Empty() {
			continue
		}
		return &r.row, err
	}
}

// begin resets the state for a new source.
func (r *Reader) begin(base uint64) {
	r.begun, r.first, r.wrong, r.names, r.width = base, true, nil, nil, 0
	r.dialect = dialect{separator: r.config.Separator}
}

// read splits the row that begins with the current line into fields.
func (r *Reader) read(ctx context.Context, err error) error {
	first := r.first
	r.first = false
	if err == nil && r.wrong == nil && !r.dialect.known {
		r.wrong = r.recognize()
	}
	if err == nil {
		err = r.wrong
	}
	if err == nil && !r.splitSimple(r.row.Bytes) {
		r.row.Fields = r.row.Fields[:0]
		if err = r.gather(ctx); err == nil {
			err = r.split(r.row.Bytes)
		}
	}
	if err == nil {
		r.width = len(r.row.Fields)
	}
	if first && err == nil && r.config.Follow != nil && !r.row.Empty() {
		r.learn(false)
	}
	if first && r.config.Header {
		r.row.Header, r.names = true, NamesOf(r.row.Fields)
		if err != nil && r.wrong == nil {
			r.wrong = cli.BadInput("the file's first row, which should name the columns, cannot be read", "repair it")
		}
	}
	return err
}

// Empty reports whether all fields are empty and without quotes. Spreadsheets write such rows between and below others.
func (r *Row) Empty() bool {
	return !slices.ContainsFunc(r.Fields, func(field Field) bool { return len(field.Text) > 0 || field.Quoted })
}

// Fit removes empty fields after the given width, because the rows of some tables end with a separator. It returns an error
// if the row then has another number of fields.
func (r *Row) Fit(width int) error {
	n := len(r.Fields)
	for n > width && len(r.Fields[n-1].Text) == 0 && !r.Fields[n-1].Quoted {
		n--
	}
	if n != width {
		fix := "give all rows as many, and quote fields that hold the separator"
		if n < width {
			fix = "give all rows as many, or say --pad-rows if those at the end are empty"
		}
		return cli.BadInput(fmt.Sprintf("the row has %d fields, the first one %d", len(r.Fields), width), fix)
	}
	r.Fields = r.Fields[:n]
	return nil
}

// Pad adds empty fields at the end of a row that is too short. Excel may omit the separators of such fields.
func (r *Row) Pad(width int) {
	for len(r.Fields) < width {
		r.Fields = append(r.Fields, Field{Text: []byte{}})
	}
}

// line begins the row with the line that was read ahead, or with the next one.
func (r *Reader) line(ctx context.Context) (err error) {
	if ahead := r.ahead; ahead != nil {
		r.row.Line, err, r.ahead = ahead.Line, ahead.err, nil
	} else if !r.source.NextAtHand(&r.row.Line) {
		r.row.Line, err = r.source.Next(ctx)
	}
	return err
}

// gather reads further lines until the row's last quoted field is closed. If it is never closed, the row ends with its
// source.
func (r *Reader) gather(ctx context.Context) error {
	if !r.open() {
		return nil
	}
	r.joined = append(r.joined[:0], r.row.Bytes...)
	end := r.row.End
	r.row.Bytes = nil
	for {
		next, err := r.source.Next(ctx)
		switch {
		case next.Number == 1, errors.Is(err, io.EOF):
			r.ahead, r.row.Bytes = &read{next, err}, r.joined
			return errNeverClosed()
		case err != nil:
			return err
		case len(r.joined)+len(next.Bytes) >= r.config.BytesMax:
			return &text.TooLongError{Limit: r.config.BytesMax}
		}
		r.joined = append(r.joined, cmp.Or(end, "\n")...)
		if next.Late {
			r.joined = append(r.joined, '\n')
		}
		r.joined, end = append(r.joined, next.Bytes...), next.End
		if !r.leavesOpen(next.Bytes, true) {
			r.row.Bytes = r.joined
			return nil
		}
	}
}

// open reports whether the row continues after its first line.
func (r *Reader) open() bool {
	if bytes.IndexByte(r.row.Bytes, '"') < 0 || !r.leavesOpen(r.row.Bytes, false) {
		return false
	}
	if r.config.Tabs && !r.dialect.quotes {
		r.dialect.quotes = r.closesAhead()
		return r.dialect.quotes
	}
	return true
}

// blank reports whether a line has only spaces.
func blank(line []byte) bool { return len(bytes.TrimLeft(line, " ")) == 0 }
