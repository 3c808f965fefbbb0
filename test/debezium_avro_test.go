//go:build perf

package test

import (
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"testing"
	"time"

	"github.com/omnibus-kafka/omnibus/internal/testutil"
	"github.com/omnibus-kafka/omnibus/registry"
)

// apicurioVariable is the address of a running registry of Apicurio 2, which Debezium's converter needs.
const apicurioVariable = "OMNIBUS_TEST_APICURIO"

// An order has about 200 bytes of JSON.
const (
	orderEvents = `select '%s', i::text, jsonb_build_object('id', i, 'customer', 'customer-' || i, 'state', 'paid', 'total', i + 0.5,
		'items', i %% 9, 'express', i %% 2 = 0, 'note', left(repeat(md5(i::text), 3), 90)) from generate_series(1, %d) i`
	orderSchema = `{"type":"record","name":"Order","fields":[{"name":"id","type":"long"},{"name":"customer","type":"string"},
		{"name":"state","type":"string"},{"name":"total","type":"double"},{"name":"items","type":"int"},{"name":"express","type":"boolean"},
		{"name":"note","type":["null","string"],"default":null}]}`
)

// TestPerfAvroRelayBesideAConverter compares the relay with Debezium and an Avro converter, and with itself without a schema.
func TestPerfAvroRelayBesideAConverter(t *testing.T) {
	const rounds = 2
	rows, apicurio := debeziumRows(t), os.Getenv(apicurioVariable)
	if apicurio == "" {
		t.Skip(apicurioVariable + " is not set")
	}
	url := apicurio + "/apis/ccompat/v6"
	schemas, err := registry.New(registry.Config{URLs: []string{url}})
	if err != nil {
		t.Fatal(err)
	}
	defer http.DefaultClient.CloseIdleConnections() // the registry outlives the test

	program, c := buildCommand(t), onPostgres(t)
	c.events, c.timedEvent = orderEvents, ""
	java := append([]string{"-Dapicurio=" + apicurio}, c.start(program, buildDebezium(t))...)
	debeziumCPU, _ := c.measure("debezium", rows, exec.Command("java", java...))
	c.leaveDebezium(program)

	var avroCPU, avroTook, plainTook time.Duration
	for round := range rounds {
		_, took := c.measure(fmt.Sprint("plain", round), rows, c.relay(program))
		plainTook += took

		name := fmt.Sprint("avro", round)
		if _, err := schemas.Register(t.Context(), "outbox.event."+name+"-value", &registry.Schema{Text: orderSchema}); err != nil {
			t.Fatal(err)
		}
		cpu, took := c.measure(name, rows, c.relay(program, "--registry", url, "--value-schema", "latest"))
		avroCPU += cpu
		avroTook += took
	}

	cpuShare, rateShare := avroCPU.Seconds()/rounds/debeziumCPU.Seconds(), plainTook.Seconds()/avroTook.Seconds()
	testutil.Goal(t, cpuShare <= 1.0/3, "%.2f of Debezium's CPU time, want at most a third", cpuShare)
	testutil.Goal(t, rateShare >= 0.8, "%.2f of the rate without a schema, want at least 0.8", rateShare)
}
