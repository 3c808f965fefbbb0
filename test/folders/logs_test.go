//go:build unix

package folders

import (
	"bytes"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync/atomic"
	"time"
)

// modes are the settings of logrotate.
var modes = []string{
	"create", "nocreate", "create; compress", "nocreate; compress", "create; compress; delaycompress", "create; start 0",
	"copytruncate", "copytruncate; compress", "copytruncate; compress; delaycompress", "copy", "copy; compress", "renamecopy", "renamecopy; compress",
	"renamecopy; create", "create; dateext; dateformat -%Y%m%d-%s", "copytruncate; compress; dateext; dateformat -%Y%m%d-%s",
	"create; extension .log", "create; extension .log; compress; delaycompress",
	"create; olddir", "copytruncate; compress; olddir",
}

// log is a path to which a program writes, and its rotated files. A line is the log's name, a colon, and its number.
type log struct {
	name, path, mode string
	config           string // the path of logrotate's configuration
	olddir           string // for the modes that end with "olddir"

	written  int
	arrived  atomic.Int64 // the number of the last line in the topic
	retiring bool         // it is deleted as soon as its lines have arrived
	rotating atomic.Bool  // a slow rotation owns the other fields
	steps    []string     // for the message of a failure
}

// newLog returns a log that does not exist yet. The patterns match all files in the folder "all", and in "some" those named *.log and *.out.
func newLog(root string, n int) *log {
	l := &log{name: fmt.Sprint("app", n), mode: modes[n%len(modes)]}
	if each := 4 * len(modes); n/each == 1 { // the log of a second process, with the folder and the mode of the first
		l.name = fmt.Sprint("app", n-each, "-2")
	}
	ending := ".log"
	if n/(4*len(modes)) == 2 && !strings.Contains(l.mode, ending) { // a name that does not show that it is a log
		ending = ".out"
	}
	l.path = filepath.Join(root, []string{"all", "some", "some/sub", "all/sub"}[n/len(modes)%4], l.name+ending)
	l.config, l.olddir = filepath.Join(root, l.name+".conf"), filepath.Join(root, "old")
	return l
}

func (l *log) step(format string, args ...any) {
	l.steps = append(l.steps, fmt.Sprintf("after line %d: ", l.written)+fmt.Sprintf(format, args...))
}

func (l *log) open() (*os.File, error) { return openToAppend(l.path) }

// create opens the log, as a program does before it has a line.
func (l *log) create() error { return appendTo(l.path, nil) }

func (l *log) exists() bool {
	_, err := os.Stat(l.path)
	return err == nil
}

// writeTo adds lines in two writes, of which the first may end within a line. It closes the file.
func (l *log) writeTo(file *os.File, random *rand.Rand) error {
	var text []byte
	for range 1 + random.IntN([]int{3, 30, 300}[random.IntN(3)]) {
		l.written++
		text = fmt.Appendf(text, "%s:%d %s\n", l.name, l.written, strings.Repeat("x", random.IntN(60)))
	}
	cut := random.IntN(len(text))
	_, first := file.Write(text[:cut])
	_, second := file.Write(text[cut:])
	return errors.Join(first, second, file.Close())
}

func (l *log) write(random *rand.Rand) error {
	file, err := l.open()
	if err != nil {
		return err
	}
	return l.writeTo(file, random)
}

func (l *log) logrotate() (*exec.Cmd, error) {
	return logrotateCommand(l.config, l.path, strings.Replace(l.mode, "olddir", "olddir "+l.olddir, 1))
}

func logrotateError(err error, out []byte) error {
	if err == nil || bytes.Contains(out, []byte("already exists")) { // twice in a second, with dateext
		return nil
	}
	return fmt.Errorf("logrotate: %w: %s", err, out)
}

// rotate runs logrotate. Where that only renames, the program then writes to the old file once more, as before it is told to reopen.
func (l *log) rotate(random *rand.Rand) error {
	logrotate, err := l.logrotate()
	if err != nil {
		return err
	}
	file, err := l.open()
	if err != nil {
		return err
	}
	l.step("rotate")
	out, err := logrotate.CombinedOutput()
	if err = logrotateError(err, out); err != nil {
		return errors.Join(err, file.Close())
	}
	if strings.Contains(l.mode, "compress") || strings.Contains(l.mode, "copy") {
		return file.Close()
	}
	return l.writeTo(file, random)
}

// remove deletes the log, its rotated files, or both.
func (l *log) remove(random *rand.Rand) (err error) {
	what := []string{"the log", "the rotated files", "all"}[random.IntN(3)]
	if copies := l.mode == "copy" || l.mode == "copy; compress"; copies && what == "the log" { // a copy without its log looks like a rotated file
		what = "all"
	}
	l.step("delete %s", what)
	for _, path := range l.files() {
		if what == "all" || (what == "the log") == (path == l.path) {
			err = errors.Join(err, os.Remove(path))
		}
	}
	return err
}

// files returns the paths of the log and its rotated files.
func (l *log) files() (paths []string) {
	for _, folder := range []string{l.olddir, filepath.Dir(l.path)} {
		found, _ := filepath.Glob(filepath.Join(folder, l.name+".*"))
		paths = append(paths, found...)
	}
	return paths
}

// sizes returns the names and sizes of its files.
func (l *log) sizes() (list []string) {
	for _, path := range l.files() {
		if info, err := os.Stat(path); err == nil {
			list = append(list, fmt.Sprint(info.Name(), "=", info.Size()))
		}
	}
	return list
}

// act does one thing to the log. It passes a slow one to background.
func (l *log) act(random *rand.Rand, background func(func() error)) error {
	if l.rotating.Load() {
		return nil
	}
	switch dice := random.IntN(100); {
	case l.retiring && l.arrived.Load() < int64(l.written):
		return nil
	case l.retiring:
		l.retiring = false
		return l.remove(random)
	case dice < 3:
		l.retiring = true
		return nil
	case dice > 95 && !l.exists():
		return l.create()
	case dice < 6, dice < 25 && !l.exists():
		l.rotating.Store(true)
		background(func() error {
			defer l.rotating.Store(false)
			pause := func() {
				time.Sleep(time.Duration(random.IntN([]int{50, 900, 2500}[random.IntN(3)])) * time.Millisecond)
			}
			if random.IntN(3) == 0 { // it may be empty
				return l.rotateSlowly(random, pause)
			}
			return errors.Join(l.write(random), l.rotateSlowly(random, pause))
		})
		return nil
	case dice < 18:
		return l.rotate(random)
	}
	return l.write(random)
}
