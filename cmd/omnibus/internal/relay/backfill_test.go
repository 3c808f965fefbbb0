package relay

import (
	"io"
	"strings"
	"testing"
	"time"

	"github.com/spf13/cobra"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
	"github.com/omnibus-kafka/omnibus/internal/sim/pgtest"
	"github.com/omnibus-kafka/omnibus/sqloutbox"
)

// commandRunner returns a function that runs a subcommand on a database, and checks its exit code and its output.
func commandRunner(t *testing.T, url string) func(command func(*cli.Factory) *cobra.Command, args string, code int, want string) {
	return func(command func(*cli.Factory) *cobra.Command, args string, code int, want string) {
		t.Helper()
		var out strings.Builder
		cmd := command(&cli.Factory{IO: &cli.IO{Out: &out, Err: io.Discard}})
		cmd.SetArgs(append(strings.Fields(args), url))
		cmd.SetOut(io.Discard)
		cmd.SetErr(&out)
		if err := cmd.ExecuteContext(t.Context()); cli.ExitCodeOf(err) != code || !strings.Contains(out.String(), want) {
			t.Fatalf("%s: got %q (%v), want %q and the code %d", args, &out, err, want, code)
		}
	}
}

func TestBackfill_SaysWhatItHasWritten(t *testing.T) {
	server := pgtest.Start(t)
	db := server.Open()
	defer db.Close()
	if _, err := db.Exec(`create table orders (id integer primary key); insert into orders values (1), (2), (3)`); err != nil {
		t.Fatal(err)
	}

	const orders = "--from orders --topic orders --key id"
	run := commandRunner(t, server.URL())
	run(newCmdBackfill, orders, cli.ExitUsage, "omnibus relay init")
	run(newCmdInit, "", cli.ExitOK, "")
	run(newCmdBackfill, "--from orders", cli.ExitUsage, "needs --from, --topic and --key")
	run(newCmdBackfill, orders+" --rate 1MB/s", cli.ExitUsage, "--rate is")
	run(newCmdBackfill, orders+" --from ordres", cli.ExitUsage, `"ordres" does not exist`)
	run(newCmdBackfill, orders+" --value ordres.id", cli.ExitFatal, `table "ordres"`)
	run(newCmdBackfill, orders+" --rate 500/s", cli.ExitOK, "orders: 3 events were written to omnibus_outbox for the topic orders\n")
	run(newCmdBackfill, orders, cli.ExitOK, "by an earlier run; --again")
	run(newCmdBackfill, orders+" --again", cli.ExitOK, "for the topic orders\n")
	run(newCmdBackfill, orders+" --where id=2", cli.ExitOK, "1 event was written")
}

func TestBackfill_LogsItsProgressNowAndThen(t *testing.T) {
	var log strings.Builder
	began := time.Unix(0, 0)
	d := &backfillDisplay{io: &cli.IO{Err: &log}, from: "orders", shown: began}
	for second := range int64(25) {
		p := sqloutbox.BackfillProgress{Rows: 100 * second, Events: second, EstimatedRows: 1500, WaitsForRelay: second > 15}
		d.show(p, began.Add(time.Duration(second)*time.Second))
	}

	want := "omnibus: orders: 1,000 rows of about 1,500, 10 events\nomnibus: orders: 2,000 rows, 20 events; waiting for a relay to send them\n"
	if log.String() != want {
		t.Errorf("got %q, want %q", &log, want)
	}
}
