package kafkaapi

import (
	"bufio"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/agent/intake"
)

const (
	// requestBytesMax is Kafka's default for socket.request.max.bytes. A request is read one batch at a time.
	requestBytesMax = 100 << 20
	// inFlightMax limits the requests of a connection that wait for their responses. Further ones stay in the socket.
	inFlightMax = 8
	// lingerTimeout is how long a client gets to read its last responses.
	lingerTimeout = 250 * time.Millisecond
)

// conn is the reading half of a connection.
type conn struct {
	*Server
	stopping context.Context
	socket   net.Conn
	in       *bufio.Reader
	clientID string
	rejected rejectedBatches
}

// response is what remains to be done for a request.
type response struct {
	receipts    []intake.Receipt
	correlation int32
	flexible    bool          // the header has tagged fields
	body        kmsg.Response // nil if there is none to send
}

// ServeConn serves one connection until it ends or ctx does, and closes it.
func (s *Server) ServeConn(ctx context.Context, socket net.Conn) {
	defer socket.Close()
	defer context.AfterFunc(ctx, func() { socket.SetReadDeadline(time.Now()) })()
	c := &conn{Server: s, stopping: ctx, socket: socket, in: bufio.NewReader(socket), rejected: make(rejectedBatches)}
	responses, responded := make(chan response, inFlightMax), make(chan struct{})
	go func() {
		defer s.Recover()
		defer close(responded)
		s.respond(socket, responses)
	}()
	err := c.readRequests(responses)
	close(responses)
	<-responded
	if !isDisconnect(err) && ctx.Err() == nil {
		s.Store.Log.Warn("closed a Kafka connection", "client", c.clientID, "address", socket.RemoteAddr(), "error", err)
	}
	drainInput(socket)
}

// readRequests returns the error that ends the connection.
func (c *conn) readRequests(responses chan<- response) error {
	for {
		c.setTimeout(intake.IdleTimeout)
		if _, err := c.in.Peek(1); err != nil {
			return io.EOF
		}
		c.setTimeout(intake.TransferTimeout)
		var r response
		err := c.readRequest(&r)
		responses <- r // also after an error, for its receipts
		if err != nil {
			return err
		}
	}
}

func (c *conn) readRequest(r *response) (err error) {
	in := &requestReader{in: c.in, remaining: 4}
	size := in.int32()
	if in.err == nil && (size < 0 || size > requestBytesMax) {
		return fmt.Errorf("the request claims %d bytes, and the limit is %d: this port serves the Kafka protocol, without TLS", size, requestBytesMax)
	}
	in.remaining = int(size)
	key, version := kmsg.Key(in.int16()), in.int16()
	r.correlation, c.clientID = in.int32(), in.string()
	if in.err != nil {
		return in.err
	}
	r.body, err = c.handleRequest(key, version, in, r)
	return err
}

func (c *conn) setTimeout(d time.Duration) {
	c.socket.SetReadDeadline(time.Now().Add(d))
	if c.stopping.Err() != nil { // checked second, so that the deadline of the shutdown is never overwritten
		c.socket.SetReadDeadline(time.Now())
	}
}

// respond writes each response when the disk has its request. After an error it closes the socket, so the client retries.
func (s *Server) respond(socket net.Conn, responses <-chan response) {
	var out []byte
	for r := range responses {
		for _, receipt := range r.receipts {
			if err := receipt.WaitDurable(); err != nil {
				s.Store.Log.Error("closed a Kafka connection: its request may not be on disk", "address", socket.RemoteAddr(), "error", err)
				socket.Close()
			}
		}
		if r.body == nil {
			continue
		}
		out = binary.BigEndian.AppendUint32(append(out[:0], 0, 0, 0, 0), uint32(r.correlation))
		if r.flexible {
			out = append(out, 0)
		}
		out = r.body.AppendTo(out)
		binary.BigEndian.PutUint32(out, uint32(len(out)-4))
		socket.SetWriteDeadline(time.Now().Add(intake.TransferTimeout))
		if _, err := socket.Write(out); err != nil {
			socket.Close()
		}
	}
}

// drainInput reads the client's remaining input. Closing a socket with unread input resets it, which can discard the responses.
func drainInput(socket net.Conn) {
	if half, ok := socket.(interface{ CloseWrite() error }); ok && half.CloseWrite() == nil {
		socket.SetReadDeadline(time.Now().Add(lingerTimeout))
		io.Copy(io.Discard, socket)
	}
}

// isDisconnect reports whether an error only means that the connection has ended.
func isDisconnect(err error) bool {
	failure, network := errors.AsType[*net.OpError](err)
	return errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) || network && !failure.Timeout()
}
