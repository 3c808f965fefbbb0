package test

import (
	"context"
	"testing"
	"time"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/kafkatest"
)

// TestBrokersThatLeadNothingOfOursHaveNoShareOfTheBuffer fills the buffer for the only leader of a topic, in a cluster of twenty
// brokers. Besides this leader only partitions without a leader and callbacks may have a share of the guaranteed half.
func TestBrokersThatLeadNothingOfOursHaveNoShareOfTheBuffer(t *testing.T) {
	const nodes, bufferBytes = 20, 8 << 20
	cluster := kafkatest.Start(t, kafkatest.Nodes(nodes), kafkatest.Topic("lonely", 1))
	p := open(t, omnibus.Config{Brokers: cluster.Brokers(), BufferBytes: bufferBytes, Linger: time.Millisecond})
	value := make([]byte, 1<<10)
	if _, err := p.Send(context.Background(), omnibus.Record{Topic: "lonely", Value: value}); err != nil {
		t.Fatal(err)
	}
	all := make([]int32, nodes)
	for i := range all {
		all[i] = int32(i)
	}
	cluster.StopBroker(all...)
	accepted := 0
	for {
		if _, err := p.TryEnqueue(context.Background(), omnibus.Record{Topic: "lonely", Value: value}); err != nil {
			break
		}
		accepted++
	}
	// Half of the buffer is shared, and a third of the other half belongs to the leader: two thirds in total, less the
	// unused parts of batches. If each broker had a share, it would be little more than half.
	if least := bufferBytes / len(value) * 60 / 100; accepted < least {
		t.Errorf("%d records of 1 KiB were accepted into %d MiB; want at least %d", accepted, bufferBytes>>20, least)
	}
	for _, node := range all {
		cluster.StartBroker(node)
	}
	within(t, "Flush", func() {
		if err := p.Flush(context.Background()); err != nil {
			t.Error(err)
		}
	})
}
