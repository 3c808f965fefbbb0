package tail

import (
	"errors"
	"io"
	"os"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/omnibus-kafka/omnibus/internal/sysfile"
)

// cron runs with ExitAtEnd, and keeps what a bookmark keeps.
type cron struct {
	*folder
	part      SavedFile
	finished  []FinishedFile
	inventory InventoryState
	otherUser bool            // the logger runs as another user
	text      strings.Builder // all that the runs have sent
}

func newCron(f *folder) *cron {
	part, err := IdentifyByContent(Config{Path: f.path})
	f.must(err)
	return &cron{folder: f, part: part}
}

func (c *cron) run() (losses []DataLoss, told []string) {
	c.Helper()
	f, err := Follow(Config{Path: c.path, ExitAtEnd: true, Finished: c.finished, Inventory: c.inventory, Notify: collect(&told)}, []SavedFile{c.part})
	c.must(err)
	f.findsWriters = func(os.FileInfo) bool { return !c.otherUser }
	for sent := min(c.part.Bytes, int64(c.text.Len())); err == nil; {
		var r io.ReadCloser
		if r, err = f.Open(); err != nil {
			break
		}
		io.CopyN(io.Discard, r, sent)
		sent = 0
		if _, err = io.Copy(&c.text, r); f.Fingerprint().Bytes > 0 {
			c.part = SavedFile{Fingerprint: f.Fingerprint(), LocationHints: f.Hints()}
		}
		r.Close()
	}
	if !errors.Is(err, ErrEnd) {
		c.Fatal(err)
	}
	f.closeWatches()
	c.finished, c.inventory = nil, f.InventoryState()
	for _, file := range f.FinishedFiles() {
		file.at, file.ignored = foundFile{}, false
		c.finished = append(c.finished, file)
	}
	return f.Losses(), told
}

// nextLog renames the log, and writes two lines to the next one.
func (f *folder) nextLog() {
	f.tick()
	f.shift(false)
	f.rename()
	f.reopen()
	f.write(2)
}

// tick waits until the file system's clock has advanced.
func (f *folder) tick() {
	var first time.Time
	for name := f.path + ".clock"; ; {
		f.must(os.WriteFile(name, nil, 0o600))
		info, err := os.Stat(name)
		f.must(errors.Join(err, os.Remove(name)))
		if first.IsZero() {
			first = info.ModTime()
		} else if info.ModTime().After(first) {
			return
		}
	}
}

func (f *folder) appendTo(name, text string) {
	file, err := sysfile.OpenFile(name, os.O_APPEND|os.O_WRONLY, 0)
	f.must(err)
	_, err = file.WriteString(text)
	f.must(errors.Join(err, file.Close()))
}

func TestLateLinesAreReportedOnceByALaterRun(t *testing.T) {
	for name, c := range map[string]struct {
		rotations      int
		file, text     string
		compress, lost bool
	}{
		"renamed":             {1, ".1", "late\n", false, true},
		"compressed":          {1, ".1", "late\n", true, true},
		"two rotations later": {3, ".3", "late\n", false, true},
		"nothing is added":    {2, ".2", "", true, false},
		"room is allocated":   {1, ".1", "\x00\x00\x00", false, false},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f := newFolder(t)
				f.write(2)
				job := newCron(f)
				for range c.rotations {
					f.nextLog()
					job.run()
					job.run()
				}
				file := f.path + c.file
				if f.appendTo(file, c.text); c.compress {
					f.gzip(file)
					file += ".gz"
				}
				losses, told := job.run()
				want := DataLoss{File: file, From: 14, Bytes: 5, Why: "written after the next file had begun"}
				if c.lost && (len(losses) != 1 || losses[0] != want) || !c.lost && len(told) > 0 {
					t.Errorf("lost %+v, told %q", losses, told)
				}
				if _, told := job.run(); len(told) > 0 {
					t.Errorf("the next run told %q", told)
				}
			})
		})
	}
}

func TestAFollowerReportsLateLinesOnce(t *testing.T) {
	for _, after := range []time.Duration{time.Second, 2 * lateWatchDuration} {
		synctest.Test(t, func(t *testing.T) {
			f := newFolder(t)
			f.write(2)
			p, err := start(f, nil)
			f.must(err)
			time.Sleep(time.Second)
			f.nextLog()
			time.Sleep(after)
			f.appendTo(f.path+".1", "late\n")
			time.Sleep(5 * time.Second)
			parts, _ := p.kill(nil, nil)
			if len(p.told) != 1 || !strings.Contains(p.told[0], "5 bytes") {
				t.Errorf("after %v: told %q", after, p.told)
			}
			if _, told := (&cron{folder: f, part: parts[1], finished: p.follower.FinishedFiles()}).run(); len(told) > 0 {
				t.Errorf("after %v: the next run told %q", after, told)
			}
		})
	}
}

func TestAFileWithOnlyColumnNamesIsNotTakenForTheNextOne(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFolder(t)
		f.appendTo(f.path, "id\n")
		job := newCron(f)
		for range 2 {
			job.run()
			f.nextLog()
			f.must(os.Truncate(f.path, 0))
			f.appendTo(f.path, "id\n")
			f.write(1)
		}
		job.run()
		f.must(os.Remove(f.path + ".2"))
		f.gzip(f.path + ".1")
		if _, told := job.run(); len(told) > 0 {
			t.Errorf("told %q", told)
		}
	})
}
