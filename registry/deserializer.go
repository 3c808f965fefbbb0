package registry

import (
	"encoding/json"
	"errors"
	"fmt"
	"reflect"
	"sync"

	"github.com/twmb/avro"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoregistry"
	"google.golang.org/protobuf/types/dynamicpb"

	"github.com/omnibus-kafka/omnibus/serde"
)

// Deserializer converts a record's key or value to a T. It finds the schema by the record's frame, or by m.Headers if they name
// one. m.IsKey selects the header for keys or values, and m.Context bounds the lookup to the registry. A null value has no
// schema and returns an error; check for null before.
type Deserializer[T any] func(m serde.Meta, data []byte) (T, error)

// AvroDeserializer returns a deserializer for Avro. Fields of the record that T does not have are ignored. Fields that only T
// has keep their zero values.
func AvroDeserializer[T any](c *Client) Deserializer[T] {
	return func(m serde.Meta, data []byte) (v T, err error) {
		s, k, err := c.writerSchema(m, data)
		if err != nil {
			return v, err
		}
		schema, err := s.librarySchema()
		if err != nil {
			return v, fmt.Errorf("registry: %v: %w", s, err)
		}
		rest, err := schema.Decode(k.content, &v, avro.SkipUnknown())
		if err == nil && len(rest) > 0 {
			err = fmt.Errorf("%d unexpected trailing bytes", len(rest))
		}
		if err != nil {
			return v, fmt.Errorf("registry: %v: %w: %w", s, ErrMismatch, err)
		}
		return v, nil
	}
}

// ProtobufDeserializer returns a deserializer for Protobuf. If T is proto.Message, the result has the message type that the
// record names if the program includes that type, and is a dynamic message otherwise.
func ProtobufDeserializer[T proto.Message](c *Client) Deserializer[T] {
	return func(m serde.Meta, data []byte) (v T, err error) {
		s, k, err := c.writerSchema(m, data)
		if err != nil {
			return v, err
		}
		v, err = readMessage[T](s, &k)
		if err != nil {
			return v, fmt.Errorf("registry: %v: %w", s, err)
		}
		return v, nil
	}
}

func readMessage[T proto.Message](s *Schema, k *schemaRef) (v T, err error) {
	indexes, content, err := k.cutProtoMessage()
	if err != nil {
		return v, err
	}
	there, err := s.messageAt(indexes)
	if err != nil {
		return v, err
	}
	var made proto.Message
	if t := reflect.TypeFor[T](); t.Kind() == reflect.Pointer {
		made = reflect.New(t.Elem()).Interface().(proto.Message)
	} else if known, err := protoregistry.GlobalTypes.FindMessageByName(there.FullName()); err == nil {
		made = known.New().Interface()
	} else {
		made = dynamicpb.NewMessage(there)
	}
	if name := made.ProtoReflect().Descriptor().FullName(); name != there.FullName() {
		return v, fmt.Errorf("%w: the record is a %s, not a %s", ErrMismatch, there.FullName(), name)
	}
	if err := proto.Unmarshal(content, made); err != nil {
		return v, fmt.Errorf("%w: %w", ErrMismatch, err)
	}
	v, ok := made.(T)
	if !ok {
		return v, errors.New("its message has a different Go type")
	}
	return v, nil
}

// JSONSchemaDeserializer returns a deserializer for JSON with a schema. It uses encoding/json. It does not validate the record,
// which the producer has done.
func JSONSchemaDeserializer[T any](c *Client) Deserializer[T] {
	return func(m serde.Meta, data []byte) (v T, err error) {
		s, k, err := c.writerSchema(m, data)
		if err != nil {
			return v, err
		}
		if s.kind() != TypeJSONSchema {
			return v, fmt.Errorf("registry: %v is of type %s, want %s", s, s.kind(), TypeJSONSchema)
		}
		if err := json.Unmarshal(k.content, &v); err != nil {
			return v, fmt.Errorf("registry: %v: %w: %w", s, ErrMismatch, err)
		}
		return v, nil
	}
}

// Decode returns a record's key or value as JSON that Codec.Encode can convert back. It finds the schema, of any type, by the
// record's frame or m.Headers. m.Context bounds the lookup to the registry.
func (c *Client) Decode(m serde.Meta, data []byte) ([]byte, error) {
	s, k, err := c.writerSchema(m, data)
	if err != nil {
		return nil, err
	}
	var out []byte
	switch s.kind() {
	case TypeAvro:
		out, err = s.avroToJSON(k.content)
	case TypeProtobuf:
		out, err = s.protoToJSON(&k)
	default:
		out = append([]byte{}, k.content...)
	}
	if err != nil {
		return nil, fmt.Errorf("registry: %v: %w", s, err)
	}
	return out, nil
}

// writerSchema returns the schema that a record was written with.
func (c *Client) writerSchema(m serde.Meta, data []byte) (*Schema, schemaRef, error) {
	k, err := parseSchemaRef(m, data)
	if err != nil {
		return nil, k, err
	}
	ctx := contextOf(m)
	at := topicID{topic: m.Topic, isKey: m.IsKey, id: k.id}
	if s := c.readCache.get(at); s != nil && k.guid == "" {
		return s, k, nil
	}
	var s *Schema
	if k.guid != "" {
		s, err = c.ByGUID(ctx, k.guid)
	} else {
		s, err = c.ByIDInTopic(ctx, k.id, m.Topic, m.IsKey)
	}
	if err == nil {
		err = s.checkReadable()
	}
	if err == nil && k.guid == "" {
		c.readCache.add(at, s)
	}
	return s, k, err
}

// schemaCache caches the schemas of records that were read, so that the next record needs no lookup by name.
type schemaCache struct {
	mu   sync.RWMutex
	byID map[topicID]*Schema
}

// topicID is a schema's id in the keys or values of a topic.
type topicID struct {
	topic string
	isKey bool
	id    int
}

func (r *schemaCache) get(id topicID) *Schema {
	r.mu.RLock()
	defer r.mu.RUnlock()
	return r.byID[id]
}

func (r *schemaCache) add(id topicID, s *Schema) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.byID == nil {
		r.byID = make(map[topicID]*Schema)
	}
	r.byID[id] = s
}
