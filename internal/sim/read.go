package sim

import (
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/omnibus-kafka/omnibus/internal/sim/model"
)

func (e *requestHandler) describeProducers(raw *kmsg.DescribeProducersRequest) kmsg.Response {
	if e.mu.model.QueryFaults().DescribeCloses {
		return nil
	}
	response := raw.ResponseKind().(*kmsg.DescribeProducersResponse)
	response.ThrottleMillis = e.throttleMillis()
	for _, asked := range raw.Topics {
		result := kmsg.NewDescribeProducersResponseTopic()
		result.Topic = asked.Topic
		for _, number := range asked.Partitions {
			part := kmsg.NewDescribeProducersResponseTopicPartition()
			part.Partition = number
			if part.ErrorCode = e.scriptedErrorCode(asked.Topic, number); part.ErrorCode == 0 {
				e.fillProducerStates(model.TopicPartition{Topic: asked.Topic, Partition: number}, &part)
			}
			result.Partitions = append(result.Partitions, part)
		}
		response.Topics = append(response.Topics, result)
	}
	return response
}

func (e *requestHandler) fillProducerStates(at model.TopicPartition, part *kmsg.DescribeProducersResponseTopicPartition) {
	states, code := e.mu.model.DescribeProducers(e.now, e.node, at)
	part.ErrorCode = code
	for _, s := range states {
		active := kmsg.NewDescribeProducersResponseTopicPartitionActiveProducer()
		active.ProducerID, active.ProducerEpoch, active.LastSequence = s.ProducerID, int32(s.Epoch), s.LastSequence
		active.LastTimestamp, active.CoordinatorEpoch, active.CurrentTxnStartOffset = s.LastTimestamp, -1, s.TxnStart
		part.ActiveProducers = append(part.ActiveProducers, active)
	}
}

func (e *requestHandler) listOffsets(raw *kmsg.ListOffsetsRequest) kmsg.Response {
	response := raw.ResponseKind().(*kmsg.ListOffsetsResponse)
	response.ThrottleMillis = e.throttleMillis()
	for _, asked := range raw.Topics {
		result := kmsg.NewListOffsetsResponseTopic()
		result.Topic = asked.Topic
		for _, p := range asked.Partitions {
			part := kmsg.NewListOffsetsResponseTopicPartition()
			part.Partition = p.Partition
			if part.ErrorCode = e.scriptedErrorCode(asked.Topic, p.Partition); part.ErrorCode == 0 {
				at := model.TopicPartition{Topic: asked.Topic, Partition: p.Partition}
				part.Offset, part.ErrorCode = e.mu.model.ListOffset(e.now, e.node, at, p.CurrentLeaderEpoch, p.Timestamp)
			}
			result.Partitions = append(result.Partitions, part)
		}
		response.Topics = append(response.Topics, result)
	}
	return response
}

func (e *requestHandler) offsetForLeaderEpoch(raw *kmsg.OffsetForLeaderEpochRequest) kmsg.Response {
	response := raw.ResponseKind().(*kmsg.OffsetForLeaderEpochResponse)
	response.ThrottleMillis = e.throttleMillis()
	for _, asked := range raw.Topics {
		result := kmsg.NewOffsetForLeaderEpochResponseTopic()
		result.Topic = asked.Topic
		for _, p := range asked.Partitions {
			part := kmsg.NewOffsetForLeaderEpochResponseTopicPartition()
			part.Partition = p.Partition
			if part.ErrorCode = e.scriptedErrorCode(asked.Topic, p.Partition); part.ErrorCode == 0 {
				at := model.TopicPartition{Topic: asked.Topic, Partition: p.Partition}
				part.LeaderEpoch, part.EndOffset, part.ErrorCode = e.mu.model.EpochEnd(e.now, e.node, at, p.CurrentLeaderEpoch, p.LeaderEpoch)
			}
			result.Partitions = append(result.Partitions, part)
		}
		response.Topics = append(response.Topics, result)
	}
	return response
}

// fetch serves a Fetch request without a session. It never waits for more records.
func (e *requestHandler) fetch(raw *kmsg.FetchRequest) kmsg.Response {
	response := raw.ResponseKind().(*kmsg.FetchResponse)
	response.ThrottleMillis = e.throttleMillis()
	for _, asked := range raw.Topics {
		result := kmsg.NewFetchResponseTopic()
		result.Topic, result.TopicID = asked.Topic, asked.TopicID
		name := asked.Topic
		if raw.Version >= 13 {
			name = e.mu.model.TopicName(asked.TopicID)
		}
		for _, p := range asked.Partitions {
			part := kmsg.NewFetchResponseTopicPartition()
			part.Partition, part.RecordBatches = p.Partition, []byte{}
			if part.ErrorCode = e.scriptedErrorCode(name, p.Partition); part.ErrorCode == 0 && raw.Version >= 13 && name == "" {
				part.ErrorCode = kerr.UnknownTopicID.Code
			} else if part.ErrorCode == 0 {
				e.fetchPartition(name, p, raw.Version, &part)
			}
			result.Partitions = append(result.Partitions, part)
		}
		response.Topics = append(response.Topics, result)
	}
	return response
}

func (e *requestHandler) fetchPartition(name string, p kmsg.FetchRequestTopicPartition, version int16, part *kmsg.FetchResponseTopicPartition) {
	got := e.mu.model.Fetch(e.now, e.node, model.FetchRequest{
		At: model.TopicPartition{Topic: name, Partition: p.Partition}, Epoch: p.CurrentLeaderEpoch, Offset: p.FetchOffset,
		BytesMax: int(p.PartitionMaxBytes), LeaderOnly: version < 11,
	})
	part.ErrorCode, part.HighWatermark, part.LastStableOffset, part.LogStartOffset = got.Code, got.High, got.High, got.LogStart
	for i, b := range got.Batches {
		part.RecordBatches = append(part.RecordBatches, encodeStoredBatch(b)...)
		if limit := int(p.PartitionMaxBytes); i > 0 && len(part.RecordBatches) > limit {
			part.RecordBatches = part.RecordBatches[:limit] // all batches but the first may be cut short
		}
	}
}
