package text

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"slices"
)

// jsonSplitter converts a text of JSON values to one line for each. It only finds where values end, in constant memory, and leaves their
// syntax to the reader of the lines. So one invalid value does not end the text, as it would with a JSON decoder.
type jsonSplitter struct {
	from   io.Reader
	buffer []byte
	line   uint64 // number of newlines read
	grows  bool   // the text may continue after its end
	word   []byte // the beginning of the last word outside of brackets
	blanks int    // bytes of whitespace since the last token

	depth    int  // of brackets within the current value
	inString bool // within a string
	escaped  bool // the last byte was a backslash in a string
	inWord   bool // the last byte was part of a number or a word
	spaced   bool // whitespace has followed such a byte
	mark     int  // bytes of a byte order mark that are still to skip
	inArray  bool // within an array whose elements are the values
	wantsEnd bool // an element of it has ended, and no comma has followed
}

// blanksMax limits the whitespace between two tokens of a value, which does not count for the length of its line.
const blanksMax = 1 << 20

// orEncoding follows the errors about an open string. In Shift JIS, GBK and Big5, the second byte of a character may be a backslash.
const orEncoding = "; if the text is not UTF-8, " + EncodingHint

// SplitJSON returns a reader with a line for each JSON value of from, without the whitespace between its tokens. Of an array that is
// not within another value, each element is a line. If the text grows, a number at its very end is not complete.
func SplitJSON(from io.Reader, grows bool) io.Reader { return &jsonSplitter{from: from, grows: grows} }

// Read reads once from the text. A value is passed on as soon as it is complete.
func (v *jsonSplitter) Read(p []byte) (int, error) {
	if len(p) < 2*headBytes+2 {
		return 0, io.ErrShortBuffer
	}
	size := len(p)/2 - 1 // each byte adds at most one newline
	if len(v.buffer) < size {
		v.buffer = make([]byte, size)
	}
	n, err := v.from.Read(v.buffer[:size])
	out := p[:0]
	for _, c := range v.buffer[:n] {
		var problem string
		if v.inString && c != '"' && c != '\\' && c >= ' ' { // most bytes
			out, v.escaped = append(out, c), false
		} else if out, problem = v.add(out, c); problem != "" {
			return len(out), fmt.Errorf("line %d is not valid JSON: %s", v.line+1, problem)
		}
	}
	switch {
	case !errors.Is(err, io.EOF):
	case v.depth > 0 || v.inString || v.inArray:
		err = errors.New("it ends in the middle of a JSON value: get the complete file" + orEncoding)
	case v.inWord && v.grows && !slices.Contains([]string{"true", "false", "null"}, string(v.word)):
		err = errors.New("its last value may still grow: end it with a newline")
	case v.inWord:
		out = v.endValue(out)
	}
	return len(out), err
}

// endValue ends the line of a value.
func (v *jsonSplitter) endValue(out []byte) []byte {
	v.inWord, v.spaced, v.wantsEnd, v.word = false, false, v.inArray, v.word[:0]
	return append(out, '\n')
}

// add appends what a byte contributes to the lines.
func (v *jsonSplitter) add(out []byte, c byte) (_ []byte, problem string) {
	if v.inString {
		return v.addToString(out, c)
	}
	if c == '\n' {
		v.line++
	}
	space := c == ' ' || c == '\n' || c == '\r' || c == '\t'
	word := !space && bytes.IndexByte([]byte(`{}[]",:`), c) < 0
	if v.depth == 0 && v.inWord && !word {
		out = v.endValue(out)
	}
	if space {
		if v.spaced, v.blanks = v.inWord, v.blanks+1; v.blanks > blanksMax && (v.depth > 0 || v.inArray) {
			return out, "a value has more than 1 MiB of whitespace in a row, which is the limit"
		}
		return out, ""
	}
	v.blanks = 0
	if v.depth == 0 && !v.inWord {
		if between, problem := v.skipBetweenValues(c); between || problem != "" {
			return out, problem
		}
	}
	if word && v.depth == 0 && len(v.word) <= len("false") {
		v.word = append(v.word, c)
	}
	if word && v.spaced { // 1 2 is invalid, and must not become 12
		out = append(out, ' ')
	}
	out, v.inWord, v.spaced, v.inString = append(out, c), word, false, c == '"'
	switch c {
	case '{', '[':
		v.depth++
	case '}', ']':
		if v.depth--; v.depth == 0 {
			out = v.endValue(out)
		}
	}
	return out, ""
}

func (v *jsonSplitter) addToString(out []byte, c byte) (_ []byte, problem string) {
	if c == '\n' {
		return out, "a string has no closing quote" + orEncoding
	}
	out = append(out, c)
	v.inString, v.escaped = v.escaped || c != '"', !v.escaped && c == '\\'
	if !v.inString && v.depth == 0 {
		out = v.endValue(out)
	}
	return out, ""
}

// recordSeparator stands before each value in RFC 7464.
const recordSeparator = 0x1e

// skipBetweenValues reports whether a byte outside of all values belongs to none.
func (v *jsonSplitter) skipBetweenValues(c byte) (between bool, problem string) {
	const byteOrderMark = "\ufeff" // where files were concatenated
	switch {
	case v.mark > 0 && c != byteOrderMark[len(byteOrderMark)-v.mark]:
		return false, "a value cannot begin with that character"
	case v.mark > 0:
		v.mark--
	case c == byteOrderMark[0]:
		v.mark = len(byteOrderMark) - 1
	case c == recordSeparator:
	case c == '[' && !v.inArray:
		v.inArray = true
	case c == ']' && v.inArray:
		v.inArray, v.wantsEnd = false, false
	case c == ',' && v.wantsEnd:
		v.wantsEnd = false
	case v.wantsEnd:
		return false, fmt.Sprintf("want a comma or ] after an element, got %q", c)
	case c == ',', c == ':', c == '}', c == ']':
		return false, fmt.Sprintf("want a value, got %q", c)
	default:
		return false, ""
	}
	return true, ""
}
