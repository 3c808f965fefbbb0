package kafkaapi

import (
	"hash/crc32"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/agent/intake"
	"github.com/omnibus-kafka/omnibus/internal/recordbatch"
)

// Offsets in a batch, and bits of its attributes. See recordbatch.BatchHeaderLen.
const (
	lengthEnd  = 12
	magicAt    = 16
	crcEnd     = 21
	producerAt = 43
	epochAt    = 51
	sequenceAt = 53

	codecBits  = 0x07
	controlBit = 0x20
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// decodeBatch checks the one batch in b, and adds its records to the workspace. They point into b.
func decodeBatch(b []byte, topic string, partition int32, w *intake.DecodeWorkspace) (_ *kmsg.RecordBatch, err error) {
	defer w.RecoverDecoder(&err)
	batch := new(kmsg.RecordBatch)
	switch {
	case len(b) > magicAt && b[magicAt] != 2:
		return nil, intake.Unsupported.Errorf("the batch has format %d, want 2: configure the client for Kafka 0.11 or later", b[magicAt])
	case batch.ReadFrom(b) != nil || int(batch.Length) != len(b)-lengthEnd:
		return nil, intake.Malformed.Errorf("the partition's data (%d bytes) must contain exactly one batch", len(b))
	case uint32(batch.CRC) != crc32.Checksum(b[crcEnd:], castagnoli):
		return nil, intake.Malformed.Errorf("the batch's checksum is wrong")
	case batch.Attributes&(recordbatch.AttrTransactional|controlBit) != 0:
		return nil, intake.Invalid.Errorf("the batch is part of a transaction: %s", producersOnlyMessage)
	case batch.NumRecords <= 0 || batch.LastOffsetDelta != batch.NumRecords-1:
		return nil, intake.Invalid.Errorf("the batch claims %d records, but its last offset delta is %d", batch.NumRecords, batch.LastOffsetDelta)
	case batch.ProducerID >= 0 && (batch.FirstSequence < 0 || batch.ProducerEpoch < 0):
		return nil, intake.Invalid.Errorf("the batch has a producer id, but no sequence or no epoch")
	case batch.NumRecords > intake.RecordsMax:
		return nil, intake.ErrTooManyRecords
	}
	plain, err := w.Decompress(recordbatch.Codec(batch.Attributes&codecBits), batch.Records)
	if err != nil {
		return nil, err
	}
	in := recordbatch.NewReader(plain)
	for i := range batch.NumRecords {
		w.Records = append(w.Records, omnibus.Record{Topic: topic, Partition: omnibus.At(partition)})
		if err := decodeRecord(in.Bytes(int(in.Varint())), batch.FirstTimestamp, &w.Records[i], w); err != nil {
			return nil, intake.ReasonOf(err).RecordErrorf(int(i), "is invalid: %v", err)
		}
	}
	if err := in.ExpectEnd("batch"); err != nil {
		return nil, intake.Malformed.Errorf("%v", err)
	}
	return batch, nil
}

// decodeRecord is like recordbatch.ReadRecord, but limits the headers before it allocates memory for them.
func decodeRecord(b []byte, baseTimestamp int64, r *omnibus.Record, w *intake.DecodeWorkspace) error {
	const noTimestamp = -1
	in := recordbatch.NewReader(b)
	in.Int8() // attributes
	switch millis := baseTimestamp + in.Varlong(); {
	case millis < noTimestamp: // the producer would take one of these, the zero time.Time, for a missing timestamp
		return intake.Invalid.Errorf("the timestamp is %d: want -1 or more", millis)
	case millis != noTimestamp:
		r.Timestamp = time.UnixMilli(millis)
	}
	in.Varint() // offset delta
	r.Key, r.Value = nullableBytes(&in), nullableBytes(&in)
	first, count := len(w.Headers), int(in.Varint())
	if count < 0 {
		in.Fail("header count", in.Offset(), "it is negative")
	}
	if count > intake.RecordsMax-first {
		return intake.ErrTooManyRecords
	}
	for ; count > 0 && in.Err() == nil; count-- {
		w.Headers = append(w.Headers, omnibus.Header{Key: string(in.Bytes(int(in.Varint()))), Value: nullableBytes(&in)})
	}
	r.Headers = w.Headers[first:]
	return in.ExpectEnd("record")
}

func nullableBytes(in *recordbatch.Reader) []byte {
	if n := in.Varint(); n != -1 {
		return in.Bytes(int(n))
	}
	return nil
}
