package table

import (
	"bytes"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"
)

// This file compares the first rows of data with the header row, and with each other. It only adds notes, so it never waits for rows.

// comparedRows is the number of rows of data that are compared.
const comparedRows = 20

// firstRows is what the first rows of data in a source have shown.
type firstRows struct {
	left      int  // rows still to compare
	count     int  // rows compared
	hasValues bool // the first has a cell with a valueKind
	// digitColumn is the number, from 1, of a column in which the first row has a number or a time, or 0.
	digitColumn int
	wordRows    int // rows with a word in that column

	// If the first row may be column names, words has its cells. valuesBelow counts the values under each, and is -1 after other text.
	words       ColumnNames
	valuesBelow []int
	seq, number uint64
}

// valuePattern has a group for each kind of text that is hardly ever a column's name: an e-mail address, a UUID or hash or
// IPv6 address, a URL, a price or percentage, and an IPv4 address.
var valuePattern = regexp.MustCompile(`^(?:([^@\s]+@[^@\s]+\.\pL+)|((?i:[0-9a-f-]{32,}|[0-9a-f]*:[0-9a-f]*:[0-9a-f:]+))|(\w+://\S+)|` +
	`(-?\p{Sc} ?[\d.,]+|-?[\d.,]+ ?[\p{Sc}%])|(\d+\.\d+\.\d+\.\d+))$`)

// valueKind returns a number for the kind of value in a cell, or 0 for words and for nothing.
func valueKind(cell string) int {
	if len(cell) > 256 { // long texts would delay the first records
		return 0
	}
	if kind := cellTypePatternOf([]Field{{Text: []byte(cell)}}); kind.hasNumbersOrTimes() {
		return int(kind[0])
	}
	if groups := valuePattern.FindStringSubmatch(cell); groups != nil {
		return 1 + slices.Index(groups[1:], cell)
	}
	return 0
}

var digitRuns = regexp.MustCompile(`\d+`)

// lookAlike reports whether two cells are values of one kind, or differ at most in their digits, as SKU-1 and SKU-20 do.
func lookAlike(a, b string) bool {
	if a == "" || b == "" {
		return false
	}
	if kind := valueKind(a); kind != 0 {
		return kind == valueKind(b)
	}
	return a[0] == b[0] && digitRuns.ReplaceAllString(a, "0") == digitRuns.ReplaceAllString(b, "0")
}

// mayNameValues reports whether a cell above values may be their name, and not the mark of a missing one.
func (r *Reader) mayNameValues(cell string) bool {
	first, _ := utf8.DecodeRuneInString(cell)
	missing := []string{"na", "n/a", "n.a.", "nan", "nat", "inf", "null", "nil", "none", "unknown", "missing", "tbd", "true", "false"}
	return unicode.IsLetter(first) && !slices.Contains(missing, strings.ToLower(cell)) && cell != string(r.config.NullMarker)
}

// compareFirstRows compares a row of data with the rows above it.
func (r *Reader) compareFirstRows() {
	h, cells := &r.head, ColumnNamesOf(r.row.Fields[:min(len(r.row.Fields), comparedColumns)])
	if h.count++; h.count == 1 {
		h.hasValues = slices.ContainsFunc(cells, func(cell string) bool { return valueKind(cell) != 0 })
		h.digitColumn = 1 + slices.IndexFunc(cells, func(cell string) bool {
			return cell != "" && cell[0] <= '9' && cellTypePatternOf([]Field{{Text: []byte(cell)}}).hasNumbersOrTimes()
		})
		if !r.config.Header && slices.EqualFunc(cells, []string{"key", "value"}, strings.EqualFold) {
			r.warnHeaderSent(r.row.Seq, r.row.Number)
		}
		if !h.hasValues {
			h.words, h.valuesBelow, h.seq, h.number = cells, make([]int, len(cells)), r.row.Seq, r.row.Number
		}
	}
	for i, cell := range cells {
		if i < len(r.names) && !r.config.HeaderGiven && lookAlike(r.names[i], cell) {
			r.warnHeaderLikeData(r.baseSeq + r.namesAt)
			r.StopComparingRows()
			return
		}
		switch {
		case h.count == 1 || i >= len(h.words) || cell == "":
		case lookAlike(h.words[i], cell):
			h.words = nil
		case valueKind(cell) != 0 && h.valuesBelow[i] >= 0:
			h.valuesBelow[i]++
		case r.mayNameValues(cell):
			h.valuesBelow[i] = -1
		}
	}
	if h.left--; h.left == 0 {
		r.reportFirstRows()
	}
}

// comparedColumns limits the cost for wide tables.
const comparedColumns = 100

// reportFirstRows adds a note if the first row of data has only words, and one of them is above a column of values.
func (r *Reader) reportFirstRows() {
	h := &r.head
	for i, word := range h.words {
		switch {
		case h.valuesBelow[i] < 2 || !r.mayNameValues(word) || r.config.HeaderGiven:
		case r.config.Header && h.number == 1: // the names are those of the log's previous file, which has its own note
		case r.config.Header:
			r.warnHeaderBelow(h.seq, h.number)
		default:
			r.warnHeaderSent(h.seq, h.number)
		}
	}
	r.StopComparingRows()
}

// StopComparingRows turns off the notes about the first rows of this source, because their meaning is known or was reported.
func (r *Reader) StopComparingRows() { r.head.left, r.head.words = 0, nil }

func (r *Reader) warnHeaderSent(seq, number uint64) {
	r.warnAt(noteHeaderSent, seq, fmt.Sprintf("the row at %%s looks like a header row, but was sent as data: --skip-lines %d skips it, "+
		"and --value-json or --csv-header reads it as the column names", number))
}

func (r *Reader) warnHeaderLikeData(seq uint64) {
	r.warnAt(noteNoNames, seq, "the row at %s looks like data or a title, but was used as the header row: put column names above the data, "+
		"or skip a title with --skip-lines; --csv-header silences this note")
}

func (r *Reader) warnHeaderBelow(seq, number uint64) {
	r.warnAt(noteNoNames, seq, "the row at %s may be the header row, but was sent as data: if there is a title above it, add --skip-lines "+
		fmt.Sprint(number-1)+"; --csv-header confirms that the first row is the header row")
}

// isName reports whether a cell is one of the column names.
func (r *Reader) isName(cell []byte) bool {
	cell = bytes.TrimSpace(cell)
	return r.nameFilter.mayHave(cell) && slices.ContainsFunc(r.names, func(name string) bool { return strings.EqualFold(name, string(cell)) })
}

// checkOtherHeader adds a note about a row of words of which half are column names. One name is enough in a table that has values.
func (r *Reader) checkOtherHeader(cells ColumnNames) {
	var known []string
	for _, cell := range cells.lowercaseSorted() {
		if valueKind(cell) != 0 {
			return
		}
		if cell != "" && r.isName([]byte(cell)) {
			known = append(known, cell)
		}
	}
	if n := len(slices.Compact(known)); 2*n >= len(cells) && (n > 1 || r.head.hasValues) {
		r.warn(noteOtherHeader, "the row at %s looks like the header row of another table, but it and the rows below it were read with the first "+
			"table's columns: pass the files as arguments instead of concatenating them")
		r.StopComparingRows()
	}
}

// checkWordsAmongValues adds a note about a row that has only words, although the first row of data has a number or a time.
func (r *Reader) checkWordsAmongValues() {
	fields, column := r.row.Fields, r.head.digitColumn
	if column == 0 || column > len(fields) || len(fields[column-1].Text) == 0 || fields[column-1].Text[0] <= '9' {
		return
	}
	isData := func(f Field) bool { return !r.mayNameValues(string(f.Text)) || valueKind(string(f.Text)) != 0 }
	if len(fields) > 1 && !slices.ContainsFunc(fields, isData) {
		r.warn(noteOtherHeader, "the row at %s has only words, unlike the first row of data: if it is the header row of another table, "+
			"pass the files as arguments instead of concatenating them")
		r.StopComparingRows()
	}
	// A column with many words is not one of numbers, and examining each of its rows would be slow.
	if r.head.wordRows++; r.head.wordRows == comparedRows {
		r.head.digitColumn = 0
	}
}
