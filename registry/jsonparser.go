package registry

import (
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
	*p = jsonParser{text: unsafe.String(unsafe.SliceData(text), len(text)), values: p.values[:0], unquoted: p.unquoted[:0]}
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
	for p.at++; !p.accept(closing); count++ {
		key, ok := "", count == 0 || p.accept(',')
		if ok && closing == '}' {
			key, ok = p.readString()
			ok = ok && p.accept(':')
		}
		if !ok || depth > jsonDepthMax || !p.readValue(key, depth+1) {
			return false
		}
	}
	v := &p.values[index]
	v.text, v.count, v.inner = p.text[start:p.at], count, p.values[index+1:]
	return depth <= jsonDepthMax && (v.isArray() || !v.hasKeyTwice())
}

// readString returns the content of the string that comes next.
func (p *jsonParser) readString() (content string, ok bool) {
	if !p.accept('"') {
		return "", false
	}
	text, start, escaped := p.text, p.at, false
	for at := start; at < len(text); at++ {
		switch c := text[at]; {
		case c > '"' && c != '\\':
		case c == '\\':
			at, escaped = at+1, true
		case c < ' ':
			return "", false
		case c == '"':
			if p.at = at + 1; escaped {
				return p.unquote(text[start-1 : p.at])
			}
			return text[start:at], true
		}
	}
	return "", false
}

func (p *jsonParser) unquote(quoted string) (content string, ok bool) {
	start := len(p.unquoted)
	all, err := jsontext.AppendUnquote(p.unquoted, unsafe.Slice(unsafe.StringData(quoted), len(quoted)))
	p.unquoted = all
	return unsafe.String(unsafe.SliceData(all[start:]), len(all)-start), err == nil
}

// numberLength returns the length of the JSON number at the start of a text, or 0 if there is none.
func numberLength(text string) int {
	at := 0
	skip := func(a, b byte) bool {
		found := at < len(text) && (text[at] == a || text[at] == b)
		if found {
			at++
		}
		return found
	}
	digits := func() bool {
		start := at
		for at < len(text) && text[at]-'0' <= 9 {
			at++
		}
		return at > start
	}
	skip('-', '-')
	if !skip('0', '0') && !digits() || skip('.', '.') && !digits() {
		return 0
	}
	if skip('e', 'E') {
		if skip('+', '-'); !digits() {
			return 0
		}
	}
	return at
}
