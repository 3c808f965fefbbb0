package registry

import (
	"encoding/binary"
	"encoding/json"
	"strings"
)

// appendUnion writes a value as one of a union's branches. The branch is given by Avro's own tag, {"long": 5}, or by the form
// of the value.
func (t *avroType) appendUnion(dst []byte, v any) ([]byte, error) {
	branch, value, err := t.choose(v)
	if err != nil {
		return nil, err
	}
	return t.branches[branch].append(binary.AppendVarint(dst, int64(branch)), value)
}

func (t *avroType) choose(v any) (branch int, value any, err error) {
	if branch, value, ok, err := t.tagged(v); ok || err != nil {
		return branch, value, err
	}
	null, optional := t.optional()
	if v == nil && optional {
		return null, nil, nil
	}
	if len(t.branches) == 2 && optional && v != nil {
		return 1 - null, v, nil // the error of the branch is more helpful than an error of this union
	}
	_, number := v.(json.Number)
	best, most, equals := 0, 0, 0
	for i, b := range t.branches {
		switch l := b.likeness(v); {
		case l > most:
			best, most, equals = i, l, 1
		case l == most && !(l == exact && number): // an int is a long, too: the first branch is used
			equals++
		}
	}
	switch {
	case most == 0:
		return t.nearest(v)
	case equals > 1:
		example := `{"` + t.branches[best].name + `": ` + excerpt(v) + "}"
		return 0, nil, &misfit{text: "it may be " + t.choices() + ": say which, as in " + example}
	}
	return best, v, nil
}

// nearest returns the only branch of the value's kind, so that the error of that branch is reported. If there is not exactly
// one, it returns an error of the union.
func (t *avroType) nearest(v any) (int, any, error) {
	kind := ""
	switch v.(type) {
	case map[string]any:
		kind = "record"
	case []any:
		kind = "array"
	}
	var alike []int
	for i, b := range t.branches {
		if b.kind == kind {
			alike = append(alike, i)
		}
	}
	if len(alike) != 1 {
		return 0, nil, wants(t.String(), v)
	}
	return alike[0], v, nil
}

// tagged reads Avro's own form of a union value. An object with a branch's name as its only key is not in that form if its
// value does not fit the branch.
func (t *avroType) tagged(v any) (branch int, value any, ok bool, err error) {
	object, _ := v.(map[string]any)
	if len(object) != 1 {
		return 0, nil, false, nil
	}
	for tag, value := range object {
		i, ok := t.branchOf(tag)
		if !ok {
			continue
		}
		b := t.branches[i]
		if s, isText := value.(string); isText && tag != b.kind+"."+b.logical {
			if value, err = b.letters(s); err != nil {
				return 0, nil, false, under(field(tag), err)
			}
		}
		if b.likeness(value) > 0 {
			return i, value, true, nil
		}
	}
	return 0, nil, false, nil
}

// letters converts a string below a tag. Avro's own JSON has a character for each byte there, also for decimals and UUIDs.
func (t *avroType) letters(s string) (any, error) {
	raw, ok := latin(s)
	if !ok || !t.hasBytes() {
		return s, nil
	}
	if _, isNumber := digits(s); isNumber && t.logical != "uuid" && strings.Contains(s, ".") {
		return nil, &misfit{text: "want " + t.String() + ", got " + excerpt(s) +
			", which may be a number or Avro's letters for bytes: leave out the quotes of a number"}
	}
	if v, ok := t.fromBytes(raw); ok {
		return v, nil
	}
	return s, nil
}

// branchOf finds a branch by its tag: a full name, a name without its namespace if only one branch has it, or, as some
// libraries write it, a type with its logical type.
func (t *avroType) branchOf(tag string) (branch int, ok bool) {
	for i, b := range t.branches {
		if b.name == tag || b.logical != "" && b.kind+"."+b.logical == tag {
			return i, true
		}
		if strings.HasSuffix(b.name, "."+tag) {
			if ok {
				return 0, false
			}
			branch, ok = i, true
		}
	}
	return branch, ok
}

// How well a JSON value fits a type, from worst to best. A union's value is written as the branch that it fits best.
const (
	alien      = iota // it does not fit
	readable          // a string that can be converted
	numberlike        // a number with another meaning, such as a timestamp
	rounded           // a number for a float
	fraction          // a number for a double
	decimal
	exact // the usual JSON form of this type
)

// likeness returns how well a value fits a type. It does not check inner values.
func (t *avroType) likeness(v any) int {
	switch v := v.(type) {
	case nil:
		return exactIf(t.kind == "null")
	case bool:
		return exactIf(t.kind == "boolean")
	case []any:
		return exactIf(t.kind == "array")
	case map[string]any:
		return exactIf(t.kind == "map" || t.kind == "record" && t.hasAll(v))
	case json.Number:
		return t.likeNumber(v)
	case string:
		if t.kind == "string" && t.logical == "" {
			return exact
		}
		if _, err := t.append(nil, v); err == nil {
			return readable
		}
	}
	return alien
}

func exactIf(ok bool) int {
	if ok {
		return exact
	}
	return alien
}

func (t *avroType) likeNumber(v json.Number) int {
	switch {
	case t.kind == "double":
		return fraction
	case t.kind == "float":
		return rounded
	case t.logical == "decimal", t.logical == "big-decimal":
		if _, err := t.appendLogical(nil, v); err == nil {
			return decimal
		}
	case t.kind == "int" || t.kind == "long":
		if _, ok := t.integer(v); ok && t.logical == "" {
			return exact
		} else if ok {
			return numberlike
		}
	}
	return alien
}

// hasAll reports whether an object has the keys of a record: all required ones, and no others.
func (t *avroType) hasAll(object map[string]any) bool {
	found := 0
	for i := range t.fields {
		f := &t.fields[i]
		if _, ok := object[f.name]; ok {
			found++
		} else if _, optional := f.typ.optional(); f.fallback == nil && !optional {
			return false
		}
	}
	return found == len(object)
}
