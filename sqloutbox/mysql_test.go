package sqloutbox_test

import (
	"bytes"
	"context"
	"database/sql"
	"fmt"
	"io"
	"log/slog"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/go-sql-driver/mysql"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/embedded"
	"github.com/omnibus-kafka/omnibus/internal/sim/mysqltest"
	"github.com/omnibus-kafka/omnibus/internal/testutil"
	"github.com/omnibus-kafka/omnibus/kafkatest"
	"github.com/omnibus-kafka/omnibus/sqloutbox"
)

// myOutbox is a database of MySQL or MariaDB, and a broker. Relays use an account with only the documented rights.
type myOutbox struct {
	*outbox
	server *mysqltest.Server
	name   string // of the database and of the account
	log    *logged
}

func newMyOutbox(t *testing.T, server *mysqltest.Server) *myOutbox {
	t.Helper()
	broker, err := embedded.Open(embedded.Config{Dir: t.TempDir(), NoSync: true})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { broker.Close() })
	o := &myOutbox{outbox: &outbox{T: t, broker: broker}, server: server, log: new(logged)}
	o.name, o.db = server.NewDatabase(t)
	o.exec(`create user `+o.name+`@localhost`, fmt.Sprintf(`grant select, insert, update, delete on %s.* to %[1]s@localhost`, o.name))
	return o
}

// account opens the database as the relay's account.
func (o *myOutbox) account(configure ...func(*mysql.Config)) *sql.DB {
	config := o.server.Config(o.name)
	config.User = o.name
	for _, f := range configure {
		f(config)
	}
	db := mysqltest.Open(config)
	o.Cleanup(func() { db.Close() })
	return db
}

// start completes a relay, and runs it until end is called or the test ends.
func (o *myOutbox) start(r *sqloutbox.Relay) (ended <-chan error, end func()) {
	if r.DB == nil {
		r.DB = o.account()
	}
	if r.Config.Brokers == nil {
		r.Config.Brokers = []string{o.broker.Addr()}
	}
	r.Config.Logger = slog.New(slog.NewTextHandler(io.MultiWriter(o.log, o.Output()), nil))
	ctx, cancel := context.WithCancel(context.Background())
	result := make(chan error, 1)
	go func() {
		result <- r.Run(ctx)
		close(result)
	}()
	end = func() {
		cancel()
		if err := <-result; err != nil {
			o.Error(err)
		}
	}
	o.Cleanup(end)
	return result, end
}

// rejects checks that a relay ends with an error that contains a text.
func (o *myOutbox) rejects(r *sqloutbox.Relay, text string) {
	o.Helper()
	ended, _ := o.start(r)
	o.awaitError(ended, text)
}

func (o *myOutbox) awaitError(ended <-chan error, text string) {
	o.Helper()
	select {
	case err := <-ended:
		if err == nil || !strings.Contains(err.Error(), text) {
			o.Errorf("got %v, want an error with %q", err, text)
		}
	case <-time.After(testutil.Timeout):
		o.Errorf("the relay goes on, want an error with %q", text)
	}
}

// insert writes events for partition 0 of the topic orders.
func (o *myOutbox) insert(tx sqloutbox.Execer, key string, values ...string) {
	o.Helper()
	var records []omnibus.Record
	for _, value := range values {
		records = append(records, omnibus.Record{Topic: "orders", Key: []byte(key), Value: []byte(value), Partition: omnibus.At(0)})
	}
	if err := sqloutbox.DefaultTable.MySQL().Insert(o.Context(), tx, records...); err != nil {
		o.Fatal(err)
	}
}

func (o *myOutbox) begin() *sql.Tx {
	o.Helper()
	tx, err := o.db.Begin()
	if err != nil {
		o.Fatal(err)
	}
	o.Cleanup(func() { tx.Rollback() })
	return tx
}

func (o *myOutbox) must(err error) {
	o.Helper()
	if err != nil {
		o.Fatal(err)
	}
}

// awaitRows waits until the status shows a number of rows.
func (o *myOutbox) awaitRows(rows int64) (s sqloutbox.Status) {
	o.Helper()
	testutil.Eventually(o, fmt.Sprintf("the outbox has %d rows", rows), func() bool {
		var err error
		s, err = sqloutbox.DefaultTable.Status(o.Context(), o.db)
		o.must(err)
		return s.Rows == rows
	})
	return s
}

// wantValues checks the values of the topic orders.
func (o *myOutbox) wantValues(want ...string) {
	o.Helper()
	var got []string
	kafkatest.EachRecord(o, []string{o.broker.Addr()}, "orders", func(r *kgo.Record) { got = append(got, string(r.Value)) })
	if !slices.Equal(got, want) {
		o.Errorf("the topic has %.20q, want %.20q", got, want)
	}
}

// TestMySQL has the cases that can share a server.
func TestMySQL(t *testing.T) {
	t.Parallel()
	mysqltest.ForEachInstallation(t, func(t *testing.T, product mysqltest.Installation) {
		server := product.Start(t)
		for name, test := range map[string]func(*myOutbox){
			"records arrive unchanged":             (*myOutbox).testRecords,
			"records keep their timestamps":        (*myOutbox).testOwnTimestamps,
			"late commits keep their place":        (*myOutbox).testLateCommits,
			"an open transaction delays nothing":   (*myOutbox).testOpenTransaction,
			"an idle relay keeps its generation":   (*myOutbox).testStandby,
			"a frozen relay is replaced":           (*myOutbox).testFrozen,
			"sessions stay as they were":           (*myOutbox).testSessions,
			"refused rows":                         (*myOutbox).testRefused,
			"refused rows in utf8mb3":              (*myOutbox).testRefusedInUTF8MB3,
			"refused rows and lower ids":           (*myOutbox).testRefusedAndLowerIDs,
			"the manual's statements":              (*myOutbox).testManual,
			"the stored format":                    (*myOutbox).testFormat,
			"updated rows":                         (*myOutbox).testUpdated,
			"truncate and drop":                    (*myOutbox).testNewIDs,
			"the row -1 is deleted":                (*myOutbox).testIdentityDeleted,
			"row -1 deleted while running":         (*myOutbox).testIdentityDeletedWhileRunning,
			"a view that omits or repeats rows":    (*myOutbox).testOwnView,
			"a view with a filter":                 (*myOutbox).testFilteringView,
			"null topic":                           (*myOutbox).testNullTopic,
			"a replaced event":                     (*myOutbox).testReplacedEvent,
			"dump and restore":                     (*myOutbox).testDump,
			"a new relay notices a dump":           (*myOutbox).testReloaded,
			"a copied table":                       (*myOutbox).testCopiedTable,
			"a view of another table":              (*myOutbox).testViewOfAnotherTable,
			"a dropped checkpoint":                 (*myOutbox).testDroppedCheckpoint,
			"a relay on another server":            (*myOutbox).testRelayElsewhere,
			"keys keep the order of commits":       (*myOutbox).testOrderOfCommits,
			"an application with one privilege":    (*myOutbox).testInsertOnly,
			"the order is saved":                   (*myOutbox).testSavedOrder,
			"init without a privilege":             (*myOutbox).testInitWithoutPrivilege,
			"init beside a long transaction":       (*myOutbox).testInitBesideTransaction,
			"init again beside a transaction":      (*myOutbox).testInitAgain,
			"init after a rename":                  (*myOutbox).testInitAfterRename,
			"keys are swept":                       (*myOutbox).testKeySweep,
			"stored samples":                       (*myOutbox).testSamples,
			"init rejects another layout":          (*myOutbox).testWrongLayout,
			"init continues after each statement":  (*myOutbox).testInterruptedInit,
			"tables of Debezium":                   (*myOutbox).testDebezium,
			"unsupported tables and missing parts": (*myOutbox).testUnsupportedTables,
		} {
			t.Run(name, func(t *testing.T) {
				t.Parallel()
				test(newMyOutbox(t, server))
			})
		}
	})
}

func (o *myOutbox) testRecords() {
	o.create()
	large := bytes.Repeat([]byte{0xff, 0}, 200_000)
	records := []omnibus.Record{
		{Key: []byte{0xff, 0, '\\', '\''}, Value: []byte(`{"path":"C:\\new $1 ?"}`)},
		{Key: []byte{}, Value: []byte{}},
		{Headers: []omnibus.Header{{Key: "z", Value: []byte("é😀")}, {Key: "a", Value: []byte{0}}, {Key: "z"}}},
		{Value: large}, {Key: large}, {Value: large}, {Value: large}, {Value: large},
	}
	for i := range 7000 {
		records = append(records, omnibus.Record{Value: fmt.Append(nil, i)})
	}
	for i := range records {
		records[i].Topic, records[i].Partition = "orders", omnibus.At(0)
	}
	began := time.Now()
	o.must(sqloutbox.DefaultTable.MySQL().Insert(o.Context(), o.db, records...))
	if s := o.awaitRows(int64(len(records))); s.Working || s.Oldest.ID != 1 || s.LastID < s.Rows ||
		s.Oldest.CreatedAt.Before(began.Truncate(time.Second)) {
		o.Errorf("the status is %+v, %+v", s, s.Oldest)
	}
	o.start(&sqloutbox.Relay{})
	same := func(a, b []byte) bool { return bytes.Equal(a, b) && (a == nil) == (b == nil) }
	for i, got := range o.read("orders", len(records)) {
		want := records[i]
		if !same(got.Key, want.Key) || !same(got.Value, want.Value) || got.Timestamp.Before(began.Truncate(time.Second)) || got.Timestamp.After(time.Now()) ||
			!slices.EqualFunc(got.Headers, want.Headers, func(a kgo.RecordHeader, b omnibus.Header) bool { return a.Key == b.Key && same(a.Value, b.Value) }) {
			o.Fatalf("record %d is %.20q: %.20q, %q at %v", i, got.Key, got.Value, got.Headers, got.Timestamp)
		}
	}
	if s := o.awaitRows(0); s.Oldest != nil || s.Refused != 0 || s.Trouble != "" {
		o.Errorf("the status is %+v", s)
	}
}

func (o *myOutbox) testOwnTimestamps() {
	o.create()
	o.start(&sqloutbox.Relay{})
	o.testTimestamps(sqloutbox.DefaultTable.MySQL())
}

// A search that begins after the last id fails this test.
func (o *myOutbox) testLateCommits() {
	o.create()
	o.start(&sqloutbox.Relay{})
	var want []string
	for _, round := range []string{"a", "b", "c"} {
		tx := o.begin()
		o.insert(tx, "slow", round+"1")
		o.insert(o.db, "quick", round)
		o.read("orders", len(want)+1)
		o.must(tx.Commit())
		o.insert(o.db, "slow", round+"2")
		want = append(want, round, round+"1", round+"2")
		o.read("orders", len(want))
	}
	o.wantValues(want...)
}

// A delete by a list of ids would wait for the transaction's rows, and gap locks would make its inserts wait.
func (o *myOutbox) testOpenTransaction() {
	o.create()
	o.start(&sqloutbox.Relay{})
	tx := o.begin()
	rounds, longest := 0, time.Duration(0)
	for end := time.Now().Add(testutil.TransactionTime(o)); rounds < 2 || time.Now().Before(end); rounds++ {
		began := time.Now()
		o.insert(tx, "slow", "late")
		o.insert(o.db, "quick", slices.Repeat([]string{"early"}, 50)...)
		o.awaitRows(0)
		longest = max(longest, time.Since(began))
	}
	o.Logf("the longest of %d rounds took %v", rounds, longest)
	o.must(tx.Commit())
	o.awaitRows(0)
	o.wantValues(slices.Concat(slices.Repeat([]string{"early"}, 50*rounds), slices.Repeat([]string{"late"}, rounds))...)
	if o.log.has("lost the lease") {
		o.Error("the relay had an error")
	}
}

// MySQL does not count a row that an update leaves as it is. That must not look like a takeover.
func (o *myOutbox) testStandby() {
	o.create()
	first, second := &sqloutbox.Relay{}, &sqloutbox.Relay{}
	_, end := o.start(first)
	o.insert(o.db, "k", "1")
	o.awaitRows(0)
	o.start(second)
	testutil.Eventually(o, "the second relay stands by", func() bool { return o.log.has("standing by") })
	o.insert(o.db, "k", "2")
	o.awaitRows(0)
	if o.count("omnibus_outbox_relay where generation = 1") != 1 || second.Producer() != nil {
		o.Error("the first relay did not keep its generation")
	}
	end()
	o.insert(o.db, "k", "3")
	o.awaitRows(0)
	o.wantValues("1", "2", "3")
}

func (o *myOutbox) testFrozen() {
	o.create()
	f := newFreezer()
	_, end := o.start(&sqloutbox.Relay{DB: o.account(func(c *mysql.Config) {
		c.DialFunc = f.dial
	})})
	f.armed.Store(true)
	o.insert(o.db, "k", "1")
	<-f.frozen
	o.start(&sqloutbox.Relay{})
	o.insert(o.db, "k", "2")
	o.awaitRows(0)
	close(f.thawed)
	o.insert(o.db, "k", "3")
	o.awaitRows(0)
	end()
	o.wantValues("1", "2", "3")
}

// An application shares its pool with the relay.
func (o *myOutbox) testSessions() {
	o.create()
	shared := o.account(func(c *mysql.Config) {
		c.Params = map[string]string{
			"wait_timeout": "777", "sql_select_limit": "1", "sql_safe_updates": "1", "character_set_results": "latin1",
			"sql_mode": "'ANSI,NO_BACKSLASH_ESCAPES'", "time_zone": "'+09:00'", "autocommit": "0",
			map[bool]string{true: "tx_isolation", false: "transaction_isolation"}[o.server.IsMariaDB()]: "'READ-UNCOMMITTED'",
		}
	})
	shared.SetMaxIdleConns(10)
	o.insert(o.begin(), "other", "not committed")
	o.exec(`insert into omnibus_outbox (topic, value, headers, omnibus_outbox.partition) values ('orders', '1', '{"a":"😀"}', 0)`)
	o.insert(o.db, "k", "2", "3")
	_, end := o.start(&sqloutbox.Relay{DB: shared})
	o.awaitRows(0)
	end()
	o.wantValues("1", "2", "3")
	if got := o.read("orders", 3)[0].Headers[0].Value; string(got) != "😀" {
		o.Errorf("the header is %q", got)
	}
	if shared.Stats().Idle == 0 {
		o.Fatal("no connection went back to the pool")
	}
	for range shared.Stats().Idle {
		conn, err := shared.Conn(o.Context())
		o.must(err)
		defer conn.Close()
		got := ""
		o.must(conn.QueryRowContext(o.Context(), `select concat_ws(' ', @@wait_timeout, @@net_read_timeout, @@net_write_timeout,
			@@sql_select_limit, @@sql_safe_updates + 0, @@character_set_results)`).Scan(&got))
		if got != "777 30 60 1 1 latin1" {
			o.Errorf("a session has the settings %s", got)
		}
	}
}

func (o *myOutbox) testRefused() {
	o.create()
	long := strings.Repeat("k", 2000) // longer than max_sort_length
	o.insert(o.db, long+"a", "first", strings.Repeat("x", 2_000_000), "held")
	o.insert(o.db, long+"b", strings.Repeat("x", 2_000_000))
	o.exec("insert into omnibus_outbox (topic, `key`, headers) values ('orders', 'c', 'no JSON'), ('orders ', 'd', null)")
	o.insert(o.db, "C", "other case")
	_, end := o.start(&sqloutbox.Relay{HoldKeys: true})
	o.awaitRows(0)
	end()
	for _, key := range []string{long + "a", long + "b", "c", "d"} {
		o.insert(o.db, key, key[len(key)-1:])
	}
	o.start(&sqloutbox.Relay{HoldKeys: true})
	if s := o.awaitRows(0); s.Refused != 8 || o.count("omnibus_outbox_refused where error like 'it waits behind row % of its key%'") != 4 {
		o.Errorf("%d rows were refused, want 8, of which 4 wait", s.Refused)
	}
	o.wantValues("first", "other case", "d")
}

func (o *myOutbox) testRefusedAndLowerIDs() {
	o.createInInsertOrder()
	o.exec("insert into omnibus_outbox (id, topic, `key`, headers) values (10, 'orders', '17', 'no JSON')")
	_, end := o.start(&sqloutbox.Relay{HoldKeys: true})
	o.awaitRows(0)
	end()
	o.exec(`alter table omnibus_outbox auto_increment = 1`)
	o.insert(o.db, "17", "later")
	o.start(&sqloutbox.Relay{HoldKeys: true})
	if s := o.awaitRows(0); s.Refused != 2 || o.count("omnibus_outbox_refused where id < 1 and headers = 'no JSON'") != 1 {
		o.Errorf("%d rows were refused, want 2, and the first with the lower id", s.Refused)
	}
}

func (o *myOutbox) testRefusedInUTF8MB3() {
	o.create()
	o.exec("insert into omnibus_outbox (topic) values ('orders😀')")
	o.insert(o.db, "17", "valid")
	o.start(&sqloutbox.Relay{DB: o.account(func(c *mysql.Config) {
		c.Params = map[string]string{"character_set_client": "utf8mb3", "character_set_connection": "utf8mb3"}
	})})
	if s := o.awaitRows(0); s.Refused != 1 {
		o.Errorf("%d rows were refused, want 1", s.Refused)
	}
	o.wantValues("valid")
}

// testManual runs the statements for MySQL in docs/outbox.md: one writes an event, and one sends refused rows again.
func (o *myOutbox) testManual() {
	o.create()
	page, err := os.ReadFile("../docs/outbox.md")
	o.must(err)
	block := regexp.MustCompile("(?s)MySQL[^#]*?```sql\n(insert.*?)```").FindStringSubmatch(string(page))
	if block == nil {
		o.Fatal("the page has no insert for MySQL")
	}
	if out, err := o.server.ClientCommand("mysql", o.name, "-e", block[1]).CombinedOutput(); err != nil {
		o.Fatalf("%s: %v\n%s", block[1], err, out)
	}
	o.start(&sqloutbox.Relay{})
	o.awaitRows(0)
	o.wantValues(`{"state": "paid"}`)
}

// If checksums were computed differently, the rows that an earlier relay left would count as updated.
func (o *myOutbox) testFormat() {
	o.create()
	o.waiting(kafkatest.Start(o), "insert into omnibus_outbox values (1, 'missing', 'k', 'v', '{}', 3, 1700000000000), (2, 'missing', null, '', null, null, 0)")
	page := ""
	o.must(o.db.QueryRow("select `rows` from omnibus_outbox_order").Scan(&page))
	if want := "[1,2,-9223372036854775807,7660481333213780861,450088142413619091]"; page != want {
		o.Errorf("the page is %s, want %s", page, want)
	}
}

// waiting starts a relay, and returns once rows of a missing topic have positions.
func (o *myOutbox) waiting(topics *kafkatest.Cluster, insert string) (end func()) {
	o.exec(insert)
	_, end = o.start(&sqloutbox.Relay{Config: omnibus.Config{Brokers: topics.Brokers()}})
	testutil.Eventually(o, "the rows have positions", func() bool { return o.count("omnibus_outbox_order") > 0 })
	return end
}

func valuesOf(topics *kafkatest.Cluster, topic string) string {
	var values []string
	for _, r := range slices.Concat(topics.Records(topic)...) {
		values = append(values, string(r.Value))
	}
	return strings.Join(values, " ")
}

func (o *myOutbox) testUpdated() {
	o.create()
	topics := kafkatest.Start(o, kafkatest.Topic("orders", 1))
	o.waiting(topics, `insert into omnibus_outbox (topic, value) values ('Orders', '1'), ('Orders', '2'), ('Orders', 'deleted')`)
	o.exec(`delete from omnibus_outbox where value = 'deleted'`, `update omnibus_outbox set topic = 'orders' where topic = 'Orders'`)
	o.awaitRows(0)
	// This update commits when the row was sent, and the relay waits to delete it.
	o.exec(`insert into omnibus_outbox (topic, value) values ('orders', '3')`)
	tx := o.begin()
	_, err := tx.Exec(`select 1 from omnibus_outbox where id = 4 for update`)
	o.must(err)
	testutil.Eventually(o, "the relay waits for the row", func() bool {
		return o.count(`information_schema.processlist where db = database() and user <> 'root' and info like '%json_table%'`) > 0
	})
	_, err = tx.Exec(`update omnibus_outbox set value = '4' where id = 4`)
	o.must(err)
	o.must(tx.Commit())
	o.awaitRows(0)
	if got := valuesOf(topics, "orders"); got != "1 2 3 4" {
		o.Errorf("the topic has %s", got)
	}
}
