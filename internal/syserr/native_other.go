//go:build !windows

package syserr

import "syscall"

var native [classes][]syscall.Errno
