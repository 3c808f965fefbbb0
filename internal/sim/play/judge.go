package play

import (
	"slices"

	"github.com/omnibus-kafka/omnibus/internal/sim"
	"github.com/omnibus-kafka/omnibus/internal/sim/check"
	"github.com/omnibus-kafka/omnibus/internal/sim/harness"
	"github.com/omnibus-kafka/omnibus/internal/sim/model"
)

// judge compares the outcomes that the producer reported with the logs.
func (s *schedule) judge() {
	s.leaks()
	for i, done := range s.doing.flushes {
		select {
		case <-done:
		default:
			s.Broke("flush %d did not end", i)
		}
	}
	for _, t := range s.client.topics {
		s.JudgeTopic(t.Topic)
		if s.setup.Client.Halt && t.Idempotent && !t.Recreated && !s.setup.Cluster.Unclean {
			s.judgeHalt(t)
		}
	}
}

// leaks checks that nothing is still held at the end.
func (s *schedule) leaks() {
	for _, t := range s.client.topics {
		for _, p := range t.acc.Partitions() {
			if n := s.core.Partition(p).InFlight; n != 0 {
				s.Broke("%s/%d: %d batches count as in flight", t.Name, p.Number, n)
			}
		}
	}
	for _, n := range s.core.Nodes {
		if !n.Idle() {
			s.Broke("broker %d: something is still on its way", n.ID)
		}
	}
	if used := s.client.pool.Stats().Used; used != 0 {
		s.Broke("%s: %d bytes of the pool", check.Leak, used)
	}
}

// hasAt reports whether a log has a record at an offset.
func hasAt(log []*model.Batch, sequence uint32, offset int64) (found bool) {
	harness.Each(log, func(r *sim.Record, at int64) {
		found = found || at == offset && uint32(harness.Identity(r)) == sequence
	})
	return found
}

// judgeHalt checks that no record follows a failed one in the log, under Config.HaltOnFailure.
func (s *schedule) judgeHalt(t *topic) {
	for number := range t.Parts {
		var there []uint32
		add := func(r *sim.Record, _ int64) { there = append(there, uint32(harness.Identity(r))) }
		harness.Each(t.Parts[number].Archive, add)
		harness.Each(s.Log(t.Topic, int32(number)), add)
		slices.Sort(there)
		failed := slices.IndexFunc(t.told, func(r told) bool { return r.partition == int32(number) && r.fate == check.NotWritten })
		if failed >= 0 && len(there) > 0 && there[len(there)-1] > uint32(failed) {
			s.Broke("%s/%d: record %d is in the log, though record %d was not written before it", t.Name, number, there[len(there)-1], failed)
		}
	}
}
