package table

import (
	"bytes"
	"slices"
	"strings"
)

// These are the values of ReaderConfig.Quotes.
const (
	// QuotesDouble is RFC 4180: a quote within quotes is written twice.
	QuotesDouble = "double"
	// QuotesBackslash has a backslash before a quote or a backslash within quotes, as Spark writes it.
	QuotesBackslash = "backslash"
	// QuotesNone makes quotes data.
	QuotesNone = "none"
)

// nullEscape is null in the text formats of Postgres, MySQL and Hive.
const nullEscape = `\N`

// escapeLetters are the escapes of these formats, and escapedBytes their values.
const escapeLetters, escapedBytes = "ntrbfv0Z", "\n\t\r\b\f\v\x00\x1a"

// usesBackslashes reports whether a backslash has a meaning.
func (r *Reader) usesBackslashes() bool {
	return r.config.Escapes || r.config.Quotes == QuotesBackslash
}

// readEscapedField reads a field in which backslashes have a meaning, and the separator after it.
func (r *Reader) readEscapedField(row []byte) (field Field, rest []byte, more bool, err error) {
	if rest, isNull := bytes.CutPrefix(row, []byte(nullEscape)); isNull && r.config.Escapes && (len(rest) == 0 || r.hasSeparatorPrefix(rest)) {
		return r.readSeparator(Field{}, rest)
	}
	if field.Quoted = r.startsQuoted(row); field.Quoted {
		row = row[1:]
	} else if !r.config.Escapes {
		return r.readPlainField(row)
	}
	begin := len(r.text)
	r.text = slices.Grow(r.text, 1) // so that an empty text is not nil
	for ; len(row) > 0 && (field.Quoted || !r.hasSeparatorPrefix(row)); row = row[1:] {
		c := row[0]
		switch {
		case c == '\\' && len(row) > 1 && (r.config.Escapes || row[1] == '"' || row[1] == '\\'):
			row = row[1:]
			if c = row[0]; strings.IndexByte(escapeLetters, c) >= 0 {
				c = escapedBytes[strings.IndexByte(escapeLetters, c)]
			}
		case c != '"' || !field.Quoted:
		case len(row) > 1 && row[1] == '"':
			row = row[1:]
		default:
			field.Text = r.text[begin:]
			return r.readSeparator(field, row[1:])
		}
		r.text = append(r.text, c)
	}
	if field.Text = r.text[begin:]; field.Quoted {
		return field, nil, false, errUnclosedQuote()
	}
	return r.readSeparator(field, row)
}

// endsInsideEscapedField is endsInsideQuotes for a table in which backslashes have a meaning. With ReaderConfig.Escapes, a backslash also escapes the
// end of a line.
func (r *Reader) endsInsideEscapedField(line []byte, continued bool) bool {
	r.inQuotes = r.inQuotes && continued
	for i, begins := 0, !continued; i < len(line); i++ {
		switch c := line[i]; {
		case c == '\\' && (r.config.Escapes || r.inQuotes):
			if i++; i == len(line) {
				return true
			}
		case c == '"' && r.inQuotes:
			if r.inQuotes = i+1 < len(line) && line[i+1] == '"'; r.inQuotes {
				i++
			}
		case begins && r.startsQuoted(line[i:]):
			r.inQuotes = true
		case begins && c == ' ' && r.dialect.spaced:
			continue
		case !r.inQuotes && r.hasSeparatorPrefix(line[i:]):
			i, begins = i+len(r.dialect.separator)-1, true
			continue
		}
		begins = false
	}
	return r.inQuotes
}

// parsesWithBackslashEscapes reports whether the beginning of a row that cannot be read has quotes that a backslash escapes.
func (r *Reader) parsesWithBackslashEscapes(line []byte) bool {
	if r.usesBackslashes() || !bytes.Contains(line, []byte(`\"`)) {
		return false
	}
	other := Reader{config: r.config, dialect: r.dialect}
	other.config.Quotes = QuotesBackslash
	return other.split(line) == nil || other.endsInsideEscapedField(line, false)
}

// checkEscapedQuotes adds a note at the first quoted field of csv with escapes, because most such formats have no quotes.
func (r *Reader) checkEscapedQuotes() {
	if r.config.Quotes == "" && !r.config.Tabs && slices.ContainsFunc(r.row.Fields, func(field Field) bool { return field.Quoted }) {
		r.quotesReported = true
		r.warn(noteUnquoted, "quotes around fields were removed, the first at %s: if they are data, as in the text format of Postgres, "+
			"add --quotes none; --quotes double silences this note")
	}
}

// looksEscaped reports whether a field has backslashes, and each is an escape that databases write. JSON has its own, which
// they double.
func (r *Reader) looksEscaped(field Field) bool {
	text := field.Text
	if string(text) == nullEscape {
		return string(r.config.NullMarker) != nullEscape
	}
	if r.dialect.separator == "," || r.dialect.separator == ";" || field.Quoted || len(text) == 0 {
		return false
	}
	if strings.IndexByte(`{["`, text[0]) >= 0 {
		doubled := bytes.Count(text, []byte(`\\`))
		return doubled > 0 && 2*doubled == bytes.Count(text, []byte(`\`))
	}
	found := false
	for ; ; found = true {
		_, rest, ok := bytes.Cut(text, []byte{'\\'})
		if !ok || len(rest) == 0 || strings.IndexByte(`\ntr`, rest[0]) < 0 {
			return found && !ok
		}
		text = rest[1:]
	}
}
