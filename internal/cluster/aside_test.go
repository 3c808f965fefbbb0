package cluster

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

func TestAsideOnlyWhoIsConnectedIsAsked(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNetwork("a:1", "b:1")
		c := n.client("a:1", "b:1")
		defer c.Close()
		aside := func() (string, error) {
			_, from, err := c.AskAside(t.Context(), kmsg.NewPtrMetadataRequest())
			return from, err
		}
		if _, err := aside(); !errors.Is(err, ErrNotConnected) {
			t.Errorf("without a connection: %v", err)
		}
		connected := ask(t, c)
		if from, err := aside(); err != nil || from != connected {
			t.Errorf("answered by %q (%v), want %s", from, err, connected)
		}
		n.set(connected, func(h *host) { h.silent = true })
		begun := time.Now()
		if _, err := aside(); err == nil || time.Since(begun) != 30*time.Second {
			t.Errorf("%v after %v", err, time.Since(begun))
		}
		n.set(connected, func(h *host) { h.silent = false })
		if ask(t, c) != connected || len(n.host("a:1").dials)+len(n.host("b:1").dials) != 1 || c.Trouble() != nil {
			t.Errorf("the broker is worse off after a question aside: %v", c.Trouble())
		}
	})
}
