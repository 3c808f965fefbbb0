package journal

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
)

// A log that has filled the disk makes room by removing segments, and must save checkpoints before that. So records are written only
// while the spare file has at least Options.ReserveBytes, which the checkpoints can use when the rest of the disk is full.

// ensureReservedSpace ensures that the spare file is large enough.
func (l *Log) ensureReservedSpace() error {
	if l.options.ReserveBytes == 0 || l.reserved.Load() {
		return nil
	}
	l.files.Lock()
	defer l.files.Unlock()
	f, err := l.openSpareFile(os.O_CREATE)
	if err != nil {
		return err
	}
	size, err := f.Size()
	if missing := l.options.ReserveBytes - size; err == nil && missing > 0 {
		_, err = f.WriteAt(make([]byte, missing), size)
	}
	err = errors.Join(err, f.Close())
	l.reserved.Store(err == nil)
	return err
}

// freeSpace frees space that no record needs, and reports whether there was any.
func (l *Log) freeSpace() bool {
	return l.shrinkSpareFile() || l.options.parent != nil && l.options.parent.releaseReservedSpace()
}

// releaseReservedSpace removes the spare file while no record is written, and reports whether there was one.
func (l *Log) releaseReservedSpace() bool {
	l.writing <- struct{}{}
	defer func() { <-l.writing }()
	return l.removeSpareFile()
}

// removeSpareFile removes the spare file, and reports whether there was one. The caller holds writing.
func (l *Log) removeSpareFile() bool {
	l.files.Lock()
	defer l.files.Unlock()
	l.reserved.Store(false)
	return l.options.Files.Remove(l.sparePath()) == nil
}

// shrinkSpareFile truncates the spare file to the reserve, and reports whether that freed space.
func (l *Log) shrinkSpareFile() bool {
	l.files.Lock()
	defer l.files.Unlock()
	f, err := l.openSpareFile(0)
	if err != nil {
		return false
	}
	defer f.Close()
	size, err := f.Size()
	return err == nil && size > l.options.ReserveBytes && f.Truncate(l.options.ReserveBytes) == nil
}

// truncateIfOversized keeps the size of a segment whose last frame was very large from passing to the next one.
func (l *Log) truncateIfOversized(spare File) error {
	size, err := spare.Size()
	if usual := max(l.options.SegmentBytes, l.options.ReserveBytes); err == nil && size > usual+l.options.SegmentBytes {
		return spare.Truncate(usual)
	}
	return err
}

// spareName is the name of the file from which the next segment is made.
const spareName = "spare"

func (l *Log) sparePath() string { return filepath.Join(l.dir, spareName) }

// openSpareFile opens the spare file for writing. The caller holds the files lock.
func (l *Log) openSpareFile(flag int) (File, error) {
	if l.spareMayBeSegment {
		if err := l.options.Files.Remove(l.sparePath()); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return nil, err
		}
		l.spareMayBeSegment = false
	}
	return l.options.Files.Open(l.sparePath(), os.O_RDWR|flag)
}
