package sysfile

import (
	"cmp"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"
)

// appendAccess is GENERIC_WRITE without FILE_WRITE_DATA. With such a handle, Windows writes only at the end of the file.
const appendAccess = syscall.FILE_APPEND_DATA | syscall.FILE_WRITE_ATTRIBUTES | syscall.STANDARD_RIGHTS_WRITE | syscall.SYNCHRONIZE

// OpenFile is os.OpenFile with FILE_SHARE_DELETE. A new file inherits the permissions of its folder.
func OpenFile(name string, flag int, _ fs.FileMode) (*os.File, error) {
	var access uint32
	if flag&os.O_WRONLY == 0 {
		access = syscall.GENERIC_READ
	}
	switch {
	case flag&(os.O_APPEND|os.O_TRUNC) == os.O_APPEND:
		access |= appendAccess
	case flag&(os.O_WRONLY|os.O_RDWR) != 0:
		access |= syscall.GENERIC_WRITE
	}
	disposition := uint32(syscall.OPEN_EXISTING)
	switch {
	case flag&os.O_EXCL != 0:
		disposition = syscall.CREATE_NEW
	case flag&os.O_CREATE != 0:
		disposition = syscall.OPEN_ALWAYS
	}
	file, err := open("open", name, access, disposition, syscall.FILE_ATTRIBUTE_NORMAL)
	if err != nil || flag&os.O_TRUNC == 0 {
		return file, err
	}
	if err := file.Truncate(0); err != nil {
		file.Close()
		return nil, err
	}
	return file, nil
}

// Stat is os.Stat, but takes the file's identity at once. os.Stat keeps only the name, which os.SameFile opens later.
func Stat(name string) (fs.FileInfo, error) { return stat(name, 0) }

// Lstat is like Stat, but does not follow a link.
func Lstat(name string) (fs.FileInfo, error) { return stat(name, syscall.FILE_FLAG_OPEN_REPARSE_POINT) }

func stat(name string, flags uint32) (fs.FileInfo, error) {
	file, err := open("stat", name, 0, syscall.OPEN_EXISTING, flags|syscall.FILE_FLAG_BACKUP_SEMANTICS)
	if err != nil {
		return nil, err
	}
	defer file.Close()
	return file.Stat()
}

// rename replaces a file that is open, where the file system can: os.Root asks for that, and os.Rename does not.
func rename(from, to string) error {
	dir := filepath.Dir(from)
	if dir != filepath.Dir(to) {
		return os.Rename(from, to)
	}
	root, err := os.OpenRoot(dir)
	if err != nil {
		return os.Rename(from, to)
	}
	defer root.Close()
	if err := root.Rename(filepath.Base(from), filepath.Base(to)); err != nil {
		return &os.LinkError{Op: "rename", Old: from, New: to, Err: cmp.Or(errors.Unwrap(err), err)}
	}
	return nil
}

// openForSync returns neither a file nor an error if the folder may not be opened for writing, which a flush needs.
func openForSync(dir string) (*os.File, error) {
	file, err := open("open", dir, syscall.GENERIC_WRITE, syscall.OPEN_EXISTING, syscall.FILE_FLAG_BACKUP_SEMANTICS)
	if errors.Is(err, fs.ErrPermission) {
		return nil, nil
	}
	return file, err
}

func open(op, name string, access, disposition, flags uint32) (*os.File, error) {
	const share = syscall.FILE_SHARE_READ | syscall.FILE_SHARE_WRITE | syscall.FILE_SHARE_DELETE
	path, err := syscall.UTF16PtrFromString(name)
	if err != nil {
		return nil, &fs.PathError{Op: op, Path: name, Err: err}
	}
	handle, err := syscall.CreateFile(path, access, share, nil, disposition, flags, 0)
	if err != nil {
		return nil, &fs.PathError{Op: op, Path: name, Err: err}
	}
	return os.NewFile(uintptr(handle), name), nil
}
