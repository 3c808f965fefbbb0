package bookmark

import (
	"bytes"
	"fmt"
	"io"
	"os"
	"strings"
	"time"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/tail"
	"github.com/omnibus-kafka/omnibus/internal/sysfile"
)

// inputFile is an input file and the extent to which it was read.
type inputFile struct {
	Name string `json:"name"`
	// Part identifies the text read. Its End is the size of the file when it was read to its end, and 0 before that.
	tail.SavedFile
	// First is the position of the first line. It is 0 if that line was not read.
	First uint64 `json:"first,omitempty"`
	// Next is set when nothing of a followed file must be read again. It is then the position of the next file's first
	// line.
	Next uint64 `json:"next,omitempty"`

	// Skip is the number of lines at the beginning that were finished before this input got its positions.
	Skip uint64 `json:"skip,omitempty"`
	// Continues is set while Skip is unknown, because the previous input of this name was not counted yet. Rereads means that
	// the last line of that input was incomplete, and is not skipped.
	Continues bool `json:"continues,omitempty"`
	Rereads   bool `json:"rereads,omitempty"`
	// Lines is the number of lines up to End, or 0 if unknown. Complete is set when all of them are finished.
	Lines    uint64 `json:"lines,omitempty"`
	Complete bool   `json:"complete,omitempty"`
	// Modified and Listed describe the file when it was last listed. Of a followed file they are saved when it was read to its end.
	Modified time.Time `json:"modified,omitzero"`
	Listed   fileStat  `json:"listed,omitzero"`
	// Gone is set if Name is no longer the name of this file.
	Gone bool `json:"gone,omitempty"`
	// Emptied is set if the last run found the file without this text.
	Emptied bool `json:"emptied,omitempty"`

	decompressed bool // the file was compressed after it was read
	// finishedOnce is set if a version before 3 finished a run. That does not prove the last input complete: the flag stayed
	// while text that was added later was read.
	finishedOnce bool
}

// fileStat is what the file system says about a file. Born is zero if it has no creation times.
type fileStat struct {
	Inode uint64    `json:"inode"`
	Born  time.Time `json:"born,omitzero"`
	Size  int64     `json:"size"`
}

// recordStat records the state of the input's file.
func (in *inputFile) recordStat(name string, info os.FileInfo) {
	in.Modified, in.Listed = info.ModTime(), fileStat{tail.Inode(info), sysfile.CreationTime(name), info.Size()}
}

// isSameInode reports whether a file with a creation time is the one that was recorded.
func (in *inputFile) isSameInode(info os.FileInfo, born time.Time) bool {
	return tail.Inode(info) == in.Listed.Inode && born.Equal(in.Listed.Born)
}

// wasTouched reports whether a file with the input's text differs only in its modification time from the one that was recorded.
func (in *inputFile) wasTouched(info os.FileInfo) bool {
	return info.Size() > 0 && info.Size() == in.Listed.Size && tail.Inode(info) == in.Listed.Inode && !info.ModTime().Equal(in.Modified)
}

// hasFixedLength reports whether the input has a fixed length.
func (in *inputFile) hasFixedLength() bool { return in.End > 0 || in.Complete }

// expectedBytes returns the least length of the input's text.
func (in *inputFile) expectedBytes() int64 {
	if in.decompressed || in.hasFixedLength() {
		return in.Bytes
	}
	return max(in.Bytes, in.Listed.Size)
}

// hasAmbiguousPrefix reports whether another file may begin with the same text by chance.
func (in *inputFile) hasAmbiguousPrefix() bool { return in.Bytes < headBytes }

// checkUnchanged returns an error if the file no longer begins with the text read. It may have grown after the end of a record.
func (in *inputFile) checkUnchanged(name string, delimiter []byte) error {
	file, err := sysfile.Open(name)
	if err != nil {
		return err
	}
	defer file.Close()
	info, err := file.Stat()
	if err != nil {
		return err
	}
	size := info.Size()
	if size < in.Bytes {
		return fmt.Errorf("%s has changed size since the last run", name)
	}
	var sum tail.Fingerprint
	if _, err := io.CopyN(&sum, file, in.Bytes); err != nil {
		return err
	}
	if sum.CRC != in.CRC {
		return fmt.Errorf("%s has changed since the last run", name)
	}
	if in.End == 0 || size == in.End {
		return nil
	}
	return in.checkAppendedAtBoundary(name, file, delimiter)
}

// checkAppendedAtBoundary returns an error if the added text does not begin after a complete record. There must be a delimiter at the
// old end.
func (in *inputFile) checkAppendedAtBoundary(name string, file io.ReaderAt, delimiter []byte) error {
	if strings.HasSuffix(name, ".gz") || strings.HasSuffix(name, ".zst") {
		return fmt.Errorf("%s is compressed and has grown: send the new part as a separate file", name)
	}
	near := func(from, to int64) []byte {
		text := make([]byte, to-max(from, 0))
		n, _ := file.ReadAt(text, max(from, 0))
		return text[:n]
	}
	if width := boundaryLookaroundBytes(delimiter); isRecordBoundary(near(in.End-width, in.End), near(in.End, in.End+width), delimiter) {
		return nil
	}
	return fmt.Errorf("%s has %w", name, errPartialRecord)
}

// boundaryLookaroundBytes returns how many bytes isRecordBoundary needs on each side.
func boundaryLookaroundBytes(delimiter []byte) int64 { return 2 * int64(len(delimiter)+1) }

// isRecordBoundary reports whether a record ends between two texts.
func isRecordBoundary(before, after, delimiter []byte) bool {
	if !bytes.Contains(delimiter, []byte{0}) { // UTF-16 has NULs in each delimiter
		before, after = bytes.ReplaceAll(before, []byte{0}, nil), bytes.ReplaceAll(after, []byte{0}, nil)
	}
	return bytes.HasSuffix(before, delimiter) || bytes.HasPrefix(bytes.TrimPrefix(after, []byte{'\r'}), delimiter)
}
