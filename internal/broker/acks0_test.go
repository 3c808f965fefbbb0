package broker

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

func TestAHangUpSoonAfterAcksZeroIsARefusal(t *testing.T) {
	for name, test := range map[string]struct {
		acks   []int16
		pause  time.Duration // before the broker closes the connection
		reason error
	}{
		"at once":                  {[]int16{0}, 0, ErrClosedAfterAcks0},
		"by a slow broker":         {[]int16{0, 0}, 4 * time.Second, ErrClosedAfterAcks0},
		"idle":                     {[]int16{0}, 6 * time.Second, ErrPeerClosed},
		"a later one was answered": {[]int16{0, 1}, 0, ErrPeerClosed},
		"it was the later one":     {[]int16{1, 0}, 0, ErrClosedAfterAcks0},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				cfg := scripted(t, func(b *scriptedBroker) {
					b.handshake()
					for _, acks := range test.acks {
						if a := b.read(); acks != 0 {
							b.answer(a, produced(0))
						}
					}
					time.Sleep(test.pause)
				})
				c, r := start(t, cfg)
				for _, acks := range test.acks {
					mustProduce(t, c, request(acks, 10))
					if o := <-r.told; o.err != nil {
						t.Error(o)
					}
				}
				err := r.cause()
				if lost := cfg.Counters.Lost.Load() == 1; !errors.Is(err, test.reason) || lost == IsCleanClose(err) {
					t.Errorf("cause %v, lost %v, want %v", err, lost, test.reason)
				}
			})
		})
	}
}

func TestALostReceiptIsAWarning(t *testing.T) {
	for _, oneWay := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			cfg := scripted(t, func(b *scriptedBroker) {
				b.handshake()
				b.answer(b.read(), produced(0))
				b.read()
			})
			var log strings.Builder
			cfg.Logger = slog.New(slog.NewTextHandler(&log, &slog.HandlerOptions{Level: slog.LevelWarn}))

			c, r := start(t, cfg)
			for range 2 {
				call := request(1, 10)
				call.OneWay = oneWay
				mustProduce(t, c, call)
				<-r.told
			}
			cause := r.cause()

			if warned := strings.Contains(log.String(), "records with acks=0 may be lost"); warned != oneWay {
				t.Errorf("one way %v, cause %v: the warnings are %q", oneWay, cause, log.String())
			}
		})
	}
}

// lateConn returns from each write a moment after the peer has got the bytes.
type lateConn struct{ net.Conn }

func (c lateConn) Write(p []byte) (int, error) {
	defer time.Sleep(time.Millisecond)
	return c.Conn.Write(p)
}

func TestAHangUpBeforeTheWriteHasReturnedIsARefusal(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cfg := scripted(t, func(b *scriptedBroker) {
			b.handshake()
			b.read()
		})
		dial := cfg.Dial
		cfg.Dial = func(ctx context.Context, network, address string) (net.Conn, error) {
			conn, err := dial(ctx, network, address)
			return lateConn{conn}, err
		}
		c, r := start(t, cfg)
		mustProduce(t, c, request(0, 10))
		<-r.told
		if err := r.cause(); !errors.Is(err, ErrClosedAfterAcks0) {
			t.Errorf("cause %v, want %v", err, ErrClosedAfterAcks0)
		}
	})
}
