package sqloutbox_test

import (
	"bytes"
	"fmt"
	"strings"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/internal/testutil"
	"github.com/omnibus-kafka/omnibus/kafkatest"
	"github.com/omnibus-kafka/omnibus/sqloutbox"
)

// dump dumps some tables, or all of them.
func (o *myOutbox) dump(tables ...string) (restore func()) {
	args := append([]string{"--single-transaction", o.name}, tables...)
	if !o.server.IsMariaDB() {
		args = append(args, "--set-gtid-purged=OFF")
	}
	dump, err := o.server.ClientCommand("mysqldump", args...).Output()
	o.must(err)
	return func() {
		load := o.server.ClientCommand("mysql", o.name)
		load.Stdin = bytes.NewReader(dump)
		if out, err := load.CombinedOutput(); err != nil {
			o.Fatalf("restore: %v\n%s", err, out)
		}
	}
}

// drain runs a new relay until the outbox is empty.
func (o *myOutbox) drain(config omnibus.Config) {
	_, end := o.start(&sqloutbox.Relay{Config: config})
	o.awaitRows(0)
	end()
}

func (o *myOutbox) testReloaded() {
	const warning = "if they were loaded from a dump"
	for name, c := range map[string]struct {
		relayed bool
		tables  []string
	}{"all": {relayed: true}, "the outbox": {true, []string{"omnibus_outbox"}}, "before the first relay": {}} {
		o.sub(name, func(o *myOutbox) {
			o.create()
			if c.relayed {
				o.insert(o.db, "k", "0")
				o.drain(omnibus.Config{})
			}
			o.insert(o.db, "k", "1")
			restore := o.dump(c.tables...)
			o.drain(omnibus.Config{})
			if o.log.has(warning) {
				o.Error("a warning without a restore")
			}
			o.exec(`do sleep(1)`) // creation times are whole seconds
			restore()
			o.drain(omnibus.Config{})
			if !o.log.has(warning) {
				o.Error("the row was sent again without a warning")
			}
		})
	}
}

// The copy of the row -1 has another number, and the same primary key as a new one.
func (o *myOutbox) testCopiedTable() {
	const insert = "insert into omnibus_outbox values (uuid(), 'order', 'k', '', '%d')"
	o.exec(`create table omnibus_outbox (id char(36) primary key, aggregatetype varchar(99) not null, aggregateid varchar(99) not null,
		type varchar(99) not null, payload json)`)
	o.must(sqloutbox.DefaultTable.CreateWith(o.Context(), o.db, sqloutbox.CreateOptions{Layout: sqloutbox.LayoutDebezium}))
	topics := kafkatest.Start(o, kafkatest.Topic("outbox.event.order", 1))
	o.exec(fmt.Sprintf(insert, 1))
	o.drain(omnibus.Config{Brokers: topics.Brokers()})
	o.exec(fmt.Sprintf(insert, 2), `create table copy like omnibus_outbox`, `insert into copy select * from omnibus_outbox`,
		`drop table omnibus_outbox`, `rename table copy to omnibus_outbox`)
	o.drain(omnibus.Config{Brokers: topics.Brokers()})
	if got := valuesOf(topics, "outbox.event.order"); got != "1 2" || o.count("omnibus_outbox_refused") != 0 {
		o.Errorf("the topic has %s, or rows were rejected", got)
	}
}

// A replica has the state of the relay that works on its source, but not its lock.
func (o *myOutbox) testRelayElsewhere() {
	o.create()
	o.insert(o.db, "k", "1")
	o.drain(omnibus.Config{})
	o.exec(`update omnibus_outbox_relay set beat = 7, beat_at = 1, relay = 'on the source', marks = replace(marks, 'server_id ', 'server_id 9')`)
	o.start(&sqloutbox.Relay{})
	testutil.Eventually(o, "the relay stands by", func() bool { return o.log.has("on the source") })
}

// testReplica changes the whole server. Its source is the server itself, which rejects the login.
func (o *myOutbox) testReplica() {
	const waits = "is a replica, where no relay works"
	source := "change replication source to source_host = '127.0.0.1', source_user = 'nobody', source_port = " + o.server.Port()
	named, reset, right := source+" for channel 'other'", "reset replica all", "replication client"
	if o.server.IsMariaDB() {
		source = strings.NewReplacer("replication source", "master", "source", "master").Replace(source)
		named, reset, right = strings.Replace(source, "master", "master 'other'", 1), "reset replica 'other' all", "replica monitor"
	}
	grant := `grant ` + right + ` on *.* to ` + o.name + `@localhost`
	if !o.server.IsMariaDB() { // which shows every account that it is applying changes
		o.exec(grant)
	}
	o.create()
	o.insert(o.db, "k", "1")
	wantWaiting := func() {
		o.Helper()
		testutil.Eventually(o, "the relay waits", func() bool { return o.log.has(waits) })
		if s := o.awaitRows(1); s.Relay != "on the source" || o.count("omnibus_outbox_order") != 0 {
			o.Fatalf("the relay has written to the replica: %+v", s)
		}
	}

	// The server becomes a replica under a standby, and then the heartbeats of the source's relay stop arriving.
	o.exec(`update omnibus_outbox_relay set beat = -7, beat_at = 1, relay = 'on the source'`)
	_, end := o.start(&sqloutbox.Relay{})
	testutil.Eventually(o, "the relay stands by", func() bool { return o.log.has("standing by") })
	beats := o.begin()
	_, err := beats.Exec(`update omnibus_outbox_relay set beat = beat - 1`) // its lock delays a takeover that comes too early
	o.must(err)
	o.exec(source, `start replica sql_thread`)
	o.must(beats.Commit())
	wantWaiting()
	end()

	// A paused replication, of a source with a name.
	o.exec(grant, `stop replica`, `reset replica all`, named)
	o.log = new(logged)
	_, end = o.start(&sqloutbox.Relay{})
	wantWaiting()
	o.awaitTrouble(waits)

	o.exec(reset)
	o.awaitRows(0)
	o.wantValues("1")
	end()
}

func (o *myOutbox) testViewOfAnotherTable() {
	for i, table := range []sqloutbox.Table{sqloutbox.DefaultTable, "original"} {
		o.must(table.CreateWith(o.Context(), o.db, sqloutbox.CreateOptions{Layout: sqloutbox.LayoutDebezium}))
		o.exec(fmt.Sprintf("insert into %s values (uuid(), 'order', 'k', '', '%d')", table, i))
	}
	o.exec(`create or replace view omnibus_outbox_rows as select * from original_rows`)
	o.rejects(&sqloutbox.Relay{}, "its row 1 is from another table")
	o.exec(`drop view omnibus_outbox_rows`)
	o.must(sqloutbox.DefaultTable.CreateWith(o.Context(), o.db, sqloutbox.CreateOptions{Layout: sqloutbox.LayoutDebezium}))
	o.drain(omnibus.Config{})
	if value := o.read("outbox.event.order", 1)[0].Value; string(value) != "0" {
		o.Errorf("the first value is %q, want 0", value)
	}
}

func (o *myOutbox) testDroppedCheckpoint() {
	for _, want := range []bool{false, true} {
		o.create()
		o.insert(o.db, "k", "1")
		o.drain(omnibus.Config{})
		if got := o.log.has("its checkpoint is gone"); got != want {
			o.Errorf("warned: %v, want %v", got, want)
		}
		o.exec(`drop table omnibus_outbox_relay, omnibus_outbox_order`)
	}
}
