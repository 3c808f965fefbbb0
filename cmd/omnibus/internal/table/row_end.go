package table

import (
	"bytes"
	"strings"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/text"
)

// rowEnd finds the end of a row of several lines, in constant memory.
type rowEnd struct {
	Dialect
	open     bool   // the row has not ended yet
	quoted   bool   // within quotes
	escaped  bool   // the last byte was a backslash with a meaning
	mayQuote bool   // a quote would open the field, or is the second of two
	recent   []byte // the last bytes outside of quotes, up to the length of the separator
}

// continuation returns the state after the first line of a row that needs further ones, or else nil. err is the result of splitting it.
func (p *splitter) continuation(line []byte, err error) *rowEnd {
	if err != errUnclosedQuote && !(p.escapes && bytes.HasSuffix(line, []byte{'\\'})) {
		return nil
	}
	p.end = rowEnd{Dialect: p.Dialect, quoted: true, open: true, recent: p.end.recent[:0]}
	if p.usesBackslashes() {
		p.end.quoted = false
		p.end.mayQuote = true
		if p.end.scan(line, true); !p.end.open {
			return nil
		}
	}
	return &p.end
}

// scan follows the quotes in a part of a line. last reports whether the line ends with it.
func (e *rowEnd) scan(part []byte, last bool) {
	for i := 0; i < len(part); i++ {
		switch c := part[i]; {
		case c == '\r' || c == '\n':
		case e.escaped:
			e.escaped = false
		case c == '\\' && (e.escapes || (e.quoted && e.usesBackslashes())):
			e.escaped = true
			e.mayQuote = false
		case e.quoted:
			for i+1 < len(part) && c != '"' && part[i+1] != '"' && part[i+1] != '\\' { // most bytes
				i++
			}
			e.quoted = c != '"'
			e.mayQuote = c == '"'
		case e.mayQuote && e.startsQuoted(part[i:]):
			e.quoted = true
		case e.mayQuote && c == ' ' && e.spaced:
		default:
			e.mayQuote = e.endsSeparator(c)
		}
	}
	if last {
		e.open = e.quoted || e.escaped
		e.escaped = false
		e.mayQuote = false
	}
}

// endsSeparator reports whether a byte outside of quotes completes a separator.
func (e *rowEnd) endsSeparator(c byte) bool {
	switch len(e.Separator) {
	case 0: // not decided yet
		return strings.IndexByte(usualSeparators, c) >= 0
	case 1:
		return c == e.Separator[0]
	case len(e.recent):
		e.recent = append(e.recent[:0], e.recent[1:]...)
	}
	e.recent = append(e.recent, c)
	return string(e.recent) == e.Separator
}

// longRow is a row that is too long to keep. It is skipped to its end, because the other lines of a quoted field are not rows.
type longRow struct {
	rowEnd
	first, last uint64 // Seq of its first line and of the last one scanned; 0 if there is no such row
	lastNumber  uint64
}

// scanDiscarded gets the parts of the lines that are too long.
func (r *Reader) scanDiscarded(part text.Line, last bool) {
	switch {
	case part.Number <= r.config.SkipLines:
		return
	case r.long.open && (part.Seq == r.long.last || part.Number > 1):
	case r.joining && part.Number > 1:
		r.long = longRow{rowEnd: r.splitter.end, first: r.row.Seq}
	default:
		r.endLongRow()
		r.long = longRow{rowEnd: rowEnd{Dialect: r.splitter.Dialect, open: true, mayQuote: true}, first: part.Seq}
		if part.Number == 1 {
			r.long.Dialect = r.config.dialect(r.config.Separator)
		}
	}
	r.long.add(part, last)
}

func (l *longRow) add(part text.Line, last bool) {
	l.last = part.Seq
	l.lastNumber = part.Number
	l.scan(part.Bytes, last)
}

// continuesLongRow reports whether a line belongs to the long row, whose error was returned already.
func (r *Reader) continuesLongRow(line text.Line) bool {
	switch l := &r.long; {
	case line.Seq <= l.last: // scanDiscarded has seen it
		return line.Seq > l.first
	case l.open && line.Number > 1:
		l.add(line, true)
		return true
	}
	r.endLongRow()
	return false
}

// endLongRow reports how far the long row reached, because a quote that is never closed takes all later rows with it.
func (r *Reader) endLongRow() {
	if l := &r.long; l.last > l.first {
		r.config.Note(NoteLongRow, l.first, l.lastNumber)
	}
	r.long = longRow{}
}
