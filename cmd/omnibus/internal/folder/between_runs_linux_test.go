package folder_test

import (
	"io"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/root"
	"github.com/omnibus-kafka/omnibus/internal/sysfile"
)

// forFileAndPattern runs a test with a bookmark and with a journal.
func forFileAndPattern(t *testing.T, test func(s *site, argument string)) {
	t.Parallel()
	for name, argument := range map[string]string{"file": "app.log", "pattern": "*.log"} {
		t.Run(name, func(t *testing.T) {
			s := newSite(t)
			s.needsCreationTimes()
			test(s, argument)
		})
	}
}

func (s *site) needsCreationTimes() {
	if sysfile.CreationTime(s.dir).IsZero() {
		s.Skip("it needs creation times")
	}
}

// addLater appends to a file after a pause in real time, because creation times cannot be set.
func (s *site) addLater(name, text string) {
	time.Sleep(40 * time.Millisecond)
	s.addNow(name, text)
}

func TestBetweenRuns_ARotatedFileIsEmptied(t *testing.T) {
	forFileAndPattern(t, func(s *site, argument string) {
		s.addNow("app.log", "1\n")
		s.send(argument, catchUp...)
		s.rename("app.log", "app.log.2")
		s.addLater("app.log.1", "2\n")
		s.addLater("app.log", "3\n")
		s.addLater("app.log", "4\n")
		s.must(os.Truncate(s.path("app.log.1"), 0))
		s.warns("app.log.1 is empty, but was truncated", argument, catchUp...)
		s.send(argument, catchUp...)
		s.has("1 3 4")
	})
}

func TestBetweenRuns_ALogIsTruncatedLongAfterItsCopy(t *testing.T) {
	forFileAndPattern(t, func(s *site, argument string) {
		s.addNow("app.log", "1\n")
		s.send(argument, catchUp...)
		s.addLater("app.log.1", "1\n")
		s.send(argument, catchUp...)
		s.addLater("app.log", "2\n")
		s.must(os.Truncate(s.path("app.log"), 0))
		s.addLater("app.log", "3\n")
		s.warns(truncatedAfterCopy+"\nany lines of that log after them", argument, catchUp...)
		s.has("1 3")
	})
}

func TestBetweenRuns_ANewLogIsRotated(t *testing.T) {
	forFileAndPattern(t, func(s *site, argument string) {
		s.run(argument, catchUp...)
		s.addLater("app.log.1", "2\n")
		s.addLater("app.log", "3\n")
		s.warns(rotatedUnseen, argument, catchUp...)
		s.send(argument, catchUp...)
		s.has("2 3")
	})
}

func TestBetweenRuns_ARemovedLogReturnsAndIsRotated(t *testing.T) {
	s := newSite(t)
	s.addNow("app.log", "1\n")
	s.send("*.log")
	s.remove("app.log")
	s.warns("was removed", "*.log")
	s.addLater("app.log.1", "3\n")
	s.addLater("app.log", "4\n")
	s.warns(rotatedUnseen, "*.log")
	s.has("1 3 4")
}

func TestBetweenRuns_ADeploymentIsRolledBack(t *testing.T) {
	forFileAndPattern(t, func(s *site, argument string) {
		argument = "current/log/" + argument
		s.addNow("releases/0/log/app.log", "0\n")
		s.addNow("releases/1/log/app.log", "1\n")
		s.must(os.Symlink("releases/1", s.path("current")))
		s.send(argument, catchUp...)
		s.addLater("releases/2/log/app.log", "2\n")
		s.remove("current")
		s.must(os.Symlink("releases/1", s.path("current")))
		if result := s.run(argument, catchUp...); result.Code != 0 || !strings.Contains(result.Err, "releases/2/log/app.log may have lines") {
			s.Errorf("got %+v", result)
		}
		s.send(argument, catchUp...)
	})
}

func TestBetweenRuns_TheBookmarkIsRestored(t *testing.T) {
	s := newSite(t)
	if sysfile.CreationTime(s.dir).IsZero() {
		t.Skip("it needs creation times")
	}
	s.addNow("app.log", "1\n")
	s.send("app.log")
	backup, err := os.ReadFile(s.state)
	s.must(err)
	s.addLater("app.log", "2\n")
	s.send("app.log")
	s.must(os.WriteFile(s.state, backup, 0o600))
	s.warns("was copied or restored", "app.log")
	s.send("app.log")
}

func TestBetweenRuns_LogsHaveTheSameLongBanner(t *testing.T) {
	forFileAndPattern(t, func(s *site, argument string) {
		banner := numbered("setting")
		s.addNow("app.log", banner)
		s.send(argument, catchUp...)
		s.compress("app.log", "app.log.2.gz")
		s.addLater("app.log", banner+"1\n")
		s.compress("app.log", "app.log.1.gz")
		s.addLater("app.log", "2\n")
		s.run(argument, catchUp...)
		s.has(banner + banner + "1 2")
	})
}

func TestBetweenRuns_ALogGetsMatchingNamesThatNoFollowerKnows(t *testing.T) {
	for _, names := range [][]string{{"app.log.Wed", "app.log.Thu", "app.log.Fri"}, {"2026-01-31-9.log", "2026-01-31-10.log", "2026-02-01-1.log"}} {
		t.Run(names[0], func(t *testing.T) {
			s, want := newSite(t), "first\n"
			s.add("app.log", want)
			s.send("")
			for _, name := range names {
				s.add("app.log", numbered(name))
				s.rename("app.log", name)
				want += numbered(name)
			}
			s.add("app.log", "last\n")
			s.send("")
			s.has(want + "last")
		})
	}
}

func TestBetweenRuns_TheLinkOfALogIsSetBack(t *testing.T) {
	forFileAndPattern(t, func(s *site, argument string) {
		s.addNow("releases/1/log/blue.txt", "1\n")
		s.must(os.Symlink("releases/1/log/blue.txt", s.path("app.log")))
		s.send(argument, catchUp...)
		for _, other := range []string{"releases/1/log/green.txt", "releases/2/log/blue.txt"} {
			s.addLater(other, "2\n")
			s.remove("app.log")
			s.must(os.Symlink("releases/1/log/blue.txt", s.path("app.log")))
			s.addLater("app.log", other+"\n")
			s.warns(other, argument, catchUp...)
		}
	})
}

func TestBetweenRuns_AFileIsRecreatedWithItsTextAndTime(t *testing.T) {
	forFileAndPattern(t, func(s *site, argument string) {
		argument = strings.Replace(argument, ".log", ".txt", 1)
		s.add("app.txt", "1\n")
		s.send(argument)
		s.remove("app.txt")
		s.addLater("app.txt", "1\n")
		s.must(os.Chtimes(s.path("app.txt"), time.Time{}, s.clock))
		s.warns("app.txt", argument)
	})
}

func TestAWarningOnAFullDiskSetsTheExitCode(t *testing.T) {
	forFileAndPattern(t, func(s *site, argument string) {
		full, err := os.OpenFile("/dev/full", os.O_WRONLY, 0)
		s.must(err)
		defer full.Close()
		s.add("app.log.1", "from before the first start\n")
		s.add("app.log", "1\n")
		for _, want := range []int{cli.ExitFatal, cli.ExitOK} {
			factory := &cli.Factory{IO: &cli.IO{Out: io.Discard, Err: full}, Getenv: func(string) string { return "" }}
			if code := root.Execute(s.Context(), factory, s.args(argument, catchUp)); code != want {
				s.Errorf("exit code %d, want %d", code, want)
			}
		}
	})
}

func TestALinkWithoutATargetGetsAWarning(t *testing.T) {
	s := newSite(t)
	s.add("a.txt", "1\n")
	s.must(os.Symlink("elsewhere/b.txt", s.path("b.txt")))
	s.warns("b.txt is a symbolic link without a target", "")
}

func TestBetweenRuns_EachTruncationGetsOneWarning(t *testing.T) {
	forFileAndPattern(t, func(s *site, argument string) {
		s.addNow("app.log", "10:00:00\n")
		s.send(argument, catchUp...)
		for _, day := range []string{"2", "3"} { // the second run finds an empty log
			s.addLater("app.log", day+"\n")
			s.addLater("app.log-2026010"+day, s.read("app.log"))
			s.must(os.Truncate(s.path("app.log"), 0))
			s.warns(truncatedAfterCopy, argument, catchUp...)
			s.send(argument, catchUp...)
		}
		s.has("10:00:00 2 3")
	})
}

func TestBetweenRuns_ADatedFileHidesNoGapInTheNumbers(t *testing.T) {
	forFileAndPattern(t, func(s *site, argument string) {
		s.addNow("app.log", "1\n")
		s.send(argument, catchUp...)
		s.rename("app.log", "app.log.2")
		s.addLater("app.log-20260131", "3\n")
		s.addLater("app.log", "4\n")
		s.warns("no file with the number 1", argument, catchUp...)
	})
}

func TestBetweenRuns_ALogRepeatsTheBannerOfItsArchive(t *testing.T) {
	forFileAndPattern(t, func(s *site, argument string) {
		s.addNow("app.log", "1\n")
		s.send(argument, catchUp...)
		s.rename("app.log", "app.log.2")
		ended := time.Now().Add(10 * time.Millisecond)
		s.addLater("app.log", "started\n2\n")
		s.addLater("app.log.1.gz", gzipped("started\n"))
		s.must(os.Chtimes(s.path("app.log.1.gz"), ended, ended))
		s.run(argument, catchUp...)
		s.has("1 started started 2")
	})
}

func TestBetweenRuns_ThePaddingOfADeletedLogIsNoLoss(t *testing.T) {
	s := newSite(t)
	s.add("app.log", "1\n"+string(make([]byte, 5000)))
	s.send("*.log", catchUp...)
	s.remove("app.log")
	s.warns("was removed after it was last read", "*.log", catchUp...)
}

func TestBetweenRuns_TheFileWithTheNumberZeroIsDeleted(t *testing.T) {
	forFileAndPattern(t, func(s *site, argument string) {
		s.addNow("app.log", "1\n")
		s.send(argument, catchUp...)
		s.rename("app.log", "app.log.0")
		s.addLater("app.log", "2\n")
		s.send(argument, catchUp...)
		s.rename("app.log.0", "app.log.2")
		s.rename("app.log", "app.log.1")
		s.addLater("app.log", "4\n")
		s.warns("no file with the number 0", argument, catchUp...)
	})
}

func TestBetweenRuns_AnEmptyLogIsFollowedByASingleArchive(t *testing.T) {
	forFileAndPattern(t, func(s *site, argument string) {
		s.addNow("app.log", "")
		s.send(argument, catchUp...)
		s.remove("app.log")
		s.addLater("app.log.1.gz", gzipped("2\n"))
		s.addLater("app.log", "3\n")
		s.warns("keep more files", argument, catchUp...)
	})
}

func TestBetweenRuns_AListedLogIsTruncatedAndLosesACopy(t *testing.T) {
	s := newSite(t)
	s.addNow("app.log", numbered("a"))
	s.send("app.log")
	s.addLater("app.log.2", s.read("app.log"))
	s.must(os.WriteFile(s.path("app.log"), []byte("c\n"), 0o600))
	s.warns(truncatedAfterCopy+"\nno file with the number 1", "app.log", s.path("app.log.2"))
	s.send("app.log", s.path("app.log.2"))
}

func TestBetweenRuns_AnUploadWithAnOldTimeIsMovedAway(t *testing.T) {
	s := newSite(t)
	if sysfile.CreationTime(s.dir).IsZero() {
		t.Skip("it needs creation times")
	}
	s.add("a.txt", "1\n")
	s.send("*.txt")
	s.addLater("done/b.txt", "2\n")
	s.must(os.Chtimes(s.path("done/b.txt"), time.Time{}, time.Now().Add(-time.Hour)))
	s.warns("b.txt", "*.txt")
}

func TestBetweenRuns_LateLinesGetAnotherKey(t *testing.T) {
	s := newSite(t)
	s.add("app.log", numbered("a"))
	s.send("", "--path-key")
	s.rename("app.log", "app.log.1")
	s.add("app.log", "b\n")
	s.send("", "--path-key")
	s.add("app.log.1", "late\n")
	s.warns("they are sent late\nhave another key", "", "--path-key")
}

func TestBetweenRuns_AFileIsEmptiedBeforeAFurtherRotation(t *testing.T) {
	forFileAndPattern(t, func(s *site, argument string) {
		s.addNow("app.log", "1\n")
		s.send(argument, catchUp...)
		s.rename("app.log", "app.log.3")
		s.addLater("app.log.2", "2\n")
		s.addLater("app.log.1", "3\n")
		time.Sleep(40 * time.Millisecond)
		s.must(os.Truncate(s.path("app.log.2"), 0))
		s.addLater("app.log.1", "4\n")
		s.addLater("app.log", "5\n")
		s.warns("app.log.2 is empty, but was truncated", argument, catchUp...)
	})
}

func TestBetweenRuns_AnEmptyLogIsFilledEmptiedAndCompressed(t *testing.T) {
	forFileAndPattern(t, func(s *site, argument string) {
		s.addNow("app.log", "1\n")
		s.send(argument, catchUp...)
		s.rename("app.log", "app.log.1")
		s.addLater("app.log", "")
		s.send(argument, catchUp...)
		s.addLater("app.log", "2\n")
		s.must(os.Truncate(s.path("app.log"), 0))
		time.Sleep(40 * time.Millisecond)
		s.rename("app.log.1", "app.log.2")
		s.compress("app.log", "app.log.1.gz")
		s.addLater("app.log", "3\n")
		s.warns("truncated or touched", argument, catchUp...)
	})
}

func TestBetweenRuns_AnUnreadRotatedFileIsRotatedAgain(t *testing.T) {
	t.Parallel()
	for _, names := range [][2]string{{"app-2026-01-30.log", "app-2026-01-31.log"}, {"app-1.log", "app-2.log"}, {"app-old.log", "app-bak.log"}} {
		t.Run(names[1], func(t *testing.T) {
			s := newSite(t)
			s.addNow("app.log", "1\n")
			s.send("app.log", catchUp...)
			s.rename("app.log", names[0])
			s.addLater(names[1]+".1", "2\n")
			s.addLater("app.log", "3\n")
			s.addLater(names[1], "")
			s.warns(names[1]+".1", "app.log", catchUp...)
		})
	}
}

func TestBetweenRuns_AnotherLogGetsNoWarningWhileItIsEmpty(t *testing.T) {
	s := newSite(t)
	s.addNow("app.log", "1\n")
	s.send("app.log", catchUp...)
	s.addLater("app-2.log.1", "a\n")
	s.addLater("app-2.log", "b\n")
	s.send("app.log", catchUp...)
	s.compress("app-2.log.1", "app-2.log.2.gz")
	s.compress("app-2.log", "app-2.log.1.gz")
	s.addNow("app-2.log", "")
	s.send("app.log", catchUp...)
	s.has("1")
}

func TestBetweenRuns_NameANumberedFileThatIsSentWithANewOne(t *testing.T) {
	s := newSite(t)
	s.run("*/result.txt")
	s.addLater("job/result-1.txt", "1\n")
	s.addLater("job/result.txt", "2\n")
	s.warns("result-1.txt does not match, but is sent", "*/result.txt")
	s.has("1 2")
}

func TestBetweenRuns_NameADatedArchiveThatContinuesADeletedSpoolFile(t *testing.T) {
	s := newSite(t)
	text := strings.Repeat(numbered("a"), 20)
	s.addNow("stock.txt", text)
	s.send("")
	s.remove("stock.txt")
	s.addLater("stock-20260131.txt.gz", gzipped(text+"b\n"))
	s.warns("treated as the same log", "")
}

func TestTheFirstStartNamesARotatedFileWithALaterTimeThanItsLog(t *testing.T) {
	s := newSite(t)
	s.add("app.log", "2\n")
	s.add("app.log.1", "1\n")
	s.warns("no earlier run is known", "*.log")
	s.has("2")
}

func TestBetweenRuns_ADecompressedArchiveHidesNoGap(t *testing.T) {
	forFileAndPattern(t, func(s *site, argument string) {
		s.addNow("app.log", "1\n")
		s.send(argument, catchUp...)
		info, err := os.Stat(s.path("app.log"))
		s.must(err)
		s.addLater("app.log.2", "1\n")
		s.must(os.Chtimes(s.path("app.log.2"), time.Time{}, info.ModTime()))
		s.remove("app.log")
		s.addLater("app.log", "3\n") // the log with 2 has expired
		s.compress("app.log", "app.log.1.gz")
		s.addLater("app.log", "4\n")
		s.warns("app.log.2 was decompressed", argument, catchUp...)
		s.send(argument, catchUp...)
		s.has("1 3 4")
	})
}

func TestBetweenRuns_AnEditOfEveryLineWithABackupGetsAWarning(t *testing.T) {
	forFileAndPattern(t, func(s *site, argument string) {
		s.addNow("app.log", numbered("a"))
		s.send(argument, catchUp...)
		s.rename("app.log", "app.log.bak")
		s.addLater("app.log", numbered("b"))
		s.warns("if it was edited", argument, catchUp...)
	})
}

func TestBetweenRuns_ReorderedColumnsHoldAfterARotation(t *testing.T) {
	flags := append([]string{"--format", "csv", "--value-json", "--on-bad-input", "skip"}, catchUp...)
	forFileAndPattern(t, func(s *site, argument string) {
		s.addNow("app.log", "qty,price\n1,10\nprice,qty\n")
		s.run(argument, flags...)
		s.rename("app.log", "app.log.1")
		for _, row := range []string{"20,2\n", "30,3\n"} {
			s.addLater("app.log", row)
			s.run(argument, flags...)
		}
		s.has(`{"qty":"1","price":"10"} {"price":"20","qty":"2"} {"price":"30","qty":"3"}`)
	})
}
