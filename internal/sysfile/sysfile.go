// Package sysfile has the file operations for which package os does not give Windows the behaviour of Unix:
//
//   - An open file does not prevent its renaming or removal, by this program or another.
//   - The result of Stat identifies the file that had the name at that time, for os.SameFile.
//   - Rename and Remove wait for a program that has the file open for a moment, such as a virus scanner.
//
// It also replaces files atomically, makes changes to folders durable, and reads creation times.
package sysfile

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"github.com/omnibus-kafka/omnibus/internal/syserr"
)

// inUseTimeout is how long Rename and Remove wait for another program to close a file.
const inUseTimeout = 10 * time.Second

// Open opens a file for reading.
func Open(name string) (*os.File, error) {
	return OpenFile(name, os.O_RDONLY, 0)
}

// Rename is os.Rename.
func Rename(from, to string) error { return retry(func() error { return rename(from, to) }) }

// Remove is os.Remove.
func Remove(name string) error { return retry(func() error { return os.Remove(name) }) }

func retry(operation func() error) error {
	began := time.Now()
	for pause := time.Millisecond; ; pause = min(2*pause, 100*time.Millisecond) {
		err := operation()
		if !syserr.IsFileInUse(err) {
			return err
		}
		if time.Since(began) >= inUseTimeout {
			return fmt.Errorf("%w (for %v; another program, such as a backup or a virus scanner, may have the file open)", err, inUseTimeout)
		}
		time.Sleep(pause)
	}
}

// ReplaceFile replaces a file as a whole: after a crash or a power failure it has the old or the new content. write fills the new file,
// whose name has a suffix until then.
func ReplaceFile(path, suffix string, write func(*os.File) error) error {
	file, err := OpenFile(path+suffix, os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o600)
	if err != nil {
		return err
	}
	if err := errors.Join(write(file), Sync(file), file.Close()); err != nil {
		return err
	}
	if err := Rename(path+suffix, path); err != nil {
		return err
	}
	return SyncDir(filepath.Dir(path))
}

// SyncDir makes the list of files in a folder durable. Where folders cannot be synced, that is left to the file system.
func SyncDir(path string) error {
	dir, err := openForSync(path)
	if dir == nil {
		return err
	}
	defer dir.Close()
	return Sync(dir)
}

// Sync is file.Sync, but returns nil for files that cannot be synced, such as pipes.
func Sync(file *os.File) error {
	if err := file.Sync(); !syserr.IsUnsupported(err) && !errors.Is(err, fs.ErrPermission) {
		return err
	}
	return nil
}

// MakeDir durably creates a folder that only its owner can access, and its missing parents.
func MakeDir(path string) error {
	info, err := os.Stat(path)
	if err == nil && !info.IsDir() {
		return &fs.PathError{Op: "mkdir", Path: path, Err: errors.New("it is a file, not a folder")}
	}
	if !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	parent := filepath.Dir(filepath.Clean(path))
	if parent == filepath.Clean(path) {
		return &fs.PathError{Op: "mkdir", Path: path, Err: errors.New("the drive or share does not exist, or this user cannot access it")}
	}
	if err := MakeDir(parent); err != nil {
		return err
	}
	if err := os.Mkdir(path, 0o700); err != nil && !errors.Is(err, fs.ErrExist) {
		return err
	}
	return SyncDir(parent)
}
