package tail

import (
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/omnibus-kafka/omnibus/internal/sysfile"
)

// Several files may begin with the same text, such as a banner or the column names of a table. This file decides whether a
// file that begins with the text read is the file that was read.

// hasInodeOf reports whether a file has the inode number and the creation time of the saved file.
func (h *LocationHints) hasInodeOf(at foundFile) bool {
	if at.info == nil || h.Inode == 0 || h.Inode != inode(at.info) {
		return false
	}
	return h.Born.IsZero() || h.Born.Equal(creationTime(at.name)) || at.wasMovedOrDeleted()
}

// mayBeSavedFile reports whether a file without the name of a rotated file may be the saved file or its copy. log is the file at
// the path.
func (f *Follower) mayBeSavedFile(at, log foundFile, saved *SavedFile) bool {
	rest, named := strings.CutPrefix(filepath.Base(at.name), filepath.Base(f.resolved))
	switch {
	case saved.Inode == 0, saved.hasInodeOf(at), named && strings.IndexAny(rest, ".~") == 0 && !f.hasStatusSuffix(at.name):
		return true
	case saved.hasInodeOf(log): // it was truncated, and its copy was created after it was read
		created := creationTime(at.name)
		return created.IsZero() || !created.Before(saved.Since)
	}
	return false
}

// isUncertainMatch reports whether only a text that other files may have too shows that at is the saved file.
func (f *Follower) isUncertainMatch(at foundFile, saved *SavedFile, candidates []foundFile) bool {
	switch {
	case saved.Bytes == 0 || saved.hasInodeOf(at):
		return false
	case !f.belongsToLog(at) && trimCompressedSuffix(at.name) != f.Path:
		return true
	case saved.Inode == 0:
		return false
	case saved.outlived(at):
		return true
	}
	_, noLog := sysfile.Stat(f.Path) // without a new log, nothing shows a rotation
	switch {
	case !hasCompressedSuffix(at.name) && (noLog != nil || f.wasRemovedAfterCopy(at, saved, candidates) || f.mayBeCopyOfLaterLog(at, saved)):
		return true
	case noLog != nil && f.isNumbered(filepath.Base(at.name)), f.wasWrittenAfterRotation(at, saved):
		return true
	case noLog != nil && filepath.Ext(f.Path) != ".log" && (f.namingSchemeOf(at.name).hasDate || saved.precedesLastWrite(at)): // it may be a spool's next export
		return true
	case noLog != nil && at.wasRewrittenSince(saved, saved.Since), saved.mayBeBannerOf(at):
		return true
	case !saved.mayBeHeader(), saved.Bytes > headBytes && at.name == f.Path:
		return false
	case f.followsExpiredFiles(at, saved):
		return true
	case noLog != nil:
		if head, err := at.headFingerprint(); err == nil && head.Bytes > saved.Bytes {
			return true
		}
	}
	return at.name == f.Path || f.belongsToLog(at) && slices.ContainsFunc(candidates, func(other foundFile) bool {
		return other.name != at.name && f.belongsToLog(other) && other.hasPrefix(&saved.Fingerprint)
	})
}

// mayBeBannerOf reports whether a file that begins with the text read may be any later file of the log.
func (p *SavedFile) mayBeBannerOf(at foundFile) bool {
	return p.precedesLastWrite(at) && !p.Identifies(at.firstBytes(headBytes))
}

// precedesLastWrite reports whether a file has a later modification time than is known of the saved one.
func (p *SavedFile) precedesLastWrite(at foundFile) bool {
	return at.info.ModTime().After(latest(p.Since, p.Completed))
}

// Identifies reports whether the text is too long, or has a time, so that no other file begins with it by chance. head begins with that
// text, or has its first 4096 bytes.
func (s *Fingerprint) Identifies(head []byte) bool {
	return s.IsDistinctive() || hasTime(head[:min(s.Bytes, int64(len(head)))])
}

// hasTime reports whether a text has a time: 06:10:00, 20260131T061000, or seconds since 1970 with an optional fraction. Dots do not
// count as separators, because versions and IP addresses have them.
var hasTime = regexp.MustCompile(`(^|\D)([0-2]?\d:[0-5]\d:[0-5]\d|20\d{6}[T_ -]?\d{6}(\d{3})?|[12]\d{9}(\d{3}){0,3})(\D|$)`).Match

// wasRewrittenSince reports whether the saved file, or an archive that has kept its modification time, was written after a time, but has
// no further text. It may have got the same lines again.
func (at *foundFile) wasRewrittenSince(saved *SavedFile, since time.Time) bool {
	if modified := at.info.ModTime(); since.IsZero() || !modified.After(since) || !saved.hasInodeOf(*at) && !modified.Before(creationTime(at.name)) {
		return false
	}
	more, err := at.bytesAfter(saved.Bytes)
	return err == nil && more == 0
}

// outlived reports whether the saved file was still the log after its copy was complete, so that it may have got further lines.
func (p *SavedFile) outlived(copied foundFile) bool {
	written := copied.lastWrite()
	return p.End == 0 && !written.IsZero() && !written.After(p.LastRotation)
}

// lastWrite returns when a file got its text, even if it has the modification time of its original. It returns zero if that is unknown.
func (at *foundFile) lastWrite() time.Time {
	born, modified := creationTime(at.name), at.info.ModTime()
	if born.IsZero() || modified.UnixNano() > lastChange(at.info) { // that time was set
		return born
	}
	return latest(born, modified)
}

// recordLastRotation sets LocationHints.LastRotation for a log that was read before.
func (r *reader) recordLastRotation() {
	if !r.search.active || r.known.Bytes == 0 || r.born.IsZero() {
		return
	}
	for _, at := range r.silentCopy().listRotated() {
		r.rotated = latest(r.rotated, at.lastWrite())
	}
	if !r.isAtPath(&r.fileIdentity) || !r.isLastReadUnchanged() { // it was rotated meanwhile
		r.rotated = time.Time{}
	}
}

// followsExpiredFiles reports whether there are several rotated files, and those that preceded the saved file are gone. That may have
// expired too, so that at is a later one.
func (f *Follower) followsExpiredFiles(at foundFile, saved *SavedFile) bool {
	rotated := f.listRotated()
	oldest := slices.IndexFunc(rotated, func(other foundFile) bool { return other.isOlderThan(saved.Since) || !other.isEmpty() })
	return len(saved.Older) > 0 && len(rotated) > 1 && nameAt(rotated, oldest) == at.name
}

// wasWrittenAfterRotation reports whether a file got its text after the saved file was rotated, and an empty log had followed. It may be
// that log, with the same lines again.
func (f *Follower) wasWrittenAfterRotation(at foundFile, saved *SavedFile) bool {
	empty := f.finished.emptyLog
	if empty == nil || empty.Modified.Before(saved.Since) {
		return false
	}
	lateWrites := quietMin
	if empty.Born.Before(saved.Born) { // the saved file is a copy, to which no logger writes
		lateWrites = 0
	}
	return at.info.ModTime().Sub(empty.Modified) > lateWrites
}

// mayBeCopyOfLaterLog reports whether a file was written while another file than the saved one was the log. renamecopy does that too,
// but directly after it has created that log, and without truncating it.
func (f *Follower) mayBeCopyOfLaterLog(at foundFile, saved *SavedFile) bool {
	log, err := sysfile.Stat(f.Path)
	born, written := creationTime(f.Path), at.info.ModTime()
	if err != nil || at.name == f.Path || !born.After(saved.Born) || !written.After(born) || f.isCopiedFolder(saved) {
		return false
	}
	return creationTime(at.name).Sub(born) > absenceMax || log.Size() == 0 && !log.ModTime().Before(written)
}

// isCopiedFolder reports whether the log's folder was created after the saved file.
func (f *Follower) isCopiedFolder(saved *SavedFile) bool {
	return creationTime(filepath.Dir(f.resolved)).After(saved.Born)
}

// wasRemovedAfterCopy reports whether the saved file is gone, and its copy was made before the next log began. Then it may have got
// further lines. logrotate's renamecopy with create begins the next log first.
func (f *Follower) wasRemovedAfterCopy(copied foundFile, saved *SavedFile, candidates []foundFile) bool {
	made := creationTime(copied.name)
	if saved.End > 0 || !made.Before(creationTime(f.Path)) || f.isCopiedFolder(saved) {
		return false
	}
	return !slices.ContainsFunc(candidates, func(at foundFile) bool {
		return saved.hasInodeOf(at) || at.name != f.Path && f.belongsToLog(at) && creationTime(at.name).After(made)
	})
}

func (f *Follower) reportUncertainMatch(at foundFile, saved *SavedFile) {
	f.reportTruncatedAndRefilled(at)
	if at.guessed && !at.doubted {
		f.Notify(guessedMatchMessage(at.name, f.Path, saved.Bytes))
	} else if at.name == f.Path && !at.deleted && saved.Bytes > 0 && saved.Inode != 0 && !saved.hasInodeOf(at) {
		f.Notify(ReplacedMessage(f.Path, saved.Bytes))
	} else if at.info != nil && at.name != f.Path && !f.mayBeArchiveOfCopy(at, saved) && at.wasRewrittenSince(saved, saved.Completed) {
		f.Notify(TouchedMessage(at.name))
	}
}

// mayBeArchiveOfCopy reports whether a file may have the time at which the saved file was copied, because the present log existed then.
func (f *Follower) mayBeArchiveOfCopy(at foundFile, saved *SavedFile) bool {
	born := creationTime(f.Path)
	return !saved.hasInodeOf(at) && (born.Equal(saved.Born) || !at.isOlderThan(born))
}

func guessedMatchMessage(name, log string, bytes int64) string {
	return fmt.Sprintf("%s begins with the %d bytes that were read from %s, so it is treated as the same log although it is a different "+
		"file: if that is wrong, its first %[2]d bytes are missing, and any lines of that log after them", name, bytes, log)
}

// ReplacedMessage returns the warning for a log that is continued in a copy of itself, as after sed -i or a restore.
func ReplacedMessage(path string, bytes int64) string {
	return fmt.Sprintf("%s was replaced by a file with the same text up to byte %d: continuing from there; lines that only the old file "+
		"has got are missing, so have the logger reopen it", path, bytes)
}

// findSamePrefix returns a file in the log's folder that begins with the saved file's text, or "".
func (f *Follower) findSamePrefix(saved *SavedFile) string {
	for _, at := range f.listSiblings(func(string) bool { return true }) {
		if at.hasPrefix(&saved.Fingerprint) {
			return at.name
		}
	}
	return ""
}

// isUnmodified reports whether a file is the saved file, and was not written to since it was opened. Then it was not
// truncated, whatever other files begin with its text.
func (p *SavedFile) isUnmodified(at foundFile) bool {
	return p.Bytes > 0 && !p.Untimed && p.hasInodeOf(at) && at.info.Size() == p.Bytes && at.info.ModTime().Equal(p.Since)
}

// hasStayedEmpty is isUnmodified for a saved file without text. Then it has had no lines that a rotation could have copied.
func (p *SavedFile) hasStayedEmpty(at foundFile) bool {
	return p.Bytes == 0 && !p.Untimed && p.hasInodeOf(at) && at.info.Size() == 0 && at.info.ModTime().Before(p.Since)
}

// predates reports whether a file had its text before a log was created. It is then no copy of that log, although it may have a later
// modification time, as when the log was made with cp -p.
func (at *foundFile) predates(born time.Time) bool {
	if !at.info.ModTime().Before(born) {
		return false
	}
	created := creationTime(at.name)
	return hasCompressedSuffix(at.name) || !created.IsZero() && created.Before(born)
}

// withoutPredecessors removes the rotated files whose text existed when a short saved file was opened. They begin with all of it if that
// was only a header. A text that two files have stays, because the saved file may have got it too.
func (f *Follower) withoutPredecessors(rotated []foundFile, saved *SavedFile) []foundFile {
	if saved.Bytes == 0 || !saved.mayBeHeader() || saved.Length > saved.Bytes || len(saved.Older) == 0 {
		return rotated
	}
	heads, files := f.readFileHeads(rotated), make(map[uint32]int)
	for _, at := range rotated {
		files[heads[at.name].crc]++
	}
	return slices.DeleteFunc(rotated, func(at foundFile) bool {
		crc := heads[at.name].crc
		earlier := crc != saved.Head && files[crc] == 1 || saved.IsDistinctive() && !saved.Untimed && at.isOlderThan(saved.Since)
		return crc != 0 && earlier && slices.Contains(saved.Older, crc) && !saved.hasInodeOf(at)
	})
}

// withoutSeparate removes the candidates for a part that are other files, and may be new ones. log is the file at the path.
func (f *Follower) withoutSeparate(candidates []foundFile, saved *SavedFile, log foundFile) []foundFile {
	if f.Neighbors == nil || saved.Bytes == 0 || saved.Inode == 0 {
		return candidates
	}
	isTruncated := sync.OnceValue(func() bool { return saved.hasInodeOf(log) && !log.hasPrefix(&saved.Fingerprint) })
	return slices.DeleteFunc(candidates, func(at foundFile) bool {
		return !saved.hasInodeOf(at) && f.isSeparate(at.name, false) && f.isSeparate(at.name, isTruncated())
	})
}

// NotACopy returns the message about a file that is sent although it begins with the text of another one.
func NotACopy(name, earlier string, bytes int64) string {
	return fmt.Sprintf("%s begins with the %d bytes that were sent from %s, but may be a new file, so it is sent from its beginning: "+
		"if it is a copy, those lines are sent twice", name, bytes, earlier)
}

// reportRepeatedText warns if a rotated file that is read from its beginning may be a copy: it begins with all of an earlier one, or with
// the same 4 KiB, or that one begins with all of it.
func (f *Follower) reportRepeatedText(at foundFile) (reported bool) {
	if at.part != nil {
		return false
	}
	if reported = f.reportCopiedTarget(at); reported || at.name == f.Path {
		return reported
	}
	head, err := at.headFingerprint()
	if err != nil || head.Bytes == 0 {
		return false
	}
	rotated := f.listRotated()
	heads, own := f.readFileHeads(rotated), indexOfName(rotated, at.name)
	for i, other := range rotated {
		known := heads[other.name]
		if i == own || i > own && other.info.ModTime().After(at.info.ModTime()) || known.whole && head.IsDistinctive() && known.crc != head.Head {
			continue
		}
		if theirs, err := other.headFingerprint(); err == nil && theirs.Bytes > 0 && (at.hasPrefix(&theirs) || other.hasPrefix(&head)) {
			f.Notify(fmt.Sprintf("%s begins like %s, but may have new lines, so it is sent from its beginning: if one is a copy of the other, "+
				"their common lines are sent twice", at.name, other.name))
			return true
		}
	}
	if f.last != nil && slices.Contains(f.last.order.Older, head.Head) && head.Head != crcOfNULs(0, headBytes) && !containsFile(f.reportedOrder, at) {
		f.Notify(at.name + " begins like an older file, but counts as a newer one: if it was touched or restored, its lines are sent twice")
		return true
	}
	return false
}

// reportEdited warns if the file at the path was replaced, and no rotated file has its text.
func (r *reader) reportEdited() {
	if !r.search.active || !isDeleted(r.info) || indexOfFile(r.listRotated(), r.fileIdentity) >= 0 {
		return
	}
	if _, err := r.findByFingerprint(&SavedFile{Fingerprint: *r.sum, LocationHints: LocationHints{Since: r.info.ModTime()}}, nil); err == errNotFound {
		r.Notify(editedOrDeletedMessage(r.Path))
	}
}
