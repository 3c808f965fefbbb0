package core

import (
	"errors"
	"fmt"
	"time"

	"github.com/omnibus-kafka/omnibus/internal/broker"
	"github.com/omnibus-kafka/omnibus/internal/recovery"
)

// attemptEvery is the minimum time between two failures to connect that count as attempts. Connections are tried more often, but
// a few retries must last until the partitions have another leader.
const attemptEvery = time.Second / 2

// exhausted reports whether the batch has had all attempts that Config.Retries allows.
func (c *Core) exhausted(b *Batch) bool {
	return c.Config.Retries >= 0 && b.Attempts+int(b.refused) > c.Config.Retries
}

// unreachable counts a failed attempt for all batches that wait for the node, because no connection could be made.
func (c *Core) unreachable(n *Node, err error) {
	c.countAttempt(&n.countedAt, fmt.Errorf("its broker cannot be reached: %w", err), func(p *Partition) bool {
		return p.leader == n && (p.slot.ready() || p.unresolved.Stage != recovery.Settled)
	})
}

// IDFailed handles a failed attempt to get a producer id.
func (c *Core) IDFailed(now time.Duration, err error) {
	c.now, c.NoID = now, err
	if _, unreachable := errors.AsType[*broker.ConnectError](err); unreachable {
		c.countAttempt(&c.idCountedAt, err, (*Partition).lacksID)
	}
}

// countAttempt counts an attempt without a request for all waiting batches of the partitions that waits selects, and fails the
// batches that have no attempts left. countedAt is when such an attempt was last counted.
func (c *Core) countAttempt(countedAt *time.Duration, err error, waits func(p *Partition) bool) {
	if c.Config.Retries < 0 || c.Config.OutageTimeout == 0 && *countedAt != 0 && c.now-*countedAt < attemptEvery {
		return
	}
	*countedAt = c.now
	for b := range c.open.all() {
		if b.waits() && waits(b.partition) && c.outlasted(b) {
			c.giveUp(b, err)
		}
	}
	c.endPartitions()
	c.endFlushes()
}

// countLeaderless counts a failed attempt for all batches whose partition has no leader, with Config.OutageTimeout.
func (c *Core) countLeaderless() {
	if c.Config.OutageTimeout > 0 {
		c.countAttempt(new(time.Duration), ErrNoLeader, func(p *Partition) bool { return p.leader == nil })
	}
}

// outage is a series of attempts that failed without a request.
type outage struct {
	attempts int
	since    time.Duration // when the first one began
}

// outlasted counts an attempt without a request, and reports whether it was the batch's last one.
func (c *Core) outlasted(b *Batch) bool {
	if c.Config.OutageTimeout == 0 {
		b.refused++
		return c.exhausted(b)
	}
	if !c.Config.ShareRetries && b.partition.batches[0] != b {
		return false
	}
	if b.outage.attempts++; b.outage.attempts == 1 {
		b.outage.since = c.now
		if n := b.partition.leader; n != nil && n.link == linkDown {
			b.outage.since = max(n.dialedAt, b.Created) // the dial may have taken long
		}
		b.closeForRetries()
	}
	return b.outage.attempts > c.Config.Retries && c.now-b.outage.since >= c.Config.OutageTimeout
}

// closeForRetries closes a batch that has used up an attempt, so that later records get all attempts too.
func (b *Batch) closeForRetries() {
	if p := b.partition; p.open(b) {
		p.Part.CloseBatch(b.Batch, p.Part.Settings.ReadyBytes(p.InFlight))
	}
}

// shareAttempt counts a failed attempt of the partition's oldest batch for the batches that wait behind it, and fails those that
// have no attempts left.
func (c *Core) shareAttempt(behind []*Batch, err error) {
	for _, b := range behind {
		if !b.waits() {
			continue
		}
		b.refused++
		if b.closeForRetries(); c.exhausted(b) {
			c.giveUp(b, err)
		}
	}
}

// inquiryFailed handles an inquiry that got no response. It may have failed without a dial, and a silent broker would then use up
// Config.OutageTimeout as fast as one that refuses connections. So the node's own dial decides.
func (c *Core) inquiryFailed(n *Node, err error) {
	if c.Config.OutageTimeout > 0 && n.link != linkUp {
		c.reach(n)
		return
	}
	c.unreachable(n, err)
}
