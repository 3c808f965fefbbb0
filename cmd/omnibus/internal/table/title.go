package table

import (
	"bytes"
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"sync"
	"unicode/utf8"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/text"
	"github.com/omnibus-kafka/omnibus/internal/timestamp"
)

// This file rejects a table that does not begin with its column names.

// lazyRegexp returns a function that compiles the expression at its first call.
func lazyRegexp(expression string) func() *regexp.Regexp {
	return sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(expression) })
}

var (
	markup = lazyRegexp(`^\s*<[A-Za-z?!][^,;\t|]*(>|\s[\w:]+=)`)
	// tags matches what nearly every document has in its first lines, and names such as <TICKER> lack.
	tags = lazyRegexp(`</[A-Za-z]|/>|<[?!]|<\w+\s+[\w:-]+=`)
	json = lazyRegexp(`^\s*(\[\s*)?\{\s*("|$)|^\s*\[\s*$`)
)

// checkIsTable returns an error if the first line suggests another format or separator, and the sample confirms it.
func checkIsTable(c *ReaderConfig, s sample) error {
	line := s.lines[0]
	between := LikelySeparator(line)
	hasBetween := func(line []byte) bool { return isBlank(line) || bytes.Contains(line, []byte(between)) }

	switch {
	case c.isFullyGiven():
		return nil
	case isHorizontalRule(line):
		isDrawn := slices.ContainsFunc(s.lines[1:], isHorizontalRule) || Most(s.lines[1:], beginsWithBorder)
		return s.confirm(isDrawn, errDrawnTable())
	case markup().Match(line):
		isDocument := slices.ContainsFunc(s.lines, tags().Match) && !s.isTable(c)
		return s.confirm(isDocument, cli.BadInput("this is HTML or XML, not a text table", "open it in a spreadsheet and save it as CSV"))
	case json().Match(line):
		return s.confirm(text.ParsesAsJSON(s.lines), cli.BadInput("this is JSON, not a table", "read it with --format json"))
	case c.Separator == "" && isFramedSeparator(between):
		return s.confirm(Most(s.lines, hasBetween), cli.BadInput(fmt.Sprintf("the column names are separated by %q", between),
			fmt.Sprintf("add --field-separator '%s', or specify another separator", between)))
	}
	return nil
}

// isFullyGiven reports whether flags have named both the header row and the separator, which leaves nothing to doubt.
func (c *ReaderConfig) isFullyGiven() bool { return c.HeaderGiven && c.Separator != "" }

// isFramedSeparator reports whether punctuation is like |@|. A comma before @timestamp is not.
func isFramedSeparator(s string) bool {
	return len(s) == 3 && s[0] == s[2] && s[0] != s[1] && strings.ContainsAny(s, usualSeparators)
}

// confirm returns the refusal that the first lines have suggested if the sample is evidence of it. A short sample is none.
func (s sample) confirm(isEvidence bool, refusal error) error {
	switch {
	case s.short:
		return errShortSample
	case isEvidence:
		return refusal
	}
	return nil
}

// isTable reports whether some separator splits the first row into several cells, and most further ones into as many.
func (s sample) isTable(c *ReaderConfig) bool {
	return slices.ContainsFunc(append(strings.Split(usualSeparators, ""), cmp.Or(c.Separator, ",")), func(separator string) bool {
		rows, _ := s.rows(c.dialect(separator))
		if len(rows) == 0 {
			return false
		}
		width := len(rows[0].Fields)
		return width > 1 && Most(rows[1:], func(row Row) bool { return row.widthWithoutSurplus(width) == width })
	})
}

func isHorizontalRule(line []byte) bool {
	return len(bytes.Trim(line, "-=+:| \t,;─━═┌┬┐╭╮┏┳┓╔╦╗├┼┤│")) == 0 && slices.ContainsFunc([]string{"--", "==", "──", "━━", "══"},
		func(stroke string) bool { return bytes.Contains(line, []byte(stroke)) })
}

func beginsWithBorder(line []byte) bool {
	first, _ := utf8.DecodeRune(line)
	return strings.ContainsRune("|│┃║", first)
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
	if len(head) == 0 || c.isFullyGiven() {
		return nil
	}
	names := head[0]
	var below Row
	if len(head) > 1 {
		below = head[1]
	}
	if isBorder(names, below) {
		return errDrawnTable()
	}

	first := kindsOf(names)
	second := kindsOf(below)
	alone := len(first) == 1
	unusual := !c.HeaderGiven && (isComment(names) || hasValues(first)) && !hasValues(second)
	if c.Separator == "" && (alone || unusual) {
		if s.short {
			return errShortSample
		}
		switch line := findNames(c, d, s, alone, unusual); {
		case line == 0:
		case c.HeaderGiven:
			return errSingleName(line)
		case alone:
			return errTitle(line, "--field-separator")
		default:
			return errTitle(line, "--csv-header")
		}
	}

	if c.HeaderGiven {
		return nil
	}
	if line := findTableBelowTitle(c, d, s); line > 0 {
		return errTitle(line, "--csv-header")
	}
	if first == second && hasValues(first[:1]) && strings.Trim(first, "n") != "" {
		rows, _ := s.rows(d)
		beginsAlike := func(row Row) bool { return KindOf(row.Fields[0].Text) == first[0] }
		return s.confirm(Most(rows[1:], beginsAlike), cli.BadInput("this is not a header row: it has numbers or times in the same columns as the next row",
			"name the columns with --columns, or add --csv-header if these are the column names"))
	}
	return nil
}

// isBorder reports whether the row below the names is a part of a drawn table.
func isBorder(names, below Row) bool {
	if !isHorizontalRule(below.Bytes) || !bytes.ContainsAny(below.Bytes, "|+ ─") {
		return false
	}
	return bytes.Contains(names.Bytes, []byte(" |")) || !isUnderline(below)
}

func isComment(row Row) bool { return bytes.HasPrefix(row.Bytes, []byte("# ")) }

// errTitle is the error for a title above the names in a line. The flag confirms that the first row has the names.
func errTitle(line uint64, flag string) error {
	return cli.BadInput(fmt.Sprintf("this is not a header row: line %d looks like one", line),
		fmt.Sprintf("--skip-lines %d skips the lines above the header row; if these are the column names, add %s", line-1, flag))
}

// errSingleName is the error for a header row with one name, above rows that a separator splits from a line on.
func errSingleName(line uint64) error {
	return cli.BadInput(fmt.Sprintf("the header row has one name, but the rows from line %d on may have several cells", line),
		fmt.Sprintf("if the table has one column, add --field-separator; if the name is a title, --skip-lines %d skips it", line-1))
}

// findTableBelowTitle returns the line of the names of a table that has more columns than the first row, or 0. The title need not have
// the table's separator.
func findTableBelowTitle(c *ReaderConfig, d Dialect, s sample) uint64 {
	rows, _ := s.rows(d)
	if len(rows) == 0 {
		return 0
	}
	if line := findWiderTable(rows); line > 0 {
		return line
	}

	width := len(rows[0].Fields)
	isTable := width > 1 && !slices.ContainsFunc(rows, func(row Row) bool { return len(row.Fields) != width })
	if isTable || c.Separator != "" || c.declared != "" {
		return 0
	}
	for _, separator := range usualSeparators {
		rows, _ = s.rows(c.dialect(string(separator)))
		if line := findWiderTable(rows); line > 0 {
			return line
		}
	}
	return 0
}

// titleRowsMax is the number of rows up to which a title may be longer than its table.
const titleRowsMax = 30

// findWiderTable returns the line of a row of words that uses more columns than the first row, above rows of the same width. If there are
// several, it is the one with most such rows.
func findWiderTable(rows []Row) (line uint64) {
	longest := 0
	for i, names := range rows {
		usesMore := usedColumnCount(names.Fields) > usedColumnCount(rows[0].Fields)
		if !usesMore || !isSplitByDesign(names) {
			continue
		}
		length := countRowsOfWidth(rows[i+1:], len(names.Fields))
		if length <= longest || hasValues(kindsOf(names)) {
			continue
		}

		isMoreThanChance := length > 1 || len(names.Fields) > 2
		namesValues := i <= titleRowsMax && isMoreThanChance && hasValues(kindsOf(rows[i+1]))
		outweighsTitle := length > i && len(names.Fields) > len(rows[0].Fields)
		if namesValues || outweighsTitle {
			line = names.Number
			longest = length
		}
	}
	return line
}

// countRowsOfWidth returns the number of rows before the first that has another width.
func countRowsOfWidth(rows []Row, width int) int {
	for i, row := range rows {
		if row.widthWithoutSurplus(width) != width {
			return i
		}
	}
	return len(rows)
}

// isSplitByDesign reports whether a row has several cells. A separator before a blank is taken for punctuation.
func isSplitByDesign(row Row) bool {
	return usedColumnCount(row.Fields) > 1 && !bytes.HasPrefix(row.Fields[1].Text, []byte{' '})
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
// comment, one such row is enough.
func findWiderRows(rows []Row) (line uint64) {
	var most, widest int
	rowsByWidth := make(map[int]int)
	for _, row := range rows[1:] {
		if !isSplitByDesign(row) {
			continue
		}
		rowsByWidth[len(row.Fields)]++
		most = max(most, rowsByWidth[len(row.Fields)])
		if used := usedColumnCount(row.Fields); used > widest {
			widest = used
			line = row.Number
		}
	}

	if most*4 < (len(rows)-1)*3 && !isComment(rows[0]) {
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
		hasOnlyWords := len(kinds[i]) > 1 && strings.Trim(kinds[i], "w") == ""
		beginsAnew := kinds[i-1] != kinds[i+1] || rows[i].Number > rows[i-1].Number+1
		isAboveValues := !slices.ContainsFunc(kinds[i+1:], func(below string) bool { return !hasValues(below) })
		if hasOnlyWords && beginsAnew && isAboveValues {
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
