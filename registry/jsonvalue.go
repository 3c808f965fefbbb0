package registry

import (
	"bytes"
	"encoding/json"
	"errors"
	"iter"
	"slices"
	"strings"
	"sync"

	"github.com/go-json-experiment/json/jsontext"
)

// jsonValue is a value in a JSON text. All values of a text are in one list, in the order in which they begin, so a value costs no
// allocation. The list lets an encoder take the members of an object in the order of its schema.
type jsonValue struct {
	kind  jsontext.Kind
	key   string      // its name, if it is a member of an object
	text  string      // the content of a string; for other kinds, the JSON text
	count int         // number of members or items
	inner []jsonValue // all values inside it, at any depth
}

func jsonNumber(text string) *jsonValue { return &jsonValue{kind: jsontext.KindNumber, text: text} }
func jsonString(text string) *jsonValue { return &jsonValue{kind: jsontext.KindString, text: text} }

func (v *jsonValue) isNull() bool   { return v.kind == jsontext.KindNull }
func (v *jsonValue) isBool() bool   { return v.kind == jsontext.KindTrue || v.kind == jsontext.KindFalse }
func (v *jsonValue) isNumber() bool { return v.kind == jsontext.KindNumber }
func (v *jsonValue) isString() bool { return v.kind == jsontext.KindString }
func (v *jsonValue) isArray() bool  { return v.kind == jsontext.KindBeginArray }
func (v *jsonValue) isObject() bool { return v.kind == jsontext.KindBeginObject }

// boolByte returns 1 for true, otherwise 0.
func (v *jsonValue) boolByte() byte {
	if v.kind == jsontext.KindTrue {
		return 1
	}
	return 0
}

// parts returns the members of an object or the items of an array, with their indexes.
func (v *jsonValue) parts() iter.Seq2[int, *jsonValue] {
	return func(yield func(int, *jsonValue) bool) {
		for i, at := 0, 0; at < len(v.inner) && yield(i, &v.inner[at]); i++ {
			at += 1 + len(v.inner[at].inner)
		}
	}
}

// inlineMembers is the number of members of an object that an encoder orders without an allocation.
const inlineMembers = 32

// sortedMembers appends the members of an object to an empty list, in the order of their keys.
func (v *jsonValue) sortedMembers(list []*jsonValue) []*jsonValue {
	for _, member := range v.parts() {
		list = append(list, member)
	}
	slices.SortFunc(list, func(a, b *jsonValue) int { return strings.Compare(a.key, b.key) })
	return list
}

// membersByField returns, for each of a schema's fields, the member of an object with its name, or nil. It uses the memory of
// room, which must be empty. all reports whether each member has a field of its own.
func (v *jsonValue) membersByField(room []*jsonValue, fields int, index map[string]int) (members []*jsonValue, all bool) {
	members, all = slices.Grow(room, fields)[:fields], true
	for _, member := range v.parts() {
		if i, ok := index[member.key]; ok && members[i] == nil {
			members[i] = member
		} else {
			all = false
		}
	}
	return members, all
}

// MarshalJSON returns the value as compact JSON with sorted keys. Numbers keep their digits.
func (v *jsonValue) MarshalJSON() ([]byte, error) { return json.Marshal(v.toAny()) }

func (v *jsonValue) toAny() any {
	switch {
	case v.isString():
		return v.text
	case v.isArray():
		list := make([]any, v.count)
		for i, item := range v.parts() {
			list[i] = item.toAny()
		}
		return list
	case v.isObject():
		object := make(map[string]any, v.count)
		for _, member := range v.parts() {
			object[member.key] = member.toAny()
		}
		return object
	}
	return json.RawMessage(v.text)
}

// jsonParser reads a text in one pass. Its values are valid until release.
type jsonParser struct {
	input   bytes.Buffer
	decoder jsontext.Decoder
	text    string // a copy of the input, which the values share
	values  []jsonValue
	depth   int // the deepest level of nesting, from 1
}

var jsonParsers = sync.Pool{New: func() any { return new(jsonParser) }}

func newJSONParser() *jsonParser { return jsonParsers.Get().(*jsonParser) }

func (p *jsonParser) release() {
	clear(p.values)
	jsonParsers.Put(p)
}

// parse returns the only value of a text. A repeated key, invalid UTF-8 and half a surrogate pair are errors.
func (p *jsonParser) parse(text []byte) (*jsonValue, error) {
	p.input = *bytes.NewBuffer(text)
	p.decoder.Reset(&p.input)
	p.text, p.values, p.depth = string(text), p.values[:0], 0
	if err := p.readValue("", 1); err != nil {
		return nil, err
	}
	if strings.TrimLeft(p.text[p.decoder.InputOffset():], " \t\r\n") != "" {
		return nil, errors.New("unexpected data after its end")
	}
	return &p.values[0], nil
}

func (p *jsonParser) readValue(key string, depth int) (err error) {
	p.depth = max(p.depth, depth)
	at, kind := len(p.values), p.decoder.PeekKind()
	p.values = append(p.values, jsonValue{kind: kind, key: key})
	if kind != jsontext.KindBeginObject && kind != jsontext.KindBeginArray {
		p.values[at].text, err = p.readScalar()
		return err
	}
	if _, err := p.decoder.ReadToken(); err != nil {
		return err
	}
	start, count := p.decoder.InputOffset()-1, 0
	for ; !p.atEnd(); count++ {
		name := ""
		if kind == jsontext.KindBeginObject {
			if name, err = p.readScalar(); err != nil {
				return err
			}
		}
		if err := p.readValue(name, depth+1); err != nil {
			return err
		}
	}
	_, err = p.decoder.ReadToken()
	v := &p.values[at]
	v.text, v.count, v.inner = p.text[start:p.decoder.InputOffset()], count, p.values[at+1:]
	return err
}

// atEnd reports whether the end of an object or array comes next.
func (p *jsonParser) atEnd() bool {
	next := p.decoder.PeekKind()
	return next == jsontext.KindEndObject || next == jsontext.KindEndArray
}

// readScalar returns the jsonValue.text of the next value or key.
func (p *jsonParser) readScalar() (string, error) {
	raw, err := p.decoder.ReadValue()
	if err != nil {
		return "", err
	}
	end := int(p.decoder.InputOffset())
	text := p.text[end-len(raw) : end]
	switch {
	case text[0] != '"':
		return text, nil
	case strings.IndexByte(text, '\\') < 0:
		return text[1 : len(text)-1], nil
	}
	content, err := jsontext.AppendUnquote(make([]byte, 0, len(raw)), raw)
	return string(content), err
}
