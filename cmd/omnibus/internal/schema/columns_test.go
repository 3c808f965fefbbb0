package schema

import (
	"testing"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/table"
)

func TestJSONCellTypes_LookBehindCombinationsAndReferences(t *testing.T) {
	const definitions = `"$defs": {"zip": {"type": "string"}, "a/b": {"type": "integer"}, "loop": {"anyOf": [{"$ref": "#/$defs/loop"}, {"$ref": "#/$defs/loop"}]}}`
	for property, want := range map[string]table.CellType{
		`{"type": ["string", "null"]}`:                                             table.Text,
		`{"anyOf": [{"type": "string"}, {"type": "null"}]}`:                        table.Text,
		`{"oneOf": [{"type": "null"}, {"$ref": "#/$defs/zip"}]}`:                   table.Text,
		`{"allOf": [{"minimum": 1}, {"$ref": "#/$defs/a~1b"}]}`:                    table.Number,
		`{"enum": ["10115", "10117", null]}`:                                       table.Text,
		`{"anyOf": [{"type": "string", "format": "date-time"}, {"type": "null"}]}`: table.Time,
		`{"const": true}`: table.Boolean,
		`{"anyOf": [{"type": "string"}, {"type": "number"}]}`: table.OrNull | table.OrNumber,
		`{"type": "array", "items": {"type": "string"}}`:      table.Any,
		`{"$ref": "other.json#/$defs/zip"}`:                   table.Any,
		`{"$ref": "#/$defs/loop"}`:                            table.Any,
		`true`:                                                table.Any,
	} {
		object := `{"properties": {"cell": ` + property + `}}`
		for _, root := range []string{object[1 : len(object)-1], `"allOf": [` + object + `]`, `"$ref": "#/row", "row": ` + object} {
			if got := jsonCellTypes(`{` + definitions + `, ` + root + `}`).lookup("cell"); got != want {
				t.Errorf("%s: got %d, want %d", root, got, want)
			}
		}
	}
}

func TestProtobufCellTypes_UnwrapScalars(t *testing.T) {
	found := protobufCellTypes(`syntax = "proto3"; import "google/protobuf/wrappers.proto";
		message Row { google.protobuf.StringValue zip = 1; .google.protobuf.Int64Value count = 2; Row next = 3; }`, "")
	if found["zip"] != table.Text || found["count"] != table.Number || found["next"] != table.Any {
		t.Errorf("got %v", found)
	}
}
