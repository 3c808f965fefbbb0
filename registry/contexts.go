package registry

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/twmb/franz-go/pkg/sr"
)

// In Confluent's registry, each context has its own ids and subjects. A subject outside the default one is written :.CONTEXT:NAME.

// ByIDInTopic is like ByID for the id of a topic's key or value. If the registry has several contexts, each with its own ids, the
// schema is from the one that has this id in the topic's subject.
func (c *Client) ByIDInTopic(ctx context.Context, id int, topic string, isKey bool) (*Schema, error) {
	return unwrapSchema(c.fetchByIDInTopic(ctx, id, topic, isKey))
}

func (c *Client) fetchByIDInTopic(ctx context.Context, id int, topic string, isKey bool) (*lookupResult, error) {
	if topic == "" {
		return c.fetchByID(ctx, id)
	}

	subject := topic + "-value"
	if isKey {
		subject = topic + "-key"
	}

	key := fmt.Sprintf("schema %d%s%s", id, cacheKeySeparator, subject)
	return c.cachedLookup(ctx, key, noExpiry, func(ctx context.Context) (*Schema, error) {
		path := fmt.Sprintf("/schemas/ids/%d", id)
		found, err := c.fetch(sr.WithParams(ctx, sr.Subject(subject)), path, &apiSchema{ID: id})
		if errors.Is(err, ErrNotFound) { // the producers name their subjects in another way
			return c.fetch(ctx, path, &apiSchema{ID: id})
		}
		if err != nil {
			return nil, err
		}

		found.foundBy = subject
		return found, nil
	})
}

// Name returns the subject without its context.
func (v SubjectVersion) Name() string {
	_, name := cutContext(v.Subject)
	return name
}

// cutContext splits a subject after its context, which is empty for the default one.
func cutContext(subject string) (prefix, name string) {
	rest, hasContext := strings.CutPrefix(subject, ":.")
	if _, name, found := strings.Cut(rest, ":"); hasContext && found {
		return strings.TrimSuffix(subject, name), name
	}
	return "", subject
}

// inContextOf returns the subject that a schema of the subject parent means by a reference.
func inContextOf(parent, reference string) string {
	if own, _ := cutContext(reference); own != "" {
		return reference
	}
	prefix, _ := cutContext(parent)
	return prefix + reference
}
