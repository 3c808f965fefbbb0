package play

import (
	"encoding/binary"
	"math"
	"time"

	"github.com/omnibus-kafka/omnibus/internal/recordbatch"
	"github.com/omnibus-kafka/omnibus/internal/recovery"
	"github.com/omnibus-kafka/omnibus/internal/sender/core"
	"github.com/omnibus-kafka/omnibus/internal/sim/check"
	"github.com/omnibus-kafka/omnibus/internal/sim/model"
)

// effects implements core.Effects for the schedule. It is a type of its own so that these methods are not methods of schedule.
type effects struct{ *schedule }

func (s effects) Release(b *core.Batch) { s.client.acc.ReleaseBatch(b.Batch) }

func (s effects) Encode(r *core.Request, what *core.Batch) {
	b, codec := what.Batch, what.Topic().Config.Codec
	s.doing.compressing[b] = true
	s.After(s.client.dice.Within(workMax), func() {
		delete(s.doing.compressing, b)
		c, err := s.player.compressor(codec)
		if err == nil {
			spare, failed := b.Compress(c, new(recordbatch.Scratch))
			s.client.pool.Put(spare)
			err = failed
		}
		if err != nil {
			s.Broke("compression: %v", err)
		}
		b.Seal()
		s.core.Encoded(s.Now, r)
	})
}

func (s effects) Resolve(l *core.Partition, ended *core.Batch, o recordbatch.Outcome) {
	b := ended.Batch
	t := s.topicOf(l)
	code := int64(0)
	if o.Failure != nil {
		code = 1
		if o.Failure.NotWritten {
			code = 2
		}
	}
	s.Note(s.Now, "resolve t%d/%d epoch %d sequence %d count %d: offset %d, failure %d", int64(t.Number), int64(l.Part.Number), int64(b.Epoch()),
		int64(b.Sequence()), int64(b.Count()), o.Offset, code)
	if f := o.Failure; f != nil && s.setup.Client.Recorded && !(f.NotWritten && recovery.RecordAtFault(f.Err)) {
		s.After(0, s.stop) // the next process has to settle the batch
	}
	if age := s.Now - b.Created; age > s.setup.Client.DeliveryTimeout+workMax {
		s.Broke("told after %v, the delivery timeout is %v", age, s.setup.Client.DeliveryTimeout)
	}
	delete(s.doing.attempts, b)
	if s.doing.compressing[b] {
		s.Broke("a batch was given back while a worker compresses it")
	}
	b.Resolve(0, b.Count(), o)
	if !l.Part.Turns.Pass(b, o) {
		return
	}
	for ok := true; ok; b, o, ok = l.Part.Turns.Next() {
		s.tell(t, l.Part.Number, b, o)
	}
}

// tell handles the outcome of a batch as the producer does: it runs the callbacks and releases the batch.
func (s *schedule) tell(t *topic, partition int32, b *recordbatch.Batch, o recordbatch.Outcome) {
	fate := check.Acked
	if f := o.Failure; f != nil {
		if fate = check.Unknown; f.NotWritten {
			fate = check.NotWritten
		}
		s.readable(b)
	}
	for seat := range b.Count() {
		sequence, offset := uint32(b.Tag(seat)), o.Offset
		if offset >= 0 {
			offset += int64(seat)
		}
		if int(sequence) >= len(t.told) || b.Callback(seat) != any(t) {
			s.Broke("an outcome for record %d of topic %s, which is not there", sequence, t.Name)
			continue
		}
		t.history.Tell(sequence, check.Outcome{Fate: fate, Partition: partition, Offset: offset})
		told := &t.told[sequence]
		told.fate, told.partition, told.offset = fate, partition, offset
		if excused := told.refusable && (fate == check.NotWritten || !t.Idempotent); fate != check.Acked && !excused && !s.doing.stopped && s.Innocent(t.Topic) {
			s.Broke("%s/%d: record %d failed for nothing (not written: %v): %v", t.Name, partition, sequence, fate == check.NotWritten, o.Failure.Err)
		}
	}
	s.client.acc.ReleaseBatch(b)
}

// readable checks that the records of a failed batch are those of its callbacks.
func (s *schedule) readable(b *recordbatch.Batch) {
	records, _, err := b.Records()
	if err != nil || len(records) != b.Count() {
		s.Broke("a failed batch of %d records has %d to read, error %v", b.Count(), len(records), err)
		return
	}
	for seat := range records {
		if v := records[seat].Value; len(v) < check.StampBytes || uint64(binary.BigEndian.Uint32(v[12:])) != b.Tag(seat) {
			s.Broke("a failed batch has another record in seat %d than record %d", seat, b.Tag(seat))
		}
	}
}

func (s effects) Refresh(string) { s.refresh() }

func (s effects) Hint(r *core.Request, p core.Sent, a *core.Answer) {
	t, number := s.topicOf(p.Partition), p.Partition.Part.Number
	id, leader, epoch := p.Partition.Topic.ID, a.Leader, a.Epoch
	s.After(s.client.dice.Within(3*time.Millisecond), func() { s.hinted(t, number, id, leadership{leader, epoch}) })
}

func (s effects) FetchID() {
	s.After(s.client.dice.Within(50*time.Millisecond), func() {
		if s.doing.stopped {
			return
		}
		if s.Now < s.NoIDUntil {
			s.core.ProducerID(s.Now, recovery.ProducerID{}, errRefused)
			return
		}
		id := recovery.ProducerID{ID: s.cluster.InitProducerID()}
		if left := s.setup.Client.EpochsLeft; left >= 0 {
			id.Epoch = math.MaxInt16 - left
		}
		s.Note(s.Now, "producer id %d epoch %d", id.ID, int64(id.Epoch))
		s.core.ProducerID(s.Now, id, nil)
	})
}

// recordMax is the longest simulated delay for saving a partition's new epoch in the checkpoint.
const recordMax = 3 * time.Millisecond

func (s effects) Record(l *core.Partition, _ *core.Batch, id recovery.ProducerID) {
	s.After(s.client.dice.Within(recordMax), func() {
		if !s.doing.stopped {
			s.core.Recorded(s.Now, l, id)
		}
	})
}

// Join implements core.Effects. These schedules have no transactions.
func (s effects) Join(*core.Partition, uint64) { s.Broke("a partition joined a transaction") }

// Interrupt implements core.Effects. A schedule has only one process, so nothing can fence it.
func (s effects) Interrupt(_ *core.Partition, why error) { s.Broke("interrupted: %v", why) }

func (s effects) Lost(l *core.Partition, loss recovery.Loss) {
	t := s.topicOf(l)
	s.Note(s.Now, "t%d/%d: lost %d to %d", int64(t.Number), int64(l.Part.Number), loss.From, loss.To)
	s.result.Alarms++
	if s.isLost(t, l.Part.Number, loss) {
		return
	}
	if s.setup.Cluster.Unclean { // batches that were missing when the broker was asked may be back
		return
	}
	s.Broke("%s/%d: false alarm: %+v", t.Name, l.Part.Number, loss)
}

// isLost reports whether an acknowledged record with an offset in the range of loss is missing in at least one broker's copy.
func (s *schedule) isLost(t *topic, partition int32, loss recovery.Loss) bool {
	for _, p := range s.peers {
		log := s.cluster.Log(model.TopicPartition{Topic: t.Name, Partition: partition}, p.ID)
		for sequence := range t.told {
			r := &t.told[sequence]
			if r.fate == check.Acked && r.partition == partition && r.offset >= loss.From && r.offset <= loss.To &&
				!hasAt(log, uint32(sequence), r.offset) {
				return true
			}
		}
	}
	return false
}

func (s effects) Departed(l *core.Partition, b *core.Batch, why recordbatch.Reason) {
	s.rests(l, b)
	if at := s.linkOf(l.Leader()); at != nil && !at.closed && at.silentUntil > s.Now {
		s.Broke("a batch leaves for broker %d, which reads nothing for another %v", at.peer.ID, at.silentUntil-s.Now)
	}
	s.Note(s.Now, "depart t%d/%d epoch %d sequence %d count %d, reason %d, attempt %d", int64(s.topicOf(l).Number), int64(l.Part.Number),
		int64(b.Epoch()), int64(b.Sequence()), int64(b.Count()), int64(why), int64(b.Attempts+1))
}

// sparedMax is how many attempts of a batch may follow without a pause, because of a new leader or because the log has
// settled what is in it.
const sparedMax = 5

// attempts counts the attempts of a batch.
type attempts struct {
	began  time.Duration // the first attempt
	count  int
	pauses time.Duration // the least time between the first attempt and the next, without the pauses that may be spared
}

// rests checks that there are pauses between the attempts of a batch.
func (s *schedule) rests(l *core.Partition, b *core.Batch) {
	a := s.doing.attempts[b.Batch]
	if a == nil {
		a = &attempts{began: s.Now}
		s.doing.attempts[b.Batch] = a
	}
	if s.Now-a.began < a.pauses {
		s.Broke("%s/%d: a batch leaves for the %dth time after %v", l.Topic.Name, l.Part.Number, a.count+1, s.Now-a.began)
	}
	if a.count++; a.count > sparedMax {
		a.pauses += pauses().After(a.count-sparedMax, 0)
	}
}

func (s effects) Retried(l *core.Partition, b *core.Batch, err error) {
	if s.setup.QuotasOnly {
		s.Broke("a batch is sent again, though nothing happened but quotas: %v", err)
	}
	s.Note(s.Now, "retry t%d/%d epoch %d sequence %d", int64(s.topicOf(l).Number), int64(l.Part.Number), int64(b.Epoch()), int64(b.Sequence()))
}

func (s effects) Answered(*core.Request, time.Duration, error) {}
