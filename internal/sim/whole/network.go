package whole

import (
	"context"
	"net"
	"sync"
	"syscall"

	"github.com/omnibus-kafka/omnibus/internal/sim/draw"
	"github.com/omnibus-kafka/omnibus/internal/sim/harness"
	"github.com/omnibus-kafka/omnibus/internal/sim/socket"
)

// network is the state that the producer's goroutines share with the schedule.
type network struct {
	wake chan struct{} // has an element after the producer did something
	mu   struct {
		sync.Mutex
		dials []*dialing
	}
}

// dialing is a call of dial in progress.
type dialing struct {
	address string
	done    chan dialed
	mu      struct {
		sync.Mutex
		socket  *socket.Socket // the connection, once open
		givenUp bool
	}
}

// dialed is the result of a dialing.
type dialed struct {
	socket *socket.Socket
	err    error
}

// rouse wakes the schedule after the producer did something.
func (n *network) rouse() {
	select {
	case n.wake <- struct{}{}:
	default:
	}
}

// dial is the Dial of omnibus.Config.
func (n *network) dial(ctx context.Context, _, address string) (net.Conn, error) {
	d := &dialing{address: address, done: make(chan dialed, 1)}
	n.mu.Lock()
	n.mu.dials = append(n.mu.dials, d)
	n.mu.Unlock()
	n.rouse()
	select {
	case end := <-d.done:
		if end.err != nil {
			return nil, end.err
		}
		return end.socket, nil
	case <-ctx.Done():
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.mu.givenUp = true; d.mu.socket != nil {
		d.mu.socket.Close()
	}
	return nil, ctx.Err()
}

// end completes a dialing.
func (d *dialing) end(s *socket.Socket, err error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.mu.socket = s; d.mu.givenUp && s != nil {
		s.Close()
	}
	d.done <- dialed{s, err}
}

// collect handles the dials, the written bytes and the closed connections of the producer.
func (s *schedule) collect() {
	s.network.mu.Lock()
	dials := s.network.mu.dials
	s.network.mu.dials = nil
	s.network.mu.Unlock()
	for _, p := range s.peers { // the order of simultaneous dials to different brokers does not matter
		for _, d := range dials {
			if d.address == p.address {
				s.dialed(p, d)
			}
		}
	}
	for _, l := range s.links {
		if l.left {
			continue
		}
		written, closed := l.socket.Take()
		s.carryUp(l, written)
		if closed {
			s.leave(l)
		}
	}
	s.forget()
}

// forget removes the links on which nothing can happen any more.
func (s *schedule) forget() {
	kept := s.links[:0]
	for _, l := range s.links {
		if !l.left || l.serving != nil || len(l.arrived) > 0 {
			kept = append(kept, l)
		}
	}
	clear(s.links[len(kept):])
	s.links = kept
}

// dialed schedules the end of a dialing.
func (s *schedule) dialed(p *peer, d *dialing) {
	p.dials++
	number := p.dials
	if max(p.Frozen, p.Blackhole) > s.Now {
		return // until the producer gives up
	}
	s.After(p.Dice.Within(s.Quick(harness.ConnectMax)), func() {
		s.Note(s.Now, "dial %d number %d", int64(p.ID), int64(number))
		if max(p.Frozen, p.Blackhole) > s.Now {
			return
		}
		if !s.model.Up(p.ID) || p.Refusing > s.Now {
			d.end(nil, &net.OpError{Op: "dial", Net: "whole", Err: syscall.ECONNREFUSED})
			return
		}
		l := &link{
			peer: p, number: number, boot: p.Boots, socket: socket.New(p.address, s.setup.Whole.WindowBytes, s.network.rouse),
			dice: draw.NewDice(s.setup.Seed, draw.ForLinks*uint64(p.ID)+uint64(number)),
		}
		s.result.Connections++
		s.links = append(s.links, l)
		d.end(l.socket, nil)
	})
}
