package core

import (
	"errors"
	"slices"
	"time"

	"github.com/omnibus-kafka/omnibus/internal/accumulator"
	"github.com/omnibus-kafka/omnibus/internal/broker"
	"github.com/omnibus-kafka/omnibus/internal/bufferpool"
	"github.com/omnibus-kafka/omnibus/internal/recovery"
)

// Leader is what metadata says about one partition.
type Leader struct {
	Partition *accumulator.Partition
	Leader    int32 // -1 for none
	Epoch     int32
	TopicID   [16]byte
	// Gone means that metadata has the topic, by its id, without this partition.
	Gone bool
}

// Broker is what metadata says about a broker.
type Broker struct {
	ID      int32
	Address string
	Account *bufferpool.Account
}

// ErrMoved is the reason for closing a connection to an address that the broker no longer has.
var ErrMoved = errors.New("the broker has another address now")

// AddPartitions adds partitions of a topic.
func (c *Core) AddPartitions(t *Topic, partitions []*accumulator.Partition) {
	if len(t.partitions) == 0 {
		t.ordinal = c.met
		t.mute = c.transactional()
		c.met++
		c.topics = append(c.topics, t)
	}
	for _, part := range partitions {
		p := &Partition{Part: part, Topic: t, epoch: -1}
		t.partitions, c.partitions = append(t.partitions, p), append(c.partitions, p)
		part.ID = len(c.partitions)
	}
}

// Partition returns the core's state of a partition that was added with AddPartitions, or nil if its topic was dropped.
func (c *Core) Partition(part *accumulator.Partition) *Partition {
	if part.ID < 0 {
		return nil
	}
	return c.partitions[part.ID-1]
}

// Leaders handles new leaders of partitions.
func (c *Core) Leaders(now time.Duration, news []Leader) {
	c.now = now
	for i := range news {
		c.lead(&news[i])
	}
	c.endPartitions()
	c.endFlushes()
	c.pumpAll()
}

// lead applies new metadata to a partition.
func (c *Core) lead(news *Leader) {
	p := c.Partition(news.Partition)
	if p == nil {
		return
	}
	leader := c.node(news.Leader)
	if p.leader != nil && p.leader.first == leader {
		leader = p.leader // the partition stays on its connection
	}
	fresh := p.id == [16]byte{} && p.leader == nil // no batch of it was ever sent
	another, was := c.identify(p, news.TopicID), p.gone
	p.gone = news.Gone && (was || another || fresh) // a topic loses no partitions: without a new id, the response is old
	if leader == p.leader && news.Epoch == p.epoch && !another && p.gone == was {
		return
	}
	if p.leader != nil {
		p.leader.dequeue(p)
	}
	if news.Epoch > p.epoch && c.now >= p.sparedUntil {
		// The cause of the last failure is gone (KIP-951; Java's ProducerBatch.hasLeaderChangedForTheOngoingRetry), so the
		// backoff ends now. Until the time when it would have ended, a further new leader does not end the next backoff.
		// Otherwise, if a broker named a new leader with each refusal, retries would have no backoff at all.
		p.sparedUntil, p.backoffUntil = p.backoffUntil, 0
	}
	if p.num != nil {
		p.num.LeaderChanged()
	}
	if doubtful := p.hasUnresolved() && p.num != nil && !p.Topic.mute; (doubtful || p.unresolved.Stage != recovery.Settled) && p.unresolved.proven == nil {
		p.reopen() // ask the new leader: it may not recognize batches that the old one would have
	}
	switch {
	case leader == nil:
		p.Part.SetLeader(nil)
		p.Part.Troubled(ErrNoLeader)
	case leader != p.leader:
		p.Part.SetLeader(leader.leader)
		if p.leader == nil {
			p.Part.Troubled(nil)
		}
	}
	another = leader != p.leader
	p.leader, p.epoch = leader, news.Epoch
	if another {
		p.moves = nil
		if leader != nil && len(leader.connections.further) > 0 && (p.InFlight == 0 || p.Topic.Config.Idempotent) {
			c.move(p, leader.inUse())
			return
		}
	}
	c.place(p)
}

// identify sets the topic's id and reports whether it is a new topic. A topic that was deleted and created again under the same
// name has a new id. Its partitions get their own sequences, and batches that may have reached the old topic are certainly not in
// the new one.
func (c *Core) identify(p *Partition, id [16]byte) (another bool) {
	known := p.id
	p.Topic.ID, p.id = id, id
	switch {
	case known == id:
		return false
	case known == [16]byte{}:
		if p.num != nil { // the brokers have just begun to support topic ids: the sequences belong to this topic from now on
			c.table.Get(id, p.Topic.Name, p.Part.Number)
		}
		return false
	}
	if c.Config.Recorded {
		c.do.Interrupt(p, recovery.ErrRecreated)
	}
	if c.transactional() {
		c.recreated(p)
		return true
	}
	if p.num != nil {
		c.endProven(p, nil)
		p.unresolved = unresolved{Case: recovery.Case{Round: p.unresolved.Round + 1}}
		p.num = c.table.Ensure(id, p.Topic.Name, p.Part.Number, c.id)
		p.gap = true
	}
	p.Topic.mute = false
	for _, b := range p.batches { // including batches in flight, whose sequences mean nothing in the new topic
		b.numbered, b.unresolved, b.refusal = false, false, nil
	}
	return true
}

// node returns the first Node of the broker with the id, or nil.
func (c *Core) node(id int32) *Node {
	if i := slices.IndexFunc(c.Nodes, func(n *Node) bool { return n.ID == id }); i >= 0 {
		return c.Nodes[i]
	}
	return nil
}

// Brokers handles the cluster's current list of brokers. A broker that is not in it any more keeps its Node, because partitions
// or requests may refer to it.
func (c *Core) Brokers(now time.Duration, news []Broker) {
	c.now = now
	for _, b := range news {
		n := c.node(b.ID)
		if n == nil {
			n = c.newNode(b.ID, b.Account)
		}
		if n.Address != b.Address {
			c.moved(n, b.Address)
			for _, further := range n.connections.further {
				c.moved(further, b.Address)
			}
		}
	}
}

// newNode returns a new Node, as the first one of a broker.
func (c *Core) newNode(id int32, account *bufferpool.Account) *Node {
	n := &Node{ID: id, ordinal: len(c.Nodes)}
	n.first = n
	n.leader = &accumulator.Leader{Account: account, Away: n.Reach.Away, Slow: n.Reach.Slow}
	c.Nodes = append(c.Nodes, n)
	return n
}

// moved sets a broker's new address and closes the connection to the old one.
func (c *Core) moved(n *Node, address string) {
	n.Address = address
	if n.link != linkDown {
		c.do.Disconnect(n, ErrMoved)
	}
	if n.link == linkUp {
		n.link = linkClosing
	}
	n.retryAt, n.Failures = 0, 0
}

// Connected handles a new connection to the node.
func (c *Core) Connected(now time.Duration, n *Node, conn *broker.Conn) {
	c.now = now
	n.link, n.Failures, n.Conn = linkUp, 0, conn
	n.refusals.connected(now)
	n.leader.Stall(0)
	if n.IsFurther() {
		c.dialed(n)
		return
	}
	c.pump(n)
}

// ConnectFailed handles a failed attempt to connect to the node.
func (c *Core) ConnectFailed(now time.Duration, n *Node) {
	c.now = now
	c.down(n)
	if n.IsFurther() { // nothing depends on a further connection
		n.first.connections.refused = true
		c.dialed(n)
		return
	}
	n.connections.refusedUntil = 0 // the broker is down, which explains rejected further connections too
	c.unreachable(n, n.LastErr)
	for _, t := range c.topics { // leaders may have changed, and unrequested topics are dropped
		if slices.ContainsFunc(t.partitions, func(p *Partition) bool { return p.leader == n && len(p.batches) > 0 }) {
			c.do.Refresh(t.Name)
		}
	}
}

// Disconnected handles the end of the node's connection. Done has been called for each of its requests.
func (c *Core) Disconnected(now time.Duration, n *Node, peaceful bool) {
	c.now = now
	n.Conn = nil
	c.down(n)
	c.lostWindow(&n.window)
	if peaceful { // reconnect at once, unless the broker closes each connection
		n.Failures, n.retryAt = 0, max(now, n.refusals.since+c.Config.Reconnect.Min)
		n.leader.Stall(0)
	} else if again := n.refusals.disconnected(now); again > 0 {
		n.retryAt = max(n.retryAt, now+c.Config.RetryBackoff.After(again, c.random.Float64()))
	}
	c.sendEncoded(n) // takes back the requests that were about to be sent
	if n.IsFurther() {
		c.spread(n.first)
	}
	c.pumpAll()
}

// down updates the node after its connection ended or an attempt to connect failed.
func (c *Core) down(n *Node) {
	if n.link != linkConnecting || n.Failures == 0 {
		n.leader.Stall(c.now)
	}
	n.link = linkDown
	n.Failures++
	n.retryAt = c.now + max(c.Config.Reconnect.After(n.Failures, c.random.Float64()), pauseMin)
}
