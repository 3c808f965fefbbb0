package tail

import (
	"errors"
	"os"
	"testing"
	"testing/synctest"
	"time"

	"golang.org/x/sys/unix"
)

func TestWatch_LastsWhileAProgramHasTheFileOpen(t *testing.T) {
	for _, writes := range []bool{true, false} {
		synctest.Test(t, func(t *testing.T) {
			f := newFolder(t)
			f.write(1)
			file, err := os.Open(f.path)
			f.must(err)
			watch := WatchLateWrites(file, int64(f.written.Len()))
			defer watch.Close()
			f.must(os.Remove(f.path))
			_, err = unix.FcntlInt(file.Fd(), unix.F_SETLEASE, unix.F_RDLCK)
			f.needs("leases", errors.Is(err, unix.EAGAIN))
			for range 3 {
				time.Sleep(2 * lateWatchDuration)
				if _, more := watch.CheckRemoved(func(uint64) bool { return true }); !more {
					t.Fatal("the watch ended while the program had the file open")
				}
			}
			if writes {
				f.write(1)
			}
			f.must(f.file.Close())
			time.Sleep(2 * lateWatchDuration)
			if loss, more := watch.CheckRemoved(func(uint64) bool { return true }); more || (loss.Bytes > 0) != writes {
				t.Errorf("writes is %v: got the loss %+v, and more is %v", writes, loss, more)
			}
		})
	}
}
