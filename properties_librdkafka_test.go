package omnibus

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"
)

// configMap has the shape of confluent-kafka-go's ConfigMap.
type (
	configValue any
	configMap   map[string]configValue
)

func partitionerOf(c Config) string { return partitionerName(&settings{Config: c}) }

func TestAConfigMapIsTranslated(t *testing.T) {
	c, notes, err := FromLibrdkafka(configMap{
		"metadata.broker.list": "a,b:1", "queue.buffering.max.ms": 20, "queue.buffering.max.kbytes": 1048576.0, "compression.codec": "lz4",
		"enable.idempotence": true, "max.block.ms": int64(7), "go.logs.channel": make(chan int),
		"default.topic.config": configMap{"message.timeout.ms": 60000},
	})
	if err != nil || c.Validate() != nil {
		t.Fatal(err, c.Validate())
	}
	got := fmt.Sprintln(c.Brokers, c.Linger, c.BufferBytes, c.Compression, c.MaxBlock, c.DeliveryTimeout, partitionerOf(c))
	if want := "[a:9092 b:1] 20ms 1073741824 lz4 7ms 1m0s consistent_random\n"; got != want {
		t.Errorf("got %swant %s", got, want)
	}
	if len(notes) != 1 || notes[0].Name != "go.logs.channel" {
		t.Errorf("notes %v, want one for the setting without effect", notes)
	}
}

func TestAConfigMapKeepsItsPartitioner(t *testing.T) {
	for want, given := range map[string]configMap{
		"consistent_random": {"bootstrap.servers": "a:1", "linger.ms": 5}, // Java has these names too
		"null":              {"partitioner": "murmur2_random"},
		"sarama-hash":       {"default.topic.config": configMap{"partitioner": "fnv1a_random"}},
	} {
		if c, _, err := FromLibrdkafka(given); err != nil || partitionerOf(c) != want {
			t.Errorf("%v: partitioner %s, error %v; want %s", given, partitionerOf(c), err, want)
		}
	}
}

func TestAllErrorsOfAConfigMapAreReportedWithoutSecrets(t *testing.T) {
	_, _, err := FromLibrdkafka(configMap{
		"sasl.pasword": canary, "sasl.password": []byte(canary), "client.id": nil, "queue.buffering.max.ms": time.Second,
		"enable.ssl.certificate.verification": false,
	})
	for _, want := range []string{"did you mean sasl.password?", "sasl.password is of type []uint8", "client.id is of type <nil>",
		`(queue.buffering.max.ms): Linger (linger.ms) is "1s"`, "an unverified broker"} {
		if text := fmt.Sprint(err); !strings.Contains(text, want) || strings.Contains(text, canary) {
			t.Errorf("got %s, want %s", text, want)
		}
	}
}

func TestAFileOfLibrdkafkaIsTranslatedUnlessItIsValidForJava(t *testing.T) {
	for _, test := range []struct{ file, partitioner, note, err string }{
		{file: "linger.ms=20\n", partitioner: "null"},
		{file: "queue.buffering.max.ms=20\nmessage.timeout.ms=30000\n", partitioner: "consistent_random"},
		{file: "compression.codec=lz4\nlinger.ms=0.5\n", partitioner: "consistent_random", note: "line 2: linger.ms: rounded up"},
		{file: "compression.codec=lz4\nclient.id=\"a\"\n", partitioner: "consistent_random", note: "line 2: client.id: "},
		{file: "go.delivery.reports=false\n", partitioner: "null", note: "partitioner: keys are partitioned as by Java's client"},
		{file: "ssl.ca.location=probe\npartitioner=murmur2_random\n", partitioner: "null"},
		{file: "ssl.ca.location=probe\n", err: "partitioner is not set: want"},
		{file: "compression.codec=lz4\nacks=some\n", err: "line 2: Acks (acks)"},
		{file: "compression.codec=lz4\nmax.block.ms=5\n", err: "did you mean compression.type?"},
	} {
		c, notes, err := ParseProperties(strings.NewReader(test.file))
		hasNote := slices.ContainsFunc(notes, func(n Note) bool { return strings.HasPrefix(n.String(), test.note) })
		switch {
		case test.err != "":
			if !strings.Contains(fmt.Sprint(err), test.err) {
				t.Errorf("%q: error %v, want %s", test.file, err, test.err)
			}
		case err != nil || partitionerOf(c) != test.partitioner || hasNote != (test.note != ""):
			t.Errorf("%+v: partitioner %s, notes %v, error %v", test, partitionerOf(c), notes, err)
		}
	}
}
