package table

import (
	"bytes"
	"strings"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
	"github.com/omnibus-kafka/omnibus/internal/number"
)

// numbers defines how the numbers of a table are written.
type numbers struct {
	decimalSign string // empty if not given
	commas      bool   // commas separate the cells, so they are hardly decimal signs
	bySchema    bool   // a schema defines which columns are numbers
}

// asText returns the advice for a cell that is not a number.
func (n numbers) asText() string {
	if n.bySchema {
		return "the schema wants a number"
	}
	return "to keep it as text, leave its column out of --number-columns"
}

// append appends a cell's number as JSON. It copies the digits, because a float64 would lose some digits of a long id.
func (n numbers) append(dst, cell []byte) ([]byte, error) {
	if n.isJSON(cell) {
		return append(dst, cell...), nil
	}
	return n.appendConverted(dst, cell)
}

// isJSON reports whether the cell is a plain number that means the same in JSON, as nearly all numbers in tables are.
func (n numbers) isJSON(cell []byte) bool {
	cell = bytes.TrimPrefix(cell, []byte{'-'})
	whole, rest := digits(cell)
	switch {
	case whole == 0, whole > 1 && cell[0] == '0':
		return false
	case len(rest) == 0:
		return true
	case rest[0] != '.', n.decimalSign == ",":
		return false
	}
	fraction, rest := digits(rest[1:])
	mayBeGrouped := fraction == 3 && !n.commas && n.decimalSign == ""
	return fraction > 0 && len(rest) == 0 && !mayBeGrouped
}

// appendConverted is append for a number in any form.
func (n numbers) appendConverted(dst, cell []byte) ([]byte, error) {
	text, negative := number.Sign(strings.TrimSpace(string(cell)))
	sign := n.sign(text)
	if sign == "" {
		return dst, cli.BadInput("the sign in "+shown(cell)+" may stand before decimals or between thousands", "say --decimal-sign . or --decimal-sign ,")
	}
	whole, fraction, _ := strings.Cut(text, sign)
	whole = ungrouped(whole, sign)
	plain := number.Join(whole, fraction)
	switch {
	case !isNumber([]byte(plain), '.'), strings.Contains(whole, "."):
		return dst, cli.BadInput(shown(cell)+" is no number", "correct it, or say --null-marker if it stands for nothing; "+n.asText())
	case len(whole) > 1 && whole[0] == '0':
		return dst, cli.BadInput(shown(cell)+" begins with a zero, which a number would lose", n.asText())
	}
	if negative {
		dst = append(dst, '-')
	}
	return append(dst, plain...), nil
}

// sign returns the decimal sign of a number, or "" if it is ambiguous. It is known if the number has both kinds of signs,
// or one of them twice.
func (n numbers) sign(text string) string {
	point, comma := strings.LastIndex(text, "."), strings.LastIndex(text, ",")
	switch {
	case n.decimalSign != "":
		return n.decimalSign
	case point >= 0 && comma > point, strings.Count(text, ".") > 1:
		return ","
	case comma >= 0 && point > comma, strings.Count(text, ",") > 1:
		return "."
	case comma >= 0 && !isGrouped(text, ","): // groups of thousands have three digits
		return ","
	case comma >= 0, !n.commas && isGrouped(text, "."):
		return ""
	}
	return "."
}

// ungrouped returns a whole number without its thousands separators.
func ungrouped(whole, decimalSign string) string {
	others := []string{",", " ", "\u00a0", "\u202f", "'", "’"}
	if decimalSign == "," {
		others[0] = "."
	}
	for _, separator := range others {
		if isGrouped(whole, separator) {
			return strings.ReplaceAll(whole, separator, "")
		}
	}
	return whole
}

// isGrouped reports whether text is a number such as 1.234 or 1.234.567, with this separator.
func isGrouped(text, separator string) bool {
	if !strings.Contains(text, separator) {
		return false
	}
	for i, group := range strings.Split(text, separator) {
		count, rest := digits([]byte(group))
		if len(rest) > 0 || count > 3 || i > 0 && count < 3 || count == 0 || group[0] == '0' && i == 0 {
			return false
		}
	}
	return true
}
