package table

import (
	"bytes"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
	"github.com/omnibus-kafka/omnibus/internal/timestamp"
)

// This file checks that the first row has the names, and that no other row has.

// cellTypePattern has a letter for each cell of a row: n for a number, t for a time, w for words, and a blank for nothing.
type cellTypePattern string

func cellTypePatternOf(fields []Field) cellTypePattern {
	var kinds []byte
	for _, field := range fields[:usedColumnCount(fields)] {
		text, kind := bytes.TrimSpace(field.Text), byte('w')
		if len(text) == 0 {
			kind = ' '
		} else if number := bytes.TrimPrefix(text, []byte{'-'}); isNumber(number, '.') || isNumber(number, ',') {
			kind = 'n'
		} else if bytes.ContainsAny(text, "0123456789") {
			if _, _, ok := timestamp.ParseAny(string(text)); ok {
				kind = 't'
			}
		}
		kinds = append(kinds, kind)
	}
	return cellTypePattern(kinds)
}

func (s cellTypePattern) hasNumbersOrTimes() bool { return strings.ContainsAny(string(s), "nt") }

func (s cellTypePattern) allOfKind(kind string) bool {
	return s != "" && strings.Trim(string(s), kind) == ""
}

// sampleTypePatterns returns the shapes of the rows in the sample, and the numbers of their lines.
func (r *Reader) sampleTypePatterns(d dialect) (shapes []cellTypePattern, lines []uint64) {
	r.forEachSampleRow(d, func(_ int, fields []Field) bool {
		shapes, lines = append(shapes, cellTypePatternOf(fields)), append(lines, r.row.Number+r.sampledLine-1)
		return true
	})
	return shapes, lines
}

// checkHeaderIsNotData checks a first row that is a comment, or has numbers or times. These may be names, as in "region,2025,2026". So the
// result is an error only if the rows below show that they are not.
func (r *Reader) checkHeaderIsNotData(ctx context.Context) error {
	r.sampleLines = 0
	comment := bytes.HasPrefix(r.row.Bytes, []byte("# "))
	if shapes, _ := r.sampleTypePatterns(r.dialect); len(shapes) == 0 || !comment && !shapes[0].hasNumbersOrTimes() {
		return nil
	}
	r.sampleLines = 1
	if err := r.awaitLines(ctx, 1); err != nil {
		return err
	}
	shapes, _ := r.sampleTypePatterns(r.dialect)
	first, dataBelow := shapes[0], len(shapes) > 1 && shapes[1].hasNumbersOrTimes()
	if dataBelow && shapes[1] == first && first[:1].hasNumbersOrTimes() && !first.allOfKind("n") && !r.config.HeaderGiven {
		return cli.BadInput("this is not a header row: it has numbers or times in the same columns as the next row",
			"put a header row above it, or add --csv-header if these are the column names")
	}
	if !dataBelow && r.config.Separator == "" {
		if err := r.fillSample(ctx); err != nil {
			return err
		}
		if line := r.findHeaderBelow(); line > 0 {
			return cli.BadInput(fmt.Sprintf("this is not a header row: line %d looks like one", line),
				fmt.Sprintf("--skip-lines %d skips the lines above the header row; if these are the column names, add --field-separator", line-1))
		}
	}
	if !r.config.HeaderGiven && !(comment && dataBelow) { // numpy writes "# " before the names
		r.warnHeaderLikeData(r.row.Seq)
	}
	return nil
}

// titleRowsMax is the number of rows in which findHeaderBelow searches.
const titleRowsMax = 20

// findHeaderBelow returns the line of a row in the sample that has only words, with data below it that is unlike the row above. It
// returns 0 if there is none.
func (r *Reader) findHeaderBelow() uint64 {
	for _, separator := range append([]string{r.dialect.separator}, strings.Split(usualSeparators, "")...) {
		shapes, lines := r.sampleTypePatterns(r.newDialect(separator))
		for i := 1; i < min(len(shapes)-1, titleRowsMax); i++ {
			below := shapes[i+1:]
			if len(shapes[i]) > 1 && shapes[i].allOfKind("w") && (shapes[i-1] != below[0] || lines[i] > lines[i-1]+1) &&
				!slices.ContainsFunc(below, func(s cellTypePattern) bool { return !s.hasNumbersOrTimes() }) {
				return lines[i]
			}
		}
	}
	return 0
}

// checkFirstDataRow compares the first row of data with the names.
func (r *Reader) checkFirstDataRow() {
	if !r.config.HeaderGiven && r.row.Number > r.namesAt+1 && len(r.row.Fields) > 1 && cellTypePatternOf(r.row.Fields).allOfKind("w") {
		r.warnHeaderBelow(r.row.Seq, r.row.Number)
	}
	separator, longer := r.dialect.separator, LikelySeparator(r.namesRow)
	if r.config.Separator == "" && strings.Contains(longer, separator) && strings.Trim(longer, separator) != "" &&
		bytes.Count(r.row.Bytes, []byte(longer)) >= bytes.Count(r.namesRow, []byte(longer)) {
		advice := fmt.Sprintf("have %q between their cells, but were split at %q: if that is wrong, add --field-separator '%s'", longer, separator, longer)
		r.warn(noteSeparator, "the names and the row at %s "+strings.ReplaceAll(advice, "%", "%%"))
	}
}

// headerBloomFilter rules out nearly every cell that is not one of the names. It has a bit for each first byte and length.
type headerBloomFilter [32]uint64

func newHeaderBloomFilter(names []Field) (f headerBloomFilter) {
	for _, name := range names {
		bare := bytes.TrimSpace(name.Text)
		for _, spelled := range [][]byte{name.Text, bare, bytes.ToLower(bare), bytes.ToUpper(bare)} {
			word, bit := f.bitFor(spelled)
			*word |= bit
		}
	}
	return f
}

func (f *headerBloomFilter) bitFor(text []byte) (word *uint64, bit uint64) {
	if len(text) == 0 {
		return &f[0], 1
	}
	return &f[text[0]&31], 1 << (len(text) & 63)
}

func (f *headerBloomFilter) mayHave(text []byte) bool {
	word, bit := f.bitFor(text)
	return *word&bit != 0
}

// resemblesHeader reports whether at least half of the row's cells are column names.
func (r *Reader) resemblesHeader() bool {
	others := 0
	for _, field := range r.row.Fields {
		if !r.isName(field.Text) {
			if others++; 2*others > len(r.row.Fields) {
				return false
			}
		}
	}
	return true
}

// checkRepeatedHeader checks whether the row has names again, as where files were concatenated. The same ones are skipped. After other
// ones, no row can be read. To keep it cheap, a row is examined only if one of its first two cells is a name.
func (r *Reader) checkRepeatedHeader() (skip bool, err error) {
	first, second := r.row.Fields[0].Text, r.row.Fields[min(1, len(r.row.Fields)-1)].Text
	named := r.nameFilter.mayHave(first) && r.isName(first) || r.nameFilter.mayHave(second) && len(second) > 0 && r.isName(second)
	if !r.hadBOM && !(named && r.resemblesHeader()) {
		r.checkWordsAmongValues()
		return false, nil
	}
	names := ColumnNamesOf(r.row.Fields)
	switch {
	case slices.Equal(names, r.names), len(names) > 1 && slices.EqualFunc(names, r.names, strings.EqualFold):
		r.warn(noteNames, "rows that repeat the column names were skipped, the first at %s")
		r.StopComparingRows()
		return true, nil
	case len(names) > 1 && (slices.Equal(names.lowercaseSorted(), r.names.lowercaseSorted()) || r.hadBOM && cellTypePatternOf(r.row.Fields).allOfKind("w")):
		r.sourceErr = cli.BadInput(fmt.Sprintf("another table begins at line %d, with the columns %s", r.row.Number, names),
			"pass the files as arguments instead of concatenating them")
		r.saveLaterNames()
	case len(names) > 1:
		r.checkOtherHeader(names)
	}
	return false, r.sourceErr
}

// lowercaseSorted returns the names in lower case, sorted.
func (c ColumnNames) lowercaseSorted() []string {
	list := make([]string, len(c))
	for i, name := range c {
		list[i] = strings.ToLower(name)
	}
	slices.Sort(list)
	return list
}
