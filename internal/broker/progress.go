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
//     an idle connection, such as a load balancer, never answers. So while nothing that is sent is acknowledged, the broker is
//     dialed anew, again and again. Once it accepts a new connection, the old one is given up.

// lookEvery is the interval of these checks.
const lookEvery = time.Second

// progress is the system's state of a connection.
type progress struct {
	acked int64 // bytes acknowledged by the peer, including the handshake and TLS
	width int   // bytes per second of the latest deliveries
	dead  bool  // the peer acknowledges nothing, although packets were sent again
}

// ErrForgotten is wrapped by a LostError if the connection was dead although the broker accepts new ones.
var ErrForgotten = errors.New("nothing that is sent on it is acknowledged, but the broker takes new connections: the line was away, or " +
	"something on the way has forgotten the connection")

// wakeAt returns when the read loop must wake up for a request with the deadline.
func (c *Conn) wakeAt(now, deadline time.Time) time.Time {
	if look := now.Add(lookEvery); c.progress != nil && look.Before(deadline) {
		return look
	}
	return deadline
}

// lookLocked extends the deadlines of requests whose bytes are moving, and dials the broker anew if the connection is dead.
func (c *Conn) lookLocked(now time.Time) {
	if c.progress == nil {
		return
	}
	p := c.progress()
	if p.acked > c.mu.acked {
		c.mu.acked = p.acked
		c.extendLocked(now.Add(c.cfg.requestTimeout()))
	}
	if p.dead && c.mu.stopDialing == nil {
		ctx, stop := context.WithTimeout(context.Background(), c.cfg.requestTimeout())
		c.mu.stopDialing = stop
		go c.dialAnew(ctx)
	}
}

// extendLocked moves the deadlines of the requests that the broker has not received completely.
func (c *Conn) extendLocked(deadline time.Time) {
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

// dialAnew dials the broker. If that succeeds and this connection is still dead, it closes this connection.
func (c *Conn) dialAnew(ctx context.Context) {
	conn, err := c.cfg.dialer(new(Dialing))(ctx, "tcp", c.address)
	if err == nil {
		conn.Close()
	}
	c.mu.Lock()
	c.mu.stopDialing()
	c.mu.stopDialing = nil
	forgotten := err == nil && !c.mu.closed && c.progress().dead
	if forgotten {
		c.closeLocked(c.lostLocked(ErrForgotten))
	}
	c.mu.Unlock()
	if forgotten {
		c.transport.Close()
	}
}
