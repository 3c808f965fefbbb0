// Package testutil has what tests on the real clock share: one way to wait for an event, one to skip, and free ports.
package testutil

import (
	"runtime"
	"testing"
	"time"

	"github.com/omnibus-kafka/omnibus/internal/loopback"
)

// Timeout limits a wait for something that is expected to happen. It only ends a test that hangs, so it is long enough for an
// overloaded machine. Use it for the contexts and deadlines of tests on the real clock.
const Timeout = 3 * time.Minute

// Eventually calls condition until it returns true. After Timeout it fails the test, with the stacks of all goroutines.
// what names the event, as in "the table is empty".
func Eventually(t testing.TB, what string, condition func() bool) {
	t.Helper()
	deadline := time.Now().Add(Timeout)
	// The pause grows, because a condition may cost a request or a query.
	for pause := time.Millisecond; !condition(); pause = min(2*pause, 50*time.Millisecond) {
		if time.Now().After(deadline) {
			stacks := make([]byte, 1<<20)
			t.Fatalf("not within %v: %s\n%s", Timeout, what, stacks[:runtime.Stack(stacks, true)])
		}
		time.Sleep(pause)
	}
}

// FreePort returns a loopback port on which nothing listens. It is outside the range of ephemeral ports, so no outgoing
// connection takes it before the test uses it.
func FreePort(t testing.TB) int {
	t.Helper()
	ports, release, err := loopback.Reserve(1)
	if err != nil {
		t.Fatal(err)
	}
	release()
	return ports[0]
}

// FreeAddr returns the address of a FreePort, as host:port.
func FreeAddr(t testing.TB) string {
	t.Helper()
	return loopback.Addr(FreePort(t))
}
