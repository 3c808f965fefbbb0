package core

import (
	"fmt"
	"time"

	"github.com/omnibus-kafka/omnibus/internal/recordbatch"
)

// pressureBatches is the number of batches that leave early when a caller is blocked for memory.
const pressureBatches = 64

// Flush makes all queued batches leave, and closes done when all batches that exist now have an outcome. done is nil if
// nobody waits.
func (c *Core) Flush(now time.Duration, done chan<- struct{}) {
	c.now = now
	if done != nil {
		c.open.closeWhenDone(done)
	}
	c.hurryAll(recordbatch.ReasonFlush)
	c.endFlushes()
}

// hurryAll makes all queued batches leave without lingering.
func (c *Core) hurryAll(why recordbatch.Reason) {
	for b := c.open.oldest; b != nil; b = b.next {
		p := b.partition
		p.hurry(b.id, why)
		c.place(p)
	}
	c.pumpAll()
}

// endFlushes wakes the callers of Flush whose batches all have an outcome.
func (c *Core) endFlushes() {
	if c.abandoned == 0 {
		c.open.wake()
	}
}

// Pressure makes the oldest batches that can be sent leave early, because a caller is blocked for memory. It takes only
// pressureBatches at a time. Otherwise a small buffer would make all batches small.
func (c *Core) Pressure(now time.Duration) {
	c.now, c.short = now, true
	hurried := 0
	for b := c.open.oldestWaiting(); b != nil && hurried < pressureBatches; b = b.next {
		if p := b.partition; b.waits() && p.leader != nil && !p.leader.away() && !p.slot.ready() {
			p.hurry(b.id, recordbatch.ReasonPressure)
			c.place(p)
			hurried++
		}
	}
	c.pumpAll()
}

// Close makes all batches leave without lingering from now on.
func (c *Core) Close(now time.Duration) {
	c.now, c.closing = now, true
	c.hurryAll(recordbatch.ReasonClose)
}

// Abort fails all open batches with err, because the producer closes and waits no longer. The outcome of batches in flight is
// unknown. Their memory is released when the connection does not need it any more.
func (c *Core) Abort(now time.Duration, err error) {
	c.now = now
	for c.open.oldest != nil {
		c.giveUp(c.open.oldest, err)
	}
	c.endPartitions()
	c.endFlushes()
}

// failWithoutID fails the batches that wait for a producer id, because the cluster refuses to give one.
func (c *Core) failWithoutID(err error) {
	for b := range c.open.all() {
		if b.partition.lacksID() {
			c.giveUp(b, err)
		}
	}
	c.endPartitions()
	c.endFlushes()
}

// pauseGrace is how long the core waits for responses that came while the process was suspended.
const pauseGrace = time.Second

// Paused must be called when the process was suspended, or the whole machine was. Responses that came in the meantime are then
// handled before delivery timeouts.
func (c *Core) Paused(now time.Duration) { c.sparedUntil = now + pauseGrace }

// expire fails the batches whose delivery timeout has passed. It checks every batch, because thousands that are not due may come
// before those that are.
func (c *Core) expire() {
	if c.open.earliest == 0 || c.open.earliest > c.now || c.sparedUntil > c.now {
		return
	}
	c.open.earliest = 0
	for b := range c.open.all() {
		if b.deadline <= c.now {
			c.giveUp(b, c.timedOut(b.partition, b))
		} else {
			c.open.earliest = sooner(c.open.earliest, b.deadline)
		}
	}
}

// retireBatches closes the open batches that have taken records for openMax. It also closes those that come close to that,
// because it has to check all batches and should not run again for each one.
func (c *Core) retireBatches() {
	if c.retire == 0 || c.retire > c.now {
		return
	}
	c.retire = 0
	for b := c.open.oldestWaiting(); b != nil; b = b.next {
		p := b.partition
		most := p.Topic.Config.openMax()
		switch {
		case !p.open(b):
		case b.Created+most-(most-p.Topic.Config.Linger)/16 > c.now:
			c.retire = sooner(c.retire, b.Created+most)
		default:
			p.Part.CloseBatch(b.Batch, p.Part.Settings.ReadyBytes(p.InFlight))
			c.place(p)
		}
	}
}

// giveUp fails a batch in any state. A batch on a request stays there as abandoned: its outcome is reported now, but its memory
// and its place in the partition are kept until the request is done.
func (c *Core) giveUp(b *Batch, err error) {
	p := b.partition
	if p.unresolved.proven != nil && p.indexOf(b) <= p.indexOf(p.unresolved.proven) {
		c.endProven(p, nil) // all of these are in the log, and only their offsets were missing
		c.place(p)
		return
	}
	switch b.State {
	case Fresh, Waiting:
		c.failWaiting(p, b, err, "queue")
		c.place(p)
	case Departing:
		c.abandon(p, b, c.failure(b, err, "queue", !b.unresolved))
	default:
		c.complete(p, b, recordbatch.Outcome{Offset: -1, LogAppendTime: -1, Failure: c.failure(b, err, "in flight", false)})
	}
}

// abandon fails a batch whose request has not been sent yet. A worker may be compressing its records, which a callback may want
// to read. So the outcome is reported when the request drops the batch.
func (c *Core) abandon(p *Partition, b *Batch, f *recordbatch.Failure) {
	f.Attempts-- // this attempt does not take place
	c.open.remove(b)
	b.State, b.abandoned = Ended, f
	c.abandoned++
	if c.Config.HaltOnFailure {
		c.halt(p, f)
	}
}

// timedOut returns the error of a batch whose delivery timeout has passed, with the reason for the delay if it is known.
func (c *Core) timedOut(p *Partition, b *Batch) error {
	switch {
	case c.NoID != nil && p.lacksID():
		return fmt.Errorf("%w; there is no producer id: %w", ErrDeliveryTimeout, c.NoID)
	case b.lastErr != nil:
		return fmt.Errorf("%w; the last attempt ended with: %w", ErrDeliveryTimeout, b.lastErr)
	case p.leader == nil:
		return fmt.Errorf("%w; %w", ErrDeliveryTimeout, ErrNoLeader)
	case p.leader.link != linkUp && p.leader.LastErr != nil:
		return fmt.Errorf("%w; its broker cannot be reached: %w", ErrDeliveryTimeout, p.leader.LastErr)
	case p.leader.first.throttled > c.now:
		return fmt.Errorf("%w; its broker wants nothing for another %v: this client has exceeded a quota",
			ErrDeliveryTimeout, (p.leader.first.throttled - c.now).Round(time.Millisecond))
	}
	return ErrDeliveryTimeout
}
