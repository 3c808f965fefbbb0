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

// Conn is a connection to one broker. Its methods are safe for concurrent use. Only Do and ConfirmAcks0 wait for the broker.
type Conn struct {
	// Fixed after Connect.
	cfg       *Config
	address   string
	transport net.Conn           // the dialed connection; Close closes it, because closing TLS may block for 5 s
	socket    net.Conn           // transport, or TLS on top of it
	progress  func() tcpProgress // returns the system's state of the connection; nil if it is not available
	tlsWriter *tlsWriter         // nil without TLS
	gather    bool               // the socket does not support writev, so the pieces of a request must be joined
	rtt       time.Duration      // round trip time when the connection was dialed; 0 if it is not known
	versions  map[int16]versionRange
	format    *kmsg.RequestFormatter

	counters *Counters
	logger   *slog.Logger

	ownCertificate bool        // this side has a certificate for TLS; set by the handshake
	mechanism      string      // of SASL
	session        saslSession // the first one, set by the handshake

	handler Handler      // set by Start
	loops   atomic.Int32 // number of loops that have not ended

	// Used only by the write loop, or by writeDirectly while the loop sleeps.
	encoder ProduceEncoder
	out     net.Buffers

	// Used by Connect, then by the read loop.
	frames      frameReader
	response    ProduceResponse
	gotResponse bool // a request was answered since Start
	throughput  throughputProbe

	mu connState
}

// connState is the state shared by callers and the two loops.
type connState struct {
	sync.Mutex
	calls          callQueue
	sendable       *sync.Cond // wakes the write loop: there is a call to send, or the connection closes
	writeReturned  *sync.Cond // wakes the read loop: a write has returned, or the write loop has ended
	nextID         int32
	reporting      bool // one of the loops is reporting outcomes, and also reports those that become due meanwhile
	closed         bool // no more requests are accepted; cause is the reason
	cause          error
	writeEnded     bool
	drained        bool      // the broker has answered everything, so the socket's send buffer is empty
	direct         bool      // a caller of Produce writes in place of the write loop
	readDeadline   time.Time // the socket's read deadline; zero if there is none
	reread         bool      // a deadline fired late, and there was no response since
	lastUsed       time.Time // when a request was last accepted or answered, not counting renewals
	unconfirmed    unconfirmedWrite
	throttledUntil time.Time          // until then the broker reads nothing
	sent, acked    int64              // bytes given to the socket, and bytes acknowledged at the last check
	stopDialing    context.CancelFunc // stops probeDial; nil if it is not running
	reauth         reauthState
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
	c.frames = newFrameReader(deadlineReader{c}, &c.counters.largeFrameBytes)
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
	if first := c.mu.calls.earliestDeadline(); first != nil {
		c.setReadDeadlineLocked(first.deadline)
	} else if c.cfg.Idle > 0 {
		c.setReadDeadlineLocked(c.mu.lastUsed.Add(c.cfg.Idle))
	}
	c.mu.Unlock()
	c.counters.Opened.Add(1)
	c.logger.Debug("connection opened")
	c.loops.Store(2)
	c.beginSASLSession(c.session)
	c.startWriting()
	c.startReading()
}

// RTT returns the round trip time to the broker when it was dialed, or 0 if it is not known.
func (c *Conn) RTT() time.Duration { return c.rtt }

// Address returns the broker's "host:port" as it was passed to Connect.
func (c *Conn) Address() string { return c.address }

// HighRTT is the round trip time from which on a broker counts as distant.
const HighRTT = 20 * time.Millisecond

// ThroughputLimit is what the system reports about the limits of a connection to a broker that is not nearby. Only Linux reports them.
type ThroughputLimit struct {
	// Rate is the throughput in bytes per second if socket buffers or lost packets limit it, and not the bandwidth. Otherwise it
	// is 0, and also between two checks.
	Rate int
	// WindowBytes is the largest receive window that the broker has offered, or 0 if that is not known.
	WindowBytes int
	// SmallBuffer reports that Rate is limited by a small receive buffer of the broker that does not grow.
	SmallBuffer bool
}

// SimulatedConn is a connection from Config.Dial that reports what the system reports about a TCP socket.
type SimulatedConn interface {
	RoundTrip() time.Duration
	Limit() ThroughputLimit
}

// ThroughputLimit returns the limits of the connection. It must be called from Handler.Done, with the time of the response.
func (c *Conn) ThroughputLimit(now time.Time) ThroughputLimit {
	if s, ok := c.transport.(SimulatedConn); ok {
		return s.Limit()
	}
	return c.throughput.check(now)
}

// DeliveryRate returns the bytes per second with which the link delivered the latest data, or 0 if that is not known. The link may be
// wider.
func (c *Conn) DeliveryRate() int {
	if c.progress == nil {
		return 0
	}
	return c.progress().deliveryRate
}

// Produce queues a request and reports whether the connection accepted it. It never blocks. The caller must limit the number of
// requests in flight. If the connection has begun to close, Produce returns false, the request still belongs to the caller, and
// Done is not called for it.
func (c *Conn) Produce(r *ProduceCall) (accepted bool) {
	version, ok := c.ProduceVersion(r.TopicIDs)
	if r.Unverified {
		version = min(version, versionTxnVerification-1)
	}
	if !ok {
		c.Close(&ConnLostError{Address: c.address, Err: fmt.Errorf("%w: %s needs topic ids", ErrUnsupported,
			c.versions[produceKey].describe(produceKey))})
		return false
	}
	r.QueuedAt, r.RespondedAt = time.Now(), time.Time{}
	if r.Deadline.IsZero() {
		r.Deadline = r.QueuedAt.Add(c.cfg.requestTimeout())
	}
	return c.enqueue(call{
		produce: r, key: produceKey, version: version, responseLimit: produceResponseBytesMax,
		expectsResponse: r.Wire.Acks != acksNone, queuedAt: r.QueuedAt, deadline: r.Deadline,
	})
}

// ProduceVersion returns the version in which a Produce request is sent, and whether there is a common version. The newest
// version needs topic ids for all topics of the request.
func (c *Conn) ProduceVersion(topicIDs bool) (version int16, ok bool) {
	limit := int16(ProduceVersionMax)
	if !topicIDs {
		limit = versionTopicIDs - 1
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
	c.stopReauthLocked()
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
	if throttle := c.mu.throttledUntil.Sub(next.queuedAt); throttle > 0 {
		next.deadline = next.deadline.Add(throttle)
	}
	if next.reauth {
		c.mu.calls.pushPriority(next)
	} else {
		c.mu.lastUsed = next.queuedAt
		c.mu.calls.push(next)
	}
	c.setReadDeadlineLocked(c.nextWakeTime(next.queuedAt, next.deadline))
	direct := c.mu.drained && !c.mu.direct && !c.writerMustWaitLocked() && c.canWriteDirectly(&next)
	c.mu.drained = false
	if !direct {
		c.mu.sendable.Signal()
		c.mu.Unlock()
		return true
	}
	next, c.mu.direct = c.beginCallLocked(), true
	c.mu.Unlock()
	c.writeDirectly(&next)
	return true
}

// checkIdleLocked begins to close a connection that has been idle for Config.Idle. After a pause of the process a request may come
// before the read loop's timer, and the broker or a load balancer may have dropped the connection meanwhile.
func (c *Conn) checkIdleLocked(now time.Time) {
	if c.cfg.Idle > 0 && c.mu.calls.empty() && !c.mu.lastUsed.IsZero() && elapsed(c.mu.lastUsed, now) > c.cfg.Idle {
		c.closeLocked(ErrIdle)
		c.setReadDeadlineLocked(now) // the read loop closes the socket
	}
}

// setReadDeadlineLocked makes the read loop wake up at the given time or earlier. It only ever moves the socket's read deadline closer, so
// that steady traffic does not set a timer for each request. If the deadline fires early, the read loop moves it back. It is set
// under the lock, because otherwise the read loop could replace a caller's new deadline by "none". That is allowed, because
// setting a deadline is not I/O but only sets a timer.
func (c *Conn) setReadDeadlineLocked(deadline time.Time) {
	if !c.mu.readDeadline.IsZero() && !deadline.Before(c.mu.readDeadline) {
		return
	}
	c.mu.readDeadline = deadline
	c.socket.SetReadDeadline(deadline) // fails only on a closed socket, which the loops notice by themselves
}

// onLoopExit is called by each loop when it ends. The second call reports the outcomes of the remaining requests, because only now
// does no loop read their bytes any more.
func (c *Conn) onLoopExit() {
	if c.loops.Add(-1) > 0 {
		return
	}
	cause := c.closeCause()
	var overMetrics, mayLoseRecords bool
	for left, sent, ok := c.popRemaining(); ok; left, sent, ok = c.popRemaining() {
		overMetrics = overMetrics || left.key == kmsg.GetTelemetrySubscriptions.Int16() || left.key == kmsg.PushTelemetry.Int16()
		mayLoseRecords = mayLoseRecords || left.lacksReceipt()
		c.failRemaining(left, sent, cause)
	}
	c.counters.Closed.Add(1)
	switch {
	case IsCleanClose(cause) || overMetrics: // client metrics have their own connection; with acks=0, Lost means rejected records
		c.logger.Debug("connection closed", "reason", cause)
	case mayLoseRecords:
		c.counters.Lost.Add(1)
		c.logger.Warn("connection lost", "error", cause, "effect", "records with acks=0 may be lost")
	default:
		c.counters.Lost.Add(1)
		c.logger.Log(context.Background(), c.disconnectLogLevel(cause), "connection lost", "error", cause)
	}
	if c.handler != nil {
		c.handler.Closed(c, cause)
	}
}

// disconnectLogLevel returns the log level for the loss of the connection. Brokers close connections when they restart, and unanswered
// requests are retried. But that does not apply to requests with acks=0, nor to a connection on which no request was ever
// answered.
func (c *Conn) disconnectLogLevel(cause error) slog.Level {
	if c.gotResponse && isDisconnect(cause) && !errors.Is(cause, ErrClosedAfterAcks0) {
		return slog.LevelInfo
	}
	return slog.LevelWarn
}

// popRemaining removes the head of the queue of a closed connection. sent reports whether the whole request was sent.
func (c *Conn) popRemaining() (head call, sent, ok bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.mu.calls.empty() {
		return call{}, false, false
	}
	sent = c.mu.calls.head < c.mu.calls.written
	return c.mu.calls.pop(), sent, true
}

func (c *Conn) failRemaining(head call, sent bool, cause error) {
	switch {
	case head.control != nil:
		head.control.done <- cause
	case sent && !head.expectsResponse:
		c.handler.Done(head.produce, nil, true, nil)
	default:
		c.handler.Done(head.produce, nil, head.maybeSent, cause)
	}
}

// OldestPendingError returns how long the oldest unanswered request has been waiting, as an error, or nil if there is none.
func (c *Conn) OldestPendingError() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.mu.calls.empty() {
		return nil
	}
	if throttle := time.Until(c.mu.throttledUntil); throttle > 0 {
		return fmt.Errorf("%s is connected but is throttling requests for another %v: this client has exceeded a quota", c.address,
			throttle.Round(time.Millisecond))
	}
	oldest := c.mu.calls.at(c.mu.calls.head)
	return fmt.Errorf("%s is connected but has not responded to %s for %v; it may be overloaded, hung, or waiting for its replicas",
		c.address, oldest.name(), time.Since(oldest.queuedAt).Round(time.Millisecond))
}

// largeRequestBytes is the size from which on a request may be the reason why a broker closed the connection. No service is known to
// accept less.
const largeRequestBytes = 1_000_000

// connLostErrorLocked returns a ConnLostError with the oldest request that waits for a response.
func (c *Conn) connLostErrorLocked(err error) *ConnLostError {
	if bytes := c.mu.calls.largestInFlight(); bytes >= largeRequestBytes && isDisconnect(err) {
		err = fmt.Errorf("%w; a request of %d bytes was in flight: if the brokers' limit is lower, set omnibus.broker.request.size.max, "+
			"and max.request.size below it", err, bytes)
	}
	lost := &ConnLostError{Address: c.address, Err: err}
	if !c.mu.calls.empty() {
		oldest := c.mu.calls.at(c.mu.calls.head)
		lost.Request, lost.Waited = oldest.name(), time.Since(oldest.queuedAt)
	}
	return lost
}

func (c *call) name() string { return fmt.Sprintf("%s v%d", kmsg.NameForKey(c.key), c.version) }
