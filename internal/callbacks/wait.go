package callbacks

import (
	"context"
	"errors"
	"fmt"
	"time"
)

// The errors of Admit, besides its context's.
var (
	// ErrQueueFull means that the timeout has passed.
	ErrQueueFull = errors.New("too many callbacks of the partition have yet to run")
	// ErrClosed means that the Dispatcher is closed.
	ErrClosed = errors.New("dispatcher closed")
)

func (d *Dispatcher) hasRoom(q *Queue) bool {
	pending := q.Pending()
	return pending < d.config.QueuePendingMax && (pending < backlogMin || !d.overBytes())
}

func (d *Dispatcher) overBytes() bool {
	return d.config.PendingBytesMax > 0 && d.bytes.Load() >= d.config.PendingBytesMax
}

// Admit waits until the records of q that wait for their callbacks are within the limits of Config. Usually that is so already, and
// Admit costs an atomic load. It returns an error when ctx ends, after timeout, and when d is closed. Within a callback it always
// succeeds at once, because otherwise it might wait for the end of this callback. It also succeeds while the running callback of
// q is in Flush.
//
// Admit counts only records with an outcome. The others are limited by the buffer's memory, so the limit may be exceeded by the
// number of records in the buffer.
func (d *Dispatcher) Admit(ctx context.Context, q *Queue, timeout time.Duration) error {
	if d.hasRoom(q) || d.OnWorker() {
		return nil
	}
	ctx, cancel := context.WithTimeoutCause(ctx, timeout, ErrQueueFull)
	defer cancel()
	if err := d.waitRoom(ctx, q); err != nil {
		return fmt.Errorf("no room for the callback (%d pending): %w", q.Pending(), err)
	}
	return nil
}

// waitRoom waits until q has room or ctx ends.
func (d *Dispatcher) waitRoom(ctx context.Context, q *Queue) error {
	defer context.AfterFunc(ctx, func() {
		d.mu.Lock()
		defer d.mu.Unlock()
		d.room.Broadcast()
	})()
	d.mu.Lock()
	defer d.mu.Unlock()
	for !d.mu.closed {
		if d.hasRoom(q) || d.flushingLocked(q) {
			return nil
		}
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		d.room.Wait()
	}
	return ErrClosed
}
