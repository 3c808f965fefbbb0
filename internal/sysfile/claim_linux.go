package sysfile

import (
	"os"
	"syscall"
)

// The commands of fcntl(2) for locks that belong to an open file. Package syscall lacks them.
const (
	ofdGetLock = 36
	ofdSetLock = 37
)

// ClaimDir marks a folder as in use until release is called, or returns false if it has such a mark. Unlike a lock file, the mark cannot
// be deleted. It is not atomic, so it only adds to a lock file, and does nothing where the file system lacks these locks.
func ClaimDir(dir string) (release func(), ok bool) {
	f, err := os.Open(dir)
	if err != nil {
		return func() {}, true
	}
	// A folder can have only read locks. flock(2) would conflict with scripts that lock the folder.
	other := syscall.Flock_t{Type: syscall.F_WRLCK}
	if syscall.FcntlFlock(f.Fd(), ofdGetLock, &other) == nil && other.Type != syscall.F_UNLCK {
		f.Close()
		return nil, false
	}
	syscall.FcntlFlock(f.Fd(), ofdSetLock, &syscall.Flock_t{Type: syscall.F_RDLCK})
	return func() { f.Close() }, true
}
