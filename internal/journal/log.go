package journal

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"
)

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

// slowLock is a mutex that is held for long. In a synctest bubble, time passes while a goroutine waits for it.
type slowLock chan struct{}

func (l slowLock) Lock()   { l <- struct{}{} }
func (l slowLock) Unlock() { <-l }

// notifier is a channel that is closed when the event next happens. It is nil if there is no waiter.
type notifier chan struct{}

func (l *Log) wakeWriter() { wake(l.wake) }

func wake(c chan struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

// waitLocked releases the lock and waits for an event. It returns the context's cause, with the disk's error if there is one.
func (l *Log) waitLocked(ctx context.Context, e *notifier) error {
	if *e == nil {
		*e = make(notifier)
	}
	happened, diskErr := *e, l.mu.diskErr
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

// broadcast wakes all waiters.
func (e *notifier) broadcast() {
	if *e != nil {
		close(*e)
		*e = nil
	}
}

// notifyChangedLocked wakes everything that waits for the disk, or for records.
func (l *Log) notifyChangedLocked() {
	l.mu.changed.broadcast()
	l.mu.appended.broadcast()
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
	for last := l.mu.next - 1; l.mu.synced < last; {
		if err := cmp.Or(l.mu.err, l.mu.diskErr); err != nil {
			return err
		}
		if err := l.waitLocked(ctx, &l.mu.changed); err != nil {
			return err
		}
	}
	return nil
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
