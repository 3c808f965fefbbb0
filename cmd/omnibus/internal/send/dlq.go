package send

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"sync"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/envelope"
	"github.com/omnibus-kafka/omnibus/internal/sysfile"
)

// gatherBytes is the size at which gathered letters are written.
const gatherBytes = 64 << 10

// letterFile is an open dead-letter file. It is safe for concurrent use, and nil writes nothing. The file has a line for each
// failed record, in the format of package envelope. `omnibus replay` reads it.
//
//	{"topic":"orders","key":"42","value":"…","file":"orders.txt","line":7,"error":"…","class":"timeout","attempts":3,"in_doubt":true}
//
// Invariants:
//
//  1. A file is only appended to, so that letters of earlier runs are never lost. If an earlier run left an incomplete
//     line, that line is ended first, so that it does not damage the next one.
//  2. Letters are on the disk after Close returned without an error, not only with the operating system.
//  3. After the first failed write nothing more is written, because a file with a gap could be taken for complete. The
//     letters not written are counted as lost. Their errors were printed like all others.
//
// A separate file for each run, with the time in its name, was rejected, because the next command must find the file.
type letterFile struct {
	file *os.File

	// mu is held during writes to the file on purpose: letters must not mix.
	mu struct {
		sync.Mutex
		unfinished bool   // the file's last line has no newline
		gathered   []byte // complete lines that are not written yet
		pending    uint64 // the number of these lines
		letters    uint64 // letters passed to Write so far
		synced     uint64 // letters that are on the disk
		lost       uint64 // letters that are not in the file
		failed     error  // the first write that failed
		told       bool   // failed was returned by some method
		closed     bool
	}
}

// openLetterFile opens the file for appending. If the file does not exist, Open creates it so that only its owner can read it,
// because letters contain data. It fails if the file is not writable, so that this is known before anything is sent.
func openLetterFile(path string) (*letterFile, error) {
	file, err := os.OpenFile(path, os.O_RDWR|os.O_CREATE|os.O_APPEND, 0o600)
	if errors.Is(err, os.ErrPermission) { // a pipe or a device may be write-only
		file, err = os.OpenFile(path, os.O_WRONLY|os.O_APPEND, 0)
	}
	if err != nil {
		return nil, err
	}
	f := &letterFile{file: file}
	f.mu.unfinished = lacksNewline(file)
	if err := sysfile.SyncDir(filepath.Dir(path)); err != nil {
		return nil, errors.Join(err, file.Close())
	}
	return f, nil
}

// lacksNewline reports whether the file's last line has no newline.
func lacksNewline(file *os.File) bool {
	info, err := file.Stat()
	if err != nil || !info.Mode().IsRegular() || info.Size() == 0 {
		return false
	}
	var last [1]byte
	_, err = file.ReadAt(last[:], info.Size()-1)
	return err == nil && last[0] != '\n'
}

// Write appends a letter. The error is that of the first failed write. It is returned only once, by the next method that is
// called.
func (f *letterFile) Write(letter *envelope.Failure) error {
	if f == nil {
		return nil
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	f.mu.letters++
	if f.mu.failed != nil || f.mu.closed {
		f.mu.lost++
		return f.failureLocked()
	}
	if f.mu.unfinished {
		f.mu.gathered, f.mu.unfinished = append(f.mu.gathered, '\n'), false
	}
	f.mu.gathered = append(envelope.AppendFailure(f.mu.gathered, letter), '\n')
	f.mu.pending++
	if len(f.mu.gathered) >= gatherBytes {
		f.writeLocked()
	}
	return f.failureLocked()
}

// Flush writes the gathered letters to the operating system. It should be called regularly, so that a crash of the program
// loses only a few letters. For the error, see Write.
func (f *letterFile) Flush() error {
	if f == nil {
		return nil
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	f.writeLocked()
	return f.failureLocked()
}

// Sync waits until all letters are on the disk. It returns the error of the first failed write at each call.
func (f *letterFile) Sync() error {
	if f == nil {
		return nil
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.writeLocked(); f.mu.failed == nil && !f.mu.closed && f.mu.synced < f.mu.letters {
		f.mu.synced, f.mu.failed = f.mu.letters, sysfile.Sync(f.file)
	}
	if f.mu.failed != nil {
		return fmt.Errorf("--dlq: %w", f.mu.failed)
	}
	return nil
}

// writeLocked writes the gathered letters. After a partial write, the complete lines count as written.
func (f *letterFile) writeLocked() {
	if f.mu.failed != nil || f.mu.closed || len(f.mu.gathered) == 0 {
		return
	}
	n, err := f.file.Write(f.mu.gathered)
	if err != nil {
		f.mu.failed = err
		f.mu.lost += f.mu.pending - min(f.mu.pending, uint64(bytes.Count(f.mu.gathered[:max(n, 0)], []byte{'\n'})))
	}
	f.mu.gathered, f.mu.pending = f.mu.gathered[:0], 0
}

// failureLocked returns the error of the first failed write, but only once.
func (f *letterFile) failureLocked() error {
	if f.mu.failed == nil || f.mu.told {
		return nil
	}
	f.mu.told = true
	return fmt.Errorf("--dlq: %w: not every record that did not get through is kept", f.mu.failed)
}

// Close writes the remaining letters, waits until they are on the disk, and closes the file. For the error, see Write.
func (f *letterFile) Close() error {
	if f == nil {
		return nil
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.mu.closed {
		return nil
	}
	f.writeLocked()
	f.mu.closed = true
	if f.mu.failed == nil {
		f.mu.failed = sysfile.Sync(f.file)
	}
	f.mu.failed = cmp.Or(f.mu.failed, f.file.Close())
	return f.failureLocked()
}

// Counts returns the number of letters passed to Write, and the number of those that are certainly not in the file.
func (f *letterFile) Counts() (letters, lost uint64) {
	if f == nil {
		return 0, 0
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.mu.letters, f.mu.lost
}

// Feeds reports whether a command that reads the named inputs also reads what is written to the file. The names may differ.
// No names, or "-", mean stdin. Feeds returns false for a pipe or a terminal, because anything written there is read at
// most once.
func (f *letterFile) Feeds(names []string, stdin io.Reader) bool {
	if f == nil {
		return false
	}
	mine, err := f.file.Stat()
	if err != nil || !mine.Mode().IsRegular() {
		return false
	}
	if len(names) == 0 {
		names = []string{"-"}
	}
	return slices.ContainsFunc(names, func(name string) bool {
		other, err := stat(name, stdin)
		return err == nil && os.SameFile(mine, other)
	})
}

// stat is like os.Stat, and also supports a standard input that is a file.
func stat(name string, stdin io.Reader) (os.FileInfo, error) {
	if name != "-" {
		return os.Stat(name)
	}
	if file, ok := stdin.(*os.File); ok {
		return file.Stat()
	}
	return nil, os.ErrNotExist
}
