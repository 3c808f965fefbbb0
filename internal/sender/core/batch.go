package core

import (
	"time"

	"github.com/omnibus-kafka/omnibus/internal/recordbatch"
)

// Batch is the sender's state of a batch, from its first record until it has an outcome and is on no request any more.
type Batch struct {
	*recordbatch.Batch
	partition *Partition

	State          State
	Attempts       int
	Broker         int32 // target of the last attempt
	unsentAttempts int32 // attempts without a request, because the broker could not be reached or an older batch failed
	backoffs       int32 // number of pauses before attempts

	sentAt time.Duration // when the last attempt began
	// outage has the attempts without a request since the last request, with Config.OutageTimeout.
	outage outage
	// Appended is set, with Config.CheckpointEpochs, if the response shows that the broker appended the batch and did not take it for a
	// duplicate.
	Appended bool

	queued              bool               // it is a later part of a batch that was split before it left, and Partition.QueuedBatches counts it
	hasSequence         bool               // the batch has a sequence
	unresolved          bool               // the log may have the batch, because the response of an attempt was lost
	unresolvedInherited bool               // unresolved was taken over from the batch that this one was split from
	unresolvedElsewhere bool               // an attempt whose response was lost went to another broker than the last one
	corrupted           bool               // a broker found the batch damaged; it gets one more attempt
	outOfOrder          bool               // the last broker that got the batch said that its sequence is out of order
	rejection           *PartitionResponse // set while the leader is asked whether the log has the rejected batch
	lastErr             error
	deadline            time.Duration // when the delivery timeout of its records ends (delivery.timeout.ms)
	// olderAckedAt is when a batch was last acknowledged between this one and its older neighbour, with Config.InputCanWait.
	olderAckedAt time.Duration
	// abandoned is the outcome of a batch that failed while its request was being encoded, until the outcome is reported.
	abandoned *recordbatch.Failure

	id         uint64 // orders the producer's batches by age; the parts of a split batch share one id
	prev, next *Batch // neighbours in the list of open batches
}

// State is the state of a batch.
type State uint8

// The states in the order of a batch's lifecycle. A batch that is retried goes back to Waiting.
const (
	Fresh    State = iota // was on no request yet; the partition's newest batch may still take records
	Waiting               // waits for another attempt
	Encoding              // has a sequence and is on a request that is being encoded
	InFlight              // handed to a connection
	Ended                 // has an outcome, which may still be in abandoned, or was split; a request may still carry it
)

// newBatch returns a Batch that the caller must fill in.
func (c *Core) newBatch() *Batch {
	last := len(c.spareBatches) - 1
	if last < 0 {
		return new(Batch)
	}
	b := c.spareBatches[last]
	c.spareBatches = c.spareBatches[:last]
	return b
}

// recycleBatch recycles a batch that has ended and is on no request.
func (c *Core) recycleBatch(b *Batch) {
	*b = Batch{State: Ended}
	c.spareBatches = append(c.spareBatches, b)
}

// Topic returns the batch's topic.
func (b *Batch) Topic() *Topic { return b.partition.Topic }

// markDequeued takes a part out of its partition's count of waiting batches.
func (b *Batch) markDequeued() {
	if b.queued {
		b.queued = false
		b.partition.Part.MarkDequeued(1)
	}
}

// wasRejected reports whether a broker rejected the batch while it was in doubt.
func (b *Batch) wasRejected() bool { return b.rejection != nil }

// mayBeOnFormerLeader reports whether a broker other than the leader may have appended the batch. If that broker leads again before it
// has truncated its log, the batch is written, whatever the leader's log has shown.
func (b *Batch) mayBeOnFormerLeader(leader *Node) bool {
	return b.unresolved && (b.unresolvedElsewhere || leader == nil || b.Broker != leader.ID)
}

// isWaiting reports whether the batch waits to be put on a request.
func (b *Batch) isWaiting() bool { return b.State <= Waiting }
