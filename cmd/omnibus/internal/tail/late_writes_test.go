package tail

import (
	"os"
	"testing"
	"testing/synctest"
	"time"
)

func TestFollower_ReportsLateLinesInFilesThatItDoesNotRead(t *testing.T) {
	// rotate leaves f.file open, as a program does that is not told.
	rotate := func(f *folder, compress bool) {
		f.tick()
		f.shift(true)
		f.rename()
		f.must(os.WriteFile(f.path, nil, 0o600))
		if compress {
			f.gzip(f.path + ".1")
		}
		time.Sleep(3 * time.Second)
	}
	other := func(f *folder) {
		f.appendTo(f.path, "another program\n")
		time.Sleep(3 * time.Second)
	}
	for name, tc := range map[string]struct{ before, after func(*folder) }{
		"from before the first start": {before: func(f *folder) { rotate(f, false); other(f) }},
		"empty when it was renamed":   {after: func(f *folder) { rotate(f, false); f.reopen(); rotate(f, false); other(f) }},
		"empty when it was deleted":   {after: func(f *folder) { rotate(f, true); f.reopen(); rotate(f, true) }},
		"deleted by a later rotation": {after: func(f *folder) { rotate(f, false); other(f); rotate(f, false); other(f) }},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f := newFolder(t)
				f.needsUnixRemoval()
				f.needs("creation times", !creationTime(f.path).IsZero())
				if f.write(2); tc.before != nil {
					tc.before(f)
				}
				p, err := start(f, nil)
				f.must(err)
				if time.Sleep(3 * time.Second); tc.after != nil {
					tc.after(f)
				}
				f.write(1)
				time.Sleep(3 * time.Second)
				p.kill(nil, nil)
				if losses := p.follower.Losses(); len(losses) != 1 || losses[0].Bytes != int64(len("line 2\n")) {
					t.Errorf("got the losses %+v and the messages %q", losses, p.told)
				}
			})
		})
	}
}

func TestFollower_SkipsABackupFromBeforeTheRotation(t *testing.T) {
	for _, linesAfter := range []int{0, 1} {
		synctest.Test(t, func(t *testing.T) {
			f := newFolder(t)
			f.needs("creation times", !creationTime(f.path).IsZero())
			f.write(2)
			job := newCron(f)
			job.run()
			f.tick()
			f.write(2)
			info, err := os.Stat(f.path)
			f.must(err)
			f.copyTo(f.path, f.path+".20261229")
			f.must(os.Chtimes(f.path+".20261229", time.Time{}, info.ModTime()))
			f.tick()
			f.write(linesAfter)
			f.nextLog()
			if _, told := job.run(); job.text.String() != f.written.String() {
				t.Errorf("%d lines after the backup: read %q, with the messages %q", linesAfter, job.text.String(), told)
			}
		})
	}
}

func TestFollower_DoesNotTakeAnEmptyArchiveForLateLines(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFolder(t)
		f.needsUnixRemoval()
		f.write(2)
		job := newCron(f)
		job.run()
		for range 2 {
			f.tick()
			f.shift(false)
			f.rename()
			f.reopen()
			f.gzip(f.path + ".1")
		}
		f.write(1)
		if losses, _ := job.run(); len(losses) > 0 || job.text.String() != f.written.String() {
			t.Errorf("read %q, with the losses %+v", job.text.String(), losses)
		}
	})
}
