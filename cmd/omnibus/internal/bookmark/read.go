package bookmark

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/tail"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/text"
)

// Files returns the names of the files that this run reads, in the order of their positions. They may be fewer than the job has,
// or none. Methods with a file's index refer to this list.
func (f *File) Files() (names []string) {
	if f.work.Follow != nil {
		return f.work.Files
	}
	for _, in := range f.state.Inputs {
		names = append(names, in.Name)
	}
	return names
}

// LinesToSkip returns the number of lines at the beginning of a file that earlier runs or earlier inputs have finished.
func (f *File) LinesToSkip(file int) uint64 {
	f.writing.Lock()
	defer f.writing.Unlock()
	if file += f.shift; file < 0 || file >= len(f.state.Inputs) {
		return 0
	}
	in := &f.state.Inputs[file]
	if in.Complete {
		return in.Lines
	}
	return in.Skip
}

// SetLineCount records the number of lines of a file that was read to its end.
func (f *File) SetLineCount(file int, lines uint64) {
	f.writing.Lock()
	defer f.writing.Unlock()
	if f.state.Followed {
		return
	}
	inputs := f.state.Inputs
	inputs[file].Lines = lines
	later := inputs[file+1:]
	if i := slices.IndexFunc(later, func(in inputFile) bool { return in.Name == inputs[file].Name }); i >= 0 && later[i].Continues {
		next := &later[i]
		next.Skip, next.Continues, next.Rereads = lines-min(lines, oneIfPartial(next.Rereads)), false, false
	}
}

// SwapColumnNames is input.Sources.SwapColumnNames.
func (f *File) SwapColumnNames(names []string) (last []string) {
	f.writing.Lock()
	defer f.writing.Unlock()
	last, f.state.Columns = f.state.Columns, names
	return last
}

// OpenFile opens a file that is not followed. unpacked reports whether the reader decompresses it.
func (f *File) OpenFile(file int) (_ io.ReadCloser, unpacked bool, err error) {
	f.writing.Lock()
	in := f.state.Inputs[file]
	f.writing.Unlock()
	from, err := (&fileContent{name: in.Name, unpacked: in.decompressed}).open()
	if err != nil {
		return nil, false, err
	}
	return &inputReader{Closer: from, text: bufio.NewReaderSize(from, headBytes), bookmark: f, file: file, known: in}, in.decompressed, nil
}

// inputReader reads an input, and records what was read. It fails if the file is no longer the one that plan saw, because
// positions would then skip lines of another text.
type inputReader struct {
	io.Closer
	text     *bufio.Reader
	bookmark *File
	file     int
	known    inputFile
	read     tail.Fingerprint
	last     []byte // the end of the text read
	packed   bool
}

var errReplaced = errors.New("it was replaced or changed after this run started: run the command again")

// Read reads up to the end of the input, or of the file if the input has no end yet.
func (r *inputReader) Read(p []byte) (int, error) {
	known := &r.known
	if known.hasFixedLength() && r.read.Bytes == known.Bytes {
		return 0, io.EOF
	}
	if known.hasFixedLength() {
		p = p[:min(int64(len(p)), known.Bytes-r.read.Bytes)]
	}
	if r.read.Bytes == 0 {
		if err := r.checkHead(); err != nil {
			return 0, err
		}
	}
	n, err := r.text.Read(p)
	r.packed = r.packed || r.read.Bytes == 0 && text.IsCompressed(p[:n])
	if !r.updateChecksum(p[:n]) || errors.Is(err, io.EOF) && r.read.Bytes < known.expectedBytes() {
		return 0, errReplaced
	}
	if known.hasFixedLength() || n == 0 && !errors.Is(err, io.EOF) {
		return n, err
	}
	width := int(boundaryLookaroundBytes(r.bookmark.work.delimiter()))
	r.last = append(r.last, p[max(n-width, 0):n]...)
	r.last = r.last[max(len(r.last)-width, 0):]
	if saving := r.bookmark.recordBytesRead(r.file, r.read, errors.Is(err, io.EOF)); saving != nil {
		return 0, fmt.Errorf("the bookmark cannot be written: %w", saving)
	}
	if errors.Is(err, io.EOF) {
		r.checkLastLineTerminated()
	}
	return n, err
}

// checkHead compares the beginning before any of it is sent. A shorter file would be noticed only at its end.
func (r *inputReader) checkHead() error {
	head, err := r.text.Peek(int(min(r.known.Bytes, headBytes)))
	if probe := (inputReader{known: r.known}); err == io.EOF || err == nil && !probe.updateChecksum(head) {
		return errReplaced
	}
	return err
}

// updateChecksum adds text to the checksum, and reports whether that still agrees with what is known.
func (r *inputReader) updateChecksum(p []byte) bool {
	known := r.known.Fingerprint
	part := min(int64(len(p)), max(known.Bytes-r.read.Bytes, 0))
	r.read.Add(p[:part])
	if part > 0 && (r.read.Bytes == known.Bytes && r.read.CRC != known.CRC ||
		r.read.Bytes >= headBytes && known.Head != 0 && r.read.Head != known.Head) {
		return false
	}
	r.read.Add(p[part:])
	return true
}

// recordBytesRead records the text read from a file. Its end is saved at once: the last record may be sent then even if its delimiter is
// missing, and so may the next file.
func (f *File) recordBytesRead(file int, read tail.Fingerprint, end bool) error {
	f.mu.Lock()
	if f.mu.read[file].Fingerprint = read; end {
		f.mu.read[file].End = read.Bytes
	}
	f.mu.Unlock()
	if !end {
		return nil
	}
	f.writing.Lock()
	defer f.writing.Unlock()
	return f.write()
}

// checkLastLineTerminated records a file whose last line may be incomplete.
func (r *inputReader) checkLastLineTerminated() {
	f := r.bookmark
	if f.work.Whole || f.work.SelfDelimited || r.packed || r.known.decompressed || len(r.last) == 0 || isRecordBoundary(r.last, nil, f.work.delimiter()) ||
		len(f.work.Delimiter) == 0 && bytes.HasSuffix(r.last, []byte{'\r'}) {
		return
	}
	if info, err := os.Stat(r.known.Name); err == nil && tail.MayStillGrow(r.known.Name, info.ModTime()) {
		f.mu.Lock()
		defer f.mu.Unlock()
		f.mu.unended = append(f.mu.unended, r.known.Name)
	}
}

// UnterminatedFiles returns the files that this run read up to a last line without a delimiter, and that may still grow.
func (f *File) UnterminatedFiles() []string {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.mu.unended
}
