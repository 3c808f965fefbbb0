package timerfd

import (
	"os"
	"syscall"
	"time"
	"unsafe"
)

// Timer calls a function when it expires. It has a file descriptor and a goroutine. It makes raw system calls, because others would
// wake the runtime's monitor.
type Timer struct {
	fd   uintptr
	file *os.File
	done chan struct{}
}

// New returns a timer that is not set. expired must not block.
func New(expired func()) (*Timer, error) {
	const clockMonotonic = 1
	fd, _, errno := syscall.RawSyscall(syscall.SYS_TIMERFD_CREATE, clockMonotonic, syscall.O_NONBLOCK|syscall.O_CLOEXEC, 0)
	if errno != 0 {
		return nil, os.NewSyscallError("timerfd_create", errno)
	}
	t := &Timer{fd: fd, file: os.NewFile(fd, "timerfd"), done: make(chan struct{})}
	raw, err := t.file.SyscallConn()
	if err == nil {
		err = t.file.SetReadDeadline(time.Time{}) // fails if the poller has not taken the descriptor
	}
	if err != nil {
		t.file.Close()
		return nil, err
	}
	go func() {
		defer close(t.done)
		_ = raw.Read(func(fd uintptr) (done bool) { // until Close
			var expirations uint64
			if _, _, errno := syscall.RawSyscall(syscall.SYS_READ, fd, uintptr(unsafe.Pointer(&expirations)), 8); errno == 0 {
				expired()
			}
			return false
		})
	}()
	return t, nil
}

// Reset makes the timer expire once, after d. It must not be called during or after Close.
func (t *Timer) Reset(d time.Duration) {
	var once struct{ interval, value syscall.Timespec }
	once.value = syscall.NsecToTimespec(int64(min(max(d, 1), delayMax)))                               // 0 would stop the timer
	syscall.RawSyscall6(syscall.SYS_TIMERFD_SETTIME, t.fd, 0, uintptr(unsafe.Pointer(&once)), 0, 0, 0) // cannot fail with these arguments
}

// delayMax is the longest time that a Timespec of 32 bits holds.
const delayMax = (1<<31 - 1) * time.Second

// Close stops the timer, and returns when its goroutine has ended.
func (t *Timer) Close() {
	t.file.Close()
	<-t.done
}
