package test

import (
	"context"
	"errors"
	"os/exec"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/omnibus-kafka/omnibus/internal/testutil"
)

const (
	// One of spoiledEvery events is refused by Kafka. It has spoiledBytes. An account has at most spoiledBurst events in
	// one transaction.
	spoiledEvery = 500
	spoiledBytes = 20_000
	spoiledBurst = 50
)

// mended is an outbox that is relayed with --on-refused key: after a refused event all later ones of the account wait,
// until the test mends the event.
type mended struct {
	*relayed
	mending sync.WaitGroup
	events  int // mended ones, and those that waited behind them
}

// mendAll mends events until ctx ends.
func (m *mended) mendAll(ctx context.Context) {
	for ctx.Err() == nil {
		if err := m.mend(ctx); err != nil { // there is no refused event, or the database is not available
			time.Sleep(20 * time.Millisecond)
		}
	}
}

// mend sends the refused events of an account again, as omnibus relay retry does. Meanwhile it locks the account against
// new events, and it waits until the outbox has no earlier ones.
func (m *mended) mend(ctx context.Context) error {
	tx, err := m.db.BeginTx(ctx, nil)
	if err != nil {
		return err
	}
	defer tx.Rollback()
	account := ""
	if err := tx.QueryRow(`select convert_from(key, 'UTF8') from omnibus_outbox_refused order by id limit 1`).Scan(&account); err != nil {
		return err
	}
	if _, err := tx.Exec(`select from accounts where id = $1::text::integer for update`, account); err != nil {
		return err
	}
	rows := int64(0)
	for tries := 0; rows == 0; tries++ {
		if tries == 100 {
			return errors.New("no relay works")
		}
		time.Sleep(5 * time.Millisecond)
		result, err := tx.Exec(`with again as (delete from omnibus_outbox_refused where key = $1::text::bytea
				and not exists (select from omnibus_outbox where key = $1::text::bytea) returning *)
			insert into omnibus_outbox (topic, key, value) select topic, key, trim(convert_from(value, 'UTF8'))::bytea from again order by id`, account)
		if err != nil {
			return err
		}
		if rows, err = result.RowsAffected(); err != nil {
			return err
		}
	}
	if err := tx.Commit(); err != nil {
		return err
	}
	m.events += int(rows)
	return nil
}

// finish also waits until no refused events are left.
func (m *mended) finish(t *testing.T) (records int) {
	t.Helper()
	m.stop()
	m.writing.Wait()
	m.relay(t, nil, func(cmd *exec.Cmd) {
		if err := cmd.Start(); err != nil {
			t.Fatal(err)
		}
		for left := true; left; {
			m.awaitEmpty(t)
			testutil.Eventually(t, "no refused event is left", func() bool {
				refused := true
				const query = `select exists (select from omnibus_outbox_refused), exists (select from omnibus_outbox)`
				if err := m.db.QueryRow(query).Scan(&refused, &left); err != nil {
					t.Fatal(err)
				}
				return !refused
			})
		}
		cmd.Process.Kill()
		cmd.Wait()
	})
	return m.judge(t)
}

// TestAKeyWaitsBehindItsRefusedEventThoughTheRelayIsKilled mends events continuously, so that no account waits for long.
func TestAKeyWaitsBehindItsRefusedEventThoughTheRelayIsKilled(t *testing.T) {
	if testing.Short() {
		t.Skip("it writes to Postgres at full speed")
	}
	t.Parallel()
	program := buildCommand(t)
	s := startServe(t, program, "--listen", "127.0.0.1:0", "--data", t.TempDir(), "--no-sync")
	m := &mended{relayed: newRelayed(t, program, []string{s.addr}, 0, 0, "--on-refused", "key")}
	ctx, stop := context.WithCancel(t.Context())
	m.mending.Go(func() { m.mendAll(ctx) })
	sendWithKills(t, kadm.NewClient(s.client(t)), m, spoiledBytes)
	stop()
	m.mending.Wait()
	t.Logf("%d events were refused, or waited behind such", m.events)
	if m.events == 0 {
		t.Error("no event was refused")
	}
}
