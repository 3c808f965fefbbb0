package table

import (
	"bytes"
	"cmp"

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
		if r.quotes(row) {
			field, row, more, err = r.quoted(row[1:])
		} else {
			field, row, more, err = r.plain(row)
		}
		if err != nil {
			return err
		}
		r.row.Fields = append(r.row.Fields, field)
	}
	return nil
}

// quotes reports whether the field at the beginning of row is quoted. In csv, every field that begins with a quote is
// quoted. In tsv a quote is data, as the media type defines, so that JSON text is safe. But spreadsheets quote fields with
// a quote, a separator or a newline.
func (r *Reader) quotes(row []byte) bool {
	if len(row) == 0 || row[0] != '"' {
		return false
	}
	if !r.config.Tabs || r.dialect.quotes {
		return true
	}
	if r.dialect.literal {
		return false
	}
	text, closed := r.closing(row[1:])
	switch {
	case !closed:
		return false
	case bytes.IndexByte(text, '"') >= 0, bytes.IndexByte(text, r.dialect.separator) >= 0, bytes.IndexByte(text, '\n') >= 0:
		return true
	}
	return bytes.IndexByte(text, ',') >= 0
}

// closing returns the text before a field's closing quote. row begins after the opening quote.
func (r *Reader) closing(row []byte) (text []byte, closed bool) {
	for at := 0; ; {
		quote := bytes.IndexByte(row[at:], '"')
		if quote < 0 {
			return nil, false
		}
		at += quote
		switch {
		case at+1 == len(row), row[at+1] == r.dialect.separator:
			return row[:at], true
		case row[at+1] != '"':
			return nil, false
		}
		at += 2
	}
}

// plain reads a field without quotes around it, and the separator after it. A quote within the field is data, as in 19".
func (r *Reader) plain(row []byte) (field Field, rest []byte, more bool, err error) {
	field.Text = row
	if at := bytes.IndexByte(row, r.dialect.separator); at >= 0 {
		field.Text, rest, more = row[:at], row[at+1:], true
	}
	if !r.config.Tabs && len(field.Text) > 0 && field.Text[0] == ' ' && bytes.HasPrefix(bytes.TrimLeft(field.Text, " "), []byte{'"'}) {
		err = cli.BadInput("a blank stands before a field's opening quote", "delete the blank")
	}
	return field, rest, more, err
}

// quoted reads a quoted field and the separator after it. row begins after the opening quote.
func (r *Reader) quoted(row []byte) (field Field, rest []byte, more bool, err error) {
	field.Quoted = true
	begin := len(r.text)
	for {
		part, behind, closed := bytes.Cut(row, []byte{'"'})
		if !closed {
			return field, nil, false, errNeverClosed()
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
		switch row = bytes.TrimLeft(row, " "); {
		case len(row) == 0:
			return field, nil, false, nil
		case row[0] == r.dialect.separator:
			return field, row[1:], true, nil
		}
		return field, nil, false, cli.BadInput("something stands between a closing quote and the separator", `write a quote inside of a field as ""`)
	}
}

// leavesOpen reports whether a quoted field continues after the line. quoted reports whether the line begins within a
// quoted field. An invalid line ends its row, and split returns the error.
func (r *Reader) leavesOpen(line []byte, quoted bool) bool {
	for {
		switch {
		case quoted:
			end := bytes.IndexByte(line, '"')
			if end < 0 {
				return true
			}
			line = line[end+1:]
			if quoted = len(line) > 0 && line[0] == '"'; !quoted {
				if line = bytes.TrimLeft(line, " "); len(line) == 0 || line[0] != r.dialect.separator {
					return false
				}
			}
			line = line[1:]
		case len(line) > 0 && line[0] == '"':
			line, quoted = line[1:], true
		default:
			end := bytes.IndexByte(line, r.dialect.separator)
			if end < 0 {
				return false
			}
			if line = line[end+1:]; r.dialect.spaced {
				line = bytes.TrimLeft(line, " ")
			}
		}
	}
}

// closesAhead reports whether an open quote in a tsv row is the beginning of a quoted field with several lines. It is if
// the text read ahead closes the quote, and the two lines are not valid rows by themselves. Any other open quote is data.
func (r *Reader) closesAhead() bool {
	ahead := r.source.Ahead()
	next := ahead
	if end := bytes.IndexAny(ahead, "\r\n"); end >= 0 {
		next = ahead[:end]
	}
	here := r.count(r.row.Bytes)
	if width := cmp.Or(r.width, here); here == width && r.count(next) == width {
		return false
	}
	for {
		_, behind, found := bytes.Cut(ahead, []byte{'"'})
		if !found {
			return false
		}
		if len(behind) == 0 || behind[0] != '"' {
			return len(behind) == 0 || behind[0] == r.dialect.separator || behind[0] == '\r' || behind[0] == '\n'
		}
		ahead = behind[1:]
	}
}

// count returns the number of fields in a line, ignoring quotes.
func (r *Reader) count(line []byte) int { return bytes.Count(line, []byte{r.dialect.separator}) + 1 }

func errNeverClosed() error {
	return cli.BadInput("a quote is opened and never closed", `close it, and write a quote inside of a field as ""`)
}
