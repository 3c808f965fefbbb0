package folder_test

import (
	"fmt"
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
		if result := s.run(argument, catchUp...); !strings.Contains(result.Err, "was there at the first start") {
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

func TestLogs_IgnoreTheOlddirOfAnotherInstance(t *testing.T) {
	s := newSite(t)
	s.add("shop-8080/app.log", "1\n")
	s.must(os.Mkdir(s.path("shop-8080/old"), 0o755))
	s.send("shop-8080/*.log", "--olddir", s.path("shop-8080/old"))
	s.rename("shop-8080/app.log", "shop-8080/old/app.log.1")
	s.add("shop-8081/old/app.log.1", "other\n")
	s.add("shop-8081/app.log", "")
	s.add("shop-8080/app.log", "2\n")
	s.send("shop-8080/*.log", "--olddir", s.path("shop-8080/old"))
	s.has("1 2")
}

func TestLogs_WarnOfLateLinesInAFileThatTheFollowerNoLongerChecks(t *testing.T) {
	s := newSite(t)
	s.needsCreationTimes()
	s.add("app.log", "0\n")
	s.send("")
	for day := 1; day <= 6; day++ {
		s.rename("app.log", fmt.Sprint("app.log-2026010", day))
		s.add("app.log", fmt.Sprintln(day))
	}
	s.send("")
	s.add("app.log-20260101", "late\n")
	s.warns("they are sent late", "")
	s.has("0 1 2 3 4 5 6 late")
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

func TestLogs_WarnIfRotatedFilesGetTheirOwnKeys(t *testing.T) {
	s := newSite(t)
	s.add("app.log.2", "1\n")
	s.add("app.log.1", "2\n")
	s.warns("with their own paths as keys", "", "--path-key")
	s.has("1 2")
}

func TestLogs_WarnIfANumberedFileGetsThePathOfAnEmptyLog(t *testing.T) {
	s := newSite(t)
	s.add("app.log", "")
	s.send("*.log")
	s.addLater("app.1.log", "1\n")
	s.addLater("app.log", "2\n")
	if result := s.run("*.log"); !strings.Contains(result.Err, "app.1.log counts as a rotated file") {
		t.Errorf("%+v", result)
	}
	s.has("1", "2")
}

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
	s.warns("although it was modified later", "")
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
