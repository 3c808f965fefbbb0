package registry

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"path"
	"strconv"
	"strings"

	"github.com/go-json-experiment/json/jsontext"
	"github.com/santhosh-tekuri/jsonschema/v6"
	"golang.org/x/text/language"
	"golang.org/x/text/message"

	"github.com/omnibus-kafka/omnibus/internal/jsonpattern"
)

// validator returns the schema for the jsonschema package.
func (s *Schema) validator() (*jsonschema.Schema, error) {
	return s.parsedSchema.get(func() (*jsonschema.Schema, error) {
		if s.kind() != TypeJSONSchema {
			return nil, fmt.Errorf("it is a schema of type %s, want %s", s.kind(), TypeJSONSchema)
		}
		texts := make(referenceLoader)
		if err := s.eachReference(func(name string, r *Schema) error {
			texts[name] = r.Text
			return nil
		}); err != nil {
			return nil, err
		}
		main, err := jsonschema.UnmarshalJSON(strings.NewReader(s.Text))
		if err != nil {
			return nil, fmt.Errorf("its text is not valid JSON: %w", err)
		}
		compiler := jsonschema.NewCompiler()
		compiler.DefaultDraft(jsonschema.Draft7) // as in Confluent's clients
		compiler.UseLoader(texts)
		compiler.UseRegexpEngine(jsonpattern.Compile)
		if err := compiler.AddResource(mainSchemaURL, main); err != nil {
			return nil, err
		}
		return compiler.Compile(mainSchemaURL)
	})
}

// mainSchemaURL is the URL of a schema's own text. References are relative to it unless the schema has an "$id".
const mainSchemaURL = "registry:///schema.json"

// referenceLoader gives the compiler access to a schema's references only: a "$ref" must not open files or connections.
type referenceLoader map[string]string

func (l referenceLoader) Load(url string) (any, error) {
	text, ok := l[url]
	limit := 0
	for name, other := range l {
		end := path.Clean("/" + name)                               // ./who.json is relative to a schema without a URL
		if !ok && len(end) > limit && strings.HasSuffix(url, end) { // a/who.json also ends with who.json
			text, limit = other, len(end)
		}
	}
	ok = ok || limit > 0
	if !ok {
		return nil, fmt.Errorf("the schema has no reference for the $ref to %s", url)
	}
	return jsonschema.UnmarshalJSON(strings.NewReader(text))
}

// title returns the name of the schema's type, for the strategy RecordName.
func (s *Schema) title() (string, error) {
	var top struct{ Title string }
	if err := json.Unmarshal([]byte(s.Text), &top); err != nil || top.Title == "" {
		return "", errors.New("registry: the subject name includes the record's type name: give the JSON Schema a \"title\", " +
			"or set the name with Message")
	}
	return top.Title, nil
}

// jsonEncoder returns an encoder that copies JSON if it fits the schema.
func (s *Schema) jsonEncoder(o *options) (encoder[[]byte], error) {
	v, err := s.jsonValidator(o)
	if err != nil {
		return nil, err
	}
	return func(dst, text []byte) ([]byte, error) {
		if err := v.checkAnyText(text); err != nil {
			return nil, withPackagePrefix(err)
		}
		return append(dst, text...), nil
	}, nil
}

// jsonValidator checks whether JSON fits a schema. A nil one accepts any value.
type jsonValidator struct {
	schema *jsonschema.Schema
	fast   *fastValidator
}

// jsonValidator returns the schema's validator, or nil if the options turn validation off.
func (s *Schema) jsonValidator(o *options) (*jsonValidator, error) {
	if o.skipValidation {
		return nil, nil
	}
	schema, err := s.validator()
	if err != nil {
		return nil, err
	}
	return &jsonValidator{schema, compileFast(schema, make(map[*jsonschema.Schema]*fastValidator))}, nil
}

// check checks a text, which must be valid JSON.
func (v *jsonValidator) check(text []byte) error {
	if v == nil || v.fast.validate(text) == verdictValid {
		return nil
	}
	return v.checkWithLibrary(text)
}

// checkAnyText is check for a text that may not be JSON. Most texts are read only once.
func (v *jsonValidator) checkAnyText(text []byte) error {
	switch {
	case v != nil && v.fast.validate(text) == verdictValid:
		return nil
	case jsontext.Value(text).IsValid():
		return v.check(text)
	case json.Valid(text): // it has a key twice, or half a surrogate pair
		return cmp.Or(v.check(text), checkDuplicateKeys(text))
	case v == nil:
		return &mismatchError{text: "invalid JSON"}
	}
	return v.checkWithLibrary(text)
}

// checkWithLibrary checks any text with the jsonschema package.
func (v *jsonValidator) checkWithLibrary(text []byte) error {
	value, err := jsonschema.UnmarshalJSON(bytes.NewReader(text))
	if err != nil {
		return &mismatchError{text: "invalid JSON: " + err.Error()}
	}
	if err := checkExponents(value); err != nil {
		return err
	}
	return mismatchFromValidation(v.schema.Validate(value))
}

// checkExponents returns an error for a number with a very large exponent. The jsonschema package converts numbers to exact fractions,
// and would take forever or panic.
func checkExponents(v any) error {
	switch v := v.(type) {
	case json.Number:
		if i := strings.IndexAny(string(v), "eE"); i >= 0 {
			if exponent, err := strconv.Atoi(string(v[i+1:])); err != nil || exponent > exponentMax || exponent < -exponentMax {
				return &mismatchError{text: fmt.Sprintf("want a number with an exponent up to %d, got %s", exponentMax, truncate(string(v), excerptBytesMax))}
			}
		}
	case []any:
		for i, value := range v {
			if err := checkExponents(value); err != nil {
				return prependPath(itemPathSegment(i), err)
			}
		}
	case map[string]any:
		for key, value := range v {
			if err := checkExponents(value); err != nil {
				return prependPath(fieldPathSegment(key), err)
			}
		}
	}
	return nil
}

// mismatchFromValidation returns the first mismatch in a validation error.
func mismatchFromValidation(err error) error {
	wrong := new(jsonschema.ValidationError)
	if !errors.As(err, &wrong) {
		return err
	}
	for len(wrong.Causes) > 0 {
		wrong = wrong.Causes[0]
	}
	path := ""
	for _, step := range wrong.InstanceLocation {
		if strings.Trim(step, "0123456789") == "" {
			path += "[" + step + "]"
		} else {
			path += fieldPathSegment(step)
		}
	}
	return &mismatchError{path, wrong.ErrorKind.LocalizedString(message.NewPrinter(language.English))}
}
