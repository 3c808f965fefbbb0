package sqloutbox_test

import (
	"crypto/rand"
	"database/sql"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/internal/sim/pgtest"
	"github.com/omnibus-kafka/omnibus/internal/testutil"
	"github.com/omnibus-kafka/omnibus/kafkatest"
	"github.com/omnibus-kafka/omnibus/sqloutbox"
)

// New rows get the ids of earlier rows while the relay has positions for these. The positions are kept because the first row
// waits for its topic.
func TestRowsWithTheIDsOfEarlierOnesAreSent(t *testing.T) {
	t.Parallel()
	reuseIDs(t, func(*testing.T, time.Duration) {})
}

// reuseIDs sets the ids back in several ways. It calls last with the time that rows take once the relay has noticed.
func reuseIDs(t *testing.T, last func(*testing.T, time.Duration)) {
	server := pgtest.Start(t)
	create := sqloutbox.SchemaOf(sqloutbox.DefaultTable, sqloutbox.LayoutRecord)
	for name, again := range map[string]string{
		"made anew": `drop table omnibus_outbox;` + create,
		"made anew with partitions": `drop table omnibus_outbox;
			create table omnibus_outbox (id bigint generated always as identity, topic text not null, key bytea, value bytea,
				headers json, partition integer, created_at timestamptz not null default now()) partition by range (created_at);
			create table omnibus_outbox_all partition of omnibus_outbox default`,
		"renamed":          `alter table omnibus_outbox rename to old; alter index omnibus_outbox_pkey rename to old_key;` + create,
		"truncated":        `truncate omnibus_outbox restart identity`,
		"emptied":          `delete from omnibus_outbox; alter table omnibus_outbox alter id restart`,
		"with an older id": `select setval('omnibus_outbox_id_seq', (select max(omnibus_id) from omnibus_outbox))`,
	} {
		for _, relay := range []string{"working", "stopped"} {
			t.Run(name+" relay "+relay, func(t *testing.T) {
				t.Parallel()
				o := &outbox{T: t, db: openOther(t, server)}
				o.create()
				topics := kafkatest.Start(t, kafkatest.Topic("orders", 2))
				start := func() (end func()) {
					return o.run(&sqloutbox.Relay{Config: omnibus.Config{Brokers: topics.Brokers()}})
				}
				o.exec(`insert into omnibus_outbox (topic) values ('missing')`, insertOrders("earlier", 50))
				end := start()
				o.awaitOrders(topics, "earlier", 50)
				if relay == "stopped" {
					end()
				}
				o.exec(again, insertOrders("later", 30))
				if relay == "stopped" {
					end = start()
				}
				defer end()
				o.awaitOrders(topics, "later", 30)
				o.exec(insertOrders("last", 10))
				began := time.Now()
				o.awaitOrders(topics, "last", 10)
				last(t, time.Since(began))
				if all := len(slices.Concat(topics.Records("orders")...)); all != 50+30+10 {
					t.Errorf("the topic has %d records, want %d", all, 50+30+10)
				}
			})
		}
	}
}

// openOther creates and opens another database.
func openOther(t *testing.T, server *pgtest.Server) *sql.DB {
	t.Helper()
	first := server.Open()
	defer first.Close()
	name := "shop" + strings.ToLower(rand.Text())
	if _, err := first.Exec(`create database ` + name); err != nil {
		t.Fatal(err)
	}
	db := pgtest.Open(t, strings.Replace(server.URL(), "/postgres?", "/"+name+"?", 1))
	t.Cleanup(func() { db.Close() })
	return db
}

func insertOrders(what string, rows int) string {
	return fmt.Sprintf(`insert into omnibus_outbox (topic, key, value)
		select 'orders', i::text::bytea, '%s' from generate_series(1, %d) i`, what, rows)
}

// exec runs each statement as a transaction. A migration locks the outbox and then the relay's row, and the relay does so in the
// other order, so Postgres may roll either back. That one is repeated.
func (o *outbox) exec(statements ...string) {
	o.Helper()
	for _, statement := range statements {
		_, err := o.db.Exec(statement)
		for err != nil && strings.Contains(err.Error(), "deadlock detected") {
			_, err = o.db.Exec(statement)
		}
		if err != nil {
			o.Fatalf("%s: %v", statement, err)
		}
	}
}

// awaitOrders waits until a topic has the given number of records with a value, and the outbox is empty.
func (o *outbox) awaitOrders(topics *kafkatest.Cluster, value string, rows int) {
	o.Helper()
	testutil.Eventually(o, fmt.Sprintf("%d rows %q are sent and deleted", rows, value), func() bool {
		there := 0
		for _, r := range slices.Concat(topics.Records("orders")...) {
			if string(r.Value) == value {
				there++
			}
		}
		if there > rows {
			o.Fatalf("the topic has %d records %q, want %d", there, value, rows)
		}
		return there == rows && o.count(`omnibus_outbox where topic = 'orders'`) == 0
	})
}

// Refused rows keep their ids from the outbox, where other rows get the same ids.
func TestAKeyWaitsBehindARefusedRowThoughIDsBeginAgain(t *testing.T) {
	t.Parallel()
	for _, again := range []string{
		`truncate omnibus_outbox restart identity`, `select setval('omnibus_outbox_id_seq', 8)`, `select setval('omnibus_outbox_id_seq', 1)`,
	} {
		t.Run(again, func(t *testing.T) {
			o := newOutbox(t)
			o.create()
			defer o.run(&sqloutbox.Relay{HoldKeys: true})()
			const refused = `('orders', 'other', null), ('orders', 'held', '["no object"]')`
			o.exec(`insert into omnibus_outbox (topic) select 'orders' from generate_series(1, 9)`,
				`insert into omnibus_outbox (topic, key, headers) values `+refused)
			o.awaitEmpty()
			o.exec(again, `insert into omnibus_outbox (topic, key, headers) values ('orders', 'held', null), `+refused)
			o.awaitEmpty()
			o.read("orders", 9+2)
			var order string
			err := o.db.QueryRow(`select string_agg(coalesce(headers::text, 'held up'), ', ' order by id)
				from omnibus_outbox_refused`).Scan(&order)
			if want := `["no object"], held up, ["no object"]`; err != nil || order != want {
				t.Errorf("the refused rows are %s (%v), want %s", order, err, want)
			}
		})
	}
}

// ALTER SEQUENCE changes the identity of the table, as loading a dump does.
func TestRelay_KeepsAWaitingRowBeforeARefusedOneWhenTheIdentityChanges(t *testing.T) {
	t.Parallel()
	o := newOutbox(t)
	o.create()
	o.exec(`insert into omnibus_outbox (topic, key, value, headers) values ('orders', '17', 'first', null), ('orders', '17', 'second', '[]')`)
	end := o.run(&sqloutbox.Relay{HoldKeys: true, Config: omnibus.Config{DisableTopicCreation: true}})
	testutil.Eventually(t, "the second row is refused", func() bool { return o.count("omnibus_outbox_refused") == 1 })
	end()
	o.exec(`alter sequence omnibus_outbox_id_seq restart with 100`)
	defer o.run(&sqloutbox.Relay{HoldKeys: true})()
	o.awaitEmpty()
	if refused := o.count("omnibus_outbox_refused"); refused != 1 {
		t.Fatalf("%d rows are refused, want only the second", refused)
	}
	o.read("orders", 1)
}

func TestRelay_WarnsIfARowWithoutATimeMayOvertakeARefusedOne(t *testing.T) {
	t.Parallel()
	o, log := newOutbox(t), new(logged)
	const insert = `insert into omnibus_outbox (aggregatetype, aggregateid, type, payload) values ('order', '17', 'Paid', to_jsonb(repeat('x', %d)))`
	o.exec(sqloutbox.SchemaOf(sqloutbox.DefaultTable, sqloutbox.LayoutDebezium), `select setval('omnibus_outbox_omnibus_id_seq', 10)`, fmt.Sprintf(insert, 2<<20))
	defer o.run(&sqloutbox.Relay{HoldKeys: true, Config: omnibus.Config{Logger: log.logger()}})()
	o.awaitEmpty()
	o.exec(`select setval('omnibus_outbox_omnibus_id_seq', 1)`, fmt.Sprintf(insert, 1))
	o.awaitEmpty()
	if !log.has("a row has a lower id than a rejected row of its key") {
		t.Error("there is no warning")
	}
}

// If a table is renamed, the view of Debezium's layout still refers to it.
func TestAViewOfARenamedTableStopsTheRelay(t *testing.T) {
	t.Parallel()
	o := newOutbox(t)
	const table sqloutbox.Table = "outbox"
	create := sqloutbox.SchemaOf(table, sqloutbox.LayoutDebezium)
	o.exec(create)
	ended := make(chan error, 1)
	r := &sqloutbox.Relay{DB: o.db, Table: table, Config: omnibus.Config{Brokers: []string{o.broker.Addr()}}}
	go func() { ended <- r.Run(t.Context()) }()
	o.exec(`insert into outbox (aggregatetype, aggregateid, type) values ('order', '17', 'Placed')`)
	o.read("outbox.event.order", 1)
	o.exec(`alter table outbox rename to old; alter index outbox_pkey rename to old_pkey;
		alter index outbox_omnibus_id_key rename to old_key;` + create)
	select {
	case err := <-ended:
		if err == nil || !strings.Contains(err.Error(), "drop the view") {
			t.Errorf("got %v", err)
		}
	case <-time.After(testutil.Timeout):
		t.Error("the relay goes on")
	}
}

func TestRelay_KeepsTheOrderOfRowsWhoseIDsWereSetBack(t *testing.T) {
	t.Parallel()
	o := newOutbox(t)
	o.create()
	defer o.run(&sqloutbox.Relay{})()
	const insert = `insert into omnibus_outbox (topic, key, value) select 'orders', 'k', g::text::bytea from generate_series(%d, %d) g`
	o.exec(fmt.Sprintf(insert, 1, 5))
	o.awaitEmpty()
	o.exec(`select setval('omnibus_outbox_id_seq', currval, false) from (select last_value - 4 currval from omnibus_outbox_id_seq) s;` + fmt.Sprintf(insert, 6, 13))
	o.awaitEmpty()
	for i, record := range o.read("orders", 13) {
		if string(record.Value) != fmt.Sprint(i+1) {
			t.Fatalf("record %d is %s", i+1, record.Value)
		}
	}
}
