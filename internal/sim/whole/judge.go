package whole

import (
	"slices"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/internal/sim"
	"github.com/omnibus-kafka/omnibus/internal/sim/check"
	"github.com/omnibus-kafka/omnibus/internal/sim/draw"
	"github.com/omnibus-kafka/omnibus/internal/sim/harness"
)

// judge compares the outcomes that the producer reported with the logs.
func (s *schedule) judge() {
	s.application.mu.Lock()
	for _, complaint := range s.application.mu.complaints {
		s.Broke("%s", complaint)
	}
	s.application.mu.Unlock()
	if s.producer == nil {
		return // it did not come to rest
	}
	s.judgeStats()
	for _, l := range s.links {
		if written, closed := l.socket.Take(); !closed {
			s.Broke("connection %d with broker %d is open after Close, with %d bytes", l.number, l.peer.ID, len(written))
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
			s.Broke("%s: %d %s", check.Leak, held, what)
		}
	}
	if s.setup.QuotasOnly && stats.Retries > 0 {
		s.Broke("%d records were sent again, though nothing happened but quotas", stats.Retries)
	}
	if told := stats.Acked + stats.NotWritten + stats.Unknown; told != stats.Accepted {
		s.Broke("%d records accepted, %d outcomes counted", stats.Accepted, told)
	}
}

// judgeTopic runs the checker for a topic, and checks that no record failed without a reason.
func (s *schedule) judgeTopic(t *topic) {
	s.judgeUnheard(t)
	report := s.JudgeTopic(t.Topic)
	innocent := s.Innocent(t.Topic) && !s.doing.gaveUp && !s.setup.Whole.Undescribed && t.Acks != 0
	if failure := t.failure.Load(); innocent && failure != nil {
		s.Broke("topic %s: %d not written and %d unknown, and the first that failed for nothing with %v", t.Name, report.NotWritten, report.Unknown, failure)
	}
}

// judgeUnheard checks that the records with acks=0 that were written long after the last fault have arrived.
func (s *schedule) judgeUnheard(t *topic) {
	if t.arriveFrom >= t.arriveTo {
		return
	}
	arrived := make(map[uint64]bool)
	for number := range t.Parts {
		harness.Each(s.Log(t.Topic, int32(number)), func(r *sim.Record, _ int64) { arrived[harness.Identity(r)] = true })
	}
	h := t.Histories[0]
	for sequence := t.arriveFrom; sequence < t.arriveTo; sequence++ {
		if !arrived[uint64(sequence)] && !s.application.hooks.rejects(uint64(sequence)) {
			s.Broke("topic %s: record %d is not there, %v after the last fault; it was told %v", t.Name, sequence, onArrives-draw.FaultsEnd,
				h.Outcome(uint32(sequence)))
		}
	}
}

// judgeAlarm checks that an alarm about lost data is justified: at least one acknowledged record in its range must be
// missing. It accepts any alarm with unclean elections, because lost batches may be back later.
func (s *schedule) judgeAlarm(loss *omnibus.DataLoss) {
	t := s.Named(loss.Topic)
	if s.setup.Cluster.Unclean || t == nil || t.Recreated {
		return
	}
	there := make(map[int64]uint64)
	harness.Each(slices.Concat(t.Parts[loss.Partition].Archive, s.Log(t, loss.Partition)), func(r *sim.Record, offset int64) { there[offset] = harness.Identity(r) })
	for w, h := range t.Histories {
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
	s.Broke("%s/%d: false alarm: %+v", loss.Topic, loss.Partition, *loss)
}
