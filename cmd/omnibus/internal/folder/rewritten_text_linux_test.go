package folder_test

import (
	"os"
	"strings"
	"testing"
	"time"
)

func TestRewritten_ARotatedFileThatKeepsItsSizeAndTimeIsSent(t *testing.T) {
	for _, name := range []string{"app.log.1", "app.log.2"} {
		t.Run(name, func(t *testing.T) {
			s := newSite(t)
			s.add("app.log", "a1\na2\n")
			s.send("")
			s.rename("app.log", "app.log.1")
			s.add("app.log", "b1\n")
			s.send("")
			s.must(os.Chmod(s.path("app.log.1"), 0o400))
			s.must(os.Chmod(s.path("app.log.1"), 0o600))
			s.send("")
			s.overwrite("app.log.1", "c1\nc2\n")
			s.rename("app.log.1", "moving")
			s.rename("moving", name)
			if result := s.run(""); !strings.Contains(result.Err, "other text than was sent") {
				t.Errorf("%+v", result)
			}
			s.send("")
			s.has("a1 a2 b1 c1 c2")
		})
	}
}

func TestRewritten_TheSameTextIsReportedWhereverTheFileIsNow(t *testing.T) {
	const text = "10:00:00\n"
	for name, test := range map[string]struct {
		log, argument string
		move          func(*site)
	}{
		"rotated":                  {"app.log", "*.log", func(s *site) { s.rename("app.log", "app.log.1"); s.add("app.log", "") }},
		"compressed":               {"app.log", "*.log", func(s *site) { s.compress("app.log", "app.log.1.gz"); s.add("app.log", "") }},
		"rotated, with a bookmark": {"app.log", "app.log", func(s *site) { s.rename("app.log", "app.log.1"); s.add("app.log", "") }},
		"archived":                 {"a.txt", "*.txt", func(s *site) { s.rename("a.txt", "done/a.txt") }},
		"archived and compressed":  {"a.txt", "*.txt", func(s *site) { s.compress("a.txt", "done/a.txt.gz") }},
	} {
		for _, overwritten := range []bool{false, true} {
			t.Run(name, func(t *testing.T) {
				s := newSite(t)
				s.needsCreationTimes()
				s.must(os.Mkdir(s.path("done"), 0o700))
				s.add(test.log, text)
				s.send(test.argument, catchUp...)
				if overwritten {
					s.must(os.Truncate(s.path(test.log), 0))
					s.add(test.log, text)
				}
				test.move(s)
				if result := s.run(test.argument, catchUp...); strings.Contains(result.Err, "overwritten with the same text") != overwritten {
					t.Errorf("overwritten: %v, but %+v", overwritten, result)
				}
				s.send(test.argument, catchUp...)
			})
		}
	}
}

// The result would be the same if the log had been deleted with its unread lines, and the next one had begun with the same banner.
func TestRewritten_ATextWithoutATimeDoesNotIdentifyAnArchive(t *testing.T) {
	for banner, warns := range map[string]bool{"started-v1.2": true, "2026-01-31T10:00:00-started": false, "1769853600-started": false} {
		t.Run(banner, func(t *testing.T) {
			s := newSite(t)
			s.add("app.log", banner+"\n")
			s.send("*.log")
			s.add("app.log", "a\n")
			s.compress("app.log", "app.log.1.gz")
			s.add("app.log", "")
			if result := s.run("*.log"); strings.Contains(result.Err, "although it is a different file") != warns {
				t.Errorf("%+v", result)
			}
			s.has(banner + " a")
		})
	}
}

func TestFollow_RepeatsAWarningForTheNextFileOfALog(t *testing.T) {
	_, messages := followPattern(t, "*.log", func(s *site, _ *fullJournal) {
		for _, rotated := range []string{"app.log-20260101", "app.log-20260102"} {
			s.add("app.log", rotated+"\nincomplete")
			time.Sleep(15 * time.Second)
			s.rename("app.log", rotated)
		}
	})
	if strings.Count(messages, "is not terminated") != 2 {
		t.Errorf("the messages are %q", messages)
	}
}
