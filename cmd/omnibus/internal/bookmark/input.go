package bookmark

import (
	"bytes"
	"fmt"
	"io"
	"os"
	"strings"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/tail"
)

// input is an input file and the extent to which it was read.
type input struct {
	Name string `json:"name"`
	// Part identifies the text read. Its End is the size of the file when it was read to its end, and 0 before that.
	tail.Part
	// First is the position of the first line. It is 0 if that line was not read.
	First uint64 `json:"first,omitempty"`
	// Next is set when nothing of a followed file must be read again. It is then the position of the next file's first
	// line.
	Next uint64 `json:"next,omitempty"`
}

// check returns an error if the file no longer begins with the text read. The last file may have grown after the end of a
// record.
func (in *input) check(name string, last bool, delimiter []byte) error {
	file, err := os.Open(name)
	if err != nil {
		return err
	}
	defer file.Close()
	info, err := file.Stat()
	if err != nil {
		return err
	}
	size := info.Size()
	if size < in.Bytes || !last && in.End > 0 && size != in.End {
		return fmt.Errorf("%s has another size than when this began", name)
	}
	var sum tail.Sum
	if _, err := io.CopyN(&sum, file, in.Bytes); err != nil {
		return err
	}
	if sum.CRC != in.CRC {
		return fmt.Errorf("%s has changed since this began", name)
	}
	if in.End == 0 || size == in.End {
		return nil
	}
	return in.checkGrowth(name, file, delimiter)
}

// checkGrowth returns an error if the added text does not begin after a complete record. There must be a delimiter at the
// old end.
func (in *input) checkGrowth(name string, file io.ReaderAt, delimiter []byte) error {
	if strings.HasSuffix(name, ".gz") || strings.HasSuffix(name, ".zst") {
		return fmt.Errorf("%s has grown, and is compressed: send what is new as a file of its own", name)
	}
	near := func(from, to int64) []byte {
		text := make([]byte, to-max(from, 0))
		n, _ := file.ReadAt(text, max(from, 0))
		return bytes.ReplaceAll(text[:n], []byte{0}, nil) // UTF-16 has NULs in each delimiter
	}
	width := 2 * int64(len(delimiter)+1)
	before, behind := near(in.End-width, in.End), near(in.End, in.End+width)
	if bytes.HasSuffix(before, delimiter) || bytes.HasPrefix(bytes.TrimPrefix(behind, []byte{'\r'}), delimiter) {
		return nil
	}
	return fmt.Errorf("%s has %w", name, errHalf)
}
