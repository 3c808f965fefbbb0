package core

import (
	"slices"
	"time"

	"github.com/omnibus-kafka/omnibus/internal/recordbatch"
)

// In a round trip, a connection carries no more than the buffers of its sockets hold. For a distant broker that is little,
// whatever the bandwidth, and it is even less on a line that loses packets. So a broker gets more connections while the one in
// use carries less than the line could (Request.Limit):
//
//   - When partitions that share such a connection have a backlog, the number of connections doubles, or grows by one for each
//     of these partitions. The limits are Config.ConnectionsMax and the number of partitions that the broker leads.
//   - Each partition uses one connection. It changes connections only while none of its batches is in flight, which keeps their
//     order and their sequences valid. So while more connections may come, a connection gets only a few round trips of data.
//   - Half of the connections are given up when a quarter would do, or when the broker rejects one. All further ones are given up
//     when it throttles: it stops reading then, which looks like a small buffer.
//   - A connection that fails or ends is not replaced until it is needed.
//
// Partitions with acks=0 stay on the first connection, because nobody knows when data that was written there has arrived.

const (
	// connectionsPause is how long new connections are tried out before more are opened.
	connectionsPause = time.Second / 2
	// quotaRest is how long a broker has one connection after the end of a throttle time.
	quotaRest = time.Minute
	// refusalRest is how long the number of connections stays halved after the broker has rejected one.
	refusalRest = 10 * time.Minute
	// connectionsLook is the interval at which the core checks whether fewer connections would do.
	connectionsLook = 10 * time.Second
)

// connections is the state of a broker's further connections. It is kept in the broker's first Node.
type connections struct {
	further []*Node
	dialing int           // number of further connections being opened
	refused bool          // one of these attempts has failed
	turn    int           // index of the connection that gets the next partition
	moreAt  time.Duration // earliest time for more connections
	lookAt  time.Duration // when to check whether fewer would do; 0 with one connection
	since   time.Duration // since when bytes are counted
	bytes   int           // answered by the broker since then
	each    int           // throughput of one connection in bytes per second, when there were too few

	quotaUntil   time.Duration // until then there is one connection
	refusedUntil time.Duration // until then there are at most refusedMax
	refusedMax   int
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

// FirstRefusal reports whether no other attempt to connect has failed among those that began with the node's.
func (n *Node) FirstRefusal() bool { return !n.first.connections.refused }

// reserved reports whether commitMax is what limits the node's bytes in flight.
func (n *Node) reserved() bool { return n.commitMax > 0 && n.commitMax < n.flight.most }

// connectionsAllowed returns how many connections a broker may have now.
func (c *Core) connectionsAllowed(first *Node) int {
	switch s := &first.connections; {
	case c.now < s.quotaUntil:
		return 1
	case c.now < s.refusedUntil:
		return s.refusedMax
	}
	return max(c.Config.ConnectionsMax, 1)
}

// carried counts the bytes of an answered request. It opens more connections if the request's connection is held back, and limits
// the connection's bytes in flight for as long as that can happen.
func (c *Core) carried(r *Request, bytes int) {
	n, first := r.Node, r.Node.first
	first.connections.bytes += bytes
	n.commitMax = 0
	far := n.Way >= FarAway && r.Limit.WindowBytes > 0
	if r.Limit.Rate == 0 && !far {
		return
	}
	have, most := len(first.inUse()), c.connectionsAllowed(first)
	if have < most {
		most = min(most, c.movable(first))
	}
	if have >= most {
		return
	}
	c.connectMore(r, have, most)
	if !far {
		return
	}
	// Two windows keep the link busy. Unless connections are coming, the limit doubles with each round trip that uses it.
	if n.commitMax = 2 * max(r.Limit.WindowBytes, flightFirst); first.connections.dialing == 0 {
		n.commitMax = max(n.commitMax, 2*r.behind)
	}
}

// connectMore opens connections if the request's connection limits partitions that could have their own. The broker has "have"
// connections in use and may have "most".
func (c *Core) connectMore(r *Request, have, most int) {
	first, rate := r.Node.first, r.Limit.Rate
	s := &first.connections
	if rate == 0 || s.dialing > 0 || c.now < s.moreAt || have > 1 && rate < s.each/2 { // the last: they share a link that is full
		return
	}
	more := c.backlog(r.Node)
	if more == 0 {
		return
	}
	if have == 1 || rate > s.each {
		s.each = rate
	}
	open := 1
	for _, f := range s.further {
		if f.link != linkDown { // including those that are being given up
			open++
		}
	}
	more = min(max(have, more), most-open)
	for range more {
		// Until they have their own responses, the new connections together get what one may have in flight.
		c.connectFurther(first, flight{most: max(r.Node.flight.most/more, 2*flightFirst)})
	}
}

// backlog returns for how many more connections the partitions on a connection have data waiting: one for each partition with a
// full batch, or for each flightFirst bytes in smaller batches. One partition stays where it is.
func (c *Core) backlog(n *Node) int {
	busy, full, bytes := 0, 0, 0
	for p := range c.Partitions() {
		if p.leader != n || p.Idle() || p.Topic.Config.Acks == 0 {
			continue
		}
		q := c.Queue(p)
		busy, bytes = busy+1, bytes+q.RecordsBytes
		if q.Batches > 0 && q.RecordsBytes+recordbatch.BatchHeaderLen >= p.Part.Settings.BatchBytes {
			full++
		}
	}
	return max(min(max(full, bytes/flightFirst), busy-1), 0)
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
	n.Address, n.link, n.spare, n.flight, n.commitMax = first.Address, linkConnecting, false, limit, 0
	c.do.Connect(n)
}

// dialed handles the end of an attempt to open a further connection. After the last one, the partitions are spread over the
// connections that the broker may keep.
func (c *Core) dialed(n *Node) {
	first := n.first
	s := &first.connections
	s.moreAt = c.now + connectionsPause
	if s.dialing--; s.dialing > 0 {
		if n.link == linkUp && c.now >= s.quotaUntil {
			c.adopt(n)
		}
		return
	}
	if s.refused { // other clients at this address need connections too
		s.refused, s.refusedMax, s.refusedUntil = false, max(len(first.inUse())/2, 1), c.now+refusalRest
	}
	c.giveBack(first, c.connectionsAllowed(first))
	c.spread(first)
}

// giveBack marks the broker's connections beyond the first "keep" as spare, and reports whether there were any. The caller must
// call spread then.
func (c *Core) giveBack(first *Node, keep int) bool {
	used := first.inUse()
	for _, n := range used[min(keep, len(used)):] {
		n.spare = true
	}
	return len(used) > keep
}

// closeSpare closes a spare connection that has nothing left to do.
func (c *Core) closeSpare(n *Node) {
	if n.spare && n.link == linkUp && n.Idle() {
		n.link = linkClosing
		c.do.Disconnect(n, nil)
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
	used := n.inUse()
	if s.lookAt = 0; slices.ContainsFunc(s.further, func(f *Node) bool { return f.link == linkUp }) {
		s.lookAt = c.now + connectionsLook
	}
	for p := range c.Partitions() {
		if p.leader != nil && p.leader.first == n {
			c.move(p, used)
		}
	}
	for _, f := range s.further {
		c.closeSpare(f)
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

// lookForFewer gives up half of a broker's connections if a quarter would do.
func (c *Core) lookForFewer(n *Node) {
	s := &n.connections
	if s.lookAt == 0 || s.lookAt > c.now {
		return
	}
	used := len(n.inUse())
	needed := s.bytes/int((c.now-s.since)/time.Millisecond+1)*1000 > s.each*used/4
	if !needed && c.giveBack(n, (used+1)/2) || used == 1 {
		c.spread(n)
		return
	}
	s.since, s.bytes, s.lookAt = c.now, 0, c.now+connectionsLook
}
