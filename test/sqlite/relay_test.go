// Package sqlite tests the relay with an outbox in SQLite. It is a separate package because the driver takes a minute to compile.
package sqlite

import (
	"context"
	"database/sql"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	_ "modernc.org/sqlite" // the driver for database/sql

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/embedded"
	"github.com/omnibus-kafka/omnibus/internal/testutil"
	"github.com/omnibus-kafka/omnibus/kafkatest"
	"github.com/omnibus-kafka/omnibus/sqloutbox"
)

// relayOf makes the test binary a relay. The value is the broker and the path of the database.
const relayOf = "OMNIBUS_TEST_RELAY"

func TestMain(m *testing.M) {
	if broker, path, ok := strings.Cut(os.Getenv(relayOf), " "); ok {
		db, err := open(path)
		if err == nil {
			config := omnibus.Config{Brokers: []string{broker}, BatchBytes: 400, BatchBytesMax: 400} // many small batches
			err = (&sqloutbox.Relay{DB: db, Config: config}).Run(context.Background())
		}
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	os.Exit(m.Run())
}

func open(path string) (*sql.DB, error) {
	return sql.Open("sqlite", fmt.Sprintf("file:%s?_pragma=journal_mode(wal)&_pragma=busy_timeout(%d)&_txlock=immediate",
		path, testutil.Timeout.Milliseconds()))
}

// TestCommittedRowsArriveOnceThoughTheRelayIsKilled writes the number of each transaction as an event for each key.
func TestCommittedRowsArriveOnceThoughTheRelayIsKilled(t *testing.T) {
	t.Parallel()
	if testing.Short() {
		t.Skip("it waits for killed relays to be given up")
	}
	broker, err := embedded.Open(embedded.Config{Dir: t.TempDir(), NoSync: true})
	if err != nil {
		t.Fatal(err)
	}
	defer broker.Close()
	path := filepath.Join(t.TempDir(), "shop.db")
	db, err := open(path)
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close()
	if err := sqloutbox.DefaultTable.CreateWith(t.Context(), db, sqloutbox.CreateOptions{}); err != nil {
		t.Fatal(err)
	}
	const kills, each, keys = 6, 40, 5
	sent := 0
	for range kills {
		relay := exec.CommandContext(t.Context(), os.Args[0])
		relay.Env = append(os.Environ(), relayOf+"="+broker.Addr()+" "+path)
		relay.Stderr = os.Stderr
		if err := relay.Start(); err != nil {
			t.Fatal(err)
		}
		for range each {
			insert(t, db, sent, keys)
			sent++
		}
		awaitRows(t, db, each*keys/2) // some rows are sent, and some are on their way
		relay.Process.Kill()
		relay.Wait()
	}
	last := &sqloutbox.Relay{DB: db, Config: omnibus.Config{Brokers: []string{broker.Addr()}}}
	end := run(t, last)
	awaitRows(t, db, 0)
	end()

	next := make(map[string]int)
	for _, records := range kafkatest.ReadTopic(t, []string{broker.Addr()}, "orders") {
		for _, r := range records {
			if n, err := strconv.Atoi(string(r.Value)); err != nil || n != next[string(r.Key)] {
				t.Errorf("key %s has %s, want %d", r.Key, r.Value, next[string(r.Key)])
			}
			next[string(r.Key)]++
		}
	}
	for key := range keys {
		if n := next[strconv.Itoa(key)]; n != sent {
			t.Errorf("key %d has %d records, want %d", key, n, sent)
		}
	}
}

// TestRowsWithTheIDsOfEarlierOnesAreSent tests ids that SQLite uses again, because the table was created again or its
// sequence was reset, as users do when they empty it. The positions of the earlier rows are still stored, because the
// first one waits for its topic.
func TestRowsWithTheIDsOfEarlierOnesAreSent(t *testing.T) {
	t.Parallel()
	for name, again := range map[string]string{
		"made anew":      `drop table omnibus_outbox`,
		"without its id": `delete from omnibus_outbox; delete from sqlite_sequence where name = 'omnibus_outbox'`,
		"with id 0":      `delete from omnibus_outbox; update sqlite_sequence set seq = 0 where name = 'omnibus_outbox'`,
	} {
		for _, relay := range []string{"working", "stopped"} {
			t.Run(name+" relay "+relay, func(t *testing.T) {
				t.Parallel()
				db, err := open(filepath.Join(t.TempDir(), "shop.db"))
				if err != nil {
					t.Fatal(err)
				}
				defer db.Close()
				if err := sqloutbox.DefaultTable.CreateWith(t.Context(), db, sqloutbox.CreateOptions{}); err != nil {
					t.Fatal(err)
				}
				topics := kafkatest.Start(t, kafkatest.Topic("orders", 1))
				r := &sqloutbox.Relay{DB: db, Config: omnibus.Config{Brokers: topics.Brokers()}}
				if err := sqloutbox.Insert(t.Context(), db, omnibus.Record{Topic: "missing"}); err != nil {
					t.Fatal(err)
				}
				insert(t, db, 1, 20)
				end := run(t, r)
				awaitRows(t, db, 1)
				if relay == "stopped" {
					end()
				}
				if _, err := db.Exec(again); err != nil {
					t.Fatal(err)
				}
				if err := sqloutbox.DefaultTable.CreateWith(t.Context(), db, sqloutbox.CreateOptions{}); err != nil {
					t.Fatal(err)
				}
				insert(t, db, 2, 30)
				if relay == "stopped" {
					end = run(t, r)
				}
				defer end()
				awaitRows(t, db, 0)
				if there := len(topics.Records("orders")[0]); there != 20+30 {
					t.Errorf("the topic has %d records, want %d", there, 20+30)
				}
			})
		}
	}
}

// TestATableThatGivesIDsAgainIsRefused tests a table without autoincrement, in which SQLite reuses the ids of deleted rows.
func TestATableThatGivesIDsAgainIsRefused(t *testing.T) {
	db, err := open(filepath.Join(t.TempDir(), "shop.db"))
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close()
	_, err = db.Exec(`create table omnibus_outbox (id integer primary key, topic text not null, key blob, value blob, headers text,
		partition integer, created_at integer not null default 0)`)
	if err != nil {
		t.Fatal(err)
	}
	if err := sqloutbox.DefaultTable.CreateWith(t.Context(), db, sqloutbox.CreateOptions{}); err != nil {
		t.Fatal(err)
	}
	r := &sqloutbox.Relay{DB: db, Config: omnibus.Config{Brokers: kafkatest.Start(t).Brokers()}}
	ctx, cancel := context.WithTimeout(t.Context(), testutil.Timeout)
	defer cancel()
	if err := r.Run(ctx); err == nil || !strings.Contains(err.Error(), "autoincrement") {
		t.Errorf("got %v", err)
	}
}

func TestTheKeyOfARefusedRowWaits(t *testing.T) {
	t.Parallel()
	db, err := open(filepath.Join(t.TempDir(), "shop.db"))
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close()
	if err := sqloutbox.DefaultTable.CreateWith(t.Context(), db, sqloutbox.CreateOptions{}); err != nil {
		t.Fatal(err)
	}
	const refused, keys, each = 3, 5, 400
	topics := kafkatest.Start(t, kafkatest.Topic("orders", 2))
	_, err = db.Exec(`insert into omnibus_outbox (topic, key, headers) values ('orders', cast($1 as blob), 'no object')`, refused)
	if err != nil {
		t.Fatal(err)
	}
	for n := range each / 2 {
		insert(t, db, n, keys)
	}
	defer run(t, &sqloutbox.Relay{DB: db, HoldKeys: true, Config: omnibus.Config{Brokers: topics.Brokers()}})()
	awaitRows(t, db, 0)
	for n := range each / 2 {
		insert(t, db, n, keys)
	}
	awaitRows(t, db, 0)
	held := 0
	if err := db.QueryRow(`select count(*) from omnibus_outbox_refused`).Scan(&held); err != nil || held != 1+each {
		t.Errorf("%d rows are held (%v), want %d", held, err, 1+each)
	}
	if sent := len(slices.Concat(topics.Records("orders")...)); sent != (keys-1)*each {
		t.Errorf("%d rows were sent, want %d", sent, (keys-1)*each)
	}
}

// run runs a relay until end is called.
func run(t *testing.T, r *sqloutbox.Relay) (end func()) {
	ctx, cancel := context.WithCancel(context.Background())
	ended := make(chan error, 1)
	go func() { ended <- r.Run(ctx) }()
	return func() {
		cancel()
		if err := <-ended; err != nil {
			t.Error(err)
		}
	}
}

// insert inserts an event for each key in one transaction. If n is a multiple of 3, it first rolls back such a transaction.
func insert(t *testing.T, db *sql.DB, n, keys int) {
	t.Helper()
	for _, commit := range []bool{false, true}[min(n%3, 1):] {
		tx, err := db.BeginTx(t.Context(), nil)
		if err != nil {
			t.Fatal(err)
		}
		for key := range keys {
			event := omnibus.Record{Topic: "orders", Key: []byte(strconv.Itoa(key)), Value: []byte(strconv.Itoa(n))}
			if err := sqloutbox.Insert(t.Context(), tx, event); err != nil {
				t.Fatal(err)
			}
		}
		if commit {
			err = tx.Commit()
		} else {
			err = tx.Rollback()
		}
		if err != nil {
			t.Fatal(err)
		}
	}
}

// awaitRows waits until the outbox has at most the given number of rows.
func awaitRows(t *testing.T, db *sql.DB, most int) {
	t.Helper()
	testutil.Eventually(t, fmt.Sprintf("at most %d rows are left", most), func() bool {
		left := 0
		if err := db.QueryRowContext(t.Context(), `select count(*) from omnibus_outbox`).Scan(&left); err != nil {
			t.Fatal(err)
		}
		return left <= most
	})
}
