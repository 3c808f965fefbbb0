package registry

import (
	"encoding/binary"
	"strings"
)

// appendUnion writes a value as one of a union's branches. The branch is given by Avro's own tag, {"long": 5}, or by the form
// of the value.
func (t *avroType) appendUnion(dst []byte, v *jsonValue) ([]byte, error) {
	branch, value, err := t.chooseBranch(v)
	if err != nil {
		return nil, err
	}
	return t.branches[branch].append(binary.AppendVarint(dst, int64(branch)), value)
}

func (t *avroType) chooseBranch(v *jsonValue) (branch int, value *jsonValue, err error) {
	if branch, value, ok, err := t.parseTaggedUnion(v); ok || err != nil {
		return branch, value, err
	}
	null, optional := t.nullBranch()
	if v.isNull() && optional {
		return null, v, nil
	}
	if len(t.branches) == 2 && optional {
		return 1 - null, v, nil // the error of the branch is more helpful than an error of this union
	}
	best, limit, equals := 0, 0, 0
	for i, b := range t.branches {
		switch l := b.matchScore(v); {
		case l > limit:
			best, limit, equals = i, l, 1
		case l == limit && !(l == matchExact && v.isNumber()): // an int is a long, too: the first branch is used
			equals++
		}
	}
	switch {
	case limit == 0:
		return t.closestUnionBranch(v)
	case equals > 1:
		example := `{"` + t.branches[best].name + `": ` + excerpt(v) + "}"
		return 0, nil, &mismatchError{text: "it could be " + t.describeUnionBranches() + ": specify the type, as in " + example}
	}
	return best, v, nil
}

// closestUnionBranch returns the only branch of the value's kind, so that the error of that branch is reported. If there is not exactly
// one, it returns an error of the union.
func (t *avroType) closestUnionBranch(v *jsonValue) (int, *jsonValue, error) {
	kind := ""
	switch {
	case v.isObject():
		kind = "record"
	case v.isArray():
		kind = "array"
	}
	var alike []int
	for i, b := range t.branches {
		if b.kind == kind {
			alike = append(alike, i)
		}
	}
	if len(alike) != 1 {
		return 0, nil, newMismatchError(t.String(), v)
	}
	return alike[0], v, nil
}

// parseTaggedUnion reads Avro's own form of a union value. An object with a branch's name as its only key is not in that form if its
// value does not fit the branch.
func (t *avroType) parseTaggedUnion(v *jsonValue) (branch int, value *jsonValue, ok bool, err error) {
	if !v.isObject() || v.count != 1 {
		return 0, nil, false, nil
	}
	value = &v.inner[0]
	tag := value.key
	if branch, ok = t.branchByTag(tag); !ok {
		return 0, nil, false, nil
	}
	b := t.branches[branch]
	if value.isString() && b.isBytesLogical() && tag != b.kind+"."+b.logical {
		if value, err = b.convertTaggedString(value); err != nil {
			return 0, nil, false, prependPath(fieldPathSegment(tag), err)
		}
	}
	return branch, value, b.matchScore(value) > 0, nil
}

// convertTaggedString converts a string below a tag. Avro's own JSON has a character for each byte there, also for decimals and UUIDs.
func (t *avroType) convertTaggedString(s *jsonValue) (*jsonValue, error) {
	raw, ok := decodeLatin1(s)
	if !ok {
		return s, nil
	}
	if _, isNumber := numberString(s); isNumber && t.logical != "uuid" {
		return nil, &mismatchError{text: "want " + t.String() + ", got " + excerpt(s) +
			", which could be a number or Avro-encoded bytes: write a number without quotes"}
	}
	if v, ok := t.logicalFromBytes(raw); ok {
		return v, nil
	}
	return s, nil
}

// branchByTag finds a branch by its tag: a full name, a name without its namespace if only one branch has it, or, as some
// libraries write it, a type with its logical type.
func (t *avroType) branchByTag(tag string) (branch int, ok bool) {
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
	matchNone        = iota // it does not fit
	matchConvertible        // a string that can be converted
	matchNumberLike         // a number with another meaning, such as a timestamp
	matchFloat              // a number for a float
	matchDouble             // a number for a double
	matchDecimal
	matchExact // the usual JSON form of this type
)

// matchScore returns how well a value fits a type. It does not check inner values.
func (t *avroType) matchScore(v *jsonValue) int {
	switch {
	case v.isNull():
		return exactMatchScoreIf(t.kind == "null")
	case v.isBool():
		return exactMatchScoreIf(t.kind == "boolean")
	case v.isArray():
		return exactMatchScoreIf(t.kind == "array")
	case v.isObject():
		return exactMatchScoreIf(t.kind == "map" || t.kind == "record" && t.matchesFields(v))
	case v.isNumber():
		return t.numberMatchScore(v)
	case t.kind != "null":
		if t.kind == "string" && t.logical == "" {
			return matchExact
		}
		if _, err := t.append(nil, v); err == nil {
			return matchConvertible
		}
	}
	return matchNone
}

func exactMatchScoreIf(ok bool) int {
	if ok {
		return matchExact
	}
	return matchNone
}

func (t *avroType) numberMatchScore(v *jsonValue) int {
	switch {
	case t.kind == "double":
		return matchDouble
	case t.kind == "float":
		return matchFloat
	case t.logical == "decimal", t.logical == "big-decimal":
		if _, err := t.appendLogical(nil, v); err == nil {
			return matchDecimal
		}
	case t.kind == "int" || t.kind == "long":
		if _, ok := t.parseInteger(v); ok && t.logical == "" {
			return matchExact
		} else if ok {
			return matchNumberLike
		}
	}
	return matchNone
}

// matchesFields reports whether an object has the keys of a record: all required ones, and no others.
func (t *avroType) matchesFields(object *jsonValue) bool {
	members, all := object.membersByField(make([]*jsonValue, 0, inlineMembers), len(t.fields), t.fieldOf)
	for i, value := range members {
		f := &t.fields[i]
		if _, optional := f.typ.nullBranch(); value == nil && f.encodedDefault == nil && !optional {
			return false
		}
	}
	return all
}
