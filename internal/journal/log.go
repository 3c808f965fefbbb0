package journal

import (
	"cmp"
	"errors"
	"path/filepath"
	"sync"
	"sync/atomic"

	"github.com/omnibus-kafka/omnibus/internal/syserr"
)

// Log is an open journal. Its methods may be called from several goroutines.
type Log struct {
	dir           string
	options       Options
	unlock        func() error
	verdict       Verdict
	holes         []lostRange // see CountLost
	end           *endMarker
	ownTimestamps ownTimestamps
	completed     CompletedSet
	notes         *noteTable
	noteFile      noteFile
	wake          chan struct{} // wakes the writer
	writerDone    chan struct{} // closed when the writer has ended
	retry         chan struct{} // wakes the writer after a failure
	files         sync.Mutex    // held while files are made, replaced and removed

	writing           chan struct{} // holds an element while records are written, from the check of the reserve on
	reserved          atomic.Bool   // the spare file holds the reserve
	spareMayBeSegment bool          // after a power failure the spare file may be a segment again: do not overwrite it; under files

	compacting chan struct{} // holds an element while segments are compacted
	compactor  compactor

	memoryPressure chan struct{} // see MemoryPressure

	closeOnce sync.Once
	closeErr  error

	mu struct {
		sync.Mutex
		next              uint64
		synced            uint64 // all records up to here are on the disk, or were released
		released          uint64 // no record before here is needed any more
		checkpointed      uint64 // the same, according to saved checkpoints
		proven            uint64 // all records before here have an outcome
		claimed           uint64 // all records before here should have an outcome
		serial            uint64 // see manifest
		done              uint64
		unsynced          int64 // bytes that are not synced
		bytes             int64 // size of all segments, with the records still to be written
		tail              memoryTail
		frames            []frame    // frames for the writer
		segments          []*segment // by position; the last one is being written
		hasSegment        bool       // this process has a segment; without one, the next process would use its positions again
		needsRoll         bool       // the log is full, and another segment must be begun so that the newest one can be removed
		full              bool       // an append has found the log full since Compact last looked
		checkpoint        []byte
		checkpointErr     error // why the last checkpoints could not be saved
		changed           notifier
		appended          notifier
		closing           bool // nothing more can be appended
		closed            bool
		keepShutdownState bool   // see PreserveShutdownState
		refused           uint64 // see manifest.Refused
		diskErr           error  // the disk's last error; the writer tries again
		// unsyncedNotes has, for the names of notes that are not on the disk yet, the first position of the latest group.
		unsyncedNotes map[string]uint64
		// onDiskError is called with the error when the disk stops accepting writes, and with nil when it accepts them again.
		onDiskError func(error)
		err         error // why no record can be stored any more
	}
}

// Open opens the log in a folder, and creates the folder if necessary. It truncates the unfinished end that a crash left.
// Damage anywhere else is a [*DamageError], returned by Open or by a Reader that reaches it. After that, nothing can be
// appended. A disk error is temporary: see Err.
func Open(dir string, o Options) (*Log, error) {
	w, err := open(dir, o)
	if err != nil {
		return nil, err
	}
	go w.run()
	return w.log, nil
}

// OpenNested opens another log in a folder inside this log's folder. This log's lock covers both. Each has BytesMax for itself.
func (l *Log) OpenNested(name string) (*Log, error) {
	dir, o := filepath.Join(l.dir, name), Options{BytesMax: l.options.BytesMax, TailBytes: l.options.TailBytes, Files: l.options.Files, parent: l}
	within, err := Open(dir, o)
	if syserr.IsDiskFull(err) && l.releaseReservedSpace() {
		within, err = Open(dir, o)
	}
	return within, err
}

// Dir returns the absolute path of the folder.
func (l *Log) Dir() string { return l.dir }

// fail ends all storing with err, and returns the error that ended it first.
func (l *Log) fail(err error) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.mu.err = cmp.Or(l.mu.err, err)
	l.notifyChangedLocked()
	return l.mu.err
}

// Err returns why no record can be stored at the moment, or ever again. Otherwise it returns nil.
func (l *Log) Err() error {
	l.mu.Lock()
	defer l.mu.Unlock()
	return cmp.Or(l.mu.err, l.mu.diskErr)
}

// OnDiskError registers a function that is called with an error when the disk stops accepting writes, and with nil when it
// accepts them again. The function must not wait for the log.
func (l *Log) OnDiskError(notify func(error)) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.mu.onDiskError = notify
}

// Close blocks until all appended records are on the disk, and then releases the folder for other processes. Its error is the
// reason if some records could not be stored.
func (l *Log) Close() error {
	l.closeOnce.Do(func() {
		l.mu.Lock()
		l.mu.closing = true
		l.mu.Unlock()
		l.wakeWriter()
		wake(l.retry)
		<-l.writerDone
		l.closeErr = l.unlockDir()
	})
	return l.closeErr
}

// unlockDir releases the folder after the writer has ended.
func (l *Log) unlockDir() error {
	l.compacting <- struct{}{}
	defer func() { <-l.compacting }()
	l.files.Lock()
	defer l.files.Unlock()
	l.mu.Lock()
	err := l.mu.err
	l.mu.closed = true
	l.mu.err = cmp.Or(err, ErrClosed)
	l.notifyChangedLocked()
	l.mu.Unlock()
	return errors.Join(err, l.unlock())
}
