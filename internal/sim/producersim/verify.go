package producersim

import (
	"slices"
	"time"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/internal/sim"
	"github.com/omnibus-kafka/omnibus/internal/sim/check"
	"github.com/omnibus-kafka/omnibus/internal/sim/harness"
	"github.com/omnibus-kafka/omnibus/internal/sim/simgen"
)

// verify compares the outcomes that the producer reported with the logs.
func (s *schedule) verify() {
	s.application.mu.Lock()
	for _, complaint := range s.application.mu.complaints {
		s.ReportViolation("%s", complaint)
	}
	s.application.mu.Unlock()
	if s.producer == nil {
		return // it did not come to rest
	}
	s.verifyStats()
	for _, l := range s.links {
		if written, closed := l.socket.TakeWritten(); !closed {
			s.ReportViolation("connection %d with broker %d is open after Close, with %d bytes", l.number, l.peer.ID, len(written))
		}
	}
	for _, t := range s.topics {
		s.verifyTopic(t)
	}
	for i := range s.doing.alarms.all {
		s.verifyDataLossReport(&s.doing.alarms.all[i])
	}
	s.result.Took = s.Now
}

// verifyStats checks the producer's own statistics: after its end all counts of held resources must be 0.
func (s *schedule) verifyStats() {
	stats := s.producer.Stats()
	s.result.Inquiries, s.result.Alarms = stats.Inquiries, stats.DataLosses
	s.verifyHooks(&stats)
	for what, held := range map[string]int64{
		"bytes of the buffer": stats.BufferUsedBytes, "records without an outcome": stats.Pending, "callbacks": stats.CallbacksPending,
		"connections": stats.ConnectionsOpened - stats.ConnectionsClosed, "requests in flight": stats.RequestsInFlight,
	} {
		if held != 0 {
			s.ReportViolation("%s: %d %s", check.Leak, held, what)
		}
	}
	if s.setup.QuotasOnly && stats.Retries > 0 {
		s.ReportViolation("%d records were sent again, though nothing happened but quotas", stats.Retries)
	}
	if told := stats.Acked + stats.NotWritten + stats.Unknown; told != stats.Accepted {
		s.ReportViolation("%d records accepted, %d outcomes counted", stats.Accepted, told)
	}
}

// heldBytesMin is the least memory that a record takes while it waits for its topic's metadata.
const heldBytesMin = 256

// scheduleOutageChecks checks the producer during an outage at its start, and while it catches up.
func (s *schedule) scheduleOutageChecks() {
	if s.setup.Whole.DownUntil == 0 {
		return
	}
	var accepted int64
	for quarters := range time.Duration(8) {
		s.After(s.setup.Whole.DownUntil*(quarters+1)/4, func() {
			stats := s.producer.Stats()
			if stats.BufferUsedBytes > stats.BufferBytes || stats.Accepted < accepted {
				s.ReportViolation("%d of %d bytes are used; %d records are accepted, after %d", stats.BufferUsedBytes, stats.BufferBytes, stats.Accepted, accepted)
			}
			if accepted = stats.Accepted; stats.MetadataRefreshes > 0 {
				return
			}
			s.result.Held = accepted
			if stats.Pending*heldBytesMin > stats.BufferUsedBytes+int64(len(s.topics))<<10 {
				s.ReportViolation("%d records wait for metadata in %d bytes of the buffer", stats.Pending, stats.BufferUsedBytes)
			}
		})
	}
}

// verifyTopic runs the checker for a topic, and checks that no record failed without a reason.
func (s *schedule) verifyTopic(t *topic) {
	s.verifyAcks0Delivered(t)
	report := s.VerifyTopic(t.Topic)
	for key := range t.unknownRejections.Range {
		if failed := key.(*omnibus.RecordError); !s.RejectionMayBeUnknown(t.Topic, failed.Partition, failed) {
			t.failure.CompareAndSwap(nil, failed)
		}
	}
	innocent := s.ExpectsNoFailures(t.Topic) && !s.doing.gaveUp && t.Acks != 0
	if failure := t.failure.Load(); innocent && failure != nil {
		s.ReportViolation("topic %s: %d not written and %d unknown, and the first that failed for nothing with %v", t.Name, report.NotWritten, report.Unknown, failure)
	}
}

// verifyAcks0Delivered checks that the records with acks=0 that were written long after the last fault have arrived.
func (s *schedule) verifyAcks0Delivered(t *topic) {
	if t.arriveFrom >= t.arriveTo {
		return
	}
	arrived := make(map[uint64]bool)
	for number := range t.Parts {
		harness.ForEachRecord(s.LeaderLog(t.Topic, int32(number)), func(r *sim.Record, _ int64) { arrived[harness.RecordID(r)] = true })
	}
	h := t.Histories[0]
	for sequence := t.arriveFrom; sequence < t.arriveTo; sequence++ {
		if !arrived[uint64(sequence)] && !s.application.hooks.rejects(uint64(sequence)) {
			s.ReportViolation("topic %s: record %d is not there, %v after the last fault; it was told %v", t.Name, sequence, onArrives-simgen.FaultsEnd,
				h.Outcome(uint32(sequence)))
		}
	}
}

// verifyDataLossReport checks that an alarm about lost data is justified: at least one acknowledged record in its range must be
// missing. It accepts any alarm with unclean elections, because lost batches may be back later.
func (s *schedule) verifyDataLossReport(loss *omnibus.DataLoss) {
	t := s.TopicByName(loss.Topic)
	if s.setup.Cluster.Unclean || t == nil || t.Recreated {
		return
	}
	there := make(map[int64]uint64)
	harness.ForEachRecord(slices.Concat(t.Parts[loss.Partition].Archive, s.LeaderLog(t, loss.Partition)), func(r *sim.Record, offset int64) { there[offset] = harness.RecordID(r) })
	for w, h := range t.Histories {
		for sequence := range uint32(h.Count()) {
			o := h.Outcome(sequence)
			if o.State != check.Acked || o.Partition != loss.Partition || o.Offset < loss.FromOffset || o.Offset > loss.ToOffset {
				continue
			}
			if id, ok := there[o.Offset]; !ok || id != uint64(w)<<32|uint64(sequence) {
				return
			}
		}
	}
	s.ReportViolation("%s/%d: false alarm: %+v", loss.Topic, loss.Partition, *loss)
}
