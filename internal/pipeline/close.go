package pipeline

import (
	"context"
	"errors"
	"fmt"
	"time"
)

// stopGrace is how long stopping may take after its context has ended. It needs milliseconds, unless the application's code blocks.
const stopGrace = 500 * time.Millisecond

// ErrBlocked means that the pipeline had not stopped when Shutdown returned.
var ErrBlocked = errors.New("the producer has not stopped yet; check whether a Trace, a Compressor or a connection of Config.Dial blocks")

// BeginClose makes batches leave without lingering, and Closing report true. Records can still be appended.
func (p *Pipeline) BeginClose() {
	p.closing.Store(true)
	p.Sender.BeginClose()
}

// Closing reports whether BeginClose, Close or Shutdown was called.
func (p *Pipeline) Closing() bool { return p.closing.Load() }

// Stopped reports whether all goroutines of the pipeline have ended.
func (p *Pipeline) Stopped() bool { return p.stopped.Load() }

// AbandonedCounts has the numbers of records that closing gave up.
type AbandonedCounts struct{ NotWritten, Unknown int64 }

// Close closes the pipeline; the package doc lists the steps. Records without an outcome when ctx ends fail with cause. When Close
// returns, the pipeline has stopped, so another one may take its place.
func (p *Pipeline) Close(ctx context.Context, cause error) {
	p.stopAll(ctx, cause, func(error) {})
	_ = p.Callbacks.Drain(ctx) // the dispatcher outlives the pipeline
}

// Shutdown is Close without the wait for callbacks, and returns stopGrace after the end of ctx at the latest. unsent is an error if
// ctx ended before all records had an outcome, or before the pipeline had stopped. The latter matches ErrBlocked, and records that
// have no outcome yet count as unknown.
func (p *Pipeline) Shutdown(ctx context.Context, cause error) (lost AbandonedCounts, unsent error) {
	type flushed struct {
		failed AbandonedCounts
		err    error
	}
	before := make(chan flushed, 1)
	stopped := RunWithGracePeriod(ctx, func() { p.stopAll(ctx, cause, func(err error) { before <- flushed{p.failedCounts(), err} }) })
	lost = p.failedCounts()
	counts := p.Sender.Stats()
	pending := p.AcceptedRecords() - lost.NotWritten - lost.Unknown - counts.Acked.Load() - counts.Aborted.Load()
	f := flushed{failed: lost}
	if len(before) > 0 {
		f = <-before
	}
	lost = AbandonedCounts{lost.NotWritten - f.failed.NotWritten, lost.Unknown - f.failed.Unknown}
	if stopped {
		return lost, f.err
	}
	p.stop()       // ends the waits for metadata
	p.pool.Close() // and for memory
	lost.Unknown += pending
	return lost, fmt.Errorf("%w: %w", context.Cause(ctx), ErrBlocked)
}

// RunWithGracePeriod runs f on another goroutine and reports whether it has returned by stopGrace after the end of ctx.
func RunWithGracePeriod(ctx context.Context, f func()) (returned bool) {
	done := make(chan struct{})
	go func() {
		defer close(done)
		f()
	}()
	select {
	case <-done:
		return true
	case <-ctx.Done():
	}
	select {
	case <-done:
		return true
	case <-time.After(stopGrace):
		return false
	}
}

// failedCounts returns the numbers of all records that have failed so far.
func (p *Pipeline) failedCounts() AbandonedCounts {
	counts := p.Sender.Stats()
	return AbandonedCounts{counts.NotWritten.Load(), counts.Unknown.Load()}
}

// stopAll does the steps of closing that come before the callbacks. It calls flushed before it fails the remaining records.
func (p *Pipeline) stopAll(ctx context.Context, cause error, flushed func(unsent error)) {
	p.rejectAppends(cause)
	p.Sender.BeginClose()
	unsent := p.Sender.Flush(ctx)
	p.Sender.ConfirmAcks0(ctx)
	flushed(unsent)
	p.Sender.Stop(cause)
	p.metrics.Close(ctx)
	p.stop()
	p.control.Close()
	p.pool.Close()
	p.running.Wait()
	p.stopped.Store(true)
}

// rejectAppends makes every later record fail with cause. When it returns, no append is in progress that could still succeed.
func (p *Pipeline) rejectAppends(cause error) {
	p.closing.Store(true)
	p.mu.Lock()
	p.mu.closed = cause
	p.mu.Unlock()
	p.routes.Range(func(_, r any) bool {
		for _, partition := range r.(*Route).Topic.Partitions() {
			partition.RejectAppends(cause)
		}
		return true
	})
}
