package folder_test

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/clitest"
	"github.com/omnibus-kafka/omnibus/internal/sysfile"
	"github.com/omnibus-kafka/omnibus/internal/testutil"
)

const sentTwice = "if it is a copy, those lines are sent twice"

// replace gives a name to a new file, and deletes the old one. The two have different inode numbers.
func (s *site) replace(old, name, text string) {
	s.Helper()
	if strings.HasSuffix(name, ".gz") {
		text = gzipped(text)
	}
	s.add(".new", text)
	s.remove(old)
	s.rename(".new", name)
}

func TestIdentity_ANewFileThatBeginsLikeAVanishedOneIsSentWhole(t *testing.T) {
	for _, names := range []string{"mon.txt tue.txt", "o.txt o.txt", "o.txt o-2.txt", "o.txt o-20260131.txt", "o.txt o.txt.new", "o o-2", "o-1.txt o-2.txt.gz"} {
		for _, text := range []string{"h\n", numbered("h")} {
			for _, more := range []string{"", "new\n"} {
				if testing.Short() && (more == "" || len(text) == 2) {
					continue
				}
				t.Run(fmt.Sprint(names, " ", len(text), "+", len(more)), func(t *testing.T) {
					s := newSite(t)
					old, name, _ := strings.Cut(names, " ")
					s.add(old, text)
					s.send("")
					s.replace(old, name, text+more)
					s.warns(sentTwice, "")
					s.send("")
					s.has(text + text + more)
				})
			}
		}
	}
}

func TestIdentity_AFollowedFileIsReplacedByOneThatBeginsLikeIt(t *testing.T) {
	if runtime.GOOS == "windows" {
		t.Skip("it deletes an open file")
	}
	s := newSite(t)
	s.addNow("o.txt", "h\n")
	stop := s.follow("")
	s.await(1)
	s.replace("o.txt", "o.txt", "h\nnew\n")
	s.await(3)
	s.replace("o.txt", "o.txt", "h\nedited\n")
	s.await(5)
	if result := stop(); result.Code != cli.ExitOK || !strings.Contains(result.Err, sentTwice) || !strings.Contains(result.Err, "if it was edited") {
		t.Errorf("%+v", result)
	}
	s.has("h h new h edited")
}

func TestIdentity_AnInodeNumberAloneIsNoEvidence(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("inode numbers are not reused")
	}
	s := newSite(t)
	s.add("mon.txt", numbered("h"))
	s.send("")
	list := filepath.Join(s.state, "files.json")
	text, err := os.ReadFile(list)
	s.must(err)
	s.must(os.WriteFile(list, regexp.MustCompile(`,"born":"[^"]*"`).ReplaceAll(text, nil), 0o600)) // as on a file system without creation times
	s.rename("mon.txt", "tue.txt")
	s.add("tue.txt", "new\n")
	s.warns(sentTwice, "")
	s.has(numbered("h") + numbered("h") + "new")
}

// A restore deletes a file and creates it again, which often gives it the same inode number.
func TestIdentity_AFollowedFileHasTheNumberButNotTheCreationTimeOfTheSavedOne(t *testing.T) {
	for _, later := range []bool{true, false} {
		t.Run(fmt.Sprint("later ", later), func(t *testing.T) {
			s := newSite(t)
			s.add("app.log", "a1\n")
			s.send("")
			path := filepath.Join(s.state, "files.json")
			state, err := os.ReadFile(path)
			s.must(err)
			s.must(os.WriteFile(path, regexp.MustCompile(`"born":"\d+`).ReplaceAll(state, []byte(`"born":"2001`)), 0o600))
			if !later {
				s.clock = s.clock.Add(-time.Second) // only the size shows the new line
			}
			s.add("app.log", "a2\n")
			stop := s.follow("")
			defer stop()
			testutil.Eventually(t, "the new line is sent", func() bool { return slices.Contains(s.values(), "a2") })
		})
	}
}

func TestIdentity_ACopyWithTheNameAndTimeContinues(t *testing.T) {
	for _, name := range []string{"a.txt", "sub/a.txt"} {
		t.Run(name, func(t *testing.T) {
			s := newSite(t)
			s.add("a.txt", "a1\n")
			s.add("sub/b.txt", "b1\n")
			s.send("**")
			info, err := os.Stat(s.path("a.txt"))
			s.must(err)
			s.replace("a.txt", name, "a1\n")
			s.must(os.Chtimes(s.path(name), time.Time{}, info.ModTime()))
			s.warns("is treated as the same file", "**")
			s.add(name, "a2\n")
			s.send("**")
			s.has("a1 a2", "b1")
		})
	}
}

func TestIdentity_ASiblingThatBeginsLikeALogIsNotItsCopy(t *testing.T) {
	for _, sibling := range []string{"worker-2.log", "worker.2.log", "worker-20260131.log"} {
		for name, c := range map[string]struct {
			change func(*site)
			want   string
		}{
			"unmodified": {func(*site) {}, "start a2"},
			"grown":      {func(s *site) { s.add("worker.log", "a1\n") }, "start a1 a2"},
			"rotated": {func(s *site) {
				s.add("worker.log", "a1\n")
				s.compress("worker.log", "worker.log.1.gz")
				s.add("worker.log", "")
			}, "start a1 a2"},
		} {
			if testing.Short() && name != "grown" {
				continue
			}
			t.Run(sibling+" "+name, func(t *testing.T) {
				s := newSite(t)
				s.add("worker.log", "start\n")
				s.send("*.log", "--path-key")
				s.add(sibling, "start\nb1\n")
				c.change(s)
				var warnings []string
				if sibling != "worker-2.log" {
					warnings = append(warnings, "with their own paths as keys")
				}
				if name == "rotated" { // only the banner identifies the archive
					warnings = append(warnings, "worker.log.1.gz begins with the 6 bytes")
				}
				if warnings == nil {
					s.send("*.log", "--path-key")
				} else {
					s.warns(strings.Join(warnings, "\n"), "*.log", "--path-key")
				}
				s.add("worker.log", "a2\n")
				s.add(sibling, "b2\n")
				s.send("*.log", "--path-key")
				got := make(map[string][]string)
				for _, record := range s.cluster.Records("t")[0] {
					name := filepath.Base(string(record.Key))
					got[name] = append(got[name], string(record.Value))
				}
				if !slices.Equal(got["worker.log"], strings.Fields(c.want)) || !slices.Equal(got[sibling], []string{"start", "b1", "b2"}) {
					t.Errorf("got %q", got)
				}
			})
		}
	}
}

func TestReports_AnEditedOrCopiedFile(t *testing.T) {
	s := newSite(t)
	s.add("a", "a1\na2\n")
	s.send("")
	s.add("a", "")
	s.warns("was touched, or overwritten with the same text", "")
	s.add("copy", "a1\na2\n")
	s.warns(sentTwice, "")
	s.replace("a", "a", "a1\nx\n")
	s.warns("if it was edited, lines are sent twice", "")
	s.has("a1 a2 a1 a2 a1 x")
}

func TestReports_ARemovedFile(t *testing.T) {
	const removed = "was removed after it was last read: if it got lines after line 2"
	s := newSite(t)
	s.add("complete", "c1\n")
	s.add("followed", "f1\nf2\n")
	s.add("growing", "g1\n")
	s.send("")
	s.add("growing", "g2\n")
	s.send("")
	s.remove("complete")
	if result := s.run("", "--quiet=false"); result.Code != cli.ExitOK || !strings.HasSuffix(result.Err, "removed after they were last read: 1\n") {
		t.Errorf("%+v", result)
	}
	s.remove("growing")
	s.warns(removed, "")
	s.remove("followed")
	s.warns(removed, "", catchUp...)
	s.send("")
}

// overwrite gives a file other text of the same length. It keeps its inode number and modification time.
func (s *site) overwrite(name, text string) {
	s.Helper()
	info, err := os.Stat(s.path(name))
	s.must(err)
	file, err := os.OpenFile(s.path(name), os.O_WRONLY, 0)
	s.must(err)
	_, err = file.WriteString(text)
	s.must(errors.Join(err, file.Close(), os.Chtimes(s.path(name), time.Time{}, info.ModTime())))
}

// As when a file system reuses an inode number for the next file of an archive.
func TestIdentity_OtherTextWithTheSameInodeSizeAndTimeIsSent(t *testing.T) {
	if runtime.GOOS == "windows" {
		t.Skip("it needs the change time of an inode")
	}
	for _, name := range []string{"a.txt", "b.txt"} {
		t.Run(name, func(t *testing.T) {
			s := newSite(t)
			s.add("a.txt", "a1\n")
			s.send("")
			s.overwrite("a.txt", "b1\n")
			s.rename("a.txt", name)
			s.run("")
			s.must(os.Chmod(s.path(name), 0o400))
			s.send("")
			s.has("a1 b1")
		})
	}
	t.Run("followed", func(t *testing.T) {
		s := newSite(t)
		s.addNow("a.txt", "a1\n")
		stop := s.follow("")
		s.await(1)
		s.overwrite("a.txt", "b1\n")
		s.await(2)
		stop()
		s.has("a1 b1")
	})
}

func TestFiles_ALinkedFolderThatIsNotSearchedIsNamed(t *testing.T) {
	if runtime.GOOS == "windows" {
		t.Skip("it needs symbolic links")
	}
	s := newSite(t)
	s.add("v2/a.log", "a1\n")
	s.must(os.Symlink("v2", s.path("current")))
	s.send("**/*.log")
	s.must(os.Symlink(t.TempDir(), s.path("web")))
	s.warns("web is a symbolic link", "**/*.log")
	s.send("**/*.log", "--exclude", "web")
	s.has("a1")
}

func TestFiles_FromEndWarnsIfTheStateWasDeleted(t *testing.T) {
	s := newSite(t)
	s.add("a.log", "a1\n")
	s.warns("--from-end skips", "", "--from-end")
	s.must(os.Remove(filepath.Join(s.state, "files.json")))
	s.warns("--from-end skips", "", "--from-end")
}

func TestLogs_AFileThatWasRenamedLikeTheLastOneIsNamed(t *testing.T) {
	s := newSite(t)
	s.add("app.log", numbered("a"))
	s.send("*.log")
	s.rename("app.log", "2026-12-27.txt")
	s.add("app.log", "b1\n")
	s.rename("app.log", "2026-12-28.txt")
	s.add("app.log", "c1\n")
	s.warns("2026-12-28.txt", "*.log", "--follow", "--exit-at-end")
}

func TestLogs_RotationsOfAnEmptyLogGiveNoWarning(t *testing.T) {
	s := newSite(t)
	send := func() { s.Helper(); s.send("", "--follow", "--exit-at-end") }
	rotate := func(files int) {
		for n := files; n > 0; n-- {
			s.rename(fmt.Sprintf("app.log.%d.gz", n), fmt.Sprintf("app.log.%d.gz", n+1))
		}
		s.compress("app.log", "app.log.1.gz")
		s.add("app.log", "")
		send()
	}
	s.add("app.log", numbered("a"))
	send()
	rotate(0)
	s.add("app.log", "") // as copytruncate does
	send()
	rotate(1)
	s.add("app.log", numbered("b"))
	rotate(2)
	s.has(numbered("a") + numbered("b"))
}

func TestFolders_ALogFollowsItsFolder(t *testing.T) {
	for name, c := range map[string]struct {
		first, second string
		change        func(s *site)
	}{
		"renamed": {"*/*.log", "*/*.log", func(s *site) {
			if sysfile.CreationTime(s.path("web")).IsZero() {
				s.Skip("the file system has no creation times")
			}
			s.rename("web", "web2")
		}},
		"under another name":          {"web/*.log", "link/*.log", linkFolder},
		"under a second name as well": {"*/*.log", "*/*.log", linkFolder},
	} {
		t.Run(name, func(t *testing.T) {
			s := newSite(t)
			s.add("web/app.log", "a1\n")
			s.send(c.first)
			s.add("web/app.log", "a2\n")
			s.rename("web/app.log", "web/app.log.1")
			s.add("web/app.log", "a3\n")
			c.change(s)
			s.send(c.second)
			s.send(c.second)
			s.has("a1 a2 a3")
		})
	}
}

func TestFolders_AnExcludedLogFollowsItsFolder(t *testing.T) {
	s := newSite(t)
	s.add("web/app.log", "a1\n")
	if sysfile.CreationTime(s.path("web")).IsZero() {
		t.Skip("the file system has no creation times")
	}
	s.send("*/*.log")
	s.add("web/app.log", "a2\n")
	s.rename("web/app.log", "web/app.log.1")
	s.add("web/app.log", "a3\n")
	s.rename("web", "web2")
	s.must(os.Mkdir(s.path("web"), 0o700))
	s.send("*/*.log", "--exclude", "app.log*")
	s.has("a1")
	s.send("*/*.log")
	s.has("a1 a2 a3")
}

func TestFiles_AnExcludedLogKeepsItsProgressWhileItIsAbsent(t *testing.T) {
	s := newSite(t)
	s.add("app.log", "a1\n")
	s.send("*.log")
	s.add("app.log", "a2\n")
	s.rename("app.log", "app.log.1")
	s.run("*.log", "--exclude", "app.log*")
	s.add("app.log", "a3\n")
	s.send("*.log")
	s.has("a1 a2 a3")
}

func linkFolder(s *site) {
	if err := os.Symlink("web", s.path("link")); err != nil || runtime.GOOS == "windows" {
		s.Skip("no symbolic links: ", err)
	}
}

func TestReports_AFileWithABookmark(t *testing.T) {
	s := newSite(t)
	s.add("a.log", "a1\n")
	s.add("a.log.omnibus", "{}")
	s.warns("a.log has the bookmark of another command", "*.log")
}

func TestReports_ASkippedFileThatWasReplaced(t *testing.T) {
	s := newSite(t)
	s.add("a", "a1\na2\n")
	s.warns("--from-end skips", "", "--from-end")
	s.replace("a", "a", "a1\nx\n")
	s.warns("is sent from the beginning", "", "--from-end")
}

// Names like app.1.log match the pattern, and app-2.log could be one of them.
func TestFolders_ALogThatIsRotatedBeforeItIsSeen(t *testing.T) {
	for name, c := range map[string]struct {
		files []string // the oldest first; each has its name as its line
		want  []string
	}{
		"beside a newer log": {[]string{"app.2.log.gz", "app.1.log", "app.log", "app-2.log"}, []string{"app.2.log.gz app.1.log app.log", "app-2.log"}},
		"a second log":       {[]string{"app-2.2.log.gz", "app-2.1.log", "app-2.log"}, []string{"app-2.2.log.gz app-2.1.log app-2.log"}},
	} {
		t.Run(name, func(t *testing.T) {
			s := newSite(t)
			s.send("*.log")
			s.clock = time.Now().Add(time.Minute)
			for _, file := range c.files {
				if strings.HasSuffix(file, ".gz") {
					s.add(file, gzipped(file+"\n"))
				} else {
					s.add(file, file+"\n")
				}
			}
			s.run("*.log")
			s.has(c.want...)
		})
	}
}

func TestIdentity_NamesThatAreNotUTF8(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("other systems have no such names")
	}
	s, logs := newSite(t), []string{"\xc8\xd5/\xd6\xd0.log", "\xc8\xd5/\xce\xc4.log"}
	for round := range 3 {
		for n, log := range logs {
			s.add(log, fmt.Sprintf("%d-%d\n", n, round))
			if round == 1 {
				s.rename(log, log+".1")
				s.add(log, fmt.Sprintf("%d-new\n", n))
			}
		}
		s.send("*/*.log", catchUp...)
	}
	s.has("0-0 0-1 0-new 0-2", "1-0 1-1 1-new 1-2")
}

func TestReports_TheUnreadableHistoryOfANewLog(t *testing.T) {
	for rotated, other := range map[string]string{"b.log.1.Z": "\n" + rotatedUnseen, "b.log.Mon": ""} {
		t.Run(rotated, func(t *testing.T) {
			s := newSite(t)
			s.add("b.log.old", "from before the first start\n")
			s.add("a.log", "")
			s.send("*.log", catchUp...)
			s.clock = time.Now()
			s.add(rotated, "b1\n")
			s.add("b.log", "b2\n")
			s.add("b.log.md5", "a checksum\n")
			s.warns(rotated+" may have lines of"+other, "*.log")
		})
	}
}

func TestReports_TheDecompressedFormOfASkippedFile(t *testing.T) {
	s := newSite(t)
	s.add("app.log.1.gz", gzipped("old\n"))
	s.warns("--from-end skips", "*", "--from-end")
	s.remove("app.log.1.gz")
	s.add("app.log.1", "old\n")
	s.warns("is sent from its beginning", "*", "--from-end")
}

func TestReports_ALogThatWasRenamedAndCompressed(t *testing.T) {
	s := newSite(t)
	s.add("app.log", numbered("a"))
	s.send("*.log")
	s.clock = time.Now()
	s.add("app.log", "later\n")
	s.compress("app.log", "web.log.1.gz")
	s.add("web.log", "new\n")
	if result := s.run("*.log"); result.Code != 0 || !strings.Contains(result.Err, "web.log.1.gz begins with") {
		t.Errorf("%+v", result)
	}
}

func TestIdentity_ALongerArchiveWithTheTimeOfAVanishedExport(t *testing.T) {
	for names, sentWhole := range map[string]bool{"o.txt.20260130 o.txt.20260131.gz": true, "o-20260130.txt o-20260131.txt.gz": true, "o.txt.1 o.txt.2.gz": false} {
		t.Run(names, func(t *testing.T) {
			s := newSite(t)
			first, next, _ := strings.Cut(names, " ")
			s.add(first, numbered("a"))
			s.run("")
			s.clock = s.clock.Add(-time.Second)
			s.replace(first, next, numbered("a")+"more\n")
			result, want := s.run(""), 601
			if sentWhole {
				want += 600
			}
			if got := len(s.values()); got != want || !sentWhole && !strings.Contains(result.Err, "treated as its compressed form") {
				t.Errorf("got %d records, want %d: %+v", got, want, result)
			}
		})
	}
}

func TestIdentity_AnArchiveThatRepeatsAnExportGetsAWarning(t *testing.T) {
	s := newSite(t)
	s.add("o.txt", "1\n")
	s.send("")
	s.add("o.txt.2.gz", gzipped("1\n"))
	s.warns("o.txt.2.gz has only lines of", "")

	s.clock = s.clock.Truncate(time.Second).Add(time.Millisecond)
	s.add("p.txt", numbered("p"))
	s.send("")
	s.clock = s.clock.Add(-time.Second / 2)
	s.remove("p.txt")
	s.run("")
	s.add("p-2.txt.gz", gzipped(numbered("p")))
	s.warns("p-2.txt.gz has a similar name", "")
}

func TestState_RejectsAnUnexpandedTilde(t *testing.T) {
	s := newSite(t)
	s.state = "~/state"
	if result := s.run(""); result.Code != cli.ExitUsage || !strings.Contains(result.Err, "$HOME") {
		t.Errorf("%+v", result)
	}
}

func TestState_RejectsAFolderAfterResumeWithASpace(t *testing.T) {
	s := newSite(t)
	s.add("in/a.txt", "1\n")
	s.add("state/notes.txt", "2\n")
	produce := func(args ...string) clitest.Result {
		return clitest.Command{}.Run(t.Context(), t, append([]string{"produce", "t", "-b", s.cluster.Brokers()[0]}, args...)...)
	}
	if result := produce(s.path("in"), "--resume", s.path("state")); result.Code != cli.ExitUsage || !strings.Contains(result.Err, "--resume="+s.path("state")) {
		t.Errorf("%+v", result)
	}
	if result := produce("--resume", s.path("in"), s.path("state")); result.Code != cli.ExitOK {
		t.Errorf("%+v", result)
	}
}
