package sender

import (
	"context"

	"github.com/omnibus-kafka/omnibus/internal/accumulator"
	"github.com/omnibus-kafka/omnibus/internal/broker"
	"github.com/omnibus-kafka/omnibus/internal/sender/core"
)

// attendance is the state of a turn that a caller of Attend takes.
type attendance struct {
	onCaller bool
	awaited  *accumulator.Partition // of the caller's record; nil once it has left
	conn     *broker.Conn           // on which it has left
}

// Attend must be called after a record was appended to part with AppendOptions.Attended. If the send loop sleeps, the caller
// takes its turns, and may read the response too, so that no other thread is woken. Whatever is left when Attend returns, the
// loops finish.
func (s *Sender) Attend(ctx context.Context, part *accumulator.Partition) {
	if conn := s.turnOnCaller(part); conn != nil && conn.Attend(ctx) {
		s.turnOnCaller(nil)
	}
}

// OnCaller reports whether a caller of Attend takes the current turn. It may be called only from the functions of Dependencies
// that run on the send loop.
func (s *Sender) OnCaller() bool { return s.attendance.onCaller }

// turnOnCaller takes one turn, or wakes the loop for it. It returns the connection on which a batch of awaited has left, if any.
// Other events and timeouts are left to the loop: they may log, and a slow log handler would keep the caller beyond its context.
func (s *Sender) turnOnCaller(awaited *accumulator.Partition) *broker.Conn {
	if !s.turning.TryLock() {
		s.inbox.Wake()
		return nil
	}
	defer s.turning.Unlock()
	s.attendance = attendance{onCaller: true, awaited: awaited}
	s.turn()
	conn := s.attendance.conn
	s.attendance = attendance{}
	s.setAlarm()
	if !s.inbox.Empty() || len(s.partitions) > 0 {
		s.inbox.Wake()
	}
	return conn
}

// postToCaller queues an event for the turn that the caller of Attend takes next.
func (s *Sender) postToCaller(run step) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.mu.steps = append(s.mu.steps, run)
}

// claims reports whether the request is the one that the caller waits for.
func (a *attendance) claims(n *core.Node, r *core.Request) bool {
	if a.awaited == nil || len(r.Batches) != 1 || r.Batches[0].Partition.Part != a.awaited {
		return false
	}
	a.awaited, a.conn = nil, n.Conn
	return true
}
