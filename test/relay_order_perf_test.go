//go:build perf

package test

import (
	"cmp"
	"database/sql"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/omnibus-kafka/omnibus/internal/sim/pgtest"
	"github.com/omnibus-kafka/omnibus/internal/testutil"
)

const (
	costRounds  = 7
	costWriters = 8
	costOrders  = 10_000
	costBacklog = 50_000
)

// costedOutbox is an outbox with its relay, and the rates of the rounds.
type costedOutbox struct {
	program, table string
	commits, rows  []float64
}

// TestPerfRelay_CostOfTheOrderOfCommits measures both orders in turns. With OMNIBUS_TEST_EARLIER, an earlier command has the order of inserts.
// The figures in docs/benchmarks.md come from this test.
func TestPerfRelay_CostOfTheOrderOfCommits(t *testing.T) {
	program, earlier := buildCommand(t), os.Getenv("OMNIBUS_TEST_EARLIER")
	broker := startServe(t, program, "--listen", "127.0.0.1:0", "--data", t.TempDir(), "--no-sync")
	for name, layout := range map[string]shopLayout{"records": shopRecords, "Debezium": shopDebezium} {
		t.Run(name, func(t *testing.T) {
			server := pgtest.Start(t)
			db, err := sql.Open("pgx", server.URL())
			if err != nil {
				t.Fatal(err)
			}
			defer db.Close()
			db.SetMaxIdleConns(costWriters)
			s := &shop{T: t, db: db, url: server.URL()}
			s.exec(fmt.Sprintf(`create table orders as select id, '' as state from generate_series(0, %d) id`, costOrders),
				`alter table orders add primary key (id)`)

			byInsert := &costedOutbox{program: cmp.Or(earlier, program), table: "by_insert"}
			byCommit := &costedOutbox{program: program, table: "by_commit"}
			flags := slices.Concat(layout.flags, []string{"--table", byInsert.table})
			if earlier == "" {
				flags = append(flags, "--order", "insert")
			}
			s.init(byInsert.program, flags...)
			s.init(byCommit.program, slices.Concat(layout.flags, []string{"--table", byCommit.table})...)

			for range costRounds {
				for _, o := range []*costedOutbox{byInsert, byCommit} {
					insert := strings.Replace(layout.insert, "omnibus_outbox", o.table, 1)
					o.commits = append(o.commits, s.commitRate(insert))
					o.rows = append(o.rows, s.relayRate(o, insert, broker.addr))
				}
			}
			compareRates(t, "transactions", byInsert.commits, byCommit.commits, 0.75)
			compareRates(t, "relayed rows", byInsert.rows, byCommit.rows, 0.9)
		})
	}
}

func compareRates(t *testing.T, what string, byInsert, byCommit []float64, least float64) {
	median := func(values []float64) float64 { return slices.Sorted(slices.Values(values))[len(values)/2] }
	var ratios []float64
	for i := range byInsert {
		ratios = append(ratios, byCommit[i]/byInsert[i])
	}

	t.Logf("%s per second: %.0f by insert, %.0f by commit; ratio %.2f of %.2f", what, median(byInsert), median(byCommit), median(ratios), ratios)
	if median(ratios) < least {
		t.Errorf("%s keep %.2f of their rate, want %.2f", what, median(ratios), least)
	}
}

// costValue is an event of 200 bytes.
var costValue = `{"text": "` + strings.Repeat("x", 188) + `"}`

// commitRate returns the rate of transactions with one update and one event.
func (s *shop) commitRate(insert string) float64 {
	transact := func(id int) error {
		tx, err := s.db.Begin()
		if err != nil {
			return err
		}
		defer tx.Rollback()
		if _, err := tx.Exec(`update orders set state = 'paid' where id = $1`, id); err != nil {
			return err
		}
		if _, err := tx.Exec(insert, strconv.Itoa(id), costValue); err != nil {
			return err
		}
		return tx.Commit()
	}

	var commits atomic.Int64
	var writing sync.WaitGroup
	began := time.Now()
	for range costWriters {
		writing.Go(func() {
			for time.Since(began) < time.Second {
				if err := transact(rand.IntN(costOrders)); err != nil {
					s.Error(err)
					return
				}
				commits.Add(1)
			}
		})
	}
	writing.Wait()
	return float64(commits.Load()) / time.Since(began).Seconds()
}

// relayRate adds a backlog, and returns the rate at which a new relay empties the outbox.
func (s *shop) relayRate(o *costedOutbox, insert, broker string) float64 {
	many := strings.NewReplacer("values (", "select ", "$1, $2)", "i, $1 from generate_series(1, 1000) i").Replace(insert)
	for range costBacklog / 1000 {
		if _, err := s.db.Exec(many, costValue); err != nil {
			s.Fatal(err)
		}
	}
	rows := s.count(`select count(*) from ` + o.table)

	relay := exec.CommandContext(s.Context(), o.program, "relay", s.url, "--table", o.table, "--brokers", broker)
	began := time.Now()
	if err := relay.Start(); err != nil {
		s.Fatal(err)
	}
	// The relay's pages are cheap to count. They are gone when their rows are.
	for _, hasPages := range []bool{true, false} {
		testutil.Eventually(s, "the relay sends the backlog", func() bool { return s.count(`select count(*) from `+o.table+`_order`) > 0 == hasPages })
	}
	testutil.Eventually(s, "the outbox is empty", func() bool { return s.count(`select count(*) from `+o.table) == 0 })
	took := time.Since(began)

	relay.Process.Signal(os.Interrupt)
	relay.Wait()
	s.exec(`vacuum ` + o.table)
	return float64(rows) / took.Seconds()
}
