package bufferpool

import (
	"context"
	"fmt"
	"slices"
	"time"
)

// waiter is a waiting call of Get. It is reused, because its channel and its timer are five objects, and callers of a full pool
// wait all the time.
type waiter struct {
	account *Account
	topic   *Topic
	bytes   int64
	hint    SizeClass
	began   time.Time
	timer   *time.Timer
	chain   chan *Slab // receives the slabs, or nil from Close; buffered, so that sending does not block
}

// Get is TryGet, but waits for memory. A record is charged to the account of its partition's leader. Calls with the same account
// are served in order, and the accounts take turns. Get waits until ctx ends (the error wraps ctx.Err()), until timeout, which is
// what is left of max.block.ms, has passed (a *TimeoutError), or until Close (ErrClosed). A request larger than buffer.memory
// fails at once with a *TooLargeError.
func (p *Pool) Get(ctx context.Context, a *Account, t *Topic, bytes int, hint SizeClass, timeout time.Duration) (*Slab, error) {
	if int64(bytes) > p.total {
		return nil, &TooLargeError{Wanted: int64(bytes), Max: p.total}
	}
	if chain := p.TryGet(a, t, bytes, hint); chain != nil {
		return chain, nil
	}
	w, _ := p.waiters.Get().(*waiter)
	if w == nil {
		w = &waiter{timer: time.NewTimer(timeout), chain: make(chan *Slab, 1)}
	}
	defer p.waiters.Put(w)
	w.account, w.topic = a, t
	w.bytes, w.hint, w.began = int64(bytes), hint, time.Now()
	w.timer.Reset(timeout)
	defer w.timer.Stop()
	p.addWaiter(w)
	if p.hooks.OnPressure != nil && len(w.chain) == 0 {
		p.hooks.OnPressure()
	}
	var chain *Slab
	var err error = ErrClosed
	select {
	case chain = <-w.chain:
	case <-ctx.Done():
		chain, err = p.cancelWait(ctx, w)
	case <-w.timer.C:
		chain, err = p.cancelWait(ctx, w)
	}
	if chain != nil {
		err = nil
	}
	return chain, err
}

// addWaiter adds w to the end of its account's waiters, and serves it if it need not wait.
func (p *Pool) addWaiter(w *waiter) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.mu.closed {
		w.chain <- nil
		return
	}
	a := w.account
	if len(a.waiters) == 0 {
		p.mu.waiting = append(p.mu.waiting, a)
	}
	a.waiters = append(a.waiters, w)
	p.addTopicWaiterLocked(w)
	p.mu.stats.Waiters++
	p.mu.stats.Waits++
	p.serveWaitersLocked()
}

// serveWaitersLocked serves the waiters whose requests fit now.
func (p *Pool) serveWaitersLocked() {
	p.serveAccountsLocked()
	for p.serveSpareLocked() {
		p.serveAccountsLocked() // that waiter may have been the first of its account
	}
}

// serveAccountsLocked serves waiters from their own accounts, one of each account in turn.
func (p *Pool) serveAccountsLocked() {
	p.mu.reserved = reservesNothing
	for i := 0; i < len(p.mu.waiting); {
		a := p.mu.waiting[i]
		w := a.waiters[0]
		chain := p.allocateLocked(a, w.topic, w.bytes, w.hint)
		if chain == nil {
			p.mu.reserved = max(p.mu.reserved, p.reservationLocked(a))
			i++
			continue
		}
		p.wakeWaiterLocked(w, chain)
		if len(a.waiters) > 0 {
			p.mu.waiting = append(slices.Delete(p.mu.waiting, i, i+1), a)
		}
	}
}

// wakeWaiterLocked ends the wait of w with the given slabs, or with nil.
func (p *Pool) wakeWaiterLocked(w *waiter, chain *Slab) {
	a := w.account
	a.waiters = without(a.waiters, w)
	if len(a.waiters) == 0 {
		p.mu.waiting = without(p.mu.waiting, a)
	}
	p.removeTopicWaiterLocked(w)

	p.mu.stats.Waiters--
	p.mu.stats.WaitTime += time.Since(w.began)
	w.chain <- chain
}

// cancelWait ends the wait of w after its timeout or context, unless it has just been served.
func (p *Pool) cancelWait(ctx context.Context, w *waiter) (*Slab, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if len(w.chain) > 0 {
		return <-w.chain, ErrClosed
	}
	late := p.timeoutErrorLocked(w.account, w.bytes, time.Since(w.began))
	p.wakeWaiterLocked(w, nil)
	<-w.chain
	p.serveWaitersLocked() // waiters after w may fit now
	if err := ctx.Err(); err != nil {
		return nil, fmt.Errorf("bufferpool: gave up waiting for %d bytes after %v: %w", late.Wanted, late.Waited, err)
	}
	p.mu.stats.Exhausted++
	return nil, late
}
