package registry

import (
	"fmt"
	"sync"

	"github.com/santhosh-tekuri/jsonschema/v6"
	"github.com/twmb/avro"
)

// Type is the type of a schema, by the registry's name for it.
type Type string

// The three types that registries support.
const (
	TypeAvro       Type = "AVRO"
	TypeProtobuf   Type = "PROTOBUF"
	TypeJSONSchema Type = "JSON"
)

// Schema is a schema from a registry, or one that is to be registered. Schemas that a Client returns are shared by all callers
// and must not be changed.
type Schema struct {
	// Type is the type of Text. The zero value means [TypeAvro].
	Type Type
	// Text is the schema itself: Avro's JSON, a .proto file, or a JSON Schema.
	Text string
	// References are the schemas that Text refers to.
	References []Reference

	// Subject and Version are the subject and version of the schema. They are empty and 0 if the schema was requested by its
	// id.
	Subject string
	Version int
	// ID is the number that precedes a record's key or value. It is 0 for a schema that is not in a registry.
	ID int
	// GUID is the id that a record's header has instead. It is empty if the registry does not support GUIDs.
	GUID string

	contract dataContract
	// foundBy is the subject that was sent with ID, and has chosen its context.
	foundBy string

	// Parsed forms of Text, each made when it is first needed.
	parsedAvro   lazy[*avro.Schema]
	parsedTree   lazy[*avroType]
	parsedProto  lazy[protoFile]
	parsedSchema lazy[*jsonschema.Schema]
}

// Reference is a schema that another schema refers to.
type Reference struct {
	// Name is the name in the other schema's text: an Avro type's full name, the path in a Protobuf import, or the URL in a
	// "$ref".
	Name string
	// Subject and Version identify the schema in the registry.
	Subject string
	Version int
	// Schema is the schema itself, with its own references. A [Client] sets it. Register and Lookup need only the other fields.
	Schema *Schema
}

// String returns a description of the schema for errors.
func (s *Schema) String() string {
	switch {
	case s.Subject != "":
		return fmt.Sprintf("version %d of %s", s.Version, s.Subject)
	case s.ID != 0:
		return fmt.Sprintf("schema %d", s.ID)
	case s.GUID != "":
		return "schema " + s.GUID
	default:
		return "the schema"
	}
}

// kind returns the schema's type. The zero value means Avro, as in the registry's API.
func (s *Schema) kind() Type {
	if s.Type == "" {
		return TypeAvro
	}
	return s.Type
}

// eachReference calls f for every schema that s refers to, directly or indirectly. It calls f once for each name, and for a
// schema's own references first.
func (s *Schema) eachReference(f func(name string, s *Schema) error) error {
	return s.walk(make(map[string]bool), 0, f)
}

// referenceDepthMax bounds the depth of references. Registries reject cycles; the limit protects against a response that has one.
const referenceDepthMax = 100

func (s *Schema) walk(seen map[string]bool, depth int, f func(string, *Schema) error) error {
	if depth > referenceDepthMax {
		return fmt.Errorf("its references are nested more than %d levels deep", referenceDepthMax)
	}
	for _, r := range s.References {
		if seen[r.Name] {
			continue
		}
		seen[r.Name] = true
		if r.Schema == nil {
			return fmt.Errorf("reference %s has no schema: use a schema returned by a Client", r.Name)
		}
		if err := r.Schema.walk(seen, depth+1, f); err != nil {
			return err
		}
		if err := f(r.Name, r.Schema); err != nil {
			return fmt.Errorf("reference %s: %w", r.Name, err)
		}
	}
	return nil
}

// lazy is a value that is made when it is first needed.
type lazy[T any] struct {
	once  sync.Once
	value T
	err   error
}

func (o *lazy[T]) get(make func() (T, error)) (T, error) {
	o.once.Do(func() { o.value, o.err = make() })
	return o.value, o.err
}
