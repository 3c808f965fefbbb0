package model

import (
	"encoding/binary"
	"slices"
	"time"
)

// Cluster is a Kafka cluster. Each method with a parameter now is a step; now must never go back. A Cluster is not safe
// for concurrent use.
type Cluster struct {
	options Options
	nodes   []*node
	// topics is in the order of creation, so that steps visit the topics in a fixed order.
	topics     []*topic
	topicsMade uint64 // topics created so far; ids are not reused
	now        time.Time
	began      time.Time // the first step; periodic checks count from here
	expired    int64     // checks for old producers so far
	lagged     int64     // checks for slow followers so far
	waiting    []*ProduceResponse
	producerID int64
	txns       map[string]*txn
	denied     map[deniedPermission]bool

	queryFaults    QueryFaults
	statesLagUntil time.Time
}

// node is one broker.
type node struct {
	id int32
	// up is set while the process runs, fenced while the controller considers the broker dead. An isolated broker reaches
	// neither the controller nor other brokers, but clients reach it.
	up, fenced, isolated bool
	// frozen is the leadership of all partitions at the start of the isolation.
	frozen         map[*partition]leadership
	throttleMillis int32
}

// connected reports whether the broker runs and reaches the others.
func (n *node) connected() bool { return n.up && !n.isolated }

type topic struct {
	name       string
	id         TopicID
	options    TopicOptions
	partitions []*partition
}

// deniedPermission is a right that clients do not have on a topic.
type deniedPermission struct {
	topic string
	right Permission
}

// Permission is a permission of clients on a topic.
type Permission uint8

// Read is needed for DescribeProducers and Fetch, Write for Produce, Describe for the other requests.
const (
	Read Permission = iota
	Write
	Describe
)

// New returns a cluster without topics.
func New(options Options) *Cluster {
	c := &Cluster{options: options.withDefaults(), txns: make(map[string]*txn), denied: make(map[deniedPermission]bool)}
	for id := int32(1); id <= int32(c.options.Nodes); id++ {
		c.nodes = append(c.nodes, &node{id: id, up: true})
	}
	return c
}

// node returns the broker with the id, or nil.
func (c *Cluster) node(id int32) *node {
	if id < 1 || int(id) > len(c.nodes) {
		return nil
	}
	return c.nodes[id-1]
}

// CreateTopic creates a topic and returns its id. The first replica of each partition leads it. An existing topic with
// this name is deleted first: the new one is empty and has another id.
func (c *Cluster) CreateTopic(now time.Time, name string, partitions int, options TopicOptions) TopicID {
	c.DeleteTopic(now, name)
	t := &topic{name: name, options: options.withDefaults()}
	c.topicsMade++
	binary.BigEndian.PutUint64(t.id[8:], c.topicsMade)
	c.topics = append(c.topics, t)
	c.addPartitions(t, partitions)
	return t.id
}

// AddPartitions grows a topic to count partitions.
func (c *Cluster) AddPartitions(now time.Time, name string, count int) {
	c.advance(now)
	if t := c.topicNamed(name); t != nil {
		c.addPartitions(t, count)
	}
}

func (c *Cluster) addPartitions(t *topic, count int) {
	for n := len(t.partitions); n < count; n++ {
		p := &partition{topic: t, number: int32(n)}
		for i := range max(len(t.options.Replicas), c.options.Nodes) {
			if len(t.options.Replicas) == 0 {
				p.replicas = append(p.replicas, newReplica(c.nodes[(n+i)%len(c.nodes)]))
			} else if i < len(t.options.Replicas) {
				p.replicas = append(p.replicas, newReplica(c.node(t.options.Replicas[i])))
			}
		}
		for _, r := range p.replicas {
			p.word.isr = append(p.word.isr, r.node.id)
		}
		p.word.leader, p.lastLeader = p.replicas[0].node.id, p.replicas[0].node.id
		t.partitions = append(t.partitions, p)
		c.publishLeadership(p)
	}
}

// DeleteTopic deletes a topic, if it exists.
func (c *Cluster) DeleteTopic(now time.Time, name string) {
	c.advance(now)
	t := c.topicNamed(name)
	if t == nil {
		return
	}
	c.topics = slices.DeleteFunc(c.topics, func(other *topic) bool { return other == t })
	for _, p := range t.partitions {
		for _, r := range p.replicas {
			r.becomeFollower()
		}
	}
}

func (c *Cluster) topicNamed(name string) *topic {
	for _, t := range c.topics {
		if t.name == name {
			return t
		}
	}
	return nil
}

func (c *Cluster) topicWithID(id TopicID) *topic {
	for _, t := range c.topics {
		if t.id == id {
			return t
		}
	}
	return nil
}

// partition returns a partition, or nil.
func (c *Cluster) partition(at TopicPartition) *partition {
	t := c.topicNamed(at.Topic)
	if t == nil || at.Partition < 0 || int(at.Partition) >= len(t.partitions) {
		return nil
	}
	return t.partitions[at.Partition]
}

// Deny removes a right on a topic from all clients, or restores it.
func (c *Cluster) Deny(topic string, right Permission, deny bool) {
	c.denied[deniedPermission{topic, right}] = deny
}

func (c *Cluster) denies(topic string, right Permission) bool {
	return c.denied[deniedPermission{topic, right}]
}

// Throttle makes all later requests to a broker exceed a quota: their responses have d as the throttle time. 0 ends that.
func (c *Cluster) Throttle(node int32, d time.Duration) {
	c.node(node).throttleMillis = int32(d.Milliseconds())
}

// Tick lets time pass. It is the step in which nothing else happens.
func (c *Cluster) Tick(now time.Time) { c.advance(now) }

// NextDeadline returns when Tick can complete a response that is waiting, the zero time if none is.
func (c *Cluster) NextDeadline() time.Time {
	var next time.Time
	for _, w := range c.waiting {
		if next.IsZero() || w.deadline.Before(next) {
			next = w.deadline
		}
	}
	if lag := c.began.Add(time.Duration(c.lagged+1) * c.isrCheckInterval()); !next.IsZero() && lag.Before(next) {
		return lag
	}
	return next
}

// isrCheckInterval is how often leaders look for slow followers (ReplicaManager's isr-expiration).
func (c *Cluster) isrCheckInterval() time.Duration { return c.options.ReplicaLagMax / 2 }

// advance does the work that became due until now. A periodic check that was due several times runs once, for the last time.
func (c *Cluster) advance(now time.Time) {
	if c.began.IsZero() {
		c.began, c.now = now, now
	}
	c.now = now
	c.dropCompletedRequests()
	c.advanceTransactions()
	if n := int64(now.Sub(c.began) / c.isrCheckInterval()); n > c.lagged {
		c.lagged = n
		c.shrinkISRs()
	}
	if n := int64(now.Sub(c.began) / c.options.ProducerCheck); n > c.expired {
		c.expired = n
		c.expireProducers(c.began.Add(time.Duration(n) * c.options.ProducerCheck))
	}
	for _, w := range c.waiting {
		if !w.done && !w.lost && !w.deadline.After(now) {
			w.timeOut()
		}
	}
	c.dropCompletedRequests()
}

func (c *Cluster) dropCompletedRequests() {
	c.waiting = slices.DeleteFunc(c.waiting, func(w *ProduceResponse) bool { return w.done || w.lost })
}

// expireProducers runs the check for old producers on all brokers that are up.
func (c *Cluster) expireProducers(at time.Time) {
	for _, t := range c.topics {
		for _, p := range t.partitions {
			for _, r := range p.replicas {
				if r.node.up {
					r.producers.expire(at.UnixMilli(), c.options.ProducerExpiry.Milliseconds())
				}
			}
		}
	}
}

func (c *Cluster) clock() expiryClock {
	return expiryClock{c.now.UnixMilli(), c.options.ProducerExpiry.Milliseconds()}
}

// eachPartition calls visit for every partition, in the order of creation.
func (c *Cluster) eachPartition(visit func(*partition)) {
	for _, t := range c.topics {
		for _, p := range t.partitions {
			visit(p)
		}
	}
}
