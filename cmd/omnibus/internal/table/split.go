package table

import (
	"bytes"
	"fmt"
	"slices"
	"strings"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
)

// NullEscape is null in the text formats of Postgres, MySQL and Hive.
const NullEscape = `\N`

// escapeLetters are the escapes of these formats, and escapedBytes their values.
const escapeLetters, escapedBytes = "ntrbfv0Z", "\n\t\r\b\f\v\x00\x1a"

var errUnclosedQuote error = &cli.InputError{What: "unterminated quote", Fix: `close it, and write a quote inside a field as "", or add --quotes none if quotes are data`}

// splitter splits rows into fields.
type splitter struct {
	Dialect
	text []byte // of the fields in the last row that contain escapes
	end  rowEnd // the result of continuation
}

// split returns the fields of a row, in the memory of fields.
func (p *splitter) split(fields []Field, row []byte) (_ []Field, err error) {
	fields = fields[:0]
	p.text = p.text[:0]
	for more := true; more; {
		if p.spaced && len(fields) > 0 {
			row = bytes.TrimLeft(row, " ")
		}
		var field Field
		switch {
		case len(fields) == ColumnsMax:
			err = cli.BadInput(fmt.Sprintf("the row has more than %s fields, which is the limit", cli.FormatCount(ColumnsMax)), "check the separator and the line endings")
		case p.usesBackslashes():
			field, row, more, err = p.readEscapedField(row)
		case p.startsQuoted(row):
			field, row, more, err = p.readQuotedField(row)
		default:
			field, row, more, err = p.readPlainField(row)
		}
		if err != nil {
			return fields, err
		}
		fields = append(fields, field)
	}
	return fields, nil
}

// usesBackslashes reports whether a backslash has a meaning.
func (d *Dialect) usesBackslashes() bool { return d.escapes || d.Quotes == QuotesBackslash }

func (d *Dialect) startsQuoted(row []byte) bool {
	return len(row) > 0 && row[0] == '"' && d.Quotes != QuotesNone
}

// readPlainField reads a field without quotes around it, and the separator after it. A quote within the field is data, as in 19".
func (p *splitter) readPlainField(row []byte) (field Field, rest []byte, more bool, err error) {
	field.Text = row
	if at := bytes.Index(row, []byte(p.Separator)); at >= 0 {
		field.Text = row[:at]
		rest = row[at+len(p.Separator):]
		more = true
	}
	if !p.tabs && len(field.Text) > 0 && field.Text[0] == ' ' && p.startsQuoted(bytes.TrimLeft(field.Text, " ")) {
		err = cli.BadInput("a space precedes a field's opening quote", "delete the space")
	}
	return field, rest, more, err
}

// readQuotedField reads a field that begins with a quote, and the separator after it.
func (p *splitter) readQuotedField(row []byte) (field Field, rest []byte, more bool, err error) {
	field.Quoted = true
	rest = row[1:]
	begin := len(p.text)
	for {
		part, behind, closed := bytes.Cut(rest, []byte{'"'})
		if !closed {
			return field, nil, false, errUnclosedQuote
		}
		rest = behind
		if len(rest) > 0 && rest[0] == '"' { // two quotes are one quote in the field
			p.text = append(append(p.text, part...), '"')
			rest = rest[1:]
			continue
		}
		field.Text = part
		if begin < len(p.text) {
			p.text = append(p.text, part...)
			field.Text = p.text[begin:]
		}

		if p.Quotes != QuotesAsNeeded {
			return p.readSeparator(field, rest)
		}
		ends := len(rest) == 0 || p.hasSeparatorPrefix(rest)
		isAsInSpreadsheet := ends && (p.NeedsQuotes(field.Text) || bytes.IndexByte(field.Text, ',') >= 0)
		if isAsInSpreadsheet || bytes.IndexByte(field.Text, '\n') >= 0 {
			return p.readSeparator(field, rest)
		}
		return p.readPlainField(row)
	}
}

// readEscapedField reads a field in which backslashes have a meaning, and the separator after it.
func (p *splitter) readEscapedField(row []byte) (field Field, rest []byte, more bool, err error) {
	if rest, isNull := bytes.CutPrefix(row, []byte(NullEscape)); isNull && p.escapes && (len(rest) == 0 || p.hasSeparatorPrefix(rest)) {
		return p.readSeparator(Field{}, rest)
	}
	field.Quoted = p.startsQuoted(row)
	if field.Quoted {
		row = row[1:]
	} else if !p.escapes {
		return p.readPlainField(row)
	}

	begin := len(p.text)
	p.text = slices.Grow(p.text, 1) // so that an empty text is not nil
	for ; len(row) > 0 && (field.Quoted || !p.hasSeparatorPrefix(row)); row = row[1:] {
		c := row[0]
		switch {
		case c == '\\' && len(row) > 1 && (p.escapes || row[1] == '"' || row[1] == '\\'):
			row = row[1:]
			c = row[0]
			if strings.IndexByte(escapeLetters, c) >= 0 {
				c = escapedBytes[strings.IndexByte(escapeLetters, c)]
			}
		case c != '"' || !field.Quoted:
		case len(row) > 1 && row[1] == '"':
			row = row[1:]
		default:
			field.Text = p.text[begin:]
			return p.readSeparator(field, row[1:])
		}
		p.text = append(p.text, c)
	}
	field.Text = p.text[begin:]
	if field.Quoted {
		return field, nil, false, errUnclosedQuote
	}
	return p.readSeparator(field, row)
}

// readSeparator reads the separator after a field whose end is known, and the blanks and tabs before it.
func (d *Dialect) readSeparator(field Field, row []byte) (_ Field, rest []byte, more bool, err error) {
	for len(row) > 0 && (row[0] == ' ' || row[0] == '\t') && !d.hasSeparatorPrefix(row) {
		row = row[1:]
	}
	switch {
	case len(row) == 0:
		return field, nil, false, nil
	case d.hasSeparatorPrefix(row):
		return field, row[len(d.Separator):], true, nil
	}
	return field, nil, false, cli.BadInput("unexpected text between a closing quote and the separator",
		`write a quote inside a field as "", or add --quotes none if quotes are data`)
}

func (d *Dialect) hasSeparatorPrefix(text []byte) bool {
	separator := d.Separator
	return len(text) >= len(separator) && text[0] == separator[0] && (len(separator) == 1 || string(text[:len(separator)]) == separator)
}
