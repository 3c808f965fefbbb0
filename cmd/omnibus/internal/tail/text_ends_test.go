package tail

import (
	"os"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

func TestBacklog_ReportsTextThatWasSeenAndIsGone(t *testing.T) {
	const kept = 100_000 // more than the reader has buffered
	writeAndWait := func(f *folder) { f.write(15_000); time.Sleep(2 * time.Second) }
	rotate := func(f *folder) { f.shift(false); f.rename(); f.reopen(); writeAndWait(f) }
	for name, c := range map[string]struct {
		change  func(f *folder)
		message string
		losses  int
	}{
		"the log is shortened": {func(f *folder) { f.must(os.Truncate(f.path, kept)) }, "was shortened", 1},
		"the log is shortened and grows again": {func(f *folder) {
			f.must(os.Truncate(f.path, kept))
			time.Sleep(2 * time.Second)
			writeAndWait(f)
		}, "has changed since it was first seen", 0},
		"the copy is too short": {func(f *folder) {
			f.must(os.WriteFile(f.path+".1", []byte(f.written.String()[:kept]), 0o600))
			f.must(os.Truncate(f.path, 0))
			writeAndWait(f)
		}, "was shortened", 1},
		"a waiting file is shortened": {func(f *folder) {
			rotate(f)
			rotate(f)
			f.must(os.Truncate(f.path+".1", kept))
		}, "was shortened", 1},
		"a waiting file is overwritten": {func(f *folder) {
			rotate(f)
			rotate(f)
			f.must(os.WriteFile(f.path+".1", []byte("its last line\n"), 0o600))
		}, "overwritten", 1},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f := newFolder(t)
				f.write(2)
				follower, messages, resume := stalled(f)
				writeAndWait(f)
				c.change(f)
				resume()
				if len(follower.Losses()) != c.losses || !strings.Contains(strings.Join(*messages, "\n"), c.message) {
					t.Errorf("lost %+v with the messages %q", follower.Losses(), *messages)
				}
			})
		})
	}
}

func TestBacklog_RemembersTheEndOfAWaitingFileOverARestart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFolder(t)
		f.write(1)
		job := newCron(f)
		f.rename()
		f.reopen()
		f.write(2000)
		stopped, err := Follow(Config{Path: f.path, Notify: func(string) {}}, []SavedFile{job.part})
		f.must(err)
		job.finished = stopped.FinishedFiles()
		stopped.Close()
		f.must(os.Truncate(f.path, 10_000))
		if _, messages := job.run(); len(messages) != 1 || !strings.Contains(messages[0], "was shortened") {
			t.Errorf("the messages are %q", messages)
		}
	})
}

func TestBacklog_TheTruncationOfTheOpenFileIsALoss(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFolder(t)
		f.write(15_000)
		follower, messages, resume := stalled(f)
		f.must(os.Truncate(f.path, 0))
		read := int64(len(resume()))
		if lost := follower.Losses(); len(lost) != 1 || lost[0].From != read || read+lost[0].Bytes != int64(f.written.Len()) {
			t.Errorf("read %d bytes, and lost %+v with the messages %q", read, lost, *messages)
		}
	})
}
