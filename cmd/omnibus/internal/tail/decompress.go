package tail

import (
	"archive/zip"
	"bufio"
	"compress/bzip2"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"

	"github.com/pierrec/lz4/v4"
	"github.com/ulikunitz/xz"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/text"
)

// decompressors has a decompressor for each ending that logrotate, log4j2 and logback use. It is nil for formats that are not
// supported. Files of those formats are reported to the user when it would be their turn.
var decompressors = map[string]func(*os.File) io.Reader{
	".gz": decompressByMagic, ".zst": decompressByMagic, ".zip": decompressZip, ".xz": decompressXZ, ".lz4": decompressLZ4, ".lzma": nil, ".Z": nil,
	".bz2": func(file *os.File) io.Reader { return bzip2.NewReader(bufio.NewReader(file)) },
}

// decompress returns the decompressed text of the file.
func decompress(file *os.File, name string) io.Reader {
	switch {
	case isUnsupportedArchive(name):
		return errReader{fmt.Errorf("%s has an unsupported compression format: decompress it", name)}
	case hasCompressedSuffix(name):
		return decompressors[filepath.Ext(name)](file)
	}
	return file
}

func decompressByMagic(file *os.File) io.Reader {
	return text.NewDecodingReader(file, text.DecodingConfig{Name: file.Name(), Binary: true})
}

// decompressZip reads a zip archive with one file.
func decompressZip(file *os.File) io.Reader {
	info, err := file.Stat()
	if err != nil {
		return errReader{err}
	}
	archive, err := zip.NewReader(file, info.Size())
	if err == nil && len(archive.File) != 1 {
		err = fmt.Errorf("it contains %d files, want one", len(archive.File))
	}
	if err == nil && !fillsFile(archive, file, info.Size()) {
		err = errors.New("it has data before or after its zip archive: if several files were concatenated, store them separately")
	}
	if err == nil {
		var text io.Reader
		if text, err = archive.File[0].Open(); err == nil {
			return text
		}
	}
	return errReader{fmt.Errorf("%s: %w", file.Name(), err)}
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

func decompressXZ(file *os.File) io.Reader {
	if err := checkFooter(file, func(last string) bool { return strings.HasSuffix(last, "YZ") }); err != nil {
		return errReader{err}
	}
	text, err := xz.NewReader(bufio.NewReader(file))
	if err != nil {
		return errReader{fmt.Errorf("%s: %w", file.Name(), err)}
	}
	return text
}

func decompressLZ4(file *os.File) io.Reader {
	const legacyMagic, endMark = "\x02\x21\x4c\x18", "\x00\x00\x00\x00"
	buffered := bufio.NewReader(file)
	magic, _ := buffered.Peek(len(legacyMagic))
	// A checksum may follow the end mark. The legacy format has neither.
	if err := checkFooter(file, func(last string) bool {
		return last[:4] == endMark || last[4:] == endMark || string(magic) == legacyMagic
	}); err != nil {
		return errReader{err}
	}
	return lz4.NewReader(buffered)
}

// checkFooter checks the last eight bytes of an archive, because packages xz and lz4 report no error if it is truncated between blocks.
func checkFooter(file *os.File, isFooter func(last string) bool) error {
	info, err := file.Stat()
	if err != nil {
		return err
	}
	var last [8]byte
	_, err = file.ReadAt(last[:], max(0, info.Size()-int64(len(last))))
	if err == io.EOF || err == nil && !isFooter(string(last[:])) {
		return fmt.Errorf("%s: %w", file.Name(), io.ErrUnexpectedEOF)
	}
	return err
}

// errReader is a reader that always fails.
type errReader struct{ err error }

// Read returns the error.
func (f errReader) Read([]byte) (int, error) { return 0, f.err }
