package journal

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/omnibus-kafka/omnibus/internal/testutil"
)

// useOnce opens the log in dir, saves one checkpoint, and reports whether the log was a copy.
func useOnce(t *testing.T, dir string) bool {
	t.Helper()
	l := mustOpen(t, dir, Options{})
	must(t, l.Save([]byte(`{"sent":0}`), 0))
	mustStore(t, l, "waiting")
	must(t, l.Close())
	return l.Verdict().Has(Copied)
}

// awaitLaterFileTime waits until new files get a later time than the existing ones. The clock of file systems is coarse.
func awaitLaterFileTime(t *testing.T) {
	t.Helper()
	now := func() fileTimes { return timesOf(t.TempDir()) }
	before := now()
	testutil.Eventually(t, "the clock of the file system advances", func() bool { return now() != before })
}

func TestWasCopied(t *testing.T) {
	marker := func(t *testing.T, dir string) string {
		paths, _ := filepath.Glob(filepath.Join(dir, endDir, "*"))
		if len(paths) != 1 {
			t.Fatalf("end markers: %q", paths)
		}
		return paths[0]
	}
	for _, tc := range []struct {
		name    string
		operate func(t *testing.T, from, to string)
		want    bool
	}{
		{"mv", func(t *testing.T, from, to string) { must(t, os.Rename(from, to)) }, false},
		{"cp -r", func(t *testing.T, from, to string) { must(t, os.CopyFS(to, os.DirFS(from))) }, true},
		{"cp without subfolders", func(t *testing.T, from, to string) {
			must(t, os.Rename(from, to))
			must(t, os.RemoveAll(filepath.Join(to, endDir)))
		}, true},
		{"cp over a marker with the same name", func(t *testing.T, from, to string) {
			must(t, os.Rename(from, to))
			must(t, os.Chtimes(marker(t, to), time.Time{}, time.Now().Add(time.Second)))
		}, true},
		{"rsync -a --delete with an unchanged checkpoint", func(t *testing.T, from, to string) {
			must(t, os.Rename(from, to))
			path := marker(t, to)
			times := timesOf(path)
			if times.Created == 0 {
				t.Skip("the file system has no creation times")
			}
			must(t, os.Remove(path))
			must(t, os.WriteFile(path, nil, 0o600))
			must(t, os.Chtimes(path, time.Time{}, time.Unix(0, times.Modified)))
		}, true},
	} {
		t.Run(tc.name, func(t *testing.T) {
			from, to := filepath.Join(t.TempDir(), "journal"), filepath.Join(t.TempDir(), "journal")
			if useOnce(t, from) {
				t.Error("a new log is a copy")
			}
			awaitLaterFileTime(t)
			tc.operate(t, from, to)
			if got := useOnce(t, to); got != tc.want {
				t.Errorf("at the first start: got %t, want %t", got, tc.want)
			}
			if useOnce(t, to) {
				t.Error("the log is a copy at the second start")
			}
		})
	}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
