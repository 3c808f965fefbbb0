package core

import (
	"time"

	"github.com/omnibus-kafka/omnibus/internal/recordbatch"
)

// A producer starts with two limits: few bytes in flight until responses have shown what the line carries, and one batch of each
// partition until that batch is acknowledged. With a distant broker, lifting each limit costs a round trip. The opening, which
// is the time until a node's first few responses, lifts both in the same round trip:
//
//   - The few bytes are shared among the partitions, so that each gets its first acknowledgement.
//   - Requests that left together are awaited together. Otherwise the first response would spend all slots on small requests
//     for a few partitions, moments before the other responses allow large requests for all.

const (
	// openingAnswers is the number of responses after which the opening is over.
	openingAnswers = 4
	// openingShares is the largest number of partitions that share a request of the opening.
	openingShares = 16
)

// opening is the state of a node's opening.
type opening struct {
	answers int  // responses so far, up to openingAnswers
	shares  int  // among how many partitions the first bytes are divided; 0 until full batches compete for them
	awaited bool // the last response was to a request of a shared opening
}

// answered counts the response to a request.
func (o *opening) answered(r *Request) {
	o.answers = min(o.answers+1, openingAnswers)
	o.awaited = o.shares > 0 && r.opening
}

// opens reports whether the node is in its opening, is known to be far away, and takes only small requests.
func (c *Core) opens(n *Node) bool {
	return n.opening.answers < openingAnswers && max(n.Way, n.window.took) >= FarAway && c.cramped(n) && !n.flight.full()
}

// shares reports whether the partition shares an opening with others.
func (c *Core) shares(p *Partition) bool {
	return p.leader != nil && c.opens(p.leader) && len(p.Topic.partitions) > 1
}

// keepSmall closes a partition's full first batch during the opening. The batch would grow while it waits, and cutting copies it.
func (c *Core) keepSmall(p *Partition) {
	if !c.shares(p) {
		return
	}
	if b := p.batches[0]; p.open(b) {
		p.Part.CloseBatch(b.Batch, p.Part.Settings.ReadyBytes(1))
	}
}

// cutToShare cuts a full batch of the opening so that other partitions have room, and reports whether it did. A partition that
// has been acknowledged gives way only once others compete, or if its batch would take all the bytes.
// No batch is cut twice, nor the last one that a caller waits for, whose
// rest would take another round trip.
func (c *Core) cutToShare(r *Request, p *Partition, b *Batch) bool {
	if !r.opening || p.why != recordbatch.ReasonFull || b.Whole() != nil || len(p.batches) == 1 && (c.closing || b.id <= p.urgent) {
		return false
	}
	n, shares := r.Node, min(len(p.Topic.partitions), openingShares)
	if fresh := c.inFlightMax(p) < c.Config.InFlightMax; shares == 1 || !fresh && n.opening.shares == 0 && b.Bytes() <= r.room {
		return false
	}
	if alone := len(r.Batches) == 0 && n.ready.waiting <= 1 && n.unanswered == 0; alone {
		return c.cutHead(p, b, flightMin) // flight.leap needs that many bytes
	}
	n.opening.shares = shares
	return c.cutHead(p, b, r.room/shares)
}

// headInFlight reports whether the partition has had its share of the opening: the head of a cut batch is in flight.
func (c *Core) headInFlight(p *Partition) bool {
	return p.InFlight > 0 && c.shares(p) && p.InFlight < len(p.batches) && p.batches[p.InFlight].Whole() != nil
}

// sharesUntil returns until when a request of the opening waits for the partitions that have not had their share, or 0. With a
// large batch.size, records without a key take milliseconds to reach each next partition, and the slots must last until then.
func (c *Core) sharesUntil(n *Node) time.Duration {
	if n.unanswered < busyRequests || n.underway+n.ready.waiting >= n.opening.shares || !c.opens(n) {
		return 0
	}
	return n.lastDeparture + max(n.Way, n.window.took)/8
}

// openingUntil returns until when the next request waits for the other responses of the opening, or 0.
func (n *Node) openingUntil() time.Duration {
	w := &n.window
	departed, together := w.answered-w.took, w.took/4
	if !n.opening.awaited || n.unanswered == 0 || n.lastDeparture > departed+together {
		return 0
	}
	return w.answered + together
}
