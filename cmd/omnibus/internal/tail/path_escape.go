package tail

import (
	"encoding/hex"
	"strings"
	"unicode/utf8"
)

// EscapePath returns a path that JSON keeps, which would replace the bytes of a name in Latin-1 or GBK. Each such byte becomes a NUL,
// which no path has, and two hexadecimal digits.
func EscapePath(path string) string {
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

// UnescapePath is the reverse of EscapePath.
func UnescapePath(escaped string) string {
	parts := strings.Split(escaped, "\x00")
	for i, part := range parts[1:] {
		if b, err := hex.DecodeString(part[:min(2, len(part))]); err == nil {
			parts[i+1] = string(b) + part[2*len(b):]
		}
	}
	return strings.Join(parts, "")
}

// ConvertPaths returns a copy of files whose paths have passed through convert.
func ConvertPaths(files []FinishedFile, convert func(string) string) (converted []FinishedFile) {
	for _, file := range files {
		file.LinkTarget = convert(file.LinkTarget)
		converted = append(converted, file)
	}
	return converted
}
