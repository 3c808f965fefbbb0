package follow

// How the outcomes of records become the progress that a bookmark saves.

import (
	"maps"
	"math"
	"slices"
)

// pointsMax limits the points that wait for acknowledgements.
const pointsMax = 1000

// point is a progress that may be saved once the records before its position have outcomes.
type point struct {
	position uint64
	last     map[int32]uint64 // the last position of each partition since the point before
	extent   *extent
	progress progress
	ends     bool // the extent
}

// Assigned must be called with the partition of each record, whether or not it is sent.
func (b *Bookmark) Assigned(partition int32, position uint64) {
	if b.tagOf >= 0 {
		b.last[b.tagOf] = b.tag
	}
	b.tagOf = partition
	b.tag = position
}

// addPoint commits a mark of the reading. The records before it have been handed to the producer.
func (b *Bookmark) addPoint(m mark, ends bool) {
	p := point{position: b.reading.offset + m.Lines + 1, extent: b.current, progress: m.progress, ends: ends}
	if b.tag < p.position {
		b.Assigned(-1, b.tag)
	}
	p.last = b.last
	b.last = make(map[int32]uint64)
	b.done.Add(max(0, m.Sent.N-b.reading.from.Sent.N))

	b.mu.Lock()
	defer b.mu.Unlock()
	b.reading.commit(m)
	b.state.Next = max(b.state.Next, p.position)
	b.current.read = ends
	b.appendPoint(p)
}

// appendPoint merges a point with the one before it if too many wait.
func (b *Bookmark) appendPoint(p point) {
	n := len(b.points)
	if n < pointsMax || b.points[n-1].extent != p.extent {
		b.points = append(b.points, p)
		return
	}

	merged := b.points[n-1].last
	maps.Copy(merged, p.last)
	p.last = merged
	b.points[n-1] = p
}

// finishedPoints returns the number of points before which the checkpoints have an outcome for each record.
func (b *Bookmark) finishedPoints() int {
	marks := b.state.Marks
	open := uint64(math.MaxUint64)
	for _, m := range marks {
		for _, rejected := range m.Rejected { // not finished until it is in the dead-letter file
			open = min(open, rejected)
		}
	}

	for i, p := range b.points {
		for partition, last := range p.last {
			if marks[partition].From <= last {
				return i
			}
		}
		if p.position > open {
			return i
		}
	}
	return len(b.points)
}

// acknowledge makes the first n points the progress that is saved, and drops the extents before them.
func (b *Bookmark) acknowledge(n int) {
	finished := 0
	for _, p := range b.points[:n] {
		p.extent.stream.acked = new(p.progress)
	}
	if n > 0 {
		finished = b.extentsFinishedAt(b.points[n-1])
	}
	b.points = slices.Delete(b.points, 0, n)

	if extents := b.state.Extents; len(b.points) == 0 && len(extents) == 1 {
		cannotGrow := extents[0].stream.Gone != 0
		if extents[0].read && cannotGrow {
			finished = 1
		}
	}
	b.dropExtents(finished)
}

// extentsFinishedAt returns the number of extents that have no text after a point, and will get none.
func (b *Bookmark) extentsFinishedAt(p point) int {
	before := slices.Index(b.state.Extents, p.extent)
	if p.ends && p.extent.Final {
		return before + 1
	}
	return before
}

// dropExtents removes the first n extents. A stream without any then saves its own progress.
func (b *Bookmark) dropExtents(n int) {
	s := &b.state
	dropped := make(map[*stream]bool)
	for _, e := range s.Extents[:n] {
		dropped[e.stream] = true
	}

	s.Extents = slices.Delete(s.Extents, 0, n)
	for _, e := range s.Extents {
		delete(dropped, e.stream)
	}
	for stream := range dropped {
		stream.acked = nil
	}
}

// End describes how a run has ended in which every record that was handed over has its outcome.
type End struct {
	// Complete reports whether all of the input was read. Stopped reports whether bad input has ended the run.
	Complete, Stopped bool
	// Accepted is the position of the last record that the producer has accepted.
	Accepted uint64
	// CaughtUp reports whether no earlier run has sent a record from a position on.
	CaughtUp func(position uint64) bool
}

// Settle records such an end. The extents that were not sent are forgotten, so that the files may change until the next run.
func (b *Bookmark) Settle(end End) error {
	b.addLastPoint(end.Accepted)

	b.mu.Lock()
	defer b.mu.Unlock()
	if end.Complete {
		b.acknowledge(len(b.points))
	} else {
		b.acknowledge(b.finishedPoints())
	}

	s := &b.state
	if end.Complete || b.isNothingInDoubt(end) {
		b.dropExtents(len(s.Extents))
		s.LettersFrom = b.deadLetterBytes()
	}
	if (end.Stopped || b.failed) && b.current != nil {
		b.stop(b.current.stream)
	}

	s.Settled = true
	s.Finished = end.Complete
	return b.write()
}

// addLastPoint commits what an interrupted reading has returned. Its last record counts only if it is whole, and was accepted.
func (b *Bookmark) addLastPoint(accepted uint64) {
	r := b.reading
	if r == nil || b.tag <= r.offset+r.from.Lines {
		return
	}

	if b.tag == accepted && r.records.Unended().Line == 0 {
		b.addPoint(r.markReturned(), false)
	} else {
		b.addPoint(r.markBefore(b.tag), false)
	}
}

// isNothingInDoubt reports whether no run has sent a line after the acknowledged progress.
func (b *Bookmark) isNothingInDoubt(end End) bool {
	s := &b.state
	isAllAcknowledged := len(b.points) == 0 && s.unusedPosition() <= s.Next
	return isAllAcknowledged && end.CaughtUp(s.Next) && !b.isBehind()
}

// isBehind reports whether this run has not read again all that an earlier one had.
func (b *Bookmark) isBehind() bool {
	if b.current == nil {
		return slices.ContainsFunc(b.state.Extents, func(e *extent) bool { return e.replayed })
	}
	e := b.current
	nextPosition := e.First - e.Line + e.stream.Progress.Lines + 1
	return nextPosition < b.state.Next
}
