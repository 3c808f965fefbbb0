package registry

import (
	"context"
	"fmt"
	"net/http"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/sr"
)

// ByID returns the schema with an id. The schema of an id never changes, so the registry is asked only once.
func (c *Client) ByID(ctx context.Context, id int) (*Schema, error) {
	return unwrapSchema(c.fetchByID(ctx, id))
}

// ByGUID returns the schema with the GUID in a record's header. It never changes, so the registry is asked only once.
func (c *Client) ByGUID(ctx context.Context, guid string) (*Schema, error) {
	return unwrapSchema(c.fetchByGUID(ctx, guid))
}

// ByVersion returns a version of a subject. Versions begin at 1. A version never changes, so the registry is asked only once.
func (c *Client) ByVersion(ctx context.Context, subject string, version int) (*Schema, error) {
	return unwrapSchema(c.fetchByVersion(ctx, subject, version))
}

// Latest returns the newest version of a subject. The response is at most Config.Refresh old, or older if the registry could not
// be reached or rejected access since.
func (c *Client) Latest(ctx context.Context, subject string) (*Schema, error) {
	return unwrapSchema(c.fetchLatest(ctx, subject))
}

// Lookup returns the subject's version of s, with its id and version number.
func (c *Client) Lookup(ctx context.Context, subject string, s *Schema) (*Schema, error) {
	return unwrapSchema(c.lookupSchema(ctx, subject, s))
}

// Register is like Lookup, but registers s as the subject's next version if the subject does not have it. A registry rejects a
// schema that is incompatible with earlier versions.
func (c *Client) Register(ctx context.Context, subject string, s *Schema) (*Schema, error) {
	return unwrapSchema(c.registerSchema(ctx, subject, s))
}

func unwrapSchema(a *lookupResult, err error) (*Schema, error) {
	if err != nil {
		return nil, withPackagePrefix(err)
	}
	return a.schema, nil
}

func (c *Client) fetchByID(ctx context.Context, id int) (*lookupResult, error) {
	return c.cachedLookup(ctx, "schema "+strconv.Itoa(id), noExpiry, func(ctx context.Context) (*Schema, error) {
		return c.fetch(ctx, fmt.Sprintf("/schemas/ids/%d", id), &apiSchema{ID: id})
	})
}

func (c *Client) fetchByGUID(ctx context.Context, guid string) (*lookupResult, error) {
	return c.cachedLookup(ctx, "schema "+guid, noExpiry, func(ctx context.Context) (*Schema, error) {
		return c.fetch(ctx, "/schemas/guids/"+guid, &apiSchema{GUID: guid})
	})
}

func (c *Client) fetchByVersion(ctx context.Context, subject string, version int) (*lookupResult, error) {
	return c.cachedLookup(ctx, versionCacheKey(subject, version), noExpiry, func(ctx context.Context) (*Schema, error) {
		return c.fetch(ctx, versionPath(subject, version), new(apiSchema))
	})
}

func versionCacheKey(subject string, version int) string {
	return fmt.Sprintf("version %d of %s", version, subject)
}

func versionPath(subject string, version int) string {
	return fmt.Sprintf("%s/versions/%d", subjectPath(subject), version)
}

// fetchReference is like fetchByVersion, but also returns deleted versions, because schemas that refer to them are still read.
func (c *Client) fetchReference(ctx context.Context, subject string, version int) (*lookupResult, error) {
	what := fmt.Sprintf("version %d of %s, deleted or not", version, subject)
	return c.cachedLookup(ctx, what, noExpiry, func(ctx context.Context) (*Schema, error) {
		return c.fetch(sr.WithParams(ctx, sr.ShowDeleted), versionPath(subject, version), new(apiSchema))
	})
}

func (c *Client) fetchLatest(ctx context.Context, subject string) (*lookupResult, error) {
	return c.cachedLookup(ctx, latestCacheKey(subject), c.config.Refresh, func(ctx context.Context) (*Schema, error) {
		return c.fetch(ctx, subjectPath(subject)+"/versions/latest", new(apiSchema))
	})
}

func latestCacheKey(subject string) string { return "latest version of " + subject }

func (c *Client) lookupSchema(ctx context.Context, subject string, s *Schema) (*lookupResult, error) {
	return c.cachedLookup(ctx, s.cacheKey("look-up", subject), noExpiry, func(ctx context.Context) (*Schema, error) {
		found, err := c.findInSubject(ctx, subject, s)
		if err != nil {
			return nil, err
		}
		return c.resolveSchema(ctx, found)
	})
}

func (c *Client) registerSchema(ctx context.Context, subject string, s *Schema) (*lookupResult, error) {
	return c.cachedLookup(ctx, s.cacheKey("registration", subject), noExpiry, func(ctx context.Context) (*Schema, error) {
		found := new(apiSchema)
		if err := c.doWithRetry(c.withNormalize(ctx), http.MethodPost, subjectPath(subject)+"/versions", s.toAPI(), found); err != nil {
			return nil, err
		}
		c.invalidate(latestCacheKey(subject))
		if found.Schema == "" || found.Version == 0 {
			// Registries before Confluent Platform 8 return only the id, without the rules that the subject adds.
			id := found.ID
			var err error
			if found, err = c.findInSubject(ctx, subject, s); err != nil {
				return nil, err
			}
			if found.ID == 0 {
				found.ID = id
			}
		}
		return c.resolveSchema(ctx, found)
	})
}

// findInSubject asks for the id and version that a schema has in a subject.
func (c *Client) findInSubject(ctx context.Context, subject string, s *Schema) (*apiSchema, error) {
	sent := s.toAPI()
	found := new(apiSchema)
	if err := c.doWithRetry(c.withNormalize(ctx), http.MethodPost, subjectPath(subject), sent, found); err != nil {
		return nil, err
	}
	// Some registries omit fields of the request.
	if found.Schema == "" {
		found.Schema, found.References = sent.Schema, sent.References
	}
	if found.SchemaType == "" {
		found.SchemaType = sent.SchemaType
	}
	return found, nil
}

// withNormalize returns the context for requests that Config.Normalize applies to.
func (c *Client) withNormalize(ctx context.Context) context.Context {
	if c.config.Normalize {
		return sr.WithParams(ctx, sr.Normalize)
	}
	return ctx
}

// invalidate makes a response stale early.
func (c *Client) invalidate(key string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if q := c.cache[key]; q != nil && q.result != nil {
		q.result.stale.Store(true)
	}
}

// cacheKey returns the cache key of a lookup of a schema that is not in the registry yet. It includes the schema's text, so that
// it is unique. Errors show only the part before the text.
func (s *Schema) cacheKey(what, subject string) string {
	var b strings.Builder
	fmt.Fprintf(&b, "%s of a schema in %s%s%s %s", what, subject, cacheKeySeparator, s.kind(), s.Text)
	for _, r := range s.References {
		fmt.Fprintf(&b, "\x00%s\x00%s\x00%d", r.Name, r.Subject, r.Version)
	}
	return b.String()
}

// cacheKeySeparator ends the part of a cache key that errors show.
const cacheKeySeparator = "\x00"

// displayKey returns the part of a cache key for errors.
func displayKey(what string) string {
	what, _, _ = strings.Cut(what, cacheKeySeparator)
	return what
}

// fetch requests a schema. known has the fields that are known already.
func (c *Client) fetch(ctx context.Context, path string, known *apiSchema) (*Schema, error) {
	if err := c.doWithRetry(ctx, http.MethodGet, path, nil, known); err != nil {
		return nil, err
	}
	if known.Schema == "" {
		return nil, fmt.Errorf("%w: the response contains no schema: is this a schema registry?", ErrUnreachable)
	}
	return c.resolveSchema(ctx, known)
}

// resolveSchema converts a response to a Schema with its references.
func (c *Client) resolveSchema(ctx context.Context, w *apiSchema) (*Schema, error) {
	s := &Schema{Type: w.SchemaType, Text: w.Schema, Subject: w.Subject, Version: w.Version, ID: w.ID, GUID: w.GUID}
	if s.Type == "" {
		s.Type = TypeAvro
	}
	s.contract = parseContract(w)
	for _, r := range w.References {
		to, err := c.fetchReference(ctx, inContextOf(w.Subject, r.Subject), r.Version)
		if err != nil {
			return nil, fmt.Errorf("reference %s: %w", r.Name, err)
		}
		s.References = append(s.References, Reference{r.Name, r.Subject, r.Version, to.schema})
	}
	return s, nil
}

// toAPI returns the schema in the form of a request.
func (s *Schema) toAPI() *apiSchema {
	w := &apiSchema{Schema: s.Text}
	if s.kind() != TypeAvro {
		w.SchemaType = s.Type // old registries support neither other types nor this field
	}
	for _, r := range s.References {
		w.References = append(w.References, apiReference{r.Name, r.Subject, r.Version})
	}
	return w
}

// noExpiry is the lifetime of responses that cannot change.
const noExpiry time.Duration = 0
