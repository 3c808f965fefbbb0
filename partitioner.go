package omnibus

import (
	"math/rand/v2"
	"sync"

	"github.com/omnibus-kafka/omnibus/internal/accumulator"
	"github.com/omnibus-kafka/omnibus/internal/partitioner"
)

// Partitioner chooses the partition for records that do not name one (Record.Partition). It is called on the goroutines
// of callers, concurrently, after serialization and before any part of the record is stored. After a panic, the record
// is rejected with ErrPanic. For a record that was accepted before its topic's metadata was known, it is called later, on a
// goroutine of the producer. An error is then the record's outcome, and a zero Timestamp has become the time of the call.
type Partitioner interface {
	// Partition returns a number from 0 to p.Count()-1. The record is rejected if it returns an error or any other
	// number. key and value are the serialized bytes, or nil for null. They must not be changed, or used after the
	// call.
	Partition(topic string, key, value []byte, p Partitions) (int32, error)
}

// PartitionerFunc is a Partitioner that sees the whole record, with its headers, Tag and Opaque, after interceptors and
// serializers. A zero Timestamp is still zero. The record's slices must not be changed, or used after the call.
type PartitionerFunc func(r Record, p Partitions) (int32, error)

// Partition calls f with the record that the producer is placing, also if another Partitioner passes p on. That one may pass
// another topic, key or value.
func (f PartitionerFunc) Partition(topic string, key, value []byte, p Partitions) (int32, error) {
	r := p.record
	r.Topic = topic
	r.Key = key
	r.Value = value
	return f(r, p)
}

// Partitions describes the partitions of a topic to a Partitioner.
type Partitions struct {
	topic  *accumulator.Topic
	record Record // for a PartitionerFunc
}

// Count returns the number of partitions, including those without a leader.
func (p Partitions) Count() int { return len(p.topic.CurrentPartitions()) }

// Available returns the partitions that currently have a leader, in ascending order. The slice must not be modified.
func (p Partitions) Available() []int32 { return p.topic.AvailablePartitions() }

// Queued returns the number of batches that wait to be sent to the partition.
func (p Partitions) Queued(partition int32) int {
	return p.topic.Partitions()[partition].QueuedBatches()
}

// JavaPartition returns the partition that Kafka's Java client chooses for key, out of count partitions: the murmur2
// hash, made positive, modulo count. The default partitioner does the same. An empty key is hashed like any other. A
// nil key has no partition, and the result is 0.
func JavaPartition(key []byte, count int32) int32 {
	if key == nil || count <= 0 {
		return 0
	}
	return partitioner.JavaPartition(key, count)
}

// RoundRobin returns a partitioner that ignores keys, like Java's RoundRobinPartitioner. It takes turns among the
// partitions with a leader, or among all if none has one. Records with the same key lose their order.
func RoundRobin() Partitioner { return &roundRobinPartitioner{name: "round-robin"} }

// KeyedRoundRobin returns a partitioner that uses the murmur2 hash of the key. Without a key, it takes turns among the
// partitions with a leader, or among all if none has one.
func KeyedRoundRobin() Partitioner {
	return &roundRobinPartitioner{name: "keyed-round-robin", keyed: true}
}

// SaramaHash returns a partitioner for topics that were written with sarama. For records with a key, it chooses the
// same partition as sarama's NewHashPartitioner (FNV-1a). Records without a key are distributed as by default.
func SaramaHash() Partitioner { return hashPartitioner{"sarama-hash", partitioner.SchemeSarama} }

// SaramaReferenceHash is like SaramaHash, but for sarama's NewReferenceHashPartitioner.
func SaramaReferenceHash() Partitioner {
	return hashPartitioner{"sarama-reference-hash", partitioner.SchemeSaramaReference}
}

// LibrdkafkaConsistent returns a partitioner that chooses the same partition as librdkafka's "consistent" (CRC32 of the
// key). All records without a key go to one partition.
func LibrdkafkaConsistent() Partitioner {
	return hashPartitioner{"consistent", partitioner.SchemeConsistent}
}

// LibrdkafkaConsistentRandom returns a partitioner that is compatible with librdkafka's default, "consistent_random":
// CRC32 of the key. Records with a null or an empty key are distributed as by default.
func LibrdkafkaConsistentRandom() Partitioner {
	return hashPartitioner{"consistent_random", partitioner.SchemeConsistentRandom}
}

// hashPartitioner is the hash function of another client. The producer uses only the hash, and distributes all other records
// itself. Partition chooses a random partition for them, for other callers.
type hashPartitioner struct {
	name string
	hash partitioner.Scheme
}

func (s hashPartitioner) String() string { return s.name }

func (s hashPartitioner) Partition(_ string, key, _ []byte, p Partitions) (int32, error) {
	n, keyed := s.hash.Partition(key, int32(p.Count()))
	if !keyed {
		n = rand.Int32N(int32(p.Count()))
	}
	return n, nil
}

// roundRobinPartitioner is a round robin with a separate position for each topic.
type roundRobinPartitioner struct {
	name   string
	keyed  bool
	topics sync.Map // topic name -> *partitioner.RoundRobin
}

func (r *roundRobinPartitioner) String() string { return r.name }

func (r *roundRobinPartitioner) Partition(topic string, key, _ []byte, p Partitions) (int32, error) {
	if r.keyed && key != nil {
		return partitioner.JavaPartition(key, int32(p.Count())), nil
	}
	turn, ok := r.topics.Load(topic)
	if !ok {
		turn, _ = r.topics.LoadOrStore(topic, partitioner.NewRoundRobin(rand.Uint32()))
	}
	return turn.(*partitioner.RoundRobin).Next(p.topic.View()), nil
}
