package sender

import (
	"context"
	"time"

	"github.com/omnibus-kafka/omnibus/internal/broker"
	"github.com/omnibus-kafka/omnibus/internal/idempotence"
	"github.com/omnibus-kafka/omnibus/internal/sender/core"
)

// pendingTxnPartitions are the partitions that the coordinator has to add to the transaction. It gets one list after another, and no batch is
// sent to any of these partitions before all have joined. With KIP-890, a leader that asks the coordinator about its partition in
// the meantime is told to come back later.
type pendingTxnPartitions struct {
	waiting     []*core.Partition
	transaction uint64
	busy        bool
	// ctx ends with the transaction. A request that outlived it would keep the partitions of all later transactions waiting.
	ctx    context.Context
	cancel context.CancelFunc
}

// BeginTransaction calls core.Core.BeginTransaction.
func (s *Sender) BeginTransaction(id idempotence.ProducerID, verified bool) {
	s.transactionUsed.Store(false)
	s.postAndWait(func(now time.Duration) {
		s.core.BeginTransaction(now, id, verified)
		s.stopAddingPartitions(now)
		s.txnPartitions.ctx, s.txnPartitions.cancel = context.WithCancel(s.ctx)
	})
}

// FailTransaction fails the transaction's batches that are not in flight.
func (s *Sender) FailTransaction(err error) {
	s.post(func(now time.Duration) {
		s.drainInbox(now)
		s.core.FailTransaction(now, err)
		s.stopAddingPartitions(now)
	})
}

// stopAddingPartitions ends the request of a transaction that is over, and drops the partitions that wait for the next request.
func (s *Sender) stopAddingPartitions(now time.Duration) {
	j := &s.txnPartitions
	if j.cancel != nil {
		j.cancel()
	}
	if dropped := j.waiting; len(dropped) > 0 {
		j.waiting = nil
		s.core.OnAddedToTransaction(now, dropped, j.transaction, core.ErrTransactionAborted)
	}
}

// TransactionStartedOnBroker reports whether a broker may know of the transaction.
func (s *Sender) TransactionStartedOnBroker() bool { return s.transactionUsed.Load() }

func (s effects) AddToTransaction(p *core.Partition, transaction uint64) {
	s.transactionUsed.Store(true)
	s.txnPartitions.waiting, s.txnPartitions.transaction = append(s.txnPartitions.waiting, p), transaction
}

// startAddPartitions starts adding the waiting partitions to the transaction, unless the coordinator is already being asked.
func (s *Sender) startAddPartitions() {
	if j := &s.txnPartitions; !j.busy && len(j.waiting) > 0 && s.ctx.Err() == nil {
		j.busy = true
		s.addPendingPartitions(nil)
	}
}

// addPendingPartitions adds the waiting partitions to the transaction. joined are those that the coordinator has just added.
func (s *Sender) addPendingPartitions(joined []*core.Partition) {
	ctx, asked, transaction := s.txnPartitions.ctx, s.txnPartitions.waiting, s.txnPartitions.transaction
	s.txnPartitions.waiting = nil
	named := make([]broker.TopicPartition, len(asked))
	for i, p := range asked {
		named[i] = broker.TopicPartition{Topic: p.Topic.Name, Partition: p.Part.Number}
	}
	s.background.Go(func() {
		err := s.deps.AddToTransaction(ctx, named, func(err error) {
			s.post(func(time.Duration) { s.core.OnAddToTransactionFailed(transaction, err) })
		})
		s.post(func(now time.Duration) {
			joined = append(joined, asked...)
			if err == nil && len(s.txnPartitions.waiting) > 0 && s.txnPartitions.transaction == transaction && ctx.Err() == nil {
				s.addPendingPartitions(joined)
				return
			}
			s.txnPartitions.busy = false
			s.core.OnAddedToTransaction(now, joined, transaction, err)
		})
	})
}
