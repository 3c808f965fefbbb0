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

	"github.com/omnibus-kafka/omnibus/internal/sim/mysqltest"
	"github.com/omnibus-kafka/omnibus/internal/sim/pgtest"
	"github.com/omnibus-kafka/omnibus/internal/testutil"
	"github.com/omnibus-kafka/omnibus/kafkatest"
)

// debeziumVariable is the number of rows that TestPerfRelayBesideDebezium sends. Without it the test is skipped. The figures
// in docs/benchmarks.md come from this test.
const debeziumVariable = "OMNIBUS_TEST_DEBEZIUM"

const (
	// compareRate is the number of rows per second while latencies are measured, for compareFor.
	compareRate = 500
	compareFor  = 10 * time.Second
	warmUpRows  = 100_000
)

// outboxTable is a table of events, and its column that rises.
type outboxTable struct{ name, serial string }

var (
	debeziumLayout = outboxTable{"outbox", "omnibus_id"}
	defaultLayout  = outboxTable{"omnibus_outbox", "id"}
)

// insert returns a statement for a query that returns an aggregate type, a key and a payload. Both layouts give the same record.
func (t outboxTable) insert(query string) string {
	if t == defaultLayout {
		return "insert into omnibus_outbox (topic, `key`, value, headers) select concat('outbox.event.', a), k, p, json_object('id', uuid()) " +
			"from (" + query + ") events (a, k, p)"
	}
	return "insert into outbox (aggregatetype, aggregateid, payload, type) select a, k, p, 'Paid' from (" + query + ") events (a, k, p)"
}

// compared is a database with outboxes. Two relays send the same events, one after the other.
type compared struct {
	*testing.T
	db    *sql.DB
	kafka *kafkatest.Kafka
	admin *kadm.Client

	url       string
	arguments []string        // of Debezium, after the brokers
	processes func() []string // of the database
	// events is a query for outboxTable.insert, with a format for the aggregate type and the number of rows. timedEvent is one for the
	// aggregate type and the number of one row. The last two may be "".
	events, timedEvent, afterDebezium string

	layouts []outboxTable // that omnibus sends
	order   string        // in which it sends them
	table   outboxTable   // the one that is being measured
}

// TestPerfRelayBesideDebezium measures both relays with the same database, table and rows, and one node of Kafka.
func TestPerfRelayBesideDebezium(t *testing.T) {
	rows := debeziumRows(t)
	program, classes := buildCommand(t), buildDebezium(t)
	t.Run("Postgres", func(t *testing.T) { onPostgres(t).compare(program, classes, rows) })
	products, err := mysqltest.Installed()
	if err != nil {
		t.Fatal(err)
	}
	for _, product := range slices.DeleteFunc(slices.Clone(products), mysqltest.Installation.IsMariaDB) {
		t.Run(product.Name, func(t *testing.T) { onMySQL(t, product).compare(program, classes, rows) })
	}
}

func debeziumRows(t *testing.T) int {
	text := os.Getenv(debeziumVariable)
	if text == "" {
		t.Skip(debeziumVariable + " is not set: it takes minutes, and downloads Debezium")
	}
	rows, err := strconv.Atoi(text)
	if err != nil {
		t.Fatal(debeziumVariable, ": ", err)
	}
	kafkatest.RequireKafka(t)
	return rows
}

func onPostgres(t *testing.T) *compared {
	server := pgtest.Start(t, "wal_level=logical")
	return &compared{
		T: t, db: server.Open(), url: server.URL(), arguments: []string{server.Port()},
		layouts:       []outboxTable{debeziumLayout},
		order:         "commit",
		events:        `select '%s', i::text, jsonb_build_object('n', i, 'text', repeat('x', 180)) from generate_series(1, %d) i`,
		timedEvent:    `select '%s', '%d', jsonb_build_object('timed', %[2]d)`,
		afterDebezium: `select pg_drop_replication_slot(slot_name) from pg_replication_slots`,
		processes: func() []string {
			out, err := exec.Command("pgrep", "-f", "--", "postgres .*-p "+server.Port()).Output()
			if err != nil {
				t.Fatal(err)
			}
			children, err := exec.Command("pgrep", "-P", strings.TrimSpace(string(out))).Output()
			if err != nil {
				t.Fatal(err)
			}
			return strings.Fields(string(out) + string(children))
		},
	}
}

func onMySQL(t *testing.T, product mysqltest.Installation) *compared {
	server := product.Start(t, "--innodb-buffer-pool-size=1G", "--innodb-redo-log-capacity=1G", "--performance-schema=on")
	name, db := server.NewDatabase(t)
	c := &compared{
		T: t, db: db, url: server.URL(name), arguments: []string{server.Port(), name},
		layouts: []outboxTable{defaultLayout, debeziumLayout},
		order:   "insert",
		events: `with recursive numbers (i) as (select 1 union all select i + 1 from numbers where i < %[2]d)
			select '%[1]s', i, json_object('n', i, 'text', repeat('x', 180)) from numbers`,
		timedEvent: `select '%s', '%d', json_object('timed', %[2]d)`,
		processes:  func() []string { return []string{strconv.Itoa(server.PID())} },
	}
	c.exec(`create user test@localhost identified by 'test'`)
	c.exec(`grant all on *.* to test@localhost`)
	return c
}

func (c *compared) exec(statement string) {
	c.Helper()
	if _, err := c.db.Exec(statement); err != nil {
		c.Fatal(err)
	}
}

// start starts Kafka, and returns the arguments of java that run Debezium.
func (c *compared) start(program, classes string) (java []string) {
	c.Cleanup(func() { c.db.Close() })
	c.kafka = kafkatest.StartKafka(c.T, 1)
	client, err := kgo.NewClient(kgo.SeedBrokers(c.kafka.Brokers()...))
	if err != nil {
		c.Fatal(err)
	}
	c.Cleanup(client.Close)
	c.admin = kadm.NewClient(client)

	c.initialize(program)
	c.initialize(program, "--layout", "debezium", "--table", debeziumLayout.name, "--order", "insert") // Debezium needs no numbers
	c.table = debeziumLayout
	return append([]string{"-Dorg.slf4j.simpleLogger.defaultLogLevel=warn", "-cp", classes, "Outbox", c.kafka.Brokers()[0]}, c.arguments...)
}

func (c *compared) initialize(program string, flags ...string) {
	if out, err := exec.Command(program, append([]string{"relay", "init", c.url}, flags...)...).CombinedOutput(); err != nil {
		c.Fatalf("relay init: %v\n%s", err, out)
	}
}

// leaveDebezium prepares the database for omnibus.
func (c *compared) leaveDebezium(program string) {
	if c.afterDebezium != "" {
		c.exec(c.afterDebezium)
	}
	c.initialize(program, "--layout", "debezium", "--table", debeziumLayout.name, "--order", c.order)
}

func (c *compared) relay(program string, flags ...string) *exec.Cmd {
	return exec.Command(program, append([]string{"relay", c.url, "--table", c.table.name, "--brokers", c.kafka.Brokers()[0]}, flags...)...)
}

func (c *compared) compare(program, classes string, rows int) {
	c.measure("debezium", rows, exec.Command("java", c.start(program, classes)...))
	c.leaveDebezium(program)
	for _, c.table = range c.layouts {
		c.measure("omnibus."+c.table.name, rows, c.relay(program))
	}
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
func (c *compared) measure(name string, rows int, relay *exec.Cmd) (cpu, took time.Duration) {
	c.Helper()
	topic := "outbox.event." + name
	c.kafka.CreateTopic(topic, 6, map[string]string{"message.timestamp.type": "LogAppendTime"})
	c.exec(`truncate ` + c.table.name)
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
	c.awaitDeletes(name)

	sendSignal(c.T, "STOP", process)
	c.insert(name, rows)
	cpu, databaseCPU, before := cpuOf(c.T, process), c.databaseCPU(), c.count(topic)
	sendSignal(c.T, "CONT", process)
	began := time.Now()
	c.await(topic, before+int64(rows))
	took = time.Since(began)
	c.awaitDeletes(name)
	cpu, databaseCPU = cpuOf(c.T, process)-cpu, c.databaseCPU()-databaseCPU
	c.Logf("%s: %.0f rows/s, %.1f µs of CPU a row (database %.1f), %s at most", name,
		float64(rows)/took.Seconds(), 1e6*cpu.Seconds()/float64(rows), 1e6*databaseCPU.Seconds()/float64(rows), peakOf(c.T, process))
	if c.timedEvent != "" {
		latencies := c.latencies(name, topic)
		c.Logf("%s: from commit to broker p50 %v, p99 %v", name, latencies[len(latencies)/2], latencies[len(latencies)*99/100])
	}
	return cpu, took
}

// awaitDeletes waits until omnibus has deleted the rows that it sent, which is a part of its cost.
func (c *compared) awaitDeletes(name string) {
	for left := name != "debezium"; left; time.Sleep(200 * time.Millisecond) {
		if err := c.db.QueryRow(`select coalesce(max(` + c.table.serial + `), 0) > 0 from ` + c.table.name).Scan(&left); err != nil {
			c.Fatal(err)
		}
	}
}

// insert commits rows of some 200 bytes, 1,000 in a transaction.
func (c *compared) insert(aggregate string, rows int) {
	c.Helper()
	for ; rows > 0; rows -= 1000 {
		c.exec(c.table.insert(fmt.Sprintf(c.events, aggregate, min(rows, 1000))))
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
	ctx, cancel := context.WithCancel(c.Context())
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
		c.exec(c.table.insert(fmt.Sprintf(c.timedEvent, aggregate, i)))
		committed[i] = time.Now()
	}
	defer time.AfterFunc(time.Minute, cancel).Stop()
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

// databaseCPU returns the CPU time of the database so far.
func (c *compared) databaseCPU() (total time.Duration) {
	c.Helper()
	for _, process := range c.processes() {
		total += cpuOf(c.T, process)
	}
	return total
}
