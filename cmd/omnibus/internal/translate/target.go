package translate

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"

	"github.com/omnibus-kafka/omnibus/registry"
	"github.com/omnibus-kafka/omnibus/serde"
)

// unregisteredID stands for the id of a schema that a dry run does not register.
const unregisteredID = math.MaxInt32

// transfer is a schema of the source, and the subject that must have it in the target.
type transfer struct {
	schema  *registry.Schema
	from    registry.SubjectVersion // zero if the source has it only for other topics
	subject string
}

// addedSchema is a schema that the copy has registered, or would in a dry run.
type addedSchema struct {
	subject string
	from    registry.SubjectVersion
	text    string
}

// Registered returns the target's subject of each schema that was added, or would be without the dry run.
func (t *Translator) Registered() []string {
	if t == nil {
		return nil
	}

	var subjects []string
	for _, added := range t.added {
		subjects = append(subjects, added.subject)
	}
	return subjects
}

// targetSchema finds the schema in the target's registry, or registers it if the user allows that.
func (t *Translator) targetSchema(ctx context.Context, wanted transfer) (*registry.Schema, error) {
	found, err := t.find(ctx, wanted)
	if found != nil || err != nil {
		return found, err
	}
	if !t.options.Register {
		return nil, fmt.Errorf("the target's registry does not have it in the subject %s: add --register to register it", wanted.subject)
	}

	earlier, err := t.missingPredecessors(ctx, wanted)
	if err != nil {
		return nil, err
	}
	for _, version := range earlier {
		if _, err := t.register(ctx, version); err != nil {
			return nil, fmt.Errorf("version %d of %s comes before it: %w", version.from.Version, version.from.Subject, err)
		}
	}
	return t.register(ctx, wanted)
}

// find returns nil if the target lacks the schema or one of its references.
func (t *Translator) find(ctx context.Context, wanted transfer) (*registry.Schema, error) {
	s, err := withReferences(ctx, wanted.schema, t.find)
	if s == nil {
		return nil, err
	}

	found, err := t.target.Registry.Lookup(ctx, wanted.subject, s)
	if errors.Is(err, registry.ErrNotFound) {
		return nil, nil
	}
	if err != nil {
		return nil, targetError(err)
	}
	return found, nil
}

// withReferences returns a copy of a schema that refers to the target's versions, or nil if inTarget returns nil for one of them.
func withReferences(ctx context.Context, s *registry.Schema, inTarget func(context.Context, transfer) (*registry.Schema, error)) (*registry.Schema, error) {
	copied := &registry.Schema{Type: s.Type, Text: s.Text}
	for _, r := range s.References {
		from := registry.SubjectVersion{Subject: r.Subject, Version: r.Version}
		found, err := inTarget(ctx, transfer{schema: r.Schema, from: from, subject: r.Subject})
		if err != nil {
			return nil, fmt.Errorf("its reference %s: %w", r.Name, err)
		}
		if found == nil {
			return nil, nil
		}
		copied.References = append(copied.References, registry.Reference{Name: r.Name, Subject: r.Subject, Version: found.Version, Schema: found})
	}
	return copied, nil
}

// missingPredecessors returns the source's versions between the newest one that the target has and the wanted one, oldest first.
// Registered later, one of them would become the latest version, which producers write with.
func (t *Translator) missingPredecessors(ctx context.Context, wanted transfer) ([]transfer, error) {
	versions, err := t.earlierVersions(ctx, wanted.from)
	if err != nil {
		return nil, err
	}

	var missing []transfer
	for _, version := range versions {
		earlier := wanted
		earlier.from.Version = version
		earlier.schema, err = t.source.Registry.ByVersion(ctx, wanted.from.Subject, version)
		if err != nil {
			return nil, sourceError(err)
		}

		found, err := t.find(ctx, earlier)
		if err != nil {
			return nil, err
		}
		if found != nil {
			break
		}
		missing = append(missing, earlier)
	}
	slices.Reverse(missing)
	return missing, nil
}

// register adds a schema to the target, after its references.
func (t *Translator) register(ctx context.Context, wanted transfer) (*registry.Schema, error) {
	if wanted.schema.HasRules() {
		return nil, fmt.Errorf("it has rules or encryption, which a copy does not register: register it in the target's subject %s yourself", wanted.subject)
	}
	s, err := withReferences(ctx, wanted.schema, t.targetSchema)
	if err != nil {
		return nil, err
	}

	if t.options.DryRun {
		s.ID = unregisteredID
		err = t.checkCompatible(ctx, wanted.subject, s)
	} else {
		s, err = t.target.Registry.Register(ctx, wanted.subject, s)
	}
	if err != nil {
		return nil, targetError(err)
	}

	added := addedSchema{subject: wanted.subject, from: wanted.from, text: wanted.schema.Text}
	if !slices.Contains(t.added, added) {
		t.added = append(t.added, added)
	}
	return s, nil
}

// checkCompatible asks whether the target would accept a schema. The registry cannot tell if the schema follows or refers to
// one that the dry run has not registered.
func (t *Translator) checkCompatible(ctx context.Context, subject string, s *registry.Schema) error {
	followsNew := slices.Contains(t.Registered(), subject)
	refersToNew := slices.ContainsFunc(s.References, func(r registry.Reference) bool { return r.Schema.ID == unregisteredID })
	if followsNew || refersToNew {
		return nil
	}
	return t.target.Registry.CheckCompatible(serde.Meta{Context: ctx}, s, registry.Subject(registry.RecordName), registry.Message(subject))
}

func targetError(err error) error { return fmt.Errorf("the target's %w", err) }
