package recordbatch

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/klauspost/compress/gzip"
	"github.com/klauspost/compress/s2"
	"github.com/klauspost/compress/zstd"
)

// zstdWindow is the distance in bytes within which zstd looks for matches.
const zstdWindow = 256 << 10

// CompressorMemoryBytes returns about how much memory a Compressor keeps after batches of up to batchBytes, without the CompressScratch.
func CompressorMemoryBytes(codec Codec, level Level, batchBytes int) int {
	switch n := level.ForCodec(codec); {
	case codec == Uncompressed:
		return 0
	case codec == Snappy:
		return batchBytes
	case codec == LZ4 && n == 0:
		return 400 << 10
	case codec != Zstd:
		return 1280 << 10
	case n >= 10:
		return 36 << 20
	case n >= 6:
		return 5632 << 10
	case n >= 3:
		return 2 << 20
	}
	return 1 << 20
}

// Compressor compresses with one codec at one level. It reuses its memory: see CompressorMemoryBytes. It is not safe for concurrent use.
type Compressor struct {
	codec   Codec
	encoder encoder
}

// encoder is the interface of the codecs.
type encoder interface {
	// Append compresses the concatenation of pieces and appends the result to dst.
	Append(dst []byte, pieces [][]byte) ([]byte, error)
}

// NewCompressor returns a Compressor, or the error of ValidateLevel.
func NewCompressor(codec Codec, level Level) (*Compressor, error) {
	if err := ValidateLevel(codec, level); err != nil {
		return nil, err
	}
	c := &Compressor{codec: codec}
	var err error
	switch codec {
	case Uncompressed:
		c.encoder = identityEncoder{}
	case Gzip:
		c.encoder, err = newGzip(level)
	case Snappy:
		c.encoder = &snappyEncoder{}
	case LZ4:
		c.encoder = newLZ4(level)
	case Zstd:
		c.encoder, err = newZstd(level)
	}
	if err != nil {
		return nil, fmt.Errorf("%s: %w", codec, err)
	}
	return c, nil
}

// NewCustomCompressor returns a Compressor that uses the application's function for the codec. The function appends to dst.
func NewCustomCompressor(codec Codec, compress func(dst, src []byte) ([]byte, error)) *Compressor {
	return &Compressor{codec: codec, encoder: &customEncoder{compress: compress}}
}

// Codec returns the codec that was passed to NewCompressor.
func (c *Compressor) Codec() Codec { return c.codec }

// Append compresses the concatenation of pieces, appends the result to dst and returns the extended slice. The result may be
// longer than the input. pieces are only read, and must not overlap dst. After an error, the Compressor can still be used.
func (c *Compressor) Append(dst []byte, pieces [][]byte) ([]byte, error) {
	out, err := c.encoder.Append(dst, pieces)
	if err != nil {
		return dst, fmt.Errorf("%s: %w", c.codec, err)
	}
	return out, nil
}

// totalLen returns the total length of the pieces.
func totalLen(pieces [][]byte) (n int) {
	for _, piece := range pieces {
		n += len(piece)
	}
	return n
}

// identityEncoder is the encoder for Uncompressed.
type identityEncoder struct{}

func (identityEncoder) Append(dst []byte, pieces [][]byte) ([]byte, error) {
	dst = slices.Grow(dst, totalLen(pieces))
	for _, piece := range pieces {
		dst = append(dst, piece...)
	}
	return dst, nil
}

// streamEncoder is the writer of gzip or zstd with its output.
type streamEncoder struct {
	io.WriteCloser
	out bytes.Buffer
	// reset resets the writer for data of the given size.
	reset func(size int64)
}

func (e *streamEncoder) Append(dst []byte, pieces [][]byte) ([]byte, error) {
	e.out = *bytes.NewBuffer(dst)
	defer func() { e.out = bytes.Buffer{} }()
	e.reset(int64(totalLen(pieces)))
	for _, piece := range pieces {
		if _, err := e.Write(piece); err != nil {
			return nil, err
		}
	}
	if err := e.Close(); err != nil {
		return nil, err
	}
	return e.out.Bytes(), nil
}

func newGzip(level Level) (*streamEncoder, error) {
	e := new(streamEncoder)
	w, err := gzip.NewWriterLevel(&e.out, level.ForCodec(Gzip))
	e.WriteCloser, e.reset = w, func(int64) { w.Reset(&e.out) }
	return e, err
}

func newZstd(level Level) (*streamEncoder, error) {
	e := new(streamEncoder)
	w, err := zstd.NewWriter(&e.out,
		zstd.WithEncoderLevel(zstd.EncoderLevelFromZstd(level.ForCodec(Zstd))),
		zstd.WithEncoderConcurrency(1), // uses only the caller's goroutine
		zstd.WithWindowSize(zstdWindow),
		zstd.WithEncoderCRC(false),     // the batch has its own
		zstd.WithLowerEncoderMem(true), // a megabyte less, no slower
		zstd.WithZeroFrames(true),
	)
	e.WriteCloser, e.reset = w, func(size int64) { w.ResetContentSize(&e.out, size) }
	return e, err
}

// sliceJoiner joins pieces for an encoder that needs one slice.
type sliceJoiner struct{ joined []byte }

func (j *sliceJoiner) join(pieces [][]byte) []byte {
	if len(pieces) == 1 {
		return pieces[0]
	}
	j.joined, _ = identityEncoder{}.Append(j.joined[:0], pieces)
	return j.joined
}

// customEncoder calls the application's function.
type customEncoder struct {
	sliceJoiner
	compress func(dst, src []byte) ([]byte, error)
}

func (e *customEncoder) Append(dst []byte, pieces [][]byte) ([]byte, error) {
	out, err := e.compress(dst[len(dst):], e.join(pieces))
	if err == nil && len(out) == 0 {
		err = errors.New("the application's compressor returned no bytes")
	}
	return append(dst, out...), err // copies nothing if out is in dst; otherwise its memory is not ours to reuse
}

// snappyEncoder makes one raw block.
type snappyEncoder struct{ sliceJoiner }

func (e *snappyEncoder) Append(dst []byte, pieces [][]byte) ([]byte, error) {
	src := e.join(pieces)
	room := s2.MaxEncodedLen(len(src))
	if room < 0 {
		return nil, s2.ErrTooLarge
	}
	dst = slices.Grow(dst, room)
	block := s2.EncodeSnappy(dst[len(dst):len(dst)+room], src)
	return dst[:len(dst)+len(block)], nil
}
