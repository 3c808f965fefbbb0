package sqlite

import (
	"context"
	"database/sql"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/internal/testutil"
	"github.com/omnibus-kafka/omnibus/kafkatest"
	"github.com/omnibus-kafka/omnibus/sqloutbox"
)

func TestUpdatedRowsAreSentAsTheyAreNow(t *testing.T) {
	t.Parallel()
	const correct = `update omnibus_outbox set topic = 'orders'`
	for name, c := range map[string]struct {
		before, between string // statements before the first relay, and before the second one
		want            []string
	}{
		"topic": {`select 1`, correct, []string{"b\x00b", "a"}},
		"topic in format 1": {`select 1`, correct + `; update omnibus_outbox_relay set version = 1;
			update omnibus_outbox_order set rows = json_array(rows -> 0, rows -> 1)`, []string{"b\x00b", "a"}},
		// The trigger runs when the relay saves marks before it sends, which is after it has read the row.
		"value on its way": {`create trigger late after update of marks on omnibus_outbox_relay when new.marks like '%"next":0%' begin
			update omnibus_outbox set value = x'620063' where topic = 'orders'; end`, "", []string{"b\x00b", "b\x00c"}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			db, topics, r := updatable(t)
			if _, err := db.Exec(c.before); err != nil {
				t.Fatal(err)
			}
			end := run(t, r)
			awaitRows(t, db, 1)
			end()
			if c.between != "" {
				if _, err := db.Exec(c.between); err != nil {
					t.Fatal(err)
				}
				defer run(t, r)()
				awaitRows(t, db, 0)
			}
			var got []string
			for _, r := range topics.Records("orders")[0] {
				got = append(got, string(r.Value))
			}
			if !slices.Equal(got, c.want) {
				t.Errorf("the topic has %q, want %q", got, c.want)
			}
		})
	}
}

func TestATriggerThatKeepsRowsEndsTheRelay(t *testing.T) {
	t.Parallel()
	db, _, r := updatable(t)
	if _, err := db.Exec(`create trigger keep before delete on omnibus_outbox begin select raise(ignore); end`); err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), testutil.Timeout)
	defer cancel()
	if err := r.Run(ctx); err == nil || !strings.Contains(err.Error(), "fewer rows") {
		t.Errorf("got %v", err)
	}
}

// updatable returns an outbox with a row for a missing topic and one for orders, and its relay.
func updatable(t *testing.T) (*sql.DB, *kafkatest.Cluster, *sqloutbox.Relay) {
	t.Helper()
	path := filepath.Join(t.TempDir(), "shop.db")
	insertRecords(t, path, []omnibus.Record{{Topic: "ordres", Value: []byte("a")}, {Topic: "orders", Value: []byte("b\x00b")}})
	db, err := open(path)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { db.Close() })
	topics := kafkatest.Start(t, kafkatest.Topic("orders", 1))
	return db, topics, &sqloutbox.Relay{DB: db, Config: omnibus.Config{Brokers: topics.Brokers()}}
}
