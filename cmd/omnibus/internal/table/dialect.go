package table

import (
	"bytes"
	"cmp"
	"errors"
	"slices"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/text"
)

// These are the values of ReaderConfig.Quotes.
const (
	// QuotesDouble is RFC 4180: a quote within quotes is written twice.
	QuotesDouble = "double"
	// QuotesBackslash has a backslash before a quote or a backslash within quotes, as Spark writes it.
	QuotesBackslash = "backslash"
	// QuotesNone makes quotes data.
	QuotesNone = "none"
	// QuotesAsNeeded is for tsv whose first rows do not show what quotes mean. They enclose the fields that a spreadsheet would
	// enclose: those with a quote, a separator, a comma or a line break. No flag chooses it.
	QuotesAsNeeded = "as needed"
)

// Dialect is how a table is written.
type Dialect struct {
	// Separator separates the fields. Contested reports whether the usual one for the format might have been meant instead.
	Separator string
	Contested bool
	// Quotes is the meaning of a quote at the beginning of a field.
	Quotes string

	tabs, escapes bool // from ReaderConfig
	spaced        bool // blanks follow each separator and are not part of the fields
	bare          bool // some cells have no quotes; known only with ReaderConfig.IsNull
}

// dialect returns the dialect as far as the flags define it.
func (c *ReaderConfig) dialect(separator string) Dialect {
	d := Dialect{Separator: separator, Quotes: c.Quotes, tabs: c.Tabs, escapes: c.Escapes, bare: c.Quotes != ""}
	switch {
	case c.Quotes != "":
	case !c.Tabs:
		d.Quotes = QuotesDouble
	case c.Escapes:
		d.Quotes = QuotesNone
	default:
		d.Quotes = QuotesAsNeeded
	}
	return d
}

// These limit a sample.
const (
	sampleLines = 100
	sampleBytes = 64 << 10
)

// sample is the beginning of a table. A short one has the first line of data, and the names above it.
type sample struct {
	lines  [][]byte
	number uint64 // of the first line
	short  bool
}

// errShortSample is returned if only the whole sample can settle a doubt.
var errShortSample = errors.New("the first rows leave a doubt")

// first returns the first n lines.
func (s sample) first(n int) sample {
	s.lines = s.lines[:min(n, len(s.lines))]
	return s
}

// rows returns the rows before the first that cannot be read, and its error. After such a row, the start of the next one is unknown.
func (s sample) rows(d Dialect) (rows []Row, err error) {
	for i := 0; i < len(s.lines) && err == nil; i++ {
		row, p := Row{Line: text.Line{Bytes: s.lines[i], Number: s.number + uint64(i)}}, splitter{Dialect: d}
		if isBlank(row.Bytes) {
			continue
		}
		row.Fields, err = p.split(nil, row.Bytes)
		if end := p.continuation(row.Bytes, err); end != nil {
			for row.Bytes = slices.Clip(row.Bytes); end.open && i+1 < len(s.lines); {
				i++
				row.Bytes = append(append(row.Bytes, '\n'), s.lines[i]...)
				end.scan(s.lines[i], true)
			}
			row.Fields, err = p.split(nil, row.Bytes)
		}
		if err == nil {
			rows = append(rows, row)
		}
	}
	return rows, err
}

// all reports whether there are rows, and ok is true for each of them.
func (s sample) all(d Dialect, ok func(row Row) bool) bool {
	rows, _ := s.rows(d)
	return len(rows) > 0 && !slices.ContainsFunc(rows, func(row Row) bool { return !ok(row) })
}

// decideDialect returns the dialect of a table, or a *cli.InputError if it is not one or has no certain dialect. What a short sample
// decides, the whole one does too.
func decideDialect(c *ReaderConfig, s sample) (d Dialect, err error) {
	if c.Header {
		if err := checkIsTable(c, s.lines[0]); err != nil {
			return d, err
		}
	}
	if d = c.dialect(cmp.Or(c.Separator, c.declared)); d.Separator == "" {
		if d.Separator, d.Contested, err = chooseSeparator(c, s); err != nil {
			return d, err
		}
	}
	if c.Header {
		if err := checkNames(c, d, s); err != nil {
			return d, err
		}
		d.spaced = isSpaced(d, s.first(c.headLines()))
	}
	if d.Quotes == QuotesAsNeeded {
		if d.Quotes, err = chooseQuotes(c, d, s); err != nil {
			return d, err
		}
	}
	if c.IsNull != nil && !d.bare {
		rows, _ := s.rows(d)
		if d.bare = slices.ContainsFunc(rows, func(row Row) bool { return hasUnquoted(row.Fields) }); !d.bare && s.short {
			return d, errShortSample
		}
	}
	return d, nil
}

// headLines returns the number of lines in a short sample.
func (c *ReaderConfig) headLines() int {
	if c.Header {
		return 2
	}
	return 1
}

func hasUnquoted(fields []Field) bool {
	return slices.ContainsFunc(fields, func(f Field) bool { return !f.Quoted })
}

// isSpaced reports whether blanks stand between separators and the quotes around names, or follow each separator. In a row of data
// the blank may be missing before a quote.
func isSpaced(d Dialect, head sample) bool {
	spaced := d
	spaced.spaced = true
	if bytes.Contains(head.lines[0], []byte(d.Separator+` "`)) && head.first(1).all(spaced, func(Row) bool { return true }) {
		return true
	}
	return head.all(d, func(row Row) bool {
		return len(row.Fields) > 1 && !slices.ContainsFunc(row.Fields[1:], func(f Field) bool {
			return !(row.Number > head.number && f.Quoted) && !bytes.HasPrefix(f.Text, []byte{' '})
		})
	})
}

// chooseQuotes returns the meaning of quotes in tsv. The media type has none, and a column may hold JSON. But spreadsheets write
// quotes where a field needs them, and programs that write csv with tabs also elsewhere.
func chooseQuotes(c *ReaderConfig, d Dialect, s sample) (string, error) {
	literal, double := d, d
	literal.Quotes, double.Quotes = QuotesNone, QuotesDouble
	hasQuote := func(f Field) bool { return bytes.HasPrefix(f.Text, []byte{'"'}) }
	switch {
	case s.first(1).all(literal, func(row Row) bool {
		return c.Header && slices.ContainsFunc(row.Fields, Field.IsInQuotes) || NewExportReader(row.Fields).HasAllColumns() // as a Writer writes it
	}):
		return QuotesDouble, nil
	case s.first(c.headLines()).all(literal, func(row Row) bool { return !slices.ContainsFunc(row.Fields, hasQuote) }):
		return QuotesAsNeeded, nil
	case s.short:
		return "", errShortSample
	}
	rows, err := s.rows(double)
	needed, needless, bare := false, false, c.Header || len(rows) == 0
	for _, row := range rows {
		if d.MayBeSeveralRows(row.Bytes, len(rows[0].Fields)) {
			return QuotesNone, nil
		}
		for _, f := range row.Fields {
			needed = needed || f.Quoted && d.NeedsQuotes(f.Text)
			needless, bare = needless || f.Quoted && bytes.IndexByte(f.Text, ',') < 0, bare || !f.Quoted
		}
	}
	switch {
	case err != nil && (err != errUnclosedQuote || !needed): // the sample may end within a field
		return QuotesNone, nil
	case needed || !bare:
		return QuotesDouble, nil
	case needless:
		return QuotesNone, nil
	}
	return QuotesAsNeeded, nil
}

// NeedsQuotes reports whether a field could not be written without quotes.
func (d *Dialect) NeedsQuotes(field []byte) bool {
	return bytes.ContainsAny(field, "\"\r\n") || bytes.Contains(field, []byte(d.Separator))
}

// MayBeSeveralRows reports whether a row has several lines, and both the first and the last would be a row of this width by itself.
func (d *Dialect) MayBeSeveralRows(row []byte, width int) bool {
	first, last := bytes.IndexAny(row, "\r\n"), bytes.LastIndexAny(row, "\r\n")
	isRow := func(line []byte) bool { return bytes.Count(line, []byte(d.Separator))+1 == width }
	return first >= 0 && (width > 1 || d.tabs) && isRow(row[:first]) && isRow(row[last:])
}
