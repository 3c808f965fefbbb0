package sysfile

import (
	"os"
	"runtime"
	"syscall"
	"time"
	"unsafe"
)

// Package syscall lacks statx, and the library does not depend on golang.org/x/sys.

const (
	atFDCWD     = -100
	atEmptyPath = 0x1000
	statxBtime  = 0x800
)

// sysStatx is the number of the system call, or 0 on other architectures.
var sysStatx = map[string]uintptr{
	"386": 383, "amd64": 332, "arm": 397, "arm64": 291, "loong64": 291, "ppc64": 383, "ppc64le": 383, "riscv64": 291, "s390x": 379,
}[runtime.GOARCH]

// statx is the kernel's struct statx, which has the same layout on all architectures.
type statx struct {
	mask      uint32
	_         [76]byte
	btimeSec  int64
	btimeNsec uint32
	_         [164]byte
}

// CreationTime returns the creation time of a file, or zero if the file system has none.
func CreationTime(path string) time.Time {
	return creationTimeAt(atFDCWD, path, 0)
}

// CreationTimeOfOpen returns the creation time of an open file, even if the file was renamed.
func CreationTimeOfOpen(file *os.File) time.Time {
	return creationTimeAt(int(file.Fd()), "", atEmptyPath)
}

func creationTimeAt(dir int, path string, flags uintptr) time.Time {
	name, err := syscall.BytePtrFromString(path)
	if err != nil || sysStatx == 0 {
		return time.Time{}
	}
	var stat statx
	_, _, errno := syscall.Syscall6(sysStatx, uintptr(dir), uintptr(unsafe.Pointer(name)), flags, statxBtime, uintptr(unsafe.Pointer(&stat)), 0)
	if errno != 0 || stat.mask&statxBtime == 0 {
		return time.Time{}
	}
	return time.Unix(stat.btimeSec, int64(stat.btimeNsec))
}
