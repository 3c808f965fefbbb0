package cluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/omnibus-kafka/omnibus/internal/broker"
)

const (
	// patienceMin is the timeout for dialing an address while there are other brokers to try. It doubles with each failure of the
	// address. Otherwise, a host that drops packets would delay the start by a whole connect timeout.
	patienceMin = 2 * time.Second
	// impatience divides the request timeout while there are other brokers to try. Otherwise, a broker that is suspended but
	// still connected would delay the news that its partitions have moved.
	impatience = 3
	// restedAfter is the idle time after which a connection may be dead, because load balancers drop idle connections without
	// notice. The next request on it has a timeout of patienceMin and is then sent again on a new connection.
	restedAfter = time.Minute
	// throttleMax limits how long a broker's throttle time can block its connection (KIP-219).
	throttleMax = 30 * time.Second
)

// line is the control connection to an address, with the history of its failures.
type line struct {
	address string
	// turn is held while dialing, so that there is one dial at a time. It is a channel because waiting for it must end with a
	// context.
	turn    chan struct{}
	dialing broker.Dialing

	// All fields below are guarded by Client.mu.

	conn Requester
	// users is the number of requests in flight on conn. busySince is when it last rose from 0, restingSince when it last fell to
	// 0.
	users        int
	busySince    time.Time
	restingSince time.Time
	// retired means that the line was removed from Client.mu.lines. Its last user closes the connection.
	retired bool
	// failures is the number of failures in a row. The last error was err, and nobody may dial before retryAt.
	failures int
	retryAt  time.Time
	err      error
	// throttledUntil is when the throttle time of the last response ends.
	throttledUntil time.Time
}

// try makes one attempt with an address. It dials if there is no connection. If an existing connection turns out to be dead, it
// sends the request once more over a new one. last means that there is no other address to try, so the full timeouts apply.
func (c *Client) try(ctx context.Context, address string, request kmsg.Request, last bool) (kmsg.Response, error) {
	return c.ask(ctx, address, request, last, true)
}

// ask is try, but it repeats the request only if repeats is set.
func (c *Client) ask(ctx context.Context, address string, request kmsg.Request, last, repeats bool) (kmsg.Response, error) {
	l, err := c.line(ctx, address)
	if err != nil {
		return nil, err
	}
	for {
		conn, reused, rested, err := c.connection(ctx, l, last)
		if err != nil {
			return nil, err
		}
		response, late, err := c.do(ctx, conn, request, last, rested && repeats)
		again := err != nil && reused && !late && repeats
		c.mu.Lock()
		if l.users--; l.users == 0 {
			l.restingSince = time.Now()
		}
		switch {
		case err == nil:
			l.answeredLocked(response)
		case ctx.Err() != nil || errors.Is(err, broker.ErrUnsupported):
			again = false // this says nothing about the connection: if it is dead, the next request will find out
		case l.conn == conn: // and no other user has closed it yet
			c.hangUpLocked(l, err)
			if !again {
				c.failLocked(l, err)
			}
		}
		c.tidyLocked(l)
		c.unlock()
		if !again {
			return response, err
		}
	}
}

// line returns the line of an address, which it makes if necessary. It waits until the line may be used: until the backoff after
// a failure and the broker's throttle time are over.
func (c *Client) line(ctx context.Context, address string) (*line, error) {
	c.mu.Lock()
	l := c.mu.lines[address]
	if l == nil {
		l = &line{address: address, turn: make(chan struct{}, 1)}
		c.mu.lines[address] = l
	}
	until, reason := l.throttledUntil, errThrottled
	if l.conn == nil && l.retryAt.After(until) {
		until, reason = l.retryAt, l.err
	}
	closed := c.mu.closed
	c.mu.Unlock()
	pause := time.Until(until)
	if pause <= 0 || closed {
		return l, nil
	}
	select {
	case <-time.After(pause):
		return l, nil
	case <-ctx.Done():
		// The reason is more helpful than the context's error alone.
		return nil, fmt.Errorf("%w (%w)", reason, context.Cause(ctx))
	}
}

// connection returns the line's connection and counts the caller as a user. It dials if there is no connection. reused means that
// the connection existed, rested that it was idle for restedAfter. If callers waited while another caller's dial failed, they get
// its error instead of dialing again.
func (c *Client) connection(ctx context.Context, l *line, last bool) (conn Requester, reused, rested bool, err error) {
	select {
	case l.turn <- struct{}{}:
		defer func() { <-l.turn }()
	case <-ctx.Done():
		return nil, false, false, context.Cause(ctx)
	}
	c.mu.Lock()
	switch {
	case c.mu.closed:
		err = ErrClientClosed
	case l.conn != nil:
		conn, rested = l.conn, l.users == 0 && time.Since(l.restingSince) >= restedAfter
		l.joinLocked()
	case time.Until(l.retryAt) > 0:
		err = l.err
	}
	patience := patienceMin << min(l.failures, 4)
	c.mu.Unlock()
	if conn != nil || err != nil {
		return conn, true, rested, err
	}
	if last {
		patience = 0
	}
	conn, err = c.dial(ctx, l, patience)
	return conn, false, false, err
}

// dial opens the line's connection. A patience of 0 means that only Connect's own timeout applies.
func (c *Client) dial(ctx context.Context, l *line, patience time.Duration) (Requester, error) {
	impatient := ctx
	if patience > 0 {
		var cancel context.CancelFunc
		impatient, cancel = context.WithTimeout(ctx, patience)
		defer cancel()
	}
	conn, err := c.config.Connect(impatient, l.address, &l.dialing)
	if err != nil && impatient.Err() != nil && ctx.Err() == nil {
		err = fmt.Errorf("no connection within %v: %w", patience, err)
	}
	c.mu.Lock()
	defer c.unlock()
	switch {
	case err == nil:
		l.conn = conn
		l.joinLocked()
	case ctx.Err() == nil: // if the caller's context ended, that says nothing about the address
		c.failLocked(l, err)
	}
	if err == nil && c.mu.closed {
		err = ErrClientClosed
		c.hangUpLocked(l, err)
	}
	return conn, err
}

// do sends one request. late means that it failed by a timeout: a dead connection is usually noticed sooner. After a short
// timeout on a rested connection, late is false, because the connection is then assumed to be dead.
func (c *Client) do(
	ctx context.Context, conn Requester, request kmsg.Request, last, rested bool,
) (r kmsg.Response, late bool, err error) {
	timeout := c.config.RequestTimeout
	if !last {
		timeout /= impatience
	}
	if rested {
		timeout = min(timeout, patienceMin)
	}
	bounded, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	start := time.Now()
	r, err = conn.Do(bounded, request)
	if err != nil && bounded.Err() != nil && ctx.Err() == nil {
		err = fmt.Errorf("no answer within %v: %w", timeout, err)
	}
	return r, !rested && time.Since(start) > timeout/2, err
}

// joinLocked counts one more user.
func (l *line) joinLocked() {
	if l.users == 0 {
		l.busySince = time.Now()
	}
	l.users++
}

// answeredLocked resets the failures after a response, and records the broker's throttle time.
func (l *line) answeredLocked(answer kmsg.Response) {
	l.failures, l.retryAt, l.err = 0, time.Time{}, nil
	if throttled, ok := answer.(kmsg.ThrottleResponse); ok {
		pause, _ := throttled.Throttle()
		l.throttledUntil = time.Now().Add(min(time.Duration(pause)*time.Millisecond, throttleMax))
	}
}

// idlenessLocked returns the line's rank: connected and idle, connected and busy, not connected, throttled.
func (l *line) idlenessLocked() int {
	switch {
	case time.Until(l.throttledUntil) > 0:
		return 3
	case l.conn == nil:
		return 2
	case l.users > 0:
		return 1
	}
	return 0
}

// troubleLocked returns the known reason why the line does not respond, or nil.
func (l *line) troubleLocked() error {
	if err := l.dialing.Err(); err != nil {
		return cmp.Or(l.err, err) // a failure says more than an attempt that is under way
	}
	if l.users > 0 {
		return fmt.Errorf("connected, but no answer for %v; the broker may be overloaded or hang", time.Since(l.busySince).Round(time.Millisecond))
	}
	return l.err
}

// failLocked records a failure of the address and sets when it may be dialed again.
func (c *Client) failLocked(l *line, err error) {
	l.failures++
	l.retryAt = time.Now().Add(c.config.Reconnect.After(l.failures, c.config.Chance.Float64()))
	l.err = err
}

// retireLocked removes a line. Its connection stays open until its last user is done.
func (c *Client) retireLocked(l *line) {
	delete(c.mu.lines, l.address)
	l.retired = true
	c.tidyLocked(l)
}

// tidyLocked closes the connection if the line is retired and unused.
func (c *Client) tidyLocked(l *line) {
	if l.retired && l.users == 0 {
		c.hangUpLocked(l, nil)
	}
}

// hangUpLocked closes the line's connection, if there is one.
func (c *Client) hangUpLocked(l *line, reason error) {
	if conn := l.conn; conn != nil {
		l.conn = nil
		c.mu.ended = append(c.mu.ended, func() { conn.Close(reason) })
	}
}
