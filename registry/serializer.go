package registry

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"

	"github.com/omnibus-kafka/omnibus/serde"
)

// format converts values of T to one type of schema.
type format[T any] interface {
	// variant returns a key that differs for values that need different schemas. It returns nil if all values need the same
	// one.
	variant(v T) any
	// recordName returns the full name of the value's type.
	recordName(v T, o *options) (string, error)
	// own returns the schema of the value's type. If register is set, it also registers the schema's references.
	own(ctx context.Context, c *Client, v T, o *options, register bool) (*Schema, error)
	// encoder returns an encoder for v and similar values with a schema, and the path to the schema's Protobuf message.
	encoder(s *Schema, v T, o *options) (encode encoder[T], indexes []int, err error)
}

// encoder appends the encoded value.
type encoder[T any] func(dst []byte, v T) ([]byte, error)

// serializer writes records of any topic.
type serializer[T any] struct {
	client     *Client
	format     format[T]
	key, value options

	recent   atomic.Pointer[binding[T]] // the binding that was used last: most serializers have only one
	bindings sync.Map                   // from bindingKey to *binding[T]
}

// bindingKey identifies the records that share a schema.
type bindingKey struct {
	topic   string
	key     bool
	variant any
}

// binding is a bindingKey with its schema and encoder.
type binding[T any] struct {
	bindingKey
	answer *answer // the answer with the schema
	encode encoder[T]
	err    error       // set instead of encode
	frame  []byte      // precedes the encoded value
	header []byte      // set instead of frame
	before *binding[T] // binding of the previous newest version; nil if there is none, and for JSON Schema
}

func newSerializer[T any](c *Client, f format[T], with []Option) serde.Serializer[T] {
	s := &serializer[T]{client: c, format: f}
	s.key, s.value = optionsOf(c.config.Key, with), optionsOf(c.config.Value, with)
	s.key.isKey = true
	return s.serialize
}

func (s *serializer[T]) serialize(dst []byte, m serde.Meta, v T) ([]byte, error) {
	at := bindingKey{m.Topic, m.IsKey, s.format.variant(v)}
	b := s.recent.Load()
	if b == nil || b.bindingKey != at {
		if known, ok := s.bindings.Load(at); ok {
			b = known.(*binding[T])
		}
	}
	if b == nil || b.bindingKey != at || b.answer.stale.Load() {
		var err error
		if b, err = s.bind(m, at, v); err != nil {
			return nil, err
		}
		s.recent.Store(b)
	}
	if b.err != nil {
		return nil, b.err
	}
	out, err := b.write(dst, m, v)
	if err != nil && errors.Is(err, ErrMismatch) { // a value such as a map may have a field that only the previous version has
		for older := b.before; older != nil; older = older.before {
			if out, err := older.write(dst, m, v); err == nil {
				return out, nil
			}
		}
	}
	return out, err
}

// write appends the frame and the encoded value.
func (b *binding[T]) write(dst []byte, m serde.Meta, v T) ([]byte, error) {
	m.Headers.Delete(headerOf(m.IsKey)) // a forwarded record has the header of its old schema
	if b.header != nil {
		if m.Headers == nil {
			return nil, errors.New("registry: IDInHeader needs serde.Meta.Headers, which a TopicProducer gives")
		}
		m.Headers.Add(headerOf(m.IsKey), b.header)
	}
	return b.encode(append(dst, b.frame...), v)
}

// bind returns the binding of a bindingKey.
func (s *serializer[T]) bind(m serde.Meta, at bindingKey, v T) (*binding[T], error) {
	ctx := contextOf(m)
	o := &s.value
	if m.IsKey {
		o = &s.key
	}
	a, err := s.choose(ctx, o, at, v)
	if err != nil {
		return nil, err
	}
	b := &binding[T]{bindingKey: at, answer: a}
	if found, ok := s.bindings.Load(at); ok {
		known := found.(*binding[T])
		if known.answer == a {
			return known, nil
		}
		if known.err == nil && a.schema.kind() != TypeJSONSchema { // for JSON Schema, only the newest rules apply
			b.before = known
		}
	}
	b.err = b.fill(s.format, a.schema, v, o)
	if errors.Is(b.err, ErrMismatch) && o.use == useLatest {
		if err := s.fillOlder(ctx, b, v, o); err != nil {
			return nil, err
		}
	}
	s.bindings.Store(at, b)
	return b, nil
}

// contextOf returns the context for questions to the registry.
func contextOf(m serde.Meta) context.Context {
	if m.Context == nil {
		return context.Background()
	}
	return m.Context
}

// choose returns the answer with the schema that the options select.
func (s *serializer[T]) choose(ctx context.Context, o *options, at bindingKey, v T) (*answer, error) {
	if o.use == useID && !o.header {
		return asked(s.client.byID(ctx, o.number))
	}
	subject, err := o.subjectOf(at.topic, at.key, func() (string, error) { return s.format.recordName(v, o) })
	if err != nil {
		return nil, err
	}
	switch o.use {
	case useID: // the id alone does not provide the GUID
		found, err := asked(s.client.byID(ctx, o.number))
		if err != nil {
			return nil, err
		}
		return asked(s.client.lookup(ctx, subject, found.schema))
	case useVersion:
		return asked(s.client.byVersion(ctx, subject, o.number))
	case useOwn, useRegistered:
		own := o.own
		if own == nil {
			if own, err = s.format.own(ctx, s.client, v, o, o.use == useRegistered); err != nil {
				return nil, err
			}
		}
		ask := s.client.register
		if o.use == useOwn {
			ask = s.client.lookup
		}
		found, err := ask(ctx, subject, own)
		if err != nil && own.earlier != nil && !errors.Is(err, ErrUnreachable) { // the subject may have the earlier schema
			if known, lookupErr := s.client.lookup(ctx, subject, own.earlier); lookupErr == nil {
				return known, nil
			}
		}
		return asked(found, err)
	default:
		found, err := s.client.latest(ctx, subject)
		if errors.Is(err, ErrNotFound) {
			err = fmt.Errorf("%w: register a schema there first", err)
		}
		return asked(found, err)
	}
}

// asked adds the package's name to an error of the registry.
func asked(a *answer, err error) (*answer, error) { return a, inPackage(err) }

// fill sets the binding's encoder and its frame or header for a schema.
func (b *binding[T]) fill(f format[T], schema *Schema, v T, o *options) error {
	if err := schema.mayWrite(); err != nil {
		return err
	}
	encode, indexes, err := f.encoder(schema, v, o)
	if err != nil {
		return fmt.Errorf("registry: %v: %w", schema, err)
	}
	b.encode, b.frame, b.header = encode, nil, nil
	if o.header {
		b.header, err = schema.header(indexes)
	} else {
		b.frame, err = schema.frame(indexes)
	}
	return err
}

// fillOlder fills the binding with the newest version that the type fits. If there is none, the binding keeps the error of the
// newest version.
func (s *serializer[T]) fillOlder(ctx context.Context, b *binding[T], v T, o *options) error {
	newest := b.answer.schema
	for version := newest.Version - 1; version > 0; version-- {
		older, err := s.client.ByVersion(ctx, newest.Subject, version)
		if errors.Is(err, ErrNotFound) {
			continue // the version was deleted
		}
		if err != nil {
			return err
		}
		err = b.fill(s.format, older, v, o)
		if !errors.Is(err, ErrMismatch) {
			if err == nil {
				b.err = nil
			}
			return nil
		}
	}
	return nil
}
