package core

import (
	"iter"
	"time"

	"github.com/omnibus-kafka/omnibus/internal/broker"
	"github.com/omnibus-kafka/omnibus/internal/idempotence"
	"github.com/omnibus-kafka/omnibus/internal/recordbatch"
)

// WaitReason is the reason why a partition's next batch does not leave yet.
type WaitReason uint8

// The reasons, in the order in which they are checked.
const (
	WaitNone       WaitReason = iota // no batch waits to leave
	WaitHalted                       // a record failed permanently, under Config.HaltOnFailure
	WaitLeader                       // for a leader
	WaitProducerID                   // for a producer id, a transaction, or its epoch being written to the checkpoint
	WaitRecovery                     // for the leader's response about batches whose response was lost
	WaitRetry                        // for the next attempt
	WaitLinger                       // for more records
	WaitConnection                   // for the connection to the broker
	WaitThrottle                     // for the end of the broker's throttle time
	WaitRequest                      // because enough requests are in flight
	WaitResponse                     // for the responses of the partition's batches in flight
	WaitReasons                      // number of reasons
)

// QueueState describes the batches of a partition that have no outcome.
type QueueState struct {
	Wait WaitReason
	// Due is when the next batch leaves, or 0 if that depends on an event.
	Due time.Duration
	// Batches, Records and RecordsBytes count what waits to leave, including the open batch. Oldest is when the oldest batch
	// without an outcome was created, and OldestWaiting when the oldest waiting batch was.
	Batches, Records, RecordsBytes int
	Oldest, OldestWaiting          time.Duration
}

// Partitions returns an iterator over all partitions.
func (c *Core) Partitions() iter.Seq[*Partition] {
	return func(yield func(*Partition) bool) {
		for _, t := range c.topics {
			for _, p := range t.partitions {
				if !yield(p) {
					return
				}
			}
		}
	}
}

// Leader returns the node that leads the partition, or nil.
func (p *Partition) Leader() *Node { return p.leader }

// Idle reports whether all batches of the partition have an outcome.
func (p *Partition) Idle() bool { return len(p.batches) == 0 }

// QueueState returns the state of the partition's queue.
func (c *Core) QueueState(p *Partition) QueueState {
	var q QueueState
	if p.Idle() {
		return q
	}

	q.Oldest = p.batches[0].Created
	for _, b := range p.batches {
		if !b.isWaiting() {
			continue
		}
		q.Batches++
		if q.Batches == 1 {
			q.OldestWaiting = b.Created
		}
		records, bytes := p.Part.BatchSize(b.Batch)
		q.Records += records
		q.RecordsBytes += bytes
	}

	if q.Batches > 0 {
		q.Wait, q.Due = c.waitReason(p)
	}
	return q
}

// waitReason returns what the partition's next batch waits for. Unlike nextSend, it does not request anything that is missing.
func (c *Core) waitReason(p *Partition) (WaitReason, time.Duration) {
	n := p.leader
	switch {
	case p.halted:
		return WaitHalted, 0
	case n == nil:
		return WaitLeader, 0
	case p.checkpointing || p.needsProducerID():
		return WaitProducerID, 0
	case p.unresolved.Stage != idempotence.Settled && p.unresolved.probe == nil:
		return WaitRecovery, 0
	case p.slot.queue == &n.lingering && p.reason == recordbatch.ReasonRetry:
		return WaitRetry, p.slot.due
	case p.slot.queue == &n.lingering:
		return WaitLinger, p.slot.due
	case p.slot.queue == nil:
		return WaitResponse, 0
	case n.state != connUp:
		return WaitConnection, n.retryAt
	case n.first.throttledUntil > c.now:
		return WaitThrottle, n.first.throttledUntil
	}
	return WaitRequest, 0
}

// ConnStatus describes the state of a node's connection.
type ConnStatus struct {
	Connected, Connecting bool
	// RetryAt is when the next attempt to connect may start, ThrottledUntil when the broker's throttle time ends. Each is 0 if it
	// does not apply.
	RetryAt, ThrottledUntil time.Duration
	// Ready is the number of partitions whose next batch only waits for a request to this node.
	Ready int
	// Encoding is the number of requests whose batches are being compressed.
	Encoding int
	// Requests are the requests without a response, oldest first.
	Requests []broker.PendingRequest
}

// ConnStatus returns the state of the node's connection.
func (c *Core) ConnStatus(n *Node) ConnStatus {
	l := ConnStatus{Connected: n.state == connUp, Connecting: n.state == connDialing, Ready: n.ready.waiting, Encoding: len(n.encodingRequests)}
	if n.state == connDown && n.retryAt > c.now && n.Failures > 0 {
		l.RetryAt = n.retryAt
	}
	if n.first.throttledUntil > c.now {
		l.ThrottledUntil = n.first.throttledUntil
	}
	if n.Conn != nil {
		l.Requests = n.Conn.PendingRequests()
	}
	return l
}
