package fetch

import (
	"encoding/binary"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

const (
	// A piece ends with the batch that reaches pieceBytesMax, or with a compressed one, whose size is not known before.
	pieceBytesMax = 32 << 10
	// One call of Next decodes pieces until it has this many bytes of keys and values, or this many records.
	decodedBytesMax   = 512 << 10
	decodedRecordsMax = 4096
)

// These are places in a batch. The formats before Kafka 0.11 have the first three too, and their offset is that of the last record.
const (
	lengthAt          = 8
	lengthEnd         = 12
	magicAt           = 16
	epochAt           = 12
	codecAt           = 22 // the low bits of the attributes
	codecMask         = 7
	lastOffsetDeltaAt = 23
	lastOffsetEnd     = 27
	batchMagic        = 2
)

// batchHeader is what the reader needs of a batch before it is decoded.
type batchHeader struct {
	size            int
	next            Position
	mayBeCompressed bool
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

	h.next = Position{Offset: int64(binary.BigEndian.Uint64(data)) + 1, Epoch: NoEpoch}
	h.mayBeCompressed = true
	if data[magicAt] == batchMagic && h.size >= lastOffsetEnd {
		h.next.Offset += int64(binary.BigEndian.Uint32(data[lastOffsetDeltaAt:]))
		h.next.Epoch = int32(binary.BigEndian.Uint32(data[epochAt:]))
		h.mayBeCompressed = data[codecAt]&codecMask != 0
	}
	return h, true
}

// wholeBatches returns the complete batches at the beginning of data, and the position after them.
func wholeBatches(data []byte) (batches []byte, next Position) {
	size := 0
	for h, ok := firstBatch(data); ok; h, ok = firstBatch(data[size:]) {
		size += h.size
		next = h.next
	}
	return data[:size], next
}

// batchesOfPiece is like wholeBatches for the batches of one piece.
func batchesOfPiece(data []byte) (batches []byte, next Position) {
	size := 0
	for h, ok := firstBatch(data); ok; h, ok = firstBatch(data[size:]) {
		size += h.size
		next = h.next
		if h.mayBeCompressed || size >= pieceBytesMax {
			break
		}
	}
	return data[:size], next
}

// undecoded is a partition's part of a response.
type undecoded struct {
	partition int32
	from      Position
	end       int64
	batches   []byte
	aborted   []kmsg.FetchResponseTopicPartitionAbortedTransaction // those that have not ended before from
}

// decoder turns responses into pieces. The zero value is ready.
type decoder struct {
	queue  []undecoded
	pieces []Piece
	memory reusedMemory
}

func (d *decoder) add(part undecoded) { d.queue = append(d.queue, part) }

func (d *decoder) isEmpty() bool { return len(d.queue) == 0 }

// decodeSome returns the next pieces. It reuses the memory of the last ones.
func (d *decoder) decodeSome() ([]Piece, error) {
	d.memory.reset()
	clear(d.pieces)
	d.pieces = d.pieces[:0]

	bytes, records := 0, 0
	for !d.isEmpty() && bytes < decodedBytesMax && records < decodedRecordsMax {
		part := &d.queue[0]
		piece, size, err := d.decodePiece(part)
		if err != nil {
			return nil, fmt.Errorf("partition %d: %w", part.partition, err)
		}
		d.pieces = append(d.pieces, piece)
		bytes += size
		records += len(piece.Records)

		if len(part.batches) == 0 || part.from.Offset >= part.end {
			*part = undecoded{} // frees the response
			d.queue = d.queue[1:]
		}
	}
	return d.pieces, nil
}

// decodePiece takes the first batches from part. size is theirs after decompression.
func (d *decoder) decodePiece(part *undecoded) (piece Piece, size int, err error) {
	batches, next := batchesOfPiece(part.batches)
	part.batches = part.batches[len(batches):]

	options := kgo.ProcessFetchPartitionOpts{
		Offset: part.from.Offset, Partition: part.partition, IsolationLevel: kgo.ReadCommitted(), KeepControlRecords: true,
		Pools: []kgo.Pool{&d.memory.records},
	}
	var decoded kgo.FetchPartition
	if next.Offset > part.from.Offset {
		data := &kmsg.FetchResponseTopicPartition{Partition: part.partition, RecordBatches: batches, AbortedTransactions: part.abortedBefore(next.Offset)}
		decoded, _ = kgo.ProcessFetchPartition(options, data, &d.memory.buffers, func(m kgo.FetchBatchMetrics) { size += m.UncompressedBytes })
		part.from = Position{Offset: min(next.Offset, part.end), Epoch: next.Epoch}
	}
	if decoded.Err != nil {
		return Piece{}, 0, decoded.Err
	}

	records := slices.DeleteFunc(decoded.Records, func(record *kgo.Record) bool {
		if record.Attrs.IsControl() {
			part.endTransactions(record)
			return true
		}
		return record.Offset >= part.end
	})
	return Piece{Partition: part.partition, Records: records, Next: part.from}, size, nil
}

// abortedBefore returns the aborted transactions that begin before an offset. A response may list thousands.
func (u *undecoded) abortedBefore(offset int64) (found []kmsg.FetchResponseTopicPartitionAbortedTransaction) {
	for _, transaction := range u.aborted {
		if transaction.FirstOffset < offset {
			found = append(found, transaction)
		}
	}
	return found
}

// endTransactions forgets the aborted transactions that a marker ends. Later pieces would take their producer's records for aborted.
func (u *undecoded) endTransactions(marker *kgo.Record) {
	u.aborted = slices.DeleteFunc(u.aborted, func(t kmsg.FetchResponseTopicPartitionAbortedTransaction) bool {
		return t.ProducerID == marker.ProducerID && t.FirstOffset <= marker.Offset
	})
}
