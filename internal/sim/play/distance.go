package play

// connectionsMax is the limit of connections to a broker. It is low, so that schedules reach it.
const connectionsMax = 3

// distant reports whether the system tells the core that the brokers are far away and that their socket buffers are the limit.
func (s *schedule) distant() bool { return s.setup.Seed%3 == 0 }

// judgeFurther checks an attempt to open a further connection to a broker.
func (s *schedule) judgeFurther(p *peer) {
	if p.throttledUntil > s.Now {
		s.Broke("a further connection to broker %d is opened while it throttles", p.ID)
	}
	open := 0
	for _, n := range s.core.Nodes {
		if link := s.core.Link(n); n.ID == p.ID && (link.Connecting || s.linkOf(n) != nil) {
			open++
		}
	}
	if open > connectionsMax {
		s.Broke("%d connections to broker %d", open, p.ID)
	}
}
