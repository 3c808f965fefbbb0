package journal

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"iter"
	"slices"
	"sync"
)

// ErrClosed means that the log was closed.
var ErrClosed = errors.New("journal: closed")

// ErrWouldBlock means that a record cannot be appended before WaitForSpace has returned.
var ErrWouldBlock = errors.New("journal: the append would block")

// ErrInUse means that another process uses the folder.
var ErrInUse = errors.New("in use by another process")

// Log is an open journal. Its methods may be called from several goroutines.
type Log struct {
	folder         folder
	options        Options
	unlock         func() error
	verdict        Verdict
	holes          []lostRange // see CountLost
	end            *endMarker
	ownTimestamps  ownTimestamps
	completed      CompletedSet
	notes          noteFile
	spare          spareFile
	compactor      compactor
	wake           chan struct{} // wakes the writer
	writerDone     chan struct{} // closed when the writer has ended
	retry          chan struct{} // wakes the writer after a failure
	memoryPressure chan struct{} // see MemoryPressure
	countsWanted   chan struct{} // see CountsWanted
	loneNotes      chan loneNote // see SaveNote
	files          sync.Mutex    // held while files are made, replaced and removed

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
		full              bool       // an append has found the log full or crowded since Compact last looked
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

// Bytes returns the size of the log, with the records that are still to be written.
func (l *Log) Bytes() int64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.mu.bytes
}

// Dir returns the absolute path of the folder.
func (l *Log) Dir() string { return l.folder.dir }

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
		l.stopWriter()
		l.closeErr = l.unlockDir()
	})
	return l.closeErr
}

// stopWriter ends all appends, and waits until the writer has finished its last round.
func (l *Log) stopWriter() {
	l.mu.Lock()
	l.mu.closing = true
	l.mu.Unlock()

	l.wakeWriter()
	wake(l.retry)
	<-l.writerDone
}

// unlockDir releases the folder after the writer has ended.
func (l *Log) unlockDir() error {
	l.compactor.running.Lock()
	defer l.compactor.running.Unlock()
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

// NextPosition returns the position of the next record.
func (l *Log) NextPosition() uint64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.mu.next
}

// Bounds returns the first position that may have a record, ReadablePosition and NextPosition.
func (l *Log) Bounds() (oldest, readable, next uint64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.mu.segments[0].first, l.readablePositionLocked(), l.mu.next
}

// SyncedPosition returns the position up to which all records are on the disk, or were released.
func (l *Log) SyncedPosition() uint64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.mu.synced
}

// ReadablePosition returns the last position that a Reader can read.
func (l *Log) ReadablePosition() uint64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.readablePositionLocked()
}

func (l *Log) readablePositionLocked() uint64 {
	if l.options.spills() && l.mu.hasSegment {
		return l.mu.next - 1
	}
	return l.mu.synced
}

// Has reports whether there is a record at a position.
func (l *Log) Has(position uint64) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	for held := range l.spansFromLocked(position) {
		return held.first == position
	}
	return false
}

// Count returns the number of records from a position on, without the released ones.
func (l *Log) Count(from uint64) int64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	count := l.mu.next - max(l.mu.synced+1, from)
	for _, s := range l.mu.segments {
		count += s.count(from)
	}
	return int64(count)
}

// spansFromLocked returns the positions of the log's records from a position on, on the disk and then in memory.
func (l *Log) spansFromLocked(from uint64) iter.Seq[positionRange] {
	return func(yield func(positionRange) bool) {
		for _, s := range l.mu.segments {
			for run := range s.spansFrom(from) {
				if !yield(run) {
					return
				}
			}
		}
		if first := max(l.mu.synced+1, from); first < l.mu.next {
			yield(positionRange{first, l.mu.next - 1})
		}
	}
}

// Segment is a file of the log.
type Segment struct {
	First, Last uint64 // positions; without records Last is First - 1
	Bytes       int64
	Path        string
}

// Segments returns the files of the log. The last one is being written.
func (l *Log) Segments() []Segment {
	l.mu.Lock()
	defer l.mu.Unlock()
	all := make([]Segment, len(l.mu.segments))
	for i, s := range l.mu.segments {
		all[i] = Segment{First: s.first, Last: s.last, Bytes: s.bytes, Path: s.path}
	}
	return all
}

func (l *Log) lastSegmentLocked() *segment { return l.mu.segments[len(l.mu.segments)-1] }

// WasMoved reports whether the folder, or the segment that is being written, was removed or renamed.
func (l *Log) WasMoved() bool {
	before := l.lastSegmentName()
	names, err := l.folder.names()

	isFolderGone := errors.Is(err, fs.ErrNotExist)
	isSegmentGone := err == nil && !slices.Contains(names, before)
	return (isFolderGone || isSegmentGone) && l.lastSegmentName() == before
}

func (l *Log) lastSegmentName() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.lastSegmentLocked().name()
}

// Note returns the value of the latest note with a name. It waits until that note is on the disk.
func (l *Log) Note(ctx context.Context, name string) (value string, found bool, err error) {
	l.mu.Lock()
	position := l.mu.unsyncedNotes[name]
	closed := l.mu.closed
	l.mu.Unlock()
	if closed {
		return "", false, ErrClosed
	}

	if err := l.WaitSynced(ctx, position); err != nil {
		return "", false, err
	}
	value, found = l.notes.table.get(name)
	return value, found, nil
}

// NoteStats returns the statistics of the notes.
func (l *Log) NoteStats() NoteStats { return l.notes.table.stats() }

// WaitSynced blocks until the record at a position is on the disk, or was released. It returns the context's cause, or an error
// if the record can never be stored.
func (l *Log) WaitSynced(ctx context.Context, position uint64) error {
	return l.waitUntil(ctx, &l.mu.changed, func() bool { return position <= l.mu.synced })
}

// WaitWritten has all records written that were appended so far, and waits until they are on the disk or were released. Its
// error is the context's, or the reason why the disk does not accept them, even if that may pass.
func (l *Log) WaitWritten(ctx context.Context) error {
	l.wakeWriter()

	l.mu.Lock()
	defer l.mu.Unlock()
	last := l.mu.next - 1
	for l.mu.synced < last {
		if err := cmp.Or(l.mu.err, l.mu.diskErr); err != nil {
			return err
		}
		if err := l.waitLocked(ctx, &l.mu.changed); err != nil {
			return err
		}
	}
	return nil
}

// WaitReadable blocks until a Reader can read the record at a position. It returns the context's cause, or an error if there
// will be no such record.
func (l *Log) WaitReadable(ctx context.Context, position uint64) error {
	return l.waitUntil(ctx, &l.mu.appended, func() bool { return position <= l.readablePositionLocked() })
}

// waitUntil blocks until a condition holds, which it checks after each event. It returns the context's cause, or why the log has ended.
func (l *Log) waitUntil(ctx context.Context, e *notifier, holdsLocked func() bool) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	for !holdsLocked() {
		if l.mu.err != nil {
			return l.mu.err
		}
		if err := l.waitLocked(ctx, e); err != nil {
			return err
		}
	}
	return nil
}

// waitLocked releases the lock and waits for an event. It returns the context's cause, with the disk's error if there is one.
func (l *Log) waitLocked(ctx context.Context, e *notifier) error {
	if *e == nil {
		*e = make(notifier)
	}
	happened := *e
	diskErr := l.mu.diskErr

	l.mu.Unlock()
	defer l.mu.Lock()
	select {
	case <-happened:
		return nil
	case <-ctx.Done():
	}

	if diskErr != nil {
		return fmt.Errorf("%w: %w", context.Cause(ctx), diskErr)
	}
	return context.Cause(ctx)
}

// notifyChangedLocked wakes everything that waits for the disk, or for records.
func (l *Log) notifyChangedLocked() {
	l.mu.changed.broadcast()
	l.mu.appended.broadcast()
}

func (l *Log) wakeWriter() { wake(l.wake) }

func wake(c chan struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

// notifier is a channel that is closed when the event next happens. It is nil if there is no waiter.
type notifier chan struct{}

// broadcast wakes all waiters.
func (e *notifier) broadcast() {
	if *e != nil {
		close(*e)
		*e = nil
	}
}

// slowLock is a mutex that is held for long. In a synctest bubble, time passes while a goroutine waits for it.
type slowLock chan struct{}

func (l slowLock) Lock()   { l <- struct{}{} }
func (l slowLock) Unlock() { <-l }
