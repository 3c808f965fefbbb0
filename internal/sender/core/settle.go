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

// unresolved is what is not known about a partition's sequences. Package recovery makes the decisions, and this file carries them
// out.
type unresolved struct {
	recovery.Case
	// probe is the batch that goes next although older batches wait. It is nil unless the stage is Confirming or Guessing.
	probe *Batch
	// proven is a batch that was acknowledged, with outcome, while older ones waited. So the older ones are in the log too, at
	// offsets above after. It is nil unless the leader is being asked for their offsets.
	proven  *Batch
	outcome recordbatch.Outcome
	after   int64
	afterBy int64 // the producer id that wrote the record at that offset
}

// markUnresolved records that the log may have a batch that was not acknowledged.
func (c *Core) markUnresolved(sent Sent) {
	p, b := sent.Partition, sent.Batch
	if b.numbered && p.num.Barred(b.Sequence()) {
		return
	}
	b.unresolved = !sent.stale()
	if b.numbered && !p.Topic.mute {
		c.endProven(p, nil)
		p.reopen()
	}
}

// reopen makes the partition ask its leader, again if it did so before. The partition must not have a proven batch.
func (p *Partition) reopen() { p.unresolved.probe = nil; p.unresolved.Reopen() }

// misnumbered handles a response which says that a sequence does not follow what the broker has, although it should.
func (c *Core) misnumbered(sent Sent, err error) {
	p := sent.Partition
	sent.Batch.misfit = true
	c.endProven(p, nil)
	guess := p.unresolved.probe != nil
	p.reopen()
	p.unresolved.Misnumbered()
	if !c.retry(sent, err) || !p.Topic.mute {
		return
	}
	open, _ := p.numbered()
	n := len(open.Spans)
	if guess {
		n = p.indexOf(sent.Batch) // batches before this one are left to try
	}
	c.carryOut(p, p.unresolved.Guess(n, open), nil)
}

// recovers takes the next step in settling the partition, and reports whether a batch of it may leave.
func (c *Core) recovers(p *Partition) bool {
	d := &p.unresolved
	switch {
	case d.probe != nil:
		return true
	case !d.Due() || p.InFlight > 0:
		return false
	case p.leader == nil: // whatever the backoff, because nothing else would request a leader
		c.wantLeader(p)
		return false
	case p.backoffUntil > c.now:
		return false
	}
	open, since := p.numbered()
	if len(open.Spans) == 0 {
		d.Settle()
		return true
	}
	d.Ask()
	// A batch that was refused is not recognized when it comes again. Only the log can prove that it is there.
	locate := d.proven != nil || d.Refused() && p.num.LastAckedOffset < 0 || slices.ContainsFunc(p.batches, (*Batch).wasRefused)
	c.do.Inquire(p.leader, p, d.Round, p.question(since, locate))
	return false
}

// numbered returns the sequences of the oldest batches, up to the first batch without one, and the earliest of their timestamps.
func (p *Partition) numbered() (open recovery.Open, sinceMillis int64) {
	for _, b := range p.batches {
		if !b.numbered {
			break
		}
		open.Spans = append(open.Spans, recovery.Span{First: b.Sequence(), Last: recovery.LastSequence(b.Sequence(), int32(b.Count()))})
		if len(open.Spans) == 1 || b.BaseTimestamp() < sinceMillis {
			sinceMillis = b.BaseTimestamp()
		}
	}
	open.Next, open.InDoubt = p.num.Peek(), p.hasUnresolved()
	return open, sinceMillis
}

// question returns the question to the partition's leader.
func (p *Partition) question(sinceMillis int64, locate bool) recovery.Question {
	q := recovery.Question{
		Topic: p.Topic.Name, TopicID: p.Topic.ID, Partition: p.Part.Number, LeaderEpoch: p.epoch, ID: p.num.ID,
		Acked: p.num.LastAcked, AckedOffset: p.num.LastAckedOffset, AckedBy: p.num.LastAckedBy, Floor: p.num.Floor, SinceMillis: sinceMillis, Locate: locate,
		Aged: len(p.batches) > 0 && p.batches[0].Aged,
	}
	if p.unresolved.proven != nil {
		q.Acked, q.AckedOffset, q.AckedBy = -1, p.unresolved.after, p.unresolved.afterBy
	} else if p.ackedBehindOldest() {
		q.AckedOffset = -1 // search by timestamp instead
	}
	return q
}

// ackedBehindOldest reports whether a batch after the oldest one was acknowledged. A new leader does that while the oldest batch
// is still on its way to the old one.
func (p *Partition) ackedBehindOldest() bool {
	if len(p.batches) == 0 || p.num.LastAcked < 0 {
		return false
	}
	b := p.batches[0]
	return b.numbered && b.Epoch() == p.num.ID.Epoch && recovery.SequenceAfter(p.num.LastAcked, b.Sequence())
}

// Inquired handles the answer to an Inquire.
func (c *Core) Inquired(now time.Duration, p *Partition, round uint64, e recovery.Evidence) {
	c.now = now
	if !p.unresolved.Expects(round) {
		return // the answer is from a former leader, or about batches that have an outcome now
	}
	if e.Loss != nil {
		c.do.Lost(p, *e.Loss)
		p.num.Truncated(e.Loss.From)
	}
	if e.Err != nil && len(p.batches) > 0 {
		p.batches[0].lastErr = fmt.Errorf("the partition's leader was asked what it has: %w", e.Err)
		if _, answered := errors.AsType[*kerr.Error](e.Err); !answered && p.leader != nil {
			c.inquiryFailed(p.leader, e.Err)
		}
	}
	p.Topic.mute = p.Topic.mute || e.Refused
	open, since := p.numbered()
	if c.Config.Recorded && e.Err == nil && p.overtaken(&e, open.Spans) {
		c.do.Interrupt(p, recovery.ErrOvertaken)
		return // the partition waits for good, because the producer ends
	}
	q := p.question(since, true)
	if step := p.unresolved.Learn(now, &q, &e, open); step.Do == recovery.AskWhere {
		c.do.Inquire(p.leader, p, p.unresolved.Round, q)
	} else {
		c.carryOut(p, step, &e)
	}
	c.endPartitions()
	c.place(p)
	c.pumpLeader(p)
	c.endFlushes()
}

// overtaken reports whether the leader has the records of the open batches in batches with other boundaries. Then another process
// with this producer id sent them.
func (p *Partition) overtaken(e *recovery.Evidence, open []recovery.Span) bool {
	last, _ := e.LastOf(p.num.ID.Epoch)
	if last < 0 || len(open) == 0 || recovery.SequenceAfter(open[0].First, last) {
		return false
	}
	at := slices.IndexFunc(open, func(s recovery.Span) bool { return s.Last == last })
	return at < 0 || p.batches[at].misfit // a leader recognizes its last batch, unless that one began at another record
}

// carryOut does what package recovery decided about a partition.
func (c *Core) carryOut(p *Partition, step recovery.Step, e *recovery.Evidence) {
	c.ackUpTo(p, step.Acked)
	if e != nil && !e.Remembered && e.Err == nil {
		p.num.LeaderChanged() // then nothing else may be in flight beside the next batch
	}
	if step.Follows {
		p.findGap(step.At)
	}
	switch step.Do {
	case recovery.AskAgain:
		c.do.Refresh(p.Topic.Name)
		p.backoffUntil = max(step.Until, c.now+c.pause(1+step.Tries))
	case recovery.SendAt:
		p.backoffUntil = c.now // no backoff, because there are no more guesses than batches
		p.unresolved.probe = p.batches[step.At]
	case recovery.Renumber:
		c.renumber(p)
	case recovery.GiveUp:
		c.endUnresolved(p)
	case recovery.Locate:
		c.endProven(p, e)
	case recovery.GoOn:
		c.settleRefusal(p, e)
	}
}

// renumber gives all batches of the partition new sequences, in the next epoch. None of them is in the log.
func (c *Core) renumber(p *Partition) {
	p.lacks(p.sequenceAt(0))
	for _, b := range p.batches {
		b.unresolved = false
	}
	c.closeGap(p)
}

// proves reports whether the acknowledgement of b proves that the waiting batches before it are in the log.
func (p *Partition) proves(b *Batch) bool {
	oldest := p.batches[0]
	return oldest != b && b.numbered && oldest.numbered && oldest.waits() && oldest.unresolved
}

// confirmed handles the acknowledgement of a batch that proves the ones before it. They are acknowledged once the leader has
// returned their offsets, or at once if this client may not read the topic.
func (c *Core) confirmed(p *Partition, b *Batch, o recordbatch.Outcome) {
	c.endProven(p, nil) // a second proof ends what the first one left open
	c.open.markWaiting(b)
	p.unresolved.probe = nil
	p.unresolved.Proven()
	p.unresolved.proven, p.unresolved.outcome, p.unresolved.after, p.unresolved.afterBy = b, o, p.num.LastAckedOffset, p.num.LastAckedBy
	c.noteAck(p, b, o.Offset)
	p.backoffUntil = 0
	if p.Topic.mute || p.batches[0] == b {
		c.endProven(p, nil)
	}
}

// endProven acknowledges the proven batch, if there is one, and the batches before it. Their offsets are those in found. If found
// is nil, the offsets are -1, and the batches count as acknowledged if there is room for them before the proven one.
func (c *Core) endProven(p *Partition, found *recovery.Evidence) {
	proven, outcome := p.unresolved.proven, p.unresolved.outcome
	if proven == nil {
		return
	}
	room := outcome.Offset - p.unresolved.after - 1
	for _, b := range p.batches[:p.indexOf(proven)] {
		room -= int64(b.Count())
	}
	p.unresolved.proven = nil
	p.unresolved.Settle()
	for p.batches[0] != proven {
		b, offset := p.batches[0], int64(-1)
		if found != nil && found.Read {
			if offset = found.OffsetOf(b.Epoch(), b.Sequence()); offset < 0 {
				c.skipped(p, b)
				continue
			}
		} else if room < 0 && outcome.Offset >= 0 {
			c.skipped(p, b)
			continue
		}
		c.end(p, b, recordbatch.Outcome{Offset: offset, LogAppendTime: -1})
	}
	c.end(p, proven, outcome)
}

// ackUpTo resolves the oldest batches by their offsets in the log. An offset of -1 means that the log does not have the batch.
func (c *Core) ackUpTo(p *Partition, offsets []int64) {
	for _, offset := range offsets {
		b := p.batches[0]
		if offset < 0 {
			c.skipped(p, b)
			continue
		}
		c.noteAck(p, b, offset)
		c.end(p, b, recordbatch.Outcome{Offset: offset, LogAppendTime: -1})
	}
}

// skipped fails a batch that the log does not have although it has a later one. The batch may have been deleted. Or it was never
// there: a leader that forgot the producer accepts any sequence, even if it refused the preceding ones a moment ago. The batch
// cannot be sent after the later one, so it stays in doubt.
func (c *Core) skipped(p *Partition, b *Batch) {
	c.failWaiting(p, b, ErrInDoubt, "in flight")
}

// endUnresolved fails all batches of a partition that have a sequence, because the broker's state of the partition cannot be
// reconciled with ours.
func (c *Core) endUnresolved(p *Partition) {
	for len(p.batches) > 0 && p.batches[0].numbered {
		c.failWaiting(p, p.batches[0], ErrInDoubt, "in flight")
	}
}
