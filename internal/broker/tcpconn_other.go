//go:build !linux

package broker

import "net"

func newTCPConn(tcp *net.TCPConn) (net.Conn, error) { return tcp, nil }
