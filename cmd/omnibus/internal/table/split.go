package table

import (
	"bytes"
	"cmp"
	"fmt"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
)

// split splits a row into its fields.
func (r *Reader) split(row []byte) (err error) {
	r.row.Fields, r.text = r.row.Fields[:0], r.text[:0]
	for more := true; more; {
		if r.dialect.spaced && len(r.row.Fields) > 0 {
			row = bytes.TrimLeft(row, " ")
		}
		var field Field
		switch {
		case len(r.row.Fields) == ColumnsMax:
			return cli.BadInput(fmt.Sprintf("the row has more than %s fields, which is the limit", cli.FormatCount(ColumnsMax)), "check the separator and the line endings")
		case r.usesBackslashes():
			field, row, more, err = r.readEscapedField(row)
		case r.startsQuoted(row):
			field, row, more, err = r.readQuotedField(row[1:])
		default:
			field, row, more, err = r.readPlainField(row)
		}
		if err != nil {
			return err
		}
		r.row.Fields = append(r.row.Fields, field)
	}
	return nil
}

// startsQuoted reports whether the field at the beginning of row is quoted. In csv, every field that begins with a quote is
// quoted. In tsv a quote is data, as the media type defines, so that JSON text is safe. But spreadsheets quote fields with
// a quote, a separator or a newline. Only detectQuotes judges single fields, to decide for the whole source.
func (r *Reader) startsQuoted(row []byte) bool {
	if len(row) == 0 || row[0] != '"' || r.dialect.literal {
		return false
	}
	if !r.config.Tabs || r.dialect.quotes {
		return true
	}
	text, closed := r.findClosingQuote(row[1:])
	switch {
	case !closed:
		return false
	case bytes.IndexByte(text, '"') >= 0, bytes.Contains(text, []byte(r.dialect.separator)), bytes.IndexByte(text, '\n') >= 0:
		return true
	}
	return bytes.IndexByte(text, ',') >= 0
}

// findClosingQuote returns the text before a field's closing quote. row begins after the opening quote.
func (r *Reader) findClosingQuote(row []byte) (text []byte, closed bool) {
	for at := 0; ; {
		quote := bytes.IndexByte(row[at:], '"')
		if quote < 0 {
			return nil, false
		}
		at += quote
		switch {
		case at+1 == len(row), r.hasSeparatorPrefix(row[at+1:]):
			return row[:at], true
		case row[at+1] != '"':
			return nil, false
		}
		at += 2
	}
}

// readPlainField reads a field without quotes around it, and the separator after it. A quote within the field is data, as in 19".
func (r *Reader) readPlainField(row []byte) (field Field, rest []byte, more bool, err error) {
	field.Text = row
	if at := bytes.Index(row, []byte(r.dialect.separator)); at >= 0 {
		field.Text, rest, more = row[:at], row[at+len(r.dialect.separator):], true
	}
	if !r.config.Tabs && !r.dialect.literal && len(field.Text) > 0 && field.Text[0] == ' ' && bytes.HasPrefix(bytes.TrimLeft(field.Text, " "), []byte{'"'}) {
		err = cli.BadInput("a space precedes a field's opening quote", "delete the space")
	}
	return field, rest, more, err
}

// readQuotedField reads a quoted field and the separator after it. row begins after the opening quote.
func (r *Reader) readQuotedField(row []byte) (field Field, rest []byte, more bool, err error) {
	field.Quoted = true
	begin := len(r.text)
	for {
		part, behind, closed := bytes.Cut(row, []byte{'"'})
		if !closed {
			return field, nil, false, errUnclosedQuote()
		}
		row = behind
		if len(row) > 0 && row[0] == '"' { // two quotes are one quote in the field
			r.text, row = append(append(r.text, part...), '"'), row[1:]
			continue
		}
		if field.Text = part; begin < len(r.text) {
			r.text = append(r.text, part...)
			field.Text = r.text[begin:]
		}
		return r.readSeparator(field, row)
	}
}

// readSeparator reads the separator after a field whose end is known.
func (r *Reader) readSeparator(field Field, row []byte) (_ Field, rest []byte, more bool, err error) {
	switch row = r.trimBlanks(row); {
	case len(row) == 0:
		return field, nil, false, nil
	case r.hasSeparatorPrefix(row):
		return field, row[len(r.dialect.separator):], true, nil
	}
	return field, nil, false, cli.BadInput("unexpected text between a closing quote and the separator",
		`write a quote inside a field as "", or add --quotes none if quotes are data`)
}

// trimBlanks removes the blanks before a separator.
func (r *Reader) trimBlanks(text []byte) []byte {
	for len(text) > 0 && text[0] == ' ' && !r.hasSeparatorPrefix(text) {
		text = text[1:]
	}
	return text
}

// hasSeparatorPrefix reports whether a text begins with the separator.
func (r *Reader) hasSeparatorPrefix(text []byte) bool {
	separator := r.dialect.separator
	return len(text) >= len(separator) && text[0] == separator[0] && (len(separator) == 1 || string(text[:len(separator)]) == separator)
}

// endsInsideQuotes reports whether a quoted field continues after the line. quoted reports whether the line begins within a
// quoted field. An invalid line ends its row, and split returns the error.
func (r *Reader) endsInsideQuotes(line []byte, quoted bool) bool {
	if r.usesBackslashes() {
		return r.endsInsideEscapedField(line, quoted)
	}
	for {
		switch {
		case quoted:
			end := bytes.IndexByte(line, '"')
			if end < 0 {
				return true
			}
			line = line[end+1:]
			if quoted = len(line) > 0 && line[0] == '"'; quoted {
				line = line[1:]
			} else if line = r.trimBlanks(line); !r.hasSeparatorPrefix(line) {
				return false
			}
		case len(line) > 0 && line[0] == '"':
			line, quoted = line[1:], true
		default:
			end := bytes.Index(line, []byte(r.dialect.separator))
			if end < 0 {
				return false
			}
			if line = line[end+len(r.dialect.separator):]; r.dialect.spaced {
				line = bytes.TrimLeft(line, " ")
			}
		}
	}
}

// quoteClosesOnLaterLine reports whether an open quote in a tsv row is the beginning of a quoted field with several lines. It is if
// the text read ahead closes the quote, and the two lines are not valid rows by themselves. Any other open quote is data.
func (r *Reader) quoteClosesOnLaterLine() bool {
	ahead := r.source.Lookahead()
	next := ahead
	if end := bytes.IndexAny(ahead, "\r\n"); end >= 0 {
		next = ahead[:end]
	}
	here := r.countFields(r.row.Bytes)
	if width := cmp.Or(r.width, here); here == width && r.countFields(next) == width {
		return false
	}
	for {
		_, behind, found := bytes.Cut(ahead, []byte{'"'})
		if !found {
			return false
		}
		if len(behind) == 0 || behind[0] != '"' {
			return len(behind) == 0 || r.hasSeparatorPrefix(behind) || behind[0] == '\r' || behind[0] == '\n'
		}
		ahead = behind[1:]
	}
}

// checkJoinedRows adds a note if quotes that no flag has chosen have joined two lines that are complete rows by themselves.
func (r *Reader) checkJoinedRows(first, last []byte) {
	if r.config.Quotes == "" && !r.config.Escapes && r.width > 1 && r.countFields(first) == r.width && r.countFields(last) == r.width {
		r.warn(noteJoined, "several lines became one row, because a quote at %s is closed on a later line: if they are separate rows, "+
			"add --quotes none; --quotes double silences this note")
	}
}

// countFields returns the number of fields in a line, ignoring quotes.
func (r *Reader) countFields(line []byte) int {
	return bytes.Count(line, []byte(r.dialect.separator)) + 1
}

func errUnclosedQuote() error {
	return cli.BadInput("unterminated quote", `close it, and write a quote inside a field as ""`)
}
