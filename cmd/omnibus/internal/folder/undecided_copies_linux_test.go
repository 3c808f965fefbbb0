package folder_test

import (
	"bytes"
	"context"
	"errors"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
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

// A scan may see a log between its copy and its truncation.
func TestRotated_TheSizeBeforeATruncationIsNotExpectedOfTheNextFile(t *testing.T) {
	s, out := &site{T: t, dir: t.TempDir(), state: t.TempDir(), clock: time.Now().Add(-time.Minute)}, new(transcript)
	out.notes = make(map[string][]byte)
	config := folder.Config{
		Patterns: []string{s.path("*.log")}, Dir: s.state, Started: s.clock, Input: &input.Options{}, RecordBytesMax: 100, Output: out,
		Notify: out.notify, Recover: func() {},
	}
	s.add("app.log", numbered("a"))
	_, err := folder.Run(t.Context(), config)
	s.must(err)
	s.add("app.log", numbered("b"))
	s.add("app.log.1", s.read("app.log"))
	onlyFirstScan, cancel := context.WithCancel(t.Context())
	cancel()
	_, err = folder.Run(onlyFirstScan, config)
	s.must(err)
	s.must(os.Truncate(s.path("app.log"), 0))
	s.add("app.log", numbered("c"))
	config.Follow = true
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		if result, err := folder.Run(ctx, config); err != nil || len(result.Missing) > 0 || len(out.values) != 1800 {
			t.Errorf("got %v, and %d lines with the messages %q", err, len(out.values), out.messages)
		}
	})
}

func TestFollow_AWaitingFileIsNotTakenForAnotherWithItsBeginning(t *testing.T) {
	for name, c := range map[string]struct {
		replace func(*site)
		warns   bool
	}{
		"another file": {func(s *site) { s.add("o-2.txt", numbered("a")+"second\n"); s.remove("o-1.txt") }, true},
		"renamed":      {func(s *site) { s.rename("o-1.txt", "o-2.txt") }, false},
		"compressed":   {func(s *site) { s.add("o-1.txt.gz", gzipped(s.read("o-1.txt"))); s.remove("o-1.txt") }, false},
	} {
		_, messages := followPattern(t, "", func(s *site, _ *fullJournal) {
			s.add("o.txt", "1\n")
			time.Sleep(10 * time.Second)
			s.clock = time.Now()
			s.add("o-1.txt", numbered("a")+"first\n")
			time.Sleep(time.Second)
			c.replace(s)
		})
		if strings.Contains(messages, "o-1.txt was removed while it waited") != c.warns {
			t.Errorf("%s: the messages are %q", name, messages)
		}
	}
}

func TestSpool_WarnsIfAnArchiveMayBeTheNextExport(t *testing.T) {
	s := newSite(t)
	s.add("stock.txt", numbered("a"))
	s.send("")
	s.add("stock.txt.gz", gzipped(numbered("a")+"new\n"))
	s.remove("stock.txt")
	s.warns("although it is a different file", "")
}

func TestSpool_WarnsIfAnExportWithALaterNameContinuesADeletedOne(t *testing.T) {
	s := newSite(t)
	s.add("stock.txt", numbered("a"))
	s.send("")
	s.remove("stock.txt")
	state := filepath.Join(s.state, "files.json")
	s.send("")
	text, err := os.ReadFile(state) // as if the deletion were found, but not yet reported
	s.must(err)
	s.must(os.WriteFile(state, bytes.ReplaceAll(text, []byte(`"closed":true`), []byte(`"closed":false`)), 0o600))
	s.add("stock-20260131.txt.gz", gzipped(numbered("a")+"new\n"))
	s.warns("treated as its compressed form", "")
}
