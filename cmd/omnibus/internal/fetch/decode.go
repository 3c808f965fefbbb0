package fetch

import (
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

const (
	// A piece ends with the batch that reaches pieceBytesMax. A batch that may be large is a piece of its own.
	pieceBytesMax = 32 << 10
	// One call of Next decodes pieces until it has this many bytes of keys and values, or this many records.
	decodedBytesMax   = 512 << 10
	decodedRecordsMax = 4096
)

// undecoded is a partition's part of a response, a jump of its position, or the end of a stream.
type undecoded struct {
	stream *Stream
	err    error     // with which the stream ends
	jumpTo *Position // nil unless it is a jump

	partition int32
	from      Position
	end       int64
	large     *largeBatch // the batch that is being cut, before all others; may be nil
	batches   []byte
	aborted   []kmsg.FetchResponseTopicPartitionAbortedTransaction // those that have not ended before from
}

func (u *undecoded) isDone() bool {
	return (u.large == nil && len(u.batches) == 0) || u.from.Offset >= u.end
}

// decoder turns responses into pieces.
type decoder struct {
	queue  []undecoded
	pieces []Piece
	size   int // of their batches, after decompression
	memory *reusedMemory
}

func (d *decoder) add(part undecoded) { d.queue = append(d.queue, part) }

func (d *decoder) isEmpty() bool { return len(d.queue) == 0 }

// decodeSome returns the next pieces. It reuses the memory of the last ones.
func (d *decoder) decodeSome() []Piece {
	d.memory.reset()
	clear(d.pieces)
	d.pieces = d.pieces[:0]
	d.size = 0

	records := 0
	for !d.isEmpty() && d.size < decodedBytesMax && records < decodedRecordsMax {
		part := &d.queue[0]
		if !part.stream.isDropped {
			piece := d.nextPiece(part)
			d.pieces = append(d.pieces, piece)
			records += len(piece.Records)
		}

		if part.isDone() || part.stream.isDropped {
			*part = undecoded{} // frees the response
			d.queue = d.queue[1:]
		}
	}
	return d.pieces
}

func (d *decoder) nextPiece(part *undecoded) Piece {
	piece := Piece{Stream: part.stream, Err: part.err, Partition: part.partition, From: part.from.Offset}
	if err := d.decodePiece(part, &piece); err != nil {
		part.stream.Drop()
		return Piece{Stream: part.stream, Err: fmt.Errorf("partition %d: %w", part.partition, err)}
	}
	piece.Next = part.from
	return piece
}

// decodePiece fills a piece with the next records of part.
func (d *decoder) decodePiece(part *undecoded, piece *Piece) error {
	if part.jumpTo != nil {
		part.from = *part.jumpTo
		return nil
	}
	if part.large != nil {
		return d.decodeLarge(part, piece)
	}

	batches, last := part.takeBatches(piece)
	if last.next.Offset <= part.from.Offset {
		return nil
	}
	if !last.isLarge() {
		err := d.decodeBatches(part, piece, batches, last.next)
		if !errors.Is(err, kgo.ErrMaxDecompress) {
			return err
		}
	}

	if part.isAborted(&last) {
		part.moveTo(last.next)
		return nil
	}
	return part.beginLarge(piece, batches, last.next)
}

// takeBatches removes the batches of the next piece, and notes in that whether they have a gap.
func (u *undecoded) takeBatches(piece *Piece) (batches []byte, last batchHeader) {
	size := 0
	from := u.from.Offset
	for size < pieceBytesMax {
		h, ok := firstBatch(u.batches[size:])
		if !ok || (size > 0 && h.mayBeLarge()) {
			break
		}

		piece.HasGap = piece.HasGap || h.lacksOffsetsFrom(from)
		from = max(from, h.next.Offset)
		size += h.size
		last = h
		if h.mayBeLarge() {
			break
		}
	}

	batches = u.batches[:size]
	u.batches = u.batches[size:]
	return batches, last
}

// beginLarge makes the following pieces come from one batch.
func (u *undecoded) beginLarge(piece *Piece, batch []byte, next Position) (err error) {
	u.large, err = openLargeBatch(batch, next)
	if errors.Is(err, ErrTooLarge) {
		u.leaveOut(piece, next)
		return nil
	}
	return err
}

func (d *decoder) decodeLarge(part *undecoded, piece *Piece) error {
	batch, next, err := part.large.cut(d.memory.cluster.buffers.take(decodedBytesMax))
	d.memory.keep(batch)

	switch {
	case errors.Is(err, ErrTooLarge):
		part.leaveOut(piece, next)
		err = nil
	case err == nil && next.Offset > part.from.Offset:
		err = d.decodeBatches(part, piece, batch, next)
	default: // a run that continues within the batch has had these records
		d.size += len(batch)
	}

	if part.large.isDone() {
		part.large = nil
	}
	return err
}

// leaveOut passes offsets that are too large to decode, unless an earlier run has passed them.
func (u *undecoded) leaveOut(piece *Piece, next Position) {
	if next.Offset > u.from.Offset {
		piece.IsTooLarge = true
		u.moveTo(next)
	}
}

// decodeBatches gives a piece the committed records of some batches. next is the position after them.
func (d *decoder) decodeBatches(part *undecoded, piece *Piece, batches []byte, next Position) error {
	options := kgo.ProcessFetchPartitionOpts{
		Offset: part.from.Offset, Topic: part.stream.meta.Name, Partition: part.partition, IsolationLevel: kgo.ReadCommitted(), KeepControlRecords: true,
		Pools: []kgo.Pool{d.memory.records}, DisableCRCValidation: part.large != nil,
	}
	data := &kmsg.FetchResponseTopicPartition{Partition: part.partition, RecordBatches: batches, AbortedTransactions: part.abortedBefore(next.Offset)}
	decoded, _ := kgo.ProcessFetchPartition(options, data, d.memory, func(m kgo.FetchBatchMetrics) { d.size += m.UncompressedBytes })
	if decoded.Err != nil {
		return decoded.Err
	}

	part.moveTo(next)
	piece.Records = slices.DeleteFunc(decoded.Records, func(record *kgo.Record) bool {
		if record.Attrs.IsControl() {
			part.endTransactions(record)
			return true
		}
		return record.Offset >= part.end
	})
	return nil
}

func (u *undecoded) moveTo(next Position) {
	u.from = Position{Offset: min(next.Offset, u.end), Epoch: next.Epoch}
}

// isAborted reports whether the next batch belongs to an aborted transaction.
func (u *undecoded) isAborted(h *batchHeader) bool {
	return slices.ContainsFunc(u.aborted, func(t kmsg.FetchResponseTopicPartitionAbortedTransaction) bool {
		return t.ProducerID == h.transactionOf && t.FirstOffset <= h.first
	})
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
