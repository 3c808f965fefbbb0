package input

import (
	"bytes"
	"encoding/binary"
	"math/bits"
	"slices"
	"unicode/utf8"
)

// pathSet finds the values at given paths of a JSON text. It does not parse the other values, so that finding a line's key
// costs little more than reading the line. It validates the whole text in the same pass. The zero value has no paths.
type pathSet struct {
	root  pathNode
	count int
}

// pathNode is a position on one or more paths.
type pathNode struct {
	number   int // number of the path that ends here, from 1; 0 if there is none
	children []pathChild
}

type pathChild struct {
	name string
	*pathNode
}

// Add adds a path and returns its number, from 0. names are the field names in the path, at least one.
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
		p.count++
		at.number = p.count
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
	s := jsonScan{text: text, found: slices.Grow(found[:0], p.count)[:p.count]}
	clear(s.found)
	if !utf8.Valid(text) {
		return s.found, false
	}
	end := s.value(s.space(0), &p.root, 0)
	return s.found, end >= 0 && s.space(end) == len(text)
}

// jsonScan is one pass over a text. Its methods skip the element that begins at i, and return the index after it. They return
// -1 if there is no such element.
type jsonScan struct {
	text  []byte
	found [][]byte
}

// depthMax is the maximum nesting depth.
const depthMax = 500

func (s *jsonScan) space(i int) int {
	if i < len(s.text) && s.text[i] > ' ' {
		return i
	}
	return s.blanks(i)
}

func (s *jsonScan) blanks(i int) int {
	for i < len(s.text) && (s.text[i] == ' ' || s.text[i] == '\t' || s.text[i] == '\r' || s.text[i] == '\n') {
		i++
	}
	return i
}

// value skips a value. at is the position of the value on the paths, or nil if no path leads there.
func (s *jsonScan) value(i int, at *pathNode, depth int) int {
	if i >= len(s.text) || depth > depthMax {
		return -1
	}
	c := s.text[i]
	if at != nil && len(at.children) > 0 && c != '{' && c != 'n' {
		return -1
	}
	switch c {
	case '"':
		end, _ := s.quoted(i + 1)
		return end
	case '{':
		return s.object(i+1, at, depth)
	case '[':
		return s.array(i+1, depth)
	case 't':
		return s.word(i, "true")
	case 'f':
		return s.word(i, "false")
	case 'n':
		return s.word(i, "null")
	}
	return s.number(i)
}

func (s *jsonScan) word(i int, word string) int {
	if !bytes.HasPrefix(s.text[i:], []byte(word)) {
		return -1
	}
	return i + len(word)
}

// object skips the rest of an object.
func (s *jsonScan) object(i int, at *pathNode, depth int) int {
	if i = s.space(i); i < len(s.text) && s.text[i] == '}' {
		return i + 1
	}
	for i < len(s.text) && s.text[i] == '"' {
		name := i + 1
		end, escaped := s.quoted(name)
		if end < 0 {
			return -1
		}
		if i = s.space(end); i >= len(s.text) || s.text[i] != ':' {
			return -1
		}
		i = s.space(i + 1)
		var next *pathNode
		if at != nil && len(at.children) > 0 {
			if escaped {
				return -1
			}
			if next = at.child(s.text[name : end-1]); next != nil {
				s.forget(next)
			}
		}
		begin := i
		if i = s.value(i, next, depth+1); i < 0 {
			return -1
		}
		if next != nil && next.number > 0 {
			s.found[next.number-1] = s.text[begin:i:i]
		}
		if i = s.space(i); i >= len(s.text) {
			return -1
		}
		switch s.text[i] {
		case '}':
			return i + 1
		case ',':
			i = s.space(i + 1)
		default:
			return -1
		}
	}
	return -1
}

// forget removes the results of an earlier field with the same name.
func (s *jsonScan) forget(n *pathNode) {
	if n.number > 0 {
		s.found[n.number-1] = nil
	}
	for _, next := range n.children {
		s.forget(next.pathNode)
	}
}

// array skips the rest of an array.
func (s *jsonScan) array(i int, depth int) int {
	if i = s.space(i); i < len(s.text) && s.text[i] == ']' {
		return i + 1
	}
	for {
		if i = s.value(i, nil, depth+1); i < 0 {
			return -1
		}
		if i = s.space(i); i >= len(s.text) {
			return -1
		}
		switch s.text[i] {
		case ']':
			return i + 1
		case ',':
			i = s.space(i + 1)
		default:
			return -1
		}
	}
}

// quoted skips the rest of a string, including the closing quote.
func (s *jsonScan) quoted(i int) (end int, escaped bool) {
	for {
		if i = ordinary(s.text, i); i >= len(s.text) {
			return -1, escaped
		}
		switch s.text[i] {
		case '"':
			return i + 1, escaped
		case '\\':
			escaped = true
			if i = s.escape(i + 1); i < 0 {
				return -1, escaped
			}
		default: // a control character
			return -1, escaped
		}
	}
}

// ordinary skips the characters of a string that need no special handling, eight at a time.
func ordinary(text []byte, i int) int {
	for ; i+8 <= len(text); i += 8 {
		if special := special(binary.LittleEndian.Uint64(text[i:])); special != 0 {
			return i + bits.TrailingZeros64(special)/8
		}
	}
	for i < len(text) && text[i] != '"' && text[i] != '\\' && text[i] >= ' ' {
		i++
	}
	return i
}

// special sets the high bit of the first byte that is a quote, a backslash or a control character. The high bits of later
// bytes may be set without a reason.
func special(word uint64) uint64 {
	const ones, highs = 0x0101010101010101, 0x8080808080808080
	quotes, slashes := word^(ones*'"'), word^(ones*'\\')
	return ((quotes-ones)&^quotes | (slashes-ones)&^slashes | (word-ones*' ')&^word) & highs
}

// escape skips the escape after a backslash.
func (s *jsonScan) escape(i int) int {
	if i >= len(s.text) {
		return -1
	}
	if s.text[i] != 'u' {
		if bytes.IndexByte([]byte(`"\/bfnrt`), s.text[i]) < 0 {
			return -1
		}
		return i + 1
	}
	unit := s.unit(i + 1)
	switch {
	case unit < 0, unit >= 0xdc00 && unit < 0xe000:
		return -1
	case unit < 0xd800 || unit >= 0xe000:
		return i + 5
	}
	if !bytes.HasPrefix(s.text[i+5:], []byte(`\u`)) { // the second half of a surrogate pair
		return -1
	}
	if low := s.unit(i + 7); low < 0xdc00 || low >= 0xe000 {
		return -1
	}
	return i + 11
}

// unit parses four hexadecimal digits. It returns -1 if they are invalid.
func (s *jsonScan) unit(i int) (unit int) {
	if i+4 > len(s.text) {
		return -1
	}
	for _, c := range s.text[i : i+4] {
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

func (s *jsonScan) number(i int) int {
	if s.text[i] == '-' {
		i++
	}
	if i < len(s.text) && s.text[i] == '0' {
		i++
	} else if i = s.digits(i); i < 0 {
		return -1
	}
	if i < len(s.text) && s.text[i] == '.' {
		if i = s.digits(i + 1); i < 0 {
			return -1
		}
	}
	if i < len(s.text) && s.text[i]|' ' == 'e' {
		if i++; i < len(s.text) && (s.text[i] == '+' || s.text[i] == '-') {
			i++
		}
		return s.digits(i)
	}
	return i
}

// digits skips one or more digits.
func (s *jsonScan) digits(i int) int {
	begin := i
	for i < len(s.text) && s.text[i]-'0' <= 9 {
		i++
	}
	if i == begin {
		return -1
	}
	return i
}
