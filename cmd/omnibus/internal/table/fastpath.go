package table

import (
	"encoding/binary"
	"math/bits"
	"slices"
	"unicode/utf8"
)

// splitFast splits a row in one pass if it is simple, as nearly all are: it is complete, it is UTF-8 without control characters and
// backslashes, and its only quotes are those around whole fields of csv. Otherwise it returns false.
func (d *Dialect) splitFast(row *Row) bool {
	line := row.Bytes
	separator := d.Separator[0]
	isUsual := separator == ',' || separator == ';' || separator == '\t' || separator == '|'
	if d.spaced || len(d.Separator) > 1 || !isUsual {
		return false
	}
	s := fastSplitState{fields: row.Fields[:0], separator: separator, quotes: !d.tabs && d.Quotes != QuotesNone}
	ascii := true
	for at := 0; at < len(line); at += blockBytes {
		marks, wide := specialByteBitmap(line, at, separator)
		ascii = ascii && wide&highs == 0
		s.fields = slices.Grow(s.fields, blockBytes)
		if !s.splitBlock(line, at, marks) || len(s.fields) >= ColumnsMax {
			row.Fields = s.fields // keeps the memory
			return false
		}
	}
	row.Fields = append(s.fields, Field{})
	row.Fields[len(s.fields)].setFromFastSplit(line[s.begin:])
	return !s.open && (ascii || utf8.Valid(line))
}

// fastSplitState is the state of splitFast between blocks.
type fastSplitState struct {
	fields    []Field
	begin     int  // of the current field
	open      bool // the current field began with a quote, which is not closed yet
	quotes    bool // fields may have quotes
	separator byte
}

// splitBlock adds the fields that end in the block at at. It returns false if the row is not simple. s.fields must have room
// for all of them: without calls, the loop keeps its variables in registers.
func (s *fastSplitState) splitBlock(line []byte, at int, marks uint64) bool {
	fields := s.fields[:cap(s.fields)]
	n := len(s.fields)
	for ; marks != 0; marks &= marks - 1 {
		i := at + bits.TrailingZeros64(marks)
		switch c := line[i]; {
		case c == s.separator && !s.open:
			fields[n].setFromFastSplit(line[s.begin:i])
			n++
			s.begin = i + 1
		case c == s.separator && c != '\t': // part of a quoted field
		case c != '"':
			return false
		case i == s.begin && s.quotes, s.open && (i+1 == len(line) || line[i+1] == s.separator):
			s.open = !s.open
		default:
			return false
		}
	}
	s.fields = s.fields[:n]
	return true
}

// setFromFastSplit makes f a field of a simple row.
func (f *Field) setFromFastSplit(text []byte) {
	f.Quoted = false
	f.simple = true
	if len(text) > 1 && text[0] == '"' {
		f.Quoted = true
		text = text[1 : len(text)-1]
	}
	f.Text = text
}

// blockBytes is how many bytes are marked at once, a bit each. A loop over the marks of each word would end where the processor
// cannot predict it.
const blockBytes = 64

// The lowest and the highest bit of each byte in a word.
const ones, highs = 0x0101010101010101, 0x8080808080808080

// specialByteBitmap returns a bit for each byte of the block that begins at at. marks has the separators, quotes, backslashes and control
// characters. wide is the union of the block's words.
func specialByteBitmap(line []byte, at int, separator byte) (marks, wide uint64) {
	block := line[at:min(at+blockBytes, len(line))]
	separators := ones * uint64(separator)
	end := len(block) &^ 7
	if end < len(block) {
		wide = loadTailUint64(line, len(block)-end)
		marks = packHighBits(specialByteMask(wide, separators))
	}
	for ; end >= 8; end -= 8 { // backwards, so that the shift is constant
		word := binary.LittleEndian.Uint64(block[end-8 : end : end])
		marks = marks<<8 | packHighBits(specialByteMask(word, separators))
		wide |= word
	}
	return marks, wide
}

// loadTailUint64 returns the last n bytes of the line, fewer than eight, followed by letters.
func loadTailUint64(line []byte, n int) uint64 {
	if len(line) >= 8 {
		return binary.LittleEndian.Uint64(line[len(line)-8:])>>(64-8*n) | ones*'a'<<(8*n)
	}
	word := uint64(ones * 'a')
	for i := n - 1; i >= 0; i-- {
		word = word<<8 | uint64(line[i])
	}
	return word
}

// specialByteMask sets the high bit of each byte that is the separator, a quote, a backslash or a control character. separators has the
// separator in each byte.
func specialByteMask(word, separators uint64) uint64 {
	const lows = ones * 0x7f
	low := word & lows // no sum below carries into the next byte
	others := (low ^ separators + lows) & (low ^ ones*'"' + lows) & (low ^ ones*'\\' + lows) & (low + ones*(0x80-' '))
	return ^(others | word) & highs
}

// packHighBits returns the high bits of a word's bytes as eight bits. The other bits must be 0.
func packHighBits(word uint64) uint64 { return word * 0x0002040810204081 >> 56 }
