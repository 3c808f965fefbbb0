package folder_test

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestQuietLog_ADeletedCopyGetsOneWarning(t *testing.T) {
	t.Parallel()
	for _, mode := range []string{"file", "pattern", "list"} {
		for removed, want := range map[string]string{"app.log.1": "no file with the number 1", "app.log.1 app.log.2": "all its rotated files"} {
			t.Run(mode+" "+removed, func(t *testing.T) {
				s := newSite(t)
				s.needsCreationTimes()
				run := func() string {
					argument, more := "app.log", catchUp
					switch mode {
					case "pattern":
						argument = "*.log"
					case "list":
						more, _ = filepath.Glob(s.path("app.log.*"))
					}
					return s.run(argument, more...).Err
				}
				rotate := func(line string) {
					s.addLater("app.log", line)
					s.addLater("app.log.1", s.read("app.log"))
					s.must(os.Truncate(s.path("app.log"), 0))
					s.addLater("app.log", "header\n")
				}
				s.addNow("app.log", "header\n1\n")
				run()
				rotate("2\n")
				run()
				s.addLater("app.log", "")
				s.rename("app.log.1", "app.log.2")
				rotate("3\n")
				for name := range strings.FieldsSeq(removed) {
					s.remove(name)
				}
				s.addLater("app.log", "4\n")
				if first, second := run(), run(); !strings.Contains(first, want) || second != "" {
					t.Errorf("got %q and then %q, want %q once", first, second, want)
				}
			})
		}
	}
}

func TestLogs_IgnoreTheArchivesOfAnEmptyLog(t *testing.T) {
	s := newSite(t)
	s.add("app.log", "1\n")
	s.send("")
	for day, text := range []string{"2\n", "", "", "3\n"} {
		s.compress("app.log", fmt.Sprintf("app.log-2026010%d.gz", day+1))
		s.addLater("app.log", text)
		s.send("")
	}
	s.has("1 2 3")
}

func TestQuietLog_WarnsIfItsOnlyCopyWasReplaced(t *testing.T) {
	for _, name := range []string{"app.log.1", "app.1.log"} { // the second one matches, and so has its own entry
		t.Run(name, func(t *testing.T) {
			s := newSite(t)
			rotate := func() {
				s.must(os.RemoveAll(s.path(name)))
				s.addLater(name, s.read("app.log"))
				s.must(os.Truncate(s.path("app.log"), 0))
			}
			s.addNow("app.log", "old\n")
			rotate()
			s.run("*.log")
			s.addLater("app.log", "lost\n")
			rotate()
			rotate()
			if result := s.run("*.log"); !strings.Contains(result.Err, "all rotated files of that time are gone") {
				t.Errorf("%+v", result)
			}
			s.send("*.log")
		})
	}
}
