// Package loopback finds ports for servers that tests start. It listens only on 127.0.0.1.
package loopback

import (
	"errors"
	"math/rand/v2"
	"net"
	"strconv"
)

// Tests listen on ports below every system's ephemeral range, from which the kernel takes the local ports of outgoing
// connections. Otherwise such a connection could take the port of a stopped broker before the broker starts again.
const (
	portMin   = 20000
	portMax   = 32000
	portTries = 100
)

// Listen listens on a free loopback port.
func Listen() (net.Listener, error) {
	var last error
	for range portTries {
		port := portMin + rand.IntN(portMax-portMin)
		l, err := net.Listen("tcp", Addr(port))
		if err == nil {
			return l, nil
		}
		last = err
	}
	return nil, errors.Join(errors.New("kafkatest: found no free loopback port between 20000 and 32000"), last)
}

// Reserve returns n different loopback ports on which no other process can listen until release is called. After that, another
// process may take one before it is used, so the caller must be ready to try again.
func Reserve(n int) (ports []int, release func(), err error) {
	var held []net.Listener
	release = func() {
		for _, l := range held {
			l.Close()
		}
	}
	for range n {
		l, err := Listen()
		if err != nil {
			release()
			return nil, nil, err
		}
		held = append(held, l)
		ports = append(ports, l.Addr().(*net.TCPAddr).Port)
	}
	return ports, release, nil
}

// Addr returns the address of a loopback port.
func Addr(port int) string { return net.JoinHostPort("127.0.0.1", strconv.Itoa(port)) }
