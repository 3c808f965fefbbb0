package table

import (
	"bytes"
	"fmt"
	"slices"
)

// Some programs end each row with a separator that the names lack. But a row looks the same if its last cell is empty, and the comma of a
// number such as 1,200.00 has pushed that out.

// settleSurplus decides with how many empty fields the rows may end. The rows are at least as wide as the names.
func (r *Reader) settleSurplus(rows []Row) {
	s := &r.source
	width := len(s.columns)
	if last := len(rows) - 1; last > 0 && len(rows[last].Fields) == width { // a file may end before its final separator
		rows = rows[:last]
	}

	surplus := commonSurplus(rows, width)
	if surplus > 0 && r.doubtsFinalSeparators(surplus) {
		s.splitNumbers = r.checkSplitNumbers(rows)
	}
	if s.splitNumbers == nil {
		s.surplus = surplus
	}
}

// commonSurplus returns the number of empty fields that all rows have after the last column. If only some rows have one, it may be
// their last cell, which a separator without quotes has pushed out.
func commonSurplus(rows []Row, width int) int {
	if len(rows) == 0 {
		return 0
	}

	surplus := ColumnsMax
	for _, row := range rows {
		surplus = min(surplus, len(row.Fields)-row.widthWithoutSurplus(width))
	}
	return surplus
}

// doubtsFinalSeparators reports whether the separator may be a part of numbers, and neither a flag nor an earlier file says otherwise.
func (r *Reader) doubtsFinalSeparators(surplus int) bool {
	return r.splitter.Separator == "," && r.config.Separator == "" && surplus > r.source.earlierSurplus
}

// checkSplitNumbers returns an error if each row has two neighbouring cells that also read as one number.
func (r *Reader) checkSplitNumbers(rows []Row) error {
	if slices.ContainsFunc(rows, func(row Row) bool { return r.splitNumber(row) == nil }) {
		return nil
	}
	return fmt.Errorf("each row has a field more than the names, and two cells that may be one number, such as %s in line %d: "+
		"put quotes around such numbers, or add --field-separator , if the rows just end with a separator", r.splitNumber(rows[0]), rows[0].Number)
}

// splitNumber returns the first two neighbouring cells of a row that read as one number, or nil.
func (r *Reader) splitNumber(row Row) []byte {
	const units = "$€£¥%()"
	showsPoint := func(f Field) bool {
		return isNumber(bytes.TrimPrefix(f.Text, []byte{'-'}), '.') && shownSign(f.Text) == "."
	}
	signs := []string{".", ","}
	if r.config.DecimalSign != "" {
		signs = []string{r.config.DecimalSign}
	} else if slices.ContainsFunc(row.Fields, showsPoint) {
		signs = []string{"."}
	}

	for i, right := range row.Fields[1:] {
		left := row.Fields[i]
		if left.Quoted || right.Quoted || len(left.Text) == 0 || len(right.Text) == 0 {
			continue
		}

		joined := slices.Concat(left.Text, []byte{','}, right.Text)
		digits := bytes.TrimLeft(bytes.TrimRight(joined, units), units+"-")
		if slices.ContainsFunc(signs, func(sign string) bool { return isNumberWithSign(digits, sign) }) {
			return joined
		}
	}
	return nil
}

// SplitNumbers returns an error if the sample's rows may have been shifted by commas in numbers. They then have a field too many.
func (r *Reader) SplitNumbers() error { return r.source.splitNumbers }
