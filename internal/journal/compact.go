package journal

import (
	"cmp"
	"encoding/binary"
	"errors"
	"os"
	"slices"
	"time"

	"github.com/omnibus-kafka/omnibus/internal/syserr"
)

// A record that waits must not hold the space of the finished records around it and after it. So a segment that Save cannot
// remove is compacted: replaced by one that has only its unfinished records, under their positions. Small compacted segments are
// joined with the next one. A compacted segment covers all positions of those that it replaces, even if it has no record left, so
// that a missing file can be noticed (see manifest).

const (
	// compactAfter is how long the oldest segment must have stayed before any is compacted. Usually Save removes it sooner,
	// which needs no reading.
	compactAfter = 2 * time.Second
	// stalledAfter is how long a segment must have got no outcome to count as stalled.
	stalledAfter = time.Second
	// rescanPauseMax limits the pause after a segment was read and had too little to drop.
	rescanPauseMax = 16 * time.Second
)

// SavedCheckpoint is what saved checkpoints say about records.
type SavedCheckpoint interface {
	// Finished reports whether the checkpoints count the record at a position as finished.
	Finished(position uint64, r *Record) bool
	// AllFinished reports whether they count all records from first to last as finished, each of which has an outcome. It
	// may return false if that is not known without the records.
	AllFinished(first, last uint64) bool
}

// compactor is the state of Compact. Who holds running owns it, and the field stats of the segments.
type compactor struct {
	running slowLock
	oldest  uint64    // first position of the oldest segment
	since   time.Time // when that was first seen with a later segment
}

// segmentCompactionStats is what Compact has seen of a segment.
type segmentCompactionStats struct {
	completed  uint64 // number of records in the CompletedSet, unchanged from since on
	since      time.Time
	finished   uint64 // number of records that could have been dropped when it was last read
	pause      time.Duration
	nextScanAt time.Time
}

// postponeScan doubles the pause before the segment is read again.
func (s *segmentCompactionStats) postponeScan() {
	s.pause = min(max(2*s.pause, stalledAfter/2), rescanPauseMax)
	s.nextScanAt = time.Now().Add(s.pause)
}

// Compact drops records that are in the CompletedSet and that the saved checkpoints count as finished, from segments that other records keep
// Save from removing. It is called about once a second, and calls parse only if there may be such records. It reports whether it
// made room.
func (l *Log) Compact(parse func(checkpoint []byte) (SavedCheckpoint, error)) (freed bool, err error) {
	l.compactor.running.Lock()
	defer l.compactor.running.Unlock()

	due, proven := l.compactCandidates()
	if len(due) == 0 {
		return false, nil
	}

	saved, err := parse(l.Checkpoint())
	if err != nil {
		return false, err
	}
	drop := func(position uint64, r *Record) bool {
		return (position < proven || l.completed.Has(position)) && saved.Finished(position, r)
	}

	for _, c := range due {
		s := c.segment
		var done bool
		var failure error
		switch {
		case c.isKnownFinished(saved):
			done, failure = l.rewriteWithSurvivors(l.Reader(0), survivingRecords{source: s})
		case c.stalled:
			done, failure = l.compactSegment(s, c.anyGain, drop)
		default:
			continue
		}

		err = cmp.Or(err, failure)
		if done {
			freed = true
		} else {
			s.stats.postponeScan()
		}
	}

	if errors.Is(err, ErrClosed) {
		return freed, nil
	}
	return freed, err
}

// Drop drops the records of earlier processes for which drop returns true, whatever their outcome. The saved checkpoints must not need
// them.
func (l *Log) Drop(drop func(position uint64, r *Record) bool) error {
	l.compactor.running.Lock()
	defer l.compactor.running.Unlock()

	l.mu.Lock()
	segments := slices.Clone(l.mu.segments)
	begun := l.mu.hasSegment
	l.mu.Unlock()
	if !begun {
		return errors.New("journal: cannot create a new segment: free some space on its disk")
	}

	for _, s := range segments[:len(segments)-1] {
		if _, err := l.compactSegment(s, true, drop); err != nil {
			return err
		}
	}
	return nil
}

// compactCandidate is a segment that may have records to drop.
type compactCandidate struct {
	*segment
	completed bool // all of its records have an outcome
	// stalled is set if it is worth reading. A segment whose records are being sent would be rewritten again and again.
	stalled bool
	// anyGain is set if the log is nearly full. Finished records count against their topic's share until they are dropped.
	anyGain bool
}

// isKnownFinished reports whether all of the segment's records can be dropped without reading them.
func (c compactCandidate) isKnownFinished(saved SavedCheckpoint) bool {
	if !c.completed || c.compacted {
		return false
	}
	isEmpty := c.last < c.first
	return isEmpty || saved.AllFinished(c.first, c.last)
}

// stragglerDivisor is the share of a segment's records, as a divisor, below which those without an outcome are taken to wait for long if later
// records have one.
const stragglerDivisor = 32

// compactCandidates returns the candidates, and the position before which the CompletedSet need not be asked. If the log is full and the newest segment
// has room to gain, it has the writer begin another.
func (l *Log) compactCandidates() (due []compactCandidate, proven uint64) {
	l.mu.Lock()
	defer l.mu.Unlock()

	now := time.Now()
	segments := l.mu.segments
	if len(segments) == 1 || segments[0].first != l.compactor.oldest {
		l.compactor.oldest = segments[0].first
		l.compactor.since = now
	}
	if l.mu.closing || now.Sub(l.compactor.since) < compactAfter {
		return nil, 0
	}

	overtaken := l.completedCountLocked(segments[len(segments)-1]) > 0
	if overtaken && (l.mu.full || syserr.IsDiskFull(l.mu.diskErr)) {
		l.mu.needsRoll = true
		l.wakeWriter()
	}
	l.mu.full = false

	for _, s := range slices.Backward(segments[:len(segments)-1]) {
		settled := l.completedCountLocked(s)
		if settled != s.stats.completed {
			s.stats.completed = settled
			s.stats.since = now
		}

		c, isDue := l.assessSegmentLocked(s, settled, overtaken, now)
		if isDue {
			due = append(due, c)
		}
		overtaken = overtaken || settled > 0
	}

	slices.Reverse(due)
	return due, l.mu.proven
}

// assessSegmentLocked returns a segment as a candidate, and whether it is due. settled is the number of its records that have an
// outcome, and overtaken is set if a record of a later segment has one.
func (l *Log) assessSegmentLocked(s *segment, settled uint64, overtaken bool, now time.Time) (c compactCandidate, isDue bool) {
	records := s.count(0)
	few := settled < records && (records-settled)*stragglerDivisor <= records
	hasStragglers := overtaken && few && !s.compacted
	c = compactCandidate{
		segment:   s,
		completed: settled == records,
		stalled:   hasStragglers || now.Sub(s.stats.since) >= stalledAfter,
		anyGain:   l.isNearlyFullLocked(),
	}

	mayGain := settled > s.stats.finished || c.anyGain && s.stats.finished > 0
	isWorthReading := mayGain && (c.completed || c.stalled)
	isEmpty := records == 0 && !s.compacted
	return c, (isWorthReading || isEmpty) && !now.Before(s.stats.nextScanAt)
}

// completedCountLocked returns the number of a segment's records that have an outcome.
func (l *Log) completedCountLocked(s *segment) uint64 {
	return s.count(0) - s.count(l.mu.proven) + l.completed.count(positionRange{max(s.first, l.mu.proven), s.last})
}

// compactSegment replaces a segment by one without the records to drop. Unless always is set, it does so only if that frees a quarter of
// the segment.
func (l *Log) compactSegment(s *segment, always bool, drop func(uint64, *Record) bool) (done bool, err error) {
	r := l.Reader(0)
	defer r.Seek(0) // releases its block

	rest, dropped, err := r.readSurvivors(s, drop)
	if err != nil {
		return false, err
	}

	isWorthRewriting := dropped > 0
	if !always {
		isWorthRewriting = len(rest.runs) == 0 || rest.bytes <= s.bytes-s.bytes/4
	}
	if !isWorthRewriting {
		s.stats.finished = dropped
		return false, nil
	}
	return l.rewriteWithSurvivors(r, rest)
}

// rewriteWithSurvivors replaces a segment by its remainder. It reads only compacted segments before it if the remainder is empty.
func (l *Log) rewriteWithSurvivors(r *Reader, rest survivingRecords) (done bool, err error) {
	parts := l.mergeWithPrevious(rest)
	err = l.spare.withReserve(func() error { return l.replaceSegments(r, parts) })
	if errors.Is(err, errRemoved) {
		return false, nil
	}
	return err == nil, withDiskErrorHint(err)
}

// survivingRecords is what stays of a segment.
type survivingRecords struct {
	source *segment
	runs   []positionRange
	bytes  int64 // with the headers of frames
}

// readSurvivors reads a segment, and returns its records that are not to be dropped and the number of the others.
func (r *Reader) readSurvivors(s *segment, drop func(uint64, *Record) bool) (rest survivingRecords, dropped uint64, err error) {
	rest.source = s
	var encoded []byte
	err = r.forEachRecord(slices.Collect(s.spansFrom(0)), func(position uint64, record *Record) error {
		if drop(position, record) {
			dropped++
			return nil
		}

		runsBefore := len(rest.runs)
		rest.runs = appendSpan(rest.runs, positionRange{position, position})
		newFrames := len(rest.runs) - runsBefore

		encoded = appendRecord(encoded[:0], record)
		rest.bytes += int64(len(encoded) + newFrames*frameHeaderBytes)
		return nil
	})
	if errors.Is(err, errRemoved) {
		err = nil // installSegment finds that too
	}
	return rest, dropped, err
}

// errRemoved means that Save removed a segment while it was being compacted.
var errRemoved = errors.New("the segment was removed")

// forEachRecord calls visit for the records in runs, which are stored and in order.
func (r *Reader) forEachRecord(runs []positionRange, visit func(uint64, *Record) error) error {
	if len(runs) > 0 {
		r.Seek(runs[0].first)
	}

	for _, run := range runs {
		for want := run.first; want <= run.last; {
			record, position, ok, err := r.TryNext()
			switch {
			case err != nil:
				return err
			case !ok || position > want:
				return errRemoved
			case position == want:
				if err := visit(position, record); err != nil {
					return err
				}
				want++
			}
		}
	}
	return nil
}

// mergeWithPrevious returns a remainder, preceded by the compacted segments before it that are not much larger. So the number of files
// grows with the logarithm of the waiting bytes, and so does the number of times that a record is copied.
func (l *Log) mergeWithPrevious(rest survivingRecords) []survivingRecords {
	l.mu.Lock()
	defer l.mu.Unlock()

	most := l.options.SegmentBytes
	small := max(most/64, 2*compactedBytesMin)
	parts := []survivingRecords{rest}
	bytes := rest.bytes
	for i := slices.Index(l.mu.segments, rest.source) - 1; i >= 0; i-- {
		s := l.mu.segments[i]
		if !s.compacted {
			break
		}
		isTooLarge := s.bytes > small && (s.bytes > 2*bytes || s.bytes+bytes > most)
		if isTooLarge {
			break
		}

		parts = append(parts, survivingRecords{source: s, runs: s.runs})
		bytes += s.bytes
	}

	slices.Reverse(parts)
	return parts
}

// compactedName is the name of a compacted segment while it is written.
const compactedName = "compacted.next"

// compactedBytesMin is the size of a compacted segment without records.
const compactedBytesMin = segmentHeaderBytes + 2*frameHeaderBytes + 8

// replaceSegments replaces adjacent segments by one with their remainders. The new file takes the name of the first one when it is on
// the disk; the others are removed after that. If a crash leaves them, Open finds that the new one covers them.
func (l *Log) replaceSegments(r *Reader, parts []survivingRecords) error {
	s := newSegment(l.folder.dir, parts[0].source.first)
	l.mu.Lock()
	s.compacted = true
	s.serial = l.mu.serial
	counter := l.newCounterLocked(topicCounts{}) // an uncounted segment would count against every topic
	l.mu.Unlock()

	err := l.folder.withFile(compactedName, os.O_WRONLY|os.O_CREATE|os.O_TRUNC, func(f File, _ int64) error {
		return writeCompacted(f, s, counter, r, parts)
	})
	if err == nil {
		s.topics = counter.topicCounts
		s.topics.last = s.last
		s.topics.bytes = s.bytes
		err = l.installSegment(s, parts)
	}
	if err != nil {
		l.folder.remove(compactedName) // Open tries again
	}
	return err
}

// writeCompacted writes the file of a compacted segment.
func writeCompacted(f File, s *segment, counter *topicCounter, r *Reader, parts []survivingRecords) error {
	w := compactedWriter{file: f, segment: s, counter: counter, buffer: segmentHeaderFor(s.first, compactedVersion)}
	w.beginFrame(compactedFrame, s.first)
	w.buffer = binary.LittleEndian.AppendUint64(w.buffer, s.serial)

	for _, part := range parts {
		if err := r.forEachRecord(part.runs, w.add); err != nil {
			return err
		}
	}
	w.sealFrame()

	w.beginFrame(syncedFrame, parts[len(parts)-1].source.last+1)
	w.sealFrame()
	return writeAndSync(f, w.buffer, w.written)
}

// compactedWriter writes a frame for each run of records, and several for a long one.
type compactedWriter struct {
	file    File
	segment *segment
	counter *topicCounter
	buffer  []byte
	written int64
	frame   frameHeader // of the open frame, which begins at start
	start   int
}

func (w *compactedWriter) add(position uint64, r *Record) error {
	continuesRun := w.frame.kind == recordsFrame && position == w.frame.end()
	isFrameFull := len(w.buffer)-w.start >= indexIntervalBytes
	if !continuesRun || isFrameFull {
		w.sealFrame()
		if err := w.flushIfFull(); err != nil {
			return err
		}
		w.beginFrame(recordsFrame, position)
	}

	w.buffer = appendRecord(w.buffer, r)
	w.frame.count++
	w.counter.add(position, r)
	return nil
}

// flushIfFull writes the buffer once it holds a chunk. No frame may be open.
func (w *compactedWriter) flushIfFull() error {
	if len(w.buffer) < readChunkBytes {
		return nil
	}

	if _, err := w.file.WriteAt(w.buffer, w.written); err != nil {
		return err
	}
	w.written += int64(len(w.buffer))
	w.buffer = w.buffer[:0]
	return nil
}

func (w *compactedWriter) beginFrame(kind uint8, first uint64) {
	w.frame = frameHeader{kind: kind, first: first, synced: first - 1}
	w.start = len(w.buffer)
	w.buffer = append(w.buffer, make([]byte, frameHeaderBytes)...)
}

func (w *compactedWriter) sealFrame() {
	b := w.buffer[w.start:]
	sealFrame(b, w.frame, checksumSeed(w.segment.first))
	w.segment.addFrame(w.frame.first, w.frame.count, int64(len(b)))
}

// installSegment puts the compacted segment s in the place of parts.
func (l *Log) installSegment(s *segment, parts []survivingRecords) error {
	for _, part := range parts {
		part.source.fileMu.Lock()
		defer part.source.fileMu.Unlock()
		if part.source.removed {
			return errRemoved
		}
	}

	l.files.Lock()
	defer l.files.Unlock()
	if err := l.folder.rename(compactedName, s.name()); err != nil {
		return err
	}

	l.mu.Lock()
	i := slices.Index(l.mu.segments, parts[0].source)
	l.mu.segments = slices.Replace(l.mu.segments, i, i+len(parts), s)
	l.mu.bytes += s.bytes
	for _, part := range parts {
		part.source.removed = true
		l.mu.bytes -= part.source.bytes
	}
	l.mu.Unlock()
	l.completed.retainRuns(positionRange{s.first, s.last}, s.runs)

	if err := l.folder.sync(); err != nil {
		return err
	}
	for _, part := range parts[1:] {
		if err := l.recycle(part.source); err != nil {
			return err
		}
	}
	wake(l.retry)
	return nil
}
