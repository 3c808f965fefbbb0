package transform

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/omnibus-kafka/omnibus"
)

// runner is a consumer whose position may differ from the committed offsets of its group: after a transaction whose
// result is unknown, and after the group excluded the consumer. It then has to catch up with the group before it
// continues.
type runner struct {
	consumer *kgo.Client
	producer *omnibus.Producer
	log      *slog.Logger
	member   string // the member id for which it last caught up, or "" if all partitions have to catch up
	// caughtUp has the partitions that have caught up since then. Each catches up when its records come, because the
	// consumer does not report reliably which partitions it has read.
	caughtUp   map[string]map[int32]bool
	errorCount int // errors since records were last transformed
}

// abortPreviousTransaction aborts the transaction that an earlier process with the producer's id left open. If that transaction has offsets,
// no consumer gets the group's offsets until the transaction has ended or timed out.
func (r *runner) abortPreviousTransaction(ctx context.Context) error {
	for {
		err := r.runTransaction(ctx, func(*omnibus.Tx) error { return nil })
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		if !errors.Is(err, errBrokersUnavailable) {
			return err
		}
	}
}

// transformNext transforms the next records of the consumer. It only returns permanent errors.
func (r *runner) transformNext(ctx context.Context, f func(*omnibus.Tx, []*kgo.Record) error) error {
	fetches := r.consumer.PollRecords(ctx, recordsMax) // blocks rebalances until AllowRebalance
	defer r.consumer.AllowRebalance()
	records, done := fetches.Records(), false
	defer func() {
		if !done { // also after a panic of f
			r.consumer.SetOffsets(firstOffsets(records))
			r.member = ""
		}
	}()
	err := context.Cause(ctx)
	if err == nil && len(records) > 0 {
		err = r.processRecords(ctx, records, f)
	}
	if done = err == nil; done && len(records) > 0 {
		r.errorCount = 0
	}
	_, unknown := errors.AsType[*omnibus.UnknownCommitError](err)
	if !done && !errors.Is(err, omnibus.ErrRebalanced) && !errors.Is(err, errBrokersUnavailable) && (!unknown || ctx.Err() != nil) {
		return err
	}
	for _, fetched := range fetches.Errors() {
		if err := r.handleConsumerError(ctx, fetched.Err); err != nil {
			return err
		}
	}
	return nil
}

// handleConsumerError returns an error of the consumer, unless the consumer recovers by itself.
func (r *runner) handleConsumerError(ctx context.Context, err error) error {
	if lost, ok := errors.AsType[*kgo.ErrDataLoss](err); ok { // the consumer has already skipped the lost records
		r.log.Error("the input topic lost records, so they cannot be transformed", "error", lost)
		return nil
	}
	session, ofSession := errors.AsType[*kgo.ErrGroupSession](err)
	if _, closed := errors.AsType[*kgo.ErrFirstReadEOF](err); closed && !ofSession { // a broker that stops causes it too
		r.logError(ctx, "a broker closed a new connection; fetching again", err)
		return nil
	}
	if !ofSession || !isTransient(session.Err) {
		return err
	}
	r.member = ""
	r.logError(ctx, "the consumer lost its group membership; rejoining", err)
	return nil
}

// logError logs the first, second, fourth, eighth … error in a row. The first one is not a warning, because it may be
// the only one.
func (r *runner) logError(ctx context.Context, text string, err error) {
	level := slog.LevelInfo
	if r.errorCount++; r.errorCount > 1 {
		level = slog.LevelWarn
	}
	if r.errorCount&(r.errorCount-1) == 0 {
		r.log.Log(ctx, level, text, "group", r.consumer.OptValue(kgo.ConsumerGroup), "error", err)
	}
}

// isTransient reports whether an error of the group may be transient: brokers are unavailable, or the group excluded this
// member, which joins again.
func isTransient(err error) bool {
	if response, ok := errors.AsType[*kerr.Error](err); ok {
		return response.Retriable || slices.Contains([]*kerr.Error{
			kerr.UnknownMemberID, kerr.IllegalGeneration, kerr.RebalanceInProgress, kerr.FencedMemberEpoch, kerr.StaleMemberEpoch,
		}, response)
	}
	return !errors.Is(err, kgo.ErrClientClosed)
}

// processRecords passes the records to f, in a transaction that includes their offsets. If the consumer has to catch up,
// it does only that, and the records are read again.
func (r *runner) processRecords(ctx context.Context, records []*kgo.Record, f func(*omnibus.Tx, []*kgo.Record) error) error {
	member := omnibus.GroupMember{Group: r.consumer.OptValue(kgo.ConsumerGroup).(string)}
	member.InstanceID, _ = r.consumer.OptValue(kgo.InstanceID).(string)
	member.MemberID, member.Generation = r.consumer.GroupMetadata()
	if member.MemberID == "" {
		return omnibus.ErrRebalanced // the group has excluded this member
	}
	if member.MemberID != r.member {
		r.member, r.caughtUp = member.MemberID, make(map[string]map[int32]bool)
	}
	offsets := nextOffsets(records)
	for topic, partitions := range offsets {
		for partition := range partitions {
			if !r.caughtUp[topic][partition] {
				return r.syncToCommittedOffsets(ctx, member.Group, records)
			}
		}
	}
	return r.runTransaction(ctx, func(tx *omnibus.Tx) error {
		if err := f(tx, records); err != nil {
			return err
		}
		return tx.CommitOffsets(ctx, member, offsets)
	})
}

// errBrokersUnavailable means that brokers were unavailable for longer than a transaction can wait.
var errBrokersUnavailable = errors.New("brokers were unavailable for too long")

// runTransaction is like Producer.Transact, but returns errBrokersUnavailable if the delivery timeout has passed, unless that error is
// f's own.
func (r *runner) runTransaction(ctx context.Context, f func(*omnibus.Tx) error) error {
	var own error
	err := r.producer.Transact(ctx, func(tx *omnibus.Tx) error {
		own = f(tx)
		return own
	})
	_, aborted := errors.AsType[*omnibus.AbortedError](err)
	if ctx.Err() != nil || !errors.Is(err, omnibus.ErrDeliveryTimeout) || own != nil && !aborted {
		return err
	}
	r.logError(ctx, "brokers are not responding; the records will be read again", err)
	return errBrokersUnavailable
}

const (
	// unstableBackoff is about how long the group's offsets are unstable after the end of a transaction.
	unstableBackoff = 20 * time.Millisecond
	// backoffMax is the longest pause between two requests to a coordinator that does not respond.
	backoffMax = time.Second
)

// syncToCommittedOffsets moves the consumer to the committed offsets of its group, in the partitions of the records. Where the group
// has none yet, it moves the consumer to the first of the records.
func (r *runner) syncToCommittedOffsets(ctx context.Context, group string, records []*kgo.Record) error {
	// The result of the last transaction must be known first.
	if err := r.runTransaction(ctx, func(*omnibus.Tx) error { return nil }); err != nil {
		return err
	}
	for pause := unstableBackoff; ; {
		err := r.seekToCommitted(ctx, group, records)
		if err == nil || !isTransient(err) {
			return err
		}
		if !errors.Is(err, kerr.UnstableOffsetCommit) {
			r.logError(ctx, "cannot fetch the group's offsets; retrying", err)
			pause = min(2*pause, backoffMax)
		}
		select {
		case <-time.After(pause):
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
}

func (r *runner) seekToCommitted(ctx context.Context, group string, records []*kgo.Record) error {
	committed, err := kadm.NewClient(r.consumer).FetchOffsets(kadm.RequireStable(ctx), group)
	if err != nil {
		return fmt.Errorf("transform: offsets of group %q: %w", group, err)
	}
	offsets := firstOffsets(records)
	for topic, partitions := range offsets {
		for partition := range partitions {
			switch at, ok := committed.Lookup(topic, partition); {
			case ok && at.Err != nil: // errors of other members' partitions do not matter
				return fmt.Errorf("transform: offset of group %q in topic %q, partition %d: %w", group, topic, partition, at.Err)
			case ok && at.At >= 0:
				setOffset(offsets, topic, partition, kgo.EpochOffset{Epoch: at.LeaderEpoch, Offset: at.At})
			}
		}
	}
	r.consumer.SetOffsets(offsets)
	for topic, partitions := range offsets {
		for partition := range partitions {
			setOffset(r.caughtUp, topic, partition, true)
		}
	}
	return nil
}

// firstOffsets returns the position of the first record of each partition.
func firstOffsets(records []*kgo.Record) map[string]map[int32]kgo.EpochOffset {
	offsets := make(map[string]map[int32]kgo.EpochOffset)
	for _, r := range records {
		if _, known := offsets[r.Topic][r.Partition]; !known {
			setOffset(offsets, r.Topic, r.Partition, kgo.EpochOffset{Epoch: r.LeaderEpoch, Offset: r.Offset})
		}
	}
	return offsets
}

func setOffset[At any](offsets map[string]map[int32]At, topic string, partition int32, at At) {
	if offsets[topic] == nil {
		offsets[topic] = make(map[int32]At)
	}
	offsets[topic][partition] = at
}
