package broker

import (
	"context"
	"fmt"
	"io"
	"sync"
	"time"
)

// Whenever one goroutine wakes another, Go also wakes a thread. That is a quarter of the CPU time of a caller that sends one
// record after the other. So after a few such requests the read loop rests, and the caller reads its responses itself.

const (
	// briskMax is the longest time between two attended responses after which the read loop rests. With more, the rest would
	// seldom be used.
	briskMax = 10 * time.Millisecond
	// restMax limits a rest. For this long a caller may be kept in Attend, and the end of an idle connection may go unnoticed.
	restMax = 40 * time.Millisecond
)

// rest is the state of the read loop's rest. The connection's lock guards it.
type rest struct {
	last   time.Time   // of the last response
	due    bool        // the last response calls for a rest
	open   bool        // a caller of Attend may read
	taken  bool        // a caller of Attend reads
	err    error       // what that caller ran into
	timer  *time.Timer // calls recall
	wakeUp *sync.Cond  // wakes the read loop: open or taken was cleared
}

// Attend must be called after Produce has accepted a request that is Attended. If the read loop rests, Attend waits for one
// response and handles it as the read loop does. It reports whether it read one. It gives up when ctx or the rest ends, and leaves
// the response to the read loop.
func (c *Conn) Attend(ctx context.Context) (answered bool) {
	if !c.takeSocket() {
		return false
	}
	if ctx.Done() != nil {
		defer context.AfterFunc(ctx, c.recall)()
	}
	whole, err := c.frames.WaitWhole()
	if whole {
		err = c.readResponse()
	} else if isTimeout(err) {
		err = nil // the read loop decides what the deadline means
	}
	c.returnSocket(whole, err)
	return whole
}

// takeSocket reports whether the caller may read in place of the read loop.
func (c *Conn) takeSocket() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.mu.rest.open || c.mu.rest.taken || c.mu.calls.empty() {
		return false
	}
	c.mu.rest.taken, c.attended = true, true
	return true
}

// returnSocket ends the caller's reading. The rest goes on only if there is nothing left to read.
func (c *Conn) returnSocket(answered bool, err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.mu.rest.taken, c.mu.rest.err, c.attended = false, err, false
	if !answered || err != nil || !c.mu.rest.open || !c.quietLocked() {
		c.endRestLocked()
	}
}

// quietLocked reports whether the connection has nothing to read. Only its reader may call it.
func (c *Conn) quietLocked() bool { return !c.mu.closed && c.mu.calls.empty() && !c.frames.Begun() }

// restIfDue leaves the socket to callers of Attend until the read loop is needed. It returns the error of such a caller.
func (c *Conn) restIfDue() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	r := &c.mu.rest
	if !r.due || !c.quietLocked() {
		return nil
	}
	if r.timer == nil {
		r.timer = time.AfterFunc(restMax, c.recall)
	} else {
		r.timer.Reset(restMax)
	}
	defer r.timer.Stop()
	for r.open = true; r.open || r.taken; {
		r.wakeUp.Wait()
	}
	return r.err
}

// noticeEndLocked closes the connection if the broker has closed it during the rest. Otherwise the next request would be written
// in vain, and its outcome would be unknown.
func (c *Conn) noticeEndLocked() {
	if c.mu.rest.open && !c.mu.rest.taken && c.mu.calls.empty() && hasEnded(c.socket) {
		c.closeLocked(fmt.Errorf("%w: %w", ErrPeerClosed, io.EOF))
	}
}

// endRestLocked makes the read loop read again, after the caller that reads now.
func (c *Conn) endRestLocked() {
	c.mu.rest.open = false
	c.mu.rest.wakeUp.Signal()
}

// recall ends the rest and interrupts the caller that reads.
func (c *Conn) recall() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.endRestLocked()
	if c.mu.rest.taken {
		c.armLocked(time.Now())
	}
}
