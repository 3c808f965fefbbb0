package sqloutbox_test

import (
	"fmt"
	"os"
	"strings"
	"sync"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/internal/testutil"
	"github.com/omnibus-kafka/omnibus/kafkatest"
	"github.com/omnibus-kafka/omnibus/sqloutbox"
)

// mysqlLayout has the beginning of an insert, and a format for the key and value of each row.
type mysqlLayout struct {
	options   sqloutbox.CreateOptions
	into, row string
}

var mysqlLayouts = map[string]mysqlLayout{
	"records":  {into: "insert into omnibus_outbox (topic, `key`, value) values ", row: "('orders', '%s', '%s')"},
	"Debezium": {debeziumOrders, "insert into omnibus_outbox (aggregatetype, type, aggregateid, payload) values ", "('', '', '%s', '%s')"},
}

// insert returns one statement for keys and values, in turns.
func (l mysqlLayout) insert(pairs ...string) string {
	var rows []string
	for i := 0; i < len(pairs); i += 2 {
		rows = append(rows, fmt.Sprintf(l.row, pairs[i], pairs[i+1]))
	}
	return l.into + strings.Join(rows, ", ")
}

// source runs a script with MySQL's client.
func (o *myOutbox) source(script string) {
	o.Helper()
	client := o.server.ClientCommand("mysql", o.name)
	client.Stdin = strings.NewReader(script)
	if out, err := client.CombinedOutput(); err != nil {
		o.Fatalf("%v\n%s", err, out)
	}
}

// A statement of several rows waits for its second key. That row must get its id afterwards, and the relay must find its first row,
// whose id it has passed.
func (o *myOutbox) testOrderOfCommits() {
	for name, layout := range mysqlLayouts {
		o.sub(name, func(o *myOutbox) {
			o.createWith(layout.options)
			topics := kafkatest.Start(o, kafkatest.Topic("orders", 1))
			o.start(&sqloutbox.Relay{Config: omnibus.Config{Brokers: topics.Brokers()}})

			first := o.begin()
			_, err := first.Exec(layout.insert("k", "2"))
			o.must(err)
			var second sync.WaitGroup
			second.Go(func() {
				if _, err := o.db.Exec(layout.insert("other", "4", "k", "5")); err != nil {
					o.Error(err)
				}
			})
			testutil.Eventually(o, "the second transaction waits for the key", func() bool {
				return o.count(`information_schema.processlist where db = database() and info like 'insert into%\_keys%' and time >= 1`) > 0
			})

			o.exec(layout.insert("unrelated", "1"))
			testutil.Eventually(o, "another key is sent", func() bool { return valuesOf(topics, "orders") == "1" })
			_, err = first.Exec(layout.insert("k", "3"))
			o.must(err)
			o.must(first.Commit())
			second.Wait()

			o.awaitRows(0)
			if got := valuesOf(topics, "orders"); strings.Replace(got, " 4", "", 1) != "1 2 3 5" || len(got) != 9 || o.log.has("level=WARN") {
				o.Errorf("the topic has %s, want 1 2 3 5 and 4, and no warning", got)
			}
		})
	}
}

func (o *myOutbox) testInsertOnly() {
	o.create()
	o.exec(fmt.Sprintf(`revoke all on %s.* from %[1]s@localhost`, o.name), `grant insert on omnibus_outbox to `+o.name+`@localhost`,
		`insert into omnibus_outbox (id, topic) values (41, 'by hand')`)

	result, err := o.account().Exec(mysqlLayouts["records"].insert("k", "1"))
	o.must(err)
	if id, _ := result.LastInsertId(); id != 42 || o.count(`omnibus_outbox where id = 42 and value = '1'`) != 1 {
		o.Errorf("the driver got the id %d, want that of the row, 42", id)
	}
}

func (o *myOutbox) testSavedOrder() {
	const advice = "omnibus relay init DATABASE --table omnibus_outbox"
	const earlier = "as an earlier release has left it"
	for name, c := range map[string]struct {
		steps        []string // an order, which "print" may precede, or earlier
		locks, warns bool
	}{
		"an earlier table":        {steps: []string{earlier}, warns: true},
		"it is converted":         {steps: []string{earlier, ""}, locks: true},
		"by a migration":          {steps: []string{earlier, "print"}, locks: true},
		"it opts out":             {steps: []string{earlier, "insert"}},
		"inserts stay chosen":     {steps: []string{"insert", ""}},
		"from commits to inserts": {steps: []string{"", "insert"}},
		"and back":                {steps: []string{"", "insert", "commit", ""}, locks: true},
		"there by migrations":     {steps: []string{"print", "print insert"}},
		"and back by migrations":  {steps: []string{"print insert", "print commit", "print"}, locks: true},
	} {
		o.sub(name, func(o *myOutbox) {
			var want []string
			for i, step := range c.steps {
				order, printed := strings.CutPrefix(step, "print")
				options := sqloutbox.CreateOptions{Order: sqloutbox.Order(strings.TrimSpace(order))}
				switch {
				case step == earlier:
					o.createInInsertOrder()
					o.exec(`alter table omnibus_outbox_relay drop column event_order`, `update omnibus_outbox_relay set marks = null`)
					o.insert(o.db, "k", "sent", "sent", "sent")
					o.drain(omnibus.Config{})
					o.log, want = new(logged), []string{"sent", "sent", "sent"}
					o.exec(`do sleep(1)`) // creation times are whole seconds
				case printed:
					script, err := sqloutbox.DefaultTable.MySQL().SchemaWith(options)
					o.must(err)
					o.source(script)
				default:
					o.createWith(options)
				}
				o.insert(o.db, "k", fmt.Sprint(i))
				want = append(want, fmt.Sprint(i))
			}

			if sent := len(want) - len(c.steps); o.count(fmt.Sprint(`omnibus_outbox where id between 1 and `, sent)) > 0 {
				o.Error("the ids of sent rows are used again")
			}
			if locks := o.count(`information_schema.triggers where trigger_schema = database()`) > 0; locks != c.locks {
				o.Errorf("the table has the trigger: %v, want %v", locks, c.locks)
			}
			o.drain(omnibus.Config{})
			o.wantValues(want...)
			if warnings := o.log.count("level=WARN"); c.warns != (warnings > 0) || warnings != o.log.count(advice) || warnings > 1 {
				o.Errorf("the log has %d warnings; want one about the order: %v", warnings, c.warns)
			}
		})
	}
}

// Whichever privilege is missing, init must name the way out, and inserts must go on.
func (o *myOutbox) testInitWithoutPrivilege() {
	all := []string{"trigger", "lock tables", "update", "delete"}
	if !o.server.IsMariaDB() { // it has a binary log
		all = append(all, "super")
	}
	for _, missing := range append(all, "") {
		o.sub("without "+missing, func(o *myOutbox) {
			o.createInInsertOrder()
			account := o.name + "@localhost"
			o.exec(fmt.Sprintf(`revoke all on %s.* from %s`, o.name, account), `grant update on omnibus_outbox_relay to `+account,
				fmt.Sprintf(`grant create, alter, select, insert on %s.* to %s`, o.name, account))
			for _, privilege := range all {
				switch privilege {
				case missing:
				case "super":
					o.exec(`grant super on *.* to ` + account)
				default:
					o.exec(fmt.Sprintf(`grant %s on %s.* to %s`, privilege, o.name, account))
				}
			}

			err := sqloutbox.DefaultTable.CreateWith(o.Context(), o.account(), sqloutbox.CreateOptions{Order: sqloutbox.OrderCommit})
			if missing == "" {
				o.must(err)
			} else if err == nil || !strings.Contains(err.Error(), strings.ToUpper(missing)) || !strings.Contains(err.Error(), "--order insert") {
				o.Errorf("got %v, want an error that names the privilege and --order insert", err)
			}
			o.insert(o.db, "k", "1", "2")

			if missing == "trigger" { // as a program does that calls Create at each start
				o.createWith(sqloutbox.CreateOptions{Order: sqloutbox.OrderCommit})
				o.must(sqloutbox.DefaultTable.CreateWith(o.Context(), o.account(), sqloutbox.CreateOptions{}))
			}
		})
	}
}

func (o *myOutbox) testInitBesideTransaction() {
	o.createInInsertOrder()
	o.insert(o.begin(), "k", "1")
	err := sqloutbox.DefaultTable.CreateWith(o.Context(), o.db, sqloutbox.CreateOptions{Order: sqloutbox.OrderCommit})
	if err == nil || !strings.Contains(err.Error(), "try again when that has ended") {
		o.Errorf("got %v, want the advice to try again", err)
	}
	o.insert(o.db, "k", "2")
}

// A program may call Create at each start, while others write. It must still notice that the table of numbers is behind.
func (o *myOutbox) testInitAgain() {
	o.create()
	writer := o.begin()
	o.insert(writer, "k", "1")
	o.create()
	o.must(writer.Commit())

	o.exec(`truncate table omnibus_outbox_numbers`, `delete from omnibus_outbox`)
	o.create()
	o.insert(o.db, "k", "2")
	if o.count(`omnibus_outbox where id > 1`) != 1 {
		o.Error("an id is used again")
	}
}

// The trigger follows a renamed table. Each outbox must end with one that uses its own tables.
func (o *myOutbox) testInitAfterRename() {
	for name, outboxes := range map[string][]sqloutbox.Table{
		"it is replaced":  {"omnibus_outbox"},
		"it is used":      {"renamed"},
		"both, new first": {"omnibus_outbox", "renamed"},
		"both, old first": {"renamed", "omnibus_outbox"},
	} {
		o.sub(name, func(o *myOutbox) {
			o.create()
			o.exec(`rename table omnibus_outbox to renamed`)
			for _, outbox := range outboxes {
				o.must(outbox.CreateWith(o.Context(), o.db, sqloutbox.CreateOptions{}))
			}

			for _, outbox := range outboxes {
				o.must(outbox.MySQL().Insert(o.Context(), o.db, omnibus.Record{Topic: "orders", Key: []byte(outbox)}))
			}
			for _, outbox := range outboxes {
				if keys := o.count(string(outbox) + "_keys"); keys != 1 {
					o.Errorf("%s_keys has %d keys, want 1", outbox, keys)
				}
			}
			if triggers := o.count(`information_schema.triggers where trigger_schema = database()`); triggers != len(outboxes) {
				o.Errorf("there are %d triggers, want %d", triggers, len(outboxes))
			}
		})
	}
}

func (o *myOutbox) testKeySweep() {
	o.create()
	var records []omnibus.Record
	for i := range 1200 {
		records = append(records, omnibus.Record{Topic: "orders", Key: fmt.Append(nil, i)})
	}
	o.must(sqloutbox.DefaultTable.MySQL().Insert(o.Context(), o.db, records...))
	o.exec(`update omnibus_outbox_keys set used = used - 2`)
	o.insert(o.db, "1", "used again")
	o.insert(o.begin(), "2", "still locked")

	_, end := o.start(&sqloutbox.Relay{})
	testutil.Eventually(o, "only two keys are left", func() bool { return o.count("omnibus_outbox_keys") == 2 })
	end()

	o.exec(fmt.Sprintf(`revoke all on %s.* from %[1]s@localhost`, o.name))
	for _, ending := range []string{"", "_relay", "_order", "_refused"} {
		o.exec(fmt.Sprintf(`grant select, insert, update, delete on omnibus_outbox%s to %s@localhost`, ending, o.name))
	}
	o.start(&sqloutbox.Relay{})
	testutil.Eventually(o, "a relay without the privilege warns", func() bool { return o.log.has("the table of keys grows") })
	o.insert(o.db, "3", "sent nevertheless")
	o.awaitRows(0)
}

// Both samples have the events 1 to 8 of one key, with positions, and a rejected row. The first is of a relay without the trigger. The
// second is that table after its conversion, and after a backfill has written the first of three rows.
func (o *myOutbox) testSamples() {
	for sample, backfilled := range map[string]string{"mysql-inserts.sql": "", "mysql-commits.sql": " a b c"} {
		o.sub(sample, func(o *myOutbox) {
			script, err := os.ReadFile("testdata/" + sample)
			o.must(err)
			o.source(string(script))
			o.create()
			if backfilled != "" {
				_, err := sqloutbox.DefaultTable.Backfill(o.Context(), o.db, sqloutbox.BackfillOptions{From: "orders", Topic: "orders", Key: "id", Value: "state"})
				o.must(err)
			}
			o.insert(o.db, "k", "9")

			topics := kafkatest.Start(o, kafkatest.Topic("orders", 1))
			o.start(&sqloutbox.Relay{Again: true, Config: omnibus.Config{Brokers: topics.Brokers()}})
			if s := o.awaitRows(0); s.Refused != 1 || o.log.has("rows were updated") || o.log.has("order of their inserts") {
				o.Errorf("%d rows are rejected, want 1; or rows have lost their positions", s.Refused)
			}
			if got, want := valuesOf(topics, "orders"), "1 2 3 4 5 6 7 8"+backfilled+" 9"; got != want {
				o.Errorf("the topic has %s, want %s", got, want)
			}
		})
	}
}
