package registry

import (
	"encoding/binary"
	"math/bits"
	"strings"
	"sync"
	"unsafe"

	"github.com/go-json-experiment/json/jsontext"
)

// jsonParser reads a text in one pass, several times as fast as the tokens of jsontext. Its values share the memory of the text, and
// are valid until release.
type jsonParser struct {
	text     string
	at       int
	values   []jsonValue
	unquoted []byte // the content of strings with escapes
	depth    int    // the deepest level of nesting, from 1
}

// jsonDepthMax is the limit of encoding/json for objects and arrays inside each other.
const jsonDepthMax = 10_000

var jsonParsers = sync.Pool{New: func() any { return new(jsonParser) }}

func newJSONParser() *jsonParser { return jsonParsers.Get().(*jsonParser) }

func (p *jsonParser) release() {
	p.text = ""
	clear(p.values)
	jsonParsers.Put(p)
}

// parse returns the only value of a text, which must be UTF-8. It returns nil for invalid JSON, for a key that is there twice, and for
// half a surrogate pair; describeInvalidJSON says why.
func (p *jsonParser) parse(text []byte) *jsonValue {
	p.text = unsafe.String(unsafe.SliceData(text), len(text))
	p.at = 0
	p.depth = 0
	p.values = p.values[:0]
	p.unquoted = p.unquoted[:0]

	if !p.readValue("", 1) || p.peek() != 0 || p.at < len(text) {
		return nil
	}
	return &p.values[0]
}

// peek skips spaces and returns the next byte, or 0 at the end.
func (p *jsonParser) peek() byte {
	for ; p.at < len(p.text); p.at++ {
		if c := p.text[p.at]; c > ' ' || c != ' ' && c != '\n' && c != '\t' && c != '\r' {
			return c
		}
	}
	return 0
}

// accept reads c if it comes next after spaces.
func (p *jsonParser) accept(c byte) bool {
	if p.peek() != c {
		return false
	}
	p.at++
	return true
}

func (p *jsonParser) readValue(key string, depth int) (ok bool) {
	p.depth = max(p.depth, depth)
	p.values = append(p.values, jsonValue{})
	v := &p.values[len(p.values)-1]
	v.key, v.kind = key, jsontext.Kind(p.peek())
	switch v.kind {
	case jsontext.KindBeginObject:
		return p.readParts('}', depth)
	case jsontext.KindBeginArray:
		return p.readParts(']', depth)
	case jsontext.KindString:
		v.text, ok = p.readString()
		return ok
	case jsontext.KindTrue, jsontext.KindFalse, jsontext.KindNull:
		v.text = v.kind.String()
		ok = strings.HasPrefix(p.text[p.at:], v.text)
	default:
		length := numberLength(p.text[p.at:])
		v.kind, v.text, ok = jsontext.KindNumber, p.text[p.at:p.at+length], length > 0
	}
	p.at += len(v.text)
	return ok
}

// readParts reads the object or array that is the last of the values, up to its closing bracket.
func (p *jsonParser) readParts(closing byte, depth int) bool {
	index, start, count := len(p.values)-1, p.at, 0
	var keys keySketch
	for p.at++; !p.accept(closing); count++ {
		key, ok := "", count == 0 || p.accept(',')
		if ok && closing == '}' {
			key, ok = p.readString()
			ok = ok && p.accept(':')
			keys.add(key)
		}
		if !ok || depth > jsonDepthMax || !p.readValue(key, depth+1) {
			return false
		}
	}
	v := &p.values[index]
	v.text, v.count, v.inner = p.text[start:p.at], count, p.values[index+1:]
	hasKeyTwice := keys.mayHaveTwice && v.hasKeyTwice()
	return depth <= jsonDepthMax && !hasKeyTwice
}

// keySketch shows for most small objects that their keys differ, without comparing them.
type keySketch struct {
	seen         [4]uint64 // a bit for each hash
	mayHaveTwice bool
}

func (s *keySketch) add(key string) {
	hash := uint8(len(key))
	if key != "" {
		hash = hash*37 + key[0]*11 + key[len(key)-1]
	}

	word := &s.seen[hash/64]
	bit := uint64(1) << (hash % 64)
	s.mayHaveTwice = s.mayHaveTwice || *word&bit != 0
	*word |= bit
}

// readString returns the content of the string that comes next.
func (p *jsonParser) readString() (content string, ok bool) {
	if !p.accept('"') {
		return "", false
	}

	start := p.at
	end := skipLiteralBytes(p.text, start)
	hasEscapes := false
	for end < len(p.text) && p.text[end] == '\\' {
		hasEscapes = true
		end = skipLiteralBytes(p.text, end+2)
	}
	if end >= len(p.text) || p.text[end] != '"' {
		return "", false
	}

	p.at = end + 1
	if hasEscapes {
		return p.unquote(p.text[start-1 : p.at])
	}
	return p.text[start:end], true
}

// skipLiteralBytes returns the position of the next quote, backslash or control character, or one that is not below the text's length.
// It looks at eight bytes at a time.
func skipLiteralBytes(text string, at int) int {
	const ones, highs = 0x0101010101010101, 0x8080808080808080

	for ; at+8 <= len(text); at += 8 {
		word := binary.LittleEndian.Uint64([]byte(text[at : at+8]))

		// A difference sets the high bit of a byte that is too small. Its borrow may mark later bytes too, but no earlier one.
		quotes := (word ^ ones*'"') - ones
		backslashes := (word ^ ones*'\\') - ones
		controls := word - ones*' '
		if found := (quotes | backslashes | controls) &^ word & highs; found != 0 {
			return at + bits.TrailingZeros64(found)/8
		}
	}

	for at < len(text) && text[at] >= ' ' && text[at] != '"' && text[at] != '\\' {
		at++
	}
	return at
}

func (p *jsonParser) unquote(quoted string) (content string, ok bool) {
	start := len(p.unquoted)
	all, err := jsontext.AppendUnquote(p.unquoted, unsafe.Slice(unsafe.StringData(quoted), len(quoted)))
	p.unquoted = all
	return unsafe.String(unsafe.SliceData(all[start:]), len(all)-start), err == nil
}

// numberLength returns the length of the JSON number at the start of a text, or 0 if there is none.
func numberLength(text string) int {
	start := skipEither(text, 0, '-', '-')
	end := skipEither(text, start, '0', '0')
	if end == start {
		end = skipDigits(text, start)
	}

	if fraction := skipEither(text, end, '.', '.'); end > start && fraction > end {
		start = fraction
		end = skipDigits(text, start)
	}
	if exponent := skipEither(text, end, 'e', 'E'); end > start && exponent > end {
		start = skipEither(text, exponent, '+', '-')
		end = skipDigits(text, start)
	}

	if end == start { // the last part has no digits
		return 0
	}
	return end
}

// skipEither returns the position after a or b, if the text has one of them here.
func skipEither(text string, at int, a, b byte) int {
	if at < len(text) && (text[at] == a || text[at] == b) {
		return at + 1
	}
	return at
}

func skipDigits(text string, at int) int {
	for at < len(text) && text[at]-'0' <= 9 {
		at++
	}
	return at
}
