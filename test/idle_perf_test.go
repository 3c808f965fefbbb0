//go:build perf && linux

package test

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/omnibus-kafka/omnibus/internal/sim/pgtest"
	"github.com/omnibus-kafka/omnibus/internal/testutil"
)

// TestPerfIdleServicesCostNextToNothing lets an agent and a relay rest after one record each. The figures in docs/benchmarks.md
// come from this test.
func TestPerfIdleServicesCostNextToNothing(t *testing.T) {
	const settle, span, percentMax = 5 * time.Second, 20 * time.Second, 1.0
	program := buildCommand(t)
	broker := startServe(t, program, "--listen", "127.0.0.1:0", "--data", t.TempDir(), "--no-sync")
	start := func(args ...string) []string {
		cmd := exec.Command(program, append(args, "--brokers", broker.addr)...)
		if err := cmd.Start(); err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() {
			cmd.Process.Kill()
			cmd.Wait()
		})
		return []string{strconv.Itoa(cmd.Process.Pid)}
	}
	server := pgtest.Start(t)
	db := server.Open()
	defer db.Close()
	for _, args := range [][]string{{"relay", "init", server.URL()}, {"topic", "create", "idle", "--brokers", broker.addr}} {
		if code, _, said := runCommand(t, program, "", args...); code != 0 {
			t.Fatalf("%s: %s", args, said)
		}
	}
	address := testutil.FreeAddr(t)
	agent, relay := start("agent", "--dir", t.TempDir(), "--topics", "idle", "--listen", address), start("relay", server.URL())
	if code, _, said := runCommand(t, program, "a\n", "produce", "idle", "--brokers", address); code != 0 {
		t.Fatal(said)
	}
	if _, err := db.Exec(`insert into omnibus_outbox (topic) values ('idle')`); err != nil {
		t.Fatal(err)
	}
	var sessions string
	testutil.Eventually(t, "the row was sent", func() bool {
		return db.QueryRow(`select string_agg(pid::text, ' ') from pg_stat_activity having not exists (select from omnibus_outbox)`).Scan(&sessions) == nil
	})
	pause(settle)

	postgres := strings.Fields(sessions)
	agentBefore, relayBefore, postgresBefore := runTime(t, agent), runTime(t, relay), runTime(t, postgres)
	pause(span)
	percent := func(processes []string, before time.Duration) float64 {
		return 100 * float64(runTime(t, processes)-before) / float64(span)
	}
	agentCPU, relayCPU, postgresCPU := percent(agent, agentBefore), percent(relay, relayBefore), percent(postgres, postgresBefore)
	t.Logf("agent: %.2f %% of a core, %s", agentCPU, peakOf(t, agent[0]))
	t.Logf("relay: %.2f %% of a core, %s; Postgres: %.2f %%", relayCPU, peakOf(t, relay[0]), postgresCPU)

	withDatabase := relayCPU + postgresCPU
	testutil.Goal(t, agentCPU <= percentMax, "the agent takes %.2f %%, want at most %v %%", agentCPU, percentMax)
	testutil.Goal(t, withDatabase <= percentMax, "the relay and its database take %.2f %%, want at most %v %%", withDatabase, percentMax)
}

// runTime returns the CPU time of the processes' threads. Unlike cpuOf, it is exact to the nanosecond.
func runTime(t *testing.T, processes []string) (total time.Duration) {
	t.Helper()
	for _, process := range processes {
		threads, _ := filepath.Glob("/proc/" + process + "/task/*/schedstat") // the pattern is valid
		for _, thread := range threads {
			var nanos int64
			if stat, err := os.ReadFile(thread); err == nil { // otherwise the thread has ended
				fmt.Sscan(string(stat), &nanos)
			}
			total += time.Duration(nanos)
		}
	}
	if total == 0 {
		t.Fatalf("no CPU time for the processes %s", processes)
	}
	return total
}
