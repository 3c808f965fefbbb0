package table

import (
	"bytes"
	"encoding/base64"
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/envelope"
)

// An ExportReader reads rows that a Writer wrote. A person may have changed the table: columns may have been moved, removed or
// added. The fields that FillRecord sets are valid until its next call.
type ExportReader struct {
	// KeepPartition uses the partitions in the rows.
	KeepPartition bool

	indexes  [len(exportColumns)]int // index of each column in a row; -1 if it is missing
	nameless []int                   // columns without a name, as spreadsheets add them
	others   ColumnNames             // unknown columns, and repeated ones

	decoder envelope.Decoder
	bytes   []byte // decoded base64 cells
}

// NewExportReader finds the columns of a Writer in a first row.
func NewExportReader(first []Field) *ExportReader {
	e := &ExportReader{indexes: [len(exportColumns)]int{-1, -1, -1, -1, -1, -1}}
	for i, name := range ColumnNamesOf(first) {
		at := slices.Index(exportColumns[:], strings.ToLower(name))
		switch {
		case name == "":
			e.nameless = append(e.nameless, i)
		case at < 0 || e.indexes[at] >= 0:
			e.others = append(e.others, name)
		default:
			e.indexes[at] = i
		}
	}
	return e
}

// HasOnlyRecordColumns reports whether the table has the columns of records and no others. Other tables rarely have a value column
// together with headers, or with a partition and an offset.
func (e *ExportReader) HasOnlyRecordColumns() bool {
	has := func(column int) bool { return e.indexes[column] >= 0 }
	hasPosition := has(atPartition) && has(atOffset)
	return has(atValue) && (has(atHeaders) || hasPosition) && len(e.others) == 0
}

// UnknownColumns returns the names of columns that a Writer does not write.
func (e *ExportReader) UnknownColumns() ColumnNames { return e.others }

// HasAllColumns reports whether the table has all columns of a Writer. The names are then not a coincidence.
func (e *ExportReader) HasAllColumns() bool { return !slices.Contains(e.indexes[:], -1) }

// DecodeCells replaces the cells of keys and values by their content. The Text of a null one is nil.
func (e *ExportReader) DecodeCells(row []Field) (err error) {
	e.bytes = e.bytes[:0]
	for _, column := range []int{atKey, atValue} {
		field := &row[e.indexes[column]]
		if field.Text, err = e.cellBytes(row, column); err != nil {
			return err
		}
		field.simple = false
	}
	return nil
}

// FillRecord sets the record's fields from the row. The row's headers are added before the record's existing ones.
func (e *ExportReader) FillRecord(record *omnibus.Record, row []Field) (err error) {
	if err := checkUnnamedColumnsEmpty(e.nameless, row); err != nil {
		return err
	}
	e.bytes = e.bytes[:0]
	if record.Value, err = e.cellBytes(row, atValue); err != nil {
		return err
	}
	if e.indexes[atKey] >= 0 {
		if record.Key, err = e.cellBytes(row, atKey); err != nil {
			return err
		}
	}
	if cell := e.cellText(row, atTimestamp); len(cell) > 0 {
		if record.Timestamp, err = e.parseTimestamp(string(cell)); err != nil {
			return err
		}
	}
	number, err := e.parseNumber(row, atPartition, math.MaxInt32)
	if err != nil {
		return err
	}
	if e.KeepPartition && number >= 0 {
		record.Partition = omnibus.At(int32(number))
	}
	if _, err := e.parseNumber(row, atOffset, math.MaxInt64); err != nil {
		return err
	}
	return e.parseHeaders(record, e.cellText(row, atHeaders))
}

// parseNumber returns the partition or offset, or -1 for an empty cell. An invalid number is an error, because such a row is not
// a record. Spreadsheets may have written the number as 1.2E+12.
func (e *ExportReader) parseNumber(row []Field, column int, largest float64) (float64, error) {
	cell := e.cellText(row, column)
	if len(cell) == 0 {
		return -1, nil
	}
	number, err := strconv.ParseFloat(string(cell), 64)
	if err != nil || !(number >= 0 && number <= largest) || number != math.Trunc(number) {
		return 0, cli.BadInput(fmt.Sprintf("the %s is %s", exportColumns[column], quoteCell(cell)), "want a whole number from 0, or an empty cell")
	}
	return number, nil
}

// cellText returns the text of a column without the apostrophe. It returns nil if the column does not exist.
func (e *ExportReader) cellText(row []Field, column int) []byte {
	if e.indexes[column] < 0 {
		return nil
	}
	return bytes.TrimPrefix(row[e.indexes[column]].Text, []byte{textMark})
}

// cellBytes returns the key or value in a cell.
func (e *ExportReader) cellBytes(row []Field, column int) ([]byte, error) {
	cell := row[e.indexes[column]].Text
	if string(cell) == nullCell {
		return nil, nil
	}
	encoded, isBase64 := bytes.CutPrefix(cell, []byte(base64Mark))
	if !isBase64 {
		return e.cellText(row, column), nil
	}
	begin := len(e.bytes)
	var err error
	if e.bytes, err = base64.StdEncoding.AppendDecode(e.bytes, encoded); err != nil {
		return nil, cli.BadInput(fmt.Sprintf("the %s is %s, but the text after the colon is not valid base64", exportColumns[column], quoteCell(cell)),
			"if it is text, put an apostrophe before it")
	}
	return e.bytes[begin:len(e.bytes):len(e.bytes)], nil
}

// parseTimestamp returns the timestamp in a cell. A Writer writes milliseconds for years after 9999, so a larger number is not an
// error.
func (e *ExportReader) parseTimestamp(cell string) (time.Time, error) {
	if millis, err := strconv.ParseInt(cell, 10, 64); err == nil && millis > lastMillis {
		return time.UnixMilli(millis).UTC(), nil
	}
	at, err := parseTime(cell, nil)
	return at, cli.PrefixError("the timestamp ", err)
}

func (e *ExportReader) parseHeaders(record *omnibus.Record, cell []byte) error {
	if len(cell) == 0 {
		return nil
	}
	list, err := e.decoder.DecodeHeaders(cell)
	if wrong, ok := errors.AsType[*cli.InputError](err); ok {
		return cli.BadInput("in the column headers, "+wrong.What, `want an array such as [{"key":"k","value":"v"}], or an empty cell`)
	}
	record.Headers = append(list, record.Headers...)
	return err
}

// shownBytes is the maximum length of a cell in errors.
const shownBytes = 40

// quoteCell quotes a cell, or its beginning if it is long.
func quoteCell(cell []byte) string {
	if len(cell) > shownBytes {
		return strconv.Quote(string(cell[:shownBytes])) + "…"
	}
	return strconv.Quote(string(cell))
}
