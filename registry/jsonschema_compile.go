package registry

import (
	"math"
	"math/big"
	"regexp"

	"github.com/santhosh-tekuri/jsonschema/v6"
)

// compileFast returns the fastValidator of a schema. seen has the validators that are finished or begun, because schemas may be recursive.
func compileFast(s *jsonschema.Schema, seen map[*jsonschema.Schema]*fastValidator) *fastValidator {
	if s == nil {
		return nil
	}
	if q := seen[s]; q != nil {
		return q
	}
	q := &fastValidator{maxItems: math.MaxInt, maxLength: math.MaxInt}
	seen[s] = q
	if s.Bool != nil {
		q.never = !*s.Bool
		return q
	}
	if s.Ref != nil {
		q.allOf = append(q.allOf, compileFast(s.Ref, seen))
		if s.DraftVersion < 2019 { // other keywords are ignored, except those that the jsonschema package checks first
			q.incomplete = s.Types != nil && !s.Types.IsEmpty() || s.Const != nil || s.Enum != nil || s.Format != nil
			return q
		}
	}
	q.incomplete = hasUnsupportedKeywords(s)
	q.compileTypes(s)
	q.compileEnum(s)
	q.compileLimits(s)
	q.compileObject(s, seen)
	if items, ok := s.Items.(*jsonschema.Schema); ok && s.DraftVersion < 2020 {
		q.items = compileFast(items, seen)
	} else if s.DraftVersion >= 2020 && len(s.PrefixItems) == 0 { // otherwise they apply only to the items after those
		q.items = compileFast(s.Items2020, seen)
	}
	list := func(from []*jsonschema.Schema) (to []*fastValidator) {
		for _, part := range from {
			to = append(to, compileFast(part, seen))
		}
		return to
	}
	q.allOf, q.anyOf, q.oneOf, q.not = append(q.allOf, list(s.AllOf)...), list(s.AnyOf), list(s.OneOf), compileFast(s.Not, seen)
	return q
}

// hasUnsupportedKeywords reports whether a schema has keywords that fastValidator does not support.
func hasUnsupportedKeywords(s *jsonschema.Schema) bool {
	positional, _ := s.Items.([]*jsonschema.Schema)
	return s.RecursiveRef != nil || s.DynamicRef != nil || s.If != nil || s.MaxProperties != nil || s.MinProperties != nil ||
		s.PropertyNames != nil || len(s.PatternProperties) > 0 || len(s.Dependencies) > 0 || len(s.DependentRequired) > 0 ||
		len(s.DependentSchemas) > 0 || s.UnevaluatedProperties != nil || s.UniqueItems || s.Contains != nil || positional != nil ||
		len(s.PrefixItems) > 0 || s.UnevaluatedItems != nil || s.ContentEncoding != nil || s.ContentMediaType != nil ||
		s.ContentSchema != nil || s.MultipleOf != nil || len(s.Extensions) > 0
}

func (q *fastValidator) compileTypes(s *jsonschema.Schema) {
	if s.Types == nil {
		return
	}
	known := map[string]int{"null": isNull, "boolean": isBoolean, "number": isNumber, "integer": isInteger,
		"string": isString, "array": isArray, "object": isObject}
	for _, name := range s.Types.ToStrings() {
		q.types |= known[name]
	}
}

// compileEnum converts an enum or const. If it has values other than strings, it is left to the jsonschema package.
func (q *fastValidator) compileEnum(s *jsonschema.Schema) {
	var values []any
	if s.Enum != nil {
		values = s.Enum.Values
	}
	if s.Const != nil {
		q.incomplete = q.incomplete || values != nil
		values = []any{*s.Const}
	}
	if values != nil {
		q.enum = make(map[string]bool)
	}
	for _, value := range values {
		if text, ok := value.(string); ok {
			q.enum[text] = true
		} else {
			q.enum, q.incomplete = nil, true
			break
		}
	}
}

// compileLimits converts the keywords for the form of strings, the size of numbers and the length of arrays.
func (q *fastValidator) compileLimits(s *jsonschema.Schema) {
	if s.Format != nil {
		q.format = s.Format
		q.incomplete = q.incomplete || s.Format.Name == "regex"
	}
	if s.Pattern != nil {
		var isLinear bool // one that backtracks may be slow, and must not run twice
		q.pattern, isLinear = s.Pattern.(*regexp.Regexp)
		q.incomplete = q.incomplete || !isLinear
	}
	set := func(to *int, from *int) {
		if from != nil {
			*to = *from
		}
	}
	set(&q.minItems, s.MinItems)
	set(&q.maxItems, s.MaxItems)
	set(&q.minLength, s.MinLength)
	set(&q.maxLength, s.MaxLength)
	q.incomplete = q.incomplete || s.Minimum != nil && s.ExclusiveMinimum != nil || s.Maximum != nil && s.ExclusiveMaximum != nil
	q.minimum, q.maximum = newNumericBound(s.Minimum, s.ExclusiveMinimum), newNumericBound(s.Maximum, s.ExclusiveMaximum)
}

func newNumericBound(inclusive, exclusive *big.Rat) *numericBound {
	from := inclusive
	if from == nil {
		from = exclusive
	}
	if from == nil {
		return nil
	}
	value, exact := from.Float64()
	return &numericBound{value, inclusive == nil, exact}
}

// compileObject converts the keywords for an object's properties.
func (q *fastValidator) compileObject(s *jsonschema.Schema, seen map[*jsonschema.Schema]*fastValidator) {
	q.properties = make(map[string]property)
	bit := uint64(1)
	for name, schema := range s.Properties {
		q.properties[name] = property{compileFast(schema, seen), bit, true}
		bit <<= 1
	}
	for _, name := range s.Required {
		p, listed := q.properties[name]
		if !listed {
			p.bit = bit
			bit <<= 1
			q.properties[name] = p
		}
		q.incomplete = q.incomplete || p.bit == 0
		q.required |= p.bit
	}
	if len(s.PatternProperties) > 0 {
		return // quick does not know which properties are additional ones
	}
	switch others := s.AdditionalProperties.(type) {
	case bool:
		if !others {
			q.additional = &fastValidator{never: true}
		}
	case *jsonschema.Schema:
		q.additional = compileFast(others, seen)
	}
}
