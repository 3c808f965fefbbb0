package forwarder

import (
	"errors"
	"fmt"

	"github.com/omnibus-kafka/omnibus/internal/checkpoint"
	"github.com/omnibus-kafka/omnibus/internal/journal"
)

// decide asks the topic's cursor what to do with a record, and renews the sequences or settles a doubt if it can. With
// checkpoint.Renew and checkpoint.Stop the record has to wait.
func (r *queueReader) decide(t *topicState, p *partitionState, partition int32, stored *journal.Record, position uint64) checkpoint.Action {
	if r.table != nil {
		if gap := r.table.Gap(stored.Topic, partition); gap != 0 && gap != p.gap && gap < position {
			p.gap = gap
			t.cursor.Gap(partition, gap, r.holds)
		}
	}
	// An epoch has the records of one life. So no record of a later life than the checkpoint's was sent, even if the queue has lost the
	// last records of the checkpoint's life.
	life := journal.Life(position)
	if life > p.life {
		p.life = life
		t.cursor.Gap(partition, position-1, false)
	}
	record := checkpoint.Record{Position: position, Key: stored.Key, Value: stored.Value, New: position >= r.newFrom || life > p.markLife}
	if t.cursor.Compares(partition) {
		record.Headers = r.encodeHeaders(stored)
	}
	for {
		action, err := t.cursor.Advance(partition, &record)
		switch {
		case action == checkpoint.Renew && p.open.Load() == 0:
			extra, done := t.cursor.Renew(partition, &record)
			if !done {
				return action
			}
			if extra > 0 {
				r.Logger.Warn("the topic has records that the source lacks: it is an older copy, or they were deleted from it; "+
					"records that were sent after the copy was made may be there twice", "topic", stored.Topic, "partition", partition, "records", extra)
			}
		case action == checkpoint.Stop && r.sendsAgain(stored.Topic, err):
			t.cursor.Again(partition)
		case action == checkpoint.Stop:
			r.noteWaiting(stored.Topic, err, !p.stopped)
			p.stopped = true
			return action
		default:
			if p.stopped { // the record in doubt was deleted
				p.stopped = false
				r.trouble.Store(nil)
				r.progress.setTopicErr(stored.Topic, nil)
			}
			return action
		}
	}
}

// sendsAgain reports whether err is a doubt whose records are to be sent again, and logs that.
func (f *Forwarder) sendsAgain(topic string, err error) bool {
	doubt, ok := errors.AsType[*checkpoint.DoubtError](err)
	if !ok || !f.Queue.Again() {
		return false
	}
	f.Logger.Warn("records are sent again from the last saved position, and some may be there twice",
		"topic", topic, "err", err, "partitions", doubt.Numbers(), "option", f.Queue.AgainOption())
	return true
}

// noteWaiting notes why records of a topic wait.
func (f *Forwarder) noteWaiting(topic string, err error, log bool) {
	args := []any{"topic", topic, "err", err}
	if doubt, ok := errors.AsType[*checkpoint.DoubtError](err); ok {
		args = append(args, "partitions", doubt.Numbers(), "option", f.Queue.AgainOption())
		err = fmt.Errorf("%w; %s sends its records again, and some may then be there twice", err, f.Queue.AgainOption())
	}
	f.trouble.Store(&err)
	f.sent.Load().setTopicErr(topic, err)
	if log {
		f.Logger.Warn("records wait for their topic", args...)
	}
}
