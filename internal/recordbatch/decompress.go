package recordbatch

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"math"
	"slices"
	"sync"

	"github.com/klauspost/compress/gzip"
	"github.com/klauspost/compress/s2"
	"github.com/klauspost/compress/zstd"
	"github.com/pierrec/lz4/v4"
)

// ErrTooLarge means that the decompressed data exceeds the limit.
var ErrTooLarge = errors.New("decompressed data exceeds the limit")

var errEmpty = errors.New("the compressed data is empty")

// zstdWindowMax is the largest window in bytes that is accepted whatever the limit is. RFC 8878 asks every decoder to support it,
// and it is more than Java's default level uses. Levels above 19 need a limit as large as their window.
const zstdWindowMax = 8 << 20

// snappyRatioMax limits the size that a snappy block can claim. The densest element makes 64 bytes out of 3.
const snappyRatioMax = 22

// The framing of xerial's SnappyOutputStream: this magic, two version numbers, then blocks with their 32-bit lengths.
const (
	xerialMagic     = "\x82SNAPPY\x00"
	xerialHeaderLen = len(xerialMagic) + 8
)

// Decompress decompresses src, the records of one batch, and appends the result to dst. If that would append more than limit
// bytes, it returns ErrTooLarge. It accepts both kinds of snappy. After an error, dst is returned unchanged.
func Decompress(codec Codec, dst, src []byte, limit int) ([]byte, error) {
	limit = max(0, min(limit, math.MaxInt32-1)) // no batch holds more
	var out []byte
	var err error
	switch {
	case codec < Uncompressed || codec > Zstd:
		return dst, ValidateLevel(codec, Level{})
	case codec != Uncompressed && len(src) == 0:
		err = errEmpty
	default:
		out, err = decompress(codec, dst, src, limit)
	}
	if err != nil {
		return dst, fmt.Errorf("%s: %w", codec, err)
	}
	return out, nil
}

func decompress(codec Codec, dst, src []byte, limit int) ([]byte, error) {
	switch codec {
	case Gzip:
		r, err := gzip.NewReader(bytes.NewReader(src))
		if err != nil {
			return nil, noEOF(err)
		}
		return readAll(dst, r, limit)
	case Snappy:
		return decompressSnappy(dst, src, limit)
	case LZ4:
		return readAll(dst, lz4.NewReader(bytes.NewReader(src)), limit)
	case Zstd:
		return decompressZstd(dst, src, limit)
	}
	return readAll(dst, bytes.NewReader(src), limit)
}

// zstdDecoders has idle decoders. They start no goroutines, so they need no Close.
var zstdDecoders = sync.Pool{New: func() any {
	d, _ := zstd.NewReader(nil, zstd.WithDecoderConcurrency(1)) // only an invalid option fails
	return d
}}

// decompressZstd decodes straight into dst. A stream would allocate the frame's window, which is megabytes even for a small batch.
func decompressZstd(dst, src []byte, limit int) ([]byte, error) {
	d := zstdDecoders.Get().(*zstd.Decoder)
	if err := d.ResetWithOptions(nil, zstd.WithDecoderMaxMemory(uint64(max(limit, zstdWindowMax)))); err != nil {
		return nil, err
	}
	out, err := d.DecodeAll(src, slices.Grow(dst, 1))
	zstdDecoders.Put(d) // not deferred: a decoder that has panicked is dropped
	if errors.Is(err, zstd.ErrDecoderSizeExceeded) || len(out)-len(dst) > limit {
		return nil, ErrTooLarge
	}
	return out, noEOF(err)
}

// noEOF replaces io.EOF, so that input that ends too early is not mistaken for the end of the data.
func noEOF(err error) error {
	if errors.Is(err, io.EOF) {
		return io.ErrUnexpectedEOF
	}
	return err
}

// readAll appends the data of r, up to limit bytes. It reads one more byte to find out whether there is more.
func readAll(dst []byte, r io.Reader, limit int) ([]byte, error) {
	out := bytes.NewBuffer(dst)
	n, err := out.ReadFrom(io.LimitReader(r, int64(limit)+1))
	if n > int64(limit) {
		return nil, ErrTooLarge
	}
	return out.Bytes(), err
}

func decompressSnappy(dst, src []byte, limit int) ([]byte, error) {
	if !bytes.HasPrefix(src, []byte(xerialMagic)) || len(src) < xerialHeaderLen {
		return appendSnappyBlock(dst, src, limit)
	}
	start := len(dst)
	for src = src[xerialHeaderLen:]; len(src) > 0; {
		if len(src) < 4 {
			return nil, io.ErrUnexpectedEOF
		}
		n := int64(binary.BigEndian.Uint32(src))
		if src = src[4:]; n > int64(len(src)) {
			return nil, fmt.Errorf("block of %d bytes, %d left: %w", n, len(src), io.ErrUnexpectedEOF)
		}
		var err error
		if dst, err = appendSnappyBlock(dst, src[:n], limit-(len(dst)-start)); err != nil {
			return nil, err
		}
		src = src[n:]
	}
	return dst, nil
}

// appendSnappyBlock decompresses a block. It checks the size that the block claims before it allocates memory for it.
func appendSnappyBlock(dst, block []byte, limit int) ([]byte, error) {
	n, err := s2.DecodedLen(block)
	switch {
	case err != nil:
		return nil, err
	case n > limit:
		return nil, ErrTooLarge
	case n > snappyRatioMax*len(block):
		return nil, s2.ErrCorrupt
	}
	dst = slices.Grow(dst, n)
	if _, err := s2.Decode(dst[len(dst):len(dst)+n], block); err != nil {
		return nil, err
	}
	return dst[:len(dst)+n], nil
}
