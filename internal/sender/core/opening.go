package core

import "time"

// Little may be in flight until the first responses have shown what a line carries, and a fresh partition may have only one batch
// in flight until its first ack. With a distant broker each of these steps costs a round trip. So the first round trip, the
// opening, serves both at once:
//
//   - Its few bytes are shared among the fresh partitions, so that all of them are acknowledged once.
//   - Requests that left together are awaited together. Otherwise the first response would spend all slots on small requests
//     for a few partitions, moments before the other responses allow large requests for all.

// openingShares is the largest number of partitions that share a request of the opening.
const openingShares = 16

// opening reports whether the node is known to be far away, and may have less in flight than fills a usual request.
func (c *Core) opening(n *Node) bool {
	return max(n.Way, n.window.took) >= FarAway && n.batchMost() < c.requestBytesMin()/8 && !n.flight.full()
}

// keepSmall closes a partition's full first batch during the opening. The batch would grow while it waits, and cutting copies it.
func (c *Core) keepSmall(p *Partition) {
	if b := p.batches[0]; p.open(b) && len(p.Topic.partitions) > 1 && c.opening(p.leader) {
		p.Part.CloseBatch(b.Batch, p.Part.Settings.ReadyBytes(1))
	}
}

// cutToShare cuts a batch of the opening so that other partitions have room, and reports whether it did. A partition that is not
// fresh gives way only if fresh ones have shown that they compete.
func (c *Core) cutToShare(r *Request, p *Partition, b *Batch) bool {
	if !r.opening {
		return false
	}
	n, shares := r.Node, min(len(p.Topic.partitions), openingShares)
	if fresh := c.inFlightMax(p) < c.Config.InFlightMax; shares == 1 || !fresh && !n.window.shared {
		return false
	}
	if alone := len(r.Batches) == 0 && n.ready.waiting <= 1 && n.unanswered == 0; alone {
		return c.cutHead(p, b, flightMin) // enough to tell the line's width by
	}
	n.window.shared = true
	return c.cutHead(p, b, r.room/shares)
}

// openingUntil returns until when the next request waits for the other responses of the opening, or 0.
func (n *Node) openingUntil() time.Duration {
	w := &n.window
	together := w.took / 16
	if !w.opened || n.unanswered == 0 || n.lastDeparture > w.answered-w.took+together {
		return 0
	}
	return w.answered + together
}
