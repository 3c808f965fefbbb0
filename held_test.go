package omnibus

import (
	"testing"
	"testing/synctest"

	"github.com/omnibus-kafka/omnibus/internal/accumulator"
	"github.com/omnibus-kafka/omnibus/internal/sim"
)

// These tests stage the two races with which Try calls at full speed could keep a topic's queue alive. The other tests of held
// records are in internal/producertest.

// withKnownTopic runs a test with a producer that has the metadata of the topic "t".
func withKnownTopic(t *testing.T, test func(*testing.T, *Producer)) {
	synctest.Test(t, func(t *testing.T) {
		cluster, err := sim.Start(sim.Options{})
		if err != nil {
			t.Fatal(err)
		}
		defer cluster.Close()
		cluster.AddTopic("t", 1, sim.TopicOptions{})
		p, err := Open(t.Context(), Config{Brokers: cluster.Brokers(), Dial: cluster.Dial})
		if err != nil {
			t.Fatal(err)
		}
		defer p.Close()
		if _, err := p.Send(t.Context(), Record{Topic: "t"}); err != nil {
			t.Fatal(err)
		}
		test(t, p)
	})
}

func TestACallerThatSawAQueueWhichHasEndedBeginsNoNewOne(t *testing.T) {
	withKnownTopic(t, func(t *testing.T, p *Producer) {
		d, err := p.held.add(t.Context(), &Record{Topic: "t"}, &accumulator.AppendOptions{Result: true, Wait: dontWait})
		if err != nil {
			t.Fatal(err)
		}
		if _, held := d.result.Queue.(*heldDelivery); held {
			t.Error("the record was held")
		}
		if ack, err := d.Wait(t.Context()); err != nil || ack.Offset != 1 {
			t.Errorf("%+v, %v", ack, err)
		}
	})
}

func TestHeldRecordsLeaveInBurstsDuringWhichNobodyJoins(t *testing.T) {
	withKnownTopic(t, func(t *testing.T, p *Producer) {
		const rest = 10
		q := new(heldQueue)
		for range 1 + burstRecords + rest { // the first one counts as moved
			q.records = append(q.records, &heldRecord{Record: Record{Topic: "t"}, opts: accumulator.AppendOptions{AcceptedAt: 1}})
		}
		p.pipeline.Held.Add(burstRecords)
		if next := p.held.advance(q, true); len(q.records) != rest || next != q.records[0] {
			t.Errorf("%d records are left, want %d", len(q.records), rest)
		}
		if ack, err := p.Send(t.Context(), Record{Topic: "t"}); err != nil || ack.Offset != 1+burstRecords {
			t.Errorf("the record after the burst: %+v, %v", ack, err)
		}
	})
}
