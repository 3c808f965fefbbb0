package pipeline

import (
	"errors"
	"log/slog"
	"testing"
	"testing/synctest"
	"time"

	"github.com/omnibus-kafka/omnibus/internal/accumulator"
	"github.com/omnibus-kafka/omnibus/internal/broker"
	"github.com/omnibus-kafka/omnibus/internal/callbacks"
	"github.com/omnibus-kafka/omnibus/internal/cluster"
	"github.com/omnibus-kafka/omnibus/internal/recordbatch"
	"github.com/omnibus-kafka/omnibus/internal/sender/core"
	"github.com/omnibus-kafka/omnibus/internal/sim"
)

// onCluster runs a test with a pipeline to a cluster of two brokers and the topic "t", which has one partition.
func onCluster(t *testing.T, test func(t *testing.T, brokers *sim.Cluster, p *Pipeline, outcomes chan recordbatch.Outcome)) {
	synctest.Test(t, func(t *testing.T) {
		brokers, err := sim.Start(sim.Options{Nodes: 2})
		if err != nil {
			t.Fatal(err)
		}
		defer brokers.Close()
		brokers.AddTopic("t", 1, sim.TopicOptions{})
		outcomes := make(chan recordbatch.Outcome, 100)
		var p *Pipeline
		pause := broker.Backoff{Min: 100 * time.Millisecond, Max: time.Second}
		p = Open(t.Context(), Config{
			BufferBytes: 1 << 20, RequestBytesMax: 1 << 20, Bootstrap: brokers.Brokers(), Reconnect: pause,
			Network:  broker.Config{Dial: brokers.Dial, RequestTimeout: 30 * time.Second},
			Metadata: cluster.Config{MaxAge: 5 * time.Minute, MaxIdle: 5 * time.Minute, Retry: pause},
			Sender: core.Config{
				InFlightMax: 5, RequestBytesMax: 1 << 20, Retries: -1, ProduceTimeoutMillis: 10_000, RetryBackoff: pause, Reconnect: pause,
				Encoders: 1, BrokerError: func(string, int16, string) error { return errors.New("refused") },
			},
			Topic: func(string) TopicConfig {
				return TopicConfig{
					Batching: accumulator.PartitionConfig{BatchBytes: 16 << 10, BatchBytesMax: 16 << 10},
					Sender:   core.TopicConfig{Acks: -1, Idempotent: true, DeliveryTimeout: 2 * time.Minute},
				}
			},
			OnBatchDone: func(_ *Pipeline, _ *accumulator.Partition, b *recordbatch.Batch, o recordbatch.Outcome) {
				for range b.Count() {
					outcomes <- o
				}
				p.Accumulator.ReleaseBatch(b)
			},
			Callbacks: callbacks.New(callbacks.Config{}), OnMetadata: func([]string) {}, Logger: slog.New(slog.DiscardHandler),
		})
		defer p.Close(t.Context(), errors.New("closed"))
		test(t, brokers, p, outcomes)
	})
}

// A caller may be delayed between looking up a topic and making its route, while the leader changes. The route must use the newer
// picture, because metadata reports it only once.
func TestARouteIsNotMadeFromAnOldPicture(t *testing.T) {
	onCluster(t, func(t *testing.T, cluster *sim.Cluster, p *Pipeline, outcomes chan recordbatch.Outcome) {
		old, err := p.Metadata.WaitForTopic(t.Context(), "t", -1)
		if err != nil {
			t.Fatal(err)
		}
		cluster.MoveLeader("t", 0, 3-old.Partitions[0].Leader)
		p.Metadata.Refresh("t")
		time.Sleep(5 * time.Second)
		if now := p.Metadata.Snapshot().Topics.Get("t").Partitions[0]; now.Leader == old.Partitions[0].Leader {
			t.Fatal("the leader has not moved")
		}
		began := time.Now()
		if err := appendTo(p, old); err != nil { // the next step of Route
			t.Fatal(err)
		}
		if o := <-outcomes; o.Failure != nil || time.Since(began) > time.Second {
			t.Errorf("after %v: %+v", time.Since(began), o.Failure)
		}
	})
}
