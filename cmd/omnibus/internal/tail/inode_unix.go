//go:build unix

package tail

import (
	"os"
	"syscall"
)

// inode returns the inode number of a file, or 0 if it is unknown.
func inode(info os.FileInfo) uint64 {
	if stat, ok := info.Sys().(*syscall.Stat_t); ok {
		return stat.Ino
	}
	return 0
}

// isDeleted reports whether an open file is known to have no name any more.
func isDeleted(info os.FileInfo) bool {
	stat, ok := info.Sys().(*syscall.Stat_t)
	return ok && stat.Nlink == 0
}

// HasSeveralNames reports whether a file is known to have further hard links.
func HasSeveralNames(info os.FileInfo) bool {
	stat, ok := info.Sys().(*syscall.Stat_t)
	return ok && stat.Nlink > 1
}
