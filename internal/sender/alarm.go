package sender

import (
	"sync/atomic"
	"time"
)

// alarm wakes the send loop no later than it is due. It may ring too early, which costs an idle turn. Moving a timer in every turn
// costs more, because the runtime then often wakes a thread.
type alarm struct {
	timer *time.Timer
	at    time.Duration // when the timer fires, if set is true
	set   atomic.Bool
}

func newAlarm(wake func()) *alarm {
	a := new(alarm)
	a.timer = time.AfterFunc(time.Hour, func() {
		a.set.Store(false)
		wake()
	})
	return a
}

// ringBy makes the alarm ring at due or before.
func (a *alarm) ringBy(due, now time.Duration) {
	if !a.set.Swap(true) || due < a.at {
		a.at = due
		a.timer.Reset(due - now)
	}
}
