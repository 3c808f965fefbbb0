package schema

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"google.golang.org/protobuf/types/descriptorpb"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/table"
	"github.com/omnibus-kafka/omnibus/registry"
)

// cellTypes defines how the cells of a table become the fields of a schema. Fields with imported types are Any.
type cellTypes map[string]table.CellType

// cellTypesOf returns the forms of a schema's top-level fields. It returns nil if there are none or they are unknown.
func cellTypesOf(schema *registry.Schema, message string) cellTypes {
	if schema == nil {
		return nil
	}
	switch schema.Type {
	case registry.TypeProtobuf:
		return protobufCellTypes(schema.Text, message)
	case registry.TypeJSONSchema:
		return jsonCellTypes(schema.Text)
	}
	return avroCellTypes(schema.Text)
}

// lookup returns the form of a field. It returns Absent if the schema has fields but not this one.
func (f cellTypes) lookup(name string) table.CellType {
	form, ok := f[name]
	switch {
	case len(f) == 0:
		return table.Any
	case !ok:
		return table.Absent
	}
	return form
}

// avroRecord is the top level of an Avro schema.
type avroRecord struct {
	Fields []struct {
		Name string `json:"name"`
		Type any    `json:"type"`
	} `json:"fields"`
}

func avroCellTypes(text string) cellTypes {
	var record avroRecord
	if json.Unmarshal([]byte(text), &record) != nil {
		return nil
	}
	found := make(cellTypes)
	for _, field := range record.Fields {
		found[field.Name] = cellTypeOf(field.Type)
	}
	return found
}

// cellTypeOf returns the form of a type in Avro or JSON Schema. The type is a name, an object with a type, or a list of types
// in which null does not count.
func cellTypeOf(named any) table.CellType {
	switch named := named.(type) {
	case string:
		switch named {
		case "string":
			return table.Text
		case "int", "long", "float", "double", "integer", "number":
			return table.Number
		case "boolean":
			return table.Boolean
		case dateTimeFormat:
			return table.Time
		case "bytes", "fixed", "enum": // text, even if it looks like a number
			return table.OrNull
		}
	case map[string]any:
		kind, logical := named["type"], named["logicalType"]
		switch {
		case named["items"] != nil:
		case logical == "decimal" && (kind == "bytes" || kind == "fixed"), logical == "big-decimal" && kind == "bytes":
			return table.Number
		case kind == "long" && strings.HasPrefix(fmt.Sprint(logical), "timestamp-"):
			return table.Time
		case logical == "time-millis", logical == "time-micros":
			return table.TimeOfDay
		case logical == nil, kind == "string" && logical != "uuid": // others have no effect
			return cellTypeOf(kind)
		}
	case []any:
		return unionCellType(slices.DeleteFunc(slices.Clone(named), func(one any) bool { return one == "null" }))
	}
	return table.Any
}

// isIntegerType reports whether a type consists of whole numbers. Dates and times do too.
func isIntegerType(named any) bool {
	if object, ok := named.(map[string]any); ok {
		named = object["type"]
	}
	return named == "int" || named == "long" || named == "integer"
}

// unionCellType returns the form of the only branch. For several branches, it returns the types that a cell can have besides
// text.
func unionCellType(branches []any) table.CellType {
	if len(branches) == 1 {
		return cellTypeOf(branches[0])
	}
	text, others := false, table.OrNull
	for _, one := range branches {
		switch form := cellTypeOf(one); {
		case form == table.Text, form == table.OrNull:
			text = true
		case form == table.Number && !isIntegerType(one):
			others |= table.OrNumber
		case form == table.Boolean:
			others |= table.OrBoolean
		case isIntegerType(one):
			others |= table.OrInteger
		default:
			others |= table.OrJSON
		}
	}
	if text {
		return others
	}
	return table.Any
}

// wellKnownCellTypes has the messages of Protobuf that are not objects in JSON.
var wellKnownCellTypes = map[string]table.CellType{
	"google.protobuf.Timestamp": table.Time, "google.protobuf.BoolValue": table.Boolean,
	"google.protobuf.StringValue": table.Text, "google.protobuf.BytesValue": table.Text,
	"google.protobuf.Int32Value": table.Number, "google.protobuf.Int64Value": table.Number, "google.protobuf.UInt32Value": table.Number,
	"google.protobuf.UInt64Value": table.Number, "google.protobuf.FloatValue": table.Number, "google.protobuf.DoubleValue": table.Number,
}

// protobufCellTypes returns the forms of a message's fields. It needs no imports, because imported types are messages and
// enums, which are Any.
func protobufCellTypes(text, message string) cellTypes {
	descriptor := parseProto(text)
	name := strings.TrimPrefix(strings.TrimPrefix(message, descriptor.GetPackage()), ".")
	chosen := findMessage(descriptor.GetMessageType(), name)
	found := make(cellTypes)
	for _, field := range chosen.GetField() {
		form := table.Any
		switch {
		case field.GetLabel() == descriptorpb.FieldDescriptorProto_LABEL_REPEATED:
		case field.Type != nil: // nil: a message or an enum
			form = protobufCellType(field.GetType())
		default:
			if known, ok := wellKnownCellTypes[strings.TrimPrefix(field.GetTypeName(), ".")]; ok {
				form = known
			}
		}
		found[field.GetName()], found[field.GetJsonName()] = form, form
	}
	return found
}

// findMessage finds a message by its name within the package. Without a name it returns the first message.
func findMessage(messages []*descriptorpb.DescriptorProto, name string) *descriptorpb.DescriptorProto {
	outer, inner, nested := strings.Cut(name, ".")
	for _, message := range messages {
		switch {
		case name == "", !nested && message.GetName() == name:
			return message
		case nested && message.GetName() == outer:
			return findMessage(message.GetNestedType(), inner)
		}
	}
	return nil
}

func protobufCellType(kind descriptorpb.FieldDescriptorProto_Type) table.CellType {
	switch kind {
	case descriptorpb.FieldDescriptorProto_TYPE_STRING, descriptorpb.FieldDescriptorProto_TYPE_BYTES:
		return table.Text
	case descriptorpb.FieldDescriptorProto_TYPE_BOOL:
		return table.Boolean
	case descriptorpb.FieldDescriptorProto_TYPE_MESSAGE, descriptorpb.FieldDescriptorProto_TYPE_ENUM,
		descriptorpb.FieldDescriptorProto_TYPE_GROUP:
		return table.Any
	}
	return table.Number
}
