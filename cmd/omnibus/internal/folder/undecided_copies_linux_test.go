package folder_test

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/folder"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/input"
)

func TestRotated_AFileThatWasUnreadableIsComparedLater(t *testing.T) {
	s, out := &site{T: t, dir: t.TempDir(), state: t.TempDir(), clock: time.Now().Add(-time.Minute)}, new(transcript)
	out.notes = make(map[string][]byte)
	config := folder.Config{
		Dir: s.state, Started: s.clock, Input: &input.Options{}, RecordBytesMax: 100, Output: out, Notify: out.notify, Recover: func() {},
	}
	run := func(ctx context.Context, pattern string) folder.Result {
		config.Patterns = []string{s.path(pattern)}
		result, err := folder.Run(ctx, config)
		s.must(err)
		return result
	}
	s.add("app.log", "1\n")
	run(t.Context(), "*.log")
	s.rename("app.log", "app.log.1")
	s.add("app.log", "2\n")
	run(t.Context(), "*.log")

	s.must(errors.Join(os.Chmod(s.path("app.log.1"), 0), os.Chmod(filepath.Dir(s.dir), 0o755), os.Chmod(s.dir, 0o755), os.Chmod(s.state, 0o777)))
	run(t.Context(), "*.log") // the next scan need not wait for the log
	s.must(os.Chmod(filepath.Join(s.state, "files.json"), 0o666))
	onlyFirstScan, cancel := context.WithCancel(t.Context())
	cancel()
	runtime.LockOSThread()
	syscall.Setfsuid(65534) // root may read any file; for other users this has no effect
	result := run(onlyFirstScan, "*")
	syscall.Setfsuid(os.Geteuid())
	runtime.UnlockOSThread()
	if len(result.Failed) != 1 {
		t.Errorf("the failed files are %q, want app.log.1", result.Failed)
	}

	s.must(os.Chmod(s.path("app.log.1"), 0o600))
	if run(t.Context(), "*"); strings.Join(out.values, " ") != "1 2" {
		t.Errorf("stored %q, with the messages %q", out.values, out.messages)
	}
}

func TestRotated_OnlyTheLateLinesOfAShortArchiveAreSent(t *testing.T) {
	s := newSite(t)
	s.add("app.log", "10:00:00\n")
	s.send("")
	s.rename("app.log", "app.log.1")
	s.add("app.log", "next\n")
	s.send("")
	s.add("app.log.1", "late\n")
	s.compress("app.log.1", "app.log.1.gz")
	s.warns("they are sent late", "")
	s.has("10:00:00 next late")
}

func TestRestored_ACorrectedAndRenamedFileIsNotReportedAsOnlyLost(t *testing.T) {
	s, flags := newSite(t), []string{"--format", "csv", "--value-json"}
	s.add("a.csv", "id,name\nx,a\ny,b,c\n")
	s.run("", flags...)
	s.add("b.csv", "id,name\nx,a\ny,b\n")
	s.remove("a.csv")
	if result := s.run("", flags...); result.Code != cli.ExitBadInput || !strings.Contains(result.Err, "the earlier ones twice") {
		t.Errorf("%+v", result)
	}
}
