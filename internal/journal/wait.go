package journal

import (
	"cmp"
	"context"
	"fmt"
)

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
	return l.wait(ctx, position, &l.mu.changed, func() uint64 { return l.mu.synced })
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
	return l.wait(ctx, position, &l.mu.appended, l.readablePositionLocked)
}

func (l *Log) wait(ctx context.Context, position uint64, e *notifier, reachedLocked func() uint64) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	for position > reachedLocked() {
		if l.mu.err != nil {
			return l.mu.err
		}
		if err := l.waitLocked(ctx, e); err != nil {
			return err
		}
	}
	return nil
}
