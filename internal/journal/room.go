package journal

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
)

// A log that has filled the disk makes room by removing segments, and must save marks before that. So records are written only
// while the spare file has at least Options.ReserveBytes, which the marks can use when the rest of the disk is full.

// reserve ensures that the spare file is large enough.
func (l *Log) reserve() error {
	if l.options.ReserveBytes == 0 || l.reserved.Load() {
		return nil
	}
	l.files.Lock()
	defer l.files.Unlock()
	f, err := l.openSpare(os.O_CREATE)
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

// makeRoom frees space that no record needs, and reports whether there was any.
func (l *Log) makeRoom() bool {
	return l.shrinkSpare() || l.options.around != nil && l.options.around.spendReserve()
}

// spendReserve removes the spare file while no record is written, and reports whether there was one.
func (l *Log) spendReserve() bool {
	l.writing <- struct{}{}
	defer func() { <-l.writing }()
	return l.removeSpare()
}

// removeSpare removes the spare file, and reports whether there was one. The caller holds writing.
func (l *Log) removeSpare() bool {
	l.files.Lock()
	defer l.files.Unlock()
	l.reserved.Store(false)
	return l.options.Files.Remove(l.sparePath()) == nil
}

// shrinkSpare truncates the spare file to the reserve, and reports whether that freed space.
func (l *Log) shrinkSpare() bool {
	l.files.Lock()
	defer l.files.Unlock()
	f, err := l.openSpare(0)
	if err != nil {
		return false
	}
	defer f.Close()
	size, err := f.Size()
	return err == nil && size > l.options.ReserveBytes && f.Truncate(l.options.ReserveBytes) == nil
}

// spareName is the name of the file from which the next segment is made.
const spareName = "spare"

func (l *Log) sparePath() string { return filepath.Join(l.dir, spareName) }

// openSpare opens the spare file for writing. The caller holds the files lock.
func (l *Log) openSpare(flag int) (File, error) {
	if l.returning {
		if err := l.options.Files.Remove(l.sparePath()); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return nil, err
		}
		l.returning = false
	}
	return l.options.Files.Open(l.sparePath(), os.O_RDWR|flag)
}
