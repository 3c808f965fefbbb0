package rows

import (
	"bytes"
	"fmt"
	"maps"
	"slices"
)

// dialect describes how a source is written.
type dialect struct {
	known     bool
	separator byte
	spaced    bool // blanks follow each separator and are not part of the fields
	quotes    bool // for tsv: a quote at the beginning of a field has the same meaning as in csv
	literal   bool // for tsv: quotes are data, because they are in places where no spreadsheet writes them
}

// separators are the separators that can be detected.
var separators = [...]byte{',', ';', '\t', '|'}

// namesSeparator reports whether a line is Excel's "sep=;". It uses that separator unless the configuration has one.
func (r *Reader) namesSeparator(line []byte) bool {
	line = bytes.Trim(line, `"`)
	if len(line) != 5 || !bytes.EqualFold(line[:4], []byte("sep=")) {
		return false
	}
	if r.dialect.separator == 0 {
		r.dialect.separator = line[4]
	}
	return true
}

// recognize detects the dialect of the source. The current line is the beginning of its first row.
func (r *Reader) recognize() (err error) {
	if r.dialect.separator == 0 {
		if r.config.Header && r.drawn() {
			return &Error{"this table is drawn for the screen, with a rule below its names", "export it as csv, as with psql --csv"}
		}
		if r.dialect.separator, err = r.findSeparator(); err != nil {
			return err
		}
	}
	if r.config.Header && r.titled() {
		return &Error{"this is no row of names: those behind it have more fields, and it has one", "take away what stands above the names"}
	}
	r.dialect.known = true
	r.dialect.spaced = r.config.Header && (r.eachSampled(r.dialect, spaced) || r.spacedQuotes())
	if r.config.Tabs {
		r.recognizeQuotes()
	}
	return nil
}

// drawn reports whether the names have bars between them and a rule below them, as psql prints them.
func (r *Reader) drawn() bool {
	second, _, _ := bytes.Cut(r.aheadOfText(), []byte{'\n'})
	return bytes.IndexByte(r.row.Bytes, '|') >= 0 && bytes.Contains(second, []byte("-+-")) && len(bytes.Trim(second, "-+\r")) == 0
}

// spacedQuotes reports whether there are blanks between separators and the quotes around names. Such blanks are not part of
// the names.
func (r *Reader) spacedQuotes() bool {
	if !bytes.Contains(r.row.Bytes, []byte{r.dialect.separator, ' ', '"'}) {
		return false
	}
	d := r.dialect
	d.spaced = true
	return r.eachSampled(d, func(int, []Field) bool { return true })
}

// recognizeQuotes detects the meaning of quotes in tsv. Spreadsheets write quotes only around fields with tabs, commas,
// newlines or quotes. Programs that write csv with tabs also put quotes around other fields. JSON has backslashes before
// the quotes within a text.
func (r *Reader) recognizeQuotes() {
	needed, needless, broken := false, false, false
	r.dialect.quotes = r.eachSampled(r.dialect, r.allInQuotes)
	r.eachSampled(r.dialect, func(_ int, fields []Field) bool {
		for _, field := range fields {
			switch text := field.Text; {
			case field.Quoted:
				needed = needed || bytes.ContainsAny(text, "\"\r\n") || bytes.IndexByte(text, r.dialect.separator) >= 0
			case !bytes.HasPrefix(text, []byte{'"'}):
			case len(text) > 1 && bytes.IndexByte(text[1:], '"') == len(text)-2:
				needless = true
			default:
				broken = true
			}
		}
		return true
	})
	r.dialect.quotes = r.dialect.quotes || needed && needless && !broken
	r.dialect.literal = !r.dialect.quotes && (needless || broken)
}

// titled reports whether the first row is a title or a note above a table. Such a row has one field, but nearly all rows
// after it have the same larger number of fields. If it begins with "# ", one such row is enough. A separator before a
// blank is taken for punctuation.
func (r *Reader) titled() bool {
	if bytes.ContainsAny(r.row.Bytes, ",;\t|") {
		return false
	}
	for _, separator := range separators {
		if r.config.Separator != 0 && separator != r.config.Separator {
			continue
		}
		rows, widths := 0, make(map[int]int)
		r.eachSampled(dialect{separator: separator}, func(row int, fields []Field) bool {
			if row == 0 {
				return len(fields) == 1
			}
			rows++
			if len(fields) > 1 && !bytes.HasPrefix(fields[1].Text, []byte{' '}) {
				widths[len(fields)]++
			}
			return true
		})
		for _, same := range widths {
			if rows > 1 && same*4 >= rows*3 || bytes.HasPrefix(r.row.Bytes, []byte("# ")) {
				return true
			}
		}
	}
	return false
}

// spaced reports whether a blank follows each separator. In data rows, the blank may be missing before a quote.
func spaced(row int, fields []Field) bool {
	for _, field := range fields[1:] {
		if !(row > 0 && field.Quoted) && (len(field.Text) == 0 || field.Text[0] != ' ') {
			return false
		}
	}
	return len(fields) > 1
}

// allInQuotes reports whether the program that wrote the table put quotes around names. Without names, it reports whether
// all fields have quotes.
func (r *Reader) allInQuotes(row int, fields []Field) bool {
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

// fit describes how well a separator fits the first rows.
type fit struct {
	separator byte
	width     int           // fields in the first row
	rows      int           // rows checked
	wanted    bool          // the first row has the expected fields, and most others have the same number
	torn      bool          // the separator cuts a piece of JSON
	stray     map[byte]bool // other separators that are in a field without a reason
	names     map[byte]bool // the same for a first row of names with only one field
}

// findSeparator detects the separator in the first rows. It returns the usual one unless another one fits better.
func (r *Reader) findSeparator() (byte, error) {
	usual := byte(',')
	if r.config.Tabs {
		usual = '\t'
	}
	if !bytes.ContainsAny(r.row.Bytes, ",;\t|") {
		return usual, nil
	}
	best := r.measure(usual)
	for _, separator := range separators {
		if separator == usual || bytes.IndexByte(r.row.Bytes, separator) < 0 {
			continue
		}
		other := r.measure(separator)
		switch preferred := best.against(&other, usual); {
		case preferred == nil:
			return 0, &Error{fmt.Sprintf("the fields may be separated by %q or by %q: the first rows fit both", best.separator, separator),
				"name the separator with --field-separator"}
		case preferred == &other:
			best = other
		}
	}
	return best.separator, nil
}

// against returns the better one of two separators, or nil if that cannot be known.
func (f *fit) against(other *fit, usual byte) *fit {
	either := func(first bool) *fit {
		if first {
			return f
		}
		return other
	}
	switch {
	case other.width == 1 || other.torn:
		return f
	case f.names[other.separator]: // whatever the other rows are, and even if the names cannot be read then
		return other
	case other.width == 0:
		return f
	case f.wanted != other.wanted:
		return either(f.wanted)
	case f.torn:
		return other
	case f.width == 1: // a text such as "tea; milk" is not a row
		return either(!f.stray[other.separator])
	case f.separator == '\t' && usual == '\t': // nobody types a tab within a field
		return f
	case f.stray[other.separator] != other.stray[f.separator]:
		return either(!f.stray[other.separator])
	case f.separator == usual && (f.width > other.width || f.rows == 1):
		return f
	}
	return nil
}

// measure reads the first rows with the given separator.
func (r *Reader) measure(separator byte) fit {
	f := fit{separator: separator, stray: make(map[byte]bool)}
	same := 0
	readable := r.eachSampled(dialect{separator: separator}, func(row int, fields []Field) bool {
		if f.rows++; row == 0 {
			f.width = len(fields)
			f.wanted = r.config.Fits == nil && f.width > 1 || r.config.Fits != nil && r.config.Fits(fields)
		}
		if (&Row{Fields: fields}).Fit(f.width) == nil {
			same++
		}
		for i, field := range fields {
			f.look(i, field)
		}
		if row == 0 && f.width == 1 && r.config.Header {
			f.names = maps.Clone(f.stray)
		}
		f.torn = f.torn || tears(fields)
		return true
	})
	f.wanted = f.wanted && readable && same*4 >= f.rows*3
	return f
}

// look checks a field for signs that another separator is the right one.
func (f *fit) look(at int, field Field) {
	if field.Quoted {
		return
	}
	for _, other := range separators {
		if other != f.separator && !explained(field.Text, other, at == 0) {
			f.stray[other] = true
		}
	}
}

// tears reports whether brackets are opened in one field and closed in another. This happens if the separator cuts JSON.
func tears(fields []Field) bool {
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

// explained reports whether each separator within a field has a reason to be there, as in 15,40 or 1;2;3 or "Doe, John". A
// list of numbers does not count as a reason in the first field of a row.
func explained(text []byte, separator byte, first bool) bool {
	for word := range bytes.SplitSeq(text, []byte{' '}) {
		word = bytes.TrimSuffix(word, []byte{separator})
		if bytes.IndexByte(word, separator) >= 0 && (first || !numeric(word)) {
			return false
		}
	}
	return true
}

// numeric reports whether a word consists only of digits and of characters that separate digits.
func numeric(word []byte) bool {
	for _, b := range word {
		if (b < '0' || b > '9') && bytes.IndexByte([]byte("+-.,;|"), b) < 0 {
			return false
		}
	}
	return true
}
