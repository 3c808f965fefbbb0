package input

import (
	"bytes"
	"errors"
	"io"
	"os"
)

// errOverwritten means that the rest of a file does not continue the text that was read.
var errOverwritten = errors.New("it was truncated or overwritten while it was being read: its remaining lines are not sent")

// comparedBytes is how much of the first and of the last text is compared.
const comparedBytes = 4096

// appendOnlyReader reads a file that may only grow.
type appendOnlyReader struct {
	file         *os.File
	info         os.FileInfo // at the last check
	position     int64
	head, recent []byte // the first and the last text read
}

// appendOnly returns a reader of a file that is at its beginning. It fails with errOverwritten, and returns no new text, once the file has
// shrunk, or lacks the first or last text read. Close closes the file.
func appendOnly(file *os.File) io.ReadCloser {
	info, err := file.Stat()
	if err != nil || !info.Mode().IsRegular() || info.Size() == 0 { // the files of /proc have no size, and other text at each read
		return file
	}
	return &appendOnlyReader{file: file, info: info}
}

// Read checks the file after reading, so that the check covers the text that it returns.
func (r *appendOnlyReader) Read(p []byte) (int, error) {
	n, err := r.file.Read(p)
	info, statErr := r.file.Stat()
	if statErr != nil {
		return 0, statErr
	}
	changed := info.Size() != r.info.Size() || !info.ModTime().Equal(r.info.ModTime())
	if changed && (info.Size() < r.info.Size() || !r.hasAt(r.head, 0) || !r.hasAt(r.recent, r.position-int64(len(r.recent)))) {
		return 0, errOverwritten
	}
	r.info, r.position = info, r.position+int64(n)
	r.head = append(r.head, p[:min(n, comparedBytes-len(r.head))]...)
	r.recent = append(r.recent, p[max(n-comparedBytes, 0):n]...)
	r.recent = append(r.recent[:0], r.recent[max(len(r.recent)-comparedBytes, 0):]...)
	return n, err
}

func (r *appendOnlyReader) hasAt(text []byte, position int64) bool {
	now := make([]byte, len(text))
	n, _ := r.file.ReadAt(now, position)
	return bytes.Equal(now[:n], text)
}

// Close closes the file.
func (r *appendOnlyReader) Close() error { return r.file.Close() }
