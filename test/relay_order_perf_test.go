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

	"github.com/omnibus-kafka/omnibus/internal/sim/mysqltest"
	"github.com/omnibus-kafka/omnibus/internal/sim/pgtest"
	"github.com/omnibus-kafka/omnibus/internal/testutil"
	"github.com/omnibus-kafka/omnibus/sqloutbox"
)

const (
	costWriters = 8
	costOrders  = 1000
	costBacklog = 50_000
)

// costedOutbox is an outbox with its relay, and the rates of the rounds.
type costedOutbox struct {
	program, table            string
	commits, hotCommits, rows []float64
}

// inEachDurableShop runs a subtest with an empty database on each server, which syncs its commits.
func inEachDurableShop(t *testing.T, test func(*shop)) {
	run := func(s *shop) {
		defer s.db.Close()
		s.db.SetMaxIdleConns(costWriters)
		s.exec(`create table orders (id bigint primary key, state text)`, `insert into orders (id) values (0)`)
		for n := 1; n < costOrders; n *= 2 {
			s.exec(fmt.Sprintf(`insert into orders (id) select id + %d from orders where id < %d`, n, costOrders-n))
		}
		test(s)
	}

	t.Run("Postgres", func(t *testing.T) {
		server := pgtest.Start(t)
		db, err := sql.Open("pgx", server.URL())
		if err != nil {
			t.Fatal(err)
		}
		run(&shop{T: t, db: db, url: server.URL()})
	})

	products, err := mysqltest.Installed()
	if err != nil {
		t.Fatal(err)
	}
	for _, product := range products {
		t.Run(product.Name, func(t *testing.T) {
			server := product.Start(t, "--character-set-server=utf8mb4")
			name, db := server.NewDatabase(t)
			run(&shop{T: t, db: db, url: server.URL(name), mysql: server})
		})
	}
}

// TestPerfRelay_CostOfTheOrderOfCommits measures both orders in turns. With OMNIBUS_TEST_EARLIER, an earlier command has the order of inserts.
// The figures in docs/benchmarks.md come from this test.
func TestPerfRelay_CostOfTheOrderOfCommits(t *testing.T) {
	program := buildCommand(t)
	broker := startServe(t, program, "--listen", "127.0.0.1:0", "--data", t.TempDir(), "--no-sync")
	for name, layout := range shopLayouts {
		t.Run(name, func(t *testing.T) {
			inEachDurableShop(t, func(s *shop) { s.compareOrders(program, layout, broker.addr) })
		})
	}
}

func (s *shop) compareOrders(program string, layout shopLayout, broker string) {
	byInsert := &costedOutbox{program: cmp.Or(os.Getenv("OMNIBUS_TEST_EARLIER"), program), table: "by_insert"}
	byCommit := &costedOutbox{program: program, table: "by_commit"}
	s.init(byInsert.program, slices.Concat(layout.flags, []string{"--table", byInsert.table, "--order", "insert"})...)
	s.init(byCommit.program, slices.Concat(layout.flags, []string{"--table", byCommit.table})...)

	for range numberFromEnvironment(s.T, "OMNIBUS_TEST_ROUNDS", 7) {
		outboxes := [2]*costedOutbox{byInsert, byCommit}
		var inserts [2]string
		for i, o := range outboxes {
			inserts[i] = s.translate(strings.Replace(layout.insert, "omnibus_outbox", o.table, 1))
		}

		commits, hotCommits := s.commitRates(inserts, costOrders), s.commitRates(inserts, 1)
		for i, o := range outboxes {
			o.commits = append(o.commits, commits[i])
			o.hotCommits = append(o.hotCommits, hotCommits[i])
			o.rows = append(o.rows, s.relayRate(o, inserts[i], broker))
		}
	}

	least := 0.75
	if s.mysql != nil {
		least = 0.7
	}
	commits := compareRates(s.T, "transactions", byInsert.commits, byCommit.commits)
	compareRates(s.T, "transactions of one key", byInsert.hotCommits, byCommit.hotCommits)
	rows := compareRates(s.T, "relayed rows", byInsert.rows, byCommit.rows)

	testutil.Goal(s.T, commits >= least, "transactions keep %.2f of their rate, want %.2f", commits, least)
	testutil.Goal(s.T, rows >= 0.9, "relayed rows keep %.2f of their rate, want 0.9", rows)
}

// compareRates logs the rates, and returns the median of the rounds' ratios.
func compareRates(t *testing.T, what string, byInsert, byCommit []float64) float64 {
	median := func(values []float64) float64 { return slices.Sorted(slices.Values(values))[len(values)/2] }
	var ratios []float64
	for i := range byInsert {
		ratios = append(ratios, byCommit[i]/byInsert[i])
	}

	t.Logf("%s per second: %.0f by insert, %.0f by commit; ratio %.2f of %.2f", what, median(byInsert), median(byCommit), median(ratios), ratios)
	return median(ratios)
}

// costValue is an event of 200 bytes.
var costValue = `{"text": "` + strings.Repeat("x", 188) + `"}`

// commitRates measures two outboxes in many short turns, so that a machine's changing speed affects both alike.
func (s *shop) commitRates(inserts [2]string, orders int) (rates [2]float64) {
	const turns = 10
	for range turns {
		for i, insert := range inserts {
			rates[i] += s.commitRate(insert, orders) / turns
		}
	}
	return rates
}

// commitRate returns the rate of transactions with one update and one event, on a number of orders.
func (s *shop) commitRate(insert string, orders int) float64 {
	update := s.translate(`update orders set state = $1 where id = $2`)
	transact := func(id int) error {
		tx, err := s.db.Begin()
		if err != nil {
			return err
		}
		defer tx.Rollback()
		if _, err := tx.Exec(update, strconv.FormatInt(s.states.Add(1), 10), id); err != nil {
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
			for time.Since(began) < 150*time.Millisecond {
				if err := transact(rand.IntN(orders)); err != nil {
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
	many := strings.NewReplacer("values (", "select ", "$1, $2)", "id, $1 from orders", "?, ?)", "id, ? from orders").Replace(insert)
	for range costBacklog / costOrders {
		if _, err := s.db.Exec(many, costValue); err != nil {
			s.Fatal(err)
		}
	}
	waiting := func() int {
		status, err := sqloutbox.Table(o.table).Status(s.Context(), s.db)
		if err != nil {
			s.Fatal(err)
		}
		return int(status.Rows)
	}
	rows := waiting()

	relay := exec.CommandContext(s.Context(), o.program, "relay", s.url, "--table", o.table, "--brokers", broker)
	began := time.Now()
	if err := relay.Start(); err != nil {
		s.Fatal(err)
	}
	// The relay's pages are cheap to count. They are gone when their rows are.
	for _, hasPages := range []bool{true, false} {
		testutil.Eventually(s, "the relay sends the backlog", func() bool { return s.count(`select count(*) from `+o.table+`_order`) > 0 == hasPages })
	}
	testutil.Eventually(s, "the outbox is empty", func() bool { return waiting() == 0 })
	took := time.Since(began)

	relay.Process.Signal(os.Interrupt)
	relay.Wait()
	if s.mysql == nil {
		s.exec(`vacuum ` + o.table)
	}
	return float64(rows) / took.Seconds()
}
