package timerfd

import (
	"testing"
	"time"
)

func TestATimerExpiresOnceForItsLastReset(t *testing.T) {
	expired := make(chan time.Time, 10)
	timer, err := New(func() { expired <- time.Now() })
	if err != nil {
		t.Fatal(err)
	}
	for _, d := range []time.Duration{-time.Second, 0, 2 * time.Millisecond} {
		timer.Reset(1<<63 - 1)
		began := time.Now()
		timer.Reset(d)
		if took := (<-expired).Sub(began); took < d {
			t.Errorf("expired after %v of %v", took, d)
		}
	}
	timer.Reset(time.Hour)
	timer.Close()
	if len(expired) > 0 {
		t.Errorf("it expired %d times too often", len(expired))
	}
}
