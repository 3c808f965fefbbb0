package folder

import (
	"errors"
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

// startBesideDeletedLog returns a follower after its first check, and functions with which another process seems to write to a deleted
// log and to end.
func startBesideDeletedLog(t *testing.T, text string, notify func(string)) (r *runner, write, end func()) {
	return startBesideOpenLog(t, text, notify, os.Remove)
}

func startBesideOpenLog(t *testing.T, text string, notify func(string), rotate func(path string) error) (r *runner, write, end func()) {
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
	_, err = log.WriteString(text)
	must(err)
	logger := exec.CommandContext(t.Context(), "sleep", "3600")
	logger.Stdout = log
	must(logger.Start())
	end = func() { logger.Process.Kill(); logger.Wait(); log.Close() }
	t.Cleanup(end)
	must(rotate(log.Name()))

	r, err = newRunner(Config{Patterns: []string{filepath.Join(dir, "*.log")}, Dir: t.TempDir(), Follow: true, Input: new(input.Options), Notify: notify})
	must(err)
	r.inventory = tail.NewInventory(tail.InventoryState{}, notify)
	t.Cleanup(r.kept.Close)
	r.refreshSnapshot(true)
	r.listRelatedFiles()
	time.Sleep(40 * time.Millisecond) // for a later change time
	return r, write, end
}

func TestCheckOpenFiles_ReportsNewTextInADeletedLog(t *testing.T) {
	warned := false
	r, write, _ := startBesideDeletedLog(t, "line\n", func(text string) { warned = warned || strings.Contains(text, "writes to the deleted file") })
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
	r, write, _ := startBesideDeletedLog(t, "line\n", func(string) {})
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

func TestCheckOpenFiles_ReportsADeletedLogThatItsWriterHasClosed(t *testing.T) {
	for _, text := range []string{"", "line\n"} {
		var said string
		r, write, end := startBesideDeletedLog(t, text, func(message string) { said += message })
		write()
		end()
		if r.checkOpenFiles(); !strings.Contains(said, "app.log and has closed it") {
			t.Errorf("after %q: %q", text, said)
		}
		if r.listRelatedFiles(); r.kept.Len() != 0 || r.descriptors != r.limits.idle {
			t.Errorf("after %q, the file is still open", text)
		}
	}
}

func TestCheckOpenFiles_ReportsARotatedFileThatWasDeletedAndClosedBetweenTwoChecks(t *testing.T) {
	for _, name := range []string{"app.log.1", "app.1.log"} { // the second one matches
		var said, rotated string
		r, write, end := startBesideOpenLog(t, "", func(message string) { said += message }, func(path string) error {
			rotated = filepath.Join(filepath.Dir(path), name)
			return errors.Join(os.Rename(path, rotated), os.WriteFile(path, nil, 0o600))
		})
		if err := os.Remove(rotated); err != nil {
			t.Fatal(err)
		}
		write()
		end()
		if r.checkOpenFiles(); !strings.Contains(said, name+" and has closed it") {
			t.Errorf("%s: got %q", name, said)
		}
	}
}

func TestCheckOpenFiles_FindsALogThatWasCreatedAndDeletedDuringTheRun(t *testing.T) {
	var said, dir string
	r, _, _ := startBesideOpenLog(t, "", func(message string) { said += message }, func(path string) error {
		dir = filepath.Dir(path)
		return nil
	})
	logger := exec.CommandContext(t.Context(), "sh", "-c", "exec 3>job.log; echo line >&3; rm job.log; echo; exec sleep 3600")
	logger.Dir = dir
	ready, _ := logger.StdoutPipe()
	if err := logger.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { logger.Wait() })
	ready.Read(make([]byte, 1))
	if r.checkOpenFiles(); !strings.Contains(said, "writes to the deleted file "+filepath.Join(dir, "job.log")) {
		t.Errorf("got %q", said)
	}
}

func TestCheckUnsentFiles_AFileThatTheFirstStartHasNamedMayGrow(t *testing.T) {
	var told []string
	r, write, _ := startBesideOpenLog(t, "line\n", func(text string) { told = append(told, text) }, func(path string) error {
		return errors.Join(os.Rename(path, path+".3"), os.WriteFile(path, nil, 0o600))
	})
	r.Notify, r.since = r.inventory.Notify, time.Now()
	r.reportOldFiles()
	write()
	r.listRelatedFiles()
	r.inventory.Check(r.unsent.files, nil, func(tail.RelatedFile) bool { return true })
	if len(told) < 2 || !strings.Contains(told[len(told)-2], "the newest is") || !strings.Contains(told[len(told)-1], "app.log.3 may have lines") {
		t.Errorf("told %q", told)
	}
}
