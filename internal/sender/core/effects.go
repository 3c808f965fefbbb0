package core

import (
	"time"

	"github.com/omnibus-kafka/omnibus/internal/recordbatch"
	"github.com/omnibus-kafka/omnibus/internal/recovery"
)

// Effects are the actions that the core decides on. The loop carries them out; tests write them down. No method may block or call
// the core: results come back as steps of their own.
type Effects interface {
	// Encode compresses a batch on a worker. Encoded follows.
	Encode(r *Request, b *Batch)
	// Send hands a request to its node's connection, and Done follows exactly once. If the connection is gone, Send returns
	// false, and Disconnected follows.
	Send(n *Node, r *Request) bool
	// Connect opens a connection to the node. Connected or ConnectFailed follows.
	Connect(n *Node)
	// Disconnect closes the node's connection. Disconnected follows.
	Disconnect(n *Node, reason error)
	// Resolve reports the outcome of a batch to its records.
	Resolve(p *Partition, b *Batch, o recordbatch.Outcome)
	// Release drops the reference that a request holds on the batch.
	Release(b *Batch)
	// Refresh requests new metadata of a topic. Hint passes on a leader that a broker named in its response (KIP-951).
	Refresh(topic string)
	Hint(r *Request, sent Sent, a *Answer)
	// Inquire asks the partition's leader which batches of the partition it has. Inquired follows, with the same round.
	Inquire(n *Node, p *Partition, round uint64, q recovery.Question)
	// Record writes to the checkpoint that an epoch of the partition begins with the batch. Recorded follows, unless the producer
	// must end.
	Record(p *Partition, b *Batch, id recovery.ProducerID)
	// Interrupt reports that the sequences in the checkpoint are no longer valid. The producer must end, and another one must go on.
	Interrupt(p *Partition, why error)
	// Join makes the coordinator add the partition to the transaction with the given number. Joined follows.
	Join(p *Partition, transaction uint64)
	// Lost reports that a partition's log no longer has acknowledged records.
	Lost(p *Partition, loss recovery.Loss)
	// FetchID requests a producer id. ProducerID follows.
	FetchID()
	// Departed, Retried and Answered update the counters and call the user's Trace.
	Departed(p *Partition, b *Batch, why recordbatch.Reason)
	Retried(p *Partition, b *Batch, err error)
	Answered(r *Request, throttle time.Duration, err error)
}
