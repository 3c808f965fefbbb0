package core

import (
	"slices"
	"time"

	"github.com/omnibus-kafka/omnibus/internal/recordbatch"
)

// perPartitionBytes is the maximum that a partition takes in a request besides its batch.
const perPartitionBytes = 16

// perTopicBytes is the maximum that a topic takes in a request besides its partitions and its name.
const perTopicBytes = 24

// depart fills one request for the node and reports whether it did. The request gets batches of the ready partitions, in their
// order, then batches that would leave soon anyway. All its batches have the same acks, and it has one batch of each partition.
func (c *Core) depart(n *Node) bool {
	r := c.newRequest(n)
	r.window, r.departed, r.opening = c.requestBytes(n), c.now, c.opens(n)
	r.room = c.room(n)
	if c.transactional() {
		r.Wire.TransactionalID, r.Unverified = c.Config.TransactionalID, !c.transaction.verified
	}
	n.ready.serve(func(p *Partition) (served, last bool) {
		served = c.add(r, p, p.why)
		return served, r.full
	})
	if len(r.Batches) == 0 {
		c.dropRequest(r)
		return false
	}
	cramped := r.full && n.ready.waiting > 0
	c.sendAlong(r)
	r.filled = len(r.Batches)
	n.underway += r.filled
	n.lastDeparture = c.now
	for _, sent := range r.Batches {
		c.place(sent.Partition) // its next batch may be due as well, for the next request
	}
	n.departures = append(n.departures, r)
	r.last = cramped && n.slots(c.Config.InFlightMax) <= 0
	c.sendEncoded(n)
	return true
}

// add adds the partition's next batch to the request, and reports whether the partition's turn is over. The turn is not over if
// the batch must stay queued because its acks differ from the request's or because it does not fit.
func (c *Core) add(r *Request, p *Partition, why recordbatch.Reason) bool {
	b := p.next(c.inFlightMax(p))
	if b == nil {
		p.leader.dequeue(p)
		return true
	}
	if len(r.Batches) > 0 && r.acks != p.Topic.Config.Acks {
		return false
	}
	p.Part.CloseBatch(b.Batch, p.Part.Settings.ReadyBytes(p.InFlight+1))
	if c.cutToShare(r, p, b) || c.cutToFit(r, p, b) {
		b = p.next(c.inFlightMax(p))
	}
	if c.record(p, b) {
		p.leader.dequeue(p)
		return true
	}
	var before *Partition
	if last := len(r.Batches) - 1; last >= 0 {
		before = r.Batches[last].Partition
	}
	bytes := bytesOf(b, p, before)
	if len(r.Batches) > 0 && r.Bytes+bytes > r.room {
		// The batch is closed now and leaves with the next request. Looking for another one that still fits would close all the
		// others too.
		r.full = true
		p.leader.note(p, p.slot.ready())
		return false
	}
	p.leader.dequeue(p)
	r.acks = p.Topic.Config.Acks
	r.Bytes += bytes
	r.full = r.Bytes >= r.room
	r.Batches = append(r.Batches, Sent{Partition: p, Batch: b, number: p.Part.Number, ordinal: p.Topic.ordinal})
	c.leave(r, p, b, why)
	return true
}

// leave gives a batch its sequence and marks it as departing.
func (c *Core) leave(r *Request, p *Partition, b *Batch, why recordbatch.Reason) {
	b.Transactional = c.transactional()
	if p.Topic.Config.Idempotent {
		if !b.numbered {
			b.numbered = true
			id := p.num.ID
			b.Stamp(id.ID, id.Epoch, p.num.Next(int32(b.Count())))
		}
	} else {
		b.Stamp(recordbatch.NoProducerID, recordbatch.NoEpoch, recordbatch.NoSequence)
	}
	c.do.Departed(p, b, why)
	b.unqueue()
	b.State = Departing
	b.misfit = false
	b.outage = outage{}
	b.Attempts++
	b.Broker, b.sent = r.Node.ID, c.now
	b.Retain()
	p.InFlight++
	if p.Topic.Config.Codec != recordbatch.Uncompressed && !b.Encoded() {
		r.encoding++
		c.encoding++
		c.turn = r.Node.ordinal + 1
		c.do.Encode(r, b)
	}
}

// Encoded handles the event that a worker is done with one of the request's batches.
func (c *Core) Encoded(now time.Duration, r *Request) {
	c.now = now
	n := r.Node // read now, because r may end in sendEncoded
	r.encoding--
	c.encoding--
	c.sendEncoded(n)
	c.endFlushes()
	c.pumpAll() // a worker is free for any node, and batches that were taken back may have another leader by now
}

// sendEncoded sends the node's departures up to the first one that is still being encoded. No request passes another one, so the
// batches of a partition stay in order however long each takes to compress.
func (c *Core) sendEncoded(n *Node) {
	for len(n.departures) > 0 && n.departures[0].encoding == 0 {
		r := n.departures[0]
		n.departures = slices.Delete(n.departures, 0, 1)
		if n.link != linkUp {
			c.takeBack(r)
			continue
		}
		c.dropEnded(r)
		if c.stepBack(r); len(r.Batches) == 0 {
			c.dropRequest(r)
			continue
		}
		for _, sent := range r.Batches {
			sent.Batch.State = InFlight
		}
		n.unanswered++
		n.bytes += r.Bytes
		r.handed, r.behind = c.now, n.bytes
		if !c.do.Send(n, r) {
			n.unanswered--
			n.bytes -= r.Bytes
			n.link = linkClosing
			c.takeBack(r)
		}
		full := n.unanswered >= c.Config.InFlightMax
		n.leader.Saturate(full)
		if full {
			n.leader.Stall(c.now) // until there is a response
		}
	}
}

// takeBack undoes the departure of a request that was never handed to a connection.
func (c *Core) takeBack(r *Request) {
	c.dropEnded(r)
	for _, sent := range r.Batches {
		c.backToWaiting(sent)
	}
	for _, sent := range r.Batches {
		c.place(sent.Partition)
	}
	c.dropRequest(r)
}

// backToWaiting takes a batch off an unsent request and marks it as waiting. The batch is still at its place in the partition's
// list.
func (c *Core) backToWaiting(sent Sent) {
	sent.Batch.Attempts--
	c.open.markWaiting(sent.Batch)
	c.offRequest(sent)
	if c.stopped(sent.Partition) {
		c.failWaiting(sent.Partition, sent.Batch, c.stopError(sent.Partition), "queue")
	}
}

// dropEnded removes batches from an unsent request that have failed in the meantime. Their callers were told that the batches are
// not written, unless an earlier attempt was sent. So they must not be sent.
func (c *Core) dropEnded(r *Request) {
	r.Batches = slices.DeleteFunc(r.Batches, func(sent Sent) bool {
		if sent.Batch.State != Ended {
			return false
		}
		if f := sent.Batch.abandoned; f != nil {
			c.abandoned--
			c.do.Resolve(sent.Partition, sent.Batch, recordbatch.Outcome{Offset: -1, LogAppendTime: -1, Failure: f})
		}
		c.abandonedDone(sent, false, nil)
		c.place(sent.Partition)
		return true
	})
}

// stepBack removes two kinds of batches from an unsent request: those that would overtake an older batch, which was in flight
// when they departed and is now to be retried; and those with a sequence of a topic that was deleted and created again since.
func (c *Core) stepBack(r *Request) {
	r.Batches = slices.DeleteFunc(r.Batches, func(sent Sent) bool {
		back := sent.Partition.overtakes(sent.Batch) || sent.stale()
		if back {
			c.backToWaiting(sent)
			c.place(sent.Partition)
		}
		return back
	})
}
