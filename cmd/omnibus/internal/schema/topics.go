package schema

import (
	"cmp"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/connect"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/input"
	"github.com/omnibus-kafka/omnibus/registry"
	"github.com/omnibus-kafka/omnibus/serde"
)

// Topics has the schemas of a service's topics. It implements serde.Schemas for the relay.
type Topics struct {
	// Registry is nil if the service has none. RegistryErr then says why.
	Registry    *Registry
	RegistryErr error
	// Refresh is how often to look for new versions.
	Refresh time.Duration

	client             *registryClient
	library            *registry.TopicSchemas
	rules              []Rule
	keyHint, valueHint serializerHint
	log                *slog.Logger
}

// serializerHint is a Java serializer of a registry that the configuration names.
type serializerHint struct {
	setting string // or ""
	given   atomic.Bool
}

const refreshDefault = time.Minute

// Open returns the schemas of the flags. It does not connect. With optionalRegistry, it opens a registry that only the configuration names. Its
// errors carry the exit code.
func (f *TopicFlags) Open(factory *cli.Factory, cluster *connect.Flags, log *slog.Logger, optionalRegistry bool) (*Topics, error) {
	rules, err := f.Rules()
	if err != nil {
		return nil, err
	}
	t := &Topics{rules: rules, log: log, RegistryErr: errNoRegistry}
	t.keyHint.setting, t.valueHint.setting = cluster.SchemaSerializers(factory.Getenv)

	if !f.IsSet() && !(optionalRegistry && f.Registry.isNamed(factory, cluster)) {
		return t, nil
	}
	if t.client, t.RegistryErr = f.Registry.open(factory, cluster); t.RegistryErr != nil {
		if f.IsSet() {
			return nil, t.RegistryErr
		}
		return t, nil // the settings may be meant for other programs
	}

	t.Registry = &Registry{Client: t.client.Client, Addresses: t.client.addresses}
	t.Refresh = cmp.Or(t.client.config.Refresh, refreshDefault)
	var forLibrary []registry.TopicRule
	for _, rule := range rules {
		if _, err := t.Subject("", rule.IsKey, rule.Message); err != nil {
			return nil, cli.UsageError(err)
		}
		forLibrary = append(forLibrary, rule.forLibrary())
	}
	t.library = registry.NewTopicSchemas(t.client.Client, forLibrary...)
	return t, nil
}

// IsRegistryFailure reports whether the error of reading a subject is the registry's fault: it is unavailable, or rejects the login.
func IsRegistryFailure(err error) bool {
	return errors.Is(err, registry.ErrUnreachable) || errors.Is(err, registry.ErrRefused)
}

// IsEmpty reports whether records pass unseen.
func (t *Topics) IsEmpty() bool {
	return t.Registry == nil && t.keyHint.setting == "" && t.valueHint.setting == ""
}

// RuleFor returns the rule for a topic's keys or values, or nil.
func (t *Topics) RuleFor(topic string, isKey bool) *Rule {
	for i := range t.rules {
		if rule := &t.rules[i]; rule.IsKey == isKey && rule.Matches(topic) {
			return rule
		}
	}
	return nil
}

// Subject returns the subject of a topic's keys or values. message is that of the rule. There must be a Registry.
func (t *Topics) Subject(topic string, isKey bool, message string) (string, error) {
	return t.client.subject(topic, isKey, &schemaSpec{flag: "--" + PartName(isKey) + "-schema", message: message})
}

// HasHint reports whether keys or values without a schema are still to be passed to Hint.
func (t *Topics) HasHint(isKey bool) bool {
	hint := t.hintFor(isKey)
	return hint.setting != "" && !hint.given.Load()
}

// Hint warns of the first key or value that is sent as text, although the configuration names a serializer of a registry.
func (t *Topics) Hint(m serde.Meta, content []byte) {
	_, _, noID := registry.SchemaIDOf(m, content)
	hint := t.hintFor(m.IsKey)
	if noID != nil && input.IsText(content) && hint.given.CompareAndSwap(false, true) {
		t.log.Warn(input.SerializerHint(PartName(m.IsKey), hint.setting), "topic", m.Topic)
	}
}

func (t *Topics) hintFor(isKey bool) *serializerHint {
	if isKey {
		return &t.keyHint
	}
	return &t.valueHint
}

// Choose implements serde.Schemas.
func (t *Topics) Choose(m serde.Meta, previous string) (string, error) {
	if t.library == nil {
		return "", nil
	}
	return t.library.Choose(m, previous)
}

// Serializer implements serde.Schemas.
func (t *Topics) Serializer(m serde.Meta, choice string) (serde.Serializer[[]byte], error) {
	if choice == "" {
		return t.appendUnchanged, nil
	}
	if t.library == nil {
		return nil, fmt.Errorf("an earlier relay may have sent the rows with a schema, so they need it again: %w", t.RegistryErr)
	}

	codec, err := t.library.Codec(m, choice)
	if err != nil {
		return nil, err
	}
	encoder := t.newEncoder(m.Topic, codec, "", false)
	return func(dst []byte, m serde.Meta, content []byte) ([]byte, error) {
		return encoder.Append(dst, m, content, true)
	}, nil
}

func (t *Topics) appendUnchanged(dst []byte, m serde.Meta, content []byte) ([]byte, error) {
	if t.HasHint(m.IsKey) {
		t.Hint(m, content)
	}
	return append(dst, content...), nil
}

// Encoder encodes keys or values as produce does. It is safe for concurrent use.
type Encoder struct {
	codec *registry.Codec

	mu    sync.Mutex
	rules jsonRules
}

// NewEncoder returns an encoder for the first of versions, which falls back to the others. With avroJSON it reads Avro's own JSON.
func (t *Topics) NewEncoder(topic string, isKey bool, versions []*registry.Schema, message string, avroJSON bool) (*Encoder, error) {
	configured := t.client.config.Value
	if isKey {
		configured = t.client.config.Key
	}
	options := append(slices.Clone(configured), registry.Message(message), registry.Fallback(versions[1:]...))
	if avroJSON {
		options = append(options, registry.AvroJSON())
	}

	codec, err := registry.NewCodec(versions[0], options...)
	if err != nil {
		return nil, err
	}
	return t.newEncoder(topic, codec, message, avroJSON), nil
}

func (t *Topics) newEncoder(topic string, codec *registry.Codec, message string, avroJSON bool) *Encoder {
	e := &Encoder{codec: codec, rules: newJSONRules(codec.Schema(), message)}
	e.rules.times.warn = func(text string) { t.log.Warn(text, "topic", topic) }
	if !avroJSON {
		e.rules.texts.checkAmbiguousTexts()
	}
	return e
}

// Schema returns the schema that the encoder tries first.
func (e *Encoder) Schema() *registry.Schema { return e.codec.Schema() }

// Append appends the encoded content, which is JSON or, if text is set, may be a string without quotes. It may change m.Headers. Each
// error means that the content does not fit, and its text continues "the value" or "the key".
func (e *Encoder) Append(dst []byte, m serde.Meta, content []byte, text bool) ([]byte, error) {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.rules.apply(content, text, func(json []byte) ([]byte, error) { return e.codec.Serialize(dst, m, json) })
}
