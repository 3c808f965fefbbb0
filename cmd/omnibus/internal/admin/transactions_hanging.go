package admin

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/omnibus-kafka/omnibus/internal/broker"
)

// hangingTransaction is a transaction that is open in a partition but that no coordinator will end.
type hangingTransaction struct {
	Topic       string    `json:"topic"`
	Partition   int32     `json:"partition"`
	StartOffset int64     `json:"start_offset"`
	ProducerID  int64     `json:"producer_id"`
	Epoch       int16     `json:"producer_epoch"`
	LastWritten time.Time `json:"last_written_at"`

	coordinatorEpoch int32
}

func (h *hangingTransaction) String() string {
	return fmt.Sprintf("%s partition %d: open since offset %d, producer %d epoch %d, last written %s",
		h.Topic, h.Partition, h.StartOffset, h.ProducerID, h.Epoch, h.LastWritten.Format(time.RFC3339))
}

// findHanging returns the hanging transactions in the topics, or in all topics if none are given. A coordinator considers a
// transaction complete when every partition has its marker. So a transaction hangs if a partition had it open before its
// coordinator called it complete, and still has it open afterwards. Transactions younger than the maximum transaction
// timeout are ignored, as in kafka-transactions.sh.
func (s *session) findHanging(ctx context.Context, names []string) (found []hangingTransaction) {
	topics, err := s.client.ListTopics(ctx, names...)
	if err != nil {
		s.addError(s.requestError(ctx, "list the topics of", err))
		return nil
	}
	set := make(kadm.TopicsSet)
	for _, t := range topics {
		if !s.recordTopicError(broker.OperationDescribe, t.Topic, t.Err, "") {
			set.Add(t.Topic, t.Partitions.Numbers()...)
		}
	}
	before, longest := s.openTransactions(ctx, set), maxTransactionTimeout(ctx, s)
	maps.DeleteFunc(before, func(_ openTransactionKey, h hangingTransaction) bool { return time.Since(h.LastWritten) <= longest })
	if len(before) == 0 {
		return nil
	}
	own, err := filterKnownToCoordinators(ctx, s, before)
	if s.addError(err); own == nil {
		return nil
	}
	suspects := make(kadm.TopicsSet)
	for key := range before {
		if !own[key] {
			suspects.Add(key.topic, key.partition)
		}
	}
	for key, h := range s.openTransactions(ctx, suspects) {
		if _, was := before[key]; was && !own[key] {
			found = append(found, h)
		}
	}
	slices.SortFunc(found, func(a, b hangingTransaction) int {
		return cmp.Or(cmp.Compare(a.Topic, b.Topic), cmp.Compare(a.Partition, b.Partition), cmp.Compare(a.StartOffset, b.StartOffset))
	})
	return found
}

// openTransactionKey identifies a transaction in a partition.
type openTransactionKey struct {
	topic       string
	partition   int32
	producerID  int64
	startOffset int64
}

// openTransactions returns the transactions that are open according to the partitions' leaders.
func (s *session) openTransactions(ctx context.Context, set kadm.TopicsSet) map[openTransactionKey]hangingTransaction {
	if len(set) == 0 {
		return nil
	}
	producers, err := s.client.DescribeProducers(ctx, set)
	if err != nil {
		s.addError(s.requestError(ctx, "query the leaders of", err))
		return nil
	}
	open := make(map[openTransactionKey]hangingTransaction)
	for _, p := range producers.SortedPartitions() {
		if s.recordTopicError(broker.OperationRead, p.Topic, p.Err, "") {
			continue
		}
		for _, producer := range p.ActiveProducers {
			if producer.CurrentTxnStartOffset < 0 {
				continue
			}
			open[openTransactionKey{p.Topic, p.Partition, producer.ProducerID, producer.CurrentTxnStartOffset}] = hangingTransaction{
				Topic: p.Topic, Partition: p.Partition, StartOffset: producer.CurrentTxnStartOffset, ProducerID: producer.ProducerID,
				Epoch: producer.ProducerEpoch, LastWritten: time.UnixMilli(producer.LastTimestamp).UTC(), coordinatorEpoch: producer.CoordinatorEpoch,
			}
		}
	}
	return open
}

// maxTransactionTimeout returns the brokers' maximum transaction timeout. If the client may not read it, the result is Kafka's
// default.
func maxTransactionTimeout(ctx context.Context, s *session) time.Duration {
	longest := 15 * time.Minute
	brokers, err := s.client.ListBrokers(ctx)
	if err != nil {
		return longest
	}
	for _, id := range brokers.NodeIDs() {
		if millis, err := strconv.ParseInt(s.client.brokerSettings(ctx, id)["transaction.max.timeout.ms"], 10, 64); err == nil {
			longest = max(longest, time.Duration(millis)*time.Millisecond)
		}
	}
	return longest
}

// filterKnownToCoordinators returns the transactions that their coordinators also consider open, and those for which this is unknown. In the
// second case the error has the reason.
func filterKnownToCoordinators(ctx context.Context, s *session, open map[openTransactionKey]hangingTransaction) (map[openTransactionKey]bool, error) {
	var producers []int64
	for key := range open {
		producers = append(producers, key.producerID)
	}
	known, err := s.client.ListTransactions(ctx, producers, nil)
	if err != nil {
		return nil, s.requestError(ctx, "list the transactions of", err)
	}
	var all kadm.DescribedTransactions
	if len(known) > 0 {
		if all, err = s.client.DescribeTransactions(ctx, known.TransactionalIDs()...); err != nil {
			return nil, s.requestError(ctx, "describe transactions of", err)
		}
	}
	listed := make(map[int64]bool)
	for _, t := range known {
		listed[t.ProducerID] = true
	}
	own := make(map[openTransactionKey]bool)
	unlisted := 0
	for key := range open {
		if !listed[key.producerID] {
			unlisted++
		}
		for _, t := range all {
			if t.ProducerID == key.producerID && (t.Err != nil || isOpenState(t.State) && t.Topics.Lookup(key.topic, key.partition)) {
				own[key] = true // or its state is unknown
			}
		}
	}
	if unlisted == 0 || canListAllTransactions(ctx, s) {
		return own, nil
	}
	for key := range open {
		own[key] = own[key] || !listed[key.producerID]
	}
	right := broker.Permission{Operation: broker.OperationDescribe, Resource: "transactional-id", Name: "*"}
	return own, fmt.Errorf("skipped %d old transactions: the brokers cannot report whether they are hanging, because %s", unlisted, s.principal.MissingPermission(right))
}

// canListAllTransactions reports whether lists of transactions are complete. Brokers silently omit the ids that the client may not
// describe. But they return an authorization error for a single id, even if it does not exist.
func canListAllTransactions(ctx context.Context, s *session) bool {
	id := rand.Text()
	resps, err := s.client.DescribeTransactions(ctx, id)
	return errors.Is(err, kerr.TransactionalIDNotFound) || errors.Is(resps[id].Err, kerr.TransactionalIDNotFound)
}
