package core

import (
	"cmp"
	"time"

	"github.com/omnibus-kafka/omnibus/internal/idempotence"
	"github.com/omnibus-kafka/omnibus/internal/recordbatch"
)

// When a batch leaves is decided by these functions, in this order:
//
//	nextSend           may the partition send at all? It needs a producer id, a leader, no doubts, and a slot for one more batch
//	readiness          why, and when: a retry, its size, the closing producer, a caller who waits, its linger
//	nextRequestTime         has the broker so much to do that the request should wait and grow? See also slowstart.go
//	piggyback          which other batches would leave soon anyway, and go with it?
//
// linger.ms counts from a batch's first record. batch.size is applied while records are appended, which sets Batch.Full. That
// size grows fourfold with each of the partition's batches in flight: PartitionConfig.FullBatchBytes in internal/accumulator/partition.go.

// nextSend returns whether a batch of the partition is to leave, why and when. If a producer id, a leader, or the leader's
// response about batches in doubt is missing, nextSend requests it.
func (c *Core) nextSend(p *Partition) (why recordbatch.SendReason, due time.Duration, leaves bool) {
	if p.gone && p.hasWaiting() {
		c.stoppedPartitions = append(c.stoppedPartitions, p)
	}
	if len(p.batches) == 0 || p.halted || p.gone || p.checkpointing || p.nextConn != nil || !c.ensureSequences(p) {
		return recordbatch.ReasonNone, 0, false
	}
	if !p.gap && p.seq != nil && p.seq.NearOverflow() {
		p.markSequenceGap(p.seq.PeekSequence())
	}
	c.closeSequenceGap(p)
	if p.unresolved.Stage != idempotence.Settled && !c.advanceRecovery(p) {
		return recordbatch.ReasonRetry, p.backoffUntil, p.unresolved.NeedsQuery() && p.InFlight == 0 && p.backoffUntil > c.now && p.leader != nil
	}
	b := p.nextBatch(c.inFlightMax(p))
	if b == nil || (p.gap && p.InFlight > 0) { // otherwise the batch would not follow what the broker has
		return recordbatch.ReasonNone, 0, false
	}
	if c.usedSlowStartShare(p) {
		return recordbatch.ReasonNone, 0, false
	}
	if p.awaitsID {
		c.requestProducerID()
		return recordbatch.ReasonNone, 0, false
	}
	if p.leader == nil {
		c.requestLeaderMetadata(p)
		return recordbatch.ReasonNone, 0, false
	}
	why, due = c.sendReasonAndTime(p, b)
	return why, due, true
}

// inFlightMax returns how many batches of the partition may be in flight now.
func (c *Core) inFlightMax(p *Partition) int {
	if p.Topic.Config.Idempotent && (p.unresolved.Stage != idempotence.Settled || !c.transaction.verified && p.seq.MustSendAlone(c.now)) {
		return 1
	}
	return cmp.Or(c.Config.PartitionInFlightMax, c.Config.InFlightMax)
}

// sendReasonAndTime returns why and when the partition's next batch leaves.
func (c *Core) sendReasonAndTime(p *Partition, b *Batch) (recordbatch.SendReason, time.Duration) {
	switch {
	case b.Attempts > 0 && p.backoffUntil > c.now:
		return recordbatch.ReasonRetry, p.backoffUntil
	case b.Attempts > 0:
		return recordbatch.ReasonRetry, c.now
	case !p.isBatchOpen(b) || b.Full.Load():
		return recordbatch.ReasonFull, c.now
	case c.closing:
		return recordbatch.ReasonClose, c.now
	case b.id <= p.urgent && (p.InFlight == 0 || b.id <= p.urgentNow): // only those up to urgentNow need not wait
		return p.urgentReason, c.now
	}
	return recordbatch.ReasonLinger, b.Created + p.Topic.Config.Linger
}

// backpressurePause is how long the next request waits at most because of the batches in flight. With five requests in flight,
// five pauses are 20 ms, so where a response takes that long, all five are in use again.
const backpressurePause = 4 * time.Millisecond

// busyRequests is the number of requests that keep a broker busy. A broker works on one request of a connection at a time, and
// has the next one buffered when that is done. A third one would only wait there, where no record can join it any more.
const busyRequests = 2

// nextRequestTime returns until when the next request to a node waits, or 0 if nothing holds it back. The time may have passed.
func (c *Core) nextRequestTime(n *Node) time.Duration {
	return max(c.backpressureUntil(n), c.slowStartWaitDeadline(n), n.slowStartUntil())
}

// backpressureUntil returns until when the next request to a node with ready partitions waits, or 0 if it does not. The cost of
// batches and requests is in their number, not in their bytes, for the broker as for the client. Batches that wait become larger,
// not more.
func (c *Core) backpressureUntil(n *Node) time.Duration {
	fillsRequest := n.fullPartitions*c.requestBytesMin() >= c.requestBytes(n) && !c.inSlowStart(n) // then waiting would gain nothing
	busy := n.inFlightRequests+len(n.encodingRequests) >= busyRequests && !fillsRequest
	switch {
	case c.Config.BackpressureBatches == 0 || !busy && n.inFlightBatches < c.Config.BackpressureBatches:
		return 0
	case !c.hasWindowGrown(n):
		return n.lastDrainAt + backpressurePause
	case c.memoryPressure, c.closing, len(c.open.waiters) > 0: // callers are blocked, so no records come in the meantime
		return 0
	}
	// A node with a wide window is far away and needs all its slots for the data. So that no slot is spent on a few records, a
	// request waits for a tenth of a response's time (with five slots). The request for the last slot waits from the response
	// that freed the slot.
	since := n.lastDrainAt
	if n.freeRequestSlots(c.Config.InFlightMax) == 1 {
		since = max(since, n.window.lastResponseAt)
	}
	return since + n.window.lastLatency/time.Duration(2*c.Config.InFlightMax)
}

// smallRequestBatches is the number of batches that together cost about as much as a request does.
const smallRequestBatches = 64

// addLingeringBatches adds batches of lingering partitions to the request if they would leave soon anyway. A request of their own
// would cost more than the few records that they might still get are worth. Soon is within a quarter of their linger. For a small
// request that leaves because a linger is over, it is within that linger: at a steady rate, a broker gets one request for each.
func (c *Core) addLingeringBatches(r *Request) {
	n := r.Node
	var lingered time.Duration
	if first := r.Batches[0].Partition; first.reason == recordbatch.ReasonLinger {
		lingered = first.Topic.Config.Linger
	}
	soon := func(p *Partition) bool {
		within := p.Topic.Config.Linger / 4
		if len(r.Batches)+n.lingering.waiting <= smallRequestBatches && r.Bytes < r.maxBytes/2 {
			within = max(within, lingered)
		}
		return p.reason == recordbatch.ReasonLinger && (p.slot.due <= c.now+within || c.memoryPressure && c.hasWindowGrown(n))
	}
	for p := n.lingering.first(); p != nil && !r.full && soon(p); p = n.lingering.first() {
		if !c.addToRequest(r, p, recordbatch.ReasonPiggyback) {
			c.requeuePartition(p) // its batch may be closed now, so it does not linger any more
			return
		}
	}
}
