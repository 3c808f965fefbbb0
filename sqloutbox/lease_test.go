package sqloutbox

import (
	"context"
	"database/sql"
	"sync"
	"testing"
	"time"

	"github.com/omnibus-kafka/omnibus/internal/sim/pgtest"
	"github.com/omnibus-kafka/omnibus/internal/testutil"
)

// The lock of a killed relay ends with its session, so that others need not wait for leaseTimeout. That also works behind a
// pooler that shares sessions one after another. Behind other poolers a relay has no lock, and resigns when it ends.
func TestAKilledRelayIsReplacedAtOnce(t *testing.T) {
	t.Parallel()
	server := pgtest.Start(t)
	for name, c := range map[string]struct {
		db  *sql.DB
		end func(*lease)
	}{
		"direct":              {server.Open(), (*lease).close},
		"session pooling":     {server.StartPooler("session", 10).Open(t), (*lease).close},
		"transaction pooling": {server.StartPooler("transaction", 10).Open(t), func(l *lease) { l.resign(t.Context(), "") }},
	} {
		t.Run(name, func(t *testing.T) {
			defer c.db.Close()
			table := Table("outbox_" + name[:3])
			if err := table.CreateWith(t.Context(), c.db, CreateOptions{}); err != nil {
				t.Fatal(err)
			}
			ctx, cancel := context.WithTimeout(t.Context(), testutil.Timeout)
			defer cancel()
			first, err := table.acquire(ctx, t.Context(), c.db, false, func(_, _ string) {})
			if err != nil {
				t.Fatal(err)
			}
			defer first.close()
			var beating sync.WaitGroup
			defer beating.Wait()
			defer cancel()
			beating.Go(func() { // so that silence cannot be the reason
				for {
					select {
					case <-time.After(heartbeatInterval):
					case <-ctx.Done():
						return
					}
					if _, err := first.exec(t.Context(), c.db, `update {_relay} set beat = beat + 1`); err != nil {
						t.Error(err)
					}
				}
			})
			stoodBy := false
			next, err := table.acquire(ctx, t.Context(), c.db, false, func(_, _ string) {
				c.end(first)
				stoodBy = true
			})
			if err != nil {
				t.Fatal(err)
			}
			defer next.close()
			if !stoodBy {
				t.Error("the next relay took over while the first one was active")
			}
		})
	}
}
