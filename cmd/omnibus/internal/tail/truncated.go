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
	active bool      // the file was opened at the path
	before *identity // the file that was read before it, or nil
	known  *identity // without such a file: what is known of this one

	checked  os.FileInfo // the file at the last search
	reported []found     // files before it that cannot be read
	copy     *found      // where reading must continue

	read       time.Time // when the file was last read
	paused     bool      // there was a pause between two reads since the last search
	repetitive *bool     // the file begins with repeating lines; nil until headBytes are read
	cleared    []found   // files that need not be compared again
	settling   packing   // the copy that is about to be chosen
}

// searchDue reports whether to search for copies. A listing at each read is too slow for a long log. So that is searched only
// if it could have got the same text again: during a pause, or because its lines repeat.
func (r *reader) searchDue() bool {
	s := &r.search
	s.paused, s.read = s.paused || time.Since(s.read) >= directMax, time.Now()
	if r.longestSum().Bytes <= headBytes {
		return true
	}
	if s.repetitive == nil {
		s.repetitive = new(repeats(io.NewSectionReader(r.file, 0, bufferBytes), headBytes, r.Delimiter))
	}
	return s.paused || *s.repetitive
}

// checkCopies returns errCut if the file was copied and truncated after the text that was returned. It must be called after
// each read of the file, before that text is used. text reports whether the read found any.
func (r *reader) checkCopies(text bool) error {
	s, sum := &r.search, r.longestSum()
	if !s.active || r.end > 0 || !r.searchDue() {
		return nil
	}
	info, err := r.file.Stat()
	long := sum.Bytes > headBytes
	if err != nil || (long || !text) && s.checked != nil && unchanged(s.checked, info) {
		s.paused = false
		return nil
	}
	r.unsure = nil
	copies := slices.DeleteFunc(r.rotatedSince(info), func(at found) bool { return containsFile(s.cleared, at) })
	if r.note(&r.unlisted, r.unsure); r.unsure != nil || len(copies) > 0 && r.packing.goesOn(copies) {
		return errUnsettled
	}
	for _, at := range copies {
		switch {
		case sealed(at.name):
			if sum.Bytes == 0 && !containsFile(s.reported, at) {
				s.reported = append(s.reported, at)
				r.tellSealed(at)
			}
		case at.begins(sum):
			if err := r.checkCopy(at, info); err != nil {
				return err
			}
		case at.moved():
			return errUnsettled
		case long:
			s.cleared = append(s.cleared, at)
		}
	}
	s.checked, s.paused, s.read = info, false, time.Now()
	return nil
}

// checkCopy returns errCut if reading must continue in a copy that begins with the text read.
func (r *reader) checkCopy(at found, own os.FileInfo) error {
	s := &r.search
	if r.beginsLike(at) {
		verdict := r.compareCopy(at, r.file)
		if verdict == logContinued {
			r.tellContinued(at)
			if r.longestSum().Bytes > headBytes && own.ModTime().After(at.info.ModTime()) { // the log has grown since
				s.cleared = append(s.cleared, at)
			}
			return nil
		}
		if s.settling.unchangedFor([]found{at}) < packedAfter { // the rotation may be under way
			return errUnsettled
		}
		at.doubted = verdict == logInDoubt
	}
	s.copy = &at
	return errCut
}

// rotatedSince returns the rotated files that are not empty, and lie between the file that was read before and this one.
func (r *reader) rotatedSince(own os.FileInfo) (list []found) {
	if before := r.search.before; before != nil {
		list = r.following(*before)
	} else {
		r.guessOlddir(r.rotated(), r.longestSum(), r.search.known.since)
		list = r.rotatedAfter(r.search.known)
	}
	if i := slices.IndexFunc(list, func(at found) bool { return os.SameFile(at.info, own) }); i >= 0 {
		list = list[:i]
	} else if log, err := sysfile.Stat(r.Path); err != nil || !os.SameFile(log, own) {
		return nil
	}
	return slices.DeleteFunc(list, func(at found) bool { return at.info.Size() == 0 })
}

// rotatedAfter returns the rotated files that changed after a file was first opened. It leaves out names such as app-2.log, because nothing
// shows yet that they are not the logs of other processes.
func (f *Follower) rotatedAfter(of *identity) []found {
	list := f.rotated()
	if of.order.Untimed {
		list, _ = f.arrange(list, "", of)
		heads := f.headsOf(list)
		list = slices.DeleteFunc(list, func(at found) bool { return slices.Contains(of.order.Older, heads[at.name].crc) })
	}
	return slices.DeleteFunc(list, func(at found) bool {
		text, behind := f.added(filepath.Base(at.name))
		numbers := numbersIn(text)
		return !at.info.ModTime().After(of.since) || !behind && text[0] != '.' && len(numbers) == 1 && numbers[0] < dateMin
	})
}

// beginsLike reports whether the file has the first text of its copy.
func (r *reader) beginsLike(copied found) bool {
	head, err := copied.head()
	if err != nil {
		return false
	}
	_, err = r.file.Seek(0, io.SeekStart)
	return err == nil && head.begins(r.file)
}

func containsFile(list []found, file found) bool {
	return slices.ContainsFunc(list, func(at found) bool { return unchanged(at.info, file.info) })
}
