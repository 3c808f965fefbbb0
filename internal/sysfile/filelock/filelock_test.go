package filelock

import (
	"errors"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"
)

func TestLock_WaitsForTheHolderUpToTheTimeout(t *testing.T) {
	path := filepath.Join(t.TempDir(), "lock")
	synctest.Test(t, func(t *testing.T) {
		release, err := Lock(t.Context(), path, 0)
		if err != nil {
			t.Fatal(err)
		}
		time.AfterFunc(3*time.Second, func() { release() })
		for _, timeout := range []time.Duration{0, 2 * time.Second} {
			if _, err := Lock(t.Context(), path, timeout); !errors.Is(err, ErrLocked) {
				t.Errorf("timeout %v: got %v", timeout, err)
			}
		}
		unlock, err := Lock(t.Context(), path, 2*time.Second)
		if err != nil {
			t.Fatal(err)
		}
		unlock()
	})
}
