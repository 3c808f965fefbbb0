package embedded

import (
	"errors"
	"io"
	"os"
	_ "unsafe" // for go:linkname

	"github.com/twmb/franz-go/pkg/kfake"

	"github.com/omnibus-kafka/omnibus/internal/sysfile"
)

// dataDirOptions makes kfake store its files in a directory. kfake renames files that it has open, which Windows does not allow
// with those of os.OpenFile. So it gets another file system, through an option that it does not export.
func dataDirOptions(path string) []kfake.Opt { return []kfake.Opt{kfake.DataDir(path), withFS(files)} }

//go:linkname withFS github.com/twmb/franz-go/pkg/kfake.withFS
func withFS(fileSystem) kfake.Opt

// fileSystem and file must have the methods of kfake's fs and file. A test compares them.
type fileSystem interface {
	OpenFile(name string, flag int, perm os.FileMode) (file, error)
	Rename(from, to string) error
	Remove(name string) error
	RemoveAll(path string) error
	MkdirAll(path string, perm os.FileMode) error
	ReadDir(name string) ([]os.DirEntry, error)
	ReadFile(name string) ([]byte, error)
	Stat(name string) (os.FileInfo, error)
}

type file interface {
	io.ReadWriteSeeker
	io.Closer
	Truncate(size int64) error
	Sync() error
}

var files fileSystem = sharedFiles{}

type sharedFiles struct{}

func (sharedFiles) OpenFile(name string, flag int, perm os.FileMode) (file, error) {
	return sysfile.OpenFile(name, flag, perm)
}

// ReadFile calls OpenFile through the interface. Without such a call the linker removes OpenFile, because the method that kfake
// calls has another result type.
func (sharedFiles) ReadFile(name string) ([]byte, error) {
	f, err := files.OpenFile(name, os.O_RDONLY, 0)
	if err != nil {
		return nil, err
	}
	data, err := io.ReadAll(f)
	return data, errors.Join(err, f.Close())
}

func (sharedFiles) Rename(from, to string) error                 { return sysfile.Rename(from, to) }
func (sharedFiles) Remove(name string) error                     { return sysfile.Remove(name) }
func (sharedFiles) RemoveAll(path string) error                  { return os.RemoveAll(path) }
func (sharedFiles) MkdirAll(path string, perm os.FileMode) error { return os.MkdirAll(path, perm) }
func (sharedFiles) ReadDir(name string) ([]os.DirEntry, error)   { return os.ReadDir(name) }
func (sharedFiles) Stat(name string) (os.FileInfo, error)        { return os.Stat(name) }
