package journal

import (
	"context"
	"slices"
)

// Append adds a record and returns its position.
func (l *Log) Append(r *Record) (uint64, error) { return l.AppendContext(context.Background(), r) }

// AppendContext is like Append, but stops waiting when ctx ends.
func (l *Log) AppendContext(ctx context.Context, r *Record) (uint64, error) {
	return l.AppendGroup(ctx, RecordGroup{Records: []Record{*r}})
}

// Remove removes the segment that begins at a position, whatever the outcomes of its records. It must not be the last one.
func (l *Log) Remove(first uint64) error {
	l.mu.Lock()
	s := l.mu.segments[slices.IndexFunc(l.mu.segments, func(s *segment) bool { return s.first == first })]
	l.mu.Unlock()
	return l.removeSegment(s)
}
