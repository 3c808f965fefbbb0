package registry_test

import (
	"bytes"
	"errors"
	"net/http"
	"testing"

	embedded "github.com/omnibus-kafka/omnibus/embedded/registry"
	"github.com/omnibus-kafka/omnibus/registry"
	"github.com/omnibus-kafka/omnibus/serde"
)

// topicsRegistry is a registry, and the values of a topic in it.
type topicsRegistry struct {
	*testing.T
	url  string
	meta serde.Meta
}

func newTopicsRegistry(t *testing.T) *topicsRegistry {
	server, err := embedded.Open(embedded.Config{})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { server.Close() })
	return &topicsRegistry{t, server.URL(), serde.Meta{Context: t.Context(), Topic: "orders"}}
}

func (r *topicsRegistry) newClient() *registry.Client {
	client, err := registry.New(registry.Config{URLs: []string{r.url}})
	if err != nil {
		r.Fatal(err)
	}
	return client
}

func (r *topicsRegistry) subject() string {
	if r.meta.IsKey {
		return "orders-key"
	}
	return "orders-value"
}

func (r *topicsRegistry) register(kind registry.Type, text string) {
	if _, err := r.newClient().Register(r.Context(), r.subject(), &registry.Schema{Type: kind, Text: text}); err != nil {
		r.Fatal(err)
	}
}

// deleteForGood deletes the subject, so that its versions begin at 1 again.
func (r *topicsRegistry) deleteForGood() {
	for _, query := range []string{"", "?permanent=true"} {
		request, err := http.NewRequestWithContext(r.Context(), http.MethodDelete, r.url+"/subjects/"+r.subject()+query, nil)
		if err != nil {
			r.Fatal(err)
		}
		response, err := http.DefaultClient.Do(request)
		if err != nil {
			r.Fatal(err)
		}
		response.Body.Close()
	}
}

func (r *topicsRegistry) choose(previous string, with ...registry.Option) string {
	choice, err := registry.NewTopicSchemas(r.newClient(), registry.TopicRule{IsKey: r.meta.IsKey, Options: with}).Choose(r.meta, previous)
	if err != nil {
		r.Fatal(err)
	}
	return choice
}

// encode acts as another process, which has no rules. It returns nil for content that does not fit.
func (r *topicsRegistry) encode(choice, content string) []byte {
	serialize, err := registry.NewTopicSchemas(r.newClient()).Serializer(r.meta, choice)
	if err != nil {
		r.Fatal(err)
	}
	meta := r.meta
	meta.Headers = new(serde.Headers)
	encoded, _ := serialize([]byte{}, meta, []byte(content))
	return encoded
}

func TestAChoiceAloneDeterminesTheBytes(t *testing.T) {
	r := newTopicsRegistry(t)
	r.register(registry.TypeProtobuf, `syntax = "proto3"; message Other {} message Order { map<string, int32> tags = 1; }`)
	choice := r.choose("", registry.Message("Order"), registry.IDInHeader())
	r.register(registry.TypeProtobuf, `syntax = "proto3"; message Other {} message Order { map<string, int32> tags = 1; int32 id = 2; }`)

	want := []byte("\n\x05\n\x01a\x10\x02\n\x05\n\x01b\x10\x01")
	if got := r.encode(choice, `{"tags":{"b":1,"a":2}}`); !bytes.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
	if got := r.encode(choice, `{"id":1}`); got != nil {
		t.Errorf("a later version was used: %q", got)
	}
}

func withField(name string) string {
	return `{"type":"record","name":"Order","fields":[{"name":"` + name + `","type":"int","default":0}]}`
}

func TestAChoiceFallsBackOnlyToVersionsSinceTheFirstOne(t *testing.T) {
	r := newTopicsRegistry(t)
	r.register(registry.TypeAvro, withField("a"))
	r.register(registry.TypeAvro, withField("b"))
	first := r.choose("")
	for _, name := range []string{"c", "d", "e"} {
		r.register(registry.TypeAvro, withField(name))
	}
	if err := r.newClient().DeleteVersion(t.Context(), "orders-value", 4); err != nil {
		t.Fatal(err)
	}

	second := r.choose(first)
	for name, want := range map[string]string{"a": "", "b": "\x00\x00\x00\x00\x02\x02", "c": "\x00\x00\x00\x00\x03\x02", "d": "", "e": "\x00\x00\x00\x00\x05\x02"} {
		if got := r.encode(second, `{"`+name+`":1}`); string(got) != want {
			t.Errorf("the field %s gives %q, want %q", name, got, want)
		}
	}
}

// A key's bytes decide its partition.
func TestANewVersionChangesNoKey(t *testing.T) {
	r := newTopicsRegistry(t)
	r.meta.IsKey = true
	r.register(registry.TypeAvro, withField("a"))
	r.register(registry.TypeAvro, withField("b"))
	first := r.choose("")
	r.register(registry.TypeAvro, withField("c"))

	second := r.choose(first)
	for key, want := range map[string]string{`{}`: "\x00\x00\x00\x00\x02\x00", `{"c":1}`: "\x00\x00\x00\x00\x03\x02"} {
		if got := r.encode(second, key); string(got) != want {
			t.Errorf("the key %s gives %q, want %q", key, got, want)
		}
	}
}

func TestASubjectThatBeginsAgainReplacesWhatTheClientKnew(t *testing.T) {
	r := newTopicsRegistry(t)
	client := r.newClient()
	fixed := registry.NewTopicSchemas(r.newClient(), registry.TopicRule{Options: []registry.Option{registry.UseVersion(1)}})

	for _, names := range [][]string{{"a", "b", "c"}, {"d", "e", "f"}} {
		for _, name := range names {
			r.register(registry.TypeAvro, withField(name))
		}

		history, err := client.History(t.Context(), r.subject(), 1)
		if err != nil || len(history) != 3 || history[2].Text != withField(names[0]) {
			t.Errorf("the history is %v (%v), want it to begin with the field %s", history, err, names[0])
		}
		choice, err := fixed.Choose(r.meta, "")
		if err != nil || r.encode(choice, `{"`+names[0]+`":1}`) == nil {
			t.Errorf("the choice is %s (%v), want the field %s", choice, err, names[0])
		}
		r.deleteForGood()
	}

	if _, err := fixed.Choose(r.meta, ""); !errors.Is(err, registry.ErrNotFound) {
		t.Errorf("the choice of a deleted version has the error %v", err)
	}
}

// Debezium's AvroConverter writes a payload that it does not expand as a string.
func TestAnyTextButARecordWithAnIDFitsAStringSchema(t *testing.T) {
	r := newTopicsRegistry(t)
	r.register(registry.TypeAvro, `["null",{"type":"string","connect.version":1,"connect.name":"io.debezium.data.Json"}]`)
	choice := r.choose("")

	const frame = "\x00\x00\x00\x00\x01\x02"
	for content, want := range map[string]string{`{"id":1}`: frame + "\x10" + `{"id":1}`, "17": frame + "\x0417", frame + "\x02a": ""} {
		if got := r.encode(choice, content); string(got) != want {
			t.Errorf("%q gives %q, want %q", content, got, want)
		}
	}
}
