package broker

import (
	"errors"
	"fmt"
	"time"
)

func (c *Conn) startReading() { go c.readLoop() }

// readLoop reads responses and settles their calls until the connection fails or closes.
func (c *Conn) readLoop() {
	var err error
	defer func() { c.readingEnded(err) }() // also runs if the application's net.Conn ends the goroutine
	for err == nil {
		err = c.readResponse()
	}
}

// readingEnded closes the connection because of err. err is nil if the goroutine of the read loop was ended.
func (c *Conn) readingEnded(err error) {
	defer c.loopEnded()
	if err == nil {
		err = errExited
	}
	c.mu.Lock()
	c.closeLocked(c.readCauseLocked(err))
	c.mu.Unlock()
	c.frames.Drop()
	c.transport.Close()
}

// errExited is the error of a connection whose goroutine was ended by the application's code.
var errExited = errors.New("the application's code, such as the net.Conn of Config.Dial, ended the goroutine that it ran on " +
	"(runtime.Goexit, as testing.T.FailNow does)")

func (c *Conn) readResponse() error {
	if err := c.frames.Wait(); err != nil {
		return err
	}
	seq, asked, err := c.asked()
	if err != nil {
		return err
	}
	frame, err := c.frames.Take(dueAnswer{
		limitBytes: asked.responseLimit, id: asked.id,
		kept: asked.control != nil, // kmsg refers to the frame
	})
	if err != nil {
		return err
	}
	return c.settle(seq, asked, frame)
}

// asked returns the call that the next response must belong to.
func (c *Conn) asked() (seq uint64, asked call, err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	seq, ok := c.mu.calls.oldestAsked()
	if !ok {
		return 0, call{}, protocolError("the broker sent bytes that no request asked for")
	}
	return seq, *c.mu.calls.at(seq), nil
}

// settle reports the outcome of an answered call. If the response cannot be parsed, settle returns an error, and the call is
// settled when the connection ends, because the broker has received the request.
func (c *Conn) settle(seq uint64, asked call, frame []byte) error {
	answeredAt := time.Now()
	if err := c.parse(&asked, frame); err != nil {
		return protocolError("answer to %s: %v", asked.name(), err)
	}
	if err := c.takeWritten(seq, answeredAt, c.throttle(&asked)); err != nil {
		return err
	}
	c.counters.Responses.Add(1)
	c.counters.AnsweredAt.Store(answeredAt.UnixNano())
	c.answered = true
	if asked.control != nil {
		asked.control.done <- nil
		if refusal := c.renewalRefused(&asked); refusal != nil {
			return refusal
		}
	} else {
		asked.produce.AnsweredAt = answeredAt
		c.handler.Done(asked.produce, &c.response, true, nil)
	}
	c.tellAcksNone()
	return nil
}

func (c *Conn) parse(asked *call, frame []byte) error {
	if asked.control != nil {
		return asked.control.parse(frame)
	}
	body, err := behindHeader(asked.version >= produceFlexible, frame)
	if err != nil {
		return err
	}
	c.response.PartitionsMax = asked.produce.partitions()
	if err := c.response.Parse(asked.version, body); err != nil {
		return err
	}
	return asked.produce.checkAnswer(asked.version, &c.response)
}

// takeWritten waits until the write loop has finished writing an answered call. That is the time until the write loop returns
// from the system call that sent the request. Then it removes the call from the queue and sets telling, which allows this loop to
// report outcomes. By then the call is the head of the queue: only acks=0 requests can have been before it, and each of these is
// reported by the loop that sees it become the head.
func (c *Conn) takeWritten(seq uint64, now time.Time, silence time.Duration) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	for c.mu.calls.written <= seq {
		if c.mu.writeEnded {
			return protocolError("the broker answered a request before it had all of it")
		}
		c.mu.writeReturned.Wait()
	}
	c.mu.unheard.answered(seq)
	c.mu.reread = false
	c.mu.telling = true
	if answered := c.mu.calls.pop(); !answered.renewal {
		c.mu.lastUsed = now.Add(silence)
	}
	c.mu.drained = c.mu.calls.empty()
	if silence > 0 {
		c.silenceLocked(now, silence)
	}
	return nil
}

// incoming reads from the socket for the frameReader.
type incoming struct{ *Conn }

// Read reads from the socket. If the read deadline has fired too early, it is set anew and Read continues. Before Start, the
// deadline is the handshake's.
func (c incoming) Read(p []byte) (int, error) {
	for {
		n, err := c.socket.Read(p)
		c.counters.BytesIn.Add(int64(n))
		if n > 0 {
			return n, nil // if there was an error too, the next read returns it again
		}
		if isTimeout(err) && c.loops.Load() > 0 {
			if err = c.readTimedOut(); err == nil {
				continue
			}
		}
		return 0, err
	}
}

// pauseLeast is the delay of a deadline from which on the process counts as having been suspended, alone or with its machine.
// Then responses that came in the meantime are read first.
const pauseLeast = 100 * time.Millisecond

// readTimedOut is called when the read deadline has fired. It returns nil if no request has timed out and a new deadline is set.
func (c *Conn) readTimedOut() error {
	now := time.Now()
	c.mu.Lock()
	defer c.mu.Unlock()
	late := !c.mu.armed.IsZero() && now.Sub(c.mu.armed) > pauseLeast && !c.mu.reread
	c.mu.armed = time.Time{}
	if c.mu.closed {
		return c.mu.cause
	}
	if !c.mu.calls.empty() {
		c.lookLocked(now)
	}
	first := c.mu.calls.earliest()
	switch {
	case late:
		c.mu.reread = true
		c.armLocked(now.Add(answersGrace))
		return nil
	case first != nil && now.Before(first.deadline):
		c.armLocked(c.wakeAt(now, first.deadline))
		return nil
	case first != nil:
		return timeoutError("no answer to %s (correlation id %d) within %v", first.name(), first.id,
			now.Sub(first.queuedAt).Round(time.Millisecond))
	case c.cfg.Idle <= 0:
		return c.socket.SetReadDeadline(time.Time{})
	case now.Before(c.mu.lastUsed.Add(c.cfg.Idle)):
		c.armLocked(c.mu.lastUsed.Add(c.cfg.Idle))
		return nil
	}
	c.closeLocked(ErrIdle) // under the lock, so that no request is accepted in between
	return ErrIdle
}

// readCauseLocked returns the reason for closing the connection after the read loop ended with err.
func (c *Conn) readCauseLocked(err error) error {
	// The broker may refuse a request before the write loop has returned from sending it.
	refused := isDisconnect(err) && (c.mu.unheard.recent(time.Now()) || c.mu.calls.writesAcksNone())
	if c.mu.calls.empty() && !refused && !errors.Is(err, ErrProtocol) && !LoginRefused(err) {
		return fmt.Errorf("%w: %w", ErrPeerClosed, err)
	}
	switch {
	case refused:
		err = fmt.Errorf("%w: %w", ErrUnheard, err)
	case isDisconnect(err) && !c.answered && c.cfg.SASL == nil:
		err = fmt.Errorf("the broker closed the connection at the first request: %w; its listener may want SASL "+
			"(security.protocol=SASL_SSL or SASL_PLAINTEXT)", err)
	case isDisconnect(err):
		err = fmt.Errorf("the broker closed the connection: %w", err)
	}
	return c.lostLocked(err)
}

func timeoutError(format string, args ...any) error {
	return fmt.Errorf("%w: %s", ErrRequestTimeout, fmt.Sprintf(format, args...))
}
