package intake

import (
	"cmp"
	"errors"
	"net/http"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/schema"
	"github.com/omnibus-kafka/omnibus/registry"
	"github.com/omnibus-kafka/omnibus/serde"
)

// ContentForm is what the keys and values of a request are.
type ContentForm int

const (
	// Encoded content is stored as it is. It must carry an id of its subject.
	Encoded ContentForm = iota
	// JSON content is encoded. A key may be a string without quotes.
	JSON
	// Text is like JSON, but a value may lack the quotes too. Content that begins like a schema id counts as Encoded.
	Text
)

// These are REST Proxy's reasons for a request of a format with schemas.
var (
	noKeySchema   = Reason{Status: http.StatusUnprocessableEntity, Kafka: kerr.InvalidRecord, REST: 42201}
	noValueSchema = Reason{Status: http.StatusUnprocessableEntity, Kafka: kerr.InvalidRecord, REST: 42202}
	notConverted  = Reason{Status: http.StatusUnprocessableEntity, Kafka: kerr.InvalidRecord, REST: 42203}
	wrongSchema   = Reason{Status: http.StatusUnprocessableEntity, Kafka: kerr.InvalidRecord, REST: 42205}
)

// encodedBytesMax limits a request's encoded keys and values, which a schema's defaults can make far larger than its JSON.
const encodedBytesMax = 2 * BodyBytesMax

// Encoding applies the schemas of a topic to one request.
//
// It uses only the agent's copies of the subjects, because it must not wait while the request holds a workspace. Whatever a copy rejects
// gets a second attempt with a copy that is newer than the request: see Try.
type Encoding struct {
	Form ContentForm
	// Type is set for REST Proxy's formats with a schema. Every key and value then needs a schema of this type, and Avro is in its own JSON.
	Type       registry.Type
	Key, Value Part

	catalog   *SchemaCatalog
	topic     string
	rejected  bool // the last attempt was rejected because of the schemas
	refreshed bool
}

// Part is the keys or the values of a request.
type Part struct {
	// NamedID and NamedText are the schema that a request with a Type has named. They take precedence over the flags.
	NamedID   int
	NamedText string

	isKey   bool
	rule    *schema.Rule // or nil
	subject *subject     // nil if the content has no schema
	textErr error        // the registry's response to NamedText
}

// NewEncoding returns the encoding for a request to a topic.
func (c *SchemaCatalog) NewEncoding(topic string, form ContentForm) Encoding {
	return Encoding{
		Form: form, catalog: c, topic: topic,
		Key: Part{isKey: true, rule: c.Topics.RuleFor(topic, true)}, Value: Part{rule: c.Topics.RuleFor(topic, false)},
	}
}

// Try calls attempt, which passes e to Store.Put. If the schemas reject the records, it asks the registry and calls attempt once more: a
// program may use a version as soon as it is registered.
func (e *Encoding) Try(attempt func() error) error {
	err := attempt()
	if e.rejected {
		e.refresh(&e.Key)
		e.refresh(&e.Value)
		e.refreshed = true
		err = attempt()
	}

	if e.Key.subject != nil || e.Value.subject != nil {
		e.catalog.recordOutcome(e.topic, err)
	}
	return err
}

// ParsesValues reports whether this attempt may leave the check of JSON values to their encoder. If one is invalid, a second attempt follows.
func (e *Encoding) ParsesValues() bool { return e.Value.HasSchema() && !e.refreshed }

func (e *Encoding) refresh(p *Part) {
	switch {
	case p.subject == nil:
	case p.NamedID == 0 && p.NamedText != "" && len(e.versionsFor(p, p.subject.current())) == 0:
		p.textErr = p.subject.learnText(e.textSchema(p))
	default:
		p.subject.awaitRefresh()
	}
}

func (p *Part) isNamed() bool { return p.NamedID != 0 || p.NamedText != "" }

func (p *Part) name() string { return schema.PartName(p.isKey) }

func (p *Part) contentOf(r *omnibus.Record) *[]byte {
	if p.isKey {
		return &r.Key
	}
	return &r.Value
}

func (p *Part) message() string {
	if p.rule == nil {
		return ""
	}
	return p.rule.Message
}

// HasSchema reports whether the flags give the content a schema.
func (p *Part) HasSchema() bool { return p.rule != nil }

// SchemaID returns the id of the schema that a request with a Type has for a part, or 0.
func (e *Encoding) SchemaID(p *Part) int {
	if p.NamedID != 0 || e.Type == "" || e.findSubject(p) != nil || p.subject == nil {
		return p.NamedID
	}
	if versions := e.versionsFor(p, p.subject.current()); len(versions) > 0 {
		return versions[0].ID
	}
	return 0
}

// apply encodes or checks the workspace's records.
func (e *Encoding) apply(w *DecodeWorkspace) (err error) {
	defer w.RecoverDecoder(&err)
	if err := cmp.Or(e.findSubject(&e.Key), e.findSubject(&e.Value)); err != nil {
		return err
	}

	for _, p := range []*Part{&e.Key, &e.Value} {
		if p.subject == nil {
			err = e.passUnchanged(p, w)
		} else if err = e.applyToPart(p, w); err != nil {
			e.rejected = true
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (e *Encoding) findSubject(p *Part) error {
	topics := e.catalog.Topics
	switch {
	case p.subject != nil:
	case p.rule != nil:
		p.subject = e.catalog.subjectOfRule(e.topic, p.rule)
	case !p.isNamed():
	case topics.Registry == nil:
		return Unsupported.Errorf("the request has a schema, but the agent has %v", topics.RegistryErr)
	default:
		name, err := topics.Subject(e.topic, p.isKey, "")
		if err != nil {
			return wrongSchema.Errorf("the agent cannot name the schema's subject: %v", err)
		}
		p.subject = e.catalog.subject(name)
	}
	return nil
}

// passUnchanged is for content without a schema.
func (e *Encoding) passUnchanged(p *Part, w *DecodeWorkspace) error {
	topics := e.catalog.Topics
	for i := 0; i < len(w.Records) && (e.Type != "" || topics.HasHint(p.isKey)); i++ {
		r := &w.Records[i]
		switch content := *p.contentOf(r); {
		case content == nil:
		case e.Type == "":
			topics.Hint(e.metaOf(p, r, w), content)
		case p.isKey:
			return noKeySchema.RecordErrorf(i, "has a key, but the request has neither key_schema nor key_schema_id")
		default:
			return noValueSchema.RecordErrorf(i, "has a value, but the request has neither value_schema nor value_schema_id")
		}
	}
	return nil
}

// errNotAwaited rejects a first attempt, so that the registry can correct what an earlier process has stored.
var errNotAwaited = SchemaUnknown.Errorf("the agent has not asked the registry yet: try again")

func (e *Encoding) applyToPart(p *Part, w *DecodeWorkspace) (err error) {
	if !p.subject.awaited.Load() && !e.refreshed {
		return errNotAwaited
	}

	state := p.subject.current()
	var encoder *schema.Encoder
	for i := range w.Records {
		content := *p.contentOf(&w.Records[i])
		if content == nil {
			continue
		}

		beginsLikeID := len(content) > 0 && content[0] == 0
		hasID := e.Form == Encoded || (e.Form == Text && beginsLikeID)
		if hasID {
			if err := e.checkID(p, state, w, i); err != nil {
				return err
			}
			continue
		}

		if encoder == nil {
			if encoder, err = e.encoderFor(p, state); err != nil {
				return err
			}
		}
		if err := e.encode(p, encoder, w, i); err != nil {
			return err
		}
	}
	return nil
}

// metaOf describes a record. Its headers are valid until the next call.
func (e *Encoding) metaOf(p *Part, r *omnibus.Record, w *DecodeWorkspace) serde.Meta {
	w.serdeHeaders.Reset()
	for _, h := range r.Headers {
		w.serdeHeaders.Add(h.Key, h.Value)
	}
	return serde.Meta{Topic: e.topic, IsKey: p.isKey, Headers: &w.serdeHeaders}
}

// checkID returns an error unless the record with an index carries an id of the subject.
func (e *Encoding) checkID(p *Part, state *subjectState, w *DecodeWorkspace, index int) error {
	r := &w.Records[index]
	id, guid, err := registry.SchemaIDOf(e.metaOf(p, r, w), *p.contentOf(r))
	if err != nil {
		return Invalid.RecordErrorf(index, "has a %s without a schema id, which the consumers of topic %q cannot read: "+
			"serialize it with a schema of the subject %s, or post JSON to the agent's --http", p.name(), e.topic, p.subject.name)
	}

	named := &registry.Schema{ID: id, GUID: guid}
	isNamed := func(s *registry.Schema) bool { return s.ID == id || guid != "" && strings.EqualFold(s.GUID, guid) }
	if state.find(isNamed) != nil {
		return nil
	}
	if err := p.unavailableError(); err != nil {
		return err
	}
	return Invalid.RecordErrorf(index, "has a %s with %v, which is not a version of the subject %s: use one of its schemas", p.name(), named, p.subject.name)
}

// unavailableError returns the rejection for a schema that the copy lacks, if the registry may have it.
func (p *Part) unavailableError() error {
	err := p.subject.lastErr()
	if err == nil || errors.Is(err, registry.ErrNotFound) {
		return nil
	}
	return p.unknownError(err)
}

func (p *Part) unknownError(cause error) error {
	return SchemaUnknown.Errorf("the agent does not know the %s's schema in the subject %s: %s", p.name(), p.subject.name, withoutPackage(cause))
}

func withoutPackage(err error) string { return strings.TrimPrefix(err.Error(), "registry: ") }

// encode replaces the content of the record with an index.
func (e *Encoding) encode(p *Part, encoder *schema.Encoder, w *DecodeWorkspace, index int) error {
	r := &w.Records[index]
	content, meta := p.contentOf(r), e.metaOf(p, r, w)
	mayLackQuotes := e.Type == "" && (p.isKey || e.Form == Text)

	start := len(w.Bytes)
	extended, err := encoder.Append(w.Bytes, meta, *content, mayLackQuotes)
	if err != nil {
		reason := Invalid
		if e.Type != "" {
			reason = notConverted
		}
		return reason.RecordErrorf(index, "cannot be stored: the %s %v (%v)", p.name(), err, encoder.Schema())
	}
	if len(extended) > encodedBytesMax {
		return TooLarge.Errorf("the records exceed %d bytes after encoding: send fewer at a time", encodedBytesMax)
	}
	w.Bytes = extended
	*content = extended[start:]

	first := len(w.Headers) // a header may name the schema
	for key, value := range meta.Headers.All() {
		w.Headers = append(w.Headers, omnibus.Header{Key: key, Value: value})
	}
	r.Headers = w.Headers[first:]
	return nil
}
