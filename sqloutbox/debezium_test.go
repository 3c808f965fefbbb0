package sqloutbox_test

import (
	"database/sql"
	"strings"
	"testing"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/internal/sim/pgtest"
	"github.com/omnibus-kafka/omnibus/internal/testutil"
	"github.com/omnibus-kafka/omnibus/kafkatest"
	"github.com/omnibus-kafka/omnibus/sqloutbox"
)

// A table of Debezium's event router is relayed in the same way as by the router. It has one more column, which applications
// can ignore. The roles have only the rights in docs/outbox.md.
func TestATableOfDebeziumIsRelayedAsItsRouterDid(t *testing.T) {
	t.Parallel()
	const (
		key     = "00000000-0000-0000-0000-000000000017"
		primary = `id uuid primary key, made timestamptz default now()`
		parts   = `id uuid, made timestamptz default now(), primary key (id, made)`
	)
	for name, c := range map[string]struct{ columns, aggregate, payload, key string }{
		"payload jsonb":     {primary, "varchar(255)", "jsonb", "17"},
		"payload text":      {primary, "varchar(255)", "text", "17"},
		"payload bytea":     {primary, "varchar(255)", "bytea", "17"},
		"aggregateid uuid":  {primary, "uuid", "text", key},
		"aggregateid int8":  {primary, "bigint", "text", "17"},
		"aggregateid bytea": {primary, "bytea", "text", "17"},
		"aggregateid char":  {primary, "char(4)", "text", "17  "},
		"partitioned":       {parts, "uuid", "jsonb", key},
	} {
		t.Run(name, func(t *testing.T) {
			o := newOutbox(t)
			tail := ""
			if c.columns == parts {
				tail = `partition by range (made); create table shop.outbox_first partition of shop.outbox default`
			}
			o.exec(`create role application login; create role relay login; create schema shop; grant usage on schema shop to application, relay`,
				`create table shop.outbox (`+c.columns+`, aggregatetype varchar(255) not null, aggregateid `+c.aggregate+` not null,
					type varchar(255) not null, payload `+c.payload+`) `+tail,
				`grant insert on shop.outbox to application`,
				`insert into shop.outbox (id, aggregatetype, aggregateid, type, payload)
					values ('00000000-0000-0000-0000-000000000002', 'order', '`+c.key+`', 'Placed', '{"n": 1}')`)
			const table sqloutbox.Table = "shop.outbox"
			for range 2 { // the second changes nothing
				if err := table.CreateWith(t.Context(), o.db, sqloutbox.CreateOptions{Layout: sqloutbox.LayoutDebezium}); err != nil {
					t.Fatal(err)
				}
			}
			o.exec(`grant select, insert, update, delete on shop.outbox, shop.outbox_rows, shop.outbox_relay, shop.outbox_order,
				shop.outbox_refused to relay`)
			as := func(role string) *sql.DB {
				db := pgtest.Open(t, strings.Replace(o.server.URL(), "test@", role+"@", 1))
				t.Cleanup(func() { db.Close() })
				return db
			}
			if _, err := as("application").Exec(`insert into shop.outbox (id, aggregatetype, aggregateid, type)
				values ('00000000-0000-0000-0000-000000000001', 'order', $1, 'Paid')`, c.key); err != nil {
				t.Fatal(err)
			}
			o.db = as("relay")
			defer o.relayTable(table)()
			records := o.read("outbox.event.order", 2)
			if string(records[0].Key) != c.key || string(records[0].Value) != `{"n": 1}` || records[1].Value != nil {
				t.Errorf("got %v", records)
			}
			if h := records[1].Headers; len(h) != 1 || h[0].Key != "id" || string(h[0].Value) != "00000000-0000-0000-0000-000000000001" {
				t.Errorf("headers %v", h)
			}
			if status, err := table.Status(t.Context(), o.db); err != nil || !status.Working {
				t.Errorf("the status is %+v (%v)", status, err)
			}
			o.exec(`insert into shop.outbox (id, aggregatetype, aggregateid, type, payload)
				values ('00000000-0000-0000-0000-000000000003', 'no topic', '` + c.key + `', 'Sent', '{"n": 3}')`)
			testutil.Eventually(t, "the event is rejected", func() bool { return o.count("shop.outbox_refused") == 1 })
			o.exec(`update shop.outbox_refused set topic = 'outbox.event.again'`)
			if _, _, err := table.Retry(t.Context(), o.db, sqloutbox.RetryOptions{}); err != nil {
				t.Fatal(err)
			}
			if r := o.read("outbox.event.again", 1)[0]; string(r.Key) != c.key || string(r.Value) != `{"n": 3}` {
				t.Errorf("got %q: %q from the refused row", r.Key, r.Value)
			}
		})
	}
}

func TestRelay_RecognizesBinaryColumnsOfAnyType(t *testing.T) {
	t.Parallel()
	o := newOutbox(t)
	o.exec(`create domain blob as bytea; create table omnibus_outbox (id blob, aggregatetype text, aggregateid blob, type text, payload blob)`,
		sqloutbox.SchemaOf(sqloutbox.DefaultTable, sqloutbox.LayoutDebezium), `insert into omnibus_outbox values ('ABC', 'order', '17', 'Paid', 'paid')`)
	defer o.relay()()
	if r := o.read("outbox.event.order", 1)[0]; string(r.Key) != "17" || string(r.Value) != "paid" || string(r.Headers[0].Value) != "QUJD" {
		t.Errorf("got key %q, value %q and headers %q", r.Key, r.Value, r.Headers)
	}
}

func TestAViewMayReturnOtherTypes(t *testing.T) {
	t.Parallel()
	o := newOutbox(t)
	o.exec(sqloutbox.SchemaOf(sqloutbox.DefaultTable, sqloutbox.LayoutDebezium), `drop view omnibus_outbox_rows;
		create view omnibus_outbox_rows as select omnibus_id as id, aggregatetype as topic, to_json(aggregateid) as key, type as value,
			null::jsonb as headers, 0::numeric as partition, null::timestamp as created_at from omnibus_outbox;
		insert into omnibus_outbox (aggregatetype, aggregateid, type) values ('orders', '17', 'Paid')`)
	defer o.relay()()
	if r := o.read("orders", 1)[0]; string(r.Key) != `"17"` || string(r.Value) != "Paid" {
		t.Errorf("the key is %s, and the value %s", r.Key, r.Value)
	}
	o.awaitEmpty()
}

// A trigger keeps the relay from deleting the first event, until another one has its place.
func TestRelay_SendsAnEventWithThePositionAndKeyOfASentOne(t *testing.T) {
	t.Parallel()
	o := newOutbox(t)
	o.exec(sqloutbox.SchemaOf(sqloutbox.DefaultTable, sqloutbox.LayoutDebezium), replaceView(`aggregatetype::text`, `aggregateid`, `null::json`),
		`insert into omnibus_outbox (aggregatetype, aggregateid, type, payload) values ('orders', 'k', '', '1')`,
		`create table pause as select 1`,
		`create function keep() returns trigger language plpgsql as $$ begin
			if exists (select from pause) then raise 'paused'; end if; return old; end $$`,
		`create trigger keep before delete on omnibus_outbox for each row execute function keep()`)
	topics := kafkatest.Start(t, kafkatest.Topic("orders", 1))
	defer o.run(&sqloutbox.Relay{Config: omnibus.Config{Brokers: topics.Brokers()}})()
	testutil.Eventually(t, "the first event is sent", func() bool { return len(topics.Records("orders")[0]) == 1 })
	o.exec(`update omnibus_outbox set payload = '2'`, `delete from pause`)
	o.awaitEmpty()
	o.wantOrders(topics, []string{"1", "2"})
}

func TestView_OfAReplacedColumnStopsTheRelay(t *testing.T) {
	t.Parallel()
	o := newOutbox(t)
	create := sqloutbox.SchemaOf(sqloutbox.DefaultTable, sqloutbox.LayoutDebezium)
	const insert = `insert into omnibus_outbox (aggregatetype, aggregateid, type, payload_old) values ('order', 'k', '', '1')`
	o.exec(create, `alter table omnibus_outbox rename payload to payload_old`, insert)
	end := o.relay()
	o.awaitEmpty()
	end()
	o.exec(`alter table omnibus_outbox add payload jsonb`, strings.NewReplacer("_old", "", "1", "2").Replace(insert))
	o.wantEnd(o.db, "it reads payload_old of omnibus_outbox, and not the newer column payload")
	o.exec(`drop view omnibus_outbox_rows`, create)
	defer o.relay()()
	if records := o.read("outbox.event.order", 2); string(records[0].Value) != "1" || string(records[1].Value) != "2" {
		t.Errorf("the values are %q and %q, want 1 and 2", records[0].Value, records[1].Value)
	}
}
