package main

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/internal/testutil"
	"github.com/omnibus-kafka/omnibus/kafkatest"
)

func TestEachOrderIsASaleOnceThoughInstancesEnd(t *testing.T) {
	const orders = 3000
	cluster := kafkatest.Start(t, kafkatest.Topic("orders", 3), kafkatest.Topic("sales", 1))
	p, err := omnibus.Open(t.Context(), omnibus.Config{Brokers: cluster.Brokers()})
	if err != nil {
		t.Fatal(err)
	}
	for i := range orders {
		value := fmt.Appendf(nil, `{"city": "Oslo", "total": %d}`, i)
		if _, err := p.Enqueue(t.Context(), omnibus.Record{Topic: "orders", Value: value}); err != nil {
			t.Fatal(err)
		}
	}
	if err := p.Close(); err != nil {
		t.Fatal(err)
	}

	sales, err := kgo.NewClient(kgo.SeedBrokers(cluster.Brokers()...), kgo.ConsumeTopics("sales"),
		kgo.FetchIsolationLevel(kgo.ReadCommitted()))
	if err != nil {
		t.Fatal(err)
	}
	defer sales.Close()
	seen, ended := make(map[string]int), make(chan error)
	for life := 700 * time.Millisecond; len(seen) < orders; life += life / 4 { // on a busy machine, a short life commits nothing
		if life > testutil.Timeout/4 {
			t.Fatalf("%d of %d orders are sales", len(seen), orders)
		}
		ctx, cancel := context.WithTimeout(t.Context(), life)
		go func() { ended <- run(ctx, cluster.Brokers(), 1) }()
		for ctx.Err() == nil && len(seen) < orders {
			for _, r := range sales.PollFetches(ctx).Records() {
				seen[string(r.Value)]++
			}
		}
		cancel()
		<-ended
	}
	for value, times := range seen {
		if times != 1 {
			t.Errorf("the order of %s is there %d times", value, times)
		}
	}
}
