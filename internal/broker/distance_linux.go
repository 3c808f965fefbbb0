//go:build !386

package broker

import (
	"math"
	"net"
	"syscall"
	"time"
	"unsafe"
)

// tcpInfo is the beginning of Linux's struct tcp_info. New fields are added only at its end (include/uapi/linux/tcp.h).
type tcpInfo struct {
	_            [2]byte
	retransmits  uint8 // of the oldest unacknowledged packet, since the last acknowledgement
	_            [65]byte
	rttMicros    uint32 // smoothed; right after connecting, that of the first packets
	_            [28]byte
	resent       uint32 // packets
	_            [16]byte
	ackedBytes   uint64
	_            [16]byte
	unsentBytes  uint32
	rttMinMicros uint32
	_            [8]byte
	deliveryRate uint64 // bytes per second
	busyMicros   uint64 // time with data to send or to be acknowledged; includes the next two
	windowMicros uint64 // limited by the peer's receive buffer
	sndbufMicros uint64 // limited by our send buffer
}

// read asks the system for the values. It returns false if the system does not have all of them, as Linux before 4.9.
func (info *tcpInfo) read(tcp *net.TCPConn) bool {
	socket, err := tcp.SyscallConn()
	if err != nil {
		return false
	}
	length, errno := uint32(unsafe.Sizeof(*info)), syscall.Errno(0)
	err = socket.Control(func(fd uintptr) {
		_, _, errno = syscall.Syscall6(syscall.SYS_GETSOCKOPT, fd, syscall.IPPROTO_TCP, syscall.TCP_INFO,
			uintptr(unsafe.Pointer(info)), uintptr(unsafe.Pointer(&length)), 0)
	})
	return err == nil && errno == 0 && length == uint32(unsafe.Sizeof(*info))
}

// roundTrip returns the round trip time as measured by the system, or false if it is not known.
func roundTrip(tcp *net.TCPConn) (way time.Duration, known bool) {
	var info tcpInfo
	known = info.read(tcp) && info.rttMicros > 0
	return time.Duration(info.rttMicros) * time.Microsecond, known
}

// hold finds out whether a connection carries less than its line could, because of the sockets' buffers or of lost packets.
type hold struct {
	tcp  *net.TCPConn // nil if the connection is not checked
	last tcpInfo
	at   time.Time
}

// holdEvery is the minimum time between two checks.
const holdEvery = 250 * time.Millisecond

// look returns the throughput of the connection in bytes per second if it is held back, otherwise 0.
func (h *hold) look(now time.Time) int {
	span := now.Sub(h.at)
	if h.tcp == nil || span < holdEvery {
		return 0
	}
	var info tcpInfo
	if !info.read(h.tcp) {
		h.tcp = nil
		return 0
	}
	last, first := h.last, h.at.IsZero()
	h.last, h.at = info, now
	if first {
		return 0
	}
	return info.heldSince(&last, span)
}

// busyRate is the throughput in bytes per second from which on loss slows a connection, even if its socket is empty just now.
const busyRate = 1 << 20

// heldSince returns the result of look, from the values now and those of the last check, a span earlier. If the round trip time
// has risen, packets are queueing because the line is full. Then more connections would gain nothing. Without such a queue, lost
// packets are no sign of a full line, but TCP slows down for them all the same.
func (info *tcpInfo) heldSince(last *tcpInfo, span time.Duration) int {
	held := info.windowMicros - last.windowMicros + info.sndbufMicros - last.sndbufMicros
	rate := int(float64(info.ackedBytes-last.ackedBytes) / span.Seconds())
	lossy := info.resent > last.resent && (info.unsentBytes > 0 || rate >= busyRate)
	if held < uint64(span.Microseconds()/2) && !lossy || info.rttMicros > info.rttMinMicros*3/2 {
		return 0
	}
	return rate
}

// progressOf returns the progress of a connection.
func progressOf(tcp *net.TCPConn) progress {
	var info tcpInfo
	if !info.read(tcp) {
		return progress{}
	}
	return progress{acked: int64(info.ackedBytes), width: int(min(info.deliveryRate, math.MaxInt32)), dead: info.retransmits > 1}
}
