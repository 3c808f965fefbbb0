package folder_test

import (
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/clitest"
	"github.com/omnibus-kafka/omnibus/internal/testutil"
)

var catchUp = []string{"--follow", "--exit-at-end"}

// shift makes room for the first of the numbered files.
func (s *site) shift(format string) string {
	for n := 9; n > 0; n-- {
		os.Rename(s.path(fmt.Sprintf(format, n)), s.path(fmt.Sprintf(format, n+1)))
	}
	return fmt.Sprintf(format, 1)
}

var rotations = map[string]func(*site){
	"rename":   func(s *site) { s.rename("app.log", s.shift("app.log.%d")) },
	"infix":    func(s *site) { s.rename("app.log", s.shift("app.%d.log")) },
	"compress": func(s *site) { s.compress("app.log", s.shift("app.log.%d.gz")) },
	"dated":    func(s *site) { s.compress("app.log", s.clock.Format("app-2006-01-02-150405.log.gz")) },
	"olddir":   func(s *site) { os.Mkdir(s.path("old"), 0o700); s.rename("app.log", s.shift("old/app.log.%d")) },
	"copytruncate": func(s *site) {
		s.add(s.shift("app.log.%d"), s.read("app.log"))
		s.must(os.Truncate(s.path("app.log"), 0))
	},
	"copytruncate with extension": func(s *site) {
		s.add(s.shift("app.%d.log"), s.read("app.log"))
		s.must(os.Truncate(s.path("app.log"), 0))
	},
	"delaycompress": func(s *site) {
		if first := s.shift("app.log.%d.gz"); !s.isMissing("app.log.1") {
			s.compress("app.log.1", strings.Replace(first, "1", "2", 1))
		}
		s.rename("app.log", "app.log.1")
	},
}

func (s *site) isMissing(name string) bool {
	_, err := os.Stat(s.path(name))
	return err != nil
}

func TestRotation_EachLineOnceWhetherRotatedFilesMatchOrNot(t *testing.T) {
	for name, rotate := range rotations {
		for _, pattern := range []string{"**", "*.log", "app.log*"} {
			if testing.Short() && (pattern != "**" || name != "delaycompress") {
				continue
			}
			t.Run(name+" "+pattern, func(t *testing.T) {
				s, all := newSite(t), ""
				write := func(text string) { s.add("app.log", text); all += text }
				write("10:00:00\n")
				s.send(pattern, catchUp...)
				write("a2\n")
				rotate(s)
				write(numbered("b"))
				rotate(s)
				write("10:00:01\n")
				sendRotated := s.send
				if strings.HasPrefix(name, "copytruncate") {
					sendRotated = func(pattern string, flags ...string) { s.warns(truncatedAfterCopy, pattern, flags...) }
				}
				sendRotated(pattern, catchUp...)
				s.has(all)
				rotate(s)
				sendRotated(pattern, catchUp...)
				write("d1\n")
				s.send(pattern)
				s.has(all)
			})
		}
	}
}

func TestRotation_OneFileThatWasNotFollowedContinuesAsAdvised(t *testing.T) {
	for name, rotate := range rotations {
		t.Run(name, func(t *testing.T) {
			s := newSite(t)
			s.add("app.log", "a1\n")
			s.send("app.log")
			s.add("app.log", "a2\n")
			rotate(s)
			s.add("app.log", "a3\n")
			if result := s.run("app.log"); result.Code != cli.ExitOK && !strings.Contains(result.Err, "use --follow --exit-at-end") {
				t.Fatalf("%+v", result)
			}
			if result := s.run("app.log", catchUp...); result.Code != cli.ExitOK {
				t.Fatalf("%+v", result)
			}
			s.has("a1 a2 a3")
		})
	}
}

func TestRotation_MatchingHistoryIsSentFirst(t *testing.T) {
	for pattern, want := range map[string]string{"": "a b c", "*.log": "c"} {
		t.Run(pattern, func(t *testing.T) {
			s := newSite(t)
			s.add("app.log.2.gz", gzipped("a\n"))
			s.add("app.log.1", "b\n")
			s.add("app.log", "c\n")
			if r := s.run(pattern); r.Code != 0 || strings.Contains(r.Err, "found 2") != (want == "c") {
				t.Errorf("%+v", r)
			}
			rotations["delaycompress"](s)
			s.send(pattern)
			s.has(want)
		})
	}
}

func TestRotation_ALogThatWasCreatedAndRotatedBetweenRuns(t *testing.T) {
	s := newSite(t)
	s.send("*.log")
	s.clock = time.Now()
	s.add("app.log.2.gz", gzipped("a1\n"))
	s.add("app.log.1", "a2\n")
	s.add("web.log.1", "w1\n")
	s.add("web.log", "w2\n")
	s.warns("app.log.1 does not match, but is sent\napp.log "+rotatedUnseen+"\nweb.log "+rotatedUnseen, "*.log")
	s.add("app.log", "a3\n")
	s.send("*.log")
	s.has("a1 a2 a3", "w1 w2")
}

func TestRotation_AnEmptyCompressedFileHidesNoLaterOne(t *testing.T) {
	for name, known := range map[string]bool{"known log": true, "new log": false} {
		t.Run(name, func(t *testing.T) {
			s := newSite(t)
			if known {
				s.add("app.log", "")
			}
			s.send("*.log")
			s.clock = time.Now()
			s.add("app.log", "a2\n")
			s.add("app.log.2.gz", gzipped(""))
			s.add("app.log.1.gz", gzipped("a1\n"))
			s.add("app.log", "a3\n")
			if known { // an archive before these may have expired
				s.warns(truncatedAfterCopy+"\nall rotated files of that time are gone", "*.log")
			} else {
				s.warns(rotatedUnseen, "*.log")
			}
			s.send("*.log")
			s.has("a1 a2 a3")
		})
	}
}

func TestRotation_ADeletedLogKeepsItsKeyIfOnlyItsRotatedFilesAreSeen(t *testing.T) {
	s := newSite(t)
	s.add("app.log", "a1\n")
	s.send("*", "--path-key")
	s.rename("app.log", "app.log.1")
	s.add("app.log", "a2\n")
	s.send("*", "--path-key")
	s.remove("app.log")
	s.warns("was removed", "*", "--path-key")
	s.rename("app.log.1", "app.log.3")
	s.add("app.log.2", "a3\n")
	s.add("app.log.1", "a4\n")
	s.send("*", "--path-key")
	s.has("a1 a2 a3 a4")
	for _, record := range s.cluster.Records("t")[0] {
		if string(record.Key) != s.path("app.log") {
			t.Errorf("%s has the key %s", record.Value, record.Key)
		}
	}
}

func TestRotation_SeparateLogsWithTheNamesOfRotatedFiles(t *testing.T) {
	s := newSite(t)
	s.add("worker.log", "a1\n")
	s.add("worker-1.log", "b1\n")
	s.add("data", "d1\n")
	s.send("", catchUp...)
	s.add("worker-2.log", "c1\n")
	s.add("data.1", "e1\n")
	s.send("", catchUp...)
	for i, name := range []string{"worker.log", "worker-1.log", "worker-2.log"} {
		s.add(name, fmt.Sprintf("%c2\n", 'a'+i))
		s.rename(name, name+".1")
		s.add(name, fmt.Sprintf("%c3\n", 'a'+i))
	}
	s.send("", catchUp...)
	s.has("a1 a2 a3", "b1 b2 b3", "c1 c2 c3", "d1", "e1")
}

func TestRotation_ANumberedLogBesideAPlainOne(t *testing.T) {
	for _, c := range []struct{ second, rotated, ending string }{
		{"worker-2", "-2026-12-2%d", ""}, {"worker.2", ".2026122%d", ".gz"}, {"worker_8080", "-2%d-12-2026", ""}, {"worker-2", ".%d", ""},
	} {
		t.Run(c.second+c.rotated, func(t *testing.T) {
			s := newSite(t)
			var texts [2]string
			write := func(step string) {
				for i, log := range []string{"worker", c.second} {
					s.add(log+".log", numbered(log+step))
					texts[i] += numbered(log + step)
				}
			}
			for day := range 3 {
				write(fmt.Sprint("a", day))
				s.send("*.log")
				write(fmt.Sprint("b", day))
				for _, log := range []string{"worker", c.second} {
					name := log + fmt.Sprintf(c.rotated, day+1) + ".log"
					if s.rename(log+".log", name); c.ending != "" {
						s.compress(name, name+c.ending)
					}
				}
			}
			write("c")
			s.send("*.log")
			s.has(texts[:]...)
		})
	}
}

func TestRotation_ANumberedLogThatIsRotatedToASubfolder(t *testing.T) {
	for _, second := range []string{"app-2.log", "app_8080.log", "app.1.log"} {
		t.Run(second, func(t *testing.T) {
			s := newSite(t)
			s.add("app.log", "a1\n")
			s.add(second, "b1\n")
			s.send("*.log")
			s.must(os.Mkdir(s.path("old"), 0o700))
			for i, log := range []string{"app.log", second} {
				s.add(log, fmt.Sprintf("%c2\n", 'a'+i))
				s.rename(log, "old/"+log+".1")
				s.add(log, fmt.Sprintf("%c3\n", 'a'+i))
			}
			s.send("*.log")
			s.has("a1 a2 a3", "b1 b2 b3")
		})
	}
}

// The entry of app.log knows only an empty file, and is not read until app-2.log is gone.
func TestRotation_TheRotatedFilesOfADeletedNumberedLogStayItsOwn(t *testing.T) {
	s := newSite(t)
	s.add("other.log", "o1\n")
	s.send("*.log")
	s.clock = time.Now()
	s.add("app-2.1.log", "")
	s.add("app.log", "")
	s.run("*.log", catchUp...)
	s.compress("app-2.1.log", "app-2.3.log.gz")
	s.add("app-2.2.log", "b1\n")
	s.compress("app-2.2.log", "app-2.2.log.gz")
	s.add("app-2.1.log", "b2\n")
	s.add("app-2.log", "")
	s.add("app.log", "a1\n")
	s.run("app-[2].log", catchUp...)
	s.remove("app-2.log")
	s.run("*.log", catchUp...)
	s.has("o1", "a1", "b1 b2")
}

func TestRotation_ANumberedLogStaysSeparateWhenThePatternOmitsIt(t *testing.T) {
	s := newSite(t)
	s.add("app.log", "a1\n")
	s.send("*.log", catchUp...)
	s.remove("app.log")
	s.warns("was removed", "*.log", catchUp...)
	s.addNow("app-2.log", "b1\n")
	s.send("*.log", catchUp...)
	s.addNow("app.log", "a2\n")
	s.send("[a]pp.log", catchUp...)
	s.has("a1 a2", "b1")
}

func TestRotation_ALogThatWasRenamedAndRotatedStaysInOrder(t *testing.T) {
	s := newSite(t)
	s.add("app.log", "first\n")
	s.send("*", catchUp...)
	s.add("app.log", numbered("x"))
	s.rename("app.log", "web.log.1")
	s.add("web.log", "last\n")
	s.send("*", catchUp...)
	s.has("first " + numbered("x") + " last")
}

func TestReports_AnEmptyLogThatWasMovedAway(t *testing.T) {
	for _, rotated := range []bool{false, true} {
		t.Run(fmt.Sprint("rotated ", rotated), func(t *testing.T) {
			s := newSite(t)
			if rotated {
				s.add("app.log", "first\n")
				s.send("*.log", catchUp...)
				s.rename("app.log", "app.log.1")
			}
			s.add("app.log", "")
			s.send("*.log", catchUp...)
			s.add("app.log", "moved\n")
			s.must(os.Rename(s.path("app.log"), filepath.Join(t.TempDir(), "app.log")))
			s.warns("was empty when it was last read", "*.log", catchUp...)
			s.send("*.log", catchUp...)
		})
	}
}

func TestRotation_ANewNumberedLogThatIsEmptyAfterItsRotation(t *testing.T) {
	s := newSite(t)
	s.add("app.log", "a1\n")
	s.send("*.log")
	s.clock = time.Now()
	s.add("app-2.log.1", "b1\n")
	s.addNow("app-2.log", "")
	s.warns(rotatedUnseen, "*.log")
	s.has("a1", "b1")
}

func TestRotation_ANewNumberedLogIsFollowedBeforeItsFirstRotation(t *testing.T) {
	s := newSite(t)
	s.add("app.log", "a1\n")
	s.send("")
	s.clock = time.Now()
	s.add("app-2.log", "b1\n")
	s.send("")
	s.add("app-2.log", "b2\n")
	s.remove("app-2.log")
	s.warns("was removed after it was last read", "", catchUp...)
}

// The new log waits as a possible rotated file of app.log. Its own rotated file must not count as that of a log in the subfolder.
func TestRotation_ANewNumberedLogThatWasRotatedToASearchedSubfolder(t *testing.T) {
	s := newSite(t)
	s.add("app.log", "a1\n")
	s.send("**/*.log", "--path-key")
	s.clock = time.Now()
	s.add("app.log", "a2\n")
	s.add("old/app-2.log.1", "b1\n")
	s.add("app-2.log", "b2\n")
	s.warns("app-2.log.1 counts as a rotated file", "**/*.log", "--path-key")
	s.has("a1 a2", "b1 b2")
	for _, record := range s.cluster.Records("t")[0] {
		if record.Value[0] == 'b' && string(record.Key) != s.path("app-2.log") {
			t.Errorf("%s has the path %s", record.Value, record.Key)
		}
	}
}

func TestRotation_ADatedLogThatWasCreatedAndCompressedBetweenRuns(t *testing.T) {
	s := newSite(t)
	s.add("app-20261225.log", "old\n")
	s.compress("app-20261225.log", "app-20261225.log.gz")
	s.add("app-20261226.log", "a1\n")
	s.add("report.log", "r1\n")
	s.warns("the newest is", "*.log")
	s.clock = time.Now()
	s.add("app-20261227.log", "b1\n")
	s.add("app-20261228.log", "c1\n")
	for _, name := range []string{"app-20261226.log", "app-20261227.log"} {
		s.compress(name, name+".gz")
	}
	s.run("*.log")
	s.send("*.log")
	s.has("a1", "b1", "c1", "r1")
}

func TestReports_ChangesOfARotatedFile(t *testing.T) {
	s := newSite(t)
	s.add("app.log", "a1\n")
	s.send("")
	s.rename("app.log", "app.log.1")
	s.add("app.log", "b1\n")
	s.send("")
	s.add("app.log.1", "a2\n")
	s.warns("they are sent late", "")
	s.has("a1 a2", "b1")
	s.add("app.log.2", "edited\n")
	s.warns("if it was edited, lines are sent twice", "")
	s.add("app.log.bak", "b1\nb2\n")
	s.warns("if it is a copy, those lines are sent twice", "")
}

func TestRotation_ARenameToAnUnrelatedNameThatDoesNotMatch(t *testing.T) {
	s := newSite(t)
	s.add("app.log", "a1\n")
	s.send("*.log")
	s.add("app.log", "a2\n")
	s.rename("app.log", "saved.txt")
	s.add("app.log", "a3\n")
	s.send("*.log")
	s.has("a1 a2 a3")
}

func TestRotation_AFinishedFileThatMatchesUnderAnUnrelatedName(t *testing.T) {
	s := newSite(t)
	s.add("app.log", "a1\n")
	s.send("*.log")
	s.rename("app.log", "saved")
	s.add("app.log", "a2\n")
	s.send("*.log")
	s.rename("saved", "saved.log")
	s.add("saved.log", "late\n")
	s.send("*.log")
	s.has("a1 a2 late")
}

func TestRotation_NumberedHistoryIsSentInOrder(t *testing.T) {
	s := newSite(t)
	for _, name := range []string{"app.3.log", "app.2.log", "app.1.log", "app.log"} {
		s.add(name, numbered(name))
	}
	want := s.read("app.3.log") + s.read("app.2.log") + s.read("app.1.log") + s.read("app.log")
	s.send("*.log")
	rotations["infix"](s)
	s.add("app.log", "new\n")
	s.send("*.log")
	s.has(want + "new")
}

func TestRotation_HistoryWithoutItsLogIsSentInOrder(t *testing.T) {
	s := newSite(t)
	for _, name := range []string{"app.log.3", "app.log.2", "app.log.1"} {
		s.add(name, name+"\n")
	}
	s.send("")
	s.has("app.log.3 app.log.2 app.log.1")
}

func TestRotation_ColumnNamesHoldAfterATruncation(t *testing.T) {
	for name, mode := range map[string][]string{"followed": catchUp, "not followed": nil} {
		t.Run(name, func(t *testing.T) {
			s := newSite(t)
			flags := append([]string{"--format", "csv", "--value-json"}, mode...)
			s.add("app.log", "a;b\n10:00:00;2\n")
			s.send("*.log", flags...)
			rotations["copytruncate"](s)
			s.add("app.log", "3;4\n")
			s.warns(truncatedAfterCopy+"\ncounts as data", "*.log", flags...)
			s.add("app.log", "5;6\n")
			s.run("*.log", flags...)
			s.has(`{"a":"10:00:00","b":"2"} {"a":"3","b":"4"} {"a":"5","b":"6"}`)
		})
	}
}

func TestFollow_FilesAppearRotateAndVanish(t *testing.T) {
	if testing.Short() || runtime.GOOS == "windows" {
		t.Skip("it waits for polls, and deletes open files")
	}
	s := newSite(t)
	s.add("idle.log", "i1\n")
	stop := s.follow("**")
	s.await(1)
	s.addNow("new/app.log", "a1\n")
	s.await(2)
	s.addNow("idle.log", "i2\ni3")
	s.remove("idle.log")
	s.addNow("new/app.log", "a2\n")
	s.compress("new/app.log", "new/app.log.1.gz")
	s.addNow("new/app.log", "a3\nhal")
	s.await(6)
	s.addNow("idle.log", "j1\n")
	s.addNow("new/app.log", "f\n")
	s.await(8)
	if result := stop(); result.Code != cli.ExitOK {
		t.Errorf("%+v", result)
	}
	s.send("**")
	s.has("i1 i2 i3 j1", "a1 a2 a3 half")
}

func TestFollow_KeepsTheLinesOfAFileThatIsDeletedDuringAnOutage(t *testing.T) {
	s := newSite(t)
	s.cluster.StopBroker(0)
	s.add("a.log", "a1\na2\n")
	results := make(chan clitest.Result)
	go func() { results <- s.run("") }()
	testutil.Eventually(t, "the lines are stored", func() bool {
		text, _ := os.ReadFile(s.state + "/files.json")
		return strings.Contains(string(text), `"lines":2`)
	})
	s.remove("a.log")
	s.cluster.StartBroker(0)
	if result := <-results; result.Code != cli.ExitOK {
		t.Errorf("%+v", result)
	}
	s.has("a1 a2")
}

func TestRecordStart_JoinsLines(t *testing.T) {
	const text = "  before\nERROR x\r\n  at a\r\n\r\nINFO y\nINFO z\n  at b\n"
	want := []string{"  before", "ERROR x\n  at a\n", "INFO y", "INFO z\n  at b"}
	flags := []string{"--record-start", `^\S`, "--crlf", "strip"}
	t.Run("standard input", func(t *testing.T) {
		s := newSite(t)
		clitest.Command{Stdin: text}.Run(t.Context(), t, append([]string{"produce", "t", "-b", s.cluster.Brokers()[0]}, flags...)...)
		if !slices.Equal(s.values(), want) {
			t.Errorf("got %q", s.values())
		}
	})
	t.Run("one followed file", func(t *testing.T) {
		s := newSite(t)
		s.addNow("app.log", text[:len(text)-7])
		stop := s.follow("app.log", append(flags, "--record-timeout", "1h")...)
		s.await(3)
		stop()
		s.addNow("app.log", text[len(text)-7:])
		stop = s.follow("app.log", append(flags, "--record-timeout", "10ms")...)
		s.await(4)
		stop()
		s.add("app.log", "  late\nINFO end\n")
		s.warns("continues an earlier record", "app.log", append(flags, catchUp...)...)
		if !slices.Equal(s.values(), append(want, "  late", "INFO end")) {
			t.Errorf("got %q", s.values())
		}
	})
	t.Run("too long", func(t *testing.T) {
		s := newSite(t)
		s.add("app.log", numbered(" x"))
		result := s.run("app.log", append(flags, "-X", "max.request.size=4000")...)
		if values := s.values(); len(values) < 2 || strings.Join(values, "\n")+"\n" != numbered(" x") || !strings.Contains(result.Err, "a new record begins") {
			t.Errorf("%d records, %+v", len(values), result)
		}
	})
}

func TestRotation_WarnsOfALongerFileWithTheShortTextOfADeletedOne(t *testing.T) {
	for name, text := range map[string]string{"orders.txt.1": "tea\nmilk\n", "orders.txt.gz": gzipped("tea\nmilk\n")} {
		t.Run(name, func(t *testing.T) {
			s := newSite(t)
			s.add("orders.txt", "tea\n")
			s.send("*")
			s.add(name, text)
			s.remove("orders.txt")
			s.warns("although it is a different file", "*")
		})
	}
}

// A writer that does not append leaves NULs where the truncated text was.
func TestRotation_CompressedCopiesThatBeginWithNULs(t *testing.T) {
	for _, between := range []int{1, 2} {
		t.Run(fmt.Sprint(between, " rotations between runs"), func(t *testing.T) {
			s, all, offset := newSite(t), "", 0
			write := func(prefix string) {
				s.add("app.log", "")
				s.must(os.Truncate(s.path("app.log"), int64(offset)))
				s.add("app.log", numbered(prefix))
				all, offset = all+numbered(prefix), offset+len(numbered(prefix))
			}
			write("first")
			s.send("", catchUp...)
			for n := range 4 {
				write(fmt.Sprint("late", n))
				s.add(s.shift("app.log.%d.gz"), gzipped(s.read("app.log")))
				s.must(os.Truncate(s.path("app.log"), 0))
				if write(fmt.Sprint("early", n)); (n+1)%between == 0 {
					if result := s.run("", catchUp...); result.Code != cli.ExitOK || strings.Contains(result.Err, "sent twice") {
						t.Fatalf("%+v", result)
					}
				}
			}
			s.has(all)
		})
	}
}

func TestFollow_AnEmptyRotatedFileDoesNotContinueWithTheNextOneOfItsName(t *testing.T) {
	s := newSite(t)
	s.addNow("app.log.1", "")
	s.addNow("other.log", "other\n")
	stop := s.follow("")
	s.await(1)
	s.addNow("app.log", "a1\n")
	s.await(2)
	s.rename("app.log.1", "app.log.2")
	s.rename("app.log", "app.log.tmp")
	s.addNow("app.log.1", "a1\n")
	s.remove("app.log.tmp")
	s.addNow("app.log", "a2\n")
	testutil.Eventually(t, "the next line is sent", func() bool { return slices.Contains(s.values(), "a2") })
	stop()
	s.send("", catchUp...)
	s.has("other", "a1 a2")
}

func TestRotation_AnEmptyFileDoesNotHideTheOrder(t *testing.T) {
	s := newSite(t)
	s.add("app.log", "")
	s.send("*.log")
	s.clock = time.Now()
	s.add("app.log", "a1\n")
	s.rename("app.log", "app.3.log")
	s.add("app.2.log", "")
	s.add("app.1.log", "a2\n")
	s.add("app.log", "a3\n")
	s.run("*.log")
	s.has("a1 a2 a3")
}
