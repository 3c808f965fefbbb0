package core

import (
	"errors"
	"slices"
	"time"

	"github.com/omnibus-kafka/omnibus/internal/accumulator"
	"github.com/omnibus-kafka/omnibus/internal/broker"
	"github.com/omnibus-kafka/omnibus/internal/bufferpool"
	"github.com/omnibus-kafka/omnibus/internal/idempotence"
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

// ErrAddressChanged is the reason for closing a connection to an address that the broker no longer has.
var ErrAddressChanged = errors.New("the broker's address has changed")

// AddPartitions adds partitions of a topic.
func (c *Core) AddPartitions(t *Topic, partitions []*accumulator.Partition) {
	if len(t.partitions) == 0 {
		t.ordinal = c.topicCount
		t.describeDenied = c.transactional()
		c.topicCount++
		c.topics = append(c.topics, t)
	}
	for _, part := range partitions {
		p := &Partition{Part: part, Topic: t, epoch: -1}
		t.partitions = append(t.partitions, p)
		c.partitions = append(c.partitions, p)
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

// UpdateLeaders handles new leaders of partitions.
func (c *Core) UpdateLeaders(now time.Duration, updates []Leader) {
	c.now = now
	c.open.searched = nil
	for i := range updates {
		c.updateLeader(&updates[i])
	}
	c.failStoppedPartitions()
	c.completeFlushes()
	c.maybeSendAll()
}

// updateLeader applies new metadata to a partition.
func (c *Core) updateLeader(update *Leader) {
	p := c.Partition(update.Partition)
	if p == nil {
		return
	}

	leader := c.node(update.Leader)
	if p.leader != nil && p.leader.first == leader {
		leader = p.leader // the partition stays on its connection
	}
	fresh := p.id == [16]byte{} && p.leader == nil // no batch of it was ever sent
	recreated := c.setTopicID(p, update.TopicID)
	wasGone := p.gone
	p.gone = update.Gone && (wasGone || recreated || fresh) // a topic loses no partitions: without a new id, the response is old
	if leader == p.leader && update.Epoch == p.epoch && !recreated && p.gone == wasGone {
		return
	}

	if p.leader != nil {
		p.leader.dequeue(p)
	}
	if update.Epoch > p.epoch && c.now >= p.skippedBackoffUntil {
		// The cause of the last failure is gone (KIP-951; Java's ProducerBatch.hasLeaderChangedForTheOngoingRetry), so the
		// backoff ends now. Until the time when it would have ended, a further new leader does not end the next backoff.
		// Otherwise, if a broker named a new leader with each rejection, retries would have no backoff at all.
		p.skippedBackoffUntil = p.backoffUntil
		p.backoffUntil = 0
	}

	if p.seq != nil {
		p.seq.OnLeaderChange()
	}
	if doubtful := p.hasUnresolved() && p.seq != nil && !p.Topic.describeDenied; (doubtful || p.unresolved.Stage != idempotence.Settled) && p.unresolved.proven == nil {
		p.markNeedsLeaderQuery() // ask the new leader: it may not recognize batches that the old one would have
	}

	switch {
	case leader == nil:
		p.Part.SetLeader(nil)
		p.Part.SetLastError(ErrNoLeader)
	case leader != p.leader:
		p.Part.SetLeader(leader.leader)
		if p.leader == nil {
			p.Part.SetLastError(nil)
		}
	}

	moved := leader != p.leader
	p.leader = leader
	p.epoch = update.Epoch
	c.verifyAcked(p)
	if moved {
		p.nextConn = nil
		if leader != nil && len(leader.connections.extra) > 0 && (p.InFlight == 0 || p.Topic.Config.Idempotent) {
			c.assignConnection(p, leader.usableConns())
			return
		}
	}
	c.requeuePartition(p)
}

// setTopicID sets the topic's id and reports whether it is a new topic. A topic that was recreated under the same
// name has a new id. Its partitions get their own sequences, and batches that may have reached the old topic are certainly not in
// the new one.
func (c *Core) setTopicID(p *Partition, id [16]byte) (another bool) {
	known := p.id
	p.Topic.ID = id
	p.id = id
	switch {
	case known == id:
		return false
	case known == [16]byte{}:
		if p.seq != nil { // the brokers have just begun to support topic ids: the sequences belong to this topic from now on
			c.sequences.Get(id, p.Topic.Name, p.Part.Number)
		}
		return false
	}

	if c.Config.CheckpointEpochs {
		c.effects.Interrupt(p, idempotence.ErrRecreated)
	}
	if c.transactional() {
		c.handleRecreatedTopic(p)
		return true
	}

	if p.seq != nil {
		c.ackImpliedBatches(p, nil)
		p.unresolved = unresolvedSequences{InDoubtResolver: idempotence.InDoubtResolver{Round: p.unresolved.Round + 1}}
		p.seq = c.sequences.GetOrCreate(id, p.Topic.Name, p.Part.Number, c.id)
		p.gap = true
	}

	p.Topic.describeDenied = false
	for _, b := range p.batches { // including batches in flight, whose sequences mean nothing in the new topic
		b.hasSequence = false
		b.unresolved = false
		b.rejection = nil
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

// UpdateBrokers handles the cluster's current list of brokers. A broker that is not in it any more keeps its Node, because partitions
// or requests may refer to it.
func (c *Core) UpdateBrokers(now time.Duration, brokers []Broker) {
	c.now = now
	for _, b := range brokers {
		n := c.node(b.ID)
		if n == nil {
			n = c.newNode(b.ID, b.Account)
		}
		if n.Address != b.Address {
			c.updateAddress(n, b.Address)
			for _, further := range n.connections.extra {
				c.updateAddress(further, b.Address)
			}
		}
	}
}

// newNode returns a new Node, as the first one of a broker.
func (c *Core) newNode(id int32, account *bufferpool.Account) *Node {
	n := &Node{ID: id, ordinal: len(c.Nodes)}
	n.first = n
	n.leader = &accumulator.Leader{Account: account, DownErr: n.Status.DisconnectReason, SlowErr: n.Status.SlowResponseError}
	c.Nodes = append(c.Nodes, n)
	return n
}

// updateAddress sets a broker's new address and closes the connection to the old one.
func (c *Core) updateAddress(n *Node, address string) {
	n.Address = address
	if n.state != connDown {
		c.effects.Disconnect(n, ErrAddressChanged)
	}
	if n.state == connUp {
		n.state = connClosing
	}
	n.retryAt = 0
	n.Failures = 0
}

// OnConnected handles a new connection to the node.
func (c *Core) OnConnected(now time.Duration, n *Node, conn *broker.Conn) {
	c.now = now
	c.open.searched = nil
	n.state = connUp
	n.Failures = 0
	n.Conn = conn
	c.verifyAfterReconnect(n)
	n.acks0Closes.onConnect(now)
	n.leader.SetStalled(0)
	if n.IsExtraConn() {
		c.handleExtraDial(n)
		return
	}
	c.maybeSend(n)
}

// OnConnectFailed handles a failed attempt to connect to the node.
func (c *Core) OnConnectFailed(now time.Duration, n *Node) {
	c.now = now
	c.markDown(n)
	if n.IsExtraConn() { // nothing depends on an extra connection
		n.first.connections.refused = true
		c.handleExtraDial(n)
		return
	}
	n.connections.refusedUntil = 0 // the broker is down, which explains rejected extra connections too
	for _, t := range c.topics {   // leaders may have changed, and unrequested topics are dropped
		if slices.ContainsFunc(t.partitions, func(p *Partition) bool { return p.leader == n && len(p.batches) > 0 }) {
			c.effects.RefreshMetadata(t.Name)
		}
	}
	c.countConnectFailure(n, n.LastErr) // afterwards, since it may fail a topic's last batch
}

// OnDisconnected handles the end of the node's connection. Done has been called for each of its requests.
func (c *Core) OnDisconnected(now time.Duration, n *Node, clean bool) {
	c.now = now
	n.Conn = nil
	c.markDown(n)
	c.resetWindow(&n.window)
	n.pace = pace{}
	if clean { // reconnect at once, unless the broker closes each connection
		n.Failures = 0
		n.retryAt = max(now, n.acks0Closes.since+c.Config.Reconnect.Min)
		n.leader.SetStalled(0)
	} else if again := n.acks0Closes.onDisconnect(now); again > 0 {
		n.retryAt = max(n.retryAt, now+c.Config.RetryBackoff.After(again, c.random.Float64()))
	}

	c.sendCompressedRequests(n) // takes back the requests that were about to be sent
	if n.IsExtraConn() {
		c.distributePartitions(n.first)
	}
	c.maybeSendAll()
}

// markDown updates the node after its connection ended or an attempt to connect failed.
func (c *Core) markDown(n *Node) {
	if n.state != connDialing || n.Failures == 0 {
		n.leader.SetStalled(c.now)
	}
	n.state = connDown
	n.Failures++
	n.retryAt = c.now + max(c.Config.Reconnect.After(n.Failures, c.random.Float64()), backoffMin)
}
