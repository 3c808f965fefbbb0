package text

import (
	"bytes"
	"encoding/binary"
	"unicode/utf8"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/encoding/unicode/utf32"
)

// marks are the byte order marks. A longer mark comes before a mark that it begins with.
var marks = []struct {
	mark string
	form encoding.Encoding // nil for UTF-8
}{
	{"\xef\xbb\xbf", nil},
	{"\xff\xfe\x00\x00", utf32.UTF32(utf32.LittleEndian, utf32.IgnoreBOM)},
	{"\x00\x00\xfe\xff", utf32.UTF32(utf32.BigEndian, utf32.IgnoreBOM)},
	{"\xff\xfe", unicode.UTF16(unicode.LittleEndian, unicode.IgnoreBOM)},
	{"\xfe\xff", unicode.UTF16(unicode.BigEndian, unicode.IgnoreBOM)},
}

// formOf returns the encoding that the first bytes of a text show, or nil for UTF-8. It also returns the length of the byte
// order mark.
func formOf(head, delimiter []byte) (form encoding.Encoding, mark int) {
	for _, known := range marks {
		if bytes.HasPrefix(head, []byte(known.mark)) && (known.form == nil || !likeMarked(head)) {
			return known.form, len(known.mark)
		}
	}
	if bytes.IndexByte(delimiter, 0) >= 0 {
		return nil, 0
	}
	if isUTF16(head, binary.LittleEndian) {
		return unicode.UTF16(unicode.LittleEndian, unicode.IgnoreBOM), 0
	}
	if isUTF16(head, binary.BigEndian) {
		return unicode.UTF16(unicode.BigEndian, unicode.IgnoreBOM), 0
	}
	return nil, 0
}

// likeMarked reports whether head is a line of bytes that begins like UTF-16 only by chance. Its end is then not the end of
// a UTF-16 line.
func likeMarked(head []byte) bool {
	return bytes.IndexByte(head, '\n') >= 0 && asciiUnits(head, binary.LittleEndian) == 0 && asciiUnits(head, binary.BigEndian) == 0
}

// mayBeUTF16 reports whether bytes with a line end may be the beginning of a UTF-16 text, so that more bytes are needed.
func mayBeUTF16(head []byte) bool {
	if bytes.HasPrefix(head, []byte("\xff\xfe")) || bytes.HasPrefix(head, []byte("\xfe\xff")) {
		return len(head) < 64 && likeMarked(append(head[:len(head):len(head)], '\n'))
	}
	return len(head)%2 == 1 && bytes.IndexByte(head, 0) >= 0
}

// isUTF16 reports whether bytes without a byte order mark are UTF-16 text. It can only detect text that is mostly ASCII.
func isUTF16(head []byte, order binary.ByteOrder) bool {
	head = head[:min(len(head), headBytes)&^1]
	newline := false
	for i := 0; i < len(head); i += 2 {
		unit := order.Uint16(head[i:])
		if unit == 0 || unit>>8 == '\n' || unit>>8 == '\r' {
			return false
		}
		newline = newline || unit == '\n'
	}
	ascii := asciiUnits(head, order)
	return ascii*2*4 >= len(head)*3 && (ascii >= 8 || newline && ascii >= 3)
}

// asciiUnits returns the number of ASCII characters in a UTF-16 text.
func asciiUnits(head []byte, order binary.ByteOrder) (n int) {
	for ; len(head) >= 2; head = head[2:] {
		if unit := order.Uint16(head); unit > 0 && unit < utf8.RuneSelf {
			n++
		}
	}
	return n
}
