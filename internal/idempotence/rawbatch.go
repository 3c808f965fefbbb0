package idempotence

import (
	"encoding/binary"

	"github.com/omnibus-kafka/omnibus/internal/recordbatch"
)

// headerLen is the length of the part of a batch that is read. It ends with the base sequence, just before the number of records.
const headerLen = 57

// rawBatch is a broker's response from the start of a batch on. It has at least headerLen bytes. It may end within the batch, or go on
// with the next one.
type rawBatch []byte

func (b rawBatch) baseOffset() int64    { return int64(binary.BigEndian.Uint64(b)) }
func (b rawBatch) maxTimestamp() int64  { return int64(binary.BigEndian.Uint64(b[35:])) }
func (b rawBatch) producerID() int64    { return int64(binary.BigEndian.Uint64(b[43:])) }
func (b rawBatch) producerEpoch() int16 { return int16(binary.BigEndian.Uint16(b[51:])) }
func (b rawBatch) baseSequence() int32  { return int32(binary.BigEndian.Uint32(b[53:])) }

// size returns the length of the whole batch. Its length field counts neither itself nor the base offset.
func (b rawBatch) size() int { return 12 + int(int32(binary.BigEndian.Uint32(b[8:]))) }

func (b rawBatch) codec() recordbatch.Codec {
	attributes := binary.BigEndian.Uint16(b[21:])
	return recordbatch.Codec(attributes & 7)
}

// offsetCount returns the number of records that the batch had when it was written.
func (b rawBatch) offsetCount() int64 {
	lastOffsetDelta := int32(binary.BigEndian.Uint32(b[23:]))
	return int64(lastOffsetDelta) + 1
}

// isCompacted reports whether the batch is known to lack some of its records.
func (b rawBatch) isCompacted() bool { return b.hasRecordCount() && b.recordCount() != b.offsetCount() }

// isIntact reports whether the batch is known to have all of its records.
func (b rawBatch) isIntact() bool { return b.hasRecordCount() && b.recordCount() == b.offsetCount() }

func (b rawBatch) hasRecordCount() bool { return len(b) >= headerLen+4 }
func (b rawBatch) recordCount() int64   { return int64(binary.BigEndian.Uint32(b[headerLen:])) }
