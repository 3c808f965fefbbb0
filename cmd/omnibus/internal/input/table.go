package input

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/table"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/text"
)

// csvParser parses csv and tsv. One column is the value and another may be the key, or a row becomes an object.
type csvParser struct {
	options *Options
	tabs    bool // tsv, not csv
	nulls   nullRule
	columns table.Columns
	rows    *table.Reader
	row     *table.Row // the last row
	note    func(class string, seq uint64, format string)
	// lastNames are the column names of the last source that had some.
	lastNames   table.ColumnNames
	sharedNames func([]string) []string // Sources.SwapColumnNames

	// These fields are for the current source.
	base              uint64              // Seq before the source's first line
	width             int                 // number of fields in the first valid row; 0 before it
	chosen            keyValueColumns     // columns of key and value
	sourceErr         error               // why no row of the source can be a record
	others            *table.RowMapper    // the further columns
	numberingReported bool                // the numbered rows were reported
	exportNames       []byte              // the first row, if export is set
	export            *table.ExportReader // reads whole records from a table written by consume; nil for other tables
	marked            *table.ExportReader // reads keys and values from such a table if options choose the columns; nil for other tables
}

// keyValueColumns has the indexes of columns in a row, from 0. -1 means none.
type keyValueColumns struct{ key, value int }

func newCSVParser(o *Options, nulls nullRule, tabs bool) *csvParser {
	t := &csvParser{options: o, tabs: tabs, nulls: nulls, columns: o.Columns, base: ^uint64(0)}
	if nulls.enabled() {
		t.columns.IsNull = t.isNull
	}
	if o.Columns.BySchema && o.ValueEncoder != nil {
		t.columns.TypeOf = o.ValueEncoder.CellTypeOf
	}
	return t
}

// isNull reports whether a cell is null.
func (t *csvParser) isNull(cell table.Field) bool {
	return t.nulls.isNull(cell.Text) && (!cell.Quoted || t.rows.QuotesAllFields())
}

// cellBytes returns a cell as a key or value.
func (t *csvParser) cellBytes(column int) []byte {
	if cell := t.row.Fields[column]; !t.nulls.enabled() || !t.isNull(cell) {
		return cell.Text
	}
	return nil
}

// setSource sets the lines from which rows are read.
func (t *csvParser) setSource(lines *text.Reader, bytesMax int, follow *table.FollowConfig) {
	var isNull func([]byte) bool
	if t.nulls.enabled() {
		isNull = t.nulls.isNull
	}
	t.rows = table.NewReader(lines, table.ReaderConfig{
		Tabs: t.tabs, Separator: string(t.options.FieldSeparator), Header: t.options.needsHeaderRow(), BytesMax: bytesMax,
		TrimCR: t.options.CRLF == "strip", Follow: follow, Note: t.note, HeaderGiven: t.options.CSVHeader, IsNull: isNull,
		Quotes: t.options.Quotes, Escapes: t.options.Escapes, SkipLines: t.options.SkipLines, EmptyRows: t.nulls.empty, NullMarker: t.nulls.marker,
		Fits: func(first []table.Field) bool {
			_, err := t.options.chooseColumns(first)
			return err == nil || t.options.exportReader(first) != nil
		},
	})
}

// isConsumeExport reports whether a first row is that of a table written by consume.
func (t *csvParser) isConsumeExport(first []table.Field) bool {
	return t.options.exportReader(first) != nil
}

// Next reads the next row and returns its line.
func (t *csvParser) Next(ctx context.Context) (piece *text.Line, err error) {
	t.row, err = t.rows.Next(ctx)
	return &t.row.Line, err
}

// headerRow returns the row of names above the last row, or nil if there is none.
func (t *csvParser) headerRow() []byte {
	switch {
	case t.row.Header:
		return nil
	case t.export != nil && t.row.Seq-t.row.Number == t.base:
		return t.exportNames
	}
	return t.rows.HeaderRow()
}

// fillRecord makes a record from the row that Next read last.
func (t *csvParser) fillRecord(_ context.Context, record *omnibus.Record, piece *text.Line) error {
	if base := piece.Seq - piece.Number; base != t.base {
		t.base, t.width, t.sourceErr, t.numberingReported = base, 0, nil, false
	}
	if t.sourceErr != nil {
		return t.sourceErr
	}
	if t.width == 0 {
		if err := t.bindColumns(); err != nil {
			return err
		}
	}
	if t.options.PadRows {
		t.row.Pad(t.width)
	}
	if err := t.row.TrimToWidth(t.width); err != nil {
		return err
	}
	if (t.export != nil || t.options.needsHeaderRow()) && t.row.Empty() && len(t.row.Bytes) > 0 {
		return errNoRecord
	}
	if t.export != nil {
		if err := t.export.FillRecord(record, t.row.Fields); err != nil {
			return err
		}
		record.Key, record.Value = t.nulls.apply(record.Key), t.nulls.apply(record.Value)
		return nil
	}
	return t.fillColumns(record)
}

// bindColumns determines the use of each column from the source's first row. It returns errNoRecord if that row has the column
// names.
func (t *csvParser) bindColumns() error {
	first := t.row.Fields
	if t.export = t.options.exportReader(first); t.export != nil {
		t.width, t.exportNames = len(first), t.rows.RawRow()
		t.rows.StopComparingRows()
		return errNoRecord
	}
	chosen, err := t.chooseColumns(first)
	if t.columns.Key = chosen.key; err == nil {
		t.others, err = t.columns.NewRowMapper(t.rows.ColumnNames(), len(first), t.rows.Separator())
	}
	if t.row.Header {
		t.sourceErr = err
	}
	if err != nil { // without column names, the next row may be valid
		t.rows.StopComparingRows()
		return err
	}
	t.chosen, t.width = chosen, len(first)
	switch {
	case t.row.Inherited:
		return errNoRecord
	case t.row.Header:
		t.checkHeaderRow()
		return errNoRecord
	}
	return nil
}

// chooseColumns finds the columns of key and value. It also detects a table written by consume.
func (t *csvParser) chooseColumns(first []table.Field) (keyValueColumns, error) {
	t.marked = nil
	export := table.NewExportReader(first)
	if t.row.Header && export.HasAllColumns() {
		t.marked = export
	}
	chosen, err := t.options.chooseColumns(first)
	switch others := export.UnknownColumns(); {
	case err != nil && export.HasAllColumns() && len(others) > 0:
		err = cli.BadInput("columns were added to the table that consume wrote, and would not be sent: "+others.String(),
			"delete them, or choose with --csv-header, --value-column and --key-column")
		t.sourceErr = err
	case err == nil && t.options.KeepPartition:
		err = cli.BadInput("--keep-partition was given, but the table was not written by consume", "remove the flag")
	}
	return chosen, err
}

// fillColumns sets the record's fields from the chosen columns.
func (t *csvParser) fillColumns(record *omnibus.Record) error {
	if t.marked != nil {
		if err := t.marked.DecodeCells(t.row.Fields); err != nil {
			return err
		}
	}
	if t.chosen.key >= 0 {
		record.Key = t.cellBytes(t.chosen.key)
	}
	if t.chosen.value >= 0 {
		record.Value = t.cellBytes(t.chosen.value)
	}
	if !t.numberingReported && t.others.HasRowNumber(t.row.Fields) {
		t.numberingReported = true
		t.note(noteNumbers, t.row.Seq, fmt.Sprintf("the first column has no name and was omitted, for example %.20s at %%s: "+
			"if it is more than the row numbers of pandas or R, give it a name in the first row to keep it", t.row.Fields[0].Text))
	}
	noted := t.others.Rounded != ""
	err := t.others.FillRecord(record, t.row.Fields)
	for _, doubt := range t.others.TakeDoubts() {
		t.note(doubt.Class, t.row.Seq, doubt.Format)
	}
	if !noted && t.others.Rounded != "" {
		t.note(noteRounded, t.row.Seq, t.others.Rounded+" at %s looks like a long number that a spreadsheet has rounded: "+
			"if it had more digits, export the table again with that column formatted as text")
	}
	return err
}

// exportReader returns the reader for a table written by consume, if first is the first row of one and no option chooses columns.
// Otherwise it returns nil.
func (o *Options) exportReader(first []table.Field) *table.ExportReader {
	export := table.NewExportReader(first)
	if !export.HasOnlyRecordColumns() || len(first) < 3 && !o.CSVHeader || o.Key != nil || o.ValueColumn != "" || len(o.Columns.GivenFlags()) > 0 {
		return nil
	}
	export.KeepPartition = o.KeepPartition
	return export
}

// chooseColumns finds the columns of key and value in the first row.
func (o *Options) chooseColumns(first []table.Field) (keyValueColumns, error) {
	key, value, _ := o.columnIndexes()
	if o.needsHeaderRow() {
		return o.chooseColumnsByName(table.ColumnNamesOf(first), keyValueColumns{key, value})
	}
	return o.chooseColumnsByNumber(len(first), keyValueColumns{key, value})
}

func (o *Options) chooseColumnsByNumber(n int, c keyValueColumns) (keyValueColumns, error) {
	const choose = "choose columns with --value-column and --key-column, or add --value-json to send each row as an object with the first row's names"
	switch {
	case c.value >= 0 && max(c.key, c.value) >= n:
		return c, cli.BadInput(fmt.Sprintf("the row has %s, so there is no column %d", cli.Plural(n, "field"), max(c.key, c.value)+1), choose)
	case c.value >= 0:
	case o.Key != nil:
		if c.value = 0; n != 1 {
			return c, cli.BadInput(fmt.Sprintf("the row has %d fields, want 1, the value", n), choose)
		}
	default:
		if c = (keyValueColumns{0, 1}); n != 2 {
			return c, cli.BadInput(fmt.Sprintf("the row has %s, want 2, key and value", cli.Plural(n, "field")), choose)
		}
	}
	return c, nil
}

func (o *Options) chooseColumnsByName(names table.ColumnNames, c keyValueColumns) (_ keyValueColumns, err error) {
	if c.key, err = resolveColumn(names, c.key, "--key-column", o.KeyColumn); err != nil {
		return c, err
	}
	if c.value, err = resolveColumn(names, c.value, "--value-column", o.ValueColumn); err != nil {
		return c, err
	}
	object := o.Columns.BuildsJSONObject()
	if c.value < 0 && o.ValueColumn == "" && len(names) == 1 {
		c.value = 0
	}
	if c.value < 0 && !object {
		c.value, err = names.Find(cmp.Or(o.ValueColumn, "value"))
		if wrong, ok := errors.AsType[*cli.InputError](err); ok && o.ValueColumn == "" {
			wrong.Fix += "; choose with --value-column and --key-column, or send all columns with --value-json"
		}
		if err != nil {
			return c, err
		}
	}
	switch {
	case c.key >= 0:
	case o.KeyColumn != "":
		if c.key, err = names.Find(o.KeyColumn); err != nil {
			return c, err
		}
	case o.ValueColumn == "" && !object:
		if c.key, err = o.defaultKeyColumn(names); err != nil {
			return c, err
		}
	}
	if n := len(names); max(c.key, c.value) >= n {
		return c, cli.BadInput(fmt.Sprintf("the first row names %d columns, so there is no column %d", n, max(c.key, c.value)+1), "choose another")
	}
	return c, nil
}

// resolveColumn resolves a column that was chosen by number. The text may also be a name that looks like a number, such as 2024.
func resolveColumn(names table.ColumnNames, index int, flag, text string) (int, error) {
	at, err := names.Find(text)
	switch {
	case index < 0 || err != nil || at == index:
		return index, nil
	case index < len(names):
		return index, cli.BadInput(fmt.Sprintf("%s is %s, which is the number of column %q and the name of column %d", flag, text, names[index], at+1),
			"choose the first by its name, or rename the other one")
	}
	return at, nil
}

// defaultKeyColumn returns the column "key", or -1 if the value is the only column left. Any further column that no option uses
// is an error, because its content would be lost silently.
func (o *Options) defaultKeyColumn(names table.ColumnNames) (int, error) {
	for len(names) > 1 && names[len(names)-1] == "" { // rows end in a separator
		names = names[:len(names)-1]
	}
	left := len(names) - o.Columns.MetadataColumnCount(names)
	if left == 1 {
		return -1, nil
	}
	at, err := names.Find("key")
	if err != nil || left > 2 || o.Key != nil {
		return -1, cli.BadInput("some columns would not be sent: "+names.String(), "choose with --value-column and --key-column, or send them all with --value-json")
	}
	return at, nil
}
