package registry

import (
	"encoding"
	"encoding/json"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"time"
)

// jsonSchemaOf returns a JSON Schema for the JSON that encoding/json writes for a Go type. It uses draft 7, which all clients
// support. Additional properties are forbidden, as in Java's schemas: otherwise a registry rejects a later version with another
// property.
func jsonSchemaOf(t reflect.Type, title string) (*Schema, error) {
	d := schemaGenerator{definitions: make(map[string]any), names: make(map[reflect.Type]string)}
	top, err := d.typeSchema(t)
	if err != nil {
		return nil, fmt.Errorf("registry: no JSON Schema for %v: %w: provide one with OwnSchema", t, err)
	}
	if reference, ok := top["$ref"].(string); ok {
		name := strings.TrimPrefix(reference, definitionsPath)
		top = make(map[string]any)
		for key, value := range d.definitions[name].(map[string]any) {
			top[key] = value
		}
		if !d.recursive[name] {
			delete(d.definitions, name)
		}
	}
	if title == "" {
		title = t.Name()
	}
	top["$schema"] = "http://json-schema.org/draft-07/schema#"
	if title != "" {
		top["title"] = title
	}
	if len(d.definitions) > 0 {
		top["definitions"] = d.definitions
	}
	return &Schema{Type: TypeJSONSchema, Text: string(appendJSON(nil, top))}, nil
}

const definitionsPath = "#/definitions/"

// schemaGenerator makes schemas. Each struct becomes a definition.
type schemaGenerator struct {
	definitions map[string]any
	names       map[reflect.Type]string
	recursive   map[string]bool // definitions that are used recursively, or more than once
}

func (d *schemaGenerator) typeSchema(t reflect.Type) (map[string]any, error) {
	of := func(kind string) (map[string]any, error) { return map[string]any{"type": kind}, nil }
	switch {
	case t == reflect.TypeFor[time.Time]():
		return map[string]any{"type": "string", "format": "date-time"}, nil
	case t == reflect.TypeFor[json.RawMessage](), t.Kind() == reflect.Interface:
		return map[string]any{}, nil
	case t == reflect.TypeFor[json.Number]():
		return of("number")
	case t.Implements(reflect.TypeFor[json.Marshaler]()):
		return map[string]any{}, nil // the type may write any JSON
	case t.Implements(reflect.TypeFor[encoding.TextMarshaler]()):
		return of("string")
	}
	switch t.Kind() {
	case reflect.Bool:
		return of("boolean")
	case reflect.Int, reflect.Int8, reflect.Int16, reflect.Int32, reflect.Int64,
		reflect.Uint, reflect.Uint8, reflect.Uint16, reflect.Uint32, reflect.Uint64, reflect.Uintptr:
		return of("integer")
	case reflect.Float32, reflect.Float64:
		return of("number")
	case reflect.String:
		return of("string")
	case reflect.Pointer:
		return d.nullableSchema(t.Elem())
	case reflect.Slice, reflect.Array, reflect.Map:
		return d.containerSchema(t)
	case reflect.Struct:
		return d.structReference(t)
	default:
		return nil, fmt.Errorf("JSON cannot represent %v", t)
	}
}

// nullableSchema returns a schema for the type or null.
func (d *schemaGenerator) nullableSchema(t reflect.Type) (map[string]any, error) {
	inner, err := d.typeSchema(t)
	if err != nil || len(inner) == 0 || acceptsNull(inner) {
		return inner, err
	}
	return map[string]any{"oneOf": []any{map[string]any{"type": "null"}, inner}}, nil
}

// acceptsNull reports whether a schema made by typeSchema accepts null. Only one part of a oneOf may accept a value.
func acceptsNull(schema map[string]any) bool {
	types, _ := schema["type"].([]any)
	return schema["oneOf"] != nil || slices.Contains(types, any("null"))
}

func (d *schemaGenerator) containerSchema(t reflect.Type) (map[string]any, error) {
	if t.Kind() == reflect.Slice && t.Elem().Kind() == reflect.Uint8 {
		return map[string]any{"type": []any{"string", "null"}, "contentEncoding": "base64"}, nil
	}
	items, err := d.typeSchema(t.Elem())
	switch {
	case err != nil:
		return nil, err
	case t.Kind() == reflect.Map:
		return map[string]any{"type": []any{"object", "null"}, "additionalProperties": items}, nil
	case t.Kind() == reflect.Array:
		return map[string]any{"type": "array", "items": items}, nil
	default:
		return map[string]any{"type": []any{"array", "null"}, "items": items}, nil // a nil slice is null
	}
}

// structReference returns a reference to the definition of a struct. It adds the definition before the struct's fields, which may
// refer to it.
func (d *schemaGenerator) structReference(t reflect.Type) (map[string]any, error) {
	name, known := d.names[t]
	if known {
		if d.recursive == nil {
			d.recursive = make(map[string]bool)
		}
		d.recursive[name] = true
		return map[string]any{"$ref": definitionsPath + name}, nil
	}
	name = t.Name()
	if i := strings.IndexByte(name, '['); i >= 0 || name == "" {
		name = "struct"
	}
	for base, n := name, 2; d.definitions[name] != nil; n++ {
		name = fmt.Sprint(base, n)
	}
	d.names[t] = name
	properties, definition := make(map[string]any), make(map[string]any)
	d.definitions[name] = definition
	definition["type"], definition["properties"] = "object", properties
	definition["additionalProperties"] = false
	if err := d.addProperties(t, properties); err != nil {
		return nil, err
	}
	return map[string]any{"$ref": definitionsPath + name}, nil
}

// jsonField returns the name of a field in encoding/json, and whether the field is written. An embedded struct has no name: its
// fields are written in its place.
func jsonField(f reflect.StructField) (name string, written bool) {
	tag := f.Tag.Get("json")
	name, _, _ = strings.Cut(tag, ",")
	switch {
	case tag == "-":
		return "", false
	case f.Anonymous && name == "" && pointee(f.Type).Kind() == reflect.Struct:
		return "", true
	case name == "":
		name = f.Name
	}
	return name, f.IsExported()
}

// pointee returns the type that a pointer type points to, or the type itself.
func pointee(t reflect.Type) reflect.Type {
	if t.Kind() == reflect.Pointer {
		return t.Elem()
	}
	return t
}

// addProperties adds a property for each field of a struct. Fields of embedded structs come last, and do not replace those of the
// struct itself.
func (d *schemaGenerator) addProperties(t reflect.Type, properties map[string]any) error {
	var embedded []reflect.Type
	for f := range t.Fields() {
		name, written := jsonField(f)
		if !written {
			continue
		}
		if name == "" {
			embedded = append(embedded, pointee(f.Type))
			continue
		}
		property, err := d.typeSchema(f.Type)
		if err != nil {
			return fmt.Errorf("field %s: %w", f.Name, err)
		}
		if _, options, _ := strings.Cut(f.Tag.Get("json"), ","); strings.Contains(options, "string") {
			property = map[string]any{"type": "string"}
		}
		properties[name] = property
	}
	for _, inner := range embedded {
		own := make(map[string]any)
		if err := d.addProperties(inner, own); err != nil {
			return err
		}
		for name, property := range own {
			if _, hidden := properties[name]; !hidden {
				properties[name] = property
			}
		}
	}
	return nil
}
