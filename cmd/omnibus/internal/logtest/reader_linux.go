package logtest

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/omnibus-kafka/omnibus/internal/sysfile"
)

// accessHooks has the functions of OnAccess by their folders.
var accessHooks sync.Map

func init() {
	sysfile.TestHookAccess = func(name string) {
		for range 3 {
			if hook, found := accessHooks.Load(name); found {
				hook.(func())()
			}
			name = filepath.Dir(name)
		}
	}
}

// OnAccess calls hook before each access of the reader to a folder or its files, until the test ends.
func OnAccess(t testing.TB, dir string, hook func()) {
	accessHooks.Store(dir, hook)
	t.Cleanup(func() { accessHooks.Delete(dir) })
}

func parseSeeds(t *testing.T, ranges string) (seeds []uint64) {
	for text := range strings.SplitSeq(ranges, ",") {
		var first, last uint64
		if _, err := fmt.Sscanf(text, "%d-%d", &first, &last); err != nil {
			t.Fatalf("OMNIBUS_TEST_ROTATIONS: %v", err)
		}
		for seed := first; seed <= last; seed++ {
			seeds = append(seeds, seed)
		}
	}
	return seeds
}

// RunSeeds calls test in simulated time for each seed of OMNIBUS_TEST_ROTATIONS, or else of ranges like "0-9,50-59". Then it checks what the
// log has received. It uses all processors, so t must not be parallel.
func RunSeeds(t *testing.T, seeds string, test func(t *testing.T, log *Log, random *rand.Rand)) {
	if sysfile.CreationTime(t.TempDir()).IsZero() {
		t.Skip("without creation times, reused inode numbers are not recognized")
	}
	var running sync.WaitGroup
	slots := make(chan struct{}, 16) // most of the time is spent in awaitClockTick
	for _, seed := range parseSeeds(t, cmp.Or(os.Getenv("OMNIBUS_TEST_ROTATIONS"), seeds)) {
		mode := modes[seed%uint64(len(modes))]
		slots <- struct{}{}
		running.Go(func() {
			defer func() { <-slots }()
			t.Run(fmt.Sprint(seed, " ", mode), func(t *testing.T) {
				log, random := newLog(t, mode, seed), rand.New(rand.NewPCG(seed, 2))
				defer log.verify()
				synctest.Test(t, func(t *testing.T) {
					if log.slow = random.IntN(2) == 0; !log.slow { // files then look old, and otherwise recent
						time.Sleep(time.Until(log.Started) + time.Minute)
					}
					test(t, log, random)
				})
			})
		})
	}
	running.Wait()
}

// ActForAWhile acts during some seconds, both while the reader is idle and between its system calls.
func (l *Log) ActForAWhile(random *rand.Rand) {
	for range 1 + random.IntN(3) {
		time.Sleep(time.Duration(random.IntN([]int{1000, 8000}[random.IntN(2)]))*time.Millisecond + time.Microsecond)
		l.Act()
		l.ActAtAccess(random.IntN([]int{30, 200, 1000}[random.IntN(3)]))
	}
	time.Sleep(time.Duration(random.IntN(5000)) * time.Millisecond)
}

// ActAtAccess calls Act before the reader's nth next access to the folder. 0 cancels that.
func (l *Log) ActAtAccess(n int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.countdown = n
}

func (l *Log) countAccess() {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.countdown--; l.countdown == 0 {
		l.history = append(l.history, "paused in "+callers())
		l.act()
	}
}

var readerFunction = regexp.MustCompile(`/(?:tail|folder|bookmark)\.(?:\S+\)\.)?(\w+)$`)

func callers() string {
	var names []string
	counters := make([]uintptr, 32)
	for frames, more := runtime.CallersFrames(counters[:runtime.Callers(0, counters)]), true; more; {
		var frame runtime.Frame
		frame, more = frames.Next()
		if name := readerFunction.FindStringSubmatch(frame.Function); name != nil {
			names = append(names, fmt.Sprint(name[1], ":", frame.Line))
		}
	}
	return strings.Join(names, " ")
}

// Record adds an event to the history that a failure prints.
func (l *Log) Record(event string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if lossReport.MatchString(event) {
		l.reportedAt = l.written
	}
	l.history = append(l.history, strings.ReplaceAll(event, filepath.Dir(l.Path)+"/", ""))
}

// Receive records lines that the reader has delivered.
func (l *Log) Receive(lines []string) {
	if lines = slices.DeleteFunc(lines, func(line string) bool { return l.header != "" && line == l.header }); len(lines) == 0 {
		return
	}
	numbers := make([]int, len(lines))
	for i, line := range lines {
		if number, padding, _ := strings.Cut(line, " "); len(padding) >= 20 && strings.Trim(padding, "x") == "" {
			numbers[i], _ = strconv.Atoi(number)
		}
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.received, l.history = append(l.received, numbers...), append(l.history, "received "+ranges(numbers))
}

// ReportLoss fails the test, unless a file may have expired, or been deleted with a header that was not read.
func (l *Log) ReportLoss(loss any) {
	if l.keep == 0 && (l.header == "" || !l.Deletes) {
		l.t.Errorf("a reported loss: %+v", loss)
	}
}

// verify checks that each line was received once and in order, and that no event claims a loss. Files that have only a header may be
// named as left out.
func (l *Log) verify() {
	l.mu.Lock()
	defer l.mu.Unlock()
	history := strings.Join(l.history, "\n")
	if l.keep > 0 {
		if fault := l.findSilentFault(); fault != "" || l.t.Failed() {
			l.t.Errorf("received lines %s of %d: %s\n%s", ranges(l.received), l.written, fault, history)
		}
	} else if got, want := ranges(l.received), fmt.Sprint("1-", l.written); got != want && (got != "" || l.written > 0) {
		l.t.Errorf("received lines %s, want %s\n%s", got, want, history)
	} else if strings.Contains(history, "not sent") && l.header == "" || l.t.Failed() {
		l.t.Errorf("a false report:\n%s", history)
	}
}

// lossReport must not match the warning that every copytruncate gets.
var lossReport = regexp.MustCompile(`missing|not sent|\bgone\b`)

// findSilentFault accepts a gap in the lines if a loss was reported after the first of them was written.
func (l *Log) findSilentFault() string {
	last := 0
	for _, line := range append(l.received, l.written+1) {
		if line <= last {
			return fmt.Sprint("line ", line, " is duplicated or late")
		}
		if line > last+1 && l.reportedAt <= last {
			return fmt.Sprint("line ", last+1, " is lost without a report")
		}
		last = line
	}
	return ""
}

// ranges returns numbers in the form "1-20 15-30".
func ranges(numbers []int) string {
	var list []string
	for from, i := 0, 1; i <= len(numbers); i++ {
		if i == len(numbers) || numbers[i] != numbers[i-1]+1 {
			list, from = append(list, fmt.Sprint(numbers[from], "-", numbers[i-1])), i
		}
	}
	return strings.Join(list, " ")
}
