package text

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"unicode/utf8"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/encoding/unicode/utf32"
)

// UnicodeForm is an encoding that the first bytes of a text show. It is "" if they show none.
type UnicodeForm string

const (
	markedUTF8 UnicodeForm = "utf-8"
	utf16LE    UnicodeForm = "utf-16le"
	utf16BE    UnicodeForm = "utf-16be"
)

// forms has the byte order marks. A longer mark comes before a mark that it begins with.
var forms = []struct {
	form     UnicodeForm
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
func (f UnicodeForm) encoding() encoding.Encoding {
	for _, known := range forms {
		if known.form == f {
			return known.encoding
		}
	}
	return nil
}

// HasNULs reports whether NULs are part of the form's characters.
func (f UnicodeForm) HasNULs() bool { return f.encoding() != nil }

// detectUnicodeForm returns the form of a text with these first bytes, and the length of its byte order mark. open reports whether more bytes may
// change the result. If it is false they cannot, so that the form does not depend on how the bytes arrive.
func detectUnicodeForm(head []byte, c *DecodingConfig) (form UnicodeForm, mark int, open bool) {
	for _, known := range forms {
		if !bytes.HasPrefix(head, []byte(known.mark)) {
			continue
		}
		if known.encoding == nil || known.form == c.Earlier {
			return known.form, len(known.mark), false
		}
		start := head[:min(len(head), bomCheckBytes)]
		if countASCIIUnits(start, binary.LittleEndian) > 0 || countASCIIUnits(start, binary.BigEndian) > 0 {
			return known.form, len(known.mark), false
		}
		if open = len(start) < bomCheckBytes; bytes.IndexByte(start, '\n') < 0 || isTextAfterBOM(start) {
			return known.form, len(known.mark), open
		}
		return c.Earlier, 0, open // a line of bytes that begins like UTF-16 by chance
	}
	switch {
	case c.Earlier.HasNULs() && isUTF8Lines(head):
		return "", 0, bytes.LastIndexByte(head, '\n')+1 < utf8LinesMin
	case c.Earlier.HasNULs():
		return c.Earlier, 0, bytes.IndexByte(head, 0) < 0
	case bytes.IndexByte(c.Delimiter, 0) >= 0:
		return c.Earlier, 0, false
	}
	form, open = detectUTF16WithoutBOM(head[:min(len(head), headBytes)], c)
	if c.Encoding != nil { // it applies to each file without a mark of its own
		return form, 0, open
	}
	return cmp.Or(form, c.Earlier), 0, open
}

// bomCheckBytes is how many bytes show whether a mark of UTF-16 is one.
const bomCheckBytes = 64

// detectUTF16WithoutBOM detects UTF-16 without a mark. A first record without a NUL is not UTF-16, because it must be sent without waiting for
// the next one. An empty line does not count as one: 上 and 不 begin with the byte of a line end.
func detectUTF16WithoutBOM(head []byte, c *DecodingConfig) (form UnicodeForm, open bool) {
	before, _, hasNUL := bytes.Cut(head, []byte{0})
	if len(before) > 1 && bytes.ContainsAny(before[1:], "\r\n") || len(c.Delimiter) > 0 && bytes.Contains(before, c.Delimiter) {
		return "", false
	}
	if !hasNUL {
		return "", true
	}
	little, littleOpen := scanUTF16(head, binary.LittleEndian, c.Encoding != nil)
	big, bigOpen := scanUTF16(head, binary.BigEndian, c.Encoding != nil)
	switch {
	case little:
		return utf16LE, littleOpen
	case big:
		return utf16BE, bigOpen
	}
	return "", littleOpen || bigOpen
}

// utf8LinesMin is the length from which UTF-16 text without NULs is hardly ever valid UTF-8.
const utf8LinesMin = 16

// isUTF8Lines reports whether a text begins with lines that cannot be UTF-16, because each of its lines has a NUL. A short
// text must have only complete lines.
func isUTF8Lines(head []byte) bool {
	lines := head[:bytes.LastIndexByte(head, '\n')+1]
	return (len(lines) >= utf8LinesMin || len(lines) > 1 && len(lines) == len(head)) && bytes.IndexByte(head, 0) < 0 && utf8.Valid(lines)
}

// isTextAfterBOM reports whether the bytes after a mark of UTF-16 are usual characters. 上 has the byte of a newline.
func isTextAfterBOM(head []byte) bool {
	form := utf16LE
	if head[0] == 0xfe {
		form = utf16BE
	}
	decoded, _ := form.encoding().NewDecoder().Bytes(head[2:])
	text := []rune(string(decoded))
	for i := range text {
		if scoreAnyScript(text, i) == 0 {
			return false
		}
	}
	return true
}

// scanUTF16 reports whether bytes are UTF-16 text: mostly ASCII, or some ASCII among usual characters. It decides at the first
// newline at which it can, and with hurry at the first one. Until then, open is true.
func scanUTF16(head []byte, order binary.ByteOrder, hurry bool) (is, open bool) {
	const asciiMin = 3
	ascii, units, usual := 0, 0, true
	for ; len(head) >= 2; head = head[2:] {
		unit := rune(order.Uint16(head))
		units++
		switch {
		case unit == 0, isLineEnd(unit >> 8):
			return false, false
		case unit < utf8.RuneSelf:
			ascii++
		case ascii < asciiMin && isLineEnd(unit&0xff) && scoreAnyScript([]rune{unit}, 0) < 1: // the end of a line of bytes
			return false, false
		default:
			usual = usual && scoreAnyScript([]rune{unit}, 0) > 0
		}
		if is := ascii >= asciiMin && (usual || ascii*4 >= units*3); unit == '\n' && (is || hurry) {
			return is, false
		}
	}
	return ascii >= 8 && ascii*4 >= units*3, true
}

func isLineEnd(r rune) bool { return r == '\n' || r == '\r' }

// countASCIIUnits returns the number of ASCII characters in a UTF-16 text.
func countASCIIUnits(head []byte, order binary.ByteOrder) (n int) {
	for ; len(head) >= 2; head = head[2:] {
		if unit := order.Uint16(head); unit > 0 && unit < utf8.RuneSelf {
			n++
		}
	}
	return n
}
