package folder_test

import (
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/clitest"
	"github.com/omnibus-kafka/omnibus/internal/testutil"
)

// slowRotation returns the steps that write two texts to a new log, and rotate it.
type slowRotation func(s *site, log, first, second string) []func()

// slowStepCount is the number of steps of each rotation, with the one that begins the next log.
const slowStepCount = 8

// renameAndCopy is logrotate's renamecopy. The program writes to the renamed file once more.
func renameAndCopy(s *site, log, first, second string) []func() {
	return []func(){
		func() { s.addNow(log, first) },
		func() { s.rename(log, log+".tmp") },
		func() { s.addNow(log+".tmp", second) },
		func() { s.addNow(log+".1", "") },
		func() { s.addNow(log+".1", first) },
		func() { s.addNow(log+".1", second) },
		func() { s.remove(log + ".tmp") },
	}
}

// renameAndCompress is a rotation that compresses app.log.1, or a file with a temporary name as logback does.
func renameAndCompress(renamed, archive func(log string) string) slowRotation {
	return func(s *site, log, first, second string) []func() {
		packed, renamed, archive := gzipped(first+second), renamed(log), archive(log)
		return []func(){
			func() { s.addNow(log, first+second) },
			func() { s.rename(log, renamed) },
			func() { s.addNow(archive, "") },
			func() { s.addNow(archive, packed[:12]) },
			func() { s.addNow(archive, packed[12:len(packed)-9]) },
			func() { s.addNow(archive, packed[len(packed)-9:]) },
			func() {
				info, err := os.Stat(s.path(renamed))
				s.must(err)
				s.must(os.Chtimes(s.path(archive), time.Time{}, info.ModTime()))
				s.remove(renamed)
			},
		}
	}
}

func suffixed(suffix string) func(string) string {
	return func(log string) string { return log + suffix }
}

func dated(suffix string) func(string) string {
	return func(log string) string { return strings.Replace(log, ".", "-20260131.", 1) + suffix }
}

func TestSlowRotations_ALogMayBeFirstSeenAtAnyStep(t *testing.T) {
	for name, rotation := range map[string]slowRotation{
		"renamecopy": renameAndCopy,
		"compress":   renameAndCompress(suffixed(".1"), suffixed(".1.gz")),
		"extension":  renameAndCompress(dated(""), dated(".gz")),
		"logback":    renameAndCompress(dated("881234500.tmp"), dated(".gz")),
	} {
		for _, all := range []bool{false, true} {
			t.Run(fmt.Sprint(name, ", all files: ", all), func(t *testing.T) {
				unseenMax := slowStepCount - 1
				if name == "logback" { // its temporary name does not show that a log has existed
					unseenMax = 0
				}
				if all {
					newSite(t).followSlowRotations(rotation, unseenMax, "*", "--exclude", "*0.tmp")
				} else {
					newSite(t).followSlowRotations(rotation, unseenMax, "*.[lo]??")
				}
			})
		}
	}
}

// followSlowRotations rotates logs, which have done up to unseenMax steps after their first when the command starts. A scan sees each further step.
func (s *site) followSlowRotations(rotation slowRotation, unseenMax int, pattern string, flags ...string) {
	s.add("first.log", "first\n")
	s.send(pattern, flags...)
	rounds, want := make([][]func(), 2*slowStepCount), []string{"first"}
	for unseen := range unseenMax + 1 {
		for _, nextLogAt := range []int{3, 5, 7} {
			for _, ending := range []string{"log", "out"} {
				log := fmt.Sprintf("%c%c.%s", 'a'+unseen, 'a'+nextLogAt, ending)
				line := func(n int) string { return fmt.Sprintf("%s:06:10:0%d\n", log, n) }
				for i, step := range slices.Insert(rotation(s, log, line(1), line(2)), nextLogAt, func() { s.addNow(log, line(3)) }) {
					rounds[slowStepCount-1-unseen+i] = append(rounds[slowStepCount-1-unseen+i], step)
				}
				want = append(want, line(1)+line(2)+line(3))
			}
		}
	}
	var stop func() clitest.Result
	var longestStep time.Duration
	for i, round := range rounds {
		began := time.Now()
		time.Sleep(20 * time.Millisecond) // for different creation times
		for _, step := range round {
			step()
		}
		if i == slowStepCount-1 {
			stop = s.follow(pattern, flags...)
		}
		if stop != nil {
			want = append(want, s.awaitScan(i))
			time.Sleep(slowStepPause)
		}
		longestStep = max(longestStep, time.Since(began))
	}
	s.await(len(strings.Fields(strings.Join(want, " "))))
	followed := stop()
	last := s.run(pattern, flags...)
	s.has(want...)
	if longestStep > 8*time.Second { // on a busy machine, an archive stays incomplete for long enough to be reported
		followed.Err = interruptedCompression.ReplaceAllString(followed.Err, "")
	}
	if said := expectedOfSlowRotations.ReplaceAllString(lateCreation.ReplaceAllString(followed.Err, "")+last.Err, ""); said != "" || last.Code != cli.ExitOK {
		s.Errorf("exit code %d, messages:\n%s", last.Code, said)
	}
}

// slowStepPause makes each step outlast the second after which a file counts as complete.
const slowStepPause = time.Second

// expectedOfSlowRotations matches the warnings for a new log, and those that say which file counts as a copy.
var expectedOfSlowRotations = regexp.MustCompile(`.*(` + rotatedUnseen + `|waits for its copy|between two scans|so they are sent once|another modification time|treated as the same log|and has grown|\.out, so its lines are sent).*\n`)

var interruptedCompression = regexp.MustCompile(`.*if an interrupted compression has left it.*\n`)

// awaitScan adds a file that only a new scan can find, and returns its line once that is sent.
func (s *site) awaitScan(n int) (line string) {
	line = fmt.Sprintf("scan%c", 'a'+n)
	s.addNow(line+".log", line+"\n")
	testutil.Eventually(s, "a scan", func() bool { return slices.Contains(s.values(), line) })
	return line
}

func TestSlowRotations_ANewLogLeavesOutTheArchiveOfASentFile(t *testing.T) {
	for _, compressing := range []bool{true, false} {
		t.Run(fmt.Sprint("compressing: ", compressing), func(t *testing.T) {
			s := newSite(t)
			s.add("app.log.1", "1\n")
			s.send("*")
			s.add("app.log.1.gz", gzipped("1\n"))
			if s.add("app.log", "2\n"); compressing {
				s.run("*")
			}
			s.remove("app.log.1")
			if result := s.run("*"); result.Code != cli.ExitOK {
				t.Errorf("%+v", result)
			}
			s.has("1 2")
		})
	}
}

// The program writes between the copy and the truncation, so the copy is shorter than the text that was read.
func TestSlowRotations_ACopyWithTheLogsEndingWaitsForTheTruncation(t *testing.T) {
	s := newSite(t)
	s.addNow("app.log", numbered("a"))
	stop := s.follow("*.log")
	s.await(600)
	s.addLater("app.1.log", numbered("a"))
	s.addLater("app.log", "1\n")
	want := []string{numbered("a") + "1 2", "scand"}
	for i := range 3 {
		want = append(want, s.awaitScan(i))
		time.Sleep(slowStepPause)
	}
	s.must(os.Truncate(s.path("app.log"), 0))
	s.addLater("app.log", "2\n")
	s.await(605)
	s.awaitScan(3)
	stop()
	s.run("*.log")
	s.has(want...)
}

func TestSlowRotations_AnArchiveHasTheLinesThatCameDuringItsCopy(t *testing.T) {
	s := newSite(t)
	s.addNow("app.log", "06:10:01\n")
	s.send("*.log")
	began := time.Now()
	s.addLater("app.log", "06:10:02\n")
	s.addLater("app.log.1.gz", gzipped(s.read("app.log")))
	s.must(os.Chtimes(s.path("app.log.1.gz"), time.Time{}, began))
	s.run("*.log")
	s.has("06:10:01 06:10:02")
}

func TestSlowRotations_WritesBeforeTheLogIsReopenedGetNoWarning(t *testing.T) {
	s := newSite(t)
	s.addNow("app.log", numbered("a"))
	stop := s.follow("*.log")
	s.await(600)
	s.rename("app.log", "app.log.1")
	s.addLater("app.log", "")
	want := numbered("a")
	for i := range 60 {
		s.addLater("app.log.1", fmt.Sprintln(i))
		want += fmt.Sprintln(i)
	}
	s.addNow("app.log", "next\n")
	s.await(661)
	scanned := s.awaitScan(0)
	if said := stop().Err; strings.Contains(said, "not sent") || strings.Contains(said, "are gone") {
		t.Error(said)
	}
	s.has(want+"next", scanned)
}

func TestSlowRotations_TheIncompleteCopyOfAKilledRenameCopyIsNotSent(t *testing.T) {
	s := newSite(t)
	s.add("app.log", "1\n22\n")
	s.send("*")
	s.rename("app.log", "app.log.tmp")
	s.add("app.log.1", "1\n2")
	s.add("app.log", "3\n")
	s.run("*")
	s.rename("app.log.1", "app.log.2")
	s.rename("app.log", "app.log.tmp")
	s.add("app.log.1", "3\n")
	s.remove("app.log.tmp")
	s.add("app.log", "4\n")
	s.run("*")
	s.has("1 22 3 4")
}

func TestSlowRotations_TheArchiveOfAKilledCompressionIsNotTheNextFile(t *testing.T) {
	s := newSite(t)
	text := numbered("06:10:01")
	s.add("app.log", text)
	s.send("*.log")
	s.rename("app.log", "app-20260131.log881234500.tmp")
	packed := gzipped(text)
	s.add("app-20260131.log.gz", packed[:len(packed)/2])
	s.add("app.log", "next\n")
	result := s.run("*.log")
	s.add("app.log", "last\n")
	s.run("*.log")
	s.has(text + "next last")
	if !strings.Contains(result.Err, "app-20260131.log.gz") {
		t.Errorf("%+v", result)
	}
}

func TestSlowRotations_AScriptsIncompleteCopyIsNotTheNextFile(t *testing.T) {
	s := newSite(t)
	s.addNow("app.log", "06:10:01\n06:10:02\n")
	stop := s.follow("*.log")
	s.await(2)
	s.rename("app.log", "app.log.work")
	s.addLater("app.log-20260131", "06:10:01\n06")
	s.addLater("app.log", "06:10:03\n")
	scanned := s.awaitScan(0)
	time.Sleep(slowStepPause)
	s.addNow("app.log-20260131", ":10:02\n")
	s.remove("app.log.work")
	s.await(4)
	stop()
	s.run("*.log")
	s.has("06:10:01 06:10:02 06:10:03", scanned)
}

func TestSlowRotations_AnEmptyLogGetsItsFirstLinesAfterItsRename(t *testing.T) {
	for _, pattern := range []string{"*", "*.log"} {
		for _, create := range []bool{true, false} {
			t.Run(fmt.Sprint("all files: ", pattern == "*", ", create: ", create), func(t *testing.T) {
				s := newSite(t)
				s.addNow("app.log", "")
				stop := s.follow(pattern)
				want := []string{"1 2", s.awaitScan(0)}
				if s.rename("app.log", "app.log.1"); create {
					s.addLater("app.log", "")
				}
				want = append(want, s.awaitScan(1), s.awaitScan(2))
				s.addNow("app.log.1", "1\n")
				s.compress("app.log.1", "app.log.1.gz")
				s.await(4)
				s.addLater("app.log", "2\n")
				s.await(5)
				followed := stop()
				last := s.run(pattern)
				if s.has(want...); followed.Code != cli.ExitOK && followed.Code != cli.ExitInterrupted || last.Code != cli.ExitOK {
					t.Errorf("%+v, then %+v", followed, last)
				}
			})
		}
	}
}

func TestSlowRotations_ANewLogWaitsForTheLastLinesOfItsRotatedFile(t *testing.T) {
	for _, first := range []string{"", "first\n"} {
		t.Run(fmt.Sprint(len(first), " bytes"), func(t *testing.T) {
			s := newSite(t)
			s.add("app.log.1", first)
			s.send("*")
			for part := range 20 { // so that the log would overtake it
				s.add("app.log.1", numbered(fmt.Sprint("a", part)))
			}
			s.add("app.log", "next\n")
			s.send("*")
			if values := s.values(); values[len(values)-1] != "next" {
				t.Errorf("the log's line is number %d of %d", slices.Index(values, "next")+1, len(values))
			}
		})
	}
}

func TestSlowRotations_TheFirstStartComesBeforeTheLogIsReopened(t *testing.T) {
	for _, pattern := range []string{"*", "*.log"} {
		for _, compress := range []bool{false, true} {
			t.Run(fmt.Sprint("all files: ", pattern == "*", ", compress: ", compress), func(t *testing.T) {
				s := newSite(t)
				s.addNow("app.log.1", "06:10:01\n")
				s.addLater("app.log", "")
				s.run(pattern, "--from-end")
				var late string
				for part := range 20 { // so that the log would overtake it
					late += numbered(fmt.Sprint("a", part))
				}
				if s.addLater("app.log.1", late); compress {
					s.compress("app.log.1", "app.log.1.gz")
				}
				s.addLater("app.log", "next\n")
				said := s.run(pattern, "--from-end").Err
				if strings.Contains(said, "also its old lines") {
					late = "06:10:01\n" + late
				}
				if got := strings.Join(s.values(), "\n"); got != late+"next" {
					t.Errorf("the topic has %.20q ... %q; the command said %s", got, got[len(got)-20:], said)
				}
			})
		}
	}
}

func TestSlowRotations_FromEndWarnsOfOldLinesIfTheLogWasAbsent(t *testing.T) {
	s := newSite(t)
	s.addNow("app.log.1", "old\n")
	s.addLater("other.log", "")
	s.run("*.log", "--from-end")
	s.addLater("app.log.1", "1\n")
	s.addLater("app.log", "2\n")
	if result := s.run("*.log", "--from-end"); !strings.Contains(result.Err, "also its old lines") {
		t.Errorf("%+v", result)
	}
	s.has("old 1 2")
}
