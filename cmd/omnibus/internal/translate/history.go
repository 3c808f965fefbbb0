package translate

import (
	"context"
	"errors"
	"slices"

	"github.com/twmb/franz-go/pkg/sr"

	"github.com/omnibus-kafka/omnibus/registry"
)

// history is the versions of a subject in the source, the oldest first. Their schemas are nil until loadSchema was called.
type history struct {
	versions []transfer
	wanted   int // the index of the one that is needed now
}

// historyOf returns the versions that belong into the target's subject together with a schema.
func (t *Translator) historyOf(ctx context.Context, wanted transfer) (*history, error) {
	if wanted.from.Subject == "" {
		return &history{versions: []transfer{wanted}}, nil
	}

	live, err := t.sourceVersions(ctx, wanted.from.Subject)
	if err != nil {
		return nil, err
	}
	all, err := t.sourceVersions(sr.WithParams(ctx, sr.ShowDeleted), wanted.from.Subject)
	if err != nil {
		return nil, err
	}
	all = slices.Concat(all, live, []int{wanted.from.Version})
	slices.Sort(all)

	h := new(history)
	for _, number := range slices.Compact(all) {
		if wanted.isBorrowed && number > wanted.from.Version {
			break
		}

		version := transfer{subject: wanted.subject, isDeleted: !slices.Contains(live, number)}
		version.from = registry.SubjectVersion{Subject: wanted.from.Subject, Version: number}
		if number == wanted.from.Version {
			version.schema = wanted.schema
			h.wanted = len(h.versions)
		}
		h.versions = append(h.versions, version)
	}
	return h, nil
}

func (t *Translator) sourceVersions(ctx context.Context, subject string) ([]int, error) {
	versions, err := t.source.Registry.Versions(ctx, subject)
	if err != nil && !errors.Is(err, registry.ErrNotFound) { // all of its versions may be deleted
		return nil, sourceError(err)
	}
	return versions, nil
}

func (t *Translator) loadSchema(ctx context.Context, version *transfer) (err error) {
	if version.schema != nil {
		return nil
	}

	if version.isDeleted {
		ctx = sr.WithParams(ctx, sr.ShowDeleted)
	}
	if version.schema, err = t.source.Registry.ByVersion(ctx, version.from.Subject, version.from.Version); err != nil {
		return sourceError(err)
	}
	return nil
}
