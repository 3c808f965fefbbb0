package journal

import (
	"slices"
	"sort"
)

// blockBytesMax is the size of most blocks.
const blockBytesMax = 1 << 20

// block is a buffer in which frames are built, one after another. Its bytes never move, so the writer and readers keep access
// to their frames while more are appended. The log's lock guards all fields, but not the bytes of memory.
type block struct {
	memory  []byte
	used    int
	ready   int    // readers may read up to here
	first   uint64 // position of the first record
	last    uint64
	readers int // number of readers and writers that use the block
}

// frame is a part of a block that is written to the disk as one frame. The last frame grows until it is closed.
type frame struct {
	block      *block
	start, end int
	first      uint64
	count      uint32
	note       *Note // at the start of the body, or nil
	closed     bool
}

// last returns the position of the frame's last record.
func (f *frame) last() uint64 { return f.first + uint64(f.count) - 1 }

func (f *frame) bytes() []byte { return f.block.memory[f.start:f.end] }

// maxNotesSize returns an upper bound for the encoded size of the frames' notes.
func maxNotesSize(frames []frame) (size int) {
	for i := range frames {
		if note := frames[i].note; note != nil {
			size += note.maxEncodedSize()
		}
	}
	return size
}

// memoryTail is the part of the log that is in memory: all records that are not on the disk yet, and the newest of the others.
type memoryTail struct {
	blocks   []*block
	bytes    int64
	bytesMax int64
	cacheMax int64 // see Log.LimitCache
}

// blockFor returns a block with room for size bytes, for the record at a position. Blocks whose records all are at or before
// synced may be dropped.
func (t *memoryTail) blockFor(size int, position, synced uint64) *block {
	if n := len(t.blocks); n > 0 {
		if b := t.blocks[n-1]; len(b.memory)-b.used >= size {
			return b
		}
	}
	ordinary := int(min(blockBytesMax, t.bytesMax/4))
	b := t.allocBlock(max(size, ordinary), ordinary, synced)
	b.used = 0
	b.ready = 0
	b.first = position

	t.blocks = append(t.blocks, b)
	t.bytes += int64(len(b.memory))
	return b
}

// allocBlock drops the oldest blocks that are not needed until a new block of the given size fits, and returns the new block.
func (t *memoryTail) allocBlock(size, ordinary int, synced uint64) *block {
	var free *block
	gone := 0
	for _, b := range t.blocks {
		need := t.bytes + int64(size)
		fitsInCache := need <= t.cacheMax
		// Beyond cacheMax one block is reused, and the others stay: the disk may soon be behind again.
		canReuse := need <= t.bytesMax && free != nil
		isUnsynced := b.last > synced
		if fitsInCache || canReuse || isUnsynced {
			break
		}

		t.bytes -= int64(len(b.memory))
		gone++
		if b.readers == 0 && len(b.memory) == ordinary {
			free = b
		}
	}
	t.blocks = slices.Delete(t.blocks, 0, gone)

	if free == nil || size != ordinary {
		free = &block{memory: make([]byte, size)}
	}
	return free
}

// shrink drops the blocks whose records all are at or before synced. The newest block stays.
func (t *memoryTail) shrink(synced uint64) {
	for len(t.blocks) > 1 && t.blocks[0].last <= synced {
		t.bytes -= int64(len(t.blocks[0].memory))
		t.blocks = slices.Delete(t.blocks, 0, 1)
	}
}

// find returns the block that has the record at a position, or nil.
func (t *memoryTail) find(position uint64) *block {
	behind := sort.Search(len(t.blocks), func(i int) bool { return t.blocks[i].first > position })
	if behind == 0 {
		return nil
	}
	return t.blocks[behind-1]
}
