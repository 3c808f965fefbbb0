package journal

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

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

// folder is a folder of a FileSystem. Its methods take the names of files in it.
type folder struct {
	files FileSystem
	dir   string
}

func (d folder) path(name string) string      { return filepath.Join(d.dir, name) }
func (d folder) sub(name string) folder       { return folder{d.files, d.path(name)} }
func (d folder) names() ([]string, error)     { return d.files.Names(d.dir) }
func (d folder) rename(from, to string) error { return d.files.Rename(d.path(from), d.path(to)) }
func (d folder) remove(name string) error     { return d.files.Remove(d.path(name)) }
func (d folder) sync() error                  { return d.files.SyncDir(d.dir) }

// open opens a file, and returns its size.
func (d folder) open(name string, flag int) (f File, size int64, err error) {
	f, err = d.files.Open(d.path(name), flag)
	if err != nil {
		return nil, 0, err
	}
	size, err = f.Size()
	if err != nil {
		return nil, 0, errors.Join(err, f.Close())
	}
	return f, size, nil
}

// withFile opens a file for the duration of a function.
func (d folder) withFile(name string, flag int, do func(f File, size int64) error) error {
	f, size, err := d.open(name, flag)
	if err != nil {
		return err
	}

	err = do(f, size)
	closeErr := f.Close()
	return cmp.Or(err, closeErr)
}

// touch opens a file and closes it.
func (d folder) touch(name string, flag int) error {
	return d.withFile(name, flag, func(File, int64) error { return nil })
}

// readFile returns the content of a file, or nil if it does not exist.
func (d folder) readFile(name string) (content []byte, err error) {
	err = d.withFile(name, os.O_RDONLY, func(f File, size int64) error {
		content = make([]byte, size)
		_, err := readAt(f, content, 0)
		return err
	})
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	return content, err
}

// create makes a file that survives a power failure.
func (d folder) create(name, content string) error {
	f, _, err := d.open(name, os.O_WRONLY|os.O_CREATE)
	if err != nil {
		return err
	}

	if content != "" {
		_, err = f.WriteAt([]byte(content), 0)
	}
	syncErr := f.Sync()
	closeErr := f.Close()
	folderErr := d.sync()
	return errors.Join(err, syncErr, closeErr, folderErr)
}

// install gives a synced file its final name, durably. The file must be closed: some systems cannot rename an open one.
func (d folder) install(from, to string) error {
	if err := d.rename(from, to); err != nil {
		return err
	}
	return d.sync()
}

// readAt is f.ReadAt, for which the end of the file is no error.
func readAt(f io.ReaderAt, b []byte, offset int64) (n int, err error) {
	n, err = f.ReadAt(b, offset)
	if errors.Is(err, io.EOF) {
		err = nil
	}
	return n, err
}

func writeAndSync(f File, b []byte, offset int64) error {
	if _, err := f.WriteAt(b, offset); err != nil {
		return err
	}
	return f.Sync()
}

// writeAgain writes the bytes of a file in [from, to) once more, and syncs them. The previous process may have died because they could
// not be synced.
func writeAgain(f File, from, to int64) error {
	b := make([]byte, min(readChunkBytes, to-from))
	for offset := from; offset < to; offset += int64(len(b)) {
		b = b[:min(int64(len(b)), to-offset)]
		if _, err := readAt(f, b, offset); err != nil {
			return err
		}
		if _, err := f.WriteAt(b, offset); err != nil {
			return err
		}
	}
	return f.Sync()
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
	named, err := os.Stat(f.Name())
	isGone := errors.Is(err, fs.ErrNotExist)
	isReplaced := err == nil && !os.SameFile(opened, named)
	if isGone || isReplaced {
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

// fixedNames are the files that a journal overwrites or deletes, other than its segments.
var fixedNames = []string{
	notesName, notesName + ".next", spareName, moveName, compactedName, checkpointName, checkpointName + ".next", ownTimestampsName,
}

// CheckNoForeignFiles returns an error if a folder is not a journal yet, and has a file that a journal would overwrite or delete.
func CheckNoForeignFiles(dir string) error {
	if wasJournal(dir) {
		return nil
	}
	for _, name := range slices.Concat(fixedNames, []string{RefusedDir}) {
		path := filepath.Join(dir, name)
		if _, err := os.Lstat(path); err == nil && !wasJournal(path) {
			return fmt.Errorf("journal: %s exists, and a new journal needs that name: give the journal a folder of its own", path)
		}
	}
	return nil
}

// CheckNotRefusedDir returns an error if a folder is the one in which another journal keeps its rejected records.
func CheckNotRefusedDir(dir string) error {
	path, err := filepath.Abs(dir)
	hasRefusedName := err == nil && filepath.Base(path) == RefusedDir
	if hasRefusedName && wasJournal(filepath.Dir(path)) {
		return fmt.Errorf("%s contains a journal's rejected records: specify the journal itself, %s", dir, filepath.Dir(path))
	}
	return nil
}

func wasJournal(dir string) bool {
	entries, _ := os.ReadDir(dir) // Open reports the error
	return slices.ContainsFunc(entries, func(entry os.DirEntry) bool { return isSegmentOrLock(entry.Name()) })
}

func isSegmentOrLock(name string) bool {
	_, isSegment := parseSegmentName(name)
	return isSegment || name == lockName
}

// Remove deletes the journal in a folder. If the folder has other files, such as an export, it stays, and Remove returns their names.
func Remove(dir string) (kept []string, err error) {
	entries, err := os.ReadDir(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}

	for _, entry := range entries {
		name := entry.Name()
		isOwn := isSegmentOrLock(name) || name == endDir || slices.Contains(fixedNames, name)
		if !isOwn {
			kept = append(kept, name)
			continue
		}
		if err := os.RemoveAll(filepath.Join(dir, name)); err != nil {
			return nil, err
		}
	}

	if len(kept) > 0 {
		return kept, nil
	}
	return nil, os.Remove(dir)
}
