package input

import (
	"bytes"
	"slices"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/table"
)

// This file has the checks of tables, and what they keep from row to row.

// comparedColumnsMax limits the columns whose cells are compared with the first row.
const comparedColumnsMax = 100

// scopeOfRow returns the sets that the current row belongs to, and keeps what later checks need of it.
func (t *csvParser) scopeOfRow() (at scope) {
	fields := t.row.Fields
	if !t.row.IsSimple() {
		at = unusualRow
	}

	t.count++
	if t.count == 1 && t.export == nil {
		t.firstAt = t.row.Number
		t.first = table.ColumnNamesOf(fields)
		t.valueRows = -1
		t.valueColumn = 1 + slices.IndexFunc(fields, func(f table.Field) bool { return isValue(f.Text) && f.Text[0] <= '9' })
	}

	switch {
	case t.export != nil || t.midway:
		return at
	case t.count == 1:
		return at | firstRow | earlyRow
	case t.count <= earlyRows:
		at |= earlyRow
	}

	if t.valueColumn == 0 || t.wordyRows >= earlyRows { // a column with many words is not one of values
		return at
	}
	if cell := fields[t.valueColumn-1].Text; len(cell) > 0 && cell[0] > '9' && t.options.needsHeaderRow() {
		t.wordyRows++
		return at&^earlyRow | wordyRow
	}
	return at
}

// hasOtherSeparator reports whether the format's usual separator fits too, or the only column seems to have several.
func hasOtherSeparator(r *Reader, _ []byte) bool {
	return r.table.rows.Dialect().Contested || r.table.punctuation != ""
}

func isValue(cell []byte) bool { return table.KindOf(cell) == 'n' || table.KindOf(cell) == 't' }

// isName reports whether a cell may name a column: it has words, and does not mark a missing value.
func isName(cell []byte) bool {
	const placeholders = " na n/a n.a. nan nat inf null nil none unknown missing tbd true false "
	first, _ := utf8.DecodeRune(cell)
	if !unicode.IsLetter(first) || len(cell) >= 100 || hasValueShape(cell) {
		return false
	}
	return !strings.Contains(placeholders, " "+strings.ToLower(string(cell))+" ")
}

// hasOnlyWords reports whether a row may be names. Spreadsheets add empty ones at the end.
func hasOnlyWords(fields []table.Field) bool {
	words := slices.IndexFunc(fields, func(f table.Field) bool { return !isName(f.Text) })
	if words < 0 {
		return len(fields) > 1
	}
	return words > 2 && (&table.Row{Fields: fields[words:]}).Empty()
}

// These are the shapes of values. The first two are kinds of table.KindOf.
const (
	shapeNumber  = "n"
	shapeTime    = "t"
	shapeYear    = "y" // it often names a column of other numbers
	shapeAddress = "@"
	shapeHash    = "x"
	shapeAmount  = "$"
)

// shapeOf returns what cells of one column have in common: the shape of a value, or else the text with a 0 for each run of digits.
func shapeOf(cell []byte) string {
	text := strings.TrimSpace(string(cell[:min(len(cell), 100)]))
	year, _ := strconv.Atoi(text)
	switch {
	case year >= 1900 && year < 2100:
		return shapeYear
	case isValue(cell):
		return string(table.KindOf(cell))
	case strings.Contains(text, "://"), strings.Index(text, "@") > 0 && strings.Contains(text, "."):
		return shapeAddress
	case len(text) >= 32 && strings.Trim(text, "-0123456789abcdefABCDEF") == "":
		return shapeHash
	case strings.ContainsAny(text, "0123456789") && strings.Trim(text, "-0123456789.,% $€£¥") == "":
		return shapeAmount
	}
	return " " + strings.Join(strings.FieldsFunc(" "+text+" ", unicode.IsDigit), "0")
}

func hasValueShape(cell []byte) bool { return len(shapeOf(cell)) == 1 }

// namesLookLikeData reports whether a name has the shape of a cell below it, or is a number or a time above a word.
func namesLookLikeData(r *Reader, _ []byte) bool {
	t := r.table
	if !t.guessesHeader() {
		return false
	}

	names := t.rows.ColumnNames()
	isFirstRow := t.count == 1
	for i, name := range names[:min(len(names), comparedColumnsMax)] {
		cell := t.row.Fields[i].Text
		shape := shapeOf([]byte(name))
		if name != "" && shape == shapeOf(cell) && (shape != shapeYear || isFirstRow) {
			return true
		}

		mayBeTitle := shape == shapeNumber || shape == shapeTime || strings.HasPrefix(name, "# ")
		if isFirstRow && mayBeTitle && isName(cell) {
			return true
		}
	}
	return false
}

// firstRowLooksLikeNames reports whether the first row of data has only words, and stands apart from the names or above values.
func firstRowLooksLikeNames(r *Reader, _ []byte) bool {
	t := r.table
	if t.count == 1 && !r.options.CSVHeader && !t.inherited && hasOnlyWords(t.row.Fields) {
		t.valueRows = 0
	}
	if t.count > 1 && t.valueRows >= 0 && t.isLikeFirstRow() {
		t.valueRows = -1
	}
	if t.valueRows >= 0 && slices.ContainsFunc(t.row.Fields, func(f table.Field) bool { return hasValueShape(f.Text) }) {
		t.valueRows++
	}

	skipped := t.firstAt
	standsApart := slices.EqualFunc(t.first, []string{"key", "value"}, strings.EqualFold)
	if t.namesAt > 0 {
		skipped--
		standsApart = t.firstAt > t.namesAt+1
	}
	r.checked.details = []any{t.firstAt, skipped}
	return t.valueRows == 2 || (t.valueRows == 0 && standsApart)
}

// isLikeFirstRow reports whether the current row has only words too, or a cell with the shape of the first row's.
func (t *csvParser) isLikeFirstRow() bool {
	for i, cell := range t.first[:min(t.width, comparedColumnsMax)] {
		if cell != "" && shapeOf(t.row.Fields[i].Text) == shapeOf([]byte(cell)) {
			return true
		}
	}
	return hasOnlyWords(t.row.Fields)
}

// mayBeInQuotes reports whether a field has kept a quote at its beginning that a spreadsheet might have written.
func mayBeInQuotes(f table.Field) bool {
	isUnclosed := !f.Quoted && bytes.HasPrefix(f.Text, []byte{'"'}) && bytes.Count(f.Text, []byte{'"'}) == 1
	return isUnclosed || f.IsInQuotes()
}

// removesDoubtfulQuotes reports whether a field has lost quotes that it did not need, in a table that no spreadsheet has written.
func removesDoubtfulQuotes(r *Reader, _ []byte) bool {
	t := r.table
	d := t.rows.Dialect()
	lacksQuotes := func(f table.Field) bool { return !f.Quoted && bytes.ContainsAny(f.Text, `,"`) }
	if !t.unlikeSheet && d.Quotes == table.QuotesAsNeeded {
		t.unlikeSheet = slices.ContainsFunc(t.row.Fields, lacksQuotes)
	}

	isFromDatabase := r.options.Escapes && r.options.Quotes == ""
	if !t.unlikeSheet && !isFromDatabase {
		return false
	}
	return slices.ContainsFunc(t.row.Fields, func(f table.Field) bool { return f.Quoted && (r.options.Escapes || !d.NeedsQuotes(f.Text)) })
}

// keepsEscapes reports whether a field has backslashes, and each is an escape that databases write. They double those of JSON.
func keepsEscapes(r *Reader, row []byte) bool {
	if r.options.Escapes || bytes.IndexByte(row, '\\') < 0 {
		return false
	}

	separator := r.table.rows.Dialect().Separator
	return slices.ContainsFunc(r.table.row.Fields, func(f table.Field) bool {
		cell := string(f.Text)
		rest := strings.ReplaceAll(cell, `\\`, "")
		isWindowsPath := strings.Index(rest, `:\`) == 1
		switch {
		case cell == table.NullEscape:
			return string(r.options.NullMarker) != cell
		case separator == "," || separator == ";" || f.Quoted || !strings.Contains(cell, `\`) || isWindowsPath:
			return false
		case strings.IndexByte(`{["`, cell[0]) >= 0:
			return !strings.Contains(rest, `\`)
		}
		return strings.Count(rest, `\`) == strings.Count(rest, `\n`)+strings.Count(rest, `\t`)+strings.Count(rest, `\r`)
	})
}
