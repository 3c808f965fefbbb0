package play

import (
	"time"

	"github.com/omnibus-kafka/omnibus/internal/bufferpool"
	"github.com/omnibus-kafka/omnibus/internal/sender/core"
	"github.com/omnibus-kafka/omnibus/internal/sim/draw"
	"github.com/omnibus-kafka/omnibus/internal/sim/model"
)

// picture is the producer's metadata, as package cluster would keep it.
type picture struct {
	dice   draw.Dice
	asking bool
	topics []topicPicture
}

// topicPicture is a topic's id and leaders.
type topicPicture struct {
	id      model.ID
	leaders []leadership
}

// leadership is the leader of a partition, -1 for none, and its epoch.
type leadership struct{ leader, epoch int32 }

// refresh requests metadata from some broker, unless a request is already under way.
func (s *schedule) refresh() {
	if s.picture.asking {
		return
	}
	s.picture.asking = true
	s.After(2*time.Millisecond+s.picture.dice.Within(20*time.Millisecond), s.ask)
}

// ask requests metadata from a broker that can be reached.
func (s *schedule) ask() {
	var reachable []*peer
	for _, p := range s.peers {
		if s.answers(p) && s.takes(p) {
			reachable = append(reachable, p)
		}
	}
	if len(reachable) == 0 {
		s.After(20*time.Millisecond, s.ask)
		return
	}
	p := draw.Pick(s.picture.dice, reachable...)
	brokers := s.brokers()
	states := make([]model.TopicState, len(s.client.topics))
	for i, t := range s.client.topics {
		states[i] = s.cluster.TopicNamed(s.Clock(), p.ID, t.Name)
	}
	s.Note(s.Now, "metadata from %d", int64(p.ID))
	s.After(s.picture.dice.Within(10*time.Millisecond), func() {
		s.picture.asking = false
		s.core.Brokers(s.Now, brokers)
		for i := range states {
			s.merge(s.client.topics[i], &states[i])
		}
	})
}

// answers reports whether a broker answers requests other than Produce.
func (s *schedule) answers(p *peer) bool {
	return s.cluster.Up(p.ID) && max(p.Frozen, p.Blackhole, p.Deaf) <= s.Now
}

// brokers returns the brokers that are alive.
func (s *schedule) brokers() (brokers []core.Broker) {
	ids := append(make([]int32, 0, len(s.peers)+1), bufferpool.Callbacks)
	for _, id := range s.cluster.Brokers() {
		ids = append(ids, id)
		brokers = append(brokers, core.Broker{ID: id, Address: s.peers[id-1].address(), Account: s.client.pool.Account(id)})
	}
	s.client.pool.SetAccounts(ids)
	return brokers
}

// merge merges a broker's metadata of a topic into the picture and tells the core. Older epochs of the same topic id are ignored.
func (s *schedule) merge(t *topic, state *model.TopicState) {
	for len(s.picture.topics) <= t.Number {
		s.picture.topics = append(s.picture.topics, topicPicture{})
	}
	known := &s.picture.topics[t.Number]
	if state.Code != 0 {
		return
	}
	if known.id != state.ID {
		*known = topicPicture{id: state.ID}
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
	s.lead(t)
}

// hinted handles a leader hint in a response.
func (s *schedule) hinted(t *topic, partition int32, id [16]byte, told leadership) {
	known := &s.picture.topics[t.Number]
	if s.idOf(known) == id && int(partition) < len(known.leaders) && told.epoch > known.leaders[partition].epoch {
		known.leaders[partition] = told
		s.lead(t)
	}
}

// idOf returns the topic id as the producer sees it. It is zero while the brokers send no ids.
func (s *schedule) idOf(known *topicPicture) [16]byte {
	if c := &s.setup.Cluster; c.ByName && (c.IDsFrom == 0 || s.Now < c.IDsFrom) {
		return [16]byte{}
	}
	return known.id
}

// lead tells the core the leaders of a topic's partitions.
func (s *schedule) lead(t *topic) {
	known := &s.picture.topics[t.Number]
	if len(known.leaders) > len(t.acc.Partitions()) {
		s.follow(t, len(known.leaders))
	}
	var news []core.Leader
	for i, partition := range t.acc.Partitions() {
		leader := core.Leader{Partition: partition, Leader: -1, Epoch: -1, TopicID: s.idOf(known)}
		if i < len(known.leaders) {
			leader.Leader, leader.Epoch = known.leaders[i].leader, known.leaders[i].epoch
			s.Note(s.Now, "t%d/%d is led by %d, epoch %d", int64(t.Number), int64(i), int64(leader.Leader), int64(leader.Epoch))
		} else {
			leader.Gone = leader.TopicID != [16]byte{}
		}
		news = append(news, leader)
	}
	s.core.Leaders(s.Now, news)
}
