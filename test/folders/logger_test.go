//go:build unix

package folders

import (
	"errors"
	"fmt"
	"os"
	"strings"
	"sync"
	"time"
)

// banners are what a logger may put at the beginning of each file. The last is longer than the 4 KiB by which files are recognized.
var banners = []string{"", "", "B starting\n", longBanner()}

func longBanner() (text string) {
	for i := range 70 {
		text += fmt.Sprintf("B option %s\n", strings.Repeat(string(rune('a'+i%26)), 50+i))
	}
	return text
}

// logger is the program that writes a log. Its lines are numbered from 1. Its methods may be called concurrently.
type logger struct {
	banner string

	mu       sync.Mutex
	file     *os.File
	numbers  map[string]int // of the lines that were written
	firsts   []int          // for each file that was begun, the number of its first line
	firstErr error
}

// reopen opens the log, and writes the banner if it is empty.
func (l *logger) reopen(path string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.file.Close()
	var err error
	if l.file, err = openToAppend(path); err != nil {
		l.firstErr = errors.Join(l.firstErr, err)
	} else if info, err := l.file.Stat(); err == nil && info.Size() == 0 {
		l.firsts = append(l.firsts, len(l.numbers)+1)
		l.put(l.banner)
	}
}

// write adds lines with one system call.
func (l *logger) write(count int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	var text strings.Builder
	for range count {
		n := len(l.numbers) + 1
		line := fmt.Sprintf("L %07d %s %s", n, time.Now().Format("15:04:05.000000"), strings.Repeat("x", n*37%90))
		l.numbers[line] = n
		text.WriteString(line + "\n")
	}
	l.put(text.String())
}

func (l *logger) put(text string) {
	if _, err := l.file.WriteString(text); l.firstErr == nil {
		l.firstErr = err
	}
}

// last returns the number of the last line.
func (l *logger) last() int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return len(l.numbers)
}

// numberOf returns 0 for anything but a numbered line that was written.
func (l *logger) numberOf(line string) int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.numbers[line]
}

// close returns the first error of any method. It may be called again.
func (l *logger) close() error {
	if err := l.file.Close(); !errors.Is(err, os.ErrClosed) {
		return errors.Join(l.firstErr, err)
	}
	return l.firstErr
}
