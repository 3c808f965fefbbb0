package table

import (
	"encoding/binary"
	"math/bits"
	"unicode/utf8"
)

// splitSimple splits a line in one pass if it is a simple row, as nearly all are: it is complete, it is UTF-8 without control
// characters and backslashes, and its only quotes are those around whole fields of csv. Otherwise it returns false.
func (r *Reader) splitSimple(line []byte) bool {
	fields, separator := r.row.Fields[:0], r.dialect.separator
	if r.dialect.spaced || separator != ',' && separator != ';' && separator != '\t' && separator != '|' {
		return false
	}
	begin, open := 0, false
	from, to := len(line), 0 // from the first to the last word that is not ASCII
	for at := 0; at < len(line); at += 8 {
		word := wordAt(line, at)
		if word&highs != 0 {
			from, to = min(from, at), min(at+8, len(line))
		}
		for marks := mark(word, separator); marks != 0; marks &= marks - 1 {
			i := at + bits.TrailingZeros64(marks)/8
			switch c := line[i]; {
			case c == separator && !open:
				fields, begin = append(fields, simpleField(line[begin:i])), i+1
			case c == separator && c != '\t': // part of a quoted field
			case c != '"':
				return false
			case i == begin && !r.config.Tabs, open && (i+1 == len(line) || line[i+1] == separator):
				open = !open
			default:
				return false
			}
		}
	}
	r.row.Fields = append(fields, simpleField(line[begin:]))
	return !open && (to == 0 || utf8.Valid(line[from:to]))
}

// simpleField returns a field of a simple row.
func simpleField(text []byte) Field {
	end := len(text)
	if end > 1 && text[0] == '"' {
		return Field{Text: text[1 : end-1 : end-1], Quoted: true, simple: true}
	}
	return Field{Text: text[:end:end], simple: true}
}

// The lowest and the highest bit of each byte in a word.
const ones, highs = 0x0101010101010101, 0x8080808080808080

// wordAt returns eight bytes of the line. Those after its end are letters.
func wordAt(line []byte, at int) uint64 {
	if at+8 <= len(line) {
		return binary.LittleEndian.Uint64(line[at:])
	}
	if len(line) >= 8 {
		shift := 8 * (at + 8 - len(line))
		return binary.LittleEndian.Uint64(line[len(line)-8:])>>shift | ones*'a'<<(64-shift)
	}
	word := uint64(ones * 'a')
	for i := len(line) - 1; i >= at; i-- {
		word = word<<8 | uint64(line[i])
	}
	return word
}

// mark sets the high bit of each byte that is the separator, a quote, a backslash or a control character.
func mark(word uint64, separator byte) uint64 {
	const lows = ones * 0x7f
	low := word & lows // no sum below carries into the next byte
	others := (low ^ ones*uint64(separator) + lows) & (low ^ ones*'"' + lows) & (low ^ ones*'\\' + lows) & (low + ones*(0x80-' '))
	return ^(others | word) & highs
}
