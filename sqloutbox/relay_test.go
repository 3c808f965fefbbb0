package sqloutbox_test

import (
	"bytes"
	"context"
	"database/sql"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/embedded"
	"github.com/omnibus-kafka/omnibus/internal/sim"
	"github.com/omnibus-kafka/omnibus/internal/sim/model"
	"github.com/omnibus-kafka/omnibus/internal/sim/pgtest"
	"github.com/omnibus-kafka/omnibus/internal/testutil"
	"github.com/omnibus-kafka/omnibus/kafkatest"
	"github.com/omnibus-kafka/omnibus/sqloutbox"
)

// outbox is a database with an outbox, and a broker.
type outbox struct {
	*testing.T
	server *pgtest.Server
	db     *sql.DB
	broker *embedded.Broker
}

func newOutbox(t *testing.T) *outbox {
	t.Helper()
	return newOutboxOn(t, pgtest.Start(t))
}

func newOutboxOn(t *testing.T, server *pgtest.Server) *outbox {
	t.Helper()
	o := &outbox{T: t, server: server, db: server.Open()}
	t.Cleanup(func() { o.db.Close() })
	broker, err := embedded.Open(embedded.Config{Dir: t.TempDir(), NoSync: true})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { broker.Close() })
	o.broker = broker
	return o
}

// relay runs a relay for the default table until end is called. end waits until the relay has ended.
func (o *outbox) relay() (end func()) { return o.relayTable("") }

func (o *outbox) relayTable(table sqloutbox.Table) (end func()) {
	return o.run(&sqloutbox.Relay{Table: table, Again: true})
}

func (o *outbox) run(r *sqloutbox.Relay) (end func()) {
	ctx, cancel := context.WithCancel(context.Background())
	ended := make(chan error, 1)
	r.DB = o.db
	if r.Config.Brokers == nil {
		r.Config.Brokers = []string{o.broker.Addr()}
	}
	go func() { ended <- r.Run(ctx) }()
	return func() {
		cancel()
		if err := <-ended; err != nil {
			o.Error(err)
		}
	}
}

// read reads count records of a topic.
func (o *outbox) read(topic string, count int) []*kgo.Record {
	o.Helper()
	// The first fetch may ask for empty partitions only, and would then hold up the others for 5 seconds.
	client, err := kgo.NewClient(kgo.SeedBrokers(o.broker.Addr()), kgo.ConsumeTopics(topic), kgo.FetchMaxWait(100*time.Millisecond))
	if err != nil {
		o.Fatal(err)
	}
	defer client.Close()
	ctx, cancel := context.WithTimeout(o.Context(), testutil.Timeout)
	defer cancel()
	var records []*kgo.Record
	for len(records) < count && ctx.Err() == nil {
		records = append(records, client.PollFetches(ctx).Records()...)
	}
	if len(records) != count {
		for _, r := range records[:min(len(records), 10)] {
			o.Logf("offset %d, epoch %d: %.20q", r.Offset, r.ProducerEpoch, r.Value)
		}
		o.Fatalf("%s has %d records, want %d", topic, len(records), count)
	}
	return records
}

func (o *outbox) create() {
	o.Helper()
	if err := sqloutbox.DefaultTable.CreateWith(o.Context(), o.db, sqloutbox.CreateOptions{}); err != nil {
		o.Fatal(err)
	}
}

// count returns the number of rows in a table.
func (o *outbox) count(table string) (rows int) {
	o.Helper()
	if err := o.db.QueryRow(`select count(*) from ` + table).Scan(&rows); err != nil {
		o.Fatal(err)
	}
	return rows
}

// awaitEmpty waits until the relay has removed all rows.
func (o *outbox) awaitEmpty() {
	o.Helper()
	testutil.Eventually(o, "the outbox is empty", func() bool { return o.count("omnibus_outbox") == 0 })
}

func TestCommittedRowsArriveInTheirOrderAndAreDeleted(t *testing.T) {
	t.Parallel()
	o := newOutboxOn(t, pgtest.StartEvenIfShort(t))
	o.create()
	end := o.relay()
	defer end()
	const transactions, each = 100, 20
	for i := range transactions {
		tx, err := o.db.Begin()
		if err != nil {
			t.Fatal(err)
		}
		for j := range each {
			err := sqloutbox.Insert(t.Context(), tx, omnibus.Record{
				Topic: "orders", Key: fmt.Append(nil, j), Value: fmt.Append(nil, i),
				Headers: []omnibus.Header{{Key: "n", Value: []byte{0, byte(j)}}, {Key: "none"}},
			})
			if err != nil {
				t.Fatal(err)
			}
		}
		if i%10 == 9 {
			err = tx.Rollback()
		} else {
			err = tx.Commit()
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	last := make(map[string]int)
	for _, r := range o.read("orders", transactions*each*9/10) {
		n := 0
		fmt.Sscan(string(r.Value), &n)
		if before, seen := last[string(r.Key)]; seen && n <= before {
			t.Fatalf("key %s has %d behind %d", r.Key, n, before)
		}
		last[string(r.Key)] = n
		if len(r.Headers) != 2 || r.Headers[0].Value[0] != 0 || r.Headers[1].Value != nil {
			t.Fatalf("headers %v", r.Headers)
		}
	}
	o.awaitEmpty()
}

func TestRowsWithLargeKeysAreAllSent(t *testing.T) {
	t.Parallel()
	o := newOutbox(t)
	o.create()
	o.exec(`insert into omnibus_outbox (topic, key, value, partition)
		select 'orders', repeat('k', 100000)::bytea, i::text::bytea, 0 from generate_series(0, 29) i`)
	defer o.relay()()
	for i, r := range o.read("orders", 30) {
		if string(r.Value) != fmt.Sprint(i) {
			t.Errorf("record %d is %q", i, r.Value)
		}
	}
}

// A relay sends all rows that a killed one left, whatever its version was.
func TestTablesOfEachFormatGoOn(t *testing.T) {
	t.Parallel()
	stored, err := filepath.Glob("testdata/format-[123].sql") // format 4 needs a registry
	if err != nil || len(stored) == 0 {
		t.Fatal("no samples", err)
	}
	for _, path := range stored {
		t.Run(filepath.Base(path), func(t *testing.T) {
			o := newOutbox(t)
			text, err := os.ReadFile(path)
			if err != nil {
				t.Fatal(err)
			}
			if _, err := o.db.Exec(string(text)); err != nil {
				t.Fatal(err)
			}
			log := new(logged)
			// It sends to another cluster, so it is not known what the sample's cluster had after the marks.
			defer o.run(&sqloutbox.Relay{Again: true, Config: omnibus.Config{Logger: log.logger()}})()
			for i, r := range o.read("orders", 8) {
				if len(r.Headers) != 1 || string(r.Headers[0].Value) != "counted" {
					t.Errorf("record %d has headers %v", i, r.Headers)
				}
			}
			o.awaitEmpty()
			if refused := o.count("omnibus_outbox_refused"); refused != 1 {
				t.Errorf("%d rows were refused, want 1", refused)
			}
			if log.has("rows were updated") {
				t.Error("the rows do not have the checksums of the sample")
			}
		})
	}
}

func TestARowThatIsNoRecordHoldsUpNoOther(t *testing.T) {
	t.Parallel()
	o := newOutbox(t)
	o.create()
	_, err := o.db.Exec(`insert into omnibus_outbox (topic, value, headers) values
		('orders', 'first', null), ('orders', 'bad', '["a"]'), ('orders', decode(repeat('00', 2000000), 'hex'), null),
		('or/ders', 'bad', null), ('__consumer_offsets', 'bad', null), ('orders', 'last', '{"n": 1, "a": "b"}');
		update omnibus_outbox set created_at = 'infinity' where value = 'last'`)
	if err != nil {
		t.Fatal(err)
	}
	defer o.relay()()
	if records := o.read("orders", 2); string(records[0].Value) != "first" || string(records[1].Headers[0].Value) != "1" {
		t.Errorf("got %v", records)
	}
	o.awaitEmpty()
	if refused := o.count("omnibus_outbox_refused"); refused != 4 {
		t.Errorf("%d rows were refused, want 4", refused)
	}
}

func TestARowForAPartitionThatDoesNotExistIsRefused(t *testing.T) {
	t.Parallel()
	o := newOutbox(t)
	o.create()
	_, err := o.db.Exec(`insert into omnibus_outbox (topic, value, partition) values ('orders', 'first', 0), ('orders', 'stuck', 9), ('orders', 'stuck', -5), ('orders', 'last', 0)`)
	if err != nil {
		t.Fatal(err)
	}
	defer o.relay()()
	o.read("orders", 2)
	o.awaitEmpty()
	if refused := o.count("omnibus_outbox_refused"); refused != 2 {
		t.Errorf("%d rows were refused, want 2", refused)
	}
}

// A long transaction has small ids. The relay must not skip them because of other rows.
func TestATransactionThatLastsKeepsItsPlaceInTheOrderOfAKey(t *testing.T) {
	t.Parallel()
	o := newOutbox(t)
	o.create()
	defer o.relay()()
	insert := func(tx sqloutbox.Execer, key string, n int) {
		err := sqloutbox.Insert(t.Context(), tx, omnibus.Record{Topic: "orders", Key: []byte(key), Value: fmt.Append(nil, n)})
		if err != nil {
			t.Fatal(err)
		}
	}
	const rounds, others = 4, 120 // longer than searches for new rows begin at the transaction's ids
	for i := range rounds {
		tx, err := o.db.Begin()
		if err != nil {
			t.Fatal(err)
		}
		insert(tx, "slow", 2*i)
		for range others {
			insert(o.db, "quick", 0)
			time.Sleep(10 * time.Millisecond)
		}
		if err := tx.Commit(); err != nil {
			t.Fatal(err)
		}
		insert(o.db, "slow", 2*i+1)
	}
	var slow []string
	for _, r := range o.read("orders", rounds*(others+2)) {
		if string(r.Key) == "slow" {
			slow = append(slow, string(r.Value))
		}
	}
	if got := strings.Join(slow, " "); got != "0 1 2 3 4 5 6 7" {
		t.Errorf("the key has %s", got)
	}
}

// dialLate makes connections that delay the commits of changes, and their answers. So much can happen before other sessions
// see a commit, and before the committing session knows of it.
func dialLate(ctx context.Context, network, address string) (net.Conn, error) {
	conn, err := new(net.Dialer).DialContext(ctx, network, address)
	if err != nil {
		return nil, err
	}
	return &lateConn{Conn: conn}, nil
}

// pgxCommit is the end of the message with which pgx commits.
var pgxCommit = []byte("commit\x00")

func (o *outbox) commitLate() {
	o.Helper()
	o.db = sql.OpenDB(o.server.Connector(dialLate))
	o.Cleanup(func() { o.db.Close() })
}

type lateConn struct {
	net.Conn
	changes bool // there were changes in this transaction
	late    atomic.Bool
}

func (c *lateConn) Write(request []byte) (int, error) {
	commits := bytes.HasSuffix(request, pgxCommit)
	late := commits && c.changes
	c.changes = !commits && (c.changes || slices.ContainsFunc([]string{"insert into", "update ", "delete from"}, func(verb string) bool {
		return bytes.Contains(request, []byte(verb))
	}))
	if c.late.Store(late); late {
		time.Sleep(50 * time.Millisecond)
	}
	return c.Conn.Write(request)
}

func (c *lateConn) Read(answer []byte) (int, error) {
	if c.late.Swap(false) {
		time.Sleep(50 * time.Millisecond)
	}
	return c.Conn.Read(answer)
}

func TestStatusSaysWhyRowsWait(t *testing.T) {
	t.Parallel()
	o := newOutbox(t)
	o.create()
	defer o.relay()()
	o.broker.Close()
	o.exec(`insert into omnibus_outbox (topic) values ('orders')`)
	o.awaitTrouble(o.broker.Addr())
}

func TestStatusSaysThatTheRelayMayNotReadTheTopic(t *testing.T) {
	t.Parallel()
	o := newOutbox(t)
	o.create()
	topics := kafkatest.Start(t, kafkatest.Topic("orders", 1))
	topics.Fail(kafkatest.DescribeProducers, kerr.TopicAuthorizationFailed.Code, kafkatest.Always)
	o.exec(`insert into omnibus_outbox (topic) values ('orders')`)
	defer o.run(&sqloutbox.Relay{Config: omnibus.Config{Brokers: topics.Brokers()}})()
	o.awaitTrouble("Read")
}

func TestStatusSaysThatKafkaHasLostRows(t *testing.T) {
	t.Parallel()
	o := newOutbox(t)
	o.create()
	cluster, err := sim.Start(sim.Options{Loopback: true})
	if err != nil {
		t.Fatal(err)
	}
	defer cluster.Close()
	cluster.AddTopic("orders", 1, sim.TopicOptions{})
	o.exec(`insert into omnibus_outbox (topic) values ('orders')`)
	defer o.run(&sqloutbox.Relay{Config: omnibus.Config{Brokers: cluster.Brokers(), MetadataMaxAge: time.Second}})()
	o.awaitRows(0)
	cluster.WithModel(func(now time.Time, m *model.Cluster) {
		m.Truncate(now, model.TopicPartition{Topic: "orders"}, 1, 0)
		m.Elect(now, model.TopicPartition{Topic: "orders"}, 1)
	})
	o.awaitTrouble("Kafka has lost rows")
}

// awaitTrouble waits until Status.Trouble contains a text.
func (o *outbox) awaitTrouble(text string) {
	o.Helper()
	testutil.Eventually(o, "the status says "+text, func() bool {
		s, err := sqloutbox.DefaultTable.Status(o.Context(), o.db)
		if err != nil {
			o.Fatal(err)
		}
		return strings.Contains(s.Trouble, text)
	})
}

func TestStatusSaysHowRowsOfATopicThatWasMadeAnewAreSent(t *testing.T) {
	t.Parallel()
	o := newOutbox(t)
	o.create()
	relay := func(partitions int) (end func()) {
		return o.run(&sqloutbox.Relay{Config: omnibus.Config{
			Brokers: kafkatest.Start(t, kafkatest.Topic("orders", partitions)).Brokers(),
		}})
	}
	end := relay(2)
	o.exec(`insert into omnibus_outbox (topic) values ('orders')`)
	o.awaitEmpty()
	end()
	o.exec(`insert into omnibus_outbox (topic) values ('orders')`)
	for _, partitions := range []int{2, 1} {
		end := relay(partitions)
		o.awaitTrouble("--on-doubt again")
		end()
		o.exec(`update omnibus_outbox_relay set trouble = ''`)
	}
}

func TestADatabaseThatWillNeverAnswerIsAnErrorAtTheStart(t *testing.T) {
	t.Parallel()
	server := pgtest.Start(t)
	for name, address := range map[string]string{
		"no such database": strings.Replace(server.URL(), "/postgres?", "/missing?", 1),
		"no TLS":           strings.Replace(server.URL(), "sslmode=disable", "sslmode=require", 1),
		"no such table":    server.URL(),
	} {
		db := pgtest.Open(t, address)
		defer db.Close()
		ctx, cancel := context.WithTimeout(t.Context(), testutil.Timeout)
		defer cancel()
		if err := (&sqloutbox.Relay{DB: db, Config: omnibus.Config{Brokers: []string{"127.0.0.1:1"}}}).Run(ctx); err == nil {
			t.Errorf("%s: the relay went on", name)
		}
	}
}

// A failover or a backup may restore a database that lacks the relay's last changes, and uses ids again.
func TestWhatIsNewToAnOlderDatabaseIsSent(t *testing.T) {
	t.Parallel()
	o := newOutbox(t)
	o.create()
	run := func(statements ...string) {
		t.Helper()
		for _, statement := range statements {
			if _, err := o.db.Exec(statement); err != nil {
				t.Fatalf("%s: %v", statement, err)
			}
		}
	}
	const insert = `insert into omnibus_outbox (topic, key, value) select 'orders', i::text::bytea, $$%s$$ from generate_series(1, %d) i`
	end := o.run(&sqloutbox.Relay{})
	run(fmt.Sprintf(insert, "kept", 20))
	o.read("orders", 20)
	o.awaitEmpty()
	end()
	tables := []string{"omnibus_outbox_order", "omnibus_outbox_relay"} // the outbox itself is empty
	for _, table := range tables {
		run("create table old_" + table + " as select * from " + table)
	}
	end = o.run(&sqloutbox.Relay{})
	run(fmt.Sprintf(insert, "lost", 30))
	o.read("orders", 50)
	o.awaitEmpty()
	end()
	for _, table := range tables {
		run("delete from "+table, "insert into "+table+" select * from old_"+table)
	}
	run("alter sequence omnibus_outbox_id_seq restart with 21", fmt.Sprintf(insert, "new", 40))
	defer o.run(&sqloutbox.Relay{})()
	o.read("orders", 90)
}

func TestRelay_LogsWhoWorksAndWhenTheDatabaseFails(t *testing.T) {
	t.Parallel()
	o := newOutbox(t)
	o.create()
	first, second := new(logged), new(logged)
	await := func(log *logged, text string) {
		t.Helper()
		testutil.Eventually(t, "the log has "+text, func() bool { return log.has(text) })
	}
	end := o.run(&sqloutbox.Relay{Config: omnibus.Config{Logger: first.logger()}})
	await(first, `msg=relaying outbox=omnibus_outbox relay="`)
	defer o.run(&sqloutbox.Relay{Config: omnibus.Config{Logger: second.logger()}})()
	await(second, `msg="standing by" outbox=omnibus_outbox relay="`)
	end()
	await(first, `msg="stopped relaying" outbox=omnibus_outbox relay="`)
	await(second, `msg=relaying`)
	o.server.Kill()
	await(second, `msg="lost the lease" outbox=omnibus_outbox relay="`)
	await(second, "cannot use the database")
	o.server.Run()
	await(second, "the database works again")
}

// The move blocks the heartbeat, as that of a row with hundreds of megabytes does.
func TestRelay_KeepsItsLeaseDuringASlowMove(t *testing.T) {
	t.Parallel()
	o, log := newOutbox(t), new(logged)
	o.create()
	o.exec(`create function slow() returns trigger language plpgsql as 'begin perform pg_sleep(7); return new; end'`,
		`create trigger slow before insert on omnibus_outbox_refused for each row execute function slow()`,
		`insert into omnibus_outbox (topic) values ('no topic'), ('orders')`)
	defer o.run(&sqloutbox.Relay{Config: omnibus.Config{Logger: log.logger()}})()
	o.awaitEmpty()
	if log.has("lost the lease") {
		t.Error("the relay has lost its lease")
	}
}
