package registry

import (
	"errors"
	"fmt"
)

// Option changes how a serializer or a codec finds its schema, and how it writes records. If options contradict each other, the
// last one counts.
type Option func(*options)

type options struct {
	use            schemaSelector
	number         int     // the id or the version, depending on use
	own            *Schema // used instead of a schema made from the Go type
	fallbacks      []*Schema
	subject        SubjectStrategy
	message        string
	header         bool
	avroJSON       bool
	skipValidation bool // JSON is not validated
	isKey          bool // the same value must give the same bytes, because they determine the partition
}

// schemaSelector selects the schema that a serializer writes with.
type schemaSelector int

const (
	useLatest schemaSelector = iota
	useID
	useVersion
	useOwn
	useRegistered
)

func applyOptions(lists ...[]Option) options {
	var o options
	for _, list := range lists {
		for _, option := range list {
			option(&o)
		}
	}
	return o
}

// UseLatest writes with the newest version of the subject. It is the default.
//
// If an Avro type cannot fill the newest version, because a field was added that the type does not have, the newest version
// that it can fill is used. So a program continues to work when its schema changes. Java: use.latest.version.
func UseLatest() Option { return func(o *options) { o.use = useLatest } }

// UseID writes with the schema that has this id. Java: use.schema.id.
func UseID(id int) Option { return func(o *options) { o.use, o.number = useID, id } }

// UseVersion writes with the given version of the subject. Versions begin at 1.
func UseVersion(version int) Option {
	return func(o *options) { o.use, o.number = useVersion, version }
}

// UseOwn writes with the schema of the Go type, or with the one given by [OwnSchema]. The subject must already have that
// schema. Java: neither use.latest.version nor auto.register.schemas.
func UseOwn() Option { return func(o *options) { o.use = useOwn } }

// RegisterOwn is like [UseOwn], but registers the schema as the subject's next version if the subject does not have it. Java:
// auto.register.schemas.
func RegisterOwn() Option { return func(o *options) { o.use = useRegistered } }

// OwnSchema sets the schema for [UseOwn] and [RegisterOwn], instead of one made from the Go type.
func OwnSchema(s *Schema) Option { return func(o *options) { o.own = s } }

// Message sets the full name of the records' type. It selects a message of a .proto file that has several; the default is the
// first one. It is also the name that [RecordName] and [TopicRecordName] use if neither a Go type nor [OwnSchema] provides one.
func Message(fullName string) Option { return func(o *options) { o.message = fullName } }

// IDInHeader writes the schema's GUID to the record's header __value_schema_id or __key_schema_id, and writes value and key
// without a frame. The registry and the consumers must support that, as Confluent Platform 8 does. Java:
// value.schema.id.serializer and key.schema.id.serializer with HeaderSchemaIdSerializer.
func IDInHeader() Option { return func(o *options) { o.header = true } }

// IDInFrame writes the schema's id in front of the key or value. It is the default.
func IDInFrame() Option { return func(o *options) { o.header = false } }

// WithoutValidation writes JSON without checking whether it fits its JSON Schema. That is Java's default:
// json.fail.invalid.schema=false.
func WithoutValidation() Option { return func(o *options) { o.skipValidation = true } }

// SubjectStrategy determines the name of a record's subject.
type SubjectStrategy int

// The three strategies of Confluent's clients.
const (
	// TopicName is the topic and "-key" or "-value".
	TopicName SubjectStrategy = iota
	// RecordName is the full name of the record's type.
	RecordName
	// TopicRecordName is the topic, a hyphen and the full name of the record's type.
	TopicRecordName
)

// Subject sets the strategy for the subject's name. The default is [TopicName]. Java: value.subject.name.strategy and
// key.subject.name.strategy.
func Subject(s SubjectStrategy) Option { return func(o *options) { o.subject = s } }

// subjectName returns the name of a record's subject. It calls record only if the name of the record's type is a part of it.
func (o *options) subjectName(topic string, isKey bool, record func() (string, error)) (string, error) {
	if o.subject == TopicName {
		if isKey {
			return topic + "-key", nil
		}
		return topic + "-value", nil
	}
	name := o.message
	if name == "" {
		var err error
		if name, err = record(); err != nil {
			return "", err
		}
	}
	if name == "" {
		return "", errors.New("registry: the subject name includes the record's type name, but this type has none: set it with Message")
	}
	switch o.subject {
	case RecordName:
		return name, nil
	case TopicRecordName:
		return topic + "-" + name, nil
	default:
		return "", fmt.Errorf("registry: Subject(%d) is not a valid strategy: want TopicName, RecordName or TopicRecordName", o.subject)
	}
}
