package tail

import (
	"io"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/omnibus-kafka/omnibus/internal/sysfile"
)

// A truncation shows in the text that was read: the file no longer has it. That fails if nothing was read yet, or only
// text that the program writes again. Then only the copy shows it. This file looks for such copies.

// copySearch is the state of the search for copies of the file at the path.
type copySearch struct {
	active bool          // the file was opened at the path
	before *fileIdentity // the file that was read before it, or nil
	known  *fileIdentity // without such a file: what is known of this one
	saved  *SavedFile    // what an earlier process read of this one, or nil

	checked  os.FileInfo // the file at the last search
	reported []foundFile // files before it that cannot be read
	copy     *foundFile  // where reading must continue

	read       time.Time            // when the file was last read
	paused     bool                 // there was a pause between two reads since the last search
	repetitive *bool                // the file begins with repeating lines; nil until headBytes are read
	cleared    []foundFile          // files that need not be compared again
	settling   fileStabilityTracker // the copy that is about to be chosen
}

// isCopySearchDue reports whether to search for copies. A listing at each read is too slow for a long log. So that is searched only
// if it could have got the same text again: during a pause, or because its lines repeat.
func (r *reader) isCopySearchDue() bool {
	s := &r.search
	s.paused, s.read = s.paused || time.Since(s.read) >= linkCheckGapMax, time.Now()
	if r.longestFingerprint().mayBeHeader() {
		return true
	}
	if s.repetitive == nil {
		s.repetitive = new(hasRepetitiveLines(io.NewSectionReader(r.file, 0, bufferBytes), headBytes, r.Delimiter))
	}
	return s.paused || *s.repetitive
}

// checkCopies returns errTruncated if the file was copied and truncated after the text that was returned. It must be called after
// each read of the file, before that text is used. text reports whether the read found any.
func (r *reader) checkCopies(text bool) error {
	s, sum := &r.search, r.longestFingerprint()
	if !s.active || r.end > 0 || !r.isCopySearchDue() {
		return nil
	}
	info, err := r.file.Stat()
	long := sum.Bytes > headBytes
	unmodified := err == nil && s.saved != nil && s.saved.isUnmodified(foundFile{name: r.Path, info: info})
	if err != nil || unmodified || (long || !text) && s.checked != nil && isFileUnchanged(s.checked, info) {
		s.paused = false
		return nil
	}
	r.searchErr = nil
	mayBeTruncated := sum.Bytes == 0 && (s.saved == nil || !s.saved.hasStayedEmpty(foundFile{name: r.Path, info: info}))
	var copies []foundFile
	r.atomically(func() error { // errors are in r.searchErr
		copies = slices.DeleteFunc(r.rotatedSince(info), func(at foundFile) bool {
			return containsFile(s.cleared, at) || r.isSeparate(at.name, mayBeTruncated)
		})
		return nil
	})
	if r.trackError(&r.unlisted, r.searchErr); r.searchErr != nil || len(copies) > 0 && r.compressing.checkIncomplete(copies) {
		return errWriteInProgress
	}
	if sum.Bytes == 0 && s.saved != nil && s.checked != nil { // Open has reported the earlier ones
		r.reportUnreadFiles(foundFile{name: r.Path, info: info, part: s.saved})
	}
	for _, at := range copies {
		switch {
		case isUnsupportedArchive(at.name):
			if sum.Bytes == 0 && !containsFile(s.reported, at) {
				s.reported = append(s.reported, at)
				r.reportUnsupported(at)
			}
		case at.hasPrefix(sum):
			if err := r.checkCopy(at, info); err != nil {
				return err
			}
		case at.wasMovedOrDeleted():
			return errWriteInProgress
		case long:
			s.cleared = append(s.cleared, at)
		}
	}
	s.checked, s.paused, s.read = info, false, time.Now()
	return nil
}

// checkCopy returns errTruncated if reading must continue in a copy that begins with the text read.
func (r *reader) checkCopy(at foundFile, own os.FileInfo) error {
	s := &r.search
	if r.hasSamePrefixAs(at) {
		verdict := r.compareCopyWithLog(at, r.file)
		if verdict == logContinued {
			r.reportCopiedWithoutTruncation(at)
			if r.longestFingerprint().Bytes > headBytes && own.ModTime().After(at.info.ModTime()) { // the log has grown since
				s.cleared = append(s.cleared, at)
			}
			return nil
		}
		if s.settling.unchangedFor([]foundFile{at}) < archiveQuietTime { // the rotation may be under way
			return errWriteInProgress
		}
		at.doubted = verdict == logInDoubt
	}
	if rotated := r.listRotated(); r.longestFingerprint().Bytes > 0 && indexOfName(rotated, at.name) == 0 {
		at.guessed = len(rotated) > 1 || len(r.order.Older) > 0 // an earlier copy with the same header may have expired
	}
	s.copy = &at
	return errTruncated
}

// rotatedSince returns the rotated files that are not empty, and lie between the file that was read before and this one.
func (r *reader) rotatedSince(own os.FileInfo) (list []foundFile) {
	if before := r.search.before; before != nil {
		list = r.rotatedSuccessors(*before)
	} else {
		r.guessOlddir(r.listRotated(), r.longestFingerprint(), LocationHints{Since: r.search.known.since})
		list = slices.DeleteFunc(r.rotatedAfter(r.search.known), func(at foundFile) bool { return r.known.Bytes > 0 && at.predates(r.born) })
		if saved := r.search.saved; saved != nil && len(list) > 0 {
			later := r.withoutPredecessors(r.listRotated(), saved)
			list = slices.DeleteFunc(list, func(at foundFile) bool { return !slices.ContainsFunc(later, at.isSameFile) && !at.wasMovedOrDeleted() })
		}
	}
	if i := slices.IndexFunc(list, func(at foundFile) bool { return os.SameFile(at.info, own) }); i >= 0 {
		list = list[:i]
	} else if log, err := sysfile.Stat(r.Path); err != nil || !os.SameFile(log, own) {
		return nil
	}
	return slices.DeleteFunc(list, func(at foundFile) bool { return at.isEmpty() || containsFile(r.abandoned, at) })
}

// rotatedAfter returns the rotated files that changed after a file was first opened. It leaves out names such as app-2.log, because nothing
// shows yet that they are not the logs of other processes.
func (f *Follower) rotatedAfter(of *fileIdentity) []foundFile {
	list := f.listRotated()
	if of.order.Untimed {
		list, _ = f.reorderRotated(list, "", of)
		heads := f.readFileHeads(list)
		list = slices.DeleteFunc(list, func(at foundFile) bool { return slices.Contains(of.order.Older, heads[at.name].crc) })
	}
	return slices.DeleteFunc(list, func(at foundFile) bool {
		text, behind := f.rotationSuffixOf(filepath.Base(at.name))
		return !at.info.ModTime().After(of.since) || !behind && isInstanceNumber(text)
	})
}

// hasSamePrefixAs reports whether the file has the first text of its copy.
func (r *reader) hasSamePrefixAs(copied foundFile) bool {
	head, err := copied.headFingerprint()
	if err != nil {
		return false
	}
	_, err = r.file.Seek(0, io.SeekStart)
	return err == nil && head.isPrefixOf(r.file)
}

func containsFile(list []foundFile, file foundFile) bool {
	return slices.ContainsFunc(list, func(at foundFile) bool { return isFileUnchanged(at.info, file.info) })
}
