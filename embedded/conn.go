package embedded

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"sync"
	"sync/atomic"
	"time"
)

const (
	// idleMax is the time after which a connection without requests is closed, like Kafka's connections.max.idle.ms.
	idleMax = 10 * time.Minute
	// frameTime and frameTimePerMiB bound the time in which a request must arrive after its first byte.
	frameTime       = 30 * time.Second
	frameTimePerMiB = time.Second
	// writeTimeMax bounds the time in which a client must read an answer.
	writeTimeMax = time.Minute
	// outstandingMax is the number of requests of one connection between their head and their answer: kfake processes one, has
	// read another, and reads the head of a third.
	outstandingMax = 4
	// answerHeadBytes is the length of the size and the correlation id at the start of every answer.
	answerHeadBytes = 8
)

// outstanding is a request whose answer has not been written yet.
type outstanding struct {
	correlation  [4]byte
	key, version int16
}

// filterConn passes on valid frames and closes the connection at the first invalid one. It buffers only the beginning of a
// frame. Before it sends an answer, it lets the server finish the work that must be done first.
type filterConn struct {
	net.Conn
	server *server
	wrote  atomic.Pointer[time.Time] // time of the connection's last Produce request, or of its start

	// The reading goroutine owns these fields.
	head     head
	ahead    []byte // bytes of the frame that were read, and are still to be passed on
	bodyLeft uint32 // number of bytes of the frame that are still to be read from the socket

	mu struct {
		sync.Mutex
		held     int64 // the frame's share of server.memory
		requests [outstandingMax]outstanding
		next     int
	}
}

// Read passes on bytes of the current frame. Before a new frame it first checks that frame's head.
func (c *filterConn) Read(p []byte) (int, error) {
	if len(c.ahead) == 0 && c.bodyLeft == 0 {
		if err := c.nextFrame(); err != nil {
			c.free()
			c.server.dropped(c.Conn, err)
			return 0, err
		}
	}
	if len(c.ahead) > 0 {
		n := copy(p, c.ahead)
		c.ahead = c.ahead[n:]
		return n, nil
	}
	if uint32(len(p)) > c.bodyLeft {
		p = p[:c.bodyLeft]
	}
	n, err := c.Conn.Read(p)
	c.bodyLeft -= uint32(n)
	if err != nil {
		c.free() // here too, because Close may have been called before hold
	}
	if errors.Is(err, os.ErrDeadlineExceeded) {
		c.server.dropped(c.Conn, c.errLate(c.bodyLeft))
	}
	return n, err
}

// nextFrame reads and checks the head of the next frame. It releases the memory of the previous frame, which has been passed
// on.
func (c *filterConn) nextFrame() error {
	c.ahead = nil
	c.free()
	c.SetReadDeadline(time.Now().Add(idleMax))
	n, err := io.ReadAtLeast(c.Conn, c.head[:sizeBytes], 1)
	if err != nil {
		return err
	}
	c.SetReadDeadline(time.Now().Add(frameTime))
	if err := c.readHead(n, sizeBytes); err != nil {
		return err
	}
	if err := checkSize([sizeBytes]byte(c.head[:])); err != nil {
		return err
	}
	if err := c.readHead(sizeBytes, headBytes); err != nil {
		return err
	}
	if err := c.server.known.check(&c.head); err != nil {
		return err
	}
	if err := c.hold(); err != nil {
		return err
	}
	size := c.head.size()
	c.SetReadDeadline(time.Now().Add(frameTime + time.Duration(size>>20)*frameTimePerMiB))
	if err := c.readAhead(); err != nil {
		return err
	}
	if c.head.key() == keyProduce {
		c.wrote.Store(new(time.Now()))
		c.server.producedBytes.Add(int64(size))
	}
	c.expectAnswer()
	return nil
}

// readAhead reads the first bytes of the frame's body, before kfake sees the size and allocates as much. The buffer grows with
// the bytes that arrive, so a size that is only claimed costs no memory.
func (c *filterConn) readAhead() error {
	ahead, bodyLeft := c.head[:], c.head.size()-(headBytes-sizeBytes)
	if want := c.head.aheadBytes(); want > 0 {
		begun, err := io.ReadAll(io.MultiReader(bytes.NewReader(ahead), io.LimitReader(c.Conn, int64(want))))
		ahead, bodyLeft = begun, bodyLeft-uint32(len(begun)-headBytes)
		switch {
		case errors.Is(err, os.ErrDeadlineExceeded):
			return c.errLate(bodyLeft)
		case err != nil:
			return err
		case len(begun) < headBytes+want:
			return io.ErrUnexpectedEOF
		}
	}
	c.ahead, c.bodyLeft = ahead, bodyLeft
	return nil
}

// errLate returns the error for a frame whose time ran out while bytes were missing.
func (c *filterConn) errLate(missing uint32) error {
	return fmt.Errorf("%w: %d bytes of a frame of %d did not come in time", errNotKafka, missing, c.head.size())
}

// readHead reads the bytes of the head between two positions.
func (c *filterConn) readHead(from, to int) error {
	_, err := io.ReadFull(c.Conn, c.head[from:to])
	if errors.Is(err, os.ErrDeadlineExceeded) {
		return fmt.Errorf("%w: it began and did not go on", errNotKafka)
	}
	return err
}

// hold reserves memory for the frame. If other connections' frames use too much, it waits for them.
func (c *filterConn) hold() error {
	cost := c.head.cost()
	if !c.server.memory.take(cost, frameTime, c.server.closed) {
		return fmt.Errorf("%w for now: %d bytes, and other connections' requests hold the memory", errNotKafka, c.head.size())
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.mu.held = cost
	return nil
}

// free releases the frame's memory.
func (c *filterConn) free() {
	c.mu.Lock()
	held := c.mu.held
	c.mu.held = 0
	c.mu.Unlock()
	c.server.memory.give(held)
}

// expectAnswer notes the request whose head was just read.
func (c *filterConn) expectAnswer() {
	request := outstanding{correlation: c.head.correlation(), key: c.head.key(), version: c.head.version()}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.mu.requests[c.mu.next%outstandingMax] = request
	c.mu.next++
}

// requestOf returns the request with this correlation id. Answers arrive in the order of requests, but some requests have no
// answer.
func (c *filterConn) requestOf(correlation [4]byte) (outstanding, bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for i := max(c.mu.next-outstandingMax, 0); i < c.mu.next; i++ {
		if request := c.mu.requests[i%outstandingMax]; request.correlation == correlation {
			return request, true
		}
	}
	return outstanding{}, false
}

// Write sends an answer, unless the disk has failed: after that, no answer may claim that something was written. kfake passes
// each answer in one call.
func (c *filterConn) Write(p []byte) (int, error) {
	answer := p
	if len(p) >= answerHeadBytes {
		if request, ok := c.requestOf([4]byte(p[sizeBytes:])); ok {
			c.server.beforeAnswer(request, p[answerHeadBytes:])
			answer = corrected(request, p)
		}
	}
	if err := c.server.failure(); err != nil {
		return 0, err
	}
	c.SetWriteDeadline(time.Now().Add(writeTimeMax))
	if n, err := c.Conn.Write(answer); err != nil {
		return min(n, len(p)), err
	}
	return len(p), nil
}

// Close closes the connection and removes it from the server.
func (c *filterConn) Close() error {
	c.server.forget(c)
	defer c.free()
	return c.Conn.Close()
}
