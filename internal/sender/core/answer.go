package core

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/omnibus-kafka/omnibus/internal/recordbatch"
	"github.com/omnibus-kafka/omnibus/internal/recovery"
)

// throttleMax limits how long a broker that throttles this client gets no request. A hostile or broken response must not stop a
// producer for days. If the broker really reads nothing for longer, the next request waits and does not time out in the meantime.
const throttleMax = 5 * time.Minute

// errNotAnswered is the error of a batch that the broker's response leaves out.
var errNotAnswered = errors.New("the broker's answer leaves the partition out")

// Done handles the end of a request: its response if err is nil, otherwise the reason why there will be none. written is false if
// the broker cannot have received any of it.
func (c *Core) Done(now time.Duration, r *Request, throttle time.Duration, written bool, err error) {
	c.now = now
	n := r.Node
	n.unanswered--
	n.bytes -= r.Bytes
	n.leader.Saturate(false)
	if err == nil {
		n.leader.Stall(0)
		n.refusals.suspected = r.acks == 0
		c.short = false
	}
	if throttle > 0 {
		n.first.throttled = max(n.first.throttled, now+min(throttle, throttleMax))
		n.first.connections.quotaUntil = n.first.throttled + quotaRest
	}
	c.pace(r, err)
	c.do.Answered(r, throttle, err)
	for i, sent := range r.Batches {
		switch a := &r.answers[i]; {
		case sent.Batch.State == Ended:
			c.abandonedDone(sent, err == nil && a.Answered && Accepted(a.Code), a)
		case err != nil:
			c.lost(sent, written, err)
		case r.acks == 0:
			c.acked(sent, &Answer{Offset: -1, LogAppendTime: -1})
		case !a.Answered:
			c.lost(sent, true, errNotAnswered)
		default:
			c.judge(r, sent, a)
		}
	}
	for _, sent := range r.Batches {
		c.place(sent.Partition)
		if sent.Partition.leader != n {
			c.pumpLeader(sent.Partition)
		}
	}
	c.dropRequest(r)
	c.endPartitions()
	if throttle > 0 && c.giveBack(n.first, 1) {
		c.spread(n.first)
	}
	c.pump(n)
	c.closeSpare(n)
	c.endFlushes()
}

// judge handles a broker's response about one batch.
func (c *Core) judge(r *Request, sent Sent, a *Answer) {
	meaning := MeaningOf(a.Code)
	if meaning == MeansAccepted {
		c.acked(sent, a)
		return
	}
	err := c.Config.Refusal(sent.Partition.Topic.Name, a.Code, a.Message)
	if c.transactional() && endsTransaction(a.Code) {
		if a.Code == kerr.InvalidProducerEpoch.Code || a.Code == kerr.ProducerFenced.Code {
			err = fmt.Errorf("the transaction outlasted transaction.timeout.ms, or another producer took over: %w", err)
		}
		c.fail(sent, err)
		return
	}
	switch meaning {
	case MeansMoved:
		if a.Leader >= 0 && a.Epoch > sent.Partition.epoch && sent.topicID == sent.Partition.id { // not about a deleted topic
			c.do.Hint(r, sent, a)
		}
		c.do.Refresh(sent.Partition.Topic.Name)
		// A broker that appended the batch also returns these codes if it loses the leadership or its disk while it waits for the
		// replicas; and the replicas may have the batch (DelayedProduce.tryComplete). A batch that was in doubt before stays so
		// with the next leader.
		if a.Code == kerr.NotLeaderForPartition.Code || a.Code == kerr.KafkaStorageError.Code || sent.Batch.unresolved {
			c.markUnresolved(sent)
		}
		c.retry(sent, err)
	case MeansMaybe:
		c.markUnresolved(sent)
		c.retry(sent, err)
	case MeansAgain:
		if c.retry(sent, err) && a.Code == kerr.ConcurrentTransactions.Code {
			sent.Partition.backoffUntil = c.now + min(concurrentPause<<min(sent.Batch.Attempts, 8), concurrentPauseMax)
		}
	case MeansOnceMore:
		if sent.Batch.corrupted {
			c.fail(sent, err)
			return
		}
		sent.Batch.corrupted = true
		c.retry(sent, err)
	case MeansOutOfOrder:
		c.outOfOrder(sent, err)
	default:
		c.refused(sent, a, err)
	}
}

// acked handles a batch that is in the log.
func (c *Core) acked(sent Sent, a *Answer) {
	p, b := sent.Partition, sent.Batch
	p.Topic.fitsBytes = max(p.Topic.fitsBytes, b.Bytes())
	o := recordbatch.Outcome{Offset: max(a.Offset, -1), LogAppendTime: p.Topic.times.LogAppendTime(a, b.unresolved)}
	b.Appended = c.Config.Recorded && !b.unresolved && a.Offset >= 0 && !p.clock.duplicate(a.LogAppendTime, b.sent, c.now)
	c.offRequest(sent)
	if p.proves(b) {
		c.confirmed(p, b, o)
		return
	}
	if b == p.unresolved.probe {
		p.unresolved.probe = nil
		p.unresolved.Settle()
	}
	if b.inherited && b.numbered {
		p.clearParts(b)
	}
	c.noteAck(p, b, o.Offset)
	c.end(p, b, o)
}

// offRequest takes a batch off its request, because the batch has an outcome or will be retried.
func (c *Core) offRequest(sent Sent) {
	sent.Partition.InFlight--
	sent.Partition.urgentNow = sent.Partition.urgent
	sent.Partition.Part.SetReady(sent.Partition.Part.Settings.ReadyBytes(sent.Partition.InFlight))
	c.do.Release(sent.Batch)
}

// end resolves a batch and removes it.
func (c *Core) end(p *Partition, b *Batch, o recordbatch.Outcome) {
	p.drop(b)
	c.complete(p, b, o)
	c.dropBatch(b)
}

// complete resolves a batch. If the batch is on no request, its records must not be touched afterwards, because the callback
// worker releases them.
func (c *Core) complete(p *Partition, b *Batch, o recordbatch.Outcome) {
	c.open.remove(b)
	b.unqueue()
	if o.Failure != nil { // before Resolve: a caller that learns of the failure must not be able to add another record
		if c.Config.HaltOnFailure {
			c.halt(p, o.Failure)
		}
		c.failTransaction(o.Failure.Err)
	}
	c.do.Resolve(p, b, o)
	b.State = Ended
}

// lost handles a batch whose request got no response: the batch is retried under the same sequence. If any of the request was
// written, the log may have the batch.
func (c *Core) lost(sent Sent, written bool, err error) {
	if written {
		c.markUnresolved(sent)
	}
	c.retry(sent, err)
}

// retry marks a batch as waiting for another attempt, at its place in the list, and returns true. If the batch has used up
// Config.Retries or its partition has stopped, retry fails it.
func (c *Core) retry(sent Sent, err error) (waits bool) {
	p, b := sent.Partition, sent.Batch
	b.lastErr = err
	if c.Config.ShareRetries && c.Config.Retries > 0 && p.batches[0] == b {
		defer c.shareAttempt(slices.Clone(p.batches[1:]), err) // outcomes are reported in order
	}
	if c.exhausted(b) {
		c.fail(sent, err)
		return false
	}
	if c.stopped(p) { // an older batch failed for good while this one was in flight
		c.fail(sent, fmt.Errorf("%w: %w", c.stopError(p), err))
		return false
	}
	c.do.Retried(p, b, err)
	c.offRequest(sent)
	c.open.markWaiting(b)
	b.pauses++
	p.backoffUntil = c.now + c.pause(int(b.pauses))
	return true
}

// fail fails a batch that was refused or may not be retried.
func (c *Core) fail(sent Sent, err error) {
	c.offRequest(sent)
	c.failWaiting(sent.Partition, sent.Batch, err, "in flight")
}

// failWaiting fails a batch that is on no request.
func (c *Core) failWaiting(p *Partition, b *Batch, err error, where string) {
	if b.State == Fresh {
		p.Part.CloseBatch(b.Batch, p.Part.Settings.ReadyBytes(p.InFlight))
	}
	switch {
	case b.numbered && !b.unresolved:
		p.lacksForGood(b)
	case b.numbered:
		p.lacks(b.Sequence())
	case c.Config.Recorded && p.num != nil: // another process may have given these sequences to this batch
		p.num.End(false)
	}
	c.end(p, b, recordbatch.Outcome{Offset: -1, LogAppendTime: -1, Failure: c.failure(b, err, where, !b.unresolved)})
}

// failure describes why and where a batch failed.
func (c *Core) failure(b *Batch, err error, where string, notWritten bool) *recordbatch.Failure {
	return &recordbatch.Failure{Err: err, NotWritten: notWritten, Attempts: b.Attempts, Age: c.now - b.Created, Where: where}
}

// abandonedDone removes a batch whose failure was reported while it was in flight, for instance because its delivery timeout had
// passed. It is never sent again, whatever the response was.
func (c *Core) abandonedDone(sent Sent, accepted bool, a *Answer) {
	switch {
	case accepted:
		c.noteAck(sent.Partition, sent.Batch, a.Offset)
	case sent.Batch.numbered:
		sent.Partition.lacks(sent.Batch.Sequence())
	}
	sent.Partition.drop(sent.Batch)
	c.offRequest(sent)
	c.dropBatch(sent.Batch)
}

// noteAck records in the partition's numbering that a batch is in the log. If the batch has old records, the leader may forget
// its sequence at once, so the next batch must go alone too.
func (c *Core) noteAck(p *Partition, b *Batch, offset int64) {
	if !b.numbered || b.Epoch() != p.num.ID.Epoch {
		return
	}
	count := int32(b.Count())
	if offset >= 0 {
		offset += int64(count) - 1
	}
	known := p.num.LastAckedOffset
	if !p.num.Acked(count, recovery.LastSequence(b.Sequence(), count), offset, c.now) {
		c.do.Lost(p, recovery.Loss{From: offset - int64(count) + 1, To: known})
	}
	if b.Aged {
		p.num.LeaderChanged()
	}
}

// outOfOrder handles a response which says that the batch's sequence does not follow what the broker has.
func (c *Core) outOfOrder(sent Sent, err error) {
	p, b := sent.Partition, sent.Batch
	if !p.Topic.Config.Idempotent {
		c.fail(sent, err) // it has no sequence that could be out of order
		return
	}
	if b == p.unresolved.probe || p.batches[0] == b && (!p.gap || b.unresolved || c.Config.Recorded && p.precedesGap()) {
		c.misnumbered(sent, err)
		return
	}
	// Either an older batch is not in the log yet, and this one must wait for it; or the older one failed for good, and closeGap
	// will give this batch a new sequence. In both cases a backoff of its own would gain nothing.
	pause := p.backoffUntil
	c.retry(sent, err)
	p.backoffUntil = pause
}

// closeGap gives the partition's batches new sequences, in the next epoch, once that is safe: no batch is in flight, and no
// waiting batch may be in the log under its old sequence.
func (c *Core) closeGap(p *Partition) {
	if !p.gap || p.InFlight > 0 || p.hasUnresolved() || p.unresolved.proven != nil || c.Config.Recorded && p.precedesGap() {
		return
	}
	if c.transactional() {
		c.failTransaction(errGap)
		return
	}
	p.gap = false
	p.unresolved.probe = nil
	p.unresolved.Settle()
	for _, b := range p.batches {
		b.numbered, b.unresolved = false, false
	}
	switch leaves := p.num.Leaves() && p.num.ID.ID != c.id.ID; {
	case leaves && c.haveID:
		p.num.Renew(c.id)
	case leaves || !p.num.Bump():
		p.awaitsID = true
		c.askID()
	}
}

// halt stops the partition for good (Config.HaltOnFailure). It does not fail the waiting batches, because the caller is iterating
// over a list of batches. endPartitions does that.
func (c *Core) halt(p *Partition, f *recordbatch.Failure) {
	if p.halted {
		return
	}
	p.halted = true
	c.ending = append(c.ending, p)
	p.Part.Refuse(fmt.Errorf("%w: %w", ErrHalted, f.Err))
}

// endPartitions fails all batches that are on no request in partitions that have stopped for good.
func (c *Core) endPartitions() {
	for i := 0; i < len(c.ending); i++ { // the loop sees partitions that are added by failures
		if p := c.ending[i]; p.gone {
			c.endPartition(p, fmt.Errorf("partition %d is gone: %w", p.Part.Number, ErrPartitionGone))
		} else if c.stopped(p) {
			c.endPartition(p, c.stopError(p))
		} // otherwise the partition exists again
	}
	clear(c.ending)
	c.ending = c.ending[:0]
}

func (c *Core) endPartition(p *Partition, err error) {
	c.endProven(p, nil)
	for i := 0; i < len(p.batches); {
		b := p.batches[i]
		if !b.waits() {
			i++
			continue
		}
		if p.gone {
			b.unresolved = false // batches in the deleted topic's log are in no log now
		}
		c.failWaiting(p, b, err, "queue")
	}
	c.place(p)
}
