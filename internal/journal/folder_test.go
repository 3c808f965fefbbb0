//go:build unix

package journal

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
)

func TestLog_ConfirmsNothingWhileItsFolderIsGone(t *testing.T) {
	for _, replaced := range []bool{false, true} {
		dir, away := filepath.Join(t.TempDir(), "journal"), filepath.Join(t.TempDir(), "away")
		l := mustOpen(t, dir, Options{})
		mustStore(t, l, "before")
		err := os.Rename(dir, away)
		if replaced {
			err = errors.Join(err, os.CopyFS(dir, os.DirFS(away)))
		}
		position, appendErr := l.Append(&Record{Topic: "t"})
		if err := errors.Join(err, appendErr); err != nil {
			t.Fatal(err)
		}
		if err := l.WaitWritten(t.Context()); !errors.Is(err, errMoved) {
			t.Errorf("replaced %v: got %v", replaced, err)
		}
		if err := errors.Join(os.RemoveAll(dir), os.Rename(away, dir), l.WaitSynced(t.Context(), position)); err != nil {
			t.Errorf("after the folder is back: %v", err)
		}
	}
}
