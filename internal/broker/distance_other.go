//go:build !linux || 386

package broker

import (
	"net"
	"time"
)

func roundTrip(*net.TCPConn) (time.Duration, bool) { return 0, false }

type hold struct{}

func (*hold) watch(*net.TCPConn, time.Duration) {}

func (*hold) look(time.Time) Limit { return Limit{} }

func progressOf(*net.TCPConn) progress { return progress{} }
