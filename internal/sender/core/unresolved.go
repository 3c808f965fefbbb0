package core

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/omnibus-kafka/omnibus/internal/idempotence"
	"github.com/omnibus-kafka/omnibus/internal/recordbatch"
)

// unresolvedSequences is what is not known about a partition's sequences. Package idempotence makes the decisions, and this file carries them
// out.
type unresolvedSequences struct {
	idempotence.InDoubtResolver
	// probe is the batch that goes next although older batches wait. It is nil unless the stage is Confirming or Guessing.
	probe *Batch
	// proven is a batch that was acknowledged, with outcome, while older ones waited. So the older ones are in the log too, at
	// offsets above after. It is nil unless the leader is being asked for their offsets.
	proven          *Batch
	outcome         recordbatch.Outcome
	after           int64
	afterProducerID int64 // the producer id that wrote the record at that offset
	overtaken       bool  // that record follows the oldest batch: see hasAckAfterOldest
}

// markUnresolved records that the log may have a batch that was not acknowledged.
func (c *Core) markUnresolved(sent RequestBatch) {
	p, b := sent.Partition, sent.Batch
	if b.hasSequence && p.seq.IsAfterGap(b.Sequence()) {
		return
	}
	b.unresolved = !sent.isForDeletedTopic()
	if b.hasSequence && !p.Topic.describeDenied {
		c.ackImpliedBatches(p, nil)
		p.markNeedsLeaderQuery()
	}
}

// cannotAsk reports whether the partition's batches are being resolved without the leader's state.
func (p *Partition) cannotAsk() bool {
	return p.Topic.describeDenied || p.unresolved.Stage == idempotence.Guessing
}

// markNeedsLeaderQuery makes the partition ask its leader, again if it did so before. The partition must not have a proven batch.
func (p *Partition) markNeedsLeaderQuery() { p.unresolved.probe = nil; p.unresolved.MarkInDoubt() }

// handleUnexpectedSequence handles a response which says that a sequence does not follow what the broker has, although it should.
func (c *Core) handleUnexpectedSequence(sent RequestBatch, err error) {
	p := sent.Partition
	sent.Batch.outOfOrder = true
	c.ackImpliedBatches(p, nil)
	guess := p.unresolved.probe != nil
	cannotAsk := p.cannotAsk()
	p.markNeedsLeaderQuery()
	p.unresolved.MarkOutOfOrder()
	if !c.retryBatch(sent, err) || !cannotAsk {
		return
	}

	open, _ := p.unresolvedSequenceRanges()
	n := len(open.Spans)
	if guess {
		n = p.indexOf(sent.Batch) // batches before this one are left to try
	}
	c.applyRecoveryStep(p, p.unresolved.StepWithoutLeaderState(n, open), nil)
}

// advanceRecovery takes the next step in settling the partition, and reports whether a batch of it may leave.
func (c *Core) advanceRecovery(p *Partition) bool {
	d := &p.unresolved
	switch {
	case d.probe != nil:
		return true
	case !d.NeedsQuery() || p.InFlight > 0:
		return false
	case p.leader == nil: // whatever the backoff, because nothing else would request a leader
		c.requestLeaderMetadata(p)
		return false
	case p.backoffUntil > c.now:
		return false
	}

	open, since := p.unresolvedSequenceRanges()
	if len(open.Spans) == 0 {
		d.MarkResolved()
		return true
	}

	d.MarkQueried()
	// A batch that was rejected is not recognized when it comes again. Only the log can prove that it is there.
	rejected := slices.ContainsFunc(p.batches, (*Batch).wasRejected)
	outOfOrderBeforeAnyAck := d.SawOutOfOrder() && p.seq.LastAckedOffset < 0
	locate := rejected || d.proven != nil || d.SawSequenceGap() || outOfOrderBeforeAnyAck
	c.effects.QueryLeader(p.leader, p, d.Round, p.stateQuery(since, locate))
	return false
}

// unresolvedSequenceRanges returns the sequences of the oldest batches, up to the first batch without one, and the earliest of their timestamps.
func (p *Partition) unresolvedSequenceRanges() (open idempotence.UnresolvedBatches, sinceMillis int64) {
	for _, b := range p.batches {
		if !b.hasSequence {
			break
		}
		open.Spans = append(open.Spans, idempotence.SequenceRange{First: b.Sequence(), Last: idempotence.LastSequence(b.Sequence(), int32(b.Count()))})
		if len(open.Spans) == 1 || b.BaseTimestamp() < sinceMillis {
			sinceMillis = b.BaseTimestamp()
		}
	}
	open.Next = p.seq.PeekSequence()
	open.InDoubt = p.hasUnresolved()
	return open, sinceMillis
}

// stateQuery returns the query to the partition's leader.
func (p *Partition) stateQuery(sinceMillis int64, locate bool) idempotence.StateQuery {
	q := idempotence.StateQuery{
		Topic: p.Topic.Name, TopicID: p.Topic.ID, Partition: p.Part.Number, LeaderEpoch: p.epoch, ID: p.seq.ID,
		Acked: p.seq.LastAcked, AckedOffset: p.seq.LastAckedOffset, AckedBy: p.seq.LastAckedBy, Floor: p.seq.Floor, SinceMillis: sinceMillis, Locate: locate,
		Aged: len(p.batches) > 0 && p.batches[0].MayExpireProducerID,
	}

	overtaken := p.hasAckAfterOldest()
	if p.unresolved.proven != nil {
		q.Acked = -1
		q.AckedOffset = p.unresolved.after
		q.AckedBy = p.unresolved.afterProducerID
		overtaken = p.unresolved.overtaken
	}

	if overtaken {
		q.AckedOffset = -1 // search by timestamp instead
	}
	return q
}

// hasAckAfterOldest reports whether a batch after the oldest one was acknowledged. A new leader does that while the oldest batch
// is still on its way to the old one.
func (p *Partition) hasAckAfterOldest() bool {
	if len(p.batches) == 0 || p.seq.LastAcked < 0 {
		return false
	}
	b := p.batches[0]
	return b.hasSequence && b.Epoch() == p.seq.ID.Epoch && idempotence.SequenceAfter(p.seq.LastAcked, b.Sequence())
}

// HandleLeaderState handles the response to an QueryLeader.
func (c *Core) HandleLeaderState(now time.Duration, p *Partition, round uint64, e idempotence.LeaderState) {
	c.now = now
	if !p.unresolved.ExpectsRound(round) {
		return // the response is from a former leader, or about batches that have an outcome now
	}

	if e.Loss != nil {
		c.reportLoss(p, *e.Loss, p.acks)
		p.seq.MarkTruncated(e.Loss.From)
	}
	if e.Err != nil && len(p.batches) > 0 {
		if b := p.batches[0]; !b.wasRejected() { // the rejection stays its error
			b.lastErr = fmt.Errorf("querying the leader's producer state: %w", e.Err)
		}
		if _, answered := errors.AsType[*kerr.Error](e.Err); !answered && p.leader != nil {
			c.onQueryFailed(p.leader, e.Err)
		}
	}

	p.Topic.describeDenied = p.Topic.describeDenied || e.Denied
	if p.unresolved.KeepsFailing(e.Err) && c.mayResendUnasked(p) {
		if p.leader.state == connUp {
			e = idempotence.LeaderState{Denied: true} // for these batches only
		} else {
			c.ensureConnected(p.leader) // a broker that is down is asked again when it is back
		}
	}

	open, since := p.unresolvedSequenceRanges()
	if c.Config.CheckpointEpochs && e.Err == nil && p.writtenByOtherProcess(&e, open.Spans) {
		c.effects.Interrupt(p, idempotence.ErrLateRequests)
		return // the partition waits permanently, because the producer ends
	}

	q := p.stateQuery(since, true)
	if step := p.unresolved.NextStep(now, &q, &e, open); step.Action == idempotence.QueryOffsets {
		c.effects.QueryLeader(p.leader, p, p.unresolved.Round, q)
	} else {
		c.applyRecoveryStep(p, step, &e)
	}

	c.failStoppedPartitions()
	c.requeuePartition(p)
	c.maybeSendToLeader(p)
	c.completeFlushes()
}

// producerMemoryMin is how long every leader is assumed to remember a producer after a batch with recent timestamps.
const producerMemoryMin = 30 * time.Minute

// mayResendUnasked reports whether the leader's checks of sequences suffice to keep the partition's batches from being written twice.
// They do not if it may have forgotten the producer, or if an earlier process may have sent the records.
func (c *Core) mayResendUnasked(p *Partition) bool {
	return !c.Config.CheckpointEpochs && p.leader != nil && !slices.ContainsFunc(p.batches, func(b *Batch) bool {
		return b.hasSequence && (b.MayExpireProducerID || c.now-b.Created > producerMemoryMin)
	})
}

// writtenByOtherProcess reports whether the leader has the records of the open batches in batches with other boundaries. Then another process
// with this producer id sent them.
func (p *Partition) writtenByOtherProcess(e *idempotence.LeaderState, open []idempotence.SequenceRange) bool {
	last, _ := e.LastSequence(p.seq.ID.Epoch)
	if last < 0 || len(open) == 0 || idempotence.SequenceAfter(open[0].First, last) {
		return false
	}
	at := slices.IndexFunc(open, func(s idempotence.SequenceRange) bool { return s.Last == last })
	return at < 0 || p.batches[at].outOfOrder // a leader recognizes its last batch, unless that one began at another record
}

// applyRecoveryStep does what package idempotence decided about a partition.
func (c *Core) applyRecoveryStep(p *Partition, step idempotence.Step, e *idempotence.LeaderState) {
	c.ackUpTo(p, step.Acked)
	if e != nil && !e.KnowsProducer && e.Err == nil {
		p.seq.OnLeaderChange() // then nothing else may be in flight beside the next batch
	}

	if step.Follows {
		p.findSequenceGap(step.At)
	}
	switch step.Action {
	case idempotence.RetryQuery:
		c.effects.RefreshMetadata(p.Topic.Name)
		p.backoffUntil = max(step.Until, c.now+c.backoff(1+step.Tries))
	case idempotence.ResendAt:
		p.backoffUntil = c.now // no backoff, because there are no more guesses than batches
		p.unresolved.probe = p.batches[step.At]
		if b := p.unresolved.probe; e != nil && e.Denied && b.outOfOrder { // the guesses begin anew, as after each split
			p.backoffUntil += c.backoff(int(b.backoffs))
		}
	case idempotence.Resequence:
		c.resequence(p)
	case idempotence.GiveUp:
		c.failUnresolved(p)
	case idempotence.Locate:
		c.ackImpliedBatches(p, e)
	case idempotence.Continue:
		c.resolveRejection(p, e)
	}
}

// resequence gives all batches of the partition new sequences, in the next epoch. None of them is in the log.
func (c *Core) resequence(p *Partition) {
	p.markSequenceGap(p.sequenceAt(0))
	for _, b := range p.batches {
		b.unresolved = false
	}
	c.closeSequenceGap(p)
}

// ackImpliesOlderWritten reports whether the acknowledgement of b proves that the waiting batches before it are in the log.
func (p *Partition) ackImpliesOlderWritten(b *Batch) bool {
	oldest := p.batches[0]
	return oldest != b && b.hasSequence && oldest.hasSequence && oldest.isWaiting() && oldest.unresolved
}

// handleAckImplyingOlder handles the acknowledgement of a batch that proves the ones before it. They are acknowledged once the leader has
// returned their offsets, or at once if this client may not read the topic.
func (c *Core) handleAckImplyingOlder(p *Partition, b *Batch, o recordbatch.Outcome) {
	c.ackImpliedBatches(p, nil) // a second proof ends what the first one left open
	c.open.markWaiting(b)
	p.unresolved.probe = nil
	p.unresolved.MarkProvenInLog()
	p.unresolved.proven = b
	p.unresolved.outcome = o
	p.unresolved.after = p.seq.LastAckedOffset
	p.unresolved.afterProducerID = p.seq.LastAckedBy
	p.unresolved.overtaken = p.hasAckAfterOldest()
	c.recordAck(p, b, o.Offset)
	p.backoffUntil = 0
	if p.Topic.describeDenied || p.batches[0] == b {
		c.ackImpliedBatches(p, nil)
	}
}

// ackImpliedBatches acknowledges the proven batch, if there is one, and the batches before it. Their offsets are those in found. If found
// is nil, the offsets are -1, and the batches count as acknowledged if there is room for them before the proven one.
func (c *Core) ackImpliedBatches(p *Partition, found *idempotence.LeaderState) {
	proven := p.unresolved.proven
	outcome := p.unresolved.outcome
	if proven == nil {
		return
	}

	room := outcome.Offset - p.unresolved.after - 1
	for _, b := range p.batches[:p.indexOf(proven)] {
		room -= int64(b.Count())
	}
	p.unresolved.proven = nil
	p.unresolved.MarkResolved()
	for p.batches[0] != proven {
		b := p.batches[0]
		offset := int64(-1)
		if found != nil && found.Scanned {
			offset = found.OffsetOf(b.Epoch(), b.Sequence())
			if offset < 0 {
				c.failBatchMissingFromLog(p, b)
				continue
			}
		} else if room < 0 && outcome.Offset >= 0 {
			c.failBatchMissingFromLog(p, b)
			continue
		}
		c.finishBatch(p, b, recordbatch.Outcome{Offset: offset, LogAppendTime: -1})
	}
	c.finishBatch(p, proven, outcome)
}

// ackUpTo resolves the oldest batches by their offsets in the log. An offset of -1 means that the log does not have the batch.
func (c *Core) ackUpTo(p *Partition, offsets []int64) {
	for _, offset := range offsets {
		b := p.batches[0]
		if offset < 0 {
			c.failBatchMissingFromLog(p, b)
			continue
		}
		c.recordAck(p, b, offset)
		c.finishBatch(p, b, recordbatch.Outcome{Offset: offset, LogAppendTime: -1})
	}
}

// failBatchMissingFromLog fails a batch that the log does not have although it has a later one. The batch may have been deleted. Or it was never
// there: a leader that forgot the producer accepts any sequence, even if it rejected the preceding ones a moment ago. The batch
// cannot be sent after the later one, so it stays in doubt.
func (c *Core) failBatchMissingFromLog(p *Partition, b *Batch) {
	c.failQueuedBatch(p, b, ErrInDoubt, "in flight")
}

// failUnresolved fails all batches of a partition that have a sequence, because the broker's state of the partition cannot be
// reconciled with ours.
func (c *Core) failUnresolved(p *Partition) {
	for len(p.batches) > 0 && p.batches[0].hasSequence {
		c.failQueuedBatch(p, p.batches[0], ErrInDoubt, "in flight")
	}
}
