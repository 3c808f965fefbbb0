package coresim

import (
	"errors"

	"github.com/omnibus-kafka/omnibus/internal/accumulator"
	"github.com/omnibus-kafka/omnibus/internal/sim/check"
	"github.com/omnibus-kafka/omnibus/internal/sim/fault"
	"github.com/omnibus-kafka/omnibus/internal/sim/simgen"
)

const (
	// floodsOf100 is the share of schedules in which a topic is flooded, among those with a small buffer. A flood takes as long as
	// the rest of a schedule.
	floodsOf100 = 10
	// floodBufferBytesMax is the largest buffer that is flooded.
	floodBufferBytesMax = 256 << 10
	// floodPayload is small enough for every request.
	floodPayload = 1500
)

// scheduleFlood makes some schedules fill the buffer with one topic's records, and crowded ones with those of all topics but one.
// The flood comes with a fault, if there is one, so that these records are stuck.
func (s *schedule) scheduleFlood(plan fault.Plan) {
	d := simgen.NewRand(s.setup.Seed, simgen.ForFlood)
	isDrawn := len(s.setup.Topics) >= 2 && s.setup.Client.BufferBytes <= floodBufferBytesMax && d.Percent(floodsOf100)
	if !isDrawn && !s.setup.IsCrowded {
		return
	}

	at := d.DurationUpTo(simgen.FaultsEnd)
	if len(plan) > 0 {
		at = plan[d.IntN(len(plan))].StartTime()
	}

	count := 1
	if s.setup.IsCrowded {
		count = len(s.setup.Topics) - 1
	}
	first := d.IntN(len(s.setup.Topics))
	s.After(at, func() { s.flood(first, count, d) })
}

// flood produces to count topics in turn, until each is refused. The next topic must then still have room.
func (s *schedule) flood(first, count int, d simgen.Rand) {
	for _, t := range s.client.topics {
		if len(t.acc.Partitions()) == 0 || s.doing.closed {
			return
		}
	}

	topics := len(s.client.topics)
	othersWait := false
	for i := count; i < topics; i++ {
		othersWait = othersWait || s.client.topics[(first+i)%topics].hasPendingRecords()
	}

	for i := range count {
		flooded := (first + i) % topics
		if s.client.topics[flooded].rejectsFloodOneWay() {
			continue
		}
		for s.client.appendErr = nil; s.client.appendErr == nil; {
			s.produce(&record{topic: flooded, partition: d.Int32N(60), payload: floodPayload})
		}
	}

	other := (first + count) % topics
	s.produce(&record{topic: other, partition: d.Int32N(60)})
	if err := s.client.appendErr; !othersWait && errors.Is(err, accumulator.ErrFull) {
		s.ReportViolation("the records of %d topics from topic %d on have taken the room of topic %d: %v", count, first, other, err)
	}
}

// rejectsFloodOneWay reports whether each request of a flood would cost a connection and a pause. That would outlast the schedule.
func (t *topic) rejectsFloodOneWay() bool { return t.Acks == 0 && t.BytesMax < floodPayload }

func (t *topic) hasPendingRecords() bool {
	for _, outcome := range t.outcomes {
		if outcome.state == check.Open {
			return true
		}
	}
	return false
}
