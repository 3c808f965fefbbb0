package test

import (
	"context"
	"database/sql"
	"strings"
	"testing"

	_ "github.com/jackc/pgx/v5/stdlib" // database/sql's driver pgx
	_ "github.com/lib/pq"              // and postgres

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/internal/sim/pgtest"
	"github.com/omnibus-kafka/omnibus/internal/testutil"
	"github.com/omnibus-kafka/omnibus/kafkatest"
	"github.com/omnibus-kafka/omnibus/sqloutbox"
)

// TestARelayWorksBehindAPoolerOrSaysWhatToSet runs a relay with lib/pq, and with each of pgx's modes for executing statements.
func TestARelayWorksBehindAPoolerOrSaysWhatToSet(t *testing.T) {
	t.Parallel()
	server := pgtest.Start(t)
	db, err := sql.Open("pgx", server.URL())
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close()
	if err := sqloutbox.DefaultTable.CreateWith(t.Context(), db, sqloutbox.CreateOptions{}); err != nil {
		t.Fatal(err)
	}
	pooler := server.StartPooler("transaction", 4)
	topics := kafkatest.Start(t, kafkatest.Topic("orders", 1))
	for _, mode := range []string{"pq", "cache_statement", "cache_describe", "describe_exec", "exec", "simple_protocol"} {
		t.Run(mode, func(t *testing.T) {
			driver := "pgx"
			address := pooler.URL() + "&default_query_exec_mode=" + mode
			if mode == "pq" {
				driver = "postgres"
				address = pooler.URL()
			}
			pooled, err := sql.Open(driver, address)
			if err != nil {
				t.Fatal(err)
			}
			defer pooled.Close()
			ctx, cancel := context.WithTimeout(t.Context(), testutil.Timeout)
			defer cancel()
			ended := make(chan error, 1)
			go func() {
				ended <- (&sqloutbox.Relay{DB: pooled, Config: omnibus.Config{Brokers: topics.Brokers()}}).Run(ctx)
			}()
			sent := len(topics.Records("orders")[0])
			const rows = 20
			for range rows {
				if err := sqloutbox.Insert(ctx, db, omnibus.Record{Topic: "orders", Key: []byte("a")}); err != nil {
					t.Fatal(err)
				}
			}
			testutil.Eventually(t, "the rows are sent, or the relay has ended", func() bool {
				return len(ended) > 0 || len(topics.Records("orders")[0]) >= sent+rows
			})
			if len(topics.Records("orders")[0]) < sent+rows {
				// PgBouncer before 1.21 does not support the statements that pgx prepares.
				err := <-ended
				if mode != "cache_statement" || err == nil || !strings.Contains(err.Error(), "set default_query_exec_mode=exec") {
					t.Errorf("the relay ended: %v", err)
				}
				return
			}
			cancel()
			if err := <-ended; err != nil {
				t.Error(err)
			}
		})
	}
}

// lib/pq has no SQLSTATE for this error, so the relay knows it by its text.
func TestARelayWithLibPQEndsIfTheServerHasNoTLS(t *testing.T) {
	t.Parallel()
	db, err := sql.Open("postgres", strings.Replace(pgtest.Start(t).URL(), "sslmode=disable", "sslmode=require", 1))
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close()

	ctx, cancel := context.WithTimeout(t.Context(), testutil.Timeout)
	defer cancel()
	relay := &sqloutbox.Relay{DB: db, Config: omnibus.Config{Brokers: kafkatest.Start(t).Brokers()}}
	if err := relay.Run(ctx); err == nil {
		t.Error("the relay went on")
	}
}
