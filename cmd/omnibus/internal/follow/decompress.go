package follow

import (
	"archive/zip"
	"bufio"
	"compress/bzip2"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/pierrec/lz4/v4"
	"github.com/ulikunitz/xz"

	decoding "github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/text"
)

// decompressors has a decompressor for each ending that logrotate, log4j2 and logback use.
var decompressors = map[string]func(*io.SectionReader) (io.Reader, error){
	".gz": decompressByMagic, ".zst": decompressByMagic, ".zip": decompressZip, ".xz": decompressXZ, ".lz4": decompressLZ4,
	".bz2":  func(file *io.SectionReader) (io.Reader, error) { return bzip2.NewReader(bufio.NewReader(file)), nil },
	".lzma": unsupported, ".Z": unsupported,
}

var errUnsupported = errors.New("its compression is not supported: decompress it")

func unsupported(*io.SectionReader) (io.Reader, error) { return nil, errUnsupported }

func isCompressed(head []byte) bool { return decoding.IsCompressed(head) }

// archiveReader is the text of a compressed file.
type archiveReader struct {
	text io.Reader
	err  error
}

// decompress returns the text of a file. gzip and zstd are recognized by their first bytes, other formats by the file's name.
func decompress(file *io.SectionReader, name string) io.ReadCloser {
	open := decompressByMagic
	if ending := archiveEnding(name); ending != "" {
		open = decompressors[ending]
	}
	text, err := open(file)
	return &archiveReader{text, err}
}

// Read implements io.Reader.
func (r *archiveReader) Read(p []byte) (int, error) {
	if r.err != nil {
		return 0, r.err
	}
	return r.text.Read(p)
}

// Close implements io.Closer.
func (r *archiveReader) Close() error {
	if text, ok := r.text.(*decoding.DecodingReader); ok {
		text.Close()
	}
	return nil
}

func decompressByMagic(file *io.SectionReader) (io.Reader, error) {
	var magic [4]byte
	if n, _ := file.ReadAt(magic[:], 0); !isCompressed(magic[:n]) {
		return nil, errors.New("it is named like a compressed file, but is empty or not compressed: rename it, or read it as it is with --no-decompress")
	}
	return decoding.NewDecodingReader(file, decoding.DecodingConfig{Binary: true}), nil
}

// decompressZip reads a zip archive with one file.
func decompressZip(file *io.SectionReader) (io.Reader, error) {
	archive, err := zip.NewReader(file, file.Size())
	if err == nil && len(archive.File) != 1 {
		err = fmt.Errorf("it contains %d files, want one", len(archive.File))
	}
	if err == nil && !fillsFile(archive, file, file.Size()) {
		err = errors.New("it has data before or after its zip archive: if several files were concatenated, store them separately")
	}
	if err != nil {
		return nil, err
	}
	return archive.File[0].Open()
}

// fillsFile reports whether the file ends with the archive's end record, and that record is where its offsets say. Package zip ignores
// other data. See sections 4.3.14 to 4.3.16 of PKWARE's APPNOTE.TXT.
func fillsFile(archive *zip.Reader, file io.ReaderAt, size int64) bool {
	const end64Bytes, locatorBytes, endBytes = 56, 20, 22
	var records [locatorBytes + endBytes]byte
	endOffset := size - endBytes - int64(len(archive.Comment))
	_, err := file.ReadAt(records[:], endOffset-locatorBytes)
	locator, end, order := records[:locatorBytes], records[locatorBytes:], binary.LittleEndian
	directoryEnd := uint64(order.Uint32(end[16:])) + uint64(order.Uint32(end[12:]))
	if string(locator[:4]) == "PK\x06\x07" { // ZIP64
		directoryEnd = order.Uint64(locator[8:]) + end64Bytes + locatorBytes
	}
	return err == nil && string(end[:4]) == "PK\x05\x06" && directoryEnd == uint64(endOffset)
}

func decompressXZ(file *io.SectionReader) (io.Reader, error) {
	if err := checkFooter(file, func(last string) bool { return strings.HasSuffix(last, "YZ") }); err != nil {
		return nil, err
	}
	return xz.NewReader(bufio.NewReader(file))
}

func decompressLZ4(file *io.SectionReader) (io.Reader, error) {
	const legacyMagic, endMark = "\x02\x21\x4c\x18", "\x00\x00\x00\x00"
	buffered := bufio.NewReader(file)
	magic, _ := buffered.Peek(len(legacyMagic))
	// A checksum may follow the end mark. The legacy format has neither.
	if err := checkFooter(file, func(last string) bool {
		return last[:4] == endMark || last[4:] == endMark || string(magic) == legacyMagic
	}); err != nil {
		return nil, err
	}
	return lz4.NewReader(buffered), nil
}

// checkFooter checks the last eight bytes of an archive, because packages xz and lz4 report no error if it is truncated between blocks.
func checkFooter(file *io.SectionReader, isFooter func(last string) bool) error {
	var last [8]byte
	_, err := file.ReadAt(last[:], max(0, file.Size()-int64(len(last))))
	if err == io.EOF || err == nil && !isFooter(string(last[:])) {
		return io.ErrUnexpectedEOF
	}
	return err
}
