package table

import (
	"bytes"
	"fmt"
	"strings"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
	"github.com/omnibus-kafka/omnibus/internal/number"
)

// A number such as 1.375 has the decimal sign that the other numbers of its column show, in the sample or in earlier rows.

// DecimalSigns has the signs that the numbers of each column have shown, by its name: ".", ",", or both.
type DecimalSigns map[string]string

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

// learnDecimalSign records the sign that a cell shows.
func (r *RowMapper) learnDecimalSign(field *column, cell []byte) {
	if r.columns.DecimalSign != "" {
		return
	}

	sign := shownSign(cell)
	if sign == "" || strings.Contains(field.numbers.shown, sign) {
		return
	}
	if _, notNumber := (&numberFormat{decimalSign: sign}).append(nil, cell); notNumber != nil {
		return
	}

	field.numbers.shown += sign
	if r.onDecimalSign != nil {
		r.onDecimalSign(field.name, field.numbers.shown)
	}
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
			if cell := row.Fields[field.index]; !r.isNull(cell) {
				r.learnDecimalSign(field, cell.Text)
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
	var seen commaTableSigns
	for _, row := range sample {
		cell := row.Fields[field.index]
		isNumber := field.form == Number || field.numbers.differsFromJSON(cell.Text)
		if !isNumber || r.isNull(cell) {
			continue
		}

		digits, _ := number.CutSign(strings.TrimSpace(string(cell.Text)))
		err := seen.add(&field.numbers, cell.Text)
		if field.numbers.decimalSignOf(digits) == "" {
			err = errAmbiguousNumber(cell.Text)
		}
		if err != nil {
			return cli.PrefixError(fmt.Sprintf("in line %d under %q, ", row.Number, field.name), err)
		}
	}
	return nil
}

func errAmbiguousNumber(cell []byte) error {
	return cli.BadInput("the separator in "+quoteCell(cell)+" could be a decimal sign or a thousands separator", "specify --decimal-sign . or --decimal-sign ,")
}

// commaTableSigns is what the numbers of a column have shown in a table whose cells are separated by commas. There, 1.234 counts as a
// fraction.
type commaTableSigns struct{ comma, ambiguousPoint bool }

// add returns an error if the column has both a decimal comma and a number such as 1.234, which then may be a whole one.
func (s *commaTableSigns) add(n *numberFormat, cell []byte) error {
	if !n.commas || n.decimalSign != "" {
		return nil
	}

	now := *s
	if bytes.IndexByte(cell, ',') >= 0 {
		now.comma = now.comma || n.decimalSignOf(string(cell)) == ","
	} else if !now.ambiguousPoint && len(cell) > 4 && cell[len(cell)-4] == '.' {
		now.ambiguousPoint = hasThousandsSeparators(strings.TrimLeft(string(cell), " +-"), ".")
	}
	if now.comma && now.ambiguousPoint {
		return cli.BadInput("with "+quoteCell(cell)+", the column has both a decimal comma and a point that is read as a decimal sign",
			"specify --decimal-sign , if points separate thousands, and check any rows that were already sent")
	}
	*s = now
	return nil
}
