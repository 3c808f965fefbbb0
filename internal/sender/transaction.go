package sender

import (
	"time"

	"github.com/omnibus-kafka/omnibus/internal/broker"
	"github.com/omnibus-kafka/omnibus/internal/recovery"
	"github.com/omnibus-kafka/omnibus/internal/sender/core"
)

// joining are the partitions that the coordinator has to add to the transaction. It gets one list after another, and no batch is
// sent to any of these partitions before all have joined. With KIP-890, a leader that asks the coordinator about its partition in
// the meantime is told to come back later.
type joining struct {
	waiting     []*core.Partition
	transaction uint64
	busy        bool
}

// BeginTransaction calls core.Core.BeginTransaction.
func (s *Sender) BeginTransaction(id recovery.ProducerID, verified bool) {
	s.transacted.Store(false)
	s.postAndWait(func(now time.Duration) { s.core.BeginTransaction(now, id, verified) })
}

// FailTransaction fails the transaction's batches that are not in flight.
func (s *Sender) FailTransaction(err error) {
	s.post(func(now time.Duration) {
		s.catchUp(now)
		s.core.FailTransaction(now, err)
	})
}

// TransactionUsed reports whether a broker may know of the transaction.
func (s *Sender) TransactionUsed() bool { return s.transacted.Load() }

func (s effects) Join(p *core.Partition, transaction uint64) {
	s.transacted.Store(true)
	s.joining.waiting, s.joining.transaction = append(s.joining.waiting, p), transaction
}

// join starts adding the waiting partitions to the transaction, unless the coordinator is already being asked.
func (s *Sender) join() {
	if j := &s.joining; !j.busy && len(j.waiting) > 0 && s.ctx.Err() == nil {
		j.busy = true
		s.joinAlso(nil)
	}
}

// joinAlso adds the waiting partitions to the transaction. joined are those that the coordinator has just added.
func (s *Sender) joinAlso(joined []*core.Partition) {
	asked, transaction := s.joining.waiting, s.joining.transaction
	s.joining.waiting = nil
	named := make([]broker.TopicPartition, len(asked))
	for i, p := range asked {
		named[i] = broker.TopicPartition{Topic: p.Topic.Name, Partition: p.Part.Number}
	}
	s.helpers.Go(func() {
		err := s.around.Join(s.ctx, named)
		s.post(func(now time.Duration) {
			joined = append(joined, asked...)
			if err == nil && len(s.joining.waiting) > 0 && s.joining.transaction == transaction && s.ctx.Err() == nil {
				s.joinAlso(joined)
				return
			}
			s.joining.busy = false
			s.core.Joined(now, joined, transaction, err)
		})
	})
}
