package tail

import (
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"
)

// The limit applies to the process, so this test is not parallel.
func TestFollow_FindsTheCopyAfterDescriptorsHaveRunOut(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFolder(t)
		f.write(10_000)
		p, err := start(f, nil)
		f.must(err)
		time.Sleep(catchUpTime)
		f.write(10)
		f.copyAndCut()
		f.write(10)
		var limit syscall.Rlimit
		f.must(syscall.Getrlimit(syscall.RLIMIT_NOFILE, &limit))
		f.must(syscall.Setrlimit(syscall.RLIMIT_NOFILE, &syscall.Rlimit{Max: limit.Max}))
		time.Sleep(time.Second)
		f.must(syscall.Setrlimit(syscall.RLIMIT_NOFILE, &limit))
		time.Sleep(catchUpTime)
		if _, texts := p.kill(nil, nil); strings.Join(texts, "") != f.written.String() {
			t.Errorf("read %d of %d bytes: %q", len(strings.Join(texts, "")), f.written.Len(), p.told)
		}
	})
}
