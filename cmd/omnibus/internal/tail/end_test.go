package tail

import (
	"errors"
	"io"
	"os"
	"syscall"
	"testing"
	"testing/synctest"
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
