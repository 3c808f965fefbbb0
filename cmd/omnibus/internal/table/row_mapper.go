package table

import (
	"bytes"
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
	if r.columns.BuildsJSONObject() {
		if record.Value, err = r.buildJSONObject(row); err != nil {
			return err
		}
	}
	if index := r.timestamp.index; index >= 0 && len(row[index].Text) > 0 && !r.isNull(row[index]) {
		if record.Timestamp, err = parseTime(string(row[index].Text), r.zone); err != nil {
			return r.timestamp.wrapError(err)
		}
	}
	if len(r.headers) == 0 {
		return nil
	}
	r.list = append(r.list[:0], record.Headers...)
	for i := range r.headers {
		header, cell := &r.headers[i], row[r.headers[i].index].Text
		switch {
		case len(cell) == 0 && r.columns.OmitEmpty:
			continue
		case r.isNull(row[header.index]):
			cell = nil
		}
		r.list = append(r.list, omnibus.Header{Key: header.name, Value: cell})
	}
	record.Headers = r.list
	return nil
}

// buildJSONObject returns the row as a JSON object, in the order of the columns.
func (r *RowMapper) buildJSONObject(row []Field) ([]byte, error) {
	if err := checkUnnamedColumnsEmpty(r.nameless, row); err != nil {
		return nil, err
	}
	if r.numbered && len(row[0].Text) > 0 && !isRowNumber(row[0].Text) {
		return nil, cli.BadInput("column 1 has "+quoteCell(row[0].Text)+" here, but has no name",
			"--key-column 1 sends it as the key, and --json-columns omits it; or name it in the first row, and if that row is a title, add --skip-lines")
	}
	if r.textual && r.buildJSONObjectFast(row) {
		return r.object, nil
	}
	object := append(r.object[:0], '{')
	var err error
	for i := range r.fields {
		field, cell := &r.fields[i], row[r.fields[i].index].Text
		if len(cell) == 0 && r.columns.OmitEmpty {
			continue
		}
		if len(object) > 1 {
			object = append(object, ',')
		}
		object = append(object, field.field...)
		if r.isNull(row[field.index]) {
			object = append(object, "null"...)
		} else if field.form == Text && row[field.index].simple {
			object = append(append(append(object, '"'), cell...), '"')
		} else if object, err = r.appendCell(object, field, cell); err != nil {
			return nil, err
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
		if err := r.numbers.checkSigns(&field.signs, cell); err != nil {
			return nil, field.wrapError(err)
		}
		r.rounded = r.rounded || isRounded(cell)
		object, err := r.numbers.append(object, cell)
		return object, field.wrapError(err)
	case field.form == Boolean && isBoolean(cell):
		return append(object, bytes.ToLower(cell)...), nil
	case field.form == Boolean && len(cell) == 1 && strings.Contains("tf10", string(cell)): // as Postgres and MySQL write them
		return strconv.AppendBool(object, cell[0] == 't' || cell[0] == '1'), nil
	case field.form == Time:
		at, err := timestamp.ParseInZone(strings.TrimSpace(string(cell)), r.zone)
		if err == nil {
			return append(at.AppendFormat(append(object, '"'), time.RFC3339Nano), '"'), nil
		}
		if _, ok := errors.AsType[*timestamp.Error](err); ok {
			return nil, field.wrapError(err)
		}
		return r.appendCell(object, &column{name: field.name, form: Any}, cell)
	case (field.form == Any || field.form.has(OrNumber)) && r.numbers.differsFromJSON(cell):
		if number, err := r.numbers.append(object, cell); err == nil || r.numbers.decimalSign == "" {
			return number, field.wrapError(err)
		}
	case (field.form == Any || field.form == TimeOfDay) && jsontext.Value(cell).IsValid(), field.form >= OrNull && field.form.accepts(cell):
		return append(object, cell...), nil
	case field.form.has(OrBoolean) && isBoolean(cell):
		return append(object, bytes.ToLower(cell)...), nil
	}
	object, err := jsontext.AppendQuote(object, cell)
	if err != nil {
		return nil, errNotUTF8(fmt.Sprintf("the cell under %q", field.name))
	}
	return object, nil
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
		return err == nil && f.has(OrInteger|OrNumber) || f.has(OrNumber) && !bytes.ContainsAny(cell, "eE")
	}
	return false
}

// isBoolean reports whether the cell is true or false, in any letter case.
func isBoolean(cell []byte) bool {
	return bytes.EqualFold(cell, []byte("true")) || bytes.EqualFold(cell, []byte("false"))
}

func (r *RowMapper) isNull(cell Field) bool {
	return cell.Text == nil || r.columns.IsNull != nil && r.columns.IsNull(cell)
}

// HasRounded reports whether a spreadsheet seems to have rounded a number so far. r may be nil.
func (r *RowMapper) HasRounded() bool { return r != nil && r.rounded }

// OmitsFirstColumn reports whether the object lacks the first column because it has no name.
func (r *RowMapper) OmitsFirstColumn() bool { return r.numbered }

func isRowNumber(cell []byte) bool {
	count, rest := leadingDigits(cell)
	return count > 0 && len(rest) == 0
}

// checkUnnamedColumnsEmpty returns an error if a column without a name has content. Spreadsheets write such columns, but they should be empty.
func checkUnnamedColumnsEmpty(nameless []int, row []Field) error {
	for _, index := range nameless {
		if len(row[index].Text) > 0 {
			return cli.BadInput(fmt.Sprintf("column %d has %s here, but has no name", index+1, quoteCell(row[index].Text)),
				"name it in the first row, or choose columns without it, as with --json-columns; if that row is a title, add --skip-lines")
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
