package topiccopy

import (
	"fmt"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/kafkatest"
)

func TestVerify_ComparesMoreKeysThanItKeepsInMemory(t *testing.T) {
	defer func(usual int) { keysMax = usual }(keysMax)
	keysMax = 20

	const keys = 200
	cluster := kafkatest.Start(t, kafkatest.Nodes(1))
	client, err := kgo.NewClient(kgo.SeedBrokers(cluster.Brokers()...))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()

	now := time.Now()
	for _, topic := range []string{"source", "target"} {
		cluster.CreateTopic(topic, 1, map[string]string{"cleanup.policy": "compact"})
		var records []*kgo.Record
		for i := range keys {
			records = append(records, &kgo.Record{Topic: topic, Key: fmt.Append(nil, i), Value: []byte("same"), Timestamp: now})
		}
		records[150].Value = []byte(topic)
		records[70].Value = []byte(topic)
		if err := client.ProduceSync(t.Context(), records...).FirstErr(); err != nil {
			t.Fatal(err)
		}
	}

	side := Side{Config: omnibus.Config{Brokers: cluster.Brokers()}}
	job, err := Open(Config{Flags: Flags{Verify: true}, Source: side, Target: side, SourceTopic: "source", TargetTopic: "target", Recover: func() {}})
	if err != nil {
		t.Fatal(err)
	}
	defer job.Close()
	if err := job.Describe(t.Context()); err != nil {
		t.Fatal(err)
	}

	verdicts, err := job.Verify(t.Context())
	want := PartitionVerdict{Equal: keys - 2, Difference: "the key at offset 70 of the source's partition 0 ends on another record in the target"}
	if err != nil || verdicts[0].Partitions[0] != want {
		t.Errorf("got %+v, %v", verdicts, err)
	}
}
