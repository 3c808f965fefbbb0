package folder_test

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/folder"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/input"
)

func TestUnreadable_AFileThatChangesMeanwhileGetsAWarning(t *testing.T) {
	for _, text := range []string{"", "2\n", "2\n3\n", "unchanged"} {
		s, out := &site{T: t, dir: t.TempDir(), state: t.TempDir(), clock: time.Now().Add(-time.Minute)}, new(transcript)
		config := folder.Config{
			Patterns: []string{s.dir}, Dir: s.state, Started: time.Now(), Input: &input.Options{}, RecordBytesMax: 100, Output: out,
			Notify: out.notify, Recover: func() {},
		}
		s.add("a.txt", "1\n")
		s.must(errors.Join(os.Chmod(s.path("a.txt"), 0), os.Chmod(filepath.Dir(s.dir), 0o755), os.Chmod(s.dir, 0o755), os.Chmod(s.state, 0o777)))
		onlyFirstScan, cancel := context.WithCancel(t.Context())
		cancel()
		runtime.LockOSThread()
		syscall.Setfsuid(65534) // root may read any file; for other users this has no effect
		_, err := folder.Run(onlyFirstScan, config)
		syscall.Setfsuid(os.Geteuid())
		runtime.UnlockOSThread()
		if s.must(errors.Join(err, os.Chmod(s.path("a.txt"), 0o600))); text != "unchanged" {
			s.rewrite("a.txt", text)
		}
		_, err = folder.Run(t.Context(), config)
		if warned := strings.Contains(strings.Join(out.messages, "\n"), "while it could not be read"); err != nil || warned != (text != "unchanged") {
			t.Errorf("%q: got %v, and the messages %q", text, err, out.messages)
		}
	}
}
