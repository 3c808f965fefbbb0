package tail

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/omnibus-kafka/omnibus/internal/sysfile"
)

// TestFollow_WithoutCreationTimes runs the tests of deleted files as on NFS, where a new file can differ from a deleted one
// only in its text.
func TestFollow_WithoutCreationTimes(t *testing.T) {
	creationTime, creationTimeOfOpen = func(string) time.Time { return time.Time{} }, func(*os.File) time.Time { return time.Time{} }
	t.Cleanup(func() { creationTime, creationTimeOfOpen = sysfile.CreationTime, sysfile.CreationTimeOfOpen })
	t.Run("retention", TestALogThatRetentionDeletedUnreadIsTold)
	t.Run("before the first is opened", TestLogsDeletedBeforeTheFirstIsOpenedAreTold)
	t.Run("no false report", TestLogsThatWereReadAreNotToldAsDeleted)
	t.Run("saved by an editor", TestALogThatAnEditorSavesIsNotToldAsDeleted)
	t.Run("reused number", TestAFileWithTheNumberOfADeletedOneIsAnotherFile)
}

func TestClose_ClosesFilesThatWereNotRead(t *testing.T) {
	f := newFolder(t)
	f.write(1)
	begun, err := IdentifyByContent(Config{Path: f.path})
	f.must(err)
	f.must(f.file.Close())
	follower, err := Follow(Config{Path: f.path, Notify: func(string) {}}, []SavedFile{begun})
	f.must(err)
	isOpen := func() bool {
		links, _ := filepath.Glob("/proc/self/fd/*")
		for _, link := range links {
			if target, _ := os.Readlink(link); target == f.path {
				return true
			}
		}
		return false
	}
	before := isOpen()
	if follower.Close(); !before || isOpen() {
		t.Errorf("the file is open before Close: %v, and after it: %v", before, isOpen())
	}
}
