package core

import (
	"errors"
	"fmt"
	"time"

	"github.com/omnibus-kafka/omnibus/internal/broker"
	"github.com/omnibus-kafka/omnibus/internal/idempotence"
)

// attemptIntervalMin is the minimum time between two failures to connect that count as attempts. Connections are tried more often, but
// a few retries must last until the partitions have another leader.
const attemptIntervalMin = time.Second / 2

// retriesExhausted reports whether the batch has had all attempts that Config.Retries allows.
func (c *Core) retriesExhausted(b *Batch) bool {
	return c.Config.Retries >= 0 && b.Attempts+int(b.unsentAttempts) > c.Config.Retries
}

// countConnectFailure counts a failed attempt for all batches that wait for the node, because no connection could be made.
func (c *Core) countConnectFailure(n *Node, err error) {
	c.countFailedAttempt(&n.countedAt, fmt.Errorf("its broker cannot be reached: %w", err), func(p *Partition) bool {
		return p.leader == n && (p.slot.isReady() || p.unresolved.Stage != idempotence.Settled)
	})
}

// OnProducerIDFailed handles a failed attempt to get a producer id.
func (c *Core) OnProducerIDFailed(now time.Duration, err error) {
	c.now = now
	c.ProducerIDErr = err
	if _, unreachable := errors.AsType[*broker.ConnectError](err); unreachable {
		c.countFailedAttempt(&c.idCountedAt, err, (*Partition).needsProducerID)
	}
}

// countFailedAttempt counts an attempt without a request for all waiting batches of the partitions that waits selects, and fails the
// batches that have no attempts left. countedAt is when such an attempt was last counted.
func (c *Core) countFailedAttempt(countedAt *time.Duration, err error, waits func(p *Partition) bool) {
	countedJustNow := c.Config.OutageTimeout == 0 && *countedAt != 0 && c.now-*countedAt < attemptIntervalMin
	if c.Config.Retries < 0 || countedJustNow {
		return
	}
	*countedAt = c.now
	for b := range c.open.all() {
		if b.isWaiting() && waits(b.partition) && c.countOutageAttempt(b) {
			c.abortBatch(b, err)
		}
	}
	c.failStoppedPartitions()
	c.completeFlushes()
}

// countLeaderlessAttempt counts a failed attempt for all batches whose partition has no leader, with Config.OutageTimeout.
func (c *Core) countLeaderlessAttempt() {
	if c.Config.OutageTimeout > 0 {
		c.countFailedAttempt(new(time.Duration), ErrNoLeader, func(p *Partition) bool { return p.leader == nil })
	}
}

// outage is a series of attempts that failed without a request.
type outage struct {
	attempts int
	since    time.Duration // when the first one began
}

// countOutageAttempt counts an attempt without a request, and reports whether it was the batch's last one.
func (c *Core) countOutageAttempt(b *Batch) bool {
	if c.Config.OutageTimeout == 0 {
		b.unsentAttempts++
		return c.retriesExhausted(b)
	}

	if !c.Config.ShareRetries && b.partition.batches[0] != b {
		return false
	}
	b.outage.attempts++
	if b.outage.attempts == 1 {
		b.outage.since = c.now
		if n := b.partition.leader; n != nil && n.state == connDown {
			b.outage.since = max(n.dialedAt, b.Created) // the dial may have taken long
		}
		b.closeForRetries()
	}
	return b.outage.attempts > c.Config.Retries && c.now-b.outage.since >= c.Config.OutageTimeout
}

// closeForRetries closes a batch that has used up an attempt, so that later records get all attempts too.
func (b *Batch) closeForRetries() {
	if p := b.partition; p.isBatchOpen(b) {
		p.Part.CloseBatch(b.Batch, p.Part.Settings.FullBatchBytes(p.InFlight))
	}
}

// countAttemptForQueued counts a failed attempt of the partition's oldest batch for the batches that wait after it, and fails those that
// have no attempts left.
func (c *Core) countAttemptForQueued(later []*Batch, err error) {
	for _, b := range later {
		if !b.isWaiting() {
			continue
		}
		b.unsentAttempts++
		if b.closeForRetries(); c.retriesExhausted(b) {
			c.abortBatch(b, err)
		}
	}
}

// onQueryFailed handles a query that got no response. It may have failed without a dial, and a silent broker would then use up
// Config.OutageTimeout as fast as one that refuses connections. So the node's own dial decides.
func (c *Core) onQueryFailed(n *Node, err error) {
	if c.Config.OutageTimeout > 0 && n.state != connUp {
		c.ensureConnected(n)
		return
	}
	c.countConnectFailure(n, err)
}
