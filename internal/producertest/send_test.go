package producertest

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/internal/sim"
	"github.com/omnibus-kafka/omnibus/internal/sim/model"
	"github.com/omnibus-kafka/omnibus/serde"
)

func TestSendTellsWhereTheRecordIs(t *testing.T) {
	inBubble(t, 3, omnibus.Config{}, func(r *rig) {
		for i := range 5 {
			ack := r.send(omnibus.Record{Topic: "t", Key: []byte("k"), Value: fmt.Append(nil, i), Tag: uint64(i) + 10})
			log := r.cluster.Records("t", ack.Partition)
			if ack.Topic != "t" || ack.Offset != int64(i) || ack.Tag != uint64(i)+10 || string(log[ack.Offset].Value) != fmt.Sprint(i) ||
				!ack.Timestamp.Equal(log[ack.Offset].Timestamp) {
				t.Errorf("ack %+v, log %+v", ack, log[len(log)-1])
			}
		}
	})
}

func TestSendDoesNotLinger(t *testing.T) {
	inBubble(t, 1, omnibus.Config{Linger: time.Minute}, func(r *rig) {
		r.send(record("a"))
		r.took(0)
	})
}

func TestEnqueueLingers(t *testing.T) {
	inBubble(t, 1, omnibus.Config{}, func(r *rig) {
		d := r.enqueue(record("a"))
		time.Sleep(4 * time.Millisecond)
		r.enqueue(record("b"))
		r.holds(0)
		if d.Done() {
			t.Error("done before it left")
		}
		time.Sleep(2 * time.Millisecond)
		r.holds(0, "a", "b")
		if n := len(r.cluster.Log("t", 0)); n != 1 || !d.Done() {
			t.Errorf("%d batches, done: %v", n, d.Done())
		}
	})
}

func TestWaitEndsTheLingering(t *testing.T) {
	inBubble(t, 1, omnibus.Config{Linger: time.Minute}, func(r *rig) {
		d := r.enqueue(record("a"))
		if ack, err := d.Wait(r.Context()); err != nil || ack.Offset != 0 {
			t.Error(ack, err)
		}
		if ack, err := d.Wait(r.Context()); err != nil || ack.Offset != 0 {
			t.Errorf("a second Wait says something else: %v, %v", ack, err)
		}
		r.took(0)
	})
}

func TestFlushEndsTheLingeringAndWaitsForAllOutcomes(t *testing.T) {
	inBubble(t, 4, omnibus.Config{Linger: time.Minute}, func(r *rig) {
		r.cluster.SetScript(sim.ScriptAll(sim.Produce, sim.ScriptAction{Delay: time.Second}))
		var deliveries []omnibus.Delivery
		for n := range int32(4) {
			deliveries = append(deliveries, r.enqueue(omnibus.Record{Topic: "t", Partition: omnibus.At(n)}))
		}
		r.flush()
		r.took(time.Second)
		for _, d := range deliveries {
			if !d.Done() {
				t.Error("no outcome after Flush")
			}
		}
	})
}

func TestFlushDoesNotWaitForWhatComesLater(t *testing.T) {
	inBubble(t, 1, omnibus.Config{}, func(r *rig) {
		r.cluster.SetScript(sim.ScriptAll(sim.Produce, sim.ScriptAction{Delay: time.Second}))
		first := r.enqueue(record("a"))
		later := make(chan omnibus.Delivery, 1)
		time.AfterFunc(500*time.Millisecond, func() { later <- r.enqueue(record("b")) })
		r.flush()
		r.took(time.Second)
		if !first.Done() || (<-later).Done() {
			t.Error("Flush returned before the first record's outcome, or after the second's")
		}
	})
}

func TestFlushOfNothingReturnsAtOnce(t *testing.T) {
	inBubble(t, 1, omnibus.Config{}, func(r *rig) {
		r.flush()
		r.took(0)
	})
}

func TestFlushEndsWithItsContext(t *testing.T) {
	inBubble(t, 1, omnibus.Config{}, func(r *rig) {
		r.cluster.SetScript(sim.ScriptAll(sim.Produce, sim.ScriptAction{Delay: 10 * time.Second}))
		d := r.enqueue(record("a"))
		if err := r.producer.Flush(r.within(time.Second)); !errors.Is(err, context.DeadlineExceeded) {
			t.Error(err)
		}
		r.took(time.Second)
		if _, err := d.Wait(r.Context()); err != nil {
			t.Errorf("the record did not go on: %v", err)
		}
	})
}

func TestAContextThatEndsLeavesTheRecordOnItsWay(t *testing.T) {
	inBubble(t, 1, omnibus.Config{}, func(r *rig) {
		r.cluster.SetScript(sim.ScriptAll(sim.Produce, sim.ScriptAction{Delay: 3 * time.Second}))
		_, err := r.producer.Send(r.within(time.Second), record("a"))
		pending, ok := err.(*omnibus.PendingError)
		if !ok || !errors.Is(err, context.DeadlineExceeded) || omnibus.Unknown(err) || omnibus.NotWritten(err) {
			t.Fatalf("%T: %v", err, err)
		}
		r.took(time.Second)
		if _, err := pending.Delivery.Wait(r.within(time.Second)); !errors.As(err, &pending) {
			t.Errorf("%T: %v", err, err)
		}
		if ack, err := pending.Delivery.Wait(r.Context()); err != nil || ack.Offset != 0 {
			t.Error(ack, err)
		}
		r.took(3 * time.Second)
		r.settles(1, 0, 0)
	})
}

func TestTheZeroDeliveryBelongsToNoRecord(t *testing.T) {
	var d omnibus.Delivery
	if _, err := d.Wait(t.Context()); !errors.Is(err, omnibus.ErrInvalidRecord) || d.Done() {
		t.Error(err, d.Done())
	}
}

func TestOrderIsKeptWithFiveRequestsInFlight(t *testing.T) {
	inBubble(t, 1, omnibus.Config{BatchBytes: 200, BatchBytesMax: 200}, func(r *rig) {
		r.cluster.SetScript(sim.ScriptAll(sim.Produce, sim.ScriptAction{Delay: 10 * time.Millisecond}))
		var want []string
		for i := range 500 {
			want = append(want, fmt.Sprint(i))
			r.enqueue(record(want[i]))
		}
		r.flush()
		r.holds(0, want...)
		if n := len(r.cluster.Log("t", 0)); n < 20 {
			t.Errorf("only %d batches: the test shows nothing", n)
		}
	})
}

func TestEachOfManySendersKeepsItsOrder(t *testing.T) {
	onNodes(t, 2, 4, omnibus.Config{BatchBytes: 500}, func(r *rig) {
		var all sync.WaitGroup
		for sender := range 64 {
			all.Go(func() {
				for i := range 50 {
					_, err := r.producer.Enqueue(r.Context(), omnibus.Record{
						Topic: "t", Key: fmt.Append(nil, sender), Value: fmt.Append(nil, i),
					})
					if err != nil {
						t.Error(err)
					}
				}
			})
		}
		all.Wait()
		r.flush()
		next := make(map[string]int)
		for n := range int32(4) {
			for _, rec := range r.cluster.Records("t", n) {
				if string(rec.Value) != fmt.Sprint(next[string(rec.Key)]) {
					t.Fatalf("sender %s: %s came where %d should stand", rec.Key, rec.Value, next[string(rec.Key)])
				}
				next[string(rec.Key)]++
			}
		}
		if len(next) != 64 {
			t.Errorf("%d senders", len(next))
		}
		r.settles(64*50, 0, 0)
	})
}

func TestBytesAreTheCallersAgainAfterEnqueue(t *testing.T) {
	inBubble(t, 1, omnibus.Config{}, func(r *rig) {
		rec := omnibus.Record{Topic: "t", Key: []byte("key"), Value: []byte("value"), Headers: []omnibus.Header{{Key: "h", Value: []byte("head")}}}
		r.enqueue(rec)
		copy(rec.Key, "xxx")
		copy(rec.Value, "xxxxx")
		copy(rec.Headers[0].Value, "xxxx")
		rec.Headers[0].Key = "x"
		r.flush()
		got := r.cluster.Records("t", 0)[0]
		if string(got.Key) != "key" || string(got.Value) != "value" || got.Headers[0].Key != "h" || string(got.Headers[0].Value) != "head" {
			t.Errorf("%+v", got)
		}
	})
}

func TestEverythingARecordCanBeArrives(t *testing.T) {
	large := bytes.Repeat([]byte("large "), 160_000)
	records := []omnibus.Record{
		{Key: nil, Value: nil},
		{Key: []byte{}, Value: []byte{}},
		{Key: []byte{0, 255}, Value: []byte("v")},
		{Value: large},
		{Headers: []omnibus.Header{{Key: "a", Value: []byte("1")}, {Key: "a", Value: nil}, {Key: "", Value: []byte{}}, {Key: "a", Value: []byte{0, 255}}}},
		{Timestamp: time.UnixMilli(934_567_890_123)}, // before the bubble's time, because brokers reject later ones
		{Timestamp: time.UnixMilli(5)},
	}
	for _, codec := range []omnibus.Compression{
		omnibus.CompressionNone, omnibus.CompressionGzip, omnibus.CompressionSnappy, omnibus.CompressionLZ4, omnibus.CompressionZstd,
	} {
		inBubble(t, 1, omnibus.Config{Compression: codec}, func(r *rig) {
			for i, rec := range records {
				rec.Topic, rec.Tag = "t", uint64(i)
				r.enqueue(rec)
			}
			r.flush()
			for i, got := range r.cluster.Records("t", 0) {
				want := records[i]
				if !sameBytes(got.Key, want.Key) || !sameBytes(got.Value, want.Value) || !slices.EqualFunc(got.Headers, want.Headers, sameHeader) {
					t.Errorf("%v, record %d: got %.200q", codec, i, fmt.Sprint(got))
				}
				if at := cmpOr(want.Timestamp, r.began); !got.Timestamp.Equal(at) {
					t.Errorf("%v, record %d: timestamp %v, want %v", codec, i, got.Timestamp, at)
				}
			}
			if !slices.ContainsFunc(r.cluster.Log("t", 0), func(b *sim.Batch) bool { return int8(b.Codec) == int8(codec) }) {
				t.Errorf("no batch has codec %v", codec) // small batches may be sent uncompressed
			}
			r.settles(int64(len(records)), 0, 0)
		})
	}
}

// sameBytes distinguishes between null and empty.
func sameBytes(a, b []byte) bool { return bytes.Equal(a, b) && (a == nil) == (b == nil) }

func sameHeader(a sim.Header, b omnibus.Header) bool {
	return a.Key == b.Key && sameBytes(a.Value, b.Value)
}

func cmpOr(at, otherwise time.Time) time.Time {
	if at.IsZero() {
		return otherwise
	}
	return at
}

func TestSendAllTellsTheOutcomesInTheOrderOfTheRecords(t *testing.T) {
	onNodes(t, 2, 2, omnibus.Config{}, func(r *rig) {
		r.cluster.SetScript(func(req sim.Request) sim.ScriptAction { // partition 0 answers last
			return sim.ScriptAction{Delay: time.Duration(2-req.Node) * time.Second}
		})
		results := r.producer.SendAll(r.Context(), []omnibus.Record{
			{Topic: "t", Partition: omnibus.At(0), Tag: 1},
			{Topic: "t", Partition: omnibus.At(-3), Tag: 2},
			{Topic: "t", Partition: omnibus.At(1), Tag: 3},
			{Topic: "bad name", Tag: 4},
			{Topic: "t", Partition: omnibus.At(0), Tag: 5},
		})
		for i, want := range []struct {
			partition int32
			offset    int64
			refused   bool
		}{{0, 0, false}, {-1, 0, true}, {1, 0, false}, {-1, 0, true}, {0, 1, false}} {
			got := results[i]
			if want.refused {
				if e := r.failed(got.Err, true); e.Tag != uint64(i+1) {
					t.Errorf("result %d has tag %d", i, e.Tag)
				}
				continue
			}
			if got.Err != nil || got.Ack.Partition != want.partition || got.Ack.Offset != want.offset || got.Ack.Tag != uint64(i+1) {
				t.Errorf("result %d: %+v", i, got)
			}
		}
	})
}

func TestSendAllWithAContextThatEndsLeavesTheRestPending(t *testing.T) {
	inBubble(t, 1, omnibus.Config{}, func(r *rig) {
		r.cluster.SetScript(sim.ScriptAll(sim.Produce, sim.ScriptAction{Delay: 5 * time.Second}))
		results := r.producer.SendAll(r.within(time.Second), []omnibus.Record{record("a"), record("b")})
		for _, result := range results {
			if _, ok := result.Err.(*omnibus.PendingError); !ok {
				t.Errorf("%T: %v", result.Err, result.Err)
			}
		}
		r.took(time.Second)
		r.flush()
		r.holds(0, "a", "b")
	})
}

func TestSendAllDoesNotLinger(t *testing.T) {
	inBubble(t, 2, omnibus.Config{Linger: time.Minute}, func(r *rig) {
		for _, result := range r.producer.SendAll(r.Context(), []omnibus.Record{record("a"), record("b"), {Topic: "t", Partition: omnibus.At(1)}}) {
			if result.Err != nil {
				t.Error(result.Err)
			}
		}
		r.took(0)
	})
}

// Each of the two brokers takes a second. SendAll must wait for both at the same time.
func TestSendAllWaitsForAllBrokersAtOnce(t *testing.T) {
	onNodes(t, 2, 2, omnibus.Config{Linger: time.Minute}, func(r *rig) {
		r.cluster.SetScript(sim.ScriptAll(sim.Produce, sim.ScriptAction{Delay: time.Second}))
		for _, result := range r.producer.SendAll(r.Context(), []omnibus.Record{{Topic: "t", Partition: omnibus.At(0)}, {Topic: "t", Partition: omnibus.At(1)}}) {
			if result.Err != nil {
				t.Error(result.Err)
			}
		}
		r.took(time.Second)
	})
}

func TestSendAllWaitsOnceForATopicThatIsNotThere(t *testing.T) {
	inBubble(t, 1, omnibus.Config{MaxBlock: 4 * time.Second}, func(r *rig) {
		records := []omnibus.Record{{Topic: "missing"}, {Topic: "missing"}, {Topic: "missing"}, record("a")}
		for i, result := range r.producer.SendAll(r.Context(), records) {
			if missing := i < 3; missing != errors.Is(result.Err, kerr.UnknownTopicOrPartition) {
				t.Errorf("record %d: %v", i, result.Err)
			}
		}
		r.took(4 * time.Second)
	})
}

func TestSendAllWaitsOnceForAllThatIsNotThere(t *testing.T) {
	for name, stops := range map[string]bool{"missing topics": false, "brokers are unavailable": true} {
		t.Run(name, func(t *testing.T) {
			inBubble(t, 1, omnibus.Config{MaxBlock: 10 * time.Second}, func(r *rig) {
				r.send(record("a"))
				if stops {
					r.cluster.StopNode(1)
				}
				began := time.Now()
				records := []omnibus.Record{record("first")}
				for i := range 50 {
					records = append(records, omnibus.Record{Topic: fmt.Sprint("missing", i)}, omnibus.Record{Topic: fmt.Sprint("missing", i)})
				}
				results := r.producer.SendAll(r.within(time.Minute), append(records, record("last")))
				for i, result := range results {
					if known := i == 0 || i == len(results)-1; known {
						if _, pending := result.Err.(*omnibus.PendingError); result.Err != nil && !(stops && pending) {
							t.Errorf("record %d: %v", i, result.Err)
						}
					} else {
						r.failed(result.Err, true, "missing")
					}
				}
				if took := time.Since(began); took > 11*time.Second && !stops {
					t.Errorf("took %v", took)
				}
			})
		})
	}
}

func TestSendAllWaitsOnceForRoomThatDoesNotCome(t *testing.T) {
	inBubble(t, 1, omnibus.Config{BufferBytes: 1 << 20, MaxBlock: 4 * time.Second}, func(r *rig) {
		r.send(record("a"))
		r.cluster.StopNode(1)
		records := make([]omnibus.Record, 40)
		for i := range records {
			records[i] = record(strings.Repeat("x", 100_000))
		}
		began := time.Now()
		full := 0
		for _, result := range r.producer.SendAll(r.within(10*time.Second), records) {
			if errors.Is(result.Err, omnibus.ErrBufferFull) {
				full++
			}
		}
		if took := time.Since(began); full < 25 || took > 11*time.Second {
			t.Errorf("%d of %d records found no room, after %v", full, len(records), took)
		}
	})
}

func TestSendAllWaitsForRoomBehindARecordThatCannotBeSent(t *testing.T) {
	inBubble(t, 1, omnibus.Config{BufferBytes: 1 << 20}, func(r *rig) {
		r.cluster.SetScript(func(sim.Request) sim.ScriptAction { return sim.ScriptAction{Delay: 50 * time.Millisecond} }) // metadata, too
		records := []omnibus.Record{record(strings.Repeat("x", 2<<20))}
		for range 40 {
			records = append(records, record(strings.Repeat("x", 100_000)))
		}
		for i, result := range r.producer.SendAll(r.Context(), records) {
			if first := i == 0; first != errors.Is(result.Err, omnibus.ErrRecordTooLarge) || !first && result.Err != nil {
				t.Errorf("record %d: %v", i, result.Err)
			}
		}
	})
}

// TestAMissingTopicCostsSecondsOnce: kafka-go fails within milliseconds, and Java's producer waits a minute for each
// record.
func TestAMissingTopicCostsSecondsOnce(t *testing.T) {
	inBubble(t, 1, omnibus.Config{}, func(r *rig) {
		for range 10 {
			_, err := r.producer.Send(r.Context(), omnibus.Record{Topic: "missing"})
			r.failed(err, true, "kafka-topics.sh --create --topic missing")
		}
		if took := time.Since(r.began); took > 25*time.Second {
			t.Errorf("ten records took %v", took)
		}
	})
}

func TestTryEnqueueTellsThatATopicIsMissing(t *testing.T) {
	inBubble(t, 1, omnibus.Config{}, func(r *rig) {
		first, err := r.producer.TryEnqueue(r.Context(), omnibus.Record{Topic: "missing"})
		if err != nil {
			t.Fatalf("before the cluster has responded: %v", err)
		}
		err = omnibus.ErrMetadataPending
		for errors.Is(err, omnibus.ErrMetadataPending) && time.Since(r.began) < time.Minute {
			time.Sleep(50 * time.Millisecond)
			_, err = r.producer.TryEnqueue(r.Context(), omnibus.Record{Topic: "missing"})
		}
		r.failed(err, true, "kafka-topics.sh --create --topic missing")
		if took := time.Since(r.began); took < 5*time.Second || took > 8*time.Second {
			t.Errorf("told after %v", took)
		}
		_, err = first.Wait(r.Context())
		r.failed(err, true, "kafka-topics.sh --create --topic missing")
	})
}

func TestTryEnqueueWaitsForNothing(t *testing.T) {
	inBubble(t, 1, omnibus.Config{BufferBytes: 64 << 10, BatchBytes: 8 << 10}, func(r *rig) {
		_, err := r.producer.TryEnqueue(r.Context(), record("a"))
		if err != nil {
			t.Errorf("before the metadata is known: %v", err)
		}
		r.flush()
		r.cluster.SetScript(sim.ScriptAll(sim.Produce, sim.ScriptAction{Delay: time.Second}))
		accepted := 1
		for {
			if _, err = r.producer.TryEnqueue(r.Context(), record(strings.Repeat("x", 4000))); err != nil {
				break
			}
			accepted++
		}
		r.failed(err, true)
		if !errors.Is(err, omnibus.ErrBufferFull) || accepted < 5 {
			t.Errorf("after %d records: %v", accepted, err)
		}
		r.took(0)
		r.flush()
		r.settles(int64(accepted), 0, 0)
	})
}

func TestTryEnqueueFuncWaitsForNothingAndCallsBackOnlyIfAccepted(t *testing.T) {
	for name, transactionalID := range map[string]string{"plain": "", "in a transaction": "id"} {
		t.Run(name, func(t *testing.T) {
			inBubble(t, 1, omnibus.Config{TransactionalID: transactionalID}, func(r *rig) {
				var told atomic.Int64
				fill := func(to *omnibus.TopicProducer[[]byte, []byte]) {
					release := make(chan struct{})
					defer close(release)
					callback := func(omnibus.Ack, error) { <-release; told.Add(1) }
					if err := to.TryEnqueueFunc(r.Context(), nil, nil, callback); errors.Is(err, omnibus.ErrMetadataPending) != (transactionalID != "") {
						t.Errorf("the first record: %v", err)
					}
					for {
						time.Sleep(time.Second)
						began := time.Now()
						for range 5000 {
							if err := to.TryEnqueueFunc(r.Context(), nil, nil, callback); err != nil {
								if !errors.Is(err, omnibus.ErrCallbacksBehind) || time.Since(began) > 0 {
									t.Errorf("after %v: %v", time.Since(began), err)
								}
								return
							}
						}
					}
				}
				to := omnibus.ForTopic(r.producer, "t", serde.Bytes, serde.Bytes)
				if transactionalID == "" {
					fill(to)
					r.flush()
				} else if err := r.producer.Transact(r.Context(), func(tx *omnibus.Tx) error { fill(to.In(tx)); return nil }); err != nil {
					t.Errorf("a call that only tried failed the transaction: %v", err)
				}
				if n := r.producer.Stats().Acked; n == 0 || told.Load() != n {
					t.Errorf("%d callbacks for %d records", told.Load(), n)
				}
			})
		})
	}
}

func TestPartitionsForTellsTheLeaders(t *testing.T) {
	onNodes(t, 2, 3, omnibus.Config{}, func(r *rig) {
		r.cluster.MoveLeader("t", 0, 2)
		got, err := r.producer.PartitionsFor(r.Context(), "t")
		want := []omnibus.PartitionInfo{{Partition: 0, Leader: 2, LeaderEpoch: 1}, {Partition: 1, Leader: 2}, {Partition: 2, Leader: 1}}
		if err != nil || !slices.Equal(got, want) {
			t.Errorf("%+v, %v", got, err)
		}
		if _, err := r.producer.PartitionsFor(r.Context(), "a b"); !errors.Is(err, omnibus.ErrInvalidRecord) {
			t.Error(err)
		}
	})
}

func TestPartitionsForAnUnknownTopicEndsAfterMaxBlock(t *testing.T) {
	inBubble(t, 1, omnibus.Config{MaxBlock: 3 * time.Second}, func(r *rig) {
		_, err := r.producer.PartitionsFor(r.Context(), "missing") // this does not create the topic: see TestAskingCreatesNoTopic
		if err == nil || !strings.Contains(err.Error(), `"missing"`) {
			t.Error(err)
		}
		r.took(3 * time.Second)
	})
}

func TestTopicsAreCreatedWhereTheClusterDoesSo(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cluster, err := sim.Start(sim.Options{AutoCreate: 2})
		if err != nil {
			t.Fatal(err)
		}
		defer cluster.Close()
		r := &rig{T: t, cluster: cluster}
		r.producer = r.open(omnibus.Config{})
		defer r.producer.Close()
		r.send(omnibus.Record{Topic: "new"})
		if n := cluster.Partitions("new"); n != 2 {
			t.Errorf("%d partitions", n)
		}
	})
}

// autoCreating runs a test on a rig whose brokers create missing topics, with two partitions, if the client permits it.
func autoCreating(t *testing.T, config omnibus.Config, test func(r *rig)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		cluster, err := sim.Start(sim.Options{AutoCreate: 2})
		if err != nil {
			t.Fatal(err)
		}
		defer cluster.Close()
		r := &rig{T: t, cluster: cluster, began: time.Now()}
		r.producer = r.open(config)
		defer r.producer.Close()
		test(r)
	})
}

func TestAskingCreatesNoTopic(t *testing.T) {
	autoCreating(t, omnibus.Config{}, func(r *rig) {
		if _, err := r.producer.PartitionsFor(r.Context(), "typo"); !errors.Is(err, kerr.UnknownTopicOrPartition) {
			t.Error(err)
		}
		if n := r.cluster.Partitions("typo"); n != 0 {
			t.Errorf("asking made a topic of %d partitions", n)
		}
		r.send(omnibus.Record{Topic: "typo"})
		if infos, err := r.producer.PartitionsFor(r.Context(), "typo"); err != nil || len(infos) != 2 {
			t.Errorf("%v, %v", infos, err)
		}
	})
}

func TestTopicCreationCanBeTurnedOff(t *testing.T) {
	autoCreating(t, omnibus.Config{DisableTopicCreation: true, Topics: map[string]omnibus.TopicConfig{"named": {}}}, func(r *rig) {
		_, err := r.producer.Send(r.Context(), omnibus.Record{Topic: "typo"})
		r.failed(err, true, "Config.DisableTopicCreation")
		r.producer.TryEnqueue(r.Context(), omnibus.Record{Topic: "other"})
		time.Sleep(time.Minute)
		for _, topic := range []string{"typo", "other", "named"} {
			if n := r.cluster.Partitions(topic); n != 0 {
				t.Errorf("%s was created", topic)
			}
		}
	})
}

// KAFKA-2948: the metadata refresh of an idle producer creates a deleted topic again, with the brokers' default
// settings.
func TestADeletedTopicStaysAwayUntilARecordWantsIt(t *testing.T) {
	config := omnibus.Config{MetadataMaxAge: 10 * time.Second, MetadataMaxIdle: time.Hour, Topics: map[string]omnibus.TopicConfig{"t": {}}}
	autoCreating(t, config, func(r *rig) {
		r.send(omnibus.Record{Topic: "t"})
		r.cluster.WithModel(func(now time.Time, m *model.Cluster) { m.DeleteTopic(now, "t") })
		for range 20 {
			time.Sleep(10 * time.Second)
			if n := r.cluster.Partitions("t"); n != 0 {
				t.Fatalf("the topic is back after %v", time.Since(r.began))
			}
		}
		r.send(omnibus.Record{Topic: "t"})
		if n := r.cluster.Partitions("t"); n != 2 {
			t.Errorf("%d partitions", n)
		}
	})
}

func TestEveryVersionOfProduceIsSpoken(t *testing.T) {
	for version := int16(7); version <= 13; version++ {
		synctest.Test(t, func(t *testing.T) {
			cluster, err := sim.Start(sim.Options{ProduceVersionMax: version})
			if err != nil {
				t.Fatal(err)
			}
			defer cluster.Close()
			cluster.AddTopic("t", 2, sim.TopicOptions{})
			r := &rig{T: t, cluster: cluster}
			r.producer = r.open(omnibus.Config{})
			defer r.producer.Close()
			for i := range 3 {
				if ack := r.send(record(fmt.Sprint(i))); ack.Offset != int64(i) {
					t.Errorf("version %d: %+v", version, ack)
				}
			}
			if got := cluster.Requests(sim.Produce)[0].Version; got != version {
				t.Errorf("spoke version %d where the broker has %d", got, version)
			}
		})
	}
}

func TestTheBrokersTimeIsInTheAckUnderLogAppendTime(t *testing.T) {
	inBubble(t, 1, omnibus.Config{}, func(r *rig) {
		r.cluster.AddTopic("appended", 1, sim.TopicOptions{LogAppendTime: true})
		r.cluster.SetScript(sim.ScriptAll(sim.Produce, sim.ScriptAction{Delay: 7 * time.Second}))
		ack := r.send(omnibus.Record{Topic: "appended", Timestamp: time.UnixMilli(1)})
		if want := r.began.Add(7 * time.Second); !ack.Timestamp.Equal(want) || !ack.LogAppendTime {
			t.Errorf("ack at %v (%v), want the broker's %v", ack.Timestamp, ack.LogAppendTime, want)
		}
		created := r.send(omnibus.Record{Topic: "t", Timestamp: time.UnixMilli(1)})
		if !created.Timestamp.Equal(time.UnixMilli(1)) || created.LogAppendTime {
			t.Errorf("ack at %v (%v) without LogAppendTime", created.Timestamp, created.LogAppendTime)
		}
	})
}

func TestAcksNoneTellsNoOffset(t *testing.T) {
	inBubble(t, 1, omnibus.Config{Acks: omnibus.AcksNone}, func(r *rig) {
		for i := range 3 {
			if ack := r.send(record(fmt.Sprint(i))); ack.Offset != -1 || ack.Partition != 0 {
				t.Errorf("%+v", ack)
			}
		}
		synctest.Wait()
		r.holds(0, "0", "1", "2")
		r.settles(3, 0, 0)
		if batch := r.cluster.Log("t", 0)[0]; batch.ProducerID != -1 || len(r.cluster.Requests(sim.InitProducerID)) > 0 {
			t.Errorf("sent with producer id %d", batch.ProducerID)
		}
	})
}

func TestAcksOtherThanAllTurnIdempotenceOff(t *testing.T) {
	inBubble(t, 1, omnibus.Config{Acks: omnibus.AcksLeader}, func(r *rig) {
		if ack := r.send(record("a")); ack.Offset != 0 {
			t.Errorf("%+v", ack)
		}
		if req := r.cluster.Requests(sim.Produce)[0]; req.Acks != 1 || req.Batches[0].Batch.ProducerID != -1 {
			t.Errorf("acks %d, producer id %d", req.Acks, req.Batches[0].Batch.ProducerID)
		}
	})
}

func TestTopicsWithAcksOfTheirOwnShareAProducer(t *testing.T) {
	config := omnibus.Config{Topics: map[string]omnibus.TopicConfig{
		"u": {Acks: new(omnibus.AcksLeader)}, "w": {Acks: new(omnibus.AcksNone), Compression: new(omnibus.CompressionZstd)},
	}}
	inBubble(t, 1, config, func(r *rig) {
		r.cluster.AddTopic("u", 1, sim.TopicOptions{})
		r.cluster.AddTopic("w", 1, sim.TopicOptions{})
		want := map[string]int16{"t": -1, "u": 1, "w": 0}
		for topic := range want {
			r.enqueue(omnibus.Record{Topic: topic, Value: bytes.Repeat([]byte("x"), 1000)})
		}
		r.flush()
		synctest.Wait()
		for _, req := range r.cluster.Requests(sim.Produce) {
			sent := req.Batches[0]
			if len(req.Batches) != 1 || req.Acks != want[sent.Topic] || (sent.Batch.ProducerID >= 0) != (sent.Topic == "t") ||
				(sent.Batch.Codec != 0) != (sent.Topic == "w") {
				t.Errorf("acks %d, %+v", req.Acks, sent.Batch)
			}
		}
		r.settles(3, 0, 0)
	})
}

// If the context has ended, the record is rejected, whether or not the topic is known, because the caller has already
// been told that nothing more is done.
func TestARecordWhoseContextHadEndedIsNotWritten(t *testing.T) {
	inBubble(t, 1, omnibus.Config{}, func(r *rig) {
		r.send(record("known"))
		gone := errors.New("the client went away")
		ctx, cancel := context.WithCancelCause(r.Context())
		cancel(gone)
		typed := omnibus.ForTopic(r.producer, "t", serde.String, serde.String)
		verbs := map[string]func(topic string) error{
			"Send": func(topic string) error {
				_, err := r.producer.Send(ctx, omnibus.Record{Topic: topic, Value: []byte("v")})
				return err
			},
			"Enqueue": func(topic string) error {
				_, err := r.producer.Enqueue(ctx, omnibus.Record{Topic: topic, Value: []byte("v")})
				return err
			},
			"EnqueueFunc": func(topic string) error {
				return r.producer.EnqueueFunc(ctx, omnibus.Record{Topic: topic}, func(omnibus.Ack, error) { t.Error("called back") })
			},
			"SendAll": func(topic string) error {
				return r.producer.SendAll(ctx, []omnibus.Record{{Topic: topic}, {Topic: topic}})[1].Err
			},
			"typed Send":    func(string) error { _, err := typed.Send(ctx, "k", "v"); return err },
			"typed Delete":  func(string) error { _, err := typed.Delete(ctx, "k"); return err },
			"typed Enqueue": func(string) error { _, err := typed.Enqueue(ctx, "k", "v"); return err },
			"typed EnqueueFunc": func(string) error {
				return typed.EnqueueFunc(ctx, "k", "v", func(omnibus.Ack, error) { t.Error("called back") })
			},
		}
		for name, verb := range verbs {
			for _, topic := range []string{"t", "unheard-of"} {
				if err := r.failed(verb(topic), true, "was not written", "the client went away"); !errors.Is(err, gone) {
					t.Errorf("%s to %s: %v", name, topic, err)
				}
			}
		}
		r.flush()
		r.holds(0, "known")
		r.took(0)
	})
}

// TryEnqueue passes its context only to interceptors, so a record that is enqueued during a shutdown is still accepted.
func TestTryEnqueueTakesARecordWhoseContextHadEnded(t *testing.T) {
	inBubble(t, 1, omnibus.Config{}, func(r *rig) {
		r.send(record("a"))
		ctx, cancel := context.WithCancel(r.Context())
		cancel()
		if _, err := r.producer.TryEnqueue(ctx, record("b")); err != nil {
			t.Error(err)
		}
		r.flush()
		r.holds(0, "a", "b")
	})
}

// remake deletes a topic and creates it again.
func (r *rig) remake(name string, partitions int) {
	r.cluster.WithModel(func(now time.Time, m *model.Cluster) { m.DeleteTopic(now, name) })
	r.cluster.AddTopic(name, partitions, sim.TopicOptions{})
}

// franz-go#908: if a topic is created again with fewer partitions, records for a missing partition wait for a leader
// until delivery.timeout.ms.
func TestRecordsOfAPartitionThatIsGoneFailAtOnce(t *testing.T) {
	for _, acks := range []omnibus.Acks{omnibus.AcksAll, omnibus.AcksLeader, omnibus.AcksNone} {
		t.Run(acks.String(), func(t *testing.T) {
			inBubble(t, 3, omnibus.Config{Acks: acks}, func(r *rig) {
				for n := range int32(3) {
					r.send(omnibus.Record{Topic: "t", Partition: omnibus.At(n)})
				}
				began := time.Now()
				r.remake("t", 1)
				var left []omnibus.Delivery
				for n := range int32(3) {
					left = append(left, r.enqueue(omnibus.Record{Topic: "t", Partition: omnibus.At(n), Value: []byte("v")}))
				}
				if ack, err := left[0].Wait(r.Context()); err != nil {
					t.Errorf("partition 0, which there is: %+v, %v", ack, err)
				}
				for n, d := range left[1:] {
					if _, err := d.Wait(r.Context()); acks != omnibus.AcksNone || err != nil {
						r.failed(err, true, fmt.Sprintf("partition %d is gone", n+1), "recreated")
					}
				}
				if took := time.Since(began); took > 2*time.Second {
					t.Errorf("took %v", took)
				}
				time.Sleep(time.Second)
				for range 50 { // records without a key go to existing partitions
					if ack := r.send(omnibus.Record{Topic: "t", Value: []byte("anywhere")}); ack.Partition != 0 {
						t.Errorf("%+v", ack)
					}
				}
				_, err := r.producer.Send(r.Context(), omnibus.Record{Topic: "t", Partition: omnibus.At(2)})
				r.failed(err, true, "it has 1 (0 to 0)")
			})
		})
	}
}

func TestATopicMadeAnewTakesWhatWaitedForIt(t *testing.T) {
	for _, partitions := range []int{3, 5} {
		inBubble(t, 3, omnibus.Config{}, func(r *rig) {
			for n := range int32(3) {
				r.send(omnibus.Record{Topic: "t", Partition: omnibus.At(n)})
			}
			r.remake("t", partitions)
			for n := range int32(3) {
				r.enqueue(omnibus.Record{Topic: "t", Partition: omnibus.At(n), Value: []byte("v")})
			}
			r.flush()
			for n := range int32(3) {
				r.holds(n, "v")
			}
			if took := time.Since(r.began); took > 2*time.Second {
				t.Errorf("took %v", took)
			}
			r.settles(6, 0, 0)
		})
	}
}
