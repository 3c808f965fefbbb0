package core

import (
	"slices"
	"time"
)

// In a round trip, a connection carries no more than the buffers of its sockets hold. For a distant broker that is little,
// whatever the bandwidth, and it is even less on a line that loses packets. So a broker gets more connections while the one in
// use carries less than the line could (Request.Held):
//
//   - Their number doubles, or grows by one for each partition with a full batch that waits, up to Config.ConnectionsMax and
//     the number of partitions that the broker leads.
//   - Each partition uses one connection. It changes connections only while none of its batches is in flight, which keeps their
//     order and their sequences valid.
//   - Half of the connections are given up when a quarter would do. One that fails or ends is not replaced until it is needed.
//
// Partitions with acks=0 stay on the first connection, because nobody knows when data that was written there has arrived.

const (
	// connectionsPause is how long new connections are tried out before more are opened.
	connectionsPause = time.Second / 2
	// connectionsRest is how long no further connection is opened to a broker after one was refused.
	connectionsRest = time.Minute
	// connectionsLook is the interval at which the core checks whether fewer connections would do.
	connectionsLook = 10 * time.Second
)

// connections is the state of a broker's further connections. It is kept in the broker's first Node.
type connections struct {
	further []*Node
	dialing int           // number of further connections being opened
	turn    int           // index of the connection that gets the next partition
	moreAt  time.Duration // earliest time for more connections
	lookAt  time.Duration // when to check whether fewer would do; 0 with one connection
	since   time.Duration // since when bytes are counted
	bytes   int           // answered by the broker since then
	each    int           // throughput of one connection in bytes per second, when there were too few
}

// IsFurther reports whether the node is a further connection to a broker that has a first Node already.
func (n *Node) IsFurther() bool { return n.first != n }

// inUse returns the broker's connections that partitions may use.
func (n *Node) inUse() []*Node {
	used := []*Node{n}
	for _, f := range n.connections.further {
		if f.link == linkUp && !f.spare {
			used = append(used, f)
		}
	}
	return used
}

// carried counts the bytes of an answered request. It opens more connections if the request's connection is held back.
func (c *Core) carried(r *Request, bytes int) {
	n := r.Node.first
	s := &n.connections
	s.bytes += bytes
	if r.Held == 0 || c.Config.ConnectionsMax <= 1 || s.dialing > 0 || c.now < s.moreAt || c.closing {
		return
	}
	have := len(n.inUse())
	if have > 1 && r.Held < s.each/2 {
		return // the connections share a line that is full
	}
	if have == 1 || r.Held > s.each {
		s.each = r.Held
	}
	want := min(max(2*have, have+r.Node.grown), c.Config.ConnectionsMax, c.movable(n))
	for range want - have {
		// Until they have their own responses, the new connections together get what one may have in flight.
		c.connectFurther(n, flight{most: max(r.Node.flight.most/(want-have), flightMin)})
	}
}

// movable returns how many partitions of a broker may use any of its connections.
func (c *Core) movable(n *Node) (count int) {
	for p := range c.Partitions() {
		if p.leader != nil && p.leader.first == n && p.Topic.Config.Acks != 0 {
			count++
		}
	}
	return count
}

// connectFurther opens one more connection to a broker.
func (c *Core) connectFurther(first *Node, limit flight) {
	s := &first.connections
	s.dialing++
	i := slices.IndexFunc(s.further, func(n *Node) bool { return n.link == linkDown && len(n.departures) == 0 })
	if i < 0 {
		i = len(s.further)
		n := c.newNode(first.ID, first.leader.Account)
		n.first = first
		s.further = append(s.further, n)
	}
	n := s.further[i]
	n.Address, n.link, n.spare, n.flight = first.Address, linkConnecting, false, limit
	c.do.Connect(n)
}

// dialed handles the end of an attempt to open a further connection. After the last one, the partitions are spread over all
// connections. rest is the minimum time before the next attempt.
func (c *Core) dialed(n *Node, rest time.Duration) {
	s := &n.first.connections
	s.moreAt = max(s.moreAt, c.now+rest)
	if s.dialing--; s.dialing == 0 {
		c.spread(n.first)
	} else if n.link == linkUp {
		c.adopt(n)
	}
}

// adopt gives a new connection the partitions that spread will give it if the other attempts succeed. On a lossy line the last
// attempt often takes a second longer.
func (c *Core) adopt(n *Node) {
	planned := []*Node{n.first}
	for _, f := range n.first.connections.further {
		if f.link == linkConnecting || f.link == linkUp && !f.spare {
			planned = append(planned, f)
		}
	}
	turn := 0
	for p := range c.Partitions() {
		if p.leader == nil || p.leader.first != n.first || p.Topic.Config.Acks == 0 {
			continue
		}
		if planned[turn%len(planned)] == n {
			p.moves = n
			c.place(p)
		}
		turn++
	}
	c.pumpAll()
}

// spread distributes a broker's partitions over its connections in turn.
func (c *Core) spread(n *Node) {
	s := &n.connections
	s.since, s.bytes, s.turn = c.now, 0, 0
	s.lookAt = c.now + connectionsLook
	used := n.inUse()
	for p := range c.Partitions() {
		if p.leader != nil && p.leader.first == n {
			c.move(p, used)
		}
	}
	c.pumpAll()
}

// move assigns a partition to the next of the connections in used. The partition moves there as soon as none of its batches is in
// flight.
func (c *Core) move(p *Partition, used []*Node) {
	s := &p.leader.first.connections
	if p.moves = used[0]; p.Topic.Config.Acks != 0 {
		p.moves = used[s.turn%len(used)]
		s.turn++
	}
	c.place(p)
}

// arrive moves a partition without batches in flight to the connection that it was assigned to.
func (p *Partition) arrive() {
	to := p.moves
	if p.moves = nil; to.link != linkUp || to.spare {
		to = to.first
	}
	if to != p.leader {
		p.leader.dequeue(p)
		p.leader = to
		p.Part.SetLeader(to.leader)
	}
}

// lookForFewer gives up half of a broker's connections if a quarter would do. It closes those that were given up and have nothing
// left to do.
func (c *Core) lookForFewer(n *Node) {
	s := &n.connections
	if s.lookAt == 0 || s.lookAt > c.now {
		return
	}
	used := len(n.inUse())
	needed := s.bytes/int((c.now-s.since)/time.Millisecond+1)*1000 > s.each*used/4
	s.since, s.bytes, s.lookAt = c.now, 0, 0
	for i, left := len(s.further)-1, used/2; i >= 0; i-- {
		switch f := s.further[i]; {
		case f.link != linkUp:
			continue
		case f.spare && f.Idle():
			f.link = linkClosing
			c.do.Disconnect(f, nil)
		case !f.spare && !needed && left > 0:
			f.spare = true
			left--
		}
		s.lookAt = c.now + connectionsLook
	}
	if !needed && used > 1 {
		c.spread(n)
	}
}
