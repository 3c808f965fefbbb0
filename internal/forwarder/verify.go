package forwarder

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/omnibus-kafka/omnibus/internal/broker"
	"github.com/omnibus-kafka/omnibus/internal/checkpoint"
	"github.com/omnibus-kafka/omnibus/internal/idempotence"
	"github.com/omnibus-kafka/omnibus/internal/ratelog"
)

// The source keeps no copy of an acknowledged record, so a loss in Kafka must be reported even if the partition gets no further
// record. All partitions are verified at the start and at a clean end. In between, the sender does it after elections.

const (
	// verifyTimeout limits one attempt to verify at a clean end.
	verifyTimeout = 3 * time.Second
	// verifyPauseMax limits one attempt at the start, and the pause after it. The failure number verifyFailuresLogged is logged.
	verifyPauseMax       = time.Minute
	verifyFailuresLogged = 4

	unverifiedWarning = "cannot verify that Kafka still has the records that it acknowledged"
)

// verifyAtStart checks the cluster. Then it verifies all partitions, and retries until that has succeeded once in this process.
func (s *session) verifyAtStart(ctx context.Context) {
	if s.pipeline.Metadata.WaitReady(ctx) != nil {
		return
	}

	err := s.checkpointer.CheckCluster(ctx)
	if other, ok := errors.AsType[*checkpoint.OtherClusterError](err); ok && !s.allowMove(other) {
		s.Logger.Error("no records are sent to this cluster: check the brokers' address", "error", other, "option", s.traits.ResendOption)
		return
	}

	backoff := broker.Backoff{Min: time.Second, Max: verifyPauseMax}
	for failures := 1; !s.verified; failures++ {
		err := s.verify(ctx, verifyPauseMax)
		if err == nil {
			s.verified = true
			return
		}

		if failures == verifyFailuresLogged && ctx.Err() == nil {
			s.Logger.Warn(unverifiedWarning+": retrying", "error", err)
		}
		if !sleep(ctx, backoff.After(failures, .5)) {
			return
		}
	}
}

// verifyAtEnd verifies all partitions once.
func (s *session) verifyAtEnd(ctx context.Context) {
	bounded, cancel := context.WithTimeout(ctx, verifyTimeout)
	defer cancel()
	s.pipeline.Sender.WaitVerified(bounded)

	if err := s.verify(ctx, verifyTimeout); err != nil && ctx.Err() == nil {
		s.Logger.Warn(unverifiedWarning+": the next start tries again", "error", err)
	}
}

// verify reports the partitions that lack their last acknowledged record in two attempts, see checkpoint.StaleLeaderMax.
func (s *session) verify(ctx context.Context, timeout time.Duration) error {
	suspected, err := s.findLosses(ctx, timeout)
	if len(suspected) > 0 || err == nil {
		s.suspected = suspected
	}
	if len(suspected) == 0 {
		return err
	}

	if !sleep(ctx, checkpoint.StaleLeaderMax) {
		return context.Cause(ctx)
	}

	losses, err := s.findLosses(ctx, timeout)
	isNew := func(loss checkpoint.Loss) bool { return !slices.Contains(suspected, loss) }
	confirmed := slices.DeleteFunc(losses, isNew)

	// After an error, a loss that was not found again stays suspected.
	isDecided := func(loss checkpoint.Loss) bool { return err == nil || slices.Contains(confirmed, loss) }
	s.suspected = slices.DeleteFunc(suspected, isDecided)

	s.reportConfirmed(confirmed)
	return err
}

// findLosses is one attempt of verify. It returns the losses that need a second one, and reports the others.
func (s *session) findLosses(ctx context.Context, timeout time.Duration) ([]checkpoint.Loss, error) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()

	losses, err := s.checkpointer.FindLosses(ctx)
	if other, ok := errors.AsType[*checkpoint.OtherClusterError](err); ok && s.allowMove(other) {
		return nil, nil // nothing was sent to this cluster before
	}
	return s.reportReusedIDs(losses), err
}

// reportConfirmed reports losses. A deleted topic counts as one only if this process has sent to it: otherwise it was probably retired.
func (s *session) reportConfirmed(losses []checkpoint.Loss) {
	topics := s.checkpointer.Checkpoint().Topics
	warned := make(map[string]bool)
	for _, loss := range losses {
		if loss.Cause != checkpoint.TopicGone {
			s.reportLoss(loss.Topic, loss.Partition, loss.LostRange)
			continue
		}

		if !warned[loss.Topic] {
			warned[loss.Topic] = true
			s.Logger.Warn("topic " + loss.Topic + ": it was deleted or recreated: the records sent earlier are not there")
		}

		sentByThisProcess := topics[loss.Topic].ByPartition[loss.Partition].From > s.firstPosition
		if sentByThisProcess {
			s.reportLoss(loss.Topic, loss.Partition, loss.LostRange)
		}
		s.checkpointer.Topic(loss.Topic).MarkTopicGone(loss.Partition, loss.To)
	}
}

// reportReusedIDs reports the losses that show another process with the same producer id, and returns the others. A stale leader does
// not cause them, and they do not stop the next record, which would hide them from a second attempt.
func (s *session) reportReusedIDs(losses []checkpoint.Loss) (others []checkpoint.Loss) {
	for _, loss := range losses {
		switch {
		case loss.Cause == checkpoint.Replaced:
			s.checkpointer.Topic(loss.Topic).MarkLossReported(loss.Partition, loss.LostRange)
			s.pipeline.Sender.ReportLoss(loss.Topic, loss.Partition, loss.LostRange)
		case loss.Cause != checkpoint.IDReused:
			others = append(others, loss)
		case !s.warnedOfReusedID:
			s.warnedOfReusedID = true
			s.Logger.Warn("another process has written under the saved producer id: either a copy of the journal or outbox, or the cluster was "+
				"restored from a backup and may lack acknowledged records", "topic", loss.Topic, "partition", loss.Partition, "last_offset", loss.To)
		}
	}
	return others
}

// reportSuspected logs the losses for whose second attempt there was no time.
func (s *session) reportSuspected() {
	if len(s.suspected) > 0 {
		first := s.suspected[0]
		s.Logger.Error("Kafka seems to lack acknowledged records, or their topic: there was no time to confirm that, which the next start does",
			"topic", first.Topic, "partition", first.Partition, "from_offset", first.From, "partitions", len(s.suspected))
	}
}

// reportLossesInDoubt reports the losses that have put a topic in doubt.
func (s *session) reportLossesInDoubt(doubt *checkpoint.InDoubtError) {
	for _, p := range doubt.Partitions {
		if lost, ok := errors.AsType[*checkpoint.DataLossError](p.Err); ok {
			s.reportLoss(doubt.Topic, p.Partition, idempotence.LostRange(*lost))
		}
	}
}

// reportLoss reports a loss, unless this process or an earlier one has done so.
func (s *session) reportLoss(topic string, partition int32, loss idempotence.LostRange) {
	first := s.checkpointer.Topic(topic).MarkLossReported(partition, loss)
	if first {
		s.pipeline.Sender.ReportLoss(topic, partition, loss)
	}
}

// sleep waits for a duration, and returns false if ctx ends first.
func sleep(ctx context.Context, d time.Duration) bool {
	select {
	case <-time.After(d):
		return true
	case <-ctx.Done():
		return false
	}
}

// allowMove moves the checkpoints to the brokers' cluster if the operator has asked for that, and logs it.
func (s *session) allowMove(other *checkpoint.OtherClusterError) bool {
	if !s.traits.Resend {
		return false
	}

	s.Logger.WarnContext(ratelog.Unlimited(), "records go to this cluster from now on, and earlier ones are not sent again",
		"error", other, "option", s.traits.ResendOption)
	s.checkpointer.MoveToCluster(other)
	return true
}
