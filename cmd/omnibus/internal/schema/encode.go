package schema

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/table"
	"github.com/omnibus-kafka/omnibus/registry"
	"github.com/omnibus-kafka/omnibus/serde"
)

// registerMode defines whether the schema of a file is registered if the registry does not have it.
type registerMode int

const (
	registerNever registerMode = iota
	registerMissing
	// registerDryRun registers nothing. Records get unknownID instead of the id that the schema would get.
	registerDryRun
)

const unknownID = math.MaxInt32

// encoder encodes keys or values by a schema.
type encoder struct {
	jsonRules
	serialize     serde.Serializer[[]byte]
	meta          serde.Meta
	scratch       []byte
	headers       serde.Headers // headers of the last record
	inHeader      bool          // the schema id is in a header
	unregistered  bool          // the registry does not have the schema
	resume        *resumeState  // nil unless later runs must write the same bytes
	newSerializer func(more ...registry.Option) serde.Serializer[[]byte]
	hasNewImports bool // so the registry could not be asked whether the schema is compatible
	file          bool // the schema is from a file, which the user may have changed
}

// newEncoder looks up the schema, so that a missing one is reported before anything is sent.
func newEncoder(ctx context.Context, client *registryClient, wanted *schemaSpec, meta serde.Meta, register registerMode) (*encoder, error) {
	var own *registry.Schema
	if wanted.file == "" && wanted.id == 0 {
		if _, err := client.subject(meta.Topic, meta.IsKey, wanted); err != nil {
			return nil, err
		}
	}
	if wanted.file != "" {
		text, err := readFile(wanted.file)
		if err == nil && wanted.kind == registry.TypeAvro {
			text, err = inlineAvroTypes(text, wanted.file)
		}
		if err != nil {
			return nil, fmt.Errorf("%s: %w", wanted.flag, err)
		}
		own = &registry.Schema{Type: wanted.kind, Text: text}
		if err := (importer{client.Client, register}).addReferences(ctx, own, wanted.file, nil); err != nil {
			return nil, wanted.addHint(err)
		}
		if err := wanted.checkProtobufMessage(own); err != nil { // before it is registered
			return nil, err
		}
	}
	e := &encoder{meta: meta, file: own != nil}
	e.newSerializer = func(more ...registry.Option) serde.Serializer[[]byte] {
		return registry.JSON(client.Client, append(wanted.options(own, register == registerMissing), more...)...)
	}
	e.serialize = e.newSerializer()
	_, err := e.encode(ctx, nil, []byte("null"))
	e.inHeader = e.headers.Len() > 0
	if own != nil && register == registerDryRun && errors.Is(err, registry.ErrNotFound) {
		err = e.useUnregisteredSchema(ctx, client, own, wanted)
	}
	if err != nil && !errors.Is(err, registry.ErrMismatch) {
		return nil, wanted.addHint(err)
	}
	found := schemaOf(ctx, client, wanted, own, meta)
	e.jsonRules = newJSONRules(found, wanted.message)
	if !wanted.avroJSON {
		e.decimals = newDecimalAmbiguityCheck(found)
	}
	return e, wanted.checkProtobufMessage(found)
}

// useUnregisteredSchema encodes as if the registry had the schema, unless it would reject it.
func (e *encoder) useUnregisteredSchema(ctx context.Context, client *registryClient, own *registry.Schema, wanted *schemaSpec) error {
	e.hasNewImports = slices.ContainsFunc(own.References, func(r registry.Reference) bool { return r.Version == 0 })
	if !e.hasNewImports {
		meta := e.meta
		meta.Context = ctx
		if err := client.CheckCompatible(meta, own, wanted.options(own, false)...); err != nil {
			return err
		}
	}

	own.ID = unknownID
	codec, err := registry.NewCodec(own, wanted.options(own, false)...)
	if err != nil {
		return err
	}
	e.serialize, e.unregistered = codec.Serialize, true
	return nil
}

// checkProtobufMessage returns an error if the schema does not have the named message.
func (n *schemaSpec) checkProtobufMessage(schema *registry.Schema) error {
	if n.message == "" || schema == nil {
		return nil
	}
	if _, err := registry.NewCodec(schema, registry.Message(n.message)); errors.Is(err, registry.ErrMismatch) {
		return fmt.Errorf("%s: %w", n.flag, err)
	}
	return nil
}

// schemaOf returns the schema, for the names of its fields, or nil. The client has already cached a schema from the
// registry.
func schemaOf(ctx context.Context, client *registryClient, wanted *schemaSpec, own *registry.Schema, meta serde.Meta) *registry.Schema {
	found, err := own, error(nil)
	switch {
	case own != nil:
	case wanted.id > 0:
		found, err = client.ByIDInTopic(ctx, wanted.id, meta.Topic, meta.IsKey)
	default:
		var subject string
		if subject, err = client.subject(meta.Topic, meta.IsKey, wanted); err == nil {
			found, err = client.Latest(ctx, subject)
		}
	}
	if err != nil {
		return nil
	}
	return found
}

// CellTypeOf returns the form of the schema's field with the name of a table's column.
func (e *encoder) CellTypeOf(column string) table.CellType { return e.forms.lookup(column) }

// Encode encodes JSON, or text without quotes. The bytes are valid until the next call.
func (e *encoder) Encode(
	ctx context.Context, tag uint64, headers []omnibus.Header, content []byte, text bool,
) ([]byte, []omnibus.Header, error) {
	made, err := e.apply(content, text, func(json []byte) ([]byte, error) { return e.encodeWithSavedSchema(ctx, tag, headers, json) })
	switch {
	case err == nil:
		return made, e.updatedHeaders(headers), nil
	case ctx.Err() != nil:
		return nil, nil, context.Cause(ctx)
	}
	return nil, nil, err
}

func (e *encoder) encode(ctx context.Context, headers []omnibus.Header, content []byte) ([]byte, error) {
	e.headers.Reset()
	for _, h := range headers {
		e.headers.Add(h.Key, h.Value)
	}
	meta := e.meta
	meta.Context, meta.Headers = ctx, &e.headers
	made, err := e.serialize(e.scratch[:0], meta, content)
	if err == nil {
		e.scratch = made
	}
	return made, err
}

// updatedHeaders returns the headers as the serializer changed them for the last record.
func (e *encoder) updatedHeaders(headers []omnibus.Header) []omnibus.Header {
	if !e.inHeader && e.headers.Len() == len(headers) {
		return headers
	}
	list := make([]omnibus.Header, 0, e.headers.Len())
	for name, value := range e.headers.All() {
		list = append(list, omnibus.Header{Key: name, Value: value})
	}
	return list
}
