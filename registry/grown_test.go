package registry_test

import (
	"testing"

	embedded "github.com/omnibus-kafka/omnibus/embedded/registry"
	"github.com/omnibus-kafka/omnibus/registry"
	"github.com/omnibus-kafka/omnibus/serde"
)

// strict returns a client of a registry that checks compatibility like Confluent's.
func strict(t *testing.T) *registry.Client {
	t.Helper()
	r, err := embedded.Open(embedded.Config{})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { r.Close() })
	client, err := registry.New(registry.Config{URLs: []string{r.URL()}})
	if err != nil {
		t.Fatal(err)
	}
	return client
}

type (
	small struct {
		ID    int64  `avro:"id" json:"id"`
		Inner *inner `avro:"-" json:"inner"`
	}
	inner struct {
		Name string `json:"name"`
	}
	grown struct {
		ID    int64       `avro:"id" json:"id"`
		Inner *grownInner `avro:"-" json:"inner"`
		Note  *string     `avro:"note" json:"note"`
		Count int         `avro:"count,default=0" json:"count"`
	}
	grownInner struct {
		Name string `json:"name"`
		City string `json:"city"`
	}
)

func TestATypeMayGetFields(t *testing.T) {
	client, m := strict(t), serde.Meta{Context: t.Context(), Topic: "json"}
	with := []registry.Option{registry.RegisterOwn(), registry.Message("Order")}
	if _, err := registry.JSONSchema[small](client, with...)(nil, m, small{Inner: &inner{}}); err != nil {
		t.Fatal(err)
	}
	if out, err := registry.JSONSchema[grown](client, with...)(nil, m, grown{Inner: &grownInner{}}); err != nil || out[4] != 2 {
		t.Errorf("% x, %v, want schema 2", out, err)
	}
	m.Topic = "avro"
	if _, err := registry.Avro[small](client, with...)(nil, m, small{}); err != nil {
		t.Fatal(err)
	}
	if _, err := registry.Avro[grown](client, with...)(nil, m, grown{}); err != nil {
		t.Error(err)
	}
}

func TestAPointerToWhatMayBeNullMayBeNil(t *testing.T) {
	type lists struct {
		Names *[]string       `json:"names"`
		Raw   *[]byte         `json:"raw"`
		Map   *map[string]int `json:"map"`
		Deep  **string        `json:"deep"`
	}
	write := registry.JSONSchema[lists](strict(t), registry.RegisterOwn())
	for _, v := range []lists{{}, {new([]string), new([]byte), new(map[string]int), new(*string)}, {&[]string{"a"}, &[]byte{1}, &map[string]int{"a": 1}, new(new("x"))}} {
		if _, err := write(nil, serde.Meta{Context: t.Context(), Topic: "t"}, v); err != nil {
			t.Error(err)
		}
	}
}
