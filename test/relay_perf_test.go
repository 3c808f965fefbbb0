//go:build perf

package test

import (
	"os"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/omnibus-kafka/omnibus/internal/testutil"
)

// takeoverMax is how long records may stop when the active relay fails: 5 seconds, and some slack.
const takeoverMax = 7 * time.Second

func TestPerfAFrozenRelayIsReplacedInTime(t *testing.T) {
	longest, tookBack := freezeRelays(t, 4)
	if longest > takeoverMax {
		t.Errorf("the next record came %v after a relay was frozen, want 5 s", longest)
	}
	if tookBack {
		t.Error("a relay that woke took the work back")
	}
}

func TestPerfRelaysBehindAPoolerKeepTheirLeasesAndAreReplacedInTime(t *testing.T) {
	for mode, connections := range poolerModes() {
		t.Run(mode, func(t *testing.T) {
			generations, replacedIn := sharePooler(t, mode, connections, 10*time.Second)
			if generations != 1 {
				t.Errorf("the relays of an outbox began to work %d times, want 1", generations)
			}
			if replacedIn > takeoverMax {
				t.Errorf("the killed relays were replaced within %v, want 5 s", replacedIn)
			}
		})
	}
}

func TestPerfARelayTakesLittleWhateverWaits(t *testing.T) {
	const rows = 1_000_000
	b := relayBacklog(t, rows)
	testutil.Goal(t, b.first <= 5*time.Second, "the first record came after %v, want at most 5 s", b.first)
	testutil.Goal(t, b.longest <= 20*time.Second, "later rows came within %v, want at most 20 s", b.longest)

	peak := peakOf(t, b.process)
	t.Logf("memory %s at most, CPU %v", peak, cpuOf(t, b.process))
	if kB, err := strconv.Atoi(strings.TrimSuffix(peak, " kB")); err != nil || kB > 64<<10 {
		t.Errorf("the relay took %s, want 64 MiB at most", peak)
	}
	time.Sleep(time.Second) // Postgres updates its statistics with a delay
	scanned := 0
	if err := b.db.QueryRow(`select seq_tup_read from pg_stat_user_tables where relname = 'omnibus_outbox'`).Scan(&scanned); err != nil {
		t.Fatal(err)
	}
	if scanned > rows/20 { // Postgres reads a table of a few pages without the index
		t.Errorf("%d rows were read without the index", scanned)
	}
}

// cpuOf returns the CPU time of a process so far, 0 if it has ended.
func cpuOf(t *testing.T, process string) time.Duration {
	t.Helper()
	stat, err := os.ReadFile("/proc/" + process + "/stat")
	if err != nil {
		return 0
	}
	fields := strings.Fields(string(stat[strings.LastIndexByte(string(stat), ')')+1:]))
	ticks := 0
	for _, field := range fields[11:15] { // of the process and of its ended children
		n, err := strconv.Atoi(field)
		if err != nil {
			t.Fatal(err)
		}
		ticks += n
	}
	return time.Duration(ticks) * time.Second / 100
}

// peakOf returns the peak memory of a process.
func peakOf(t *testing.T, process string) string {
	t.Helper()
	status, err := os.ReadFile("/proc/" + process + "/status")
	if err != nil {
		t.Fatal(err)
	}
	_, peak, _ := strings.Cut(string(status), "VmHWM:")
	peak, _, _ = strings.Cut(peak, "\n")
	return strings.TrimSpace(peak)
}
