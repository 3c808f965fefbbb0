package coresim

import (
	"time"

	"github.com/omnibus-kafka/omnibus/internal/bufferpool"
	"github.com/omnibus-kafka/omnibus/internal/sender/core"
	"github.com/omnibus-kafka/omnibus/internal/sim/model"
	"github.com/omnibus-kafka/omnibus/internal/sim/simgen"
)

// metadataSnapshot is the producer's metadata, as package cluster would keep it.
type metadataSnapshot struct {
	rng    simgen.Rand
	asking bool
	topics []topicSnapshot
}

// topicSnapshot is a topic's id and leaders.
type topicSnapshot struct {
	id      model.TopicID
	leaders []leadership
}

// leadership is the leader of a partition, -1 for none, and its epoch.
type leadership struct{ leader, epoch int32 }

// refreshMetadata requests metadata from some broker, unless a request is already under way.
func (s *schedule) refreshMetadata() {
	if s.metadata.asking {
		return
	}
	s.metadata.asking = true
	s.After(2*time.Millisecond+s.metadata.rng.DurationUpTo(20*time.Millisecond), s.requestMetadata)
}

// requestMetadata requests metadata from a broker that can be reached.
func (s *schedule) requestMetadata() {
	var reachable []*brokerPeer
	for _, p := range s.peers {
		if s.respondsToControlRequests(p) && s.acceptsConnections(p) {
			reachable = append(reachable, p)
		}
	}
	if len(reachable) == 0 {
		s.After(20*time.Millisecond, s.requestMetadata)
		return
	}
	p := simgen.Pick(s.metadata.rng, reachable...)
	brokers := s.liveBrokers()
	states := make([]model.TopicState, len(s.client.topics))
	for i, t := range s.client.topics {
		states[i] = s.cluster.MetadataByName(s.Clock(), p.ID, t.Name)
	}
	s.Record(s.Now, "metadata from %d", int64(p.ID))
	s.After(s.metadata.rng.DurationUpTo(10*time.Millisecond), func() {
		s.metadata.asking = false
		s.core.UpdateBrokers(s.Now, brokers)
		for i := range states {
			s.mergeMetadata(s.client.topics[i], &states[i])
		}
	})
}

// respondsToControlRequests reports whether a broker answers requests other than Produce.
func (s *schedule) respondsToControlRequests(p *brokerPeer) bool {
	return s.cluster.IsRunning(p.ID) && max(p.Frozen, p.Blackhole, p.Deaf) <= s.Now
}

// liveBrokers returns the brokers that are alive.
func (s *schedule) liveBrokers() (brokers []core.Broker) {
	ids := append(make([]int32, 0, len(s.peers)+2), bufferpool.Callbacks, bufferpool.Spare)
	for _, id := range s.cluster.Brokers() {
		ids = append(ids, id)
		brokers = append(brokers, core.Broker{ID: id, Address: s.peers[id-1].address(), Account: s.client.pool.Account(id)})
	}
	s.client.pool.SetAccounts(ids)
	return brokers
}

// mergeMetadata merges a broker's metadata of a topic into the snapshot and tells the core. Older epochs of the same topic id are ignored.
func (s *schedule) mergeMetadata(t *topic, state *model.TopicState) {
	for len(s.metadata.topics) <= t.Number {
		s.metadata.topics = append(s.metadata.topics, topicSnapshot{})
	}
	known := &s.metadata.topics[t.Number]
	if state.Code != 0 {
		return
	}
	if known.id != state.ID {
		*known = topicSnapshot{id: state.ID}
	}
	for i := range state.Partitions {
		told := leadership{state.Partitions[i].Leader, state.Partitions[i].Epoch}
		switch {
		case i >= len(known.leaders):
			known.leaders = append(known.leaders, told)
		case told.epoch >= known.leaders[i].epoch:
			known.leaders[i] = told
		}
	}
	s.updateLeaders(t)
}

// handleLeaderHint handles a leader hint in a response.
func (s *schedule) handleLeaderHint(t *topic, partition int32, id [16]byte, told leadership) {
	known := &s.metadata.topics[t.Number]
	if s.knownTopicID(known) == id && int(partition) < len(known.leaders) && told.epoch > known.leaders[partition].epoch {
		known.leaders[partition] = told
		s.updateLeaders(t)
	}
}

// knownTopicID returns the topic id as the producer sees it. It is zero while the brokers send no ids.
func (s *schedule) knownTopicID(known *topicSnapshot) [16]byte {
	if c := &s.setup.Cluster; c.ByName && (c.IDsFrom == 0 || s.Now < c.IDsFrom) {
		return [16]byte{}
	}
	return known.id
}

// updateLeaders tells the core the leaders of a topic's partitions.
func (s *schedule) updateLeaders(t *topic) {
	known := &s.metadata.topics[t.Number]
	if len(known.leaders) > len(t.acc.Partitions()) {
		s.growTopic(t, len(known.leaders))
	}
	var events []core.Leader
	for i, partition := range t.acc.Partitions() {
		leader := core.Leader{Partition: partition, Leader: -1, Epoch: -1, TopicID: s.knownTopicID(known)}
		if i < len(known.leaders) {
			leader.Leader, leader.Epoch = known.leaders[i].leader, known.leaders[i].epoch
			s.Record(s.Now, "t%d/%d is led by %d, epoch %d", int64(t.Number), int64(i), int64(leader.Leader), int64(leader.Epoch))
		} else {
			leader.Gone = leader.TopicID != [16]byte{}
		}
		events = append(events, leader)
	}
	s.core.UpdateLeaders(s.Now, events)
}
