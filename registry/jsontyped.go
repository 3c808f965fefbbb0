package registry

import (
	"cmp"
	"context"
	"encoding"
	"encoding/json"
	"reflect"

	"github.com/omnibus-kafka/omnibus/serde"
)

// JSONSchema returns a serializer that writes T like serde.JSON, and returns an error if the result does not fit the schema.
func JSONSchema[T any](c *Client, with ...Option) serde.Serializer[T] {
	return newSerializer(c, jsonSchemaFormat[T]{}, with)
}

// jsonSchemaFormat writes Go values as JSON.
type jsonSchemaFormat[T any] struct{}

func (jsonSchemaFormat[T]) cacheKey(T) any { return nil }

func (jsonSchemaFormat[T]) recordName(_ T, o *options) (string, error) {
	if o.own != nil {
		return o.own.title()
	}
	return typeName(reflect.TypeFor[T]()), nil
}

// typeName returns the name of a type, or of the one that it points to.
func typeName(t reflect.Type) string {
	for t.Kind() == reflect.Pointer && t.Name() == "" {
		t = t.Elem()
	}
	return t.Name()
}

func (jsonSchemaFormat[T]) schemaFromType(_ context.Context, _ *Client, _ T, o *options, _ bool) (*Schema, error) {
	t := reflect.TypeFor[T]()
	if o.subject == TopicName || o.message != "" {
		return jsonSchemaOf(t, o.message)
	}
	// A type and a pointer to it share the subject, so they need the same schema: one without null.
	for t.Kind() == reflect.Pointer && !t.Implements(reflect.TypeFor[json.Marshaler]()) && !t.Implements(reflect.TypeFor[encoding.TextMarshaler]()) {
		t = t.Elem()
	}
	return jsonSchemaOf(t, typeName(reflect.TypeFor[T]()))
}

func (jsonSchemaFormat[T]) newEncoder(s *Schema, _ T, o *options) (encoder[T], []int, error) {
	validator, err := s.jsonValidator(o)
	if err != nil {
		return nil, nil, err
	}
	guarantee := validator.guaranteeOf(reflect.TypeFor[T]())
	return func(dst []byte, v T) ([]byte, error) {
		out, err := serde.JSON(dst, serde.Meta{}, v)
		if err != nil {
			return nil, err
		}
		text := out[len(dst):]
		if mayHaveReplacementChars(text) {
			err = cmp.Or(checkJSONUTF8(reflect.ValueOf(v)), checkUTF8(text))
		}
		if err == nil && !guarantee.covers(text) {
			err = validator.check(text)
		}
		return out, withPackagePrefix(err)
	}, nil, nil
}
