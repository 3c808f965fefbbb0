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
	marksName        = "marks"
	marksHeaderBytes = prefaceBytes + 4
)

// Marks returns the last state that SaveMarks saved, or nil.
func (l *Log) Marks() []byte {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.Clone(l.mu.marks)
}

// SaveMarks saves a small state of the caller, in place of the previous one. After a crash, either the old or the new state is
// there.
func (l *Log) SaveMarks(state []byte) error {
	err := l.saveMarks(state)
	if syserr.DiskFull(err) {
		l.writing <- struct{}{} // otherwise a record could take the room that the reserve frees
		defer func() { <-l.writing }()
		l.removeSpare()
		err = l.saveMarks(state)
	}
	return advise(err)
}

func (l *Log) saveMarks(state []byte) error {
	l.files.Lock()
	defer l.files.Unlock()
	l.mu.Lock()
	closed := l.mu.closed
	l.mu.Unlock()
	if closed {
		return ErrClosed
	}
	err := l.replaceMarks(state)
	if err != nil {
		err = fmt.Errorf("save the marks: %w", err)
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.mu.unmarked = err; err == nil {
		l.mu.marks = slices.Clone(state)
	}
	return err
}

func (l *Log) replaceMarks(state []byte) error {
	b := appendPreface(make([]byte, 0, marksHeaderBytes+len(state)), marksMagic, oldestReader)
	b = binary.LittleEndian.AppendUint32(b, crc32.Checksum(state, castagnoli))
	b = append(b, state...)
	path := filepath.Join(l.dir, marksName)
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

func loadMarks(files FileSystem, dir string) ([]byte, error) {
	path := filepath.Join(dir, marksName)
	f, err := files.Open(path, os.O_RDONLY)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, advise(err)
	}
	defer f.Close()
	size, err := f.Size()
	if err != nil {
		return nil, advise(err)
	}
	b := make([]byte, size)
	if _, err := f.ReadAt(b, 0); err != nil && !errors.Is(err, io.EOF) {
		return nil, advise(err)
	}
	if err := checkPreface(b, marksMagic); err != nil && !errors.Is(err, errHeader) {
		return nil, fmt.Errorf("journal: %s %w", path, err)
	} else if err != nil || len(b) < marksHeaderBytes {
		return nil, damagedMarks(path)
	}
	state := b[marksHeaderBytes:]
	if crc32.Checksum(state, castagnoli) != binary.LittleEndian.Uint32(b[prefaceBytes:]) {
		return nil, damagedMarks(path)
	}
	return state, nil
}

func damagedMarks(path string) error {
	return fmt.Errorf("journal: %s is damaged: move it away, and records that were sent already are sent again", path)
}
