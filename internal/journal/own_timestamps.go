package journal

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"sync/atomic"
)

// ownTimestampsName is an empty file. It is on the disk before the first record that has the application's own timestamp.
const ownTimestampsName = "own-timestamps"

// ownTimestamps records whether the log has ever had such a record.
type ownTimestamps struct {
	marked atomic.Bool
	saved  bool // the writer owns it
}

// MarkOwnTimestamps must be called before a record is appended whose timestamp is not from this machine's clock. It does not block.
func (l *Log) MarkOwnTimestamps() {
	if !l.HasOwnTimestamps() { // a store for each record would make callers contend
		l.ownTimestamps.marked.Store(true)
	}
}

// HasOwnTimestamps reports whether this process or an earlier one has called MarkOwnTimestamps for a record that the log may have.
func (l *Log) HasOwnTimestamps() bool { return l.ownTimestamps.marked.Load() }

func (l *Log) loadOwnTimestamps() error {
	f, err := l.options.Files.Open(filepath.Join(l.dir, ownTimestampsName), os.O_RDONLY)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return withDiskErrorHint(err)
	}
	l.MarkOwnTimestamps() // not saved: its creation may not have been synced
	return f.Close()
}

// saveOwnTimestamps is called before records are written.
func (l *Log) saveOwnTimestamps() error {
	if l.ownTimestamps.saved || !l.HasOwnTimestamps() {
		return nil
	}
	f, err := l.options.Files.Open(filepath.Join(l.dir, ownTimestampsName), os.O_WRONLY|os.O_CREATE)
	if err != nil {
		return err
	}
	err = errors.Join(f.Sync(), f.Close(), l.options.Files.SyncDir(l.dir))
	l.ownTimestamps.saved = err == nil
	return err
}
