package table

import (
	"bytes"
	"cmp"
	"context"
	"maps"
	"slices"
	"strings"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
)

// Preamble is what the beginning of a followed table has shown. It also holds after a rotation, because a program whose log is
// truncated does not write the names again. Package follow stores it as JSON.
type Preamble struct {
	// Separator, Spaced, Quotes and Literal are the dialect.
	Separator byte `json:"separator"`
	Spaced    bool `json:"spaced,omitempty"`
	Quotes    bool `json:"quotes,omitempty"`
	Literal   bool `json:"literal,omitempty"`
	// Bare reports whether some cells have no quotes. It is set only if some text means null.
	Bare bool `json:"bare,omitempty"`
	// QuotedNull reports whether a cell in quotes was taken for null.
	QuotedNull bool `json:"quoted_null,omitempty"`
	// LongSeparator replaces Separator if that has several bytes.
	LongSeparator []byte `json:"long_separator,omitempty"`
	// Names has the fields of the row of names. It is nil for a table without one.
	Names [][]byte `json:"names,omitempty"`
	// Inherited reports whether that row was in an earlier file.
	Inherited bool `json:"inherited,omitempty"`
	// Surplus is the number of empty fields with which all rows end. It is nil until a row of data below names was read.
	Surplus *int `json:"surplus,omitempty"`
	// DecimalSigns are those that the rows have shown.
	DecimalSigns DecimalSigns `json:"decimal_signs,omitempty"`
	// FirstColumn is nil if that column has a name, and in the preambles of versions that did not store it.
	FirstColumn *FirstColumn `json:"first_column,omitempty"`
}

// FollowConfig makes the only source a part of a table whose other parts are read by other Readers.
type FollowConfig struct {
	// Preamble is that of the part before. Nil means that none is known.
	Preamble *Preamble
	// Width is the number of columns if the source begins below the first row of its file. It is 0 at the beginning of a file.
	Width int
	// IsNames reports whether a first row has names although ReaderConfig.Header is not set.
	IsNames func(first []Field) bool
	// OnPreamble is called with the Preamble of each source, and the Seq of the line from which it holds.
	OnPreamble func(first uint64, p *Preamble)
	// OnFirstColumn is called with Preamble.FirstColumn after the row with a Seq. It changes with each row, so OnPreamble is not called for it.
	OnFirstColumn func(seq uint64, c FirstColumn)
}

// dialect returns the stored dialect. Flags hold against it.
func (p *Preamble) dialect(c *ReaderConfig) Dialect {
	d := c.dialect(cmp.Or(string(p.LongSeparator), string([]byte{p.Separator})))
	d.spaced = p.Spaced
	d.bare = d.bare || p.Bare
	switch {
	case d.Quotes != QuotesAsNeeded:
	case p.Quotes:
		d.Quotes = QuotesDouble
	case p.Literal:
		d.Quotes = QuotesNone
	}
	return d
}

// savePreamble keeps what the first row of a source has shown.
func (r *Reader) savePreamble(inherited bool) {
	d := r.Dialect()
	p := Preamble{
		Separator: d.Separator[0], Spaced: d.spaced, Quotes: d.tabs && d.Quotes == QuotesDouble, Literal: d.Quotes == QuotesNone,
		Bare: d.bare, QuotedNull: r.source.quotedNull, Inherited: inherited, DecimalSigns: r.source.decimalSigns,
	}
	if len(d.Separator) > 1 {
		p.LongSeparator = []byte(d.Separator)
	}
	if r.config.Header || r.config.Follow.IsNames(r.row.Fields) {
		p.Names = r.row.texts()
	}
	if ColumnNamesOf(r.row.Fields).beginUnnamed() || r.source.columns.beginUnnamed() {
		p.FirstColumn = new(r.source.first)
	}
	r.save(r.source.baseSeq+1, p)
}

func (r *Reader) save(from uint64, p Preamble) {
	r.earlier = &p
	r.config.Follow.OnPreamble(from, &p)
}

// saveQuotedNulls adds what a later row has shown about cells in quotes.
func (r *Reader) saveQuotedNulls() {
	if r.earlier != nil {
		p := *r.earlier
		p.Bare = r.splitter.bare
		p.QuotedNull = r.source.quotedNull
		r.save(r.source.baseSeq+1, p)
	}
}

// saveFindings adds what the rows of data have shown, up to the current one.
func (r *Reader) saveFindings() {
	if r.earlier != nil {
		p := *r.earlier
		p.Surplus = new(r.source.surplus)
		p.DecimalSigns = r.source.decimalSigns
		if r.source.columns.beginUnnamed() {
			p.FirstColumn = new(r.source.first)
		}
		r.save(r.row.Seq, p)
	}
}

// saveDecimalSign adds the signs of a column. Earlier preambles keep their map.
func (r *Reader) saveDecimalSign(column, shown string) {
	signs := make(DecimalSigns)
	maps.Copy(signs, r.source.decimalSigns)
	signs[column] = shown

	r.source.decimalSigns = signs
	r.saveFindings()
}

// saveLaterNames makes the current row the names of later files that have none.
func (r *Reader) saveLaterNames() {
	if r.earlier != nil {
		p := *r.earlier
		p.Names = r.row.texts()
		p.Inherited = false
		r.save(r.row.Seq, p)
	}
}

// texts returns a copy of the fields.
func (r *Row) texts() (list [][]byte) {
	for _, field := range r.Fields {
		list = append(list, bytes.Clone(field.Text))
	}
	return list
}

// inheritPreamble applies the preamble of the earlier source to the first row of the next one, which begins with line. If that row
// has no names, it makes the earlier names the current row, keeps line for the next one, and returns true.
func (r *Reader) inheritPreamble(ctx context.Context, line lineResult) bool {
	d := r.earlier.dialect(&r.config)
	names := r.earlier.fields(0)
	var head sample
	line.Bytes = bytes.Clone(line.Bytes)
	if line.err == nil && len(names) > 0 { // the names may have line breaks
		head, line.err = r.sample(ctx, 1+bytes.Count(bytes.Join(r.earlier.Names, nil), []byte{'\n'}))
	}
	namesIn := func(d Dialect) ColumnNames {
		if rows, _ := head.rows(d); len(rows) > 0 {
			return ColumnNamesOf(rows[0].Fields)
		}
		return nil
	}

	old := ColumnNamesOf(names)
	first := namesIn(d)
	switch {
	case len(names) == 0, slices.Equal(first, old):
		r.useEarlierDialect()
		return false
	case first.containsMostOf(old), strings.ContainsFunc(usualSeparators, func(s rune) bool { return namesIn(r.config.dialect(string(s))).containsMostOf(old) }):
		return false // the program has changed its columns
	case first.sharesColumn(old):
		line.err = cli.BadInput("the first row after a rotation may be data or new column names: it has some of the earlier names, "+old.String(),
			"if it has names, start with a new --resume path, which sends all of a folder again; if it is data, continue with --on-bad-input dlq")
	}
	r.insertFirstRow(names, line)
	r.savePreamble(true)
	return true
}

// resumeMidway makes the first row of the file the current row, and keeps line for the next one.
func (r *Reader) resumeMidway(line lineResult) {
	r.insertFirstRow(r.earlier.fields(r.config.Follow.Width), line)
	r.source.quotedNull = r.earlier.QuotedNull
	if surplus := r.earlier.Surplus; surplus != nil {
		r.source.surplus = *surplus
		r.source.settled = true
	}
}

// useEarlierDialect reads the source as the part before it.
func (r *Reader) useEarlierDialect() {
	r.splitter.Dialect = r.earlier.dialect(&r.config)
	r.source.decimalSigns = r.earlier.DecimalSigns
	r.source.decided = true
	if surplus := r.earlier.Surplus; surplus != nil {
		r.source.earlierSurplus = *surplus
	}

	r.source.first = FirstColumn{AnyStart: true}
	if first := r.earlier.FirstColumn; first != nil {
		r.source.first = *first
	}
}

// insertFirstRow makes fields the current row, and keeps line for the next one.
func (r *Reader) insertFirstRow(fields []Field, line lineResult) {
	r.ahead = &line
	r.useEarlierDialect()
	r.source.rows = 2 // no underline follows
	r.source.width = len(fields)

	r.row.Bytes = nil
	r.row.Fields = fields
	r.row.Header = r.config.Header
	r.row.Inherited = true
	if r.config.Header {
		r.setHeaderRow()
	}
}

// fields returns a first row with the names, or with empty fields if there are none.
func (p *Preamble) fields(width int) []Field {
	fields := make([]Field, max(width, len(p.Names)))
	for i, name := range p.Names {
		fields[i].Text = append([]byte{}, name...)
	}
	return fields
}

// containsMostOf reports whether more than half of the other names are among these.
func (c ColumnNames) containsMostOf(others ColumnNames) bool {
	n := 0
	for _, other := range others {
		if other != "" && slices.ContainsFunc(c, func(name string) bool { return strings.EqualFold(name, other) }) {
			n++
		}
	}
	return 2*n > len(others)
}

// CountShared returns how many of these names are among the others.
func (c ColumnNames) CountShared(others []string) (n int) {
	others = slices.Sorted(slices.Values(others))
	for _, name := range c {
		if _, found := slices.BinarySearch(others, name); found {
			n++
		}
	}
	return n
}

// sharesColumn reports whether some column has the same name in both.
func (c ColumnNames) sharesColumn(others ColumnNames) bool {
	for i, name := range c[:min(len(c), len(others))] {
		if name != "" && strings.EqualFold(name, others[i]) {
			return true
		}
	}
	return false
}

// AreMostlyIn reports whether a row has more than half of these names, in any letter case.
func (c ColumnNames) AreMostlyIn(row []Field) bool {
	return len(c) > 0 && ColumnNamesOf(row).containsMostOf(c)
}
