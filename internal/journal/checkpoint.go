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
	b := appendFileMagic(make([]byte, 0, checkpointHeaderBytes+len(state)), checkpointMagic, oldestReader)
	b = binary.LittleEndian.AppendUint32(b, crc32.Checksum(state, castagnoli))
	b = append(b, state...)
	const next = checkpointName + ".next"
	if err := d.withFile(next, os.O_WRONLY|os.O_CREATE|os.O_TRUNC, func(f File, _ int64) error { return writeAndSync(f, b, 0) }); err != nil {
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
	path, err := d.path(checkpointName), checkFileMagic(b, checkpointMagic)
	if err != nil && !errors.Is(err, errInvalidHeader) {
		return nil, annotateError(path, err)
	}
	if err != nil || len(b) < checkpointHeaderBytes ||
		crc32.Checksum(b[checkpointHeaderBytes:], castagnoli) != binary.LittleEndian.Uint32(b[prefaceBytes:]) {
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
	return withDiskErrorHint(l.spare.withReserve(func() error { return l.saveCheckpoint(state) }))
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
	if l.mu.checkpointErr = err; err == nil {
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
	l.mu.serial, l.mu.done = listed.Serial, listed.Done
	if before >= l.mu.next { // a busy log keeps its blocks, to reuse them
		l.mu.tail.shrink(l.mu.synced)
	}
	l.mu.Unlock()
	l.end.checkpointSaved(listed.End - 1)
	if listed.Marker != l.end.times() { // the marker was just created
		return l.Save(checkpoint, before)
	}
	l.setCheckpointPosition(before)
	before = l.removablePosition(before)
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
	v := manifest{Serial: l.mu.serial + 1, Done: max(l.mu.done, before), Holes: l.holes, Notes: l.notes.through.Load(), Refused: l.mu.refused}
	v.Process, v.Inherited, v.Marker = process, inherited, marker
	for _, s := range l.mu.segments {
		v.End = s.last + 1
		switch n := len(v.Spans); {
		case s.last < max(s.first, v.Done):
		case n > 0 && v.Spans[n-1][1]+1 == s.first:
			v.Spans[n-1][1] = s.last
		default:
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
			for at, end := held.first, min(held.last+1, before); at < end; at++ {
				if at = l.completed.FirstIncomplete(at, end); at < end && !yield(at) {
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
		if positions = append(positions, position); len(positions) == MissingMax {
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
