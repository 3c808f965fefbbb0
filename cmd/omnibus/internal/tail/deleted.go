package tail

import (
	"io"
	"os"
	"slices"
	"time"

	"github.com/omnibus-kafka/omnibus/internal/sysfile"
)

// A rotation that compresses a log at once deletes a file to which the program may still write. Those lines are in no copy, so the
// deleted file is read in place of its copy.

// findDeletedOriginal returns the saved file itself, if it is deleted, Config.Reopen has it, and it was rotated. matched means that a
// rotated file begins with the saved text, which may be only a header.
func (f *Follower) findDeletedOriginal(saved *SavedFile, matched bool) (at foundFile, found bool) {
	if f.Reopen == nil || saved.End > 0 {
		return at, false
	}
	file := f.Reopen()
	if file == nil {
		return at, false
	}
	defer file.Close()
	info, err := file.Stat()
	if err != nil || !isDeleted(info) || inode(info) != saved.Inode || f.findCopyOfDeleted(file, saved.Since).info == nil && !matched {
		return at, false
	}
	at = foundFile{name: f.Path, info: info, born: saved.Born, target: f.absoluteTarget(saved.LinkTarget), deleted: true}
	return at, saved.isPrefixOf(io.NewSectionReader(file, 0, info.Size()))
}

// findCopyOfDeleted returns the rotated file with which a deleted file begins, or the zero value. It prefers one that has more than a
// header, and then the newest. since is as in LocationHints.
func (f *Follower) findCopyOfDeleted(file *os.File, since time.Time) (copied foundFile) {
	var common Fingerprint
	born := creationTimeOfOpen(file)
	f.untilUndisturbed(func() error {
		copied, common = foundFile{}, Fingerprint{}
		for _, at := range slices.Backward(f.listRotated()) {
			if !common.mayBeHeader() || at.info.ModTime().Unix() < since.Unix() || at.isOlderThan(since) && at.isOlderThan(born) {
				continue
			}
			if head, err := at.leadingFingerprint(); err == nil && head.Bytes > common.Bytes && head.isPrefixOf(io.NewSectionReader(file, 0, head.Bytes)) {
				copied, common = at, head
			}
		}
		return nil
	})
	if copied.info != nil && f.ShortCopy != nil && !common.IsDistinctive() {
		f.ShortCopy(common, copied.info.ModTime())
	}
	return copied
}

// switchToRotatedReplacement is switchIfReplaced for a replacement that has grown and was rotated before it was seen.
func (r *reader) switchToRotatedReplacement() bool {
	if r.deleted || !isDeleted(r.info) || r.info.Size() != r.sum.Bytes || !r.sum.IsDistinctive() {
		return false
	}
	var replacement foundFile
	r.untilUndisturbed(func() error {
		list := r.listRotated()
		replacement = foundFile{}
		i := slices.IndexFunc(list, func(at foundFile) bool { return !at.isOlderThan(r.info.ModTime()) })
		if i >= 0 && list[i].info.ModTime().After(r.info.ModTime()) {
			if more, _ := list[i].bytesAfter(r.sum.Bytes); more > 0 && list[i].hasPrefix(r.sum) {
				replacement = list[i]
			}
		}
		return nil
	})
	return replacement.info != nil && r.continueInReplacement(replacement)
}

// recordDeletion records the copy of the open file, once that is deleted.
func (r *reader) recordDeletion() {
	if r.deleted || !isDeleted(r.info) {
		return
	}
	r.reportLateEdit()
	copied := r.findCopyOfDeleted(r.file, r.since)
	if r.deleted, r.earlierCopy = true, copied.info; copied.info == nil || copied.info.Size() > headerBytesMax {
		return
	}
	// A rotation keeps the modification time, or makes its copy after it has created the next log.
	written := copied.info.ModTime()
	if hasCompressedSuffix(copied.name) && !written.Before(copied.born) { // it is the time of the compression
		return
	}
	// A true copy that lacks the last lines was written before them.
	laterLog := written.After(r.info.ModTime()) && !copied.hasPrefix(r.sum)
	if laterLog || written.After(r.info.ModTime()) && !written.After(creationTime(r.Path)) {
		r.Notify(guessedMatchMessage(copied.name, r.Path, r.sum.Bytes))
	}
}

// openFile opens a file by its name, or by Config.Reopen if it is deleted.
func (f *Follower) openFile(at foundFile) (*os.File, error) {
	if !at.deleted {
		return sysfile.Open(at.name)
	}
	if file := f.Reopen(); file != nil {
		return file, nil
	}
	return nil, errMoved
}
