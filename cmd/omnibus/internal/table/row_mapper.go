package table

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/go-json-experiment/json/jsontext"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
	"github.com/omnibus-kafka/omnibus/internal/timestamp"
)

// FillRecord sets the record's fields from the row: the timestamp, the headers, and the value if it is an object. The headers are
// added after the record's existing ones. The row must have as many cells as the first row. An empty timestamp is left
// unset.
func (r *RowMapper) FillRecord(record *omnibus.Record, row []Field) (err error) {
	if err := checkUnnamedColumnsEmpty(r.nameless, row); err != nil {
		return err
	}
	if r.columns.BuildsJSONObject() {
		if record.Value, err = r.buildJSONObject(row); err != nil {
			return err
		}
	}
	if index := r.timestamp.index; index >= 0 && len(row[index].Text) > 0 && !r.isNull(&row[index]) {
		if record.Timestamp, err = r.parseTimestamp(row[index].Text); err != nil {
			return r.timestamp.wrapError(err)
		}
	}
	if len(r.headers) == 0 {
		return nil
	}
	r.list = append(r.list[:0], record.Headers...)
	for i := range r.headers {
		header := &r.headers[i]
		cell := row[r.headers[i].index].Text
		switch {
		case len(cell) == 0 && r.columns.OmitEmpty:
			continue
		case r.isNull(&row[header.index]):
			cell = nil
		}
		r.list = append(r.list, omnibus.Header{Key: header.name, Value: cell})
	}
	record.Headers = r.list
	return nil
}

func (r *RowMapper) parseTimestamp(cell []byte) (time.Time, error) {
	text, err := r.columns.DateOrder.YearFirst(strings.TrimSpace(string(cell)))
	if err != nil {
		return time.Time{}, err
	}
	return parseTime(text, r.zone)
}

// buildJSONObject returns the row as a JSON object, in the order of the columns.
func (r *RowMapper) buildJSONObject(row []Field) ([]byte, error) {
	if r.textual && r.buildJSONObjectFast(row) {
		return r.object, nil
	}
	object := append(r.object[:0], '{')
	var err error
	for i := range r.fields {
		field := &r.fields[i]
		cell := &row[field.index]
		if len(cell.Text) == 0 && r.columns.OmitEmpty {
			continue
		}

		if len(object) > 1 {
			object = append(object, ',')
		}
		object = appendSmallFast(object, field.field)

		switch {
		case r.isNull(cell):
			object = append(object, "null"...)
		case field.form == Text && cell.simple:
			object = append(object, '"')
			object = appendSmallFast(object, cell.Text)
			object = append(object, '"')
		default:
			if object, err = r.appendCell(object, field, cell.Text); err != nil {
				return nil, err
			}
		}
	}
	r.object = append(object, '}')
	return r.object, nil
}

// buildJSONObjectFast builds the object if all its cells are simple texts, with half as many copies as buildJSONObject needs. Otherwise it returns false.
func (r *RowMapper) buildJSONObjectFast(row []Field) bool {
	object := r.object[:0]
	for i := range r.fields {
		field := &r.fields[i]
		cell := &row[field.index]
		if !cell.simple {
			return false
		}
		object = appendSmallFast(appendSmallFast(object, field.prefix), cell.Text)
	}
	r.object = append(object, `"}`...)
	return true
}

// shortBytes is what a processor copies with one instruction.
const shortBytes = 16

// appendSmallFast is append, but saves its call if the text is short and both slices have the capacity for copying a little more.
func appendSmallFast(object, text []byte) []byte {
	n := len(object)
	if len(text) > shortBytes || cap(text) < shortBytes || cap(object)-n < shortBytes {
		return append(object, text...)
	}
	*(*[shortBytes]byte)(object[n : n+shortBytes]) = [shortBytes]byte(text[:shortBytes])
	return object[:n+len(text)]
}

// appendCell appends a cell as JSON. An empty cell is null, except in a text column.
func (r *RowMapper) appendCell(object []byte, field *column, cell []byte) ([]byte, error) {
	switch {
	case field.form != Text && len(cell) == 0:
		return append(object, "null"...), nil
	case field.form == Number:
		return r.appendNumber(object, field, cell)
	case field.form == Time:
		return r.appendTime(object, field, cell)
	case field.form == Boolean && len(cell) == 1 && strings.Contains("tf10", string(cell)): // as Postgres and MySQL write them
		return strconv.AppendBool(object, cell[0] == 't' || cell[0] == '1'), nil
	case field.holdsNumbers():
		if err := r.checkDecimalSign(field, cell); err != nil {
			return nil, field.wrapError(err)
		}
	}

	switch {
	case field.holdsNumbers() && field.numbers.differsFromJSON(cell):
		if number, err := field.numbers.append(object, cell); err == nil || field.numbers.decimalSign == "" {
			return number, field.wrapError(err)
		}
	case (field.form == Any || field.form == TimeOfDay) && jsontext.Value(cell).IsValid(), field.form >= OrNull && field.form.accepts(cell):
		return append(object, cell...), nil
	case (field.form == Boolean || field.form.has(OrBoolean)) && isBoolean(cell):
		return append(object, bytes.ToLower(cell)...), nil
	}

	object, err := jsontext.AppendQuote(object, cell)
	if err != nil {
		return nil, errNotUTF8(fmt.Sprintf("the cell under %q", field.name))
	}
	return object, nil
}

// appendNumber is appendCell for the form Number.
func (r *RowMapper) appendNumber(object []byte, field *column, cell []byte) ([]byte, error) {
	// Nearly all cells are as in JSON, and show nothing new about their column.
	decimals, isPlain := plainDecimals(cell)
	sign := cmp.Or(field.numbers.decimalSign, field.numbers.shown)
	hasKnownPoint := sign == "." || (sign == assumedPoint && decimals == 3)
	if isPlain && (decimals == 0 || hasKnownPoint) {
		return append(object, cell...), nil
	}

	if err := r.checkDecimalSign(field, cell); err != nil {
		return nil, field.wrapError(err)
	}
	r.rounded = r.rounded || isRounded(cell)
	object, err := field.numbers.append(object, cell)
	return object, field.wrapError(err)
}

// appendTime is appendCell for the form Time.
func (r *RowMapper) appendTime(object []byte, field *column, cell []byte) ([]byte, error) {
	text, err := r.columns.DateOrder.YearFirst(strings.TrimSpace(string(cell)))
	if err != nil && r.columns.DateOrder != "" { // otherwise the schema decides whether it takes the text
		return nil, field.wrapError(err)
	}

	at, err := timestamp.ParseInZone(text, r.zone)
	if err == nil {
		return append(at.AppendFormat(append(object, '"'), time.RFC3339Nano), '"'), nil
	}
	if _, ok := errors.AsType[*timestamp.Error](err); ok {
		return nil, field.wrapError(err)
	}
	return r.appendCell(object, &column{name: field.name, form: Any, numbers: field.numbers}, cell)
}

// accepts reports whether the cell is JSON of a type that the form allows.
func (f CellType) accepts(cell []byte) bool {
	if !jsontext.Value(cell).IsValid() {
		return false
	}
	switch cell[0] {
	case '{', '[':
		return f.has(OrJSON)
	case '-', '0', '1', '2', '3', '4', '5', '6', '7', '8', '9':
		_, err := strconv.ParseInt(string(cell), 10, 64)
		if err == nil {
			return f.has(OrInteger | OrNumber)
		}
		return f.has(OrNumber) && !bytes.ContainsAny(cell, "eE")
	}
	return false
}

// isBoolean reports whether the cell is true or false, in any letter case.
func isBoolean(cell []byte) bool {
	return bytes.EqualFold(cell, []byte("true")) || bytes.EqualFold(cell, []byte("false"))
}

func (r *RowMapper) isNull(cell *Field) bool {
	if cell.Text == nil {
		return true
	}
	return r.columns.IsNull != nil && r.columns.IsNull(*cell)
}

// HasRounded reports whether a spreadsheet seems to have rounded a number so far. r may be nil.
func (r *RowMapper) HasRounded() bool { return r != nil && r.rounded }

// OmitsFirstColumn reports whether the object lacks the first column because it has no name.
func (r *RowMapper) OmitsFirstColumn() bool { return r.numbered }

func isDigits(cell []byte) bool {
	count, rest := leadingDigits(cell)
	return count > 0 && len(rest) == 0
}

// checkUnnamedColumnsEmpty returns an error if a column without a name has content. Spreadsheets write such columns, but they should be empty.
func checkUnnamedColumnsEmpty(nameless []int, row []Field) error {
	for _, index := range nameless {
		if len(row[index].Text) > 0 {
			return cli.BadInput(fmt.Sprintf("column %d has %s here, but has no name", index+1, quoteCell(row[index].Text)),
				"name it in the first row or with --csv-header and --columns, or choose columns without it, as with --json-columns; if that row is a title, add --skip-lines")
		}
	}
	return nil
}

// wrapError adds the column's name to an error.
func (c *column) wrapError(err error) error {
	if err == nil {
		return nil
	}
	return cli.PrefixError(fmt.Sprintf("under %q, ", c.name), err)
}
