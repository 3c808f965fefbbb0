package table

import (
	"bytes"
	"cmp"
	"slices"
)

// These are the values of ReaderConfig.Quotes.
const (
	// QuotesDouble is RFC 4180: a quote within quotes is written twice.
	QuotesDouble = "double"
	// QuotesBackslash has a backslash before a quote or a backslash within quotes, as Spark writes it.
	QuotesBackslash = "backslash"
	// QuotesNone makes quotes data.
	QuotesNone = "none"
	// QuotesRows is QuotesDouble within lines that are themselves in such quotes.
	QuotesRows = "rows"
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
	case c.Quotes == QuotesRows:
		d.Quotes = QuotesDouble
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

// decideDialect returns the dialect of a table, or a *cli.InputError if it is not one or has no certain dialect. What a short sample
// decides, the whole one does too.
func decideDialect(c *ReaderConfig, s sample) (d Dialect, err error) {
	if c.Header {
		if err := cmp.Or(checkIsTable(c, s), checkRowsInQuotes(c, s)); err != nil {
			return d, err
		}
	}

	d = c.dialect(cmp.Or(c.Separator, c.declared))
	if d.Separator == "" {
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
		d.bare = slices.ContainsFunc(rows, func(row Row) bool { return hasUnquoted(row.Fields) })
		if !d.bare && s.short {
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
	literal := d
	literal.Quotes = QuotesNone

	namesShowQuotes := s.first(1).all(literal, func(row Row) bool {
		hasQuotedName := c.Header && slices.ContainsFunc(row.Fields, Field.IsInQuotes)
		isFromWriter := NewExportReader(row.Fields).HasAllColumns()
		return hasQuotedName || isFromWriter
	})
	if namesShowQuotes {
		return QuotesDouble, nil
	}

	hasQuote := func(f Field) bool { return bytes.HasPrefix(f.Text, []byte{'"'}) }
	if s.first(c.headLines()).all(literal, func(row Row) bool { return !slices.ContainsFunc(row.Fields, hasQuote) }) {
		return QuotesAsNeeded, nil
	}

	if s.short {
		return "", errShortSample
	}
	return quotesOfSample(c, d, s), nil
}

// quotesOfSample is chooseQuotes for a table whose first row of data has a quote.
func quotesOfSample(c *ReaderConfig, d Dialect, s sample) string {
	d.Quotes = QuotesDouble
	rows, err := s.rows(d)

	var needed, needless bool // some cell has such quotes
	bare := c.Header || len(rows) == 0
	for _, row := range rows {
		if d.MayBeSeveralRows(row.Bytes, len(rows[0].Fields)) {
			return QuotesNone
		}
		for _, f := range row.Fields {
			if !f.Quoted {
				bare = true
				continue
			}
			needed = needed || d.NeedsQuotes(f.Text)
			needless = needless || bytes.IndexByte(f.Text, ',') < 0
		}
	}

	endsWithinField := err == errUnclosedQuote && needed
	switch {
	case err != nil && !endsWithinField:
		return QuotesNone
	case needed || !bare:
		return QuotesDouble
	case needless:
		return QuotesNone
	}
	return QuotesAsNeeded
}

// NeedsQuotes reports whether a field could not be written without quotes.
func (d *Dialect) NeedsQuotes(field []byte) bool {
	return bytes.ContainsAny(field, "\"\r\n") || bytes.Contains(field, []byte(d.Separator))
}

// MayBeSeveralRows reports whether a row has several lines, and both the first and the last would be a row of this width by itself.
func (d *Dialect) MayBeSeveralRows(row []byte, width int) bool {
	first := bytes.IndexAny(row, "\r\n")
	last := bytes.LastIndexAny(row, "\r\n")
	isRow := func(line []byte) bool { return bytes.Count(line, []byte(d.Separator))+1 == width }
	return first >= 0 && (width > 1 || d.tabs) && isRow(row[:first]) && isRow(row[last:])
}
