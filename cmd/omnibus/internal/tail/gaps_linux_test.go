package tail

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

func TestALaterRotationDoesNotHideThatAnEmptyLogIsGone(t *testing.T) {
	for name, remove := range map[string]func(log string) error{
		"deleted": os.Remove,
		"renamed": func(log string) error { return os.Rename(log, filepath.Join(filepath.Dir(log), "incident.log")) },
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f := newFolder(t)
				f.needs("creation times", !creationTime(f.path).IsZero())
				f.write(1)
				job := newCron(f)
				f.tick()
				f.rename()
				f.reopen()
				job.run()
				f.write(3)
				f.must(remove(f.path))
				f.tick()
				f.reopen()
				f.nextLog()
				_, messages := job.run()
				f.wantMessage(messages, "was then removed or moved away")
			})
		})
	}
}

func TestAnEmptyLogThatIsMovedAwayIsReportedDuringACompression(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFolder(t)
		f.write(1)
		p, err := start(f, nil)
		f.must(err)
		time.Sleep(time.Second + time.Millisecond)
		f.rename()
		f.reopen()
		time.Sleep(3 * time.Second)
		f.write(3)
		f.must(os.Rename(f.path, filepath.Join(t.TempDir(), "saved")))
		f.reopen()
		f.write(1)
		f.nextLog()
		f.gzip(f.path + ".1")
		time.Sleep(10 * time.Second)
		p.kill(nil, nil)
		f.wantMessage(p.told, "was moved to another folder")
	})
}

func TestAHeaderDoesNotHideThatACopyHasExpired(t *testing.T) {
	for _, header := range []string{"id\n", strings.Repeat("column,", 1000) + "\n"} {
		synctest.Test(t, func(t *testing.T) {
			f := newFolder(t)
			f.appendTo(f.path, header)
			p, err := start(f, nil)
			f.must(err)
			time.Sleep(time.Second + time.Millisecond)
			for range 3 {
				f.tick()
				f.write(1)
				f.shift(false)
				f.copyAndCut()
				f.appendTo(f.path, header)
			}
			f.must(os.Remove(f.path + ".3"))
			time.Sleep(10 * time.Second)
			p.kill(nil, nil)
			f.wantMessage(p.told, "treated as the same log")
		})
	}
}

func TestFollowAfterGone_NeedsOnlyRotatedFiles(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFolder(t)
		f.write(1)
		job := newCron(f)
		f.nextLog()
		f.rename()
		follower, _, err := FollowAfterGone(Config{Path: f.path, Notify: func(string) {}}, job.part)
		f.must(err)
		defer follower.Close()
		if name := follower.NextFileName(); name != f.path+".1" {
			t.Errorf("it continues with %s", name)
		}
	})
}

func TestAGapBeforeTheOnlyRotatedFileIsReported(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFolder(t)
		f.write(1)
		job := newCron(f)
		job.run()
		f.nextLog()
		f.nextLog()
		f.must(os.Remove(f.path + ".1"))
		_, messages := job.run()
		f.wantMessage(messages, "there is no file with the number 1")
	})
}

func TestALoggerMayKeepOnlyOneFileAndWriteJustBeforeItRotates(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFolder(t)
		f.needs("creation times", !creationTime(f.path).IsZero())
		p, err := start(f, nil)
		f.must(err)
		for range 5 {
			time.Sleep(2*time.Second + time.Millisecond)
			f.tick()
			f.write(2)
			f.rename()
			f.reopen()
		}
		time.Sleep(2 * time.Second)
		if _, texts := p.kill(nil, nil); strings.Join(texts, "") != f.written.String() || len(p.told) > 0 {
			t.Errorf("read %q, with the messages %q", texts, p.told)
		}
	})
}

func TestLogsThatLeaveBetweenTwoPollsAreReported(t *testing.T) {
	for message, remove := range map[string]func(log string) error{
		"and later ones may have been too":          func(log string) error { return os.Rename(log, filepath.Join(t.TempDir(), "app.log")) },
		"only for a moment after it may be missing": os.Remove,
	} {
		synctest.Test(t, func(t *testing.T) {
			f := newFolder(t)
			f.write(1)
			p, err := start(f, nil)
			f.must(err)
			time.Sleep(3*time.Second + time.Millisecond)
			for range 2 {
				f.must(remove(f.path))
				f.reopen()
				f.write(2)
			}
			time.Sleep(10 * time.Second)
			p.kill(nil, nil)
			f.wantMessage(p.told, message)
		})
	}
}

func TestARunningFollowerWarnsOfALogThatIsEditedAndRotated(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFolder(t)
		f.write(2)
		p, err := start(f, nil)
		f.must(err)
		time.Sleep(3*time.Second + time.Millisecond)
		f.must(os.WriteFile(f.path+".1", []byte("edited "+f.written.String()), 0o600))
		f.must(os.Remove(f.path))
		f.reopen()
		f.write(1)
		time.Sleep(10 * time.Second)
		p.kill(nil, nil)
		f.wantMessage(p.told, "sent twice")
	})
}

func TestARunningFollowerWarnsOfAGapInTheNumbers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFolder(t)
		f.write(1)
		p, err := start(f, nil)
		f.must(err)
		time.Sleep(3*time.Second + time.Millisecond)
		f.must(os.Rename(f.path, f.path+".2"))
		f.reopen()
		f.write(1)
		time.Sleep(10 * time.Second)
		p.kill(nil, nil)
		f.wantMessage(p.told, "no file with the number 1")
	})
}

func TestLateLinesInAnOldShortFileAreReportedAndNothingIsReadTwice(t *testing.T) {
	for _, lateFrom := range []int{1, finishedMax + 2} {
		synctest.Test(t, func(t *testing.T) {
			f := newFolder(t)
			f.needs("creation times", !creationTime(f.path).IsZero())
			f.write(1)
			job := newCron(f)
			job.run()
			for n := 1; n <= finishedMax+2; n++ {
				f.nextLog()
				if n == 1 {
					job.run()
				}
				old := fmt.Sprint(f.path, ".", n)
				if f.tick(); n >= lateFrom {
					f.appendTo(old, "late\n")
				}
				if _, messages := job.run(); n >= lateFrom {
					f.wantMessage(messages, old)
				}
			}
			if job.text.String() != f.written.String() {
				t.Errorf("read %q, want %q", &job.text, &f.written)
			}
		})
	}
}
