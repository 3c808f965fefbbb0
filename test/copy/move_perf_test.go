//go:build perf && linux

package copy

import (
	"fmt"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/omnibus-kafka/omnibus/internal/testutil"
)

const (
	moveMegabytesMax = 250
	// connectionsMax is one set for two clusters of one node: those of the producer, and of a client on each side.
	connectionsMax = 20
)

// TestPerfMove moves 200 topics of 10 partitions: first a tenth of the records, and then all.
func TestPerfMove(t *testing.T) {
	b := newBench(t)
	classes := mirrorMakerClasses(t)
	records := number(t, "OMNIBUS_TEST_RECORDS", 1_000_000)

	w := workload{topic: "shop.", topics: 200, valueBytes: 200, partitions: shopPartitions}
	b.source.createTopics(t, brokersDefault, nil, w.names()...)
	b.target.createTopics(t, brokersDefault, nil, w.names()...)

	w.records = records / 10
	b.write(t, w)
	small, _ := b.move(t, w, "--resume="+t.TempDir())
	b.emptyTarget(t, w)

	w.records = records - records/10
	b.write(t, w)
	w.records = records

	state := "--resume=" + t.TempDir()
	whole, connections := b.move(t, w, state)
	verified, _ := b.move(t, w, state, "--verify")
	t.Logf("a tenth: %v\nall: %v, %d connections\n--verify: %v", small, whole, connections, verified)

	b.emptyTarget(t, w)
	rival := b.mirrorMaker(t, w, classes, false)
	t.Logf("MirrorMaker, at least once: %v", rival)

	cpuShare := float64(whole.cpu) / float64(rival.cpu)
	testutil.Goal(t, cpuShare <= 1.0/3, "%.2f of MirrorMaker's CPU time, want at most a third", cpuShare)
	testutil.Goal(t, whole.rate >= rival.rate, "%.2f of MirrorMaker's rate, want at least 1", whole.rate/rival.rate)
	testutil.Goal(t, verified.rate >= whole.rate, "--verify has %.2f of the copy's rate, want at least 1", verified.rate/whole.rate)

	if max(whole.megabytes, verified.megabytes) >= moveMegabytesMax || connections > connectionsMax {
		t.Errorf("want less than %d MB, and at most %d connections", moveMegabytesMax, connectionsMax)
	}
}

// move returns the cost of a run with --topics, and the most connections that it had.
func (b *bench) move(t *testing.T, w workload, flags ...string) (_ cost, connections int) {
	args := []string{"copy", "--topics", w.topic + "*", "--from-brokers", b.source.addresses(), "--brokers", b.target.addresses()}
	p := start(t, exec.CommandContext(t.Context(), b.program, append(args, flags...)...))

	counted := make(chan int)
	go func() {
		most := 0
		for ; !p.hasExited(); time.Sleep(pollInterval) {
			most = max(most, p.sockets())
		}
		counted <- most
	}()
	return measureToEnd(t, w, p), <-counted
}

// emptyTarget deletes the records, which is much quicker than to create the partitions again.
func (b *bench) emptyTarget(t *testing.T, w workload) {
	ends, err := b.target.admin.ListEndOffsets(t.Context(), w.names()...)
	must(t, err)

	testutil.Eventually(t, "the target's records are deleted", func() bool {
		deleted, err := b.target.admin.DeleteRecords(t.Context(), ends.Offsets())
		return err == nil && deleted.Error() == nil
	})
}

func (p *process) sockets() (count int) {
	dir := fmt.Sprintf("/proc/%d/fd/", p.Process.Pid)
	files, _ := os.ReadDir(dir) // the process may have exited
	for _, file := range files {
		if target, _ := os.Readlink(dir + file.Name()); strings.HasPrefix(target, "socket:") {
			count++
		}
	}
	return count
}
