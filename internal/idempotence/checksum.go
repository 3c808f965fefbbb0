package idempotence

import (
	"hash/crc32"

	"github.com/omnibus-kafka/omnibus/internal/recordbatch"
)

const (
	// ChecksumsMax bounds StateQuery.Checksums. It is more than a producer sends to a partition between two checkpoints.
	ChecksumsMax = 1 << 24
	// HeaderBits are the bits of a Checksum that depend on the record's headers.
	HeaderBits = 1<<32 - 1
	// decompressedBytesMax bounds the decompressed size of a batch. No producer makes larger ones.
	decompressedBytesMax = 1 << 30
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// Checksum returns the checksum of a record, which is never 0. headers are encoded by recordbatch.AppendHeader. The timestamp is
// left out, because a file's lines get a new one in each run and brokers may replace it.
func Checksum(key, value, headers []byte) uint64 {
	ofKey := crc32.Checksum(key, castagnoli)
	ofValue := crc32.Update(ofKey+uint32(len(key)), castagnoli, value)
	ofHeaders := crc32.Update(ofKey, castagnoli, headers)

	sum := uint64(ofValue)<<32 | uint64(ofHeaders)
	if value == nil {
		sum = ^sum
	}
	return max(sum, 1)
}

// ChecksumOf is Checksum for a record of a batch.
func ChecksumOf(r *recordbatch.RecordView) uint64 {
	var headers []byte
	for _, h := range r.Headers {
		headers = recordbatch.AppendHeader(headers, string(h.Name), h.Value)
	}
	return Checksum(r.Key, r.Value, headers)
}

// addChecksums adds the checksums of a batch of the producer to sums, whose first element is for the sequence first. It keeps at
// most limit checksums, and leaves 0 for each record that is missing or cannot be read.
func addChecksums(sums []uint64, first int32, limit int, batch rawBatch) []uint64 {
	if len(batch) < recordbatch.BatchHeaderLen {
		return sums
	}
	records, err := uncompressedRecords(batch)
	if err != nil {
		return sums
	}

	base := batch.baseSequence()
	reader := recordbatch.NewReader(records)
	for reader.Len() > 0 {
		record := recordbatch.ReadRecord(&reader)
		if reader.Err() != nil {
			break
		}

		// Compaction removes records from a batch, and the others keep their offsets and sequences.
		at := int((AddSequence(base, record.OffsetDelta) - first) & MaxSequence)
		if at >= limit { // also if the record is before first
			continue
		}

		if more := at + 1 - len(sums); more > 0 {
			sums = append(sums, make([]uint64, more)...)
		}
		sums[at] = ChecksumOf(&record)
	}
	return sums
}

// uncompressedRecords returns the encoded records of a whole batch.
func uncompressedRecords(batch rawBatch) ([]byte, error) {
	records := batch[recordbatch.BatchHeaderLen:]
	if batch.codec() == recordbatch.Uncompressed {
		return records, nil
	}
	return recordbatch.Decompress(batch.codec(), nil, records, decompressedBytesMax)
}
