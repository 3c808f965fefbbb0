package text

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/klauspost/compress/gzip"
	"github.com/klauspost/compress/zstd"
)

// windowBytesMax is the maximum window size of a zstd input, and so the memory for reading it. It is enough for every zstd
// level below --ultra. RFC 8878 requires the same size from readers.
const windowBytesMax = 8 << 20

const (
	gzipMagic = "\x1f\x8b"
	zstdMagic = "\x28\xb5\x2f\xfd"
	// pzstdMagic begins the skippable frame that pzstd puts before each other one.
	pzstdMagic = "\x50\x2a\x4d\x18"
)

// detectCompression returns the compression of an input with these first bytes, or "" if there is none. open reports whether more
// bytes may show one.
func detectCompression(head []byte) (form string, open bool) {
	for _, known := range []struct{ magic, form string }{{gzipMagic, "gzip"}, {zstdMagic, "zstd"}, {pzstdMagic, "zstd"}} {
		if bytes.HasPrefix(head, []byte(known.magic)) {
			return known.form, false
		}
		open = open || strings.HasPrefix(known.magic, string(head))
	}
	return "", open
}

// IsCompressed reports whether an input with these first bytes is compressed.
func IsCompressed(head []byte) bool {
	form, _ := detectCompression(head)
	return form != ""
}

// decompress returns the decompressed input. head has its first bytes. It returns nil if the input is not compressed, or
// must stay compressed.
func (r *DecodingReader) decompress(head []byte) (io.Reader, error) {
	if r.config.NoDecompress {
		return nil, nil
	}
	switch form, _ := detectCompression(head); form {
	case "gzip":
		return newGzipReader(r.prependHead(head))
	case "zstd":
		return r.newZstdReader(r.prependHead(head))
	}
	for suffix, form := range map[string]string{".gz": "gzip", ".zst": "zstd"} {
		switch {
		case !strings.HasSuffix(r.config.Name, suffix):
		case len(head) == 0:
			return nil, fmt.Errorf("its name ends in %s, but it is empty: wait until it is written, or delete it", suffix)
		default:
			return nil, fmt.Errorf("its name ends in %s, but it is not in %s format: rename it, or read it as it is with --no-decompress", suffix, form)
		}
	}
	return nil, nil
}

// gzipReader reads the members of a gzip input one by one. If compress/gzip reads them itself, it does not report an input that
// ends within the name in a member's header.
type gzipReader struct {
	member     gzip.Reader
	compressed *bufio.Reader
}

func newGzipReader(compressed io.Reader) (*gzipReader, error) {
	g := &gzipReader{compressed: bufio.NewReader(compressed)}
	return g, g.nextMember()
}

// nextMember begins the next member. There must be one.
func (g *gzipReader) nextMember() error {
	err := g.member.Reset(g.compressed)
	if err == io.EOF {
		return io.ErrUnexpectedEOF
	}
	g.member.Multistream(false)
	return err
}

// Read reads the decompressed text.
func (g *gzipReader) Read(p []byte) (int, error) {
	n, err := g.member.Read(p)
	if err != io.EOF {
		return n, err
	}
	for { // like gzip, it ignores the NULs with which tapes and some archivers pad a file
		next, err := g.compressed.Peek(1)
		if err != nil {
			return n, err
		}
		if next[0] != 0 {
			return n, g.nextMember()
		}
		g.compressed.Discard(1)
	}
}

// newZstdReader returns a decompressing reader that starts no goroutines.
func (r *DecodingReader) newZstdReader(compressed io.Reader) (io.Reader, error) {
	decoder, err := zstd.NewReader(compressed, zstd.WithDecoderConcurrency(1), zstd.WithDecoderLowmem(true),
		zstd.WithDecoderMaxWindow(windowBytesMax))
	if err != nil {
		return nil, err
	}
	r.closers = append(r.closers, decoder.Close)
	return zstdWindowReader{decoder}, nil
}

// zstdWindowReader is a zstd reader that adds advice to the error about a window that is too large.
type zstdWindowReader struct{ reader io.Reader }

// Read reads from the zstd reader.
func (w zstdWindowReader) Read(p []byte) (int, error) {
	n, err := w.reader.Read(p)
	if errors.Is(err, zstd.ErrWindowSizeExceeded) {
		err = fmt.Errorf("it needs a zstd window of more than %d MiB: decompress it with zstd -dc --long=31 and pipe that in", windowBytesMax>>20)
	}
	return n, err
}
