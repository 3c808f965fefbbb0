package logtest

import (
	"bytes"
	"compress/gzip"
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
	// Deletes allows the deletion of files whose lines were all received.
	Deletes bool
	// header is the first line of each file, or empty.
	header string

	t    *testing.T
	mode []string

	mu        sync.Mutex
	random    *rand.Rand
	written   int
	received  []int
	rotations int
	countdown int // the number of the reader's accesses until the next actions, or 0
	history   []string
}

// newLog returns a log that does not exist yet.
func newLog(t *testing.T, mode string, seed uint64) *Log {
	l := &Log{Path: filepath.Join(t.TempDir(), "app.log"), t: t, mode: strings.Fields(mode), random: rand.New(rand.NewPCG(seed, 1))}
	if l.Started, l.Deletes = time.Now(), l.random.IntN(3) > 0; !l.Deletes { // after a deletion, a header may be taken for the old file's text
		l.header = "id"
	}
	l.register()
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

// Write makes sure that the log exists, and may add lines.
func (l *Log) Write() {
	l.mu.Lock()
	defer l.mu.Unlock()
	awaitClockTick()
	l.write(l.Path)
}

func (l *Log) act() {
	var actions []string
	for range 1 + l.random.IntN([]int{2, 7}[l.random.IntN(2)]) {
		awaitClockTick()
		switch choice := l.random.IntN(10); {
		case choice < 3 && l.Deletes && l.written > 0 && len(l.received) >= l.written:
			actions = append(actions, "delete "+l.remove())
		case choice < 6:
			l.write(l.Path)
			actions = append(actions, fmt.Sprint("write to ", l.written))
		default:
			l.rotate()
			actions = append(actions, fmt.Sprint("rotate at ", l.written))
		}
	}
	l.history = append(l.history, strings.Join(actions, ", "))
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

// rotatedName returns the name of the nth newest rotated file, without the ending of a compression.
func (l *Log) rotatedName(n int) string {
	switch {
	case l.has("dateext"):
		return fmt.Sprint(l.Path, "-20260131-", 1769817600+l.rotations-n)
	case l.has("extension"):
		return fmt.Sprint(strings.TrimSuffix(l.Path, "log"), n, ".log")
	case l.has("olddir"):
		return fmt.Sprint(filepath.Dir(l.Path), "/old/app.log.", n)
	}
	return fmt.Sprint(l.Path, ".", n)
}

func (l *Log) rotate() {
	l.append(l.Path, nil)
	awaitClockTick()
	l.rotations++
	to := l.rotatedName(1)
	l.check(os.MkdirAll(filepath.Dir(to), 0o700))
	if l.has("delaycompress") {
		l.compress(to)
	}
	for n := l.rotations - 1; n > 0 && !l.has("dateext"); n-- {
		for _, ending := range []string{"", ".gz"} {
			os.Rename(l.rotatedName(n)+ending, l.rotatedName(n+1)+ending) // it may not exist
		}
	}
	switch l.mode[0] {
	case "copy":
		l.append(to, l.read(l.Path))
	case "copytruncate":
		l.append(to, l.read(l.Path))
		l.check(os.Truncate(l.Path, 0))
	case "renamecopy":
		l.append(to, l.read(l.Path))
		l.check(os.Remove(l.Path))
	default:
		if l.check(os.Rename(l.Path, to)); l.has("create") {
			l.append(l.Path, nil)
		}
		if !l.has("compress") && l.random.IntN(2) == 0 { // the logger has yet to reopen its log
			awaitClockTick()
			l.write(to)
		}
	}
	if l.has("compress") && !l.has("delaycompress") {
		l.compress(to)
	}
}

// compress replaces a file as gzip does, if it exists.
func (l *Log) compress(name string) {
	info, err := os.Stat(name)
	if err != nil {
		return
	}
	var compressed bytes.Buffer
	w, _ := gzip.NewWriterLevel(&compressed, gzip.HuffmanOnly)
	w.Write(l.read(name))
	l.check(w.Close())
	l.append(name+".gz", compressed.Bytes())
	l.check(os.Chtimes(name+".gz", time.Time{}, info.ModTime()))
	l.check(os.Remove(name))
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
