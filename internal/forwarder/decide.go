package forwarder

import (
	"errors"
	"fmt"

	"github.com/omnibus-kafka/omnibus/internal/checkpoint"
	"github.com/omnibus-kafka/omnibus/internal/journal"
	"github.com/omnibus-kafka/omnibus/internal/ratelog"
)

// decideAction asks the topic's cursor what to do with a record, and renews the sequences or settles a doubt if it can. With
// checkpoint.Renew and checkpoint.Stop the record has to wait.
func (r *sourceReader) decideAction(t *topicState, p *partitionState, partition int32, stored *journal.Record, position, gap uint64) checkpoint.Action {
	if gap != 0 && gap != p.gap && gap < position {
		p.gap = gap
		t.cursor.MarkSourceGap(partition, gap, r.traits.HoldsKeys)
	}
	// An epoch has the records of one generation. So no record of a later generation than the checkpoint's was sent, even if the source has lost the
	// last records of the checkpoint's generation.
	life := journal.Generation(position)
	if life > p.generation {
		p.generation = life
		t.cursor.MarkSourceGap(partition, position-1, false)
	}
	record := checkpoint.Record{Position: position, Key: stored.Key, Value: stored.Value, New: position >= r.newFrom || life > p.checkpointGeneration}
	if t.cursor.NeedsRecordContents(partition) {
		record.Headers = r.encodeHeaders(stored)
	}
	action, extra := t.cursor.Decide(partition, &record, func() bool { return p.open.Load() == 0 }, func(doubt *checkpoint.InDoubtError) bool {
		if r.allowResend(doubt) {
			return true
		}
		r.recordWaitReason(stored.Topic, doubt, !p.stopped)
		p.stopped = true
		return false
	})
	if extra > 0 {
		r.Logger.WarnContext(ratelog.Unlimited(), "the topic has records that are missing from the source: the source is an older copy, "+
			"or they were deleted from it; records sent after the copy was made may be duplicated",
			"topic", stored.Topic, "partition", partition, "records", extra)
	}
	if p.stopped && action != checkpoint.Stop { // the record in doubt was deleted
		p.stopped = false
		r.clearWaitReason(stored.Topic)
	}
	return action
}

// allowResend reports whether the records of a doubt are to be sent again, and logs that.
func (f *Forwarder) allowResend(doubt *checkpoint.InDoubtError) bool {
	if f.traits.Resend {
		f.Logger.WarnContext(ratelog.Unlimited(), "resending records from the last saved position, which may duplicate some of them",
			"topic", doubt.Topic, "error", doubt, "partitions", doubt.PartitionNumbers(), "option", f.traits.ResendOption)
	}
	return f.traits.Resend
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

// recordWaitReason records why records of a topic wait.
func (f *Forwarder) recordWaitReason(topic string, err error, log bool) {
	args := []any{"topic", topic, "error", err}
	switch doubt, ok := errors.AsType[*checkpoint.InDoubtError](err); {
	case ok && doubt.Cluster != nil:
		args = append(args, "option", f.traits.ResendOption)
		err = fmt.Errorf("%w; check the brokers' address, or send the records here with %s", err, f.traits.ResendOption)
	case ok:
		args = append(args, "partitions", doubt.PartitionNumbers(), "option", f.traits.ResendOption)
		err = fmt.Errorf("%w; %s resends its records, which may duplicate some of them", err, f.traits.ResendOption)
	}
	f.lastErr.Store(&err)
	f.sent.Load().setTopicErr(topic, err)
	if log {
		f.Logger.Warn("records are waiting for their topic", args...)
	}
}

func (s *session) clearWaitReason(topic string) {
	s.lastErr.Store(nil)
	s.progress.setTopicErr(topic, nil)
}
