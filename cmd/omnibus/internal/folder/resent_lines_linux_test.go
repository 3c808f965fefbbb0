package folder_test

import (
	"os"
	"strings"
	"testing"
	"time"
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
		if result := s.run(argument, catchUp...); !strings.Contains(result.Err, "from before the first start, but has a later modification time") {
			s.Errorf("%+v", result)
		}
		s.has("a-1 b-1")
	})
}

func TestOrder_WarnsOfEqualTimesUnlessNumbersDecide(t *testing.T) {
	t.Parallel()
	for names, warns := range map[string]bool{
		"created.txt cancelled.txt":     true,
		"31-01-2026.txt 01-02-2026.txt": true,
		"app.log.1 app.log.2":           true,
		"app.log.1 app.log.2 app.log":   true,
		"part-9.txt part-10.txt":        false,
		"2026-01-31.txt 2026-02-01.txt": false,
	} {
		t.Run(names, func(t *testing.T) {
			s, modified := newSite(t), time.Now().Add(-time.Hour)
			for name := range strings.FieldsSeq(names) {
				s.add(name, "k,"+name+"\n")
				s.must(os.Chtimes(s.path(name), modified, modified))
			}
			if result := s.run("", "--key-separator", ","); strings.Contains(result.Err, "has the same modification time") != warns {
				t.Errorf("%+v, want a warning: %t", result, warns)
			}
			s.has(strings.Fields(names)...)
		})
	}
}
