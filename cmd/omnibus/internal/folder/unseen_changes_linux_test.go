package folder_test

import (
	"os"
	"strings"
	"testing"
)

func TestBetweenRuns_AnEmptyLogIsCopiedElsewhereAndFilledAgain(t *testing.T) {
	forFileAndPattern(t, func(s *site, argument string) {
		s.addNow("app.log", "")
		s.send(argument, catchUp...)
		s.addLater("app.log", "copied\n")
		s.must(os.Truncate(s.path("app.log"), 0))
		s.addLater("app.log", "1\n")
		s.warns(refilled, argument, catchUp...)
		s.rename("app.log", "app.log.1")
		s.addLater("app.log", "")
		s.send(argument, catchUp...)
		s.addLater("app.log", "2\n")
		s.send(argument, catchUp...) // app.log.1 shows where rotated files go
		s.has("1 2")
	})
}

func TestBetweenRuns_LogrotateRenamesARecreatedLog(t *testing.T) {
	s := newSite(t)
	s.addNow("app.log", "1\n")
	s.send("*", catchUp...)
	s.rename("app.log", "app.log.1")
	s.addLater("app.log-2026013104.backup", "2\n")
	s.addLater("app.log", "")
	s.warns("is sent as a separate file", "*", catchUp...)
	s.send("*", catchUp...)
	s.has("1 2")
}

func TestBetweenRuns_AnEmptyLogIsFilledAndCompressed(t *testing.T) {
	forFileAndPattern(t, func(s *site, argument string) {
		s.addNow("app.log", "")
		s.send(argument, catchUp...)
		s.addLater("app.log", "1\n")
		s.compress("app.log", "app.log.gz")
		s.run(argument, catchUp...)
		s.has("1")
		s.addLater("app.log", "2\n")
		s.run(argument, catchUp...)
		s.send(argument, catchUp...)
		s.has("1 2")
	})
}

func TestBetweenRuns_ALogIsCompressedWithAnIncompleteLine(t *testing.T) {
	s := newSite(t)
	s.add("app.log", "1\n2")
	s.run("*.log", catchUp...)
	s.compress("app.log", "app.log.gz")
	s.warns("app.log", "*.log", catchUp...)
	s.has("1 2")
	s.add("app.log", "3\n")
	s.run("*.log", catchUp...)
	s.has("1 2 3")
}

func TestBetweenRuns_EachFileWithoutColumnNamesGetsAWarning(t *testing.T) {
	forFileAndPattern(t, func(s *site, argument string) {
		flags := append([]string{"--format", "csv", "--value-json"}, catchUp...)
		s.addNow("app.log", "sku,price\nA1,10\n")
		s.send(argument, flags...)
		for _, text := range []string{"A2,20\n", "customer,age\n"} {
			s.rename("app.log", s.shift("app.log.%d"))
			s.addLater("app.log", text)
			s.warns("counts as data", argument, flags...)
			s.addLater("app.log", "A3,30\n")
			s.send(argument, flags...)
		}
	})
}

func TestBetweenRuns_TheJournalIsNoFormerFolderOfALink(t *testing.T) {
	s := newSite(t)
	s.state = s.path("state")
	s.addNow("logs/app.log", "1\n")
	s.send("logs", catchUp...)
	s.rename("logs", "moved")
	s.must(os.Symlink("moved", s.path("logs")))
	if r := s.run("logs", catchUp...); strings.Contains(r.Err, s.state) {
		t.Errorf("a warning names the journal: %s", r.Err)
	}
	s.has("1")
}

func TestBetweenRuns_TheKindOfRotatedNameChanges(t *testing.T) {
	s := newSite(t)
	s.addNow("app.log", "1\n")
	s.send("*.log", catchUp...)
	s.rename("app.log", "app.log.1")
	s.addLater("app-20260131.log", "2\n")
	s.addLater("app.log", "3\n")
	s.warns("may be out of order", "*.log", catchUp...)
	s.has("1 3", "2")
}

func TestBetweenRuns_AnUnlistedFileIsMovedWithASentOne(t *testing.T) {
	s := newSite(t)
	s.add("a.txt", "1\n")
	s.send("a.txt")
	s.addLater("done/b.txt", "unread\n")
	s.rename("a.txt", "done/a.txt")
	s.add("c.txt", "2\n")
	s.warns("b.txt has text that no run has read", "c.txt")
	s.send("c.txt")
}
