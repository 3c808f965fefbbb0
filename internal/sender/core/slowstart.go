package core

import (
	"time"

	"github.com/omnibus-kafka/omnibus/internal/recordbatch"
)

// A producer starts with two limits: few bytes in flight until responses have shown what the link carries, and one batch of each
// partition until that batch is acknowledged. With a distant broker, lifting each limit costs a round trip. The slow start, which
// is the time until a node's first few responses, lifts both in the same round trip:
//
//   - The few bytes are shared among the partitions, so that each gets its first acknowledgement.
//   - Requests that left together are awaited together. Otherwise the first response would spend all slots on small requests
//     for a few partitions, moments before the other responses allow large requests for all.

const (
	// slowStartResponses is the number of responses after which the slow start is over.
	slowStartResponses = 4
	// slowStartShares is the largest number of partitions that share a request of the slow start.
	slowStartShares = 16
)

// slowStart is the state of a node's slow start.
type slowStart struct {
	responses int  // responses so far, up to slowStartResponses
	shares    int  // among how many partitions the first bytes are divided; 0 until full batches compete for them
	awaited   bool // the last response was to a request of a slow start
}

// countResponse counts the response to a request.
func (o *slowStart) countResponse(r *Request) {
	o.responses = min(o.responses+1, slowStartResponses)
	o.awaited = o.shares > 0 && r.slowStart
}

// inSlowStart reports whether the node is in its slow start, is known to be far away, and takes only small requests.
func (c *Core) inSlowStart(n *Node) bool {
	isNew := n.slowStart.responses < slowStartResponses
	isDistant := max(n.RTT, n.pace.lastLatency) >= HighRTT
	return isNew && isDistant && c.isThrottledByInFlightLimit(n) && !n.inFlightLimit.saturated()
}

// sharesSlowStart reports whether the partition shares a slow start with others.
func (c *Core) sharesSlowStart(p *Partition) bool {
	return p.leader != nil && c.inSlowStart(p.leader) && len(p.Topic.partitions) > 1
}

// closeFirstBatch closes a partition's full first batch during the slow start. The batch would grow while it waits, and cutting copies it.
func (c *Core) closeFirstBatch(p *Partition) {
	if !c.sharesSlowStart(p) {
		return
	}
	if b := p.batches[0]; p.isBatchOpen(b) {
		p.Part.CloseBatch(b.Batch, p.Part.Settings.FullBatchBytes(1))
	}
}

// splitForSlowStart cuts a full batch of the slow start so that other partitions have room, and reports whether it did. A partition that
// has been acknowledged gives way only once others compete, or if its batch would take all the bytes.
// No batch is cut twice, nor the last one that a caller waits for, whose
// rest would take another round trip.
func (c *Core) splitForSlowStart(r *Request, p *Partition, b *Batch) bool {
	if !r.slowStart || p.reason != recordbatch.ReasonFull || b.Parent() != nil {
		return false
	}
	awaited := c.closing || b.id <= p.urgent
	if awaited && len(p.batches) == 1 {
		return false
	}

	n := r.Node
	shares := min(len(p.Topic.partitions), slowStartShares)
	acknowledged := c.inFlightMax(p) >= c.Config.InFlightMax
	crowdsOutNobody := n.slowStart.shares == 0 && b.Bytes() <= r.maxBytes
	if shares == 1 || (acknowledged && crowdsOutNobody) {
		return false
	}

	if alone := len(r.Batches) == 0 && n.ready.waiting <= 1 && n.inFlightRequests == 0; alone {
		return c.splitHead(p, b, inFlightBytesMin) // inFlightLimit.raiseToBandwidth needs that many bytes
	}
	n.slowStart.shares = shares
	return c.splitHead(p, b, r.maxBytes/shares)
}

// usedSlowStartShare reports whether the partition has had its share of the slow start: the head of a cut batch is in flight.
func (c *Core) usedSlowStartShare(p *Partition) bool {
	return p.InFlight > 0 && c.sharesSlowStart(p) && p.InFlight < len(p.batches) && p.batches[p.InFlight].Parent() != nil
}

// slowStartWaitDeadline returns until when a request of the slow start waits for the partitions that have not had their share, or 0. With a
// large batch.size, records without a key take milliseconds to reach each next partition, and the slots must last until then.
func (c *Core) slowStartWaitDeadline(n *Node) time.Duration {
	if n.inFlightRequests <= 1 || n.inFlightBatches+n.ready.waiting >= n.slowStart.shares || !c.inSlowStart(n) {
		return 0
	}
	return n.lastDrainAt + max(n.RTT, n.pace.lastLatency)/8
}

// slowStartUntil returns until when the next request waits for the other responses of the slow start, or 0.
func (n *Node) slowStartUntil() time.Duration {
	departed := n.pace.lastResponseAt - n.pace.lastLatency
	together := n.pace.lastLatency / 4
	if !n.slowStart.awaited || n.inFlightRequests == 0 || n.lastDrainAt > departed+together {
		return 0
	}
	return n.pace.lastResponseAt + together
}
