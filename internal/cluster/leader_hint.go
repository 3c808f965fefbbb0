package cluster

import (
	"cmp"
	"maps"
	"slices"

	"github.com/omnibus-kafka/omnibus/internal/broker"
)

// LeaderHint is the new leader of a partition, as named in a Produce response (KIP-951). It saves the failing partition a Metadata
// request.
type LeaderHint struct {
	Topic string
	// TopicID is the topic's id in the response, or zero if the response had the topic's name.
	TopicID   [16]byte
	Partition int32
	// Leader and LeaderEpoch are the CurrentLeader in the response.
	Leader      int32
	LeaderEpoch int32
	// Nodes are the NodeEndpoints in the response, made with NewBroker.
	Nodes []Broker
}

// applyHints returns the snapshot with the hints applied. A hint counts only if its epoch is newer than the known one, its topic id is
// the known one, and its leader's address is known. Others are ignored, because they are merely late.
func (c *Snapshot) applyHints(hints map[broker.TopicPartition]LeaderHint) (*Snapshot, metadataDiff) {
	var ch metadataDiff
	brokers := c.Brokers
	replaced := make(map[string]*Topic)
	for _, h := range hints {
		t := cmp.Or(replaced[h.Topic], c.Topics.Get(h.Topic))
		node, reachable := h.leader(brokers)
		if !reachable || !h.isNewer(t) {
			continue
		}
		if brokers[node.ID] != node {
			brokers = maps.Clone(brokers)
			brokers[node.ID] = node
		}
		if _, ok := replaced[h.Topic]; !ok {
			t = t.clone()
			replaced[h.Topic] = t
			ch.topics = append(ch.topics, h.Topic)
		}
		p := &t.Partitions[h.Partition]
		if p.Leader != h.Leader {
			ch.leaderChanges++
		}
		p.Leader, p.LeaderEpoch = h.Leader, h.LeaderEpoch
	}
	if len(replaced) == 0 {
		return c, ch
	}
	for _, t := range replaced {
		t.Available = availablePartitions(t.Partitions)
	}
	slices.Sort(ch.topics)
	ch.differs = true
	return &Snapshot{ClusterID: c.ClusterID, Brokers: brokers, Topics: c.Topics.with(replaced)}, ch
}

// leader returns the hinted leader. The endpoints in the response come first, because they are newer.
func (h *LeaderHint) leader(brokers map[int32]Broker) (Broker, bool) {
	for _, n := range h.Nodes {
		if n.ID == h.Leader && n.validateAddress() == nil {
			return n, true
		}
	}
	b, ok := brokers[h.Leader]
	return b, ok
}

// isNewer reports whether the hint is newer than the known state of the topic.
func (h *LeaderHint) isNewer(t *Topic) bool {
	if t == nil || h.Partition < 0 || int(h.Partition) >= len(t.Partitions) {
		return false
	}
	if h.TopicID != t.ID && h.TopicID != [16]byte{} && t.ID != [16]byte{} {
		return false
	}
	return h.LeaderEpoch > t.Partitions[h.Partition].LeaderEpoch
}

// clone returns a copy whose partitions may be changed.
func (t *Topic) clone() *Topic {
	c := *t
	c.Partitions = slices.Clone(t.Partitions)
	return &c
}
