package journal

import (
	"errors"
	"io/fs"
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
	before := l.lastSegmentName()
	names, err := l.folder.names()
	missing := errors.Is(err, fs.ErrNotExist) || err == nil && !slices.Contains(names, before)
	return missing && l.lastSegmentName() == before
}

func (l *Log) lastSegmentLocked() *segment { return l.mu.segments[len(l.mu.segments)-1] }

func (l *Log) lastSegmentName() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.lastSegmentLocked().name()
}

// removeSegment removes a segment other than the last one, unless it was removed or replaced meanwhile.
func (l *Log) removeSegment(s *segment) error {
	s.fileMu.Lock()
	defer s.fileMu.Unlock()
	if s.removed {
		return nil
	}
	l.files.Lock()
	defer l.files.Unlock()
	return withDiskErrorHint(l.recycle(s))
}

// recycle makes a segment's file the spare file. The caller holds the files lock and the segment's.
func (l *Log) recycle(s *segment) error {
	err := l.spare.recycleLocked(s, func() {
		l.mu.Lock()
		defer l.mu.Unlock()
		if !s.removed {
			s.removed = true
			l.mu.segments = slices.DeleteFunc(l.mu.segments, func(other *segment) bool { return other == s })
			l.mu.bytes -= s.bytes
		}
	})
	if err == nil {
		wake(l.retry)
	}
	return err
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
