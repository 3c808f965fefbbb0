package input

import (
	"bytes"
	"encoding/binary"
	"math/bits"
	"unicode/utf8"
)

// pathSet finds the values at given paths of a JSON text. It does not parse the other values, so that finding a line's key
// costs little more than reading the line. It validates the whole text in the same pass. The zero value has no paths.
type pathSet struct {
	root    pathNode
	layouts jsonLayoutCache
	spans   []span // of the current text
}

// span is where a value is in a text. It is empty if there is none.
type span struct{ begin, end int }

// pathNode is a position on one or more paths.
type pathNode struct {
	number   int // number of the path that ends here, from 1; 0 if there is none
	children []pathChild
}

type pathChild struct {
	name string
	*pathNode
}

// Add adds a path and returns its number, from 0. names are the field names in the path, at least one. Add must not
// be called after Find.
func (p *pathSet) Add(names ...string) (number int) {
	at := &p.root
	for _, name := range names {
		next := at.child([]byte(name))
		if next == nil {
			next = new(pathNode)
			at.children = append(at.children, pathChild{name, next})
		}
		at = next
	}
	if at.number == 0 {
		p.spans = append(p.spans, span{})
		at.number = len(p.spans)
	}
	return at.number - 1
}

func (n *pathNode) child(name []byte) *pathNode {
	for i := range n.children {
		if n.children[i].name == string(name) {
			return n.children[i].pathNode
		}
	}
	return nil
}

// Find returns the JSON at each path, by the path's number, or nil if there is none. If a field occurs twice, the last one
// counts. ok is false if text is not valid JSON. It is also false for some valid texts: if a path continues into a value
// without fields, if a field name beside a path has escapes, or if values are nested too deeply. The result reuses found,
// and grows it if necessary.
func (p *pathSet) Find(text []byte, found [][]byte) (_ [][]byte, ok bool) {
	if !p.locateValues(text) {
		return found, false
	}
	return p.valuesAtSpans(text, found), true
}

// locateValues validates a text and sets the spans.
func (p *pathSet) locateValues(text []byte) bool {
	if p.layouts.match(text, p.spans) {
		return true
	}
	if !p.scan(text) {
		return false
	}
	p.layouts.addLayout(text, p.spans)
	return true
}

// valuesAtSpans returns the JSON at the spans of a located text, in the memory of found.
func (p *pathSet) valuesAtSpans(text []byte, found [][]byte) [][]byte {
	found = found[:0]
	for _, at := range p.spans {
		found = append(found, text[at.begin:at.end:at.end])
		if at.end == 0 {
			found[len(found)-1] = nil
		}
	}
	return found
}

// scan validates a text of any layout and sets the spans.
func (p *pathSet) scan(text []byte) bool {
	clear(p.spans)
	s := jsonScanner{text: text, found: p.spans}
	end := s.skipValue(s.skipSpace(0), &p.root, 0)
	return end >= 0 && s.skipSpace(end) == len(text)
}

// jsonScanner is one pass over a text. Its methods skip the element that begins at i, and return the index after it. They return
// -1 if there is no such element.
type jsonScanner struct {
	text  []byte
	found []span
}

// depthMax is the maximum nesting depth.
const depthMax = 500

func (s *jsonScanner) skipSpace(i int) int {
	if i < len(s.text) && s.text[i] > ' ' {
		return i
	}
	return s.skipBlanks(i)
}

func (s *jsonScanner) skipBlanks(i int) int {
	for i < len(s.text) && (s.text[i] == ' ' || s.text[i] == '\t' || s.text[i] == '\r' || s.text[i] == '\n') {
		i++
	}
	return i
}

// skipValue skips a value. at is the position of the value on the paths, or nil if no path leads there.
func (s *jsonScanner) skipValue(i int, at *pathNode, depth int) int {
	if i >= len(s.text) || depth > depthMax {
		return -1
	}
	c := s.text[i]
	if at != nil && len(at.children) > 0 && c != '{' && c != 'n' {
		return -1
	}
	switch c {
	case '"':
		return s.skipString(i + 1)
	case '{':
		return s.skipObject(i+1, at, depth)
	case '[':
		return s.skipArray(i+1, depth)
	case 't':
		return s.skipLiteral(i, "true")
	case 'f':
		return s.skipLiteral(i, "false")
	case 'n':
		return s.skipLiteral(i, "null")
	}
	return skipNumber(s.text, i)
}

func (s *jsonScanner) skipLiteral(i int, word string) int {
	if !bytes.HasPrefix(s.text[i:], []byte(word)) {
		return -1
	}
	return i + len(word)
}

// skipObject skips the rest of an object.
func (s *jsonScanner) skipObject(i int, at *pathNode, depth int) int {
	if i = s.skipSpace(i); i < len(s.text) && s.text[i] == '}' {
		return i + 1
	}
	for i < len(s.text) && s.text[i] == '"' {
		name := i + 1
		end := s.skipString(name)
		if end < 0 {
			return -1
		}
		if i = s.skipSpace(end); i >= len(s.text) || s.text[i] != ':' {
			return -1
		}
		i = s.skipSpace(i + 1)
		var next *pathNode
		if at != nil && len(at.children) > 0 {
			if bytes.IndexByte(s.text[name:end], '\\') >= 0 {
				return -1
			}
			if next = at.child(s.text[name : end-1]); next != nil {
				s.clearSpans(next)
			}
		}
		begin := i
		if i = s.skipValue(i, next, depth+1); i < 0 {
			return -1
		}
		if next != nil && next.number > 0 {
			s.found[next.number-1] = span{begin, i}
		}
		if i = s.skipSpace(i); i >= len(s.text) {
			return -1
		}
		switch s.text[i] {
		case '}':
			return i + 1
		case ',':
			i = s.skipSpace(i + 1)
		default:
			return -1
		}
	}
	return -1
}

// clearSpans removes the results of an earlier field with the same name.
func (s *jsonScanner) clearSpans(n *pathNode) {
	if n.number > 0 {
		s.found[n.number-1] = span{}
	}
	for _, next := range n.children {
		s.clearSpans(next.pathNode)
	}
}

// skipArray skips the rest of an array.
func (s *jsonScanner) skipArray(i int, depth int) int {
	if i = s.skipSpace(i); i < len(s.text) && s.text[i] == ']' {
		return i + 1
	}
	for {
		if i = s.skipValue(i, nil, depth+1); i < 0 {
			return -1
		}
		if i = s.skipSpace(i); i >= len(s.text) {
			return -1
		}
		switch s.text[i] {
		case ']':
			return i + 1
		case ',':
			i = s.skipSpace(i + 1)
		default:
			return -1
		}
	}
}

// skipString skips the rest of a string, including the closing quote.
func (s *jsonScanner) skipString(i int) int {
	if i = skipStringContent(s.text, i); i < 0 {
		return -1
	}
	return i + 1
}

// These functions skip a part of a JSON string or number that begins at i, and return the index after it, or -1 if it is
// invalid.

// skipStringContent skips the content of a string and validates it. It returns the index of the closing quote, or -1.
func skipStringContent(text []byte, i int) int {
	for ; i >= 0; i = skipChar(text, i) {
		i = skipMultibyte(text, i)
		for ; i+8 <= len(text); i += 8 {
			word := binary.LittleEndian.Uint64(text[i : i+8])
			if marks := specialByteMask(word); marks != 0 {
				i += bits.TrailingZeros64(marks) / 8
				break
			}
		}
		if i < len(text) && text[i] == '"' {
			break
		}
	}
	return i
}

// skipMultibyte skips characters of two and three bytes whose first byte allows every continuation. Few others are used.
func skipMultibyte(text []byte, i int) int {
	for i+4 <= len(text) {
		switch word := binary.LittleEndian.Uint32(text[i : i+4]); {
		case word&0xc0e0 == 0x80c0 && byte(word) >= 0xc2:
			i += 2
		case word&0xc0c0f0 == 0x8080e0 && byte(word) != 0xe0 && byte(word) != 0xed:
			i += 3
		default:
			return i
		}
	}
	return i
}

// skipChar skips a character or an escape within a string.
func skipChar(text []byte, i int) int {
	r, size := utf8.DecodeRune(text[i:])
	switch {
	case r == '\\':
		return skipEscape(text, i+1)
	case r < ' ', r == utf8.RuneError && size <= 1:
		return -1
	}
	return i + size
}

// The lowest and the highest bit of each byte in a word.
const ones, highs = 0x0101010101010101, 0x8080808080808080

// specialByteMask sets the high bit of the first byte that is a quote, a backslash, a control character or not ASCII. The high
// bits of later bytes may be set without a reason.
func specialByteMask(word uint64) uint64 {
	// With bit 1 flipped, quotes and control characters are the bytes up to a space.
	return ((word ^ ones*2 - ones*'!') | (word ^ ones*'\\' - ones) | word) & highs
}

// skipEscape skips the escape after a backslash.
func skipEscape(text []byte, i int) int {
	if i >= len(text) {
		return -1
	}
	if text[i] != 'u' {
		if bytes.IndexByte([]byte(`"\/bfnrt`), text[i]) < 0 {
			return -1
		}
		return i + 1
	}
	unit := parseCodeUnit(text, i+1)
	switch {
	case unit < 0, unit >= 0xdc00 && unit < 0xe000:
		return -1
	case unit < 0xd800 || unit >= 0xe000:
		return i + 5
	}
	if !bytes.HasPrefix(text[i+5:], []byte(`\u`)) { // the second half of a surrogate pair
		return -1
	}
	if low := parseCodeUnit(text, i+7); low < 0xdc00 || low >= 0xe000 {
		return -1
	}
	return i + 11
}

// parseCodeUnit parses four hexadecimal digits. It returns -1 if they are invalid.
func parseCodeUnit(text []byte, i int) (unit int) {
	if i+4 > len(text) {
		return -1
	}
	for _, c := range text[i : i+4] {
		switch {
		case c >= '0' && c <= '9':
			c -= '0'
		case c|' ' >= 'a' && c|' ' <= 'f':
			c = c | ' ' - 'a' + 10
		default:
			return -1
		}
		unit = unit<<4 | int(c)
	}
	return unit
}

func skipNumber(text []byte, i int) int {
	if text[i] == '-' {
		i++
	}
	if i < len(text) && text[i] == '0' {
		i++
	} else if i = skipDigits(text, i); i < 0 {
		return -1
	}
	if i < len(text) && text[i] == '.' {
		if i = skipDigits(text, i+1); i < 0 {
			return -1
		}
	}
	if i < len(text) && text[i]|' ' == 'e' {
		if i++; i < len(text) && (text[i] == '+' || text[i] == '-') {
			i++
		}
		return skipDigits(text, i)
	}
	return i
}

// skipDigits skips one or more digits.
func skipDigits(text []byte, i int) int {
	begin := i
	for uint(i) < uint(len(text)) && text[i]-'0' <= 9 {
		i++
	}
	if i == begin {
		return -1
	}
	return i
}
