package agent_test

import (
	"encoding/base64"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	embedded "github.com/omnibus-kafka/omnibus/embedded/registry"
	"github.com/omnibus-kafka/omnibus/internal/testutil"
	"github.com/omnibus-kafka/omnibus/kafkatest"
	"github.com/omnibus-kafka/omnibus/registry"
	"github.com/omnibus-kafka/omnibus/serde"
)

const (
	orderV1 = `{"type":"record","name":"Order","fields":[{"name":"id","type":"long"},{"name":"note","type":["null","string"],"default":null}]}`
	orderV2 = `{"type":"record","name":"Order","fields":[{"name":"id","type":"long"},{"name":"state","type":"string","default":"new"}]}`

	asJSON     = "Content-Type: application/json"
	asLines    = "Content-Type: application/x-ndjson"
	asEnvelope = "Content-Type: application/vnd.omnibus.envelope+ndjson"
	asAvro     = "Content-Type: application/vnd.kafka.avro.v2+json"
)

// governed is a rig whose agent has a registry.
type governed struct {
	*rig
	client  *registry.Client
	network *kafkatest.Proxy // between the agent and the registry
	flags   []string
}

func newGoverned(t *testing.T, flags ...string) *governed {
	server, err := embedded.Open(embedded.Config{})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { server.Close() })

	g := &governed{network: kafkatest.NewProxy(t, strings.TrimPrefix(server.URL(), "http://"))}
	if g.client, err = registry.New(registry.Config{URLs: []string{server.URL()}}); err != nil {
		t.Fatal(err)
	}
	g.flags = append([]string{"--registry", "http://" + g.network.Addr()}, flags...)
	g.rig = newRig(t, g.flags...)
	return g
}

func (g *governed) register(subject string, kind registry.Type, text string) (id int) {
	g.Helper()
	s, err := g.client.Register(g.Context(), subject, &registry.Schema{Type: kind, Text: text})
	if err != nil {
		g.Fatal(err)
	}
	return s.ID
}

func (g *governed) restartWithoutRegistry() {
	g.stop()
	g.network.Refuse(true)
	g.network.CutAll()
	g.start(g.flags...)
}

func (g *governed) decode(r *kgo.Record, isKey bool, content []byte) string {
	g.Helper()
	if content == nil {
		return "tombstone"
	}

	meta := serde.Meta{Topic: r.Topic, IsKey: isKey, Headers: new(serde.Headers)}
	for _, h := range r.Headers {
		meta.Headers.Add(h.Key, h.Value)
	}
	text, err := g.client.Decode(meta, content)
	if err != nil {
		g.Fatal(err)
	}
	return string(text)
}

// wantDecoded compares the values of a topic in any order.
func (g *governed) wantDecoded(topic string, want ...string) {
	g.Helper()
	var got []string
	for _, r := range g.sent(topic) {
		got = append(got, g.decode(r, false, r.Value))
	}
	slices.Sort(got)
	slices.Sort(want)
	if !slices.Equal(got, want) {
		g.Errorf("topic %s has %q, want %q", topic, got, want)
	}
}

func (r *rig) wantResponse(status int, words, path, body string, headers ...string) {
	r.Helper()
	if got, text := r.post(path, body, headers...); got != status || !strings.Contains(text, words) {
		r.Errorf("%.60s: status %d: %s; want %d and %q", body, got, text, status, words)
	}
}

func TestJSONIsEncodedForEachTypeOfSchema(t *testing.T) {
	for kind, text := range map[registry.Type]string{
		registry.TypeAvro:       `{"type":"record","name":"Order","fields":[{"name":"id","type":"int"}]}`,
		registry.TypeProtobuf:   `syntax = "proto3"; message Order { int32 id = 1; }`,
		registry.TypeJSONSchema: `{"type":"object","properties":{"id":{"type":"integer"}}}`,
	} {
		t.Run(string(kind), func(t *testing.T) {
			g := newGoverned(t, "--value-schema", "ord*=latest", "--key-schema", "orders=1")
			g.register("orders-key", registry.TypeAvro, `"string"`)
			id := g.register("orders-value", kind, text)

			g.mustPost("orders?key=17", `{"id":1}`, asJSON)
			g.mustPost("orders?key=17", `{"id":2}`)
			g.mustPost("orders?key=17", `{"id":3}`+"\n"+`{"id":4}`, asLines)
			g.mustPost("orders", `{"key":"17","value":{"id":5}}`+"\n"+`{"key":"17","value":null}`, asEnvelope)
			g.mustPost("orders", `{"records":[{"key":"17","value":{"id":6}}]}`, "Content-Type: application/vnd.kafka.json.v2+json")
			format := map[registry.Type]string{registry.TypeAvro: "avro", registry.TypeProtobuf: "protobuf", registry.TypeJSONSchema: "jsonschema"}[kind]
			g.wantResponse(200, fmt.Sprintf(`"value_schema_id":%d}`, id), "orders", `{"value_schema":`+strconv.Quote(text)+`,"records":[{"value":{"id":7}}]}`,
				"Content-Type: application/vnd.kafka."+format+".v2+json")
			g.wantResponse(422, "record 2 cannot be stored: the value does not match the schema at id", "orders", `{"id":8}`+"\n"+`{"id":"x"}`, asLines)
			g.wantResponse(400, "line 2 is not valid JSON", "orders", `{"id":8}`+"\n"+`{"id":9`, asLines)
			g.mustPost("small", "as it is")

			g.wantDecoded("orders", `{"id":1}`, `{"id":2}`, `{"id":3}`, `{"id":4}`, `{"id":5}`, "tombstone", `{"id":6}`, `{"id":7}`)
			g.wantValues("small", "as it is")
			for _, r := range g.sent("orders") {
				if key := g.decode(r, true, r.Key); r.Key != nil && key != `"17"` {
					t.Errorf("a key is %s", key)
				}
			}
		})
	}
}

func TestANewVersionIsUsedAtOnceAndStopsNoProgram(t *testing.T) {
	g := newGoverned(t, "--value-schema", "latest")
	g.wantResponse(503, "no such subject", "orders", `{"id":0}`, asJSON)
	g.register("orders-value", registry.TypeAvro, orderV1)
	g.mustPost("orders", `{"id":1,"note":"a"}`, asJSON)

	g.register("orders-value", registry.TypeAvro, orderV2)
	g.mustPost("orders", `{"id":2,"state":"paid"}`, asJSON)
	g.mustPost("orders", `{"id":3}`, asJSON)
	g.stop()
	g.start(g.flags...)
	g.mustPost("orders", `{"id":4,"note":"b"}`, asJSON)
	g.wantDecoded("orders", `{"id":1,"note":"a"}`, `{"id":2,"state":"paid"}`, `{"id":3,"state":"new"}`, `{"id":4,"note":"b"}`)
}

func TestANewVersionIsFoundWithoutARequest(t *testing.T) {
	g := newGoverned(t, "--value-schema", "latest", "-X", "latest.cache.ttl.sec=1")
	g.register("orders-value", registry.TypeAvro, orderV1)
	g.mustPost("orders", `{"id":1}`, asJSON)

	g.register("orders-value", registry.TypeAvro, orderV2)
	testutil.Eventually(t, "the agent has stored the new version", func() bool {
		stored, _ := os.ReadFile(filepath.Join(g.dir, "omnibus-agent-schemas.json"))
		return strings.Contains(string(stored), `"version":2`)
	})
	g.mustPost("orders", `{"id":2}`, asJSON)
	g.wantDecoded("orders", `{"id":1,"note":null}`, `{"id":2,"state":"new"}`)
}

// A key's bytes decide its partition.
func TestANewVersionChangesNoKey(t *testing.T) {
	g := newGoverned(t, "--key-schema", "latest")
	g.register("orders-key", registry.TypeAvro, orderV1)
	g.mustPost("orders", `{"key":{"id":1},"value":"first"}`, asEnvelope)

	g.register("orders-key", registry.TypeAvro, orderV2)
	g.mustPost("orders", `{"key":{"id":2,"state":"paid"},"value":"other"}`, asEnvelope)
	g.mustPost("orders", `{"key":{"id":1},"value":"second"}`, asEnvelope)

	keys := make(map[string]string)
	for _, r := range g.sent("orders") {
		keys[string(r.Value)] = string(r.Key)
	}
	if len(keys) != 3 || keys["first"] != keys["second"] {
		t.Errorf("the keys are %q", keys)
	}
}

func TestARetryIsRecognizedAfterTheSchemaHasChanged(t *testing.T) {
	g := newGoverned(t, "--value-schema", "1")
	g.register("orders-value", registry.TypeAvro, orderV1)
	g.register("orders-value", registry.TypeAvro, orderV2)
	g.mustPost("orders", `{"id":1,"note":"a"}`, asJSON, "Idempotency-Key: 1")

	g.stop()
	g.start(g.flags[0], g.flags[1], "--value-schema", "2")
	g.wantResponse(200, `"repeated":true`, "orders", `{"id":1,"note":"a"}`, asJSON, "Idempotency-Key: 1")
	g.wantResponse(422, "at note", "orders", `{"id":1,"note":"a"}`, asJSON, "Idempotency-Key: 2")
	g.wantDecoded("orders", `{"id":1,"note":"a"}`)
}

func TestKnownSchemasOutlastARestartDuringAnOutage(t *testing.T) {
	g := newGoverned(t, "--value-schema", "latest")
	g.register("money", registry.TypeAvro, `{"type":"record","name":"Money","fields":[{"name":"units","type":"long"}]}`)
	order := &registry.Schema{
		Text:       `{"type":"record","name":"Order","fields":[{"name":"total","type":"Money"}]}`,
		References: []registry.Reference{{Name: "Money", Subject: "money", Version: 1}},
	}
	if _, err := g.client.Register(t.Context(), "orders-value", order); err != nil {
		t.Fatal(err)
	}
	g.mustPost("orders", `{"total":{"units":1}}`, asJSON)

	g.restartWithoutRegistry()
	g.mustPost("orders", `{"total":{"units":2}}`, asJSON)
	g.wantResponse(422, "total.units", "orders", `{"total":{"units":"x"}}`, asJSON)
	g.wantResponse(503, "the registry is unavailable", "small", `{"id":3}`, asJSON)
	g.wantResponse(503, "the registry is unavailable", "orders", `{"value_schema_id":99,"records":[{"value":{}}]}`, asAvro)
	g.wantDecoded("orders", `{"total":{"units":1}}`, `{"total":{"units":2}}`)

	g.register("small-value", registry.TypeAvro, orderV2)
	g.network.Refuse(false)
	testutil.Eventually(t, "the agent has the other schema", func() bool {
		status, _ := g.post("small", `{"id":3}`, asJSON)
		return status == http.StatusOK
	})
}

func TestTheStoredSchemasOfFormat1AreUsedOnlyWithTheirRegistry(t *testing.T) {
	g := newGoverned(t, "--value-schema", "latest")
	g.register("orders-value", registry.TypeAvro, orderV1)
	g.register("orders-value", registry.TypeAvro, orderV2)
	sample, err := os.ReadFile("intake/testdata/format-1/omnibus-agent-schemas.json")
	if err != nil {
		t.Fatal(err)
	}

	for address, status := range map[string]int{g.network.Addr(): 200, "other:8081": 503} {
		g.stop()
		text := strings.Replace(string(sample), "localhost:8081", address, 1)
		if err := os.WriteFile(filepath.Join(g.dir, "omnibus-agent-schemas.json"), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		g.restartWithoutRegistry()
		g.wantResponse(status, "", "orders", `{"id":1,"note":"a"}`+"\n"+`{"id":2}`, asLines)
	}
	g.wantDecoded("orders", `{"id":1,"note":"a"}`, `{"id":2,"state":"new"}`)
}

func TestASchemaWithRulesEncodesNothingEvenAfterARestartDuringAnOutage(t *testing.T) {
	g := newGoverned(t, "--value-schema", "latest", "-X", "json.fail.invalid.schema=false")
	g.register("orders-value", registry.TypeJSONSchema, `{"properties":{"card":{"type":"string","confluent:tags":["io.confluent.field.encrypt"]}}}`)
	g.wantResponse(503, "data contract", "orders", `{"card":"4711"}`, asJSON)

	g.restartWithoutRegistry()
	g.wantResponse(503, "the registry is unavailable", "orders", `{"card":"4711"}`, asJSON)
	g.wantNothingStored()
}

func TestBytesMustCarryAnIDOfTheSubject(t *testing.T) {
	g := newGoverned(t, "--value-schema", "orders=latest")
	frame := func(id int) []byte { return []byte{0, 0, 0, 0, byte(id), 2, 0} }
	other, old := g.register("other-value", registry.TypeAvro, `"bytes"`), g.register("orders-value", registry.TypeAvro, orderV1)
	g.register("orders-value", registry.TypeAvro, orderV2)

	for value, words := range map[string]string{
		`{"id":1}`:           "record 2 has a value without a schema id",
		"":                   "record 2 has a value without a schema id",
		string(frame(other)): "record 2 has a value with schema 1, which is not a version of the subject orders-value",
	} {
		request := newProduceRequest(-1, batch{topic: "orders", values: []string{string(frame(old)), value}})
		response := g.roundTrip(g.dial(g.kafka), request).(*kmsg.ProduceResponse).Topics[0].Partitions[0]
		if response.ErrorCode != kerr.InvalidRecord.Code || !strings.Contains(*response.ErrorMessage, words) {
			t.Errorf("%q: got %+v, want %q", value, response, words)
		}
	}

	producer, err := kgo.NewClient(kgo.SeedBrokers(g.kafka), kgo.DefaultProduceTopic("orders"))
	if err != nil {
		t.Fatal(err)
	}
	defer producer.Close()
	if err := producer.ProduceSync(t.Context(), &kgo.Record{Value: frame(old)}, &kgo.Record{Key: []byte("k")}).FirstErr(); err != nil {
		t.Error(err)
	}
	if err := producer.ProduceSync(t.Context(), &kgo.Record{Value: []byte("{}")}).FirstErr(); !errors.Is(err, kerr.InvalidRecord) {
		t.Errorf("JSON from a Kafka producer: %v", err)
	}

	for id, status := range map[int]int{old: 200, other: 422} {
		body := `{"records":[{"value":"` + base64.StdEncoding.EncodeToString(frame(id)) + `"}]}`
		g.wantResponse(status, "", "orders", body, "Content-Type: application/vnd.kafka.binary.v2+json")
	}
	g.wantDecoded("orders", `{"id":1,"note":null}`, `{"id":1,"note":null}`, "tombstone")
}

func TestTheIDGoesIntoAHeaderIfTheSettingsSaySo(t *testing.T) {
	g := newGoverned(t, "--value-schema", "latest", "-X", "value.schema.id.serializer=HeaderSchemaIdSerializer")
	g.register("orders-value", registry.TypeAvro, orderV2)
	g.mustPost("orders", `{"value":{"id":1},"headers":[{"key":"a","value":"b"}]}`, asEnvelope)
	g.wantDecoded("orders", `{"id":1,"state":"new"}`)

	sent := g.sent("orders")[0]
	if len(sent.Headers) != 2 || sent.Headers[0].Key != "a" || sent.Value[0] == 0 {
		t.Fatalf("the record has the headers %q and the value %q", sent.Headers, sent.Value)
	}

	producer, err := kgo.NewClient(kgo.SeedBrokers(g.kafka))
	if err != nil {
		t.Fatal(err)
	}
	defer producer.Close()
	if err := producer.ProduceSync(t.Context(), &kgo.Record{Topic: "orders", Value: sent.Value, Headers: sent.Headers}).FirstErr(); err != nil {
		t.Error(err)
	}
}

func TestRESTProxysClientsNameTheirSchemas(t *testing.T) {
	g := newGoverned(t)
	const price = `{"type":"record","name":"Price","fields":[{"name":"n","type":["null","int"]},` +
		`{"name":"d","type":{"type":"bytes","logicalType":"decimal","precision":4,"scale":2}}]}`
	const records = `"records":[{"key":17,"value":{"n":{"int":5},"d":"2"}}]}`
	withTexts := `{"key_schema":"\"int\"","value_schema":` + strconv.Quote(price) + `,` + records
	g.wantResponse(422, "--register", "orders", withTexts, asAvro)

	g.stop()
	g.flags = append(g.flags, "--register")
	g.start(g.flags...)
	const ids = `"key_schema_id":1,"value_schema_id":2}`
	g.wantResponse(200, ids, "orders", withTexts, asAvro, "Idempotency-Key: 1")
	g.wantResponse(200, ids, "orders", `{"key_schema_id":"1","value_schema_id":2,`+records, asAvro)

	g.wantResponse(422, "42201", "orders", `{"value_schema_id":2,`+records, asAvro)
	g.wantResponse(422, "42202", "orders", `{"key_schema_id":1,`+records, asAvro)
	g.wantResponse(422, "42203", "orders", `{"value_schema_id":2,"records":[{"value":{"n":1}}]}`, asAvro)
	g.wantResponse(422, "not a version of the subject orders-value", "orders", `{"key_schema_id":1,"value_schema_id":1,`+records, asAvro)
	g.wantResponse(422, "42205", "orders", `{"value_schema":"{","records":[{"value":1}]}`, asAvro)
	g.wantResponse(422, "has the type AVRO", "orders", `{"key_schema_id":1,"value_schema_id":2,`+records, "Content-Type: application/vnd.kafka.protobuf.v2+json")
	g.wantResponse(400, "want a number", "orders", `{"value_schema_id":"x",`+records, asAvro)

	g.restartWithoutRegistry()
	g.wantResponse(200, ids, "orders", withTexts, asAvro, "Idempotency-Key: 1")
	g.wantResponse(200, ids, "orders", withTexts, asAvro, "Idempotency-Key: 2")
	g.wantDecoded("orders", slices.Repeat([]string{`{"n":5,"d":0.50}`}, 3)...)
}

func TestACloudEventKeepsItsAttributes(t *testing.T) {
	g := newGoverned(t, "--value-schema", "orders=latest")
	g.register("orders-value", registry.TypeAvro, orderV2)
	attributes := []string{asJSON, "ce-specversion: 1.0", "CE-Source: /shop/%E2%82%AC", `ce-type: "paid 5%"`, "Idempotency-Key: 1"}

	for topic, contentType := range map[string]string{"small": "application/json", "orders": "application/octet-stream"} {
		g.mustPost(topic, `{"id":1}`, append(attributes, "ce-id: 17")...)
		g.wantResponse(200, `"repeated":true`, topic, `{"id":1}`, append(attributes, "ce-id: 17")...)
		g.wantResponse(422, "other records", topic, `{"id":1}`, append(attributes, "ce-id: 18")...)

		want := `[{ce_id 17} {ce_source /shop/€} {ce_specversion 1.0} {ce_type paid 5%} {content-type ` + contentType + `}]`
		if sent := g.sent(topic); len(sent) != 1 || fmt.Sprintf("%s", sent[0].Headers) != want {
			t.Errorf("%s has %d records, the first with %s; want %s", topic, len(sent), sent[0].Headers, want)
		}
	}
}

func TestTextGetsAHintIfTheSettingsNameARegistrysSerializer(t *testing.T) {
	r := newRig(t, "-X", "value.serializer=io.confluent.kafka.serializers.KafkaAvroSerializer")
	const hint = "add --value-schema latest"
	r.mustPost("orders", "\x00\x00\x00\x00\x01\x02", "Idempotency-Key: 1")
	r.mustPost("small", "{}", "Idempotency-Key: 2")
	r.mustPost("small", "{}", "Idempotency-Key: 3")

	r.stop()
	if log := r.log.String(); strings.Count(log, hint) != 1 || !strings.Contains(log, "topic=small") {
		t.Errorf("want one hint, for the topic small:\n%s", log)
	}
}
