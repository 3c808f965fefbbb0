package logtest

import (
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"
)

// modes are settings of logrotate.
var modes = []string{
	"create", "nocreate", "create compress", "nocreate compress", "create compress delaycompress", "copytruncate", "copytruncate compress",
	"copytruncate compress delaycompress", "copy", "copy compress", "renamecopy", "renamecopy compress", "create dateext",
	"copytruncate compress dateext", "create extension", "create extension compress delaycompress", "create olddir", "copytruncate compress olddir",
}

// Log is a path and its rotated files. Each line begins with its number. Its methods are safe for concurrent use.
type Log struct {
	Path string
	// Started is the real time before its first file.
	Started time.Time
	// Deletes reports whether files expire, or are deleted when all their lines were received.
	Deletes bool
	// header is the first line of each file, or empty.
	header string

	t    *testing.T
	mode []string
	keep int // if not 0, older rotated files expire, whether or not they were read

	mu         sync.Mutex
	random     *rand.Rand
	written    int
	received   []int
	reportedAt int // the value of written at the last report of a loss
	rotations  int
	steps      []step // the rest of a rotation
	slow       bool   // a rotation may stop for a moment between two steps
	countdown  int    // the number of the reader's accesses until the next actions, or 0
	history    []string
}

// newLog returns a log that does not exist yet.
func newLog(t *testing.T, mode string, seed uint64) *Log {
	l := &Log{Path: filepath.Join(t.TempDir(), "app.log"), t: t, mode: strings.Fields(mode), random: rand.New(rand.NewPCG(seed, 1))}
	l.Started, l.Deletes, l.header = time.Now(), l.random.IntN(3) > 0, []string{"", "", "id", strings.Repeat("column,", 700)}[l.random.IntN(4)]
	if l.Deletes && l.random.IntN(3) == 0 {
		l.keep = 2 + l.random.IntN(2)
	}
	OnAccess(t, filepath.Dir(l.Path), l.countAccess)
	awaitClockTick()
	return l
}

func (l *Log) has(setting string) bool { return slices.Contains(l.mode, setting) }

func (l *Log) check(err error) {
	if err != nil {
		l.t.Error(err)
	}
}

// Act takes a few random actions.
func (l *Log) Act() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.act()
}

// Finish ends all changes, and makes sure that the log exists.
func (l *Log) Finish() {
	l.ActAtAccess(0)
	l.finishRotation()
	l.mu.Lock()
	defer l.mu.Unlock()
	awaitClockTick()
	l.write(l.Path)
}

func (l *Log) act() {
	var actions []string
	for range 1 + l.random.IntN([]int{2, 7}[l.random.IntN(2)]) {
		l.takeSteps(len(l.steps))
		awaitClockTick()
		switch choice := l.random.IntN(10); {
		case choice < 3 && l.Deletes && l.keep == 0 && l.written > 0 && len(l.received) >= l.written:
			actions = append(actions, "delete "+l.remove())
		case choice < 6:
			l.write(l.Path)
			actions = append(actions, fmt.Sprint("write to ", l.written))
		default:
			l.planRotation()
			actions = append(actions, fmt.Sprint("rotate at ", l.written))
		}
	}
	if l.slow && len(l.steps) > 0 && len(l.received) > 0 { // the rotated files of a log that was never seen count as separate ones
		l.takeSteps(max(0, len(l.steps)-1-l.random.IntN(10)))
		actions = append(actions, "stop before "+l.steps[0].name)
		time.AfterFunc(time.Duration(l.random.IntN(900))*time.Millisecond+time.Microsecond, l.finishRotation)
	} else {
		l.takeSteps(len(l.steps))
	}
	l.history = append(l.history, strings.Join(actions, ", "))
}

func (l *Log) finishRotation() {
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(l.steps) > 0 {
		awaitClockTick()
		l.takeSteps(len(l.steps))
		l.history = append(l.history, "finish the rotation")
	}
}

// awaitClockTick waits in real time, because the creation time of a file cannot be set.
func awaitClockTick() {
	for rest := syscall.NsecToTimespec(int64(10 * time.Millisecond)); syscall.Nanosleep(&rest, &rest) != nil; {
	}
}

func (l *Log) write(name string) {
	var text []byte
	if info, err := os.Stat(name); l.header != "" && (err != nil || info.Size() == 0) {
		text = fmt.Appendln(text, l.header)
	}
	for range []int{0, 1, 3, 120}[l.random.IntN(4)] {
		l.written++
		text = fmt.Appendf(text, "%d %s\n", l.written, strings.Repeat("x", 20+l.random.IntN(40)))
	}
	l.append(name, text)
}

func (l *Log) append(name string, text []byte) {
	file, err := os.OpenFile(name, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if err == nil {
		_, err = file.Write(text)
		file.Close()
	}
	l.check(err)
}

func (l *Log) read(name string) []byte {
	text, err := os.ReadFile(name)
	l.check(err)
	return text
}

func (l *Log) remove() (what string) {
	what = []string{"all", "the rotated files", "the log"}[l.random.IntN(3)]
	if l.has("copy") && what == "the log" { // the manual has this limit
		what = "all"
	}
	for _, pattern := range []string{"old/app.*", "app.*"} {
		names, _ := filepath.Glob(filepath.Join(filepath.Dir(l.Path), pattern))
		for _, name := range names {
			if what == "all" || (what == "the log") == (name == l.Path) {
				l.check(os.Remove(name))
			}
		}
	}
	return what
}
