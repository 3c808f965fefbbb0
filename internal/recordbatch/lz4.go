package recordbatch

import (
	"encoding/binary"
	"slices"

	"github.com/pierrec/lz4/v4"
)

// The two frame headers in use. Each has the magic, version 1 with independent blocks and no checksums, the block size, and the
// second byte of the xxHash-32 of the two bytes before.
const (
	lz4Header64K  = "\x04\x22\x4d\x18\x60\x40\x82"
	lz4Header256K = "\x04\x22\x4d\x18\x60\x50\xfb"

	lz4BlockSmall = 64 << 10
	lz4BlockLarge = 256 << 10

	// lz4Stored marks an uncompressed block in its length field.
	lz4Stored = 1 << 31
)

// lz4Encoder writes LZ4 frames block by block.
type lz4Encoder struct {
	compressor interface {
		CompressBlock(src, dst []byte) (int, error)
	}
	block []byte // collects the bytes of the pieces until they fill a block
}

func newLZ4(level Level) *lz4Encoder {
	if n := level.ForCodec(LZ4); n != 0 {
		// Level 1 asks for one candidate. That compresses worse than the fast compressor and takes longer. The reference
		// implementation begins with two as well.
		return &lz4Encoder{compressor: &lz4.CompressorHC{Level: lz4.CompressionLevel(1 << (max(n, 2) - 1))}}
	}
	return &lz4Encoder{compressor: new(lz4.Compressor)}
}

func (e *lz4Encoder) Append(dst []byte, pieces [][]byte) ([]byte, error) {
	size, header := lz4BlockSmall, lz4Header64K
	if totalLen(pieces) > lz4BlockSmall {
		size, header = lz4BlockLarge, lz4Header256K
	}
	dst = append(dst, header...)
	block := slices.Grow(e.block[:0], size)
	e.block = block
	for _, piece := range pieces {
		for len(piece) > 0 {
			n := min(len(piece), size-len(block))
			block, piece = append(block, piece[:n]...), piece[n:]
			if len(block) == size {
				dst, block = e.appendBlock(dst, block), block[:0]
			}
		}
	}
	if len(block) > 0 {
		dst = e.appendBlock(dst, block)
	}
	return append(dst, 0, 0, 0, 0), nil
}

// appendBlock appends src as one block. If compression does not make the block smaller, it is stored uncompressed.
func (e *lz4Encoder) appendBlock(dst, src []byte) []byte {
	at := len(dst)
	dst = slices.Grow(dst, 4+len(src))
	room := dst[at+4 : at+4+len(src)]
	n, err := e.compressor.CompressBlock(src, room) // running out of room is 0 or an error
	length := uint32(n)
	if err != nil || n == 0 || n == len(src) {
		n = copy(room, src)
		length = uint32(n) | lz4Stored
	}
	dst = dst[:at+4+n]
	binary.LittleEndian.PutUint32(dst[at:], length)
	return dst
}
