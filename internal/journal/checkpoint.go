package journal

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"os"
	"slices"
)

const (
	checkpointName        = "marks"
	checkpointHeaderBytes = prefaceBytes + 4
)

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
