package kafkaapi

import (
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/agent/intake"
)

const (
	// producerExpiry is how long an idle producer's sequence is remembered. Kafka's default is one day.
	producerExpiry = 7 * 24 * time.Hour
	// sequenceModulus is the number at which sequences wrap to 0.
	sequenceModulus = 1 << 31
	// batchesKept is how many of a producer's batches can be repeated. Kafka keeps as many, so clients have no more in flight.
	batchesKept = 5
)

// These rejections have no HTTP status.
var (
	outOfOrder = intake.Reason{Kafka: kerr.OutOfOrderSequenceNumber}
	oldEpoch   = intake.Reason{Kafka: kerr.InvalidProducerEpoch}
)

// storedBatch identifies a batch of a producer in a partition. Their note has the latest ones, newest first.
type storedBatch struct {
	Epoch    int16
	First    int64 // the first sequence
	Count    int32
	Checksum uint32 // of the keys and values
}

// dedupKey returns the identity of a batch.
func (c *conn) dedupKey(batch *kmsg.RecordBatch, topic string, partition int32, records []omnibus.Record, start int32) intake.DedupKey {
	if batch.ProducerID < 0 {
		c.Store.WarnAtLeastOnce(c.clientID, "set enable.idempotence=true")
		return intake.DedupKey{}
	}
	b := storedBatch{batch.ProducerEpoch, int64(batch.FirstSequence), batch.NumRecords, checksum(records)}
	return intake.DedupKey{
		Name: fmt.Sprintf("producer %d %s %d", batch.ProducerID, topic, partition), TTL: producerExpiry,
		Next: func(previous []byte) ([]byte, error) { return b.checkSequence(previous, start) },
	}
}

// checkSequence implements intake.DedupKey.Next. Only an equal batch is a repetition: some clients reuse the sequences of a batch that
// they have given up on. A producer without a note begins at start: as in Kafka, it may have been forgotten.
func (b storedBatch) checkSequence(note []byte, start int32) ([]byte, error) {
	latest := make([]storedBatch, len(note)/binary.Size(b))
	if _, err := binary.Decode(note, binary.LittleEndian, latest); err != nil {
		return nil, err
	}
	var next int64
	switch {
	case len(latest) == 0:
		next = int64(start)
	case b.Epoch > latest[0].Epoch:
		latest = nil
	case b.Epoch < latest[0].Epoch:
		return nil, oldEpoch.Errorf("the batch has epoch %d, but the producer has reached %d", b.Epoch, latest[0].Epoch)
	case slices.Contains(latest, b):
		return nil, nil
	default:
		next = (latest[0].First + int64(latest[0].Count)) % sequenceModulus
	}
	if b.First != next {
		return nil, outOfOrder.Errorf("the batch has sequence %d, want %d", b.First, next)
	}
	return binary.Append(nil, binary.LittleEndian, slices.Insert(latest[:min(len(latest), batchesKept-1)], 0, b))
}

var nullField = []byte{0xff}

// checksum leaves out timestamps, because some clients renew them for a retry.
func checksum(records []omnibus.Record) (sum uint32) {
	for i := range records {
		sum = addField(addField(sum, records[i].Key), records[i].Value)
	}
	return sum
}

// addField adds a field's length and bytes to a checksum. A null field differs from an empty one.
func addField(sum uint32, field []byte) uint32 {
	if field == nil {
		return crc32.Update(sum, castagnoli, nullField)
	}
	return crc32.Update(sum+uint32(len(field))+1, castagnoli, field)
}
