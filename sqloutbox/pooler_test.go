package sqloutbox_test

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/internal/testutil"
	"github.com/omnibus-kafka/omnibus/sqloutbox"
)

// observer makes connections that note statements outside of a transaction.
type observer struct {
	driver.Connector
	mu      sync.Mutex
	outside []string
}

func (o *observer) Connect(ctx context.Context) (driver.Conn, error) {
	conn, err := o.Connector.Connect(ctx)
	if err != nil {
		return nil, err
	}
	return &observedConn{pgxConn: conn.(pgxConn), by: o}, nil
}

// pgxConn has the interfaces of pgx's connections, so that database/sql treats an observed connection in the same way.
type pgxConn interface {
	driver.Conn
	driver.ConnBeginTx
	driver.ExecerContext
	driver.NamedValueChecker
	driver.QueryerContext
	driver.SessionResetter
}

type observedConn struct {
	pgxConn
	by     *observer
	within bool // within a transaction
}

func (c *observedConn) note(statement string) {
	if !c.within {
		c.by.mu.Lock()
		defer c.by.mu.Unlock()
		c.by.outside = append(c.by.outside, statement)
	}
}

func (c *observedConn) ExecContext(ctx context.Context, statement string, args []driver.NamedValue) (driver.Result, error) {
	if len(args) > 0 { // otherwise it is one message, and so a transaction
		c.note(statement)
	}
	return c.pgxConn.ExecContext(ctx, statement, args)
}

func (c *observedConn) QueryContext(ctx context.Context, query string, args []driver.NamedValue) (driver.Rows, error) {
	c.note(query)
	return c.pgxConn.QueryContext(ctx, query, args)
}

func (c *observedConn) BeginTx(ctx context.Context, options driver.TxOptions) (driver.Tx, error) {
	tx, err := c.pgxConn.BeginTx(ctx, options)
	c.within = err == nil
	return observedTx{tx, c}, err
}

type observedTx struct {
	driver.Tx
	conn *observedConn
}

func (t observedTx) Commit() error {
	t.conn.within = false
	return t.Tx.Commit()
}

func (t observedTx) Rollback() error {
	t.conn.within = false
	return t.Tx.Rollback()
}

// Behind a pooler, an application's statement may get the arguments of another one.
func TestEachStatementRunsInATransaction(t *testing.T) {
	t.Parallel()
	o := newOutbox(t)
	seen := &observer{Connector: o.server.Connector(nil)}
	healthy := o.db
	o.db = sql.OpenDB(seen)
	t.Cleanup(func() { o.db.Close() })
	o.create()
	config := omnibus.Config{MaxRequestBytes: 4 << 20}
	end := o.run(&sqloutbox.Relay{HoldKeys: true, Config: config})
	standby := o.run(&sqloutbox.Relay{HoldKeys: true, Config: config})
	if _, err := healthy.Exec(`insert into omnibus_outbox (topic, key, value) values
		('orders', 'a', '1'), ('orders', 'b', decode(repeat('00', 2000000), 'hex')), ('orders', 'b', '2'), ('orders', 'a', '3')`); err != nil {
		t.Fatal(err)
	}
	o.read("orders", 2)
	if _, err := sqloutbox.DefaultTable.Status(t.Context(), o.db); err != nil {
		t.Fatal(err)
	}
	(&outbox{T: t, db: healthy}).awaitEmpty()
	end()
	standby()
	for _, statement := range seen.outside {
		t.Errorf("outside a transaction: %s", statement)
	}
}

func TestAPoolerOfStatementsIsRefused(t *testing.T) {
	t.Parallel()
	o := newOutbox(t)
	o.create()
	db := o.server.StartPooler("statement", 4).Open(t)
	defer db.Close()
	ctx, cancel := context.WithTimeout(t.Context(), testutil.Timeout)
	defer cancel()
	err := (&sqloutbox.Relay{DB: db, Config: omnibus.Config{Brokers: []string{o.broker.Addr()}}}).Run(ctx)
	if err == nil || !strings.Contains(err.Error(), "pool_mode=transaction") {
		t.Errorf("got %v", err)
	}
}

// generation returns the number of relays that have become active.
func (o *outbox) generation() (n int) {
	o.Helper()
	if err := o.db.QueryRow(`select generation from omnibus_outbox_relay`).Scan(&n); err != nil {
		o.Fatal(err)
	}
	return n
}

// awaitGeneration waits until n relays have become active.
func (o *outbox) awaitGeneration(n int) {
	o.Helper()
	testutil.Eventually(o, fmt.Sprint(n, " relays have become active"), func() bool { return o.generation() == n })
}

// A relay behind a pooler has no lock. Another relay must not conclude that it is dead.
func TestARelayBehindAPoolerIsNotReplacedByOneBesideIt(t *testing.T) {
	t.Parallel()
	o := newOutbox(t)
	o.create()
	direct := o.db
	o.db = o.server.StartPooler("transaction", 3).Open(t)
	defer o.db.Close()
	end := o.relay()
	o.awaitGeneration(1)
	o.db = direct
	defer o.relay()()
	for range 50 { // for longer than a silent relay stays active
		o.exec(`insert into omnibus_outbox (topic) values ('orders')`)
		time.Sleep(100 * time.Millisecond)
	}
	if n := o.generation(); n != 1 {
		t.Errorf("%d relays have begun to work, want 1", n)
	}
	end()
	o.awaitGeneration(2)
	o.read("orders", 50)
}

// Without a lock, the next relay would otherwise wait until the heartbeat is old.
func TestARelayBehindAPoolerResignsWhenItEnds(t *testing.T) {
	t.Parallel()
	o := newOutbox(t)
	o.create()
	defer o.db.Close()
	o.db = o.server.StartPooler("transaction", 3).Open(t)
	end := o.relay()
	o.exec(`insert into omnibus_outbox (topic) values ('orders')`)
	o.awaitEmpty()
	end()
	if status, err := sqloutbox.DefaultTable.Status(t.Context(), o.db); err != nil || status.Working {
		t.Errorf("the status is %+v (%v)", status, err)
	}
}

// An application may change the search path of a session, which the pooler then gives to another client. The relay must still
// find its table.
func TestTheRelayKeepsItsTableWhateverPathASessionHas(t *testing.T) {
	t.Parallel()
	o := newOutbox(t)
	o.create()
	o.exec(`create schema other; set search_path = other;` + sqloutbox.SchemaOf(sqloutbox.DefaultTable, sqloutbox.LayoutRecord) + `reset search_path`)
	direct := o.db
	o.db = o.server.StartPooler("transaction", 2).Open(t)
	defer o.db.Close()
	application := o.db
	defer o.relay()()
	for range 50 {
		if _, err := application.Exec(`set search_path = other`); err != nil {
			t.Fatal(err)
		}
		if _, err := direct.Exec(`insert into public.omnibus_outbox (topic) values ('orders')`); err != nil {
			t.Fatal(err)
		}
		time.Sleep(10 * time.Millisecond)
	}
	o.db = direct
	o.awaitEmpty()
	o.read("orders", 50)
	if n := o.generation(); n != 1 {
		t.Errorf("relays have begun to work %d times, want 1", n)
	}
}
