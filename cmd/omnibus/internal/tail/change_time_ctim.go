//go:build unix && !darwin && !freebsd && !netbsd

package tail

import (
	"os"
	"syscall"
)

// ChangeTime returns the change time of an inode, in nanoseconds since 1970.
func ChangeTime(info os.FileInfo) int64 { return info.Sys().(*syscall.Stat_t).Ctim.Nano() }
