package folder_test

import (
	"os"
	"strings"
	"testing"
	"time"

	"github.com/omnibus-kafka/omnibus/internal/sysfile"
)

func TestLogs_WarnOfAnEditWithABackup(t *testing.T) {
	for _, test := range []struct{ name, pattern, backup, text string }{
		{"short", "*.log", "app.log.bak", "a1\na2\na3\n"},
		{"the backup matches", "", "app.log.bak", "a1\na2\na3\n"},
		{"a rotated name", "*.log", "app.log.20260131", numbered("a")},
	} {
		t.Run(test.name, func(t *testing.T) {
			s := newSite(t)
			s.add("app.log", test.text)
			s.send(test.pattern, catchUp...)
			s.rename("app.log", test.backup)
			_, edited, _ := strings.Cut(test.text, "\n")
			s.add("app.log", edited)
			s.warns("if it was edited or restored, lines are sent twice", test.pattern, catchUp...)
		})
	}
}

// The new log has the beginning of the rotated file, and an earlier modification time.
func TestLogs_ARotatedFileIsNoCopyOfALogFromATemplate(t *testing.T) {
	s := newSite(t)
	s.add("app.log", "banner\n")
	template := s.clock
	s.add("app.log", "a1\n")
	created := sysfile.CreationTime(s.path("app.log"))
	if created.IsZero() {
		t.Skip("the file system has no creation times")
	}
	s.send("*.log", catchUp...)
	s.rename("app.log", "app.log.1")
	for !sysfile.CreationTime(s.path("app.log")).After(created) {
		os.Remove(s.path("app.log"))
		s.addNow("app.log", "banner\n")
	}
	s.must(os.Chtimes(s.path("app.log"), time.Time{}, template))
	s.run("*.log", catchUp...)
	s.add("app.log", "a2\n")
	s.run("*.log", catchUp...)
	s.has("banner a1 banner a2")
}

func TestFiles_AnUnmodifiedFileIsNotSentAgainForALongerCopy(t *testing.T) {
	s := newSite(t)
	s.add("data.txt", numbered("a"))
	s.send("")
	s.add("data.txt.1", numbered("a")+"more\n")
	s.warns("if it is a copy, those lines are sent twice", "")
	if values := s.values(); values[len(values)-1] != "more" {
		t.Errorf("the topic ends with %q, want the end of the copy", values[len(values)-1])
	}
}

func TestLogs_ARenamedLogThatMatchesIsFinishedFirst(t *testing.T) {
	s := newSite(t)
	s.add("app.log", "first\n")
	s.send("*.log", catchUp...)
	rest := strings.Repeat(numbered("a"), 50)
	s.add("app.log", rest)
	s.rename("app.log", "old-app.log")
	s.add("app.log", "last\n")
	s.send("*.log", catchUp...)
	s.has("first " + rest + "last")
}

func TestLogs_NameANewLogThatWasRotatedToASubfolder(t *testing.T) {
	s := newSite(t)
	s.add("app.log", "a1\n")
	s.send("*.log", catchUp...)
	for name, text := range map[string]string{"old/job.log.1": "j1\n", "web/access.log": "w2\n", "web/access.log.1": "w1\n"} {
		s.addNow(name, text)
	}
	s.warns("job.log.1 may have lines", "*.log", catchUp...)
	s.send("*.log", catchUp...)
	s.rename("old/job.log.1", "job.log.1")
	s.warns("job.log.1 does not match, but is sent\n"+rotatedUnseen, "*.log", catchUp...)
	s.has("a1", "j1")
}

func TestLogs_NameFilesThatHadAMatchingNumberBetweenTwoScans(t *testing.T) {
	s := newSite(t)
	s.add("app.log.0", "a1\n")
	s.send("*.log.0", catchUp...)
	s.rename("app.log.0", "app.log.2")
	s.addNow("app.log.1", "a2\n")
	s.addNow("app.log.0", "a3\n")
	if result := s.run("*.log.0", catchUp...); !strings.Contains(result.Err, "app.log.1 may have been") || strings.Contains(result.Err, "app.log.2") {
		t.Errorf("%+v", result)
	}
}

func TestFiles_NameANewFileThatCountsAsACopy(t *testing.T) {
	for name, between := range map[string]func(*site){
		"the original exists":   func(*site) {},
		"it has grown":          func(s *site) { s.add("orders.txt", "more\n"); s.run("") },
		"it is deleted":         func(s *site) { s.remove("orders.txt") },
		"it was deleted before": func(s *site) { s.remove("orders.txt"); s.run("") },
	} {
		t.Run(name, func(t *testing.T) {
			s := newSite(t)
			s.add("orders.txt", numbered("a"))
			s.send("")
			between(s)
			s.add("orders.txt.1", numbered("a"))
			if result := s.run(""); !strings.Contains(result.Err, "orders.txt.1") {
				t.Errorf("%+v", result)
			}
		})
	}
}

func TestFiles_WarnOfACorrectedCopy(t *testing.T) {
	s := newSite(t)
	s.add("orders.txt", numbered("a")+"wrong\n")
	s.send("")
	s.add("corrected.txt", numbered("a")+"right\n")
	s.warns("if it is a copy, those lines are sent twice", "")
}

func TestLogs_WarnOfARotatedFileThatWasSentUnderATemporaryName(t *testing.T) {
	s := newSite(t)
	s.add("app.log", "a1\n")
	s.send("")
	s.rename("app.log", "app.log.2026-01-31.0837.tmp")
	s.add("app.log", "a2\n")
	s.send("")
	s.remove("app.log.2026-01-31.0837.tmp")
	s.add("app.log.2026-01-31.0.gz", gzipped("a1\n"))
	s.add("app.log", "a3\n")
	s.compress("app.log", "app.log.2026-01-31.1.gz")
	s.add("app.log", "a4\n")
	if result := s.run(""); !strings.Contains(result.Err, "sent twice") {
		s.has("a1 a2 a3 a4")
	}
}

func TestLogs_WarnOfALogThatReturnsAsARotatedFile(t *testing.T) {
	s := newSite(t)
	s.add("app.log", "a1\n")
	if sysfile.CreationTime(s.path("app.log")).IsZero() {
		t.Skip("the file system has no creation times")
	}
	s.send("*.log")
	s.rename("app.log", "../away")
	s.run("*.log")
	s.rename("../away", "app.log.1")
	s.add("app.log.1", "a2\n")
	s.add("app.log", "a3\n")
	s.warns("up to 1 lines are sent twice", "*.log")
}

func TestLogs_SendAMatchingFileThatTheFollowerLeavesOut(t *testing.T) {
	s := newSite(t)
	s.add("app.log", "a1\n")
	s.send("*.log", catchUp...)
	s.add("app.log.1", "a1\n")
	s.must(os.Truncate(s.path("app.log"), 0))
	s.add("app.log", "b1\n")
	s.rename("app.log", "app-20260131.log")
	s.add("app.log", "a2\n")
	s.run("*.log", catchUp...)
	s.has("a1 a2", "b1")
}

func TestLogs_SendACompressedFileWithTheNameOfAPlainOne(t *testing.T) {
	s := newSite(t)
	s.add("app.log", "a1\n")
	s.send("*.log", catchUp...)
	s.compress("app.log", "app.log.2.gz")
	s.add("app.log.1.gz", gzipped("a2\n"))
	s.add("app.log.1", "a3\n")
	s.add("app.log", "a4\n")
	s.send("*.log", catchUp...)
	s.has("a1 a2 a3 a4")
}

func TestFiles_NameACompressedFileThatCountsAsAnotherOne(t *testing.T) {
	s := newSite(t)
	s.add("part-1.txt", "a1\n")
	s.send("")
	s.compress("part-1.txt", "part-2.txt.gz")
	s.warns("treated as its compressed form", "")
}

func TestFiles_RotatedDeadLettersAreNoInput(t *testing.T) {
	s := newSite(t)
	s.add("app.log", "a1\n")
	s.add("bad.log.1.gz", gzipped("letter\n"))
	s.warns("bad.log.1.gz is not sent", "", "--on-bad-input", "dlq", "--dlq", s.path("bad.log"))
	s.send("", "--on-bad-input", "dlq", "--dlq", s.path("bad.log"), "--exclude", "bad.log.*")
	s.has("a1")
}

func TestLogs_WarnOfARotatedFileThatWasReplacedWithTheSameText(t *testing.T) {
	s := newSite(t)
	s.add("app.log", "ok\n")
	s.send("*.log", catchUp...)
	s.rename("app.log", "app.log.1")
	s.add("app.log", "")
	s.send("*.log", catchUp...)
	s.add("next", "ok\n")
	s.rename("next", "app.log.1")
	s.warns("its first 3 bytes are missing", "*.log", catchUp...)
}

func TestFiles_NameANumberedCompressedFileWithTheTextOfADeletedOne(t *testing.T) {
	s := newSite(t)
	s.add("orders.txt", "a1\n")
	s.send("")
	s.add("orders-1.txt.gz", gzipped("a1\n"))
	s.remove("orders.txt")
	s.warns("orders-1.txt.gz", "")
}

func TestLogs_ACompressedCopyIsExcludedOrNamed(t *testing.T) {
	s := newSite(t)
	s.add("app.log", "a1\n")
	s.send("*.log")
	s.addNow("before-upgrade.log.gz", gzipped("a1\n"))
	s.send("*.log", "--exclude", "*.gz")
	s.has("a1")
	s.warns("if it is a copy, those lines are sent twice", "*.log")
}

func TestLogs_WarnOfARecordThatARotationSplits(t *testing.T) {
	for warning, c := range map[string]struct {
		old, next string
		flags     []string
	}{
		"was incomplete when the file was rotated": {"hal", "f\n", nil},
		"continues an earlier record":              {"E2\n", " at\n", []string{"--record-start", "^E"}},
	} {
		t.Run(warning, func(t *testing.T) {
			s := newSite(t)
			s.add("app.log", "E1\n")
			s.send("*.log", c.flags...)
			s.add("app.log", c.old)
			s.rename("app.log", "app.log.1")
			s.add("app.log", c.next)
			s.warns(warning, "*.log", c.flags...)
		})
	}
}

func TestSpool_WarnsIfItsFolderWasReplaced(t *testing.T) {
	s := newSite(t)
	s.add("today/a.txt", "a1\n")
	s.send("today")
	s.add("today/b.txt", "late\n")
	s.rename("today", "yesterday")
	s.add("today/c.txt", "c1\n")
	s.warns("is another folder than at the last scan", "today")
	s.send("today")
}
