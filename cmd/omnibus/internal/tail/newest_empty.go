package tail

import (
	"path/filepath"
	"slices"
	"time"

	"github.com/omnibus-kafka/omnibus/internal/sysfile"
)

// A quiet log is rotated while it is empty. reportMissingFiles checks the first empty file, which follows the last text. This file checks
// the newest one, which is the one that gets the next lines.

// checkNewestEmptyLog warns if that file is gone without a rotation, and records the present one. It must be called at the end of the log.
func (f *Follower) checkNewestEmptyLog() {
	var log FinishedFile
	if info, err := sysfile.Stat(f.Path); err == nil {
		log = FinishedFile{Newest: true, Inode: inode(info), Born: creationTime(f.Path), Modified: info.ModTime(), Size: info.Size()}
	}
	known, repeated := f.finished.newestEmpty, f.checkedEmptyLog
	f.checkedEmptyLog = true
	if known == nil && (log.Size > 0 || !log.Newest) || known != nil && known.hasIdentityOf(log) && known.Modified.Equal(log.Modified) {
		return
	}
	search := f.silentCopy()
	search.reads = search.newReadSet()
	rotated := search.listRotated()
	gone := known != nil && !known.Born.IsZero() && !known.hasIdentityOf(log) && !f.isTracked(known) && !search.hasTraceOf(known)
	switch {
	case !search.isCurrent(search.reads) || search.searchErr != nil:
		return
	case gone:
		f.Notify(EmptyLogGoneMessage(f.Path))
	case known != nil && known.mayHaveExpired(rotated) && (len(rotated) > 1 || !f.isTracked(known) && !known.hasIdentityOf(log)):
		f.Notify(expiredMessage(f.Path))
	case known != nil && !known.hasIdentityOf(log) && !f.isTracked(known) && wasEmptiedAgain(rotated, known.Modified):
		f.Notify(emptiedAgainMessage(f.Path))
	case known != nil && known.hasIdentityOf(log) && f.Neighbors == nil && (f.bytesRead() > 0 || repeated): // the caller checks the other cases
		ReportTruncatedEmptyLog(f.Config, known.Modified)
	case (known == nil || !known.hasIdentityOf(log)) && f.last != nil && !f.isAtPath(f.last):
		ReportTruncatedNewLog(f.Config, f.last.since)
	}
	log.LastRotation = log.Modified
	for _, at := range rotated {
		log.LastRotation = latest(log.LastRotation, at.info.ModTime())
	}
	if log.Newest && log.Size == 0 {
		f.finished.setNewestEmpty(&log)
	} else {
		f.finished.setNewestEmpty(nil)
	}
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
