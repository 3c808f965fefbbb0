package tail

import (
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"syscall"
	"testing"
)

func TestAFileThatMayNotBeReadIsNotTakenForAMissingOne(t *testing.T) {
	f := newFolder(t)
	f.write(1)
	begun, err := IdentifyByContent(Config{Path: f.path})
	f.must(err)
	f.rename()
	f.reopen()
	f.write(1)
	f.must(os.Chmod(f.path+".1", 0))
	if os.Getuid() == 0 { // root may read every file, so this thread opens files as another user
		for path := f.path; path != filepath.Dir(filepath.Dir(filepath.Dir(f.path))); path = filepath.Dir(path) {
			f.must(os.Chmod(path, 0o755))
		}
		runtime.LockOSThread()
		defer runtime.UnlockOSThread()
		f.must(syscall.Setfsuid(65534))
		defer syscall.Setfsuid(0)
	}
	if _, err := Follow(Config{Path: f.path}, []SavedFile{begun}); err == nil || !strings.Contains(err.Error(), "app.log.1: permission denied") {
		t.Errorf("got %v, want it to name the file", err)
	}
}
