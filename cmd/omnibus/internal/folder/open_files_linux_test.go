package folder

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/input"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/tail"
)

// These tests are not parallel, because a new process has all open files for a moment.

// startBesideDeletedLog returns a follower after its first check, and a function with which another process seems to write to a deleted log.
func startBesideDeletedLog(t *testing.T, notify func(string)) (r *runner, write func()) {
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	dir := t.TempDir()
	log, err := os.Create(filepath.Join(dir, "app.log"))
	must(err)
	write = func() {
		_, err := log.WriteString("line\n")
		must(err)
	}
	write()
	logger := exec.CommandContext(t.Context(), "sleep", "3600")
	logger.Stdout = log
	must(logger.Start())
	t.Cleanup(func() { logger.Wait(); log.Close() })
	must(os.Remove(log.Name()))

	r, err = newRunner(Config{Patterns: []string{filepath.Join(dir, "*.log")}, Dir: t.TempDir(), Follow: true, Input: new(input.Options), Notify: notify})
	must(err)
	r.writers, r.inventory = tail.FindWriters(), tail.NewInventory(tail.InventoryState{}, notify)
	r.refreshSnapshot(true)
	r.listRelatedFiles()
	time.Sleep(40 * time.Millisecond) // for a later change time
	return r, write
}

func TestCheckOpenFiles_ReportsNewTextInADeletedLog(t *testing.T) {
	warned := false
	r, write := startBesideDeletedLog(t, func(text string) { warned = warned || strings.Contains(text, "writes to the deleted file") })
	if r.checkOpenFiles(); warned {
		t.Error("a warning without new text")
	}
	write()
	r.addEntry(progress{Path: "app-2.log"}).failure = "interrupted" // a log with a similar name is not read to its end
	if r.checkOpenFiles(); !warned {
		t.Error("no warning")
	}
}

func TestCheckUnsentFiles_NewTextInADeletedLogCountsAsAChange(t *testing.T) {
	r, write := startBesideDeletedLog(t, func(string) {})
	r.unsent.elapsed = time.Second
	r.unsent.listed = time.Now().Add(-2 * changedCheckShare * time.Second)
	if r.checkUnsentFiles(); r.unsent.files != nil || r.unsent.elapsed != time.Second {
		t.Error("a check has begun without a change")
	}
	write()
	if r.checkUnsentFiles(); r.unsent.files == nil {
		t.Error("no check has begun")
	}
}
