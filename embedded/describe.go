package embedded

import (
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/omnibus-kafka/omnibus/embedded/internal/logdir"
)

// producerIdleMax is the time after which an idle producer is forgotten (Kafka's producer.id.expiration.ms).
const producerIdleMax = 24 * time.Hour

// beforeDescribeProducers responds instead of kfake, which returns only transactional producers: a client that asks whether the
// broker has its batch would learn that it never wrote one. The response is read from the log.
func (s *producerIDMapper) beforeDescribeProducers(request kmsg.Request) kmsg.Response {
	describe, ok := request.(*kmsg.DescribeProducersRequest)
	if !ok {
		return nil
	}
	response := describe.ResponseKind().(*kmsg.DescribeProducersResponse)
	for i := range describe.Topics {
		topic := kmsg.NewDescribeProducersResponseTopic()
		topic.Topic = describe.Topics[i].Topic
		for _, number := range describe.Topics[i].Partitions {
			topic.Partitions = append(topic.Partitions, s.describePartition(topic.Topic, number))
		}
		response.Topics = append(response.Topics, topic)
	}
	return response
}

func (s *producerIDMapper) describePartition(topic string, number int32) kmsg.DescribeProducersResponseTopicPartition {
	result := kmsg.NewDescribeProducersResponseTopicPartition()
	result.Partition = number
	if s.cluster.PartitionInfo(topic, number) == nil {
		result.ErrorCode = kerr.UnknownTopicOrPartition.Code
		return result
	}
	if s.dir == "" {
		// A client reads the log instead. An error about its rights would make it give up.
		text := "an in-memory broker does not track producers"
		result.ErrorCode, result.ErrorMessage = kerr.UnknownServerError.Code, &text
		return result
	}
	partition := logdir.Partition{Topic: topic, Number: number, Dir: logdir.PartitionDir(s.dir, topic, number)}
	producers, err := partition.Producers(time.Now().Add(-producerIdleMax))
	if err != nil {
		text := err.Error()
		result.ErrorCode, result.ErrorMessage = kerr.UnknownServerError.Code, &text
		return result
	}
	salt := partitionIDMask(topic, number)
	for _, p := range producers {
		active := kmsg.NewDescribeProducersResponseTopicPartitionActiveProducer()
		active.ProducerID = p.ID ^ salt
		if p.Transactional {
			active.ProducerID = p.ID
		}
		active.ProducerEpoch = int32(p.Epoch)
		active.LastSequence = p.LastSequence
		active.LastTimestamp = p.LastTimestamp
		active.CurrentTxnStartOffset = p.TransactionStart
		result.ActiveProducers = append(result.ActiveProducers, active)
	}
	return result
}
