//go:build cgo && (linux || darwin)

package schemas

import (
	"context"
	"syscall"
	"testing"
	"time"

	"github.com/confluentinc/confluent-kafka-go/v2/schemaregistry"
	confluent "github.com/confluentinc/confluent-kafka-go/v2/schemaregistry/serde"
	"github.com/confluentinc/confluent-kafka-go/v2/schemaregistry/serde/avrov2"
	"github.com/confluentinc/confluent-kafka-go/v2/schemaregistry/serde/jsonschema"
	"github.com/confluentinc/confluent-kafka-go/v2/schemaregistry/serde/protobuf"
	"github.com/twmb/franz-go/pkg/sr/srfake"

	"github.com/omnibus-kafka/omnibus/bench/internal/orders"
	"github.com/omnibus-kafka/omnibus/registry"
	"github.com/omnibus-kafka/omnibus/serde"
)

type line struct {
	SKU      string  `avro:"sku" json:"sku"`
	Quantity int32   `avro:"quantity" json:"quantity"`
	Price    float64 `avro:"price" json:"price"`
}

type order struct {
	ID       int64   `avro:"id" json:"id"`
	Customer string  `avro:"customer" json:"customer"`
	At       int64   `avro:"at" json:"at"`
	Lines    []line  `avro:"lines" json:"lines"`
	Note     *string `avro:"note" json:"note,omitempty"`
	Paid     bool    `avro:"paid" json:"paid"`
}

const avroSchema = `{"type":"record","name":"Order","fields":[
	{"name":"id","type":"long"},{"name":"customer","type":"string"},{"name":"at","type":"long"},
	{"name":"lines","type":{"type":"array","items":{"type":"record","name":"Line","fields":[
		{"name":"sku","type":"string"},{"name":"quantity","type":"int"},{"name":"price","type":"double"}]}}},
	{"name":"note","type":["null","string"],"default":null},{"name":"paid","type":"boolean"}]}`

const jsonSchema = `{"$schema":"http://json-schema.org/draft-07/schema#","title":"Order","type":"object","additionalProperties":false,
	"required":["id","customer","at","lines","paid"],"properties":{
	"id":{"type":"integer","minimum":1},"customer":{"type":"string","minLength":1,"maxLength":100},"at":{"type":"integer"},
	"note":{"type":"string"},"paid":{"type":"boolean"},
	"lines":{"type":"array","minItems":1,"items":{"type":"object","additionalProperties":false,"required":["sku","quantity","price"],"properties":{
		"sku":{"type":"string","pattern":"^[A-Z]{3}-[0-9]+$"},"quantity":{"type":"integer","minimum":1},"price":{"type":"number","minimum":0}}}}}}`

func value() order {
	return order{ID: 1234567, Customer: "Ada Lovelace", At: 1700000000000, Note: new("leave it at the door"), Paid: true,
		Lines: []line{{"ABC-1", 2, 9.99}, {"ABC-22", 1, 120}, {"XYZ-333", 10, 0.5}}}
}

func message() *orders.Order {
	v := value()
	m := &orders.Order{Id: v.ID, Customer: v.Customer, At: v.At, Note: *v.Note, Paid: v.Paid}
	for _, l := range v.Lines {
		m.Lines = append(m.Lines, &orders.Line{Sku: l.SKU, Quantity: l.Quantity, Price: l.Price})
	}
	return m
}

// contest compares one type of schema: our serializer and the other one.
type contest struct {
	name         string
	ours, theirs func() ([]byte, error)
	read         func([]byte) string
}

func contests(t testing.TB) []contest {
	fake := srfake.New()
	t.Cleanup(fake.Close)
	client, err := registry.New(registry.Config{URLs: []string{fake.URL()}})
	if err != nil {
		t.Fatal(err)
	}
	for subject, s := range map[string]*registry.Schema{"avro-value": {Text: avroSchema}, "json-value": {Type: registry.TypeJSONSchema, Text: jsonSchema}} {
		if _, err := client.Register(context.Background(), subject, s); err != nil {
			t.Fatal(err)
		}
	}
	there, err := schemaregistry.NewClient(schemaregistry.NewConfig(fake.URL()))
	if err != nil {
		t.Fatal(err)
	}
	avroConfig := avrov2.NewSerializerConfig()
	avroConfig.AutoRegisterSchemas, avroConfig.UseSchemaID = false, 1
	protoConfig := protobuf.NewSerializerConfig()
	protoConfig.CacheSchemas = true
	jsonConfig := jsonschema.NewSerializerConfig()
	jsonConfig.AutoRegisterSchemas, jsonConfig.UseSchemaID, jsonConfig.EnableValidation = false, 2, true
	for id := 1; id <= 2; id++ {
		if s, err := client.ByID(context.Background(), id); err != nil {
			t.Fatal(err)
		} else if s.Type == registry.TypeAvro {
			avroConfig.UseSchemaID = id
		} else {
			jsonConfig.UseSchemaID = id
		}
	}
	avro, err := avrov2.NewSerializer(there, confluent.ValueSerde, avroConfig)
	if err != nil {
		t.Fatal(err)
	}
	proto, err := protobuf.NewSerializer(there, confluent.ValueSerde, protoConfig)
	if err != nil {
		t.Fatal(err)
	}
	json, err := jsonschema.NewSerializer(there, confluent.ValueSerde, jsonConfig)
	if err != nil {
		t.Fatal(err)
	}
	read := func(framed []byte) string {
		text, err := client.Decode(serde.Meta{}, framed)
		if err != nil {
			t.Error(err)
		}
		return string(text)
	}
	v, m := value(), message()
	return []contest{
		{"avro", write(registry.Avro[order](client), "avro", v), func() ([]byte, error) { return avro.Serialize("avro", &v) }, read},
		{"protobuf", write(registry.Protobuf[*orders.Order](client), "proto", m), func() ([]byte, error) { return proto.Serialize("proto", m) }, read},
		{"json", write(registry.JSONSchema[order](client), "json", v), func() ([]byte, error) { return json.Serialize("json", &v) }, read},
	}
}

// write returns a function that calls a serializer as a producer does: with one context, and with reused memory.
func write[T any](s serde.Serializer[T], topic string, v T) func() ([]byte, error) {
	scratch, m := make([]byte, 0, 1024), serde.Meta{Context: context.Background(), Topic: topic, Headers: new(serde.Headers)}
	return func() ([]byte, error) { return s(scratch, m, v) }
}

func cpuTime() time.Duration {
	var used syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &used); err != nil {
		return 0
	}
	return time.Duration(used.Utime.Nano() + used.Stime.Nano())
}

func BenchmarkSerializers(b *testing.B) {
	for _, c := range contests(b) {
		if _, err := c.theirs(); err != nil { // this also registers the schema
			b.Fatal(err)
		}
		for _, side := range []struct {
			name  string
			write func() ([]byte, error)
		}{{"omnibus", c.ours}, {"confluent-kafka-go", c.theirs}} {
			b.Run(c.name+"/"+side.name, func(b *testing.B) {
				b.ReportAllocs()
				begin := cpuTime()
				for b.Loop() {
					if _, err := side.write(); err != nil {
						b.Fatal(err)
					}
				}
				b.ReportMetric(float64(cpuTime()-begin)/float64(b.N), "cpu-ns/record")
			})
		}
	}
}

func TestBothSerializersWriteTheSameValue(t *testing.T) {
	if testing.Short() {
		t.Skip("other people's code")
	}
	for _, c := range contests(t) {
		theirs, err := c.theirs()
		if err != nil {
			t.Fatal(err)
		}
		ours, err := c.ours()
		if err != nil {
			t.Fatal(err)
		}
		if a, b := c.read(ours), c.read(theirs); a == "" || a != b {
			t.Errorf("%s: %s, want what they write, %s", c.name, a, b)
		}
	}
}
