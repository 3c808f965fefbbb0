package input

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/table"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/text"
)

// tables parses csv and tsv. One column is the value and another may be the key, or a row becomes an object.
type tables struct {
	options *Options
	tabs    bool // tsv, not csv
	nulls   nulls
	columns table.Columns
	rows    *table.Reader
	row     *table.Row // the last row
	note    func(class string, seq uint64, format string)

	// These fields are for the current source.
	base   uint64         // Seq before the source's first line
	width  int            // number of fields in the first valid row; 0 before it
	chosen columns        // columns of key and value
	wrong  error          // why no row of the source can be a record
	others *table.Binding // the further columns
	told   bool           // the numbered rows were noted
	bare   bool           // some cell had no quotes
	export *table.Export  // reads whole records from a table written by consume; nil for other tables
	marked *table.Export  // reads keys and values from such a table if options choose the columns; nil for other tables
}

// columns has the indexes of columns in a row, from 0. -1 means none.
type columns struct{ key, value int }

func newTables(o *Options, nulls nulls, tabs bool) *tables {
	t := &tables{options: o, tabs: tabs, nulls: nulls, columns: o.Columns, base: ^uint64(0)}
	if nulls.any() {
		t.columns.IsNull = t.isNull
	}
	if o.Columns.BySchema && o.ValueEncoder != nil {
		t.columns.FormOf = o.ValueEncoder.FormOf
	}
	return t
}

// isNull reports whether a cell is null. Databases put quotes around a text that would look like null, so such a cell is null only
// if all cells so far had quotes.
func (t *tables) isNull(cell table.Field) bool {
	if t.nulls.of(cell.Text) != nil || cell.Quoted && t.bare {
		return false
	}
	if cell.Quoted {
		t.note(noteQuotedNull, t.row.Seq, "a cell in quotes was taken for null at %s, because all cells before it have quotes: "+
			"if null is written without them, give the table a first row of names without quotes")
	}
	return true
}

// content returns a cell as a key or value.
func (t *tables) content(column int) []byte {
	if cell := t.row.Fields[column]; !t.nulls.any() || !t.isNull(cell) {
		return cell.Text
	}
	return nil
}

// read sets the lines from which rows are read.
func (t *tables) read(lines *text.Reader, bytesMax int, follow *table.Following) {
	t.rows = table.NewReader(lines, table.ReaderConfig{
		Tabs: t.tabs, Separator: string(t.options.FieldSeparator), Header: t.options.namesColumns(), BytesMax: bytesMax,
		TrimCR: t.options.CRLF == "strip", Follow: follow, Note: t.note,
		Quotes: t.options.Quotes, Escapes: t.options.Escapes, SkipLines: t.options.SkipLines, EmptyRows: t.nulls.empty, NullMarker: t.nulls.marker,
		Fits: func(first []table.Field) bool {
			_, err := t.options.choose(first)
			return err == nil || t.options.export(first) != nil
		},
	})
}

// isExport reports whether a first row is that of a table written by consume.
func (t *tables) isExport(first []table.Field) bool { return t.options.export(first) != nil }

// Next reads the next row and returns its line.
func (t *tables) Next(ctx context.Context) (piece text.Line, err error) {
	t.row, err = t.rows.Next(ctx)
	return t.row.Line, err
}

// fill makes a record from the row that Next read last.
func (t *tables) fill(_ context.Context, record *omnibus.Record, piece text.Line) error {
	if base := piece.Seq - piece.Number; base != t.base {
		t.base, t.width, t.wrong, t.told, t.bare = base, 0, nil, false, false
	}
	if !t.bare {
		t.bare = slices.ContainsFunc(t.row.Fields, func(cell table.Field) bool { return !cell.Quoted })
	}
	if t.wrong != nil {
		return t.wrong
	}
	if t.width == 0 {
		if err := t.begin(); err != nil {
			return err
		}
	}
	if t.options.PadRows {
		t.row.Pad(t.width)
	}
	if err := t.row.Fit(t.width); err != nil {
		return err
	}
	if (t.export != nil || t.options.namesColumns()) && t.row.Empty() && len(t.row.Bytes) > 0 {
		return errNoRecord
	}
	if t.export != nil {
		if err := t.export.Fill(record, t.row.Fields); err != nil {
			return err
		}
		record.Key, record.Value = t.nulls.of(record.Key), t.nulls.of(record.Value)
		return nil
	}
	return t.fillColumns(record)
}

// begin determines the use of each column from the source's first row. It returns errNoRecord if that row has the column
// names.
func (t *tables) begin() error {
	first := t.row.Fields
	if t.export = t.options.export(first); t.export != nil {
		t.width = len(first)
		return errNoRecord
	}
	chosen, err := t.choose(first)
	if t.columns.Key = chosen.key; err == nil {
		t.others, err = t.columns.Bind(t.rows.Names(), len(first), t.rows.Separator())
	}
	if t.row.Header {
		t.wrong = err
	}
	if err != nil { // without column names, the next row may be valid
		return err
	}
	t.chosen, t.width = chosen, len(first)
	if t.row.Header {
		t.noteNames()
		return errNoRecord
	}
	return nil
}

// choose finds the columns of key and value. It also detects a table written by consume.
func (t *tables) choose(first []table.Field) (columns, error) {
	t.marked = nil
	export := table.NewExport(first)
	if t.row.Header && export.IsComplete() {
		t.marked = export
	}
	chosen, err := t.options.choose(first)
	switch others := export.Others(); {
	case err != nil && export.IsComplete() && len(others) > 0:
		err = cli.BadInput("columns were added to what consume wrote, and would not be sent: "+others.String(),
			"delete them, or choose with --csv-header, --value-column and --key-column")
		t.wrong = err
	case err == nil && t.options.KeepPartition:
		err = cli.BadInput("--keep-partition was given, and the table is none that consume wrote", "leave it out")
	}
	return chosen, err
}

// fillColumns sets the record's fields from the chosen columns.
func (t *tables) fillColumns(record *omnibus.Record) error {
	if t.marked != nil {
		if err := t.marked.Unmark(t.row.Fields); err != nil {
			return err
		}
	}
	if t.chosen.key >= 0 {
		record.Key = t.content(t.chosen.key)
	}
	if t.chosen.value >= 0 {
		record.Value = t.content(t.chosen.value)
	}
	if !t.told && t.others.Numbered(t.row.Fields) {
		t.told = true
		t.note(noteNumbers, t.row.Seq, "the first column has no name and numbers the rows, as at %s, and was left out: a name in the first row keeps it")
	}
	return t.others.Fill(record, t.row.Fields)
}

// export returns the reader for a table written by consume, if first is the first row of one and no option chooses columns.
// Otherwise it returns nil.
func (o *Options) export(first []table.Field) *table.Export {
	export := table.NewExport(first)
	if !export.HasRecords() || len(first) < 3 && !o.CSVHeader || o.Key != nil || o.ValueColumn != "" || len(o.Columns.Given()) > 0 {
		return nil
	}
	export.KeepPartition = o.KeepPartition
	return export
}

// choose finds the columns of key and value in the first row.
func (o *Options) choose(first []table.Field) (columns, error) {
	key, value, _ := o.columns()
	if o.namesColumns() {
		return o.chooseByName(table.NamesOf(first), columns{key, value})
	}
	return o.chooseByNumber(len(first), columns{key, value})
}

func (o *Options) chooseByNumber(n int, c columns) (columns, error) {
	const choose = "choose columns with --value-column and --key-column, or add --value-json to send each row as an object with the first row's names"
	switch {
	case c.value >= 0 && max(c.key, c.value) >= n:
		return c, cli.BadInput(fmt.Sprintf("the row has %d fields and no column %d", n, max(c.key, c.value)+1), choose)
	case c.value >= 0:
	case o.Key != nil:
		if c.value = 0; n != 1 {
			return c, cli.BadInput(fmt.Sprintf("the row has %d fields, want 1, the value", n), choose)
		}
	default:
		if c = (columns{0, 1}); n != 2 {
			return c, cli.BadInput(fmt.Sprintf("the row has %d fields, want 2, key and value", n), choose)
		}
	}
	return c, nil
}

func (o *Options) chooseByName(names table.Names, c columns) (_ columns, err error) {
	if c.key, err = named(names, c.key, "--key-column", o.KeyColumn); err != nil {
		return c, err
	}
	if c.value, err = named(names, c.value, "--value-column", o.ValueColumn); err != nil {
		return c, err
	}
	object := o.Columns.Object()
	if c.value < 0 && o.ValueColumn == "" && len(names) == 1 {
		c.value = 0
	}
	if c.value < 0 && !object {
		if c.value, err = names.Find(cmp.Or(o.ValueColumn, "value")); err != nil {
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
		if c.key, err = o.defaultKey(names); err != nil {
			return c, err
		}
	}
	if n := len(names); max(c.key, c.value) >= n {
		return c, cli.BadInput(fmt.Sprintf("the first row names %d columns, and there is no column %d", n, max(c.key, c.value)+1), "choose another")
	}
	return c, nil
}

// named resolves a column that was chosen by number. The text may also be a name that looks like a number, such as 2024.
func named(names table.Names, index int, flag, text string) (int, error) {
	at, err := names.Find(text)
	switch {
	case index < 0 || err != nil || at == index:
		return index, nil
	case index < len(names):
		return index, cli.BadInput(fmt.Sprintf("%s is %s, which is the number of column %q and the name of column %d", flag, text, names[index], at+1),
			"choose the first by its name, or name the other one otherwise")
	}
	return at, nil
}

// defaultKey returns the column "key", or -1 if the value is the only column left. Any further column that no option uses
// is an error, because its content would be lost silently.
func (o *Options) defaultKey(names table.Names) (int, error) {
	for len(names) > 1 && names[len(names)-1] == "" { // rows end in a separator
		names = names[:len(names)-1]
	}
	left := len(names) - o.Columns.Taken(names)
	if left == 1 {
		return -1, nil
	}
	at, err := names.Find("key")
	if err != nil || left > 2 || o.Key != nil {
		return -1, cli.BadInput("there are columns that would not be sent: "+names.String(), "choose with --value-column and --key-column, or send them all with --value-json")
	}
	return at, nil
}
