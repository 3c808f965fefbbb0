package core

import (
	"time"

	"github.com/omnibus-kafka/omnibus/internal/accumulator"
	"github.com/omnibus-kafka/omnibus/internal/broker"
)

// linkState is the state of a node's connection.
type linkState uint8

const (
	linkDown linkState = iota
	linkConnecting
	linkUp
	linkClosing // the connection refused a request, and Disconnected will follow
)

// Node is the sender's state of a connection to a broker: the connection itself, the requests in flight on it, and the partitions
// that use it. A broker with several connections has a Node for each.
type Node struct {
	ID      int32
	first   *Node // the first Node of the same broker
	spare   bool  // a further connection that is being given up: no partition moves there
	ordinal int   // index in Core.Nodes
	Address string
	leader  *accumulator.Leader // shared by the node's partitions
	Reach   broker.Reach

	link          linkState
	Failures      int           // failed attempts to connect, in a row
	retryAt       time.Duration // when the next attempt to connect may start
	dialedAt      time.Duration // when the last attempt to connect began
	refusals      refusals
	countedAt     time.Duration // when a failure to connect last counted as an attempt of the batches that wait for the node
	throttled     time.Duration // until then the broker wants no requests; in its first Node, since a quota is the client's
	unanswered    int           // requests sent and not done
	underway      int           // batches in these requests and in departures
	lastDeparture time.Duration // when the last request was filled
	window        window
	flight        flight
	opening       opening
	bytes         int         // in the requests that unanswered counts
	commitMax     int         // limit of bytes while partitions may still move to further connections; 0 for none
	connections   connections // used in the first Node of a broker only

	// departures are the requests whose batches are being encoded, in the order in which they will be sent.
	departures []*Request

	// ready has the partitions whose next batch is due now, lingering those whose next batch is due later.
	ready, lingering queue
	grown            int // number of ready partitions whose batch gains little by waiting: see note

	// For the loop, which sets Way, LastErr and Away.
	Conn    *broker.Conn
	Way     time.Duration // round trip time to the broker, as far as the system knows it
	LastErr error
	Away    Trouble
}

// slots returns how many more requests the node accepts.
func (n *Node) slots(limit int) int { return limit - n.unanswered - len(n.departures) }

// note updates the number of grown partitions, which are ready partitions whose batch is full or takes no more records. It must
// be called whenever that may have changed.
func (n *Node) note(p *Partition, grown bool) {
	if grown == p.grown {
		return
	}
	if p.grown = grown; grown {
		n.grown++
	} else {
		n.grown--
	}
}

// dequeue removes the partition from its queue.
func (n *Node) dequeue(p *Partition) {
	p.slot.leave()
	n.note(p, false)
}

// Idle reports whether the node has no requests in flight, none being encoded, and no partition that is ready.
func (n *Node) Idle() bool {
	return n.unanswered == 0 && len(n.departures) == 0 && n.ready.waiting == 0
}

// away reports whether the node has no connection after one was lost or an attempt to connect failed.
func (n *Node) away() bool { return n.link != linkUp && n.Failures > 0 }
