package folder_test

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

func TestLogs_NameAnArchiveOfTextThatWasNeverSeen(t *testing.T) {
	for name, text := range map[string]string{"job.log.gz": gzipped("j1\n"), "other.log.Z": "cannot be read", "old/other.log": "o1\n"} {
		t.Run(name, func(t *testing.T) {
			s := newSite(t)
			s.add("app.log", "a1\n")
			s.must(os.Mkdir(s.path("old"), 0o700))
			s.send("*.log", "--olddir", s.path("old"))
			s.addNow(name, text)
			s.addNow("job.log", "j2\n")
			same := time.Now()
			s.must(os.Chtimes(s.path(name), same, same))
			s.must(os.Chtimes(s.path("job.log"), same, same))
			s.warns(s.path(name)+" may have lines", "*.log", "--olddir", s.path("old"))
		})
	}
}

func TestFiles_ReportLinesOfAFileThatGrewAndWasMovedToASubfolder(t *testing.T) {
	s := newSite(t)
	s.add("grown.log", numbered("g"))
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
	for _, pattern := range []string{"*.log", ""} {
		t.Run(pattern, func(t *testing.T) {
			s := newSite(t)
			s.add("app.log", numbered("a"))
			s.send(pattern)
			s.remove("app.log")
			s.run(pattern)
			s.addNow("app.log.1.gz", gzipped(numbered("a")+"more\n"))
			s.addNow("app.log", "next\n")
			s.warns("lines are sent twice\n"+rotatedUnseen, pattern)
		})
	}
}

func TestFiles_NameTheArchiveOfAFileThatGrew(t *testing.T) {
	s := newSite(t)
	s.add("job.log", "j1\n")
	s.send("*.log")
	s.remove("job.log")
	s.addNow("2026/12/job.done.gz", gzipped("j1\nj2\n"))
	s.warns("job.done.gz", "*.log")
}

func TestLogs_WarnIfALogWithEarlierRotationsIsRemoved(t *testing.T) {
	s := newSite(t)
	s.add("app.log", "a1\n")
	s.send("*.log")
	s.rename("app.log", "app.log.1")
	s.add("app.log", "a2\n")
	s.send("*.log")
	s.remove("app.log")
	s.warns("was removed after it was last read", "*.log")
}

func TestLogs_NameEarlierFilesOfANewLogThatLackItsEnding(t *testing.T) {
	for _, name := range []string{"job.bak", "job.2026-01-31", "job-2026-01-31.0.gz"} {
		t.Run(name, func(t *testing.T) {
			s := newSite(t)
			s.add("app.log", "a1\n")
			s.send("*.log")
			s.add(name, "j1\n")
			s.addNow("job.log", "j2\n")
			s.warns(name+" may have lines", "*.log")
		})
	}
}

func TestLogs_ANewLogHasNoRotatedFilesInAnExcludedFolder(t *testing.T) {
	s := newSite(t)
	s.add("app.log", "a1\n")
	s.send("*.log", "--exclude", "other")
	s.addNow("other/job.log.1", "excluded\n")
	s.addNow("job.log", "j1\n")
	s.run("*.log", "--exclude", "other")
	s.has("a1", "j1")
}

func TestLogs_NameEachUnsentFileOnce(t *testing.T) {
	for _, name := range []string{"job.log.1.old", "job.log.host", "job.log.1", "app.log.9", "old-app.log.gz", "done/2026/12/app.log"} {
		t.Run(name, func(t *testing.T) {
			s := newSite(t)
			s.add("app.log", "a1\n")
			s.send("*.log")
			text := "lost\n"
			if strings.HasSuffix(name, ".gz") {
				text = gzipped(text)
			}
			s.addNow(name, text)
			s.must(os.Chtimes(s.path(name), time.Time{}, time.Now().AddDate(-1, 0, 0)))
			s.warns(s.path(name)+" may have lines", "*.log")
			s.send("*.log")
		})
	}
}

func TestLogs_DoNotNameFilesWithKnownText(t *testing.T) {
	s := newSite(t)
	s.add("app.log.bak", numbered("old"))
	s.add("app.log", "a1\na2\n")
	s.send("*.log")
	s.remove("app.log.bak")
	for name, text := range map[string]string{
		"old/app.log.bak.gz": gzipped(numbered("old")), "app.log.orig": "a1\n", "app.log.pos": "6\n", "app.conf": "a=1\n", "next.log.part": "n1\n",
	} {
		s.add(name, text)
	}
	s.send("*.log")
}

func TestLogs_WarnIfALogIsRemovedAfterItsFirstRun(t *testing.T) {
	for text, warning := range map[string]string{"a1\n": "was removed after it was last read", "": "was empty when it was last read"} {
		t.Run(warning, func(t *testing.T) {
			s := newSite(t)
			s.add("app.log", text)
			s.add("other.log", "o1\n")
			s.add("batch-00017.log", "b1\n")
			s.send("*.log")
			s.remove("app.log")
			s.remove("batch-00017.log")
			s.warns(warning, "*.log")
		})
	}
}

func TestFiles_ARunWithoutFollowWarnsIfAFollowedFileIsRemoved(t *testing.T) {
	s := newSite(t)
	s.add("a.txt", "a1\n")
	s.add("b.txt", "b1\n")
	s.send("", catchUp...)
	s.send("")
	s.remove("a.txt")
	s.warns("a.txt was removed after it was last read", "")
}

func TestLogs_NameAnExcludedArchiveOfUnreadText(t *testing.T) {
	s := newSite(t)
	s.add("app.log", "a1\n")
	s.send("", "--exclude", "*.gz")
	s.add("job.log.gz", gzipped("j1\n"))
	s.warns("job.log.gz may have lines", "", "--exclude", "*.gz")
}

func TestLogs_NameAFileThatIsSentAlthoughItDoesNotMatch(t *testing.T) {
	s := newSite(t)
	s.add("app.log", "a1\n")
	s.send("*.log")
	s.addNow("excerpt.log.gz", gzipped("e1\n"))
	s.warns("excerpt.log.gz does not match, but is sent", "*.log")
	s.addNow("job.log.48213", "j1\n")
	s.addNow("job.log", "j2\n")
	s.warns("job.log.48213 does not match, but is sent\n"+rotatedUnseen, "*.log")
}

func TestLogs_NameAFileThatHasOnlyTheBannerOfASentOne(t *testing.T) {
	s := newSite(t)
	s.add("app.log", numbered("banner")+"a1\n")
	s.send("*.log")
	s.add("app.log.bak", numbered("banner")+"a2\n")
	s.warns("app.log.bak may have lines", "*.log")
}

func TestLogs_WarnIfARecentDailyLogIsRemoved(t *testing.T) {
	s := newSite(t)
	s.addNow("app-2026-01-31.log", "a1\n")
	s.clock = time.Now().AddDate(0, 0, -7)
	s.add("app-2026-01-24.log", "b1\n")
	s.send("*.log")
	s.remove("app-2026-01-31.log")
	s.remove("app-2026-01-24.log")
	s.warns("app-2026-01-31.log was removed", "*.log")
}

func TestSpool_DoesNotNameTheArchivesOfForgottenFiles(t *testing.T) {
	s := newSite(t)
	sent := time.Now().Add(30 * time.Minute) // after the first start
	s.clock = sent
	s.add("done/sent.txt", "s1\n")
	s.send("")
	s.remove("done/sent.txt")
	s.clock = sent
	s.add("done/sent.txt.gz", gzipped("text that the inventory no longer has\n"))
	list := filepath.Join(s.state, "files.json")
	text, err := os.ReadFile(list)
	s.must(err)
	s.clock = time.Now().Add(time.Hour)
	s.must(os.WriteFile(list, fmt.Appendf(nil, `{"forgotten":%q,%s`, s.clock.Format(time.RFC3339), text[1:]), 0o600))
	s.add("done/unsent.txt", "u1\n")
	s.warns("unsent.txt may have lines", "")
}

func TestLogs_ACopyInASubfolderBelongsToTheLogBesideIt(t *testing.T) {
	s := newSite(t)
	s.add("web/app.log", numbered("a"))
	s.send("**/*.log")
	for i := range 8 { // folders are checked in any order
		s.addNow(fmt.Sprintf("web/app.log.%d.bak", i), numbered("a")[:10+i])
		s.send("**/*.log")
	}
}

func TestLogs_NameAnUnsentRotatedFileInAnExcludedArchive(t *testing.T) {
	s := newSite(t)
	s.add("a.log", "a1\n")
	s.send("**/*.log", "--exclude", "old")
	s.addNow("old/b.log.1", "b1\n")
	s.addNow("b.log", "b2\n")
	s.warns("b.log.1 may have lines", "**/*.log", "--exclude", "old")
}

func TestLogs_NameTheEarlierFileOfANewLog(t *testing.T) {
	for log, earlier := range map[string]string{"current": "@400000006955112233aabbcc.s.gz", "b.log.1": "b.log.2.gz"} {
		t.Run(log, func(t *testing.T) {
			s := newSite(t)
			flags := []string{"--exclude", "b*.gz"}
			s.add("a.log", "a1\n")
			s.send("{a,b,c}*", flags...)
			s.addNow(earlier, gzipped("b1\n"))
			s.addNow(log, "b2\n")
			s.warns(earlier+" may have lines", "{a,b,c}*", flags...)
		})
	}
}

func TestLogs_NameTheRotatedFileOfALogThatWasNeverSeen(t *testing.T) {
	for _, name := range []string{"b-access-20260131.log", "b-access.1.log", "b-access.Mon.log", "b-access-2026-01-31.log.gz", "archive/b-access-20260131.log.gz"} {
		t.Run(name, func(t *testing.T) {
			s := newSite(t)
			s.add("a-access.log", "a1\n")
			s.send("*-access.log")
			text := "b1\n"
			if filepath.Ext(name) == ".gz" {
				text = gzipped(text)
			}
			s.addNow(name, text)
			s.addNow("b-access-denied.log", "another log\n")
			s.warns(s.path(name)+" may have lines of "+s.path("b-access.log"), "*-access.log")
		})
	}
}
