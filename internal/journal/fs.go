package journal

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"

	"github.com/omnibus-kafka/omnibus/internal/syserr"
	"github.com/omnibus-kafka/omnibus/internal/sysfile"
)

const lockName = "journal.lock"

// FileSystem is the part of a file system that a log needs. Tests use their own to simulate a power failure.
type FileSystem interface {
	// MakeDir makes a folder that survives a power failure, if it does not exist.
	MakeDir(dir string) error
	// Names returns the names in a folder.
	Names(dir string) ([]string, error)
	// Open opens a file for reading, and for writing too if flag says so.
	Open(path string, flag int) (File, error)
	Rename(from, to string) error
	Remove(path string) error
	// SyncDir makes the list of files in a folder durable.
	SyncDir(dir string) error
}

// File is an open file. It is an alias, so that the disk of this package's tests need not import the package.
type File = interface {
	io.ReaderAt
	io.WriterAt
	io.Closer
	Size() (int64, error)
	Truncate(size int64) error
	Sync() error
}

// osFileSystem is the operating system's file system.
type osFileSystem struct{}

type osFile struct{ *os.File }

func (f osFile) Size() (int64, error) {
	info, err := f.Stat()
	if err != nil {
		return 0, err
	}
	return info.Size(), nil
}

var errMoved = errors.New("the file was removed, moved or replaced while in use: put the folder back, or restart the program with its new path")

// Sync also fails if the file has lost its name, because the next process would not find what was written.
func (f osFile) Sync() error {
	if err := f.File.Sync(); err != nil {
		return err
	}
	opened, err := f.Stat()
	if err != nil {
		return err
	}
	if named, err := os.Stat(f.Name()); errors.Is(err, fs.ErrNotExist) || err == nil && !os.SameFile(opened, named) {
		return &fs.PathError{Op: "sync", Path: f.Name(), Err: errMoved}
	}
	return nil
}

func (osFileSystem) MakeDir(dir string) error { return sysfile.MakeDir(dir) }

func (osFileSystem) Names(dir string) ([]string, error) {
	entries, err := os.ReadDir(dir)
	names := make([]string, len(entries))
	for i, entry := range entries {
		names[i] = entry.Name()
	}
	return names, err
}

func (osFileSystem) Open(path string, flag int) (File, error) {
	f, err := sysfile.OpenFile(path, flag, 0o600)
	if err != nil {
		return nil, err
	}
	return osFile{f}, nil
}

func (osFileSystem) Rename(from, to string) error { return sysfile.Rename(from, to) }
func (osFileSystem) Remove(path string) error     { return sysfile.Remove(path) }
func (osFileSystem) SyncDir(dir string) error     { return sysfile.SyncDir(dir) }

// withDiskErrorHint adds to a disk error what can be done about it.
func withDiskErrorHint(err error) error {
	switch {
	case err == nil:
		return nil
	case syserr.IsDiskFull(err):
		return fmt.Errorf("journal: %w: free some space there", err)
	case syserr.IsReadOnly(err):
		return fmt.Errorf("journal: %w: use a folder on a writable disk", err)
	case errors.Is(err, fs.ErrPermission):
		return fmt.Errorf("journal: %w: give this process read and write permission there, or use another folder", err)
	}
	return fmt.Errorf("journal: %w", err)
}
