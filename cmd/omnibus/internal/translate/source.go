package translate

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"

	"github.com/omnibus-kafka/omnibus/registry"
	"github.com/omnibus-kafka/omnibus/serde"
)

// longBytes is the size of a number that Java's LongSerializer writes. From 2^24 on, it begins like an id.
const longBytes = 8

// sourceSchema returns nil for a binary key that only begins like an id.
func (t *Translator) sourceSchema(ctx context.Context, id schemaID) (s *registry.Schema, err error) {
	if id.number != 0 {
		s, err = t.source.Registry.ByIDInTopic(ctx, int(id.number), t.source.Topic, id.part == key)
	} else {
		s, err = t.source.Registry.ByGUID(ctx, id.String())
	}

	switch {
	case err == nil:
		return s, nil
	case !errors.Is(err, registry.ErrNotFound):
		return nil, sourceError(err)
	case !t.mayBeBinary(id):
		return nil, fmt.Errorf("%w: the source's registry does not have schema %v of its %v: check --from-registry", ErrBadRecord, id, id.part)
	case id.part == key:
		return nil, nil
	default:
		return nil, fmt.Errorf("%w: the source's registry does not have schema %v of its value: check --from-registry, "+
			"or add --translate keys if values have no schema", ErrBadRecord, id)
	}
}

// mayBeBinary reports whether neither the user nor a header has said that the bytes are an id.
func (t *Translator) mayBeBinary(id schemaID) bool { return t.options.Parts == Auto && !id.inHeader }

// chooseSubject returns the schema with its subjects on both sides. The target's subject follows the same strategy as the
// source's. A schema that the source has only for other topics, such as the origin of a mirror, goes by the topic's name.
func (t *Translator) chooseSubject(ctx context.Context, id schemaID, s *registry.Schema, data []byte) (transfer, error) {
	versions, err := t.source.Registry.VersionsOf(ctx, s)
	if err != nil && !errors.Is(err, registry.ErrNotFound) {
		return transfer{}, sourceError(err)
	}

	suffix := "-" + id.part.String()
	for _, v := range versions {
		if v.Name() == t.source.Topic+suffix {
			return transfer{schema: s, from: v, subject: t.target.Topic + suffix}, nil
		}
	}
	for _, v := range versions {
		name, hasTopic := strings.CutPrefix(v.Name(), t.source.Topic+"-")
		if hasTopic && isTypeName(name) {
			return transfer{schema: s, from: v, subject: t.target.Topic + "-" + name}, t.checkIsID(ctx, id, data)
		}
	}
	for _, v := range versions {
		if isTypeName(v.Name()) {
			return transfer{schema: s, from: v, subject: v.Name()}, t.checkIsID(ctx, id, data)
		}
	}

	borrowed := transfer{schema: s, subject: t.target.Topic + suffix, isBorrowed: true}
	if len(versions) > 0 {
		borrowed.from = versions[0]
	}
	return borrowed, t.checkIsID(ctx, id, data)
}

// isTypeName reports whether a subject, or its part after the topic, can be the full name of a record's type.
func isTypeName(name string) bool {
	return !strings.Contains(name, "-") && name != key.String() && name != value.String()
}

// checkIsID asks the user unless the schema can read the data, and that is too long for a coincidence.
func (t *Translator) checkIsID(ctx context.Context, id schemaID, data []byte) error {
	if !t.mayBeBinary(id) {
		return nil
	}

	decoded, err := t.source.Registry.Decode(serde.Meta{Context: ctx, Topic: t.source.Topic, IsKey: id.part == key}, data)
	if err == nil && json.Valid(decoded) && len(data) > longBytes {
		return nil
	}
	return fmt.Errorf("the %[1]v begins like schema id %[2]v, which the source's registry does not have in %[3]s-%[1]v: "+
		"add --translate both if %[1]vs have a schema, or --translate %[4]vs if they are binary", id.part, id, t.source.Topic, id.part.other())
}

func sourceError(err error) error { return fmt.Errorf("the source's %w", err) }
