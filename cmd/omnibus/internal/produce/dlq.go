package produce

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

// dlqFlushBytes is the size at which buffered dead letters are written.
const dlqFlushBytes = 64 << 10

// dlqFile is an open dead-letter file. It is safe for concurrent use, and nil writes nothing. The file has a line for each
// failed record, in the format of package envelope. `omnibus replay` reads it.
//
//	{"topic":"orders","key":"42","value":"…","file":"orders.txt","line":7,"error":"…","class":"timeout","attempts":3,"in_doubt":true}
//
// Invariants:
//
//  1. A file is only appended to, so that dead letters of earlier runs are never lost. If an earlier run left an incomplete
//     line, that line is ended first, so that it does not damage the next one.
//  2. Dead letters are on the disk after Close returned without an error, not only with the operating system.
//  3. After the first failed write nothing more is written, because a file with a gap could be taken for complete. The
//     dead letters not written are counted as lost. Their errors were printed like all others.
//  4. Dead letters go to the file that has the path. If that was removed or renamed, the next write creates it again.
//
// A separate file for each run, with the time in its name, was rejected, because the next command must find the file.
type dlqFile struct {
	path string
	file *os.File // replaced only while mu is held

	// mu is held during writes to the file on purpose: dead letters must not mix.
	mu struct {
		sync.Mutex
		needsNewline bool   // the file's last line has no newline
		buffered     []byte // complete lines that are not written yet
		pending      uint64 // the number of these lines
		total        uint64 // dead letters passed to Write so far
		synced       uint64 // dead letters that are on the disk
		lost         uint64 // dead letters that are not in the file
		err          error  // the first write that failed
		reported     bool   // failed was returned by some method
		closed       bool
	}
}

// openDLQFile opens the file for appending. If the file does not exist, Open creates it so that only its owner can read it,
// because dead letters contain data. It fails if the file is not writable, so that this is known before anything is sent.
func openDLQFile(path string) (*dlqFile, error) {
	file, err := os.OpenFile(path, os.O_RDWR|os.O_CREATE|os.O_APPEND, 0o600)
	if errors.Is(err, os.ErrPermission) { // a pipe or a device may be write-only
		file, err = os.OpenFile(path, os.O_WRONLY|os.O_APPEND, 0)
	}
	if err != nil {
		return nil, err
	}
	f := &dlqFile{path: path, file: file}
	f.mu.needsNewline = lacksNewline(file)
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

// Write appends a dead letter. The error is that of the first failed write. It is returned only once, by the next method that is
// called.
func (f *dlqFile) Write(letter *envelope.DeadLetter) error {
	if f == nil {
		return nil
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	f.mu.total++
	if f.mu.err != nil || f.mu.closed {
		f.mu.lost++
		return f.takeErrorLocked()
	}
	f.mu.buffered = append(envelope.AppendDeadLetter(f.mu.buffered, letter), '\n')
	f.mu.pending++
	if len(f.mu.buffered) >= dlqFlushBytes {
		f.writeLocked()
	}
	return f.takeErrorLocked()
}

// Flush writes the buffered dead letters to the operating system. It should be called regularly, so that a crash of the program
// loses only a few dead letters. For the error, see Write.
func (f *dlqFile) Flush() error {
	if f == nil {
		return nil
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	f.writeLocked()
	return f.takeErrorLocked()
}

// Sync waits until all dead letters are on the disk. It returns the error of the first failed write at each call.
func (f *dlqFile) Sync() error {
	if f == nil {
		return nil
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.writeLocked(); f.mu.err == nil && !f.mu.closed && f.mu.synced < f.mu.total {
		f.mu.synced, f.mu.err = f.mu.total, sysfile.Sync(f.file)
	}
	if f.mu.err != nil {
		return fmt.Errorf("--dlq: %w", f.mu.err)
	}
	return nil
}

// writeLocked writes the buffered dead letters. After a partial write, the complete lines count as written.
func (f *dlqFile) writeLocked() {
	if f.mu.err != nil || f.mu.closed || len(f.mu.buffered) == 0 {
		return
	}
	n, err := 0, f.reopenIfMovedLocked()
	if err == nil && f.mu.needsNewline {
		f.mu.needsNewline = false
		_, err = f.file.WriteString("\n")
	}
	if err == nil {
		n, err = f.file.Write(f.mu.buffered)
	}
	if err != nil {
		f.mu.err = err
		f.mu.lost += f.mu.pending - min(f.mu.pending, uint64(bytes.Count(f.mu.buffered[:max(n, 0)], []byte{'\n'})))
	}
	f.mu.buffered, f.mu.pending = f.mu.buffered[:0], 0
}

// reopenIfMovedLocked opens the path again if it no longer leads to the open file.
func (f *dlqFile) reopenIfMovedLocked() error {
	open, err := f.file.Stat()
	if err != nil || !open.Mode().IsRegular() {
		return nil // a pipe or a device
	}
	if now, err := os.Stat(f.path); err == nil && os.SameFile(open, now) {
		return nil
	}
	next, err := openDLQFile(f.path)
	if err != nil {
		return err
	}
	err = errors.Join(sysfile.Sync(f.file), f.file.Close())
	f.file, f.mu.needsNewline = next.file, next.mu.needsNewline
	return err
}

// takeErrorLocked returns the error of the first failed write, but only once.
func (f *dlqFile) takeErrorLocked() error {
	if f.mu.err == nil || f.mu.reported {
		return nil
	}
	f.mu.reported = true
	return fmt.Errorf("--dlq: %w: some failed records were not saved", f.mu.err)
}

// Close writes the remaining dead letters, waits until they are on the disk, and closes the file. For the error, see Write.
func (f *dlqFile) Close() error {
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
	if f.mu.err == nil {
		f.mu.err = sysfile.Sync(f.file)
	}
	f.mu.err = cmp.Or(f.mu.err, f.file.Close())
	return f.takeErrorLocked()
}

// Counts returns the number of dead letters passed to Write, and the number of those that are certainly not in the file.
func (f *dlqFile) Counts() (letters, lost uint64) {
	if f == nil {
		return 0, 0
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.mu.total, f.mu.lost
}

// IsInput reports whether a command that reads the named inputs also reads what is written to the file. The names may differ.
// No names, or "-", mean stdin. It returns false for a pipe or a terminal, because anything written there is read at
// most once.
func (f *dlqFile) IsInput(names []string, stdin io.Reader) bool {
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

// isSamePath reports whether two paths have the same name in the same folder. The files need not exist.
func isSamePath(a, b string) bool {
	folderA, errA := os.Stat(filepath.Dir(a))
	folderB, errB := os.Stat(filepath.Dir(b))
	return errA == nil && errB == nil && os.SameFile(folderA, folderB) && filepath.Base(a) == filepath.Base(b)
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
