package table

import (
	"bytes"
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
)

// dialect describes how a source is written.
type dialect struct {
	known     bool
	separator string
	spaced    bool // blanks follow each separator and are not part of the fields
	quotes    bool // for tsv: a quote at the beginning of a field has the same meaning as in csv
	literal   bool // quotes are data
	bare      bool // some cells have no quotes; known only with ReaderConfig.IsNull
}

// newDialect returns a dialect of which only the separator and the configuration are known.
func (r *Reader) newDialect(separator string) dialect {
	c := &r.config
	literal := c.Quotes == QuotesNone || c.Quotes == "" && c.Tabs && c.Escapes
	return dialect{separator: separator, literal: literal, quotes: c.Quotes != "" && !literal}
}

// separators are the separators that can be detected.
var separators = []byte(usualSeparators)

const usualSeparators = ",;\t|"

// rareSeparators are detected only in names without a usual one: those of Hive and of ASCII, and the full-width ones.
var rareSeparators = []string{"\x01", "\x1f", "，", "；"}

// parseSepLine reports whether a line is Excel's "sep=;". It uses that separator unless the configuration has one.
func (r *Reader) parseSepLine(line []byte) bool {
	line = bytes.Trim(line, `"`)
	if len(line) != 5 || !bytes.EqualFold(line[:4], []byte("sep=")) {
		return false
	}
	if r.dialect.separator == "" {
		r.dialect.separator = string(line[4:])
	}
	return true
}

// detectDialect detects the dialect of the source. The current line is the beginning of its first row.
func (r *Reader) detectDialect(ctx context.Context) (err error) {
	if r.config.Header {
		if err := r.checkHeaderRow(); err != nil {
			return err
		}
	}
	if r.dialect.separator == "" {
		if r.dialect.separator, err = r.detectSeparator(ctx); err != nil {
			return err
		}
	}
	if r.config.Header {
		if err := r.checkTitleRow(ctx); err != nil {
			return err
		}
		if err := r.checkHeaderIsNotData(ctx); err != nil {
			return err
		}
		err = r.detectLeadingSpaces(ctx)
	}
	r.dialect.known = true
	return err
}

// detectLeadingSpaces detects blanks after the separators, in the names and the row below them.
func (r *Reader) detectLeadingSpaces(ctx context.Context) (err error) {
	r.sampleLines = 0
	if r.dialect.spaced = r.hasSpaceBeforeQuotes(); r.dialect.spaced || !r.forEachSampleRow(r.dialect, hasSpaceAfterSeparators) {
		return nil
	}
	r.sampleLines = 1
	err = r.awaitLines(ctx, 1)
	r.dialect.spaced = r.forEachSampleRow(r.dialect, hasSpaceAfterSeparators)
	return err
}

// hasSpaceBeforeQuotes reports whether there are blanks between separators and the quotes around names. Such blanks are not part of
// the names.
func (r *Reader) hasSpaceBeforeQuotes() bool {
	if !bytes.Contains(r.row.Bytes, []byte(r.dialect.separator+` "`)) {
		return false
	}
	d := r.dialect
	d.spaced = true
	return r.forEachSampleRow(d, func(int, []Field) bool { return true })
}

// detectQuotes decides the meaning of quotes in tsv, at the first row in which a field begins with one.
func (r *Reader) detectQuotes(ctx context.Context, first bool) error {
	d, line := &r.dialect, r.row.Bytes
	if d.literal && r.config.Quotes == "" && !r.config.Escapes && r.hasEnclosedField(line) {
		r.warnQuotesKept()
	}
	if !r.config.Tabs || d.quotes || d.literal || !r.beginsFieldWithQuote(line) {
		return nil
	}
	r.sampleLines = 0
	if !first || !r.config.Header || !r.forEachSampleRow(*d, r.allFieldsQuoted) {
		if err := r.fillSample(ctx); err != nil {
			return err
		}
	}
	d.quotes = first && r.forEachSampleRow(*d, r.allFieldsQuoted) || r.quotesEncloseFields()
	d.literal = !d.quotes
	if !first {
		r.saveQuoteMode()
	}
	return nil
}

func (r *Reader) warnQuotesKept() {
	r.warn(noteQuotes, "quotes around fields were kept, the first at %s: --quotes double removes them, and --quotes none treats them as data")
}

// hasEnclosedField reports whether a field has quotes around it, and only doubled ones within.
func (r *Reader) hasEnclosedField(line []byte) bool {
	for field := range bytes.SplitSeq(line, []byte(r.dialect.separator)) {
		if n := len(field); n > 1 && field[0] == '"' && field[n-1] == '"' {
			if inner := field[1 : n-1]; bytes.Count(inner, []byte(`"`)) == 2*bytes.Count(inner, []byte(`""`)) {
				return true
			}
		}
	}
	return false
}

func (r *Reader) beginsFieldWithQuote(line []byte) bool {
	for field := range bytes.SplitSeq(line, []byte(r.dialect.separator)) {
		if r.dialect.spaced {
			field = bytes.TrimLeft(field, " ")
		}
		if len(field) > 0 && field[0] == '"' {
			return true
		}
	}
	return false
}

// quotesEncloseFields reports whether the quotes in a sample of tsv enclose fields. Spreadsheets write quotes only around fields with
// tabs, commas, newlines or quotes. Programs that write csv with tabs also put quotes around other fields. JSON has backslashes
// before the quotes within a text.
func (r *Reader) quotesEncloseFields() bool {
	needed, needless, broken, unclosed, quoted := false, false, false, false, false
	r.forEachSampleRow(r.dialect, func(_ int, fields []Field) bool {
		for _, field := range fields {
			switch text := field.Text; {
			case field.Quoted:
				quoted = true
				needed = needed || bytes.ContainsAny(text, "\"\r\n") || bytes.Contains(text, []byte(r.dialect.separator))
			case !bytes.HasPrefix(text, []byte{'"'}):
				unclosed = unclosed || broken && bytes.HasSuffix(text, []byte{'"'})
			case len(text) > 1 && bytes.IndexByte(text[1:], '"') == len(text)-2:
				needless = true
			default:
				broken, unclosed = true, unclosed || bytes.Count(bytes.ReplaceAll(text, []byte(`\"`), nil), []byte{'"'})%2 == 1
			}
		}
		return true
	})
	enclose := !broken && (needed || !needless)
	switch {
	case !enclose && (needless || quoted || unclosed):
		r.warnQuotesKept()
	case enclose && !needed:
		r.warn(noteUnquoted, "quotes around fields were removed, the first at %s: --quotes none keeps them, and --quotes double silences this note")
	}
	return enclose
}

// hasSpaceAfterSeparators reports whether a blank follows each separator. In data rows, the blank may be missing before a quote.
func hasSpaceAfterSeparators(row int, fields []Field) bool {
	for _, field := range fields[1:] {
		if !(row > 0 && field.Quoted) && (len(field.Text) == 0 || field.Text[0] != ' ') {
			return false
		}
	}
	return len(fields) > 1
}

// allFieldsQuoted reports whether the program that wrote the table put quotes around names. Without names, it reports whether
// all fields have quotes.
func (r *Reader) allFieldsQuoted(row int, fields []Field) bool {
	if row > 0 && r.config.Header {
		return true
	}
	inQuotes := func(field Field) bool {
		n := len(field.Text)
		return field.Quoted || n > 1 && field.Text[0] == '"' && field.Text[n-1] == '"'
	}
	if r.config.Header {
		return slices.ContainsFunc(fields, inQuotes)
	}
	return !slices.ContainsFunc(fields, func(field Field) bool { return !inQuotes(field) })
}

// separatorScore describes how well a separator fits the first rows.
type separatorScore struct {
	separator  byte
	width      int           // fields in the first row
	rows       int           // rows checked
	wanted     bool          // the first row has the expected fields, and most others have the same number
	splitsJSON bool          // the separator cuts a piece of JSON
	stray      map[byte]bool // other separators that are in a field without a reason
	names      map[byte]bool // the same for a first row of names with only one field
}

// detectSeparator detects the separator. It returns the usual one unless another one fits better. It waits for further rows only if
// the first one leaves a doubt.
func (r *Reader) detectSeparator(ctx context.Context) (string, error) {
	line, usual := r.row.Bytes, byte(',')
	if r.config.Tabs {
		usual = '\t'
	}
	if r.config.Header && !bytes.ContainsAny(line, usualSeparators) {
		for _, rare := range rareSeparators {
			if r.firstRowColumnCount(r.newDialect(rare)) > 1 {
				return rare, nil
			}
		}
	}
	others := slices.DeleteFunc(slices.Clone(separators), func(s byte) bool { return s == usual || bytes.IndexByte(line, s) < 0 })
	r.sampleLines = 0
	if complete := bytes.Count(line, []byte{'"'})%2 == 0; complete || len(others) == 0 {
		if found, err := r.chooseSeparator(usual, others); err == nil {
			return found, nil
		}
	}
	if err := r.fillSample(ctx); err != nil {
		return "", err
	}
	return r.chooseSeparator(usual, others)
}

// chooseSeparator returns the separator that fits the sample best.
func (r *Reader) chooseSeparator(usual byte, others []byte) (string, error) {
	best := r.scoreSeparator(usual)
	usualFits := best.wanted && !r.config.Header
	for _, separator := range others {
		other := r.scoreSeparator(separator)
		switch preferred := best.better(&other, usual, r.sampleLines > 0); {
		case preferred == nil:
			return "", cli.BadInput(fmt.Sprintf("the fields may be separated by %q or by %q: the first rows fit both", best.separator, separator),
				"specify the separator with --field-separator")
		case preferred == &other:
			best = other
		}
	}
	if best.separator != usual && (r.config.Tabs || usualFits) {
		r.warn(noteSplit, fmt.Sprintf("the rows from %%s on were split at %q: if that character is data, add --field-separator %q; "+
			"--field-separator %[1]q silences this note", best.separator, usual))
	}
	return string(best.separator), nil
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
	case f.names[other.separator]: // whatever the other rows are, and even if the names cannot be read then
		return other
	case other.width == 0:
		return f
	case f.wanted != other.wanted:
		return either(f.wanted)
	case f.splitsJSON:
		return other
	case f.width == 1 && f.stray[other.separator]:
		return other
	case f.width == 1 && !whole:
		return nil
	case f.width == 1: // a text such as "tea; milk" is not a row, unless it is names and the other rows agree
		return either(f.names == nil || !other.wanted)
	case f.separator == '\t' && usual == '\t': // nobody types a tab within a field
		return f
	case f.stray[other.separator] != other.stray[f.separator]:
		return either(!f.stray[other.separator])
	case whole && f.separator == usual && (f.width > other.width || f.rows == 1):
		return f
	}
	return nil
}

// scoreSeparator reads the first rows with the given separator.
func (r *Reader) scoreSeparator(separator byte) separatorScore {
	f := separatorScore{separator: separator, stray: make(map[byte]bool)}
	same := 0
	readable := r.forEachSampleRow(r.newDialect(string(separator)), func(row int, fields []Field) bool {
		if f.rows++; row == 0 {
			f.width = len(fields)
			f.wanted = r.config.Fits == nil && f.width > 1 || r.config.Fits != nil && r.config.Fits(fields)
		}
		if (&Row{Fields: fields}).TrimToWidth(f.width) == nil {
			same++
		}
		for i, field := range fields {
			f.inspectField(i, field)
		}
		if row == 0 && f.width == 1 && r.config.Header {
			f.names = maps.Clone(f.stray)
		}
		f.splitsJSON = f.splitsJSON || (row == 0 || !r.config.Header) && splitsInsideBrackets(fields) // names have shown that it is not JSON
		return true
	})
	f.wanted = f.wanted && readable && same*4 >= f.rows*3
	return f
}

// inspectField checks a field for signs that another separator is the right one.
func (f *separatorScore) inspectField(at int, field Field) {
	if field.Quoted {
		return
	}
	for _, other := range separators {
		if other != f.separator && !isSeparatorPlausible(field.Text, other, at == 0) {
			f.stray[other] = true
		}
	}
}

// splitsInsideBrackets reports whether brackets are opened in one field and closed in another. This happens if the separator cuts JSON.
func splitsInsideBrackets(fields []Field) bool {
	for _, pair := range []string{"{}", "[]"} {
		row, torn := 0, false
		for _, field := range fields {
			if !field.Quoted {
				open := bytes.Count(field.Text, []byte(pair[:1])) - bytes.Count(field.Text, []byte(pair[1:]))
				row, torn = row+open, torn || open != 0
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
		if bytes.IndexByte(word, separator) >= 0 && (first || !isNumeric(word)) {
			return false
		}
	}
	return true
}

// isNumeric reports whether a word consists only of digits and of characters that separate digits.
func isNumeric(word []byte) bool { return len(bytes.TrimLeft(word, "0123456789+-.,;|")) == 0 }
