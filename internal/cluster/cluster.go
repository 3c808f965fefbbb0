package cluster

import (
	"net"
	"strconv"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
)

// Snapshot is an immutable snapshot of the cluster. Nothing that it refers to ever changes.
type Snapshot struct {
	// ClusterID is the cluster's id. It is empty before the first response.
	ClusterID string
	// Brokers are the live brokers by id.
	Brokers map[int32]Broker
	// Topics are the topics in use by name, including those for which the last response had an error: see Topic.Code.
	Topics TopicMap
}

// Broker is a live broker with its endpoint.
type Broker struct {
	ID   int32
	Host string
	Port int32
	// Rack is the broker's rack or availability zone; empty if it has none.
	Rack string
	// Address is Host and Port joined, ready to dial.
	Address string
}

// NewBroker returns a Broker with its Address set.
func NewBroker(id int32, host string, port int32, rack string) Broker {
	address := net.JoinHostPort(host, strconv.Itoa(int(port)))
	return Broker{ID: id, Host: host, Port: port, Rack: rack, Address: address}
}

// Topic is the known state of a topic.
type Topic struct {
	Name string
	// ID distinguishes the topic from a deleted one of the same name. It is zero with brokers before 2.8.
	ID [16]byte
	// Partitions are ordered: Partitions[i] is partition i. It is empty while the topic is not known to exist. Errors that may be
	// temporary do not change it.
	Partitions []Partition
	// Available are the numbers of the partitions that have a leader, in ascending order.
	Available []int32
	// Code is the Kafka error code of the last response about this topic, or 0.
	Code int16
	// Internal is set for Kafka's own topics, such as __consumer_offsets.
	Internal bool

	// lastUsed is when the topic was last used, in nanoseconds since the manager was made. All snapshots of the topic and its interest
	// share it.
	lastUsed *atomic.Int64
	// missing is the number of responses in a row that did not know the topic.
	missing uint8
	// stale is the number of responses in a row that were ignored for one of these reasons: their epochs were older, and the
	// topic has no id or the epochs were older than a broker can be behind; or they had former, the id of the previous topic of
	// this name.
	stale    uint8
	formerID [16]byte
}

// Usable reports whether records can be written to the topic: its partitions are known, and it is not rejected permanently.
func (t *Topic) Usable() bool { return len(t.Partitions) > 0 && !isFatalCode(t.Code) }

// Partition is the known state of a partition.
type Partition struct {
	// Leader is the id of the partition's leader, or -1 if there is none now.
	Leader int32
	// LeaderEpoch is the partition's leader epoch, or -1 if it is not known.
	LeaderEpoch int32
	// Replicas is the number of the partition's replicas, InSync the number of those that are in sync.
	Replicas int16
	InSync   int16
}

// addresses returns the brokers' addresses by id.
func (c *Snapshot) addresses() map[int32]string {
	addresses := make(map[int32]string, len(c.Brokers))
	for id, b := range c.Brokers {
		addresses[id] = b.Address
	}
	return addresses
}

// availablePartitions returns the partitions that have a leader. It never returns nil.
func availablePartitions(partitions []Partition) []int32 {
	ids := make([]int32, 0, len(partitions))
	for i, p := range partitions {
		if p.Leader >= 0 {
			ids = append(ids, int32(i))
		}
	}
	return ids
}

// isFatalCode reports whether waiting is useless with this error code: the name is invalid, or this client may not access the topic.
// With the same two codes, Java's send fails at the first response.
func isFatalCode(code int16) bool {
	return code == kerr.InvalidTopicException.Code || code == kerr.TopicAuthorizationFailed.Code
}

// touch records a use of the topic. now is the time since the manager was made. It writes at most once a second, so that senders
// on many cores do not compete for the cache line.
func (t *Topic) touch(now time.Duration) {
	if last := t.lastUsed.Load(); int64(now)-last > int64(time.Second) {
		t.lastUsed.Store(int64(now))
	}
}
