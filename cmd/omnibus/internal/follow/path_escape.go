package follow

import (
	"encoding/hex"
	"strings"
	"unicode/utf8"
)

// escapePath returns a path that JSON keeps, which would replace the bytes of a name in Latin-1 or GBK. Each such byte becomes a NUL,
// which no path has, and two hexadecimal digits.
func escapePath(path string) string {
	if utf8.ValidString(path) {
		return path
	}
	var escaped []byte
	for path != "" {
		r, size := utf8.DecodeRuneInString(path)
		if r == utf8.RuneError && size == 1 {
			escaped = hex.AppendEncode(append(escaped, 0), []byte{path[0]})
		} else {
			escaped = append(escaped, path[:size]...)
		}
		path = path[size:]
	}
	return string(escaped)
}

// unescapePath is the reverse of escapePath.
func unescapePath(escaped string) string {
	if !strings.Contains(escaped, "\x00") {
		return escaped
	}
	parts := strings.Split(escaped, "\x00")
	for i, part := range parts[1:] {
		if b, err := hex.DecodeString(part[:min(2, len(part))]); err == nil {
			parts[i+1] = string(b) + part[2*len(b):]
		}
	}
	return strings.Join(parts, "")
}
