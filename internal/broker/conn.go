package broker

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// Conn is a connection to one broker. Its methods are safe for concurrent use. Only Do and Confirm wait for the broker.
type Conn struct {
	// Fixed after Connect.
	cfg       *Config
	address   string
	transport net.Conn        // the dialed connection; Close closes it, because closing TLS may block for 5 s
	socket    net.Conn        // transport, or TLS on top of it
	progress  func() progress // returns the system's state of the connection; nil if it is not available
	gather    bool            // join each request into one buffer, because the socket does not support writev
	way       time.Duration   // round trip time when the connection was dialed; 0 if it is not known
	versions  map[int16]versionRange
	format    *kmsg.RequestFormatter

	counters *Counters
	logger   *slog.Logger

	ownCertificate bool    // this side has a certificate for TLS; set by the handshake
	mechanism      string  // of SASL
	session        session // the first one, set by the handshake

	handler Handler      // set by Start
	loops   atomic.Int32 // number of loops that have not ended

	// Used only by the write loop, or by writeDirectly while the loop sleeps.
	encoder ProduceEncoder
	out     net.Buffers

	// Used by Connect, then by the read loop.
	frames   frameReader
	response ProduceResponse
	answered bool // a request was answered since Start
	hold     hold

	mu connState
}

// connState is the state shared by callers and the two loops.
type connState struct {
	sync.Mutex
	calls         queue
	sendable      *sync.Cond // wakes the write loop: there is a call to send, or the connection closes
	writeReturned *sync.Cond // wakes the read loop: a write has returned, or the write loop has ended
	nextID        int32
	telling       bool // one of the loops is reporting outcomes, and also reports those that become due meanwhile
	closed        bool // no more requests are accepted; cause is the reason
	cause         error
	writeEnded    bool
	drained       bool      // the broker has answered everything, so the socket's send buffer is empty
	direct        bool      // a caller of Produce writes in place of the write loop
	armed         time.Time // the socket's read deadline; zero if there is none
	reread        bool      // a deadline fired late, and there was no response since
	lastUsed      time.Time // when a request was last accepted or answered, not counting renewals
	unheard       unheard
	silentUntil   time.Time          // until then the broker reads nothing
	sent, acked   int64              // bytes given to the socket, and bytes acknowledged at the last check
	stopDialing   context.CancelFunc // stops dialAnew; nil if it is not running
	renewal       renewal
}

func newConn(cfg *Config, address string, socket net.Conn) *Conn {
	c := &Conn{
		cfg:       cfg,
		address:   address,
		transport: socket,
		socket:    socket,
		format:    kmsg.NewRequestFormatter(kmsg.FormatterClientID(cfg.ClientID)),
		counters:  cmp.Or(cfg.Counters, new(Counters)),
		logger:    cmp.Or(cfg.Logger, slog.New(slog.DiscardHandler)).With("broker", address),
	}
	c.frames = newFrameReader(incoming{c}, &c.counters.large)
	c.mu.sendable = sync.NewCond(&c.mu)
	c.mu.writeReturned = sync.NewCond(&c.mu)
	return c
}

// Start starts the loops. The caller of Connect must call it once, before Do. Requests that Produce accepted earlier are sent
// now. handler may be nil if Produce is never called on the connection.
func (c *Conn) Start(handler Handler) {
	c.handler = handler
	c.mu.Lock()
	c.mu.lastUsed = time.Now()
	if first := c.mu.calls.earliest(); first != nil {
		c.armLocked(first.deadline)
	} else if c.cfg.Idle > 0 {
		c.armLocked(c.mu.lastUsed.Add(c.cfg.Idle))
	}
	c.mu.Unlock()
	c.counters.Opened.Add(1)
	c.logger.Debug("connection opened")
	c.loops.Store(2)
	c.beginSession(c.session)
	c.startWriting()
	c.startReading()
}

// Way returns the round trip time to the broker when it was dialed, or 0 if it is not known.
func (c *Conn) Way() time.Duration { return c.way }

// Address returns the broker's "host:port" as it was passed to Connect.
func (c *Conn) Address() string { return c.address }

// FarAway is the round trip time from which on a broker counts as distant.
const FarAway = 20 * time.Millisecond

// Limit is what the system reports about the limits of a connection to a broker that is not nearby. Only Linux reports them.
type Limit struct {
	// Rate is the throughput in bytes per second if socket buffers or lost packets limit it, and not the bandwidth. Otherwise it
	// is 0, and also between two checks.
	Rate int
	// WindowBytes is the largest receive window that the broker has offered, or 0 if that is not known.
	WindowBytes int
	// SmallBuffer reports that Rate is limited by a small receive buffer of the broker that does not grow.
	SmallBuffer bool
}

// Limit returns the limits of the connection. It must be called from Handler.Done, with the time of the response.
func (c *Conn) Limit(now time.Time) Limit { return c.hold.look(now) }

// Width returns the bytes per second with which the line delivered the latest data, or 0 if that is not known. The line may be
// wider.
func (c *Conn) Width() int {
	if c.progress == nil {
		return 0
	}
	return c.progress().width
}

// Produce queues a request and reports whether the connection accepted it. It never blocks. The caller must limit the number of
// requests in flight. If the connection has begun to close, Produce returns false, the request still belongs to the caller, and
// Done is not called for it.
func (c *Conn) Produce(r *ProduceCall) (accepted bool) {
	version, ok := c.ProduceVersion(r.TopicIDs)
	if r.Unverified {
		version = min(version, produceVerifies-1)
	}
	if !ok {
		c.Close(&LostError{Address: c.address, Err: fmt.Errorf("%w: %s needs topic ids", ErrUnsupported,
			c.versions[produceKey].describe(produceKey))})
		return false
	}
	r.QueuedAt, r.AnsweredAt = time.Now(), time.Time{}
	if r.Deadline.IsZero() {
		r.Deadline = r.QueuedAt.Add(c.cfg.requestTimeout())
	}
	return c.enqueue(call{
		produce: r, key: produceKey, version: version, responseLimit: produceResponseBytesMax,
		expectsAnswer: r.Wire.Acks != acksNone, queuedAt: r.QueuedAt, deadline: r.Deadline,
	})
}

// ProduceVersion returns the version in which a Produce request is sent, and whether there is a common version. The newest
// version needs topic ids for all topics of the request.
func (c *Conn) ProduceVersion(topicIDs bool) (version int16, ok bool) {
	limit := int16(ProduceVersionMax)
	if !topicIDs {
		limit = produceTopicIDs - 1
	}
	theirs, ok := c.versions[produceKey]
	version = min(limit, theirs.max)
	return version, ok && version >= max(theirs.min, ProduceVersionMin)
}

// Close closes the connection and returns at once. Its loops then report the outcomes of its requests and call Closed, with err
// as the reason. nil means ErrClosed. Only the first reason counts. If the connection was never started, only its socket is
// closed.
func (c *Conn) Close(err error) {
	c.mu.Lock()
	c.closeLocked(cmp.Or(err, ErrClosed))
	c.mu.Unlock()
	c.transport.Close()
}

// closeLocked rejects further requests and wakes the loops. The caller must close the socket.
func (c *Conn) closeLocked(err error) {
	if c.mu.closed {
		return
	}
	c.mu.closed, c.mu.cause = true, err
	c.mu.sendable.Signal()
	c.stopRenewalLocked()
	if c.mu.stopDialing != nil {
		c.mu.stopDialing()
	}
}

func (c *Conn) enqueue(next call) bool {
	c.mu.Lock()
	if c.checkIdleLocked(next.queuedAt); c.mu.closed {
		c.mu.Unlock()
		return false
	}
	if silence := c.mu.silentUntil.Sub(next.queuedAt); silence > 0 {
		next.deadline = next.deadline.Add(silence)
	}
	if next.renewal {
		c.mu.calls.insert(next)
	} else {
		c.mu.lastUsed = next.queuedAt
		c.mu.calls.push(next)
	}
	c.armLocked(c.wakeAt(next.queuedAt, next.deadline))
	direct := c.mu.drained && !c.mu.direct && !c.heldBackLocked() && c.fitsAtOnce(&next)
	c.mu.drained = false
	if !direct {
		c.mu.sendable.Signal()
		c.mu.Unlock()
		return true
	}
	next, c.mu.direct = c.beginLocked(), true
	c.mu.Unlock()
	c.writeDirectly(&next)
	return true
}

// checkIdleLocked begins to close a connection that has been idle for Config.Idle. After a pause of the process a request may come
// before the read loop's timer, and the broker or a load balancer may have dropped the connection meanwhile.
func (c *Conn) checkIdleLocked(now time.Time) {
	if c.cfg.Idle > 0 && c.mu.calls.empty() && !c.mu.lastUsed.IsZero() && elapsed(c.mu.lastUsed, now) > c.cfg.Idle {
		c.closeLocked(ErrIdle)
		c.armLocked(now) // the read loop closes the socket
	}
}

// armLocked makes the read loop wake up at the given time or earlier. It only ever moves the socket's read deadline closer, so
// that steady traffic does not set a timer for each request. If the deadline fires early, the read loop moves it back. It is set
// under the lock, because otherwise the read loop could replace a caller's new deadline by "none". That is allowed, because
// setting a deadline is not I/O but only sets a timer.
func (c *Conn) armLocked(deadline time.Time) {
	if !c.mu.armed.IsZero() && !deadline.Before(c.mu.armed) {
		return
	}
	c.mu.armed = deadline
	c.socket.SetReadDeadline(deadline) // fails only on a closed socket, which the loops notice by themselves
}

// loopEnded is called by each loop when it ends. The second call reports the outcomes of the remaining requests, because only now
// does no loop read their bytes any more.
func (c *Conn) loopEnded() {
	if c.loops.Add(-1) > 0 {
		return
	}
	cause, overMetrics := c.closedBy(), false
	for left, sent, ok := c.takeLeft(); ok; left, sent, ok = c.takeLeft() {
		overMetrics = overMetrics || left.key == kmsg.GetTelemetrySubscriptions.Int16() || left.key == kmsg.PushTelemetry.Int16()
		c.settleLeft(left, sent, cause)
	}
	c.counters.Closed.Add(1)
	if Peaceful(cause) || overMetrics { // client metrics have their own connection; with acks=0, Lost means refused records
		c.logger.Debug("connection closed", "reason", cause)
	} else {
		c.counters.Lost.Add(1)
		c.logger.Log(context.Background(), c.lossLevel(cause), "connection lost", "error", cause)
	}
	if c.handler != nil {
		c.handler.Closed(c, cause)
	}
}

// lossLevel returns the log level for the loss of the connection. Brokers close connections when they restart, and unanswered
// requests are retried. But that does not apply to requests with acks=0, nor to a connection on which no request was ever
// answered.
func (c *Conn) lossLevel(cause error) slog.Level {
	if c.answered && isDisconnect(cause) && !errors.Is(cause, ErrUnheard) {
		return slog.LevelInfo
	}
	return slog.LevelWarn
}

// takeLeft removes the head of the queue of a closed connection. sent reports whether the whole request was sent.
func (c *Conn) takeLeft() (left call, sent, ok bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.mu.calls.empty() {
		return call{}, false, false
	}
	sent = c.mu.calls.head < c.mu.calls.written
	return c.mu.calls.pop(), sent, true
}

func (c *Conn) settleLeft(left call, sent bool, cause error) {
	switch {
	case left.control != nil:
		left.control.done <- cause
	case sent && !left.expectsAnswer:
		c.handler.Done(left.produce, nil, true, nil)
	default:
		c.handler.Done(left.produce, nil, left.touched, cause)
	}
}

// Unanswered returns how long the oldest unanswered request has been waiting, as an error, or nil if there is none.
func (c *Conn) Unanswered() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.mu.calls.empty() {
		return nil
	}
	if silence := time.Until(c.mu.silentUntil); silence > 0 {
		return fmt.Errorf("%s is connected but reads nothing for another %v: this client has exceeded a quota", c.address,
			silence.Round(time.Millisecond))
	}
	oldest := c.mu.calls.at(c.mu.calls.head)
	return fmt.Errorf("%s is connected but has not answered %s for %v; it may be overloaded, hang, or wait for its replicas",
		c.address, oldest.name(), time.Since(oldest.queuedAt).Round(time.Millisecond))
}

// suspectBytes is the size from which on a request may be the reason why a broker closed the connection. No service is known to
// accept less.
const suspectBytes = 1_000_000

// lostLocked returns a LostError with the oldest request that waits for a response.
func (c *Conn) lostLocked(err error) *LostError {
	if bytes := c.mu.calls.largest(); bytes >= suspectBytes && isDisconnect(err) {
		err = fmt.Errorf("%w; a request of %d bytes was on its way: if these brokers take less, set "+
			"omnibus.broker.request.size.max, and max.request.size below it", err, bytes)
	}
	lost := &LostError{Address: c.address, Err: err}
	if !c.mu.calls.empty() {
		oldest := c.mu.calls.at(c.mu.calls.head)
		lost.Request, lost.Waited = oldest.name(), time.Since(oldest.queuedAt)
	}
	return lost
}

func (c *call) name() string { return fmt.Sprintf("%s v%d", kmsg.NameForKey(c.key), c.version) }
