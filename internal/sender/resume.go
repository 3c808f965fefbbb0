package sender

import (
	"time"

	"github.com/omnibus-kafka/omnibus/internal/checkpoint"
	"github.com/omnibus-kafka/omnibus/internal/idempotence"
	"github.com/omnibus-kafka/omnibus/internal/recordbatch"
	"github.com/omnibus-kafka/omnibus/internal/sender/core"
)

// RestoreSequences sets the producer ids and sequences with which an earlier process ended. It must be called before AddPartitions.
func (s *Sender) RestoreSequences(topicID [16]byte, topic string, numbers map[int32]*idempotence.SequenceState) {
	s.post(func(time.Duration) { s.core.RestoreSequences(topicID, topic, numbers) })
}

// EndEpoch makes later batches of a partition use other sequences: under this process's own producer id, or in the next epoch.
func (s *Sender) EndEpoch(topicID [16]byte, topic string, partition int32, own bool) {
	s.postAndWait(func(time.Duration) { s.core.EndEpoch(topicID, topic, partition, own) })
}

func (s effects) CheckpointEpoch(p *core.Partition, b *core.Batch, id idempotence.ProducerID) {
	s.deps.Checkpointer.Topic(p.Topic.Name).BeginEpoch(p.Part.Number, id.ID, id.Epoch, b.Tag(0), func() {
		s.post(func(now time.Duration) { s.core.OnEpochCheckpointed(now, p, id) })
	})
}

func (s effects) Interrupt(p *core.Partition, why error) {
	s.deps.Checkpointer.Topic(p.Topic.Name).StopAtUnexpectedLog(p.Part.Number, why)
}

// checkpointOutcome records a batch's outcome in the checkpointer. The batch must not have been released yet.
func (s effects) checkpointOutcome(p *core.Partition, b *core.Batch, o recordbatch.Outcome) {
	if s.deps.Checkpointer == nil {
		return
	}
	topic, partition := s.deps.Checkpointer.Topic(p.Topic.Name), p.Part.Number
	switch {
	case o.Failure == nil:
		ack := checkpoint.Ack{Epoch: b.Epoch(), Sequence: b.Sequence(), Count: int32(b.Count()), Position: b.Tag(b.Count() - 1), Offset: o.Offset}
		if !b.Appended || topic.UsesInheritedProducerID(partition) {
			ack.Checksums = checksums(b.Batch)
		} else if o.LogAppendTime < 0 {
			ack.Millis = b.MaxTimestamp()
		}
		topic.RecordAck(partition, ack)
	case o.Failure.NotWritten && idempotence.IsRecordError(o.Failure.Err):
		positions := make([]uint64, b.Count())
		for i := range positions {
			positions[i] = b.Tag(i)
		}
		topic.RecordRejection(partition, positions, o.Failure.Err)
	default:
		s.deps.Checkpointer.Stop(o.Failure.Err)
	}
}

// checksums returns the checksum of each record of a batch. If the batch cannot be read they are 0, which matches no record.
func checksums(b *recordbatch.Batch) []uint64 {
	sums := make([]uint64, b.Count())
	records, _, _ := b.DecodeRecords()
	for i := range records {
		sums[i] = idempotence.ChecksumOf(&records[i].RecordView)
	}
	return sums
}
