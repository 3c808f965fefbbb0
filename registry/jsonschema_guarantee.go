package registry

import (
	"bytes"
	"encoding"
	"encoding/json"
	"math"
	"reflect"
	"slices"
	"strings"
	"time"
)

// typeGuarantee says which JSON of a Go type certainly fits a schema, and so needs no validation.
type typeGuarantee uint8

const (
	guaranteesNothing typeGuarantee = iota
	// guaranteesWithoutNull is usual for a schema that a person wrote: it has "array" where Go writes null for a nil slice.
	guaranteesWithoutNull
	guaranteesAllButNull // the value itself may be a nil pointer
)

// covers reports whether a text that encoding/json wrote for the type certainly fits the schema.
func (g typeGuarantee) covers(text []byte) bool {
	if g == guaranteesAllButNull {
		return string(text) != "null"
	}
	return g == guaranteesWithoutNull && !bytes.Contains(text, []byte("null"))
}

// guaranteeOf compares a Go type with the schema.
func (v *jsonValidator) guaranteeOf(t reflect.Type) typeGuarantee {
	switch {
	case v == nil, (&typeProof{true, make(map[schemaAndType]bool)}).fits(v.fast, t, false):
		return guaranteesAllButNull
	case (&typeProof{false, make(map[schemaAndType]bool)}).fits(v.fast, t, false):
		return guaranteesWithoutNull
	}
	return guaranteesNothing
}

// typeProof shows that all JSON of a Go type fits a schema. It fails if in doubt. One failed step fails the whole proof, so a step
// that is in progress may be assumed.
type typeProof struct {
	withNull bool // the text may have null
	assumed  map[schemaAndType]bool
}

type schemaAndType struct {
	schema *fastValidator
	typ    reflect.Type
}

// combinedMax bounds the schemas that one value is checked against in a row, because references may form a cycle.
const combinedMax = 16

// fits reports whether all values of t fit q. If nilWritten is false, a nil t is known not to be written.
func (p *typeProof) fits(q *fastValidator, t reflect.Type, nilWritten bool) bool {
	if q == nil {
		return true
	}
	if t.Kind() == reflect.Pointer {
		if nilWritten && !p.fitsNull(q) {
			return false
		}
		t, nilWritten = t.Elem(), true
	}
	kinds := jsonKindsOf(t)
	if kinds&isNull != 0 && (nilWritten || kinds == anyKind) && !p.fitsNull(q) {
		return false
	}
	if p.assumed[schemaAndType{q, t}] {
		return true
	}
	p.assumed[schemaAndType{q, t}] = true
	if kinds == anyKind {
		t = reflect.TypeFor[any]()
	}
	for kind := isBoolean; kind <= isObject; kind <<= 1 {
		if kinds&kind != 0 && !p.fitsKind(q, t, kind, combinedMax) {
			return false
		}
	}
	return true
}

func (p *typeProof) fitsNull(q *fastValidator) bool {
	return !p.withNull || q.validate([]byte("null")) == verdictValid
}

const anyKind = isNull | isBoolean | isNumber | isInteger | isString | isArray | isObject

// jsonKindsOf returns the kinds of JSON that encoding/json may write for a type.
func jsonKindsOf(t reflect.Type) int {
	switch pointer := reflect.PointerTo(t); {
	case t == reflect.TypeFor[time.Time]():
		return isString
	case t == reflect.TypeFor[json.Number](), t.Kind() == reflect.Interface, t.Kind() == reflect.Pointer,
		pointer.Implements(reflect.TypeFor[json.Marshaler]()):
		return anyKind
	case t.Implements(reflect.TypeFor[encoding.TextMarshaler]()):
		return isString
	case pointer.Implements(reflect.TypeFor[encoding.TextMarshaler]()): // the method is used only for an addressable value
		return anyKind
	}
	switch zero := reflect.Zero(t); {
	case t.Kind() == reflect.Bool:
		return isBoolean
	case zero.CanInt(), zero.CanUint():
		return isInteger
	case zero.CanFloat():
		return isNumber
	case t.Kind() == reflect.String:
		return isString
	case t.Kind() == reflect.Array:
		return isArray
	case t.Kind() == reflect.Slice && t.Elem() == reflect.TypeFor[byte]():
		return isNull | isString
	case t.Kind() == reflect.Slice && t.Elem().Kind() != reflect.Uint8:
		return isNull | isArray
	case t.Kind() == reflect.Map:
		return isNull | isObject
	case t.Kind() == reflect.Struct:
		return isObject
	}
	return anyKind
}

// fitsKind reports whether the values of t that are written as one kind of JSON fit q.
func (p *typeProof) fitsKind(q *fastValidator, t reflect.Type, kind, steps int) bool {
	accepted := kind
	if kind == isInteger {
		accepted |= isNumber
	}
	if steps == 0 || q.incomplete || q.never || q.not != nil || !q.allowsType(accepted) {
		return false
	}
	parts := slices.Clone(q.allOf)
	for _, choices := range [][]*fastValidator{q.anyOf, q.oneOf} {
		possible := slices.DeleteFunc(slices.Clone(choices), func(choice *fastValidator) bool { return choice.rejects(kind) })
		if len(choices) > 0 && len(possible) != 1 {
			return false
		}
		parts = append(parts, possible...)
	}
	for _, part := range parts {
		if !p.fitsKind(part, t, kind, steps-1) {
			return false
		}
	}
	return p.fitsContent(q, t, kind)
}

// rejects reports whether the schema's own type excludes all values of a kind.
func (q *fastValidator) rejects(kind int) bool {
	if kind&(isNumber|isInteger) != 0 {
		kind = isNumber | isInteger // a float may be whole
	}
	return !q.allowsType(kind)
}

// fitsContent is fitsKind for the keywords that concern only one kind.
func (p *typeProof) fitsContent(q *fastValidator, t reflect.Type, kind int) bool {
	switch kind {
	case isNumber, isInteger:
		return q.minimum == nil && q.maximum == nil
	case isString:
		return q.enum == nil && q.pattern == nil && q.minLength == 0 && q.maxLength == math.MaxInt &&
			(q.format == nil || q.format.Name == "date-time" && t == reflect.TypeFor[time.Time]())
	case isArray:
		return q.minItems == 0 && q.maxItems == math.MaxInt && p.fits(q.items, elementOf(t), true)
	case isObject:
		if t.Kind() == reflect.Struct {
			return p.fitsStruct(q, t)
		}
		return len(q.properties) == 0 && p.fits(q.additional, elementOf(t), true)
	}
	return true
}

// elementOf returns the type of the values inside a slice, an array, a map or an interface.
func elementOf(t reflect.Type) reflect.Type {
	if t.Kind() == reflect.Interface {
		return t
	}
	return t.Elem()
}

func (p *typeProof) fitsStruct(q *fastValidator, t reflect.Type) bool {
	always := make(map[string]bool)
	if !p.fitsFields(q, t, always) {
		return false
	}
	for name, property := range q.properties {
		if q.required&property.bit != 0 && !always[name] {
			return false
		}
	}
	return true
}

// fitsFields reports whether each field of a struct fits its property. It notes in always whether a name is written for every value.
func (p *typeProof) fitsFields(q *fastValidator, t reflect.Type, always map[string]bool) bool {
	for f := range t.Fields() {
		name, written := jsonField(f)
		_, options, _ := strings.Cut(f.Tag.Get("json"), ",")
		_, twice := always[name]
		switch {
		case f.Anonymous && (!written || f.Type.Kind() == reflect.Pointer):
			return false
		case !written:
			continue
		case twice, strings.Trim(name, plainNameCharacters) != "", !slices.Contains(plainOptions, options):
			return false
		case name == "":
			if !p.fitsFields(q, f.Type, always) {
				return false
			}
			continue
		}
		always[name] = options == ""
		schema := q.additional
		if property := q.properties[name]; property.listed {
			schema = property.schema
		}
		// omitzero may ask a method of the type, and so write nil.
		if !p.fits(schema, f.Type, !strings.Contains(options, "omitempty")) {
			return false
		}
	}
	return true
}

// encoding/json has special rules for tags with other characters or options.
const plainNameCharacters = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_-.$@"

var plainOptions = []string{"", "omitempty", "omitzero", "omitempty,omitzero", "omitzero,omitempty"}
