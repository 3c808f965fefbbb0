package journal

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"iter"
	"os"
	"slices"
)

const (
	checkpointName        = "marks"
	checkpointHeaderBytes = prefaceBytes + 4
)

// storeCheckpoint replaces the checkpoint file.
func storeCheckpoint(d folder, state []byte) error {
	b := make([]byte, 0, checkpointHeaderBytes+len(state))
	b = appendFileMagic(b, checkpointMagic, oldestReader)
	b = binary.LittleEndian.AppendUint32(b, crc32.Checksum(state, castagnoli))
	b = append(b, state...)

	const next = checkpointName + ".next"
	err := d.withFile(next, os.O_WRONLY|os.O_CREATE|os.O_TRUNC, func(f File, _ int64) error {
		return writeAndSync(f, b, 0)
	})
	if err != nil {
		return err
	}
	return d.install(next, checkpointName)
}

// loadCheckpoint returns the state in the checkpoint file, or nil if there is none.
func loadCheckpoint(d folder) ([]byte, error) {
	b, err := d.readFile(checkpointName)
	if b == nil || err != nil {
		return nil, withDiskErrorHint(err)
	}

	path := d.path(checkpointName)
	err = checkFileMagic(b, checkpointMagic)
	if err != nil && !errors.Is(err, errInvalidHeader) {
		return nil, annotateError(path, err)
	}

	hasHeader := err == nil && len(b) >= checkpointHeaderBytes
	isIntact := hasHeader && crc32.Checksum(b[checkpointHeaderBytes:], castagnoli) == binary.LittleEndian.Uint32(b[prefaceBytes:])
	if !isIntact {
		return nil, fmt.Errorf("journal: %s is damaged: move it away to continue; records that were already sent will be sent again", path)
	}
	return b[checkpointHeaderBytes:], nil
}

// Checkpoint returns the last state that SaveCheckpoint saved, or nil.
func (l *Log) Checkpoint() []byte {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.Clone(l.mu.checkpoint)
}

// SaveCheckpoint saves a small state of the caller, in place of the previous one. After a crash, either the old or the new state is
// there.
func (l *Log) SaveCheckpoint(state []byte) error {
	err := l.spare.withReserve(func() error { return l.saveCheckpoint(state) })
	return withDiskErrorHint(err)
}

func (l *Log) saveCheckpoint(state []byte) error {
	l.files.Lock()
	defer l.files.Unlock()

	l.mu.Lock()
	closed := l.mu.closed
	l.mu.Unlock()
	if closed {
		return ErrClosed
	}

	err := storeCheckpoint(l.folder, state)
	if err != nil {
		err = fmt.Errorf("save the checkpoint: %w", err)
	}

	l.mu.Lock()
	defer l.mu.Unlock()
	l.mu.checkpointErr = err
	if err == nil {
		l.mu.checkpoint = slices.Clone(state)
	}
	return err
}

// Save saves the checkpoints. Then it removes the segments that end before a position, if the CompletedSet has an outcome for each of their
// records (removablePosition). The newest segment stays. The forwarder calls Save with the position before which all topics are finished;
// Compact frees the space after it. Only one goroutine at a time may call Save.
func (l *Log) Save(checkpoint []byte, before uint64) error {
	listed, segments := l.buildManifest(before)
	if err := l.SaveCheckpoint(listed.addTo(checkpoint)); err != nil {
		return err
	}

	l.mu.Lock()
	l.mu.serial = listed.Serial
	l.mu.done = listed.Done
	if before >= l.mu.next { // a busy log keeps its blocks, to reuse them
		l.mu.tail.shrink(l.mu.synced)
	}
	l.mu.Unlock()

	l.end.checkpointSaved(listed.End - 1)
	if listed.Marker != l.end.times() { // the marker was just created
		return l.Save(checkpoint, before)
	}

	l.setCheckpointPosition(before)
	removable := l.removablePosition(before)
	return l.removeSegmentsBefore(segments, removable)
}

// removeSegmentsBefore removes those of the segments that end before a position, except the last one.
func (l *Log) removeSegmentsBefore(segments []*segment, before uint64) error {
	for _, s := range segments[:len(segments)-1] {
		if s.last >= before {
			break
		}
		if err := l.removeSegment(s); err != nil {
			return err
		}
	}
	return nil
}

// buildManifest returns the manifest for checkpoints that need no record before a position, and the segments in it.
func (l *Log) buildManifest(before uint64) (manifest, []*segment) {
	process, inherited := l.end.owner()
	marker := l.end.times()

	l.mu.Lock()
	defer l.mu.Unlock()

	v := manifest{
		Serial:    l.mu.serial + 1,
		Done:      max(l.mu.done, before),
		Notes:     l.notes.through.Load(),
		Refused:   l.mu.refused,
		Process:   process,
		Inherited: inherited,
		Marker:    marker,
		Holes:     l.holes,
	}
	for _, s := range l.mu.segments {
		v.End = s.last + 1
		if s.last < max(s.first, v.Done) { // it is empty, or not needed
			continue
		}

		n := len(v.Spans)
		if n > 0 && v.Spans[n-1][1]+1 == s.first {
			v.Spans[n-1][1] = s.last
		} else {
			v.Spans = append(v.Spans, [2]uint64{s.first, s.last})
		}
	}
	return v, slices.Clone(l.mu.segments)
}

// Completed returns the log's completed records.
func (l *Log) Completed() *CompletedSet { return &l.completed }

// pendingLocked returns the positions of the records without an outcome, before a position.
func (l *Log) pendingLocked(before uint64) iter.Seq[uint64] {
	return func(yield func(uint64) bool) {
		for held := range l.spansFromLocked(l.mu.proven) {
			if held.first >= before {
				return
			}

			end := min(held.last+1, before)
			for at := held.first; at < end; at++ {
				at = l.completed.FirstIncomplete(at, end)
				if at < end && !yield(at) {
					return
				}
			}
		}
	}
}

// removablePosition returns the position up to which records may be removed: before itself, or an earlier one if a record there has no
// outcome.
func (l *Log) removablePosition(before uint64) uint64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	if before <= l.mu.proven { // the set may have forgotten these outcomes
		return before
	}

	l.mu.claimed = max(l.mu.claimed, before)
	for position := range l.pendingLocked(before) {
		l.mu.proven = position
		return position
	}
	l.mu.proven = before
	l.completed.DropBefore(l.mu.proven)
	return before
}

// OldestPending returns the position of the first record without an outcome.
func (l *Log) OldestPending() (position uint64, ok bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for position := range l.pendingLocked(l.mu.next) {
		return position, true
	}
	return 0, false
}

// MissingMax bounds the number of positions that MissingPositions returns.
const MissingMax = 100_000

// MissingPositions returns the positions of records that lack an outcome although the checkpoints count them as finished.
func (l *Log) MissingPositions() (positions []uint64) {
	l.mu.Lock()
	claimed := l.mu.claimed
	l.mu.Unlock()
	if l.removablePosition(claimed) == claimed {
		return nil
	}

	l.mu.Lock()
	defer l.mu.Unlock()
	for position := range l.pendingLocked(l.mu.claimed) {
		positions = append(positions, position)
		if len(positions) == MissingMax {
			break
		}
	}
	return positions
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
	err := l.spare.recycleLocked(s, func() { l.forgetSegment(s) })
	if err == nil {
		wake(l.retry)
	}
	return err
}

// forgetSegment takes a segment out of the log, unless a compaction has done so.
func (l *Log) forgetSegment(s *segment) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if s.removed {
		return
	}

	s.removed = true
	l.mu.segments = slices.DeleteFunc(l.mu.segments, func(other *segment) bool { return other == s })
	l.mu.bytes -= s.bytes
}
