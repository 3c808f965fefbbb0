package relay

import (
	"context"
	"io"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/connect"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/observe"
	"github.com/omnibus-kafka/omnibus/internal/sim/pgtest"
	"github.com/omnibus-kafka/omnibus/internal/testutil"
	"github.com/omnibus-kafka/omnibus/sqloutbox"
)

// relaying runs a relay without a cluster until the test ends. It returns the address of its metrics.
func relaying(t *testing.T, url string) (metrics string) {
	t.Helper()
	told, w := io.Pipe()
	f := &cli.Factory{IO: &cli.IO{Out: io.Discard, Err: cli.SyncWriter(w)}, Getenv: func(string) string { return "" }}
	o := &Options{
		Database: Database{URL: url, Table: string(sqloutbox.DefaultTable)}, Connect: connect.Flags{Brokers: testutil.FreeAddr(t)},
		OnDoubt: onDoubtStop, OnRefused: onRefusedRow, Observe: observe.Flags{Metrics: ":0"},
	}
	ctx, end := context.WithCancel(t.Context())
	ended := make(chan error, 1)
	go func() { ended <- Run(ctx, f, o) }()
	t.Cleanup(func() {
		end()
		if err := <-ended; err != nil {
			t.Error(err)
		}
	})
	said := make([]byte, 1000)
	n, err := told.Read(said)
	if err != nil {
		t.Fatal(err)
	}
	go io.Copy(io.Discard, told)
	return regexp.MustCompile(`http://\S+`).FindString(string(said[:n]))
}

// await requests the metrics until they have all wanted lines.
func await(t *testing.T, metrics string, want ...string) {
	t.Helper()
	testutil.Eventually(t, "the metrics have "+strings.Join(want, ", "), func() bool {
		response, err := http.Get(metrics)
		if err != nil {
			t.Fatal(err)
		}
		body, err := io.ReadAll(response.Body)
		response.Body.Close()
		if err != nil {
			t.Fatal(err)
		}
		return !slices.ContainsFunc(want, func(line string) bool { return !strings.Contains(string(body), "\n"+line) })
	})
}

func TestMetricsTellWhatWaitsInTheOutboxAndWhoWorks(t *testing.T) {
	server := pgtest.Start(t)
	db := server.Open()
	defer db.Close()
	if err := sqloutbox.DefaultTable.CreateWith(t.Context(), db, sqloutbox.CreateOptions{}); err != nil {
		t.Fatal(err)
	}
	if _, err := db.Exec(`insert into omnibus_outbox (topic, value, created_at) select 'orders', 'v', now() - interval '1 hour' from generate_series(1, 3)`); err != nil {
		t.Fatal(err)
	}
	first := relaying(t, server.URL())
	await(t, first, `omnibus_outbox_working{table="omnibus_outbox"} 1`, `omnibus_outbox_up{table="omnibus_outbox"} 1`,
		`omnibus_outbox_rows{table="omnibus_outbox"} 3`, `omnibus_outbox_oldest_age_seconds{table="omnibus_outbox"} 36`,
		`omnibus_outbox_refused_rows{table="omnibus_outbox"} 0`, `omnibus_journal_records{client_id="omnibus"} 3`)
	second := relaying(t, server.URL())
	await(t, second, `omnibus_outbox_working{table="omnibus_outbox"} 0`, `omnibus_outbox_rows{table="omnibus_outbox"} 3`)
}
