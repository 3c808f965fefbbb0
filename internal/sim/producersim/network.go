package producersim

import (
	"context"
	"net"
	"sync"
	"syscall"

	"github.com/omnibus-kafka/omnibus/internal/sim/harness"
	"github.com/omnibus-kafka/omnibus/internal/sim/simgen"
	"github.com/omnibus-kafka/omnibus/internal/sim/socket"
)

// network is the state that the producer's goroutines share with the schedule.
type network struct {
	wake    chan struct{} // has an element after the producer did something
	distant bool          // ProducerOptions.Distant
	mu      struct {
		sync.Mutex
		dials []*pendingDial
	}
}

// pendingDial is a call of dial in progress.
type pendingDial struct {
	address string
	done    chan dialResult
	mu      struct {
		sync.Mutex
		socket  *socket.Socket // the connection, once open
		givenUp bool
	}
}

// dialResult is the result of a dialing.
type dialResult struct {
	socket *socket.Socket
	err    error
}

// signal wakes the schedule after the producer did something.
func (n *network) signal() {
	select {
	case n.wake <- struct{}{}:
	default:
	}
}

// dial is the Dial of omnibus.Config.
func (n *network) dial(ctx context.Context, _, address string) (net.Conn, error) {
	d := &pendingDial{address: address, done: make(chan dialResult, 1)}
	n.mu.Lock()
	n.mu.dials = append(n.mu.dials, d)
	n.mu.Unlock()
	n.signal()
	select {
	case end := <-d.done:
		if end.err != nil {
			return nil, end.err
		}
		if n.distant {
			return remoteSocket{end.socket}, nil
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

// complete completes a dialing.
func (d *pendingDial) complete(s *socket.Socket, err error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.mu.socket = s; d.mu.givenUp && s != nil {
		s.Close()
	}
	d.done <- dialResult{s, err}
}

// pollNetwork handles the dials, the written bytes and the closed connections of the producer.
func (s *schedule) pollNetwork() {
	s.network.mu.Lock()
	dials := s.network.mu.dials
	s.network.mu.dials = nil
	s.network.mu.Unlock()
	for _, p := range s.peers { // the order of simultaneous dials to different brokers does not matter
		for _, d := range dials {
			if d.address == p.address {
				s.scheduleDialResult(p, d)
			}
		}
	}
	for _, l := range s.links {
		if l.left {
			continue
		}
		written, closed := l.socket.TakeWritten()
		s.sendToBroker(l, written)
		if closed {
			s.handleClientClose(l)
		}
	}
	s.removeDeadLinks()
}

// removeDeadLinks removes the links on which nothing can happen any more.
func (s *schedule) removeDeadLinks() {
	kept := s.links[:0]
	for _, l := range s.links {
		if !l.left || l.serving != nil || len(l.arrived) > 0 {
			kept = append(kept, l)
		}
	}
	clear(s.links[len(kept):])
	s.links = kept
}

// scheduleDialResult schedules the end of a dialing.
func (s *schedule) scheduleDialResult(p *brokerPeer, d *pendingDial) {
	p.dials++
	number := p.dials
	down := s.Now < s.setup.Whole.DownUntil
	if max(p.Frozen, p.Blackhole) > s.Now || down && s.setup.Whole.DownSilently {
		return // until the producer gives up
	}
	s.After(p.Rand.DurationUpTo(s.MaxStepTime(harness.ConnectMax)), func() {
		s.Record(s.Now, "dial %d number %d", int64(p.ID), int64(number))
		if max(p.Frozen, p.Blackhole) > s.Now {
			return
		}
		if !s.model.IsRunning(p.ID) || p.Refusing > s.Now || down {
			d.complete(nil, &net.OpError{Op: "dial", Net: "whole", Err: syscall.ECONNREFUSED})
			return
		}
		l := &link{
			peer: p, number: number, boot: p.Boots, socket: socket.New(p.address, s.setup.Whole.WindowBytes, s.network.signal),
			rng: simgen.NewRand(s.setup.Seed, simgen.ForLinks*uint64(p.ID)+uint64(number)),
		}
		s.result.Connections++
		s.links = append(s.links, l)
		d.complete(l.socket, nil)
	})
}
