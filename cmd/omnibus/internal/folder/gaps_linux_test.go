package folder_test

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/clitest"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/folder"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/input"
	"github.com/omnibus-kafka/omnibus/internal/sysfile"
	"github.com/omnibus-kafka/omnibus/internal/testutil"
)

// transcript is a folder.Output that keeps values and messages.
type transcript struct {
	memoryJournal
	values, messages []string
}

func (o *transcript) Store(_ context.Context, _ string, records []omnibus.Record, note omnibus.JournalNote) error {
	if o.notes != nil {
		o.notes[note.Name] = note.Value
	}
	for _, record := range records {
		o.values = append(o.values, string(record.Value))
	}
	return nil
}

func (o *transcript) notify(text string) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if !clitest.IsFirstRunWarning(text) {
		o.messages = append(o.messages, text)
	}
}

func TestALogThatIsDeletedAndRotatedBetweenTwoScansGetsAWarning(t *testing.T) {
	for name, c := range map[string]struct{ before, added, archive, values, message string }{
		"empty":         {"", "1\n", "3\n", "1 3 4", "keep more files"},
		"only a header": {"id\n", "1\n", "id\n3\n", "id 1 id 3 4", "keep more files"},
		"the same text": {"ok\n", "", "ok\n", "ok 4", "treated as the same log"},
	} {
		t.Run(name, func(t *testing.T) {
			s, out := &site{T: t, dir: t.TempDir(), state: t.TempDir(), clock: time.Now().Add(-time.Minute)}, new(transcript)
			if sysfile.CreationTime(s.dir).IsZero() {
				t.Skip("it needs creation times")
			}
			config := folder.Config{
				Patterns: []string{filepath.Join(s.dir, "*.log")}, Dir: s.state, Started: s.clock, Follow: true, Input: &input.Options{},
				RecordBytesMax: 100, Output: out, Notify: out.notify, Recover: func() {},
			}
			s.add("app.log", c.before)
			synctest.Test(t, func(t *testing.T) {
				ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
				defer cancel()
				var running sync.WaitGroup
				defer running.Wait()
				running.Go(func() { folder.Run(ctx, config) })
				time.Sleep(20*time.Second + time.Microsecond)
				s.add("app.log", c.added)
				s.remove("app.log")
				s.add("app.log.1.gz", gzipped(c.archive))
				s.add("app.log", "4\n")
			})
			if strings.Join(out.values, " ") != c.values || !strings.Contains(strings.Join(out.messages, "\n"), c.message) {
				t.Errorf("stored %q with the messages %q, want %s with %q", out.values, out.messages, c.values, c.message)
			}
		})
	}
}

// fullJournal is a transcript that can be full.
type fullJournal struct {
	transcript
	freed, repaired atomic.Pointer[chan struct{}]
}

// failDisk makes Sync wait until repair is called.
func (o *fullJournal) failDisk() (repair func()) {
	repaired := make(chan struct{})
	o.repaired.Store(&repaired)
	return func() { close(repaired) }
}

func (o *fullJournal) Sync(context.Context) error {
	if repaired := o.repaired.Load(); repaired != nil {
		<-*repaired
	}
	return nil
}

// fill makes Store wait until free is called.
func (o *fullJournal) fill() (free func()) {
	freed := make(chan struct{})
	o.freed.Store(&freed)
	return func() { close(freed) }
}

func (o *fullJournal) Store(ctx context.Context, path string, records []omnibus.Record, note omnibus.JournalNote) error {
	if freed := o.freed.Load(); freed != nil {
		<-*freed
	}
	return o.transcript.Store(ctx, path, records, note)
}

func TestEachVersionOfAFileThatWaitsIsSentOrReported(t *testing.T) {
	const versions = 5
	s, out := &site{T: t, dir: t.TempDir(), state: t.TempDir(), clock: time.Now().Add(-time.Minute)}, new(fullJournal)
	config := folder.Config{
		Patterns: []string{s.dir}, Dir: s.state, Started: s.clock, Follow: true, Ordered: true, Input: &input.Options{},
		RecordBytesMax: 100, Output: out, Notify: out.notify, Recover: func() {},
	}
	s.add("a.txt", "first\n")
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		free := out.fill()
		var running sync.WaitGroup
		defer running.Wait()
		running.Go(func() { folder.Run(ctx, config) })
		for i := range versions {
			time.Sleep(3*time.Second + time.Microsecond)
			s.add(".new", strings.Repeat("x", i+1)+"\n")
			s.rename(".new", "b.txt")
		}
		time.Sleep(3 * time.Second)
		free()
	})
	if reported := strings.Count(strings.Join(out.messages, "\n"), "while it waited"); len(out.values)+reported != 1+versions {
		t.Errorf("stored %q with the messages %q", out.values, out.messages)
	}
}

// lastNote is a transcript of one file that keeps its note.
type lastNote struct {
	transcript
	note omnibus.JournalNote
}

func (o *lastNote) Store(ctx context.Context, path string, records []omnibus.Record, note omnibus.JournalNote) error {
	o.note = note
	return o.transcript.Store(ctx, path, records, note)
}

func (o *lastNote) Note(_ context.Context, name string) ([]byte, bool, error) {
	return o.note.Value, name == o.note.Name, nil
}

func (o *lastNote) NoteCount() int { return min(len(o.note.Name), 1) }

func TestAnEditJustBeforeASignalIsFoundByTheNextRun(t *testing.T) {
	s, out := &site{T: t, dir: t.TempDir(), state: t.TempDir(), clock: time.Now().Add(-time.Minute)}, new(lastNote)
	config := folder.Config{
		Patterns: []string{s.dir}, Dir: s.state, Started: s.clock, Follow: true, Input: &input.Options{},
		RecordBytesMax: 100, Output: out, Notify: out.notify, Recover: func() {},
	}
	half := strings.Repeat(strings.Repeat("x", 90)+"\n", 5000)
	s.add("a.txt", half+"old\n"+half)
	synctest.Test(t, func(t *testing.T) {
		time.AfterFunc(time.Second+time.Microsecond, func() {
			if err := os.WriteFile(s.path("a.txt"), []byte(half+"new\n"+half), 0o600); err != nil {
				t.Error(err)
			}
		})
		for range 2 {
			ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
			folder.Run(ctx, config)
			cancel()
		}
	})
	if !slices.Contains(out.values, "new") {
		t.Errorf("the new line was not stored; the messages are %q", out.messages)
	}
}

func TestTheArchivesOfLatestLogAreItsRotatedFiles(t *testing.T) {
	for _, argument := range []string{"latest.log", "*.log", ""} {
		t.Run(argument, func(t *testing.T) {
			s := newSite(t)
			s.addNow("latest.log", "10:00:00\n")
			s.send(argument, catchUp...)
			for _, n := range []string{"9", "10"} {
				s.addLater("latest.log", n+"\n")
				s.compress("latest.log", "2026-01-31-"+n+".log.gz")
			}
			s.addLater("latest.log", "11\n")
			s.send(argument, catchUp...)
			s.has("10:00:00 9 10 11")
		})
	}
}

func TestARotatedFileThatWasChangedBeforeItWasReadGetsAWarning(t *testing.T) {
	forFileAndPattern(t, func(s *site, argument string) {
		s.addNow("app.log", "1\n")
		s.send(argument, catchUp...)
		s.rename("app.log", "app.log.2")
		s.addLater("app.log.1", "2\n")
		s.addLater("app.log", "3\n")
		s.clock = time.Now().Add(time.Minute)
		s.add("app.log.1", "")
		s.add("app.log", "")
		if result := s.run(argument, catchUp...); !strings.Contains(result.Err, "was changed after its rotation") {
			s.Errorf("got %q", result.Err)
		}
		s.has("1 2 3")
	})
}

func TestAListNamesACopyOfALogThatWasEmpty(t *testing.T) {
	s := newSite(t)
	s.needsCreationTimes()
	s.add("other.log", "1\n")
	s.addNow("app.log", "")
	s.send("other.log", s.path("app.log"))
	s.addLater("app_crash.log", "2\n")
	s.addLater("app.log", "3\n")
	s.warns(refilled+"\napp_crash.log is not sent", "other.log", s.path("app.log"))
	s.send("other.log", s.path("app.log"))
}

func TestAWiderPatternWarnsOfOldRotatedFiles(t *testing.T) {
	s := newSite(t)
	s.add("app.log.1", "1\n")
	s.add("app.log", "2\n")
	s.add("db.log", "3\n")
	s.send("db*.log")
	s.warns("its rotated files from before", "*.log")
	s.send("*.log")
}

func TestAWiderPatternDoesNotResendRotatedFiles(t *testing.T) {
	s := newSite(t)
	s.add("app.log", "0\n")
	s.send("*.log")
	for day := range 12 {
		s.rename("app.log", fmt.Sprint("app.log-", 20270101+day))
		s.add("app.log", fmt.Sprintln(day+1))
	}
	s.send("*.log")
	s.send("*.log*")
	s.has("0 1 2 3 4 5 6 7 8 9 10 11 12")
}

func TestAListThatIsExpandedDuringARotationIsRejected(t *testing.T) {
	for copied, text := range map[string]string{"app.log.1": numbered("a"), "app.log.gz": gzipped(numbered("a"))} {
		t.Run(copied, func(t *testing.T) {
			s := newSite(t)
			s.add("app.log", numbered("a"))
			s.addNow(copied, text)
			if result := s.run("app.log", s.path(copied)); result.Code != 1 || !strings.Contains(result.Err, "is being rotated") {
				t.Errorf("got %+v", result)
			}
			s.must(os.Truncate(s.path("app.log"), 0))
			s.run("app.log", s.path(copied))
			s.has(numbered("a"))
		})
	}
}

func TestAListWarnsIfALogThatWasEmptyMayHaveExpired(t *testing.T) {
	s := newSite(t)
	s.add("other.log", "1\n")
	s.addNow("app.log", "")
	s.send("other.log", s.path("app.log"))
	s.addLater("app.log.2.gz", gzipped("3\n"))
	s.addLater("app.log.1.gz", gzipped("4\n"))
	if result := s.run("other.log", s.path("app.log.2.gz"), s.path("app.log.1.gz"), s.path("app.log")); !strings.Contains(result.Err, "of that time are gone") {
		t.Errorf("got %+v", result)
	}
}

func TestSpool_NamesAnOldUploadThatWasArchivedUnread(t *testing.T) {
	s := newSite(t)
	s.needsCreationTimes()
	s.add("first.txt", "1\n")
	s.send("*.txt")
	s.addLater("done/upload.txt.gz", gzipped("2\n"))
	s.add("done/upload.txt.gz", "")
	s.warns("upload.txt.gz may have lines", "*.txt")
	s.send("*.txt")
}

func TestAListSendsANewCopyBeforeALogThatRepeatsItsHeader(t *testing.T) {
	s := newSite(t)
	s.add("app.log", "id\n")
	s.send("app.log")
	s.add("app.log.1", "id\n1\n")
	s.add("app.log", "2\n")
	s.run("app.log.1", s.path("app.log"))
	s.has("id id 1 2")
}

func TestAListWarnsOfALogThatWasEmptyBesideAnArchive(t *testing.T) {
	for want, later := range map[string][]string{"was then removed": nil, "no file with the number 2": {"app.log.1.gz"}} {
		t.Run(want, func(t *testing.T) {
			s := newSite(t)
			s.needsCreationTimes()
			s.addLater("app.log.1.gz", gzipped("1\n"))
			s.addLater("app.log", "")
			s.send("app.log", s.path("app.log.1.gz"))
			s.rename("app.log.1.gz", "app.log.3.gz")
			s.remove("app.log")
			list := []string{s.path("app.log.3.gz")}
			for _, name := range later {
				s.addLater(name, gzipped("3\n"))
				list = append(list, s.path(name))
			}
			s.addLater("app.log", "4\n")
			s.warns(want, "app.log", list...)
		})
	}
}

func TestAListWarnsOfOldFilesAndOfAGapAmongDates(t *testing.T) {
	s := newSite(t)
	s.add("app.log-20261228", "0\n")
	s.add("app.log", "1\n")
	s.warns("rotated before this one are not sent", "app.log")
	s.rename("app.log", "app.log-20261229")
	s.add("app.log-20261231", "3\n")
	s.add("app.log", "4\n")
	s.warns("no file with a date between", "app.log-20261229", s.path("app.log-20261231"), s.path("app.log"))
}

func TestAFileThatIsReplacedAfterItsFirstRecordFailedIsReported(t *testing.T) {
	s := newSite(t)
	s.add("a.txt", "bad\nk:1\n")
	s.run("", "-K:")
	s.remove("a.txt")
	s.add("a.txt", "k:2\n")
	s.warns("unless the new file is its correction", "", "-K:")
}

func TestEachFileWithoutARecordStartIsNamed(t *testing.T) {
	s := newSite(t)
	s.add("a.txt", "1\n2\n")
	s.add("b.txt", "3\n4\n")
	s.warns("a.txt\nb.txt", "", "--record-start", "^x")
}

func TestALogThatWasEmptyDuringABacklogIsRemembered(t *testing.T) {
	s := newSite(t)
	s.add("big.log", numbered("a"))
	stop := s.follow("*.log", "--rate", "1/s")
	s.await(1)
	s.addNow("job.log", "")
	testutil.Eventually(t, "the entry of job.log", func() bool {
		state, _ := os.ReadFile(s.state + "/files.json")
		return strings.Contains(string(state), "job.log")
	})
	s.addNow("job.log", "1\n")
	stop()
	s.remove("job.log")
	if result := s.run("*.log", catchUp...); !strings.Contains(result.Err, "job.log") {
		t.Errorf("got %+v", result)
	}
}

func TestTheRenumberedArchivesOfALaterDayAreASignOfExpiry(t *testing.T) {
	forFileAndPattern(t, func(s *site, argument string) {
		s.addNow("app.log", "1\n")
		s.send(argument, catchUp...)
		s.rename("app.log", "app-2026-12-31-1.log")
		s.addLater("app-2027-01-01-2.log.gz", gzipped("3\n"))
		s.addLater("app-2027-01-01-3.log.gz", gzipped("4\n"))
		s.addLater("app.log", "5\n")
		s.rename("app-2027-01-01-2.log.gz", "app-2027-01-01-1.log.gz")
		s.rename("app-2027-01-01-3.log.gz", "app-2027-01-01-2.log.gz")
		s.warns("app-2027-01-01-1.log.gz may be missing", argument, catchUp...)
	})
}

func TestALogThatIsEmptiedBeforeAnyRunHasSeenItGetsAWarning(t *testing.T) {
	forFileAndPattern(t, func(s *site, argument string) {
		emptied := func(name string) {
			s.addLater(name, "lost\n")
			time.Sleep(1100 * time.Millisecond) // creation times cannot be set
			s.must(os.Truncate(s.path(name), 0))
		}
		s.addNow("app.log", "1\n")
		s.send(argument, catchUp...)
		s.rename("app.log", "app.log.2")
		emptied("app.log")
		s.rename("app.log", "app.log.1")
		s.addLater("app.log", "2\n")
		s.warns("app.log.1 is empty, but was truncated", argument, catchUp...)
		s.rename("app.log", "app.log.0")
		emptied("app.log")
		s.warns("app.log is still empty, but was truncated", argument, catchUp...)
		if argument != "app.log" {
			emptied("new.log")
			s.warns("new.log is still empty, but was truncated", argument, catchUp...)
		}
		s.send(argument, catchUp...)
		s.has("1 2")
	})
}

func TestBetweenRuns_AGapAmongDatedLogsIsReportedOnce(t *testing.T) {
	for _, kind := range []string{"pattern", "list"} {
		t.Run(kind, func(t *testing.T) {
			s := newSite(t)
			warnsAfter := func(added, removed string) bool {
				s.add("app-2020-01-"+added+".log", "day"+added+"\n")
				os.Remove(s.path("app-2020-01-" + removed + ".log"))
				arguments := []string{s.path("*.log")}
				if kind == "list" {
					arguments, _ = filepath.Glob(arguments[0])
				}
				result := s.run(filepath.Base(arguments[0]), arguments[1:]...)
				return strings.Contains(result.Err, "no file with a date between")
			}
			got := []bool{warnsAfter("01", ""), warnsAfter("02", "01"), warnsAfter("05", "02"), warnsAfter("05", ""), warnsAfter("06", "")}
			if want := []bool{false, false, true, false, false}; !slices.Equal(got, want) {
				t.Errorf("the runs have warned: %v, want %v", got, want)
			}
		})
	}
}
