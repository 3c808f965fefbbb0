package sqloutbox_test

import (
	"fmt"
	"os"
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

// These insert an event of the key k, with a format for its value.
const (
	insertRecord   = `insert into omnibus_outbox (topic, key_text, value_text) values ('orders', 'k', '%s')`
	insertDebezium = `insert into omnibus_outbox (aggregatetype, aggregateid, type, payload) values ('', 'k', '', '%s')`
)

var debeziumOrders = sqloutbox.CreateOptions{Layout: sqloutbox.LayoutDebezium, Debezium: sqloutbox.Debezium{TopicPattern: "orders"}}

func (o *outbox) createWith(options sqloutbox.CreateOptions) {
	o.Helper()
	if err := sqloutbox.DefaultTable.CreateWith(o.Context(), o.db, options); err != nil {
		o.Fatal(err)
	}
}

// createInInsertOrder creates a table whose rows have their ids as numbers.
func (o *outbox) createInInsertOrder() {
	o.Helper()
	o.createWith(sqloutbox.CreateOptions{Order: sqloutbox.OrderInsert})
}

// beginWith begins a transaction with statements, and returns the function that commits it.
func (o *outbox) beginWith(statements ...string) (commit func()) {
	o.Helper()
	tx, err := o.db.BeginTx(o.Context(), nil)
	if err != nil {
		o.Fatal(err)
	}
	for _, statement := range statements {
		if _, err := tx.Exec(statement); err != nil {
			o.Fatalf("%s: %v", statement, err)
		}
	}
	return func() {
		o.Helper()
		if err := tx.Commit(); err != nil {
			o.Fatal(err)
		}
	}
}

// wantSent runs a relay until the outbox is empty, and compares the values that it has sent. It returns the relay's log.
func (o *outbox) wantSent(want ...string) *logged {
	o.Helper()
	topics, log := kafkatest.Start(o, kafkatest.Topic("orders", 1)), new(logged)
	defer o.run(&sqloutbox.Relay{Again: true, Config: omnibus.Config{Brokers: topics.Brokers(), Logger: log.logger()}})()
	o.awaitEmpty()
	if got := valuesOf(topics, "orders"); got != strings.Join(want, " ") {
		o.Errorf("the topic has %s, want %s", got, want)
	}
	return log
}

// commitInReverse inserts the events 2 and 3 in one transaction, and meanwhile commits the event 1 in another.
func (o *outbox) commitInReverse(insert string) {
	o.Helper()
	commit := o.beginWith(fmt.Sprintf(insert, "2"), fmt.Sprintf(insert, "3"))
	o.exec(fmt.Sprintf(insert, "1"))
	commit()
}

func TestOrderCommit_HoldsForEachKindOfTable(t *testing.T) {
	t.Parallel()
	server := pgtest.Start(t)
	const partitions = ` partition by list (topic); create table omnibus_outbox_all partition of omnibus_outbox default`
	for name, c := range map[string]struct {
		before  string
		options sqloutbox.CreateOptions
		after   string
		insert  string
	}{
		"records":  {insert: insertRecord},
		"Debezium": {options: debeziumOrders, insert: insertDebezium},
		"partitioned records": {
			before: `create table omnibus_outbox (id bigserial, topic text not null, key bytea, value bytea, headers json, partition integer,
				created_at timestamptz not null default now())` + partitions,
			insert: strings.ReplaceAll(insertRecord, "_text", ""),
		},
		"a partition of Debezium": {
			before:  `create table omnibus_outbox (id uuid, topic text, aggregatetype text, aggregateid text, type text, payload text)` + partitions,
			options: debeziumOrders,
			insert:  strings.Replace(insertDebezium, "omnibus_outbox", "omnibus_outbox_all", 1),
		},
		"a partition of another owner": {
			before:  `create table omnibus_outbox (id uuid, topic text, aggregatetype text, aggregateid text, type text, payload text)` + partitions,
			options: debeziumOrders,
			after:   `create role shop; alter table omnibus_outbox owner to shop; alter function omnibus_outbox_number owner to shop`,
			insert:  insertDebezium,
		},
		"a renamed schema and sequence": {
			after:  `alter sequence omnibus_outbox_id_seq rename to ids; alter schema public rename to test`, // the role's name is on the search path
			insert: insertRecord,
		},
		"a transaction that updates its events": {insert: insertRecord + `; update omnibus_outbox set partition = 0 where omnibus_id is null`},
		"a transaction that takes events back": {
			insert: `savepoint s; ` + fmt.Sprintf(insertRecord, "x") + `; rollback to s; ` +
				fmt.Sprintf(insertRecord, "x") + `; delete from omnibus_outbox where value = 'x'; ` + insertRecord,
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			o := &outbox{T: t, db: openOther(t, server)}
			o.exec(c.before)
			o.createWith(c.options)
			o.exec(c.after)

			commit := o.beginWith(fmt.Sprintf(c.insert, "2"), fmt.Sprintf(c.insert, "3"))
			o.beginWith(fmt.Sprintf(c.insert, "1"))()
			commit()
			if log := o.wantSent("1", "2", "3"); log.has("level=WARN") {
				t.Error("the relay has warned")
			}
		})
	}
}

func TestOrderCommit_KeepsTheIDThatAnInsertReturned(t *testing.T) {
	t.Parallel()
	o := newOutbox(t)
	o.create()
	id := 0
	if err := o.db.QueryRow(fmt.Sprintf(insertRecord, "1") + ` returning id`).Scan(&id); err != nil {
		t.Fatal(err)
	}
	if o.count(fmt.Sprint(`omnibus_outbox where omnibus_id > id and id = `, id)) != 1 {
		t.Errorf("no numbered row has the id %d", id)
	}
}

// auditUpdates adds a trigger that names a table without its schema.
const auditUpdates = `create table audit (at timestamptz);
	create function audit() returns trigger language plpgsql as 'begin insert into audit values (now()); return new; end';
	create trigger audit before update on omnibus_outbox for each row execute function audit();`

func TestOrderCommit_LetsTheTablesOwnTriggersFindTheirTables(t *testing.T) {
	t.Parallel()
	o := newOutbox(t)
	o.createInInsertOrder()
	o.exec(auditUpdates + `revoke create on schema public from public`)
	o.createWith(sqloutbox.CreateOptions{Order: sqloutbox.OrderCommit})

	o.commitInReverse(insertRecord)

	if audited := o.count(`audit`); audited != 3 {
		t.Errorf("%d updates were audited, want 3", audited)
	}
	o.wantSent("1", "2", "3")
}

// A search in an index would make each transaction depend on the other.
func TestOrderCommit_LetsSerializableTransactionsOverlap(t *testing.T) {
	t.Parallel()
	server := pgtest.Start(t, "max_prepared_transactions=2")
	for insert, options := range map[string]sqloutbox.CreateOptions{insertRecord: {}, insertDebezium: debeziumOrders} {
		o := &outbox{T: t, db: openOther(t, server)}
		o.createWith(options)
		const prepare = `begin isolation level serializable; %s; prepare transaction '%s'` // this runs the trigger
		o.exec(fmt.Sprintf(prepare, fmt.Sprintf(insert, "1"), "a"), fmt.Sprintf(prepare, fmt.Sprintf(insert, "2"), "b"))
		if n := o.count(`pg_locks where mode = 'SIReadLock' and relation::regclass::text like 'omnibus%'`); n > 0 {
			t.Errorf("the transactions have %d predicate locks", n)
		}
		o.exec(`commit prepared 'a'`, `commit prepared 'b'`)
		o.wantSent("1", "2")
	}
}

// A dump has the rows in any order.
func TestOrderCommit_KeepsTheNumbersOfRestoredRows(t *testing.T) {
	t.Parallel()
	server := pgtest.Start(t)
	for insert, options := range map[string]sqloutbox.CreateOptions{insertRecord: {}, insertDebezium: debeziumOrders} {
		o := &outbox{T: t, db: openOther(t, server)}
		options.Order = sqloutbox.OrderInsert
		o.createWith(options)
		o.exec(fmt.Sprintf(insert, "0"))
		options.Order = sqloutbox.OrderCommit
		o.createWith(options)
		o.commitInReverse(insert)

		o.exec(`create table dumped as table omnibus_outbox`, `delete from omnibus_outbox`,
			`insert into omnibus_outbox overriding system value select * from dumped order by omnibus_committed_at desc, omnibus_id desc`)
		o.wantSent("0", "1", "2", "3")
	}
}

func TestOrder_IsSavedAndAWrongOneIsReportedOnce(t *testing.T) {
	t.Parallel()
	server := pgtest.Start(t)
	const (
		advice  = "omnibus relay init DATABASE --table omnibus_outbox"
		disable = `alter table omnibus_outbox disable trigger omnibus_number`
	)
	schema := func(order sqloutbox.Order) string {
		statements, err := sqloutbox.DefaultTable.SchemaWith(sqloutbox.CreateOptions{Order: order})
		if err != nil {
			t.Fatal(err)
		}
		return statements
	}
	byDefault, byInsert, byCommit := schema(""), schema(sqloutbox.OrderInsert), schema(sqloutbox.OrderCommit)
	const forgetChoice = `alter table omnibus_outbox_relay drop column event_order`
	const forceRowSecurity = `create role owner; alter table omnibus_outbox owner to owner; grant all on schema public to owner;
		alter table omnibus_outbox enable row level security, force row level security`
	for name, c := range map[string]struct {
		statements    []string
		want, warning string
	}{
		"an earlier table":        {[]string{byInsert, forgetChoice}, "2 3 1", advice},
		"it is converted":         {[]string{byInsert, forgetChoice, byDefault}, "1 2 3", ""},
		"a disabled trigger":      {[]string{byDefault, disable}, "2 3 1", advice},
		"it is enabled again":     {[]string{byDefault, disable, byDefault}, "1 2 3", ""},
		"inserts stay chosen":     {[]string{byInsert, byDefault}, "2 3 1", ""},
		"from commits to inserts": {[]string{byDefault, byInsert}, "2 3 1", ""},
		"and back":                {[]string{byDefault, byInsert, byCommit}, "1 2 3", ""},
		"forced row security":     {[]string{byDefault, forceRowSecurity, byDefault}, "2 3 1", "give the table's owner a policy"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			o := &outbox{T: t, db: openOther(t, server)}
			o.exec(c.statements...)
			o.commitInReverse(insertRecord)

			log := o.wantSent(strings.Fields(c.want)...)
			if warnings := log.count("level=WARN"); warnings != min(len(c.warning), 1) || !log.has(c.warning) {
				t.Errorf("the log has %d warnings, want only %q", warnings, c.warning)
			}
			if status, err := sqloutbox.DefaultTable.Status(t.Context(), o.db); err != nil || status.Trouble != "" {
				t.Errorf("the status has the trouble %q (%v)", status.Trouble, err)
			}
		})
	}
}

// The relay must not give positions by id to rows that have other numbers. Its successor would send them again.
func TestCreate_ConvertsATableUnderItsRelay(t *testing.T) {
	t.Parallel()
	o, log := newOutbox(t), new(logged)
	o.createInInsertOrder()
	topics := kafkatest.Start(t, kafkatest.Topic("orders", 1))
	defer o.run(&sqloutbox.Relay{Config: omnibus.Config{Brokers: topics.Brokers(), Logger: log.logger()}})()
	o.exec(fmt.Sprintf(insertRecord, "0"))
	o.awaitEmpty()

	o.createWith(sqloutbox.CreateOptions{Order: sqloutbox.OrderCommit})
	testutil.Eventually(t, "the relay has started again", func() bool { return log.count("msg=relaying") == 2 })
	o.exec(`insert into omnibus_outbox (topic, key_text, value_text, id, omnibus_id, omnibus_committed_at) overriding system value
		values ('orders', 'k', '2', 100, 103, now()), ('orders', 'k', '1', 101, 102, now())`)
	o.awaitEmpty()
	if got := valuesOf(topics, "orders"); got != "0 1 2" || log.has("level=WARN") {
		t.Errorf("the topic has %s, want 0 1 2, and no warning", got)
	}
}

func TestCreate_KeepsThePositionsOfEachFormat(t *testing.T) {
	t.Parallel()
	for _, sample := range []string{"testdata/format-1.sql", "testdata/format-2.sql"} {
		o, log := newOutbox(t), new(logged)
		tables, err := os.ReadFile(sample)
		if err != nil {
			t.Fatal(err)
		}
		o.exec(string(tables))
		o.create()

		end := o.run(&sqloutbox.Relay{Again: true, Config: omnibus.Config{Logger: log.logger()}})
		o.read("orders", 8)
		o.awaitEmpty()
		end()
		if slices.ContainsFunc([]string{"rows were updated", "rows were deleted", "the outbox was recreated"}, log.has) {
			t.Errorf("%s: rows have lost their positions", sample)
		}
	}
}

func TestCreate_ChangesNothingIfProgramsWouldSuffer(t *testing.T) {
	t.Parallel()
	server := pgtest.Start(t)
	const table = `create table omnibus_outbox (id uuid, aggregatetype text, aggregateid text, type text, payload text)`
	for want, prepare := range map[string]func(o *outbox){
		"try again when that has ended": func(o *outbox) { o.beginWith(`select from omnibus_outbox`) },
		"replica identity":              func(o *outbox) { o.exec(`create publication connector for all tables`) },
		"no sequence of its own":        func(o *outbox) { o.exec(`alter table omnibus_outbox alter omnibus_id drop identity`) },
		"may not search the schema":     func(o *outbox) { o.exec(auditUpdates + `create role app; grant create on schema public to app`) },
	} {
		o := &outbox{T: t, db: openOther(t, server)}
		o.exec(table)
		o.createWith(sqloutbox.CreateOptions{Layout: sqloutbox.LayoutDebezium, Order: sqloutbox.OrderInsert})
		prepare(o)

		err := sqloutbox.DefaultTable.CreateWith(t.Context(), o.db, sqloutbox.CreateOptions{Order: sqloutbox.OrderCommit})
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want an error with %q", err, want)
		}
		if o.count(`pg_trigger where tgname = 'omnibus_number'`) > 0 {
			t.Errorf("%s: the table has the trigger", want)
		}
	}
}

func TestCreate_LeavesNoTableOnWhichACommitFails(t *testing.T) {
	t.Parallel()
	server := pgtest.Start(t)
	const (
		untrusted = `grant create on schema public to public;`
		isName    = `create function is_name(t text) returns boolean language sql immutable as $$ select t ~ '^[a-z]*$' $$;`
		isType    = `create function is_type(t text) returns boolean language sql immutable as 'select is_name(t)';`
		readOnly  = `create function keep() returns trigger language plpgsql as $$ begin raise 'events are final'; end $$;
			create trigger keep before update on omnibus_outbox for each row execute function keep();`
		onlyThisKey = `alter table omnibus_outbox add check (aggregateid = 'k');`
	)
	for name, c := range map[string]struct {
		prepare  string
		converts bool
	}{
		"a check that calls another function": {prepare: untrusted + isName + isType + `alter table omnibus_outbox add check (is_type(type))`},
		"an index that calls another function": {prepare: untrusted + isName + isType + `create index on omnibus_outbox (is_type(type));
			alter function is_type security definer`},
		"a branch that a made-up row does not take": {prepare: untrusted + isName + `create function is_key(k text) returns boolean language plpgsql
			as $$ begin if k = 'k' then return is_name(k); end if; return true; end $$; alter table omnibus_outbox add check (is_key(aggregateid))`},
		"a trigger that forbids updates": {prepare: readOnly},
		"the same behind a strict check": {prepare: readOnly + onlyThisKey},
		"the same with a row that waits": {prepare: readOnly + fmt.Sprintf(insertDebezium, "0")},
		"an audit that takes each event once": {prepare: `create table audit (id uuid primary key);
			create function audit() returns trigger language plpgsql as 'begin insert into audit values (new.id); return new; end';
			create trigger audit after insert or update on omnibus_outbox for each row execute function audit()`},
		"a harmless function": {prepare: untrusted + isName + `alter table omnibus_outbox add check (is_name(type))`, converts: true},
		"a trusted schema":    {prepare: isName + isType + `alter table omnibus_outbox add check (is_type(type))`, converts: true},
		"a strict check":      {prepare: onlyThisKey, converts: true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			o := &outbox{T: t, db: openOther(t, server)}
			o.exec(`revoke create on schema public from public`, `create table omnibus_outbox (id uuid primary key default gen_random_uuid(),
				aggregatetype text, aggregateid text not null, type text, payload jsonb)`, c.prepare)
			before := o.count(`omnibus_outbox`)

			err := sqloutbox.DefaultTable.CreateWith(t.Context(), o.db, debeziumOrders)
			if c.converts != (err == nil) || err != nil && !strings.Contains(err.Error(), "--order insert") {
				t.Errorf("got %v, want a conversion: %v", err, c.converts)
			}
			o.exec(fmt.Sprintf(insertDebezium, "1"))
			if rows := o.count(`omnibus_outbox`); rows != before+1 {
				t.Errorf("the table has %d rows, want %d", rows, before+1)
			}
		})
	}
}

// Without scans, Postgres would compile the queries of the table's own triggers at each commit.
func TestOrderCommit_RunsTheTablesOwnTriggersWithoutJIT(t *testing.T) {
	t.Parallel()
	o := newOutbox(t)
	o.create()
	o.exec(`revoke create on schema public from public`, `create table audit (jit text)`,
		`create function audit() returns trigger language plpgsql as $$ begin insert into audit values (current_setting('jit')); return new; end $$`,
		`create trigger audit before update on omnibus_outbox for each row execute function audit()`,
		`alter function omnibus_outbox_number reset jit`) // as an earlier release has left it
	o.create()

	o.exec(fmt.Sprintf(insertRecord, "1"))
	if o.count(`audit where jit = 'off'`) != 1 {
		t.Error("the trigger ran with JIT")
	}
}

func TestStatus_HasTheTimeOfTheCommit(t *testing.T) {
	t.Parallel()
	o := newOutbox(t)
	o.create()
	before := time.Now().Truncate(time.Millisecond).Add(-time.Millisecond)
	o.exec(`insert into omnibus_outbox (topic, created_at) values ('orders', now() - interval '3 days')`)

	s, err := sqloutbox.DefaultTable.Status(t.Context(), o.db)
	if err != nil {
		t.Fatal(err)
	}
	if s.Oldest.CommittedAt == nil || s.Oldest.CommittedAt.Before(before) || !s.Oldest.CreatedAt.Before(before) {
		t.Errorf("the row was created at %v and committed at %v", s.Oldest.CreatedAt, s.Oldest.CommittedAt)
	}
}
