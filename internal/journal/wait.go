package journal

import (
	"cmp"
	"context"
	"fmt"
)

// event is a channel that is closed when the event next happens. It is nil if there is no waiter.
type event chan struct{}

func (l *Log) wakeWriter() { wake(l.wake) }

func wake(c chan struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

// waitLocked releases the lock and waits for an event. It returns the context's cause, with the disk's error if there is one.
func (l *Log) waitLocked(ctx context.Context, e *event) error {
	if *e == nil {
		*e = make(event)
	}
	happened, trouble := *e, l.mu.trouble
	l.mu.Unlock()
	defer l.mu.Lock()
	select {
	case <-happened:
		return nil
	case <-ctx.Done():
	}
	if trouble != nil {
		return fmt.Errorf("%w: %w", context.Cause(ctx), trouble)
	}
	return context.Cause(ctx)
}

// happen wakes all waiters.
func (e *event) happen() {
	if *e != nil {
		close(*e)
		*e = nil
	}
}

// changedLocked wakes everything that waits for the disk, or for records.
func (l *Log) changedLocked() {
	l.mu.changed.happen()
	l.mu.appended.happen()
}

// Next returns the position of the next record.
func (l *Log) Next() uint64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.mu.next
}

// Synced returns the position up to which all records are on the disk, or were released.
func (l *Log) Synced() uint64 {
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
		if err := cmp.Or(l.mu.err, l.mu.trouble); err != nil {
			return err
		}
		if err := l.waitLocked(ctx, &l.mu.changed); err != nil {
			return err
		}
	}
	return nil
}

// Readable returns the last position that a Reader can read.
func (l *Log) Readable() uint64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.readableLocked()
}

func (l *Log) readableLocked() uint64 {
	if l.options.spills() && l.mu.begun {
		return l.mu.next - 1
	}
	return l.mu.synced
}

// WaitReadable blocks until a Reader can read the record at a position. It returns the context's cause, or an error if there
// will be no such record.
func (l *Log) WaitReadable(ctx context.Context, position uint64) error {
	return l.wait(ctx, position, &l.mu.appended, l.readableLocked)
}

func (l *Log) wait(ctx context.Context, position uint64, e *event, reachedLocked func() uint64) error {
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
