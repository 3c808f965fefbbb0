package producersim

import (
	"slices"
	"sync"
	"sync/atomic"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/internal/sim"
	"github.com/omnibus-kafka/omnibus/internal/sim/check"
	"github.com/omnibus-kafka/omnibus/internal/sim/fault"
	"github.com/omnibus-kafka/omnibus/internal/sim/harness"
	"github.com/omnibus-kafka/omnibus/internal/sim/model"
)

// topic is a topic with the state that the schedule keeps of it.
type topic struct {
	*harness.Topic
	// arriveFrom and arriveTo are a range of the first writer's records with acks=0. These records must arrive, though
	// they are not acknowledged.
	arriveFrom, arriveTo int
	// acked is set for partitions of which a record was acknowledged with its offset.
	acked [harness.PartitionsMax]atomic.Bool
	// failure is the first reported failure of a record that the topic does not refuse because of its content.
	failure atomic.Pointer[omnibus.RecordError]
	// refusable is the set of records, as written, that the topic refuses, or may refuse, because of their content.
	refusable sync.Map
	// unknownRejections has the *omnibus.RecordError of each refusable record whose outcome is unknown.
	unknownRejections sync.Map
}

// recordRef identifies a record.
type recordRef struct {
	by       *check.History
	sequence uint32
}

// omittedPartition is a partition that is left out of a response.
type omittedPartition struct {
	topic     *harness.Topic
	partition int32
}

// topicIndex returns the number of a topic, -1 if the topic does not exist any more.
func (s *schedule) topicIndex(name string) int64 {
	if t := s.TopicByName(name); t != nil {
		return int64(t.Number)
	}
	return -1
}

// onAcked is the Acked of harness.Hooks.
func (s *schedule) onAcked(at model.TopicPartition) bool {
	return s.topics[s.TopicByName(at.Topic).Number].acked[at.Partition].Load()
}

// appendFromOtherProducer is the WriteForeign of harness.Hooks.
func (s *schedule) appendFromOtherProducer(at model.TopicPartition, records int) {
	s.cluster.AppendFromOtherProducer(at.Topic, at.Partition, records, []byte(harness.Foreign))
	s.ScheduleReplication()
}

// scriptRequest returns the action of a request. Records that were refused because of their content are refused again. Otherwise
// the action is the next pending fault of the first partition that has one.
func (s *schedule) scriptRequest(r sim.Request) sim.ScriptAction {
	if again := s.earlierRejection(r.Batches); again != nil {
		return sim.ScriptAction{Refusal: again}
	}
	for i := range r.Batches {
		t, number, part := s.TopicByName(r.Batches[i].Topic), r.Batches[i].Partition, s.partitionOf(&r.Batches[i])
		if part == nil {
			continue
		}
		shot := part.TakeFault(r.Batches[i].Batch)
		if shot == nil {
			continue
		}
		if shot.Kind == fault.Omit {
			s.omitted = &omittedPartition{t, number}
			return sim.ScriptAction{}
		}
		return sim.ScriptAction{Refusal: &sim.Rejection{
			Code: shot.Code, Append: shot.Kind == fault.ErrorAfter,
			Only: func(topic string, partition int32) bool { return topic == t.Name && partition == number },
		}}
	}
	return sim.ScriptAction{}
}

// earlierRejection returns the refusal of the batches whose records were refused because of their content, nil if there is none.
func (s *schedule) earlierRejection(batches []sim.SentBatch) *sim.Rejection {
	again := &sim.Rejection{}
	refused := make(map[model.TopicPartition]bool)
	for i := range batches {
		sent := &batches[i]
		if p := s.partitionOf(sent); p != nil && p.Rejection(sent.Batch) != 0 {
			again.Code = p.Rejection(sent.Batch)
			refused[model.TopicPartition{Topic: sent.Topic, Partition: sent.Partition}] = true
		}
	}
	if len(refused) == 0 {
		return nil
	}
	again.Only = func(topic string, partition int32) bool {
		return refused[model.TopicPartition{Topic: topic, Partition: partition}]
	}
	return again
}

// partitionOf returns the partition of a batch, nil if it does not exist any more.
func (s *schedule) partitionOf(sent *sim.SentBatch) *harness.Partition {
	if t := s.TopicByName(sent.Topic); t != nil && int(sent.Partition) < len(t.Parts) {
		return t.Parts[sent.Partition]
	}
	return nil
}

// omitPartition removes a partition from a response.
func (s *schedule) omitPartition(o *omittedPartition, response *kmsg.ProduceResponse) {
	for i := range response.Topics {
		told := &response.Topics[i]
		name := told.Topic
		if name == "" {
			name = s.model.TopicName(told.TopicID)
		}
		if name == o.topic.Name {
			told.Partitions = slices.DeleteFunc(told.Partitions, func(p kmsg.ProduceResponseTopicPartition) bool { return p.Partition == o.partition })
		}
	}
}
