package registry

import (
	"context"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/twmb/avro"

	"github.com/omnibus-kafka/omnibus/serde"
)

// Avro returns a serializer that writes T as Avro. Struct fields are named by their `avro:"name"` tags; other types are
// converted as in github.com/twmb/avro. A field of T that the schema does not have is an error, because its value would be
// lost. Tag such a field `avro:"-"`.
func Avro[T any](c *Client, with ...Option) serde.Serializer[T] {
	return newSerializer(c, avroFormat[T]{new(lazy[*avro.Schema])}, with)
}

// avroFormat writes Go values.
type avroFormat[T any] struct{ derived *lazy[*avro.Schema] }

func (avroFormat[T]) cacheKey(T) any { return nil }

func (f avroFormat[T]) recordName(_ T, o *options) (string, error) {
	if o.own != nil {
		tree, err := o.own.avroTypeTree()
		if err != nil {
			return "", err
		}
		return tree.name, nil
	}
	schema, err := f.deriveSchema()
	if err != nil {
		return "", err
	}
	return schema.Root().Name, nil
}

func (f avroFormat[T]) schemaFromType(_ context.Context, _ *Client, _ T, o *options, _ bool) (*Schema, error) {
	schema, err := f.deriveSchema()
	if err != nil {
		return nil, err
	}
	return renameSchema(schema, o)
}

// renameSchema returns the schema, with the name that [Message] gives it.
func renameSchema(schema *avro.Schema, o *options) (*Schema, error) {
	if o.message != "" {
		root := schema.Root()
		root.Name, root.Namespace = o.message, ""
		var err error
		if schema, err = root.Schema(); err != nil {
			return nil, fmt.Errorf("registry: Message(%q): %w", o.message, err)
		}
	}
	return &Schema{Type: TypeAvro, Text: schema.String()}, nil
}

// deriveSchema makes the schema of T. T is wrapped in a struct, because the type of a field may be any type.
func (f avroFormat[T]) deriveSchema() (*avro.Schema, error) {
	return f.derived.get(func() (*avro.Schema, error) {
		type holder struct {
			Value T `avro:"value"`
		}
		around, err := avro.SchemaFor[holder](avro.WithName("holder"))
		if err != nil {
			return nil, fmt.Errorf("registry: no Avro schema for %v: %w: provide one with OwnSchema", reflect.TypeFor[T](), err)
		}

		node := &around.Root().Fields[0].Type
		if node.Type == "union" && reflect.TypeFor[T]().Kind() == reflect.Pointer {
			node = &node.Branches[len(node.Branches)-1]
		}

		durationsAsLongs(node, reflect.TypeFor[T](), "")
		return node.Schema()
	})
}

// durationsAsLongs changes a time.Duration to a long that counts nanoseconds, unless the field's tag has a time type. The avro
// package makes it a time of day.
func durationsAsLongs(n *avro.SchemaNode, g reflect.Type, tag string) {
	for g.Kind() == reflect.Pointer {
		g = g.Elem()
	}
	switch {
	case n.Type == "union": // of null and the type
		durationsAsLongs(&n.Branches[len(n.Branches)-1], g, tag)
	case g == reflect.TypeFor[time.Duration]() && !strings.Contains(tag, ",time-"):
		n.Type, n.LogicalType = "long", ""
	case n.Type == "array":
		durationsAsLongs(n.Items, g.Elem(), tag)
	case n.Type == "map":
		durationsAsLongs(n.Values, g.Elem(), tag)
	case n.Type == "record":
		fields := avroFields(g)
		for i := range n.Fields {
			f := fields[n.Fields[i].Name]
			durationsAsLongs(&n.Fields[i].Type, f.Type, f.Tag.Get("avro"))
		}
	}
}

func (f avroFormat[T]) newEncoder(s *Schema, _ T, o *options) (encoder[T], []int, error) {
	schema, err := s.avroForGoValues()
	if err != nil {
		return nil, nil, err
	}
	tree, err := s.avroTypeTree()
	if err != nil {
		return nil, nil, err
	}
	open, err := tree.checkGoType(reflect.TypeFor[T](), make(map[typePair]bool))
	if err != nil {
		return nil, nil, err
	}
	var look func(reflect.Value) error
	if open { // the type does not determine which values are possible
		look = tree.checkLossless
	}
	encode := valueEncoder[T](schema, look)
	if reflect.TypeFor[T]().Kind() == reflect.Pointer {
		encode = pointerEncoder[T](schema, look)
	}
	switch {
	case tree.hasAmbiguousUnion(make(map[*avroType]bool)):
		encode = withUnionBranchCheck(tree, encode)
	case tree.containsKind(make(map[*avroType]bool), "string", "map", "date"):
		encode = withUTF8Check(tree, encode)
	}
	if o.isKey && tree.containsKind(make(map[*avroType]bool), "map") {
		encode = withSortedMaps(s, encode)
	}
	return encode, nil, nil
}

// withUTF8Check returns an encoder that rejects strings that are not UTF-8, and dates that are not counts of days. The avro package
// writes Go values unchecked.
func withUTF8Check[T any](tree *avroType, encode encoder[T]) encoder[T] {
	layout := tree.wireLayout(make(map[*avroType]*avroWireLayout))
	return func(dst []byte, v T) ([]byte, error) {
		out, err := encode(dst, v)
		if err != nil {
			return nil, err
		}
		if layout.skipPlain(out, len(dst)) >= 0 {
			return out, nil
		}
		if _, err := layout.checkValue(out, len(dst), nil); err != nil {
			return nil, withPackagePrefix(err)
		}
		return out, nil
	}
}

// withUnionBranchCheck is like withUTF8Check. It also rejects a value if the union branch that the avro package chose lacks a part of it.
func withUnionBranchCheck[T any](tree *avroType, encode encoder[T]) encoder[T] {
	layout := tree.wireLayout(make(map[*avroType]*avroWireLayout))
	return func(dst []byte, v T) ([]byte, error) {
		out, err := encode(dst, v)
		if err != nil {
			return nil, err
		}
		if _, err := layout.checkValue(out, len(dst), new(reflect.ValueOf(&v))); err != nil {
			return nil, withPackagePrefix(err)
		}
		return out, nil
	}
}

func pointerEncoder[T any](schema *avro.Schema, look func(reflect.Value) error) encoder[T] {
	return func(dst []byte, v T) ([]byte, error) {
		if reflect.ValueOf(v).IsNil() {
			return nil, errors.New("registry: cannot serialize a nil pointer: use serde.Nullable for null, which deletes a key")
		}
		if look != nil {
			if err := look(reflect.ValueOf(v)); err != nil {
				return nil, withPackagePrefix(err)
			}
		}
		return convertAvroError(schema.AppendEncode(dst, v))
	}
}

// valueEncoder encodes values that are not pointers. The avro package needs a pointer to them, which must not cost an allocation for
// each record.
func valueEncoder[T any](schema *avro.Schema, look func(reflect.Value) error) encoder[T] {
	boxes := sync.Pool{New: func() any { return new(T) }}
	return func(dst []byte, v T) ([]byte, error) {
		box := boxes.Get().(*T)
		*box = v
		var err error
		if look != nil {
			err = withPackagePrefix(look(reflect.ValueOf(box).Elem()))
		}
		if err == nil {
			dst, err = convertAvroError(schema.AppendEncode(dst, box))
		}
		var none T
		*box = none
		boxes.Put(box)
		return dst, err
	}
}

// withSortedMaps writes maps in the order of their keys, as avroType.append does.
func withSortedMaps[T any](s *Schema, encode encoder[T]) encoder[T] {
	return func(dst []byte, v T) ([]byte, error) {
		out, err := encode(nil, v)
		if err != nil {
			return nil, err
		}
		text, err := s.avroToJSON(out)
		if err != nil {
			return nil, withPackagePrefix(err)
		}
		tree, err := s.avroTypeTree()
		if err != nil {
			return nil, withPackagePrefix(err)
		}
		out, err = tree.appendJSON(dst, text, false)
		return out, withPackagePrefix(err)
	}
}

// containsKind reports whether values of the type may contain one of the given kinds or logical types.
func (t *avroType) containsKind(seen map[*avroType]bool, kinds ...string) bool {
	if t == nil || seen[t] {
		return false
	}
	seen[t] = true
	found := slices.Contains(kinds, t.kind) || slices.Contains(kinds, t.logical) || t.items.containsKind(seen, kinds...)
	for _, b := range t.branches {
		found = found || b.containsKind(seen, kinds...)
	}
	for _, f := range t.fields {
		found = found || f.typ.containsKind(seen, kinds...)
	}
	return found
}

// hasAmbiguousUnion reports whether a union in the type has several branches for structs or maps. The avro package takes the first
// branch whose fields are all present, and ignores other fields of the value.
func (t *avroType) hasAmbiguousUnion(seen map[*avroType]bool) bool {
	if t == nil || seen[t] {
		return false
	}
	seen[t] = true
	objects, found := 0, t.items.hasAmbiguousUnion(seen)
	for _, b := range t.branches {
		if b.kind == "record" || b.kind == "map" {
			objects++
		}
		found = found || b.hasAmbiguousUnion(seen)
	}
	for _, f := range t.fields {
		found = found || f.typ.hasAmbiguousUnion(seen)
	}
	return found || objects > 1
}

// convertAvroError converts an error of the avro package to the form that this package uses.
func convertAvroError(out []byte, err error) ([]byte, error) {
	if err == nil {
		return out, nil
	}
	wrong := new(avro.SemanticError)
	if errors.As(err, &wrong) && wrong.Field != "" && wrong.Err != nil {
		return nil, withPackagePrefix(&mismatchError{wrong.Field, fmt.Sprintf("want %s: %v", wrong.AvroType, wrong.Err)})
	}
	return nil, fmt.Errorf("registry: %w: %w", ErrMismatch, err)
}
