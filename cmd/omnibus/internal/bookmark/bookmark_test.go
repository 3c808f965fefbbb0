package bookmark

import (
	"encoding/json"
	"errors"
	"io"
	"os"
	"path/filepath"
	"reflect"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/omnibus-kafka/omnibus/internal/checkpoint"
)

// readAll simulates a run that reads the files to their ends.
func readAll(t *testing.T, f *File, files ...string) {
	t.Helper()
	for i, name := range files {
		if f.follower != nil {
			text, err := os.ReadFile(name)
			if err != nil {
				t.Fatal(err)
			}
			f.RecordRead(i, text)
			f.RecordRead(i, nil)
		} else if err := readFile(f, i); err != nil && !errors.Is(err, errClosed) {
			t.Fatal(err)
		}
	}
}

func readFile(f *File, file int) error {
	from, _, err := f.OpenFile(file)
	if err != nil {
		return err
	}
	defer from.Close()
	_, err = io.Copy(io.Discard, from)
	return err
}

func TestOpenFile_FailsIfTheFileWasReplaced(t *testing.T) {
	long := strings.Repeat("a\n", headBytes)
	for _, now := range []string{"b\n" + long, long[:len(long)-2] + "b\n", long[:len(long)-2]} {
		work := Job{Topic: "t", Files: []string{inputOf(t, long)}}
		f := open(t, work)
		readAll(t, f, work.Files...)
		if err := os.WriteFile(work.Files[0], []byte(now), 0o600); err != nil {
			t.Fatal(err)
		}
		if err := readFile(f, 0); !errors.Is(err, errReplaced) {
			t.Errorf("%d bytes: got %v, want %v", len(now), err, errReplaced)
		}
	}
}

func TestOpenFile_FailsIfTheFileWasShortenedBeforeItsTurn(t *testing.T) {
	var warnings string
	work := Job{Topic: "t", Files: []string{inputOf(t, strings.Repeat("a\n", 2*headBytes))}, Notify: exceptScopeWarning(func(text string) { warnings += text })}
	f := open(t, work)
	if err := os.Truncate(work.Files[0], 2*headBytes); err != nil {
		t.Fatal(err)
	}
	if err := readFile(f, 0); !errors.Is(err, errReplaced) {
		t.Errorf("got %v, want %v", err, errReplaced)
	}
	if err := f.Save(sentUpTo(2)); err != nil {
		t.Fatal(err)
	}
	f.Close()
	if lost := open(t, work).Losses(); !strings.Contains(warnings, "was shortened") || len(lost) != 1 || lost[0].Bytes != 2*headBytes {
		t.Errorf("the next run has the warnings %q and the losses %v", warnings, lost)
	}
}

// inputOf writes a file and returns its name.
func inputOf(t *testing.T, text string) string {
	t.Helper()
	name := filepath.Join(t.TempDir(), "in.txt")
	if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return name
}

func open(t *testing.T, work Job) *File {
	t.Helper()
	if work.Notify == nil {
		work.Notify = exceptScopeWarning(func(text string) { t.Error(text) })
	}
	f, err := Open(t.Context(), DefaultPath(work.Files), work)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { f.Close() })
	return f
}

var marks = marksOf(checkpoint.TopicCheckpoint{
	ID: [16]byte{1, 2, 3}, Partitions: 2,
	ByPartition: map[int32]checkpoint.PartitionCheckpoint{1: {ProducerID: 7, Epoch: 2, Next: 5, From: 9, Rejected: []uint64{11}, Offset: 40, OffsetBy: 7}},
})

func marksOf(topic checkpoint.TopicCheckpoint) checkpoint.Checkpoint {
	return checkpoint.Checkpoint{Topics: map[string]checkpoint.TopicCheckpoint{"t": topic}, At: time.UnixMilli(1_750_000_000_000).UTC()}
}

func TestWhatWasSavedIsThereAfterARestart(t *testing.T) {
	work := Job{Topic: "t", Files: []string{inputOf(t, "a\nb\n")}, Options: map[string]string{"--key": ".id"}}
	f := open(t, work)
	readAll(t, f, work.Files...)
	if err := f.Save(marks); err != nil {
		t.Fatal(err)
	}
	if _, err := Open(t.Context(), DefaultPath(work.Files), work); err == nil || !strings.Contains(err.Error(), "in use") {
		t.Errorf("a second process: %v", err)
	}
	f.Close()
	again := open(t, work)
	if !again.Started() {
		t.Error("nothing was begun")
	}
	if got := again.Checkpoint(); !reflect.DeepEqual(got, marks) {
		t.Errorf("got %+v, want %+v", got, marks)
	}
	if again.NothingLeftToSend() {
		t.Error("finished too soon")
	}
	if err := again.MarkRunEnded(true, 0); err != nil || !again.NothingLeftToSend() {
		t.Errorf("not finished: %v", err)
	}
}

func TestSave_KeepsANameThatIsNotUTF8(t *testing.T) {
	name := filepath.Join(t.TempDir(), "caf\xe9.txt")
	if err := os.WriteFile(name, []byte("a\n"), 0o600); err != nil || runtime.GOOS == "windows" {
		t.Skip("the system has no such names")
	}
	work := Job{Topic: "t", Files: []string{name}}
	f := open(t, work)
	readAll(t, f, name)
	var saved state
	if err := errors.Join(f.Save(marks), saved.read(DefaultPath(work.Files))); err != nil || saved.Inputs[0].Name != name || f.state.Inputs[0].Name != name {
		t.Errorf("got %+v, error %v", saved.Inputs, err)
	}
}

func TestAnInputThatIsAnotherIsRefused(t *testing.T) {
	for name, c := range map[string]struct {
		begun, now string
		change     func(*Job)
		header     string // --header of the first run
		want       string
	}{
		"the same":               {begun: "a\nb\n", now: "a\nb\n"},
		"grown by lines":         {begun: "a\nb\n", now: "a\nb\nc\n"},
		"grown in its last line": {begun: "a\nb", now: "a\nbc\n"},
		"its last line ended":    {begun: "a\nb", now: "a\nb\nc\n"},
		"changed":                {begun: "a\nb\n", now: "a\nc\n", want: "has changed"},
		"shorter":                {begun: "a\nb\n", now: "a\n", want: "has changed"},
		"another topic":          {begun: "a\n", now: "a\n", change: func(w *Job) { w.Topic = "u" }, want: "to topic t, not u"},
		"another key":            {begun: "a\n", now: "a\n", change: func(w *Job) { w.Options = map[string]string{"--key": ".name"} }, want: `--key was ".id"`},
		"no key":                 {begun: "a\n", now: "a\n", change: func(w *Job) { w.Options = nil }, want: `--key was ".id"`},
		"another header":         {begun: "a\n", now: "a\n", header: "[at=.now]", want: "--header was"},
	} {
		t.Run(name, func(t *testing.T) {
			work := Job{Topic: "t", Files: []string{inputOf(t, c.begun)}, Options: map[string]string{"--key": ".id", "--header": c.header}}
			work.Notify = func(text string) { t.Log(text) }
			f := open(t, work)
			readAll(t, f, work.Files...)
			if err := f.Save(marks); err != nil {
				t.Fatal(err)
			}
			f.Close()
			if err := os.WriteFile(work.Files[0], []byte(c.now), 0o600); err != nil {
				t.Fatal(err)
			}
			if delete(work.Options, "--header"); c.change != nil {
				c.change(&work)
			}
			again, err := Open(t.Context(), DefaultPath(work.Files), work)
			switch {
			case err == nil:
				again.Close()
				if c.want != "" {
					t.Errorf("accepted, want %q", c.want)
				}
			case c.want == "" || !strings.Contains(err.Error(), c.want) || !strings.Contains(err.Error(), "delete "):
				t.Errorf("got %v, want %q and what to do", err, c.want)
			}
		})
	}
}

func TestWhatCannotBeReadAgainIsRefused(t *testing.T) {
	if _, err := Open(t.Context(), filepath.Join(t.TempDir(), "mark"), Job{Files: []string{os.DevNull}}); err == nil || !strings.Contains(err.Error(), "needs files") {
		t.Errorf("got %v", err)
	}
}

// TestBookmarksOfEachVersionOpen opens the bookmarks that released versions wrote.
func TestBookmarksOfEachVersionOpen(t *testing.T) {
	for _, version := range []string{"format-1.json", "format-2.json", "format-3.json"} {
		t.Run(version, func(t *testing.T) { opens(t, version) })
	}
}

func opens(t *testing.T, version string) {
	text, err := os.ReadFile(filepath.Join("testdata", version))
	if err != nil {
		t.Fatal(err)
	}
	file := inputOf(t, "a\nb\n")
	path := file + Suffix
	if err := os.WriteFile(path, text, 0o600); err != nil {
		t.Fatal(err)
	}
	work := Job{Topic: "t", Files: []string{file}, Options: map[string]string{"--key": ".id"}}
	work.Notify = func(text string) { t.Log(text) } // the file is newer than the sample says
	t.Chdir(filepath.Dir(file))                     // the samples have relative names
	if version == "format-2.json" {
		work.Follow = &FollowOptions{Notify: exceptScopeWarning(func(text string) { t.Error(text) })}
	}
	f := open(t, work)
	if got := f.Checkpoint(); !reflect.DeepEqual(got, marks) {
		t.Errorf("got %+v, want %+v", got, marks)
	}
	f.Close()
	for change, want := range map[string]string{`"oldest_reader":4`: "newer omnibus", `"format":"else"`: "not an omnibus bookmark"} {
		key, _, _ := strings.Cut(change, ":")
		var all map[string]json.RawMessage
		if err := json.Unmarshal(text, &all); err != nil {
			t.Fatal(err)
		}
		all[strings.Trim(key, `"`)] = json.RawMessage(strings.TrimPrefix(change, key+":"))
		changed, err := json.Marshal(all)
		if err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, changed, 0o600); err != nil {
			t.Fatal(err)
		}
		if _, err := Open(t.Context(), path, f.work); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", change, err, want)
		}
	}
}

func TestWorkOfWhichNothingWasSentMayBeAnother(t *testing.T) {
	work := Job{Topic: "t", Files: []string{inputOf(t, "a\n")}}
	f := open(t, work)
	readAll(t, f, work.Files...)
	if err := f.Save(marksOf(checkpoint.TopicCheckpoint{ByPartition: map[int32]checkpoint.PartitionCheckpoint{0: {ProducerID: -1, From: 1}}})); err != nil {
		t.Fatal(err)
	}
	f.Close()
	work.Topic = "u"
	if f := open(t, work); f.Started() || len(f.Checkpoint().Topics["t"].ByPartition) > 0 {
		t.Errorf("%+v", f.Checkpoint())
	}
}

func TestABookmarkAmongTheFilesIsNamed(t *testing.T) {
	file := inputOf(t, "a\n")
	if _, err := Open(t.Context(), DefaultPath([]string{file}), Job{Files: []string{file, file + Suffix}}); err == nil || !strings.Contains(err.Error(), "is a bookmark") {
		t.Errorf("got %v", err)
	}
}

// TestNothingIsWrittenOnceClosed has a reader that continues after another process has opened the bookmark.
func TestNothingIsWrittenOnceClosed(t *testing.T) {
	work := Job{Topic: "t", Files: []string{inputOf(t, "a\n")}}
	f := open(t, work)
	f.Close()
	if err := os.Remove(DefaultPath(work.Files)); err != nil {
		t.Fatal(err)
	}
	readAll(t, f, work.Files...)
	if _, err := os.Stat(DefaultPath(work.Files)); err == nil {
		t.Error("it was written again")
	}
}
