package tail

import (
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"github.com/omnibus-kafka/omnibus/internal/sysfile"
)

// During an outage the reader waits, but the logger continues. It rotates files, and deletes old ones that were not read.
// Holding them open would keep them, and fill the disk. So this file records which files the path named, and reports the
// deleted ones when it would be their turn: when a later file begins, or at the end of the log.

// DataLoss is text that was not sent and will not be sent.
type DataLoss struct {
	// File is the last known name of the file with the text.
	File string `json:"file"`
	// From is the position of the first byte that was not read. Bytes is the number of bytes from there to the last known
	// end.
	From  int64 `json:"from_byte"`
	Bytes int64 `json:"bytes,omitempty"`
	// FromLine is the first line that was not sent, or 0 if unknown. It precedes From if a run was interrupted.
	FromLine uint64 `json:"from_line,omitempty"`
	// Why is the reason.
	Why string `json:"why"`
}

// pathObservation is a file that the path named at some time.
type pathObservation struct {
	name  string
	info  os.FileInfo
	born  time.Time   // needed because inode numbers of deleted files are reused
	head  Fingerprint // identifies the file after it was compressed, or copied and cut
	whole bool        // head is complete
	cut   bool        // the inode belongs to a later log: the file was truncated, or deleted and its number reused
	read  bool        // it was opened, or needs no further report
	pause bool        // the check before the first one was long ago, so other files may have come between
	first time.Time
	last  time.Time
}

// pathHistory are the files that the path named, beginning with the one that is being read.
type pathHistory struct {
	mu   sync.Mutex
	list []pathObservation

	looked time.Time // also if the path named no file
	paused bool      // there was a pause since a file was last seen

	// logEnd is the end of the file at the path, or zero once that was reached. ends has those of other files. See checkEnds.
	logEnd FinishedFile
	ends   []FinishedFile

	losses []DataLoss
}

// Losses returns all losses so far. It is safe for concurrent use.
func (f *Follower) Losses() []DataLoss {
	f.history.mu.Lock()
	defer f.history.mu.Unlock()
	return slices.Clone(f.history.losses)
}

// reportLoss records and reports a loss. It is safe for concurrent use.
func (f *Follower) reportLoss(loss DataLoss, text string) {
	f.history.mu.Lock()
	f.history.losses = append(f.history.losses, loss)
	f.history.mu.Unlock()
	f.Config.Notify(text)
}

// observeGapMax is the time between two checks above which the path counts as not watched.
const observeGapMax = 1500 * time.Millisecond

// ObservePath records which file the path names. It must be called every second, by another goroutine than the reading one.
// It reports whether FinishedFiles has a further file that waits for its turn.
func (f *Follower) ObservePath() (waiting bool) {
	before := len(f.history.unreadObservations())
	f.history.observe(f.Path, f.isClosed())
	f.watchWaitingFiles()
	return f.finished.takeAdded() || len(f.history.unreadObservations()) > before
}

// observe records the file at a path. ended means that no further text is read.
func (s *pathHistory) observe(path string, ended bool) {
	s.mu.Lock()
	s.paused, s.looked = s.paused || time.Since(s.looked) > observeGapMax, time.Now()
	s.mu.Unlock()
	file, err := sysfile.Open(path)
	if err != nil {
		return // the reader reports the error
	}
	defer file.Close()
	info, err := file.Stat()
	if err != nil || !info.Mode().IsRegular() {
		return
	}
	now, begun := time.Now(), creationTimeOfOpen(file)
	s.mu.Lock()
	defer s.mu.Unlock()
	at := len(s.list) - 1
	if at < 0 || !s.list[at].isContinuedBy(file, info, begun) {
		for i := range s.list {
			s.list[i].cut = s.list[i].cut || os.SameFile(s.list[i].info, info)
		}
		s.list = append(s.list, pathObservation{name: targetOf(path), born: begun, first: now, pause: s.paused})
		at++
		s.addEnd(s.logEnd)
		s.logEnd = FinishedFile{}
	}
	seen := &s.list[at]
	if ended && seen.read && info.Size() > seen.info.Size() { // a run may wait for Kafka long after the end of the log
		seen.read = false
	}
	changed := seen.info == nil || !isFileUnchanged(seen.info, info)
	seen.pause = seen.pause || s.paused && changed && !seen.whole // so little text does not show a truncation
	seen.info, seen.last, s.paused = info, now, false
	if !seen.whole {
		file.Seek(0, io.SeekStart)
		seen.head, seen.whole, _ = headFingerprintOf(file)
	}
	if changed {
		if last, err := checksumBefore(file, s.logEnd.Length); err == nil && last != s.logEnd.LastCRC { // overwritten
			s.addEnd(s.logEnd)
		}
		if end := endOfText(file, info.Size(), seen.head); end.Length > s.logEnd.Length {
			s.logEnd = end
		}
	}
}

// isContinuedBy reports whether file is the recorded file, and still has its text.
func (s *pathObservation) isContinuedBy(file *os.File, info os.FileInfo, born time.Time) bool {
	if !os.SameFile(s.info, info) || !s.born.Equal(born) || info.Size() < s.info.Size() {
		return false
	}
	return isFileUnchanged(s.info, info) || s.head.isPrefixOf(file)
}

// isSameFile reports whether at is the recorded file, even if that was renamed, copied or compressed.
func (s *pathObservation) isSameFile(at foundFile) bool {
	return s.isRenamedTo(at) || s.head.Bytes > 0 && at.hasPrefix(&s.head)
}

// isRenamedTo reports whether at is the recorded file itself, and has not lost its first text.
func (s *pathObservation) isRenamedTo(at foundFile) bool {
	return s.hasIdentityOf(at) && at.matchesIdentity(s.info, time.Time{}, &s.head)
}

func (s *pathObservation) hasIdentityOf(at foundFile) bool {
	return !s.cut && at.matchesIdentity(s.info, s.born, &s.head)
}

// advanceHistory records that next is being read. It returns the files before it that were not read, and whether the path was
// watched all the time from the last file to next.
func (f *Follower) advanceHistory(next foundFile) (unread []pathObservation, watched bool) {
	if next.name == f.Path { // next may be newer than the last look, and would count as unread later
		f.history.observe(f.Path, f.isClosed())
	}
	return f.history.advanceTo(next)
}

func (s *pathHistory) advanceTo(next foundFile) (unread []pathObservation, watched bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	i := s.indexOf(next)
	if i < 0 {
		return nil, false
	}
	watched = i > 0 && s.list[0].read && !slices.ContainsFunc(s.list[1:i+1], func(seen pathObservation) bool { return seen.pause })
	unread = slices.DeleteFunc(slices.Clone(s.list[:i]), func(seen pathObservation) bool { return seen.read || seen.info.Size() == 0 })
	s.list = slices.Clone(s.list[i:])
	s.list[0].read = true
	return unread, watched
}

// indexOf returns the observation of a file, or -1. One that has only a header matches later logs too, so the longest text decides.
func (s *pathHistory) indexOf(at foundFile) int {
	best := -1
	for i, seen := range s.list {
		if seen.isRenamedTo(at) {
			return i
		}
		if seen.head.Bytes > 0 && (best < 0 || seen.head.Bytes > s.list[best].head.Bytes) && at.hasPrefix(&seen.head) {
			best = i
		}
	}
	return best
}

// reportSkipped reports the files that should have been read before next: files that cannot be read here, and deleted files.
func (f *Follower) reportSkipped(next foundFile) {
	for _, at := range next.skipped {
		f.reportUnsupported(at)
	}
	f.reportUnreadFiles(next)
	unread, watched := f.advanceHistory(next)
	f.reportUnreadObservations(unread, next) // first, because the next check may wait until Close
	f.recordOpened(next)
	f.reportMissingFiles(next, watched, len(unread) > 0)
	if next.part == nil && !f.isClosed() {
		f.finished.setEmptyLog(nil)
	}
}

// reportUnreadObservations reports those of the files before next that will not be read.
func (f *Follower) reportUnreadObservations(unread []pathObservation, next foundFile) {
	if len(unread) == 0 {
		return
	}
	gone, there := f.findLostObservations(unread)
	for _, seen := range gone[:max(0, len(gone)-len(next.skipped))] { // the newest ones are those that cannot be read
		f.reportLostObservation(seen, there)
	}
}

// reportLastObservations is reportUnreadObservations for the end of the log: no further file may ever begin.
func (f *Follower) reportLastObservations() {
	unread := f.history.unreadObservations()
	if len(unread) == 0 {
		return
	}
	var gone []pathObservation
	var there []foundFile
	search := f.silentCopy()
	err := search.atomically(func() error {
		gone, there = search.findLostObservations(unread)
		return search.searchErr
	})
	if err != nil || !search.isStillAtEnd() || search.searchErr != nil {
		return
	}
	f.history.markRead(unread)
	for _, seen := range gone {
		f.reportLostObservation(seen, there)
	}
}

// findLostObservations returns the observed files that were not opened and that no checked file has, and the files that it has searched.
func (f *Follower) findLostObservations(unread []pathObservation) (gone []pathObservation, there []foundFile) {
	there = append(f.listSiblings(func(string) bool { return true }), f.listRotated()...)
	checked := f.checkedFiles(there)
	return slices.DeleteFunc(slices.Clone(unread), func(seen pathObservation) bool { // it was opened before it was seen, or will be read later
		wasLast := f.last != nil && os.SameFile(f.last.info, seen.info) && f.last.born.Equal(seen.born)
		if wasLast && seen.born.IsZero() && !seen.cut && seen.whole && f.bytesRead() > 0 { // only the text identifies it
			wasLast = seen.head.Head == f.last.sum.Head
		}
		return wasLast && !slices.ContainsFunc(there, seen.hasIdentityOf) || slices.ContainsFunc(checked, seen.isSameFile)
	}), there
}

func (f *Follower) reportLostObservation(seen pathObservation, there []foundFile) {
	size := seen.info.Size()
	f.forgetWaiting(seen.info)
	if name := f.findSelectedName(&seen); name != "" {
		f.Notify(fmt.Sprintf("%s was %s during a backlog, and is sent as a file of its own: its lines may be out of order", name, seen.name))
	} else if i := slices.IndexFunc(there, seen.isSameFile); i >= 0 {
		f.reportUnrelatedName(there[i], size)
	} else {
		f.reportLoss(DataLoss{File: seen.name, Bytes: size, Why: "deleted before it was read"},
			fmt.Sprintf("a log was deleted, overwritten, or moved to a folder other than --olddir, before any of it was read: it was %s from %s to %s. "+
				"Its %d bytes are not sent; the last data read ends at byte %d of the previous log", seen.name, seen.first.Format(time.RFC3339),
				seen.last.Format(time.RFC3339), size, f.bytesRead()))
	}
}

// checkedFiles returns those of the files that are read, or that an Inventory names if they are not.
func (f *Follower) checkedFiles(files []foundFile) []foundFile {
	known := f.listRotated()
	for _, file := range f.logFolder().RelatedFiles(new(DirCache), f.Olddir) {
		if !file.otherLog {
			known = append(known, file.foundFile)
		}
	}
	return slices.DeleteFunc(slices.Clone(files), func(at foundFile) bool {
		read := at.name == f.resolved || at.name == f.Path+copySuffix || f.isSelected(at) || f.last != nil && os.SameFile(at.info, f.last.info)
		return !read && !f.isRotated(filepath.Base(at.name)) && !slices.ContainsFunc(known, at.isSameFile)
	})
}

func (f *Follower) reportUnrelatedName(at foundFile, size int64) {
	f.reportLoss(DataLoss{File: at.name, Bytes: size, Why: "deleted before it was read"},
		fmt.Sprintf("%s has lines of %s that are not sent, because it has no name of a rotated file: send it in a separate run", at.name, f.Path))
}

// findSelectedName returns the name under which the caller sends an observed file, or "".
func (f *Follower) findSelectedName(seen *pathObservation) string {
	entries, _ := f.readDir(filepath.Dir(f.Path))
	for _, entry := range entries {
		at := foundFile{name: filepath.Join(filepath.Dir(f.Path), entry.Name())}
		if at.name == f.Path || !f.isSelected(at) {
			continue
		}
		if at.info, _ = sysfile.Stat(at.name); seen.isRenamedTo(at) {
			return at.name
		}
	}
	return ""
}

func (f *Follower) reportUnsupported(at foundFile) {
	f.forgetWaiting(at.info)
	f.reportLoss(DataLoss{File: at.name, Why: "compressed in an unsupported format"},
		fmt.Sprintf("%s has lines that are not sent, because omnibus does not support its compression format: decompress it outside the log's folder, "+
			"and send what the topic lacks in a separate run, without --follow and --resume", at.name))
}

// bytesRead returns the number of bytes read of the last file.
func (f *Follower) bytesRead() int64 {
	if f.last == nil {
		return 0
	}
	return f.last.sum.Bytes
}
