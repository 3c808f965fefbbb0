package table

import (
	"bytes"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/go-json-experiment/json/jsontext"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
	"github.com/omnibus-kafka/omnibus/internal/number"
	"github.com/omnibus-kafka/omnibus/internal/timestamp"
)

// numberFormat defines how the numbers of a column are written.
type numberFormat struct {
	decimalSign string // empty if not given
	shown       string // as in DecimalSigns
	commas      bool   // commas separate the cells
	bySchema    bool   // a schema defines which columns are numbers
}

// notNumberHint returns the advice for a cell that is not a number.
func (n *numberFormat) notNumberHint() string {
	if n.bySchema {
		return "the schema requires a number"
	}
	return "to keep it as text, remove its column from --number-columns"
}

// append appends a cell's number as JSON. It copies the digits, because a float64 would lose some digits of a long id.
func (n *numberFormat) append(dst, cell []byte) ([]byte, error) {
	if n.isValidJSONNumber(cell) {
		return append(dst, cell...), nil
	}
	return n.appendConverted(dst, cell)
}

// isValidJSONNumber reports whether the cell is a plain number that means the same in JSON, as nearly all numbers in tables are.
func (n *numberFormat) isValidJSONNumber(cell []byte) bool {
	switch decimals, isPlain := plainDecimals(cell); {
	case !isPlain:
		return false
	case decimals == 0:
		return true
	case n.decimalSign != "":
		return n.decimalSign == "."
	default:
		return decimals != 3 || n.shown == "." || n.assumesPoint()
	}
}

// assumesPoint reports whether 1.375 is a fraction only because the column has shown no sign, and commas separate the cells. Programs
// that write a decimal comma nearly always choose another separator.
func (n *numberFormat) assumesPoint() bool {
	return n.commas && (n.shown == "" || n.shown == assumedPoint)
}

// isNumberWithSign reports whether a cell is a number if it has this decimal sign.
func isNumberWithSign(cell []byte, decimalSign string) bool {
	_, err := (&numberFormat{decimalSign: decimalSign}).append(nil, cell)
	return err == nil
}

// plainDecimals returns the number of digits after the point, if the cell is a number of JSON without an exponent.
func plainDecimals(cell []byte) (decimals int, isPlain bool) {
	cell = bytes.TrimPrefix(cell, []byte{'-'})
	whole, rest := leadingDigits(cell)
	switch {
	case whole == 0, whole > 1 && cell[0] == '0':
		return 0, false
	case len(rest) == 0:
		return 0, true
	case rest[0] != '.':
		return 0, false
	}

	decimals, rest = leadingDigits(rest[1:])
	return decimals, decimals > 0 && len(rest) == 0
}

// differsFromJSON reports whether a cell may be a number whose separators have another meaning than in JSON.
func (n *numberFormat) differsFromJSON(cell []byte) bool {
	if !bytes.ContainsAny(cell, ".,") || len(bytes.Trim(cell, "0123456789.,-")) > 0 {
		return false
	}
	return n.decimalSign == "," || (jsontext.Value(cell).IsValid() && !n.isValidJSONNumber(cell))
}

// roundedNumber matches what a spreadsheet saves for a whole number of 12 to 20 digits, such as an id.
var roundedNumber = lazyRegexp(`^-?\d([.,]\d{1,8})?E\+1[1-9]$`)

// isRounded reports whether a cell looks like a long number whose last digits a spreadsheet has dropped.
func isRounded(cell []byte) bool {
	return len(cell) > 4 && cell[len(cell)-3] == '+' && roundedNumber().Match(cell)
}

// appendConverted is append for a number in any form.
func (n *numberFormat) appendConverted(dst, cell []byte) ([]byte, error) {
	text, negative := number.CutSign(strings.TrimSpace(string(cell)))
	sign := n.decimalSignOf(text)
	if sign == "" {
		return dst, errAmbiguousNumber(cell)
	}
	whole, fraction, _ := strings.Cut(text, sign)
	whole = stripThousandsSeparators(whole, sign)
	plain := number.JoinDecimal(whole, fraction)
	switch {
	case !isNumber([]byte(plain), '.'), strings.Contains(whole, "."):
		return dst, cli.BadInput(quoteCell(cell)+" is not a number", "correct it, or use --null-marker if it means null; "+n.notNumberHint())
	case len(whole) > 1 && whole[0] == '0':
		return dst, cli.BadInput(quoteCell(cell)+" begins with a zero, which a number would lose", n.notNumberHint())
	}
	if negative {
		dst = append(dst, '-')
	}
	return append(dst, plain...), nil
}

// decimalSignOf returns the decimal sign of a number, or "" if it is ambiguous. It is known if the number has both kinds of signs,
// or one of them twice, or if the column has shown one.
func (n *numberFormat) decimalSignOf(text string) string {
	point := strings.LastIndex(text, ".")
	comma := strings.LastIndex(text, ",")
	switch {
	case n.decimalSign != "":
		return n.decimalSign
	case point >= 0 && comma > point, strings.Count(text, ".") > 1:
		return ","
	case comma >= 0 && point > comma, strings.Count(text, ",") > 1:
		return "."
	case comma >= 0 && !hasThousandsSeparators(text, ","): // groups of thousands have three digits
		return ","
	case comma < 0 && (n.assumesPoint() || !hasThousandsSeparators(text, ".")):
		return "."
	case n.shown == "." || n.shown == ",":
		return n.shown
	}
	return ""
}

// stripThousandsSeparators returns a whole number without its thousands separators.
func stripThousandsSeparators(whole, decimalSign string) string {
	others := []string{",", " ", "\u00a0", "\u202f", "'", "’"}
	if decimalSign == "," {
		others[0] = "."
	}
	for _, separator := range others {
		if hasThousandsSeparators(whole, separator) {
			return strings.ReplaceAll(whole, separator, "")
		}
	}
	return whole
}

// hasThousandsSeparators reports whether text is a number such as 1.234 or 1.234.567, with this separator.
func hasThousandsSeparators(text, separator string) bool {
	if !strings.Contains(text, separator) {
		return false
	}
	for i, group := range strings.Split(text, separator) {
		count, rest := leadingDigits([]byte(group))
		fits := count == 3
		if i == 0 {
			fits = count >= 1 && count <= 3 && group[0] != '0'
		}
		if !fits || len(rest) > 0 {
			return false
		}
	}
	return true
}

const wantTime = "want a time such as 2026-11-22T19:00:00Z, or milliseconds since 1970"

// parseTime parses a timestamp. Its error is for cli.PrefixError.
func parseTime(text string, zone *time.Location) (time.Time, error) {
	text = strings.TrimSpace(text)
	if whole, ok := strings.CutSuffix(text, ".0"); ok && isDigits([]byte(whole)) { // pandas writes whole numbers so in a column with gaps
		text = whole
	}
	at, err := timestamp.Parse(text, zone)
	if _, explained := errors.AsType[*timestamp.Error](err); err == nil || explained {
		return at, err
	}
	return time.Time{}, invalidTimeError(text)
}

// invalidTimeError returns an error with the probable meaning of the text.
func invalidTimeError(text string) error {
	number, err := strconv.ParseFloat(text, 64)
	what := strconv.Quote(text)
	const show = "format the column as 2026-11-22 19:00:00 and save the table again"
	var day, month int
	_, notNumbers := fmt.Sscanf(strings.Replace(text, ".", "/", 2), "%d/%d/", &day, &month)
	switch {
	case notNumbers == nil && max(day, month) <= 12:
		return cli.BadInput(what+" can be read as day and month, or month and day", show)
	case notNumbers == nil && day <= 31:
		return cli.BadInput(what+" is not in the order year, month, day", show)
	case err != nil:
		return cli.BadInput(what+" is not a valid time", wantTime)
	case number > 0 && number < timestamp.DaysMax:
		return cli.BadInput(what+" is a number of days, as spreadsheets count them", show)
	}
	unit, ok := errors.AsType[*timestamp.UnitError](timestamp.CheckMillis(number))
	switch {
	case ok && unit.ToMillis == "":
		return cli.BadInput(what+" is a calendar time that was saved as a number", show)
	case ok:
		return cli.BadInput(what+" is in "+unit.Unit, "want milliseconds since 1970: in a spreadsheet, =A2"+unit.ToMillis)
	}
	return cli.BadInput(what+" is not a valid time", wantTime)
}
