package intake

import (
	"context"
	"log/slog"
	"sync"
	"time"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/schema"
	"github.com/omnibus-kafka/omnibus/registry"
)

// SchemaConfig is the configuration of a SchemaCatalog.
type SchemaConfig struct {
	Topics *schema.Topics
	// Register lets requests register the schemas that they give as text.
	Register bool
	// Dir is where the schemas are stored, so that the agent can start during an outage of the registry.
	Dir string
	Log *slog.Logger
}

// SchemaCatalog has the subjects of the topics that clients write to.
type SchemaCatalog struct {
	SchemaConfig
	ctx      context.Context // ends the requests to the registry
	subjects sync.Map        // a *subject for each name
	missing  sync.Map        // the last *schemaFailure of each topic whose schema is unknown
	saving   sync.Mutex      // held while a subject's state is replaced and stored
}

// schemaFailure is the rejection of a request for lack of a schema.
type schemaFailure struct {
	err error
	at  time.Time
}

// OpenSchemas returns a catalog with the subjects that an earlier process has stored. It begins to read those of the allowed topics.
func OpenSchemas(ctx context.Context, config SchemaConfig, allowed Allowlist) *SchemaCatalog {
	c := &SchemaCatalog{SchemaConfig: config, ctx: ctx}
	if c.Topics.Registry == nil {
		return c
	}
	if err := c.load(); err != nil {
		c.Log.Warn("the stored schemas cannot be read: records that need them wait until the registry is reached", "error", err)
	}

	for _, topic := range allowed.names() {
		for _, isKey := range []bool{true, false} {
			if rule := c.Topics.RuleFor(topic, isKey); rule != nil {
				c.subjectOfRule(topic, rule).requestRefresh()
			}
		}
	}
	return c
}

func (c *SchemaCatalog) subjectOfRule(topic string, rule *schema.Rule) *subject {
	name, _ := c.Topics.Subject(topic, rule.IsKey, rule.Message) // it was checked with the flags
	return c.subject(name)
}

func (c *SchemaCatalog) subject(name string) *subject {
	known, found := c.subjects.Load(name)
	if !found {
		s := &subject{name: name, catalog: c}
		s.state.Store(new(subjectState))
		known, _ = c.subjects.LoadOrStore(name, s)
	}
	return known.(*subject)
}

// logChange logs that a subject has another latest version.
func (c *SchemaCatalog) logChange(subject string, before, now *registry.Schema) {
	if before.ID != now.ID {
		c.Log.Info("a subject has another latest version", "subject", subject, "version", now.Version, "id", now.ID)
	}
}

// recordOutcome notes whether a topic's last request lacked its schema.
func (c *SchemaCatalog) recordOutcome(topic string, err error) {
	switch {
	case err == nil:
		c.missing.Delete(topic)
	case ReasonOf(err) == SchemaUnknown:
		c.missing.Store(topic, &schemaFailure{err, time.Now()})
	}
}

// addRefusals adds the topics whose records are rejected for lack of their schema.
func (c *SchemaCatalog) addRefusals(refusals map[string]error) {
	for topic, failure := range c.missing.Range {
		if failure := failure.(*schemaFailure); time.Since(failure.at) < failureLifetime {
			refusals[topic.(string)] = failure.err
		} else {
			c.missing.CompareAndDelete(topic, failure)
		}
	}
}

// RegistryErr returns why the registry cannot be used, while records are rejected for lack of a schema. An outage that the known schemas
// cover keeps no record from Kafka.
func (c *SchemaCatalog) RegistryErr() error {
	refusals := make(map[string]error)
	c.addRefusals(refusals)
	if len(refusals) == 0 {
		return nil
	}

	for _, s := range c.subjects.Range {
		if err := s.(*subject).lastErr(); schema.IsRegistryFailure(err) {
			return err
		}
	}
	return nil
}
