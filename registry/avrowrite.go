package registry

import (
	"encoding/binary"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/omnibus-kafka/omnibus/internal/number"
)

// appendJSON encodes a JSON text as Avro. avroJSON is set if the text is in Avro's own JSON encoding.
func (t *avroType) appendJSON(dst, text []byte, avroJSON bool) ([]byte, error) {
	p := newJSONParser()
	defer p.release()
	var err error
	v := p.parse(text)
	switch {
	case v == nil:
		err = describeInvalidJSON(text)
	case p.depth > depthMax:
		err = &mismatchError{text: "want at most " + strconv.Itoa(depthMax) + " levels of nesting, so that the value can be read back"}
	case avroJSON:
		err = t.fromAvroJSON(v)
	}
	if err != nil {
		return nil, err
	}
	return t.append(dst, v)
}

// append encodes a JSON value as Avro. docs/schema-reference.md lists the JSON forms that each type accepts.
func (t *avroType) append(dst []byte, v *jsonValue) ([]byte, error) {
	switch t.kind {
	case "union":
		return t.appendUnion(dst, v)
	case "record":
		return t.appendRecord(dst, v)
	case "array":
		return t.appendArray(dst, v)
	case "map":
		return t.appendMap(dst, v)
	case "enum":
		if i, ok := t.symbolIndex[v.text]; ok && v.isString() {
			return binary.AppendVarint(dst, int64(i)), nil
		}
		return nil, newMismatchError(t.String(), v)
	default:
		return t.appendScalar(dst, v)
	}
}

func (t *avroType) appendRecord(dst []byte, v *jsonValue) ([]byte, error) {
	if !v.isObject() {
		return nil, newMismatchError(t.String(), v)
	}
	members, all := v.membersByField(make([]*jsonValue, 0, inlineMembers), len(t.fields), t.fieldOf)
	for i, value := range members {
		f := &t.fields[i]
		if value == nil {
			branch, optional := f.typ.nullBranch()
			switch {
			case f.encodedDefault != nil:
				dst = append(dst, f.encodedDefault...)
			case optional:
				dst = binary.AppendVarint(dst, int64(branch))
			default:
				return nil, prependPath(fieldPathSegment(f.name), &mismatchError{text: "want " + f.typ.String() + ", but it is missing"})
			}
			continue
		}
		var err error
		if dst, err = f.typ.append(dst, value); err != nil {
			return nil, prependPath(fieldPathSegment(f.name), err)
		}
	}
	if !all {
		return nil, t.unknownFieldError(v.toAny().(map[string]any))
	}
	return dst, nil
}

// fieldOf is the fieldFinder of a record. Most objects have the order of their schema.
func (t *avroType) fieldOf(name string, position int) (int, bool) {
	if position < len(t.fields) && t.fields[position].name == name {
		return position, true
	}
	index, ok := t.fieldIndex[name]
	return index, ok
}

// unknownFieldError returns the error for a key that the record does not have. Without the error, its value would be lost.
func (t *avroType) unknownFieldError(given map[string]any) error {
	var unknown, names []string
	for key := range given {
		if _, ok := t.fieldIndex[key]; !ok {
			unknown = append(unknown, key)
		}
	}
	for _, f := range t.fields {
		names = append(names, f.name)
	}
	slices.Sort(unknown)
	want := "none"
	if len(names) > 0 {
		want = truncate(strings.Join(names, ", "), 5*excerptBytesMax)
	}
	return prependPath(fieldPathSegment(unknown[0]), &mismatchError{text: "no such field, want " + want})
}

func (t *avroType) appendArray(dst []byte, v *jsonValue) ([]byte, error) {
	if !v.isArray() {
		return nil, newMismatchError(t.String(), v)
	}
	if v.count > 0 {
		dst = binary.AppendVarint(dst, int64(v.count))
	}
	var err error
	for i, value := range v.parts() {
		if dst, err = t.items.append(dst, value); err != nil {
			return nil, prependPath(itemPathSegment(i), err)
		}
	}
	return append(dst, 0), nil
}

func (t *avroType) appendMap(dst []byte, v *jsonValue) ([]byte, error) {
	if !v.isObject() {
		return nil, newMismatchError(t.String(), v)
	}
	if v.count > 0 {
		dst = binary.AppendVarint(dst, int64(v.count))
	}
	var err error
	// The same JSON must give the same bytes, because the bytes of a key determine its partition.
	for _, entry := range v.sortedMembers(make([]*jsonValue, 0, inlineMembers)) {
		if dst, err = t.items.append(appendAvroString(dst, entry.key), entry); err != nil {
			return nil, prependPath(entryPathSegment(entry.key), err)
		}
	}
	return append(dst, 0), nil
}

func appendAvroString[T string | []byte](dst []byte, s T) []byte {
	return append(binary.AppendVarint(dst, int64(len(s))), s...)
}

// appendScalar encodes a value of a type that has no inner types and is not an enum.
func (t *avroType) appendScalar(dst []byte, v *jsonValue) ([]byte, error) {
	if t.logical != "" {
		return t.appendLogical(dst, v)
	}
	switch t.kind {
	case "null":
		if v.isNull() {
			return dst, nil
		}
	case "boolean":
		if v.isBool() {
			return append(dst, v.boolByte()), nil
		}
	case "int", "long":
		if n, ok := t.parseInteger(v); ok {
			return binary.AppendVarint(dst, n), nil
		}
	case "float", "double":
		f, err := t.parseFloatValue(v)
		if err != nil {
			return nil, err
		}
		if t.kind == "float" {
			return binary.LittleEndian.AppendUint32(dst, math.Float32bits(float32(f))), nil
		}
		return binary.LittleEndian.AppendUint64(dst, math.Float64bits(f)), nil
	case "string":
		if v.isString() {
			return appendAvroString(dst, v.text), nil
		}
	case "bytes", "fixed":
		if raw, ok := decodeLatin1(v); ok && t.kind == "bytes" {
			return appendAvroString(dst, raw), nil
		} else if ok && len(raw) == t.size {
			return append(dst, raw...), nil
		}
	}
	return nil, newMismatchError(t.String(), v)
}

// numberString returns the text of a number. The number may also be a string, because JavaScript programs write large numbers that
// way.
func numberString(v *jsonValue) (string, bool) {
	switch {
	case v.isNumber():
		return v.text, true
	case v.isString():
		unsigned, negative := number.CutSign(v.text)
		whole, fraction, _ := strings.Cut(unsigned, ".")
		text := number.JoinDecimal(whole, fraction)
		if text == "" || text[0] < '0' || text[0] > '9' || strings.Trim(text, "0123456789.+-eE") != "" {
			return "", false
		}
		if negative {
			text = "-" + text
		}
		return text, true
	}
	return "", false
}

// parseInteger parses an int or a long.
func (t *avroType) parseInteger(v *jsonValue) (int64, bool) {
	text, ok := numberString(v)
	if !ok {
		return 0, false
	}
	bits := 64
	if t.kind == "int" {
		bits = 32
	}
	n, err := strconv.ParseInt(text, 10, bits)
	if err == nil {
		return n, true
	}
	// 1e3 and 5.0 are integers as well. A float64 would round some of them.
	whole, ok := (&avroType{precision: len("9223372036854775807")}).unscaledDecimal(text)
	n, err = strconv.ParseInt(whole, 10, bits)
	return n, ok && err == nil
}

// decodeLatin1 converts Avro's JSON form of bytes: a character up to \u00ff for each byte.
func decodeLatin1(v *jsonValue) ([]byte, bool) {
	if !v.isString() {
		return nil, false
	}
	raw := make([]byte, 0, len(v.text))
	for _, r := range v.text {
		if r > math.MaxUint8 {
			return nil, false
		}
		raw = append(raw, byte(r))
	}
	return raw, true
}
