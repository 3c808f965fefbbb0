package folder_test

import (
	"cmp"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
)

func TestResume_ReportsUnreadLinesThatWereMovedBelowTheRoot(t *testing.T) {
	for _, c := range []struct{ pattern, from, to, found string }{
		{"**/*.txt", "shop1/o.txt", "sent/o.txt", ""},
		{"**/*.txt", "shop1/o.txt", "sent/2026/12/first-shop.txt", ""},
		{"**/*.txt", "shop1/o.txt", "shop2/o.txt.done", ""},
		{"*/*.txt", "shop1", "done/shop1", "done/shop1/o.txt"},
		{"shop1/*.txt", "shop1/o.txt", "shop1/a/b/c.txt", ""},
	} {
		for _, grown := range []bool{true, false} {
			t.Run(c.to, func(t *testing.T) {
				s := newSite(t)
				s.add("shop1/o.txt", "1\n")
				s.must(os.Chtimes(s.path("shop1"), time.Time{}, s.clock.Add(-time.Hour)))
				s.send(c.pattern, "--exclude", "sent")
				if grown {
					s.add("shop1/o.txt", "2\n")
				}
				s.must(os.MkdirAll(filepath.Dir(s.path(c.to)), 0o700))
				s.rename(c.from, c.to)
				if grown {
					want := "has grown and was moved to " + s.path(cmp.Or(c.found, c.to))
					if result := s.run(c.pattern, "--exclude", "sent"); result.Code != cli.ExitBadInput || !strings.Contains(result.Err, want) {
						t.Fatalf("%+v", result)
					}
				}
				s.send(c.pattern, "--exclude", "sent")
				s.has("1")
			})
		}
	}
}

func TestResume_ReportsUnreadLinesThatWereMovedAndCompressed(t *testing.T) {
	s := newSite(t)
	s.add("shop1/o.txt", "1\n")
	s.send("*/*.txt")
	s.add("shop1/o.txt", "2\n")
	s.must(os.MkdirAll(s.path("sent/shop1"), 0o700))
	s.compress("shop1/o.txt", "sent/shop1/o.txt.gz")
	s.warns("may have grown and become "+s.path("sent/shop1/o.txt.gz"), "*/*.txt")
}
