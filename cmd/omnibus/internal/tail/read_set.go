package tail

import (
	"slices"
	"time"

	"github.com/omnibus-kafka/omnibus/internal/sysfile"
)

// A search takes many system calls, and a rotation may come between any two of them. So it runs like an optimistic transaction: its
// result and its messages count only if the files that it has listed still have the same names at its end.

// readSet is what a search has seen of the log and its rotated files.
type readSet struct {
	log        foundFile              // without info if the path had no file
	missing    error                  // why it had none
	folders    map[string][]foundFile // the first result of listRotatedIn
	subfolders map[string][]string    // nil unless they were searched
}

func (f *Follower) newReadSet() *readSet {
	s := &readSet{log: foundFile{name: f.Path, born: creationTime(f.Path)}}
	s.log.info, s.missing = sysfile.Stat(f.Path)
	return s
}

func (s *readSet) record(folder string, list []foundFile) {
	if s == nil {
		return
	}
	if s.folders == nil {
		s.folders = make(map[string][]foundFile)
	}
	if _, known := s.folders[folder]; !known {
		s.folders[folder] = slices.Clone(list)
	}
}

// recordSubfolders records the first result of Follower.subfolders.
func (s *readSet) recordSubfolders(kinds map[string][]string) {
	if s != nil && s.subfolders == nil {
		s.subfolders = kinds
	}
}

// atomically calls search, and returns its error, or ErrRotating if the log was rotated meanwhile.
func (f *Follower) atomically(search func() error) error {
	if f.reads != nil {
		return search()
	}
	return f.continueSearch(f.newReadSet(), search)
}

// untilUndisturbed repeats atomically after ErrRotating, up to a limit.
func (f *Follower) untilUndisturbed(search func() error) (err error) {
	for range extraFindAttempts {
		if err = f.atomically(search); err != ErrRotating {
			break
		}
	}
	return err
}

// continueSearch is atomically for a step that relies on an earlier search.
func (f *Follower) continueSearch(reads *readSet, search func() error) error {
	var messages []string
	outer, reported := f.pending, f.searchState
	f.reads, f.pending = reads, &messages
	err := search()
	if f.reads, f.pending = nil, outer; !f.isCurrent(reads) {
		f.searchState, f.searchErr = reported, ErrRotating
		return ErrRotating
	}
	for _, text := range messages {
		f.Notify(text)
	}
	return err
}

// Notify calls Config.Notify, or defers that until the present search has succeeded. Only the reading goroutine may call it.
func (f *Follower) Notify(text string) {
	if f.pending != nil {
		*f.pending = append(*f.pending, text)
		return
	}
	f.Config.Notify(text)
}

// isCurrent reports whether no file of a read set was renamed, replaced or truncated, and none was added. They may have grown.
func (f *Follower) isCurrent(reads *readSet) bool {
	defer func(err error) { f.searchErr = err }(f.searchErr) // the search has decided which errors count
	if reads.subfolders != nil {
		for kind, folders := range f.subfolders() {
			for _, folder := range folders {
				if !slices.Contains(reads.subfolders[kind], folder) {
					reads.record(folder, nil)
				}
			}
		}
	}
	for folder, before := range reads.folders {
		if !slices.EqualFunc(before, f.listRotatedNames(folder), hasOnlyGrown) {
			return false
		}
	}
	before, now := reads.log, f.newReadSet().log
	if before.info == nil || now.info == nil {
		return before.info == now.info
	}
	return before.isSameFile(now) && before.born.Equal(now.born) && now.info.Size() >= before.info.Size()
}

func hasOnlyGrown(before, now foundFile) bool {
	return before.name == now.name && now.info.Size() >= before.info.Size() &&
		before.isStillSameFile(now.info, func() time.Time { return creationTime(now.name) })
}
