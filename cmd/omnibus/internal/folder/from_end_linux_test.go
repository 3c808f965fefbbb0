package folder_test

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/folder"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/input"
)

// stopAfterFirstScan runs a first start with --from-end that is interrupted before it reads a file.
func (s *site) stopAfterFirstScan(out *transcript) folder.Config {
	config := folder.Config{
		Patterns: []string{s.dir}, Dir: s.state, Started: time.Now(), FromEnd: true, Input: &input.Options{},
		RecordBytesMax: 100, Output: out, Notify: out.notify, Recover: func() {},
	}
	ctx, cancel := context.WithCancel(s.Context())
	cancel()
	_, err := folder.Run(ctx, config)
	s.must(err)
	return config
}

func TestFromEnd_WarnsOfChangesBeforeTheTextIsRead(t *testing.T) {
	s, out := &site{T: t, dir: t.TempDir(), state: t.TempDir(), clock: time.Now().Add(-time.Minute)}, new(transcript)
	s.add("a.log", numbered("a")+"old\n")
	s.add("b.gz", gzipped("old\n"))
	s.add("c.log.1.gz", gzipped("packed\n"))
	config := s.stopAfterFirstScan(out)
	s.remove("c.log.1.gz")
	s.add("c.log.1", "packed\n")
	s.must(os.WriteFile(s.path("a.log"), []byte(numbered("a")+"new\nmore\n"), 0o600))
	s.add("b.gz", gzipped("new\n"))
	_, err := folder.Run(t.Context(), config)
	s.must(err)
	for _, want := range []string{"a.log was edited", "b.gz was edited", "c.log.1 may be the decompressed form"} {
		if !strings.Contains(strings.Join(out.messages, "\n"), want) {
			t.Errorf("got the messages %q, want %q", out.messages, want)
		}
	}
}

func TestFromEnd_SendsAFileThatWasUnreadableFromItsBeginning(t *testing.T) {
	s, out := &site{T: t, dir: t.TempDir(), state: t.TempDir(), clock: time.Now().Add(-time.Minute)}, new(transcript)
	s.add("app.log", "old\n")
	s.must(errors.Join(os.Chmod(s.path("app.log"), 0), os.Chmod(filepath.Dir(s.dir), 0o755), os.Chmod(s.dir, 0o755), os.Chmod(s.state, 0o777)))
	runtime.LockOSThread()
	syscall.Setfsuid(65534) // root may read any file; for other users this has no effect
	config := s.stopAfterFirstScan(out)
	syscall.Setfsuid(os.Geteuid())
	runtime.UnlockOSThread()
	s.must(errors.Join(os.Chmod(s.path("app.log"), 0o600), os.WriteFile(s.path("app.log"), []byte("1\n2\n3\n"), 0o600)))
	_, err := folder.Run(t.Context(), config)
	if err != nil || strings.Join(out.values, " ") != "1 2 3" || !strings.Contains(strings.Join(out.messages, "\n"), "cannot skip") {
		t.Errorf("got %v, and stored %q with the messages %q", err, out.values, out.messages)
	}
}

func TestFromEnd_NoticesAnyChangeOfTheSkippedText(t *testing.T) {
	s := newSite(t)
	s.add("a.txt", numbered("a")+"old\n"+numbered("z"))
	s.add("b.gz", gzipped("old\n"))
	s.warns("--from-end skips", "", "--from-end")
	s.add("b.gz", gzipped("added\n"))
	s.send("", "--from-end")
	s.has("added")
	s.must(os.WriteFile(s.path("a.txt"), []byte(numbered("a")+"new\n"+numbered("z")), 0o600))
	if result := s.run("", "--from-end"); !strings.Contains(result.Err, "no longer has the text") || !slices.Contains(s.values(), "new") {
		t.Errorf("%+v", result)
	}
}

func TestFromEnd_KnowsTheColumnNamesOfSkippedTables(t *testing.T) {
	s, flags := newSite(t), []string{"--from-end", "--format", "csv", "--value-json"}
	s.add("part1.csv", "name,city\nann,rome\n")
	s.warns("--from-end skips", "", flags...)
	s.add("part2.csv", "bob,oslo\neve,bern\n")
	s.warns("differs from the previous file's", "", flags...)
}

func TestFromEnd_WarnsOfOldFilesThatTheFirstRunDidNotFind(t *testing.T) {
	s := newSite(t)
	s.add("a.log", "a1\n")
	s.add("b.log", "b1\n")
	s.warns("only with a new folder for --resume", "*.lgo", "--from-end")
	s.warns("a.log are sent from their beginning", "*.log", "--from-end")
	s.has("a1", "b1")
}

func TestFromEnd_SkipsAnEmptyFileAndOneFromTheFuture(t *testing.T) {
	s := newSite(t)
	s.add("empty.bin", "")
	s.send("*.bin", "--from-end", "--format", "raw")
	s.state = t.TempDir()
	s.add("app.log", "")
	s.clock = time.Now().Add(48 * time.Hour)
	s.add("app.log.1", "old\n")
	s.run("*.log", "--from-end")
	s.addNow("app.log", "new\n")
	s.run("*.log", "--from-end")
	s.has("new")
}

func TestFromEnd_WarnsIfTheRotatedFilesOfAnEmptyLogHaveExpired(t *testing.T) {
	s := newSite(t)
	s.needsCreationTimes()
	s.addNow("app.log", "")
	s.run("*.log", "--from-end")
	for _, line := range []string{"1\n", "2\n"} {
		s.addLater("app.log", line)
		s.rename("app.log", "app.log.1")
		s.addLater("app.log", "")
		s.must(os.RemoveAll(s.path("app.log.1.gz")))
		s.compress("app.log.1", "app.log.1.gz")
	}
	s.addLater("app.log", "3\n")
	if said := s.run("*.log", "--from-end").Err; !strings.Contains(said, "all rotated files of that time are gone") {
		t.Errorf("the command said %q", said)
	}
	s.has("2 3")
}
