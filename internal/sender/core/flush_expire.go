package core

import (
	"cmp"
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
		c.open.addFlushWaiter(done)
	}
	c.skipAllLingers(recordbatch.ReasonFlush)
	c.completeFlushes()
}

// skipAllLingers makes all queued batches leave without lingering.
func (c *Core) skipAllLingers(why recordbatch.SendReason) {
	for b := c.open.oldest; b != nil; b = b.next {
		p := b.partition
		p.skipLingerUpTo(b.id, why)
		c.requeuePartition(p)
	}
	c.maybeSendAll()
}

// completeFlushes wakes the callers of Flush whose batches all have an outcome.
func (c *Core) completeFlushes() {
	if c.abandoned == 0 {
		c.open.wakeFlushWaiters()
	}
}

// OnMemoryPressure makes the oldest batches that can be sent leave early, because a caller is blocked for memory. It takes only
// pressureBatches at a time. Otherwise a small buffer would make all batches small. Each call goes on where the last one ended,
// because thousands of batches may be ready already, until a response, a connection or a leader changes what can be sent.
func (c *Core) OnMemoryPressure(now time.Duration) {
	c.now = now
	c.memoryPressure = true
	hurried := 0
	for b := c.open.firstUnsearched(); b != nil && hurried < pressureBatches; b = b.next {
		c.open.searched = b
		if p := b.partition; b.isWaiting() && p.leader != nil && !p.leader.isDown() && !p.slot.isReady() {
			p.skipLingerUpTo(b.id, recordbatch.ReasonPressure)
			c.requeuePartition(p)
			hurried++
		}
	}
	c.maybeSendAll()
}

// Close makes all batches leave without lingering from now on.
func (c *Core) Close(now time.Duration) {
	c.now = now
	c.closing = true
	c.skipAllLingers(recordbatch.ReasonClose)
}

// Abort fails all open batches with err, because the producer closes and waits no longer. The outcome of batches in flight is
// unknown. Their memory is released when the connection does not need it any more.
func (c *Core) Abort(now time.Duration, err error) {
	c.now = now
	for c.open.oldest != nil {
		c.abortBatch(c.open.oldest, err)
	}
	c.failStoppedPartitions()
	c.completeFlushes()
}

// failBatchesWithoutProducerID fails the batches that wait for a producer id, because the cluster refuses to give one.
func (c *Core) failBatchesWithoutProducerID(err error) {
	for b := range c.open.all() {
		if b.partition.needsProducerID() {
			c.abortBatch(b, err)
		}
	}
	c.failStoppedPartitions()
	c.completeFlushes()
}

// suspendGrace is how long the core waits for responses that came while the process was suspended.
const suspendGrace = time.Second

// OnSuspended must be called when the process was suspended, or the whole machine was. Responses that came in the meantime are then
// handled before delivery timeouts.
func (c *Core) OnSuspended(now time.Duration) { c.noExpiryUntil = now + suspendGrace }

// overdueCheckInterval is how often expireBatches runs while overdue batches await an attempt; see Config.InputCanWait.
const overdueCheckInterval = time.Second

// expireBatches fails the batches whose delivery timeout has passed. It checks every batch, because thousands that are not due may come
// before those that are.
func (c *Core) expireBatches() {
	if c.open.earliest == 0 || c.open.earliest > c.now || c.noExpiryUntil > c.now {
		return
	}
	c.open.earliest = 0
	var olderAckedAt time.Duration
	awaitsAttempt := false
	for b := range c.open.all() {
		olderAckedAt = max(olderAckedAt, b.olderAckedAt)
		if olderAckedAt != 0 {
			b.deadline = max(b.deadline, olderAckedAt+b.Topic().Config.DeliveryTimeout)
		}
		sentInTime := b.State == InFlight && b.sentAt < b.deadline
		if c.Config.InputCanWait && sentInTime {
			awaitsAttempt = true
		}
		switch {
		case b.deadline > c.now:
			c.open.earliest = earliestTime(c.open.earliest, b.deadline)
		case awaitsAttempt:
			c.open.earliest = earliestTime(c.open.earliest, c.now+overdueCheckInterval)
		default:
			c.abortBatch(b, c.timeoutError(b.partition, b))
		}
	}
}

// MaxBatchAge returns a time that none of the partition's batches has waited longer than.
func (c *Core) MaxBatchAge(p *Partition) time.Duration {
	age := p.Topic.Config.DeliveryTimeout
	if len(p.batches) > 0 {
		age = max(age, c.now-p.batches[0].Created) // see Config.InputCanWait
	}
	return age
}

// closeAgedBatches closes the open batches that have taken records for maxOpenTime. It also closes those that come close to that,
// because it has to check all batches and should not run again for each one.
func (c *Core) closeAgedBatches() {
	if c.closeAgedAt == 0 || c.closeAgedAt > c.now {
		return
	}
	c.closeAgedAt = 0
	for b := c.open.oldestWaiting(); b != nil; b = b.next {
		p := b.partition
		limit := p.Topic.Config.maxOpenTime()
		switch {
		case !p.isBatchOpen(b):
		case b.Created+limit-(limit-p.Topic.Config.Linger)/16 > c.now:
			c.closeAgedAt = earliestTime(c.closeAgedAt, b.Created+limit)
		default:
			p.Part.CloseBatch(b.Batch, p.Part.Settings.FullBatchBytes(p.InFlight))
			c.requeuePartition(p)
		}
	}
}

// abortBatch fails a batch in any state. A batch on a request stays there as abandoned: its outcome is reported now, but its memory
// and its place in the partition are kept until the request is done.
func (c *Core) abortBatch(b *Batch, err error) {
	p := b.partition
	if p.unresolved.proven != nil && p.indexOf(b) <= p.indexOf(p.unresolved.proven) {
		c.ackImpliedBatches(p, nil) // all of these are in the log, and only their offsets were missing
		c.requeuePartition(p)
		return
	}

	switch b.State {
	case Fresh, Waiting:
		c.failQueuedBatch(p, b, err, "queue")
		c.requeuePartition(p)
	case Encoding:
		c.failUnsentBatch(p, b, c.newFailure(b, err, "queue", !b.unresolved))
	default:
		c.completeBatch(p, b, recordbatch.Outcome{Offset: -1, LogAppendTime: -1, Failure: c.newFailure(b, err, "in flight", false)})
	}
}

// failUnsentBatch fails a batch whose request has not been sent yet. A worker may be compressing its records, which a callback may want
// to read. So the outcome is reported when the request drops the batch.
func (c *Core) failUnsentBatch(p *Partition, b *Batch, f *recordbatch.Failure) {
	f.Attempts-- // this attempt does not take place
	c.open.remove(b)
	b.State = Ended
	b.abandoned = f
	c.abandoned++
	if c.Config.HaltOnFailure {
		c.haltPartition(p, f)
	}
}

// timeoutError returns the error of a batch whose delivery timeout has passed, with the reason for the delay if it is known.
func (c *Core) timeoutError(p *Partition, b *Batch) error {
	switch {
	case c.ProducerIDErr != nil && p.needsProducerID():
		return fmt.Errorf("%w; there is no producer id: %w", ErrDeliveryTimeout, c.ProducerIDErr)
	case p.joining:
		return fmt.Errorf("%w; the coordinator has not added the partitions to the transaction: %w", ErrDeliveryTimeout, cmp.Or(c.transaction.addErr, errNoResponse))
	case b.lastErr != nil:
		return fmt.Errorf("%w; the last attempt ended with: %w", ErrDeliveryTimeout, b.lastErr)
	case p.leader == nil:
		return fmt.Errorf("%w; %w", ErrDeliveryTimeout, ErrNoLeader)
	case p.leader.state != connUp && p.leader.LastErr != nil:
		return fmt.Errorf("%w; its broker cannot be reached: %w", ErrDeliveryTimeout, p.leader.LastErr)
	case p.leader.first.throttledUntil > c.now:
		return fmt.Errorf("%w; its broker is throttling requests for another %v: this client has exceeded a quota",
			ErrDeliveryTimeout, (p.leader.first.throttledUntil - c.now).Round(time.Millisecond))
	}
	return ErrDeliveryTimeout
}
