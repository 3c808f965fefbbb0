package broker

import (
	"encoding/binary"
	"fmt"
	"io"
	"net"
	"runtime"
	"time"
)

// readGrace is how long responses are still read after a write has failed. A broker that closes a connection may have answered
// older requests just before.
const readGrace = 500 * time.Millisecond

// smallBytes is the size up to which a request is copied into one piece, and written without notifying the scheduler (tcpConn).
// A larger write takes long enough that the scheduler should give its processor to other goroutines.
const smallBytes = 16 << 10

func (c *Conn) startWriting() { go c.writeLoop() }

// writeLoop sends the calls in order until the connection closes. It sleeps while there are none.
func (c *Conn) writeLoop() {
	returned := false
	defer func() { c.endWriteLoop(returned) }() // also runs if the application's net.Conn ends the goroutine
	for {
		next, ok := c.beginCall()
		if !ok {
			break
		}
		if !c.send(&next) {
			break
		}
	}
	returned = true
}

// send writes the call that was begun last, and reports whether the connection can be written to further.
func (c *Conn) send(next *call) bool {
	sent, err := c.write(next)
	c.counters.BytesOut.Add(sent)
	return c.endCall(sent > 0, err)
}

// directBytes is the size of a request that an empty socket accepts without blocking. Linux gives no socket less
// than 4,608 bytes.
const directBytes = 2 << 10

// canWriteDirectly reports whether writing the call to an empty socket neither blocks nor runs the application's code or Handler.Done.
func (c *Conn) canWriteDirectly(next *call) bool {
	return runtime.GOOS == "linux" && !c.gather && next.produce != nil && next.expectsResponse && next.produce.Wire.fitsInBytes(directBytes-len(c.cfg.ClientID))
}

// writeDirectly sends a call on the goroutine of Produce. Waking the write loop would also wake a thread, which costs a tenth of
// the CPU time when a caller waits for each record.
func (c *Conn) writeDirectly(next *call) {
	c.send(next)
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.mu.direct = false; c.mu.closed || !c.writerMustWaitLocked() {
		c.mu.sendable.Signal()
	}
}

// endWriteLoop tells the read loop that nothing more will be written. If a write did not return, it is unknown how much of it was
// sent.
func (c *Conn) endWriteLoop(returned bool) {
	defer c.onLoopExit()
	c.mu.Lock()
	defer c.mu.Unlock()
	if !returned {
		if c.mu.calls.begun > c.mu.calls.written {
			c.mu.calls.at(c.mu.calls.begun - 1).maybeSent = true
		}
		c.handleWriteErrorLocked(errGoexit)
	}
	c.mu.writeEnded = true
	c.mu.writeReturned.Signal()
}

// beginCall waits for the next call to send.
func (c *Conn) beginCall() (next call, ok bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for c.mu.direct || c.writerMustWaitLocked() && !c.mu.closed {
		c.mu.sendable.Wait()
	}
	if c.mu.closed {
		return call{}, false
	}
	return c.beginCallLocked(), true
}

// beginCallLocked begins the next call. It assigns correlation ids, so that they ascend on the wire. The write gets the deadline of
// the call, so that it cannot block for longer than the request may take, even if the read loop is held up in the handler. The
// deadline is set under the lock because a response may move it.
func (c *Conn) beginCallLocked() call {
	slot := c.mu.calls.at(c.mu.calls.begun)
	slot.id = c.nextCorrelationIDLocked()
	c.mu.calls.begun++
	c.socket.SetWriteDeadline(slot.deadline) // fails only on a closed socket, as the write will
	return *slot
}

func (c *Conn) nextCorrelationIDLocked() int32 {
	id := c.mu.nextID
	c.mu.nextID = (id + 1) & 0x7fffffff
	return id
}

// write sends one call and returns how many of its bytes the socket accepted.
func (c *Conn) write(next *call) (sent int64, err error) {
	if err := c.encodeCall(next); err != nil {
		return 0, err
	}
	total := int64(0)
	for _, piece := range c.out {
		total += int64(len(piece))
	}
	c.mu.Lock()
	c.mu.sent += total
	slot := c.mu.calls.at(c.mu.calls.begun - 1)
	slot.bytes, slot.end = total, c.mu.sent
	c.mu.Unlock()
	sent, err = c.writeBuffers()
	for err != nil && isTimeout(err) && time.Since(next.deadline) > suspendThreshold && sent < total && !c.gather { // as in handleReadTimeout
		next.deadline = time.Now().Add(c.cfg.requestTimeout())
		c.socket.SetWriteDeadline(next.deadline)
		var more int64
		more, err = c.writeBuffers()
		sent += more
	}
	if err == nil && sent != total {
		err = io.ErrShortWrite
	}
	return sent, err
}

// writeBuffers writes out, and leaves in it what the socket did not accept. A single piece needs no writev.
func (c *Conn) writeBuffers() (int64, error) {
	isSmall := len(c.out) == 1 && len(c.out[0]) <= smallBytes
	if c.tlsWriter != nil && !isSmall {
		return c.tlsWriter.writePieces(&c.out)
	}
	if len(c.out) != 1 {
		return c.out.WriteTo(c.socket)
	}
	n, err := c.socket.Write(c.out[0])
	c.out[0] = c.out[0][max(n, 0):] // an application's net.Conn may pass on the -1 of a system call
	return int64(n), err
}

// encodeCall encodes the call into out. If a request cannot be encoded, for instance because it has 2 GiB, the connection ends as
// after a failed write. The request cannot simply fail alone, because its outcome would be reported before those of older
// requests.
func (c *Conn) encodeCall(next *call) (err error) {
	if next.control != nil {
		binary.BigEndian.PutUint32(next.control.frame[correlationIDOffset:], uint32(next.id))
		c.out = net.Buffers{next.control.frame}
		return nil
	}
	c.handler.BeforeWrite(next.produce)
	request := &next.produce.Wire
	request.Version, request.CorrelationID, request.ClientID = next.version, next.id, c.cfg.ClientID
	mustJoin := c.gather && c.tlsWriter == nil
	c.out, err = c.encoder.Encode(request, mustJoin || request.fitsInBytes(smallBytes))
	return err
}

// endCall records the result of the call that was begun last, and reports whether the write loop may continue.
func (c *Conn) endCall(touched bool, err error) bool {
	c.mu.Lock()
	slot := c.mu.calls.at(c.mu.calls.begun - 1)
	slot.maybeSent = touched
	if err != nil {
		c.handleWriteErrorLocked(err)
		c.mu.Unlock()
		return false
	}
	c.counters.Requests.Add(1)
	if !slot.expectsResponse {
		c.mu.unconfirmed = unconfirmedWrite{seq: c.mu.calls.written, at: time.Now()}
	}
	c.mu.calls.written++
	report := !c.mu.reporting && c.mu.calls.headIsWrittenAcks0()
	c.mu.reporting = c.mu.reporting || report
	c.mu.writeReturned.Signal()
	c.mu.Unlock()
	if report {
		c.reportAcks0()
	}
	return true
}

// handleWriteErrorLocked rejects further requests and gives the read loop a short time to read responses that have already come. The
// read loop then closes the socket.
func (c *Conn) handleWriteErrorLocked(err error) {
	grace := readGrace
	if isTimeout(err) {
		err, grace = timeoutError("the socket is not accepting writes"), 0
	} else if isDisconnect(err) && c.mu.unconfirmed.isRecent(time.Now()) {
		err = fmt.Errorf("%w: %w", ErrClosedAfterAcks0, err)
	}
	c.closeLocked(c.connLostErrorLocked(err))
	c.mu.readDeadline = time.Time{}
	c.setReadDeadlineLocked(time.Now().Add(grace))
}

// reportAcks0 reports the outcome of the acks=0 requests at the head of the queue, which are done once they are written. The
// caller must have set reporting; reportAcks0 clears it.
func (c *Conn) reportAcks0() {
	for done, ok := c.popAcks0(); ok; done, ok = c.popAcks0() {
		c.handler.Done(done.produce, nil, true, nil)
	}
}

func (c *Conn) popAcks0() (done call, ok bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.mu.calls.headIsWrittenAcks0() {
		return c.mu.calls.pop(), true
	}
	c.mu.reporting = false
	return call{}, false
}
