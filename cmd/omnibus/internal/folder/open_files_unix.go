//go:build unix

package folder

import (
	"math"
	"os"

	"golang.org/x/sys/unix"
)

// openFilesMax returns ulimit -n.
func openFilesMax() int {
	var limit unix.Rlimit
	if unix.Getrlimit(unix.RLIMIT_NOFILE, &limit) != nil {
		return 1024 // the usual default
	}
	return int(min(limit.Cur, math.MaxInt32))
}

// statOpenFile is like File.Stat, but does not allocate. exists is false if the file has no name any more.
func statOpenFile(descriptor uintptr) (_ fileStat, exists bool) {
	var stat unix.Stat_t
	if unix.Fstat(int(descriptor), &stat) != nil {
		return fileStat{}, false
	}
	return fileStat{stat.Ino, stat.Size, stat.Mtim.Nano(), stat.Ctim.Nano()}, stat.Nlink > 0
}

// duplicate returns a new descriptor of a file, or nil. The file may be nil, or be closed concurrently.
func duplicate(file *os.File) (other *os.File) {
	if raw, err := file.SyscallConn(); err == nil {
		raw.Control(func(fd uintptr) {
			if fd, err := unix.FcntlInt(fd, unix.F_DUPFD_CLOEXEC, 0); err == nil {
				other = os.NewFile(uintptr(fd), file.Name())
			}
		})
	}
	return other
}
