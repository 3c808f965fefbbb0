package sqloutbox_test

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/go-sql-driver/mysql"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/internal/sim/mysqltest"
	"github.com/omnibus-kafka/omnibus/internal/testutil"
	"github.com/omnibus-kafka/omnibus/kafkatest"
	"github.com/omnibus-kafka/omnibus/sqloutbox"
)

// sub runs a parallel subtest with another database of the same server.
func (o *myOutbox) sub(name string, test func(*myOutbox)) {
	o.T.Run(name, func(t *testing.T) {
		t.Parallel()
		test(newMyOutbox(t, o.server))
	})
}

// New rows get the ids, topic and key of rows that have positions.
func (o *myOutbox) testNewIDs() {
	for layout, insert := range map[sqloutbox.Layout]string{
		sqloutbox.LayoutRecord:   "insert into omnibus_outbox (topic, `key`, value) values ('outbox.event.%s', 'k', '%d')",
		sqloutbox.LayoutDebezium: "insert into omnibus_outbox (aggregatetype, aggregateid, type, payload) values ('%s', 'k', '', '%d')",
	} {
		for statement, stopped := range map[string]bool{"truncate": false, "truncate table": true, "drop table": false} {
			o.sub(fmt.Sprint(layout, " ", statement), func(o *myOutbox) {
				create := func() {
					o.must(sqloutbox.DefaultTable.CreateWith(o.Context(), o.db, sqloutbox.CreateOptions{Layout: layout}))
				}
				create()
				topics := kafkatest.Start(o, kafkatest.Topic("outbox.event.order", 1))
				end := o.waiting(topics, fmt.Sprintf(insert, "missing", 0))
				o.exec(fmt.Sprintf(insert, "order", 1), fmt.Sprintf(insert, "order", 2))
				testutil.Eventually(o, "two rows are sent", func() bool { return valuesOf(topics, "outbox.event.order") == "1 2" })
				if stopped {
					end()
				}
				o.exec(statement + " omnibus_outbox")
				create()
				for n := 3; n < 8; n++ {
					o.exec(fmt.Sprintf(insert, "order", n))
				}
				if stopped {
					o.start(&sqloutbox.Relay{Config: omnibus.Config{Brokers: topics.Brokers()}})
				}
				o.awaitRows(0)
				if got := valuesOf(topics, "outbox.event.order"); got != "1 2 3 4 5 6 7" {
					o.Errorf("the topic has %s", got)
				}
			})
		}
	}
}

// A cleanup by hand removes the row -1 while sent rows are still in the table.
func (o *myOutbox) testIdentityDeleted() {
	o.create()
	o.exec(`create trigger keep before delete on omnibus_outbox for each row if old.id > 0 then signal sqlstate '45000'; end if`)
	o.insert(o.db, "k", "1", "2")
	_, end := o.start(&sqloutbox.Relay{})
	o.read("orders", 2)
	end()
	o.exec(`delete from omnibus_outbox where id < 1`, `drop trigger keep`)
	o.insert(o.db, "k", "3")
	o.start(&sqloutbox.Relay{})
	o.awaitRows(0)
	o.wantValues("1", "2", "3")
}

// The same cleanup runs while the relay has sent rows, and waits to delete them.
func (o *myOutbox) testIdentityDeletedWhileRunning() {
	o.create()
	o.exec(`create table pause (one integer)`, `insert into pause values (1)`,
		`create trigger keep before delete on omnibus_outbox for each row if old.id > 0 and exists (select 1 from pause) then signal sqlstate '45000'; end if`)
	o.insert(o.db, "k", "1", "2")
	o.start(&sqloutbox.Relay{})
	o.read("orders", 2)
	o.exec(`delete from omnibus_outbox where id < 1`, `delete from pause`)
	o.insert(o.db, "k", "3")
	o.awaitRows(0)
	o.wantValues("1", "2", "3")
}

// Another event gets the id, topic and key of one that was sent, before the relay can delete that.
func (o *myOutbox) testReplacedEvent() {
	for name, id := range map[string]string{"uuid": "char(36) default (uuid())", "serial": "bigint auto_increment"} {
		o.sub(name, func(o *myOutbox) {
			const insert = `insert into omnibus_outbox (aggregatetype, aggregateid, payload) values ('order', 'k', '%d')`
			o.exec(`create table omnibus_outbox (id ` + id + ` primary key, aggregatetype text, aggregateid text, payload text)`)
			o.must(sqloutbox.DefaultTable.CreateWith(o.Context(), o.db, sqloutbox.CreateOptions{Layout: sqloutbox.LayoutDebezium}))
			o.exec(`create table pause (one integer)`, fmt.Sprintf(insert, 0),
				`create trigger keep before delete on omnibus_outbox for each row if exists (select 1 from pause) then signal sqlstate '45000'; end if`)
			topics := kafkatest.Start(o, kafkatest.Topic("outbox.event.order", 1))
			o.start(&sqloutbox.Relay{Config: omnibus.Config{Brokers: topics.Brokers()}})
			o.awaitRows(0) // the check of the view needs a delete
			o.exec(`insert into pause values (1)`, fmt.Sprintf(insert, 1))
			testutil.Eventually(o, "the event is sent", func() bool { return valuesOf(topics, "outbox.event.order") == "0 1" })
			o.exec(`update omnibus_outbox set payload = '2' where payload = '1'`, `delete from pause`)
			o.awaitRows(0)
			if got := valuesOf(topics, "outbox.event.order"); got != "0 1 2" {
				o.Errorf("the topic has %s", got)
			}
		})
	}
}

// Tables that JPA generates allow null everywhere.
func (o *myOutbox) testNullTopic() {
	o.exec(`create table omnibus_outbox (id varchar(36) primary key, aggregatetype text, aggregateid text, type text, payload text)`)
	o.must(sqloutbox.DefaultTable.CreateWith(o.Context(), o.db, sqloutbox.CreateOptions{Layout: sqloutbox.LayoutDebezium}))
	o.exec(`insert into omnibus_outbox values ('a', null, 'k', null, '1'), ('b', 'order', 'k', null, '2')`)
	_, err := sqloutbox.DefaultTable.Status(o.Context(), o.db)
	o.must(err)
	o.start(&sqloutbox.Relay{})
	o.read("outbox.event.order", 1)
	o.awaitRows(0)
	if status, err := sqloutbox.DefaultTable.Status(o.Context(), o.db); err != nil || status.Refused != 1 {
		o.Errorf("the status is %+v (%v)", status, err)
	}
}

// A restore is a rewind: the ids are used again, and no row is lost.
func (o *myOutbox) testDump() {
	for layout, insert := range map[sqloutbox.Layout]string{
		sqloutbox.LayoutRecord:   "insert into omnibus_outbox (topic, value) values ('outbox.event.order', '%d')",
		sqloutbox.LayoutDebezium: "insert into omnibus_outbox (aggregatetype, aggregateid, type, payload) values ('order', 'k', '', '%d')",
	} {
		o.sub(string(layout), func(o *myOutbox) {
			o.must(sqloutbox.DefaultTable.CreateWith(o.Context(), o.db, sqloutbox.CreateOptions{Layout: layout}))
			topics := kafkatest.Start(o, kafkatest.Topic("outbox.event.order", 1))
			r := &sqloutbox.Relay{Config: omnibus.Config{Brokers: topics.Brokers()}}
			send := func(n int) {
				o.exec(fmt.Sprintf(insert, n))
				_, end := o.start(r)
				o.awaitRows(0)
				end()
			}
			send(1)
			o.exec(fmt.Sprintf(insert, 2))
			restore := o.dump()
			send(3)
			restore()
			send(4)
			if got := valuesOf(topics, "outbox.event.order"); got != "1 2 3 2 4" || !o.log.has("went back to an earlier state") {
				o.Errorf("the topic has %s, want 1 2 3 2 4 and a warning", got)
			}
		})
	}
}

// splitScript returns the statements of a script for MySQL's client.
func splitScript(script string) (statements []string) {
	for i, part := range regexp.MustCompile(`(?://\n)?delimiter .+\n`).Split(script, -1) {
		if isCompound := i%2 == 1; isCompound {
			statements = append(statements, part)
		} else {
			statements = append(statements, strings.Split(part, ";\n")...)
		}
	}
	return slices.DeleteFunc(statements, func(s string) bool { return s == "" })
}

// execInSession runs statements in a session that then ends.
func (o *myOutbox) execInSession(statements ...string) {
	db := mysqltest.Open(o.server.Config(o.name))
	defer db.Close()
	db.SetMaxOpenConns(1)
	(&outbox{T: o.T, db: db}).exec(statements...)
}

func (o *myOutbox) testInterruptedInit() {
	for _, layout := range []sqloutbox.Layout{sqloutbox.LayoutRecord, sqloutbox.LayoutDebezium} {
		for done := 1; ; done++ {
			table := sqloutbox.Table(fmt.Sprintf("%s.Out`$1\"%s%d", o.name, layout, done))
			statements := splitScript(sqloutbox.SchemaOf(table.MySQL(), layout))
			o.execInSession(statements[:done]...)
			o.must(table.CreateWith(o.Context(), o.db, sqloutbox.CreateOptions{Layout: layout}))
			_, err := table.Status(o.Context(), o.account())
			o.must(err)
			if done == len(statements) {
				break
			}
		}
	}
}

func (o *myOutbox) testWrongLayout() {
	o.exec(`create table omnibus_outbox (id char(36) primary key, aggregate_type text, aggregateid text, payload text)`)
	for layout, column := range map[sqloutbox.Layout]string{sqloutbox.LayoutRecord: "topic", sqloutbox.LayoutDebezium: "aggregatetype"} {
		if err := sqloutbox.DefaultTable.CreateWith(o.Context(), o.db, sqloutbox.CreateOptions{Layout: layout}); err == nil || !strings.Contains(err.Error(), "has no column "+column) {
			o.Errorf("Create(%q) = %v, want an error about %s", layout, err, column)
		}
	}
	o.exec(`alter table omnibus_outbox rename column aggregate_type to aggregatetype`)
	o.must(sqloutbox.DefaultTable.CreateWith(o.Context(), o.db, sqloutbox.CreateOptions{Layout: sqloutbox.LayoutDebezium}))
	o.must(sqloutbox.DefaultTable.CreateWith(o.Context(), o.db, sqloutbox.CreateOptions{})) // it changes nothing once the layout is recorded
	_, err := sqloutbox.DefaultTable.Status(o.Context(), o.account())
	o.must(err)
}

func (o *myOutbox) testDebezium() {
	type table struct{ definition, values, id, key, value string }
	tables := map[string]table{
		"text in latin1": {
			`(id char(36) primary key, aggregatetype varchar(99) not null, aggregateid varchar(99) not null, type varchar(99) not null,
			payload text not null) charset latin1`, `'a"b', 'order', 'é', 'Paid', 'café'`, `a"b`, "é", "café",
		},
		"text in utf16": {
			`(id char(36) primary key, aggregatetype varchar(99), aggregateid varchar(99), type varchar(99), payload text) charset utf16`,
			`'a"b', 'order', 'é', 'Paid', '茶'`, `a"b`, "é", "茶",
		},
		"bytes": {
			`(id binary(2) primary key, aggregatetype text, aggregateid varbinary(9), type text, payload blob)`,
			`x'ff00', 'order', x'fe', 'Paid', x'00ff'`, "/wA=", "\xfe", "\x00\xff",
		},
		"numbers and JSON": {
			`(id bigint auto_increment primary key, aggregatetype text, aggregateid integer, type text, payload json not null)`,
			`null, 'order', 17, 'Paid', '{"a": "😀\\\\"}'`, "1", "17", `{"a": "😀\\"}`,
		},
		"partitions": {
			`(id integer, aggregatetype text, aggregateid text, type text, payload text, primary key (id)) partition by hash (id) partitions 3`,
			`5, 'order', 'k', 'Paid', 'v'`, "5", "k", "v",
		},
	}
	if o.server.IsMariaDB() {
		const id = "123e4567-e89b-12d3-a456-426614174000"
		tables["uuid"] = table{
			`(id uuid primary key, aggregatetype text, aggregateid uuid, type text, payload text)`,
			`'` + id + `', 'order', '` + id + `', 'Paid', 'v'`, id, id, "v",
		}
	}
	for name, c := range tables {
		o.sub(name, func(o *myOutbox) {
			o.exec(`alter database character set utf8mb4`, `create table omnibus_outbox `+c.definition)
			o.must(sqloutbox.DefaultTable.CreateWith(o.Context(), o.db, sqloutbox.CreateOptions{Layout: sqloutbox.LayoutDebezium}))
			o.exec(`insert into omnibus_outbox values (` + c.values + `)`)
			_, err := o.begin().Exec(`insert into omnibus_outbox (id, aggregatetype, aggregateid, type, payload) values (?, 'open', ?, '', '1')`,
				strings.NewReplacer("1", "2", "5", "8", "a", "b", "/wA=", "a").Replace(c.id), c.key)
			o.must(err)
			o.start(&sqloutbox.Relay{})
			r := o.read("outbox.event.order", 1)[0]
			if string(r.Key) != c.key || string(r.Value) != c.value || len(r.Headers) != 1 || r.Headers[0].Key != "id" || string(r.Headers[0].Value) != c.id {
				o.Errorf("got %q: %q with %q", r.Key, r.Value, r.Headers)
			}
			o.awaitRows(0)
			o.exec(`insert into omnibus_outbox values (` + strings.Replace(c.values, "'order'", "'no topic'", 1) + `)`)
			o.awaitRows(0)
			var key, value string
			o.must(o.db.QueryRow("select `key`, value from omnibus_outbox_refused").Scan(&key, &value))
			if key != c.key || value != c.value {
				o.Errorf("the refused row has %q: %q", key, value)
			}
			o.exec(`update omnibus_outbox_refused set topic = 'outbox.event.again'`)
			o.retry(sqloutbox.RetryOptions{}, 1, 0)
			if r := o.read("outbox.event.again", 1)[0]; string(r.Key) != c.key || string(r.Value) != c.value {
				o.Errorf("got %q: %q from the refused row", r.Key, r.Value)
			}
		})
	}
}

func (o *myOutbox) testUnsupportedTables() {
	o.rejects(&sqloutbox.Relay{}, "doesn't exist")
	o.create()
	o.rejects(&sqloutbox.Relay{DB: o.account(func(c *mysql.Config) { c.Passwd = "wrong" })}, "Access denied")
	o.rejects(&sqloutbox.Relay{DB: o.account(func(c *mysql.Config) { c.DBName = "missing" })}, "missing")
	for _, c := range []struct{ change, back, want string }{
		{"omnibus_outbox engine = MyISAM", "omnibus_outbox engine = InnoDB", "`alter table omnibus_outbox engine = InnoDB`"},
		{"omnibus_outbox_order engine = MyISAM", "omnibus_outbox_order engine = InnoDB", "`alter table omnibus_outbox_order engine = InnoDB`"},
		{"omnibus_outbox modify id bigint", "omnibus_outbox modify id bigint auto_increment", "no auto_increment column"},
		{"omnibus_outbox modify id bigint unsigned auto_increment", "omnibus_outbox modify id bigint auto_increment", "is unsigned"},
		{"omnibus_outbox add constraint short check (length(topic) < 0)", "omnibus_outbox drop constraint short", "rejects the row with the id -1"},
	} {
		o.exec("alter table " + c.change)
		o.rejects(&sqloutbox.Relay{}, c.want)
		o.exec("alter table " + c.back)
	}
}

// TestMySQLSettings has the cases that change the whole server.
func TestMySQLSettings(t *testing.T) {
	t.Parallel()
	mysqltest.ForEachInstallation(t, func(t *testing.T, product mysqltest.Installation) {
		o := newMyOutbox(t, product.Start(t, "--log-bin=binlog", "--server-id=1", "--sync-binlog=1", "--binlog-format=MIXED"))
		o.create()
		for setting, back := range map[string]string{
			"innodb_flush_log_at_trx_commit=0": "1", "innodb_flush_log_at_trx_commit=2": "1", "sync_binlog=0": "1", "binlog_format=STATEMENT": "MIXED",
			"completion_type=CHAIN": "NO_CHAIN",
		} {
			name, _, _ := strings.Cut(setting, "=")
			o.exec("set global " + setting)
			o.rejects(&sqloutbox.Relay{}, setting)
			o.exec("set global " + name + "=" + back)
		}

		o.insert(o.db, "k", "1")
		o.exec(`set global read_only = 1, global sync_binlog = 0`)
		_, end := o.start(&sqloutbox.Relay{DB: o.db, RelaxedDurability: true}) // root could write
		testutil.Eventually(o, "the relay waits", func() bool { return o.log.has("read-only") })
		if s := o.awaitRows(1); s.Relay != "" {
			o.Errorf("%s has worked on a replica", s.Relay)
		}
		o.exec(`set global read_only = 0`)
		o.awaitRows(0)
		o.awaitTrouble("sync_binlog=0")
		end()
		o.exec(`set global sync_binlog = 1`)

		o.start(&sqloutbox.Relay{})
		o.insert(o.db, "k", "2")
		o.read("orders", 2)
		o.server.KillAndRestart()
		o.insert(o.db, "k", "3")
		o.awaitRows(0)
		o.wantValues("1", "2", "3")

		newMyOutbox(t, o.server).testReplica()
		newMyOutbox(t, o.server).testCascade()
		newMyOutbox(t, o.server).testLostAutoIncrement()
		newMyOutbox(t, o.server).testFailingView()
		newMyOutbox(t, o.server).testAboveGroupConcatSize()
		newMyOutbox(t, o.server).testAbovePacketSize()
	})
}

func (o *myOutbox) testCascade() {
	o.create()
	o.exec(`alter table omnibus_outbox add parent bigint, add constraint cause foreign key (parent) references omnibus_outbox (id) on delete cascade`)
	o.exec(fmt.Sprintf(`revoke all on %s.* from %[1]s@localhost`, o.name))
	for _, ending := range []string{"", "_relay", "_order", "_refused"} {
		o.exec(fmt.Sprintf(`grant select, insert, update, delete on omnibus_outbox%s to %s@localhost`, ending, o.name))
	}
	o.rejects(&sqloutbox.Relay{}, "foreign key `cause` would delete")
	if o.server.IsMariaDB() {
		db := o.account(func(c *mysql.Config) { c.Params = map[string]string{"sql_mode": "'EMPTY_STRING_IS_NULL'"} })
		o.rejects(&sqloutbox.Relay{DB: db}, "remove EMPTY_STRING_IS_NULL")
	}
}

func (o *myOutbox) testLostAutoIncrement() {
	const insert = `insert into omnibus_outbox (aggregatetype, aggregateid, type, payload) values ('order', 'k', '', '1')`
	o.must(sqloutbox.DefaultTable.CreateWith(o.Context(), o.db, sqloutbox.CreateOptions{Layout: sqloutbox.LayoutDebezium}))
	o.exec(insert)
	ended, _ := o.start(&sqloutbox.Relay{})
	o.awaitRows(0)
	o.exec(`alter table omnibus_outbox modify omnibus_id bigint`, insert)
	o.awaitError(ended, "make it `bigint not null auto_increment` again")
	o.exec(`alter table omnibus_outbox modify omnibus_id bigint not null auto_increment`)
	_, end := o.start(&sqloutbox.Relay{})
	defer end()
	o.read("outbox.event.order", 2)
}

func (o *myOutbox) testFailingView() {
	o.must(sqloutbox.DefaultTable.CreateWith(o.Context(), o.db, sqloutbox.CreateOptions{Layout: sqloutbox.LayoutDebezium}))
	o.exec("create or replace view omnibus_outbox_rows as select omnibus_id as id, 'orders' as topic, aggregateid as `key`, "+
		"convert(unhex(type) using utf8mb4) as value, null as headers, null as `partition`, null as created_at from omnibus_outbox",
		`insert into omnibus_outbox (aggregatetype, aggregateid, type, payload) values ('order', 'k', 'ff', '1')`)
	o.rejects(&sqloutbox.Relay{}, "correct the row or the view")
}

func (o *myOutbox) testAboveGroupConcatSize() {
	o.must(sqloutbox.DefaultTable.CreateWith(o.Context(), o.db, sqloutbox.CreateOptions{Layout: sqloutbox.LayoutDebezium}))
	o.exec(`create table items (name text)`, `insert into items values (repeat('x', 700)), (repeat('y', 700))`,
		"create or replace view omnibus_outbox_rows as select omnibus_id as id, 'orders' as topic, aggregateid as `key`, "+
			"(select group_concat(name) from items) as value, null as headers, null as `partition`, null as created_at from omnibus_outbox",
		`insert into omnibus_outbox (aggregatetype, aggregateid, type, payload) values ('order', 'k', '', '1')`,
		`set global group_concat_max_len = 1024`)
	o.rejects(&sqloutbox.Relay{}, "raise group_concat_max_len")
}

// Above max_allowed_packet, functions return null, and MySQL reads JSON as empty.
func (o *myOutbox) testAbovePacketSize() {
	o.must(sqloutbox.DefaultTable.CreateWith(o.Context(), o.db, sqloutbox.CreateOptions{Layout: sqloutbox.LayoutDebezium}))
	o.exec(`insert into omnibus_outbox (aggregatetype, aggregateid, type, payload) values
		('order', 'k', '', json_quote(repeat('x', 3000000))), ('order', 'k', '', json_quote(repeat('x', 900000)))`,
		`set global max_allowed_packet = 500000`)
	if !o.server.IsMariaDB() {
		o.rejects(&sqloutbox.Relay{}, "raise max_allowed_packet")
		o.exec(`set global max_allowed_packet = 5000000`)
	}
	o.start(&sqloutbox.Relay{})
	o.awaitRows(0)
	if r := o.read("outbox.event.order", 1)[0]; len(r.Value) != 900_002 || o.count(`omnibus_outbox_refused where length(value) = 3000002`) != 1 {
		o.Errorf("the record has %d bytes, or the refused row is incomplete", len(r.Value))
	}
}

func TestMySQLTable_Statement(t *testing.T) {
	query, args, err := sqloutbox.Table("shop.out`box").MySQL().Statement(omnibus.Record{Topic: "a"}, omnibus.Record{Topic: "b"})
	want := "insert into `shop`.`out``box` (`topic`, `key`, `value`, `headers`, `partition`) values (?,?,?,?,?),(?,?,?,?,?)"
	if err != nil || query != want || !slices.Equal(args, []any{"a", nil, nil, nil, nil, "b", nil, nil, nil, nil}) {
		t.Errorf("got %s, %v, %v", query, args, err)
	}
}

func (o *myOutbox) testOwnView() {
	const view = "create or replace view omnibus_outbox_rows as select omnibus_id as id, topic, aggregateid as `key`, payload as value, " +
		"null as headers, null as `partition`, null as created_at from omnibus_outbox join routes on kind = aggregatetype"
	o.must(sqloutbox.DefaultTable.CreateWith(o.Context(), o.db, sqloutbox.CreateOptions{Layout: sqloutbox.LayoutDebezium}))
	o.exec(`create table routes (kind text, topic text) collate utf8mb4_bin`, view,
		`insert into omnibus_outbox (aggregatetype, aggregateid, type, payload) values ('order', 'k', '', '1')`)
	ended, _ := o.start(&sqloutbox.Relay{})
	testutil.Eventually(o, "the status names the omitted row", func() bool {
		s, err := sqloutbox.DefaultTable.Status(o.Context(), o.db)
		o.must(err)
		return strings.Contains(s.Trouble, "the view omits row")
	})
	o.exec(`insert into routes values ('order', 'orders'), ('order', 'audit')`)
	o.awaitError(ended, "several rows with one id")
	o.awaitRows(1)
}

// The second row is omitted but not the oldest, and the last one is a copy of the row -1 with a valid topic.
func (o *myOutbox) testFilteringView() {
	const insert = `insert into omnibus_outbox (aggregatetype, aggregateid, type, payload) `
	o.must(sqloutbox.DefaultTable.CreateWith(o.Context(), o.db, sqloutbox.CreateOptions{Layout: sqloutbox.LayoutDebezium}))
	o.exec("create or replace view omnibus_outbox_rows as select omnibus_id as id, 'orders' as topic, aggregateid as `key`, payload as value, "+
		"null as headers, 0 as `partition`, null as created_at from omnibus_outbox where type <> 'draft'",
		insert+`values ('', 'k', '', '1'), ('', 'k', 'draft', '2'), ('', 'k', '', '3')`)
	o.start(&sqloutbox.Relay{})
	o.read("orders", 2)
	if !o.log.has("the view omits row 2") {
		o.Error("row 2 was passed without a warning")
	}
	o.exec(insert + `select aggregatetype, aggregateid, type, payload from omnibus_outbox where omnibus_id = -1`)
	o.awaitRows(1)
	if n := o.count(`omnibus_outbox_refused`); n != 1 {
		o.Errorf("%d rows were rejected, want the copy of the row -1", n)
	}
}
