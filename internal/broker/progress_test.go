package broker

import (
	"context"
	"errors"
	"io"
	"net"
	"testing"
	"testing/synctest"
	"time"
)

// answersAfter returns a broker that responds to its only request after the given time.
func answersAfter(wait time.Duration) func(b *scriptedBroker) {
	return func(b *scriptedBroker) {
		b.handshake()
		a := b.read()
		select {
		case <-time.After(wait):
			b.answer(a, produced(7))
			b.ignore()
		case <-b.t.Context().Done():
		}
	}
}

func TestARequestDoesNotTimeOutWhileItsBytesMove(t *testing.T) {
	for stopsAfter, delivered := range map[time.Duration]bool{90 * time.Second: true, 20 * time.Second: false} {
		synctest.Test(t, func(t *testing.T) {
			c, r, began := connect(t, scripted(t, answersAfter(100*time.Second))), newRecorder(), time.Now()
			c.progress = func() tcpProgress {
				return tcpProgress{acked: int64(min(time.Since(began), stopsAfter) / time.Millisecond)}
			}
			c.Start(r)
			mustProduce(t, c, request(-1, 100_000))
			if o := <-r.told; (o.err == nil) != delivered {
				t.Errorf("bytes move for %v, the answer takes 100 s: %v after %v", stopsAfter, o, time.Since(began))
			}
			c.Close(nil)
			r.cause()
		})
	}
}

func TestADeadConnectionIsGivenUpOnceTheBrokerTakesAnother(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cfg := scripted(t, answersAfter(time.Hour))
		c, r, began := connect(t, cfg), newRecorder(), time.Now()
		c.progress = func() tcpProgress { return tcpProgress{dead: true} }
		cfg.Dial = func(context.Context, string, string) (net.Conn, error) {
			time.Sleep(5 * time.Second)
			client, _ := memPipe(1)
			return client, nil
		}
		c.Start(r)
		mustProduce(t, c, request(-1, 100))
		if err, took := r.cause(), time.Since(began); !errors.Is(err, ErrDeadConn) || took > 7*time.Second {
			t.Errorf("%v after %v, want the connection given up once the broker takes another", err, took)
		}
	})
}

func TestAWriteAfterAcksZeroWaitsForABrokerThatResponds(t *testing.T) {
	for name, test := range map[string]struct {
		pause           time.Duration // in which the broker reads nothing
		frozen, written bool
	}{
		"throttled": {pause: 100 * time.Second, written: true},
		"frozen":    {pause: 40 * time.Second, frozen: true},
		"stuck":     {pause: 6 * time.Minute},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				cfg := scriptedWithin(t, 1000, func(b *scriptedBroker) {
					b.handshake()
					b.read()
					time.Sleep(test.pause)
					io.Copy(io.Discard, b.conn)
				})
				c, r := connect(t, cfg), newRecorder()
				c.progress = func() tcpProgress { return tcpProgress{} }
				cfg.Dial = scripted(t, func(b *scriptedBroker) {
					if !test.frozen {
						b.handshake()
					}
					b.ignore()
				}).Dial

				c.Start(r)
				mustProduce(t, c, request(0, 100))
				<-r.told
				mustProduce(t, c, request(0, 100_000))
				if o := <-r.told; (o.err == nil) != test.written {
					t.Errorf("%v, want written %v", o, test.written)
				}

				c.Close(nil)
				r.cause()
				time.Sleep(test.pause)
			})
		})
	}
}

// pausing is a connection whose process is suspended for a while at its first deadline.
type pausing struct {
	net.Conn
	pause time.Duration
}

func (p *pausing) Read(b []byte) (int, error) {
	n, err := p.Conn.Read(b)
	if isTimeout(err) {
		time.Sleep(p.pause)
		p.pause = 0
	}
	return n, err
}

func TestAnAnswerThatCameDuringAPauseCounts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cfg := scripted(t, answersAfter(40*time.Second))
		dial := cfg.Dial
		cfg.Dial = func(ctx context.Context, network, address string) (net.Conn, error) {
			conn, err := dial(ctx, network, address)
			return &pausing{conn, time.Minute}, err
		}
		c, r := start(t, cfg)
		mustProduce(t, c, request(-1, 100))
		if o := <-r.told; o.err != nil || o.offset != 7 {
			t.Errorf("%v: want the answer that was there when the process went on", o)
		}
		c.Close(nil)
		r.cause()
	})
}
