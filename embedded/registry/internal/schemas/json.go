package schemas

import (
	"errors"
	"fmt"
	"path"
	"strings"

	"github.com/go-json-experiment/json/jsontext"
	"github.com/santhosh-tekuri/jsonschema/v6"

	"github.com/omnibus-kafka/omnibus/internal/jsonpattern"
)

// jsonBase is the URL of the main schema, for resolving relative "$ref"s in it.
const jsonBase = "registry:///"

// jsonSchema is a JSON Schema.
type jsonSchema struct {
	text     string
	compiled *jsonschema.Schema
}

// referenceLoader provides the references of a schema and refuses to load anything else. Otherwise the compiler would read any file
// that a schema names.
type referenceLoader []Reference

// Load implements jsonschema.URLLoader. The compiler calls it for names that are relative to a schema's "$id".
func (o referenceLoader) Load(url string) (any, error) {
	var found Reference
	for _, r := range o {
		if strings.HasSuffix(url, path.Clean("/"+r.Name)) && len(r.Name) > len(found.Name) {
			found = r // a/b.json also ends with b.json
		}
	}
	if found.Name == "" {
		return nil, fmt.Errorf("there is no reference named %q", strings.TrimPrefix(url, jsonBase))
	}
	return jsonschema.UnmarshalJSON(strings.NewReader(found.Text))
}

func parseJSONSchema(source Source) (Schema, error) {
	text := jsontext.Value(source.Text)
	if err := text.Compact(); err != nil {
		return nil, err
	}
	compiler := jsonschema.NewCompiler()
	compiler.UseLoader(referenceLoader(source.References))
	compiler.UseRegexpEngine(jsonpattern.Compile)
	compiler.DefaultDraft(jsonschema.Draft7) // as in Confluent's registry
	for _, reference := range source.References {
		if err := addResource(compiler, reference.Name, reference.Text); err != nil {
			return nil, fmt.Errorf("the reference %q: %w", reference.Name, err)
		}
	}
	if err := addResource(compiler, "", string(text)); err != nil {
		return nil, err
	}
	compiled, err := compiler.Compile(jsonBase)
	if err != nil {
		return nil, errors.New(strings.ReplaceAll(err.Error(), jsonBase, ""))
	}
	return &jsonSchema{string(text), compiled}, nil
}

// addResource registers a schema under the name that is used in a "$ref".
func addResource(compiler *jsonschema.Compiler, name, text string) error {
	document, err := jsonschema.UnmarshalJSON(strings.NewReader(text))
	if err != nil {
		return err
	}
	if !strings.Contains(name, "://") {
		name = jsonBase + name
	}
	return compiler.AddResource(name, document)
}

func (s *jsonSchema) Text() string { return s.text }

// CanonicalForm returns the text without whitespace, as in Confluent's registry: the order of names matters, unless the schema is
// normalized.
func (s *jsonSchema) CanonicalForm() string { return s.text }

func (s *jsonSchema) Normalized() (Schema, error) {
	text, err := sortKeys(s.text)
	return &jsonSchema{text, s.compiled}, err
}

// sortKeys returns JSON with the names of its objects sorted, and its numbers unchanged.
func sortKeys(text string) (string, error) {
	value := jsontext.Value(text)
	err := value.Canonicalize(jsontext.CanonicalizeRawInts(false), jsontext.CanonicalizeRawFloats(false))
	return string(value), err
}

func (s *jsonSchema) Incompatibilities(written Schema) []string {
	earlier, ok := written.(*jsonSchema)
	if !ok {
		return []string{differentTypesReason}
	}
	c := &jsonComparer{inProgress: make(map[[2]schemaView]bool)}
	return c.compare("#", schemaView{earlier.compiled, kindWhole}, schemaView{s.compiled, kindWhole})
}
