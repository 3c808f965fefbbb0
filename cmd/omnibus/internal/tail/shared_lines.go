package tail

import (
	"bufio"
	"bytes"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/omnibus-kafka/omnibus/internal/sysfile"
)

// A log that is edited or shortened after a backup looks like one that was rotated. This file warns if the new log has lines of the
// previous one.

const (
	// sharedLinesMin is the number of lines from which a log is not expected to share most of them with the rotated file before it.
	sharedLinesMin = 16
	// keptLinesMax is the number of consecutive lines that are compared. It is more than a banner has.
	keptLinesMax = 64
	// keptBytesSpare allows for kept lines that are still being written.
	keptBytesSpare = 1 << 20
)

// reportEditedWithBackup gives the warning of EditedWithBackup for the log that is opened next.
func (f *Follower) reportEditedWithBackup(log foundFile) (reported bool) {
	if log.name != f.Path || log.part != nil || f.last == nil || f.last.info == nil {
		return false
	}
	head, _ := log.headFingerprint()
	if head.IsDistinctive() && head.Head != f.last.sum.Head && slices.Contains(f.last.order.Older, head.Head) {
		f.Notify(NotACopy(f.Path, "an earlier rotated file", headBytes))
		return true
	}
	files := slices.Concat(f.listRotated(), f.listSiblings(func(name string) bool { return name != filepath.Base(f.resolved) }))
	if backup := nameAt(files, indexOfFile(files, *f.last)); backup != "" {
		if message := EditedWithBackup(f.Config, backup); message != "" {
			f.Notify(message)
			return true
		}
	} else if (f.Neighbors == nil || log.isRestoredFrom(f.last)) && f.last.sum.Bytes > 0 && !f.isAtPath(f.last) && (head.Head == f.last.sum.Head || log.hasPrefix(f.last.sum)) {
		f.Notify(NotACopy(f.Path, "the previous file with that name", min(f.last.sum.Bytes, headBytes)))
		return true
	}
	return false
}

// isRestoredFrom reports whether a file has the length and modification time of one that was read, as after gzip and gunzip.
func (at *foundFile) isRestoredFrom(of *fileIdentity) bool {
	return at.info.Size() == of.sum.Bytes && at.info.ModTime().Equal(of.info.ModTime())
}

// EditedWithBackup returns a warning if a new log has most of the first lines of the previous one, begins with its last lines, or may be
// its rewritten form. Otherwise it returns "". backup has the text of the previous log.
func EditedWithBackup(config Config, backup string) string {
	f := newFollower(config)
	f.resolveSymlinks()
	switch lines, before := firstLines(f.Path, f.Delimiter), firstLines(backup, f.Delimiter); {
	case f.sharesLines(lines, before, backup), f.sharesLines(digitsOf(lines), digitsOf(before), backup), f.keepsLastLines(lines, backup):
	case len(lines) >= sharedLinesMin && f.mayBeRewrittenFrom(backup):
		return fmt.Sprintf("%s has taken the place of %s, and is sent from its beginning: if it was edited, its records are sent twice", f.Path, backup)
	default:
		return ""
	}
	return fmt.Sprintf("%s has lines like those sent from %s, but may be a new log, so it is sent from its beginning: "+
		"if it was edited or restored, lines are sent twice", f.Path, backup)
}

// mayBeRewrittenFrom reports whether the log is at least half as long as a file like app.log.bak. An edit may change every line.
func (f *Follower) mayBeRewrittenFrom(backup string) bool {
	log, err := sysfile.Stat(f.Path)
	old, oldErr := sysfile.Stat(backup)
	name := filepath.Base(backup)
	return err == nil && oldErr == nil && 2*log.Size() >= old.Size() && !f.isRotated(name) && IsBackupName(name, f.resolved)
}

// digitsOf returns the digits of each line that has enough of them for a time. An edit of all lines usually keeps these.
func digitsOf(lines []string) (numbers []string) {
	for _, line := range lines[:min(len(lines), keptLinesMax)] {
		if number := strings.Join(digits.FindAllString(line, -1), ""); len(number) >= len("200601021504") {
			numbers = append(numbers, number)
		}
	}
	return numbers
}

func (f *Follower) sharesLines(lines, before []string, backup string) bool {
	before, now, shared := sortedSet(before), sortedSet(lines), 0
	for _, line := range before {
		if _, found := slices.BinarySearch(now, line); found {
			shared++
		}
	}
	return 2*shared > len(before) && (shared >= sharedLinesMin || !f.isRotated(filepath.Base(backup)))
}

// keepsLastLines reports whether the log's first lines are the last ones of its backup, as tail -n leaves them. Lines that mostly
// repeat do not count.
func (f *Follower) keepsLastLines(lines []string, backup string) bool {
	log, err := sysfile.Stat(f.Path)
	if err != nil || len(lines) == 0 {
		return false
	}
	kept, read := 0, 0
	(&foundFile{name: backup}).withContent(func(text io.Reader) error { // a file that cannot be read has no lines
		if file, plain := text.(*os.File); plain {
			file.Seek(-log.Size()-keptBytesSpare, io.SeekEnd) // a shorter file stays at its beginning
		}
		for scanner := newLineScanner(text, f.Delimiter); kept < keptLinesMax && scanner.Scan(); read++ {
			if kept == len(lines) || string(scanner.Bytes()) != lines[kept] {
				kept = 0
			}
			if string(scanner.Bytes()) == lines[kept] {
				kept++
			}
		}
		return nil
	})
	distinct := len(sortedSet(lines[:kept]))
	return (kept < read || kept == keptLinesMax) && distinct > max(1, kept/2)
}

func sortedSet(lines []string) []string { return slices.Compact(slices.Sorted(slices.Values(lines))) }

// firstLines returns the complete lines in the first bufferBytes of a file. A file that cannot be read has none.
func firstLines(name string, delimiter []byte) (lines []string) {
	(&foundFile{name: name}).withContent(func(text io.Reader) error {
		for scanner := newLineScanner(io.LimitReader(text, bufferBytes), delimiter); scanner.Scan(); {
			lines = append(lines, scanner.Text())
		}
		return nil
	})
	return lines
}

// newLineScanner returns a scanner of complete lines, with their delimiters.
func newLineScanner(text io.Reader, delimiter []byte) *bufio.Scanner {
	lines := bufio.NewScanner(text)
	lines.Split(func(data []byte, _ bool) (int, []byte, error) {
		i := bytes.Index(data, delimiter)
		if i < 0 {
			return 0, nil, nil
		}
		return i + len(delimiter), data[:i+len(delimiter)], nil
	})
	return lines
}
