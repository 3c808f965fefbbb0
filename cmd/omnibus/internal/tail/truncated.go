package tail

import (
	"io"
	"os"
	"path/filepath"
	"slices"
)

// A truncation shows in the text that was read: the file no longer has it. That fails if nothing was read yet, or only a
// beginning that the program writes again. Then only the copy shows it. This file looks for such copies until headBytes are
// read.

// copySearch is the state of the search for copies of the file at the path.
type copySearch struct {
	active bool      // the file was opened at the path
	before *identity // the file that was read before it, or nil
	known  *identity // without such a file: what is known of this one

	checked  os.FileInfo // the file at the last search
	reported []found     // files before it that cannot be read
	copy     *found      // where reading must continue
}

// checkCopies returns errCut if the file was copied and truncated after the text that was returned. It must be called after
// each read of the file, before that text is used. text reports whether the read found any.
func (r *reader) checkCopies(text bool) error {
	s, sum := &r.search, r.longestSum()
	if !s.active || r.end > 0 || sum.Bytes > headBytes {
		return nil
	}
	info, err := r.file.Stat()
	if err != nil || !text && s.checked != nil && unchanged(s.checked, info) {
		return nil
	}
	r.unsure = nil
	copies := r.rotatedSince(info)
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
		case at.begins(sum) && !r.continues(at):
			s.copy = &at
			return errCut
		case at.moved():
			return errUnsettled
		}
	}
	s.checked = info
	return nil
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
	} else if log, err := os.Stat(r.Path); err != nil || !os.SameFile(log, own) {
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

// continues reports whether the file still begins as its copy does, so that it was not truncated.
func (r *reader) continues(copied found) bool {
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
