package tail

import (
	"fmt"
	"io"
	"os"
	"slices"
	"sync"
	"time"

	"github.com/omnibus-kafka/omnibus/internal/sysfile"
)

// A program may write to a rotated file long after the next file has begun. That text is not sent. This file remembers where
// the last files ended, also over restarts, and reports the text.

const (
	// finishedMax is the number of finished files that are checked.
	finishedMax = 4
	// finishedCheckInterval is how often they are checked while the follower is at the end of the log.
	finishedCheckInterval = time.Second
)

// FinishedFile is a file that was read to its end. Package bookmark stores it as JSON.
type FinishedFile struct {
	Fingerprint
	// LinkTarget, Inode and Born are as in Hints. Modified is the modification time when the file was finished.
	LinkTarget string    `json:"led,omitempty"`
	Inode      uint64    `json:"inode,omitempty"`
	Born       time.Time `json:"born,omitzero"`
	Modified   time.Time `json:"modified,omitzero"`
	// Reported is the position up to which later text was reported.
	Reported int64 `json:"reported,omitempty"`
	// Size is the size on disk at the last check, so that a compressed file is read only once.
	Size int64 `json:"size,omitempty"`
	// Skipped is set for a file that was not read: see recordSkipped. Its Fingerprint has only its beginning.
	Skipped bool `json:"skipped,omitempty"`
	// Waiting is set for a file that is yet to be read: see recordBacklog. Its Fingerprint has only its beginning.
	Waiting bool `json:"waiting,omitempty"`
	// Length is set for the end of a text that is yet to be reached: see checkEnds. LastCRC is the checksum of the bytes before it.
	Length  int64  `json:"length,omitempty"`
	LastCRC uint32 `json:"last_crc,omitempty"`
	// PreviousBytes is set for an empty log: the length of the file before it when the log was first seen.
	PreviousBytes int64 `json:"previous_bytes,omitempty"`
	// Newest is set for the empty log that was seen last: see checkNewestEmptyLog.
	Newest bool `json:"newest,omitempty"`
	// LastRotation is the latest modification time of that log and its rotated files.
	LastRotation time.Time `json:"last_rotation,omitzero"`
	// HadCopies is set if one of those was written after the log's creation, as with copytruncate.
	HadCopies bool `json:"had_copies,omitempty"`

	at      foundFile // where this process last saw it
	ignored bool      // this process has reported it, or has not found it
}

// finishedFiles are the last finished files, the oldest first. Only the reading goroutine changes them.
type finishedFiles struct {
	mu      sync.Mutex
	list    []FinishedFile
	checked time.Time
	// emptyLog is the empty file that was seen at the path after the last file, or nil. It is stored after the list.
	emptyLog *FinishedFile
	// newestEmpty is a later empty file at the path, or nil. It is stored after emptyLog.
	newestEmpty *FinishedFile
	// waiting is the backlog. It is stored as the beginning of the list.
	waiting []FinishedFile
	added   bool // see takeAdded
}

// FinishedFiles returns Config.Finished for the next process. It is safe for concurrent use.
func (f *Follower) FinishedFiles() []FinishedFile {
	ends, observed := f.history.unreachedEnds(), f.history.unreadFiles()
	f.finished.mu.Lock()
	defer f.finished.mu.Unlock()
	observed = slices.DeleteFunc(observed, func(file FinishedFile) bool {
		return slices.ContainsFunc(f.finished.waiting, func(known FinishedFile) bool { return known.Fingerprint == file.Fingerprint })
	})
	list := slices.Concat(ends, f.finished.waiting, observed, f.finished.list)
	for _, empty := range []*FinishedFile{f.finished.emptyLog, f.finished.newestEmpty} {
		if empty != nil {
			list = append(list, *empty)
		}
	}
	return list
}

// restoreFinished is the reverse of FinishedFiles.
func (f *Follower) restoreFinished(list []FinishedFile) {
	s := &f.finished
	for ; len(list) > 0 && (list[0].Length > 0 || list[0].Waiting); list = list[1:] { // AddToBacklog mixes the two kinds
		if list[0].Waiting {
			s.waiting = append(s.waiting, list[0])
		} else {
			f.history.ends = append(f.history.ends, list[0])
		}
	}
	if last := len(list) - 1; last >= 0 && list[last].Newest {
		s.newestEmpty, list = &list[last], list[:last]
	}
	if s.list = list; len(list) > 0 && list[len(list)-1].Bytes == 0 && !list[len(list)-1].Skipped {
		s.list, s.emptyLog = list[:len(list)-1], &list[len(list)-1]
	}
}

func (s *finishedFiles) get() []FinishedFile {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Clone(s.list)
}

func (s *finishedFiles) setEmptyLog(file *FinishedFile) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.emptyLog = file
}

func (s *finishedFiles) set(list []FinishedFile) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.list = list
}

// recordFinished records the last file, when the next one is opened.
func (f *Follower) recordFinished() {
	last := f.last
	if last != nil && f.unsent.inventory != nil {
		f.unsent.inventory.Record(f.lastText())
	}
	if last == nil || last.sum.Bytes == 0 || f.isAtPath(last) { // at the path, it was truncated
		return
	}
	if _, gone := last.info.(deletedFileInfo); gone {
		return
	}
	file := FinishedFile{Fingerprint: *last.sum, LinkTarget: f.relativeTarget(last.target), Inode: inode(last.info), Born: last.born, Modified: last.info.ModTime()}
	list := f.finished.get()
	if slices.ContainsFunc(list, func(known FinishedFile) bool { // an earlier process has finished it too
		return !known.Skipped && known.Fingerprint == file.Fingerprint && (known.Inode == file.Inode && known.Born.Equal(file.Born) || last.reread)
	}) {
		return
	}
	f.finished.set(f.trimFinished(append(list, file)))
}

// trimFinished returns the last finishedMax files, and the older ones that have had late writes and may get more.
func (f *Follower) trimFinished(list []FinishedFile) []FinishedFile {
	old := max(0, len(list)-finishedMax)
	return append(slices.DeleteFunc(slices.Clone(list[:old]), func(file FinishedFile) bool {
		return file.Reported <= file.Bytes || !slices.ContainsFunc(f.silentCopy().listRotated(), file.isSameFile)
	}), list[old:]...)
}

func (f *Follower) isAtPath(of *fileIdentity) bool {
	info, err := sysfile.Stat(f.Path)
	return err == nil && hasInodeAndBirthTime(foundFile{name: f.Path, info: info}, of.info, of.born)
}

// checkLateWrites reports text that was added to finished files. It must be called at the end of the log, with last set
// if no call follows.
func (f *Follower) checkLateWrites(last bool) {
	if time.Since(f.finished.checked) < finishedCheckInterval && !last {
		return
	}
	f.finished.checked = time.Now()
	if files, due := f.listRelatedFilesIfDue(last); due {
		defer f.reportUnsentFiles(files) // after the more exact messages
	}
	f.recordEmptyLog()
	f.checkNewestEmptyLog()
	f.watchEmptyLog()
	f.reportInterimFiles()
	f.reportLastObservations()
	f.reportLostBacklog()
	f.checkWatches() // they have the last files open, even if those were deleted
	list := f.finished.get()
	if !slices.ContainsFunc(list, FinishedFile.needsRecheck) || !f.locateFinished(list) {
		return
	}
	for i := range list {
		file := &list[i]
		if !file.ignored && file.at.info == nil {
			if denied := f.findDeniedFolder(file.Modified); denied != nil {
				f.Notify(fmt.Sprintf("%v: if a finished file of %s was moved there, any late lines in it are missing; give this user read access", denied, f.Path))
			}
		}
		if file.ignored = file.ignored || file.at.info == nil; file.ignored || file.at.info.Size() == file.Size {
			continue
		}
		if file.isSameFile(foundFile{name: f.Path, info: f.last.info}) && f.isAtPath(f.last) {
			if f.reportedOlder.to != f.last.target { // otherwise the user knows it
				f.Notify(movedBackMessage(f.Path, file.Bytes))
			}
			f.finished.set(slices.Delete(list, i, i+1))
			return
		}
		from := max(file.Bytes, file.Reported)
		more, err := file.at.bytesAfter(from)
		if err != nil {
			continue
		}
		if file.Size = file.at.info.Size(); more > 0 {
			file.Reported, file.ignored = from+more, true
			f.reportLateWrite(file.at.name, from, more)
		}
	}
	f.finished.set(list)
}

// needsRecheck reports whether the file must be checked again.
func (file FinishedFile) needsRecheck() bool {
	if file.ignored || file.at.info == nil {
		return !file.ignored
	}
	info, err := sysfile.Stat(file.at.name)
	return err != nil || !isFileUnchanged(info, file.at.info)
}

// locateFinished sets where each file is now. It returns false if that cannot be determined at the moment.
func (f *Follower) locateFinished(list []FinishedFile) bool {
	search := newFollower(f.Config) // what it learns about folders must not change what is read
	search.oldKind, search.resolved = f.oldKind, f.resolved
	search.resolveSymlinks()
	reads := search.newReadSet()
	search.reads = reads
	newest := &list[len(list)-1]
	if !slices.ContainsFunc(search.listRotated(), newest.matches) {
		search.findOlddir(newest.matches)
	}
	before := search.listRotated()
	all := slices.Concat(before, search.listSiblings(func(string) bool { return true }))
	if i := indexOfFile(before, *f.last); i >= 0 {
		before = before[:i]
	} else if !f.isAtPath(f.last) {
		before = nil
	}
	for i := len(list) - 1; i >= 0; i-- { // several files may begin with the same text, so each is taken once, in order
		file := &list[i]
		targets := linkTargetCandidates(f.absoluteTarget(file.LinkTarget))
		file.at = foundFile{}
		files := slices.Concat(all, targets)
		if own := slices.IndexFunc(files, file.isSameFile); own >= 0 {
			file.at = files[own]
		} else if archive := slices.IndexFunc(before, file.isUnchangedIn); archive >= 0 {
			file.at = before[archive]
		} else if file.Bytes > 0 {
			for _, at := range slices.Backward(slices.Concat(targets, before)) {
				if !isFileAt(at.info, f.linkTarget()) && file.matches(at) {
					file.at = at
					break
				}
			}
		}
		if j := indexOfName(before, file.at.name); j >= 0 && !file.Skipped {
			before = before[:j]
		}
	}
	_, rotated := f.silentCopy().findNextFile(*f.last)
	return !rotated && search.isCurrent(reads) && search.searchErr == nil
}

// linkTargetCandidates returns a link's former target, compressed or not.
func linkTargetCandidates(target string) (list []foundFile) {
	if target == "" {
		return nil
	}
	names := []string{target}
	for ending := range decompressors {
		names = append(names, target+ending)
	}
	for _, name := range names {
		if info, err := sysfile.Stat(name); err == nil {
			list = append(list, foundFile{name: name, info: info})
		}
	}
	return list
}

// isSameFile reports whether at is the file itself.
func (file *FinishedFile) isSameFile(at foundFile) bool {
	return !file.Born.IsZero() && inode(at.info) == file.Inode && creationTime(at.name).Equal(file.Born) && file.matches(at)
}

// isUnchangedIn reports whether an archive has the text and the modification time of a short file.
func (file *FinishedFile) isUnchangedIn(at foundFile) bool {
	if file.Bytes == 0 || !file.mayBeHeader() || !at.info.ModTime().Equal(file.Modified) {
		return false
	}
	text, err := at.leadingFingerprint()
	return err == nil && text == file.Fingerprint
}

// mayHaveBecome is like matches, but false if other files of a list begin in the same way.
func (file *FinishedFile) mayHaveBecome(at foundFile, list []foundFile) bool {
	return file.matches(at) && file.Bytes > 0 && !slices.ContainsFunc(withoutName(list, at.name), file.matches)
}

// matches reports whether at may be the file, its copy or its compressed form.
func (file *FinishedFile) matches(at foundFile) (matches bool) {
	if at.isOlderThan(file.Modified) {
		return false
	}
	at.withContent(func(text io.Reader) error {
		matches = file.likelyPrefixOf(text)
		return nil
	})
	return matches
}

// bytesAfter returns the number of bytes after a position, without room that was allocated ahead.
func (at *foundFile) bytesAfter(from int64) (more int64, err error) {
	err = at.withContent(func(text io.Reader) (err error) {
		if file, plain := text.(*os.File); plain {
			_, err = file.Seek(from, io.SeekStart)
		} else {
			_, err = io.CopyN(io.Discard, text, from)
		}
		if err != nil {
			return err
		}
		rest, _, err := fingerprintOf(text)
		more = rest.Bytes
		return err
	})
	return more, err
}

// markLateWriteReported records that a finished file, which ended at end, is reported up to its present size. It returns false if that
// was done before.
func (f *Follower) markLateWriteReported(now os.FileInfo, end int64) bool {
	list := f.finished.get()
	i := slices.IndexFunc(list, func(file FinishedFile) bool { return file.Inode == inode(now) && file.Bytes == end })
	if i < 0 {
		return true
	}
	isNew := list[i].Reported <= end
	list[i].Reported, list[i].ignored = now.Size(), true
	f.finished.set(list)
	return isNew
}

func (f *Follower) reportLateWrite(name string, from, more int64) {
	if f.Neighbors != nil && name != f.Path && f.Neighbors.Selects(name) {
		f.Notify(SentLateMessage(name, from))
		return
	}
	f.reportLoss(DataLoss{File: name, From: from, Bytes: more, Why: "written after the next file had begun"},
		fmt.Sprintf("%d bytes were appended to %s after byte %d when the next file had already begun: they are not sent, nor are any further ones", more, name, from))
}

// SentLateMessage returns the warning for a finished file that has grown, and is continued as a file of its own.
func SentLateMessage(name string, from int64) string {
	return fmt.Sprintf("lines were appended to %s after byte %d when the next file had already begun: they are sent late, "+
		"unless the file is deleted or stops matching the patterns first; if they were copied from a file that was sent, they are sent twice", name, from)
}
