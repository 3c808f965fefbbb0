package core

import (
	"slices"
)

// Idle reports whether the topic has no open batches and no pending operations.
func (t *Topic) Idle() bool {
	return !slices.ContainsFunc(t.partitions, func(p *Partition) bool {
		return len(p.batches) > 0 || p.InFlight > 0 || p.halted || p.awaitsID || p.joining
	})
}

// RemoveTopic drops a topic for which Idle is true and whose partitions take no more records. If the topic is used again, it is added
// as a new one, which continues the sequences of its partitions. If the topic was deleted, its sequences are dropped too.
func (c *Core) RemoveTopic(t *Topic, deleted bool) {
	for _, p := range t.partitions {
		last := len(c.partitions) - 1
		moved := c.partitions[last] // takes the place of p
		c.partitions[p.Part.ID-1] = moved
		moved.Part.ID = p.Part.ID
		c.partitions[last] = nil
		p.Part.ID = -1
		c.partitions = c.partitions[:last]
		if p.leader != nil {
			p.leader.dequeue(p)
		}
		p.unresolved.MarkResolved() // the response to a query is ignored
		if p.seq == nil {
			continue
		}
		if c.transactional() { // sequences of the producer's epoch are never used again
			p.seq = nil
			continue
		}
		if c.closeSequenceGap(p); (deleted || p.awaitsID) && !c.sequences.Drop(p.id, t.Name, p.Part.Number, c.id) {
			c.haveID = false // the next partition must request another producer id
		}
		p.seq = nil
	}
	c.topics = slices.DeleteFunc(c.topics, func(other *Topic) bool { return other == t })
	c.trim()
}

// trim releases memory that is left from busier times, and queue entries of dropped partitions.
func (c *Core) trim() {
	c.spareRequests = nil
	c.spareBatches = nil
	if len(c.partitions) < cap(c.partitions)/2 {
		c.partitions = slices.Clone(c.partitions)
	}
	for _, n := range c.Nodes {
		if n.Idle() && n.lingering.first() == nil {
			n.ready = queue{}
			n.lingering = queue{}
		}
	}
}
