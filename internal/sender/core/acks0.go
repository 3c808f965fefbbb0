package core

import (
	"fmt"
	"slices"
	"time"

	"github.com/omnibus-kafka/omnibus/internal/broker"
)

// A backlog with acks=0 for a distant broker needs several connections, and these need responses: to measure the link, to see a quota,
// and to know when a partition may move. So such a request asks for a receipt: it has acks=1 on the wire. Its batches end as they
// would have without it. These are the rules:
//
//  1. A request asks for a receipt if the broker is distant, there is a backlog and no caller waits; or if one of its partitions is to move.
//  2. Once any of such a request was written, its batches count as sent, and are never sent again.
//  3. A receipt with an error closes the connection, as the broker would have done.
//  4. A partition leaves a connection only after a receipt for its last batch there, and a connection is given up only after one for
//     its last request. That keeps the order.

// needsReceipt reports whether a request with acks=0 asks for a response.
func (c *Core) needsReceipt(r *Request) bool {
	isMoving := func(sent RequestBatch) bool { return sent.Partition.nextConn != nil }
	if slices.ContainsFunc(r.Batches, isMoving) {
		return true
	}

	hasBacklog := r.hasFullBatch || r.full
	return hasBacklog && c.mayScaleUp(r.Node) && !r.isAwaited()
}

// isSentOneWay reports whether the batches of a request that has ended like that count as sent with acks=0. A request without a receipt
// fails only while it is written, so the broker does not have it.
func (r *Request) isSentOneWay(written bool, err error) bool {
	lacksOnlyReceipt := written && r.acks != 0
	return r.OneWay && (err == nil || lacksOnlyReceipt)
}

// handleOneWay ends a batch with acks=0 that was written. a is its receipt, if it has one.
func (c *Core) handleOneWay(r *Request, sent RequestBatch, a *PartitionResponse) {
	n := r.Node
	isRejected := a.Present && !Accepted(a.Code)
	if isRejected && n.state == connUp {
		n.state = connClosing
		n.acks0Closes.suspected = true
		c.effects.Disconnect(n, &broker.ConnLostError{Address: n.Address, Err: c.rejectionError(sent.Partition, a)})
	}
	c.handleAck(sent, &PartitionResponse{Offset: -1, LogAppendTime: -1})
}

// rejectionError names the error of a receipt, which the broker's log does not have. It is only text: no other record fails with it.
func (c *Core) rejectionError(p *Partition, a *PartitionResponse) error {
	reason := c.Config.BrokerError(p.Topic.Name, a.Code, a.Message).Error()
	return fmt.Errorf("%w: topic %s, partition %d: %s", ErrRejectedOneWay, p.Topic.Name, p.Part.Number, reason)
}

// mayLeaveConnection reports whether nothing of the partition can still be on its way over its connection.
func (p *Partition) mayLeaveConnection() bool {
	mayBeOnItsWay := p.unanswered && p.leader.state == connUp
	return p.InFlight == 0 && !mayBeOnItsWay
}

// acks0DisconnectCounter counts the connections in a row that a broker may have closed because it rejected a request with acks=0. Each of them
// costs the records that were on it. So the pause before the next connection grows, which gives metadata time to name another
// leader.
type acks0DisconnectCounter struct {
	suspected   bool // the last request done had acks=0, so the broker could reject it only by closing the connection
	consecutive int
	since       time.Duration // when the connection was established
}

// acks0ClosesReset is how long a connection must last to reset the count.
const acks0ClosesReset = 10 * time.Second

func (r *acks0DisconnectCounter) onConnect(now time.Duration) { r.since = now }

// onDisconnect returns the number of connections in a row that may have ended with a rejection, including the one that ends now.
func (r *acks0DisconnectCounter) onDisconnect(now time.Duration) int {
	if !r.suspected || now-r.since >= acks0ClosesReset {
		r.consecutive = 0
	}
	if r.suspected {
		r.consecutive++
	}
	return r.consecutive
}
