package produce

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestPatternsAreExpandedAsOnWindows(t *testing.T) {
	t.Chdir(t.TempDir())
	for _, name := range []string{"b.txt", "A.TXT", "c.log", "[1].log", "x/d.txt", "y/d.txt", "y/e.txt"} {
		if err := os.MkdirAll(filepath.Dir(name), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(name, nil, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	for args, want := range map[string]string{
		"*.txt":           "A.TXT b.txt",
		"- ?.log missing": "- c.log missing",
		"[1]*":            "[1].log",
		"*/d.txt y/e*":    "x/d.txt y/d.txt y/e.txt",
		"b.txt *.csv":     "no file matches *.csv",
	} {
		files, err := expandGlobs(strings.Fields(args))
		got := filepath.ToSlash(strings.Join(files, " "))
		if err != nil {
			got = err.Error()
		}
		if got != want {
			t.Errorf("%s: %q, want %q", args, got, want)
		}
	}
}
