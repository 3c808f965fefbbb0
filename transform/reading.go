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

// reading is a consumer whose position may differ from the committed offsets of its group: after a transaction whose
// result is unknown, and after the group excluded the consumer. It then has to catch up with the group before it
// continues.
type reading struct {
	consumer *kgo.Client
	producer *omnibus.Producer
	log      *slog.Logger
	member   string // the member id for which it last caught up, or "" if all partitions have to catch up
	// caughtUp has the partitions that have caught up since then. Each catches up when its records come, because the
	// consumer does not tell reliably which partitions it has read.
	caughtUp map[string]map[int32]bool
	troubles int // errors since records were last transformed
}

// takeOver aborts the transaction that an earlier process with the producer's id left open. If that transaction has offsets,
// the group tells no consumer where to read until the transaction has ended or timed out.
func (r *reading) takeOver(ctx context.Context) error {
	for {
		err := r.transaction(ctx, func(*omnibus.Tx) error { return nil })
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		if !errors.Is(err, errAway) {
			return err
		}
	}
}

// next transforms the next records of the consumer. It only returns permanent errors.
func (r *reading) next(ctx context.Context, f func(*omnibus.Tx, []*kgo.Record) error) error {
	fetches := r.consumer.PollRecords(ctx, recordsMax) // blocks rebalances until AllowRebalance
	defer r.consumer.AllowRebalance()
	records, done := fetches.Records(), false
	defer func() {
		if !done { // also after a panic of f
			r.consumer.SetOffsets(firsts(records))
			r.member = ""
		}
	}()
	err := context.Cause(ctx)
	if err == nil && len(records) > 0 {
		err = r.transact(ctx, records, f)
	}
	if done = err == nil; done && len(records) > 0 {
		r.troubles = 0
	}
	_, unknown := errors.AsType[*omnibus.UnknownCommitError](err)
	if !done && !errors.Is(err, omnibus.ErrRebalanced) && !errors.Is(err, errAway) && (!unknown || ctx.Err() != nil) {
		return err
	}
	for _, fetched := range fetches.Errors() {
		if err := r.goOnAfter(ctx, fetched.Err); err != nil {
			return err
		}
	}
	return nil
}

// goOnAfter returns an error of the consumer, unless the consumer recovers by itself.
func (r *reading) goOnAfter(ctx context.Context, err error) error {
	if lost, ok := errors.AsType[*kgo.ErrDataLoss](err); ok { // the consumer has already skipped the lost records
		r.log.Error("the topic lost records, and they are not transformed", "err", lost)
		return nil
	}
	if session, ok := errors.AsType[*kgo.ErrGroupSession](err); !ok || !passes(session.Err) {
		return err
	}
	r.member = ""
	r.trouble(ctx, "the consumer lost its group, and joins it again", err)
	return nil
}

// trouble logs the first, second, fourth, eighth … error in a row. The first one is not a warning, because it may be
// the only one.
func (r *reading) trouble(ctx context.Context, text string, err error) {
	level := slog.LevelInfo
	if r.troubles++; r.troubles > 1 {
		level = slog.LevelWarn
	}
	if r.troubles&(r.troubles-1) == 0 {
		r.log.Log(ctx, level, text, "group", r.consumer.OptValue(kgo.ConsumerGroup), "err", err)
	}
}

// passes reports whether an error of the group may be transient: brokers are unavailable, or the group excluded this
// member, which joins again.
func passes(err error) bool {
	if answer, ok := errors.AsType[*kerr.Error](err); ok {
		return answer.Retriable || slices.Contains([]*kerr.Error{
			kerr.UnknownMemberID, kerr.IllegalGeneration, kerr.RebalanceInProgress, kerr.FencedMemberEpoch, kerr.StaleMemberEpoch,
		}, answer)
	}
	return !errors.Is(err, kgo.ErrClientClosed)
}

// transact passes the records to f, in a transaction that includes their offsets. If the consumer has to catch up,
// transact does only that, and the records are read again.
func (r *reading) transact(ctx context.Context, records []*kgo.Record, f func(*omnibus.Tx, []*kgo.Record) error) error {
	member := omnibus.GroupMember{Group: r.consumer.OptValue(kgo.ConsumerGroup).(string)}
	member.InstanceID, _ = r.consumer.OptValue(kgo.InstanceID).(string)
	member.MemberID, member.Generation = r.consumer.GroupMetadata()
	if member.MemberID == "" {
		return omnibus.ErrRebalanced // the group has excluded this member
	}
	if member.MemberID != r.member {
		r.member, r.caughtUp = member.MemberID, make(map[string]map[int32]bool)
	}
	offsets := behind(records)
	for topic, partitions := range offsets {
		for partition := range partitions {
			if !r.caughtUp[topic][partition] {
				return r.catchUp(ctx, member.Group, records)
			}
		}
	}
	return r.transaction(ctx, func(tx *omnibus.Tx) error {
		if err := f(tx, records); err != nil {
			return err
		}
		return tx.CommitOffsets(ctx, member, offsets)
	})
}

// errAway means that brokers were unavailable for longer than a transaction can wait.
var errAway = errors.New("brokers were away for too long")

// transaction is like Producer.Transact, but returns errAway if the delivery timeout has passed, unless that error is
// f's own.
func (r *reading) transaction(ctx context.Context, f func(*omnibus.Tx) error) error {
	var own error
	err := r.producer.Transact(ctx, func(tx *omnibus.Tx) error {
		own = f(tx)
		return own
	})
	_, aborted := errors.AsType[*omnibus.AbortedError](err)
	if ctx.Err() != nil || !errors.Is(err, omnibus.ErrDeliveryTimeout) || own != nil && !aborted {
		return err
	}
	r.trouble(ctx, "brokers do not answer, and the records are read again", err)
	return errAway
}

const (
	// unstablePause is about how long the group's offsets are unstable after the end of a transaction.
	unstablePause = 20 * time.Millisecond
	// pauseMax is the longest pause between two requests to a coordinator that does not answer.
	pauseMax = time.Second
)

// catchUp moves the consumer to the committed offsets of its group, in the partitions of the records. Where the group
// has none yet, it moves the consumer to the first of the records.
func (r *reading) catchUp(ctx context.Context, group string, records []*kgo.Record) error {
	// The result of the last transaction must be known first.
	if err := r.transaction(ctx, func(*omnibus.Tx) error { return nil }); err != nil {
		return err
	}
	for pause := unstablePause; ; {
		err := r.position(ctx, group, records)
		if err == nil || !passes(err) {
			return err
		}
		if !errors.Is(err, kerr.UnstableOffsetCommit) {
			r.trouble(ctx, "the group does not tell its offsets, and is asked again", err)
			pause = min(2*pause, pauseMax)
		}
		select {
		case <-time.After(pause):
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
}

func (r *reading) position(ctx context.Context, group string, records []*kgo.Record) error {
	committed, err := kadm.NewClient(r.consumer).FetchOffsets(kadm.RequireStable(ctx), group)
	if err != nil {
		return fmt.Errorf("transform: offsets of group %q: %w", group, err)
	}
	offsets := firsts(records)
	for topic, partitions := range offsets {
		for partition := range partitions {
			switch at, ok := committed.Lookup(topic, partition); {
			case ok && at.Err != nil: // errors of other members' partitions do not matter
				return fmt.Errorf("transform: offset of group %q in topic %q, partition %d: %w", group, topic, partition, at.Err)
			case ok && at.At >= 0:
				put(offsets, topic, partition, kgo.EpochOffset{Epoch: at.LeaderEpoch, Offset: at.At})
			}
		}
	}
	r.consumer.SetOffsets(offsets)
	for topic, partitions := range offsets {
		for partition := range partitions {
			put(r.caughtUp, topic, partition, true)
		}
	}
	return nil
}

// firsts returns the position of the first record of each partition.
func firsts(records []*kgo.Record) map[string]map[int32]kgo.EpochOffset {
	offsets := make(map[string]map[int32]kgo.EpochOffset)
	for _, r := range records {
		if _, known := offsets[r.Topic][r.Partition]; !known {
			put(offsets, r.Topic, r.Partition, kgo.EpochOffset{Epoch: r.LeaderEpoch, Offset: r.Offset})
		}
	}
	return offsets
}

func put[At any](offsets map[string]map[int32]At, topic string, partition int32, at At) {
	if offsets[topic] == nil {
		offsets[topic] = make(map[int32]At)
	}
	offsets[topic][partition] = at
}
