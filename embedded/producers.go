package embedded

import (
	"encoding/binary"
	"hash/fnv"
	"math"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/omnibus-kafka/omnibus/embedded/internal/logdir"
)

// Positions of a batch's fields that concern its producer (KIP-98).
const (
	lengthAt        = 8 // it counts the bytes after it
	lengthBytes     = 12
	checksumAt      = 17
	attributesAt    = 21 // the checksum covers the batch from here on
	producerIDAt    = 43
	magicAt         = 16
	magicV2         = 2
	isTransactional = 1 << 4
)

// producerIDMapper gives each idempotent producer a different id in each partition, and restores the original id in responses.
//
// kfake keeps one epoch for each producer id. A real broker keeps one for each producer id and partition, and producers depend
// on that: after a batch whose outcome is unknown they continue with the next epoch in that partition alone. kfake then rejects
// all their other partitions (INVALID_PRODUCER_EPOCH, 47). With a different id in each partition, each has its own epoch, and
// an old epoch is still rejected there. The id is combined (xor) with a number derived from topic and partition. So no state is
// needed, and doing it twice restores the id.
//
// Batches of transactions are not changed, because a transaction has one epoch.
type producerIDMapper struct {
	cluster *kfake.Cluster
	topics  *topicNames
	times   *logAppendTimes
	dir     string // kfake's directory, empty for a broker in memory
}

func (s *producerIDMapper) install() {
	hookRequests(s.cluster, keyProduce, s.beforeProduce)
	hookRequests(s.cluster, keyFetch, s.beforeFetch)
	hookRequests(s.cluster, keyDescribeProducers, s.beforeDescribeProducers)
}

// beforeProduce changes the producer ids in the request's batches, and sets the broker's time in topics with LogAppendTime.
func (s *producerIDMapper) beforeProduce(request kmsg.Request) kmsg.Response {
	produce, ok := request.(*kmsg.ProduceRequest)
	if !ok {
		return nil
	}
	for i := range produce.Topics {
		topic := &produce.Topics[i]
		name := topic.Topic
		if topic.TopicID != ([16]byte{}) {
			name = s.topics.lookupAndCache(s.cluster, topic.TopicID)
			// kfake tells topics apart by name, and panics at two with unknown ids and no name. The response has only the id.
			topic.Topic = string(topic.TopicID[:])
		}
		info := s.cluster.TopicInfo(name)
		for j := range topic.Partitions {
			partition := &topic.Partitions[j]
			s.times.setBatchTimestamp(s.cluster, partitionKey{name, partition.Partition}, info, partition.Records)
			mapProducerID(partition.Records, partitionIDMask(name, partition.Partition))
		}
	}
	return nil
}

// beforeFetch learns the names of topics that the request identifies by id, and limits the size of the response.
func (s *producerIDMapper) beforeFetch(request kmsg.Request) kmsg.Response {
	fetch, ok := request.(*kmsg.FetchRequest)
	if !ok {
		return nil
	}
	for i := range fetch.Topics {
		if id := fetch.Topics[i].TopicID; id != ([16]byte{}) {
			s.topics.lookupAndCache(s.cluster, id)
		}
	}
	limitFetchResponse(fetch)
	return nil
}

// restoreProducerIDs restores the original producer ids in the response to a Fetch, which begins after its correlation id, because a producer
// that reads its batches back looks for its own id. It also marks append times in Kafka's way.
func (n *topicNames) restoreProducerIDs(version int16, raw []byte) {
	response := kmsg.NewPtrFetchResponse()
	response.SetVersion(version)
	if response.IsFlexible() && len(raw) > 0 {
		raw = raw[1:] // no tagged fields
	}
	if response.ReadFrom(raw) != nil {
		return
	}
	for i := range response.Topics {
		topic := &response.Topics[i]
		name := n.resolve(topic.Topic, topic.TopicID)
		for j := range topic.Partitions {
			partition := &topic.Partitions[j]
			mapProducerIDs(partition.RecordBatches, partitionIDMask(name, partition.Partition))
		}
	}
}

// mapProducerIDs changes the producer ids of consecutive batches. If the last batch is incomplete, it is not changed.
func mapProducerIDs(batches []byte, salt int64) {
	for len(batches) >= logdir.HeaderBytes {
		size := lengthBytes + int(int32(binary.BigEndian.Uint32(batches[lengthAt:])))
		if size < logdir.HeaderBytes || size > len(batches) {
			return
		}
		mapProducerID(batches[:size], salt)
		exposeAppendTime(batches[:size])
		batches = batches[size:]
	}
}

// partitionIDMask returns the number that is combined with producer ids in a partition. It has 63 bits, so that ids stay positive.
func partitionIDMask(topic string, partition int32) int64 {
	hash := fnv.New64a()
	hash.Write([]byte(topic))
	hash.Write(binary.BigEndian.AppendUint32(nil, uint32(partition)))
	return int64(hash.Sum64() & math.MaxInt64)
}

// mapProducerID changes the producer id of a batch. It does not change a batch that kfake will reject.
func mapProducerID(batch []byte, salt int64) {
	if len(batch) < logdir.HeaderBytes {
		return
	}
	id := int64(binary.BigEndian.Uint64(batch[producerIDAt:]))
	transactional := binary.BigEndian.Uint16(batch[attributesAt:])&isTransactional != 0
	if id >= 0 && !transactional {
		modifyBatch(batch, func() { binary.BigEndian.PutUint64(batch[producerIDAt:], uint64(id^salt)) })
	}
}
