package model

import (
	"slices"
	"time"
)

// Kill ends a broker's process. Its logs stay as they are. The controller does not notice before Fence. The responses that
// the broker still owes are lost.
func (c *Cluster) Kill(now time.Time, node int32) {
	c.advance(now)
	n := c.node(node)
	n.up, n.isolated, n.frozen = false, false, nil
	c.eachPartition(func(p *partition) {
		r := p.replica(node)
		if r == nil {
			return
		}
		for _, w := range r.waits {
			w.response.lost = true
		}
		r.waits, r.leads = nil, noLeader
	})
}

// Shutdown stops a broker in order: its partitions first get other leaders, if other brokers are in sync.
func (c *Cluster) Shutdown(now time.Time, node int32) {
	c.advance(now)
	c.fenceBroker(node)
	c.Kill(now, node)
}

// Fence makes the controller consider a broker dead. The broker loses all leaderships, and its place in each in-sync set
// except where it was the last member.
func (c *Cluster) Fence(now time.Time, node int32) {
	c.advance(now)
	c.fenceBroker(node)
}

// fenceBroker fences a broker. With automatic elections other brokers take over its partitions.
func (c *Cluster) fenceBroker(node int32) {
	n := c.node(node)
	if n.fenced {
		return
	}
	n.fenced = true
	c.eachPartition(func(p *partition) {
		if p.word.leader == node {
			c.replaceLeader(p)
		}
		if p.word.leader != noLeader {
			p.setISR(func(id int32) bool { return slices.Contains(p.word.isr, id) && id != node })
		}
		c.publishLeadership(p)
		if leader := p.replica(p.word.leader); leader != nil && leader.leads == p.word.epoch {
			leader.advanceHighWatermark(p)
			c.replicate(p)
		}
	})
}

// replaceLeader takes the leadership of a partition from its leader. With automatic elections another broker takes over.
func (c *Cluster) replaceLeader(p *partition) {
	p.word.leader = noLeader
	if c.options.Election {
		c.electPreferredLeader(p)
	}
	if p.word.leader == noLeader {
		p.word.epoch++
	}
}

// electPreferredLeader elects the most preferred broker that is alive and in sync. If there is none and the topic allows unclean
// elections, it elects one that is not in sync.
func (c *Cluster) electPreferredLeader(p *partition) {
	for _, inSync := range []bool{true, false} {
		for _, r := range p.replicas {
			if slices.Contains(p.word.isr, r.node.id) == inSync && !r.node.fenced && (inSync || p.topic.options.Unclean) {
				c.elect(p, r.node.id)
				return
			}
		}
	}
}

// elect makes a broker the leader in a new epoch. The new in-sync set consists of the living members of the old one. In
// an unclean election, of a broker outside that set, it is the new leader alone.
func (c *Cluster) elect(p *partition, node int32) {
	inSync := p.word.isr
	if !slices.Contains(inSync, node) {
		inSync = nil
	}
	p.word.leader, p.lastLeader = node, node
	p.word.epoch++
	p.setISR(func(id int32) bool { return id == node || slices.Contains(inSync, id) && !c.node(id).fenced })
}

// Start starts a broker that was killed or shut down. It recognizes only the last batch of each producer, if that is not too old.
// It leads again the partitions that have no leader and that it led last, or, with automatic elections, any that have no leader.
func (c *Cluster) Start(now time.Time, node int32) {
	c.advance(now)
	n := c.node(node)
	c.fenceBroker(node) // the controller notices every restart, however short
	n.up = true
	c.eachPartition(func(p *partition) {
		if r := p.replica(node); r != nil {
			r.restart(c.clock())
		}
	})
	c.unfenceBroker(n)
}

// Isolate cuts a broker off from the other brokers, but not from clients. It goes on with the leaderships that it knows.
func (c *Cluster) Isolate(now time.Time, node int32) {
	c.advance(now)
	n := c.node(node)
	n.isolated, n.frozen = true, make(map[*partition]leadership)
	c.eachPartition(func(p *partition) { n.frozen[p] = p.word })
}

// Rejoin ends the isolation of a broker: it learns the current leaders and truncates its logs to theirs.
func (c *Cluster) Rejoin(now time.Time, node int32) {
	c.advance(now)
	n := c.node(node)
	n.isolated, n.frozen = false, nil
	if n.up {
		c.unfenceBroker(n)
	}
}

// unfenceBroker makes the controller consider a broker alive.
func (c *Cluster) unfenceBroker(n *node) {
	n.fenced = false
	c.eachPartition(func(p *partition) {
		switch {
		case p.word.leader != noLeader:
		case c.options.Election:
			c.electPreferredLeader(p)
		case p.lastLeader == n.id:
			c.elect(p, n.id)
		}
		c.publishLeadership(p)
	})
}

// Elect makes a broker the leader of a partition in a new epoch. If the broker is not in sync, the election is unclean,
// and batches that only other brokers have are lost. Node -1 leaves the partition without a leader.
func (c *Cluster) Elect(now time.Time, at TopicPartition, node int32) {
	c.advance(now)
	p := c.partition(at)
	if node == noLeader {
		p.word.leader = noLeader
		p.word.epoch++
	} else {
		c.elect(p, node)
	}
	c.publishLeadership(p)
}

// Truncate deletes a broker's batches of a partition from the offset on, as a power loss does. If the broker leads the
// partition, the followers truncate their logs too. Call it only while the broker is down, or for the only replica.
func (c *Cluster) Truncate(now time.Time, at TopicPartition, node int32, offset int64) {
	c.advance(now)
	p := c.partition(at)
	r := p.replica(node)
	r.truncate(offset, c.clock())
	c.publishLeadership(p)
}

// DeleteRecords deletes the batches that are wholly before the offset, in all copies on brokers that are connected.
func (c *Cluster) DeleteRecords(now time.Time, at TopicPartition, before int64) {
	c.advance(now)
	p := c.partition(at)
	for _, r := range p.replicas {
		if r.node.connected() {
			r.deleteBefore(min(before, r.high))
		}
	}
}

// ForgetProducers expires all producers without a transaction, as brokers do whose producer.id.expiration.ms is very short.
func (c *Cluster) ForgetProducers(now time.Time) {
	c.advance(now)
	c.expireProducers(now.Add(2 * c.options.ProducerExpiry))
}

// ExpireProducers runs the check for old producers now.
func (c *Cluster) ExpireProducers(now time.Time) {
	c.advance(now)
	c.expireProducers(now)
}
