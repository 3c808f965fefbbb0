package produce

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
)

// onBatchDone is the producer's Trace.BatchDone.
func (s *producerSink) onBatchDone(b omnibus.BatchOutcome) {
	if b.Err == nil {
		s.delays.Add(b.Topic, b.Age)
	}
	s.outcomes.addBatch(b)
}

// onFailure prints the error of a failed record, writes it to the dead-letter file and counts it. It is the producer's
// OnFailure.
func (s *producerSink) onFailure(err *omnibus.RecordError) {
	defer s.outcomes.addFailure(err) // last, because the run may end as soon as all outcomes are counted
	if errors.Is(err, kerr.MessageTooLarge) {
		s.tooLargeTopic.Store(new(err.Topic))
	}
	if s.checkpoints.Err() != nil {
		return // the record is left to the next run
	}
	if s.isFatal(err) {
		s.ledger.abort(fmt.Errorf("all further records would fail the same way: %w", err.Err))
	}
	if !errors.Is(err, omnibus.ErrTransactionAborted) { // the cause was another record or the end of the input
		s.ledger.errors.printRecordError(err)
	}
	if s.ledger.dlq != nil {
		record, ok := err.Record()
		record.Topic, record.Tag = err.Topic, err.Tag
		letter := s.ledger.newDeadLetter(&record, s.ledger.errors.words.Rewrite(err.Err.Error()), errorClassOf(err))
		letter.Raw = !ok // without its bytes, the record must not look like a tombstone
		letter.AutoTimestamp = err.Opaque != givenTimestamp{}
		letter.Attempts, letter.InDoubt = err.Attempts, !err.NotWritten()
		s.ledger.writeDeadLetter(letter)
	}
	s.checkpoints.MarkDeadLettered(err.Tag)
}

// isFatal reports whether every further record would fail for the same reason. If each record names its own topic, a topic
// without write permission does not affect the others.
func (s *producerSink) isFatal(err error) bool {
	onlyTopicDenied := s.to.topic != "" && errors.Is(err, kerr.TopicAuthorizationFailed)
	return onlyTopicDenied || errors.Is(err, kerr.ClusterAuthorizationFailed) || errors.Is(err, omnibus.ErrHalted)
}

// flush waits until all records have outcomes that count.
func (s *producerSink) flush(ctx context.Context) error {
	if err := s.producer.Flush(ctx); err != nil {
		return err
	}
	return s.checkpoints.WaitConfirmed(ctx)
}

func (s *producerSink) drain(ctx context.Context) {
	s.flushAndClose(ctx)
	s.monitor.shutdown()
}

// flushAndClose waits for all outcomes and closes the producer. After a signal it waits only for a limited time.
func (s *producerSink) flushAndClose(ctx context.Context) {
	accepted := s.ledger.recordsAccepted()
	if err := s.flush(ctx); err == nil && s.outcomes.await(ctx, accepted) {
		s.producer.Close()
		return
	}
	if wasGivenUp(ctx) {
		s.closeProducer(ctx, accepted)
		return
	}

	hurry := time.AfterFunc(interruptHintDelay, func() {
		s.ledger.errors.printLine(fmt.Sprintf("interrupted: waiting up to %s for the records already read; interrupt again to exit immediately, "+
			"without a summary and without dead letters for records in flight", cli.FormatDuration(cli.DrainTimeout)))
	})
	defer hurry.Stop()
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), cli.DrainTimeout)
	defer cancel()
	if err := s.flush(ctx); err != nil {
		cancel() // the time is up: fail the remaining records now
	}
	s.closeProducer(ctx, accepted)
}

// closeProducer closes the producer, and waits until the failures of the remaining records are counted and written.
func (s *producerSink) closeProducer(ctx context.Context, accepted uint64) {
	s.producer.Shutdown(ctx)
	last, cancel := context.WithTimeout(context.WithoutCancel(ctx), finalOutcomesTimeout)
	defer cancel()
	s.outcomes.await(last, accepted)
}

func (s *producerSink) summarize(ctx context.Context, summary *Summary) {
	s.printSizeLimit(ctx)
	s.finishDelays()
	s.printExpiredCounts()

	stats := s.producer.Stats()
	summary.Retries = uint64(stats.Retries)
	summary.ThrottledSeconds = stats.Throttled.Seconds()
	summary.AckMillis = quantiles{milliseconds(stats.AckLatency.Quantile(0.50)), milliseconds(stats.AckLatency.Quantile(0.99))}
	for _, b := range stats.Brokers {
		summary.ReceiveWindowBytes = max(summary.ReceiveWindowBytes, b.ReceiveWindowBytes)
	}
	summary.sentOnly = s.outcomes.sentOnly
	summary.connsLost = stats.ConnectionsLost
	if stats.Panics > 0 {
		summary.status.fatal = true
	}

	summary.Partitions = s.outcomes.partitions()
	if summary.sentOnly && summary.connsLost > 0 { // the brokers do not report which records they rejected
		summary.Partitions = []PartitionSummary{}
	}
	for i := range summary.Partitions {
		summary.Acked += summary.Partitions[i].Acked
		if s.to.topic != "" {
			summary.Partitions[i].Topic = ""
		}
	}
	summary.NotWritten = s.outcomes.counts().notWritten
	summary.Unknown = summary.Accepted - summary.Acked - summary.NotWritten // includes records without any outcome
}
