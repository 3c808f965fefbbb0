package syserr

import "syscall"

// From Microsoft's "System Error Codes". Package syscall has only some of them, and the library does not depend on x/sys.
const (
	errorInvalidFunction    syscall.Errno = 1
	errorTooManyOpenFiles   syscall.Errno = 4
	errorNotEnoughMemory    syscall.Errno = 8
	errorWriteProtect       syscall.Errno = 19
	errorSharingViolation   syscall.Errno = 32
	errorHandleDiskFull     syscall.Errno = 39
	errorNotSupported       syscall.Errno = 50
	errorDiskFull           syscall.Errno = 112
	errorNoData             syscall.Errno = 232
	errorPipeNotConnected   syscall.Errno = 233
	errorIODevice           syscall.Errno = 1117
	errorConnectionRefused  syscall.Errno = 1225
	errorNetworkUnreachable syscall.Errno = 1231
	errorHostUnreachable    syscall.Errno = 1232
	errorConnectionAborted  syscall.Errno = 1236
	errorDiskQuotaExceeded  syscall.Errno = 1295
	errorNoSystemResources  syscall.Errno = 1450
	wsaeAddrNotAvail        syscall.Errno = 10049
	wsaeNetUnreach          syscall.Errno = 10051
	wsaeShutdown            syscall.Errno = 10058
	wsaeConnRefused         syscall.Errno = 10061
	wsaeHostUnreach         syscall.Errno = 10065
)

// native has the numbers that Windows returns. Overlapped I/O on a socket may return the system's numbers in place of Winsock's.
var native = [classes][]syscall.Errno{
	reset:       {syscall.WSAECONNRESET, syscall.WSAECONNABORTED, wsaeShutdown, syscall.ERROR_NETNAME_DELETED, errorConnectionAborted},
	refused:     {wsaeConnRefused, errorConnectionRefused},
	unreachable: {wsaeHostUnreach, wsaeNetUnreach, errorHostUnreachable, errorNetworkUnreachable},
	notLocal:    {wsaeAddrNotAvail},
	brokenPipe:  {syscall.ERROR_BROKEN_PIPE, errorNoData, errorPipeNotConnected},
	diskFull:    {errorDiskFull, errorHandleDiskFull, errorDiskQuotaExceeded},
	readOnly:    {errorWriteProtect},
	hardware:    {errorIODevice},
	unsupported: {errorInvalidFunction, errorNotSupported},
	exhausted:   {errorTooManyOpenFiles, errorNotEnoughMemory, errorNoSystemResources},
	inUse:       {errorSharingViolation, syscall.ERROR_ACCESS_DENIED}, // the latter if a rename would replace an open file
}
