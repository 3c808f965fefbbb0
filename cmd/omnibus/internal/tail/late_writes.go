package tail

import (
	"cmp"
	"fmt"
	"io"
	"math"
	"os"
	"runtime"
	"slices"
	"time"

	"github.com/omnibus-kafka/omnibus/internal/sysfile"
)

// LateWriteWatch is a file that is not being read, and stays open for some time. A program may still write to it, even if it is deleted.
type LateWriteWatch struct {
	file  *os.File
	end   int64
	until time.Time // zero while the program has not written to the next file
	// unread is set while the file is a log that was not opened for reading, and still has a name. It is the configuration for finding its rotated form.
	unread *Config
}

const (
	// lateWatchDuration is how long a finished file is checked, unless it is known to be open for writing.
	lateWatchDuration = time.Minute
	// lateWatchesMax limits the open files of a follower that catches up with many rotations.
	lateWatchesMax = 8
)

// keepsRotatedOpen is false on Windows, where the name of an open file may not be free for the next rotation. Text that is added
// there is reported at the next rotation or start.
const keepsRotatedOpen = runtime.GOOS != "windows"

// WatchLateWrites watches a file that was read up to end. The watch closes the file.
func WatchLateWrites(file *os.File, end int64) *LateWriteWatch {
	l := &LateWriteWatch{file: file, end: end}
	l.startTimeout()
	return l
}

func (l *LateWriteWatch) startTimeout() {
	if l.until.IsZero() && l.unread == nil {
		l.until = time.Now().Add(lateWatchDuration)
	}
}

// Name returns the name under which the file was opened.
func (l *LateWriteWatch) Name() string { return l.file.Name() }

// Inode returns the inode number of the file.
func (l *LateWriteWatch) Inode() uint64 {
	info, err := l.file.Stat()
	if err != nil {
		return 0
	}
	return inode(info)
}

// WrittenAfterDeletion is DataLoss.Why of CheckRemoved.
const WrittenAfterDeletion = "written after the file was deleted"

// CheckRemoved returns a loss if the file has grown, and is deleted or moved away. isListed reports whether a follower can find an inode
// by its name. The watch has ended unless more is true.
func (l *LateWriteWatch) CheckRemoved(isListed func(inode uint64) bool) (loss DataLoss, more bool) {
	name := l.file.Name()
	if grown := l.poll(); grown != nil && (isDeleted(grown) || !isListed(inode(grown))) {
		loss = DataLoss{File: name, From: l.end, Bytes: grown.Size() - l.end, Why: WrittenAfterDeletion}
	}
	return loss, l.file != nil
}

// RemovedFileMessage returns the message for a loss that CheckRemoved has returned.
func RemovedFileMessage(loss DataLoss) string {
	return fmt.Sprintf("a program still writes to the file that was %s, which is deleted or moved away: its lines after byte %d are not sent; "+
		"make the program reopen its log", loss.File, loss.From)
}

// poll returns the file's state if it has got text that nobody reads. It ends the watch then, or after the timeout.
func (l *LateWriteWatch) poll() (grown os.FileInfo) {
	expired := !l.until.IsZero() && time.Now().After(l.until)
	if expired && hasWriter(l.file) { // before Stat, which then sees all text of a writer that is gone
		expired, l.until = false, time.Now().Add(lateWatchDuration)
	}
	info, err := l.file.Stat()
	if err == nil && l.unread != nil && isDeleted(info) {
		l.skipCopiedText()
	}
	if err == nil && info.Size() > l.end && l.hasText() {
		grown = info
	}
	if grown != nil || err != nil || expired {
		l.Close()
	}
	if l.unread != nil { // a follower reads it, or finds it among the skipped files
		return nil
	}
	return grown
}

// skipCopiedText makes the watch of an unread log that was deleted begin after the text of its rotated form or its replacement, which
// a follower reads.
func (l *LateWriteWatch) skipCopiedText() {
	f := newFollower(*l.unread)
	f.untilUndisturbed(func() error {
		if copied := f.findCopyOfDeleted(l.file, creationTimeOfOpen(l.file)); copied.info != nil {
			text, _ := copied.fingerprint()
			l.end = text.Bytes
		} else if text, _, err := fingerprintOf(io.NewSectionReader(l.file, 0, math.MaxInt64)); err == nil && text.BeginsFile(f.Path) {
			l.end = text.Bytes
		}
		return nil
	})
	l.unread = nil
	l.startTimeout()
}

// hasText reports whether the file has more than allocated room after the end.
func (l *LateWriteWatch) hasText() bool {
	more := make([]byte, gapBytes)
	n, _ := l.file.ReadAt(more, l.end)
	return countNULs(more[:n]) < n
}

// Close ends the watch.
func (l *LateWriteWatch) Close() {
	if l.file != nil {
		l.file.Close()
		l.file = nil
	}
}

// addWatch adds a watch, or ends it at once where files must not stay open.
func (f *Follower) addWatch(l *LateWriteWatch) {
	if !keepsRotatedOpen {
		l.Close()
		return
	}
	if f.checkWatches(); len(f.watches) == lateWatchesMax {
		f.watches[0].Close()
		f.watches = f.watches[1:]
	}
	f.watches = append(f.watches, l)
}

// watchEmptyLog watches the file at the path if it is empty and follows the last file. It is not opened for reading until it has text.
func (f *Follower) watchEmptyLog() {
	info, err := sysfile.Stat(f.Path)
	if !keepsRotatedOpen || err != nil || info.Size() > 0 || f.last == nil || f.isAtPath(f.last) ||
		slices.ContainsFunc(f.watches, func(l *LateWriteWatch) bool { return l.Inode() == inode(info) }) {
		return
	}
	if file, err := sysfile.Open(f.Path); err == nil {
		f.waiting.release(info)
		f.addWatch(&LateWriteWatch{file: file, unread: &Config{Path: f.Path, Olddir: cmp.Or(append(f.olddirs(), "")...)}})
	}
}

// checkWatches reports text that was added to the watched files.
func (f *Follower) checkWatches() {
	f.watches = slices.DeleteFunc(f.watches, func(l *LateWriteWatch) bool {
		if l.unread != nil && f.checkFilledLog(l) {
			return l.file == nil
		}
		opened := l.file.Name()
		// A file that is at the path again is read as a new log.
		if info := l.poll(); info != nil && !isFileAt(info, f.Path) && f.markLateWriteReported(info, l.end) {
			rotated := f.listRotated()
			for _, target := range FormerTargets(f.Path, f.finished.get()) {
				rotated = append(rotated, linkTargetCandidates(target)...)
			}
			name := nameAt(rotated, slices.IndexFunc(rotated, (&foundFile{info: info}).isSameFile))
			if name == "" {
				name = f.findArchiveWithLateText(rotated, info, l.end)
			}
			f.reportLateWrite(cmp.Or(name, opened), l.end, info.Size()-l.end)
		}
		return l.file == nil
	})
}

// findArchiveWithLateText returns the rotated file that has all text of a deleted one, which was finished at end. Otherwise it returns "".
func (f *Follower) findArchiveWithLateText(rotated []foundFile, deleted os.FileInfo, end int64) string {
	finished := f.finished.get()
	i := slices.IndexFunc(finished, func(file FinishedFile) bool { return file.Inode == inode(deleted) && file.Bytes == end })
	if i < 0 || end == 0 {
		return ""
	}
	return nameAt(rotated, slices.IndexFunc(rotated, func(at foundFile) bool {
		if !at.hasPrefix(&finished[i].Fingerprint) {
			return false
		}
		more, err := at.bytesAfter(end)
		return err == nil && end+more == deleted.Size()
	}))
}

// checkFilledLog watches an empty log that has got text, until it is opened or rotated. It returns false if the file has no text or
// is deleted.
func (f *Follower) checkFilledLog(l *LateWriteWatch) bool {
	info, err := l.file.Stat()
	if err != nil || isDeleted(info) || info.Size() == 0 || !l.hasText() {
		return false
	}
	opened := os.SameFile(info, f.last.info)
	if now, err := sysfile.Stat(f.Path); !opened && err == nil && os.SameFile(now, info) {
		return true
	}
	defer l.Close()
	if opened || f.relativeTarget(f.last.target) != "" { // the earlier targets of a link are found by their names
		return true
	}
	search, near := f.silentCopy(), false
	search.untilUndisturbed(func() error {
		near = slices.ContainsFunc(slices.Concat(search.listSiblings(func(string) bool { return true }), search.listRotated()), (&foundFile{info: info}).isSameFile)
		return nil
	})
	if !near && stillExists(l.file) {
		f.Notify(f.Path + " was moved to another folder before its first lines were read: they may be missing; name the folder of rotated files with --olddir")
	}
	return true
}

func stillExists(file *os.File) bool {
	info, err := file.Stat()
	return err == nil && !isDeleted(info)
}

// TakeWatches returns the watches for a caller that outlives the follower. Only the reading goroutine may call it.
func (f *Follower) TakeWatches() []*LateWriteWatch {
	f.watchEmptyLog()
	watches := append(f.watches, f.waiting.take()...)
	for _, l := range watches {
		l.startTimeout()
	}
	f.watches = nil
	return watches
}

func (f *Follower) closeWatches() {
	for _, l := range f.watches {
		l.Close()
	}
	f.watches = nil
	f.unsent.kept.Close()
}
