package text

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"unicode/utf8"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/charmap"
	"golang.org/x/text/encoding/htmlindex"
	"golang.org/x/text/encoding/ianaindex"
	"golang.org/x/text/encoding/simplifiedchinese"
	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/encoding/unicode/utf32"
)

// UnicodeForm is the encoding that the byte order mark of a text names. It is "" without a mark. Package follow stores it.
type UnicodeForm string

// These are the forms. No mark names AnyBytes: it is the absence of one in a text whose first line may have NULs.
const (
	UTF16LE    UnicodeForm = "utf-16le"
	UTF16BE    UnicodeForm = "utf-16be"
	AnyBytes   UnicodeForm = "bytes"
	markedUTF8 UnicodeForm = "utf-8"
	utf32LE    UnicodeForm = "utf-32le"
	utf32BE    UnicodeForm = "utf-32be"
)

// marks are the byte order marks. A longer one comes before a mark that it begins with. unicode.BOMOverride knows them too, but does
// not tell which one it has found, and a file that is continued at a byte offset needs that.
var marks = [...]struct {
	form  UnicodeForm
	bytes string
}{{markedUTF8, "\xef\xbb\xbf"}, {utf32LE, "\xff\xfe\x00\x00"}, {utf32BE, "\x00\x00\xfe\xff"}, {UTF16LE, "\xff\xfe"}, {UTF16BE, "\xfe\xff"}}

// encoding returns the form's encoding, or nil for UTF-8.
func (f UnicodeForm) encoding() encoding.Encoding {
	switch f {
	case UTF16LE:
		return unicode.UTF16(unicode.LittleEndian, unicode.IgnoreBOM)
	case UTF16BE:
		return unicode.UTF16(unicode.BigEndian, unicode.IgnoreBOM)
	case utf32LE:
		return utf32.UTF32(utf32.LittleEndian, utf32.IgnoreBOM)
	case utf32BE:
		return utf32.UTF32(utf32.BigEndian, utf32.IgnoreBOM)
	}
	return nil
}

// unicodeFormOf returns the form that has an encoding, or "".
func unicodeFormOf(e encoding.Encoding) UnicodeForm {
	for _, known := range marks {
		if e != nil && e == known.form.encoding() {
			return known.form
		}
	}
	return ""
}

// formOf returns the form of a text with these first bytes, and the length of its mark. open reports whether more bytes may change that.
func (c *DecodingConfig) formOf(head []byte) (form UnicodeForm, mark int, open bool) {
	for _, known := range marks {
		if bytes.HasPrefix(head, []byte(known.bytes)) {
			return known.form, len(known.bytes), open
		}
		open = open || strings.HasPrefix(known.bytes, string(head))
	}
	switch wide := c.Earlier.encoding() != nil; {
	case c.Earlier == markedUTF8 && c.Encoding != nil:
		return "", 0, open
	case wide && isUTF8Lines(head):
		return "", 0, bytes.LastIndexByte(head, '\n')+1 < utf8LinesMin
	case wide:
		open = open || bytes.IndexByte(head, 0) < 0
	}
	return c.Earlier, 0, open
}

// utf8LinesMin is the length from which UTF-16 without NULs is hardly ever valid UTF-8.
const utf8LinesMin = 16

// isUTF8Lines reports whether a text is not UTF-16, whose lines all have a NUL. A short one must have only complete lines, because 上
// has the byte of a newline.
func isUTF8Lines(head []byte) bool {
	lines := head[:bytes.LastIndexByte(head, '\n')+1]
	return (len(lines) >= utf8LinesMin || len(lines) > 1 && len(lines) == len(head)) && bytes.IndexByte(head, 0) < 0 && utf8.Valid(lines)
}

// BinaryName is the name for input without any encoding.
const BinaryName = "binary"

// CommonEncodings lists the encodings that help texts name.
const CommonEncodings = "gb18030 (or gbk), big5, shift_jis, euc-jp, euc-kr, windows-1251, koi8-r, windows-1252"

// EncodingHint is the fix for text with invalid bytes.
const EncodingHint = "specify its encoding with --encoding, such as " + CommonEncodings +
	"; that flag applies to every file of the run, so send files in UTF-8 separately"

// aliases has the names of Windows, Python and Java that neither index contains.
const aliases = " cp932=shift_jis cp936=gbk cp949=euc-kr cp950=big5 cp54936=gb18030 cp65001=utf-8 cp20866=koi8-r utf-8-sig=utf-8 utf8bom=utf-8" +
	" utf-8-bom=utf-8 utf16=utf-16 utf16le=utf-16le utf16be=utf-16be utf-16-le=utf-16le utf-16-be=utf-16be latin-1=latin1 eucjp=euc-jp" +
	" euckr=euc-kr uhc=euc-kr "

// LookupEncoding returns the encoding with this name, as used by browsers, IANA or Windows. It returns nil for UTF-8 and for
// BinaryName.
func LookupEncoding(given string) (encoding.Encoding, error) {
	name := strings.ToLower(strings.TrimSpace(given))
	if name == "ansi" {
		name = ansiCodePage()
	}
	prefix := strings.TrimRight(name, "0123456789")
	codePage := name
	if slices.Contains([]string{"", "cp", "ms", "win", "windows"}, strings.TrimRight(prefix, "-_ ")) {
		codePage = "cp" + name[len(prefix):]
	}
	for _, spelled := range []string{name, strings.ReplaceAll(name, "_", "-"), codePage} {
		if _, alias, ok := strings.Cut(aliases, " "+spelled+"="); ok {
			spelled, _, _ = strings.Cut(alias, " ")
		}
		if found, ok := lookupEncodingName(spelled); ok {
			return found, nil
		}
	}
	return nil, fmt.Errorf("--encoding is %q, want a name such as %s or utf-16le, or binary for data that is not text", given, CommonEncodings)
}

func lookupEncodingName(name string) (_ encoding.Encoding, ok bool) {
	if name == "" || name == BinaryName {
		return nil, true
	}
	if found, err := htmlindex.Get(name); err == nil {
		switch canonical, _ := htmlindex.Name(found); canonical {
		case "utf-8":
			return nil, true
		case "gbk": // files that are called so may have the further characters of its successor
			return simplifiedchinese.GB18030, true
		case "replacement":
		default:
			return found, true
		}
	}
	found, err := ianaindex.IANA.Encoding(name)
	return found, err == nil && found != nil
}

// HasNULs reports whether NULs are part of an encoding's characters, as in UTF-16.
func HasNULs(e encoding.Encoding) bool {
	newline, _ := e.NewEncoder().String("\n")
	return strings.IndexByte(newline, 0) >= 0
}

// DelimiterClass returns a text that is equal for the encodings that find a delimiter at the same bytes of any input.
func DelimiterClass(name, delimiter string) string {
	if e, _ := LookupEncoding(name); e != nil && !keepsDelimiter(e, delimiter) {
		return fmt.Sprint(e)
	}
	return "ASCII-compatible"
}

// KeepsLines reports whether an encoding leaves the lines of text in UTF-8 where they are.
func KeepsLines(name, delimiter string) bool {
	e, _ := LookupEncoding(name)
	return e == nil || unicodeFormOf(e) != "" || keepsDelimiter(e, delimiter)
}

// keepsDelimiter reports whether a delimiter has the same bytes in an encoding, and no other character has them.
func keepsDelimiter(e encoding.Encoding, delimiter string) bool {
	_, singleByte := e.(*charmap.Charmap)
	isControl := delimiter[0] < ' ' // no other byte is safe from being the second one of a character
	encoded, _ := e.NewEncoder().String(delimiter)
	return encoded == delimiter && (singleByte || isControl)
}
