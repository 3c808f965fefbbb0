package sqloutbox_test

import (
	"database/sql"
	"fmt"
	"log/slog"
	"strings"
	"testing"

	"github.com/go-sql-driver/mysql"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/internal/sim/mysqltest"
	"github.com/omnibus-kafka/omnibus/internal/sim/pgtest"
	"github.com/omnibus-kafka/omnibus/internal/testutil"
	"github.com/omnibus-kafka/omnibus/sqloutbox"
)

const (
	ownDelete = "cannot send an event that its own transaction deletes"
	noGuard   = "lacks the triggers"
)

func insertEvent(key string) string {
	return fmt.Sprintf(`insert into omnibus_outbox (aggregatetype, aggregateid, type) values ('order', '%s', '')`, key)
}

func deleteEvent(key string) string {
	return fmt.Sprintf(`delete from omnibus_outbox where aggregateid like '%s'`, key)
}

// session returns a connection that stays the same until the test ends.
func (o *outbox) session(db *sql.DB) *sql.Conn {
	conn, err := db.Conn(o.Context())
	if err != nil {
		o.Fatal(err)
	}
	o.Cleanup(func() { conn.Close() })
	return conn
}

// wantAllowed runs statements in a session.
func (o *outbox) wantAllowed(conn *sql.Conn, statements ...string) {
	o.Helper()
	for _, statement := range statements {
		if _, err := conn.ExecContext(o.Context(), statement); err != nil {
			o.Fatalf("%s: %v", statement, err)
		}
	}
}

// wantRejected runs statements in a session, checks that the guard rejects the last one, and rolls back.
func (o *outbox) wantRejected(conn *sql.Conn, statements ...string) {
	o.Helper()
	last := len(statements) - 1
	o.wantAllowed(conn, statements[:last]...)
	if _, err := conn.ExecContext(o.Context(), statements[last]); err == nil || !strings.Contains(err.Error(), ownDelete) {
		o.Errorf("%q: got %v, want an error with %q", statements, err, ownDelete)
	}
	o.wantAllowed(conn, `rollback`)
}

// checkGuard checks which deletes fail. program is a session with few rights.
func (o *outbox) checkGuard(program, operator *sql.Conn) {
	o.Helper()
	o.wantRejected(program, `begin`, insertEvent("a"), insertEvent("b"), deleteEvent("a"))
	o.wantRejected(program, `begin`, `savepoint s`, insertEvent("a"), `release savepoint s`, `update omnibus_outbox set type = 'x'`, deleteEvent("%"))
	o.wantRejected(program, `begin`, `savepoint s`, insertEvent("a"), `rollback to savepoint s`, insertEvent("b")+`, ('order', 'c', '')`, deleteEvent("c"))
	o.wantAllowed(program, insertEvent("a"), insertEvent("b"), insertEvent("c"))
	o.wantAllowed(operator, deleteEvent("a"), `begin`, `update omnibus_outbox set type = 'x'`, insertEvent("new b"), deleteEvent("b"), `commit`)
}

// checkLaterDeletes checks that a session may delete its own events once they are committed.
func (o *outbox) checkLaterDeletes(conn *sql.Conn) {
	o.Helper()
	o.wantAllowed(conn, insertEvent("x"), deleteEvent("x"),
		`begin`, insertEvent("y"), `commit`, `begin`, insertEvent("z"), deleteEvent("y"), `commit`, deleteEvent("z"))
}

func TestGuard_Postgres(t *testing.T) {
	t.Parallel()
	for name, table := range map[string]string{
		"plain": `select`,
		"partitioned": `create table omnibus_outbox (id uuid, aggregatetype text, aggregateid text, type text, payload text) partition by list (type);
			create table first partition of omnibus_outbox for values in (''); create table second partition of omnibus_outbox default`,
	} {
		t.Run(name, func(t *testing.T) {
			o := newOutbox(t)
			o.exec(table, sqloutbox.SchemaOf(sqloutbox.DefaultTable, sqloutbox.LayoutDebezium),
				`create role program; grant select, insert, update, delete on omnibus_outbox to program`)
			program := o.session(o.db)
			o.wantAllowed(program, `set role program`)
			if name == "partitioned" { // moving a new row deletes it
				o.wantRejected(program, `begin`, insertEvent("a"), deleteEvent("a"))
				o.wantAllowed(program, insertEvent("a"), insertEvent("b"), `update omnibus_outbox set type = 'x'`)
			} else {
				o.checkGuard(program, o.session(o.db))
			}
			o.checkLaterDeletes(program)
			defer o.relay()()
			o.read("outbox.event.order", 2)
			o.awaitEmpty()
		})
	}
}

func TestGuard_IsAddedToAnOlderTableOfPostgres(t *testing.T) {
	t.Parallel()
	o := newOutbox(t)
	o.exec(sqloutbox.SchemaOf(sqloutbox.DefaultTable, sqloutbox.LayoutDebezium), `drop function omnibus_outbox_guard cascade`, insertEvent("a"),
		`create role relay login; grant select, insert, update, delete on all tables in schema public to relay`)
	owner, log := o.db, new(logged)
	db := pgtest.Open(t, strings.Replace(o.server.URL(), "test@", "relay@", 1))
	defer db.Close()
	o.db = db
	end := o.run(&sqloutbox.Relay{Config: omnibus.Config{Logger: slog.New(slog.NewTextHandler(log, nil))}})
	o.awaitEmpty()
	testutil.Eventually(t, "the log and the status warn", func() bool {
		s, err := sqloutbox.DefaultTable.Status(t.Context(), owner)
		return err == nil && strings.Contains(s.Trouble, noGuard) && log.has(noGuard)
	})
	end()

	o.db = owner
	o.exec(insertEvent("b"))
	defer o.relay()()
	o.awaitEmpty()
	o.wantRejected(o.session(owner), `begin`, insertEvent("c"), deleteEvent("c"))
}

func TestGuard_MySQL(t *testing.T) {
	t.Parallel()
	mysqltest.ForEachInstallation(t, func(t *testing.T, product mysqltest.Installation) {
		server := product.Start(t)
		t.Run("printed, dumped and loaded", func(t *testing.T) {
			o := newMyOutbox(t, server)
			client := server.ClientCommand("mysql", o.name)
			client.Stdin = strings.NewReader(sqloutbox.SchemaOf(sqloutbox.DefaultTable.MySQL(), sqloutbox.LayoutDebezium))
			if out, err := client.CombinedOutput(); err != nil {
				t.Fatalf("%v\n%s", err, out)
			}
			o.dump()()
			o.exec(`alter table omnibus_outbox auto_increment = 9`) // as text, the next id is lower
			program := o.session(o.account())
			o.checkGuard(program, o.session(o.db))
			o.checkLaterDeletes(program)
			o.wantRejected(program, `set autocommit = 0`, insertEvent("x"), `commit`, deleteEvent("x"), insertEvent("y"), deleteEvent("y"))
			o.drain(omnibus.Config{})
			o.read("outbox.event.order", 3)
			if o.log.has("WARN") {
				t.Error("the relay has warned")
			}
		})
		t.Run("within one statement", func(t *testing.T) {
			o := newMyOutbox(t, server)
			owner := o.account(func(c *mysql.Config) {
				if c.User = "root"; server.IsMariaDB() {
					c.Params = map[string]string{"sql_mode": "ORACLE"}
				}
			})
			o.must(sqloutbox.DefaultTable.CreateWith(o.Context(), owner, sqloutbox.CreateOptions{Layout: sqloutbox.LayoutDebezium}))
			o.exec(`create table orders (id integer)`,
				`create trigger placed after insert on orders for each row begin `+insertEvent("a")+`; `+deleteEvent("a")+`; end`)
			o.wantRejected(o.session(o.db), `insert into orders values (1)`)
		})
		t.Run("an older table", func(t *testing.T) { newMyOutbox(t, server).testAddedGuard() })
		t.Run("no right to performance_schema", func(t *testing.T) { newMyOutbox(t, server).testGuardOfSessions() })
		if !product.IsMariaDB() {
			t.Run("no performance_schema", func(t *testing.T) {
				o := newMyOutbox(t, product.Start(t, "--performance-schema=off"))
				o.must(sqloutbox.DefaultTable.CreateWith(o.Context(), o.db, sqloutbox.CreateOptions{Layout: sqloutbox.LayoutDebezium}))
				o.checkGuard(o.session(o.account()), o.session(o.db))
			})
		}
	})
}

// The triggers stay with a renamed table, so its copy is like a table of an earlier release.
func (o *myOutbox) testAddedGuard() {
	o.must(sqloutbox.DefaultTable.CreateWith(o.Context(), o.db, sqloutbox.CreateOptions{Layout: sqloutbox.LayoutDebezium}))
	o.exec(`rename table omnibus_outbox to old`, `create table omnibus_outbox like old`, insertEvent("a"))
	_, end := o.start(&sqloutbox.Relay{})
	o.awaitRows(0)
	o.awaitTrouble(noGuard)
	end()
	if !o.log.has(noGuard) {
		o.Error("the log has no warning")
	}
	o.exec(insertEvent("b"))
	o.start(&sqloutbox.Relay{DB: o.db})
	o.awaitRows(0)
	o.wantRejected(o.session(o.db), `begin`, insertEvent("c"), deleteEvent("c"))
}

// The triggers' owner may not read performance_schema. The relay gets the sessions that have inserted the rows.
func (o *myOutbox) testGuardOfSessions() {
	o.exec(`set global log_bin_trust_function_creators = 1`, fmt.Sprintf(`grant all on %s.* to %[1]s@localhost`, o.name))
	db := o.account()
	o.must(sqloutbox.DefaultTable.CreateWith(o.Context(), db, sqloutbox.CreateOptions{Layout: sqloutbox.LayoutDebezium}))
	o.checkGuard(o.session(db), o.session(db))
	db.SetMaxIdleConns(8)
	var sessions []*sql.Conn
	for range 8 {
		sessions = append(sessions, o.session(db))
	}
	for _, conn := range sessions {
		o.wantAllowed(conn, insertEvent("d"))
		conn.Close()
	}
	o.start(&sqloutbox.Relay{DB: db})
	o.awaitRows(0)
	o.read("outbox.event.order", 10)
	if o.log.has("WARN") {
		o.Error("the relay has warned")
	}
}
