package registry

import (
	"context"
	"fmt"
	"net/http"
	"slices"

	"github.com/twmb/franz-go/pkg/sr"
)

// SubjectVersion is a version of a subject.
type SubjectVersion struct {
	// Subject is the subject's name.
	Subject string `json:"subject"`
	// Version is the number of the version, from 1.
	Version int `json:"version"`
}

// Versions returns the numbers of a subject's versions, without deleted ones. Each call asks the registry.
func (c *Client) Versions(ctx context.Context, subject string) ([]int, error) {
	var versions []int
	if err := c.list(ctx, subjectPath(subject)+"/versions", &versions); err != nil {
		return nil, withPackagePrefix(fmt.Errorf("versions of %s: %w", subject, err))
	}
	return versions, nil
}

// History returns a subject's latest version, followed by the earlier ones down to the number oldest, without deleted ones. Each call
// asks the registry which these are.
func (c *Client) History(ctx context.Context, subject string, oldest int) ([]*Schema, error) {
	bounded, cancel := context.WithTimeout(ctx, c.config.Timeout)
	defer cancel()
	latest, err := c.fetch(bounded, subjectPath(subject)+"/versions/latest", new(apiSchema))
	if err != nil {
		return nil, withPackagePrefix(fmt.Errorf("%s: %w", latestCacheKey(subject), err))
	}

	history := []*Schema{latest}
	if latest.Version <= oldest {
		return history, nil
	}
	numbers, err := c.Versions(ctx, subject)
	if err != nil {
		return nil, err
	}

	slices.Sort(numbers)
	cacheIsValid := false // it is from the first version on that has not changed
	for _, number := range slices.Backward(numbers) {
		if number < oldest || number >= latest.Version {
			continue
		}

		var earlier *Schema
		if cacheIsValid {
			earlier, err = c.ByVersion(ctx, subject, number)
		} else {
			earlier, cacheIsValid, err = c.reloadVersion(ctx, subject, number)
		}
		if err != nil {
			return nil, err
		}
		history = append(history, earlier)
	}
	return history, nil
}

// reloadVersion is like ByVersion, but always asks the registry. After a permanent deletion, that gives the number to another schema.
func (c *Client) reloadVersion(ctx context.Context, subject string, version int) (s *Schema, unchanged bool, err error) {
	ctx, cancel := context.WithTimeout(ctx, c.config.Timeout)
	defer cancel()

	key := versionCacheKey(subject, version)
	if s, err = c.fetch(ctx, versionPath(subject, version), new(apiSchema)); err != nil {
		return nil, false, withPackagePrefix(fmt.Errorf("%s: %w", key, err))
	}
	return s, c.replaceCached(key, s), nil
}

// VersionsOf returns the versions of all subjects that have the schema, including deleted ones. The client must have returned s.
// Each call asks the registry.
func (c *Client) VersionsOf(ctx context.Context, s *Schema) ([]SubjectVersion, error) {
	var versions []SubjectVersion
	id, err := c.idOf(ctx, s)
	if err == nil {
		err = c.list(sr.WithParams(ctx, sr.ShowDeleted, sr.Subject(s.foundBy)), fmt.Sprintf("/schemas/ids/%d/versions", id), &versions)
	}
	if err != nil {
		return nil, withPackagePrefix(fmt.Errorf("subjects of %v: %w", s, err))
	}
	return versions, nil
}

// DeleteVersion deletes a version of a subject softly: it is no longer listed or the latest, and its id stays valid for readers.
// What the client has cached about the version stays.
func (c *Client) DeleteVersion(ctx context.Context, subject string, version int) error {
	ctx, cancel := context.WithTimeout(ctx, c.config.Timeout)
	defer cancel()

	if err := c.doWithRetry(ctx, http.MethodDelete, versionPath(subject, version), nil, new(int)); err != nil {
		return withPackagePrefix(fmt.Errorf("deletion of version %d of %s: %w", version, subject, err))
	}
	c.invalidate(latestCacheKey(subject))
	return nil
}

// idOf also finds the id of a schema that was requested by its GUID.
func (c *Client) idOf(ctx context.Context, s *Schema) (int, error) {
	if s.ID != 0 {
		return s.ID, nil
	}

	var ids []struct {
		ID int `json:"id"`
	}
	if err := c.list(ctx, "/schemas/guids/"+s.GUID+"/ids", &ids); err != nil {
		return 0, err
	}
	if len(ids) == 0 {
		return 0, ErrNotFound
	}
	return ids[0].ID, nil
}

// list requests a list, which may change and is therefore not cached.
func (c *Client) list(ctx context.Context, path string, list any) error {
	ctx, cancel := context.WithTimeout(ctx, c.config.Timeout)
	defer cancel()
	return c.doWithRetry(ctx, http.MethodGet, path, nil, list)
}

// HasRules reports whether the schema's data contract has rules or encryption for writers or readers. Register does not send
// them, and serializers or deserializers return [ErrContract].
func (s *Schema) HasRules() bool { return s.contract != dataContract{} }

// ConvertMessageIndexes converts a Protobuf record to a schema that has the same messages in another order, as after a registry
// has normalized it. data is what follows the schema's id, in a frame or in a header. The result is a copy of it whose
// indexes name the same message in to.
func (s *Schema) ConvertMessageIndexes(to *Schema, data []byte) ([]byte, error) {
	indexes, rest, err := cutMessageIndexes(data)
	if err != nil {
		return nil, err
	}
	message, err := s.messageAt(indexes)
	if err != nil {
		return nil, fmt.Errorf("registry: %v: %w", s, err)
	}

	_, indexes, err = to.findMessage(string(message.FullName()))
	if err != nil {
		return nil, fmt.Errorf("registry: %v: %w", to, err)
	}
	return append(appendMessageIndexes(nil, indexes), rest...), nil
}
