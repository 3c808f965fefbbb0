package recovery

import (
	"context"
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/omnibus-kafka/omnibus/internal/broker"
)

// Asker sends a request to a given broker. The Client of metadata/control implements it.
type Asker interface {
	RequestTo(ctx context.Context, brokerID int32, request kmsg.Request) (kmsg.Response, error)
}

// ask is RequestTo with a typed answer.
func ask[Answer kmsg.Response](ctx context.Context, asker Asker, leader int32, request kmsg.Request) (answer Answer, err error) {
	response, err := asker.RequestTo(ctx, leader, request)
	if err != nil {
		return answer, err
	}
	answer, ok := response.(Answer)
	if !ok {
		err = fmt.Errorf("a %s request was answered with %T", kmsg.NameForKey(request.Key()), response)
	}
	return answer, err
}

// describedMax is the number of partitions in one request. A broker may know hundreds of producers for each partition, and its
// answer has them all.
const describedMax = 100

// Inquire asks a leader about partitions that it leads. It calls tell with the evidence for each question, by its index, as
// soon as that is known. It blocks until all questions are answered, or ctx ends. One request covers many partitions; logs that
// must be read back are read one by one.
func Inquire(ctx context.Context, asker Asker, leader int32, questions []Question, tell func(i int, e Evidence)) {
	all := make([]*Question, len(questions))
	for i := range questions {
		all[i] = &questions[i]
	}
	for first := 0; first < len(all); first += describedMax {
		some := all[first:min(first+describedMax, len(all))]
		found := remembered(ctx, asker, leader, some)
		confirm(ctx, asker, leader, some, found)
		for i, q := range some {
			if e := &found[i]; e.Err == nil && !e.Refused && q.wantsReading(e) {
				r := reading{ctx: ctx, asker: asker, leader: leader, question: q, evidence: e}
				r.run()
			}
			if found[i].Refused {
				found[i].Cause.Topic = q.Topic
			}
			tell(first+i, found[i])
		}
	}
}

// remembered returns what a broker remembers of the producer in some partitions.
func remembered(ctx context.Context, asker Asker, leader int32, questions []*Question) []Evidence {
	found := make([]Evidence, len(questions))
	entries, err := describe(ctx, asker, leader, questions)
	for i := range found {
		if err != nil {
			found[i] = withoutAnswer(err)
		} else {
			found[i] = entries.evidence(questions[i])
		}
	}
	return found
}

// confirm verifies that the answers came from the leader: followers answer DescribeProducers too, from a log that may lack
// records of the leader's. A log that is read back always is the leader's.
func confirm(ctx context.Context, asker Asker, leader int32, questions []*Question, found []Evidence) {
	var unsure []*Question
	var at []*Evidence
	for i := range found {
		if e := &found[i]; e.Err == nil && !e.Refused && !questions[i].wantsReading(e) {
			unsure, at = append(unsure, questions[i]), append(at, e)
		}
	}
	if len(unsure) == 0 {
		return
	}
	ends, err := epochEnds(ctx, asker, leader, unsure)
	for i, q := range unsure {
		wrong := err
		if wrong == nil {
			at[i].End, wrong = ends.of(q)
		}
		if wrong != nil {
			*at[i] = withoutAnswer(wrong)
		}
	}
}

// withoutAnswer returns the evidence for a question that failed.
func withoutAnswer(err error) Evidence {
	if errors.Is(err, kerr.TopicAuthorizationFailed) || errors.Is(err, broker.ErrUnsupported) {
		return Evidence{Refused: true, Cause: &InquiryError{Err: err}}
	}
	return Evidence{Err: err}
}

// wantsReading reports whether the log must be read back, because the leader's memory does not answer the question.
func (q *Question) wantsReading(e *Evidence) bool {
	switch {
	case q.Locate || q.Aged:
		return true
	case !e.Remembered: // as for a producer that has written nothing yet. Others may have written gigabytes since
		return q.Acked >= 0 || q.AckedOffset >= 0
	case q.Acked < 0:
		return false
	}
	return e.Epoch < q.ID.Epoch || (e.Epoch == q.ID.Epoch && SequenceAfter(q.Acked, e.Last)) // it lacks acked batches
}

// descriptions are a leader's DescribeProducers answers by partition.
type descriptions map[broker.TopicPartition]*kmsg.DescribeProducersResponseTopicPartition

// byTopic groups questions by topic.
func byTopic(questions []*Question) (topics [][]*Question) {
	at := make(map[string]int)
	for _, q := range questions {
		i, known := at[q.Topic]
		if !known {
			i, at[q.Topic] = len(topics), len(topics)
			topics = append(topics, nil)
		}
		topics[i] = append(topics[i], q)
	}
	return topics
}

// describe asks the leader which producers it remembers.
func describe(ctx context.Context, asker Asker, leader int32, questions []*Question) (descriptions, error) {
	request := kmsg.NewPtrDescribeProducersRequest()
	for _, asked := range byTopic(questions) {
		topic := kmsg.NewDescribeProducersRequestTopic()
		topic.Topic = asked[0].Topic
		for _, q := range asked {
			topic.Partitions = append(topic.Partitions, q.Partition)
		}
		request.Topics = append(request.Topics, topic)
	}
	answer, err := ask[*kmsg.DescribeProducersResponse](ctx, asker, leader, request)
	if err != nil {
		return nil, err
	}
	found := make(descriptions)
	for _, t := range answer.Topics {
		for j := range t.Partitions {
			found[broker.TopicPartition{Topic: t.Topic, Partition: t.Partitions[j].Partition}] = &t.Partitions[j]
		}
	}
	return found, nil
}

// evidence returns the evidence in the answer about one partition.
func (d descriptions) evidence(q *Question) Evidence {
	answer := d[broker.TopicPartition{Topic: q.Topic, Partition: q.Partition}]
	switch {
	case answer == nil:
		return Evidence{Err: errors.New("the DescribeProducers answer leaves the partition out")}
	case answer.ErrorCode != 0:
		return withoutAnswer(fmt.Errorf("DescribeProducers: %w", kerr.ErrorForCode(answer.ErrorCode)))
	}
	for _, p := range answer.ActiveProducers {
		if p.ProducerID == q.ID.ID && p.LastSequence >= 0 {
			return Evidence{Remembered: true, Epoch: int16(p.ProducerEpoch), Last: p.LastSequence, LastMillis: p.LastTimestamp}
		}
	}
	return Evidence{}
}

// listOffsets makes the request for the offset at a timestamp in the partitions of the questions.
func listOffsets(questions []*Question, timestampMillis int64) *kmsg.ListOffsetsRequest {
	request := kmsg.NewPtrListOffsetsRequest()
	request.ReplicaID = -1
	for _, asked := range byTopic(questions) {
		topic := kmsg.NewListOffsetsRequestTopic()
		topic.Topic = asked[0].Topic
		for _, q := range asked {
			partition := kmsg.NewListOffsetsRequestTopicPartition()
			partition.Partition, partition.CurrentLeaderEpoch, partition.Timestamp = q.Partition, q.LeaderEpoch, timestampMillis
			topic.Partitions = append(topic.Partitions, partition)
		}
		request.Topics = append(request.Topics, topic)
	}
	return request
}

// ends are a leader's answers about the ends of its epochs.
type ends map[broker.TopicPartition]*kmsg.OffsetForLeaderEpochResponseTopicPartition

// epochEnds asks a broker where its current epoch ends in some partitions (OffsetForLeaderEpoch, KIP-101). A broker that does
// not lead a partition, or leads it in another epoch, answers with an error.
func epochEnds(ctx context.Context, asker Asker, leader int32, questions []*Question) (ends, error) {
	request := kmsg.NewPtrOffsetForLeaderEpochRequest()
	request.ReplicaID = -1
	for _, asked := range byTopic(questions) {
		topic := kmsg.NewOffsetForLeaderEpochRequestTopic()
		topic.Topic = asked[0].Topic
		for _, q := range asked {
			partition := kmsg.NewOffsetForLeaderEpochRequestTopicPartition()
			partition.Partition, partition.CurrentLeaderEpoch, partition.LeaderEpoch = q.Partition, q.LeaderEpoch, q.LeaderEpoch
			topic.Partitions = append(topic.Partitions, partition)
		}
		request.Topics = append(request.Topics, topic)
	}
	answer, err := ask[*kmsg.OffsetForLeaderEpochResponse](ctx, asker, leader, request)
	if err != nil {
		return nil, err
	}
	found := make(ends)
	for _, t := range answer.Topics {
		for j := range t.Partitions {
			found[broker.TopicPartition{Topic: t.Topic, Partition: t.Partitions[j].Partition}] = &t.Partitions[j]
		}
	}
	return found, nil
}

// of returns the log end offset of a partition, or an error if it is not known.
func (e ends) of(q *Question) (int64, error) {
	p := e[broker.TopicPartition{Topic: q.Topic, Partition: q.Partition}]
	switch {
	case p == nil:
		return 0, errors.New("the OffsetForLeaderEpoch answer leaves the partition out")
	case p.ErrorCode != 0:
		return 0, fmt.Errorf("OffsetForLeaderEpoch: %w", kerr.ErrorForCode(p.ErrorCode))
	case p.EndOffset < 0:
		return 0, fmt.Errorf("OffsetForLeaderEpoch: the leader knows nothing of its own epoch %d", q.LeaderEpoch)
	}
	return p.EndOffset, nil
}
