// Package responder makes the brokers of the model answer a producer's requests other than Produce: the producer states, the
// ends of the logs, and the headers in them.
//
// Stage: none. Package coresim uses it, because it has no connections. internal/sim has its own responses, with whole
// records, for clients that have a connection.
//
// Invariant: a response shows the model at one moment, and the package keeps no state.
package responder

import (
	"encoding/binary"
	"fmt"
	"io"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/omnibus-kafka/omnibus/internal/sim/model"
)

// headerBytes is the size of a record batch without records.
const headerBytes = 61

// broker is the broker that answers, and the time.
type broker struct {
	*model.Cluster
	now  time.Time
	node int32
}

// Respond returns a broker's response to a DescribeProducers, OffsetForLeaderEpoch, ListOffsets or Fetch request. The
// latter two must be about one partition. Other requests are an error.
func Respond(c *model.Cluster, now time.Time, node int32, request kmsg.Request) (kmsg.Response, error) {
	s := broker{c, now, node}
	response := request.ResponseKind()
	switch r := response.(type) {
	case *kmsg.DescribeProducersResponse:
		if c.QueryFaults().DescribeCloses {
			return nil, io.EOF
		}
		s.describeProducers(request.(*kmsg.DescribeProducersRequest), r)
	case *kmsg.OffsetForLeaderEpochResponse:
		s.offsetForLeaderEpoch(request.(*kmsg.OffsetForLeaderEpochRequest), r)
	case *kmsg.ListOffsetsResponse:
		s.listOffsets(&request.(*kmsg.ListOffsetsRequest).Topics[0], r)
	case *kmsg.FetchResponse:
		asked := asFetchRequest(request)
		if asked == nil {
			return nil, fmt.Errorf("a Fetch of the type %T", request)
		}
		s.fetch(&asked.Topics[0], request.MaxVersion(), r)
	default:
		return nil, fmt.Errorf("nobody answers a %T", request)
	}
	return response, nil
}

// asFetchRequest returns the Fetch request. It may be wrapped in another type that limits its version.
func asFetchRequest(request kmsg.Request) *kmsg.FetchRequest {
	if plain, ok := request.(*kmsg.FetchRequest); ok {
		return plain
	}
	copied := kmsg.NewPtrFetchRequest()
	copied.SetVersion(namedMax)
	request.SetVersion(namedMax)
	if copied.ReadFrom(request.AppendTo(nil)) != nil {
		return nil
	}
	return copied
}

// namedMax is the last version of Fetch that has topic names.
const namedMax = 12

func (s broker) describeProducers(asked *kmsg.DescribeProducersRequest, r *kmsg.DescribeProducersResponse) {
	for _, topic := range asked.Topics {
		result := kmsg.NewDescribeProducersResponseTopic()
		result.Topic = topic.Topic
		for _, number := range topic.Partitions {
			part := kmsg.NewDescribeProducersResponseTopicPartition()
			states, code := s.Cluster.DescribeProducers(s.now, s.node, model.TopicPartition{Topic: topic.Topic, Partition: number})
			part.Partition, part.ErrorCode = number, code
			for _, state := range states {
				active := kmsg.NewDescribeProducersResponseTopicPartitionActiveProducer()
				active.ProducerID, active.ProducerEpoch, active.LastSequence = state.ProducerID, int32(state.Epoch), state.LastSequence
				part.ActiveProducers = append(part.ActiveProducers, active)
			}
			result.Partitions = append(result.Partitions, part)
		}
		r.Topics = append(r.Topics, result)
	}
}

func (s broker) offsetForLeaderEpoch(asked *kmsg.OffsetForLeaderEpochRequest, r *kmsg.OffsetForLeaderEpochResponse) {
	for _, topic := range asked.Topics {
		result := kmsg.NewOffsetForLeaderEpochResponseTopic()
		result.Topic = topic.Topic
		for _, q := range topic.Partitions {
			part := kmsg.NewOffsetForLeaderEpochResponseTopicPartition()
			at := model.TopicPartition{Topic: topic.Topic, Partition: q.Partition}
			part.Partition = q.Partition
			part.LeaderEpoch, part.EndOffset, part.ErrorCode = s.Cluster.EpochEnd(s.now, s.node, at, q.CurrentLeaderEpoch, q.LeaderEpoch)
			result.Partitions = append(result.Partitions, part)
		}
		r.Topics = append(r.Topics, result)
	}
}

func (s broker) listOffsets(asked *kmsg.ListOffsetsRequestTopic, r *kmsg.ListOffsetsResponse) {
	q := &asked.Partitions[0]
	result, part := kmsg.NewListOffsetsResponseTopic(), kmsg.NewListOffsetsResponseTopicPartition()
	at := model.TopicPartition{Topic: asked.Topic, Partition: q.Partition}
	part.Offset, part.ErrorCode = s.Cluster.ListOffset(s.now, s.node, at, q.CurrentLeaderEpoch, q.Timestamp)
	result.Topic, result.Partitions = asked.Topic, append(result.Partitions, part)
	r.Topics = append(r.Topics, result)
}

// fetchBytes limits a response to far less than the request asks for, so that the reader needs several requests.
const fetchBytes = 1000

// fetch returns the headers of batches, without their records.
func (s broker) fetch(asked *kmsg.FetchRequestTopic, version int16, r *kmsg.FetchResponse) {
	name := asked.Topic
	if version > namedMax {
		name = s.Cluster.TopicName(asked.TopicID)
	}
	q := &asked.Partitions[0]
	got := s.Cluster.Fetch(s.now, s.node, model.FetchRequest{
		At: model.TopicPartition{Topic: name, Partition: q.Partition}, Epoch: q.CurrentLeaderEpoch, Offset: q.FetchOffset, BytesMax: fetchBytes,
	})
	result, part := kmsg.NewFetchResponseTopic(), kmsg.NewFetchResponseTopicPartition()
	part.ErrorCode, part.HighWatermark, part.LogStartOffset = got.Code, got.High, got.LogStart
	for _, b := range got.Batches {
		part.RecordBatches = appendBatchHeader(part.RecordBatches, b)
	}
	result.Topic, result.Partitions = asked.Topic, append(result.Partitions, part)
	r.Topics = append(r.Topics, result)
}

// appendBatchHeader encodes a batch without records.
func appendBatchHeader(to []byte, b *model.Batch) []byte {
	be := binary.BigEndian
	to = be.AppendUint64(to, uint64(b.Offset))
	to = be.AppendUint32(to, headerBytes-12)
	to = be.AppendUint32(to, uint32(b.LeaderEpoch))
	to = append(to, 2)          // magic
	to = be.AppendUint32(to, 0) // CRC
	to = be.AppendUint16(to, 0) // attributes
	to = be.AppendUint32(to, uint32(b.Count-1))
	to = be.AppendUint64(to, uint64(b.MaxTimestamp))
	to = be.AppendUint64(to, uint64(b.MaxTimestamp))
	to = be.AppendUint64(to, uint64(b.ProducerID))
	to = be.AppendUint16(to, uint16(b.ProducerEpoch))
	to = be.AppendUint32(to, uint32(b.Sequence))
	return be.AppendUint32(to, uint32(b.Count))
}
