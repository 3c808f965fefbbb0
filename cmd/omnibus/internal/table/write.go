package table

import (
	"bytes"
	"encoding/base64"
	"strconv"
	"time"
	"unicode/utf16"
	"unicode/utf8"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/envelope"
)

// formatVersion is the version of the Writer's format. testdata has a sample of each version, format-N.csv.
const formatVersion = 1

// exportColumns are the columns of a Writer in their order.
var exportColumns = [...]string{"partition", "offset", "timestamp", "key", "value", "headers"}

// These are the indexes in names.
const (
	atPartition = iota
	atOffset
	atTimestamp
	atKey
	atValue
	atHeaders
)

// CellMax is the maximum length of a cell in Excel, in UTF-16 code units. Excel silently cuts off the rest.
const CellMax = 32_767

// byteOrderMark makes Excel read the file as UTF-8.
const byteOrderMark = "\ufeff"

// lastMillis is the end of the year 9999, the last year in RFC 3339.
const lastMillis = 253_402_300_799_999

// A Writer writes records as rows. The zero value writes csv.
type Writer struct {
	// Separator is written between cells. 0 means a comma.
	Separator byte
	// LongCells is the number of cells longer than CellMax.
	LongCells int
	// ReformattedCells is the number of cells with numbers that a spreadsheet saves in another form.
	ReformattedCells int

	cell []byte // the last cell, without quotes
}

// AppendHeaderRow appends the first row, with a newline.
func (w *Writer) AppendHeaderRow(dst []byte) []byte {
	dst = append(dst, byteOrderMark...)
	for i, name := range exportColumns {
		dst = append(w.appendSeparator(dst, i), name...)
	}
	return append(dst, '\n')
}

// AppendRecord appends a record's row, with a newline. at is the record's offset. A zero timestamp becomes an empty cell.
func (w *Writer) AppendRecord(dst []byte, r *omnibus.Record, at int64) []byte {
	number, _ := r.Partition.Explicit()
	dst = strconv.AppendInt(dst, int64(number), 10)
	dst = strconv.AppendInt(w.appendSeparator(dst, atOffset), at, 10)
	dst = appendTime(w.appendSeparator(dst, atTimestamp), r.Timestamp)
	dst = w.appendContentCell(w.appendSeparator(dst, atKey), r.Key)
	dst = w.appendContentCell(w.appendSeparator(dst, atValue), r.Value)
	dst = w.appendSeparator(dst, atHeaders)
	if len(r.Headers) > 0 {
		w.cell = envelope.AppendHeaders(w.cell[:0], r.Headers)
		dst = w.appendCell(dst)
	}
	return append(dst, '\n')
}

// appendSeparator appends the separator before a column.
func (w *Writer) appendSeparator(dst []byte, column int) []byte {
	switch {
	case column == 0:
		return dst
	case w.Separator == 0:
		return append(dst, ',')
	}
	return append(dst, w.Separator)
}

func (w *Writer) appendContentCell(dst, content []byte) []byte {
	if isReformattedNumber(content, w.decimalSign()) {
		w.ReformattedCells++
	}
	w.cell = appendContent(w.cell[:0], content, w.decimalSign())
	return w.appendCell(dst)
}

// appendCell appends w.cell, with quotes if necessary.
func (w *Writer) appendCell(dst []byte) []byte {
	if len(w.cell) > CellMax && len(utf16.Encode([]rune(string(w.cell)))) > CellMax {
		w.LongCells++
	}
	return appendQuoted(dst, w.cell)
}

// decimalSign returns the decimal sign. Spreadsheets that separate cells by semicolons use the comma as decimal sign.
func (w *Writer) decimalSign() byte {
	if w.Separator == ';' {
		return ','
	}
	return '.'
}

// appendTime appends a time in RFC 3339 format, which spreadsheets do not change. Years with more than four digits have no
// such form, so these times are in milliseconds since 1970.
func appendTime(dst []byte, at time.Time) []byte {
	switch {
	case at.IsZero():
		return dst
	case at.UnixMilli() > lastMillis:
		return appendContent(dst, strconv.AppendInt(nil, at.UnixMilli(), 10), '.')
	}
	return at.UTC().AppendFormat(dst, "2006-01-02T15:04:05.000Z")
}

const (
	nullCell   = "null"
	base64Mark = "base64:"
	textMark   = '\''
	// digitsKept is the number of digits that a spreadsheet keeps in a number.
	digitsKept = 15
	// digitsShown is the number of digits that a spreadsheet shows in a fraction. It saves only these.
	digitsShown = 10
)

// appendContent appends the cell of a key or value, without quotes. point is the decimal sign.
func appendContent(dst, content []byte, point byte) []byte {
	switch {
	case content == nil:
		return append(dst, nullCell...)
	case !isSpreadsheetSafeText(content):
		return base64.StdEncoding.AppendEncode(append(dst, base64Mark...), content)
	case needsApostrophe(content, point):
		dst = append(dst, textMark)
	}
	return append(dst, content...)
}

// isSpreadsheetSafeText reports whether a spreadsheet can store the content.
func isSpreadsheetSafeText(content []byte) bool {
	for _, b := range content {
		if b < ' ' && b != '\t' && b != '\n' && b != '\r' {
			return false
		}
	}
	return utf8.Valid(content)
}

// needsApostrophe reports whether a spreadsheet or an ExportReader would misinterpret the text without an apostrophe.
func needsApostrophe(text []byte, point byte) bool {
	if len(text) == 0 {
		return false
	}
	switch text[0] {
	case textMark, '\t', '\r', '\n':
		return true
	}
	if string(text) == nullCell || bytes.HasPrefix(text, []byte(base64Mark)) || isFormula(text, point) || isAutoConverted(text, point) {
		return true
	}
	return len(text) < autoConvertedLenMax && autoConvertedPattern().Match(text)
}

// autoConvertedPattern matches text with letters or currency signs that spreadsheets convert to a truth value, an amount of money, a date
// or a time. For example, $5 becomes 5, (5) becomes -5, and MAY3 becomes the third of May.
var autoConvertedPattern = lazyRegexp(`(?i)^ *(true|false|` +
	`[-(]* *[$€£¥] *[-0-9.,]*[0-9][.,]*[ )]*|[-(]*[0-9][0-9.,]* *[$€£¥]?\)|-?[0-9][0-9.,]* *[$€£¥]|` +
	`[0-9][-0-9 ,./:]*` + month + `[-0-9 ,./:]*|` + month + `[- ,./:]*[0-9][-0-9 ,./:]*|` +
	`[0-9][-0-9/:. ]*([ap]m| [ap])|[0-9]{4}-[0-9]{2}-[0-9]{2}T[0-9]{2}:[0-9]{2}) *$`)

const (
	// month matches the names of months in the languages of many spreadsheets.
	month = `(jan|feb|mar|apr|may|jun|jul|aug|sept?|oct|nov|dec|` +
		`january|february|march|april|june|july|august|september|october|november|december|` +
		`januar|februar|mär|märz|mai|juni|juli|okt|oktober|dez|dezember|` +
		`janv|janvier|févr|février|mars|avr|avril|juin|juil|juillet|août|septembre|octobre|novembre|déc|décembre|` +
		`enero|febrero|marzo|abril|mayo|junio|julio|agosto|septiembre|octubre|noviembre|diciembre)`
	autoConvertedLenMax = 40
)

// isReformattedNumber reports whether a cell is a number that a spreadsheet saves in another form, such as 15.4 for 15.40. Such
// a cell gets no apostrophe, because as text it would be missing in the sum of its column.
func isReformattedNumber(cell []byte, point byte) bool {
	cell = bytes.TrimPrefix(cell, []byte{'-'})
	whole, rest := leadingDigits(cell)
	switch {
	case len(cell) > 1 && cell[0] == point && isNumber(cell[1:], point): // .5
		return true
	case len(rest) == 0 || !isNumber(cell, point):
		return false
	}
	fraction, rest := leadingDigits(rest[1:])
	return len(rest) > 0 || cell[len(cell)-1] == '0' || whole+fraction > digitsShown
}

// isFormula reports whether a spreadsheet may execute the text as a formula. Some spreadsheets skip blanks before the sign,
// and Japanese ones also accept full-width signs.
func isFormula(text []byte, point byte) bool {
	text = bytes.TrimLeft(text, " \t\r\n")
	first, _ := utf8.DecodeRune(text)
	switch first {
	case '=', '+', '@', '＝', '＋', '－', '＠':
		return true
	case '-':
		return !isNumber(text[1:], point)
	}
	return false
}

// isNumber reports whether the text is a decimal number without a sign.
func isNumber(text []byte, point byte) bool {
	whole, rest := leadingDigits(text)
	if fraction, ok := bytes.CutPrefix(rest, []byte{point}); ok && whole > 0 {
		whole, rest = leadingDigits(fraction)
		if whole == 0 {
			return false
		}
	}
	return whole > 0 && (len(rest) == 0 || isExponent(rest))
}

func isExponent(text []byte) bool {
	if text[0] != 'e' && text[0] != 'E' {
		return false
	}
	text = text[1:]
	if len(text) > 0 && (text[0] == '-' || text[0] == '+') {
		text = text[1:]
	}
	n, rest := leadingDigits(text)
	return n > 0 && len(rest) == 0
}

// leadingDigits returns the number of digits at the beginning of text, and the rest of text.
func leadingDigits(text []byte) (count int, rest []byte) {
	for count < len(text) && '0' <= text[count] && text[count] <= '9' {
		count++
	}
	return count, text[count:]
}

// isAutoConverted reports whether a spreadsheet would read the text as a number, a date or a time, and save another text.
// Examples are 42 for 007, 120000 for the id 12E4, a rounded number for a long id, and a day of this year for 1/2. Numbers
// in the form that programs print are not affected.
func isAutoConverted(text []byte, point byte) bool {
	bare := bytes.TrimPrefix(bytes.TrimLeft(text, " "), []byte{'-'})
	if whole, _ := leadingDigits(bare); whole == 0 || len(bytes.Trim(bare, "0123456789.,:/%+-eE ")) > 0 {
		return false
	}
	text = bytes.TrimPrefix(text, []byte{'-'})
	whole, rest := leadingDigits(text)
	switch {
	case !isNumber(text, point):
		return bytes.Count(text, []byte{'.'}) != 3 // an IP address is not converted
	case whole > 1 && text[0] == '0':
		return true
	case len(rest) == 0:
		return whole > digitsKept
	}
	exponent, behind := leadingDigits(rest[1:])
	return rest[0] != point && exponent > 0 && len(behind) == 0
}

// appendQuoted appends a cell, with quotes as in RFC 4180. It also quotes cells that contain another common separator, so
// that readers need not guess the separator.
func appendQuoted(dst, cell []byte) []byte {
	isPadded := len(cell) > 0 && (cell[0] == ' ' || cell[len(cell)-1] == ' ')
	if !isPadded && !bytes.ContainsAny(cell, "\",;|\t\r\n") {
		return append(dst, cell...)
	}
	dst = append(dst, '"')
	for {
		part, rest, found := bytes.Cut(cell, []byte{'"'})
		dst = append(dst, part...)
		if !found {
			return append(dst, '"')
		}
		dst = append(dst, `""`...)
		cell = rest
	}
}
