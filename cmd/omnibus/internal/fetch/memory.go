package fetch

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kgo"
)

// reusedMemory is what franz-go decodes into. Without it, records would be most of the command's garbage.
type reusedMemory struct {
	records recordSlab
	buffers bufferList
}

// reset makes all of the memory available again.
func (m *reusedMemory) reset() {
	m.records.reset()
	m.buffers.reset()
}

// recordSlab implements kgo.PoolRecords.
type recordSlab struct{ used []kgo.Record }

// GetRecords returns room for n records.
func (s *recordSlab) GetRecords(n int) []kgo.Record {
	if len(s.used)+n > cap(s.used) { // the records so far keep the old slab alive
		s.used = make([]kgo.Record, 0, max(n, 2*decodedRecordsMax))
	}
	from := len(s.used)
	s.used = s.used[:from+n]
	return s.used[from : from+n : from+n]
}

// PutRecords does nothing: reset takes all records back.
func (*recordSlab) PutRecords([]kgo.Record) {}

func (s *recordSlab) reset() {
	clear(s.used) // they point into responses
	s.used = s.used[:0]
}

// keptBufferBytesMax limits the buffers that are kept from one call of Next to the next.
const keptBufferBytesMax = 8 << 20

// bufferList implements kgo.Decompressor and kgo.PoolDecompressBytes.
type bufferList struct {
	decompressor kgo.Decompressor // it takes its buffers from this list
	free, used   [][]byte
}

// Decompress decompresses a batch into a free buffer, which may have to grow. Beyond wholeBytesMax the error is kgo.ErrMaxDecompress.
func (b *bufferList) Decompress(compressed []byte, codec kgo.CompressionCodecType) ([]byte, error) {
	buffer, err := b.decompressor.Decompress(compressed, codec)
	if err == nil {
		b.keep(buffer)
	}
	return buffer, err
}

// GetDecompressBytes returns a free buffer, or a new one.
func (b *bufferList) GetDecompressBytes(compressed []byte, _ kgo.CompressionCodecType) []byte {
	const usualRatio = 4
	return b.take(min(usualRatio*len(compressed), wholeBytesMax))
}

// take returns an empty buffer. If none is free, the new one has room for size bytes.
func (b *bufferList) take(size int) []byte {
	if len(b.free) == 0 {
		return make([]byte, 0, size)
	}
	last := len(b.free) - 1
	buffer := b.free[last]
	b.free = slices.Delete(b.free, last, last+1)
	return buffer[:0]
}

// keep makes a buffer free again at the next reset.
func (b *bufferList) keep(buffer []byte) { b.used = append(b.used, buffer) }

// PutDecompressBytes does nothing: reset takes all buffers back.
func (*bufferList) PutDecompressBytes([]byte) {}

// reset keeps only the buffers that were just used, so that the list follows the size of the batches.
func (b *bufferList) reset() {
	clear(b.free)
	b.free = b.free[:0]
	kept := 0
	for _, buffer := range b.used {
		if kept += cap(buffer); kept <= keptBufferBytesMax {
			b.free = append(b.free, buffer)
		}
	}
	clear(b.used)
	b.used = b.used[:0]
}
