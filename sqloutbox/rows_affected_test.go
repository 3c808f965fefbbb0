package sqloutbox_test

import (
	"context"
	"database/sql"
	"fmt"
	"strings"
	"testing"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/internal/sim/pgtest"
	"github.com/omnibus-kafka/omnibus/internal/testutil"
	"github.com/omnibus-kafka/omnibus/sqloutbox"
)

// asRelay creates a role with the rights in docs/outbox.md, and connects as that role.
func (o *outbox) asRelay() *sql.DB {
	o.Helper()
	o.exec(`create role relay login; grant select, insert, update, delete on all tables in schema public to relay`)
	db := pgtest.Open(o, strings.Replace(o.server.URL(), "test@", "relay@", 1))
	o.Cleanup(func() { db.Close() })
	return db
}

// wantEnd runs a relay, which must end with an error that contains a text.
func (o *outbox) wantEnd(db *sql.DB, text string) {
	o.Helper()
	ctx, cancel := context.WithTimeout(o.Context(), testutil.Timeout)
	defer cancel()
	err := (&sqloutbox.Relay{DB: db, Config: omnibus.Config{Brokers: []string{o.broker.Addr()}}}).Run(ctx)
	if err == nil || !strings.Contains(err.Error(), text) {
		o.Fatalf("the relay ended with %v, want %q", err, text)
	}
}

// Once the obstacle is removed, each row is sent once.
func TestAStatementWithoutEffectIsReported(t *testing.T) {
	t.Parallel()
	skip := func(verb, table, result string) [2]string {
		return [2]string{fmt.Sprintf(`create function skip() returns trigger language plpgsql as 'begin return %s; end';
			create trigger skip before %s on omnibus_outbox%s for each row execute function skip()`, result, verb, table), `drop function skip cascade`}
	}
	secure := func(table, policy string) [2]string {
		return [2]string{
			`alter table omnibus_outbox` + table + ` enable row level security; ` + policy,
			`create policy omnibus_relay on omnibus_outbox` + table + ` to "relay" using (true)`,
		}
	}
	for name, c := range map[string]struct {
		obstacle [2]string // and its removal
		want     string
	}{
		"trigger on the outbox":        {obstacle: skip("delete", "", "null"), want: "(delete, table omnibus_outbox)"},
		"trigger that keeps sent rows": {obstacle: skip("delete", "", "case when old.id > 3 then old end"), want: "(delete, table omnibus_outbox)"},
		"trigger that puts rows back": {
			obstacle: [2]string{`create function back() returns trigger language plpgsql as 'begin
				insert into omnibus_outbox overriding system value select old.* where old.id < 4; return null; end';
				create trigger back after delete on omnibus_outbox for each row execute function back()`, `drop function back cascade`},
			want: "(delete, table omnibus_outbox)",
		},
		"rule on the outbox": {
			obstacle: [2]string{`create rule keep as on delete to omnibus_outbox do instead nothing`, `drop rule keep on omnibus_outbox`},
			want:     "(delete, table omnibus_outbox)",
		},
		"state is not updated":    {obstacle: skip("update", "_relay", "null"), want: "(update, table omnibus_outbox_relay)"},
		"state stays as it was":   {obstacle: skip("update", "_relay", "old"), want: "(update, table omnibus_outbox_relay)"},
		"page is not inserted":    {obstacle: skip("insert", "_order", "null"), want: "(insert, table omnibus_outbox_order)"},
		"page is not deleted":     {obstacle: skip("delete", "_order", "null"), want: "(delete, table omnibus_outbox_order)"},
		"refused row is not kept": {obstacle: skip("insert", "_refused", "null"), want: "(insert, table omnibus_outbox_refused)"},
		"no policy":               {obstacle: secure("", ""), want: "no policy for select on omnibus_outbox:"},
		"no policy for the state": {obstacle: secure("_relay", ""), want: "on omnibus_outbox_relay:"},
		"no policy for the pages": {obstacle: secure("_order", ""), want: "on omnibus_outbox_order:"},
		"policy for select only":  {obstacle: secure("", `create policy p on omnibus_outbox for select using (true)`), want: "no policy for delete"},
		"policy for another role": {obstacle: secure("", `create policy p on omnibus_outbox to test using (true)`), want: "no policy for select"},
		"policy deletes some rows": {
			obstacle: secure("", `create policy p on omnibus_outbox for select using (true); create policy q on omnibus_outbox for delete using (id > 1)`),
			want:     "(delete, table omnibus_outbox)",
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			o := newOutbox(t)
			o.create()
			relay := &outbox{T: t, db: o.asRelay(), broker: o.broker}
			o.exec(insertNumbers("orders", 1, 3), insertNumbers("no name", 4, 4), c.obstacle[0])
			o.wantEnd(relay.db, c.want)
			if !strings.Contains(c.want, "_relay") { // otherwise the relay cannot write its trouble
				o.awaitTrouble(c.want)
			}
			o.exec(c.obstacle[1], insertNumbers("orders", 5, 5))
			defer relay.run(&sqloutbox.Relay{})()
			o.awaitEmpty()
			o.read("orders", 4)
			if refused := o.count("omnibus_outbox_refused"); refused != 1 {
				t.Errorf("%d rows were refused, want 1", refused)
			}
		})
	}
}

func TestAPolicyWithAConditionIsInTheLogAndInTheStatus(t *testing.T) {
	t.Parallel()
	o := newOutbox(t)
	o.create()
	relay, log := &outbox{T: t, db: o.asRelay(), broker: o.broker}, new(logged)
	o.exec(insertNumbers("orders", 1, 3), `alter table omnibus_outbox enable row level security`)
	relay.awaitTrouble("no policy for select") // no relay has run, and the status counts no rows
	o.exec(`create policy p on omnibus_outbox using (id > 1)`)
	defer relay.run(&sqloutbox.Relay{Config: omnibus.Config{Logger: log.logger()}})()
	o.awaitRows(1)
	const warning = "row level security may hide rows"
	if o.awaitTrouble(warning); !log.has(warning) {
		t.Error("the log has no warning")
	}
}

// A view reads its table as its owner, to whom the policies do not apply.
func TestPoliciesThatDoNotApplyToTheViewStopNoRelay(t *testing.T) {
	t.Parallel()
	o := newOutbox(t)
	o.exec(sqloutbox.SchemaOf(sqloutbox.DefaultTable, sqloutbox.LayoutDebezium), `alter table omnibus_outbox enable row level security`,
		`insert into omnibus_outbox (aggregatetype, aggregateid, type) values ('order', 'k', '')`)
	defer (&outbox{T: t, db: o.asRelay(), broker: o.broker}).run(&sqloutbox.Relay{})()
	o.awaitEmpty()
}

func TestRelay_WarnsOfAnUnloggedTable(t *testing.T) {
	t.Parallel()
	o := newOutbox(t)
	o.create()
	o.exec(`alter table omnibus_outbox set unlogged`)
	defer o.relay()()
	o.awaitTrouble("omnibus_outbox is unlogged")
}

func TestRelay_WarnsOfAnUnloggedSequence(t *testing.T) {
	t.Parallel()
	o := newOutbox(t)
	if o.count(`pg_settings where name = 'server_version_num' and setting::integer >= 150000`) == 0 {
		t.Skip("sequences can be unlogged from Postgres 15 on")
	}
	o.create()
	o.exec(`alter table omnibus_outbox_id_seq set unlogged`)
	defer o.relay()()
	o.awaitTrouble("omnibus_outbox_id_seq is unlogged")
}

func TestRelay_WarnsOfATableThatItsOutboxHides(t *testing.T) {
	t.Parallel()
	o := newOutbox(t)
	o.create()
	o.exec(`create schema authorization current_user`, sqloutbox.SchemaOf(sqloutbox.DefaultTable, sqloutbox.LayoutRecord))
	defer o.relay()()
	o.awaitTrouble("the outbox hides public.omnibus_outbox")
}

func TestRelay_RejectsAForeignKeyThatDeletesUnsentRows(t *testing.T) {
	t.Parallel()
	o := newOutbox(t)
	o.create()
	o.exec(`alter table omnibus_outbox add parent bigint references omnibus_outbox on delete cascade`)
	o.wantEnd(o.asRelay(), "would delete unsent rows")
}

func TestRelay_WarnsOfIDsThatCycle(t *testing.T) {
	t.Parallel()
	o := newOutbox(t)
	o.create()
	o.exec(`alter table omnibus_outbox alter id set cycle`)
	defer o.relay()()
	o.awaitTrouble("omnibus_outbox_id_seq cycles")
}

func TestRelay_WarnsOfASubscription(t *testing.T) {
	t.Parallel()
	o := newOutbox(t)
	o.create()
	o.exec(`create publication events for table omnibus_outbox`,
		`create subscription events connection '`+o.server.URL()+`' publication events with (enabled = false, create_slot = false, slot_name = none)`)
	defer o.relay()()
	o.awaitTrouble("a subscription copies rows")
}
