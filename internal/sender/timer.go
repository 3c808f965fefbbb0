package sender

import (
	"github.com/omnibus-kafka/omnibus/internal/broker"
	"github.com/omnibus-kafka/omnibus/internal/timerfd"
)

// usePolledTimer gives the loop's alarm a cheaper timer at the first connection that is a socket. Until then the producer may be
// running in the fake time of a test. If there is no such timer, Go's stays.
func (s *Sender) usePolledTimer(conn *broker.Conn) {
	if s.polledTimer || !conn.IsSocket() {
		return
	}
	if t, err := timerfd.New(s.inbox.Ring); err == nil {
		s.polledTimer = true
		s.inbox.ReplaceTimer(t)
	}
}
