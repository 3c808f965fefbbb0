package broker

import (
	"bufio"
	"cmp"
	"crypto/tls"
	"net"
	"sync"
)

const (
	tlsRecordBytes = 16 << 10
	corkBytes      = 256 << 10 // stays in the processor's cache
)

// tlsWriter writes large requests to a TLS connection. crypto/tls makes a record of each piece, and a system call for each record. So
// small pieces are joined above TLS, and records below it. The buffers are made for the first large request.
type tlsWriter struct {
	secured *tls.Conn
	below   *corkedConn
	above   *bufio.Writer
}

// writePieces writes and consumes the pieces. After an error, the socket may have got fewer bytes than it returns.
func (w *tlsWriter) writePieces(pieces *net.Buffers) (int64, error) {
	if w.above == nil {
		w.above = bufio.NewWriterSize(w.secured, tlsRecordBytes)
	}

	w.below.cork()
	n, err := pieces.WriteTo(w.above)
	return n, cmp.Or(err, w.above.Flush(), w.below.uncork())
}

// corkedConn is a connection that collects writes between cork and uncork.
type corkedConn struct {
	net.Conn
	mu struct {
		sync.Mutex // TLS also writes while it reads
		corked     bool
		buffer     *bufio.Writer
	}
}

func (c *corkedConn) Write(p []byte) (int, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.mu.corked {
		return c.mu.buffer.Write(p)
	}
	return c.Conn.Write(p)
}

func (c *corkedConn) cork() {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.mu.buffer == nil {
		c.mu.buffer = bufio.NewWriterSize(c.Conn, corkBytes)
	}
	c.mu.corked = true
}

func (c *corkedConn) uncork() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.mu.corked = false
	return c.mu.buffer.Flush()
}
