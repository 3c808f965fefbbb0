package cluster

import (
	"cmp"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
)

const (
	// goneAfter is the number of responses in a row without a known topic after which the topic counts as deleted. A single one
	// may come from a broker that has just restarted and is not up to date. With the backoff between refreshes, this takes about
	// 0.7 s.
	goneAfter = 3
	// staleMax is the number of responses in a row with older epochs after which these are accepted, in two cases. If the topic
	// has no id (brokers before 2.8), it was recreated, and nothing else in the protocol shows that. If an epoch
	// is older by more than behindMax, no broker can be that far behind, so the newer epoch was wrong.
	staleMax  = 10
	behindMax = 1000
)

// metadataDiff describes what a response or a hint has changed.
type metadataDiff struct {
	// differs means that the new snapshot must be published.
	differs bool
	// topics are the names of the topics whose partitions, leaders, epochs, id or error have changed, sorted.
	topics []string
	// grown, recreated and vanished are for the log.
	grown     []partitionIncrease
	recreated []string
	vanished  []string

	partitionsAdded int
	leaderChanges   int
}

// partitionIncrease is a topic that has got more partitions.
type partitionIncrease struct {
	topic    string
	from, to int
}

// merge returns the snapshot with a response merged into it, or c if nothing has changed. After a rebootstrap, reset is set, and
// the response replaces the known data whatever its epochs are. forget are topics to remove.
func (c *Snapshot) merge(a *metadataResponse, reset bool, forget []string) (*Snapshot, metadataDiff) {
	var ch metadataDiff
	next := &Snapshot{ClusterID: cmp.Or(a.clusterID, c.ClusterID), Brokers: a.brokers}
	if next.ClusterID != c.ClusterID || !maps.Equal(c.Brokers, a.brokers) {
		ch.differs = true
	}
	replaced := make(map[string]*Topic, len(a.topics))
	for name, reported := range a.topics {
		old := c.Topics.Get(name)
		merged := old.merge(reported, reset, &ch)
		if merged != old {
			replaced[name] = merged
			ch.differs = true
		}
		if !old.equalForRouting(merged) {
			ch.topics = append(ch.topics, name)
		}
	}
	for _, name := range forget {
		if c.Topics.Get(name) != nil {
			replaced[name] = nil
			ch.topics = append(ch.topics, name)
			ch.differs = true
		}
	}
	if !ch.differs {
		return c, ch
	}
	slices.Sort(ch.topics)
	next.Topics = c.Topics.with(replaced)
	return next, ch
}

// merge returns the topic after a response about it, or t if nothing has changed. t is nil if the topic was unknown.
func (t *Topic) merge(reported *Topic, reset bool, ch *metadataDiff) *Topic {
	switch {
	case t == nil:
		return reported
	case reported.Code != 0:
		return t.mergeError(reported, ch)
	case t.ID != reported.ID && t.ID != [16]byte{} && reported.ID != [16]byte{}:
		return t.mergeRecreated(reported, ch)
	}
	merged := *reported
	merged.formerID = t.formerID
	merged.ID = cmp.Or(reported.ID, t.ID)
	merged.Partitions = slices.Clone(reported.Partitions)
	if !reset {
		merged.keepNewerPartitions(t)
	}
	merged.Available = availablePartitions(merged.Partitions)
	merged.countChanges(t, ch)
	if merged.equal(t) {
		return t
	}
	return &merged
}

// mergeRecreated returns the topic after a response with another id, which means that the topic was recreated. For a
// moment, a broker may still respond with the former id.
func (t *Topic) mergeRecreated(reported *Topic, ch *metadataDiff) *Topic {
	if reported.ID == t.formerID && t.stale+1 < staleMax {
		merged := *t
		merged.stale++
		return &merged
	}
	ch.recreated = append(ch.recreated, t.Name)
	reported.formerID = t.ID
	return reported
}

// mergeError returns the topic after a response with an error. The known partitions are kept until it is certain that the topic
// was deleted.
func (t *Topic) mergeError(reported *Topic, ch *metadataDiff) *Topic {
	merged := *t
	merged.Code = reported.Code
	if reported.Code != kerr.UnknownTopicOrPartition.Code {
		merged.missing = 0
	} else if merged.missing < goneAfter {
		merged.missing++
	}
	if merged.missing == goneAfter && len(t.Partitions) > 0 {
		merged.Partitions, merged.Available, merged.ID = nil, availablePartitions(nil), [16]byte{}
		ch.vanished = append(ch.vanished, t.Name)
	}
	if merged.equal(t) {
		return t
	}
	return &merged
}

// keepNewerPartitions restores the partitions of old that are newer than those in the response. Kafka never removes partitions, so a
// response with fewer partitions under the same id is outdated too.
func (t *Topic) keepNewerPartitions(old *Topic) {
	withoutID, insists := t.ID == [16]byte{}, old.stale+1 >= staleMax
	if withoutID && insists {
		return
	}
	stale, disputed := 0, withoutID
	for i := range min(len(t.Partitions), len(old.Partitions)) {
		p, was := &t.Partitions[i], old.Partitions[i]
		disputes := p.LeaderEpoch >= 0 && p.LeaderEpoch < was.LeaderEpoch-behindMax
		switch {
		case disputes && insists:
		case p.LeaderEpoch < 0:
			p.LeaderEpoch = was.LeaderEpoch
		case p.LeaderEpoch < was.LeaderEpoch:
			*p = was
			stale++
		}
		disputed = disputed || disputes
	}
	if n := len(t.Partitions); n < len(old.Partitions) && !withoutID {
		t.Partitions = append(t.Partitions, old.Partitions[n:]...)
		stale++
	}
	if stale > 0 && disputed && !insists {
		t.stale = old.stale + 1
	}
}

// countChanges adds the differences between old and t to the change.
func (t *Topic) countChanges(old *Topic, ch *metadataDiff) {
	if from, to := len(old.Partitions), len(t.Partitions); from > 0 && to > from {
		ch.grown = append(ch.grown, partitionIncrease{topic: t.Name, from: from, to: to})
		ch.partitionsAdded += to - from
	}
	for i := range min(len(t.Partitions), len(old.Partitions)) {
		if t.Partitions[i].Leader != old.Partitions[i].Leader {
			ch.leaderChanges++
		}
	}
}

// equal reports whether there is no difference at all.
func (t *Topic) equal(old *Topic) bool {
	return t.ID == old.ID && t.Code == old.Code && t.Internal == old.Internal &&
		t.missing == old.missing && t.stale == old.stale && slices.Equal(t.Partitions, old.Partitions)
}

// equalForRouting reports whether the topics are the same for readers. Changes of the in-sync replicas and of the counters in here do
// not matter to them. t may be nil.
func (t *Topic) equalForRouting(other *Topic) bool {
	if t == other {
		return true
	}
	if t == nil || other == nil || t.ID != other.ID || t.Code != other.Code {
		return false
	}
	return slices.EqualFunc(t.Partitions, other.Partitions, func(a, b Partition) bool {
		return a.Leader == b.Leader && a.LeaderEpoch == b.LeaderEpoch
	})
}
