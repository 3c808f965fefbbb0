package tail

import (
	"bytes"
	"fmt"
	"io"
	"os"
	"slices"
	"time"
)

// The files that wait at a start may be deleted or truncated before their turn. This file remembers their first text, also over
// restarts, until it is read. lost_backlog.go reports what remains. lost.go observes the files that begin later.

// recordBacklog records the files after those that will be opened first.
func (f *Follower) recordBacklog() {
	if len(f.next) == 0 || f.next[len(f.next)-1].name == f.Path {
		return
	}
	known := f.next[len(f.next)-1]
	files := known.later
	if known.part != nil {
		files = f.filesAfter(known)
	}
	for _, at := range files {
		if file := at.asWaiting(); file.Bytes > 0 && !at.isSameFile(known) {
			f.reportCopyOfWaitingLog(at)
			f.finished.addWaiting(file, at)
			f.history.recordEnd(at)
		}
	}
}

// recordOpened keeps a new file in the backlog until its text is read. Checks and outages may delay that, and it may be deleted meanwhile.
func (f *Follower) recordOpened(at foundFile) {
	if at.part != nil {
		return
	}
	if file := at.asWaiting(); file.Bytes > 0 {
		f.finished.addWaiting(file, at)
	}
}

// asWaiting returns a file as an element of the backlog.
func (at *foundFile) asWaiting() FinishedFile {
	file := FinishedFile{Waiting: true, Inode: inode(at.info), Born: creationTime(at.name), Modified: at.info.ModTime(), Size: at.info.Size()}
	at.withContent(func(text io.Reader) error { // a file that cannot be read is reported at its turn
		head, _ := io.ReadAll(io.LimitReader(text, headBytes))
		head, _, _ = bytes.Cut(head, []byte{0}) // the reader may skip NULs
		file.Add(head)
		return nil
	})
	return file
}

// addWaiting adds the file at to the backlog, in place of its earlier states.
func (s *finishedFiles) addWaiting(file FinishedFile, at foundFile) {
	s.removeWaiting(func(other FinishedFile) bool {
		return other.Fingerprint == file.Fingerprint || other.Bytes > 0 && other.Inode == file.Inode && at.hasPrefix(&other.Fingerprint)
	})
	s.mu.Lock()
	defer s.mu.Unlock()
	s.waiting, s.added = append(s.waiting, file), true
}

// takeAdded reports whether the backlog has a file that was added since the last call.
func (s *finishedFiles) takeAdded() (added bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	added, s.added = s.added && len(s.waiting) > 0, false
	return added
}

// filesAfter returns the files that follow a saved one: those that will be read, and those that will only be named.
func (f *Follower) filesAfter(known foundFile) []foundFile {
	search, of := f.silentCopy(), known.part.identity()
	of.info, of.born, of.target, search.last = known.info, known.born, known.target, of
	files, log := search.rotatedSuccessors(*of), search.newReadSet().log
	if log.info == nil {
		return files
	}
	files = append(search.missedLinkTargets(*of, log.info, files), files...)
	if names := search.findUnreadFiles(append(files, log)[0]); len(names) > 0 {
		files = append(files, slices.DeleteFunc(search.checkedFiles(search.listNearby(time.Time{})), func(at foundFile) bool {
			return !slices.Contains(names, at.name)
		})...)
	}
	return append(files, log)
}

// reportCopyOfWaitingLog calls reportTruncation if a file has the text with which the log waited in an earlier process.
func (f *Follower) reportCopyOfWaitingLog(at foundFile) {
	born := creationTime(f.Path)
	for _, log := range f.finished.waiting {
		if !born.IsZero() && log.Born.Equal(born) && at.hasPrefix(&log.Fingerprint) && !log.BeginsFile(f.Path) {
			f.reportCopyOfSavedFile(at, &SavedFile{LocationHints: LocationHints{Inode: log.Inode, Born: log.Born}})
		}
	}
}

// recordUnreadable adds a file that cannot be opened to the backlog. It has no Fingerprint.
func (s *finishedFiles) recordUnreadable(at foundFile) {
	if s.forgetUnreadable(at); at.info.Size() > 0 {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.waiting = append(s.waiting, FinishedFile{Waiting: true, Inode: inode(at.info), Born: creationTime(at.name), Modified: at.info.ModTime(), Size: at.info.Size()})
	}
}

// forgetUnreadable removes what recordUnreadable has added for a file, or for its uncompressed form, unless it was truncated since.
func (s *finishedFiles) forgetUnreadable(at foundFile) {
	s.removeWaiting(func(file FinishedFile) bool {
		grown := file.hasIdentityOf(FinishedFile{Inode: inode(at.info), Born: creationTime(at.name)}) && at.info.Size() > file.Size
		return file.Bytes == 0 && (grown || versionOf(at.info).hasTimeOf(fileVersion{Modified: file.Modified.UnixNano()}))
	})
}

// AddToBacklog returns Config.Finished with a file that was read, but must be read again.
func AddToBacklog(finished []FinishedFile, file SavedFile) []FinishedFile {
	if file.Bytes == 0 {
		return finished
	}
	finished = slices.DeleteFunc(finished, func(known FinishedFile) bool { return known.Fingerprint == file.Fingerprint })
	return slices.Insert(finished, 0, FinishedFile{Fingerprint: file.head(), Waiting: true, Inode: file.Inode, Modified: file.Since, Size: file.Bytes})
}

// removeWaiting removes files from the backlog, and returns them.
func (s *finishedFiles) removeWaiting(remove func(FinishedFile) bool) (removed []FinishedFile) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.waiting = slices.DeleteFunc(s.waiting, func(file FinishedFile) bool {
		if !remove(file) {
			return false
		}
		removed = append(removed, file)
		return true
	})
	return removed
}

// recordHead removes the reader's file from the backlog. p is the text that was read last.
func (r *reader) recordHead(p []byte) {
	if len(r.finished.waiting) == 0 || len(r.head) == headBytes {
		return
	}
	r.head = append(r.head, p[:min(len(p), headBytes-len(r.head))]...)
	r.finished.removeWaiting(func(file FinishedFile) bool { return file.Bytes > 0 && file.isPrefixOf(bytes.NewReader(r.head)) })
}

// forgetWaiting removes a file from the backlog because its loss is reported in another way.
func (f *Follower) forgetWaiting(info os.FileInfo) {
	f.finished.removeWaiting(func(file FinishedFile) bool { return file.Inode == inode(info) || file.Modified.Equal(info.ModTime()) })
}

// unreadObservations returns the observed files that have text and wait for their turn.
func (s *pathHistory) unreadObservations() (unread []pathObservation) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, seen := range s.list {
		if !seen.read && seen.head.Bytes > 0 {
			unread = append(unread, seen)
		}
	}
	return unread
}

// unreadFiles returns those files as the backlog of the next process.
func (s *pathHistory) unreadFiles() (files []FinishedFile) {
	for _, seen := range s.unreadObservations() {
		files = append(files, FinishedFile{
			Fingerprint: seen.head, Waiting: true, Inode: inode(seen.info), Born: seen.born, Modified: seen.info.ModTime(), Size: seen.info.Size(),
		})
	}
	return files
}

// markRead ends the wait of observed files.
func (s *pathHistory) markRead(files []pathObservation) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for i, seen := range s.list {
		if slices.ContainsFunc(files, func(file pathObservation) bool { return file.first.Equal(seen.first) && file.head == seen.head }) {
			s.list[i].read = true
		}
	}
}

// forget removes the observation of a file that is reported as part of the backlog.
func (s *pathHistory) forget(file FinishedFile) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.list = slices.DeleteFunc(s.list, func(seen pathObservation) bool { return !seen.read && seen.head == file.Fingerprint })
}

// recordLength records how much text a file has that is opened, after comparing that with what an earlier process saw.
func (r *reader) recordLength(at foundFile) {
	if !r.plain {
		return
	}
	if at.part != nil && at.part.Bytes > 0 {
		r.length = at.part.Length
		r.reportShortened()
	}
	if r.isLastReadUnchanged() { // otherwise it has been truncated, and its length is that of a later log
		r.length = textEnd(r.file, r.info.Size())
	}
}

// reportShortened reports a file that has lost unread text at its end. Read handles a truncation of text that was read.
func (r *reader) reportShortened() {
	if size := r.info.Size(); size < r.length && size > 0 && size >= r.longestFingerprint().Bytes && r.isLastReadUnchanged() {
		r.reportShortenedTo(size, r.length)
	}
}

func (r *reader) reportShortenedTo(size, length int64) {
	r.reportLoss(DataLoss{File: r.file.Name(), From: size, Bytes: length - size, Why: "deleted before it was read"},
		fmt.Sprintf("%s was shortened from %d to %d bytes before its end was read: the removed lines are not sent", r.file.Name(), length, size))
	r.length = size
	r.history.forgetEnds(r.longestFingerprint())
}
