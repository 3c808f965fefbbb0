package registry

import (
	"time"

	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/omnibus-kafka/omnibus/internal/timestamp"
)

// normalizeMessageTimes converts the timestamps in a message's JSON to the form that protojson accepts, because databases and programs
// write other forms.
func normalizeMessageTimes(d protoreflect.MessageDescriptor, v *jsonValue) {
	if d == nil {
		return
	}
	if d.FullName() == timestampMessage {
		if at, ok := parseProtoTime(v); ok {
			v.text = at.UTC().Format(time.RFC3339Nano)
		}
	}
	for _, member := range v.parts() {
		switch f := findField(d, member.key); {
		case f == nil:
		case f.IsMap():
			for _, value := range member.parts() {
				normalizeMessageTimes(f.MapValue().Message(), value)
			}
		case f.IsList():
			for _, item := range member.parts() {
				normalizeMessageTimes(f.Message(), item)
			}
		default:
			normalizeMessageTimes(f.Message(), member)
		}
	}
}

const timestampMessage = "google.protobuf.Timestamp"

// parseProtoTime parses a time, which must have a zone.
func parseProtoTime(v *jsonValue) (time.Time, bool) {
	if !v.isString() {
		return time.Time{}, false
	}
	at, zoned, ok := timestamp.ParseAny(v.text)
	return at, ok && zoned
}

// findField finds a field by its JSON name or text name. It returns nil if there is none.
func findField(d protoreflect.MessageDescriptor, name string) protoreflect.FieldDescriptor {
	if f := d.Fields().ByJSONName(name); f != nil {
		return f
	}
	return d.Fields().ByTextName(name)
}
