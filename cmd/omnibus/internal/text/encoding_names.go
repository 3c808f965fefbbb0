package text

import (
	"cmp"
	"fmt"
	"regexp"
	"strings"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/charmap"
	"golang.org/x/text/encoding/htmlindex"
	"golang.org/x/text/encoding/ianaindex"
	"golang.org/x/text/encoding/simplifiedchinese"
)

// BinaryName is the name for input without any encoding.
const BinaryName = "binary"

// CommonEncodings lists the encodings that help texts name.
const CommonEncodings = "gb18030 (or gbk), big5, shift_jis, euc-jp, euc-kr, windows-1251, koi8-r, windows-1252"

// aliases has the names of Windows, Python and Java that neither index contains.
var aliases = map[string]string{
	"cp932": "shift_jis", "cp936": "gbk", "cp949": "euc-kr", "cp950": "big5", "cp54936": "gb18030", "cp65001": "utf-8", "cp20866": "koi8-r",
	"utf-8-sig": "utf-8", "utf8bom": "utf-8", "utf-8-bom": "utf-8", "utf16": "utf-16", "utf16le": "utf-16le", "utf16be": "utf-16be",
	"utf-16-le": "utf-16le", "utf-16-be": "utf-16be", "latin-1": "latin1", "eucjp": "euc-jp", "euckr": "euc-kr", "uhc": "euc-kr",
}

// codePage matches the number of a code page, with any of its prefixes.
var codePage = regexp.MustCompile(`^(?:cp|ms|windows|win)?[-_ ]?(\d+)$`)

// LookupEncoding returns the encoding with this name, as used by browsers, IANA or Windows. It returns nil for UTF-8 and for
// BinaryName.
func LookupEncoding(given string) (encoding.Encoding, error) {
	name := strings.ToLower(strings.TrimSpace(given))
	if name == "ansi" {
		name = ansiCodePage()
	}
	for _, spelled := range []string{name, strings.ReplaceAll(name, "_", "-"), codePage.ReplaceAllString(name, "cp$1")} {
		if found, ok := lookupEncodingName(cmp.Or(aliases[spelled], spelled)); ok {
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

// keepsDelimiter reports whether a delimiter has the same bytes in an encoding, and no other character has them.
func keepsDelimiter(e encoding.Encoding, delimiter string) bool {
	_, singleByte := e.(*charmap.Charmap)
	isControl := delimiter[0] < ' ' // no other byte is safe from being the second one of a character
	encoded, _ := e.NewEncoder().String(delimiter)
	return encoded == delimiter && (singleByte || isControl)
}
