package tail

import (
	"archive/zip"
	"bufio"
	"compress/bzip2"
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
	if err == nil {
		var text io.Reader
		if text, err = archive.File[0].Open(); err == nil {
			return text
		}
	}
	return errReader{fmt.Errorf("%s: %w", file.Name(), err)}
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
