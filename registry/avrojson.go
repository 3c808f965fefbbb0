package registry

import (
	"fmt"
	"strings"

	"github.com/go-json-experiment/json/jsontext"
)

// AvroJSON makes [JSON] and [Codec] read Avro's own JSON encoding, as avro-tools and Java's JsonEncoder write it. A decimal is
// then a string with a character for each byte, so "2" is 0.50 with a scale of 2. Without this option it is 2.00.
func AvroJSON() Option { return func(o *options) { o.avroJSON = true } }

// AppendAvroAsJSON decodes the value at the beginning of data, which has no frame, as in a block of a container file. It appends
// the JSON that [Client.Decode] would return, and also returns the bytes after the value. The schema must be of type Avro.
func (s *Schema) AppendAvroAsJSON(dst, data []byte) (json, rest []byte, err error) {
	tree, err := s.avroTypeTree()
	if err != nil {
		return nil, nil, err
	}
	r := avroReader{rest: data}
	json, _, err = r.appendValue(dst, tree)
	return json, r.rest, err
}

// fromAvroJSON converts a value in Avro's JSON encoding to the form that append reads. It changes v. It leaves values of the wrong
// kind to append, which reports them.
func (t *avroType) fromAvroJSON(v *jsonValue) error {
	switch {
	case v.isArray() && t.kind == "array":
		for i, item := range v.parts() {
			if err := t.items.fromAvroJSON(item); err != nil {
				return prependPath(itemPathSegment(i), err)
			}
		}
	case v.isObject():
		for _, member := range v.parts() {
			if inner := t.innerType(member.key); inner != nil {
				if err := inner.fromAvroJSON(member); err != nil {
					return prependPath(fieldPathSegment(member.key), err)
				}
			}
		}
	case v.isString() && t.isBytesLogical():
		raw, ok := decodeLatin1(v)
		converted, valid := t.logicalFromBytes(raw)
		if !ok || !valid {
			return newMismatchError(t.String()+" with one character per byte, as in Avro's JSON encoding", v)
		}
		v.kind, v.text = converted.kind, converted.text
	case v.isNumber() && strings.Contains(t.logical, "timestamp-"):
		if n, ok := t.parseInteger(v); ok && isTimeInRange(t, n) {
			v.kind, v.text = jsontext.KindString, t.formatTime(n) // the writer had the schema, so the unit is not in doubt
		}
	}
	return nil
}

// innerType returns the type of the member of an object, or nil if there is none.
func (t *avroType) innerType(name string) *avroType {
	if i, ok := t.fieldIndex[name]; ok {
		return t.fields[i].typ
	}
	if i, ok := t.branchByTag(name); ok {
		return t.branches[i]
	}
	if t.kind == "map" {
		return t.items
	}
	return nil
}

// isBytesLogical reports whether the type is a logical type whose values are bytes.
func (t *avroType) isBytesLogical() bool {
	return t.logical != "" && (t.kind == "bytes" || t.kind == "fixed")
}

// logicalFromBytes converts the bytes of such a type to its usual JSON form.
func (t *avroType) logicalFromBytes(raw []byte) (v *jsonValue, ok bool) {
	switch {
	case len(raw) == 0, t.kind == "fixed" && len(raw) != t.size:
		return nil, false
	case t.logical == "decimal":
		return jsonNumber(formatDecimal(raw, t.scale)), true
	case t.logical == "uuid":
		return jsonString(formatGUID(raw)), true
	}
	text, err := formatBigDecimal(raw)
	return jsonNumber(text), err == nil
}

// avroEncoder returns the encoder for JSON text.
func (s *Schema) avroEncoder(o *options) (encoder[[]byte], error) {
	tree, err := s.avroTypeTree()
	avroJSON := o.avroJSON
	return func(dst, text []byte) ([]byte, error) {
		dst, err := tree.appendJSON(dst, text, avroJSON)
		return dst, withPackagePrefix(err)
	}, err
}

func (s *Schema) avroToJSON(data []byte) ([]byte, error) {
	out, rest, err := s.AppendAvroAsJSON(make([]byte, 0, 4*len(data)), data)
	if err == nil && len(rest) > 0 {
		err = fmt.Errorf("%d unexpected trailing bytes", len(rest))
	}
	return out, err
}
