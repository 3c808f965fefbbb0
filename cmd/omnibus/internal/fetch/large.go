package fetch

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"slices"

	"github.com/klauspost/compress/gzip"
	"github.com/klauspost/compress/zstd"
	"github.com/pierrec/lz4/v4"

	"github.com/omnibus-kafka/omnibus/internal/recordbatch"
)

// RecordBytesMax is the size of the largest record that is read. It also limits a batch that can only be decompressed whole: one with
// snappy, or in a format from before Kafka 0.11.
const RecordBytesMax = 64 << 20

const (
	// A batch is large if it has more bytes after decompression, or more records.
	wholeBytesMax   = 8 << 20
	wholeRecordsMax = 32 << 10

	// zstdWindowMax is the window of zstd's highest level.
	zstdWindowMax = 128 << 20

	// recordStartMax is the most that a record has in front of its key: attributes, and the deltas of timestamp and offset.
	recordStartMax = 1 + binary.MaxVarintLen64 + binary.MaxVarintLen32
)

// largeBatch cuts a batch into small ones without compression. It decompresses only as far as it has cut.
type largeBatch struct {
	header  []byte
	next    Position // after the batch
	records *bufio.Reader
	left    int // records that were not read yet
}

// openLargeBatch returns ErrTooLarge if the batch cannot be cut.
func openLargeBatch(batch []byte, next Position) (*largeBatch, error) {
	if batch[magicAt] != batchMagic || len(batch) < recordsAt {
		return nil, ErrTooLarge
	}
	if crc32.Checksum(batch[checkedFrom:], crc32.MakeTable(crc32.Castagnoli)) != binary.BigEndian.Uint32(batch[checksumAt:]) {
		return nil, errors.New("a batch does not match its checksum")
	}

	records, err := newDecompressingReader(recordbatch.Codec(batch[codecAt]&codecMask), batch[recordsAt:])
	if err != nil {
		return nil, explainDecompression(err)
	}
	count := int(binary.BigEndian.Uint32(batch[countAt:]))
	return &largeBatch{header: batch[:recordsAt], next: next, records: bufio.NewReaderSize(records, 64<<10), left: count}, nil
}

func newDecompressingReader(codec recordbatch.Codec, data []byte) (io.Reader, error) {
	switch codec {
	case recordbatch.Uncompressed:
		return bytes.NewReader(data), nil
	case recordbatch.Gzip:
		return gzip.NewReader(bytes.NewReader(data))
	case recordbatch.LZ4:
		return lz4.NewReader(bytes.NewReader(data)), nil
	case recordbatch.Zstd: // without concurrency it starts no goroutines, and needs no Close
		return zstd.NewReader(bytes.NewReader(data), zstd.WithDecoderConcurrency(1), zstd.WithDecoderMaxWindow(zstdWindowMax))
	}

	whole, err := recordbatch.Decompress(codec, nil, data, RecordBytesMax)
	return bytes.NewReader(whole), err
}

func explainDecompression(err error) error {
	if errors.Is(err, recordbatch.ErrTooLarge) || errors.Is(err, zstd.ErrWindowSizeExceeded) || errors.Is(err, zstd.ErrDecoderSizeExceeded) {
		return ErrTooLarge
	}
	return fmt.Errorf("decompress a batch: %v", err) // io.EOF must not look like the end of the topic
}

func (b *largeBatch) isDone() bool { return b.left == 0 }

// cut appends a batch of the next records to an empty buffer. It has no checksum. next is the position after it. With ErrTooLarge,
// there is no batch, and next is the position after what was left out.
func (b *largeBatch) cut(buffer []byte) (batch []byte, next Position, err error) {
	batch = append(buffer, b.header...)
	count := 0
	lastDelta := int64(0)

	for !b.isDone() && len(batch) < decodedBytesMax && count < decodedRecordsMax {
		size, delta, err := b.peekRecord()
		if err != nil {
			b.left = 0
			return nil, b.next, explainDecompression(err)
		}
		if size > RecordBytesMax && count > 0 {
			break
		}
		if size > RecordBytesMax {
			return nil, b.positionAfter(delta), b.discardRecord(size)
		}

		if batch, err = b.appendRecord(batch, size); err != nil {
			return nil, b.next, explainDecompression(err)
		}
		count++
		lastDelta = delta
	}

	binary.BigEndian.PutUint32(batch[lengthAt:], uint32(len(batch)-lengthEnd))
	binary.BigEndian.PutUint32(batch[lastOffsetDeltaAt:], uint32(lastDelta))
	binary.BigEndian.PutUint32(batch[countAt:], uint32(count))
	batch[codecAt] &^= codecMask

	if b.isDone() {
		return batch, b.next, nil
	}
	return batch, b.positionAfter(lastDelta), nil
}

func (b *largeBatch) positionAfter(offsetDelta int64) Position {
	first := int64(binary.BigEndian.Uint64(b.header))
	return Position{Offset: first + offsetDelta + 1, Epoch: b.next.Epoch}
}

// peekRecord returns the size of the next record with its length, and its distance from the batch's first offset.
func (b *largeBatch) peekRecord() (size int, offsetDelta int64, err error) {
	start, err := b.records.Peek(binary.MaxVarintLen32 + recordStartMax)
	if err != nil && !errors.Is(err, io.EOF) { // the last record may be shorter than that
		return 0, 0, err
	}

	fields := bytes.NewReader(start)
	length, lengthErr := binary.ReadVarint(fields)
	size = len(start) - fields.Len() + int(length)

	_, attributesErr := fields.ReadByte()
	_, timestampErr := binary.ReadVarint(fields)
	offsetDelta, offsetErr := binary.ReadVarint(fields)
	if length < 0 || errors.Join(lengthErr, attributesErr, timestampErr, offsetErr) != nil {
		return 0, 0, errors.New("a record is damaged")
	}
	return size, offsetDelta, nil
}

func (b *largeBatch) appendRecord(batch []byte, size int) ([]byte, error) {
	b.left--

	from := len(batch)
	batch = slices.Grow(batch, size)[:from+size]
	_, err := io.ReadFull(b.records, batch[from:])
	return batch, err
}

// discardRecord returns ErrTooLarge, unless the batch is damaged.
func (b *largeBatch) discardRecord(size int) error {
	b.left--

	if _, err := b.records.Discard(size); err != nil {
		return explainDecompression(err)
	}
	return ErrTooLarge
}
