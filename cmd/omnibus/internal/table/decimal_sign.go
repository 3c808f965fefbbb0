package table

import (
	"bytes"
	"fmt"
	"strings"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
	"github.com/omnibus-kafka/omnibus/internal/number"
)

// A number such as 1.375 has the decimal sign that the other numbers of its column show, in the sample or in earlier rows.

// DecimalSigns has the signs that the numbers of each column have shown, by its name: ".", ",", both, or assumedPoint.
type DecimalSigns map[string]string

// assumedPoint stands for a column that has shown no sign, but whose numbers were sent as if it had shown a point.
const assumedPoint = "assumed"

// shownSign returns the decimal sign that a cell shows beyond doubt if it is a number, or "".
func shownSign(cell []byte) string {
	last := bytes.LastIndexAny(cell, ".,")
	if last < 0 {
		return ""
	}

	sign := "."
	other := ","
	if cell[last] == ',' {
		sign = ","
		other = "."
	}

	before := bytes.TrimLeft(cell[:last], " +-(")
	whole, rest := leadingDigits(before)
	fraction, _ := leadingDigits(cell[last+1:])
	mayBeGrouped := fraction == 3 && len(rest) == 0 && whole >= 1 && whole <= 3 && before[0] != '0'
	switch {
	case bytes.IndexByte(before, cell[last]) >= 0: // only a separator of thousands comes twice
		return other
	case mayBeGrouped:
		return ""
	}
	return sign
}

// holdsNumbers reports whether the column's cells may become numbers.
func (c *column) holdsNumbers() bool {
	return c.form == Number || c.form == Any || c.form.has(OrNumber)
}

// newSign returns the decimal sign of a number if the column has not shown it before, or else "".
func (n *numberFormat) newSign(cell []byte) string {
	if n.decimalSign != "" {
		return ""
	}

	sign := shownSign(cell)
	if sign == "" || strings.Contains(n.shown, sign) || !isNumberWithSign(cell, sign) {
		return ""
	}
	return sign
}

// learnDecimalSign records a result of newSign, or assumedPoint. A sign that is shown replaces the assumption.
func (r *RowMapper) learnDecimalSign(field *column, sign string) {
	if sign == "" {
		return
	}

	field.numbers.shown = strings.TrimPrefix(field.numbers.shown, assumedPoint) + sign
	if r.onDecimalSign != nil {
		r.onDecimalSign(field.name, field.numbers.shown)
	}
}

// checkDecimalSign learns from a cell that is about to be sent. It returns an error if the cell shows that earlier ones were misread.
func (r *RowMapper) checkDecimalSign(field *column, cell []byte) error {
	n := &field.numbers
	sign := n.newSign(cell)
	if sign == "," && n.shown == assumedPoint {
		return cli.BadInput("with "+quoteCell(cell)+", the column has both a decimal comma and a point that is read as a decimal sign",
			"specify --decimal-sign , if points separate thousands, and check any rows that were already sent")
	}

	hasNoSign := sign == "" && n.shown == "" && n.decimalSign == ""
	if hasNoSign && n.assumesPoint() && hasAmbiguousPoint(cell) {
		sign = assumedPoint
	}
	r.learnDecimalSign(field, sign)
	return nil
}

// hasAmbiguousPoint reports whether a cell is a number such as 1.375.
func hasAmbiguousPoint(cell []byte) bool {
	return bytes.IndexByte(cell, '.') >= 0 && hasThousandsSeparators(strings.Trim(string(cell), " +-()"), ".")
}

// ShareDecimalSigns makes the mapper use the signs that the reader knows from earlier parts of the table, and tell it of new ones.
func (r *RowMapper) ShareDecimalSigns(rows *Reader) {
	for i := range r.fields {
		field := &r.fields[i]
		field.numbers.shown = rows.source.decimalSigns[field.name]
	}
	r.onDecimalSign = rows.saveDecimalSign
}

// LearnDecimalSigns reads the signs of all columns from a sample. The error names a number that stays ambiguous.
func (r *RowMapper) LearnDecimalSigns(sample []Row) (ambiguous error) {
	for i := range r.fields {
		field := &r.fields[i]
		if !field.holdsNumbers() {
			continue
		}

		for _, row := range sample {
			if cell := row.Fields[field.index]; !r.isNull(&cell) {
				r.learnDecimalSign(field, field.numbers.newSign(cell.Text))
			}
		}
		if ambiguous == nil {
			ambiguous = r.findAmbiguousNumber(field, sample)
		}
	}
	return ambiguous
}

// findAmbiguousNumber returns the error of the column's first cell that needs --decimal-sign.
func (r *RowMapper) findAmbiguousNumber(field *column, sample []Row) error {
	for _, row := range sample {
		cell := row.Fields[field.index]
		isNumber := field.form == Number || field.numbers.differsFromJSON(cell.Text)
		if !isNumber || r.isNull(&cell) {
			continue
		}

		digits, _ := number.CutSign(strings.TrimSpace(string(cell.Text)))
		if field.numbers.decimalSignOf(digits) == "" {
			return cli.PrefixError(fmt.Sprintf("in line %d under %q, ", row.Number, field.name), errAmbiguousNumber(cell.Text))
		}
	}
	return nil
}

func errAmbiguousNumber(cell []byte) error {
	return cli.BadInput("the separator in "+quoteCell(cell)+" could be a decimal sign or a thousands separator", "specify --decimal-sign . or --decimal-sign ,")
}
