package journal

import (
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"
)

// Segment is a file of the log.
type Segment struct {
	First, Last uint64 // positions; without records Last is First - 1
	Bytes       int64
	Path        string
}

// Count returns the number of records from a position on, without the released ones.
func (l *Log) Count(from uint64) int64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	count := l.mu.next - max(l.mu.synced+1, from)
	for _, s := range l.mu.segments {
		count += s.count(from)
	}
	return int64(count)
}

// Segments returns the files of the log. The last one is being written.
func (l *Log) Segments() []Segment {
	l.mu.Lock()
	defer l.mu.Unlock()
	all := make([]Segment, len(l.mu.segments))
	for i, s := range l.mu.segments {
		all[i] = Segment{First: s.first, Last: s.last, Bytes: s.bytes, Path: s.path}
	}
	return all
}

// WasMoved reports whether the folder, or the segment that is being written, was removed or renamed.
func (l *Log) WasMoved() bool {
	before := l.lastSegmentPath()
	names, err := l.options.Files.Names(l.dir)
	missing := errors.Is(err, fs.ErrNotExist) || err == nil && !slices.Contains(names, filepath.Base(before))
	return missing && l.lastSegmentPath() == before
}

func (l *Log) lastSegmentPath() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.mu.segments[len(l.mu.segments)-1].path
}

// Remove removes the segment that begins at a position. Segments can be removed in any order, except the last one.
func (l *Log) Remove(first uint64) error {
	s, err := l.findRemovableSegment(first)
	if err != nil {
		return err
	}
	return l.remove(s)
}

// remove removes a segment, unless it was removed or replaced meanwhile.
func (l *Log) remove(s *segment) error {
	s.fileMu.Lock()
	defer s.fileMu.Unlock()
	if s.removed {
		return nil
	}
	l.files.Lock()
	defer l.files.Unlock()
	return withDiskErrorHint(l.recycleAsSpareFile(s))
}

// recycleAsSpareFile makes a segment's file the spare file: overwriting a file takes a fraction of the time that it takes to extend one.
// The caller holds the files lock and the segment's.
func (l *Log) recycleAsSpareFile(s *segment) error {
	l.reserved.Store(false)
	if err := l.options.Files.Rename(s.path, l.sparePath()); err != nil {
		return err
	}
	if !s.removed {
		s.removed = true
		l.removeFromSegmentList(s)
	}
	if err := l.options.Files.SyncDir(l.dir); err != nil {
		l.spareMayBeSegment = true
		return err
	}
	wake(l.retry)
	return nil
}

func (l *Log) removeFromSegmentList(s *segment) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.mu.segments = slices.DeleteFunc(l.mu.segments, func(other *segment) bool { return other == s })
	l.mu.bytes -= s.bytes
}

func (l *Log) findRemovableSegment(first uint64) (*segment, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.mu.closed {
		return nil, ErrClosed
	}
	i := slices.IndexFunc(l.mu.segments, func(s *segment) bool { return s.first == first })
	if i < 0 {
		return nil, fmt.Errorf("journal: no segment begins at %d", first)
	}
	if i == len(l.mu.segments)-1 {
		return nil, fmt.Errorf("journal: the segment starting at %d is being written", first)
	}
	return l.mu.segments[i], nil
}

// Has reports whether there is a record at a position.
func (l *Log) Has(position uint64) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	for held := range l.spansFromLocked(position) {
		return held.first == position
	}
	return false
}
