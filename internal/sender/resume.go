package sender

import (
	"time"

	"github.com/omnibus-kafka/omnibus/internal/checkpoint"
	"github.com/omnibus-kafka/omnibus/internal/recordbatch"
	"github.com/omnibus-kafka/omnibus/internal/recovery"
	"github.com/omnibus-kafka/omnibus/internal/sender/core"
)

// Resume sets the producer ids and sequences with which an earlier process ended. It must be called before AddPartitions.
func (s *Sender) Resume(topicID [16]byte, topic string, numbers map[int32]*recovery.Numbering) {
	s.post(func(time.Duration) { s.core.Resume(topicID, topic, numbers) })
}

// Renew makes later batches of a partition use other sequences: under this process's own producer id, or in the next epoch.
func (s *Sender) Renew(topicID [16]byte, topic string, partition int32, own bool) {
	s.postAndWait(func(time.Duration) { s.core.Renew(topicID, topic, partition, own) })
}

func (s effects) Record(p *core.Partition, b *core.Batch, id recovery.ProducerID) {
	s.around.Checkpointer.Topic(p.Topic.Name).Begin(p.Part.Number, id.ID, id.Epoch, b.Tag(0), func() {
		s.post(func(now time.Duration) { s.core.Recorded(now, p, id) })
	})
}

func (s effects) Interrupt(_ *core.Partition, why error) { s.around.Checkpointer.Stop(why) }

// note records a batch's outcome in the checkpointer. The batch must not have been released yet.
func (s effects) note(p *core.Partition, b *core.Batch, o recordbatch.Outcome) {
	if s.around.Checkpointer == nil {
		return
	}
	topic, partition := s.around.Checkpointer.Topic(p.Topic.Name), p.Part.Number
	switch {
	case o.Failure == nil:
		ack := checkpoint.Ack{Epoch: b.Epoch(), Sequence: b.Sequence(), Count: int32(b.Count()), Position: b.Tag(b.Count() - 1), Offset: o.Offset}
		if !b.Appended || topic.Inherited(partition) {
			ack.Checksums = checksums(b.Batch)
		}
		topic.Acked(partition, ack)
	case o.Failure.NotWritten && recovery.RecordAtFault(o.Failure.Err):
		positions := make([]uint64, b.Count())
		for i := range positions {
			positions[i] = b.Tag(i)
		}
		topic.Rejected(partition, positions, o.Failure.Err)
	default:
		s.around.Checkpointer.Stop(o.Failure.Err)
	}
}

// checksums returns the checksum of each record of a batch. If the batch cannot be read they are 0, which matches no record.
func checksums(b *recordbatch.Batch) []uint64 {
	sums := make([]uint64, b.Count())
	records, _, _ := b.Records()
	for i := range records {
		sums[i] = recovery.ChecksumOf(&records[i].RecordView)
	}
	return sums
}
