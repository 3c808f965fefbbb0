package folder_test

import (
	"context"
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/folder"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/input"
)

// scan runs a command that is stopped before it reads a file. No line must have been sent.
func (s *site) scan(pattern string) {
	s.Helper()
	s.must(os.MkdirAll(s.state, 0o700))
	out := new(transcript)
	ctx, cancel := context.WithCancel(s.Context())
	cancel()
	_, err := folder.Run(ctx, folder.Config{
		Patterns: []string{s.path(pattern)}, Dir: s.state, Started: time.Now(), Input: &input.Options{}, Output: out, Notify: out.notify, Recover: func() {},
	})
	s.must(err)
}

// succeeds runs the command, and checks that it reports no loss.
func (s *site) succeeds(pattern string, flags ...string) {
	s.Helper()
	if result := s.run(pattern, flags...); result.Code != cli.ExitOK || strings.Contains(result.Err, "twice") {
		s.Fatalf("%+v", result)
	}
}

// renameLater gives the file a change time that is later than its modification time.
func (s *site) renameLater(from, to string) {
	time.Sleep(40 * time.Millisecond)
	s.rename(from, to)
}

// backlog returns so many lines that a file which does not wait for them overtakes them.
func backlog() (text string) {
	for part := range 20 {
		text += numbered(fmt.Sprint("a", part))
	}
	return text
}

func (s *site) hasText(text string) {
	s.Helper()
	if got := strings.Join(s.values(), "\n") + "\n"; got != text {
		s.Errorf("the topic has %d bytes, want %d: %.20q ... %q", len(got), len(text), got, got[max(0, len(got)-20):])
	}
}

func TestLateLogs_TheRotatedFileGetsLinesAndIsCompressed(t *testing.T) {
	for _, c := range []struct{ pattern, rotated, archive string }{
		{"*", "app.log.1", "app.log.2.gz"},
		{"*", "app.log-20260131", "app.log-20260131.gz"},
		{"*.log", "app.1.log", "app.2.log.gz"},
		{"**", "old/app.log.1", "old/app.log.1.gz"},
	} {
		for _, first := range []string{"", "06:10:01\n"} {
			for _, read := range []bool{false, true} {
				t.Run(fmt.Sprint(c.rotated, ", ", len(first), " bytes, read: ", read), func(t *testing.T) {
					s := newSite(t)
					s.addNow("old/other.log", "")
					s.scan(c.pattern)
					s.addLater("app.log", first)
					if s.renameLater("app.log", c.rotated); read {
						s.run(c.pattern)
					} else {
						s.scan(c.pattern)
					}
					s.addLater(c.rotated, backlog())
					s.compress(c.rotated, c.archive)
					s.addLater("app.log", "next\n")
					s.succeeds(c.pattern)
					s.succeeds(c.pattern)
					s.hasText(first + backlog() + "next\n")
				})
			}
		}
	}
}

func TestLateLogs_UnreadRotatedFilesGetThePathOfTheirLog(t *testing.T) {
	s := newSite(t)
	s.addNow("app.log.2", "1\n")
	s.addLater("app.log.1", "2\n")
	s.scan("*")
	s.addLater("app.log", "3\n")
	s.succeeds("*", "--path-key")
	s.has("1 2 3")
	for _, record := range s.cluster.Records("t")[0] {
		if string(record.Key) != s.path("app.log") {
			t.Errorf("line %s has the key %s", record.Value, record.Key)
		}
	}
}

func TestLateLogs_ALogThatWasNotRenamedKeepsItsPath(t *testing.T) {
	for _, worker := range []string{"app.1.log", "app-2.log", "app.log.4711"} {
		t.Run(worker, func(t *testing.T) {
			s := newSite(t)
			s.scan("*")
			s.addLater(worker, "1\n")
			s.run("*", "--path-header", "file")
			s.addLater(worker, "2\n")
			s.addLater("app.log", "3\n")
			s.run("*", "--path-header", "file")
			s.has("1 2", "3")
			for _, record := range s.cluster.Records("t")[0] {
				if path := string(record.Headers[0].Value); string(record.Value) != "3" && path != s.path(worker) {
					t.Errorf("line %s has the path %s", record.Value, path)
				}
			}
		})
	}
}

func TestLateLogs_AnUnmatchedFileInOldBelongsToTheFolderAbove(t *testing.T) {
	s := newSite(t)
	s.addNow("old/other.log", "")
	s.scan("**/*.log")
	s.addLater("old/app.log.1", backlog())
	s.scan("**/*.log")
	s.addLater("old/app.log.1", "late\n")
	s.addLater("app.log", "next\n")
	s.succeeds("**/*.log")
	s.hasText(backlog() + "late\nnext\n")
}

func TestLateLogs_TheFirstStartFindsAnEmptyLogAndItsOlddir(t *testing.T) {
	s := newSite(t)
	s.addNow("old/app.out.1", backlog())
	s.addLater("app.out", "")
	s.scan("**")
	s.addLater("app.out", "next\n")
	s.succeeds("**")
	s.hasText(backlog() + "next\n")
}

func TestLateLogs_AnEmptyLogIsRotatedBesideAnArchive(t *testing.T) {
	s := newSite(t)
	s.add("app.2.log.gz", gzipped("old\n"))
	s.addNow("app.log", "")
	s.run("*.log", "--path-key")
	s.renameLater("app.log", "app.1.log")
	s.run("*.log", "--path-key")
	s.addLater("app.1.log", "1\n")
	s.succeeds("*.log", "--path-key")
	if s.has("1"); string(s.cluster.Records("t")[0][0].Key) != s.path("app.log") {
		t.Errorf("the key is %s", s.cluster.Records("t")[0][0].Key)
	}
}

func TestLateLogs_AnArchiveHasTheTimeOfTheEmptyLog(t *testing.T) {
	s := newSite(t)
	s.addNow("app.log", "")
	s.send("*.log")
	empty, err := os.Stat(s.path("app.log"))
	s.must(err)
	s.addLater("app.log.1.gz", gzipped("1\n"))
	s.must(os.Chtimes(s.path("app.log.1.gz"), time.Time{}, empty.ModTime()))
	s.remove("app.log")
	s.succeeds("*.log")
	s.addLater("app.log", "2\n")
	s.succeeds("*.log")
	s.has("1 2")
}

func TestLateLogs_FilesWithSeveralPossibleLogsDoNotWaitForEachOther(t *testing.T) {
	s := newSite(t)
	s.addNow("app-2.log", "")
	s.addLater("app-2.1.log", backlog())
	s.addLater("app.log", "1\n")
	s.scan("*")
	s.addLater("app-2.log", "next\n")
	s.succeeds("*")
	s.has(backlog()+"next", "1")
}

func TestLateLogs_AnOldSecondLogIsRenamedForItsCopy(t *testing.T) {
	s := newSite(t)
	s.addNow("app.log", "1\n")
	s.addLater("app-2.log", "a\n")
	time.Sleep(40 * time.Millisecond)
	s.scan("*.log")
	s.rename("app-2.log", "app-2.log.tmp")
	s.succeeds("*.log")
	s.has("1", "a")
}

func TestLateLogs_TheCopyOfADeletedLogsPreviousFileIsNotSent(t *testing.T) {
	s := newSite(t)
	s.addNow("app.log", "1\n")
	s.send("*.log")
	s.rename("app.log", "app.log.tmp")
	s.addLater("app.log", "2\n")
	s.run("*.log")
	s.addLater("app.log.1", "1\n")
	s.remove("app.log.tmp")
	s.remove("app.log")
	s.addLater("app.log", "3\n")
	s.run("*.log")
	s.has("1 2 3")
}

func TestLateLogs_TheFirstStartComesBeforeTheLogIsReopened(t *testing.T) {
	s := newSite(t)
	s.addNow("app.log", "1\n")
	s.renameLater("app.log", "app.2.log")
	s.addLater("app.1.log", "2\n")
	s.addLater("app.log", "")
	s.addLater("app-2.log", "a\n")
	s.scan("*.log")
	s.addLater("app.1.log", backlog())
	s.addLater("app.log", "3\n")
	s.run("*.log", "--path-header", "file")
	s.has("1 2 "+backlog()+"3", "a")
	for _, record := range s.cluster.Records("t")[0] {
		if path := string(record.Headers[0].Value); string(record.Value) != "a" && path != s.path("app.log") {
			t.Fatalf("line %s has the path %s", record.Value, path)
		}
	}
}

func TestLateLogs_TheTimeOfAnEmptyFileDoesNotDecideTheOrder(t *testing.T) {
	s := newSite(t)
	s.add("app.2.log", "")
	s.add("app.3.log", "1\n")
	s.add("app.1.log", "2\n")
	s.add("app.log", "3\n")
	s.compress("app.2.log", "app.2.log.gz")
	s.compress("app.3.log", "app.3.log.gz")
	s.run("*")
	s.has("1 2 3")
}

func TestLateLogs_ALogStillWaitsIfTheFileInBetweenIsDeleted(t *testing.T) {
	s := newSite(t)
	s.add("app.1.log", strings.Repeat(backlog(), 5))
	s.add("app-2.log", "")
	s.add("app.log", "next\n")
	s.scan("*.log")
	s.remove("app-2.log")
	s.run("*.log")
	s.hasText(strings.Repeat(backlog(), 5) + "next\n")
}

func TestLateLogs_AFolderWithANameLikeOldKeepsItsOwnLog(t *testing.T) {
	s := newSite(t)
	s.addNow("old-server/app.log", "1\n")
	s.send("**/*.log")
	s.remove("old-server/app.log")
	s.run("**/*.log")
	s.addLater("old-server/app.log.1", "2\n")
	s.run("**/*.log")
	s.has("1 2")
}

func TestLateLogs_AFileWhoseRotationsAreNotFollowedTakesOverNothing(t *testing.T) {
	s := newSite(t)
	s.add("app.log", "1\n")
	s.add("app-20260131.1.log", "2\n")
	s.run("*.log")
	s.add("app-20260131.log", "3\n")
	s.succeeds("*.log")
	s.has("1", "2 3")
}

func TestLateLogs_AnEmptyLogIsMovedToItsOlddir(t *testing.T) {
	s := newSite(t)
	s.addNow("old/other.log", "")
	s.addNow("app.log", "")
	s.run("**")
	s.renameLater("app.log", "old/app.log.1")
	s.run("**")
	s.addLater("old/app.log.1", backlog())
	s.addLater("app.log", "next\n")
	s.succeeds("**", "--path-key")
	if s.hasText(backlog() + "next\n"); string(s.cluster.Records("t")[0][0].Key) != s.path("app.log") {
		t.Errorf("the key is %s", s.cluster.Records("t")[0][0].Key)
	}
}

func TestLateLogs_ARotatedFileThatWasReadEmptyGetsLinesAndIsCompressed(t *testing.T) {
	s := newSite(t)
	s.addNow("app.log.1", "")
	stop := s.follow("*")
	s.awaitScans()
	s.addLater("app.log.1", "1\n")
	s.compress("app.log.1", "app.log.2.gz")
	s.await(3)
	stop()
	s.succeeds("*")
	s.has("s1", "s2", "1")
}

// Text without times identifies no file, but the scan saw that this one had more.
func TestLateLogs_AShortRotatedFileIsSeenToGrowAndIsCompressed(t *testing.T) {
	s, out := &site{T: t, dir: t.TempDir()}, &transcript{memoryJournal: memoryJournal{notes: make(map[string][]byte)}}
	config := folder.Config{
		Patterns: []string{s.dir}, Dir: t.TempDir(), Started: time.Now(), Input: &input.Options{}, RecordBytesMax: 100,
		Output: out, Notify: out.notify, Recover: func() {},
	}
	run := func(ctx context.Context) {
		_, err := folder.Run(ctx, config)
		s.must(err)
	}
	s.addNow("app.log.1", "1\n")
	run(t.Context())
	s.addLater("app.log.1", "2\n")
	stopped, stop := context.WithCancel(t.Context())
	stop()
	run(stopped)
	s.compress("app.log.1", "app.log.2.gz")
	if run(t.Context()); strings.Join(out.values, " ") != "1 2" {
		t.Errorf("got %q, and the messages %q", out.values, out.messages)
	}
}

func TestLateLogs_AnEmptyLogThatGrowsInItsOlddirAfterAKillIsNoLoss(t *testing.T) {
	s := newSite(t)
	s.needsCreationTimes()
	s.addNow("old/other.txt", "")
	s.addNow("app.log", "")
	s.run("**/*.log")
	s.renameLater("app.log", "old/app.log.1")
	s.run("**/*.log")
	s.reopenFirstEntry()
	s.addLater("old/app.log.1", "1\n")
	s.addLater("app.log", "2\n")
	s.succeeds("**/*.log")
	s.has("1 2")
}

// logrotate gives such names with "*.log { extension .log }", because it then rotates app.1.log too.
func TestLateLogs_ALogTakesOverAnEntryOnlyOnce(t *testing.T) {
	s := newSite(t)
	s.addNow("app.log", "06:10:01\n")
	s.succeeds("*.log")
	s.addNow("app.log", "06:10:02\n")
	s.renameLater("app.log", "app.1.1.log")
	s.addNow("app.2.log", "")
	s.compress("app.2.log", "app.2.log.gz")
	s.addNow("app.log", "06:10:03\n")
	s.renameLater("app.log", "app.1.log")
	s.addNow("app.log", "06:10:04\n")
	s.succeeds("*.log")
	s.has("06:10:01 06:10:02", "06:10:03 06:10:04")
}

func TestLateLogs_AnEmptyLogExpiresAfterItWasOnlyScanned(t *testing.T) {
	s := newSite(t)
	s.needsCreationTimes()
	s.addNow("app.log", "")
	s.scan("*.log")
	for _, line := range []string{"1\n", "2\n", "3\n"} {
		s.addLater("app.log", line)
		os.Rename(s.path("app.log.1.gz"), s.path("app.log.2.gz")) // there is none at first
		s.rename("app.log", "app.log.1")
		s.addLater("app.log", "")
		s.compress("app.log.1", "app.log.1.gz")
	}
	if said := s.run("*.log").Err; !strings.Contains(said, "all rotated files of that time are gone") {
		t.Errorf("the command said %q", said)
	}
	s.has("2 3")
}
