package producertest

import (
	"fmt"
	"runtime"
	"testing"
	"testing/synctest"
	"time"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/internal/sim"
	"github.com/omnibus-kafka/omnibus/internal/sim/model"
)

// heap returns the size of the heap after a garbage collection.
func heap() int64 {
	runtime.GC()
	runtime.GC() // also collects the contents of pools
	var stats runtime.MemStats
	runtime.ReadMemStats(&stats)
	return int64(stats.HeapAlloc)
}

// heldAfter runs a producer that writes to the given number of topics. The topics are then deleted or just not used any
// more. It returns the memory that the producer still uses after that.
func heldAfter(t *testing.T, topics int, deleted bool) (held int64) {
	synctest.Test(t, func(t *testing.T) {
		cluster, err := sim.Start(sim.Options{})
		if err != nil {
			t.Fatal(err)
		}
		defer cluster.Close()
		r := &rig{T: t, cluster: cluster, began: time.Now()}
		r.producer = r.open(omnibus.Config{})
		var records []omnibus.Record
		for i := range topics {
			name := fmt.Sprint("topic-", i)
			cluster.AddTopic(name, 3, sim.TopicOptions{})
			for n := range int32(3) {
				records = append(records, omnibus.Record{Topic: name, Partition: omnibus.At(n), Value: []byte("v")})
			}
		}
		for i, result := range r.producer.SendAll(t.Context(), records) {
			if result.Err != nil {
				t.Fatalf("record %d: %v", i, result.Err)
			}
		}
		accepted := r.producer.Stats().Accepted
		for i := range topics {
			if deleted {
				cluster.WithModel(func(now time.Time, m *model.Cluster) { m.DeleteTopic(now, fmt.Sprint("topic-", i)) })
			}
		}
		time.Sleep(20 * time.Minute)
		if now := r.producer.Stats().Accepted; now != accepted || now != int64(len(records)) {
			t.Errorf("%d records accepted, then %d, want %d", accepted, now, len(records))
		}
		records = nil
		before := heap()
		r.producer.Close()
		r.producer = nil
		synctest.Wait()
		held = before - heap()
	})
	return held
}

// confluent-kafka-go#715: the memory of a topic was never released.
func TestTopicsThatAreNotUsedGiveTheirMemoryBack(t *testing.T) {
	fresh := heldAfter(t, 1, true)
	for _, deleted := range []bool{true, false} {
		left := heldAfter(t, 2000, deleted) - fresh
		t.Logf("deleted: %v: 2,000 topics of 3 partitions leave %d KiB", deleted, left>>10)
		if left > 1500<<10 { // including 160 KiB for the counters of the first 1,000
			t.Errorf("deleted: %v: %d bytes are left", deleted, left)
		}
	}
}

func TestATopicThatWasGivenUpIsUsedAgain(t *testing.T) {
	config := omnibus.Config{MetadataMaxIdle: 5 * time.Second, MetadataMaxAge: 5 * time.Second}
	inBubble(t, 150, config, func(r *rig) {
		r.cluster.AddTopic("u", 150, sim.TopicOptions{}) // the metadata of one of the two topics is kept
		const times = 5
		for i := range times {
			for _, topic := range []string{"t", "u"} {
				r.enqueue(omnibus.Record{Topic: topic, Partition: omnibus.At(7), Value: fmt.Append(nil, i)})
			}
			r.flush()
			time.Sleep(time.Minute)
		}
		for _, topic := range []string{"t", "u"} {
			for i, record := range r.cluster.Records(topic, 7) {
				if string(record.Value) != fmt.Sprint(i) {
					t.Errorf("record %d of %s is %q", i, topic, record.Value)
				}
			}
		}
		r.settles(2*times, 0, 0)
		before := r.producer.Stats().MetadataWaits
		for _, topic := range []string{"t", "u"} {
			r.enqueue(omnibus.Record{Topic: topic})
		}
		if pending := r.producer.Stats().MetadataWaits - before; pending != 1 {
			t.Errorf("%d of two topics were given up, want the one that is too much", pending)
		}
	})
}

// With acks=0 there are no answers from which the producer learns that a topic was deleted. Later records create it
// again.
func TestADeletedTopicComesBackForRecordsThatNobodyAcknowledges(t *testing.T) {
	autoCreating(t, omnibus.Config{Acks: omnibus.AcksNone}, func(r *rig) {
		r.send(omnibus.Record{Topic: "t"})
		r.cluster.WithModel(func(now time.Time, m *model.Cluster) { m.DeleteTopic(now, "t") })
		for i := 0; r.cluster.Partitions("t") == 0; i++ {
			if i == 100 {
				t.Fatal("the topic has not come back within 10 s")
			}
			r.enqueue(omnibus.Record{Topic: "t"})
			time.Sleep(100 * time.Millisecond)
		}
		time.Sleep(time.Second)
		r.send(omnibus.Record{Topic: "t", Partition: omnibus.At(0), Value: []byte("again")})
		time.Sleep(time.Second)
		if records := r.cluster.Records("t", 0); len(records) == 0 || string(records[len(records)-1].Value) != "again" {
			t.Errorf("%d records arrived", len(records))
		}
	})
}

func TestTheFirstUseOfATopicCostsTheSameAmongManyOthers(t *testing.T) {
	inBubble(t, 1, omnibus.Config{}, func(r *rig) {
		const step = 100
		var allocated []uint64
		for from := 0; from < 8*step; from += step {
			for i := range step {
				r.cluster.AddTopic(fmt.Sprint("topic-", from+i), 1, sim.TopicOptions{})
			}
			var before, after runtime.MemStats
			runtime.ReadMemStats(&before)
			for i := range step {
				r.enqueue(omnibus.Record{Topic: fmt.Sprint("topic-", from+i)})
			}
			runtime.ReadMemStats(&after)
			allocated = append(allocated, after.TotalAlloc-before.TotalAlloc)
		}
		if last := allocated[len(allocated)-1]; last > allocated[1]*3/2 {
			t.Errorf("bytes allocated for each %d topics: %d", step, allocated)
		}
	})
}
