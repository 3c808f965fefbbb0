package bookmark

import (
	"errors"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/tail"
	"github.com/omnibus-kafka/omnibus/internal/checkpoint"
	"github.com/omnibus-kafka/omnibus/internal/testutil"
)

// followed returns work on a followed log. Messages for the user are added to told.
func followed(t *testing.T, text string) (work Job, told *[]string) {
	told = new([]string)
	notify := exceptScopeWarning(func(text string) { *told = append(*told, text) })
	return Job{Topic: "t", Files: []string{inputOf(t, text)}, Follow: &FollowOptions{Notify: notify}}, told
}

func exceptScopeWarning(notify func(string)) func(string) {
	return func(text string) {
		if text != tail.ScopeWarning {
			notify(text)
		}
	}
}

// readOne reads size bytes of the next file, as a run does. If the file is shorter, it also reads the end.
func readOne(t *testing.T, f *File, size int) {
	t.Helper()
	r, err := f.Follower().Open()
	if err != nil {
		t.Fatal(err)
	}
	defer r.Close()
	text := make([]byte, size)
	n, err := io.ReadFull(r, text)
	f.RecordRead(0, text[:n])
	if errors.Is(err, io.ErrUnexpectedEOF) {
		f.RecordRead(0, nil)
	} else if err != nil {
		t.Fatal(err)
	}
}

func sentUpTo(position uint64) checkpoint.Checkpoint {
	return marksOf(checkpoint.TopicCheckpoint{ByPartition: map[int32]checkpoint.PartitionCheckpoint{0: {ProducerID: 7, From: position}}})
}

func TestAFileThatWasSentIsLeftOutWhenTheNextOneHasBegun(t *testing.T) {
	work, _ := followed(t, "a\nb\n")
	f := open(t, work)
	first, unsent := []uint64{1}, uint64(1)
	f.SetFirstPositionsFunc(func() []uint64 { return first })
	f.SetSentPositionFunc(func(map[int32]checkpoint.PartitionCheckpoint) uint64 { return unsent })
	if err := os.Rename(work.Files[0], work.Files[0]+".1"); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(work.Files[0], []byte("c\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	readOne(t, f, 5)
	readOne(t, f, 2)
	first = []uint64{1, 3}
	for _, c := range []struct {
		unsent uint64
		want   []uint64
	}{{2, []uint64{1, 3}}, {3, []uint64{3}}} {
		unsent = c.unsent
		if err := f.Save(sentUpTo(c.unsent)); err != nil {
			t.Fatal(err)
		}
		if got := f.FirstPositions(); !slices.Equal(got, c.want) {
			t.Errorf("with %d unsent the files begin at %v, want %v", c.unsent, got, c.want)
		}
	}
	f.Close()
	if got := open(t, work).FirstPositions(); !slices.Equal(got, []uint64{3}) {
		t.Errorf("after a restart it goes on at %v, want 3", got)
	}
}

func TestAFileThatIsGoneStopsOrIsLeft(t *testing.T) {
	work, told := followed(t, "a\nb\n")
	f := open(t, work)
	readOne(t, f, 4)
	if err := f.Save(sentUpTo(3)); err != nil {
		t.Fatal(err)
	}
	f.Close()
	if err := os.WriteFile(work.Files[0], []byte("other\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	if _, err := Open(t.Context(), DefaultPath(work.Files), work); err == nil || !strings.Contains(err.Error(), "after its byte 4") || !strings.Contains(err.Error(), "may be duplicated") {
		t.Errorf("got %v, want it to name the byte", err)
	}
	work.Follow.Resend = true
	again := open(t, work)
	from := again.Checkpoint().Topics["t"].ByPartition[0].From
	if first := again.FirstPositions(); len(first) != 1 || first[0] <= 3 || from != first[0] || len(*told) != 1 {
		t.Errorf("the file begins at %v, sending at %d; told %q", first, from, *told)
	}
}

func TestOfAFileThatIsGoneTheLastSentLineIsTold(t *testing.T) {
	work, _ := followed(t, "a\nb\nc\n")
	f := open(t, work)
	f.SetFirstPositionsFunc(func() []uint64 { return []uint64{1} })
	f.SetSentPositionFunc(func(map[int32]checkpoint.PartitionCheckpoint) uint64 { return 2 })
	readOne(t, f, 6)
	if err := f.Save(sentUpTo(2)); err != nil {
		t.Fatal(err)
	}
	f.Close()
	if err := os.WriteFile(work.Files[0], []byte("other\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	if _, err := Open(t.Context(), DefaultPath(work.Files), work); err == nil || !strings.Contains(err.Error(), "known to be sent only up to line 1") {
		t.Errorf("got %v, want the line", err)
	}
}

func TestFollowingGoesOnWithAFileThatWasSentBefore(t *testing.T) {
	for text, want := range map[string]string{"a\nb\n": "", "a\nb": "has no delimiter yet"} {
		work, _ := followed(t, text)
		plain := work
		plain.Follow = nil
		f := open(t, plain)
		readAll(t, f, work.Files...)
		if err := f.Save(sentUpTo(3)); err != nil {
			t.Fatal(err)
		}
		f.Close()
		f, err := Open(t.Context(), DefaultPath(work.Files), work)
		if want != "" {
			if err == nil || !strings.Contains(err.Error(), want) {
				t.Errorf("%q: got %v, want %q", text, err, want)
			}
			continue
		}
		if err != nil {
			t.Fatal(err)
		}
		if err := f.Save(sentUpTo(3)); err != nil {
			t.Fatal(err)
		}
		f.Close()
		if _, err := Open(t.Context(), DefaultPath(work.Files), plain); err == nil || !strings.Contains(err.Error(), "continue with --follow") {
			t.Errorf("without --follow again: %v", err)
		}
	}
}

// TestWhatWasRotatedBeforeItWasReadIsSent uses logs that begin with the same text.
func TestWhatWasRotatedBeforeItWasReadIsSent(t *testing.T) {
	for _, c := range []struct {
		begins string
		link   bool
	}{{"", false}, {"id\n", false}, {"", true}} {
		work, _ := followed(t, c.begins)
		log := work.Files[0]
		if c.link {
			work.Files = []string{filepath.Join(t.TempDir(), "link")}
			testutil.Symlink(t, log, work.Files[0])
		}
		must := func(err error) {
			t.Helper()
			if err != nil {
				t.Fatal(err)
			}
		}
		must(os.WriteFile(log+".1", []byte(c.begins+"old\n"), 0o600))
		must(os.Chtimes(log+".1", time.Time{}, time.Now().Add(-2*time.Hour)))
		must(os.Chtimes(log, time.Time{}, time.Now().Add(-time.Hour)))
		open(t, work).Close()
		must(os.Rename(log+".1", log+".2"))
		must(os.WriteFile(log, []byte(c.begins+"a\n"), 0o600))
		must(os.Rename(log, log+".1"))
		must(os.WriteFile(log, []byte(c.begins+"b\n"), 0o600))
		r, err := open(t, work).Follower().Open()
		must(err)
		want := c.begins + "a\n"
		text := make([]byte, len(want))
		_, err = io.ReadFull(r, text)
		must(err)
		must(r.Close())
		if string(text) != want {
			t.Errorf("%+v: it goes on with %q, want %q", c, text, want)
		}
	}
}

func TestWhatALinkLedToSinceFollowsAlsoIfTheLastFileIsGone(t *testing.T) {
	for _, gone := range []bool{false, true} {
		work, told := followed(t, "a\n")
		work.Follow.Resend = gone
		folder := filepath.Dir(work.Files[0])
		link := filepath.Join(folder, "app.log")
		days := []string{"app-2026-12-18.log", "app-2026-12-19.log", "app-2026-12-20.log"}
		lead := func(name string) {
			os.Remove(link)
			testutil.Symlink(t, name, link)
		}
		write := func(i int) {
			path := filepath.Join(folder, days[i])
			if err := os.WriteFile(path, []byte(days[i]), 0o600); err != nil {
				t.Fatal(err)
			}
			changed := time.Now().Add(time.Duration(i-len(days)) * time.Hour)
			if err := os.Chtimes(path, changed, changed); err != nil {
				t.Fatal(err)
			}
		}
		write(0)
		lead(days[0])
		work.Files = []string{link}
		f := open(t, work)
		readOne(t, f, len(days[0]))
		if err := f.Save(sentUpTo(1)); err != nil {
			t.Fatal(err)
		}
		f.Close()
		write(1)
		write(2)
		lead(days[2])
		want := days
		if gone {
			want = days[1:]
			if err := os.Remove(filepath.Join(folder, days[0])); err != nil {
				t.Fatal(err)
			}
		}
		f = open(t, work)
		for _, text := range want {
			r, err := f.Follower().Open()
			if err != nil {
				t.Fatal(err)
			}
			got := make([]byte, 100)
			n, err := r.Read(got)
			if string(got[:n]) != text || err != nil {
				t.Errorf("gone %v: read %q, %v, want %q", gone, got[:n], err, text)
			}
			if text != want[len(want)-1] {
				io.Copy(io.Discard, r)
			}
			r.Close()
		}
		if gone != (len(*told) == 1 && strings.Contains((*told)[0], days[1])) {
			t.Errorf("gone %v: told %q", gone, *told)
		}
	}
}

func TestALogOfWhichNothingWasSentMayGoElsewhere(t *testing.T) {
	work, _ := followed(t, "")
	f := open(t, work)
	if err := f.Save(marksOf(checkpoint.TopicCheckpoint{ByPartition: map[int32]checkpoint.PartitionCheckpoint{0: {ProducerID: -1, From: 1}}})); err != nil {
		t.Fatal(err)
	}
	f.Close()
	appendTo := func(path, text string) {
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	appendTo(work.Files[0], "a\n")
	if err := os.Rename(work.Files[0], work.Files[0]+".1"); err != nil {
		t.Fatal(err)
	}
	appendTo(work.Files[0], "b\n")
	work.Topic, work.Options = "u", map[string]string{"--key": ".id"}
	f = open(t, work)
	if of := f.Checkpoint().Topics["u"].ByPartition; len(of) > 0 {
		t.Errorf("it has marks of the other topic: %v", of)
	}
	if next := f.Follower().NextFileName(); next != work.Files[0]+".1" {
		t.Errorf("it goes on with %s", next)
	}
	readOne(t, f, 2)
	marks := sentUpTo(2)
	marks.Topics["u"] = marks.Topics["t"]
	if err := f.Save(marks); err != nil {
		t.Fatal(err)
	}
	f.Close()
	work.Topic = "t"
	if _, err := Open(t.Context(), DefaultPath(work.Files), work); err == nil || !strings.Contains(err.Error(), "topic u, not t") {
		t.Errorf("once something was sent: %v", err)
	}
}

func TestADiskThatTakesNoBookmarkEndsTheFollowingWithItsError(t *testing.T) {
	work, _ := followed(t, "a\n")
	folder := t.TempDir()
	f, err := Open(t.Context(), filepath.Join(folder, "mark"), work)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	readOne(t, f, 2)
	mark := filepath.Join(folder, "mark")
	if err := errors.Join(os.Remove(mark), os.MkdirAll(filepath.Join(mark, "in the way"), 0o700)); err != nil {
		t.Fatal(err)
	}
	f.RecordRead(0, nil)
	if _, err := f.Follower().Open(); err == nil || !strings.Contains(err.Error(), "bookmark cannot be written") {
		t.Errorf("it ended with %v", err)
	}
}

// TestAFileThatFollowedIsKnownAsSoonAsItIsRead cuts off the next file right after a crash. Otherwise its records in the log
// would be taken for lines that were written later.
func TestAFileThatFollowedIsKnownAsSoonAsItIsRead(t *testing.T) {
	work, _ := followed(t, "a\nb\n")
	f := open(t, work)
	if err := os.Rename(work.Files[0], work.Files[0]+".1"); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(work.Files[0], []byte("c\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	readOne(t, f, 5)
	if err := f.Save(sentUpTo(3)); err != nil {
		t.Fatal(err)
	}
	readOne(t, f, 2)
	f.Close() // saves nothing
	if err := os.WriteFile(work.Files[0], []byte("d\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	if _, err := Open(t.Context(), DefaultPath(work.Files), work); err == nil || !strings.Contains(err.Error(), "after its byte 2") {
		t.Errorf("got %v, want it to name the byte", err)
	}
}

func TestTheEndsOfRotatedFilesAreSaved(t *testing.T) {
	work, _ := followed(t, "a\nb\n")
	f := open(t, work)
	if err := errors.Join(os.Rename(work.Files[0], work.Files[0]+".1"), os.WriteFile(work.Files[0], []byte("c\n"), 0o600)); err != nil {
		t.Fatal(err)
	}
	readOne(t, f, 5)
	readOne(t, f, 2)
	f.Close()
	if got := open(t, work).Follower().FinishedFiles(); len(got) == 0 || got[len(got)-1].Bytes != 4 {
		t.Errorf("after a restart the finished files are %+v, want the last one with 4 bytes", got)
	}
}

func TestAWaitingFileIsSavedWithoutACheckpoint(t *testing.T) {
	work, _ := followed(t, "a\nb\n")
	f := open(t, work)
	readOne(t, f, 4)
	if err := errors.Join(os.Rename(work.Files[0], work.Files[0]+".1"), os.WriteFile(work.Files[0], []byte("c\n"), 0o600)); err != nil {
		t.Fatal(err)
	}
	f.ObservePath()
	var saved state
	if err := saved.read(f.path); err != nil || len(saved.Rotated) == 0 || !saved.Rotated[len(saved.Rotated)-1].Waiting {
		t.Errorf("saved %+v, %v", saved.Rotated, err)
	}
}

func TestAnUnreadLogOfTheSameLengthIsNamedAtTheEnd(t *testing.T) {
	work, _ := followed(t, "a\n")
	f := open(t, work)
	readOne(t, f, 2)
	if err := errors.Join(f.Save(sentUpTo(2)), os.WriteFile(work.Files[0], []byte("b\n"), 0o600)); err != nil {
		t.Fatal(err)
	}
	if got := f.ChangedFiles(); !slices.Equal(got, work.Files) {
		t.Errorf("got %q, want the log", got)
	}
}
