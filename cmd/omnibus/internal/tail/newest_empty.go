package tail

import (
	"path/filepath"
	"slices"
	"time"

	"github.com/omnibus-kafka/omnibus/internal/sysfile"
)

// A quiet log is rotated while it is empty. reportMissingFiles checks the first empty file, which follows the last text. This file checks
// the newest one, which is the one that gets the next lines. It may also have a header.

// checkNewestEmptyLog warns if that file is gone without a rotation, and records the present one. It must be called at the end of the log.
func (f *Follower) checkNewestEmptyLog() {
	var log FinishedFile
	if info, err := sysfile.Stat(f.Path); err == nil {
		log = FinishedFile{Newest: true, Inode: inode(info), Born: creationTime(f.Path), Modified: info.ModTime(), Size: info.Size()}
	}
	known, repeated := f.finished.newestEmpty, f.checkedEmptyLog
	f.checkedEmptyLog = true
	if known != nil && known.hasIdentityOf(log) && known.Modified.Equal(log.Modified) {
		return
	}
	quiet := log.Newest && (log.Size == 0 || f.hasOnlyHeader(log.Size))
	if known == nil && !quiet {
		return
	}
	search := f.silentCopy()
	search.reads = search.newReadSet()
	rotated := search.listRotated()
	// The rotated files of the first start may be sent as files of their own.
	kept := append(slices.DeleteFunc(search.foreignFiles(), func(at foundFile) bool { return !IsCopyName(at.name, f.Path, true) }), rotated...)
	empty := known
	if known != nil && known.Size > 0 { // its text shows what has become of it
		empty = nil
	}
	gone := empty != nil && !empty.Born.IsZero() && !empty.hasIdentityOf(log) && !f.isTracked(empty) && !search.hasTraceOf(empty)
	if !search.isCurrent(search.reads) || search.searchErr != nil {
		return
	}
	config, warned := f.Config, false
	config.Notify = func(text string) { f.Notify(text); warned = true }
	switch {
	case gone:
		config.Notify(EmptyLogGoneMessage(f.Path))
	case empty != nil && len(rotated) > 0 && empty.mayHaveExpired(kept) && !f.keepsPredecessorOf(empty, kept) &&
		(len(rotated) > 1 || empty.HadCopies || !f.isTracked(empty) && !empty.hasIdentityOf(log)):
		config.Notify(expiredMessage(f.Path))
	case empty != nil && !empty.hasIdentityOf(log) && !f.isTracked(empty) && wasEmptiedAgain(rotated, empty.Modified):
		config.Notify(emptiedAgainMessage(f.Path))
	case empty != nil && empty.hasIdentityOf(log) && f.Neighbors == nil && (f.bytesRead() > 0 || repeated): // the caller checks the other cases
		ReportTruncatedEmptyLog(config, empty.Modified)
	case (empty == nil || !empty.hasIdentityOf(log)) && f.last != nil && !f.isAtPath(f.last):
		ReportTruncatedNewLog(config, f.last.since)
	}
	if known != nil && !warned && !known.LastRotation.IsZero() {
		search.reads = nil
		if f.reportGapSince(search, known.LastRotation, known.HadCopies); f.isClosed() {
			return
		}
	}
	log.LastRotation = log.Modified
	for _, at := range kept {
		log.AddRotatedFile(at.info.ModTime())
	}
	if quiet {
		f.finished.setNewestEmpty(&log)
	} else {
		f.finished.setNewestEmpty(nil)
	}
}

// AddRotatedFile records the modification time of a file that existed beside the newest empty log.
func (file *FinishedFile) AddRotatedFile(modified time.Time) {
	file.LastRotation = latest(file.LastRotation, modified)
	file.HadCopies = file.HadCopies || !file.Born.IsZero() && modified.After(file.Born)
}

// wasEmptiedAgain reports whether a log that was empty at a modification time has a rotated file that is empty with a later one.
func wasEmptiedAgain(rotated []foundFile, modified time.Time) bool {
	i := slices.IndexFunc(rotated, func(at foundFile) bool { return !at.isOlderThan(modified) })
	if i < 0 || !rotated[i].isEmpty() {
		return false
	}
	now, born := rotated[i].info.ModTime(), creationTime(rotated[i].name)
	return now.After(modified) && !born.IsZero() && now.Sub(born).Abs() > creationDelay // a copy may have the time of its creation
}

func expiredMessage(path string) string {
	return path + " was empty when it was last read, and all rotated files of that time are gone: if it got lines, they may have been " +
		"deleted too; configure the logger to keep more files"
}

func emptiedAgainMessage(path string) string {
	return path + " was empty when it was last read, and was then truncated or touched, and rotated: if it had lines meanwhile, they are missing"
}

// mayHaveExpired reports whether there were rotations since an empty log was seen, and no file shows that its text was kept.
func (file *FinishedFile) mayHaveExpired(rotated []foundFile) bool {
	expiring := withoutStrays(rotated)
	return !file.LastRotation.IsZero() && len(rotated) > 0 && !slices.ContainsFunc(rotated, func(at foundFile) bool {
		return !at.info.ModTime().After(file.LastRotation) && indexOfName(expiring, at.name) >= 0 ||
			file.hasIdentityOf(FinishedFile{Inode: inode(at.info), Born: creationTime(at.name)})
	})
}

// keepsPredecessorOf reports whether a file that was the log before an empty one still exists. Its logger may have written to it since.
func (f *Follower) keepsPredecessorOf(empty *FinishedFile, rotated []foundFile) bool {
	return slices.ContainsFunc(f.finished.get(), func(file FinishedFile) bool {
		return file.Bytes > 0 && !file.Born.IsZero() && file.Born.Before(empty.Born) && slices.ContainsFunc(withoutStrays(rotated), func(at foundFile) bool {
			return file.isSameFile(at) || file.IsDistinctive() && file.matches(at)
		})
	})
}

// withoutStrays returns the rotated files that the present rotation deletes in their turn. Others are named unlike the newest one, or were
// neither compressed nor renamed when a later one was compressed.
func withoutStrays(rotated []foundFile) (list []foundFile) {
	shape := func(at foundFile) string {
		return digits.ReplaceAllString(filepath.Base(trimCompressedSuffix(at.name)), "0")
	}
	newestFirst := slices.SortedStableFunc(slices.Values(rotated), func(a, b foundFile) int { return b.info.ModTime().Compare(a.info.ModTime()) })
	var compressed time.Time
	for _, at := range newestFirst {
		if hasCompressedSuffix(at.name) {
			compressed = at.info.ModTime()
		}
		if shape(at) == shape(newestFirst[0]) && !latest(at.info.ModTime(), time.Unix(0, lastChange(at.info)).Add(overlapMax)).Before(compressed) {
			list = append(list, at)
		}
	}
	return list
}

func (s *finishedFiles) setNewestEmpty(file *FinishedFile) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.newestEmpty = file
}

// EmptyLogGoneMessage returns the warning for an empty log that has left its path without a rotation.
func EmptyLogGoneMessage(path string) string {
	return path + " was empty when it was last read, and was then removed or moved away: if it got lines meanwhile, they may be missing"
}

func (file *FinishedFile) hasIdentityOf(other FinishedFile) bool {
	return file.Inode == other.Inode && file.Born.Equal(other.Born)
}

// isTracked reports whether text was read from a file.
func (f *Follower) isTracked(file *FinishedFile) bool {
	return f.bytesRead() > 0 && file.Born.Equal(f.last.born) && file.Inode == f.Hints().Inode || slices.ContainsFunc(f.finished.get(), file.hasIdentityOf)
}

// hasTraceOf reports whether a log that was empty is still empty or is sent under another name, or a rotated file may have its text.
func (f *Follower) hasTraceOf(log *FinishedFile) (found bool) {
	next := creationTime(f.Path)
	for _, at := range slices.Concat(f.listRotated(), f.listNearby(time.Time{})) {
		born, rotated := creationTime(at.name), f.isRotated(filepath.Base(at.name))
		if log.hasIdentityOf(FinishedFile{Inode: inode(at.info), Born: born}) {
			return rotated || at.info.Size() == 0 || f.isSelected(at)
		}
		copied := hasCompressedSuffix(at.name) || !born.Before(next) // a renamed log is older than the next one
		found = found || rotated && copied && born.After(log.Born) && !at.isOlderThan(log.Modified)
	}
	return found
}
