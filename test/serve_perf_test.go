//go:build perf

package test

import (
	"fmt"
	"os"
	"runtime"
	"strconv"
	"strings"
	"testing"
)

// TestPerfHostileBytesDoNotGrowServe measures the memory of the process. A broker that allocates as much as a length
// field claims would need hundreds of GiB.
func TestPerfHostileBytesDoNotGrowServe(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("reads /proc")
	}
	const rounds, grownMax = 40, 48 << 20
	s := startServe(t, buildCommand(t), "--listen", "127.0.0.1:0", "--data", t.TempDir())
	pingServe(t, s)
	before, grown := rssBytes(t, s.cmd.Process.Pid), int64(0)
	sendHostilities(t, s, rounds, func(name string) {
		grown = rssBytes(t, s.cmd.Process.Pid) - before
		t.Logf("after %d times %s: %d MiB more", rounds, name, grown>>20)
	})
	if grown > grownMax {
		t.Errorf("it grew by %d MiB, want at most %d", grown>>20, grownMax>>20)
	}
}

// rssBytes returns the resident set size of a process.
func rssBytes(t *testing.T, pid int) int64 {
	t.Helper()
	status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid))
	if err != nil {
		t.Fatal(err)
	}
	for line := range strings.Lines(string(status)) {
		if kilobytes, ok := strings.CutPrefix(line, "VmRSS:"); ok {
			n, err := strconv.ParseInt(strings.TrimSuffix(strings.TrimSpace(kilobytes), " kB"), 10, 64)
			if err != nil {
				t.Fatal(err)
			}
			return n << 10
		}
	}
	t.Fatalf("process %d has no VmRSS", pid)
	return 0
}
