package schema

import (
	"encoding/json"
	"maps"
	"slices"
	"strings"
)

// jsonSchema is a parsed JSON Schema.
type jsonSchema struct {
	root any
	// steps is the number of references that may still be followed, because they can form cycles.
	steps int
}

const (
	referencesMax = 1000
	// dateTimeFormat counts as a type, because cells are converted to it.
	dateTimeFormat = "date-time"
)

func jsonCellTypes(text string) cellTypes {
	var root any
	if json.Unmarshal([]byte(text), &root) != nil {
		return nil
	}
	found := make(cellTypes)
	for name, property := range (&jsonSchema{root, referencesMax}).properties(root) {
		found[name] = cellTypeOf((&jsonSchema{root, referencesMax}).types(property))
	}
	return found
}

// parts returns a schema and those that apply with it, by $ref and allOf.
func (s *jsonSchema) parts(schema any) (parts []map[string]any) {
	object, ok := schema.(map[string]any)
	if !ok {
		return nil
	}
	parts = append(parts, object)
	if reference, ok := object["$ref"].(string); ok && s.steps > 0 {
		s.steps--
		parts = append(parts, s.parts(s.resolve(reference))...)
	}
	all, _ := object["allOf"].([]any)
	for _, one := range all {
		parts = append(parts, s.parts(one)...)
	}
	return parts
}

// resolve returns the target of a reference such as #/$defs/zip. It returns nil for one into another document.
func (s *jsonSchema) resolve(reference string) any {
	path := strings.Split(reference, "/")
	if path[0] != "#" {
		return nil
	}
	target := s.root
	for _, name := range path[1:] {
		object, _ := target.(map[string]any)
		target = object[strings.NewReplacer("~1", "/", "~0", "~").Replace(name)]
	}
	return target
}

func (s *jsonSchema) properties(schema any) map[string]any {
	found := make(map[string]any)
	for _, part := range slices.Backward(s.parts(schema)) {
		properties, _ := part["properties"].(map[string]any)
		maps.Copy(found, properties)
	}
	return found
}

// types returns the names of the types that a schema allows. An unknown one is nil.
func (s *jsonSchema) types(schema any) []any {
	for _, part := range s.parts(schema) {
		var found []any
		switch kind := part["type"].(type) {
		case string:
			if kind == "string" && part["format"] == dateTimeFormat {
				kind = dateTimeFormat
			}
			return []any{kind}
		case []any:
			return kind
		}
		for _, keyword := range []string{"anyOf", "oneOf"} {
			branches, _ := part[keyword].([]any)
			for _, branch := range branches {
				found = appendMissing(found, s.types(branch)...)
			}
		}
		values, _ := part["enum"].([]any)
		if value, ok := part["const"]; ok {
			values = []any{value}
		}
		for _, value := range values {
			found = appendMissing(found, jsonTypeOf(value))
		}
		if len(found) > 0 {
			return found
		}
	}
	return []any{nil}
}

func appendMissing(types []any, more ...any) []any {
	for _, kind := range more {
		if name, ok := kind.(string); !ok || !slices.Contains(types, any(name)) {
			types = append(types, kind)
		}
	}
	return types
}

func jsonTypeOf(value any) any {
	switch value.(type) {
	case nil:
		return "null"
	case string:
		return "string"
	case float64:
		return "number"
	case bool:
		return "boolean"
	}
	return nil
}
