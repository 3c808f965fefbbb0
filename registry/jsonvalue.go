package registry

import (
	"encoding/json"
	"iter"
	"slices"
	"strings"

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

// inlineMembers is the number of members of an object that are handled without an allocation.
const inlineMembers = 32

// sortedMembers appends the members of an object to an empty list, in the order of their keys.
func (v *jsonValue) sortedMembers(list []*jsonValue) []*jsonValue {
	for _, member := range v.parts() {
		list = append(list, member)
	}
	slices.SortFunc(list, func(a, b *jsonValue) int { return strings.Compare(a.key, b.key) })
	return list
}

// hasKeyTwice reports whether two members of an object have the same key.
func (v *jsonValue) hasKeyTwice() bool {
	if v.count > inlineMembers {
		keys := make(map[string]struct{}, v.count)
		for _, member := range v.parts() {
			keys[member.key] = struct{}{}
		}
		return len(keys) < v.count
	}
	var keys [inlineMembers]string
	for i, member := range v.parts() {
		if keys[i] = member.key; slices.Contains(keys[:i], member.key) {
			return true
		}
	}
	return false
}

// fieldFinder returns the index of the field with a name. position is that of the name in its object.
type fieldFinder func(name string, position int) (index int, ok bool)

// membersByField returns, for each of a schema's fields, the member of an object with its name, or nil. It uses the memory of
// room, which must be empty. all reports whether each member has a field of its own.
func (v *jsonValue) membersByField(room []*jsonValue, fields int, fieldOf fieldFinder) (members []*jsonValue, all bool) {
	members, all = slices.Grow(room, fields)[:fields], true
	for position, member := range v.parts() {
		if i, ok := fieldOf(member.key, position); ok && members[i] == nil {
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
