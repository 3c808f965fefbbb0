package test

import (
	"context"
	"database/sql"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"os/exec"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/omnibus-kafka/omnibus/internal/testutil"
)

// backfilled is a shop whose orders are backfilled while writers change them.
type backfilled struct {
	*shop
	rows   int
	passed atomic.Int64 // how far the backfill was last seen to be
}

// OMNIBUS_TEST_ROWS sets the size of the table, and OMNIBUS_TEST_KILLS how often the backfill is killed.
func TestRelay_BackfillEndsEachKeyOnItsRow(t *testing.T) {
	t.Parallel()
	newShop := newShops(t)
	for name, layout := range shopLayouts {
		t.Run(name, func(t *testing.T) {
			inEachShop(t, newShop, func(s *shop) {
				b := &backfilled{shop: s, rows: numberFromEnvironment(s.T, "OMNIBUS_TEST_ROWS", 6000)}
				s.init(s.program, layout.flags...)
				b.fill()

				kill := s.startRelay(s.program)
				stop := b.write(layout)
				b.killBackfills(numberFromEnvironment(s.T, "OMNIBUS_TEST_KILLS", 2))
				stop()
				s.awaitSent()
				kill()
				b.judge()
			})
		})
	}
}

// fill doubles the orders until there are enough.
func (b *backfilled) fill() {
	for n := shopOrders; n < b.rows; n *= 2 {
		b.exec(fmt.Sprintf(`insert into orders (id) select id + %d from orders where id < %d`, n, b.rows-n))
	}
}

// write starts writers, most of whose orders are just ahead of the backfill. Even orders get their event first, and odd ones last.
// A writer that fails, as in a deadlock, fails the test.
func (b *backfilled) write(layout shopLayout) (stop func()) {
	const writers, pause = 4, 20 * time.Millisecond
	ctx, cancel := context.WithCancel(b.Context())
	var writing sync.WaitGroup
	var longest [writers]time.Duration
	for writer := range writers {
		random := rand.New(rand.NewPCG(2, uint64(writer)))
		writing.Go(func() {
			for ; ctx.Err() == nil; time.Sleep(pause) {
				id := random.IntN(b.rows)
				if writer > 0 {
					id = (int(b.passed.Load()) + random.IntN(3000)) % b.rows
				}

				began := time.Now()
				if err := b.setState(b.db, shopWriting{shopLayout: layout, updateFirst: id%2 == 1}, id); err != nil {
					b.Error(err)
					return
				}
				longest[writer] = max(longest[writer], time.Since(began))
			}
		})
	}

	stop = sync.OnceFunc(func() {
		cancel()
		writing.Wait()
		b.Logf("%d transactions; the longest of each writer took %v", b.states.Load(), longest)
	})
	b.Cleanup(stop)
	return stop
}

// killBackfills kills the command at even distances, and then lets it finish.
func (b *backfilled) killBackfills(kills int) {
	began := time.Now()
	for life := 1; life <= kills+1; life++ {
		cmd := exec.CommandContext(b.Context(), b.program, "relay", "backfill", b.url, "--from", "orders", "--topic", shopTopic, "--key", "id")
		said := new(tailWriter)
		cmd.Stderr = said
		if err := cmd.Start(); err != nil {
			b.Fatal(err)
		}

		b.awaitPassed(b.rows*life/(kills+1), said)
		if life <= kills {
			cmd.Process.Kill()
		}
		if cmd.Wait(); cmd.ProcessState.ExitCode() > 0 {
			b.Fatalf("the backfill ended with %v:\n%s", cmd.ProcessState, said)
		}
	}
	b.Logf("%d rows with %d kills took %v", b.rows, kills, time.Since(began))
}

func (b *backfilled) awaitPassed(rows int, said fmt.Stringer) {
	for moved := time.Now(); b.passed.Load() < int64(rows); time.Sleep(20 * time.Millisecond) {
		passed := int64(b.count(`select coalesce(max(passed), 0) from omnibus_outbox_backfill`))
		if b.passed.Swap(passed) != passed {
			moved = time.Now()
		}
		if time.Since(moved) > testutil.Timeout {
			b.Fatalf("the backfill stays at row %d:\n%s", passed, said)
		}
	}
}

// judge checks that each order has one event of the backfill, which alone has its id, and that its last event is its row.
func (b *backfilled) judge() {
	snapshots, last := make([]int, b.rows), make([]string, b.rows)
	b.takeRecords(func(r *kgo.Record) {
		var event struct {
			ID    *int
			State string
		}
		id, err := strconv.Atoi(string(r.Key))
		if err != nil || json.Unmarshal(r.Value, &event) != nil || event.ID != nil && *event.ID != id {
			b.Fatalf("the topic has %q: %q", r.Key, r.Value)
		}
		if event.ID != nil {
			snapshots[id]++
		}
		last[id] = event.State
	})

	rows, err := b.db.Query(`select id, state from orders`)
	if err != nil {
		b.Fatal(err)
	}
	defer rows.Close()

	judged, notOnce, outdated := 0, 0, 0
	for ; rows.Next(); judged++ {
		var id int
		var state sql.NullString
		if err := rows.Scan(&id, &state); err != nil {
			b.Fatal(err)
		}
		if snapshots[id] != 1 {
			notOnce++
		}
		if last[id] != state.String {
			outdated++
		}
	}
	if judged != b.rows || notOnce+outdated > 0 {
		b.Errorf("of %d orders, %d are not in the backfill once, and %d end on an outdated event (%v)", judged, notOnce, outdated, rows.Err())
	}
}
