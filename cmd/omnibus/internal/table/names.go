package table

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
	"github.com/omnibus-kafka/omnibus/internal/javaconfig"
)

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
			"give a number, or add --csv-header if the first row names the columns")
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
		name = c[index]
	}
	return column{index: index, name: name}, err
}
