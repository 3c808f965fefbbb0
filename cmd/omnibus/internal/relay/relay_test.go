package relay

import (
	"context"
	"io"
	"strings"
	"testing"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/connect"
	"github.com/omnibus-kafka/omnibus/internal/sim/pgtest"
	"github.com/omnibus-kafka/omnibus/internal/testutil"
)

func TestABadAddressOfADatabaseIsToldWithoutItsPassword(t *testing.T) {
	for _, address := range []string{
		"postgres://me:se%cret@db/shop", "postgres://me:se cret@db:x/shop", "host=db password=secret sslmode=sometimes", "secret",
		"postgres://me:x/secret@db/shop", "postgres://me:1/secret@db/shop", "postgres://me:p@secret@db/shop", "sqlite://me:secret@db/shop?mode=ro",
		"host=db:5432 password=secret", "postgres://me:secret@db1,db 2/shop", "postgres://me:secret@db1:5432,db2:x/shop",
	} {
		_, err := (&Database{URL: address, Table: "outbox"}).open(nil)
		if err == nil || cli.ExitCodeOf(err) != cli.ExitUsage {
			t.Errorf("%s: got %v, want an error of usage", address, err)
		} else if text := err.Error(); address != "secret" && (strings.Contains(text, "cret") || strings.Contains(text, "%cr")) {
			t.Errorf("%s: the error has the password: %s", address, text)
		}
	}
}

func TestARelayWithoutItsTablesSaysSoAtOnce(t *testing.T) {
	server := pgtest.Start(t)
	ctx, cancel := context.WithTimeout(t.Context(), testutil.Timeout)
	defer cancel()
	f := &cli.Factory{IO: &cli.IO{Out: io.Discard, Err: io.Discard}, Getenv: func(string) string { return "" }}
	o := &Options{
		Database: Database{URL: strings.TrimSuffix(server.URL(), "?sslmode=disable"), Table: "missing"}, // as for psql
		Connect:  connect.Flags{Brokers: testutil.FreeAddr(t)}, OnDoubt: onDoubtStop,
	}
	if err := Run(ctx, f, o); cli.ExitCodeOf(err) != cli.ExitUsage || !strings.Contains(err.Error(), "omnibus relay init") {
		t.Errorf("got %v", err)
	}
}

func TestWrapError_TakesAnInvalidSettingForWrongUsage(t *testing.T) {
	err := new(Database).wrapError(omnibus.Config{Linger: -2}.Validate())
	if cli.ExitCodeOf(err) != cli.ExitUsage {
		t.Errorf("got %v", err)
	}
}

func TestInit_WarnsOfRowsInATableOfDebezium(t *testing.T) {
	server := pgtest.Start(t)
	db := server.Open()
	defer db.Close()
	for i, want := range []string{"last_insert_id()", "omnibus_outbox has 1 row, which a relay would send, possibly out of order"} {
		var messages strings.Builder
		cmd := newCmdInit(&cli.Factory{IO: &cli.IO{Out: io.Discard, Err: &messages}})
		cmd.SetArgs([]string{server.URL(), "--layout", "debezium"})
		if err := cmd.ExecuteContext(t.Context()); err != nil || !strings.Contains(messages.String(), want) || strings.Count(messages.String(), "\n") != i+1 {
			t.Errorf("got %q (%v), want %q", &messages, err, want)
		}
		if _, err := db.Exec(`insert into omnibus_outbox (aggregatetype, aggregateid, type) values ('order', '17', 'Paid')`); err != nil {
			t.Fatal(err)
		}
	}
}

func TestInit_PrintsTheStatementsOfItsFlagsOrRejectsThem(t *testing.T) {
	for flags, want := range map[string]string{
		"":                         "deferrable initially deferred",
		"--order insert":           "set event_order = 'insert'",
		"mysql:// --order insert":  "auto_increment",
		"mysql:// --order commit":  "before insert on `omnibus_outbox`",
		"--order id":               "want commit or insert",
		"--tracing-column context": "need --layout debezium",
		"--layout debezium --tracing-column context --tombstone-on-empty-payload": "${routedByValue},true,context'",
	} {
		var out strings.Builder
		cmd := newCmdInit(&cli.Factory{IO: &cli.IO{Out: &out, Err: io.Discard}})
		cmd.SetOut(io.Discard)
		cmd.SetErr(&out)
		cmd.SetArgs(strings.Fields(flags + " --print"))
		if err := cmd.ExecuteContext(t.Context()); err != nil && cli.ExitCodeOf(err) != cli.ExitUsage || !strings.Contains(out.String(), want) {
			t.Errorf("%s: got %v, want %q in\n%s", flags, err, want, &out)
		}
	}
}
