package folder_test

import (
	"os"
	"strings"
	"testing"
)

func TestLogs_NameAnArchiveOfTextThatWasNeverSeen(t *testing.T) {
	for name, text := range map[string]string{"job.log.gz": gzipped("j1\n"), "other.log.xz": "cannot be read", "old/other.log": "o1\n"} {
		t.Run(name, func(t *testing.T) {
			s := newSite(t)
			s.add("app.log", "a1\n")
			s.send("*.log", "--olddir", s.path("old"))
			s.addNow(name, text)
			s.addNow("job.log", "j2\n")
			s.warns(s.path(name)+" may have lines", "*.log", "--olddir", s.path("old"))
		})
	}
}

func TestFiles_ReportLinesOfAFileThatGrewAndWasMovedToASubfolder(t *testing.T) {
	s := newSite(t)
	s.add("grown.log", "g1\n")
	s.add("complete.log", "c1\n")
	s.send("*.log")
	s.add("grown.log", "g2\n")
	s.must(os.Mkdir(s.path("done"), 0o700))
	s.rename("grown.log", "done/grown.log")
	s.rename("complete.log", "done/complete.log")
	if result := s.run("*.log"); result.Code != 4 || !strings.Contains(result.Err, s.path("done/grown.log")) || strings.Contains(result.Err, "complete.log") {
		t.Errorf("%+v", result)
	}
}

func TestLogs_WarnOfALogThatReturnsCompressed(t *testing.T) {
	s := newSite(t)
	s.add("app.log", numbered("a"))
	s.send("*.log")
	s.remove("app.log")
	s.run("*.log")
	s.addNow("app.log.1.gz", gzipped(numbered("a")+"more\n"))
	s.addNow("app.log", "next\n")
	s.warns("if it is a copy, those lines are sent twice", "*.log")
}
