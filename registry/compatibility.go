package registry

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"

	"github.com/twmb/franz-go/pkg/sr"

	"github.com/omnibus-kafka/omnibus/serde"
)

// CheckCompatible asks the registry whether it would accept s as the next schema for the keys or values of m.Topic. It registers nothing.
// The options name the subject, as they do for a serializer. If s is incompatible with earlier versions, the error matches [ErrRefused].
// A subject without versions accepts any schema.
func (c *Client) CheckCompatible(m serde.Meta, s *Schema, with ...Option) error {
	configured := c.config.Value
	if m.IsKey {
		configured = c.config.Key
	}
	o := applyOptions(configured, with, []Option{OwnSchema(s)})
	subject, err := o.subjectName(m.Topic, m.IsKey, func() (string, error) { return jsonTextFormat{}.recordName(nil, &o) })
	if err != nil {
		return err
	}

	verdict, err := c.askCompatibility(contextOf(m), subject, s)
	switch {
	case errors.Is(err, ErrNotFound):
		return nil
	case err != nil:
		return withPackagePrefix(fmt.Errorf("compatibility of a schema with %s: %w", subject, err))
	case !verdict.Is:
		reasons := strings.Join(append([]string{"the schema is incompatible with an earlier one of " + subject}, verdict.Messages...), "; ")
		return withPackagePrefix(fmt.Errorf("%w: %.*s", ErrRefused, messageBytesMax, reasons))
	}
	return nil
}

// askCompatibility has s compared with the versions that the subject's level demands. Registries without that request compare it with
// the newest one.
func (c *Client) askCompatibility(ctx context.Context, subject string, s *Schema) (verdict sr.CheckCompatibilityResult, err error) {
	params := []sr.Param{sr.Verbose}
	if c.config.Normalize {
		params = append(params, sr.Normalize)
	}
	ctx = sr.WithParams(ctx, params...)

	path := "/compatibility" + subjectPath(subject) + "/versions"
	err = c.doWithRetry(ctx, http.MethodPost, path, s.toAPI(), &verdict)
	if errors.Is(err, ErrNotFound) || errors.Is(err, ErrRefused) {
		err = c.doWithRetry(ctx, http.MethodPost, path+"/latest", s.toAPI(), &verdict)
	}
	return verdict, err
}
