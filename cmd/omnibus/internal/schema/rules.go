package schema

import (
	"bytes"
	"errors"
	"strings"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/input"
	"github.com/omnibus-kafka/omnibus/internal/baretext"
	"github.com/omnibus-kafka/omnibus/registry"
)

// jsonRules are what produce, agent and relay add to a serializer of package registry: they accept text without quotes, and find values
// that a schema would misread. Only one goroutine may use them at a time.
type jsonRules struct {
	forms    cellTypes
	onlyText bool // the schema accepts only text
	decimals decimalAmbiguityCheck
	times    avroTimeCheck
	texts    fieldTexts
}

// newJSONRules returns the rules for a schema, which may be nil. message selects one of a Protobuf schema.
func newJSONRules(schema *registry.Schema, message string) jsonRules {
	r := jsonRules{forms: cellTypesOf(schema, message), times: newAvroTimeCheck(schema)}
	r.onlyText = schema != nil && baretext.IsStringSchema(schema.Text)
	r.texts.kinds = fieldKindsOf(schema, r.forms)
	return r
}

// apply passes content to serialize. It is JSON or, if text is set, may be a string without quotes. The error is an
// *input.SchemaMismatchError if the content does not fit.
func (r *jsonRules) apply(content []byte, text bool, serialize func(json []byte) ([]byte, error)) ([]byte, error) {
	if r.texts.appliesTo(content) {
		var err error
		if content, err = r.texts.rewrite(content); err != nil {
			return nil, err
		}
	}

	made, err := serialize(content)
	if err != nil && text {
		if quoted, ok := baretext.Quote(content, r.onlyText); ok {
			if asText, textErr := serialize(quoted); !errors.Is(textErr, registry.ErrMismatch) {
				made, err = asText, textErr
			}
		}
	}

	if err == nil {
		r.decimals.warnIfAmbiguous(content)
		r.times.warnIfImplausible(content)
		return made, nil
	}
	if !errors.Is(err, registry.ErrMismatch) { // a registry error affects every record: skipping them all would lose them
		return nil, err
	}

	if _, needsFlag := r.texts.rewrite(bytes.Clone(content)); needsFlag != nil {
		return nil, needsFlag
	}
	return nil, &input.SchemaMismatchError{Text: strings.TrimPrefix(err.Error(), "registry: "), Fix: r.decimals.hint(content)}
}
