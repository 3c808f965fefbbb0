package registry

import (
	"encoding/base64"
	"fmt"
	"strings"
	"testing"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/descriptorpb"

	"github.com/omnibus-kafka/omnibus/registry"
)

// jsonEvent is what the services get as JSON. Each later version of its schema adds a field.
type jsonEvent struct {
	N      int               `json:"n"`
	Note   string            `json:"note"`
	Tags   map[string]string `json:"tags"`
	Added2 string            `json:"added2,omitempty"`
	Added3 string            `json:"added3,omitempty"`
	Added4 string            `json:"added4,omitempty"`
}

const eventVersions = 4

var eventKinds = []string{"avro", "proto", "json"}

// newEvent returns the event with a number, as a program writes it that knows a version of the schema. Every other one has only old fields,
// so it fits several versions.
func newEvent(n, version int) jsonEvent {
	e := jsonEvent{N: n, Note: fmt.Sprintf("Größe %d, \"%s\"", n, strings.Repeat("x", n%100)), Tags: map[string]string{"z": "1", "a": fmt.Sprint(n)}}
	if n%2 == 0 {
		for _, added := range []*string{&e.Added2, &e.Added3, &e.Added4}[:version-1] {
			*added = fmt.Sprint("since ", version)
		}
	}
	return e
}

func eventKey(n int) string { return fmt.Sprint("account-", n%50) }

func eventSchema(t *testing.T, kind string, version int) *registry.Schema {
	if kind == "proto" {
		return eventDescriptor(t, version)
	}

	var fields, properties string
	for v := 2; v <= version; v++ {
		fields += fmt.Sprintf(`,{"name":"added%d","type":"string","default":""}`, v)
		properties += fmt.Sprintf(`,"added%d":{"type":"string"}`, v)
	}
	if kind == "avro" {
		return &registry.Schema{Text: `{"type":"record","name":"Event","fields":[{"name":"n","type":"int"},{"name":"note","type":"string"},` +
			`{"name":"tags","type":{"type":"map","values":"string"}}` + fields + `]}`}
	}
	return &registry.Schema{Type: registry.TypeJSONSchema, Text: `{"$schema":"http://json-schema.org/draft-07/schema#","type":"object",` +
		`"additionalProperties":false,"properties":{"n":{"type":"integer"},"note":{"type":"string"},"tags":{"type":"object"}` + properties + `}}`}
}

// eventDescriptor returns the Protobuf schema in base64, in which Python's client reads it from Apicurio.
func eventDescriptor(t *testing.T, version int) *registry.Schema {
	const text = descriptorpb.FieldDescriptorProto_TYPE_STRING
	field := func(name string, number int, kind descriptorpb.FieldDescriptorProto_Type) *descriptorpb.FieldDescriptorProto {
		return &descriptorpb.FieldDescriptorProto{
			Name: &name, Number: new(int32(number)), Type: &kind, Label: descriptorpb.FieldDescriptorProto_LABEL_OPTIONAL.Enum(),
		}
	}

	tags := field("tags", 3, descriptorpb.FieldDescriptorProto_TYPE_MESSAGE)
	tags.Label = descriptorpb.FieldDescriptorProto_LABEL_REPEATED.Enum()
	tags.TypeName = new(".Event.TagsEntry")
	message := &descriptorpb.DescriptorProto{
		Name:  new("Event"),
		Field: []*descriptorpb.FieldDescriptorProto{field("n", 1, descriptorpb.FieldDescriptorProto_TYPE_INT32), field("note", 2, text), tags},
		NestedType: []*descriptorpb.DescriptorProto{{
			Name: new("TagsEntry"), Field: []*descriptorpb.FieldDescriptorProto{field("key", 1, text), field("value", 2, text)},
			Options: &descriptorpb.MessageOptions{MapEntry: new(true)},
		}},
	}
	for v := 2; v <= version; v++ {
		message.Field = append(message.Field, field(fmt.Sprint("added", v), 2+v, text))
	}

	file, err := proto.Marshal(&descriptorpb.FileDescriptorProto{
		Name: new("event.proto"), Syntax: new("proto3"), MessageType: []*descriptorpb.DescriptorProto{message},
	})
	if err != nil {
		t.Fatal(err)
	}
	return &registry.Schema{Type: registry.TypeProtobuf, Text: base64.StdEncoding.EncodeToString(file)}
}
