//go:build !windows

package sysfile

import (
	"io/fs"
	"os"
)

// OpenFile is os.OpenFile.
func OpenFile(name string, flag int, perm fs.FileMode) (*os.File, error) {
	return os.OpenFile(name, flag, perm)
}

// Stat is os.Stat.
func Stat(name string) (fs.FileInfo, error) {
	return os.Stat(name)
}

// Lstat is os.Lstat.
func Lstat(name string) (fs.FileInfo, error) {
	return os.Lstat(name)
}

func openForSync(dir string) (*os.File, error) { return os.Open(dir) }

func rename(from, to string) error { return os.Rename(from, to) }
