package broker

import (
	"context"
	"errors"
	"time"
)

// While a request waits, the connection asks the system every second about the progress of its bytes:
//
//   - As long as bytes are acknowledged, the broker does not have the whole request, and its time has not begun.
//   - After an outage, TCP waits for up to two minutes before it sends a packet again. And a device on the way that has forgotten
//     an idle connection, such as a load balancer, never responds. So while nothing that is sent is acknowledged, the broker is
//     dialed again, again and again. Once it accepts a new connection, the old one is given up.
//   - A broker that throttles a request with acks=0 stops reading, and has no response to say so. A new connection would overtake the
//     records on the old one. So a write that is blocked behind such a request waits while the broker responds on other connections.

// progressInterval is the interval of these checks.
const progressInterval = time.Second

// silentThrottleMax limits how long a write waits for a broker that may be throttling without a response.
const silentThrottleMax = 5 * time.Minute

// tcpProgress is the system's state of a connection.
type tcpProgress struct {
	acked        int64 // bytes acknowledged by the peer, including the handshake and TLS
	deliveryRate int   // bytes per second of the latest deliveries
	dead         bool  // the peer acknowledges nothing, although packets were sent again
}

// ErrDeadConn is wrapped by a ConnLostError if the connection was dead although the broker accepts new ones.
var ErrDeadConn = errors.New("sent data is not acknowledged, but the broker accepts new connections: the network may have been down, " +
	"or a firewall or NAT may have dropped the connection")

// nextWakeTime returns when the read loop must wake up for a request with the deadline.
func (c *Conn) nextWakeTime(now, deadline time.Time) time.Time {
	if look := now.Add(progressInterval); c.progress != nil && look.Before(deadline) {
		return look
	}
	return deadline
}

// checkProgressLocked extends the deadlines of requests whose bytes are moving, and dials the broker again if the connection is dead.
func (c *Conn) checkProgressLocked(now time.Time) {
	if c.progress == nil {
		return
	}
	p := c.progress()
	if p.acked > c.mu.acked {
		c.mu.acked = p.acked
		c.extendDeadlinesLocked(now.Add(c.cfg.requestTimeout()))
	}

	switch {
	case p.dead:
		c.startProbeLocked(c.probeDial)
	case c.mayBeThrottledSilentlyLocked(now):
		c.startProbeLocked(c.probeHandshake)
	}
}

// startProbeLocked runs probe on another goroutine, unless one is running. The probe must call endProbeLocked.
func (c *Conn) startProbeLocked(probe func(context.Context)) {
	if c.mu.stopDialing != nil {
		return
	}
	ctx, stop := context.WithTimeout(context.Background(), c.cfg.requestTimeout())
	c.mu.stopDialing = stop
	go probe(ctx)
}

func (c *Conn) endProbeLocked() {
	c.mu.stopDialing()
	c.mu.stopDialing = nil
}

// mayBeThrottledSilentlyLocked reports whether a write that follows a request with acks=0 has used up half of its time.
func (c *Conn) mayBeThrottledSilentlyLocked(now time.Time) bool {
	calls, last := &c.mu.calls, c.mu.unconfirmed.at
	isWriting := calls.begun > calls.written
	followsAcks0 := !last.IsZero() && now.Sub(last) < silentThrottleMax
	return isWriting && followsAcks0 && calls.at(calls.written).deadline.Sub(now) < c.cfg.requestTimeout()/2
}

// probeHandshake gives the unsent requests more time if the broker responds on a new connection. A frozen broker only accepts one.
func (c *Conn) probeHandshake(ctx context.Context) {
	other, err := Connect(ctx, c.cfg, c.address)
	if err == nil {
		other.Close(nil)
	}

	c.mu.Lock()
	defer c.mu.Unlock()
	c.endProbeLocked()
	if err == nil && !c.mu.closed {
		c.extendDeadlinesLocked(time.Now().Add(c.cfg.requestTimeout()))
	}
}

// extendDeadlinesLocked moves the deadlines of the requests that the broker has not received completely.
func (c *Conn) extendDeadlinesLocked(deadline time.Time) {
	calls := &c.mu.calls
	for seq := calls.head; seq < calls.tail; seq++ {
		if call := calls.at(seq); seq >= calls.begun || call.end > c.mu.acked {
			if call.deadline.Before(deadline) {
				call.deadline = deadline
			}
		}
	}
	if calls.begun > calls.written {
		c.socket.SetWriteDeadline(calls.at(calls.begun - 1).deadline)
	}
}

// probeDial dials the broker. If that succeeds and this connection is still dead, it closes this connection.
func (c *Conn) probeDial(ctx context.Context) {
	conn, err := c.cfg.dialer(new(DialState))(ctx, "tcp", c.address)
	if err == nil {
		conn.Close()
	}
	c.mu.Lock()
	c.endProbeLocked()
	forgotten := err == nil && !c.mu.closed && c.progress().dead
	if forgotten {
		c.closeLocked(c.connLostErrorLocked(ErrDeadConn))
	}
	c.mu.Unlock()
	if forgotten {
		c.transport.Close()
	}
}

// IsSocket reports whether the connection is a TCP socket of the system, and not another net.Conn of the application.
func (c *Conn) IsSocket() bool { return c.progress != nil }
