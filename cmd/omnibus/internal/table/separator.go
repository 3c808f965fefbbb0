package table

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"unicode"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
)

// usualSeparators are the separators that are detected in any table.
const usualSeparators = ",;\t|"

// chooseSeparator returns the format's usual separator unless another one fits better. Only if the first row leaves a doubt do the
// others count.
func chooseSeparator(c *ReaderConfig, s sample) (separator string, contested bool, err error) {
	line := s.lines[0]
	if c.Header && !bytes.ContainsAny(line, usualSeparators) {
		for _, rare := range []string{"\x01", "\x1f", "，", "；"} { // those of Hive and of ASCII, and the full-width ones
			if s.first(1).all(c.dialect(rare), func(row Row) bool { return usedColumnCount(row.Fields) > 1 }) {
				return rare, false, nil
			}
		}
	}
	separator, contested, err = bestSeparator(c, s.first(1), false)
	switch endsInQuotes := bytes.Count(line, []byte{'"'})%2 == 1; {
	case err == nil && !(endsInQuotes && bytes.ContainsAny(line, strings.Replace(usualSeparators, string(c.usualSeparator()), "", 1))):
		return separator, contested, nil
	case s.short:
		return "", false, errShortSample
	}
	return bestSeparator(c, s, true)
}

func (c *ReaderConfig) usualSeparator() byte {
	if c.Tabs {
		return '\t'
	}
	return ','
}

// bestSeparator compares the separators that the first line has.
func bestSeparator(c *ReaderConfig, s sample, whole bool) (separator string, contested bool, err error) {
	usual := scoreSeparator(c, s, c.usualSeparator())
	best := usual
	for _, separator := range []byte(usualSeparators) {
		if separator == usual.separator || bytes.IndexByte(s.lines[0], separator) < 0 {
			continue
		}
		preferred := best.better(scoreSeparator(c, s, separator), usual.separator, whole)
		if preferred == nil {
			return "", false, cli.BadInput(fmt.Sprintf("the fields may be separated by %q or by %q: the first rows fit both", best.separator, separator),
				"specify the separator with --field-separator")
		}
		best = preferred
	}
	return string(best.separator), best != usual && !c.Header && (c.Tabs || usual.wanted), nil
}

// separatorScore describes how well a separator fits a sample.
type separatorScore struct {
	separator   byte
	width, rows int
	wanted      bool      // the first row has the expected fields, and most others have the same number
	splitsJSON  bool      // the separator cuts a piece of JSON
	stray       [128]bool // other separators that are in a field without a reason
	oneName     bool      // the first row has names, but only one field
	strayInName [128]bool // stray for that name
}

func scoreSeparator(c *ReaderConfig, s sample, separator byte) *separatorScore {
	d := c.dialect(string(separator))
	rows, _ := s.rows(d)
	if len(rows) == 0 && d.Quotes == QuotesAsNeeded {
		d.Quotes = QuotesNone
		rows, _ = s.rows(d)
	}
	f := &separatorScore{separator: separator, rows: len(rows)}
	if len(rows) == 0 {
		return f
	}

	first := rows[0].Fields
	f.width = len(first)
	f.oneName = f.width == 1 && c.Header
	if f.oneName {
		f.markStray(first)
		f.strayInName = f.stray
	}

	same := 0
	for n, row := range rows {
		f.markStray(row.Fields)
		mayBeJSON := n == 0 || !c.Header // names have shown that it is not
		if mayBeJSON && splitsInsideBrackets(row.Fields) {
			f.splitsJSON = true
		}
		if row.widthWithoutSurplus(f.width) == f.width {
			same++
		}
	}

	fits := f.width > 1
	if c.Fits != nil {
		fits = c.Fits(first)
	}
	f.wanted = fits && same*4 >= f.rows*3
	return f
}

// markStray records the other separators that the fields have without a reason.
func (f *separatorScore) markStray(fields []Field) {
	for i, field := range fields {
		for _, other := range []byte(usualSeparators) {
			if !field.Quoted && other != f.separator && !isSeparatorPlausible(field.Text, other, i == 0) {
				f.stray[other] = true
			}
		}
	}
}

// better returns the better one of two separators, or nil if that cannot be known. Weak signs count only in the whole sample.
func (f *separatorScore) better(other *separatorScore, usual byte, whole bool) *separatorScore {
	either := func(first bool) *separatorScore {
		if first {
			return f
		}
		return other
	}
	switch {
	case other.width == 1 || other.splitsJSON:
		return f
	case f.strayInName[other.separator]: // whatever the other rows are, and even if the names cannot be read then
		return other
	case other.width == 0:
		return f
	case f.wanted != other.wanted:
		return either(f.wanted)
	case f.splitsJSON, f.width == 1 && f.stray[other.separator]:
		return other
	case f.width == 1 && !whole:
		return nil
	case f.width == 1: // a text such as "tea; milk" is not a row, unless it is names and the other rows agree
		return either(!f.oneName || !other.wanted)
	case f.separator == '\t' && usual == '\t': // nobody types a tab within a field
		return f
	case f.stray[other.separator] != other.stray[f.separator]:
		return either(!f.stray[other.separator])
	case whole && f.separator == usual && (f.width > other.width || f.rows == 1):
		return f
	}
	return nil
}

// splitsInsideBrackets reports whether brackets are opened in one field and closed in another. This happens if the separator cuts JSON.
func splitsInsideBrackets(fields []Field) bool {
	for _, pair := range []string{"{}", "[]"} {
		row := 0
		torn := false
		for _, field := range fields {
			if !field.Quoted {
				open := bytes.Count(field.Text, []byte(pair[:1])) - bytes.Count(field.Text, []byte(pair[1:]))
				row += open
				torn = torn || open != 0
			}
		}
		if torn && row == 0 {
			return true
		}
	}
	return false
}

// isSeparatorPlausible reports whether each separator within a field has a reason to be there, as in 15,40 or 1;2;3 or "Doe, John". A
// list of numbers does not count as a reason in the first field of a row.
func isSeparatorPlausible(text []byte, separator byte, first bool) bool {
	for word := range bytes.SplitSeq(text, []byte{' '}) {
		word = bytes.TrimSuffix(word, []byte{separator})
		if bytes.IndexByte(word, separator) >= 0 && (first || len(bytes.TrimLeft(word, "0123456789+-.,;|")) > 0) {
			return false
		}
	}
	return true
}

// LikelySeparator returns the punctuation between the words of a line if it is the same everywhere, or else "".
func LikelySeparator(line []byte) string {
	inWord := func(r rune) bool {
		return unicode.In(r, unicode.L, unicode.N, unicode.White_Space) || r == '_' || r == '"'
	}
	found := slices.CompactFunc(bytes.FieldsFunc(line[:min(len(line), SampleBytes)], inWord), bytes.Equal)
	if len(found) != 1 || bytes.HasPrefix(line, found[0]) {
		return ""
	}
	return string(found[0])
}
