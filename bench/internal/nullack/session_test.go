package nullack

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestRequestsTakeTurns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const ms = time.Millisecond
		s := &session{broker: &Broker{requestTime: 10 * ms}}
		for i, step := range []struct{ pause, want time.Duration }{{0, 10 * ms}, {4 * ms, 16 * ms}, {0, 26 * ms}, {time.Second, 10 * ms}} {
			time.Sleep(step.pause)
			if got := s.takeTurn(); got != step.want {
				t.Errorf("request %d is answered after %v, want %v", i, got, step.want)
			}
		}
	})
}
