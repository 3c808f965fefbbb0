package translate_test

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"io"
	"net/http"
	"reflect"
	"strings"
	"testing"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/schema"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/translate"
	embedded "github.com/omnibus-kafka/omnibus/embedded/registry"
	"github.com/omnibus-kafka/omnibus/registry"
	"github.com/omnibus-kafka/omnibus/serde"
)

// side is a registry, and a topic that uses it.
type side struct {
	t          *testing.T
	url, topic string
}

// newSides returns two registries that number differently.
func newSides(t *testing.T) (source, target side) {
	source = newSide(t, "pay")
	target = newSide(t, "copy")
	for i := range 3 {
		target.register(fmt.Sprintf("other%d-value", i), avroRecord(fmt.Sprint("Other", i), "user", "age"))
	}
	return source, target
}

func newSide(t *testing.T, topic string) side {
	r, err := embedded.Open(embedded.Config{})
	must(t, err)
	t.Cleanup(func() { r.Close() })
	return side{t: t, url: r.URL(), topic: topic}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// client returns a client that has cached nothing.
func (s side) client() *registry.Client {
	c, err := registry.New(registry.Config{URLs: []string{s.url}})
	must(s.t, err)
	return c
}

func (s side) open() translate.Side {
	return translate.Side{Registry: &schema.Registry{Client: s.client(), Addresses: []string{s.url}}, Topic: s.topic}
}

func (s side) register(subject string, text *registry.Schema) *registry.Schema {
	s.t.Helper()
	registered, err := s.client().Register(s.t.Context(), subject, text)
	must(s.t, err)
	return registered
}

// request sends what the client has no method for, and returns the response.
func (s side) request(method, path, body string) string {
	s.t.Helper()
	request, err := http.NewRequestWithContext(s.t.Context(), method, s.url+path, strings.NewReader(body))
	must(s.t, err)
	request.Header.Set("Content-Type", "application/json")
	response, err := http.DefaultClient.Do(request)
	must(s.t, err)
	defer response.Body.Close()

	text, err := io.ReadAll(response.Body)
	must(s.t, err)
	if response.StatusCode != http.StatusOK {
		s.t.Fatalf("%s %s: %s", method, path, text)
	}
	return string(text)
}

func (s side) hasSubject(subject string) bool {
	return strings.Contains(s.request(http.MethodGet, "/subjects", ""), `"`+subject+`"`)
}

// read returns a record's key or value as JSON.
func (s side) read(r *omnibus.Record, isKey bool) string {
	s.t.Helper()
	meta := serde.Meta{Context: s.t.Context(), IsKey: isKey, Headers: new(serde.Headers)}
	for _, h := range r.Headers {
		meta.Headers.Add(h.Key, h.Value)
	}
	content := r.Value
	if isKey {
		content = r.Key
	}

	text, err := s.client().Decode(meta, content)
	must(s.t, err)
	return string(text)
}

// write sets a record's key or value.
func write(t *testing.T, r *omnibus.Record, isKey bool, s *registry.Schema, json string, with ...registry.Option) *omnibus.Record {
	t.Helper()
	codec, err := registry.NewCodec(s, with...)
	must(t, err)
	meta := serde.Meta{IsKey: isKey, Headers: new(serde.Headers)}
	content, err := codec.Serialize(nil, meta, []byte(json))
	must(t, err)

	if isKey {
		r.Key = content
	} else {
		r.Value = content
	}
	for name, value := range meta.Headers.All() {
		r.Headers = append(r.Headers, omnibus.Header{Key: name, Value: value})
	}
	return r
}

func withValue(t *testing.T, s *registry.Schema, json string, with ...registry.Option) *omnibus.Record {
	t.Helper()
	return write(t, new(omnibus.Record), false, s, json, with...)
}

// avroRecord returns a schema whose fields are longs with a default.
func avroRecord(name string, fields ...string) *registry.Schema {
	var list []string
	for _, field := range fields {
		list = append(list, fmt.Sprintf(`{"name":%q,"type":"long","default":0}`, field))
	}
	return &registry.Schema{Text: fmt.Sprintf(`{"type":"record","name":%q,"fields":[%s]}`, name, strings.Join(list, ","))}
}

func long(n uint64) []byte { return binary.BigEndian.AppendUint64(nil, n) }

func newTranslator(t *testing.T, source, target side, o translate.Options) *translate.Translator {
	t.Helper()
	translator, err := translate.New(source.open(), target.open(), o)
	must(t, err)
	return translator
}

func clone(r *omnibus.Record) *omnibus.Record {
	copied := &omnibus.Record{Key: bytes.Clone(r.Key), Value: bytes.Clone(r.Value)}
	for _, h := range r.Headers {
		copied.Headers = append(copied.Headers, omnibus.Header{Key: h.Key, Value: bytes.Clone(h.Value)})
	}
	return copied
}

// expectUnchanged translates a record that must stay as it is. The error must have the words, or be nil if there are none.
func expectUnchanged(t *testing.T, translator *translate.Translator, r *omnibus.Record, words ...string) error {
	t.Helper()
	before := clone(r)
	err := translator.Translate(t.Context(), r)
	if !reflect.DeepEqual(r, before) {
		t.Errorf("the record became %v, want %v", r, before)
	}

	if len(words) == 0 {
		must(t, err)
	}
	for _, word := range words {
		if err == nil || !strings.Contains(err.Error(), word) {
			t.Errorf("the error is %v, want one with %q", err, word)
		}
	}
	return err
}
