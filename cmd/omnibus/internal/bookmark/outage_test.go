//go:build unix

package bookmark

import (
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/omnibus-kafka/omnibus/internal/checkpoint"
)

func noError(t *testing.T, err error) {
	if t.Helper(); err != nil {
		t.Fatal(err)
	}
}

// readDuringOutage sends the line "a". A second run reads "b" after it, and four further files, and ends without a checkpoint.
func readDuringOutage(t *testing.T) Job {
	work, _ := followed(t, "a\n")
	work.Follow.ExitAtEnd = true
	noError(t, os.Chtimes(work.Files[0], time.Time{}, time.Now().Add(-time.Hour)))
	log, f := work.Files[0], open(t, work)
	f.SetFirstPositionsFunc(func() []uint64 { return []uint64{1} })
	f.SetSentPositionFunc(func(map[int32]checkpoint.PartitionCheckpoint) uint64 { return 2 })
	readOne(t, f, 2)
	noError(t, errors.Join(f.Save(sentUpTo(2)), f.MarkRunEnded(true, 0), f.Close()))
	for i, text := range []string{"a\nb\n", "c\n", "d\n", "e\n"} {
		noError(t, os.WriteFile(log, []byte(text), 0o600))
		noError(t, os.Chtimes(log, time.Time{}, time.Now().Add(time.Duration(i-10)*time.Minute)))
		noError(t, os.Rename(log, fmt.Sprint(log, ".", 4-i)))
	}
	noError(t, os.WriteFile(log, []byte("f\n"), 0o600))
	f = open(t, work)
	for _, size := range []int{5, 3, 3, 3, 2} {
		readOne(t, f, size)
	}
	noError(t, f.Close())
	return work
}

func readToEnd(f *File) string {
	var text strings.Builder
	for err := error(nil); err == nil; {
		var file io.ReadCloser
		if file, err = f.Follower().Open(); err == nil {
			_, err = io.Copy(&text, file)
			file.Close()
		}
	}
	return text.String()
}

func TestASecondMissingFileIsReportedAfterAnOutage(t *testing.T) {
	work := readDuringOutage(t)
	noError(t, errors.Join(os.Remove(work.Files[0]+".4"), os.Remove(work.Files[0]+".3")))
	work.Follow.Resend = true
	f := open(t, work)
	if text, losses := readToEnd(f), f.Follower().Losses(); text != "d\ne\nf\n" || len(losses) != 1 || losses[0].Bytes != 2 {
		t.Errorf("got %q and the losses %v", text, losses)
	}
}

func TestAMissingFileCostsOnlyItsOwnLinesAfterAnOutage(t *testing.T) {
	for suffix, want := range map[string]string{".4": "c d e f", ".3": "b d e f", ".1": "b c d f"} {
		t.Run(suffix, func(t *testing.T) {
			t.Parallel()
			work := readDuringOutage(t)
			noError(t, os.Remove(work.Files[0]+suffix))
			if _, err := Open(t.Context(), DefaultPath(work.Files), work); err == nil || !strings.Contains(err.Error(), "before that byte") {
				t.Fatalf("got %v, want a stop for the lines that were read", err)
			}
			work.Follow.Resend = true
			f := open(t, work)
			text := readToEnd(f)
			skipped := f.Checkpoint().Topics["t"].ByPartition[0].From - f.FirstPositions()[0]
			if got := strings.Join(strings.Fields(text)[skipped:], " "); got != want || len(f.Follower().Losses()) > 0 {
				t.Errorf("it sends %q, want %q; further losses: %v", got, want, f.Follower().Losses())
			}
		})
	}
}

func TestNothingIsReadOfAShortFileThatReplacedAnInput(t *testing.T) {
	work := Job{Topic: "t", Files: []string{inputOf(t, strings.Repeat("old\n", 2000))}}
	f := open(t, work)
	noError(t, os.WriteFile(work.Files[0], []byte("new\n"), 0o600))
	file, _, err := f.OpenFile(0)
	noError(t, err)
	defer file.Close()
	if text, err := io.ReadAll(file); len(text) > 0 || !errors.Is(err, errReplaced) {
		t.Errorf("got %q and %v", text, err)
	}
}

func TestARunStopsIfAnotherOneHasReplacedItsLock(t *testing.T) {
	work := Job{Topic: "t", Files: []string{inputOf(t, "a\n")}}
	f := open(t, work)
	noError(t, os.Remove(f.lock.Path()))
	noError(t, f.Save(sentUpTo(1))) // a cleanup alone does no harm
	open(t, work)
	if err := f.Save(sentUpTo(2)); err == nil || !strings.Contains(err.Error(), "while it was locked") {
		t.Errorf("got %v", err)
	}
}

func TestARotatedBookmarkIsNamed(t *testing.T) {
	work, told := followed(t, "a\n")
	work.Notify = work.Follow.Notify
	f := open(t, work)
	noError(t, errors.Join(f.Close(), os.Rename(f.path, f.path+".1")))
	if open(t, work); len(*told) != 1 || !strings.Contains((*told)[0], Suffix+".1") {
		t.Errorf("got the messages %q", *told)
	}
}

func TestAFileThatWasOnlyReadDoesNotCountAsSent(t *testing.T) {
	work, _ := followed(t, "a\n")
	log, f := work.Files[0], open(t, work)
	readOne(t, f, 2)
	noError(t, errors.Join(f.Save(sentUpTo(2)), f.MarkRunEnded(true, 0), f.Close()))
	noError(t, errors.Join(os.WriteFile(log, []byte("a\nb\n"), 0o600), os.Rename(log, log+".1"), os.WriteFile(log, []byte("c\n"), 0o600)))
	f = open(t, work)
	readOne(t, f, 5)
	noError(t, errors.Join(f.Close(), os.Remove(log+".1")))
	if _, err := Open(t.Context(), f.path, work); err == nil || !strings.Contains(err.Error(), "before that byte") {
		t.Errorf("got %v, want a stop for the line that was read", err)
	}
}

func TestTextThatWasReadDuringAnOutageIsSaved(t *testing.T) {
	work, _ := followed(t, "")
	log, f := work.Files[0], open(t, work)
	noError(t, os.WriteFile(log, []byte("a\n"), 0o600))
	readOne(t, f, 2)
	f.written = time.Time{}
	f.ObservePath()
	f.closed = true // as by a kill
	noError(t, errors.Join(f.Close(), os.WriteFile(log, []byte("b\n"), 0o600)))
	if _, err := Open(t.Context(), f.path, work); err == nil || !strings.Contains(err.Error(), "before that byte") {
		t.Errorf("got %v, want a stop for the line that was read", err)
	}
}

func TestTextThatWasSeenAfterTheEndOfReadingIsReadOrReported(t *testing.T) {
	for next, losses := range map[string]int{"a\nb\n": 0, "b\n": 1} {
		work, _ := followed(t, "")
		work.Follow.ExitAtEnd = true
		log, f := work.Files[0], open(t, work)
		readToEnd(f)
		noError(t, os.WriteFile(log, []byte("a\n"), 0o600))
		f.ObservePath()
		noError(t, errors.Join(f.Close(), os.WriteFile(log, []byte(next), 0o600)))
		f = open(t, work)
		if text := readToEnd(f); text != next || len(f.Follower().Losses()) != losses {
			t.Errorf("got %q and the losses %v, want %q and %d", text, f.Follower().Losses(), next, losses)
		}
	}
}

func TestAFileThatChangesDuringARunIsNamed(t *testing.T) {
	for _, c := range []struct{ listed, later string }{{"a\n", "a\nb\n"}, {"a\n", "b\n"}, {"a\nb\n", "a\n"}, {"", "a\n"}, {"a\n", "removed"}} {
		name := inputOf(t, c.listed)
		noError(t, os.Chtimes(name, time.Time{}, time.Now().Add(-time.Hour)))
		f := open(t, Job{Topic: "t", Files: []string{name}})
		before := f.ChangedFiles()
		if noError(t, os.WriteFile(name, []byte(c.later), 0o600)); c.later == "removed" {
			noError(t, os.Remove(name))
		}
		if after := f.ChangedFiles(); len(before) != 0 || len(after) != 1 {
			t.Errorf("%q: got %q, and then %q", c, before, after)
		}
	}
}

func TestAFollowedLogWithUnreadLinesIsNamed(t *testing.T) {
	work, _ := followed(t, "a\n")
	f := open(t, work)
	readOne(t, f, 2)
	before := f.ChangedFiles()
	noError(t, os.WriteFile(work.Files[0], []byte("a\nb\n"), 0o600))
	if after := f.ChangedFiles(); len(before) != 0 || len(after) != 1 {
		t.Errorf("got %q, and then %q", before, after)
	}
}
