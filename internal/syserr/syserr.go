// Package syserr classifies the errors of the operating system.
//
// On Windows, constants such as syscall.ECONNRESET are invented numbers that no call returns. So only this package and code for
// a single system compare errors with them.
package syserr

import (
	"errors"
	"slices"
	"syscall"
)

// class is a kind of error that callers handle alike.
type class int

const (
	reset class = iota
	refused
	unreachable
	notLocal
	brokenPipe
	diskFull
	readOnly
	hardware
	unsupported
	inUse
	classes
)

// posix has the numbers of each class. They count on Windows too, where simulated networks and disks return them.
var posix = [classes][]syscall.Errno{
	reset:       {syscall.ECONNRESET, syscall.EPIPE},
	refused:     {syscall.ECONNREFUSED},
	unreachable: {syscall.EHOSTUNREACH, syscall.ENETUNREACH},
	notLocal:    {syscall.EADDRNOTAVAIL},
	brokenPipe:  {syscall.EPIPE},
	diskFull:    {syscall.ENOSPC, syscall.EDQUOT},
	readOnly:    {syscall.EROFS},
	hardware:    {syscall.EIO},
	unsupported: {syscall.EINVAL, syscall.ENOTSUP},
}

func (c class) has(err error) bool {
	is := func(number syscall.Errno) bool { return errors.Is(err, number) }
	return slices.ContainsFunc(posix[c], is) || slices.ContainsFunc(native[c], is)
}

// Reset reports whether the peer reset the connection, or had closed it before a write.
func Reset(err error) bool { return reset.has(err) }

// Refused reports whether nothing listens at the address.
func Refused(err error) bool { return refused.has(err) }

// Unreachable reports whether there is no route to the host.
func Unreachable(err error) bool { return unreachable.has(err) }

// NotLocal reports whether the address of a listener belongs to no interface of this machine.
func NotLocal(err error) bool { return notLocal.has(err) }

// BrokenPipe reports whether the reader of a pipe has closed it.
func BrokenPipe(err error) bool { return brokenPipe.has(err) }

// DiskFull reports whether the disk is full, or the user's quota is used up.
func DiskFull(err error) bool { return diskFull.has(err) }

// ReadOnly reports whether the disk cannot be written to.
func ReadOnly(err error) bool { return readOnly.has(err) }

// IO reports whether a device has failed. A terminal that was closed is such a device.
func IO(err error) bool { return hardware.has(err) }

// Unsupported reports whether the operation is not possible with a file of this kind.
func Unsupported(err error) bool { return unsupported.has(err) }

// InUse reports whether an operation may have failed because another program has the file open. Only Windows has such errors.
func InUse(err error) bool { return inUse.has(err) }
