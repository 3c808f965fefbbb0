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
	if known := f.finished.newestEmpty; known != nil && !f.isTracked(known) {
		if known.hasIdentityOf(log) {
			return
		}
		search := f.silentCopy()
		found := search.hasTraceOf(known)
		if search.searchErr != nil {
			return
		}
		if !found {
			f.Notify(EmptyLogGoneMessage(f.Path))
		}
	}
	if log.Born.IsZero() || log.Size > 0 || f.isTracked(&log) {
		f.finished.setNewestEmpty(nil)
	} else {
		f.finished.setNewestEmpty(&log)
	}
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

// isTracked reports whether text was read from a file, or it is the first empty log.
func (f *Follower) isTracked(file *FinishedFile) bool {
	first := f.finished.emptyLog
	return f.bytesRead() > 0 && file.Born.Equal(f.last.born) && file.Inode == f.Hints().Inode ||
		first != nil && file.hasIdentityOf(*first) || slices.ContainsFunc(f.finished.get(), file.hasIdentityOf)
}

// hasTraceOf reports whether a log that was empty is still empty or is sent under another name, or a rotated file may have its text.
func (f *Follower) hasTraceOf(log *FinishedFile) bool {
	return slices.ContainsFunc(slices.Concat(f.listRotated(), f.listNearby(time.Time{})), func(at foundFile) bool {
		born, rotated := creationTime(at.name), f.isRotated(filepath.Base(at.name))
		if log.hasIdentityOf(FinishedFile{Inode: inode(at.info), Born: born}) {
			return rotated || at.info.Size() == 0 || f.isSelected(at)
		}
		modified := at.info.ModTime()
		return rotated && born.After(log.Born) && (!modified.Before(log.Modified) || versionOf(at.info).hasTimeOf(fileVersion{Modified: log.Modified.UnixNano()}))
	})
}
