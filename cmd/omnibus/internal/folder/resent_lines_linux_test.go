package folder_test

import (
	"fmt"
	"strings"
	"testing"
)

func TestLogs_WarnOfARestoredBackupOrAnExcerpt(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct{ file, text, warning string }{
		"short backup":             {"app.log", "b-1\n", "its line 1 is also in"},
		"backup that has grown":    {"app.log", "b-1\nb-2\nc-1\n", "its line 1 is also in"},
		"excerpt of an archive":    {"app.log", "a-2\n", "app.log-20260101.gz"},
		"excerpt with a header":    {"app.log", "id\nb-2\n", "its line 2 is also in"},
		"excerpt with a date name": {"app.log-20260103", "b-2\n", "its line 1 is also in"},
	} {
		t.Run(name, func(t *testing.T) {
			forFileAndPattern(t, func(s *site, argument string) {
				s.add("app.log", "a-1\na-2\na-3\n")
				s.send(argument, catchUp...)
				s.compress("app.log", "app.log-20260101.gz")
				s.add("app.log", "b-1\nb-2\nb-3\n")
				s.send(argument, catchUp...)
				s.rename("app.log", "app.log-20260102")
				s.add(c.file, c.text)
				s.add("app.log", "")
				s.warns(c.warning, argument, catchUp...)
				if want := 6 + strings.Count(c.text, "\n"); len(s.values()) != want {
					s.Errorf("the topic has %q, want %d lines", s.values(), want)
				}
			})
		})
	}
}

func TestLogs_WarnOfABannerOnlyUntilItHasRecurred(t *testing.T) {
	forFileAndPattern(t, func(s *site, argument string) {
		s.add("app.log", "version 1.0\na-1\n")
		s.send(argument, catchUp...)
		s.rename("app.log", "app.log-20260101")
		s.add("app.log", "version 1.0\nb-1\n")
		s.warns("its line 1 is also in", argument, catchUp...)
		s.rename("app.log", "app.log-20260102")
		s.add("app.log", "version 1.0\nc-1\n")
		s.send(argument, catchUp...)
	})
}

func TestLogs_WarnIfAnArchiveFromBeforeTheFirstStartIsSent(t *testing.T) {
	forFileAndPattern(t, func(s *site, argument string) {
		s.add("old/app.log.1", "a-1\n")
		s.add("app.log", "")
		s.warns("rotated before this one are not sent", argument, catchUp...)
		s.remove("old/app.log.1")
		s.addLater("old/app.log.1", "a-1\n")
		s.replace("app.log", "app.log", "b-1\n")
		if result := s.run(argument, catchUp...); !strings.Contains(result.Err, "was there at the first start") {
			s.Errorf("%+v", result)
		}
		s.has("a-1 b-1")
	})
}

func TestLogs_WarnOfARestoredArchiveWhoseOriginalIsGone(t *testing.T) {
	forFileAndPattern(t, func(s *site, argument string) {
		s.add("app.log", "a-1\n")
		s.send(argument, catchUp...)
		for day, line := range []string{"b-1\n", "c-1\n", "d-1\n"} {
			if day == 2 {
				s.remove("app.log-20260101.gz")
			}
			s.compress("app.log", fmt.Sprintf("app.log-2026010%d.gz", day+1))
			s.add("app.log", line)
			s.send(argument, catchUp...)
		}
		s.compress("app.log", "app.log-20260104.gz")
		s.addLater("app.log-20260105", "a-1\n")
		s.addLater("app.log", "e-1\n")
		s.warns("begins like a file that was read", argument, catchUp...)
	})
}

func TestLogs_WarnOfAnEditOfEachLineWithANumberedBackup(t *testing.T) {
	forFileAndPattern(t, func(s *site, argument string) {
		s.add("app.log", numbered("2026-01-31T12:00:00 INFO"))
		s.send(argument, catchUp...)
		s.rename("app.log", "app.log.1")
		s.add("app.log", numbered("2026-01-31T12:00:00 info"))
		s.warns("if it was edited or restored", argument, catchUp...)
	})
}

func TestSpool_WarnsOfACorrectedFileWhoseOriginalIsGone(t *testing.T) {
	t.Parallel()
	for _, name := range []string{"orders.txt", "corrected.txt"} {
		t.Run(name, func(t *testing.T) {
			s := newSite(t)
			s.add("orders.txt", "id\n1\n2\n3\n")
			s.send("")
			s.remove("orders.txt")
			s.add("other.txt", "id\n4\n")
			s.send("")
			s.add(name, "id\n10\n2\n3\n")
			s.warns("an edited copy", "")
		})
	}
}

func TestSpool_WarnsOfABackupThatArrivesWithItsOriginal(t *testing.T) {
	t.Parallel()
	for name, list := range map[string]bool{"folder": false, "list": true} {
		t.Run(name, func(t *testing.T) {
			s := newSite(t)
			s.add("orders.txt.bak", "1\n2\n3\n")
			s.add("orders.txt", "1\n3\n")
			if list {
				s.warns("orders.txt.bak has lines of", "orders.txt", s.path("orders.txt.bak"))
			} else {
				s.warns("orders.txt.bak has lines of", "")
			}
		})
	}
}
