package accumulator

import (
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

// Inbox is the list of partitions that have partition events for the send loop. Adding a partition takes no lock, so it may be done under the
// partition's own lock.
type Inbox struct {
	head atomic.Pointer[Partition]
	// parked is set while the send loop sleeps. The goroutine that clears it wakes the loop.
	parked atomic.Bool
	wake   chan struct{}

	clock *Clock
	alarm struct {
		sync.Mutex // makes at and the timer change together
		timer      Timer
		at         atomic.Int64 // on the clock; 0 while the alarm is not set
		delay      atomic.Int64 // of the last ring
	}
}

// NewInbox returns an empty inbox, whose alarm goes by the clock.
func NewInbox(clock *Clock) *Inbox {
	i := &Inbox{wake: make(chan struct{}, 1), clock: clock}
	i.alarm.timer = i.newGoTimer()
	return i
}

// Timer is the timer of an inbox's alarm. When it expires, it calls Inbox.Ring.
type Timer interface {
	Reset(time.Duration)
	Close()
}

type goTimer struct{ timer *time.Timer }

func (i *Inbox) newGoTimer() goTimer {
	t := goTimer{time.AfterFunc(time.Hour, i.Ring)}
	t.Close()
	return t
}

func (t goTimer) Reset(d time.Duration) { t.timer.Reset(d) }

func (t goTimer) Close() { t.timer.Stop() }

// put adds a partition without waking the send loop. A partition is on the list at most once: notifySenderLocked adds it when it has no
// other partition events, and it can be added again after Take and TakeEvents.
func (i *Inbox) put(p *Partition) {
	for {
		head := i.head.Load()
		p.next = head
		if i.head.CompareAndSwap(head, p) {
			return
		}
	}
}

// Take moves all partitions from the inbox to dst, in the order in which they were added.
func (i *Inbox) Take(dst []*Partition) []*Partition {
	start := len(dst)
	for p := i.head.Swap(nil); p != nil; {
		next := p.next
		p.next = nil
		dst = append(dst, p)
		p = next
	}
	slices.Reverse(dst[start:])
	return dst
}

// Empty reports whether the inbox is empty.
func (i *Inbox) Empty() bool { return i.head.Load() == nil }

// Wake wakes the send loop if it is parked.
func (i *Inbox) Wake() {
	if i.parked.Load() && i.parked.CompareAndSwap(true, false) {
		select {
		case i.wake <- struct{}{}:
		default:
		}
	}
}

// WakeBy makes the alarm call Wake at due or before. An alarm that rings too early costs an idle turn. Moving it in every turn
// costs more, because the runtime then often wakes a thread.
func (i *Inbox) WakeBy(due time.Duration) {
	inTime := func() bool { at := i.alarm.at.Load(); return at != 0 && at <= int64(due) }
	if inTime() {
		return
	}
	i.alarm.Lock()
	defer i.alarm.Unlock()
	if !inTime() {
		i.alarm.at.Store(int64(due))
		i.alarm.timer.Reset(due - i.clock.Now())
	}
}

// Ring wakes the send loop because the alarm's timer has expired.
func (i *Inbox) Ring() {
	if at := i.alarm.at.Swap(0); at != 0 {
		i.alarm.delay.Store(int64(i.clock.Now()) - at)
	}
	i.Wake()
}

// TakeAlarmDelay returns how late the alarm has rung since the last call, or 0.
func (i *Inbox) TakeAlarmDelay() time.Duration { return time.Duration(i.alarm.delay.Swap(0)) }

// ReplaceTimer closes the alarm's timer and goes on with another. Only the send loop may call it: the alarm is no longer set, and
// the loop sets it again before it sleeps.
func (i *Inbox) ReplaceTimer(t Timer) {
	i.alarm.Lock()
	defer i.alarm.Unlock()
	i.alarm.timer.Close()
	i.alarm.timer = t
	i.alarm.at.Store(0)
}

// StopAlarm stops the alarm when the send loop ends. A late WakeBy does no harm.
func (i *Inbox) StopAlarm() { i.ReplaceTimer(i.newGoTimer()) }

// Park announces that the send loop is about to sleep on C. Between Park and sleeping, the loop must check all its inputs once
// more, because callers of Wake before Park did not wake it.
func (i *Inbox) Park() { i.parked.Store(true) }

// Unpark records that the send loop runs again.
func (i *Inbox) Unpark() { i.parked.Store(false) }

// C returns the channel on which the parked send loop sleeps.
func (i *Inbox) C() <-chan struct{} { return i.wake }
