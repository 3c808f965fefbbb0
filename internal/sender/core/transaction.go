package core

import (
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/omnibus-kafka/omnibus/internal/idempotence"
)

// A producer with a transactional id (Config.TransactionalID) sends only within transactions. Differences:
//
//   - The coordinator assigns the producer id and the epoch. They are the same for all partitions, and no partition changes its
//     epoch by itself.
//   - A partition joins the transaction before its first batch leaves.
//   - One failure ends the transaction. All waiting batches fail too, because the transaction will be aborted in any case.
//   - Leaders are not asked about batches in doubt. Such batches are sent again, and if that does not settle the doubt, the
//     transaction fails.

// ErrTransactionAborted means that the record's transaction was aborted, by the caller or because of another record.
var ErrTransactionAborted = errors.New("the record's transaction was aborted")

// errGap is the error of a transaction whose batches cannot go on under their sequences.
var errGap = errors.New("a partition's sequence numbers do not match its leader's, or its topic was recreated")

// transaction is the state of the open transaction, or of the last one. number is 0 before the first.
type transaction struct {
	number          uint64
	verified        bool // leaders reject a batch that should be a partition's first but is not (KIP-890)
	failed          error
	abortedByCaller bool  // aborted by the caller, without a failure
	addErr          error // why the coordinator has not added the joining partitions yet, or nil
}

func (c *Core) transactional() bool { return c.Config.TransactionalID != "" }

// BeginTransaction starts a transaction under the producer id. It fails batches that the previous transaction may have left.
// verified means that leaders reject a batch that should be a partition's first but is not.
func (c *Core) BeginTransaction(now time.Duration, id idempotence.ProducerID, verified bool) {
	c.now = now
	for c.open.oldest != nil {
		c.abortBatch(c.open.oldest, ErrTransactionAborted)
	}
	c.transaction = transaction{number: c.transaction.number + 1, verified: verified}
	c.id = id
	c.haveID = true
}

// FailTransaction fails the transaction's waiting batches. Batches in flight are still answered. The error ErrTransactionAborted
// itself means that the caller aborts the transaction without a failure.
func (c *Core) FailTransaction(now time.Duration, err error) {
	c.now = now
	if c.transaction.failed == nil {
		c.transaction.abortedByCaller = err == ErrTransactionAborted
	}
	c.failTransaction(err)
	c.failStoppedPartitions()
	c.completeFlushes()
}

// AbortedByCaller reports whether batches fail now because the caller aborted the transaction.
func (c *Core) AbortedByCaller() bool { return c.transaction.abortedByCaller }

// failTransaction marks the transaction as failed, so that it can only be aborted. It does not fail the waiting batches, because
// the caller is iterating over a list of batches. failStoppedPartitions does that.
func (c *Core) failTransaction(err error) {
	if c.transaction.number == 0 || c.transaction.failed != nil {
		return
	}
	c.transaction.failed = err
	if !errors.Is(err, ErrTransactionAborted) {
		c.transaction.failed = fmt.Errorf("%w: %w", ErrTransactionAborted, err)
	}
	for b := c.open.oldest; b != nil; b = b.next {
		if b.isWaiting() {
			c.stoppedPartitions = append(c.stoppedPartitions, b.partition)
		}
	}
}

// isPartitionStopped reports whether no more batches of the partition may leave.
func (c *Core) isPartitionStopped(p *Partition) bool { return p.halted || c.transaction.failed != nil }

// partitionStopError returns the reason for isPartitionStopped.
func (c *Core) partitionStopError(p *Partition) error {
	if p.halted {
		return ErrHalted
	}
	return c.transaction.failed
}

// ensureInTransaction reports whether the partition is part of the transaction. If not, it requests that unless a request is under way.
func (c *Core) ensureInTransaction(p *Partition) bool {
	t := &c.transaction
	switch {
	case t.number == 0:
		return false
	case p.joined == t.number:
		return true
	case p.InFlight > 0 || p.joining: // a request of an earlier transaction is not answered yet
		return false
	}
	p.joining = true
	c.effects.AddToTransaction(p, t.number)
	return false
}

// useTransactionEpoch gives the partition the transaction's producer id and epoch.
func (c *Core) useTransactionEpoch(p *Partition) {
	p.joined = c.transaction.number
	p.gap = false
	p.seq = c.sequences.GetOrCreate(p.Topic.ID, p.Topic.Name, p.Part.Number, c.id)
	if p.seq.ID != c.id {
		p.seq.SetProducerID(c.id)
	}
}

// OnAddToTransactionFailed records why an attempt of AddToTransaction failed.
func (c *Core) OnAddToTransactionFailed(transaction uint64, err error) {
	if transaction == c.transaction.number {
		c.transaction.addErr = err
	}
}

// OnAddedToTransaction handles the coordinator's response to AddToTransaction. The batches of all these partitions may leave together.
func (c *Core) OnAddedToTransaction(now time.Duration, partitions []*Partition, transaction uint64, err error) {
	c.now = now
	current := transaction == c.transaction.number
	if current {
		c.transaction.addErr = nil
	}

	if current && err != nil {
		c.failTransaction(err)
	}
	for _, p := range partitions {
		p.joining = false
		if current && err == nil {
			c.useTransactionEpoch(p)
		}
		c.requeuePartition(p)
	}

	c.failStoppedPartitions()
	c.completeFlushes()
	c.maybeSendAll()
}

// handleRecreatedTopic handles a topic that was recreated. The transaction's records in the old topic are gone.
func (c *Core) handleRecreatedTopic(p *Partition) {
	if p.joined == c.transaction.number && p.seq != nil {
		c.failTransaction(errGap)
	}
	c.ackImpliedBatches(p, nil)
	p.unresolved = unresolvedSequences{InDoubtResolver: idempotence.InDoubtResolver{Round: p.unresolved.Round + 1}}
	p.joined = 0
	p.seq = nil
	for _, b := range p.batches {
		b.hasSequence = false
		b.unresolved = false
	}
}

// isFatalToTransaction reports whether a broker's error code means that the transaction cannot be committed.
func isFatalToTransaction(code int16) bool {
	switch kerr.TypedErrorForCode(code) {
	case kerr.InvalidProducerEpoch, kerr.ProducerFenced, kerr.UnknownProducerID, kerr.InvalidTxnState, kerr.InvalidProducerIDMapping,
		kerr.TransactionAbortable:
		return true
	}
	return false
}

// concurrentTxnBackoff is the first backoff of a batch whose leader is still ending the previous transaction. It doubles with each
// attempt, up to concurrentTxnBackoffMax.
const (
	concurrentTxnBackoff    = time.Millisecond
	concurrentTxnBackoffMax = 20 * time.Millisecond
)
