package coresim

import (
	"encoding/binary"
	"math"
	"time"

	"github.com/omnibus-kafka/omnibus/internal/idempotence"
	"github.com/omnibus-kafka/omnibus/internal/recordbatch"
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
	s.After(s.client.rng.DurationUpTo(workMax), func() {
		delete(s.doing.compressing, b)
		c, err := s.player.compressor(codec)
		if err == nil {
			spare, failed := b.Compress(c, new(recordbatch.CompressScratch))
			s.client.pool.Put(spare)
			err = failed
		}
		if err != nil {
			s.ReportViolation("compression: %v", err)
		}
		b.Seal()
		s.core.OnBatchCompressed(s.Now, r)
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
	s.Record(s.Now, "resolve t%d/%d epoch %d sequence %d count %d: offset %d, failure %d", int64(t.Number), int64(l.Part.Number), int64(b.Epoch()),
		int64(b.Sequence()), int64(b.Count()), o.Offset, code)
	if f := o.Failure; f != nil && s.setup.Client.Recorded && !(f.NotWritten && idempotence.IsRecordError(f.Err)) {
		s.After(0, s.stop) // the next process has to settle the batch
	}
	if age := s.Now - b.Created; age > s.setup.Client.DeliveryTimeout+workMax {
		s.ReportViolation("told after %v, the delivery timeout is %v", age, s.setup.Client.DeliveryTimeout)
	}
	delete(s.doing.attempts, b)
	if s.doing.compressing[b] {
		s.ReportViolation("a batch was given back while a worker compresses it")
	}
	b.Resolve(0, b.Count(), o)
	if !l.Part.Order.AdvanceOrDefer(b, o) {
		return
	}
	for ok := true; ok; b, o, ok = l.Part.Order.NextDeferred() {
		s.completeBatch(t, l.Part.Number, b, o)
	}
}

// completeBatch handles the outcome of a batch as the producer does: it runs the callbacks and releases the batch.
func (s *schedule) completeBatch(t *topic, partition int32, b *recordbatch.Batch, o recordbatch.Outcome) {
	state := check.Acked
	if f := o.Failure; f != nil {
		if state = check.Unknown; f.NotWritten {
			state = check.NotWritten
		}
		s.verifyFailedRecords(b)
	}
	for seat := range b.Count() {
		sequence, offset := uint32(b.Tag(seat)), o.Offset
		if offset >= 0 {
			offset += int64(seat)
		}
		if int(sequence) >= len(t.outcomes) || b.Callback(seat) != any(t) {
			s.ReportViolation("an outcome for record %d of topic %s, which is not there", sequence, t.Name)
			continue
		}
		t.history.RecordOutcome(sequence, check.Outcome{State: state, Partition: partition, Offset: offset})
		told := &t.outcomes[sequence]
		told.state, told.partition, told.offset = state, partition, offset
		excused := told.refusable && (state == check.NotWritten || state == check.Unknown && s.RejectionMayBeUnknown(t.Topic, partition, o.Failure.Err))
		if state != check.Acked && !excused && !s.doing.stopped && s.ExpectsNoFailures(t.Topic) {
			s.ReportViolation("%s/%d: record %d failed for nothing (not written: %v): %v", t.Name, partition, sequence, state == check.NotWritten, o.Failure.Err)
		}
	}
	s.client.acc.ReleaseBatch(b)
}

// verifyFailedRecords checks that the records of a failed batch are those of its callbacks.
func (s *schedule) verifyFailedRecords(b *recordbatch.Batch) {
	records, _, err := b.DecodeRecords()
	if err != nil || len(records) != b.Count() {
		s.ReportViolation("a failed batch of %d records has %d to read, error %v", b.Count(), len(records), err)
		return
	}
	for seat := range records {
		if v := records[seat].Value; len(v) < check.StampBytes || uint64(binary.BigEndian.Uint32(v[12:])) != b.Tag(seat) {
			s.ReportViolation("a failed batch has another record in seat %d than record %d", seat, b.Tag(seat))
		}
	}
}

func (s effects) RefreshMetadata(string) { s.refreshMetadata() }

func (s effects) LeaderHint(r *core.Request, p core.RequestBatch, a *core.PartitionResponse) {
	t, number := s.topicOf(p.Partition), p.Partition.Part.Number
	id, leader, epoch := p.Partition.Topic.ID, a.Leader, a.Epoch
	s.After(s.client.rng.DurationUpTo(3*time.Millisecond), func() { s.handleLeaderHint(t, number, id, leadership{leader, epoch}) })
}

func (s effects) FetchProducerID() {
	s.After(s.client.rng.DurationUpTo(50*time.Millisecond), func() {
		if s.doing.stopped {
			return
		}
		if s.Now < s.NoIDUntil {
			s.core.SetProducerID(s.Now, idempotence.ProducerID{}, errRefused)
			return
		}
		id := idempotence.ProducerID{ID: s.cluster.InitProducerID()}
		if left := s.setup.Client.EpochsLeft; left >= 0 {
			id.Epoch = math.MaxInt16 - left
		}
		s.Record(s.Now, "producer id %d epoch %d", id.ID, int64(id.Epoch))
		s.core.SetProducerID(s.Now, id, nil)
	})
}

// recordMax is the longest simulated delay for saving a partition's new epoch in the checkpoint.
const recordMax = 3 * time.Millisecond

func (s effects) CheckpointEpoch(l *core.Partition, _ *core.Batch, id idempotence.ProducerID) {
	s.After(s.client.rng.DurationUpTo(recordMax), func() {
		if !s.doing.stopped {
			s.core.OnEpochCheckpointed(s.Now, l, id)
		}
	})
}

// AddToTransaction implements core.Effects. These schedules have no transactions.
func (s effects) AddToTransaction(*core.Partition, uint64) {
	s.ReportViolation("a partition joined a transaction")
}

// Interrupt implements core.Effects. A schedule has only one process, so nothing can fence it. A new leader may acknowledge a batch
// before the old one has responded about an older batch.
func (s effects) Interrupt(_ *core.Partition, why error) {
	if why != idempotence.ErrEarlyAck {
		s.ReportViolation("interrupted: %v", why)
	}
}

// VerifyAcked gets no response here, because sending does not depend on it.
func (s effects) VerifyAcked(*core.Node, *core.Partition, idempotence.StateQuery, bool) {}

func (s effects) ReportLoss(l *core.Partition, loss idempotence.LostRange) {
	t := s.topicOf(l)
	s.Record(s.Now, "t%d/%d: lost %d to %d", int64(t.Number), int64(l.Part.Number), loss.From, loss.To)
	s.result.Alarms++
	if s.isLost(t, l.Part.Number, loss) {
		return
	}
	if s.setup.Cluster.Unclean { // batches that were missing when the broker was asked may be back
		return
	}
	s.ReportViolation("%s/%d: false alarm: %+v", t.Name, l.Part.Number, loss)
}

// isLost reports whether an acknowledged record with an offset in the range of loss is missing in at least one broker's copy.
func (s *schedule) isLost(t *topic, partition int32, loss idempotence.LostRange) bool {
	for _, p := range s.peers {
		log := s.cluster.Log(model.TopicPartition{Topic: t.Name, Partition: partition}, p.ID)
		for sequence := range t.outcomes {
			r := &t.outcomes[sequence]
			if r.state == check.Acked && r.partition == partition && r.offset >= loss.From && r.offset <= loss.To &&
				!hasRecordAt(log, uint32(sequence), r.offset) {
				return true
			}
		}
	}
	return false
}

func (s effects) BatchSent(l *core.Partition, b *core.Batch, why recordbatch.SendReason) {
	s.verifyBackoff(l, b)
	if at := s.linkOf(l.Leader()); at != nil && !at.closed && at.silentUntil > s.Now {
		s.ReportViolation("a batch leaves for broker %d, which reads nothing for another %v", at.peer.ID, at.silentUntil-s.Now)
	}
	s.Record(s.Now, "depart t%d/%d epoch %d sequence %d count %d, reason %d, attempt %d", int64(s.topicOf(l).Number), int64(l.Part.Number),
		int64(b.Epoch()), int64(b.Sequence()), int64(b.Count()), int64(why), int64(b.Attempts+1))
}

// sparedMax is how many attempts of a batch may follow without a pause, because of a new leader or because the log has
// settled what is in it.
const sparedMax = 5

// attemptCounter counts the attempts of a batch.
type attemptCounter struct {
	created time.Duration // of the batch
	began   time.Duration // the first attempt
	count   int
	pauses  time.Duration // the least time between the first attempt and the next, without the pauses that may be spared
}

// verifyBackoff checks that there are pauses between the attempts of a batch.
func (s *schedule) verifyBackoff(l *core.Partition, b *core.Batch) {
	a := s.doing.attempts[b.Batch]
	if a == nil || a.created != b.Created { // a batch that was split is never resolved, and a later one reuses its memory
		a = &attemptCounter{created: b.Created, began: s.Now}
		s.doing.attempts[b.Batch] = a
	}
	if s.Now-a.began < a.pauses {
		s.ReportViolation("%s/%d: a batch leaves for the %dth time after %v", l.Topic.Name, l.Part.Number, a.count+1, s.Now-a.began)
	}
	if a.count++; a.count > sparedMax {
		a.pauses += retryBackoff().After(a.count-sparedMax, 0)
	}
}

func (s effects) BatchRetried(l *core.Partition, b *core.Batch, err error) {
	if s.setup.QuotasOnly {
		s.ReportViolation("a batch is sent again, though nothing happened but quotas: %v", err)
	}
	s.Record(s.Now, "retry t%d/%d epoch %d sequence %d", int64(s.topicOf(l).Number), int64(l.Part.Number), int64(b.Epoch()), int64(b.Sequence()))
}

func (s effects) RequestDone(*core.Request, time.Duration, error) {}
