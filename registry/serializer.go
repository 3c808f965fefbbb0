package registry

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"

	"github.com/omnibus-kafka/omnibus/serde"
)

// valueFormat converts values of T to one type of schema.
type valueFormat[T any] interface {
	// cacheKey returns a key that differs for values that need different schemas. It returns nil if all values need the same
	// one.
	cacheKey(v T) any
	// recordName returns the full name of the value's type.
	recordName(v T, o *options) (string, error)
	// schemaFromType returns the schema of the value's type. If register is set, it also registers the schema's references.
	schemaFromType(ctx context.Context, c *Client, v T, o *options, register bool) (*Schema, error)
	// newEncoder returns an encoder for v and similar values with a schema, and the path to the schema's Protobuf message.
	newEncoder(s *Schema, v T, o *options) (encode encoder[T], indexes []int, err error)
}

// encoder appends the encoded value.
type encoder[T any] func(dst []byte, v T) ([]byte, error)

// serializer writes records of any topic.
type serializer[T any] struct {
	client     *Client
	format     valueFormat[T]
	key, value options

	recent   atomic.Pointer[boundEncoder[T]] // the binding that was used last: most serializers have only one
	bindings sync.Map                        // from encoderCacheKey to *binding[T]
}

// encoderCacheKey identifies the records that share a schema.
type encoderCacheKey struct {
	topic   string
	key     bool
	variant any
}

// boundEncoder is an encoderCacheKey with its schema and encoder.
type boundEncoder[T any] struct {
	encoderCacheKey
	result   *lookupResult // the response with the schema
	encode   encoder[T]
	err      error            // set instead of encode
	frame    []byte           // precedes the encoded value
	header   []byte           // set instead of frame
	previous *boundEncoder[T] // binding of the previous newest version; nil if there is none, and for JSON Schema
}

func newSerializer[T any](c *Client, f valueFormat[T], with []Option) serde.Serializer[T] {
	s := &serializer[T]{client: c, format: f}
	s.key, s.value = applyOptions(c.config.Key, with), applyOptions(c.config.Value, with)
	s.key.isKey = true
	return s.serialize
}

func (s *serializer[T]) serialize(dst []byte, m serde.Meta, v T) ([]byte, error) {
	at := encoderCacheKey{m.Topic, m.IsKey, s.format.cacheKey(v)}
	b := s.recent.Load()
	if b == nil || b.encoderCacheKey != at {
		if known, ok := s.bindings.Load(at); ok {
			b = known.(*boundEncoder[T])
		}
	}
	if b == nil || b.encoderCacheKey != at || b.result.stale.Load() {
		var err error
		if b, err = s.encoderFor(m, at, v); err != nil {
			return nil, err
		}
		s.recent.Store(b)
	}
	if b.err != nil {
		return nil, b.err
	}
	return b.writeOrFallBack(dst, m, v)
}

// writeOrFallBack is like write, but also tries the previous versions: a value such as a map may have a field that only they have.
func (b *boundEncoder[T]) writeOrFallBack(dst []byte, m serde.Meta, v T) ([]byte, error) {
	out, err := b.write(dst, m, v)
	if err != nil && errors.Is(err, ErrMismatch) {
		for older := b.previous; older != nil; older = older.previous {
			if out, err := older.write(dst, m, v); err == nil {
				return out, nil
			}
		}
	}
	return out, err
}

// write appends the frame and the encoded value.
func (b *boundEncoder[T]) write(dst []byte, m serde.Meta, v T) ([]byte, error) {
	m.Headers.Delete(schemaHeaderName(m.IsKey)) // a forwarded record has the header of its old schema
	if b.header != nil {
		if m.Headers == nil {
			return nil, errors.New("registry: IDInHeader needs serde.Meta.Headers, which a TopicProducer provides")
		}
		m.Headers.Add(schemaHeaderName(m.IsKey), b.header)
	}
	return b.encode(append(dst, b.frame...), v)
}

// encoderFor returns the boundEncoder of an encoderCacheKey.
func (s *serializer[T]) encoderFor(m serde.Meta, at encoderCacheKey, v T) (*boundEncoder[T], error) {
	ctx := contextOf(m)
	o := &s.value
	if m.IsKey {
		o = &s.key
	}
	a, err := s.selectSchema(ctx, o, at, v)
	if err != nil {
		return nil, err
	}
	b := &boundEncoder[T]{encoderCacheKey: at, result: a}
	if found, ok := s.bindings.Load(at); ok {
		known := found.(*boundEncoder[T])
		if known.result == a {
			return known, nil
		}
		if known.err == nil && a.schema.kind() != TypeJSONSchema { // for JSON Schema, only the newest rules apply
			b.previous = known
		}
	}
	b.err = b.setSchema(s.format, a.schema, v, o)
	if errors.Is(b.err, ErrMismatch) && o.use == useLatest {
		if err := s.useOlderCompatibleVersion(ctx, b, v, o); err != nil {
			return nil, err
		}
	}
	s.bindings.Store(at, b)
	return b, nil
}

// contextOf returns the context for lookups to the registry.
func contextOf(m serde.Meta) context.Context {
	if m.Context == nil {
		return context.Background()
	}
	return m.Context
}

// selectSchema returns the response with the schema that the options select.
func (s *serializer[T]) selectSchema(ctx context.Context, o *options, at encoderCacheKey, v T) (*lookupResult, error) {
	if o.use == useID && !o.header {
		return prefixLookupError(s.client.fetchByIDInTopic(ctx, o.number, at.topic, at.key))
	}
	subject, err := o.subjectName(at.topic, at.key, func() (string, error) { return s.format.recordName(v, o) })
	if err != nil {
		return nil, err
	}
	switch o.use {
	case useID: // the id alone does not provide the GUID
		found, err := prefixLookupError(s.client.fetchByIDInTopic(ctx, o.number, at.topic, at.key))
		if err != nil {
			return nil, err
		}
		return prefixLookupError(s.client.lookupSchema(ctx, subject, found.schema))
	case useVersion:
		return prefixLookupError(s.client.fetchByVersion(ctx, subject, o.number))
	case useOwn, useRegistered:
		own := o.own
		if own == nil {
			if own, err = s.format.schemaFromType(ctx, s.client, v, o, o.use == useRegistered); err != nil {
				return nil, err
			}
		}
		ask := s.client.registerSchema
		if o.use == useOwn {
			ask = s.client.lookupSchema
		}
		return prefixLookupError(ask(ctx, subject, own))
	default:
		found, err := s.client.fetchLatest(ctx, subject)
		if errors.Is(err, ErrNotFound) {
			err = fmt.Errorf("%w: register a schema there first", err)
		}
		return prefixLookupError(found, err)
	}
}

// prefixLookupError adds the package's name to an error of the registry.
func prefixLookupError(a *lookupResult, err error) (*lookupResult, error) {
	return a, withPackagePrefix(err)
}

// setSchema sets the binding's encoder and its frame or header for a schema.
func (b *boundEncoder[T]) setSchema(f valueFormat[T], schema *Schema, v T, o *options) error {
	if err := schema.checkWritable(); err != nil {
		return err
	}
	encode, indexes, err := f.newEncoder(schema, v, o)
	if err != nil {
		return fmt.Errorf("registry: %v: %w", schema, err)
	}
	b.encode, b.frame, b.header = encode, nil, nil
	if o.header {
		b.header, err = schema.schemaIDHeader(indexes)
	} else {
		b.frame, err = schema.wirePrefix(indexes)
	}
	return err
}

// useOlderCompatibleVersion fills the binding with the newest version that the type fits. If there is none, the binding keeps the error of the
// newest version.
func (s *serializer[T]) useOlderCompatibleVersion(ctx context.Context, b *boundEncoder[T], v T, o *options) error {
	newest := b.result.schema
	for version := newest.Version - 1; version > 0; version-- {
		older, err := s.client.ByVersion(ctx, newest.Subject, version)
		if errors.Is(err, ErrNotFound) {
			continue // the version was deleted
		}
		if err != nil {
			return err
		}
		err = b.setSchema(s.format, older, v, o)
		if !errors.Is(err, ErrMismatch) {
			if err == nil {
				b.err = nil
			}
			return nil
		}
	}
	return nil
}
