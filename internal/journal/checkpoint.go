package journal

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"github.com/omnibus-kafka/omnibus/internal/syserr"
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
	err := l.saveCheckpoint(state)
	if syserr.IsDiskFull(err) {
		l.writing <- struct{}{} // otherwise a record could take the room that the reserve frees
		defer func() { <-l.writing }()
		l.removeSpareFile()
		err = l.saveCheckpoint(state)
	}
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
	err := l.replaceCheckpointFile(state)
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

func (l *Log) replaceCheckpointFile(state []byte) error {
	b := appendFileMagic(make([]byte, 0, checkpointHeaderBytes+len(state)), checkpointMagic, oldestReader)
	b = binary.LittleEndian.AppendUint32(b, crc32.Checksum(state, castagnoli))
	b = append(b, state...)
	path := filepath.Join(l.dir, checkpointName)
	next := path + ".next"
	f, err := l.options.Files.Open(next, os.O_WRONLY|os.O_CREATE|os.O_TRUNC)
	if err != nil {
		return err
	}
	if _, err = f.WriteAt(b, 0); err == nil {
		err = f.Sync()
	}
	if err := errors.Join(err, f.Close()); err != nil {
		return err
	}
	if err := l.options.Files.Rename(next, path); err != nil {
		return err
	}
	return l.options.Files.SyncDir(l.dir)
}

func loadCheckpoint(files FileSystem, dir string) ([]byte, error) {
	path := filepath.Join(dir, checkpointName)
	f, err := files.Open(path, os.O_RDONLY)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, withDiskErrorHint(err)
	}
	defer f.Close()
	size, err := f.Size()
	if err != nil {
		return nil, withDiskErrorHint(err)
	}
	b := make([]byte, size)
	if _, err := f.ReadAt(b, 0); err != nil && !errors.Is(err, io.EOF) {
		return nil, withDiskErrorHint(err)
	}
	if err := checkFileMagic(b, checkpointMagic); err != nil && !errors.Is(err, errInvalidHeader) {
		return nil, fmt.Errorf("journal: %s %w", path, err)
	} else if err != nil || len(b) < checkpointHeaderBytes {
		return nil, damagedCheckpointError(path)
	}
	state := b[checkpointHeaderBytes:]
	if crc32.Checksum(state, castagnoli) != binary.LittleEndian.Uint32(b[prefaceBytes:]) {
		return nil, damagedCheckpointError(path)
	}
	return state, nil
}

func damagedCheckpointError(path string) error {
	return fmt.Errorf("journal: %s is damaged: move it away to continue; records that were already sent will be sent again", path)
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
	l.SetCheckpointPosition(before)
	before = l.removablePosition(before)
	for _, s := range segments[:len(segments)-1] {
		if s.last >= before {
			break
		}
		if err := l.remove(s); err != nil {
			return err
		}
	}
	return nil
}
