package nullack

import (
	"bufio"
	"encoding/binary"
	"fmt"
	"io"
	"net"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// bufferBytes is the size of the read buffer. It is large enough to read several requests with one system call, and small
// compared with the caches.
const bufferBytes = 256 << 10

// requestBytesMax is the largest Produce request, the default of Kafka's socket.request.max.bytes. controlBytesMax is the
// largest other request.
const (
	requestBytesMax = 100 << 20
	controlBytesMax = 1 << 20
)

// session is one connection. Only its goroutine uses the fields.
type session struct {
	broker *Broker
	conn   net.Conn
	in     requestReader
	out    []byte           // the response under construction
	late   *responseDelayer // nil if responses are sent at once
	idleAt time.Time        // when the Produce requests so far have had their turns
}

func newSession(b *Broker, conn net.Conn) *session {
	s := &session{broker: b, conn: conn, in: requestReader{in: bufio.NewReaderSize(conn, bufferBytes)}}
	if b.responseDelay > 0 || b.requestTime > 0 {
		s.late = &responseDelayer{conn: conn, responses: make(chan delayedResponse, unansweredMax)}
	}
	return s
}

// serve responds to requests until the connection ends or a request is not supported.
func (s *session) serve() {
	if s.late != nil {
		var writer sync.WaitGroup
		writer.Go(s.late.writeLoop)
		defer writer.Wait()
		defer close(s.late.responses)
	}
	for {
		size, ok := s.in.begin()
		if !ok || size > requestBytesMax {
			return
		}
		key, version, correlation := s.in.int16(), s.in.int16(), s.in.int32()
		s.in.string(false) // the client id never has the compact encoding
		s.out = append(s.out[:0], 0, 0, 0, 0)
		s.out = binary.BigEndian.AppendUint32(s.out, uint32(correlation))
		var err error
		if key == kmsg.Produce.Int16() {
			err = s.handleProduce(version, size)
		} else {
			err = s.handleControlRequest(key, version)
		}
		if err != nil {
			return
		}
	}
}

// takeTurn returns the time until the response to a Produce request that has just been read.
func (s *session) takeTurn() time.Duration {
	if s.broker.requestTime == 0 {
		return s.broker.responseDelay
	}
	now := time.Now()
	wait := max(s.idleAt.Sub(now), 0) + s.broker.requestTime
	s.idleAt = now.Add(wait)
	return wait + s.broker.responseDelay
}

// writeResponse sends the response in out, after the given time.
func (s *session) writeResponse(after time.Duration) error {
	binary.BigEndian.PutUint32(s.out, uint32(len(s.out)-4))
	if s.late != nil {
		s.late.enqueue(s.out, after)
		return nil
	}
	_, err := s.conn.Write(s.out)
	return err
}

// handleControlRequest responds to a request other than Produce. These are rare, so that the general decoder of kmsg is fast enough.
func (s *session) handleControlRequest(key, version int16) error {
	request := kmsg.RequestForKey(key)
	if request == nil || version > request.MaxVersion() || s.in.left > controlBytesMax {
		return fmt.Errorf("request %d, version %d, of %d bytes", key, version, s.in.left)
	}
	request.SetVersion(version)
	s.in.skipTags(request.IsFlexible())
	body := make([]byte, s.in.left)
	if _, err := io.ReadFull(s.in.in, body); err != nil {
		return err
	}
	s.in.left = 0
	if err := request.ReadFrom(body); err != nil {
		return err
	}
	response := s.broker.handleControlRequest(request)
	if response == nil {
		return fmt.Errorf("request %d is not served", key)
	}
	response.SetVersion(version)
	if response.IsFlexible() && key != kmsg.ApiVersions.Int16() {
		s.out = append(s.out, 0) // the tags of the header, which only ApiVersions lacks
	}
	s.out = response.AppendTo(s.out)
	return s.writeResponse(0)
}
