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
	exhausted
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
	exhausted:   {syscall.EMFILE, syscall.ENFILE, syscall.ENOMEM},
}

func (c class) has(err error) bool {
	is := func(number syscall.Errno) bool { return errors.Is(err, number) }
	return slices.ContainsFunc(posix[c], is) || slices.ContainsFunc(native[c], is)
}

// IsConnReset reports whether the peer reset the connection, or had closed it before a write.
func IsConnReset(err error) bool { return reset.has(err) }

// IsConnRefused reports whether nothing listens at the address.
func IsConnRefused(err error) bool { return refused.has(err) }

// IsHostUnreachable reports whether there is no route to the host.
func IsHostUnreachable(err error) bool { return unreachable.has(err) }

// IsAddrNotAvailable reports whether the address of a listener belongs to no interface of this machine.
func IsAddrNotAvailable(err error) bool { return notLocal.has(err) }

// IsBrokenPipe reports whether the reader of a pipe has closed it.
func IsBrokenPipe(err error) bool { return brokenPipe.has(err) }

// IsDiskFull reports whether the disk is full, or the user's quota is used up.
func IsDiskFull(err error) bool { return diskFull.has(err) }

// IsReadOnly reports whether the disk cannot be written to.
func IsReadOnly(err error) bool { return readOnly.has(err) }

// IsIOError reports whether a device has failed. A terminal that was closed is such a device.
func IsIOError(err error) bool { return hardware.has(err) }

// IsUnsupported reports whether the operation is not possible with a file of this kind.
func IsUnsupported(err error) bool { return unsupported.has(err) }

// IsFileInUse reports whether an operation may have failed because another program has the file open. Only Windows has such errors.
func IsFileInUse(err error) bool { return inUse.has(err) }

// IsOutOfResources reports whether descriptors or memory have run out, which says nothing about the file.
func IsOutOfResources(err error) bool { return exhausted.has(err) }
