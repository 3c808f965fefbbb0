package text

import (
	"cmp"
	"fmt"
	"strings"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/htmlindex"
	"golang.org/x/text/encoding/ianaindex"
)

// BinaryName is the name for input without any encoding.
const BinaryName = "binary"

// codePages has Windows names that neither index contains.
var codePages = map[string]string{"cp932": "shift_jis", "cp936": "gbk", "cp949": "euc-kr", "cp950": "big5", "ansi": "windows-1252"}

// EncodingOf returns the encoding with this name, as used by browsers, IANA or Windows. It returns nil for UTF-8 and for
// BinaryName.
func EncodingOf(name string) (encoding.Encoding, error) {
	name = strings.ToLower(strings.TrimSpace(name))
	name = cmp.Or(codePages[name], name)
	if name == "" || name == BinaryName {
		return nil, nil
	}
	if found, err := htmlindex.Get(name); err == nil {
		if canonical, _ := htmlindex.Name(found); canonical == "utf-8" {
			return nil, nil
		} else if canonical != "replacement" {
			return found, nil
		}
	}
	if found, err := ianaindex.IANA.Encoding(name); err == nil && found != nil {
		return found, nil
	}
	return nil, fmt.Errorf("--encoding is %q, want a name such as windows-1252, cp850, shift_jis or utf-16le, or binary for bytes that are no text", name)
}
