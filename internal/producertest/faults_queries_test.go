package producertest

import (
	"fmt"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/internal/sim"
	"github.com/omnibus-kafka/omnibus/internal/sim/model"
)

// noQueries is a broker that fails both of the requests with which every query begins.
var noQueries = model.QueryFaults{DescribeCode: kerr.NotLeaderForPartition.Code, EpochEndCode: kerr.NotLeaderForPartition.Code}

func (r *rig) failQueries(f model.QueryFaults) {
	r.cluster.WithModel(func(_ time.Time, m *model.Cluster) { m.SetQueryFaults(f) })
}

// loseResponses has each record appended in a request of its own, which gets no response.
func (r *rig) loseResponses(records ...omnibus.Record) {
	r.cluster.SetScript(sim.ScriptAll(sim.Produce, sim.ScriptAction{End: sim.ResponseDropped}))
	for _, rec := range records {
		r.enqueue(rec)
		time.Sleep(20 * time.Millisecond)
	}
	r.cluster.SetScript(nil)
}

func (r *rig) restartBroker() {
	r.cluster.StopNode(1)
	if err := r.cluster.StartNode(1); err != nil {
		r.Fatal(err)
	}
}

func TestLostResponsesAreResolvedWhereQueriesKeepFailing(t *testing.T) {
	for name, faults := range map[string]model.QueryFaults{
		"an error": {DescribeCode: kerr.UnknownServerError.Code}, "a closed connection": {DescribeCloses: true}, "all queries": noQueries,
	} {
		for _, restart := range []bool{false, true} { // after a restart the broker recognizes only the last batch
			t.Run(fmt.Sprint(name, ", restart ", restart), func(t *testing.T) {
				inBubble(t, 1, omnibus.Config{}, func(r *rig) {
					r.failQueries(faults)
					r.send(record("w"))
					r.loseResponses(record("a"), record("b"), record("c"))
					if r.cluster.Disconnect(1); restart {
						r.restartBroker()
					}
					r.send(record("z"))
					r.holds(0, "w", "a", "b", "c", "z")
					r.settles(5, 0, 0)
				})
			})
		}
	}
}

// Each DescribeProducers closes the connection over which the other partitions' logs are being read.
func TestManyPartitionsAreResolvedWhereQueriesCloseTheConnection(t *testing.T) {
	const partitions = 40
	inBubble(t, partitions, omnibus.Config{}, func(r *rig) {
		r.failQueries(model.QueryFaults{DescribeCloses: true})
		r.cluster.SetScript(sim.ScriptFirstN(1, sim.Produce, sim.ScriptAction{End: sim.CutAfter}))
		for partition := range int32(partitions) {
			old := time.Now().Add(-48 * time.Hour) // only the log can resolve such a record
			r.enqueue(omnibus.Record{Topic: "t", Partition: omnibus.At(partition), Value: []byte("a"), Timestamp: old})
		}
		r.flush()
		for partition := range int32(partitions) {
			r.holds(partition, "a")
		}
		r.settles(partitions, 0, 0)
	})
}

func TestABatchWaitsForFailingQueriesIfItsLeaderMayHaveForgottenTheProducer(t *testing.T) {
	for name, c := range map[string]struct{ age, outage time.Duration }{"an old record": {48 * time.Hour, 0}, "a long outage": {0, 25 * time.Hour}} {
		t.Run(name, func(t *testing.T) {
			inBubble(t, 1, omnibus.Config{DeliveryTimeout: 30 * time.Hour, RetryBackoffMax: 20 * time.Second, ReconnectBackoffMax: 20 * time.Second}, func(r *rig) {
				r.send(record("w"))
				rec := record("a")
				rec.Timestamp = time.Now().Add(-c.age)
				r.loseResponses(rec)
				r.failQueries(noQueries)
				r.cluster.StopNode(1)
				time.Sleep(c.outage)
				if err := r.cluster.StartNode(1); err != nil { // it does not restore expired producers
					t.Fatal(err)
				}
				time.Sleep(5 * time.Minute)
				r.failQueries(model.QueryFaults{})
				r.flush()
				r.holds(0, "w", "a")
				r.settles(2, 0, 0)
			})
		})
	}
}

func TestBatchesInTheLogAreNotResentWhereProducerStatesLag(t *testing.T) {
	lag := func(r *rig) {
		r.cluster.WithModel(func(now time.Time, m *model.Cluster) { m.LagProducerStates(now, time.Hour) })
	}
	t.Run("behind an acknowledged batch", func(t *testing.T) {
		inBubble(t, 1, omnibus.Config{}, func(r *rig) {
			r.send(record("v"))
			lag(r)
			r.send(record("w"))
			r.loseResponses(record("a"), record("b"))
			r.cluster.Disconnect(1)
			r.flush()
			r.holds(0, "v", "w", "a", "b")
			r.settles(4, 0, 0)
		})
	})
	t.Run("behind an expired batch", func(t *testing.T) {
		inBubble(t, 1, omnibus.Config{RequestTimeout: 20 * time.Second, DeliveryTimeout: 30 * time.Second}, func(r *rig) {
			r.send(record("w"))
			lag(r)
			r.loseResponses(record("a"))
			time.Sleep(15 * time.Second)
			r.loseResponses(record("b"))
			r.cluster.SetScript(sim.ScriptAll(sim.OffsetForLeaderEpoch, refuse(kerr.UnknownLeaderEpoch.Code)))
			time.Sleep(16 * time.Second)
			r.cluster.SetScript(nil)
			r.flush()
			r.holds(0, "w", "a", "b")
			r.settles(2, 0, 1)
		})
	})
}
