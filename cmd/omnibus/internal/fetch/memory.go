package fetch

import (
	"slices"
	"sync"

	"github.com/twmb/franz-go/pkg/kgo"
)

// recordSlabs has the slabs of closed readers. A comparison opens two readers for each partition.
var recordSlabs = sync.Pool{New: func() any { return new(recordSlab) }}

// reusedMemory is what franz-go decodes into for one reader. Without it, records would be most of the command's garbage.
// It implements kgo.Decompressor.
type reusedMemory struct {
	cluster *Cluster
	records *recordSlab
	buffers [][]byte // in use
}

func newReusedMemory(c *Cluster) *reusedMemory {
	return &reusedMemory{cluster: c, records: recordSlabs.Get().(*recordSlab)}
}

// Decompress decompresses a batch into a free buffer, which may have to grow. Beyond wholeBytesMax the error is kgo.ErrMaxDecompress.
func (m *reusedMemory) Decompress(compressed []byte, codec kgo.CompressionCodecType) ([]byte, error) {
	buffer, err := m.cluster.decompressor.Decompress(compressed, codec)
	if err == nil {
		m.keep(buffer)
	}
	return buffer, err
}

// keep makes a buffer free again at the next reset.
func (m *reusedMemory) keep(buffer []byte) { m.buffers = append(m.buffers, buffer) }

// reset makes all of the memory available again.
func (m *reusedMemory) reset() {
	m.records.reset()
	m.cluster.buffers.put(m.buffers)
	clear(m.buffers)
	m.buffers = m.buffers[:0]
}

// release gives the memory to other readers.
func (m *reusedMemory) release() {
	m.reset()
	recordSlabs.Put(m.records)
	m.records = nil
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

// freeBufferBytesMax limits the buffers that wait for their next use.
const freeBufferBytesMax = 8 << 20

// bufferPool has the buffers for decompressed batches. It implements kgo.PoolDecompressBytes.
type bufferPool struct {
	mu    sync.Mutex
	free  [][]byte // the last used ones last
	bytes int
}

// GetDecompressBytes returns a free buffer, or a new one.
func (p *bufferPool) GetDecompressBytes(compressed []byte, _ kgo.CompressionCodecType) []byte {
	const usualRatio = 4
	return p.take(min(usualRatio*len(compressed), wholeBytesMax))
}

// PutDecompressBytes does nothing: reusedMemory returns the buffers.
func (*bufferPool) PutDecompressBytes([]byte) {}

// take returns an empty buffer. If none is free, the new one has room for size bytes.
func (p *bufferPool) take(size int) []byte {
	p.mu.Lock()
	defer p.mu.Unlock()
	if len(p.free) == 0 {
		return make([]byte, 0, size)
	}

	last := len(p.free) - 1
	buffer := p.free[last]
	p.free = slices.Delete(p.free, last, last+1)
	p.bytes -= cap(buffer)
	return buffer[:0]
}

// put drops the buffers that have waited longest, so that the pool follows the size of the batches.
func (p *bufferPool) put(buffers [][]byte) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, buffer := range buffers {
		p.free = append(p.free, buffer)
		p.bytes += cap(buffer)
	}

	dropped := 0
	for p.bytes > freeBufferBytesMax {
		p.bytes -= cap(p.free[dropped])
		dropped++
	}
	p.free = slices.Delete(p.free, 0, dropped)
}
