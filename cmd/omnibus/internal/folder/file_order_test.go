package folder_test

import (
	"fmt"
	"os"
	"strings"
	"testing"
	"time"
)

func TestKeys_KeepTheirOrderOverFiles(t *testing.T) {
	for name, follow := range map[string]bool{"from cron": false, "followed": true} {
		t.Run(name, func(t *testing.T) {
			s := newSite(t)
			var want strings.Builder
			for i := range 12 {
				name, text := fmt.Sprintf("orders-%x.txt", i*5%12), numbered(fmt.Sprint(i))
				if want.WriteString(text); i%4 == 0 {
					name, text = name+".gz", gzipped(text)
				}
				s.add(name, text)
			}
			if follow {
				defer s.follow("", "--fixed-key", "k")()
				s.await(12 * 600)
			} else {
				s.warns("older by its modification time or name", "", "--fixed-key", "k") // the numbers contradict the times
			}
			s.has(want.String())
		})
	}
}

func TestKeys_ChangedFlagsGetOneWarning(t *testing.T) {
	s := newSite(t)
	s.add("a.txt", "k:1\n")
	s.send("", "-K:")
	s.warns(`the last run had --key-separator=":", and this one has no flag for keys`, "")
	s.send("")
}

func TestKeys_WaitForAnOlderFileThatIsNotReady(t *testing.T) {
	t.Run("its name was used before", func(t *testing.T) {
		s := newSite(t)
		s.add("a.txt", "1\n")
		s.send("", "-k", "k")
		s.remove("a.txt")
		s.add("a.txt", "2\n")
		s.add("b.txt", "3\n")
		s.warns("a.txt no longer has the text", "", "-k", "k")
		s.has("1 2 3")
	})
	t.Run("it is a new archive", func(t *testing.T) {
		s := newSite(t)
		s.clock = time.Now().Add(time.Hour) // so that it must settle, however late the command starts
		s.add("a.txt.gz", gzipped("1\n"))
		s.add("b.txt", "2\n")
		defer s.follow("", "-k", "k")()
		s.await(2)
		s.has("1 2")
	})
}

func TestKeys_KeepTheirOrderIfNamesLookRotated(t *testing.T) {
	for _, names := range []string{"z.txt a.txt a-2.txt b.txt", "a-1.txt a.txt b.txt c.txt", "a.txt b.txt a_1.txt c.txt", "a-1.log a.log b.log c.log"} {
		t.Run(names, func(t *testing.T) {
			s := newSite(t)
			for name := range strings.FieldsSeq(names) {
				s.add(name, name+"\n")
			}
			s.send("", "-k", "k")
			s.has(names)
		})
	}
}

func TestAFileThatWasEmptyWaitsForAnOlderOne(t *testing.T) {
	s := newSite(t)
	s.addNow("b.txt", "")
	s.add("a.txt", numbered("a"))
	stop := s.follow("", "--fixed-key", "k", "--rate", "300/s")
	s.await(1)
	s.addNow("b.txt", "b\n")
	s.await(601)
	stop()
	s.has(numbered("a") + "b")
}

func TestAFileWithANumberedNamesakeWaitsForAnOlderOne(t *testing.T) {
	s := newSite(t)
	s.add("a.txt", numbered("a"))
	s.add("b.txt.1", "b1\n")
	s.add("b.txt", "b2\n")
	s.run("", "--fixed-key", "k", "--rate", "600/s")
	s.has(numbered("a") + "b1 b2")
}

func TestKeys_ALogThatWasCompressedLateIsOrderedByItsDate(t *testing.T) {
	s := newSite(t)
	s.add("app-2026-12-31.log", "2\n")
	s.add("app-2026-12-30.log.gz", gzipped("1\n"))
	s.send("", "-k", "k")
	s.has("1 2")
}

func TestKeys_AFileThatArrivesAfterANewerOneIsReported(t *testing.T) {
	for name, hours := range map[string][2]time.Duration{"past": {-2, -1}, "equal": {-1, -1}, "future": {1, 2}} {
		t.Run(name, func(t *testing.T) {
			s, now := newSite(t), time.Now()
			for i, file := range []string{"a.part", "b.txt"} {
				s.add(file, fmt.Sprintln(i))
				s.must(os.Chtimes(s.path(file), now, now.Add(hours[i]*time.Hour)))
			}
			s.send("*.txt", "-k", "k")
			s.rename("a.part", "a.txt")
			s.warns("b.txt, although it is older", "*.txt", "-k", "k")
			s.has("1 0")
		})
	}
}

func TestKeys_ALogThatIsOlderThanItsNumberedFilesIsReported(t *testing.T) {
	for _, numbered := range []string{"app-1.log", "app.log.1"} {
		t.Run(numbered, func(t *testing.T) {
			s := newSite(t)
			s.add("app.log", "1\n")
			s.add(numbered, "2\n")
			s.warns("although it is older", "", "-k", "k")
		})
	}
}

func TestKeys_ArchivesOfALogWithEqualTimesAreOrderedByName(t *testing.T) {
	s, compressed := newSite(t), time.Now().Add(time.Hour)
	for _, number := range []string{"1", "2", "3"} {
		s.add("app-"+number+".log.gz", gzipped(number+"\n"))
		s.must(os.Chtimes(s.path("app-"+number+".log.gz"), compressed, compressed))
	}
	s.send("", "-k", "k")
	s.has("1 2 3")
}

func TestOrder_RotatedFilesWithoutTheirTimesGetAWarning(t *testing.T) {
	for names, want := range map[string]bool{"a.json.1 a.json.2 a.json.3": true, "a.json.2 a.json.1": false, "a.json.001 a.json.002": false} {
		t.Run(names, func(t *testing.T) {
			s := newSite(t)
			for name := range strings.FieldsSeq(names) {
				s.add(name, name+"\n")
			}
			if result := s.run("", "-k", "k"); strings.Contains(result.Err, "is sent first") != want {
				t.Errorf("%+v", result)
			}
			s.has(names)
		})
	}
}

func TestOrder_AnArchiveThatOvertakesAFileGetsAWarning(t *testing.T) {
	for archive, want := range map[string]bool{"job-18.log.gz": true, "job-16.log.gz": false} {
		t.Run(archive, func(t *testing.T) {
			s := newSite(t)
			s.add("job-17.log", "plain\n")
			s.addNow(archive, gzipped("compressed\n"))
			if result := s.run("", "-k", "k"); strings.Contains(result.Err, "the time of its compression") != want {
				t.Errorf("%+v", result)
			}
			s.has("compressed plain")
		})
	}
}

func TestOrder_ATimeInTheFutureGetsAWarning(t *testing.T) {
	s := newSite(t)
	s.add("first.txt", "1\n")
	s.must(os.Chtimes(s.path("first.txt"), time.Time{}, time.Now().Add(8*time.Hour)))
	s.add("second.txt", "2\n")
	s.warns("first.txt has a modification time in the future", "", "-k", "k")
	s.has("2 1")
}
