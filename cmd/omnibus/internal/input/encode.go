package input

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"unicode/utf8"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/text"
)

// schemaEncoder encodes keys and values by their schemas. Null stays null.
type schemaEncoder struct {
	key, value Encoder // nil for content that is sent unchanged
	textValue  bool    // a value may be text without quotes, because it came from a cell or an envelope

	keySerializer, valueSerializer string // from Options; empty after the call of warn
	warn                           func(string)
}

// newSchemaEncoder returns nil if no option needs it.
func newSchemaEncoder(o *Options) *schemaEncoder {
	if o.KeyEncoder == nil && o.ValueEncoder == nil && o.KeySerializer == "" && o.ValueSerializer == "" {
		return nil
	}
	return &schemaEncoder{o.KeyEncoder, o.ValueEncoder, o.format().accepts&expressionFlags == 0, o.KeySerializer, o.ValueSerializer, o.Warn}
}

// encode replaces the key and value by their encoded bytes.
func (c *schemaEncoder) encode(ctx context.Context, record *omnibus.Record) (err error) {
	c.keySerializer = c.warnIfNoSchemaID(record, "key", c.keySerializer, record.Key)
	c.valueSerializer = c.warnIfNoSchemaID(record, "value", c.valueSerializer, record.Value)
	if record.Key, err = encodeContent(ctx, record, c.key, "key", record.Key, true); err != nil {
		return err
	}
	record.Value, err = encodeContent(ctx, record, c.value, "value", record.Value, c.textValue)
	return err
}

// encodeContent returns the encoded bytes of a key or value. The record's headers may name the schema.
func encodeContent(ctx context.Context, record *omnibus.Record, by Encoder, what string, content []byte, bare bool) ([]byte, error) {
	if by == nil || content == nil {
		return content, nil
	}

	encoded, headers, err := by.Encode(ctx, record.Tag, record.Headers, content, bare)
	if err == nil {
		record.Headers = headers
		return encoded, nil
	}

	if !utf8.Valid(content) { // no schema accepts that
		return nil, cli.BadInput("the "+what+" is not valid UTF-8, which JSON requires", text.EncodingHint)
	}
	if misfit, ok := errors.AsType[*SchemaMismatchError](err); ok {
		return nil, cli.BadInput("the "+what+" "+misfit.Text, cmp.Or(misfit.Fix, "correct it, or choose another --"+what+"-schema"))
	}
	return nil, err
}

// warnIfNoSchemaID calls warn if the content is text but consumers expect a schema id. It then returns an empty string, so that it
// warns only once. Records copied from another topic have the id before their content or in a header.
func (c *schemaEncoder) warnIfNoSchemaID(record *omnibus.Record, what, serializer string, content []byte) (left string) {
	if serializer == "" || !IsText(content) {
		return serializer
	}
	if slices.ContainsFunc(record.Headers, func(h omnibus.Header) bool { return h.Key == "__"+what+"_schema_id" }) {
		return serializer
	}
	c.warn(SerializerHint(what, serializer))
	return ""
}

// IsText reports whether a key or value begins like text, and so not with a schema id.
func IsText(content []byte) bool {
	return len(content) > 0 && (content[0] >= ' ' || bytes.ContainsRune([]byte("\t\n\r"), rune(content[0])))
}

// SerializerHint returns the warning for a "key" or "value" that is text, although a setting names a serializer of a registry.
func SerializerHint(what, serializer string) string {
	return fmt.Sprintf("the %s is sent as text, and %s, whose consumers cannot read that: add --%[1]s-schema latest, "+
		"which is equivalent to that class, or -X %[1]s.serializer=StringSerializer if you intend text", what, serializer)
}
