package table

import (
	"bytes"
	"cmp"
	"fmt"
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
}

// FollowConfig makes the only source a part of a table whose other parts are read by other Readers.
type FollowConfig struct {
	// Preamble is that of the part before. Nil means that none is known.
	Preamble *Preamble
	// Width is the number of columns if the source begins below the first row of its file. It is 0 at the beginning of a file.
	Width int
	// Growing reports whether the source may end within a line.
	Growing bool
	// IsNames reports whether a first row has names although ReaderConfig.Header is not set.
	IsNames func(first []Field) bool
	// OnPreamble is called with the Preamble of each source, and the Seq of the line from which it holds.
	OnPreamble func(first uint64, p *Preamble)
}

func (p *Preamble) dialect() dialect {
	separator := cmp.Or(string(p.LongSeparator), string([]byte{p.Separator}))
	return dialect{known: true, separator: separator, spaced: p.Spaced, quotes: p.Quotes, literal: p.Literal, bare: p.Bare}
}

// savePreamble keeps what the first row of a source has shown.
func (r *Reader) savePreamble(inherited bool) {
	d, follow := r.dialect, r.config.Follow
	p := &Preamble{Separator: d.separator[0], Spaced: d.spaced, Quotes: d.quotes, Literal: d.literal, Bare: d.bare, QuotedNull: r.quotedNull, Inherited: inherited}
	if len(d.separator) > 1 {
		p.LongSeparator = []byte(d.separator)
	}
	if r.config.Header || follow.IsNames(r.row.Fields) {
		for _, field := range r.row.Fields {
			p.Names = append(p.Names, bytes.Clone(field.Text))
		}
	}
	r.earlier = p
	follow.OnPreamble(r.baseSeq+1, p)
}

// saveQuoteMode adds the meaning of quotes, which a later row has shown.
func (r *Reader) saveQuoteMode() {
	if r.earlier == nil {
		return
	}
	p := *r.earlier
	p.Quotes, p.Literal, p.Bare, p.QuotedNull = r.dialect.quotes, r.dialect.literal, r.dialect.bare, r.quotedNull
	r.earlier = &p
	r.config.Follow.OnPreamble(r.baseSeq+1, &p)
}

// saveLaterNames makes the current row the names of later files that have none.
func (r *Reader) saveLaterNames() {
	if r.earlier == nil {
		return
	}
	p := *r.earlier
	p.Names, p.Inherited = nil, false
	for _, field := range r.row.Fields {
		p.Names = append(p.Names, bytes.Clone(field.Text))
	}
	r.earlier = &p
	r.config.Follow.OnPreamble(r.row.Seq, &p)
}

// inheritPreamble applies the preamble of the earlier source to the first row of the next one, which begins with line. If that row
// has no names, inherit makes the earlier names the current row, keeps line for the next one, and returns true.
func (r *Reader) inheritPreamble(line lineResult) bool {
	p := r.earlier
	if p.Names == nil {
		if line.err == nil && r.dialect.separator == "" {
			r.checkInheritedSeparator(p.Separator)
		}
		r.dialect = p.dialect()
		return false
	}
	names := p.fields(len(p.Names))
	if line.err == nil {
		old, first := ColumnNamesOf(names), r.firstRow(p.dialect())
		switch {
		case slices.Equal(first, old):
			r.dialect = p.dialect()
			return false
		case first.containsMostOf(old) || slices.ContainsFunc(separators, func(s byte) bool { return r.firstRow(r.newDialect(string(s))).containsMostOf(old) }):
			return false // the program has changed its columns
		case first.sharesColumn(old):
			line.err = cli.BadInput("the first row after a rotation may be data or new column names: it has some of the earlier names, "+old.String(),
				"if it has names, start with a new --resume path, which sends all of a folder again; if it is data, continue with --on-bad-input dlq")
		}
	}
	r.insertFirstRow(names, line)
	r.savePreamble(true)
	return true
}

// resumeMidway makes the first row of the file the current row, and keeps line for the next one.
func (r *Reader) resumeMidway(line lineResult) {
	r.insertFirstRow(r.earlier.fields(r.config.Follow.Width), line)
	r.quotedNull, r.head.left = r.earlier.QuotedNull, 0
}

// insertFirstRow makes fields the current row, and keeps line for the next one.
func (r *Reader) insertFirstRow(fields []Field, line lineResult) {
	r.ahead, r.first, r.dialect, r.width = &line, false, r.earlier.dialect(), len(fields)
	r.row.Bytes, r.row.Fields, r.row.Header, r.row.Inherited = nil, fields, r.config.Header, true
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

// checkInheritedSeparator adds a note if another separator fits the first rows as well as that of the earlier source.
func (r *Reader) checkInheritedSeparator(separator byte) {
	r.sampleLines = sampleRows
	for _, candidate := range separators {
		if candidate == separator || bytes.IndexByte(r.row.Bytes, candidate) < 0 {
			continue
		}
		if own, other := r.scoreSeparator(separator), r.scoreSeparator(candidate); own.better(&other, separator, true) != &own {
			r.warn(noteSplit, fmt.Sprintf("the rows from %%s on were split at %q like the earlier ones, but may be separated by %q: "+
				"give each table its own file name", separator, candidate))
		}
	}
}

// firstRow returns the fields of the current row as names, or nil if it cannot be read in this dialect.
func (r *Reader) firstRow(d dialect) (names ColumnNames) {
	r.sampleLines = sampleRows
	r.forEachSampleRow(d, func(_ int, fields []Field) bool {
		names = ColumnNamesOf(fields)
		return false
	})
	return names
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
