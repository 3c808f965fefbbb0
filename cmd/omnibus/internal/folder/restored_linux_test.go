package folder_test

import (
	"os"
	"strings"
	"testing"
	"time"
)

func TestRestored_AnOldRotatedFileGetsAWarning(t *testing.T) {
	forFileAndPattern(t, func(s *site, argument string) {
		s.addNow("app.log.1", numbered("a"))
		s.addLater("app.log", numbered("b"))
		s.run(argument, catchUp...)
		s.addLater("app.log.3", numbered("old"))
		s.addLater("app.log", "")
		s.rename("app.log.1", "app.log.2")
		s.rename("app.log", "app.log.1")
		s.addLater("app.log", "2\n")
		if result := s.run(argument, catchUp...); !strings.Contains(result.Err, "or restored, its lines are sent twice") {
			s.Errorf("%+v", result)
		}
	})
}

func TestRestored_ACorrectedFileGetsAWarning(t *testing.T) {
	s, flags := newSite(t), []string{"--format", "csv", "--value-json"}
	s.add("orders.csv", "id,name\n1,a\n2,b,c\n")
	s.run("", flags...)
	s.remove("orders.csv")
	s.run("", flags...)
	s.add("orders.csv", "id,name\n1,a\n2,b\n")
	s.warns("had stopped at bad input", "", flags...)
}

func TestRestored_ASentArchiveIsDecompressed(t *testing.T) {
	s := newSite(t)
	s.add("a.txt.gz", gzipped("1\n2\n"))
	s.send("")
	s.clock = s.clock.Add(-time.Second) // gunzip keeps the time
	s.add("a.txt", "1\n2\n")
	s.remove("a.txt.gz")
	s.warns("treated as the same file", "")
	s.add("a.txt", "3\n")
	s.send("")
	s.has("1 2 3")
}

func TestRestored_ADecompressedFileIsNotSentAgainSilently(t *testing.T) {
	for pause := time.Second; pause < 5*time.Second; pause += 300 * time.Millisecond {
		values, messages := followSimulated(t, func(s *site, free func()) {
			free()
			s.add("a.txt", numbered("a"))
			time.Sleep(pause)
			s.compress("a.txt", "a.txt.gz")
			time.Sleep(pause)
			s.addNow("a.txt", numbered("a"))
			s.must(os.Chtimes(s.path("a.txt"), time.Time{}, s.clock))
			s.remove("a.txt.gz")
		})
		if len(values) > len(numbered("a")) && !strings.Contains(messages, "sent twice") {
			t.Errorf("after %v: stored %d bytes with the messages %q", pause, len(values), messages)
		}
	}
}
