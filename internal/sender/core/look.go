package core

import (
	"iter"
	"time"

	"github.com/omnibus-kafka/omnibus/internal/broker"
	"github.com/omnibus-kafka/omnibus/internal/recordbatch"
	"github.com/omnibus-kafka/omnibus/internal/recovery"
)

// Wait is the reason why a partition's next batch does not leave yet.
type Wait uint8

// The reasons, in the order in which they are checked.
const (
	WaitNone       Wait = iota // no batch waits to leave
	WaitHalted                 // a record failed for good, under Config.HaltOnFailure
	WaitLeader                 // for a leader
	WaitProducerID             // for a producer id, a transaction, or its epoch being written to the checkpoint
	WaitRecovery               // for the leader's answer about batches whose response was lost
	WaitRetry                  // for the next attempt
	WaitLinger                 // for more records
	WaitConnection             // for the connection to the broker
	WaitThrottle               // for the end of the broker's throttle time
	WaitRequest                // because too many requests are in flight
	WaitAnswer                 // for the responses of the partition's batches in flight
	Waits                      // number of reasons
)

// Queue describes the batches of a partition that have no outcome.
type Queue struct {
	Wait Wait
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

// Queue returns the state of the partition's queue.
func (c *Core) Queue(p *Partition) Queue {
	var q Queue
	if p.Idle() {
		return q
	}
	q.Oldest = p.batches[0].Created
	for _, b := range p.batches {
		if !b.waits() {
			continue
		}
		if q.Batches++; q.Batches == 1 {
			q.OldestWaiting = b.Created
		}
		records, bytes := p.Part.SizeOf(b.Batch)
		q.Records, q.RecordsBytes = q.Records+records, q.RecordsBytes+bytes
	}
	if q.Batches > 0 {
		q.Wait, q.Due = c.waitsFor(p)
	}
	return q
}

// waitsFor returns what the partition's next batch waits for. Unlike departure, it does not request anything that is missing.
func (c *Core) waitsFor(p *Partition) (Wait, time.Duration) {
	n := p.leader
	switch {
	case p.halted:
		return WaitHalted, 0
	case n == nil:
		return WaitLeader, 0
	case p.recording || p.awaitsID || p.Topic.Config.Idempotent && p.num == nil:
		return WaitProducerID, 0
	case p.unresolved.Stage != recovery.Settled && p.unresolved.probe == nil:
		return WaitRecovery, 0
	case p.slot.queue == &n.lingering && p.why == recordbatch.ReasonRetry:
		return WaitRetry, p.slot.due
	case p.slot.queue == &n.lingering:
		return WaitLinger, p.slot.due
	case p.slot.queue == nil:
		return WaitAnswer, 0
	case n.link != linkUp:
		return WaitConnection, n.retryAt
	case n.first.throttled > c.now:
		return WaitThrottle, n.first.throttled
	}
	return WaitRequest, 0
}

// Link describes the state of a node's connection.
type Link struct {
	Connected, Connecting bool
	// RetryAt is when the next attempt to connect may start, ThrottledUntil when the broker's throttle time ends. Each is 0 if it
	// does not apply.
	RetryAt, ThrottledUntil time.Duration
	// Ready is the number of partitions whose next batch only waits for a request to this node.
	Ready int
	// Departing is the number of requests whose batches are being compressed.
	Departing int
	// Requests are the requests without a response, oldest first.
	Requests []broker.Pending
}

// Link returns the state of the node's connection.
func (c *Core) Link(n *Node) Link {
	l := Link{Connected: n.link == linkUp, Connecting: n.link == linkConnecting, Ready: n.ready.waiting, Departing: len(n.departures)}
	if n.link == linkDown && n.retryAt > c.now && n.Failures > 0 {
		l.RetryAt = n.retryAt
	}
	if n.first.throttled > c.now {
		l.ThrottledUntil = n.first.throttled
	}
	if n.Conn != nil {
		l.Requests = n.Conn.Pending()
	}
	return l
}
