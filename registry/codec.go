package registry

import (
	"context"
	"errors"
	"fmt"
	"unicode/utf8"

	"github.com/omnibus-kafka/omnibus/serde"
)

// JSON returns a serializer that takes JSON text and writes it in the format of the schema: Avro and Protobuf in binary form,
// JSON unchanged. It needs no Go types.
func JSON(c *Client, with ...Option) serde.Serializer[[]byte] {
	return newSerializer(c, jsonTextFormat{}, with)
}

// Codec encodes JSON text with one schema, of any type.
type Codec struct {
	schema  *Schema
	binding boundEncoder[[]byte]
}

// NewCodec returns a codec for a schema that a [Client] returned.
func NewCodec(s *Schema, with ...Option) (*Codec, error) {
	c, o := &Codec{schema: s}, applyOptions(with)
	if err := c.binding.setSchema(jsonTextFormat{}, s, nil, &o); err != nil {
		return nil, err
	}

	last := &c.binding
	for _, earlier := range s.fallbacksAmong(o.fallbacks) {
		next := new(boundEncoder[[]byte])
		if next.setSchema(jsonTextFormat{}, earlier, nil, &o) == nil { // it may lack the message
			last.previous = next
			last = next
		}
	}
	return c, nil
}

// Fallback gives a [Codec] earlier versions of its schema, newest first. JSON that does not fit the schema is written with the first of
// them that it fits, so a new version stops no program. Ten are tried at most. A JSON Schema has none: its newest rules apply.
func Fallback(earlier ...*Schema) Option { return func(o *options) { o.fallbacks = earlier } }

// fallbacksMax limits the time that is spent on content that fits no version.
const fallbacksMax = 10

// fallbacksAmong returns those of its earlier versions that are tried for content that does not fit s.
func (s *Schema) fallbacksAmong(earlier []*Schema) (fallbacks []*Schema) {
	for _, version := range earlier {
		if version.kind() == s.kind() && s.kind() != TypeJSONSchema && len(fallbacks) < fallbacksMax {
			fallbacks = append(fallbacks, version)
		}
	}
	return fallbacks
}

// Schema returns the schema that the codec was made for.
func (c *Codec) Schema() *Schema { return c.schema }

// Encode returns the framed bytes of a record, given its content as JSON. An error that matches ErrMismatch has the path of the
// value that does not fit, and what the schema requires there.
func (c *Codec) Encode(json []byte) ([]byte, error) { return c.Serialize(nil, serde.Meta{}, json) }

// Serialize is Encode in the form of a serializer, for omnibus.ForTopic.
func (c *Codec) Serialize(dst []byte, m serde.Meta, json []byte) ([]byte, error) {
	return c.binding.writeOrFallBack(dst, m, json)
}

// jsonTextFormat is the format of records that are given as JSON.
type jsonTextFormat struct{}

func (jsonTextFormat) cacheKey([]byte) any { return nil }

func (jsonTextFormat) recordName(_ []byte, o *options) (string, error) {
	if o.own == nil {
		return "", errors.New("registry: the subject name includes the record's type name: set it with Message or OwnSchema")
	}
	switch o.own.kind() {
	case TypeAvro:
		tree, err := o.own.avroTypeTree()
		if err != nil {
			return "", err
		}
		return tree.name, nil
	case TypeProtobuf:
		message, _, err := o.own.findMessage(o.message)
		if err != nil {
			return "", err
		}
		return string(message.FullName()), nil
	default:
		return o.own.title()
	}
}

func (jsonTextFormat) schemaFromType(context.Context, *Client, []byte, *options, bool) (*Schema, error) {
	return nil, errors.New("registry: JSON has no schema of its own: provide one with OwnSchema, or write with UseLatest, UseID or UseVersion")
}

func (jsonTextFormat) newEncoder(s *Schema, _ []byte, o *options) (encoder[[]byte], []int, error) {
	encode, indexes, err := newJSONTextEncoder(s, o)
	return func(dst, text []byte) ([]byte, error) {
		if !utf8.Valid(text) { // encoding/json would replace invalid bytes with another character
			return nil, withPackagePrefix(&mismatchError{text: "not valid UTF-8, which JSON requires"})
		}
		return encode(dst, text)
	}, indexes, err
}

func newJSONTextEncoder(s *Schema, o *options) (encoder[[]byte], []int, error) {
	switch s.kind() {
	case TypeAvro:
		encode, err := s.avroEncoder(o)
		return encode, nil, err
	case TypeProtobuf:
		return s.protoEncoder(o)
	case TypeJSONSchema:
		encode, err := s.jsonEncoder(o)
		return encode, nil, err
	default:
		return nil, nil, fmt.Errorf("its type %s is unknown: want %s, %s or %s", s.Type, TypeAvro, TypeProtobuf, TypeJSONSchema)
	}
}
