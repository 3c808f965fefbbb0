package intake

import (
	"errors"
	"fmt"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/schema"
	"github.com/omnibus-kafka/omnibus/registry"
)

// encoderKey identifies an encoder among those of a subjectState.
type encoderKey struct {
	topic    string
	isKey    bool
	id       int
	byRule   bool
	avroJSON bool
}

type encoderResult struct {
	encoder *schema.Encoder
	err     error
}

// encoderFor returns the encoder for the schema that the request names, or else for that of the flags.
func (e *Encoding) encoderFor(p *Part, state *subjectState) (*schema.Encoder, error) {
	versions := e.versionsFor(p, state)
	if len(versions) == 0 || versions[0].Text == "" { // see storedSchema
		return nil, p.missingSchemaError()
	}
	first := versions[0]
	if e.Type != "" && first.Type != e.Type {
		return nil, wrongSchema.Errorf("the Content-Type is for a schema of type %s, but %v has the type %s", e.Type, first, first.Type)
	}

	key := encoderKey{topic: e.topic, isKey: p.isKey, id: first.ID, byRule: !p.isNamed(), avroJSON: e.Type == registry.TypeAvro}
	known, found := state.encoders.Load(key)
	if !found {
		var made encoderResult
		made.encoder, made.err = e.catalog.Topics.NewEncoder(e.topic, p.isKey, versions, p.message(), key.avroJSON)
		known, _ = state.encoders.LoadOrStore(key, made)
	}

	result := known.(encoderResult)
	if result.err != nil {
		return nil, SchemaUnknown.Errorf("the agent cannot encode the %s: %s", p.name(), withoutPackage(result.err))
	}
	return result.encoder, nil
}

// versionsFor returns the schema for a part, followed by those that it falls back to.
func (e *Encoding) versionsFor(p *Part, state *subjectState) []*registry.Schema {
	if !p.isNamed() {
		return state.forRule(p.rule)
	}

	id := p.NamedID
	if id == 0 {
		id = state.texts[textHash(e.textSchema(p))]
	}
	named := state.byID(id)
	if named == nil {
		return nil
	}
	return []*registry.Schema{named}
}

func (e *Encoding) textSchema(p *Part) *registry.Schema {
	return &registry.Schema{Type: e.Type, Text: p.NamedText}
}

// missingSchemaError returns the rejection if versionsFor has found nothing.
func (p *Part) missingSchemaError() error {
	if err := p.unavailableError(); err != nil {
		return err
	}

	switch {
	case errors.Is(p.textErr, registry.ErrNotFound):
		return wrongSchema.Errorf("the subject %s does not have the request's %s_schema: register it, or start the agent with --register",
			p.subject.name, p.name())
	case errors.Is(p.textErr, registry.ErrRefused):
		return wrongSchema.Errorf("%s_schema: %s", p.name(), withoutPackage(p.textErr))
	case p.textErr != nil:
		return p.unknownError(p.textErr)
	case p.isNamed():
		return wrongSchema.Errorf("the request's schema for the %s is not a version of the subject %s", p.name(), p.subject.name)
	case p.rule.Version > 0:
		return p.unknownError(fmt.Errorf("the registry has no version %d there: register it, or change %s", p.rule.Version, p.rule.Flag()))
	}
	return p.unknownError(errors.New("the registry has no such subject: register a schema there"))
}
