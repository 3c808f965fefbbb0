package tail

import (
	"errors"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/omnibus-kafka/omnibus/internal/sysfile"
)

func hasCompressedSuffix(name string) bool { return trimCompressedSuffix(name) != name }

func trimCompressedSuffix(name string) string {
	ending := filepath.Ext(name)
	if _, known := decompressors[ending]; known {
		return strings.TrimSuffix(name, ending)
	}
	return name
}

// isUnsupportedArchive reports whether a file has an unsupported compression.
func isUnsupportedArchive(name string) bool {
	unpack, known := decompressors[filepath.Ext(name)]
	return known && unpack == nil
}

// withoutCompressedForms removes the compressed forms of other files of the list. Both exist while a file is being compressed. But
// app.log.1.gz may also be another file than app.log.1, as after compression was turned off.
func withoutCompressedForms(list []foundFile) []foundFile {
	byName := make(map[string]foundFile, len(list))
	for _, at := range list {
		byName[at.name] = at
	}
	return slices.DeleteFunc(list, func(at foundFile) bool {
		plain, both := byName[trimCompressedSuffix(at.name)]
		return both && plain.name != at.name && at.mayBeCompressedFormOf(plain)
	})
}

func (at *foundFile) mayBeCompressedFormOf(plain foundFile) bool {
	head, err := at.headFingerprint()
	if err != nil { // it is incomplete, or cannot be compared
		return !at.isOlderThan(plain.info.ModTime())
	}
	if head.Bytes == 0 && at.info.Size() > 0 && TextEnd(plain.name, plain.info.Size()) > 0 { // every file begins with no text
		return false
	}
	return plain.hasPrefix(&head) || plain.wasMovedOrDeleted()
}

// findNamesake returns the file that has the name of an archive without its ending, if that archive is complete and has the modification
// time of some other file. Both exist after compression was switched on or off.
func (at *foundFile) findNamesake() (plain foundFile, found bool) {
	if !hasCompressedSuffix(at.name) || !at.info.ModTime().Before(creationTime(at.name)) {
		return plain, false
	}
	info, err := sysfile.Lstat(trimCompressedSuffix(at.name))
	return foundFile{name: trimCompressedSuffix(at.name), info: info}, err == nil && !versionOf(at.info).hasTimeOf(versionOf(info))
}

// isHiddenByNamesake reports whether withoutCompressedForms removes such an archive.
func (at *foundFile) isHiddenByNamesake() bool {
	plain, found := at.findNamesake()
	return found && at.mayBeCompressedFormOf(plain) && !plain.wasMovedOrDeleted()
}

// isOlderThan reports whether a file was last changed before a time. A copy or an archive may keep only whole seconds or milliseconds.
func (at *foundFile) isOlderThan(other time.Time) bool {
	modified, unit := at.info.ModTime(), time.Second
	for unit > time.Microsecond && !modified.Truncate(unit).Equal(modified) {
		unit /= 1000
	}
	return modified.Before(other.Truncate(unit))
}

// emptyArchiveBytesMax is more than the size of an empty file in any compression.
const emptyArchiveBytesMax = 512

// isEmpty reports whether a file has no text. Every log begins with all the text of such a file, and is not its original.
func (at *foundFile) isEmpty() bool {
	if size := at.info.Size(); size == 0 || size > emptyArchiveBytesMax || !hasCompressedSuffix(at.name) {
		return size == 0
	}
	head, err := at.headFingerprint()
	return err == nil && head.Bytes == 0
}

const (
	// archiveCompleteAge is the age from which a compressed file counts as complete, unless it is truncated.
	archiveCompleteAge = 5 * time.Second
	// archiveQuietTime is how long a younger compressed file must stay unchanged to count as complete.
	archiveQuietTime = time.Second
)

// fileStabilityTracker holds the files that may be incomplete.
type fileStabilityTracker struct {
	files []foundFile
	since time.Time // since when they are unchanged

	checked, truncated bool // the result of reading them
}

// checkIncomplete reports whether one of the files may still be incomplete. Until it is complete, it cannot be compared with the
// last file. The modification time may come from another machine's clock, so checkIncomplete also measures how long the files stay
// unchanged.
func (p *fileStabilityTracker) checkIncomplete(files []foundFile) bool {
	young := slices.DeleteFunc(slices.Clone(files), func(at foundFile) bool {
		return !hasCompressedSuffix(at.name) || time.Since(at.info.ModTime()) > CopyTimeout
	})
	quiet := p.unchangedFor(young)
	if quiet < archiveQuietTime && slices.ContainsFunc(young, func(at foundFile) bool { return time.Since(at.info.ModTime()) <= archiveCompleteAge }) {
		return true
	}
	if !p.checked {
		p.checked, p.truncated = true, slices.ContainsFunc(young, func(at foundFile) bool { return at.isTruncatedArchive() })
	}
	return p.truncated && quiet < CopyTimeout
}

// isTruncatedArchive reports whether the end of a compressed file is missing. It reads all of it.
func (at *foundFile) isTruncatedArchive() bool {
	err := at.withContent(func(text io.Reader) error {
		_, err := io.Copy(io.Discard, text)
		return err
	})
	return at.info.Size() == 0 || errors.Is(err, io.ErrUnexpectedEOF)
}

// unchangedFor returns how long each call has had the same files in the same state.
func (p *fileStabilityTracker) unchangedFor(files []foundFile) time.Duration {
	if !slices.EqualFunc(p.files, files, func(a, b foundFile) bool { return isFileUnchanged(a.info, b.info) }) {
		*p = fileStabilityTracker{files: files, since: time.Now()}
	}
	return time.Since(p.since)
}

func isFileUnchanged(a, b os.FileInfo) bool {
	return os.SameFile(a, b) && a.Size() == b.Size() && a.ModTime().Equal(b.ModTime())
}

// checkCompressionInProgress reports whether the next file is a compressed file that may be incomplete, and was partly read by an earlier
// process.
func (f *Follower) checkCompressionInProgress() bool {
	next := &f.next[0]
	if next.part == nil || !hasCompressedSuffix(next.name) {
		return false
	}
	if info, err := sysfile.Stat(next.name); err == nil && !next.wasMovedOrDeleted() {
		next.info = info
	}
	return f.compressing.checkIncomplete(f.next[:1])
}

// wasIncompleteArchive reports whether a successor is an archive that has grown since it was opened.
func (r *reader) wasIncompleteArchive() bool {
	if r.plain || r.resumed || r.bytesRead() == 0 || r.last.gone {
		return false
	}
	now, err := r.file.Stat()
	return err == nil && now.Size() > r.info.Size()
}

// cachedCopy is the copy or compressed form of a file. It is remembered, because reading it again at each check would keep a
// processor busy.
type cachedCopy struct {
	info os.FileInfo
	sum  Fingerprint // the text by which it was recognized
}

// isCopy reports whether the file is the copy or compressed form of another one. It cannot be if it changed before the
// other one did. That check matters because older files may begin with the same text, and the other file may be empty.
func (at *foundFile) isCopy(of fileIdentity) bool {
	if of.earlierCopy != nil && isFileUnchanged(of.earlierCopy, at.info) {
		return true
	}
	if of.gone || isUnsupportedArchive(at.name) || at.isOlderThan(of.info.ModTime()) {
		return false
	}
	if known := of.archive; known.info != nil && known.sum == *of.sum && isFileUnchanged(known.info, at.info) {
		return true
	}
	if !at.matchesFingerprint(of.sum) || at.isLongerThan(of) {
		return false
	}
	*of.archive = cachedCopy{at.info, *of.sum}
	return true
}

// isLongerThan reports whether a file has more text than a short one whose final length is known. It is then a later log with the same
// header.
func (at *foundFile) isLongerThan(of fileIdentity) bool {
	if of.file == nil || !of.sum.mayBeHeader() {
		return false
	}
	size := of.sum.Bytes
	if !hasCompressedSuffix(of.file.Name()) {
		info, err := of.file.Stat()
		if err != nil || !isDeleted(info) {
			return false
		}
		size = info.Size()
	}
	more, _ := at.bytesAfter(size)
	return more > 0
}
