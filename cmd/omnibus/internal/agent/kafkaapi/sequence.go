package kafkaapi

import (
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/agent/intake"
)

const (
	// producerKeep is how long an idle producer's sequence is remembered. Kafka's default is one day.
	producerKeep = 7 * 24 * time.Hour
	// sequences is the number at which sequences wrap to 0.
	sequences = 1 << 31
)

// These rejections have no HTTP status.
var (
	outOfOrder      = intake.Reason{Kafka: kerr.OutOfOrderSequenceNumber}
	unknownProducer = intake.Reason{Kafka: kerr.UnknownProducerID}
	oldEpoch        = intake.Reason{Kafka: kerr.InvalidProducerEpoch}
)

// lastBatch is the last batch that a producer has stored in a partition, and the value of their note. All earlier sequences of its
// epoch are stored too, because an epoch begins at 0 and has no gaps.
type lastBatch struct {
	Epoch    int16
	First    int64 // the first sequence; in a note it does not wrap
	Count    int32
	Checksum uint32 // of the keys and values
}

type topicPartition struct {
	topic     string
	partition int32
}

// identify returns the identity of a batch.
func (c *conn) identify(batch *kmsg.RecordBatch, topic string, partition int32, records []omnibus.Record) intake.Identity {
	if batch.ProducerID < 0 {
		c.Store.WarnAtLeastOnce(c.clientID, "set enable.idempotence=true")
		return intake.Identity{}
	}
	b := lastBatch{batch.ProducerEpoch, int64(batch.FirstSequence), batch.NumRecords, checksum(records)}
	afterRejection := c.rejected[topicPartition{topic, partition}]
	return intake.Identity{
		Name: fmt.Sprintf("producer %d %s %d", batch.ProducerID, topic, partition), Keep: producerKeep,
		Next: func(previous []byte) ([]byte, error) { return b.follow(previous, afterRejection) },
	}
}

// follow implements intake.Identity.Next.
func (b lastBatch) follow(note []byte, afterRejection bool) ([]byte, error) {
	var last lastBatch
	_, err := binary.Decode(note, binary.LittleEndian, &last)
	known := err == nil
	switch {
	case known && b.Epoch < last.Epoch:
		return nil, oldEpoch.Errorf("the batch has epoch %d, and the producer has reached %d", b.Epoch, last.Epoch)
	case !known && b.First != 0 && !afterRejection:
		// Kafka would accept it. But then a retry of an earlier batch that was never stored would pass for a repetition.
		return nil, unknownProducer.Errorf("the batch has sequence %d, and the agent does not know its producer", b.First)
	case !known || b.Epoch > last.Epoch:
		last = lastBatch{}
	}
	next := last.First + int64(last.Count)
	behind := ((next-b.First)%sequences + sequences) % sequences
	b.First = next - behind
	switch {
	case behind == 0:
		return binary.Append(nil, binary.LittleEndian, b)
	case b == last, behind < sequences/2 && b.First >= 0 && b.First+int64(b.Count) <= last.First:
		return nil, nil
	}
	// A gap, or other records under the last batch's sequences: some clients reuse them after they have given up on a batch.
	return nil, outOfOrder.Errorf("the batch has sequence %d, want %d", (b.First+sequences)%sequences, next%sequences)
}

// checksum leaves out timestamps, because some clients renew them for a retry.
func checksum(records []omnibus.Record) (sum uint32) {
	for i := range records {
		sum = crc32.Update(crc32.Update(sum, castagnoli, records[i].Key), castagnoli, records[i].Value)
	}
	return sum
}

// markRejected records that the client will send a partition's batch again. The batches behind it must then get the error for a
// gap, which clients retry in order, even if no batch of the producer is stored yet.
func (c *conn) markRejected(topic string, partition int32) {
	if c.rejected == nil || len(c.rejected) >= elementsMax {
		c.rejected = make(map[topicPartition]bool)
	}
	c.rejected[topicPartition{topic, partition}] = true
}
