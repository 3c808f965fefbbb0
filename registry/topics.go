package registry

import (
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"path"
	"slices"

	"github.com/omnibus-kafka/omnibus/internal/baretext"
	"github.com/omnibus-kafka/omnibus/serde"
)

// TopicRule gives the keys or the values of some topics a schema.
type TopicRule struct {
	// Topics is the name of a topic, in which * stands for any text. Empty means all topics.
	Topics string
	// IsKey is set for keys.
	IsKey bool
	// Options select the schema, as for [JSON]. The default is the latest version of the topic's subject.
	Options []Option
}

// TopicSchemas writes JSON for any topic, like [JSON], and can repeat its choice of schemas in another process. It implements
// [serde.Schemas], for sqloutbox.Relay. A string needs no quotes.
//
// With [UseLatest], the versions from that of the topic's first choice on are used. A value gets the newest one that it fits: see
// [Fallback]. A key gets the oldest one, because another id would move it to another partition.
type TopicSchemas struct {
	client *Client
	rules  []TopicRule
}

// NewTopicSchemas returns the schemas of the rules. The first rule that matches applies. Content without a rule stays as it is.
func NewTopicSchemas(c *Client, rules ...TopicRule) *TopicSchemas {
	return &TopicSchemas{client: c, rules: rules}
}

// schemaChoice has all that determines the bytes of a key or value. Relays store it as JSON.
type schemaChoice struct {
	IDs []int `json:"ids"` // in the order in which they are tried
	// Since is the oldest version that later choices may use, or 0.
	Since int `json:"since,omitempty"`
	// HeaderSubject is set if a header has the schema's GUID, which only a subject provides.
	HeaderSubject  string `json:"header_subject,omitempty"`
	Message        string `json:"message,omitempty"`
	AvroJSON       bool   `json:"avro_json,omitempty"`
	SkipValidation bool   `json:"skip_validation,omitempty"`
}

func parseChoice(text string) (choice schemaChoice, err error) {
	if err := json.Unmarshal([]byte(text), &choice); err != nil || len(choice.IDs) == 0 {
		return choice, fmt.Errorf("registry: %q is not a choice of TopicSchemas", text)
	}
	return choice, nil
}

// Choose implements [serde.Schemas]. It fails for a schema with which nothing can be written.
func (t *TopicSchemas) Choose(m serde.Meta, previous string) (string, error) {
	o, found := t.optionsFor(m)
	if !found {
		return "", nil
	}

	before, _ := parseChoice(previous) // without one, there is no earlier version
	choice, err := t.choose(m, &o, before.Since)
	if errors.Is(err, ErrNotFound) {
		return "", noSchemaError{err}
	}
	if err != nil {
		return "", err
	}
	if _, err := t.codec(m, &choice); err != nil {
		return "", err
	}

	text, err := json.Marshal(choice)
	return string(text), err
}

// noSchemaError makes an error match serde.ErrNoSchema, and keeps its text.
type noSchemaError struct{ error }

func (e noSchemaError) Unwrap() []error { return []error{e.error, serde.ErrNoSchema} }

func (t *TopicSchemas) optionsFor(m serde.Meta) (o options, found bool) {
	defaults := t.client.config.Value
	if m.IsKey {
		defaults = t.client.config.Key
	}

	for _, rule := range t.rules {
		matches, _ := path.Match(rule.Topics, m.Topic) // an invalid pattern matches nothing
		if rule.IsKey == m.IsKey && (matches || rule.Topics == "") {
			return applyOptions(defaults, rule.Options), true
		}
	}
	return o, false
}

func (t *TopicSchemas) choose(m serde.Meta, o *options, since int) (schemaChoice, error) {
	choice := schemaChoice{Message: o.message, AvroJSON: o.avroJSON, SkipValidation: o.skipValidation}
	subject, err := o.subjectName(m.Topic, m.IsKey, func() (string, error) { return jsonTextFormat{}.recordName(nil, o) })
	if err != nil {
		return choice, err
	}
	if o.header {
		choice.HeaderSubject = subject
	}

	if o.use != useLatest {
		fixed, err := t.fixedSchema(m, o, subject)
		if err != nil {
			return choice, err
		}
		choice.IDs = []int{fixed.ID}
		return choice, nil
	}

	if since == 0 {
		since = math.MaxInt
	}
	versions, err := t.client.History(contextOf(m), subject, since)
	if err != nil {
		return choice, err
	}
	choice.Since = min(since, versions[0].Version)
	if m.IsKey {
		slices.Reverse(versions)
	}

	preferred := versions[0]
	choice.IDs = []int{preferred.ID}
	for _, other := range preferred.fallbacksAmong(versions[1:]) {
		choice.IDs = append(choice.IDs, other.ID)
	}
	return choice, nil
}

// fixedSchema returns the schema for options other than UseLatest.
func (t *TopicSchemas) fixedSchema(m serde.Meta, o *options, subject string) (*Schema, error) {
	if o.use == useVersion {
		s, _, err := t.client.reloadVersion(contextOf(m), subject, o.number)
		return s, err
	}

	selector := serializer[[]byte]{client: t.client, format: jsonTextFormat{}}
	selected, err := selector.selectSchema(contextOf(m), o, encoderCacheKey{topic: m.Topic, key: m.IsKey}, nil)
	if err != nil {
		return nil, err
	}
	return selected.schema, nil
}

// Codec returns the codec for a result of Choose other than "". Unlike the serializer, it needs the quotes of a string.
func (t *TopicSchemas) Codec(m serde.Meta, choice string) (*Codec, error) {
	parsed, err := parseChoice(choice)
	if err != nil {
		return nil, err
	}
	return t.codec(m, &parsed)
}

func (t *TopicSchemas) codec(m serde.Meta, choice *schemaChoice) (*Codec, error) {
	var schemas []*Schema
	for _, id := range choice.IDs {
		s, err := t.fetch(m, id, choice.HeaderSubject)
		if err != nil {
			return nil, err
		}
		schemas = append(schemas, s)
	}

	return NewCodec(schemas[0], Fallback(schemas[1:]...), func(o *options) {
		o.header = choice.HeaderSubject != ""
		o.message = choice.Message
		o.avroJSON = choice.AvroJSON
		o.skipValidation = choice.SkipValidation
	})
}

func (t *TopicSchemas) fetch(m serde.Meta, id int, headerSubject string) (*Schema, error) {
	s, err := t.client.ByIDInTopic(contextOf(m), id, m.Topic, m.IsKey)
	if err != nil || headerSubject == "" {
		return s, err
	}
	return t.client.Lookup(contextOf(m), headerSubject, s)
}

// Serializer implements [serde.Schemas].
func (t *TopicSchemas) Serializer(m serde.Meta, choice string) (serde.Serializer[[]byte], error) {
	if choice == "" {
		return serde.Bytes, nil
	}
	codec, err := t.Codec(m, choice)
	if err != nil {
		return nil, err
	}

	onlyText := baretext.IsStringSchema(codec.Schema().Text)
	return func(dst []byte, m serde.Meta, content []byte) ([]byte, error) {
		encoded, err := codec.Serialize(dst, m, content)
		if err == nil {
			return encoded, nil
		}
		if quoted, ok := baretext.Quote(content, onlyText); ok {
			if encoded, err := codec.Serialize(dst, m, quoted); err == nil {
				return encoded, nil
			}
		}
		return nil, err
	}, nil
}
