package table

import (
	"bytes"
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/text"
	"github.com/omnibus-kafka/omnibus/internal/javaconfig"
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

// widthWithoutSurplus returns the number of fields without the empty ones that follow the given width.
func (r *Row) widthWithoutSurplus(width int) int {
	n := len(r.Fields)
	for n > width && !r.Fields[n-1].isPresent() {
		n--
	}
	return n
}

// trimSurplus removes up to surplus empty fields after the given width. It reports whether the row then has that width.
func (r *Row) trimSurplus(width, surplus int) bool {
	if len(r.Fields) > width+surplus || r.widthWithoutSurplus(width) != width {
		return false
	}
	r.Fields = r.Fields[:width]
	return true
}

// FitRow removes the empty fields with which all rows of the table end. It returns an error if the current row then has another number
// of fields than width.
func (r *Reader) FitRow(width int) error {
	if r.row.trimSurplus(width, r.source.surplus) {
		return nil
	}

	count := len(r.row.Fields)
	used := r.row.widthWithoutSurplus(width)
	fix := "give all rows the same number of fields, and quote fields that contain the separator"
	switch {
	case used < width:
		fix = "give all rows the same number of fields, or add --pad-rows if the missing ones are empty"
	case used == width && r.config.Header:
		fix += "; if some rows just end with a separator, add --csv-header --pad-rows --columns " + strconv.Quote(strings.Repeat(",", count-1))
	case used == width:
		fix += "; if some rows just end with a separator, add --pad-rows, and end --columns with an empty name"
	}
	if used == 1 {
		fix = "if it is a footer, such as a count of rows, remove it or add --on-bad-input skip; otherwise " + fix
	}

	if len(r.config.Names) == width {
		return cli.BadInput(fmt.Sprintf("the row has %s, but --columns has %d", cli.Plural(count, "field"), width), fix)
	}
	return cli.BadInput(fmt.Sprintf("the row has %s, but the first row has %d", cli.Plural(count, "field"), width),
		fix+"; if the first one is a title, add --skip-lines")
}

// Pad adds empty fields at the end of a row that is too short. Excel may omit the separators of such fields.
func (r *Row) Pad(width int) {
	for len(r.Fields) < width {
		r.Fields = append(r.Fields, Field{Text: []byte{}})
	}
}

// ColumnNames are the column names in a first row, without blanks around them.
type ColumnNames []string

// ColumnNamesOf returns the names in a first row.
func ColumnNamesOf(first []Field) ColumnNames {
	names := make(ColumnNames, 0, len(first))
	for _, field := range first {
		names = append(names, strings.TrimSpace(string(field.Text)))
	}
	return names
}

// Renamed returns the names with the given ones in their place, from the left. An empty one keeps the name.
func (c ColumnNames) Renamed(given []string) ColumnNames {
	names := make(ColumnNames, max(len(c), len(given)))
	copy(names, c)
	for i, name := range given {
		names[i] = cmp.Or(strings.TrimSpace(name), names[i])
	}
	return names
}

// Find returns the index of the column with this name. The error is a *cli.InputError. Letter case matters only if two names differ
// in nothing else.
func (c ColumnNames) Find(name string) (int, error) {
	for _, same := range []func(a, b string) bool{func(a, b string) bool { return a == b }, strings.EqualFold} {
		at := -1
		for i, column := range c {
			if !same(column, strings.TrimSpace(name)) {
				continue
			}
			if at >= 0 {
				return -1, cli.BadInput(fmt.Sprintf("two columns are named %q", name), "choose one by its number")
			}
			at = i
		}
		if at >= 0 {
			return at, nil
		}
	}
	if c.beginUnnamed() && name == indexName {
		return 0, nil
	}

	fix := "choose one of these; they should be in the file's first row"
	if near := c.closest(name); near != "" {
		fix = fmt.Sprintf("did you mean %q?", near)
	}
	return -1, cli.BadInput(fmt.Sprintf("no column is named %q; the columns are %s", name, c), fix)
}

// closest returns the column that was probably meant by a misspelled name, or "". It ignores letter case and the number of
// blanks.
func (c ColumnNames) closest(name string) string {
	plain := func(name string) string { return strings.ToLower(strings.Join(strings.Fields(name), " ")) }
	var names []string
	for _, column := range c {
		names = append(names, plain(column))
	}
	near := javaconfig.NearestName(plain(name), names)
	if near == "" {
		return ""
	}
	return c[slices.Index(names, near)]
}

// String returns the names for an error.
func (c ColumnNames) String() string {
	var names []string
	for _, name := range c[:min(len(c), 20)] {
		names = append(names, fmt.Sprintf("%.40q", name))
	}
	return strings.Join(names, ", ")
}

func (c ColumnNames) lowercaseSorted() []string {
	return slices.Sorted(strings.SplitSeq(strings.ToLower(strings.Join(c, "\x00")), "\x00"))
}

// Resolve returns the index of the column that a flag gives by name or number. c is nil if the table's count
// columns have no names. The error is a *cli.InputError.
func (c ColumnNames) Resolve(flag, text string, count int) (int, error) {
	number, notNumber := strconv.Atoi(text)
	named, err := c.Find(text)
	switch numbered := notNumber == nil && 1 <= number && number <= count; {
	case numbered && err == nil && named != number-1:
		return -1, cli.BadInput(fmt.Sprintf("%s is %s, which is the number of column %q and the name of column %d", flag, text, c[number-1], named+1),
			"choose the first by its name, or rename the other one")
	case numbered:
		return number - 1, nil
	case notNumber == nil && err != nil:
		return -1, cli.BadInput(fmt.Sprintf("the row has %s, so there is no column %d", cli.Plural(count, "field"), number), "choose another with "+flag)
	case c == nil:
		return -1, cli.BadInput(fmt.Sprintf("%s is %q, but the row's %d fields have no names", flag, text, count),
			"give a number, or add --csv-header if the first row names the columns, or else --columns")
	}
	return named, cli.PrefixError(flag+": ", err)
}

// resolveAll returns the columns that a flag gives.
func (c ColumnNames) resolveAll(flag string, texts []string) (map[int]bool, error) {
	found := make(map[int]bool)
	for _, text := range texts {
		index, err := c.Resolve(flag, text, len(c))
		if err != nil {
			return nil, err
		}
		found[index] = true
	}
	return found, nil
}

// resolveHeader finds the column for NAME or HEADER=NAME. A column's name may contain an equals sign too.
func (c ColumnNames) resolveHeader(text string, count int) (column, error) {
	const flag = "--header-column"
	index, err := c.Resolve(flag, text, count)
	name, source, renamed := strings.Cut(text, "=")
	switch {
	case err != nil && renamed:
		index, err = c.Resolve(flag, source, count)
	case err == nil && c == nil:
		err = cli.BadInput(fmt.Sprintf("%s is %s, but the column has no name", flag, text), "name the header: "+flag+" name="+text)
	case err == nil:
		name = c.nameOf(index)
	}
	return column{index: index, name: name}, err
}
