package model

import (
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
)

// noLeader is the node id that stands for no leader.
const noLeader = -1

// partition is a partition. word is its leadership according to the controller. The replicas are in the order of preference.
type partition struct {
	topic      *topic
	number     int32
	word       leadership
	lastLeader int32
	replicas   []*replica
	markers    []*Batch // transaction markers that wait for a leader
}

// leadership is the leader, epoch and in-sync set of a partition. The isr slice is replaced, never changed.
type leadership struct {
	leader, epoch int32
	isr           []int32
}

// replica is one broker's copy of a partition, and the broker's view of the leadership.
type replica struct {
	log
	node *node
	// applied is the offset up to which DescribeProducers reflects the log while it lags.
	applied int64
	// leads is the epoch in which the broker believes to be the leader, -1 if it does not. Only a leader uses the fields below.
	leads      int32
	isr        []int32
	epochStart int64
	followers  []followerState // by place in partition.replicas
	waits      []delayedProduce
}

// followerState is a leader's view of a follower.
type followerState struct {
	end      int64 // -1 until the follower has fetched in this epoch
	caughtUp time.Time
}

// delayedProduce is a batch whose response waits for the high watermark.
type delayedProduce struct {
	required int64
	response *ProduceResponse
	part     *PartitionResponse
}

func newReplica(n *node) *replica {
	return &replica{node: n, leads: noLeader, log: log{producers: make(producers)}}
}

// replica returns the copy on a broker, or nil.
func (p *partition) replica(node int32) *replica {
	for _, r := range p.replicas {
		if r.node.id == node {
			return r
		}
	}
	return nil
}

// minInSync is min.insync.replicas, limited to the number of replicas.
func (p *partition) minInSync() int { return min(p.topic.options.MinInSync, len(p.replicas)) }

// publishLeadership sends the controller's view of the leadership to all connected brokers.
func (c *Cluster) publishLeadership(p *partition) {
	for _, r := range p.replicas {
		if !r.node.connected() {
			continue
		}
		switch {
		case r.node.id != p.word.leader:
			r.becomeFollower()
		case r.leads == p.word.epoch:
			r.isr = p.word.isr
		default:
			r.becomeLeader(c, p)
		}
	}
	c.writeMarkers(p)
	c.replicate(p)
}

// becomeLeader makes a replica the leader.
func (r *replica) becomeLeader(c *Cluster, p *partition) {
	r.becomeFollower()
	r.leads, r.isr, r.epochStart = p.word.epoch, p.word.isr, r.end
	r.followers = make([]followerState, len(p.replicas))
	for i := range r.followers {
		r.followers[i] = followerState{end: -1, caughtUp: c.now}
	}
	r.advanceHighWatermark(p)
}

// becomeFollower ends a leadership. The requests that wait for the high watermark fail with NOT_LEADER_OR_FOLLOWER.
func (r *replica) becomeFollower() {
	r.leads = noLeader
	for _, w := range r.waits {
		w.response.complete(w.part, kerr.NotLeaderForPartition.Code)
	}
	r.waits = nil
}

// advanceHighWatermark moves the high watermark to the lowest end offset of the in-sync set, unless that set is too small. It completes
// the responses that waited for this (Partition.maybeIncrementLeaderHW, checkEnoughReplicasReachOffset), and reports
// whether the watermark moved.
func (r *replica) advanceHighWatermark(p *partition) bool {
	if len(r.isr) < p.minInSync() {
		return false
	}
	high := r.end
	for i, other := range p.replicas {
		if other != r && slices.Contains(r.isr, other.node.id) {
			high = min(high, r.followers[i].end)
		}
	}
	if high <= r.high {
		return false
	}
	r.high = high
	r.waits = slices.DeleteFunc(r.waits, func(w delayedProduce) bool {
		if w.required > high {
			return false
		}
		w.response.complete(w.part, 0)
		return true
	})
	return true
}

// replicate lets all followers copy until they have everything. It does nothing with Options.Stepwise.
func (c *Cluster) replicate(p *partition) {
	if c.options.Stepwise {
		return
	}
	for changed := true; changed; {
		changed = false
		for _, r := range p.replicas {
			changed = c.followerFetch(p, r) || changed
		}
	}
}

// Replicate performs one fetch of a follower: the leader learns the follower's end offset, and the follower copies the missing
// batches. So a batch is below the high watermark after two fetches of each follower, and a follower knows that after its third.
func (c *Cluster) Replicate(now time.Time, at TopicPartition, node int32) {
	c.advance(now)
	if p := c.partition(at); p != nil {
		if r := p.replica(node); r != nil {
			c.followerFetch(p, r)
		}
	}
}

// followerFetch performs one fetch of a follower. It reports whether that changed anything.
func (c *Cluster) followerFetch(p *partition, r *replica) (changed bool) {
	leader := p.replica(p.word.leader)
	if leader == nil || leader == r || leader.leads != p.word.epoch || !leader.node.connected() || !r.node.connected() {
		return false
	}
	if common := r.commonPrefixEnd(&leader.log); common < r.end {
		r.truncate(common, c.clock())
		changed = true
	}
	known := &leader.followers[slices.Index(p.replicas, r)]
	changed = changed || known.end != r.end
	known.end = r.end
	if r.end == leader.end {
		known.caughtUp = c.now
	}
	changed = c.expandISR(p, leader, r) || changed
	changed = leader.advanceHighWatermark(p) || changed
	changed = r.copyFrom(&leader.log) || changed
	if high := min(leader.high, r.end); high > r.high {
		r.high, changed = high, true
	}
	return changed
}

// expandISR puts a follower that has caught up back into the in-sync set (Partition.maybeExpandIsr).
func (c *Cluster) expandISR(p *partition, leader, r *replica) bool {
	if slices.Contains(p.word.isr, r.node.id) || r.node.fenced || r.end < max(leader.high, leader.epochStart) {
		return false
	}
	p.setISR(func(id int32) bool { return id == r.node.id || slices.Contains(p.word.isr, id) })
	leader.isr = p.word.isr
	return true
}

// setISR sets the in-sync set to the replicas for which belongs returns true.
func (p *partition) setISR(belongs func(id int32) bool) {
	var isr []int32
	for _, r := range p.replicas {
		if belongs(r.node.id) {
			isr = append(isr, r.node.id)
		}
	}
	p.word.isr = isr
}

// shrinkISRs removes slow followers from all in-sync sets. An isolated leader cannot do this, because it does not reach
// the controller.
func (c *Cluster) shrinkISRs() {
	c.eachPartition(func(p *partition) {
		leader := p.replica(p.word.leader)
		if leader == nil || leader.leads != p.word.epoch || !leader.node.connected() {
			return
		}
		before := len(p.word.isr)
		p.setISR(func(id int32) bool { return slices.Contains(p.word.isr, id) && !c.isFollowerLagging(p, leader, id) })
		leader.isr = p.word.isr
		if len(p.word.isr) < before {
			leader.advanceHighWatermark(p)
			c.replicate(p)
		}
	})
}

// isFollowerLagging reports whether a follower is too far behind to be in sync. A connected follower that has all batches is not.
func (c *Cluster) isFollowerLagging(p *partition, leader *replica, id int32) bool {
	r := p.replica(id)
	if r == leader {
		return false
	}
	known := &leader.followers[slices.Index(p.replicas, r)]
	if r.node.connected() && known.end == leader.end {
		known.caughtUp = c.now
	}
	return c.now.Sub(known.caughtUp) > c.options.ReplicaLagMax
}
