package table

import (
	"bytes"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"sync"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
	"github.com/omnibus-kafka/omnibus/internal/timestamp"
)

// This file rejects a table that does not begin with its column names.

// lazyRegexp returns a function that compiles the expression at its first call.
func lazyRegexp(expression string) func() *regexp.Regexp {
	return sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(expression) })
}

var (
	markup = lazyRegexp(`^\s*<[A-Za-z?!][^,;\t|]*(>|\s[\w:]+=)`)
	json   = lazyRegexp(`^\s*(\[\s*)?\{\s*("|$)|^\s*\[\s*$`)
)

// checkIsTable returns an error if the first line is of another format.
func checkIsTable(c *ReaderConfig, line []byte) error {
	switch s := LikelySeparator(line); {
	case isHorizontalRule(line):
		return errDrawnTable()
	case markup().Match(line):
		return cli.BadInput("this is HTML or XML, not a text table", "open it in a spreadsheet and save it as CSV")
	case json().Match(line):
		return cli.BadInput("this is JSON, not a table", "read it with --format json")
	case c.Separator == "" && len(s) == 3 && s[0] == s[2] && s[0] != s[1] && strings.ContainsAny(s, usualSeparators): // |@|, but not a comma before @timestamp
		return cli.BadInput(fmt.Sprintf("the column names are separated by %q", s), fmt.Sprintf("add --field-separator '%s', or specify another separator", s))
	}
	return nil
}

func isHorizontalRule(line []byte) bool {
	return len(bytes.Trim(line, "-=+:| \t,;─━═┌┬┐╭╮┏┳┓╔╦╗├┼┤│")) == 0 && slices.ContainsFunc([]string{"--", "==", "──", "━━", "══"},
		func(stroke string) bool { return bytes.Contains(line, []byte(stroke)) })
}

// isUnderline reports whether a row only underlines the names, as sqlcmd does.
func isUnderline(row Row) bool {
	return isHorizontalRule(row.Bytes) && !slices.ContainsFunc(row.Fields, func(f Field) bool { return len(f.Text) == 0 || len(bytes.Trim(f.Text, "-")) > 0 })
}

func errDrawnTable() error {
	return cli.BadInput("this table is formatted for display, with borders", "export it as csv or tsv, as with psql --csv or mysql --batch")
}

// checkNames returns an error if the rows below the first one show that it does not name the columns. It may have numbers, as in
// "region,2025,2026".
func checkNames(c *ReaderConfig, d Dialect, s sample) error {
	head, _ := s.first(2).rows(d)
	if len(head) == 0 {
		return nil
	}
	names, below := head[0], Row{}
	if len(head) > 1 {
		below = head[1]
	}
	first, second, comment := kindsOf(names), kindsOf(below), bytes.HasPrefix(names.Bytes, []byte("# "))
	alone, unusual := len(first) == 1, (comment || hasValues(first)) && !hasValues(second)
	switch {
	case isHorizontalRule(below.Bytes) && bytes.ContainsAny(below.Bytes, "|+ ─") && (bytes.Contains(names.Bytes, []byte(" |")) || !isUnderline(below)):
		return errDrawnTable()
	case c.Separator != "" || !alone && !unusual:
	case s.short:
		return errShortSample
	default:
		if line := findNames(c, d, s, alone, unusual); line > 0 {
			return cli.BadInput(fmt.Sprintf("this is not a header row: line %d looks like one", line),
				fmt.Sprintf("--skip-lines %d skips the lines above the header row; if these are the column names, add --field-separator", line-1))
		}
	}
	if !c.HeaderGiven && first == second && hasValues(first[:1]) && strings.Trim(first, "n") != "" {
		return cli.BadInput("this is not a header row: it has numbers or times in the same columns as the next row",
			"put a header row above it, or add --csv-header if these are the column names")
	}
	return nil
}

// findNames returns the line below a title that has the names, or 0. alone reports whether the title has one field, unusual whether
// it is a comment or has values.
func findNames(c *ReaderConfig, d Dialect, s sample, alone, unusual bool) (line uint64) {
	for _, separator := range append([]string{d.Separator}, strings.Split(usualSeparators+"\x01\x1f", "")...) {
		rows, _ := s.rows(c.dialect(separator))
		if alone && len(rows) > 0 && usedColumnCount(rows[0].Fields) == 1 {
			line = findWiderRows(rows)
		}
		if unusual && line == 0 {
			line = findWordsAboveValues(rows)
		}
		if line > 0 {
			break
		}
	}
	return line
}

// findWiderRows returns the line of the widest row if nearly all rows after the first have the same larger number of fields. Below a
// comment, one such row is enough. A separator before a blank is taken for punctuation.
func findWiderRows(rows []Row) (line uint64) {
	widths, most, widest := make(map[int]int), 0, 1
	for _, row := range rows[1:] {
		if used := usedColumnCount(row.Fields); used > 1 && !bytes.HasPrefix(row.Fields[1].Text, []byte{' '}) {
			widths[len(row.Fields)]++
			if most = max(most, widths[len(row.Fields)]); used > widest {
				widest, line = used, row.Number
			}
		}
	}
	if most*4 < (len(rows)-1)*3 && !bytes.HasPrefix(rows[0].Bytes, []byte("# ")) {
		return 0
	}
	return line
}

// findWordsAboveValues returns the line of one of the first 20 rows that has only words, above rows that all have values and are
// unlike the row above it.
func findWordsAboveValues(rows []Row) uint64 {
	var kinds []string
	for _, row := range rows {
		kinds = append(kinds, kindsOf(row))
	}
	for i := 1; i < min(len(rows)-1, 20); i++ {
		if len(kinds[i]) > 1 && strings.Trim(kinds[i], "w") == "" && (kinds[i-1] != kinds[i+1] || rows[i].Number > rows[i-1].Number+1) &&
			!slices.ContainsFunc(kinds[i+1:], func(below string) bool { return !hasValues(below) }) {
			return rows[i].Number
		}
	}
	return 0
}

// KindOf returns 'n' for a cell with a number, 't' for a time, 'w' for words, and a blank for nothing.
func KindOf(cell []byte) byte {
	cell = bytes.TrimSpace(cell)
	switch number := bytes.TrimPrefix(cell, []byte{'-'}); {
	case len(cell) == 0:
		return ' '
	case isNumber(number, '.') || isNumber(number, ','):
		return 'n'
	case len(cell) < 100 && bytes.ContainsAny(cell, "0123456789"):
		if _, _, ok := timestamp.ParseAny(string(cell)); ok {
			return 't'
		}
	}
	return 'w'
}

// kindsOf returns the kind of each used cell.
func kindsOf(row Row) string {
	var kinds []byte
	for _, field := range row.Fields[:usedColumnCount(row.Fields)] {
		kinds = append(kinds, KindOf(field.Text))
	}
	return string(kinds)
}

func hasValues(kinds string) bool { return strings.ContainsAny(kinds, "nt") }

// usedColumnCount returns the number of fields without the empty ones at the end, with which spreadsheets pad a title.
func usedColumnCount(fields []Field) int {
	n := len(fields)
	for n > 1 && len(fields[n-1].Text) == 0 {
		n--
	}
	return n
}
