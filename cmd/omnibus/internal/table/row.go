package table

import (
	"bytes"
	"fmt"
	"slices"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/text"
)

// Field is one field of a row.
type Field struct {
	// Text is the content of the field, without the quotes around it. It is nil only for an escaped null, and must not be appended to.
	Text []byte
	// Quoted reports whether the field had quotes. This may distinguish null from an empty text.
	Quoted bool
	// simple is true if Text is known to need no escapes in a JSON string.
	simple bool
}

// Row is one row. The row and its bytes are valid until the next call of Next.
type Row struct {
	// Line is the row as it was read, without its end, and its position.
	text.Line
	// Fields has at least one field, unless Next returned an error.
	Fields []Field
	// Header reports whether the row has the column names of its source.
	Header bool
	// Inherited reports whether the row stands for a first row that was read earlier. It is no data.
	Inherited bool
}

// Empty reports whether all fields are empty and without quotes. Spreadsheets write such rows between and below others.
func (r *Row) Empty() bool {
	return !slices.ContainsFunc(r.Fields, Field.isPresent)
}

// IsSimple reports whether the row has no backslash, no control character, and no quotes but those around whole fields of csv.
func (r *Row) IsSimple() bool { return r.Fields[0].simple }

// IsInQuotes reports whether the text of a field that counts as unquoted has quotes around it, and none within.
func (f Field) IsInQuotes() bool {
	return !f.Quoted && len(f.Text) > 1 && f.Text[0] == '"' && bytes.IndexByte(f.Text[1:], '"') == len(f.Text)-2
}

// isPresent reports whether anything was written for the field.
func (f Field) isPresent() bool { return len(f.Text) > 0 || f.Quoted || f.Text == nil }

// TrimToWidth removes empty fields after the given width, because the rows of some tables end with a separator. It returns an error
// if the row then has another number of fields.
func (r *Row) TrimToWidth(width int) error {
	n := len(r.Fields)
	for n > width && !r.Fields[n-1].isPresent() {
		n--
	}
	if n != width {
		fix := "give all rows the same number of fields, and quote fields that contain the separator"
		if n < width {
			fix = "give all rows the same number of fields, or add --pad-rows if the missing ones are empty"
		}
		if n == 1 {
			fix = "if it is a footer, such as a count of rows, remove it or add --on-bad-input skip; otherwise " + fix
		}
		fix += "; if the first one is a title, add --skip-lines"
		return cli.BadInput(fmt.Sprintf("the row has %s, but the first row has %d", cli.Plural(len(r.Fields), "field"), width), fix)
	}
	r.Fields = r.Fields[:n]
	return nil
}

// Pad adds empty fields at the end of a row that is too short. Excel may omit the separators of such fields.
func (r *Row) Pad(width int) {
	for len(r.Fields) < width {
		r.Fields = append(r.Fields, Field{Text: []byte{}})
	}
}
