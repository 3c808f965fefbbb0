package table

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/go-json-experiment/json/jsontext"
	"github.com/spf13/pflag"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/text"
)

// Columns defines the use of a table's columns besides the key. A column is given by its name in the first row or by its
// number from 1.
type Columns struct {
	// Names names the columns, as ReaderConfig.Names does. Nil means that only the first row can.
	Names []string
	// Timestamp is the column with the records' timestamps. Empty means none.
	Timestamp string
	// Headers are the columns that become headers. Each is NAME, or HEADER=NAME if the header has another name.
	Headers []string
	// JSON makes the row a JSON object, which is the record's value. The object has the columns in JSONColumns, or all
	// columns if JSONColumns is empty. The columns in NumberColumns are numbers in the object, and all others are text.
	// Setting any of the three fields enables the object.
	JSON                       bool
	JSONColumns, NumberColumns []string
	// DecimalSign is the decimal sign of numbers, "." or ",". Empty means that it was not given.
	DecimalSign string
	// TimeZone is the time zone for times without one. Empty means that it was not given.
	TimeZone string
	// DateOrder is the order of dates that end with their year.
	DateOrder DateOrder
	// IsNull reports whether a cell means null. If IsNull is nil, no cell does.
	IsNull func(cell Field) bool
	// OmitEmpty omits empty cells from the object and from the headers.
	OmitEmpty bool
	// BySchema makes the value an object as described by a schema. TypeOf returns the form of the schema's field with a
	// column's name.
	BySchema bool
	TypeOf   func(name string) CellType
	// Key is the index of the key's column, from 0. -1 means none.
	Key int
	// HasIndex is Reader.HasIndex.
	HasIndex bool
}

// CellType is the type that a cell gets in a JSON object. Bookmarks store these numbers.
type CellType int

// These are the forms of cells.
const (
	// Text is a JSON string.
	Text CellType = iota
	// Number is a number. An empty cell is null.
	Number
	// Boolean is true or false, in any letter case. An empty cell is null.
	Boolean
	// Any is JSON if the cell is valid JSON, else a string. An empty cell is null.
	Any
	// Absent means that the object has no field for the column.
	Absent
	// Time is a time in RFC 3339 format. If the cell is not a time, it is like Any.
	Time
	// TimeOfDay is like Any. A number is a count since midnight.
	TimeOfDay
)

// These forms can be combined. A cell gets the first type that fits, or else is Text. With any of them, an empty cell is
// null.
const (
	OrNull CellType = 1 << (iota + 8)
	// OrInteger allows an integer of up to 64 bits.
	OrInteger
	// OrNumber allows a number without an exponent, because many product codes look like numbers with an exponent.
	OrNumber
	// OrBoolean allows the same as Boolean.
	OrBoolean
	// OrJSON allows an object or an array.
	OrJSON
)

// has reports whether f includes one of the given forms.
func (f CellType) has(one CellType) bool { return f&one != 0 }

// RowMapper converts the rows of one table to records. The fields that FillRecord sets are valid until its next call.
type RowMapper struct {
	columns   *Columns
	numbers   numberFormat // before a column has shown anything
	timestamp column
	zone      *time.Location // nil if not given
	headers   []column
	fields    []column // of the JSON object
	nameless  []int    // columns without a name, whose content would be lost
	textual   bool     // every cell of the object is a text, even an empty one
	rounded   bool     // a number column has had a cell that a spreadsheet seems to have rounded
	numbered  bool     // the first column has no name; pandas and R write row numbers in it

	onDecimalSign func(column, shown string) // or nil

	list   []omnibus.Header
	object []byte
}

// column is a column whose cells are used.
type column struct {
	index   int    // -1 for none
	name    string // the column's name, or the header's
	field   []byte // the name as JSON, followed by a colon
	prefix  []byte // what precedes the cell in an object of texts, from the end of the previous cell
	form    CellType
	numbers numberFormat
}

// NewRowMapper finds the columns in the first row. If names is nil, columns can only be given by number. separator is the separator
// of the cells.
func (c *Columns) NewRowMapper(names ColumnNames, count int, separator string) (*RowMapper, error) {
	numbers := numberFormat{decimalSign: c.DecimalSign, commas: separator == ",", bySchema: c.TypeOf != nil}
	r := &RowMapper{columns: c, numbers: numbers, timestamp: column{index: -1}}
	var err error
	if r.zone, err = c.Zone(); err != nil {
		return nil, err
	}
	if c.Timestamp != "" {
		if r.timestamp.index, err = names.Resolve("--timestamp-column", c.Timestamp, count); err != nil {
			return nil, err
		}
		r.timestamp.name = c.Timestamp
		if names != nil {
			r.timestamp.name = names.nameOf(r.timestamp.index)
		}
	}
	for _, text := range c.Headers {
		column, err := names.resolveHeader(text, count)
		if err != nil {
			return nil, err
		}
		r.headers = append(r.headers, column)
	}
	if c.BuildsJSONObject() {
		err = r.mapJSONFields(names)
		r.precomputeJSONKeys()
	}
	return r, err
}

// RejectUnnamedTail makes content after the last named column bad input, unless a flag uses it.
func (r *RowMapper) RejectUnnamedTail(names ColumnNames) {
	for i := len(names) - 1; i > 0 && names[i] == ""; i-- {
		if !r.usesColumn(i) {
			r.nameless = append(r.nameless, i)
		}
	}
}

// precomputeJSONKeys prepares the fields for RowMapper.buildJSONObjectFast.
func (r *RowMapper) precomputeJSONKeys() {
	r.textual = len(r.fields) > 0 && r.columns.IsNull == nil && !r.columns.OmitEmpty
	before := "{"
	for i := range r.fields {
		field := &r.fields[i]
		r.textual = r.textual && field.form == Text
		field.prefix = slices.Grow([]byte(before+string(field.field)+`"`), shortBytes)
		before = `",`
	}
}

// MetadataColumnCount returns the number of columns that become headers or the timestamp.
func (c *Columns) MetadataColumnCount(names ColumnNames) int {
	taken := make(map[int]bool)
	if index, err := names.Resolve("", c.Timestamp, len(names)); err == nil && c.Timestamp != "" {
		taken[index] = true
	}
	for _, text := range c.Headers {
		if column, err := names.resolveHeader(text, len(names)); err == nil {
			taken[column.index] = true
		}
	}
	return len(taken)
}

// mapJSONFields finds the columns of the JSON object.
func (r *RowMapper) mapJSONFields(names ColumnNames) error {
	chosen, err := names.resolveAll("--json-columns", r.columns.JSONColumns)
	if err != nil {
		return err
	}
	numeric, err := names.resolveAll("--number-columns", r.columns.NumberColumns)
	if err != nil {
		return err
	}
	seen := make(map[string]int)
	for i, name := range names {
		isWanted := chosen[i] || numeric[i] || (r.columns.HasIndex && !r.usesColumn(i))
		if isWanted {
			name = names.nameOf(i)
		}

		switch other, twice := seen[name]; {
		case len(chosen) > 0 && !chosen[i]:
			if numeric[i] {
				return cli.BadInput(fmt.Sprintf("--number-columns has %q, but --json-columns does not", name), "add it there too")
			}
			continue
		case name == "" && i == 0 && len(chosen) == 0 && !r.usesColumn(i):
			r.numbered = true
			continue
		case name == "":
			if len(chosen) > 0 || !r.usesColumn(i) {
				r.nameless = append(r.nameless, i)
			}
			continue
		case twice:
			return cli.BadInput(fmt.Sprintf("columns %d and %d are both named %q", other+1, i+1, name),
				"rename one with --csv-header --columns "+strings.Repeat(",", i)+"NAME, or choose by number with --json-columns; "+
					"if the first row is data, name all columns with --columns")
		}
		form := r.cellType(i, name, numeric[i])
		if form == Absent {
			continue
		}
		seen[name] = i
		field, err := jsontext.AppendQuote(nil, name)
		if err != nil {
			return errNotUTF8(fmt.Sprintf("the name of column %d", i+1))
		}
		field = slices.Grow(append(field, ':'), shortBytes)
		r.fields = append(r.fields, column{index: i, name: name, field: field, form: form, numbers: r.numbers})
	}
	return nil
}

// cellType returns the form of a column's cells. A column without a field in the schema is omitted if it has another use.
// Otherwise it stays in the object, and the schema's encoder reports the error.
func (r *RowMapper) cellType(index int, name string, number bool) CellType {
	switch {
	case number:
		return Number
	case r.columns.TypeOf == nil:
		return Text
	}
	form := r.columns.TypeOf(name)
	if form == Absent && !r.usesColumn(index) {
		return Text
	}
	return form
}

// usesColumn reports whether a column is the key, the timestamp or a header.
func (r *RowMapper) usesColumn(index int) bool {
	return index == r.columns.Key || index == r.timestamp.index || slices.ContainsFunc(r.headers, func(h column) bool { return h.index == index })
}

func errNotUTF8(what string) error {
	return cli.BadInput(what+" is not valid UTF-8, which JSON requires", text.EncodingHint)
}

// AddTo registers the flags with a command.
func (c *Columns) AddTo(flags *pflag.FlagSet) {
	flags.StringSliceVar(&c.Names, "columns", nil, "the `names` of the columns of a table without a header row, name,…; with --csv-header they replace those of that row")
	flags.BoolVar(&c.JSON, "value-json", false, "send each csv or tsv row as a JSON object; the first row names its fields")
	flags.StringSliceVar(&c.JSONColumns, "json-columns", nil, "include only these `columns` in that object, name,… (repeatable)")
	flags.StringSliceVar(&c.NumberColumns, "number-columns", nil, "treat these `columns` as numbers in that object, name,…; all others are strings (repeatable)")
	flags.StringVar(&c.DecimalSign, "decimal-sign", "", "the decimal `sign` of these numbers: . or ,")
	flags.StringArrayVar(&c.Headers, "header-column", nil, "send this csv or tsv `column` as a header with the same name; name=column for another name (repeatable)")
	flags.StringVar(&c.Timestamp, "timestamp-column", "", "the `column` of csv or tsv that is the timestamp: RFC 3339, or milliseconds since 1970")
	flags.StringVar(&c.TimeZone, "time-zone", "", "the time `zone` for times that have none, such as UTC, Europe/Berlin or +01:00")
	flags.StringVar((*string)(&c.DateOrder), "date-order", "", "the `order` of dates that end with their year: dmy for 25/11/2026, or mdy for 11/25/2026")
	flags.BoolVar(&c.OmitEmpty, "omit-empty", false, "omit empty cells from JSON objects and headers")
}

// BuildsJSONObject reports whether rows become JSON objects.
func (c *Columns) BuildsJSONObject() bool {
	return c.JSON || c.BySchema || len(c.JSONColumns) > 0 || len(c.NumberColumns) > 0
}

// GivenFlags returns the names of the flags that were given.
func (c *Columns) GivenFlags() []string {
	var given []string
	for _, flag := range []struct {
		name string
		is   bool
	}{
		{"--value-json", c.JSON}, {"--json-columns", len(c.JSONColumns) > 0}, {"--number-columns", len(c.NumberColumns) > 0},
		{"--decimal-sign", c.DecimalSign != ""}, {"--header-column", len(c.Headers) > 0}, {"--timestamp-column", c.Timestamp != ""},
		{"--omit-empty", c.OmitEmpty}, {"--columns", c.Names != nil},
	} {
		if flag.is {
			given = append(given, flag.name)
		}
	}
	return given
}

// Validate reports mistakes that can be found in the flags alone.
func (c *Columns) Validate() error {
	var m cli.UsageErrors
	m.AddIf(c.DecimalSign != "" && c.DecimalSign != "." && c.DecimalSign != ",", "--decimal-sign is %q, want . or ,", c.DecimalSign)
	m.AddIf(c.DecimalSign != "" && len(c.NumberColumns) == 0 && !c.BySchema, "--decimal-sign has no effect without --number-columns")
	m.AddIf(c.OmitEmpty && !c.BuildsJSONObject() && len(c.Headers) == 0, "--omit-empty has no effect without --value-json or --header-column")
	m.AddIf(c.Names != nil && len(c.Names) == 0, "--columns is empty, want the names of the columns, such as id,name")
	m.AddIf(c.DateOrder != "" && c.DateOrder != DayFirst && c.DateOrder != MonthFirst, "--date-order is %q, want dmy or mdy", c.DateOrder)
	_, err := c.Zone()
	return errors.Join(m.Err(), err)
}

// Zone returns the time zone, or nil if none was given.
func (c *Columns) Zone() (*time.Location, error) {
	if c.TimeZone == "" {
		return nil, nil
	}
	if at, err := time.Parse("Z07:00", c.TimeZone); err == nil {
		_, offset := at.Zone()
		return time.FixedZone(c.TimeZone, offset), nil
	}
	zone, err := time.LoadLocation(c.TimeZone)
	if err != nil {
		return nil, fmt.Errorf("--time-zone is %q, which this machine does not know: want a name such as Europe/Berlin, or an offset such as +01:00", c.TimeZone)
	}
	return zone, nil
}
