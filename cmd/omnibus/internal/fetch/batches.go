package fetch

import "encoding/binary"

// These are places in a batch. The formats before Kafka 0.11 have the first three too, and their offset is that of the last record.
const (
	lengthAt          = 8
	lengthEnd         = 12
	magicAt           = 16
	epochAt           = 12
	checksumAt        = 17
	checkedFrom       = 21
	codecAt           = 22 // the low bits of the attributes
	lastOffsetDeltaAt = 23
	producerIDAt      = 43
	countAt           = 57
	recordsAt         = 61

	batchMagic        = 2
	codecMask         = 7
	transactionalMask = 16
)

// batchHeader is what the reader needs of a batch before it is decoded.
type batchHeader struct {
	size            int
	first           int64
	next            Position
	count           int // compaction may have left fewer records than offsets
	mayBeCompressed bool
	transactionOf   int64 // the producer's id, or -1
}

// firstBatch describes the batch at the beginning of data. ok is false if there is none, or only a part of it.
func firstBatch(data []byte) (h batchHeader, ok bool) {
	if len(data) <= magicAt {
		return h, false
	}
	h.size = lengthEnd + int(binary.BigEndian.Uint32(data[lengthAt:]))
	if h.size <= magicAt || h.size > len(data) {
		return h, false
	}

	h.first = int64(binary.BigEndian.Uint64(data))
	h.next = Position{Offset: h.first + 1, Epoch: NoEpoch}
	h.count = 1
	h.mayBeCompressed = true
	h.transactionOf = -1
	if data[magicAt] != batchMagic || h.size < recordsAt {
		return h, true
	}

	h.next.Offset += int64(binary.BigEndian.Uint32(data[lastOffsetDeltaAt:]))
	h.next.Epoch = int32(binary.BigEndian.Uint32(data[epochAt:]))
	h.count = int(binary.BigEndian.Uint32(data[countAt:]))
	h.mayBeCompressed = data[codecAt]&codecMask != 0
	if data[codecAt]&transactionalMask != 0 {
		h.transactionOf = int64(binary.BigEndian.Uint64(data[producerIDAt:]))
	}
	return h, true
}

// lacksOffsetsFrom reports whether an offset between from and the batch's end may have no record.
func (h *batchHeader) lacksOffsetsFrom(from int64) bool {
	return h.next.Offset > from && int64(h.count) < h.next.Offset-min(from, h.first)
}

// mayBeLarge reports whether the batch may have to be cut before it is decoded.
func (h *batchHeader) mayBeLarge() bool { return h.mayBeCompressed || h.isLarge() }

// isLarge reports whether the batch is large, whatever its size is after decompression.
func (h *batchHeader) isLarge() bool { return h.count > wholeRecordsMax || h.size > wholeBytesMax }

// wholeBatches returns the complete batches at the beginning of data, and the position after them.
func wholeBatches(data []byte) (batches []byte, next Position) {
	size := 0
	for h, ok := firstBatch(data); ok; h, ok = firstBatch(data[size:]) {
		size += h.size
		next = h.next
	}
	return data[:size], next
}
