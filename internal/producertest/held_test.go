package producertest

import (
	"context"
	"errors"
	"fmt"
	"runtime"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/internal/sim"
)

// duringOutage is like inBubble, but the broker is stopped before the producer opens.
func duringOutage(t *testing.T, partitions int, config omnibus.Config, test func(r *rig)) {
	t.Helper()
	inBubble(t, partitions, omnibus.Config{}, func(r *rig) {
		r.producer.Close()
		r.cluster.StopNode(1)
		r.producer = r.open(config)
		test(r)
	})
}

// endOutage starts the broker of duringOutage.
func (r *rig) endOutage() {
	r.Helper()
	if err := r.cluster.StartNode(1); err != nil {
		r.Fatal(err)
	}
}

// enqueueTagged enqueues a record for partition 0 whose value is its tag.
func (r *rig) enqueueTagged(l *ledger, tag uint64) {
	r.Helper()
	rec := record(fmt.Sprint(tag))
	rec.Tag = tag
	if err := r.producer.EnqueueFunc(r.Context(), rec, l.note); err != nil {
		r.Fatalf("EnqueueFunc: %v", err)
	}
}

func TestRecordsWaitOnceForASilentCluster(t *testing.T) {
	inBubble(t, 1, omnibus.Config{}, func(r *rig) {
		r.cluster.SetScript(sim.ScriptAll(sim.Metadata, sim.ScriptAction{Delay: 5 * time.Second}))
		for _, value := range []string{"a", "b", "c"} {
			r.enqueue(record(value))
		}
		if _, err := r.producer.TryEnqueue(r.Context(), omnibus.Record{Topic: "other"}); err != nil {
			t.Error(err)
		}
		r.took(100 * time.Millisecond)
		r.send(record("d"))
		r.holds(0, "a", "b", "c", "d")
	})
}

func TestHeldRecordsAreCopiesAndGetTheirPartitionsLater(t *testing.T) {
	duringOutage(t, 7, omnibus.Config{Linger: time.Minute}, func(r *rig) {
		time.Sleep(time.Second)
		called, reused := time.Now(), make([]byte, 1)
		var deliveries []omnibus.Delivery
		for i := range 20 {
			reused[0] = byte(i)
			deliveries = append(deliveries, r.enqueue(omnibus.Record{
				Topic: "t", Key: reused, Value: reused, Headers: []omnibus.Header{{Key: "h", Value: reused}}, Tag: uint64(i), Opaque: i,
			}))
		}
		r.took(time.Second)
		_, err := deliveries[0].Wait(r.within(time.Second))
		if pending, ok := errors.AsType[*omnibus.PendingError](err); !ok || !strings.Contains(fmt.Sprint(pending.Trouble), "no broker available") {
			t.Errorf("waiting during the outage: %v", err)
		}
		if s := r.producer.Stats(); s.Accepted != 20 || s.Pending != 20 || len(s.TopicWaits) != 1 {
			t.Errorf("accepted %d, pending %d, waits %+v", s.Accepted, s.Pending, s.TopicWaits)
		}
		r.endOutage()
		time.Sleep(5 * time.Second)
		if deliveries[0].Done() {
			t.Error("a record that lingers is done")
		}
		for i, d := range deliveries {
			ack, err := d.Wait(r.within(time.Second))
			if err != nil || !d.Done() || ack.Partition != omnibus.JavaPartition([]byte{byte(i)}, 7) || ack.Tag != uint64(i) || ack.Opaque != i || !ack.Timestamp.Equal(called) {
				t.Fatalf("record %d: %+v, %v", i, ack, err)
			}
			if got := r.cluster.Records("t", ack.Partition)[ack.Offset]; got.Key[0] != byte(i) || got.Value[0] != byte(i) || got.Headers[0].Value[0] != byte(i) {
				t.Errorf("record %d is %+v", i, got)
			}
		}
		r.settles(20, 0, 0)
	})
}

func TestHeldRecordsStayWithinTheBufferAndAheadOfLaterOnes(t *testing.T) {
	duringOutage(t, 1, omnibus.Config{BufferBytes: 256 << 10}, func(r *rig) {
		var l ledger
		var want []uint64
		for {
			rec := record(strings.Repeat("x", 1000))
			rec.Tag = uint64(len(want))
			if err := r.producer.TryEnqueueFunc(r.Context(), rec, l.note); err != nil {
				if r.failed(err, true, "metadata"); !errors.Is(err, omnibus.ErrBufferFull) || len(want) < 64 || len(want) > 128 {
					t.Fatalf("after %d records: %v", len(want), err)
				}
				break
			}
			want = append(want, rec.Tag)
		}
		time.AfterFunc(10*time.Second, r.endOutage)
		for range 5000 { // these wait for memory, and then compete with the held ones
			want = append(want, uint64(len(want)))
			r.enqueueTagged(&l, want[len(want)-1])
		}
		r.flush()
		for i, told := range l.all() {
			if told.err != nil || told.ack.Tag != uint64(i) || told.ack.Offset != int64(i) {
				t.Fatalf("outcome %d: %+v", i, told)
			}
		}
		r.settles(int64(len(want)), 0, 0)
		if used := r.producer.Stats().BufferUsedBytes; used != 0 {
			t.Errorf("%d bytes are still in use", used)
		}
	})
}

func TestSendWaitsOnlyForTheRecordsThatWereHeldBeforeIt(t *testing.T) {
	slow := omnibus.PartitionerFunc(func(omnibus.Record, omnibus.Partitions) (int32, error) {
		time.Sleep(10 * time.Millisecond)
		return 0, nil
	})
	inBubble(t, 1, omnibus.Config{Partitioner: slow, BufferBytes: 64 << 10}, func(r *rig) {
		var callers sync.WaitGroup
		callers.Go(func() {
			time.Sleep(time.Second)
			if _, err := r.producer.Send(r.within(5*time.Second), record("a")); err != nil {
				t.Error(err)
			}
		})
		for range 2000 { // faster than held records get their partitions, so the queue does not end
			_, _ = r.producer.TryEnqueue(r.Context(), omnibus.Record{Topic: "t"})
			time.Sleep(5 * time.Millisecond)
		}
		callers.Wait()
	})
}

func TestTheBufferLimitsTheTopicsWithHeldRecords(t *testing.T) {
	duringOutage(t, 1, omnibus.Config{BufferBytes: 1 << 20}, func(r *rig) {
		for i := range 100 {
			_, _ = r.producer.TryEnqueue(r.Context(), omnibus.Record{Topic: fmt.Sprint("t", i)})
		}
		if s := r.producer.Stats(); s.Accepted < 16 || s.Accepted > 36 { // the shared half and the spare share
			t.Errorf("%d topics have held records", s.Accepted)
		}
	})
}

func TestCallersThatWaitToBeginAQueueGoOnAfterTheOutage(t *testing.T) {
	duringOutage(t, 1, omnibus.Config{BufferBytes: 256 << 10}, func(r *rig) {
		r.cluster.AddTopic("other", 1, sim.TopicOptions{})
		for err := error(nil); err == nil; {
			_, err = r.producer.TryEnqueue(r.Context(), record("fills the buffer"))
		}
		var callers sync.WaitGroup
		for range 20 {
			callers.Go(func() {
				if _, err := r.producer.Enqueue(r.Context(), omnibus.Record{Topic: "other"}); err != nil {
					t.Error(err)
				}
			})
		}
		time.Sleep(time.Second)
		r.endOutage()
		callers.Wait()
		r.flush()
		if got, used := len(r.cluster.Records("other", 0)), r.producer.Stats().BufferUsedBytes; got != 20 || used != 0 {
			t.Errorf("%d records were written, and %d bytes are still in use", got, used)
		}
	})
}

func TestAHeldRecordMayBeAlmostAsLargeAsTheBuffer(t *testing.T) {
	duringOutage(t, 1, omnibus.Config{BufferBytes: 256 << 10}, func(r *rig) {
		r.enqueue(record(strings.Repeat("x", 255<<10)))
		r.endOutage()
		r.flush()
		r.settles(1, 0, 0)
	})
}

// A record that is larger than its broker's share of the buffer needs the memory that it was held in. The next one is waiting for that.
func TestALargeHeldRecordIsNotStarvedByTheOnesBehindIt(t *testing.T) {
	duringOutage(t, 1, omnibus.Config{BufferBytes: 256 << 10}, func(r *rig) {
		time.AfterFunc(time.Second, r.endOutage)
		for range 3 {
			r.enqueue(record(strings.Repeat("x", 160<<10)))
		}
		r.flush()
		r.settles(3, 0, 0)
	})
}

func TestHeldRecordsFailOneByOneAtTheirDeliveryTimeout(t *testing.T) {
	var failed []string
	config := omnibus.Config{DeliveryTimeout: time.Minute, OnFailure: func(e *omnibus.RecordError) {
		rec, _ := e.Record()
		failed = append(failed, string(rec.Value))
	}}
	duringOutage(t, 1, config, func(r *rig) {
		var l ledger
		for tag := range uint64(3) {
			r.enqueueTagged(&l, tag)
			time.Sleep(25 * time.Second)
		}
		time.Sleep(15 * time.Second)
		r.endOutage()
		r.flush()
		if !slices.Equal(l.tags(), []uint64{0, 1, 2}) || !slices.Equal(failed, []string{"0", "1"}) {
			t.Fatalf("outcomes for %v, OnFailure for %q", l.tags(), failed)
		}
		for _, told := range l.all()[:2] {
			if e := r.failed(told.err, true, "no broker available"); !errors.Is(e, omnibus.ErrDeliveryTimeout) || e.Waited != time.Minute || e.Partition != -1 {
				t.Error(e)
			}
		}
		r.holds(0, "2")
		r.settles(1, 2, 0)
		if s := r.producer.Stats(); s.Topics["t"].NotWritten != 2 || s.Refused != 0 || s.BufferUsedBytes != 0 {
			t.Errorf("%+v, %d refused, %d bytes in use", s.Topics, s.Refused, s.BufferUsedBytes)
		}
	})
}

func TestTheDeliveryTimeoutOfAHeldRecordGoesOnInItsBatch(t *testing.T) {
	duringOutage(t, 1, omnibus.Config{DeliveryTimeout: time.Minute}, func(r *rig) {
		var l ledger
		r.cluster.SetScript(sim.ScriptAll(sim.InitProducerID, sim.ScriptAction{Delay: time.Hour}))
		r.enqueueTagged(&l, 0)
		time.Sleep(30 * time.Second)
		r.enqueueTagged(&l, 1)
		time.Sleep(20 * time.Second)
		r.endOutage()
		time.Sleep(3 * time.Second)
		r.enqueueTagged(&l, 2)
		r.flush()
		for i, want := range []time.Duration{60, 90, 113} {
			if got := l.all()[i]; !errors.Is(got.err, omnibus.ErrDeliveryTimeout) || got.at.Sub(r.began).Round(time.Second) != want*time.Second {
				t.Errorf("record %d after %v: %v", i, got.at.Sub(r.began), got.err)
			}
		}
	})
}

func TestWhatNeedsNoMetadataIsRejectedDuringAnOutage(t *testing.T) {
	duringOutage(t, 1, omnibus.Config{}, func(r *rig) {
		for where, rec := range map[string]omnibus.Record{
			"metadata":        {Topic: "no topic"},
			"partitioner":     {Topic: "t", Partition: omnibus.At(-1)},
			"timestamp check": {Topic: "t", Timestamp: time.Unix(-1, 0)},
			"size check":      {Topic: "t", Value: make([]byte, 2<<20)},
		} {
			if _, err := r.producer.Enqueue(r.Context(), rec); r.failed(err, true).Where != where {
				t.Errorf("%v, want it at %s", err, where)
			}
		}
		r.settles(0, 0, 0)
	})
}

func TestHeldRecordsGetTheErrorsThatNeedMetadataAsOutcomes(t *testing.T) {
	config := omnibus.Config{Partitioner: omnibus.PartitionerFunc(func(rec omnibus.Record, _ omnibus.Partitions) (int32, error) {
		switch string(rec.Value) {
		case "panic":
			panic("a bug")
		case "exit":
			runtime.Goexit()
		}
		return 0, nil
	})}
	duringOutage(t, 1, config, func(r *rig) {
		says := make(map[omnibus.Delivery]string)
		for range 100 {
			says[r.enqueue(omnibus.Record{Topic: "missing"})] = "--create --topic missing"
		}
		says[r.enqueue(omnibus.Record{Topic: "t", Value: []byte("panic")})] = "a bug"
		says[r.enqueue(omnibus.Record{Topic: "t", Value: []byte("exit")})] = "Goexit"
		says[r.enqueue(omnibus.Record{Topic: "t", Partition: omnibus.At(9)})] = "partition 9"
		r.enqueue(omnibus.Record{Topic: "t", Value: []byte("good")})
		r.endOutage()
		if err := r.producer.Flush(r.within(10 * time.Second)); err != nil {
			t.Fatal(err)
		}
		for d, word := range says {
			_, err := d.Wait(r.Context())
			r.failed(err, true, word)
		}
		r.holds(0, "good")
		r.settles(1, 103, 0)
		if _, err := r.producer.Enqueue(r.Context(), omnibus.Record{Topic: "missing"}); !errors.Is(err, kerr.UnknownTopicOrPartition) {
			t.Errorf("after the cluster has responded: %v", err)
		}
	})
}

func TestCloseWaitsForHeldRecords(t *testing.T) {
	duringOutage(t, 1, omnibus.Config{}, func(r *rig) {
		r.enqueue(record("a"))
		time.AfterFunc(10*time.Second, func() {
			if _, err := r.producer.Enqueue(r.Context(), record("b")); !errors.Is(err, omnibus.ErrClosed) {
				t.Errorf("while closing: %v", err)
			}
			r.endOutage()
		})
		if err := r.producer.Close(); err != nil {
			t.Error(err)
		}
		r.holds(0, "a")
	})
}

func TestCloseGivesUpHeldRecords(t *testing.T) {
	duringOutage(t, 1, omnibus.Config{}, func(r *rig) {
		var l ledger
		r.enqueueTagged(&l, 0)
		r.enqueueTagged(&l, 1)
		err := r.producer.Shutdown(r.within(5 * time.Second))
		if unsent, ok := errors.AsType[*omnibus.UnsentError](err); !ok || unsent.NotWritten != 2 || unsent.Unknown != 0 || !errors.Is(err, context.DeadlineExceeded) {
			t.Error(err)
		}
		r.took(5 * time.Second)
		if !slices.Equal(l.tags(), []uint64{0, 1}) || !errors.Is(l.all()[1].err, omnibus.ErrClosed) {
			t.Errorf("%+v", l.all())
		}
		r.settles(0, 2, 0)
	})
}

func TestTheCallbackOfAHeldRecordMayUseTheProducer(t *testing.T) {
	duringOutage(t, 1, omnibus.Config{DeliveryTimeout: time.Minute}, func(r *rig) {
		err := r.producer.EnqueueFunc(r.Context(), record("a"), func(_ omnibus.Ack, err error) {
			rec, _ := r.failed(err, true).Record()
			r.enqueue(rec)
			r.endOutage()
			r.flush()
		})
		if err != nil {
			t.Fatal(err)
		}
		r.flush()
		r.holds(0, "a")
	})
}

func TestHeldRecordsDoNotDelayAKnownTopic(t *testing.T) {
	inBubble(t, 1, omnibus.Config{Linger: time.Minute}, func(r *rig) {
		r.send(record("a"))
		r.cluster.SetScript(sim.ScriptAll(sim.Metadata, sim.ScriptAction{Delay: time.Hour}))
		r.enqueue(omnibus.Record{Topic: "new"})
		d := r.enqueue(record("b"))
		if err := r.producer.Flush(r.within(time.Second)); !errors.Is(err, context.DeadlineExceeded) || !d.Done() {
			t.Errorf("Flush: %v; the known topic's record is done: %v", err, d.Done())
		}
	})
}

func TestNothingIsHeldWhereAFailureNeedsAPartition(t *testing.T) {
	for name, config := range map[string]omnibus.Config{"halt": {HaltOnFailure: true}, "outage timeout": {OutageTimeout: time.Second}} {
		t.Run(name, func(t *testing.T) {
			duringOutage(t, 1, config, func(r *rig) {
				_, err := r.producer.Enqueue(r.Context(), record("a"))
				r.failed(err, true, "max.block.ms")
				r.took(time.Minute)
			})
		})
	}
}

func TestSendIsNotHeld(t *testing.T) {
	duringOutage(t, 1, omnibus.Config{MaxBlock: time.Second}, func(r *rig) {
		_, err := r.producer.Send(r.Context(), record("a"))
		r.failed(err, true, "max.block.ms")
		r.failed(r.producer.SendAll(r.Context(), []omnibus.Record{record("a")})[0].Err, true, "max.block.ms")
		r.took(2 * time.Second)
		r.settles(0, 0, 0)
	})
}
