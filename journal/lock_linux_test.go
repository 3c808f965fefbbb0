package journal

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"

	"github.com/omnibus-kafka/omnibus/internal/journal"
)

func TestLockFile_HoldsAfterTheFileWasDeleted(t *testing.T) {
	path := filepath.Join(t.TempDir(), "lock")
	unlock, err := lockFile(path)
	if err := errors.Join(err, os.Remove(path)); err != nil {
		t.Fatal(err)
	}
	synctest.Test(t, func(t *testing.T) {
		if _, err := lockFile(path); !errors.Is(err, journal.ErrInUse) {
			t.Errorf("the second lock: %v", err)
		}
	})
	if err := unlock(); err != nil {
		t.Fatal(err)
	}
	if unlock, err = lockFile(path); err == nil {
		err = unlock()
	}
	if err != nil {
		t.Errorf("after the first process: %v", err)
	}
}
