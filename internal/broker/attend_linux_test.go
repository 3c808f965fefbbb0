package broker

import (
	"context"
	"errors"
	"net"
	"runtime"
	"strings"
	"testing"
	"time"
)

// restingConn is a connection on a real socket whose read loop rests until the test ends the rest.
type restingConn struct {
	*Conn
	t      *testing.T
	told   *recorder
	broker *scriptedBroker // played by the test
}

func newRestingConn(t *testing.T) *restingConn {
	brokers := make(chan *scriptedBroker, 1)
	conn, err := Connect(t.Context(), &Config{RequestTimeout: time.Hour}, loopback(t, func(conn net.Conn) {
		b := &scriptedBroker{t: t, conn: conn}
		b.handshake()
		brokers <- b
		b.ignore()
	}))
	if err != nil {
		t.Fatal(err)
	}
	c := &restingConn{Conn: conn, t: t, told: newRecorder(), broker: <-brokers}
	c.Start(c.told)
	t.Cleanup(func() {
		c.Close(nil)
		c.told.cause()
	})
	for range 10_000 {
		if c.prolongRest() {
			return c
		}
		c.broker.answer(c.ask(), produced(0))
		c.Attend(t.Context())
		<-c.told.told
		runtime.Gosched()
	}
	t.Fatal("the read loop never rests")
	return nil
}

// prolongRest reports whether the read loop rests, and stops the timer of the rest.
func (c *restingConn) prolongRest() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.mu.rest.open && c.mu.rest.timer.Stop()
}

// ask sends an attended request, and returns it as the broker has read it.
func (c *restingConn) ask() ask {
	r := request(-1, 10)
	r.Attended = true
	mustProduce(c.t, c.Conn, r)
	return c.broker.read()
}

// attend calls Attend on another goroutine, and returns when that reads the socket.
func (c *restingConn) attend(ctx context.Context) (answered <-chan bool) {
	result := make(chan bool, 1)
	go func() { result <- c.Attend(ctx) }()
	for taken := false; !taken && len(result) == 0; runtime.Gosched() {
		c.mu.Lock()
		taken = c.mu.rest.taken
		c.mu.Unlock()
	}
	return result
}

// acknowledged checks the next outcome.
func (c *restingConn) acknowledged(offset int64, byCaller bool) {
	c.t.Helper()
	if o := <-c.told.told; o.err != nil || o.offset != offset || o.request.ReadByCaller != byCaller {
		c.t.Fatalf("%v, read by the caller: %v; want offset %d, %v", o, o.request.ReadByCaller, offset, byCaller)
	}
}

func TestACallerReadsItsResponsesWhileTheReadLoopRests(t *testing.T) {
	c := newRestingConn(t)
	for offset := range int64(3) {
		c.broker.answer(c.ask(), produced(offset))
		if !c.Attend(t.Context()) {
			t.Fatal("Attend read nothing")
		}
		c.acknowledged(offset, true)
	}
}

func TestARequestThatNobodyAttendsEndsTheRest(t *testing.T) {
	c := newRestingConn(t)
	mustProduce(t, c.Conn, request(-1, 10))
	c.broker.answer(c.broker.read(), produced(1))
	c.acknowledged(1, false)
}

func TestTheReadLoopReadsTheResponseAfterTheCallers(t *testing.T) {
	c := newRestingConn(t)
	first := c.ask()
	answered := c.attend(t.Context())
	mustProduce(t, c.Conn, request(-1, 10))
	c.broker.write(append(frameFor(first, produced(1)), frameFor(c.broker.read(), produced(2))...))
	<-answered
	c.acknowledged(1, true)
	c.acknowledged(2, false)
}

func TestASecondCallerLeavesItsResponseToTheReadLoop(t *testing.T) {
	c := newRestingConn(t)
	c.told.onDone = func(r *ProduceCall) {
		if r.ReadByCaller { // the first caller still has the socket
			c.broker.answer(c.ask(), produced(2))
			if c.Attend(t.Context()) {
				t.Error("two callers read at once")
			}
		}
	}
	c.broker.answer(c.ask(), produced(1))
	c.Attend(t.Context())
	c.acknowledged(1, true)
	c.acknowledged(2, false)
}

func TestTheReadLoopFinishesAResponseThatTheCallerGaveUpOn(t *testing.T) {
	for _, end := range []string{"context", "rest"} {
		for _, arrived := range []int{0, 2, 10} {
			c := newRestingConn(t)
			c.progress = nil // its looks would end the wait too
			c.mu.Lock()
			c.mu.armed = time.Time{}
			c.mu.Unlock()
			frame := frameFor(c.ask(), produced(1))
			c.broker.write(frame[:arrived])
			ctx, cancel := context.WithCancel(t.Context())
			answered := c.attend(ctx)
			if end == "rest" {
				c.mu.rest.timer.Reset(0)
			} else {
				cancel()
			}
			if <-answered {
				t.Fatalf("Attend read a response from %d bytes", arrived)
			}
			cancel()
			c.broker.write(frame[arrived:])
			c.acknowledged(1, false)
		}
	}
}

func TestALargeResponseIsLeftToTheReadLoop(t *testing.T) {
	c := newRestingConn(t)
	response := produced(1)
	response.Topics[0].Partitions[0].ErrorMessage = new(strings.Repeat("x", bufferBytes))
	c.broker.answer(c.ask(), response)
	if c.Attend(t.Context()) {
		t.Error("Attend read a response that may block")
	}
	c.acknowledged(1, false)
}

func TestAFailureThatACallerFindsEndsTheConnection(t *testing.T) {
	for name, test := range map[string]struct {
		fail func(c *restingConn, a ask)
		want func(error) bool
	}{
		"the broker hangs up": {func(c *restingConn, _ ask) { c.broker.conn.Close() }, isDisconnect},
		"the response is another's": {
			func(c *restingConn, a ask) { c.broker.answer(ask{version: a.version, id: a.id + 1}, produced(1)) },
			func(err error) bool { return errors.Is(err, ErrProtocol) },
		},
		"the response is cut short": {
			func(c *restingConn, a ask) { c.broker.write(withLength(frameFor(a, produced(1))[:12])) },
			func(err error) bool { return errors.Is(err, ErrProtocol) },
		},
		"Close": {func(c *restingConn, _ ask) { c.Close(nil) }, func(err error) bool { return errors.Is(err, ErrClosed) }},
	} {
		t.Run(name, func(t *testing.T) {
			c := newRestingConn(t)
			a := c.ask()
			answered := c.attend(t.Context())
			test.fail(c, a)
			<-answered
			if o := <-c.told.told; !o.written || !test.want(o.err) || !test.want(c.told.cause()) {
				t.Errorf("%v; closed by %v", o, c.told.cause())
			}
		})
	}
}

func TestTheEndOfAnIdleConnectionIsNoticedAfterTheRest(t *testing.T) {
	c := newRestingConn(t)
	c.broker.conn.Close()
	c.mu.rest.timer.Reset(0)
	if err := c.told.cause(); !errors.Is(err, ErrPeerClosed) {
		t.Errorf("closed by %v", err)
	}
}

func TestNoRequestIsWrittenToAConnectionThatEndedDuringTheRest(t *testing.T) {
	c := newRestingConn(t)
	c.broker.conn.Close()
	for !hasEnded(c.socket) {
		runtime.Gosched()
	}
	if c.Produce(request(-1, 10)) {
		t.Error("the request was accepted")
	}
	if err := c.told.cause(); !errors.Is(err, ErrPeerClosed) {
		t.Errorf("closed by %v", err)
	}
}
