package producertest

import (
	"context"
	"errors"
	"log/slog"
	"math/rand/v2"
	"runtime"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/kafkatest"
)

// These tests use real sockets, and so real time: the raw system calls and the direct write of small requests exist only there.

// onSockets returns a cluster with the topic "t" and a producer for it.
func onSockets(t *testing.T, nodes, partitions int, config omnibus.Config) (*kafkatest.Cluster, *omnibus.Producer) {
	cluster := kafkatest.Start(t, kafkatest.Nodes(nodes))
	cluster.CreateTopic("t", partitions, nil)
	config.Brokers = cluster.Brokers()
	config.RetryBackoff, config.ReconnectBackoff = time.Millisecond, time.Millisecond
	if config.Logger == nil {
		config.Logger = slog.New(slog.DiscardHandler)
	}
	p, err := omnibus.Open(t.Context(), config)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { p.Close() })
	return cluster, p
}

func TestRecordsOfOneSynchronousCallerAreWrittenOnceAndInOrder(t *testing.T) {
	for seed := range uint64(6) {
		random := rand.New(rand.NewPCG(seed, 1))
		nodes, partitions := 1+random.IntN(3), 1+random.IntN(4)
		cluster, p := onSockets(t, nodes, partitions, omnibus.Config{})
		var others sync.WaitGroup
		disturbances := []func(){
			func() { cluster.DisconnectAnswer(kmsg.Produce, 1) },
			func() { cluster.Fail(kmsg.Produce, kerr.NotEnoughReplicas.Code, 1) },
			func() { cluster.Delay(time.Duration(random.IntN(60))*time.Millisecond, kmsg.Produce, 1) },
			func() { cluster.DisconnectAll(random.Int32N(int32(nodes))) },
			func() { cluster.MoveLeader("t", random.Int32N(int32(partitions)), random.Int32N(int32(nodes))) },
			func() { others.Go(func() { p.Send(t.Context(), omnibus.Record{Topic: "t"}) }) },
			func() { others.Go(func() { p.Enqueue(t.Context(), omnibus.Record{Topic: "t"}) }) },
			func() { others.Go(func() { p.Flush(t.Context()) }) },
		}
		acks := make([]omnibus.Ack, 500)
		for i := range acks {
			if random.IntN(20) == 0 {
				disturbances[random.IntN(len(disturbances))]()
			}
			value := append(make([]byte, 3000*(random.IntN(30)/29)), strconv.Itoa(i)...) // a few are not tiny
			acks[i] = sendImpatiently(t, p, value, random)
		}
		others.Wait()
		if err := p.Close(); err != nil {
			t.Fatal(err)
		}
		written := 0
		for partition, records := range cluster.Records("t") {
			last := -1
			for _, r := range records {
				if r.Key == nil { // of another caller
					continue
				}
				i, _ := strconv.Atoi(string(r.Value[len(r.Value)/3000*3000:]))
				if i <= last || acks[i].Partition != int32(partition) || acks[i].Offset != r.Offset {
					t.Fatalf("seed %d: record %d follows %d at %d/%d, and has %+v", seed, i, last, partition, r.Offset, acks[i])
				}
				last, written = i, written+1
			}
		}
		if written != len(acks) {
			t.Errorf("seed %d: %d of %d records are written", seed, written, len(acks))
		}
	}
}

// sendImpatiently sends a record with a key, often with a context that ends while the record is on its way.
func sendImpatiently(t *testing.T, p *omnibus.Producer, value []byte, random *rand.Rand) omnibus.Ack {
	r := omnibus.Record{Topic: "t", Key: []byte{byte(random.IntN(8))}, Value: value}
	ctx, cancel := context.WithTimeout(t.Context(), time.Duration(random.IntN(3000))*time.Microsecond)
	defer cancel()
	ack, err := p.Send(ctx, r)
	if pending, ok := errors.AsType[*omnibus.PendingError](err); ok {
		ack, err = pending.Delivery.Wait(t.Context())
	} else if errors.Is(err, context.DeadlineExceeded) {
		ack, err = p.Send(context.Background(), r)
	}
	if err != nil {
		t.Fatal(err)
	}
	return ack
}

func TestACallerThatIsLockedToItsThreadMaySendAndCloseWhileTracesComeAndGo(t *testing.T) {
	var calls atomic.Int64
	trace := &omnibus.Trace{BatchDone: func(omnibus.BatchOutcome) { calls.Add(1) }}
	var p *omnibus.Producer
	var stop func()
	attachLate := omnibus.PartitionerFunc(func(r omnibus.Record, _ omnibus.Partitions) (int32, error) {
		if r.Tag%3 == 1 { // while Send is in progress
			stop = p.Watch(trace)
		}
		return 0, nil
	})
	_, p = onSockets(t, 1, 1, omnibus.Config{Partitioner: attachLate})
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	for i := range uint64(300) {
		if _, err := p.Send(t.Context(), omnibus.Record{Topic: "t", Tag: i}); err != nil {
			t.Fatal(err)
		}
		if i%3 == 2 {
			stop()
		}
	}
	if n := calls.Load(); n != 200 {
		t.Errorf("the trace was called for %d batches, want 200", n)
	}
	p.Watch(trace)
	if _, err := p.Send(t.Context(), omnibus.Record{Topic: "t"}); err != nil {
		t.Fatal(err)
	}
	p.Close()
}
