package whole

import (
	"encoding/binary"
	"slices"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/internal/sim"
	"github.com/omnibus-kafka/omnibus/internal/sim/check"
	"github.com/omnibus-kafka/omnibus/internal/sim/draw"
	"github.com/omnibus-kafka/omnibus/internal/sim/model"
)

// judge compares the outcomes that the producer reported with the logs.
func (s *schedule) judge() {
	s.application.mu.Lock()
	for _, complaint := range s.application.mu.complaints {
		s.broke("%s", complaint)
	}
	s.application.mu.Unlock()
	if s.producer == nil {
		return // it did not come to rest
	}
	s.judgeStats()
	for _, l := range s.links {
		if written, closed := l.socket.Take(); !closed {
			s.broke("connection %d with broker %d is open after Close, with %d bytes", l.number, l.peer.id, len(written))
		}
	}
	for _, t := range s.topics {
		s.judgeTopic(t)
	}
	for i := range s.doing.alarms.all {
		s.judgeAlarm(&s.doing.alarms.all[i])
	}
	s.result.Took = s.Now
}

// judgeStats checks the producer's own statistics: after its end all counts of held resources must be 0.
func (s *schedule) judgeStats() {
	stats := s.producer.Stats()
	s.result.Inquiries, s.result.Alarms = stats.Inquiries, stats.DataLosses
	s.judgeHooks(&stats)
	for what, held := range map[string]int64{
		"bytes of the buffer": stats.BufferUsedBytes, "records without an outcome": stats.Pending, "callbacks": stats.CallbacksPending,
		"connections": stats.ConnectionsOpened - stats.ConnectionsClosed, "requests in flight": stats.RequestsInFlight,
	} {
		if held != 0 {
			s.broke("%s: %d %s", check.Leak, held, what)
		}
	}
	if s.setup.QuotasOnly && stats.Retries > 0 {
		s.broke("%d records were sent again, though nothing happened but quotas", stats.Retries)
	}
	if told := stats.Acked + stats.NotWritten + stats.Unknown; told != stats.Accepted {
		s.broke("%d records accepted, %d outcomes counted", stats.Accepted, told)
	}
}

// judgeTopic runs the checker for a topic.
func (s *schedule) judgeTopic(t *topic) {
	s.judgeUnheard(t)
	c := check.New(check.Rules{Duplicates: !t.Idempotent, Holes: true}, t.histories...)
	for number := range t.parts {
		s.read(t, int32(number), c)
	}
	report := c.Finish()
	s.result.Records += report.Records
	s.result.Acked += report.Acked
	s.result.NotWritten += report.NotWritten
	s.result.Unknown += report.Unknown
	s.result.Refused += report.Refused
	for _, kind := range s.tolerated(t) {
		if kind == check.Lost {
			s.result.Lost += report.Violations[kind]
		}
		delete(report.Violations, kind)
	}
	if len(report.Violations) > 0 {
		s.broke("topic %s: %v", t.Name, report)
	}
	if failure := t.failure.Load(); s.innocent(t) && failure != nil {
		s.broke("topic %s: %d not written and %d unknown, and the first that failed for nothing with %v", t.Name, report.NotWritten, report.Unknown, failure)
	}
}

// judgeUnheard checks that the records with acks=0 that were written long after the last fault have arrived.
func (s *schedule) judgeUnheard(t *topic) {
	if t.arriveFrom >= t.arriveTo {
		return
	}
	arrived := make(map[uint64]bool)
	for number := range t.parts {
		at := model.TopicPartition{Topic: t.Name, Partition: int32(number)}
		each(s.log(at, s.leader(at)), func(r *sim.Record, _ int64) { arrived[identity(r)] = true })
	}
	h := t.histories[0]
	for sequence := t.arriveFrom; sequence < t.arriveTo; sequence++ {
		if !arrived[uint64(sequence)] && !s.application.hooks.rejects(uint64(sequence)) {
			s.broke("topic %s: record %d is not there, %v after the last fault; it was told %v", t.Name, sequence, onArrives-draw.FaultsEnd,
				h.Outcome(uint32(sequence)))
		}
	}
}

// tolerated returns the kinds of violations that are allowed for a topic, because nothing promises otherwise.
func (s *schedule) tolerated(t *topic) (kinds []check.Kind) {
	if !t.Idempotent || t.recreated { // the logs of the topics of one name have no common order
		kinds = append(kinds, check.Reorder)
	}
	if t.Acks != -1 || s.setup.Cluster.Unclean {
		kinds = append(kinds, check.Lost, check.WrongOffset)
	}
	return kinds
}

// innocent reports whether no record of a topic may fail, except for records that the topic refuses and that are not
// written. That is so if no timeout, retry limit or early close can be the reason of a failure, and the outcome of each
// record can be found out.
func (s *schedule) innocent(t *topic) bool {
	c, k := &s.setup.Client, &s.setup.Cluster
	return c.DeliveryTimeout > settledMax && c.Retries < 0 && !c.Halt && !s.doing.gaveUp && !s.doing.excused &&
		!k.Unclean && !k.Mute && !k.Old && !s.setup.Whole.Undescribed && !t.recreated && t.Acks != 0
}

// read feeds a partition to the checker, beginning with its deleted batches. In the logs of a deleted topic it reads only
// records that were acknowledged there and that the new topic does not have: any other may be in both topics or in none.
func (s *schedule) read(t *topic, number int32, c *check.Checker) {
	at := model.TopicPartition{Topic: t.Name, Partition: number}
	log, deleted := s.log(at, s.leader(at)), t.parts[number].archive
	read := func(r *sim.Record, offset int64) {
		c.Read(&check.Record{Topic: t.Name, Partition: number, Offset: offset, Key: r.Key, Value: r.Value})
	}
	seen := make(map[uint64]bool)
	see := func(r *sim.Record, _ int64) { seen[identity(r)] = true }
	if t.recreated {
		each(deleted, see)
		each(log, see)
	}
	each(t.parts[number].former, func(r *sim.Record, offset int64) {
		told := t.outcome(r)
		if !seen[identity(r)] && told.Fate == check.Acked && (told.Offset < 0 || told.Offset == offset) {
			see(r, offset)
			read(r, offset)
		}
	})
	each(deleted, func(r *sim.Record, offset int64) {
		if len(log) == 0 || offset < log[0].Offset {
			read(r, offset)
		}
	})
	each(log, read)
}

// each calls visit for the records of the producer.
func each(batches []*model.Batch, visit func(r *sim.Record, offset int64)) {
	for _, b := range batches {
		held, ok := b.Payload.(*sim.Batch)
		if !ok || len(held.Records) == 0 || string(held.Records[0].Value) == foreign {
			continue
		}
		for i := range held.Records {
			visit(&held.Records[i], b.Offset+int64(i))
		}
	}
}

// identity returns the writer and sequence of a record as one number, 0 for a record without a stamp. The checker reports
// such a record.
func identity(r *sim.Record) uint64 {
	if len(r.Value) < check.StampBytes {
		return 0
	}
	return binary.BigEndian.Uint64(r.Value[8:])
}

// outcome returns the outcome that the producer reported for a record.
func (t *topic) outcome(r *sim.Record) check.Outcome {
	id := identity(r)
	if writer, sequence := int(id>>32), uint32(id); writer < len(t.histories) && int(sequence) < t.histories[writer].Count() {
		return t.histories[writer].Outcome(sequence)
	}
	return check.Outcome{}
}

// judgeAlarm checks that an alarm about lost data is justified: at least one acknowledged record in its range must be
// missing. It accepts any alarm with unclean elections, because lost batches may be back later.
func (s *schedule) judgeAlarm(loss *omnibus.DataLoss) {
	t := s.named(loss.Topic)
	if s.setup.Cluster.Unclean || t == nil || t.recreated {
		return
	}
	at := model.TopicPartition{Topic: loss.Topic, Partition: loss.Partition}
	there := make(map[int64]uint64)
	each(slices.Concat(t.parts[loss.Partition].archive, s.log(at, s.leader(at))), func(r *sim.Record, offset int64) { there[offset] = identity(r) })
	for w, h := range t.histories {
		for sequence := range uint32(h.Count()) {
			o := h.Outcome(sequence)
			if o.Fate != check.Acked || o.Partition != loss.Partition || o.Offset < loss.FromOffset || o.Offset > loss.ToOffset {
				continue
			}
			if id, ok := there[o.Offset]; !ok || id != uint64(w)<<32|uint64(sequence) {
				return
			}
		}
	}
	s.broke("%s/%d: false alarm: %+v", loss.Topic, loss.Partition, *loss)
}
