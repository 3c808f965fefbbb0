//go:build perf

package test

import (
	"context"
	"database/sql"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/omnibus-kafka/omnibus/internal/sim/pgtest"
	"github.com/omnibus-kafka/omnibus/internal/testutil"
	"github.com/omnibus-kafka/omnibus/kafkatest"
)

// debeziumVariable is the number of rows that TestPerfRelayBesideDebezium sends. Without it the test is skipped. The figures
// in docs/outbox.md come from this test.
const debeziumVariable = "OMNIBUS_TEST_DEBEZIUM"

const (
	// compareRate is the number of rows per second while latencies are measured, for compareFor.
	compareRate = 500
	compareFor  = 10 * time.Second
	warmUpRows  = 100_000
)

// compared is an outbox with the table layout of Debezium's event router. Two relays send its rows, one after the other.
type compared struct {
	*testing.T
	server *pgtest.Server
	db     *sql.DB
	kafka  *kafkatest.Kafka
	admin  *kadm.Client
}

// TestPerfRelayBesideDebezium measures both relays with the same Postgres, table and rows, and one node of Kafka.
func TestPerfRelayBesideDebezium(t *testing.T) {
	text := os.Getenv(debeziumVariable)
	if text == "" {
		t.Skip(debeziumVariable + " is not set: it takes minutes, and downloads Debezium")
	}
	rows, err := strconv.Atoi(text)
	if err != nil {
		t.Fatal(debeziumVariable, ": ", err)
	}
	kafkatest.RequireKafka(t)
	program, classes := buildCommand(t), buildDebezium(t)
	c := &compared{T: t, server: pgtest.Start(t, "wal_level=logical"), kafka: kafkatest.StartKafka(t, 1)}
	c.db = c.server.Open()
	t.Cleanup(func() { c.db.Close() })
	client, err := kgo.NewClient(kgo.SeedBrokers(c.kafka.Brokers()...))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(client.Close)
	c.admin = kadm.NewClient(client)
	if out, err := exec.Command(program, "relay", "init", c.server.URL(), "--layout", "debezium", "--table", "outbox").CombinedOutput(); err != nil {
		t.Fatalf("relay init: %v\n%s", err, out)
	}
	brokers := strings.Join(c.kafka.Brokers(), ",")
	c.measure("debezium", rows, exec.Command("java", "-Dorg.slf4j.simpleLogger.defaultLogLevel=warn", "-cp", classes, "Outbox", brokers, c.server.Port()))
	if _, err := c.db.Exec(`select pg_drop_replication_slot(slot_name) from pg_replication_slots`); err != nil {
		t.Fatal(err)
	}
	c.measure("omnibus", rows, exec.Command(program, "relay", c.server.URL(), "--table", "outbox", "--brokers", brokers))
}

// buildDebezium builds testdata/debezium and returns the class path.
func buildDebezium(t *testing.T) string {
	t.Helper()
	dir := t.TempDir()
	source, err := filepath.Abs("testdata/debezium")
	if err != nil {
		t.Fatal(err)
	}
	lib := filepath.Join(dir, "lib", "*")
	for _, args := range [][]string{
		{"mvn", "-q", "-B", "-f", filepath.Join(source, "pom.xml"), "dependency:copy-dependencies", "-DoutputDirectory=" + filepath.Dir(lib)},
		{"javac", "-cp", lib, "-d", dir, filepath.Join(source, "Outbox.java")},
	} {
		if out, err := exec.Command(args[0], args[1:]...).CombinedOutput(); err != nil {
			t.Fatalf("%s: %v\n%s", args, err, out)
		}
	}
	return lib + string(os.PathListSeparator) + dir
}

// measure runs a relay on rows that are already in the table, and then on rows that arrive at a steady rate.
func (c *compared) measure(name string, rows int, relay *exec.Cmd) {
	c.Helper()
	topic := "outbox.event." + name
	c.kafka.CreateTopic(topic, 6, map[string]string{"message.timestamp.type": "LogAppendTime"})
	if _, err := c.db.Exec(`truncate outbox`); err != nil {
		c.Fatal(err)
	}
	relay.Stderr = os.Stderr
	if err := relay.Start(); err != nil {
		c.Fatal(err)
	}
	defer func() {
		relay.Process.Kill()
		relay.Wait()
	}()
	process := strconv.Itoa(relay.Process.Pid)
	for c.count(topic) == 0 { // until the relay receives new rows
		c.insert(name, 1)
		time.Sleep(time.Second)
	}
	before := c.count(topic)
	c.insert(name, warmUpRows)
	c.await(topic, before+warmUpRows)

	sendSignal(c.T, "STOP", process)
	c.insert(name, rows)
	cpu, databaseCPU, before := cpuOf(c.T, process), c.databaseCPU(), c.count(topic)
	sendSignal(c.T, "CONT", process)
	began := time.Now()
	c.await(topic, before+int64(rows))
	took := time.Since(began)
	cpu, databaseCPU = cpuOf(c.T, process)-cpu, c.databaseCPU()-databaseCPU
	latencies := c.latencies(name, topic)
	c.Logf("%s: %.0f rows/s, %.1f µs of CPU a row (Postgres %.1f), %s at most; from commit to broker p50 %v, p99 %v", name,
		float64(rows)/took.Seconds(), 1e6*cpu.Seconds()/float64(rows), 1e6*databaseCPU.Seconds()/float64(rows),
		peakOf(c.T, process), latencies[len(latencies)/2], latencies[len(latencies)*99/100])
}

// insert commits rows of some 200 bytes, 1,000 in a transaction.
func (c *compared) insert(aggregate string, rows int) {
	c.Helper()
	for ; rows > 0; rows -= 1000 {
		_, err := c.db.Exec(`insert into outbox (aggregatetype, aggregateid, type, payload) select $1, (i % 1000)::text, 'Paid',
			jsonb_build_object('n', i, 'text', repeat('x', 180)) from generate_series(1, $2::integer) i`, aggregate, min(rows, 1000))
		if err != nil {
			c.Fatal(err)
		}
	}
}

func (c *compared) count(topic string) (records int64) {
	c.Helper()
	ends, err := c.admin.ListEndOffsets(c.Context(), topic)
	if err != nil {
		c.Fatal(err)
	}
	ends.Each(func(end kadm.ListedOffset) { records += end.Offset })
	return records
}

func (c *compared) await(topic string, records int64) {
	c.Helper()
	testutil.Eventually(c, fmt.Sprintf("%s has %d records", topic, records), func() bool { return c.count(topic) >= records })
}

// latencies returns the times from the commit of an insert until the broker had the record, sorted.
func (c *compared) latencies(aggregate, topic string) []time.Duration {
	c.Helper()
	client, err := kgo.NewClient(kgo.SeedBrokers(c.kafka.Brokers()...), kgo.ConsumeTopics(topic), kgo.ConsumeResetOffset(kgo.NewOffset().AtEnd()))
	if err != nil {
		c.Fatal(err)
	}
	defer client.Close()
	const rows = int(compareFor/time.Second) * compareRate
	ctx, cancel := context.WithTimeout(c.Context(), compareFor+time.Minute)
	defer cancel()
	arrived := make([]time.Time, rows)
	var reading sync.WaitGroup
	reading.Go(func() {
		for seen := 0; seen < rows && ctx.Err() == nil; {
			client.PollFetches(ctx).EachRecord(func(r *kgo.Record) {
				event := struct{ Timed *int }{}
				if json.Unmarshal(r.Value, &event) == nil && event.Timed != nil {
					arrived[*event.Timed] = r.Timestamp
					seen++
				}
			})
		}
	})
	time.Sleep(2 * time.Second) // so that it has reached the end of the topic
	committed := make([]time.Time, rows)
	ticker := time.NewTicker(time.Second / compareRate)
	defer ticker.Stop()
	for i := range rows {
		<-ticker.C
		_, err := c.db.Exec(`insert into outbox (aggregatetype, aggregateid, type, payload) values ($1, $2, 'Paid', $3)`,
			aggregate, strconv.Itoa(i), fmt.Sprintf(`{"timed": %d}`, i))
		if err != nil {
			c.Fatal(err)
		}
		committed[i] = time.Now()
	}
	reading.Wait()
	latencies := make([]time.Duration, rows)
	for i, at := range arrived {
		if at.IsZero() {
			c.Fatalf("row %d did not arrive", i)
		}
		latencies[i] = max(at.Sub(committed[i]).Round(time.Millisecond), 0)
	}
	slices.Sort(latencies)
	return latencies
}

// databaseCPU returns the CPU time of Postgres so far.
func (c *compared) databaseCPU() (total time.Duration) {
	c.Helper()
	out, err := exec.Command("pgrep", "-x", "postgres").Output()
	if err != nil {
		c.Fatal(err)
	}
	for process := range strings.FieldsSeq(string(out)) {
		total += cpuOf(c.T, process)
	}
	return total
}
