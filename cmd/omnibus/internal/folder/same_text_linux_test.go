package folder_test

import (
	"os"
	"strings"
	"testing"
	"time"
)

func TestLogs_WarnIfALaterArchiveRepeatsTheWholeText(t *testing.T) {
	forFileAndPattern(t, func(s *site, argument string) {
		s.add("app.log", "backup ok\n")
		s.send(argument, catchUp...)
		s.compress("app.log", "app.log.1.gz")
		s.send(argument, catchUp...)
		s.remove("app.log.1.gz")
		s.add("app.log", "backup ok\n")
		s.compress("app.log", "app.log.1.gz")
		s.warns("is treated as the same log", argument, catchUp...)
	})
}

func TestSpool_WarnsIfANewArchiveRepeatsADeletedOne(t *testing.T) {
	s := newSite(t)
	s.add("o.txt", "tea\n")
	s.send("")
	s.compress("o.txt", "o.txt.gz")
	s.run("")
	s.remove("o.txt.gz")
	s.run("")
	s.add("o.txt", "tea\n")
	s.compress("o.txt", "o.txt.gz")
	s.warns("although it has another modification time", "")
}

func TestSpool_WarnsIfAnOlderArchiveRepeatsADeletedFile(t *testing.T) {
	s := newSite(t)
	s.add("o.txt", "tea\n")
	s.send("")
	s.remove("o.txt")
	s.send("")
	s.clock = s.clock.Add(-time.Hour)
	s.add("o.txt.gz", gzipped("tea\n"))
	s.warns("although it has another modification time", "")
}

func TestSpool_WarnsIfARewrittenFileReturnsUnderAnotherName(t *testing.T) {
	s := newSite(t)
	s.needsCreationTimes()
	s.addNow("stage/x", "tea\n")
	s.must(os.Link(s.path("stage/x"), s.path("first.log")))
	stop := s.follow("*.log")
	s.await(1)
	s.remove("first.log")
	s.awaitScans()
	stop()
	s.must(os.WriteFile(s.path("stage/x"), []byte("tea\n"), 0o600))
	s.must(os.Link(s.path("stage/x"), s.path("second.log")))
	if result := s.run("*.log"); !strings.Contains(result.Err, "was touched, or overwritten with the same text") {
		t.Errorf("%+v", result)
	}
}

func TestSpool_WarnsIfASentFileReturnsUnderAnotherName(t *testing.T) {
	s := newSite(t)
	s.add("a.txt", "1\n")
	s.send("")
	s.must(os.Mkdir(s.path("kept"), 0o700))
	s.rename("a.txt", "kept/a.txt")
	s.warns(subfoldersOmitted, "")
	s.rename("kept/a.txt", "b.txt")
	s.warns("is not sent again up to line 1", "")
	s.has("1")
}

func TestLogs_DoNotCallARotatedFileACopyThatWasSent(t *testing.T) {
	s := newSite(t)
	s.add("a.log.1", "ok\n")
	s.add("a.log", "ok\n")
	if result := s.run(""); strings.Contains(result.Err, "the name of its copy") {
		t.Errorf("%+v", result)
	}
	s.has("ok ok")
}

func TestSpool_WarnsOfAnOlderArchiveWithTheTextOfASentFile(t *testing.T) {
	s := newSite(t)
	s.add("a.txt", "1\n")
	s.send("")
	s.clock = s.clock.Add(-time.Hour)
	s.add("a.txt.gz", gzipped("1\n"))
	s.warns("although it has another modification time", "")
}

func TestCopyTruncate_ACopyIsSkippedWhileTheLogIsStillEmpty(t *testing.T) {
	for _, name := range []string{"app.1.log", "app.1.log.gz"} {
		t.Run(name, func(t *testing.T) {
			s := newSite(t)
			s.addNow("app.log", "first\n")
			stop := s.follow("*.log*")
			s.await(1)
			s.addNow("app.log", numbered("a")) // its session stays
			s.await(601)
			s.addNow("app.1.log", s.read("app.log"))
			s.must(os.Truncate(s.path("app.log"), 0))
			if name != "app.1.log" {
				s.compress("app.1.log", name)
			}
			for i, other := range []string{"w", "x", "y", "z"} { // each needs a scan
				s.add(other+".log", other+"\n")
				s.await(602 + i)
			}
			s.addNow("app.log", "next\n")
			s.await(606)
			stop()
			s.has("first "+numbered("a")+"next", "w x y z")
		})
	}
}
