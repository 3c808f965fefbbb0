//go:build cgo && (linux || darwin)

package main

import (
	"context"
	"fmt"
	"log"
	"sync"
	"testing"

	"github.com/confluentinc/confluent-kafka-go/v2/kafka"

	"github.com/omnibus-kafka/omnibus"
)

// The bodies of before and after are the blocks of docs/migrating.md. They are here because only this module links librdkafka.

func before(settings kafka.ConfigMap, topic string, keys [][]byte, report func(key []byte, partition int32, err error)) error {
	p, err := kafka.NewProducer(&settings)
	if err != nil {
		return err
	}
	defer p.Close()
	go func() {
		for event := range p.Events() {
			if m, ok := event.(*kafka.Message); ok {
				report(m.Key, m.TopicPartition.Partition, m.TopicPartition.Error)
			}
		}
	}()
	for _, key := range keys {
		to := kafka.TopicPartition{Topic: &topic, Partition: kafka.PartitionAny}
		if err := p.Produce(&kafka.Message{TopicPartition: to, Key: key}, nil); err != nil {
			return err
		}
	}
	if left := p.Flush(30_000); left > 0 {
		return fmt.Errorf("%d messages are not delivered", left)
	}
	return nil
}

func after(ctx context.Context, settings kafka.ConfigMap, topic string, keys [][]byte, report func(key []byte, partition int32, err error)) error {
	config, notes, err := omnibus.FromLibrdkafka(settings)
	if err != nil {
		return err
	}
	for _, note := range notes {
		log.Print(note) // a setting that has no effect, or a different one
	}
	p, err := omnibus.Open(ctx, config)
	if err != nil {
		return err
	}
	defer p.Close()
	for _, key := range keys {
		done := func(ack omnibus.Ack, err error) { report(key, ack.Partition, err) }
		if err := p.EnqueueFunc(ctx, omnibus.Record{Topic: topic, Key: key}, done); err != nil {
			return err
		}
	}
	return p.Flush(ctx)
}

func TestKeysOfAConfigMapGoWhereLibrdkafkaPutsThem(t *testing.T) {
	if testing.Short() {
		t.Skip("other people's code")
	}
	cluster, err := kafka.NewMockCluster(1)
	if err != nil {
		t.Fatal(err)
	}
	defer cluster.Close()
	if err := cluster.CreateTopic("orders", 12, 1); err != nil {
		t.Fatal(err)
	}
	keys := make([][]byte, 1000)
	for i := range keys {
		keys[i] = fmt.Append(nil, "customer-", i)
	}
	for _, partitioner := range []string{"", "consistent", "murmur2", "murmur2_random", "fnv1a", "fnv1a_random"} {
		settings := kafka.ConfigMap{
			"bootstrap.servers": cluster.BootstrapServers(), "queue.buffering.max.ms": 20, "message.timeout.ms": 30000,
			"compression.codec": "lz4", "enable.idempotence": true,
		}
		if partitioner != "" {
			settings["default.topic.config"] = kafka.ConfigMap{"partitioner": partitioner}
		}
		var partitions sync.Map
		var reported sync.WaitGroup
		reported.Add(2 * len(keys))
		report := func(key []byte, partition int32, err error) {
			defer reported.Done()
			if other, _ := partitions.LoadOrStore(string(key), partition); err != nil || other != partition {
				t.Errorf("partitioner %q: %s went to %d and to %d, error %v", partitioner, key, other, partition, err)
			}
		}
		if err := before(settings, "orders", keys, report); err != nil {
			t.Fatal(err)
		}
		if err := after(t.Context(), settings, "orders", keys, report); err != nil {
			t.Fatal(err)
		}
		reported.Wait()
	}
}
