package testutil

import (
	"os"
	"testing"
)

// Symlink creates a symbolic link, or skips the test where that is not possible.
func Symlink(t testing.TB, target, link string) {
	t.Helper()
	if err := os.Symlink(target, link); err != nil {
		t.Skip(err)
	}
	if _, err := os.Readlink(link); err != nil { // wine reports success, and creates nothing
		t.Skip(err)
	}
}
