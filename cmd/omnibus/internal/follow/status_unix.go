//go:build unix

package follow

import (
	"os"
	"path/filepath"

	"golang.org/x/sys/unix"
)

// openFlags keeps a named pipe that has replaced a file from blocking.
const openFlags = unix.O_NONBLOCK

// statPath follows links. Unlike os.Stat it allocates little, which counts when thousands of files are polled.
func statPath(path string) (status, error) {
	var s unix.Stat_t
	err := unix.Stat(path, &s)
	for err == unix.EINTR {
		err = unix.Stat(path, &s)
	}
	if err != nil {
		return status{}, &os.PathError{Op: "stat", Path: path, Err: err}
	}
	return statusOf(&s), nil
}

// statEntry does not follow a link that has taken a file's place since its folder was read.
func statEntry(path string) (status, error) {
	s, err := lstat(path)
	if err != nil {
		return status{}, &os.PathError{Op: "stat", Path: path, Err: err}
	}
	return statusOf(&s), nil
}

func lstat(path string) (s unix.Stat_t, err error) {
	err = unix.Lstat(path, &s)
	for err == unix.EINTR {
		err = unix.Lstat(path, &s)
	}
	return s, err
}

// checkLink returns errForeignLink unless a link, and each further one to which it leads, belongs to root or to the owner of their target.
// It returns errChanged if they no longer lead there.
func checkLink(link, target string) error {
	const hopsMax = 40
	end, err := lstat(target)
	if err != nil {
		return errChanged
	}
	for range hopsMax {
		hop, err := lstat(link)
		if err != nil {
			return errChanged
		}
		if hop.Dev == end.Dev && hop.Ino == end.Ino {
			return nil
		}
		next, err := os.Readlink(link)
		if err != nil {
			return errChanged
		}
		if hop.Uid != 0 && hop.Uid != end.Uid {
			return errForeignLink
		}

		if dir, _ := filepath.Split(link); !filepath.IsAbs(next) {
			next = dir + next // Join would resolve .. without regard to links
		}
		link = next
	}
	return errChanged
}

func statOpen(file *os.File) status {
	var s unix.Stat_t
	if unix.Fstat(int(file.Fd()), &s) != nil {
		return status{}
	}
	return statusOf(&s)
}

func statusOf(s *unix.Stat_t) status {
	return status{
		inode: inode{uint64(s.Dev), uint64(s.Ino)}, size: s.Size, modified: s.Mtim.Nano(), changed: s.Ctim.Nano(),
		regular: s.Mode&unix.S_IFMT == unix.S_IFREG, dir: s.Mode&unix.S_IFMT == unix.S_IFDIR,
	}
}

// handlesMax returns how many files may stay open between scans. The rest of the limit is for sockets and the journal.
func handlesMax() int {
	const reserve = 64
	var limit unix.Rlimit
	if unix.Getrlimit(unix.RLIMIT_NOFILE, &limit) != nil {
		return 0
	}
	return max(0, int(min(limit.Cur, 2*streamsMax))-reserve) / 2
}
