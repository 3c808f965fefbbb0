package logtest

import (
	"bytes"
	"compress/gzip"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"
)

// step is a system call of logrotate.
type step struct {
	name string
	run  func()
}

func (l *Log) plan(name string, run func()) { l.steps = append(l.steps, step{name, run}) }

func (l *Log) takeSteps(count int) {
	for _, s := range l.steps[:count] {
		s.run()
	}
	l.steps = l.steps[count:]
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

func (l *Log) planRotation() {
	l.append(l.Path, nil)
	awaitClockTick()
	l.rotations++
	to := l.rotatedName(1)
	l.check(os.MkdirAll(filepath.Dir(to), 0o700))
	if _, err := os.Stat(to); err == nil && l.has("delaycompress") {
		l.planCompression(to)
	}
	for n := l.rotations - 1; n > 0 && !l.has("dateext"); n-- {
		l.plan(fmt.Sprint("renaming number ", n), func() {
			for _, ending := range []string{"", ".gz"} {
				os.Rename(l.rotatedName(n)+ending, l.rotatedName(n+1)+ending) // it may not exist
			}
		})
	}
	switch l.mode[0] {
	case "copy":
		l.planCopy(l.Path, to)
	case "copytruncate":
		l.planCopy(l.Path, to)
		l.plan("truncating", func() { l.check(os.Truncate(l.Path, 0)) })
	case "renamecopy":
		l.plan("renaming", func() { l.check(os.Rename(l.Path, l.Path+".tmp")) })
		l.planCopy(l.Path+".tmp", to)
		l.plan("removing", func() { l.check(os.Remove(l.Path + ".tmp")) })
	default:
		if l.plan("renaming", func() { l.check(os.Rename(l.Path, to)) }); l.has("create") {
			l.plan("creating", func() { l.append(l.Path, nil) })
		}
		if !l.has("compress") && l.random.IntN(2) == 0 {
			l.plan("a write to the old file", func() { awaitClockTick(); l.write(to) })
		}
	}
	if l.has("compress") && !l.has("delaycompress") {
		l.planCompression(to)
	}
	if l.keep > 0 && len(l.received) > 0 {
		l.plan("expiring", func() {
			for n := l.keep + 1; n <= l.rotations; n++ {
				os.Remove(l.rotatedName(n))
				os.Remove(l.rotatedName(n) + ".gz")
			}
		})
	}
}

// planCopy plans the creation of a file and two writes.
func (l *Log) planCopy(from, to string) {
	var text []byte
	l.plan("creating "+filepath.Base(to), func() {
		if text = l.read(from); strings.HasSuffix(to, ".gz") {
			var compressed bytes.Buffer
			w, _ := gzip.NewWriterLevel(&compressed, gzip.HuffmanOnly)
			w.Write(text)
			l.check(w.Close())
			text = compressed.Bytes()
		}
		l.append(to, nil)
	})
	l.plan("the first half of "+filepath.Base(to), func() { l.append(to, text[:len(text)/2]) })
	l.plan("the second half of "+filepath.Base(to), func() { l.append(to, text[len(text)/2:]) })
}

func (l *Log) planCompression(name string) {
	l.planCopy(name, name+".gz")
	l.plan("setting the time", func() {
		info, err := os.Stat(name)
		if l.check(err); err == nil {
			l.check(os.Chtimes(name+".gz", time.Time{}, info.ModTime()))
		}
	})
	l.plan("removing", func() { l.check(os.Remove(name)) })
}
