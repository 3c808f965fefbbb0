package translate

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"slices"

	"github.com/twmb/franz-go/pkg/sr"

	"github.com/omnibus-kafka/omnibus/registry"
	"github.com/omnibus-kafka/omnibus/serde"
)

// unregisteredID stands for the id of a schema that a dry run does not register.
const unregisteredID = math.MaxInt32

// transfer is a schema of the source, and the subject that must have it in the target.
type transfer struct {
	schema  *registry.Schema
	from    registry.SubjectVersion // zero if no subject of the source has it
	subject string
	// isBorrowed is set if from belongs to another topic. Its later versions say nothing about this one.
	isBorrowed bool
	// isDeleted is set if the source has deleted the version. Records may still have its id.
	isDeleted bool
}

// addedSchema is a schema that the copy has registered, or would in a dry run.
type addedSchema struct {
	subject string
	from    registry.SubjectVersion
	text    string
	result  *registry.Schema
}

// Registered returns the target's subject of each schema that was added, or would be without the dry run.
func (t *Translator) Registered() []string {
	if t == nil {
		return nil
	}

	t.mu.Lock()
	defer t.mu.Unlock()
	return t.addedSubjects()
}

func (t *Translator) addedSubjects() (subjects []string) {
	for _, added := range t.added {
		subjects = append(subjects, added.subject)
	}
	return subjects
}

// targetSchema finds the schema in the target's registry, or registers it if the user allows that.
func (t *Translator) targetSchema(ctx context.Context, wanted transfer) (*registry.Schema, error) {
	history, err := t.historyOf(ctx, wanted)
	if err != nil {
		return nil, err
	}
	wanted = history.versions[history.wanted]

	if t.options.Register {
		if err := t.catchUp(ctx, history); err != nil {
			return nil, err
		}
	}

	found, err := t.find(ctx, wanted)
	switch {
	case found != nil || err != nil:
		return found, err
	case !t.options.Register:
		return nil, fmt.Errorf("the target's registry does not have it in the subject %s: add --register to register it", wanted.subject)
	}
	return nil, fmt.Errorf("the target's subject %s does not have it, and its latest version is not an older one of the source, so registering it "+
		"could make an old schema the latest: register it yourself, or delete the subject, which keeps its ids valid, and run the copy again",
		wanted.subject)
}

// catchUp registers the source's versions that are newer than the target's latest one, in their order.
func (t *Translator) catchUp(ctx context.Context, h *history) error {
	first, err := t.firstNewerVersion(ctx, h)
	if err != nil {
		return err
	}

	for i := first; i < len(h.versions); i++ {
		version := &h.versions[i]
		if err := t.loadSchema(ctx, version); err != nil {
			return err
		}

		err := t.registerIfMissing(ctx, *version)
		switch {
		case err == nil:
		case i == h.wanted:
			return err
		case version.isDeleted && !errors.Is(err, registry.ErrUnreachable): // perhaps no record has it
		default:
			return fmt.Errorf("version %d of %s has to be registered with it: %w", version.from.Version, version.from.Subject, err)
		}
	}
	return nil
}

// firstNewerVersion returns the index of the first version that is known to be newer than the target's latest one.
func (t *Translator) firstNewerVersion(ctx context.Context, h *history) (int, error) {
	subject := h.versions[0].subject
	live, err := t.target.Registry.Versions(ctx, subject)
	if err != nil && !errors.Is(err, registry.ErrNotFound) {
		return 0, targetError(err)
	}
	if len(live) == 0 {
		return 0, nil
	}

	latest := slices.Max(live)
	for i := range slices.Backward(h.versions) {
		if err := t.loadSchema(ctx, &h.versions[i]); err != nil {
			return 0, err
		}
		found, err := t.find(ctx, h.versions[i])
		if err != nil {
			return 0, err
		}
		if found != nil && found.Version == latest {
			return i + 1, nil
		}
	}
	return len(h.versions), nil
}

// find returns nil if the target lacks the schema or one of its references.
func (t *Translator) find(ctx context.Context, wanted transfer) (*registry.Schema, error) {
	for _, added := range t.added { // the client remembers for a moment that it was missing
		if added.subject == wanted.subject && added.from == wanted.from && added.text == wanted.schema.Text {
			return added.result, nil
		}
	}

	s, err := withReferences(ctx, wanted.schema, t.find)
	if s == nil {
		return nil, err
	}

	if wanted.isDeleted {
		ctx = sr.WithParams(ctx, sr.ShowDeleted)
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
		from := registry.SubjectVersion{Subject: cmp.Or(r.Schema.Subject, r.Subject), Version: r.Version} // with its context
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

// registerIfMissing adds a schema to the target, after its references.
func (t *Translator) registerIfMissing(ctx context.Context, wanted transfer) error {
	if found, err := t.find(ctx, wanted); found != nil || err != nil {
		return err
	}
	if wanted.schema.HasRules() {
		return fmt.Errorf("it has rules or encryption, which a copy does not register: register it in the target's subject %s yourself", wanted.subject)
	}
	s, err := withReferences(ctx, wanted.schema, t.targetSchema)
	if err != nil {
		return err
	}

	if t.options.DryRun {
		s.ID = unregisteredID
		err = t.checkCompatible(ctx, wanted.subject, s)
	} else {
		s, err = t.register(ctx, wanted, s)
	}
	if err != nil {
		return targetError(err)
	}

	t.added = append(t.added, addedSchema{subject: wanted.subject, from: wanted.from, text: wanted.schema.Text, result: s})
	return nil
}

// register deletes a version again if the source has deleted it. So it has an id, but is neither the latest nor in the way of the next.
func (t *Translator) register(ctx context.Context, wanted transfer, s *registry.Schema) (*registry.Schema, error) {
	registered, err := t.target.Registry.Register(ctx, wanted.subject, s)
	if err != nil || !wanted.isDeleted {
		return registered, err
	}
	return registered, t.target.Registry.DeleteVersion(ctx, wanted.subject, registered.Version)
}

// checkCompatible asks whether the target would accept a schema. The registry cannot tell if the schema follows or refers to
// one that the dry run has not registered.
func (t *Translator) checkCompatible(ctx context.Context, subject string, s *registry.Schema) error {
	followsNew := slices.Contains(t.addedSubjects(), subject)
	refersToNew := slices.ContainsFunc(s.References, func(r registry.Reference) bool { return r.Schema.ID == unregisteredID })
	if followsNew || refersToNew {
		return nil
	}
	return t.target.Registry.CheckCompatible(serde.Meta{Context: ctx}, s, registry.Subject(registry.RecordName), registry.Message(subject))
}

func targetError(err error) error { return fmt.Errorf("the target's %w", err) }
