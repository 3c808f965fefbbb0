package registry

import (
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	embedded "github.com/omnibus-kafka/omnibus/embedded/registry"
	"github.com/omnibus-kafka/omnibus/kafkatest"
	"github.com/omnibus-kafka/omnibus/registry"
	"github.com/omnibus-kafka/omnibus/serde"
)

const valueHeader = "__value_schema_id"

func TestCopiedRecordsAreReadBackEqual(t *testing.T) {
	python, classes := python(t), javaClasses(t)
	c := &copier{program: buildCommand(t), source: kafkatest.StartKafka(t, 1), target: kafkatest.StartKafka(t, 1)}
	from, to := ownApicurio(t), ownApicurio(t)
	source, target := from.client(t, registry.Config{}), to.client(t, registry.Config{})
	takeFirstIDs(t, target)

	t.Run("by Apicurio's Java", func(t *testing.T) {
		all := samplesForJava(t, source, "a")
		readByJava(t, classes, to, target, c.copy(t, "a", "java", from.url(), to.url(), all))
	})
	t.Run("by Confluent's Python", func(t *testing.T) {
		all := samples(t, source, "b", recordsEach(t), registry.OwnSchema(inBase64(t, source)))
		readByPython(t, python, to.url(), c.copy(t, "b", "python", from.url(), to.url(), all))
	})

	// Apicurio has no GUIDs for headers.
	for name, place := range map[string]registry.Option{"frame": registry.IDInFrame(), "header": registry.IDInHeader()} {
		t.Run("by Confluent's Python, with references and the id in a "+name, func(t *testing.T) {
			from, to := embeddedRegistry(t), embeddedRegistry(t)
			source, target := clientOf(t, from, place), clientOf(t, to, place)
			takeFirstIDs(t, target)

			all := samples(t, source, name, recordsEach(t), registry.OwnSchema(inBase64(t, source)))
			readByPython(t, python, to, c.copy(t, name, name, from, to, all))

			all = samplesWithReferences(t, source, target, name+"-referring", place)
			readByPython(t, python, to, c.copy(t, name+"-referring", name+"-referring", from, to, all))
		})
	}
}

func ownApicurio(t *testing.T) *server {
	s := newServer(t)
	s.start(t)
	t.Cleanup(s.stop)
	return s
}

func embeddedRegistry(t *testing.T) (url string) {
	r, err := embedded.Open(embedded.Config{})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { r.Close() })
	return r.URL()
}

func clientOf(t *testing.T, url string, place registry.Option) *registry.Client {
	c, err := registry.New(registry.Config{URLs: []string{url}, Value: []registry.Option{place}})
	if err != nil {
		t.Fatal(err)
	}
	return c
}

func mustRegister(t *testing.T, c *registry.Client, subject string, s *registry.Schema) *registry.Schema {
	t.Helper()
	registered, err := c.Register(t.Context(), subject, s)
	if err != nil {
		t.Fatal(err)
	}
	return registered
}

// takeFirstIDs gives every id that the source will use to another schema.
func takeFirstIDs(t *testing.T, target *registry.Client) {
	for i := range 20 {
		mustRegister(t, target, fmt.Sprintf("other%d-value", i), &registry.Schema{Text: fmt.Sprintf(`{"type":"fixed","name":"Other","size":%d}`, i+1)})
	}
}

// samplesWithReferences writes Avro and JSON whose schema refers to another. That will have a higher version in the target.
func samplesWithReferences(t *testing.T, source, target *registry.Client, topic string, place registry.Option) []sample {
	const value = `{"price":{"units":1234567890123}}` // the Python client rejects less than six bytes, also without a frame
	var all []sample
	for kind, texts := range map[string]struct {
		kind                              registry.Type
		name, oldest, older, money, order string
	}{
		"avro": {
			kind:   registry.TypeAvro,
			name:   "Price",
			oldest: `{"type":"record","name":"Price","fields":[{"name":"units","type":"int"},{"name":"note","type":"string"}]}`,
			older:  `{"type":"record","name":"Price","fields":[{"name":"units","type":"int"}]}`,
			money:  `{"type":"record","name":"Price","fields":[{"name":"units","type":"long"}]}`,
			order:  `{"type":"record","name":"Offer","fields":[{"name":"price","type":"Price"}]}`,
		},
		"json": {
			kind:   registry.TypeJSONSchema,
			name:   "price.json",
			oldest: `{"type":"object","properties":{"units":{"type":"integer","minimum":0}}}`,
			older:  `{"type":"object","properties":{"units":{"type":"integer"}}}`,
			money:  `{"type":"object","properties":{"units":{"type":"number"}}}`,
			order:  `{"$schema":"http://json-schema.org/draft-07/schema#","type":"object","properties":{"price":{"$ref":"price.json"}}}`,
		},
	} {
		mustRegister(t, target, texts.name, &registry.Schema{Type: texts.kind, Text: texts.oldest})
		mustRegister(t, target, texts.name, &registry.Schema{Type: texts.kind, Text: texts.older})
		mustRegister(t, source, texts.name, &registry.Schema{Type: texts.kind, Text: texts.older})
		money := mustRegister(t, source, texts.name, &registry.Schema{Type: texts.kind, Text: texts.money})
		reference := registry.Reference{Name: texts.name, Subject: texts.name, Version: money.Version}
		mustRegister(t, source, topic+"-"+kind+"-value", &registry.Schema{Type: texts.kind, Text: texts.order, References: []registry.Reference{reference}})

		meta := serde.Meta{Context: t.Context(), Topic: topic + "-" + kind, Headers: new(serde.Headers)}
		written, err := registry.JSON(source, place)(nil, meta, []byte(value))
		if err != nil {
			t.Fatal(err)
		}
		s := sample{kind: kind, bytes: written, want: parsed(t, []byte(value))}
		for _, header := range meta.Headers.All() {
			s.header = header
		}
		all = append(all, s)
	}
	return all
}

// buildCommand builds the command. OMNIBUS_TEST_COMMAND names another build.
func buildCommand(t *testing.T) string {
	if program := os.Getenv("OMNIBUS_TEST_COMMAND"); program != "" {
		return program
	}
	program := filepath.Join(t.TempDir(), "omnibus")
	if err := run("../..", "go", "build", "-o", program, "./cmd/omnibus"); err != nil {
		t.Fatal(err)
	}
	return program
}

// copier is the command, and the clusters between which it copies.
type copier struct {
	program        string
	source, target *kafkatest.Kafka
}

// copy sends the samples to a topic for each kind, copies these, and returns the samples with the bytes that the target has.
func (c *copier) copy(t *testing.T, fromPrefix, toPrefix, fromRegistry, toRegistry string, all []sample) []sample {
	byKind := make(map[string][]sample)
	for _, s := range all {
		byKind[s.kind] = append(byKind[s.kind], s)
	}

	var copied []sample
	for kind, written := range byKind {
		from, to := fromPrefix+"-"+kind, toPrefix+"-"+kind
		c.send(t, from, written)

		args := []string{"copy", from, to, "--from-brokers", c.source.Brokers()[0], "--brokers", c.target.Brokers()[0],
			"--from-registry", fromRegistry, "--registry", toRegistry}
		if out, err := exec.CommandContext(t.Context(), c.program, args...).CombinedOutput(); err == nil || !bytes.Contains(out, []byte("--register")) {
			t.Fatalf("%s: a copy to a registry without its schema: %v\n%s", from, err, out)
		}
		if err := run(".", c.program, append(args, "--register")...); err != nil {
			t.Fatal(err)
		}

		records := slices.Concat(kafkatest.ReadTopic(t, c.target.Brokers(), to)...)
		if len(records) != len(written) {
			t.Fatalf("%s has %d records, want %d", to, len(records), len(written))
		}
		for i, r := range records {
			s := sample{kind: kind, bytes: r.Value, want: written[i].want}
			if len(r.Headers) > 0 {
				s.header = r.Headers[0].Value
			}
			copied = append(copied, s)
		}
	}
	return copied
}

func (c *copier) send(t *testing.T, topic string, all []sample) {
	c.source.CreateTopic(topic, 1, nil)
	client, err := kgo.NewClient(kgo.SeedBrokers(c.source.Brokers()...), kgo.DefaultProduceTopic(topic))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()

	var records []*kgo.Record
	for _, s := range all {
		r := &kgo.Record{Value: s.bytes}
		if s.header != nil {
			r.Headers = []kgo.RecordHeader{{Key: valueHeader, Value: s.header}}
		}
		records = append(records, r)
	}
	if err := client.ProduceSync(t.Context(), records...).FirstErr(); err != nil {
		t.Fatal(err)
	}
}
