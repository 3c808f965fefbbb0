package follow

import (
	"os"
	"syscall"

	"github.com/omnibus-kafka/omnibus/internal/sysfile"
)

const openFlags = 0

// statPath opens the file, because a folder's listing has no file index, and an outdated size while the file is written.
func statPath(path string) (status, error) {
	name, err := syscall.UTF16PtrFromString(path)
	if err != nil {
		return status{}, err
	}
	const shareAll = syscall.FILE_SHARE_READ | syscall.FILE_SHARE_WRITE | syscall.FILE_SHARE_DELETE
	h, err := syscall.CreateFile(name, 0, shareAll, nil, syscall.OPEN_EXISTING, syscall.FILE_FLAG_BACKUP_SEMANTICS, 0)
	if err == nil {
		defer syscall.CloseHandle(h)
		return statHandle(h), nil
	}
	file, err := sysfile.Open(path) // it knows long paths
	if err != nil {
		return status{}, err
	}
	defer file.Close()
	return statOpen(file), nil
}

func statEntry(path string) (status, error) { return statPath(path) }

// checkLink accepts all links, because it takes a privilege to create one.
func checkLink(_, _ string) error { return nil }

func statOpen(file *os.File) status { return statHandle(syscall.Handle(file.Fd())) }

func statHandle(h syscall.Handle) status {
	var info syscall.ByHandleFileInformation
	if syscall.GetFileInformationByHandle(h, &info) != nil {
		return status{}
	}
	dir := info.FileAttributes&syscall.FILE_ATTRIBUTE_DIRECTORY != 0
	return status{
		inode: inode{uint64(info.VolumeSerialNumber), uint64(info.FileIndexHigh)<<32 | uint64(info.FileIndexLow)},
		size:  int64(info.FileSizeHigh)<<32 | int64(info.FileSizeLow), modified: info.LastWriteTime.Nanoseconds(), regular: !dir, dir: dir,
	}
}

// handlesMax is 0, because an open file would keep its name from being used again, and its folder from being renamed.
func handlesMax() int { return 0 }
