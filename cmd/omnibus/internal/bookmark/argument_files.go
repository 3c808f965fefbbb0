package bookmark

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/tail"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/text"
	"github.com/omnibus-kafka/omnibus/internal/sysfile"
)

// headBytes is the length of the text that tail.Fingerprint.Head covers. Two files that agree in so many bytes do not do so by chance.
const headBytes = 4096

// argumentFile is a file that the command line names.
type argumentFile struct {
	name string
	info os.FileInfo
	// views has the file's bytes and, if they are compressed, its text.
	views []fileContent
}

// fileContent is a way to read a file.
type fileContent struct {
	name     string
	unpacked bool
	head     []byte // the first headBytes
}

// listFiles returns the files of the job. A file that is named twice is there once.
func (w *Job) listFiles() (files []*argumentFile, err error) {
	for _, name := range w.Files {
		file, err := w.inspectFile(name)
		if err != nil {
			return nil, err
		}
		if !slices.ContainsFunc(files, func(other *argumentFile) bool { return os.SameFile(other.info, file.info) }) {
			files = append(files, file)
		}
	}
	return files, nil
}

// inspectFile reads the beginning of a file.
func (w *Job) inspectFile(name string) (*argumentFile, error) {
	info, err := statRegular(name)
	if err != nil {
		return nil, err
	}
	raw := fileContent{name: name}
	if err := raw.readHead(); err != nil {
		return nil, err
	}
	file := &argumentFile{name: name, info: info, views: []fileContent{raw}}
	if !w.AsIs && text.IsCompressed(raw.head) {
		unpacked := fileContent{name: name, unpacked: true}
		_ = unpacked.readHead() // a damaged file is reported when it is sent
		file.views = append(file.views, unpacked)
	}
	return file, nil
}

func statRegular(name string) (os.FileInfo, error) {
	info, err := sysfile.Stat(name)
	if err == nil && !info.Mode().IsRegular() {
		return nil, fmt.Errorf("%s cannot be read again after a restart: --resume needs files", name)
	}
	return info, err
}

func (v *fileContent) readHead() error {
	file, err := v.open()
	if err != nil {
		return err
	}
	defer file.Close()
	v.head, err = io.ReadAll(io.LimitReader(file, headBytes))
	return err
}

func (v *fileContent) open() (io.ReadCloser, error) {
	file, err := sysfile.Open(v.name)
	if err != nil {
		return nil, err
	}
	if !v.unpacked {
		return tail.AppendOnly(file), nil
	}
	return decompressingReader{text.NewDecodingReader(file, text.DecodingConfig{Binary: true}), file}, nil
}

// decompressingReader reads the text of a compressed file.
type decompressingReader struct {
	*text.DecodingReader
	file *os.File
}

// Close closes the file.
func (u decompressingReader) Close() error {
	u.DecodingReader.Close()
	return u.file.Close()
}

func checksumOf(p []byte) (sum tail.Fingerprint) {
	sum.Add(p)
	return sum
}

// fileMatch is a listed file that begins with the text of an input.
type fileMatch struct {
	file *argumentFile
	view *fileContent
	// grown is set if the file continues after the end of the input, and partial if it does so within a record.
	grown, partial bool
	// cutOff is set if the input was the beginning of a compressed file, so that every run stopped at its end.
	cutOff bool
	// byText is set if only its text says that the file is that input, which had another name or was replaced.
	byText bool
}

// matchFile returns how the file continues the text of an input. It returns nil if the file has other text, or has grown although
// it is compressed or is one record.
func (w *Job) matchFile(in *inputFile, file *argumentFile) (*fileMatch, error) {
	for i := range file.views {
		v := &file.views[i]
		before, after, same, err := v.matchPrefix(in.Fingerprint, boundaryLookaroundBytes(w.delimiter()))
		if err != nil && !v.unpacked {
			return nil, err
		}
		if !same {
			continue
		}
		m := &fileMatch{file: file, view: v, grown: in.hasFixedLength() && len(after) > 0}
		packed := i < len(file.views)-1
		if m.grown && packed && !in.Complete && in.Lines == 0 && v.isTruncatedAt(in.Bytes) {
			return &fileMatch{file: file, view: v, cutOff: true}, nil
		}
		if m.grown && (w.Whole || packed || in.Complete && in.Lines == 0) {
			continue
		}
		m.partial = m.grown && !w.SelfDelimited && !isRecordBoundary(before, after, w.delimiter())
		return m, nil
	}
	return nil, nil
}

// matchPrefix reports whether the view begins with the text of sum. If so, it returns up to width bytes on both sides of its end.
func (v *fileContent) matchPrefix(sum tail.Fingerprint, width int64) (before, after []byte, same bool, err error) {
	known := min(sum.Bytes, headBytes)
	if known > int64(len(v.head)) {
		return nil, nil, false, nil
	}
	if head := checksumOf(v.head[:known]).CRC; known == sum.Bytes && head != sum.CRC || sum.Head != 0 && head != sum.Head {
		return nil, nil, false, nil
	}
	file, err := v.open()
	if err != nil {
		return nil, nil, false, err
	}
	defer file.Close()
	var read tail.Fingerprint
	var last bytes.Buffer
	if _, err = io.CopyN(&read, file, max(sum.Bytes-width, 0)); err == nil {
		_, err = io.CopyN(io.MultiWriter(&read, &last), file, sum.Bytes-read.Bytes)
	}
	if errors.Is(err, io.EOF) || err == nil && read.CRC != sum.CRC {
		return nil, nil, false, nil
	}
	if err == nil {
		after, err = io.ReadAll(io.LimitReader(file, width))
	}
	return last.Bytes(), after, err == nil, err
}

// isTruncatedAt reports whether the first bytes of a compressed file end within the compressed data.
func (v *fileContent) isTruncatedAt(size int64) bool {
	file, err := v.open()
	if err != nil {
		return false
	}
	defer file.Close()
	content := text.NewDecodingReader(io.LimitReader(file, size), text.DecodingConfig{Binary: true})
	defer content.Close()
	_, err = io.Copy(io.Discard, content)
	return errors.Is(err, io.ErrUnexpectedEOF)
}

// canonicalPath returns the form of a name in which it can be compared with others.
func canonicalPath(name string) string {
	if path, err := filepath.Abs(name); err == nil {
		return path
	}
	return name
}
