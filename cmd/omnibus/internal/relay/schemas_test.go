package relay

import (
	"context"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
	embedded "github.com/omnibus-kafka/omnibus/embedded/registry"
	"github.com/omnibus-kafka/omnibus/internal/sim/pgtest"
	"github.com/omnibus-kafka/omnibus/internal/testutil"
	"github.com/omnibus-kafka/omnibus/kafkatest"
	"github.com/omnibus-kafka/omnibus/registry"
	"github.com/omnibus-kafka/omnibus/sqloutbox"
)

// relayRows runs the command until it has handled rows. It returns the cluster and the log.
func relayRows(t *testing.T, rows []omnibus.Record, flags ...string) (*kafkatest.Cluster, string) {
	t.Helper()
	server, cluster := pgtest.Start(t), kafkatest.Start(t, kafkatest.Nodes(1), kafkatest.AutoCreate(1))
	db := server.Open()
	defer db.Close()
	if err := sqloutbox.DefaultTable.CreateWith(t.Context(), db, sqloutbox.CreateOptions{}); err != nil {
		t.Fatal(err)
	}
	if err := sqloutbox.Insert(t.Context(), db, rows...); err != nil {
		t.Fatal(err)
	}

	log, err := os.Create(filepath.Join(t.TempDir(), "log"))
	if err != nil {
		t.Fatal(err)
	}
	defer log.Close()
	cmd := NewCmdRelay(&cli.Factory{IO: &cli.IO{Out: io.Discard, Err: log}, Getenv: func(string) string { return "" }})
	cmd.SetArgs(append([]string{server.URL(), "--brokers", cluster.Brokers()[0]}, flags...))

	ctx, end := context.WithCancel(t.Context())
	defer end()
	ended := make(chan error, 1)
	go func() { ended <- cmd.ExecuteContext(ctx) }()
	testutil.Eventually(t, "the outbox is empty", func() bool {
		left := 0
		return len(ended) > 0 || db.QueryRow(`select count(*) from omnibus_outbox`).Scan(&left) == nil && left == 0
	})
	end()
	if err := <-ended; err != nil {
		t.Fatal(err)
	}

	text, err := os.ReadFile(log.Name())
	if err != nil {
		t.Fatal(err)
	}
	return cluster, string(text)
}

func TestRowsAreEncodedByTheRulesOfProduce(t *testing.T) {
	t.Parallel()
	server, err := embedded.Open(embedded.Config{})
	if err != nil {
		t.Fatal(err)
	}
	defer server.Close()
	client, err := registry.New(registry.Config{URLs: []string{server.URL()}})
	if err != nil {
		t.Fatal(err)
	}
	if _, err := client.Register(t.Context(), "orders-value", &registry.Schema{
		Text: `{"type":"record","name":"Order","fields":[{"name":"hash","type":"bytes"}]}`,
	}); err != nil {
		t.Fatal(err)
	}

	rows := []omnibus.Record{{Topic: "orders", Value: []byte(`{"hash":"\\x01ff"}`)}, {Topic: "orders", Value: []byte(`{"hash":"a"}`)}}
	cluster, log := relayRows(t, rows, "--registry", server.URL(), "--value-schema", "latest")
	if sent := cluster.Records("orders")[0]; len(sent) != 1 || string(sent[0].Value) != "\x00\x00\x00\x00\x01\x02a" {
		t.Errorf("the topic has %d records, want the second row in Avro", len(sent))
	}
	if !strings.Contains(log, "could be hexadecimal") {
		t.Errorf("the log does not say why the first row was rejected:\n%s", log)
	}
}

func TestTextGetsAHintIfTheSettingsNameARegistrysSerializer(t *testing.T) {
	t.Parallel()
	rows := []omnibus.Record{{Topic: "serialized", Value: []byte("\x00\x00\x00\x00\x01\x02")}, {Topic: "text", Value: []byte("{}")}, {Topic: "text", Value: []byte("{}")}}
	_, log := relayRows(t, rows, "-X", "value.serializer=io.confluent.kafka.serializers.KafkaAvroSerializer")
	if strings.Count(log, "WARN") != 1 || !strings.Contains(log, "add --value-schema latest") || !strings.Contains(log, "topic=text") {
		t.Errorf("want one hint, for the topic text:\n%s", log)
	}
}
