package httpapi

import (
	"bytes"
	"math"
	"strconv"
	"strings"
	"unicode/utf16"
	"unicode/utf8"
)

// appendLikeJackson appends valid JSON as REST Proxy's library writes it again after parsing it. A key's bytes decide its partition,
// so they must not depend on the client's spelling, or on whether it posts to REST Proxy or to the agent.
func appendLikeJackson(dst, text []byte) []byte {
	for len(text) > 0 {
		switch c := text[0]; {
		case c == '"':
			dst, text = appendString(dst, text[1:])
		case c == '-' || '0' <= c && c <= '9':
			rest := bytes.TrimLeft(text, "+-.0123456789Ee")
			dst, text = appendNumber(dst, text[:len(text)-len(rest)]), rest
		case c <= ' ':
			text = text[1:]
		default:
			dst, text = append(dst, c), text[1:]
		}
	}
	return dst
}

// The characters that have a short escape, and the letters of those escapes. Jackson reads the last, but does not write it.
const (
	escapedChars  = "\"\\\b\f\n\r\t/"
	escapeLetters = `"\bfnrt/`
)

// appendString appends the string that begins after its quote in text, and returns what follows it.
func appendString(dst, text []byte) (_, rest []byte) {
	dst = append(dst, '"')
	for text[0] != '"' {
		r, size := utf8.DecodeRune(text)
		if r == '\\' && text[1] == 'u' {
			unit, _ := strconv.ParseUint(string(text[2:6]), 16, 16)
			r, size = rune(unit), len(`\u0000`)
		} else if r == '\\' {
			r, size = rune(escapedChars[strings.IndexByte(escapeLetters, text[1])]), len(`\n`)
		}
		dst, text = appendChar(dst, r), text[size:]
	}
	return append(dst, '"'), text[1:]
}

// appendChar appends a character, or a half of a surrogate pair.
func appendChar(dst []byte, r rune) []byte {
	const hex = "0123456789ABCDEF"
	switch {
	case r > math.MaxUint16:
		high, low := utf16.EncodeRune(r)
		return appendChar(appendChar(dst, high), low)
	case r >= ' ' && r != '"' && r != '\\' && !utf16.IsSurrogate(r):
		return utf8.AppendRune(dst, r)
	}
	if i := strings.IndexRune(escapedChars, r); i >= 0 {
		return append(dst, '\\', escapeLetters[i])
	}
	return append(dst, '\\', 'u', hex[r>>12], hex[r>>8&0xf], hex[r>>4&0xf], hex[r&0xf])
}

// appendNumber appends an integer as it is, and any other number as Java's Double.toString does.
func appendNumber(dst, number []byte) []byte {
	if string(number) == "-0" {
		return append(dst, '0')
	}
	if !bytes.ContainsAny(number, ".Ee") {
		return append(dst, number...)
	}
	f, _ := strconv.ParseFloat(string(number), 64) // out of range, it is infinite
	switch {
	case math.IsInf(f, 1):
		return append(dst, `"Infinity"`...)
	case math.IsInf(f, -1):
		return append(dst, `"-Infinity"`...)
	}
	format := byte('E')
	if size := math.Abs(f); size == 0 || 1e-3 <= size && size < 1e7 {
		format = 'f'
	}
	digits, exponent, scientific := strings.Cut(strconv.FormatFloat(f, format, -1, 64), "E")
	if dst = append(dst, digits...); !strings.Contains(digits, ".") {
		dst = append(dst, ".0"...)
	}
	if scientific {
		n, _ := strconv.Atoi(exponent)
		dst = strconv.AppendInt(append(dst, 'E'), int64(n), 10)
	}
	return dst
}
