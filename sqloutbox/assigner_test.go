package sqloutbox

import (
	"database/sql"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/omnibus-kafka/omnibus/internal/sim/pgtest"
)

func TestOneSlowSearchDoesNotPutOffTheNextFromTheFirstID(t *testing.T) {
	var p positionAssigner
	for i, search := range []struct{ took, pause time.Duration }{
		{5 * time.Second, fullScanInterval},
		{time.Millisecond, fullScanInterval},
		{2 * time.Second, fullScanInterval},
		{time.Second, fullScanFactor * time.Second},
		{time.Millisecond, fullScanInterval},
	} {
		if got := p.fullScanPause(search.took); got != search.pause {
			t.Errorf("search %d took %v: a pause of %v, want %v", i, search.took, got, search.pause)
		}
	}
}

// A transaction that inserts into a partition does not lock the partitioned table.
func TestATransactionThatInsertsIntoAPartitionIsNotPassedOver(t *testing.T) {
	t.Parallel()
	db := pgtest.Start(t).Open()
	defer db.Close()
	exec := func(on Execer, statement string) {
		t.Helper()
		if _, err := on.ExecContext(t.Context(), statement); err != nil {
			t.Fatal(err)
		}
	}
	exec(db, `create table outbox (id uuid default gen_random_uuid(), made timestamptz default now(), aggregatetype text, aggregateid text,
		type text, payload text) partition by range (made); create table outbox_first partition of outbox default`)
	const table Table = "outbox"
	if err := table.CreateWith(t.Context(), db, CreateOptions{Layout: LayoutDebezium}); err != nil {
		t.Fatal(err)
	}
	l, err := table.acquire(t.Context(), t.Context(), db, false, func(_, _ string) {})
	if err != nil {
		t.Fatal(err)
	}
	defer l.close()
	q, err := l.openQueue(t.Context(), false, slog.Default())
	if err != nil {
		t.Fatal(err)
	}
	p := &positionAssigner{queue: q, seen: noID, begin: noID, writers: make(map[string]*openWriteTransaction)}
	find := func(row string) {
		t.Helper()
		found := 0
		for range 3 { // until searches begin behind the row
			p.nextFullScan = time.Now().Add(time.Hour) // a search through all rows would find it anyway
			n, err := p.pollNewRows(t.Context())
			if err != nil {
				t.Fatal(err)
			}
			found += n
		}
		if found != 1 {
			t.Fatalf("%s was found %d times", row, found)
		}
	}
	const event = ` (aggregatetype, aggregateid) values ('order', 'a')`
	exec(db, `insert into outbox`+event)
	find("the first row")
	tx, err := db.Begin()
	if err != nil {
		t.Fatal(err)
	}
	defer tx.Rollback()
	exec(tx, `insert into outbox_first`+event)
	exec(db, `insert into outbox`+event)
	find("a row behind the transaction's")
	if err := tx.Commit(); err != nil {
		t.Fatal(err)
	}
	find("the transaction's row")
}

// An old snapshot keeps the sent rows, and a search visits those above its start.
func TestScanStart_StaysNearTheLastIDOfAnEmptyOutbox(t *testing.T) {
	t.Parallel()
	db := pgtest.Start(t).Open()
	defer db.Close()
	if err := DefaultTable.CreateWith(t.Context(), db, CreateOptions{Order: OrderInsert}); err != nil {
		t.Fatal(err)
	}
	p := &positionAssigner{queue: work(t, db), seen: 5000, begin: 5000, nextFullScan: time.Now().Add(time.Hour)}
	step := func(statement string, wantIdle bool, wantFound int, wantFullScan bool) {
		t.Helper()
		if _, err := db.Exec(statement); err != nil {
			t.Fatal(err)
		}
		p.lastFound, p.begin = time.Time{}, p.seen
		idle, err := p.isIdle(t.Context(), time.Now())
		if err != nil || idle != wantIdle {
			t.Fatalf("%s: idle is %v (%v)", statement, idle, err)
		}
		before := p.nextFullScan
		found, err := p.pollNewRows(t.Context())
		if fullScan := !p.nextFullScan.Equal(before); err != nil || found != wantFound || fullScan != wantFullScan {
			t.Fatalf("%s: %d rows were found (%v); from the first id: %v", statement, found, err, fullScan)
		}
	}
	step(`select setval('omnibus_outbox_id_seq', 6000)`, true, 0, false)
	step(`insert into omnibus_outbox (topic) values ('a')`, false, 1, false)
	step(`select setval('omnibus_outbox_id_seq', 5000); delete from omnibus_outbox;
		insert into omnibus_outbox (topic) select 'a' from generate_series(1, 1002)`, false, 1001, true)
}

func TestIsUnchanged_NoticesNewRowsAndAnotherTable(t *testing.T) {
	t.Parallel()
	server := pgtest.Start(t)
	for i, db := range []*sql.DB{server.Open(), server.StartPooler("transaction", 4).Open(t)} {
		defer db.Close()
		for _, change := range []string{
			`insert into omnibus_outbox (topic) values ('a')`, `truncate omnibus_outbox restart identity`,
			`drop table omnibus_outbox; ` + SchemaOf(DefaultTable, LayoutRecord),
		} {
			if _, err := db.Exec(`drop table if exists omnibus_outbox, omnibus_outbox_relay; ` + SchemaOf(DefaultTable, LayoutRecord)); err != nil {
				t.Fatal(err)
			}
			l := work(t, db).lease
			for _, want := range []bool{true, false} {
				if got, err := l.dialect.isUnchanged(t.Context(), l, noID, nil); got != want || err != nil {
					t.Fatalf("connection %d, %.30s: got %v (%v), want %v", i, change, got, err, want)
				}
				if _, err := db.Exec(change); err != nil {
					t.Fatal(err)
				}
			}
			l.close()
		}
	}
}

// An outbox is usually empty when Postgres analyzes it.
func TestReadRows_VisitsNoDeadRowsOfATableThatSeemsEmpty(t *testing.T) {
	t.Parallel()
	db := pgtest.Start(t, "autovacuum=off").Open()
	defer db.Close()
	if err := DefaultTable.CreateWith(t.Context(), db, CreateOptions{}); err != nil {
		t.Fatal(err)
	}
	const insert = `insert into omnibus_outbox (topic) select 'a' from generate_series(1, 20000); delete from omnibus_outbox`
	for _, statement := range []string{insert, `analyze omnibus_outbox`, insert} {
		if _, err := db.Exec(statement); err != nil {
			t.Fatal(err)
		}
	}
	l, line, plan := work(t, db).lease, "", ""
	err := l.query(t.Context(), db, func() error {
		plan += line + "\n"
		return nil
	}, []any{&line}, `explain select wanted.n, t.* from {wanted rows} order by n`, "{1}")
	if err != nil || !strings.Contains(plan, "Index Cond: (COALESCE(omnibus_id, id) = wanted.wanted_id)") {
		t.Errorf("the plan is\n%s(%v)", plan, err)
	}
}
