package core

import (
	"time"

	"github.com/omnibus-kafka/omnibus/internal/idempotence"
	"github.com/omnibus-kafka/omnibus/internal/recordbatch"
)

// Effects are the actions that the core decides on. The loop carries them out; tests write them down. No method may block or call
// the core: results come back as steps of their own.
type Effects interface {
	// Encode compresses a batch on a worker. Encoded follows.
	Encode(r *Request, b *Batch)
	// Send hands a request to its node's connection, and HandleResponse follows exactly once. If the connection is gone, Send returns
	// false, and OnDisconnected follows.
	Send(n *Node, r *Request) bool
	// Connect opens a connection to the node. Connected or OnConnectFailed follows.
	Connect(n *Node)
	// Disconnect closes the node's connection. Disconnected follows.
	Disconnect(n *Node, reason error)
	// Resolve reports the outcome of a batch to its records.
	Resolve(p *Partition, b *Batch, o recordbatch.Outcome)
	// Release drops the reference that a request holds on the batch.
	Release(b *Batch)
	// RefreshMetadata requests new metadata of a topic. Hint passes on a leader that a broker named in its response (KIP-951).
	RefreshMetadata(topic string)
	LeaderHint(r *Request, sent RequestBatch, a *PartitionResponse)
	// QueryLeader asks the partition's leader which batches of the partition it has. Inquired follows, with the same round.
	QueryLeader(n *Node, p *Partition, round uint64, q idempotence.StateQuery)
	// VerifyAcked asks the partition's leader whether it has an acknowledged record, after a pause if again is set. HandleVerification follows.
	VerifyAcked(n *Node, p *Partition, q idempotence.StateQuery, again bool)
	// CheckpointEpoch writes to the checkpoint that an epoch of the partition begins with the batch. Recorded follows, unless the producer
	// must end.
	CheckpointEpoch(p *Partition, b *Batch, id idempotence.ProducerID)
	// Interrupt reports that the sequences in the checkpoint are no longer valid. The producer must end, and another one must go on.
	Interrupt(p *Partition, why error)
	// AddToTransaction makes the coordinator add the partition to the transaction with the given number. Joined follows.
	AddToTransaction(p *Partition, transaction uint64)
	// ReportLoss reports that a partition's log no longer has acknowledged records.
	ReportLoss(p *Partition, loss idempotence.LostRange)
	// FetchProducerID requests a producer id. SetProducerID follows.
	FetchProducerID()
	// BatchSent, BatchRetried and RequestDone update the counters and call the user's Trace.
	BatchSent(p *Partition, b *Batch, why recordbatch.SendReason)
	BatchRetried(p *Partition, b *Batch, err error)
	RequestDone(r *Request, throttle time.Duration, err error)
}
