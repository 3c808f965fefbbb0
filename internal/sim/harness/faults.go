package harness

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/omnibus-kafka/omnibus/internal/sim"
	"github.com/omnibus-kafka/omnibus/internal/sim/fault"
	"github.com/omnibus-kafka/omnibus/internal/sim/model"
	"github.com/omnibus-kafka/omnibus/internal/sim/simgen"
)

// ScheduleFaults schedules the faults of a plan.
func (s *Schedule) ScheduleFaults(plan fault.Plan) {
	for i := range plan {
		s.After(plan[i].StartTime(), func() { s.injectFault(&plan[i]) })
	}
}

// injectFault begins a fault and schedules its end.
func (s *Schedule) injectFault(f *fault.Fault) {
	done := false
	switch {
	case s.mended:
	case f.BrokerID() > 0 && int(f.BrokerID()) <= len(s.Brokers):
		done = s.injectBrokerFault(s.Brokers[f.BrokerID()-1], f)
	case f.PartitionNumber() >= 0:
		if t := s.TopicByName(f.TopicName()); t != nil && int(f.PartitionNumber()) < len(t.Parts) {
			done = s.injectPartitionFault(t, f.PartitionNumber(), f)
		}
	case f.TopicName() != "":
		if t := s.TopicByName(f.TopicName()); t != nil {
			done = s.injectTopicFault(t, f)
		}
	case f.Kind == fault.NoID:
		s.NoIDUntil, s.excused, done = s.Now+f.Duration(), true, true
	case f.Kind == fault.Expire:
		s.cluster.ExpireProducers(s.Clock())
		done = true
	default:
		done = s.injectQueryFault(f)
	}
	if done {
		s.result.Faults++
		s.Record(s.Now, "FAULT %d", f.At)
		if s.Text != nil {
			fmt.Fprintf(s.Text, "            %s %s for %d, n %d\n", f.Target, f.Kind, f.For, f.N)
		}
	}
}

// injectQueryFault makes the brokers respond to queries as other implementations do.
func (s *Schedule) injectQueryFault(f *fault.Fault) bool {
	switch code := int16(f.N); f.Kind {
	case fault.DescribeFails:
		s.cluster.SetQueryFaults(model.QueryFaults{DescribeCode: code})
	case fault.DescribeCloses:
		s.cluster.SetQueryFaults(model.QueryFaults{DescribeCloses: true})
	case fault.DescribeLags:
		s.cluster.LagProducerStates(s.Clock(), time.Duration(f.N)*time.Millisecond)
	case fault.QueriesFail:
		s.excused = true // as without the right to read
		s.cluster.SetQueryFaults(model.QueryFaults{DescribeCode: code, EpochEndCode: code})
	default:
		return false
	}
	return true
}

// injectBrokerFault reports whether the fault took place: a broker that is already down cannot be killed, for example.
func (s *Schedule) injectBrokerFault(p *Broker, f *fault.Fault) bool {
	until := s.Now + f.Duration()
	if !s.cluster.IsRunning(p.ID) || (!s.cluster.IsConnected(p.ID) && slices.Contains([]fault.Kind{fault.Freeze, fault.Isolate, fault.Stop}, f.Kind)) {
		return false
	}
	switch f.Kind {
	case fault.Kill, fault.Stop:
		s.stopBroker(p, f)
	case fault.Freeze:
		p.Frozen = until
		s.isolateBroker(p, f.Duration()+s.Rand.DurationUpTo(30*time.Millisecond)) // for a short time it answers before it hears what it missed
	case fault.Isolate:
		s.isolateBroker(p, f.Duration())
	case fault.Reset:
		return s.hooks.Reset(p.ID)
	case fault.Blackhole:
		p.Blackhole = until
	case fault.Swallow:
		p.Swallow = until
	case fault.Delay:
		p.Delayed, p.Delay = until, time.Duration(f.N)*time.Millisecond
	case fault.Refuse:
		p.Refusing = until
	case fault.Throttle:
		s.cluster.Throttle(p.ID, time.Duration(f.N)*time.Millisecond)
		s.After(f.Duration(), func() { s.cluster.Throttle(p.ID, 0) })
	case fault.Deaf:
		p.Deaf = until
	default:
		return false
	}
	return true
}

// stopBroker stops a broker for a while. Sometimes it comes back with another address.
func (s *Schedule) stopBroker(p *Broker, f *fault.Fault) {
	if f.Kind == fault.Stop {
		s.cluster.Shutdown(s.Clock(), p.ID)
	} else {
		s.cluster.Kill(s.Clock(), p.ID)
		s.fenceLater(p)
	}
	p.Boots++
	s.hooks.Crash(p.ID)
	s.After(f.Duration(), func() { s.startBroker(p, f.At%10 == 0) })
}

// startBroker starts a broker that is down.
func (s *Schedule) startBroker(p *Broker, elsewhere bool) {
	if s.cluster.IsRunning(p.ID) {
		return
	}
	s.Record(s.Now, "start %d", int64(p.ID))
	if elsewhere {
		p.Moves++
	}
	s.cluster.Start(s.Clock(), p.ID)
	s.ScheduleReplication()
}

// isolateBroker isolates a broker from the others for a while.
func (s *Schedule) isolateBroker(p *Broker, lasts time.Duration) {
	s.cluster.Isolate(s.Clock(), p.ID)
	s.fenceLater(p)
	s.After(lasts, func() { s.endIsolation(p) })
}

// endIsolation ends the isolation of a broker.
func (s *Schedule) endIsolation(p *Broker) {
	if s.cluster.IsRunning(p.ID) && !s.cluster.IsConnected(p.ID) {
		s.Record(s.Now, "rejoin %d", int64(p.ID))
		s.cluster.Rejoin(s.Clock(), p.ID)
		s.ScheduleReplication()
	}
}

// fenceLater makes the controller fence a broker that it has not heard from for too long.
func (s *Schedule) fenceLater(p *Broker) {
	s.After(s.setup.Cluster.SessionMax, func() {
		if !s.cluster.IsConnected(p.ID) {
			s.Record(s.Now, "fence %d", int64(p.ID))
			s.cluster.Fence(s.Clock(), p.ID)
			s.ScheduleReplication()
		}
	})
}

func (s *Schedule) injectPartitionFault(t *Topic, number int32, f *fault.Fault) bool {
	at := model.TopicPartition{Topic: t.Name, Partition: number}
	p := t.Parts[number]
	if int(number) >= s.cluster.Partitions(t.Name) {
		return false // the topic was created again with fewer partitions
	}
	switch f.Kind {
	case fault.Move, fault.Unclean:
		return s.electLeader(at, int32(f.N), f.Kind == fault.Unclean)
	case fault.Leaderless:
		s.cluster.Elect(s.Clock(), at, -1)
		s.After(f.Duration(), func() { s.electIfLeaderless(at) })
	case fault.Lag:
		p.lagUntil = s.Now + f.Duration()
	case fault.Trim:
		return s.deleteRecords(t, at)
	case fault.Error, fault.ErrorAfter, fault.Omit:
		s.excused = s.excused || simgen.IsFatalCode(int16(f.N))
		p.oneShots = append(p.oneShots, NextBatchFault{f.Kind, int16(f.N)})
	case fault.Foreign:
		s.hooks.WriteForeign(at, int(f.N))
	default:
		return false
	}
	return true
}

// isr returns the in-sync set of a partition, from a broker that reaches the controller.
func (s *Schedule) isr(at model.TopicPartition) []int32 {
	for _, p := range s.Brokers {
		if told := s.cluster.MetadataByName(s.Clock(), p.ID, at.Topic).Partitions; s.cluster.IsConnected(p.ID) && int(at.Partition) < len(told) {
			return told[at.Partition].ISR
		}
	}
	return nil
}

// electLeader makes a broker the leader, if it is eligible.
func (s *Schedule) electLeader(at model.TopicPartition, node int32, unclean bool) bool {
	if node < 1 || int(node) > len(s.Brokers) || !s.cluster.IsConnected(node) || !slices.Contains(s.cluster.Brokers(), node) ||
		slices.Contains(s.isr(at), node) == unclean {
		return false
	}
	s.cluster.Elect(s.Clock(), at, node)
	s.ScheduleReplication()
	return true
}

// electIfLeaderless elects a new leader for a partition that has none, if an in-sync broker is available.
func (s *Schedule) electIfLeaderless(at model.TopicPartition) {
	if s.cluster.Leader(at) > 0 {
		return
	}
	for _, id := range s.isr(at) {
		if s.cluster.IsConnected(id) && slices.Contains(s.cluster.Brokers(), id) {
			s.cluster.Elect(s.Clock(), at, id)
			s.ScheduleReplication()
			return
		}
	}
}

// deleteRecords deletes the records that consumers can read, and keeps them for the verification. It does so only if two conditions hold.
//
// All brokers must reach each other. A deposed leader would report batches that no other broker has. When it leads again,
// with everything deleted, it would take the next batch for the producer's first.
//
// A record of the partition must have been acknowledged before, or the records must be old. Where nothing was
// acknowledged, a producer that finds none of its batches concludes that fresh records were not written (settling,
// invariant 3). A broker that was away while they were written and deleted, and becomes the leader, has none of them.
func (s *Schedule) deleteRecords(t *Topic, at model.TopicPartition) bool {
	p, leader := t.Parts[at.Partition], s.cluster.Leader(at)
	apart := func(p *Broker) bool { return !s.cluster.IsConnected(p.ID) }
	if leader < 1 || t.Recreated || slices.ContainsFunc(s.Brokers, apart) || (!t.Aged && !s.hooks.Acked(at)) {
		return false
	}
	high, _ := s.cluster.Watermark(at, leader)
	for _, b := range s.cluster.Log(at, leader) {
		if b.LastOffset() < high && (len(p.Archive) == 0 || p.Archive[len(p.Archive)-1].Offset < b.Offset) {
			p.Archive = append(p.Archive, b)
		}
	}
	s.excused = true // batches in doubt may have been deleted
	s.cluster.DeleteRecords(s.Clock(), at, high)
	return true
}

func (s *Schedule) injectTopicFault(t *Topic, f *fault.Fault) bool {
	count := s.cluster.Partitions(t.Name)
	switch f.Kind {
	case fault.Recreate:
		for i, p := range t.Parts {
			at := model.TopicPartition{Topic: t.Name, Partition: int32(i)}
			p.former, p.Archive = append(p.former, p.Archive...), nil
			for _, peer := range s.Brokers {
				p.former = append(p.former, s.cluster.Log(at, peer.ID)...)
			}
		}
		t.Recreated = true
		s.createTopic(t, cmp.Or(int(f.N), count))
	case fault.Grow:
		if count == PartitionsMax {
			return false
		}
		s.cluster.AddPartitions(s.Clock(), t.Name, count+1)
		t.resize(count + 1)
		if s.hooks.Grown != nil {
			s.hooks.Grown()
		}
	case fault.Deny:
		s.excused = true
		s.cluster.Deny(t.Name, model.Read, true)
	default:
		return false
	}
	return true
}

// ScheduleReplication schedules the next fetch of all followers, if they copy stepwise.
func (s *Schedule) ScheduleReplication() {
	if !s.setup.Cluster.Stepwise || s.copying {
		return
	}
	s.copying = true
	s.After(s.Rand.DurationUpTo(s.MaxStepTime(s.setup.Cluster.CopyMax)), s.replicateOnce)
}

// replicateOnce lets every follower fetch once. It repeats that while a fetch moves an end offset or a high watermark, and after a lag.
func (s *Schedule) replicateOnce() {
	s.copying = false
	moved := false
	for _, t := range s.topics {
		for number, p := range t.Parts {
			at := model.TopicPartition{Topic: t.Name, Partition: int32(number)}
			if p.lagUntil > s.Now {
				s.After(p.lagUntil-s.Now, s.ScheduleReplication)
				continue
			}
			for _, peer := range s.Brokers {
				high, end := s.cluster.Watermark(at, peer.ID)
				s.cluster.Replicate(s.Clock(), at, peer.ID)
				newHigh, newEnd := s.cluster.Watermark(at, peer.ID)
				moved = moved || high != newHigh || end != newEnd
			}
		}
	}
	if moved || s.hooks.Serving != nil && s.hooks.Serving() {
		s.ScheduleReplication()
	}
}

// ClearFaults ends all faults. No more faults happen after it.
func (s *Schedule) ClearFaults() {
	s.Record(s.Now, "mend")
	s.mended, s.NoIDUntil = true, 0
	for _, p := range s.Brokers {
		p.Frozen, p.Blackhole, p.Swallow, p.Delayed, p.Refusing, p.Deaf = 0, 0, 0, 0, 0, 0
		s.startBroker(p, false)
		s.endIsolation(p)
		s.cluster.Throttle(p.ID, 0)
	}
	for _, t := range s.topics {
		for number, p := range t.Parts {
			p.lagUntil, p.oneShots = 0, nil
			s.electIfLeaderless(model.TopicPartition{Topic: t.Name, Partition: int32(number)})
		}
	}
	for range 5 {
		s.After(s.Rand.DurationUpTo(s.MaxStepTime(s.setup.Cluster.CopyMax)), s.ScheduleReplication)
	}
}

// NextBatchFault is a fault that hits the next batch of a partition.
type NextBatchFault struct {
	Kind fault.Kind
	Code int16
}

// batchContentKey identifies the records of a batch.
type batchContentKey struct {
	first uint64 // identity of the first record
	count int
}

func contentKeyOf(b *sim.Batch) batchContentKey {
	if len(b.Records) == 0 {
		return batchContentKey{}
	}
	return batchContentKey{RecordID(&b.Records[0]), len(b.Records)}
}

// TakeFault removes and returns the fault that hits a batch, nil if there is none. If it rejects the records because of
// their content, Rejection returns its code from then on.
func (p *Partition) TakeFault(b *sim.Batch) *NextBatchFault {
	if len(p.oneShots) == 0 {
		return nil
	}
	shot := &p.oneShots[0]
	p.oneShots = p.oneShots[1:]
	if shot.Kind == fault.Error && simgen.IsContentErrorCode(shot.Code) {
		if p.rejected == nil {
			p.rejected = make(map[batchContentKey]int16)
		}
		p.rejected[contentKeyOf(b)] = shot.Code
	}
	return shot
}

// Rejection returns the error code with which the same records were rejected because of their content, or 0.
func (p *Partition) Rejection(b *sim.Batch) int16 { return p.rejected[contentKeyOf(b)] }
