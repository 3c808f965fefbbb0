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
	// dialTimeoutMin is the timeout for dialing an address while there are other brokers to try. It doubles with each failure of the
	// address. Otherwise, a host that drops packets would delay the start by a whole connect timeout.
	dialTimeoutMin = 2 * time.Second
	// requestTimeoutDivisor divides the request timeout while there are other brokers to try. Otherwise, a broker that is suspended but
	// still connected would delay the discovery that its partitions have moved.
	requestTimeoutDivisor = 3
	// idleSuspectAfter is the idle time after which a connection may be dead, because load balancers drop idle connections without
	// notice. The next request on it has a timeout of dialTimeoutMin and is then sent again on a new connection.
	idleSuspectAfter = time.Minute
	// throttleMax limits how long a broker's throttle time can block its connection (KIP-219).
	throttleMax = 30 * time.Second
)

// controlConn is the control connection to an address, with the history of its failures.
type controlConn struct {
	address string
	// dialLock is held while dialing, so that there is one dial at a time. It is a channel because waiting for it must end with a
	// context.
	dialLock chan struct{}
	dialing  broker.DialState

	// All fields below are guarded by Client.mu.

	conn Requester
	// users is the number of requests in flight on conn. busySince is when it last rose from 0, idleSince when it last fell to
	// 0.
	users     int
	busySince time.Time
	idleSince time.Time
	// retired means that the controlConn was removed from Client.mu.conns. Its last user closes the connection.
	retired bool
	// failures is the number of failures in a row. The last error was err, and nobody may dial before retryAt.
	failures int
	retryAt  time.Time
	err      error
	// throttledUntil is when the throttle time of the last response ends.
	throttledUntil time.Time
}

// tryAddress makes one attempt with an address. It dials if there is no connection. If an existing connection turns out to be dead, it
// sends the request once more over a new one. last means that there is no other address to try, so the full timeouts apply.
func (c *Client) tryAddress(ctx context.Context, address string, request kmsg.Request, last bool) (kmsg.Response, error) {
	return c.sendToAddress(ctx, address, request, last, true)
}

// sendToAddress is tryAddress, but it repeats the request only if repeats is set.
func (c *Client) sendToAddress(ctx context.Context, address string, request kmsg.Request, last, repeats bool) (kmsg.Response, error) {
	l, err := c.awaitControlConn(ctx, address)
	if err != nil {
		return nil, err
	}
	for {
		conn, reused, rested, err := c.acquireConn(ctx, l, last)
		if err != nil {
			return nil, err
		}
		response, late, err := c.do(ctx, conn, request, last, rested && repeats)
		again := err != nil && reused && !late && repeats
		c.mu.Lock()
		if l.users--; l.users == 0 {
			l.idleSince = time.Now()
		}
		switch {
		case err == nil:
			l.recordResponseLocked(response)
		case ctx.Err() != nil || errors.Is(err, broker.ErrUnsupported):
			again = false // this says nothing about the connection: if it is dead, the next request will find out
		case l.conn == conn: // and no other user has closed it yet
			c.disconnectLocked(l, err)
			if !again {
				c.recordFailureLocked(l, err)
			}
		}
		c.closeIfUnusedLocked(l)
		c.unlockAndCloseConns()
		if !again {
			return response, err
		}
	}
}

// awaitControlConn returns the controlConn of an address, which it creates if necessary. It waits until the controlConn may be used: until the backoff after
// a failure and the broker's throttle time are over.
func (c *Client) awaitControlConn(ctx context.Context, address string) (*controlConn, error) {
	c.mu.Lock()
	l := c.mu.conns[address]
	if l == nil {
		l = &controlConn{address: address, dialLock: make(chan struct{}, 1)}
		c.mu.conns[address] = l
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

// acquireConn returns the controlConn's connection and counts the caller as a user. It dials if there is no connection. reused means that
// the connection existed, rested that it was idle for idleSuspectAfter. If callers waited while another caller's dial failed, they get
// its error instead of dialing again.
func (c *Client) acquireConn(ctx context.Context, l *controlConn, last bool) (conn Requester, reused, rested bool, err error) {
	select {
	case l.dialLock <- struct{}{}:
		defer func() { <-l.dialLock }()
	case <-ctx.Done():
		return nil, false, false, context.Cause(ctx)
	}
	c.mu.Lock()
	switch {
	case c.mu.closed:
		err = ErrClientClosed
	case l.conn != nil:
		conn, rested = l.conn, l.users == 0 && time.Since(l.idleSince) >= idleSuspectAfter
		l.addUserLocked()
	case time.Until(l.retryAt) > 0:
		err = l.err
	}
	patience := dialTimeoutMin << min(l.failures, 4)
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

// dial opens the controlConn's connection. A patience of 0 means that only Connect's own timeout applies.
func (c *Client) dial(ctx context.Context, l *controlConn, patience time.Duration) (Requester, error) {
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
	defer c.unlockAndCloseConns()
	switch {
	case err == nil:
		l.conn = conn
		l.addUserLocked()
	case ctx.Err() == nil: // if the caller's context ended, that says nothing about the address
		c.recordFailureLocked(l, err)
	}
	if err == nil && c.mu.closed {
		err = ErrClientClosed
		c.disconnectLocked(l, nil)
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
		timeout /= requestTimeoutDivisor
	}
	if rested {
		timeout = min(timeout, dialTimeoutMin)
	}
	bounded, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	start := time.Now()
	r, err = conn.Do(bounded, request)
	if err != nil && bounded.Err() != nil && ctx.Err() == nil {
		err = fmt.Errorf("no response within %v: %w", timeout, err)
	}
	return r, !rested && time.Since(start) > timeout/2, err
}

// addUserLocked counts one more user.
func (l *controlConn) addUserLocked() {
	if l.users == 0 {
		l.busySince = time.Now()
	}
	l.users++
}

// recordResponseLocked resets the failures after a response, and records the broker's throttle time.
func (l *controlConn) recordResponseLocked(response kmsg.Response) {
	l.failures, l.retryAt, l.err = 0, time.Time{}, nil
	if throttled, ok := response.(kmsg.ThrottleResponse); ok {
		pause, _ := throttled.Throttle()
		l.throttledUntil = time.Now().Add(min(time.Duration(pause)*time.Millisecond, throttleMax))
	}
}

// loadRankLocked returns the controlConn's rank: connected and idle, connected and busy, not connected, throttled.
func (l *controlConn) loadRankLocked() int {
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

// lastErrorLocked returns the known reason why the controlConn does not respond, or nil.
func (l *controlConn) lastErrorLocked() error {
	if err := l.dialing.Err(); err != nil {
		return cmp.Or(l.err, err) // a failure says more than an attempt that is under way
	}
	switch waited := time.Since(l.busySince); {
	case l.users == 0:
		return l.err
	case waited < time.Second: // says nothing about the broker
		return errors.New("connected, and waiting for a response")
	default:
		return fmt.Errorf("connected, but no response for %v; the broker may be overloaded or hung", waited.Round(time.Millisecond))
	}
}

// recordFailureLocked records a failure of the address and sets when it may be dialed again.
func (c *Client) recordFailureLocked(l *controlConn, err error) {
	l.failures++
	l.retryAt = time.Now().Add(c.config.Reconnect.After(l.failures, c.config.Random.Float64()))
	l.err = err
}

// removeConnLocked removes a controlConn. Its connection stays open until its last user is done.
func (c *Client) removeConnLocked(l *controlConn) {
	delete(c.mu.conns, l.address)
	l.retired = true
	c.closeIfUnusedLocked(l)
}

// closeIfUnusedLocked closes the connection if the controlConn is retired and unused.
func (c *Client) closeIfUnusedLocked(l *controlConn) {
	if l.retired && l.users == 0 {
		c.disconnectLocked(l, nil)
	}
}

// disconnectLocked closes the controlConn's connection, if there is one.
func (c *Client) disconnectLocked(l *controlConn, reason error) {
	if conn := l.conn; conn != nil {
		l.conn = nil
		c.mu.toClose = append(c.mu.toClose, func() { conn.Close(reason) })
	}
}
