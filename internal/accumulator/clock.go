package accumulator

import (
	"sync/atomic"
	"time"
)

// clockTick is the interval at which the coarse clock reads the system's clock.
const clockTick = time.Millisecond

// burstReadings is the number of readings within a millisecond that starts the ticking, and burstTicks the number of ticks that follow.
const (
	burstReadings = 128
	burstTicks    = 32
)

// Clock returns the timestamps of records. Reading the system's clock costs tens of nanoseconds, a considerable part of the cost
// of a small record. So while many records come, a timer reads it once a millisecond for all of them. A tick wakes a sleeping
// process, which costs as much as some hundred readings. So only a burst starts the timer, and it stops after burstTicks, or when a
// millisecond passes without a call of Millis. While the timer is stopped, the system's clock is read for each record.
type Clock struct {
	start time.Time
	timer *time.Timer // runs tick every clockTick while the clock ticks
	// coarse is the time of the last tick in milliseconds since the Unix epoch. It is negative until the first call of Millis
	// after that tick, and 0 while the clock does not tick.
	coarse  atomic.Int64
	ticks   atomic.Uint32
	stopped atomic.Bool
	// exact is the last reading of the system's clock for a record, and readings counts how often it came out the same.
	exact, readings atomic.Int64
}

// NewClock returns a clock whose monotonic time begins now.
func NewClock() *Clock {
	c := &Clock{start: time.Now()}
	c.timer = time.AfterFunc(time.Hour, c.tick)
	c.timer.Stop()
	return c
}

// Millis returns the time in milliseconds since the Unix epoch.
func (c *Clock) Millis() int64 {
	if ms := c.coarse.Load(); ms > 0 {
		return ms
	}
	return c.millisSlow()
}

// millisSlow is Millis for the first call after a tick, and while the clock does not tick.
func (c *Clock) millisSlow() int64 {
	if ms := c.coarse.Load(); ms < 0 {
		c.coarse.CompareAndSwap(ms, -ms)
		return -ms
	}
	ms := exactMillis()
	if ms != c.exact.Load() {
		c.exact.Store(ms)
		c.readings.Store(0)
	} else if c.readings.Add(1) == burstReadings {
		c.startTicking()
	}
	return ms
}

func exactMillis() int64 { return time.Now().UnixMilli() }

// Now returns the time since the clock was made. It is monotonic: changes of the system's clock do not affect it.
func (c *Clock) Now() time.Duration { return time.Since(c.start) }

// Stop stops the ticking permanently. The time can still be read.
func (c *Clock) Stop() {
	c.stopped.Store(true)
	if c.timer.Stop() {
		c.coarse.Store(0)
	}
}

func (c *Clock) startTicking() {
	if c.coarse.Load() == 0 && !c.stopped.Load() && c.coarse.CompareAndSwap(0, exactMillis()) {
		c.ticks.Store(0)
		c.timer.Reset(clockTick)
	}
}

// tick runs every clockTick. A tick that began before Stop may set the timer once more.
func (c *Clock) tick() {
	if c.coarse.Load() < 0 || c.stopped.Load() || c.ticks.Add(1) == burstTicks {
		c.coarse.Store(0)
		return
	}
	c.coarse.Store(-exactMillis())
	c.timer.Reset(clockTick)
}
