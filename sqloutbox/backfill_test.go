package sqloutbox_test

import (
	"context"
	"database/sql"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/omnibus-kafka/omnibus/internal/sim/mysqltest"
	"github.com/omnibus-kafka/omnibus/internal/sim/pgtest"
	"github.com/omnibus-kafka/omnibus/internal/testutil"
	"github.com/omnibus-kafka/omnibus/sqloutbox"
)

// backfillDatabase is an empty database of Postgres or MySQL.
type backfillDatabase struct {
	*outbox
	mysql *myOutbox // nil in Postgres
}

func TestBackfill(t *testing.T) {
	t.Parallel()
	runAll := func(t *testing.T, open func(*testing.T) backfillDatabase) {
		for name, test := range map[string]func(backfillDatabase){
			"rows become JSON":           backfillDatabase.testJSON,
			"MySQL's own types":          backfillDatabase.testMySQLTypes,
			"each kind of primary key":   backfillDatabase.testPrimaryKeys,
			"the user's names and SQL":   backfillDatabase.testNamesAndSQL,
			"Debezium's layout":          backfillDatabase.testDebezium,
			"it runs once":               backfillDatabase.testOnce,
			"it waits for a writer":      backfillDatabase.testWriter,
			"it locks the event's key":   backfillDatabase.testKeyOfOtherType,
			"it waits for the relay":     backfillDatabase.testBacklog,
			"the manual's privileges":    backfillDatabase.testPrivileges,
			"what it cannot do is named": backfillDatabase.testErrors,
		} {
			t.Run(name, func(t *testing.T) {
				t.Parallel()
				test(open(t))
			})
		}
	}

	t.Run("Postgres", func(t *testing.T) {
		t.Parallel()
		server := pgtest.Start(t)
		runAll(t, func(t *testing.T) backfillDatabase {
			return backfillDatabase{outbox: &outbox{T: t, db: openOther(t, server), server: server}}
		})
	})
	mysqltest.ForEachInstallation(t, func(t *testing.T, product mysqltest.Installation) {
		server := product.Start(t, "--character-set-server=utf8mb4")
		runAll(t, func(t *testing.T) backfillDatabase {
			o := newMyOutbox(t, server)
			return backfillDatabase{o.outbox, o}
		})
	})
}

// pick returns the text for the database.
func (d backfillDatabase) pick(postgres, mysql string) string {
	if d.mysql == nil {
		return postgres
	}
	return mysql
}

// createOrders creates the orders 1 to n, with the state new.
func (d backfillDatabase) createOrders(n int) {
	d.exec(`create table orders (id integer primary key, state text)`, `insert into orders values (1, 'new')`)
	for have := 1; have < n; have *= 2 {
		d.exec(fmt.Sprintf(`insert into orders select id + %d, state from orders where id <= %d`, have, n-have))
	}
}

var allOrders = sqloutbox.BackfillOptions{From: "orders", Topic: "orders", Key: "id", Value: "state"}

func (d backfillDatabase) backfill(o sqloutbox.BackfillOptions) sqloutbox.BackfillProgress {
	d.Helper()
	p, err := sqloutbox.DefaultTable.Backfill(d.Context(), d.db, o)
	if err != nil || !p.Done {
		d.Fatalf("Backfill = %+v, %v", p, err)
	}
	return p
}

// events returns key=value for the rows of the outbox or its view, in the order in which a relay sends them.
func (d backfillDatabase) events(table string) (events []string) {
	d.Helper()
	order := "id"
	if d.mysql == nil && table == "omnibus_outbox" {
		order = "omnibus_id"
	}
	rows, err := d.db.Query(`select e.key, e.value from ` + table + ` e order by ` + order)
	if err != nil {
		d.Fatal(err)
	}
	defer rows.Close()

	for rows.Next() {
		var key, value sql.NullString
		if err := rows.Scan(&key, &value); err != nil {
			d.Fatal(err)
		}
		events = append(events, key.String+"="+value.String)
	}
	return events
}

func (d backfillDatabase) wantEvents(table string, want ...string) {
	d.Helper()
	if got := d.events(table); !slices.Equal(got, want) {
		d.Errorf("the events are %q, want %q", got, want)
	}
}

func (d backfillDatabase) testJSON() {
	d.create()
	d.exec(d.pick(`create table orders (id bigint primary key, name text, price decimal(9,2), items jsonb, photo bytea, note text)`,
		`create table orders (id bigint primary key, name varchar(9) charset latin1, price decimal(9,2), items json, photo blob, note text)`),
		`insert into orders values (9007199254740993, 'Zoë "Z"', 1.5, '[1]', 'ab', null)`)
	d.backfill(sqloutbox.BackfillOptions{From: "orders", Topic: "orders", Key: "name"})

	key, value, _ := strings.Cut(d.events("omnibus_outbox")[0], "=")
	var got struct {
		ID          int64
		Name, Photo string
		Price       float64
		Items       []int
		Note        *string
	}
	if err := json.Unmarshal([]byte(value), &got); err != nil {
		d.Fatalf("%s: %v", value, err)
	}
	if want := `{9007199254740993 Zoë "Z" \x6162 1.5 [1] <nil>}`; fmt.Sprint(got) != want || key != got.Name {
		d.Errorf("the event is %s: %s, want %s", key, value, want)
	}
}

// MariaDB would write the numbers with leading zeros, which is not JSON. MySQL would write the duration as a time of day.
func (d backfillDatabase) testMySQLTypes() {
	if d.mysql == nil {
		d.Skip("Postgres has none of these")
	}
	d.create()
	d.exec(`create table orders (id int(6) zerofill primary key, price decimal(8,2) zerofill, built year, took time)`,
		`insert into orders values (42, 1.5, 0, '100:30:00')`)
	d.backfill(sqloutbox.BackfillOptions{From: "orders", Topic: "orders", Key: "id"})

	_, value, _ := strings.Cut(d.events("omnibus_outbox")[0], "=")
	var got map[string]any
	if err := json.Unmarshal([]byte(value), &got); err != nil || fmt.Sprint(got) != "map[built:0 id:42 price:1.5 took:100:30:00]" {
		d.Errorf("the value is %s (%v)", value, err)
	}
}

// Each transaction has one row, and each call one transaction. So every key is saved and compared.
func (d backfillDatabase) testPrimaryKeys() {
	d.create()
	if d.mysql == nil {
		d.exec(`create type size as enum ('small', 'medium', 'large')`)
	}
	backslash := d.pick(`'a\'`, `'a\\'`)
	for i, c := range []struct{ columns, rows string }{
		{`a bigint, primary key (a)`, `(-5), (9007199254740992), (9007199254740993)`},
		{`a varchar(9), primary key (a)`, `(''), ('a''; --'), (` + backslash + `), ('B $1 ?'), ('é😀')`},
		{`a ` + d.pick(`bytea`, `varbinary(9)`) + `, primary key (a)`, d.pick(`('\x00'), ('\x27'), ('\xff')`, `(x'00'), (x'27'), (x'ff')`)},
		{`a ` + d.pick(`timestamptz`, `datetime(6)`) + `, primary key (a)`, `('2020-01-01 00:00:00.000001'), ('2020-01-01 00:00:00.000002')`},
		{`a float, primary key (a)`, `(0.1), (0.2), (1e-20), (1e20)`},
		{`a timestamp, primary key (a)`, `('2020-01-01'), ('2020-01-02')`},
		{`a decimal(30,2), primary key (a)`, `(100000000000000000000.01), (100000000000000000000.02)`},
		{`a ` + d.pick(`size`, `enum('small', 'medium', 'large')`) + `, primary key (a)`, `('small'), ('medium'), ('large')`},
		{`a integer, b varchar(9), c integer, primary key (c, b, a)`, `(2, 'x', 1), (1, 'y', 1), (2, 'y', 1), (10, 'y', 1), (0, 'a', 2)`},
	} {
		table := fmt.Sprint("t", i)
		d.exec(`create table `+table+` (`+c.columns+`)`, `insert into `+table+` values `+c.rows)
		rows := d.count(table)

		var p sqloutbox.BackfillProgress
		for calls := 0; !p.Done && calls <= rows; calls++ {
			ctx, cancel := context.WithCancel(d.Context())
			var err error
			p, err = sqloutbox.DefaultTable.Backfill(ctx, d.db, sqloutbox.BackfillOptions{
				From: table, Topic: table, Key: "a", Rate: 1, Progress: func(sqloutbox.BackfillProgress) { cancel() },
			})
			if err != nil && !errors.Is(err, context.Canceled) || p.Events != int64(min(calls+1, rows)) {
				d.Fatalf("%s: call %d got to %+v (%v)", c.columns, calls+1, p, err)
			}
		}
		if distinct := d.count(`(select distinct value from omnibus_outbox where topic = '` + table + `') e`); !p.Done || distinct != rows {
			d.Errorf("%s: %d of %d rows have an event; done: %v", c.columns, distinct, rows, p.Done)
		}
	}
}

func (d backfillDatabase) testNamesAndSQL() {
	const table, key = "Or\"d`ers {table} $1", "the \"k`ey\""
	d.create()
	d.exec(d.pick(`create table "Or""d`+"`"+`ers {table} $1" ("the ""k`+"`"+`ey""" integer primary key, state text)`,
		"create table `Or\"d``ers {table} $1` (`the \"k``ey\"` integer primary key, state text)"),
		`insert into `+d.pick(`"Or""d`+"`"+`ers {table} $1"`, "`Or\"d``ers {table} $1`")+` values (1, 'a'), (2, 'draft'), (3, null), (4, 'b')`)

	p := d.backfill(sqloutbox.BackfillOptions{
		From: table, Topic: "orders", Key: key, Value: `concat('"{now}" $1 ? ', state) -- a comment`, Where: `state = 'a' or state = 'b'`,
	})
	d.wantEvents("omnibus_outbox", `1="{now}" $1 ? a`, `4="{now}" $1 ? b`)
	if p.Rows != 4 || p.Events != 2 {
		d.Errorf("the progress is %+v", p)
	}
}

func (d backfillDatabase) testDebezium() {
	d.exec(`create table omnibus_outbox (event_id ` + d.pick("uuid", "binary(16)") + ` primary key, kind varchar(9) not null, who varchar(2) not null,
		type varchar(20) not null, made date not null, body ` + d.pick("jsonb", "json") + `)`)
	d.createWith(sqloutbox.CreateOptions{Layout: sqloutbox.LayoutDebezium, Debezium: sqloutbox.Debezium{
		IDColumn: "event_id", RouteColumn: "kind", KeyColumn: "who", PayloadColumn: "body", TopicPattern: "shop.${routedByValue}.v1",
	}})
	d.createOrders(2)

	o := sqloutbox.BackfillOptions{From: "orders", Topic: "shop.order.v1", Key: "id", Value: `concat('"', state, '"')`}
	d.backfill(o)
	d.wantEvents("omnibus_outbox_rows", `1="new"`, `2="new"`)
	if d.count(`omnibus_outbox where kind = 'order' and type = 'Snapshot'`) != 2 {
		d.Error("the events have another route or type")
	}

	o.Key = "state"
	d.wantError(o, "too long")
	o.Topic = "orders"
	d.wantError(o, "want a topic of that form")
}

func (d backfillDatabase) wantError(o sqloutbox.BackfillOptions, text string) {
	d.Helper()
	before := d.count("omnibus_outbox")
	if _, err := sqloutbox.DefaultTable.Backfill(d.Context(), d.db, o); err == nil || !strings.Contains(err.Error(), text) {
		d.Errorf("%+v: got %v, want an error with %q", o, err, text)
	}
	if d.count("omnibus_outbox") != before {
		d.Errorf("%+v has written events", o)
	}
}

func (d backfillDatabase) testOnce() {
	d.create()
	d.exec(`drop table omnibus_outbox_backfill`) // as in the tables of earlier releases
	d.createOrders(1000)

	ended := make(chan error)
	for range 2 {
		go func() {
			_, err := sqloutbox.DefaultTable.Backfill(d.Context(), d.db, allOrders)
			ended <- err
		}()
	}
	if err := errors.Join(<-ended, <-ended); err != nil {
		d.Fatal(err)
	}
	if p := d.backfill(allOrders); p.EarlierEvents != 1000 || d.count("omnibus_outbox") != 1000 {
		d.Errorf("three calls have written %d events, want 1000; the last has %+v", d.count("omnibus_outbox"), p)
	}

	again := allOrders
	again.Again = true
	if p := d.backfill(again); p.Events != 1000 || d.count("omnibus_outbox") != 2000 {
		d.Errorf("the outbox has %d events, want 2000", d.count("omnibus_outbox"))
	}
}

// startBackfill runs a backfill, and returns once its progress meets a condition.
func (d backfillDatabase) startBackfill(condition func(sqloutbox.BackfillProgress) bool) (wait func()) {
	var met atomic.Bool
	o := allOrders
	o.Progress = func(p sqloutbox.BackfillProgress) { met.CompareAndSwap(false, condition(p)) }
	ended := make(chan error, 1)
	go func() {
		_, err := sqloutbox.DefaultTable.Backfill(d.Context(), d.db, o)
		ended <- err
	}()

	testutil.Eventually(d, "the backfill waits", met.Load)
	return func() {
		if err := <-ended; err != nil {
			d.Fatal(err)
		}
	}
}

// A writer has made one of its two changes when the backfill gets to its row. It must not be rolled back, and must have the last word.
func (d backfillDatabase) testWriter() {
	d.create()
	d.createOrders(40)
	statements := []string{
		`update orders set state = 'paid' where id = 20`,
		`insert into omnibus_outbox (topic, ` + d.pick("key", "`key`") + `, value) values ('orders', '20', 'paid')`,
	}
	for round := range 2 {
		d.exec(`update orders set state = 'new'`, `delete from omnibus_outbox`, `delete from omnibus_outbox_backfill`)
		writer, err := d.db.BeginTx(d.Context(), nil)
		if err != nil {
			d.Fatal(err)
		}
		if _, err := writer.Exec(statements[round]); err != nil {
			d.Fatal(err)
		}

		isBlocked := round == 0 || d.mysql != nil // in Postgres, an event locks nothing
		wait := d.startBackfill(func(p sqloutbox.BackfillProgress) bool { return p.WaitsForLock && p.Rows == 19 || !isBlocked && p.Done })
		d.exec(`update orders set state = 'new' where id in (19, 21)`) // its neighbours are not locked meanwhile
		if _, err := writer.Exec(statements[1-round]); err != nil {
			d.Fatal(err)
		}
		if err := writer.Commit(); err != nil {
			d.Fatal(err)
		}
		wait()

		events := slices.DeleteFunc(d.events("omnibus_outbox"), func(e string) bool { return !strings.HasPrefix(e, "20=") })
		if len(events) != 2 || events[1] != "20=paid" || d.count("omnibus_outbox") != 41 {
			d.Errorf("round %d: the order has the events %q, of %d", round, events, d.count("omnibus_outbox"))
		}
	}
}

// The key has other bytes in its table than in the outbox. If only the trigger locked the right one, it would wait while the
// backfill holds the row, and deadlock with a writer.
func (d backfillDatabase) testKeyOfOtherType() {
	if d.mysql == nil {
		d.Skip("in Postgres, an event locks nothing")
	}
	keys := map[string]string{"varchar(9) charset latin1": "Zoë"}
	if d.mysql.server.IsMariaDB() {
		keys["uuid"] = "123e4567-e89b-12d3-a456-426614174000"
	}
	d.createWith(debeziumOrders)

	for column, key := range keys {
		d.exec(`drop table if exists orders`, `delete from omnibus_outbox_backfill`, `delete from omnibus_outbox_keys`,
			`create table orders (id `+column+` primary key, state text)`, `insert into orders values ('`+key+`', '1')`)
		d.backfill(allOrders)
		if locked := d.count("omnibus_outbox_keys"); locked != 1 {
			d.Errorf("%s: the backfill and the trigger have locked %d keys, want the same one", column, locked)
		}
	}
}

func (d backfillDatabase) testBacklog() {
	const backlog = 20_000
	d.createInInsertOrder()
	d.createOrders(backlog)
	d.exec(`insert into omnibus_outbox (topic) select 'orders' from orders`, `delete from orders where id > 3`)

	wait := d.startBackfill(func(p sqloutbox.BackfillProgress) bool { return p.WaitsForRelay })
	if rows := d.count("omnibus_outbox"); rows != backlog {
		d.Errorf("the outbox has grown to %d rows", rows)
	}
	d.exec(`update omnibus_outbox set topic = 'other'`)
	wait()
}

func (d backfillDatabase) testPrivileges() {
	d.create()
	d.createOrders(2)
	grants := []string{
		`select on orders`, `select, insert on omnibus_outbox`, `select on omnibus_outbox_relay`, `select, insert, update on omnibus_outbox_backfill`,
		d.pick(`update (state) on orders`, `select, insert, update on omnibus_outbox_keys`),
	}

	account, limited := "backfiller", d.db
	if d.mysql == nil {
		d.exec(`create role backfiller`)
	} else {
		account, limited = d.mysql.name+"@localhost", d.mysql.account()
		d.exec(fmt.Sprintf(`revoke all on %s.* from %s`, d.mysql.name, account))
	}
	for _, grant := range grants {
		d.exec(`grant ` + grant + ` to ` + account)
	}
	if d.mysql == nil {
		d.db.SetMaxOpenConns(1)
		d.exec(`set role backfiller`)
	}

	if _, err := sqloutbox.DefaultTable.Backfill(d.Context(), limited, allOrders); err != nil {
		d.Fatal(err)
	}
	d.wantEvents("omnibus_outbox", "1=new", "2=new")
}

func (d backfillDatabase) testErrors() {
	d.create()
	d.createOrders(2)
	d.exec(`create table heap (id integer)`)
	for text, change := range map[string]func(*sqloutbox.BackfillOptions){
		"does not exist":                 func(o *sqloutbox.BackfillOptions) { o.From = "orders; drop table orders" },
		"has no primary key":             func(o *sqloutbox.BackfillOptions) { o.From = "heap" },
		"choose the key among id, state": func(o *sqloutbox.BackfillOptions) { o.Key = "id + 1" },
		`its topic is "it's"`:            func(o *sqloutbox.BackfillOptions) { o.Topic = "it's" },
		"misspelt":                       func(o *sqloutbox.BackfillOptions) { o.Value = "misspelt" },
	} {
		o := allOrders
		change(&o)
		d.wantError(o, text)
	}
}
