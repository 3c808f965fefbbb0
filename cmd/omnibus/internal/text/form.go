package text

import (
	"bytes"
	"encoding/binary"
	"slices"
	"unicode/utf8"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/encoding/unicode/utf32"
)

// Form is an encoding that the first bytes of a text show. It is "" if they show none.
type Form string

const (
	markedUTF8 Form = "utf-8"
	utf16LE    Form = "utf-16le"
	utf16BE    Form = "utf-16be"
)

// forms has the byte order marks. A longer mark comes before a mark that it begins with.
var forms = []struct {
	form     Form
	mark     string
	encoding encoding.Encoding // nil for UTF-8
}{
	{markedUTF8, "\xef\xbb\xbf", nil},
	{"utf-32le", "\xff\xfe\x00\x00", utf32.UTF32(utf32.LittleEndian, utf32.IgnoreBOM)},
	{"utf-32be", "\x00\x00\xfe\xff", utf32.UTF32(utf32.BigEndian, utf32.IgnoreBOM)},
	{utf16LE, "\xff\xfe", unicode.UTF16(unicode.LittleEndian, unicode.IgnoreBOM)},
	{utf16BE, "\xfe\xff", unicode.UTF16(unicode.BigEndian, unicode.IgnoreBOM)},
}

// encoding returns the form's encoding, or nil for UTF-8.
func (f Form) encoding() encoding.Encoding {
	for _, known := range forms {
		if known.form == f {
			return known.encoding
		}
	}
	return nil
}

// HasNULs reports whether NULs are part of the form's characters.
func (f Form) HasNULs() bool { return f.encoding() != nil }

// formOf returns the form of a text with these first bytes, and the length of its byte order mark. earlier is the form of
// the text that it continues.
func formOf(head, delimiter []byte, earlier Form) (form Form, mark int) {
	for _, known := range forms {
		if bytes.HasPrefix(head, []byte(known.mark)) && (known.encoding == nil || known.form == earlier || !likeMarked(head)) {
			return known.form, len(known.mark)
		}
	}
	switch {
	case earlier.HasNULs() && isUTF8Lines(head):
		return "", 0
	case earlier.HasNULs() || bytes.IndexByte(delimiter, 0) >= 0:
		return earlier, 0
	case isUTF16(head, binary.LittleEndian):
		return utf16LE, 0
	case isUTF16(head, binary.BigEndian):
		return utf16BE, 0
	}
	return earlier, 0
}

// utf8LinesMin is the length from which UTF-16 text without NULs is hardly ever valid UTF-8.
const utf8LinesMin = 16

// isUTF8Lines reports whether a text begins with lines that cannot be UTF-16, because each of its lines has a NUL.
func isUTF8Lines(head []byte) bool {
	lines := head[:bytes.LastIndexByte(head, '\n')+1]
	return len(lines) >= utf8LinesMin && bytes.IndexByte(head, 0) < 0 && utf8.Valid(lines)
}

// likeMarked reports whether head is a line of bytes that begins like UTF-16 only by chance. Its end is then not the end of
// a UTF-16 line.
func likeMarked(head []byte) bool {
	return bytes.IndexByte(head, '\n') >= 0 && asciiUnits(head, binary.LittleEndian) == 0 && asciiUnits(head, binary.BigEndian) == 0 && !isMarkedText(head)
}

// isMarkedText reports whether the bytes after a mark of UTF-16 are usual characters. 上 has the byte of a newline.
func isMarkedText(head []byte) bool {
	form := utf16LE
	if head[0] == 0xfe {
		form = utf16BE
	}
	decoded, _ := form.encoding().NewDecoder().Bytes(head[2:min(len(head), headBytes)])
	text := []rune(string(decoded))
	for i := range text {
		if usualInAny(text, i) == 0 {
			return false
		}
	}
	return true
}

// mayBeUTF16 reports whether bytes with a line end may be the beginning of a UTF-16 text, so that more bytes are needed.
// known is true if the encoding need not be detected.
func mayBeUTF16(head []byte, known bool) bool {
	if bytes.HasPrefix(head, []byte("\xff\xfe")) || bytes.HasPrefix(head, []byte("\xfe\xff")) {
		return len(head) < 64 && likeMarked(append(head[:len(head):len(head)], '\n'))
	}
	if bytes.IndexByte(head, 0) < 0 {
		return false
	}
	return len(head)%2 == 1 || !known && slices.ContainsFunc([]binary.ByteOrder{binary.LittleEndian, binary.BigEndian}, func(order binary.ByteOrder) bool {
		is, possible := scanUTF16(head, order)
		return !is && possible
	})
}

// isUTF16 reports whether bytes without a byte order mark are UTF-16 text. It can only detect text that is mostly ASCII.
func isUTF16(head []byte, order binary.ByteOrder) bool {
	is, _ := scanUTF16(head, order)
	return is
}

// scanUTF16 implements isUTF16. It decides at the first newline at which it can, so that the result does not depend on how much was
// read. possible reports whether more bytes may show UTF-16.
func scanUTF16(head []byte, order binary.ByteOrder) (is, possible bool) {
	head = head[:min(len(head), headBytes)&^1]
	ascii, lineEnd := 0, false
	for i := 0; i < len(head); i += 2 {
		unit := order.Uint16(head[i:])
		if unit == 0 || unit>>8 == '\n' || unit>>8 == '\r' {
			return false, false
		}
		if unit < utf8.RuneSelf {
			ascii++
		}
		lineEnd = lineEnd || unit == '\n' || unit == '\r'
		if unit == '\n' && ascii >= 3 && ascii*2*4 >= (i+2)*3 {
			return true, false
		}
	}
	return ascii >= 8 && ascii*2*4 >= len(head)*3, lineEnd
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
