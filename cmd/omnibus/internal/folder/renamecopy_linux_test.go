package folder_test

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/clitest"
	"github.com/omnibus-kafka/omnibus/internal/testutil"
)

// renameCopySteps returns the steps of a slow renamecopy of a new log, and its lines. The program writes to the renamed file once more,
// and begins the next log after a number of steps.
func (s *site) renameCopySteps(log string, nextLogAt int) (steps []func(), lines string) {
	line := func(n int) string { return fmt.Sprintf("%s:%d\n", log, n) }
	steps = []func(){
		func() { s.addNow(log, line(1)) },
		func() { s.rename(log, log+".tmp") },
		func() { s.addNow(log+".tmp", line(2)) },
		func() { s.addNow(log+".1", "") },
		func() { s.addNow(log+".1", line(1)) },
		func() { s.addNow(log+".1", line(2)) },
		func() { s.remove(log + ".tmp") },
	}
	return slices.Insert(steps, nextLogAt, func() { s.addNow(log, line(3)) }), line(1) + line(2) + line(3)
}

func TestRenameCopy_ALogMayBeFirstSeenAtAnyStep(t *testing.T) {
	const stepCount = 8
	for _, pattern := range []string{"*.[lo]??", "*"} {
		t.Run(fmt.Sprint("all files: ", pattern == "*"), func(t *testing.T) {
			s := newSite(t)
			s.add("first.log", "first\n")
			s.send(pattern)
			rounds, want := make([][]func(), 2*stepCount), []string{"first"}
			for unseen := range stepCount {
				for _, nextLogAt := range []int{3, 5, 7} {
					for _, ending := range []string{"log", "out"} {
						steps, lines := s.renameCopySteps(fmt.Sprintf("%c%c.%s", 'a'+unseen, 'a'+nextLogAt, ending), nextLogAt)
						for i, step := range steps {
							rounds[stepCount-1-unseen+i] = append(rounds[stepCount-1-unseen+i], step)
						}
						want = append(want, lines)
					}
				}
			}
			var stop func() clitest.Result
			for i, round := range rounds {
				time.Sleep(20 * time.Millisecond) // for different creation times
				for _, step := range round {
					step()
				}
				if i == stepCount-1 {
					stop = s.follow(pattern)
				}
				if stop != nil {
					want = append(want, s.awaitScan(i))
				}
			}
			s.await(len(strings.Fields(strings.Join(want, " "))))
			result := stop()
			last := s.run(pattern)
			s.has(want...)
			if said := expectedOfRenameCopy.ReplaceAllString(result.Err+last.Err, ""); said != "" || last.Code != cli.ExitOK {
				t.Errorf("exit code %d, messages:\n%s", last.Code, said)
			}
		})
	}
}

// expectedOfRenameCopy matches the warnings for a new log, and for a known one that has no successor when it is replaced by its copy.
var expectedOfRenameCopy = regexp.MustCompile(`.*(` + rotatedUnseen + `|waiting for its copy|between two scans|ah\.\w+\.1 (begins|has only)).*\n`)

// awaitScan adds a file that only a new scan can find, and returns its line once that is sent.
func (s *site) awaitScan(n int) (line string) {
	line = fmt.Sprintf("scan%c", 'a'+n)
	s.addNow(line+".log", line+"\n")
	testutil.Eventually(s, "a scan", func() bool { return slices.Contains(s.values(), line) })
	return line
}
