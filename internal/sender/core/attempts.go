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
	if c.Config.Retries < 0 || *countedAt != 0 && c.now-*countedAt < attemptEvery {
		return
	}
	*countedAt = c.now
	for b := range c.open.all() {
		if !b.waits() || !waits(b.partition) {
			continue
		}
		b.refused++
		if c.exhausted(b) {
			c.giveUp(b, err)
		}
	}
	c.endPartitions()
	c.endFlushes()
}
