package tail

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"slices"
	"time"

	"github.com/omnibus-kafka/omnibus/internal/syserr"
	"github.com/omnibus-kafka/omnibus/internal/sysfile"
)

// recentBytes is the length of the last text read that is compared with the file. The comparison finds a file that was cut
// and has grown again.
const recentBytes = 256

// errMoved is returned if a name now belongs to another file than a moment ago.
var errMoved = errors.New("the file was replaced during every attempt to open it")

// reader reads one file. At the end it waits until the next file has begun.
type reader struct {
	*Follower
	fileIdentity
	plain        bool
	decompressed io.Reader   // the decompressed text
	known        Fingerprint // the text that an earlier process read
	end          int64       // where the earlier process ended the file; 0 if it did not
	buffer       *readBuffer // nil before the first Read

	stalled bool   // see reportStalled
	deleted bool   // see recordDeletion
	head    []byte // see recordHead
	recent  []byte // the last text read
	quiet   time.Time
	overlap time.Duration // see waitsForOldWriter

	ownEnd     FinishedFile // see recordOwnEnd
	endChecked time.Time

	editCheck editCheck
	search    copySearch
	inCopy    bool // the file is the copy of a log that counts as truncated
}

// open opens a file at its beginning.
func (f *Follower) open(at foundFile) (*reader, error) {
	file, err := f.openFile(at)
	if errors.Is(err, fs.ErrPermission) {
		f.finished.recordUnreadable(at)
	}
	if err != nil {
		return nil, err
	}
	f.finished.forgetUnreadable(at)
	info, err := file.Stat()
	if err == nil && !at.isStillSameFile(info, func() time.Time { return creationTimeOfOpen(file) }) {
		err = errMoved
	}
	if err != nil {
		file.Close()
		return nil, err
	}
	target := cmp.Or(at.target, f.linkTarget())
	if at.name == f.Path && !at.deleted {
		if other, err := sysfile.Stat(target); err != nil || !os.SameFile(other, info) { // the link has changed
			file.Close()
			return nil, errMoved
		}
	}
	f.waiting.release(info)
	r := &reader{Follower: f, plain: !hasCompressedSuffix(at.name), inCopy: at.doubted}
	r.fileIdentity = fileIdentity{
		file: file, info: info, sum: new(Fingerprint), target: target, linked: linkTime(f.Path), born: creationTimeOfOpen(file),
		since: info.ModTime(), archive: new(cachedCopy),
	}
	r.search = copySearch{active: at.name == f.Path, known: &fileIdentity{since: r.since}, saved: at.part}
	r.decompressed, r.editCheck = decompress(file, at.name), editCheck{at: time.Now(), info: info}
	if r.resumed = at.part != nil; r.resumed {
		r.known, r.end, r.reread = at.part.Fingerprint, at.part.End, at.part.End > 0
	}
	if at.part != nil && !at.part.Since.IsZero() {
		r.search.known = at.part.identity()
		if at.part.Bytes > 0 {
			r.since = at.part.Since
		}
	}
	return r, nil
}

// Read reads text, and waits for more at the end of the file. It returns io.EOF once the next file has begun.
func (r *reader) Read(p []byte) (int, error) {
	for {
		n, err := r.readSkippingNULs(p)
		switch {
		case err == nil:
			return n, nil
		case err == errTruncated, err == io.EOF && r.wasEdited():
			switch r.switchToCopy() {
			case nil:
				continue
			case io.EOF:
				return 0, io.EOF
			}
		case err == errWriteInProgress:
		case !errors.Is(err, io.EOF):
			r.Follower.Close()
			if !r.plain {
				err = fmt.Errorf("its rotated file %s: %w; restore that file, or move it away", r.file.Name(), err)
			}
			return 0, err
		case r.end > 0 || r.checkRotated():
			return 0, io.EOF
		}
		if !r.wait() {
			return 0, r.cause
		}
	}
}

// recordRead records that p was read.
func (r *reader) recordRead(p []byte) {
	r.sum.Add(p)
	r.recordHead(p)
	r.quiet = time.Time{}
	for _, watch := range r.watches {
		watch.startTimeout()
	}
	r.recent = appendRecentBytes(r.recent, p)
}

// appendRecentBytes returns the last recentBytes of kept and next together.
func appendRecentBytes(kept, next []byte) []byte {
	kept = append(kept, next[max(0, len(next)-recentBytes):]...)
	return append(kept[:0], kept[max(0, len(kept)-recentBytes):]...)
}

// isLastReadUnchanged reports whether the file still has the last text read, at the same position. If nothing was read yet, it checks the
// text that an earlier process read, because the file may have been opened long ago.
func (r *reader) isLastReadUnchanged() bool {
	if !r.plain {
		return true
	}
	if r.sum.Bytes == 0 {
		_, err := r.file.Seek(0, io.SeekStart)
		return err != nil || r.known.likelyPrefixOf(r.file)
	}
	now := make([]byte, len(r.recent))
	_, err := r.file.ReadAt(now, r.sum.Bytes-int64(len(now)))
	if err != nil && !errors.Is(err, io.EOF) {
		return true // the next Read returns the error
	}
	return bytes.Equal(now, r.recent)
}

// stat returns the state of the file. It returns nil after a truncation, because the size and time are then those of a later log.
func (r *reader) stat() os.FileInfo {
	info, err := r.file.Stat()
	if err != nil || !isFileUnchanged(info, r.info) && !r.isLastReadUnchanged() {
		return nil
	}
	return info
}

// checkRotated reports whether the next file has begun and this one no longer grows.
func (r *reader) checkRotated() bool {
	r.checkEnds()
	if r.plain {
		r.info = cmp.Or(r.stat(), r.info)
		if r.reportShortened(); r.switchToRotatedReplacement() {
			return false
		}
		r.recordDeletion()
	}
	next, ok := r.findNextFile(r.fileIdentity)
	if !ok {
		r.quiet = time.Time{}
		r.handleEndOfLog()
		r.reportStalled()
		return false
	}
	first := r.quiet.IsZero()
	if first {
		r.quiet = time.Now()
	}
	if r.sum.Bytes == 0 { // an empty file is replaced by the next one
		if first && r.plain {
			return false // text may have come between the last read and the rotation
		}
		if other, err := r.Follower.open(next); err == nil {
			r.reportSkipped(next)
			r.search.reported = append(r.search.reported, next.skipped...)
			wasLog := r.search.active
			if old := r.replaceOpenFile(other); wasLog {
				r.addWatch(&LateWriteWatch{file: old})
			} else {
				old.Close()
			}
			r.recordSkipped(&r.fileIdentity)
			r.quiet = time.Time{}
		}
		return false
	}
	if r.plain && (first || time.Since(r.quiet) < quietMin) && !r.rotatedLongAgo(next) && r.waitsForOldWriter(next) {
		return false
	}
	if r.switchIfReplaced(next) {
		return false
	}
	r.reportLateEdit()
	return true // Open finds the next file again: this one may be deleted by then, and its inode number reused
}

// oldWriterWaitMax is how long a rotated file that keeps growing may delay the next one.
const oldWriterWaitMax = time.Minute

// waitsForOldWriter reports whether the next file may wait for a further pollInterval. It counts the polls, because the time between them may
// be that of an outage. Lines that come after the wait are reported as late writes.
func (r *reader) waitsForOldWriter(next foundFile) bool {
	if r.overlap += pollInterval; r.overlap == errorGracePeriod {
		r.Notify(fmt.Sprintf("a program still writes to the rotated file of %s, so the new log waits for up to a minute: have it reopen the log", r.Path))
	}
	return r.overlap <= errorGracePeriod || r.overlap < oldWriterWaitMax && next.name == r.Path
}

// rotatedLongAgo reports whether the next file was rotated too, and this one is read to its end and has not changed for a while.
// Then no program is about to add its last lines to this one.
func (r *reader) rotatedLongAgo(next foundFile) bool {
	current, err := sysfile.Stat(r.Path)
	if err != nil || os.SameFile(current, next.info) {
		return false
	}
	own, err := r.file.Stat() // not r.info, which may be from before the rotation
	return err == nil && own.Size() == r.sum.Bytes && time.Since(own.ModTime()) >= quietMin
}

// switchIfReplaced continues in a file that replaced this one and begins with the same text. Editors replace files in this way.
// It also returns true if it cannot decide yet.
func (r *reader) switchIfReplaced(next foundFile) bool {
	if !r.plain || r.inCopy || r.earlierCopy != nil || next.name != r.Path || r.target != r.linkTarget() {
		return false
	}
	if next.info.Size() < r.sum.Bytes || !next.hasPrefix(r.sum) {
		r.reportEdited()
		return false
	}
	at, err := r.findByFingerprint(&SavedFile{Fingerprint: *r.sum, LocationHints: LocationHints{Since: r.info.ModTime()}}, nil)
	if err == ErrRotating || syserr.IsOutOfResources(err) {
		return true
	}
	r.reportTruncatedAndRefilled(at)
	if err != nil || !os.SameFile(at.info, next.info) {
		return false // the old file still exists
	}
	if !r.search.active && r.born.After(creationTime(r.Path)) { // it is a copy of the log, and may be incomplete
		return r.switchTo(at) == nil
	}
	if r.isSeparate(at.name, false) && !at.info.ModTime().Equal(r.info.ModTime()) {
		r.Notify(NotACopy(r.Path, "the previous file with that name", r.sum.Bytes))
		return false
	}
	return r.continueInReplacement(at)
}

// continueInReplacement keeps watching the old file, because its logger may still have it open.
func (r *reader) continueInReplacement(at foundFile) bool {
	old, err := r.exchangeFile(at)
	if err != nil {
		return false
	}
	r.addWatch(&LateWriteWatch{file: old, end: r.sum.Bytes})
	if at.name == r.Path {
		r.Notify(ReplacedMessage(r.Path, r.sum.Bytes))
	} else {
		r.Notify(guessedMatchMessage(at.name, r.Path, r.sum.Bytes))
	}
	return true
}

// switchToCopy continues in the copy of a file that was cut. If it finds no copy, it reports that text may be missing.
// Reading then starts at the beginning of the next copy, or of the file itself, and it returns io.EOF. After ErrRotating it must
// be called again.
func (r *reader) switchToCopy() error {
	if at := r.search.copy; at != nil {
		r.search.copy = nil
		err := r.switchTo(*at)
		if r.trackError(&r.unopenable, err); err != nil {
			return ErrRotating
		}
		r.inCopy = at.doubted
		r.reportUncertainMatch(*at, &SavedFile{Fingerprint: *r.longestFingerprint()})
		r.reportTruncation(*at)
		return nil
	}
	sum := r.longestFingerprint()
	saved := &SavedFile{Fingerprint: *sum, LocationHints: r.hints(&r.fileIdentity)}
	at, err := r.findByLinkTarget(r.target, saved, r.info)
	found := err == nil
	if found {
		err = r.switchTo(at)
	}
	if syserr.IsOutOfResources(err) {
		r.trackError(&r.unopenable, err)
		return ErrRotating
	}
	switch r.trackError(&r.unopenable, nil); {
	case err == nil:
		r.inCopy = true
		r.reportUncertainMatch(at, saved)
		r.reportTruncation(at)
		return nil
	case err == ErrRotating || found && at.wasMovedOrDeleted():
		return ErrRotating
	}
	var later []foundFile
	truncated := r.fileIdentity
	truncated.gone = true
	if err := r.atomically(func() error {
		later = slices.DeleteFunc(r.rotatedSuccessors(truncated), func(at foundFile) bool { return isUnsupportedArchive(at.name) || at.isEmpty() })
		return nil
	}); err != nil {
		return err
	}
	if r.editCheck.edited {
		r.Notify(editedMessage(r.Path))
	} else {
		r.reportTruncationWithoutCopy()
	}
	r.history.forgetEnds(sum)
	r.gone, r.next = true, []foundFile{{name: r.Path, info: r.info}}
	if len(later) > 0 { // the file was copied and cut again since
		r.next = later[:1]
	}
	return io.EOF
}

// longestFingerprint returns the text that this process or an earlier one has read.
func (r *reader) longestFingerprint() *Fingerprint {
	if r.sum.Bytes < r.known.Bytes {
		return &r.known
	}
	return r.sum
}

// switchTo continues in another file that begins with the text read.
func (r *reader) switchTo(at foundFile) error {
	old, err := r.exchangeFile(at)
	if err == nil {
		old.Close()
	}
	return err
}

// exchangeFile is like switchTo, but returns the old file open.
func (r *reader) exchangeFile(at foundFile) (old *os.File, err error) {
	other, err := r.Follower.open(at)
	if err != nil {
		return nil, err
	}
	if !other.plain {
		if _, err := io.CopyN(io.Discard, other.decompressed, r.sum.Bytes); err != nil {
			other.file.Close()
			return nil, err
		}
	}
	r.advanceHistory(at)
	return r.replaceOpenFile(other), nil
}

// replaceOpenFile replaces the open file by another one that is at the same position, and returns the old one.
func (r *reader) replaceOpenFile(other *reader) (old *os.File) {
	r.reportRecreatedLink(&r.fileIdentity, &other.fileIdentity)
	old = r.file
	r.file, r.info, r.target, r.born, r.plain, r.decompressed = other.file, other.info, other.target, other.born, other.plain, other.decompressed
	r.search.active, r.search.checked, r.editCheck = other.search.active, nil, other.editCheck
	r.deleted, r.earlierCopy, r.linked = false, nil, other.linked
	if r.longestFingerprint().Bytes == 0 {
		r.since, r.length = other.since, 0
	}
	r.rewind()
	return old
}

// Close closes the file. If more text may arrive, the Follower checks the file for some time before it closes it.
func (r *reader) Close() error {
	if !r.plain || r.end > 0 || r.gone {
		return r.file.Close()
	}
	r.addWatch(&LateWriteWatch{file: r.file, end: r.sum.Bytes})
	return nil
}
