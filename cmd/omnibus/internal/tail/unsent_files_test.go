//go:build linux

package tail

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

func TestFollow_NamesFilesThatNoRotationLeadsTo(t *testing.T) {
	for _, test := range []struct {
		name, text string
		want       bool
	}{
		{"app.log.1", "the logger continues here\n", true},
		{"app.log.1.Z", "cannot be compared", true},
		{"app.log.bak", "header\nbefore the truncation\n", true},
		{"app.log.bak", "header\n", false},
		{"app.log.pos", "42\n", false},
		{"app-error.log", "header\nanother log\n", false},
	} {
		synctest.Test(t, func(t *testing.T) {
			f := newFolder(t)
			f.appendTo(f.path, "header\n")
			job := newCron(f)
			job.run()
			f.tick()
			f.must(os.WriteFile(filepath.Join(filepath.Dir(f.path), test.name), []byte(test.text), 0o600))
			f.tick()
			f.write(600)
			if _, told := job.run(); strings.Contains(strings.Join(told, ""), test.name) != test.want {
				t.Errorf("%+v: got the messages %q", test, told)
			}
		})
	}
}

func TestFollow_NamesTheTargetOfALinkThatWasSetBack(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFolder(t)
		writeTo := func(target string) {
			f.tick()
			f.must(os.Remove(f.path))
			f.must(os.Symlink(target, f.path))
			f.reopen()
			f.write(2)
		}
		writeTo("blue.log")
		job := newCron(f)
		job.run()
		writeTo("green.log")
		writeTo("blue.log")
		if _, told := job.run(); len(told) != 1 || !strings.Contains(told[0], "green.log") {
			t.Errorf("got the messages %q", told)
		}
	})
}

func TestFollow_ReportsNoLossForALinkThatIsSetBackWhileItRuns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFolder(t)
		p, err := start(f, nil)
		f.must(err)
		for _, target := range []string{"blue.log", "green.log", "blue.log"} {
			time.Sleep(3*time.Second + time.Millisecond)
			f.tick()
			f.must(os.Remove(f.path))
			f.must(os.Symlink(target, f.path))
			f.reopen()
			f.write(2)
		}
		time.Sleep(10 * time.Second)
		if p.kill(nil, nil); strings.Contains(strings.Join(p.told, "\n"), "not sent") {
			t.Errorf("got the messages %q", p.told)
		}
	})
}

func TestFollow_WarnsIfTheFolderOfAnEmptyLogWasReplaced(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFolder(t)
		f.needs("creation times", !creationTime(f.path).IsZero())
		job := newCron(f)
		job.run()
		f.write(2)
		f.tick()
		f.must(os.Rename(filepath.Dir(f.path), filepath.Join(t.TempDir(), "old")))
		f.must(os.Mkdir(filepath.Dir(f.path), 0o700))
		f.reopen()
		f.write(2)
		if _, told := job.run(); len(told) != 1 || !strings.Contains(told[0], "may be missing") {
			t.Errorf("got the messages %q", told)
		}
	})
}

func TestFollow_WarnsOfALogThatWasRestoredFromAnEarlierRotation(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFolder(t)
		f.write(600)
		job, backup := newCron(f), f.written.String()
		f.nextLog()
		job.run()
		f.nextLog()
		f.must(os.WriteFile(f.path, []byte(backup), 0o600))
		if _, told := job.run(); len(told) != 1 || !strings.Contains(told[0], "sent twice") {
			t.Errorf("got the messages %q", told)
		}
	})
}

// A folder's journal has the progress in the new log before the finished files are saved again.
func TestFollow_IgnoresAnEmptyLogThatWasReadSince(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFolder(t)
		f.write(2)
		job := newCron(f)
		f.tick()
		f.rename()
		f.reopen()
		job.run()
		stale := job.finished
		f.tick()
		f.write(2)
		job.run()
		job.finished = stale
		f.nextLog()
		if _, told := job.run(); len(told) > 0 || job.text.String() != f.written.String() {
			t.Errorf("read %q, with the messages %q", job.text.String(), told)
		}
	})
}

func TestFollow_WarnsIfOnlyTouchedFilesShowTheOrder(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFolder(t)
		job := newCron(f)
		job.run()
		f.tick()
		f.write(2)
		f.nextLog()
		f.nextLog()
		for _, name := range []string{f.path + ".1", f.path + ".2"} { // as sed -i does
			f.tick()
			f.copyTo(name, name+"~")
			f.must(os.Rename(name+"~", name))
		}
		if _, told := job.run(); !strings.Contains(strings.Join(told, ""), "may be out of order") {
			t.Errorf("read %q, with the messages %q", &job.text, told)
		}
	})
}

func TestFollow_WarnsIfALogIsGoneThatFollowedAnEmptyOne(t *testing.T) {
	for _, test := range []struct {
		firstLines int
		end        string
		warnings   int
	}{{5, "deleted", 1}, {0, "deleted", 1}, {5, "rotated", 0}, {0, "rotated", 0}, {5, "compressed", 0}} {
		synctest.Test(t, func(t *testing.T) {
			f := newFolder(t)
			f.needs("creation times", !creationTime(f.path).IsZero())
			f.write(test.firstLines)
			job := newCron(f)
			job.run()
			rotate := func() {
				f.tick()
				f.shift(false)
				f.rename()
				f.reopen()
				f.tick()
			}
			for range 3 {
				rotate()
				if _, told := job.run(); len(told) > 0 {
					t.Errorf("%+v: an empty log was rotated: got the messages %q", test, told)
				}
			}
			f.write(2)
			switch test.end {
			case "deleted":
				f.must(os.Remove(f.path))
				f.reopen()
			case "compressed":
				rotate()
				f.gzip(f.path + ".1")
			default:
				rotate()
			}
			f.tick()
			f.write(2)
			if _, told := job.run(); len(told) != test.warnings {
				t.Errorf("%+v: got the messages %q", test, told)
			}
		})
	}
}
