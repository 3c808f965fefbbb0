package model

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
)

// knownLeadership returns the leadership of a partition as a broker knows it. An isolated broker knows that from before its isolation.
func (n *node) knownLeadership(p *partition) (word leadership, known bool) {
	if n.isolated {
		word, known = n.frozen[p]
		return word, known
	}
	return p.word, true
}

// TopicState is the metadata of a topic, from one broker.
type TopicState struct {
	Code       int16
	Name       string
	ID         TopicID
	Partitions []PartitionState
}

// PartitionState is the metadata of a partition, from one broker. Leader is -1 while there is none.
type PartitionState struct {
	Code          int16
	Leader, Epoch int32
	Replicas, ISR []int32
}

// MetadataByName returns a broker's metadata of a topic.
func (c *Cluster) MetadataByName(now time.Time, node int32, name string) TopicState {
	c.advance(now)
	t := c.topicNamed(name)
	if t == nil {
		return TopicState{Code: kerr.UnknownTopicOrPartition.Code, Name: name}
	}
	return c.topicMetadata(c.node(node), t)
}

// MetadataByID is like MetadataByName, for a topic id.
func (c *Cluster) MetadataByID(now time.Time, node int32, id TopicID) TopicState {
	c.advance(now)
	t := c.topicWithID(id)
	if t == nil {
		return TopicState{Code: kerr.UnknownTopicID.Code, ID: id}
	}
	return c.topicMetadata(c.node(node), t)
}

func (c *Cluster) topicMetadata(n *node, t *topic) TopicState {
	if c.denies(t.name, Describe) {
		return TopicState{Code: kerr.TopicAuthorizationFailed.Code, Name: t.name}
	}
	if _, known := n.knownLeadership(t.partitions[0]); !known { // the topic was created while the broker was isolated
		return TopicState{Code: kerr.UnknownTopicOrPartition.Code, Name: t.name}
	}
	state := TopicState{Name: t.name, ID: t.id}
	for _, p := range t.partitions {
		word, known := n.knownLeadership(p)
		if !known {
			continue
		}
		told := PartitionState{Leader: word.leader, Epoch: word.epoch, ISR: word.isr}
		for _, r := range p.replicas {
			told.Replicas = append(told.Replicas, r.node.id)
		}
		if word.leader == noLeader {
			told.Code = kerr.LeaderNotAvailable.Code
		}
		state.Partitions = append(state.Partitions, told)
	}
	return state
}

// Partitions returns the number of partitions of a topic, 0 if the topic does not exist.
func (c *Cluster) Partitions(name string) int {
	if t := c.topicNamed(name); t != nil {
		return len(t.partitions)
	}
	return 0
}

// Leader returns the leader of a partition according to the controller, -1 for none.
func (c *Cluster) Leader(at TopicPartition) int32 {
	if p := c.partition(at); p != nil {
		return p.word.leader
	}
	return noLeader
}

// LeaderChanged reports whether a partition has had more than one leader epoch.
func (c *Cluster) LeaderChanged(at TopicPartition) bool {
	p := c.partition(at)
	return p != nil && p.word.epoch > 0
}

// TopicName returns the name of the topic with the id, "" for none.
func (c *Cluster) TopicName(id TopicID) string {
	if t := c.topicWithID(id); t != nil {
		return t.name
	}
	return ""
}

// ThrottleTime returns the throttle_time_ms of a broker's responses. After a response the broker has to read nothing from
// the connection for that time.
func (c *Cluster) ThrottleTime(node int32) int32 { return c.node(node).throttleMillis }

// Topics returns the names of all topics, in the order of their creation.
func (c *Cluster) Topics() []string {
	var names []string
	for _, t := range c.topics {
		names = append(names, t.name)
	}
	return names
}

// Brokers returns the ids of the brokers that the controller considers alive.
func (c *Cluster) Brokers() []int32 {
	var ids []int32
	for _, n := range c.nodes {
		if !n.fenced {
			ids = append(ids, n.id)
		}
	}
	return ids
}

// IsConnected reports whether a broker runs and is not isolated from the others.
func (c *Cluster) IsConnected(node int32) bool { return c.node(node).connected() }

// IsRunning reports whether a broker's process runs.
func (c *Cluster) IsRunning(node int32) bool { return c.node(node).up }

// Log returns the batches in a broker's copy of a partition, nil if it has no copy. The slice must not be changed.
func (c *Cluster) Log(at TopicPartition, node int32) []*Batch {
	if p := c.partition(at); p != nil {
		if r := p.replica(node); r != nil {
			return r.batches
		}
	}
	return nil
}

// Watermark returns the high watermark and the end offset of a broker's copy of a partition, 0 if it has no copy.
func (c *Cluster) Watermark(at TopicPartition, node int32) (high, end int64) {
	if p := c.partition(at); p != nil {
		if r := p.replica(node); r != nil {
			return r.high, r.end
		}
	}
	return 0, 0
}

// ProducerState is the state that a replica keeps of a producer.
type ProducerState struct {
	ProducerID int64
	Epoch      int16
	// LastSequence is -1 if the epoch has no batch yet.
	LastSequence int32
	// LastTimestamp is the timestamp of the last batch, in milliseconds.
	LastTimestamp int64
	// TxnStart is the first offset of the open transaction, or -1.
	TxnStart int64
}

// DescribeProducers returns the producer states of a broker's copy of a partition, ordered by producer id. Followers answer too.
func (c *Cluster) DescribeProducers(now time.Time, node int32, at TopicPartition) ([]ProducerState, int16) {
	c.advance(now)
	r, code := c.authorizedReplica(node, at, Read)
	if code = cmp.Or(c.queryFaults.DescribeCode, code); code != 0 {
		return nil, code
	}
	var states []ProducerState
	described := c.describedProducers(r)
	for _, id := range slices.SortedFunc(maps.Keys(described), cmp.Compare) {
		p := described[id]
		states = append(states, ProducerState{id, p.epoch, p.lastSequence(), p.timestamp, p.txnStart})
	}
	return states, 0
}

// authorizedReplica returns a broker's copy of a partition, if clients have the right.
func (c *Cluster) authorizedReplica(node int32, at TopicPartition, right Permission) (*replica, int16) {
	p := c.partition(at)
	switch {
	case c.denies(at.Topic, right):
		return nil, kerr.TopicAuthorizationFailed.Code
	case p == nil:
		return nil, kerr.UnknownTopicOrPartition.Code
	}
	r := p.replica(node)
	if r == nil {
		return nil, kerr.NotLeaderForPartition.Code
	}
	return r, 0
}

// replicaAtEpoch is like authorizedReplica, but fails unless epoch, the leader epoch that the client knows, is the one that the broker
// knows. Epoch -1 is not checked.
func (c *Cluster) replicaAtEpoch(node int32, at TopicPartition, right Permission, epoch int32) (*replica, int16) {
	r, code := c.authorizedReplica(node, at, right)
	if code != 0 {
		return nil, code
	}
	word, _ := c.node(node).knownLeadership(c.partition(at))
	switch {
	case epoch >= 0 && epoch < word.epoch:
		return nil, kerr.FencedLeaderEpoch.Code
	case epoch > word.epoch:
		return nil, kerr.UnknownLeaderEpoch.Code
	}
	return r, 0
}

// Timestamps with a special meaning in ListOffsets.
const (
	Latest   = -1
	Earliest = -2
)

// ListOffset returns an offset of a partition: for Earliest the first one, for Latest the high watermark. If which is a
// time in milliseconds, it returns the first offset of the first batch that has a record of that time or later, -1 for
// none. (Kafka returns that of the record.) It fails until the high watermark has reached the start of the leader's
// epoch, except for Earliest. epoch is the leader epoch that the client knows, or -1.
func (c *Cluster) ListOffset(now time.Time, node int32, at TopicPartition, epoch int32, which int64) (offset int64, code int16) {
	c.advance(now)
	r, code := c.leaderReplica(node, at, epoch)
	switch {
	case code != 0:
		return -1, code
	case which == Earliest:
		return r.start, 0
	case r.high < r.epochStart:
		return -1, kerr.OffsetNotAvailable.Code
	case which == Latest:
		return r.high, 0
	}
	for _, b := range r.batches {
		if b.MaxTimestamp >= which && b.LastOffset() < r.high {
			return max(b.Offset, r.start), 0
		}
	}
	return -1, 0
}

// EpochEnd serves OffsetForLeaderEpoch. It returns the newest epoch up to asked of which the leader has batches, and the
// offset after the last of them. For the current epoch that offset is the end of the log. known is the leader epoch that
// the client knows, or -1.
func (c *Cluster) EpochEnd(now time.Time, node int32, at TopicPartition, known, asked int32) (epoch int32, end int64, code int16) {
	c.advance(now)
	r, code := c.leaderReplica(node, at, known)
	switch code = cmp.Or(c.queryFaults.EpochEndCode, code); {
	case code != 0 || asked > r.leads:
		return -1, -1, code
	case asked == r.leads:
		return asked, r.end, 0
	}
	epoch = -1
	for _, b := range r.batches {
		if b.LeaderEpoch > asked {
			return epoch, b.Offset, 0
		}
		epoch = b.LeaderEpoch
	}
	return epoch, r.epochStart, 0
}

// leaderReplica is like replicaAtEpoch, but fails unless the broker leads the partition.
func (c *Cluster) leaderReplica(node int32, at TopicPartition, epoch int32) (*replica, int16) {
	r, code := c.replicaAtEpoch(node, at, Describe, epoch)
	if code == 0 && r.leads < 0 {
		code = kerr.NotLeaderForPartition.Code
	}
	return r, code
}

// FetchRequest is a Fetch of one partition.
type FetchRequest struct {
	At TopicPartition
	// Epoch is the leader epoch that the client knows, or -1.
	Epoch  int32
	Offset int64
	// LeaderOnly makes followers refuse the request, as Fetch does before version 11. Later versions are served by any
	// replica, up to the high watermark that it knows, which may be outdated (KIP-392).
	LeaderOnly bool
	// BytesMax limits the size of the response: the batch that reaches the limit is the last one. 0 is no limit.
	BytesMax int
}

// FetchResponse is the response to a FetchRequest.
type FetchResponse struct {
	Code           int16
	High, LogStart int64
	Batches        []*Batch
}

// Fetch reads a partition from the batch that contains the offset, up to the high watermark.
func (c *Cluster) Fetch(now time.Time, node int32, f FetchRequest) FetchResponse {
	c.advance(now)
	r, code := c.replicaAtEpoch(node, f.At, Read, f.Epoch)
	if code == 0 && f.LeaderOnly && r.leads < 0 {
		code = kerr.NotLeaderForPartition.Code
	}
	if code != 0 {
		return FetchResponse{Code: code, High: -1, LogStart: -1}
	}
	if f.Offset < r.start || f.Offset > r.end {
		return FetchResponse{Code: kerr.OffsetOutOfRange.Code, High: -1, LogStart: -1}
	}
	out := FetchResponse{High: r.high, LogStart: r.start}
	size := 0
	for _, b := range r.batches[r.find(f.Offset):] {
		if b.LastOffset() >= r.high || f.BytesMax > 0 && size >= f.BytesMax {
			break
		}
		size += b.Bytes
		out.Batches = append(out.Batches, b)
	}
	return out
}

// InitProducerID returns a new producer id, for a producer without transactions. Its epoch is 0.
func (c *Cluster) InitProducerID() int64 {
	c.producerID++
	return c.producerID
}
