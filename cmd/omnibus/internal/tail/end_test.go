package tail

import (
	"errors"
	"io"
	"os"
	"syscall"
	"testing"
	"testing/synctest"
	"time"
)

func TestExitAtEnd_FailsIfTheNextFileCannotBeFound(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f, parts, _ := behind(t)
		follower, err := Follow(Config{Path: f.path, ExitAtEnd: true}, parts)
		f.must(err)
		follower.readDir = func(string) ([]os.DirEntry, error) { return nil, syscall.EIO }
		r, err := follower.Open()
		f.must(err)
		defer r.Close()
		if _, err := io.ReadAll(r); !errors.Is(err, syscall.EIO) || follower.CaughtUp() {
			t.Errorf("ended with %v; caught up: %v", err, follower.CaughtUp())
		}
	})
}

func TestOpen_ContinuesIfARotationIsUndoneAfterTheEndOfAFile(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFolder(t)
		f.write(2)
		job := newCron(f)
		job.run()
		job.part.End = job.part.Bytes
		f.write(1)
		_, messages := job.run()
		f.wantMessage(messages, "moved back")
		f.write(1)
		job.run()
		if want := "line 0\nline 1\n" + f.written.String(); job.text.String() != want {
			t.Errorf("read %q, want %q", job.text.String(), want)
		}
	})
}

func TestFollow_WarnsOnceIfAnotherUserMayWriteToADeletedLog(t *testing.T) {
	for _, reopened := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			f := newFolder(t).withTimes()
			f.needsUnixRemoval()
			f.write(2)
			job := newCron(f)
			job.otherUser = true
			job.run()
			f.tick()
			f.rename()
			f.reopen()
			job.run()
			f.tick()
			f.shift(false) // as with delaycompress
			f.rename()
			f.reopen()
			rotated, err := os.Stat(f.path + ".2")
			f.must(err)
			f.gzip(f.path + ".2")
			f.must(os.Chtimes(f.path+".2.gz", time.Time{}, rotated.ModTime())) // as logrotate does
			if reopened {
				f.write(1)
			} else {
				_, told := job.run()
				f.wantMessage(told, "has had no line since its last file was compressed")
			}
			if _, told := job.run(); len(told) > 0 {
				t.Errorf("reopened is %v: got %q", reopened, told)
			}
		})
	}
}
