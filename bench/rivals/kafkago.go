package main

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/segmentio/kafka-go"

	"github.com/omnibus-kafka/omnibus/bench/internal/client"
	"github.com/omnibus-kafka/omnibus/bench/internal/workload"
)

func kafkaGoFactory() client.Factory {
	return client.Factory{Name: "kafka-go", Version: client.ModuleVersion("github.com/segmentio/kafka-go"), Open: openKafkaGo, VariesAcks: true, Declines: kafkaGoDeclines, Differences: []client.SettingDifference{
		{Setting: "idempotence", Why: "does not have it"},
		{Setting: "requests in flight", Why: "1 for each partition"},
		{Setting: "batches in a request", Why: "1"},
		{Setting: "linger", Why: "its default of 1 s in K1 to K7, where each small batch would cost it a round trip"},
		{Setting: "memory for records", Why: "has no bound when asynchronous; the bench counts what is open and waits"},
	}, Defaults: "acks=0 (it waits for no response), no idempotence, no compression, linger 1 s, batches of 100 records, keys ignored"}
}

func kafkaGoDeclines(w workload.Workload) string {
	if w.Defaults && w.Drive == workload.Synchronous {
		return "each call would wait for its default linger of 1 s"
	}
	return ""
}

const (
	// kafkaGoChunk is how many records a call of WriteMessages gets, because each call costs several allocations. Without
	// keys this is also the number of successive records for a partition.
	kafkaGoChunk = 1000
	// kafkaGoBatchRecords limits the records of a batch. Each batch allocates space for all of them at its start.
	kafkaGoBatchRecords = 10_000
	// kafkaGoRecordBytes is the approximate size of a message without its key and value.
	kafkaGoRecordBytes = 200
	// kafkaGoLingerMin is used for no linger, because 0 would be the default of a second. With less, most requests would
	// contain only one record.
	kafkaGoLingerMin = time.Millisecond
)

type kafkaGoClient struct {
	client.Target
	writer   *kafka.Writer
	outcomes *client.Outcomes
	openMax  int

	mu struct {
		sync.Mutex
		open int // records without an outcome
	}
	closed sync.Cond // signalled when records get their outcome
}

func openKafkaGo(t client.Target) (client.Client, error) {
	c := &kafkaGoClient{Target: t, outcomes: client.NewOutcomes()}
	c.closed.L = &c.mu
	c.openMax = t.Load.BufferBytes / (t.Load.ValueBytes + workload.KeyBytes + kafkaGoRecordBytes)
	c.writer = &kafka.Writer{Addr: kafka.TCP(t.Brokers...), ErrorLogger: kafka.LoggerFunc(func(string, ...any) {})}
	if secured := t.TLS(); secured != nil {
		c.writer.Transport = &kafka.Transport{TLS: secured}
	}
	if t.Load.Drive != workload.Synchronous {
		c.writer.Async, c.writer.Completion = true, c.onCompletion
	}
	return c, c.configure(t.Load)
}

func (c *kafkaGoClient) configure(w workload.Workload) error {
	if w.Strain != nil {
		c.writer.RequiredAcks = kafka.RequireAll
	}
	if w.Defaults {
		return nil
	}
	codec, ok := map[string]kafka.Compression{"none": 0, "lz4": kafka.Lz4, "zstd": kafka.Zstd}[w.Codec]
	if !ok {
		return fmt.Errorf("codec %q is not known", w.Codec)
	}
	c.writer.Compression = codec
	c.writer.RequiredAcks = map[string]kafka.RequiredAcks{"": kafka.RequireAll, "1": kafka.RequireOne, "0": kafka.RequireNone}[w.Acks]
	c.writer.BatchBytes = client.BatchBytes
	c.writer.BatchSize = max(1, min(kafkaGoBatchRecords, client.BatchBytes/w.ValueBytes, c.openMax/(w.Topics*w.Partitions)))
	c.writer.BatchTimeout = max(w.Linger, kafkaGoLingerMin)
	if w.UsesRemoteKafka() {
		c.writer.BatchTimeout = time.Second
	}
	c.writer.Balancer = &kafka.RoundRobin{ChunkSize: kafkaGoChunk}
	if w.Keyed {
		c.writer.Balancer = kafka.Murmur2Balancer{}
	}
	if w.Drive == workload.Synchronous && w.Goroutines == 1 {
		c.writer.BatchSize = 1 // so that the batch is full at once
	}
	return nil
}

func (c *kafkaGoClient) message(i int) kafka.Message {
	return kafka.Message{Topic: c.Topic(i), Key: c.Data.Key(i), Value: c.Data.Value(i)}
}

func (c *kafkaGoClient) Produce(from, to int) error {
	ctx := context.Background()
	chunk := make([]kafka.Message, 0, kafkaGoChunk)
	for from < to {
		chunk = chunk[:0]
		for n := min(kafkaGoChunk, to-from); len(chunk) < n; from++ {
			chunk = append(chunk, c.message(from))
		}
		c.waitForCapacity(len(chunk))
		if err := c.writer.WriteMessages(ctx, chunk...); err != nil {
			return err
		}
	}
	return nil
}

func (c *kafkaGoClient) Offer(i int) error {
	m := c.message(i)
	m.WriterData = i
	c.waitForCapacity(1)
	return c.writer.WriteMessages(context.Background(), m)
}

func (c *kafkaGoClient) Send(ctx context.Context, i int) error {
	return c.writer.WriteMessages(ctx, c.message(i))
}

// waitForCapacity waits until records more records may be open.
func (c *kafkaGoClient) waitForCapacity(records int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for c.mu.open > 0 && c.mu.open+records > c.openMax {
		c.closed.Wait()
	}
	c.mu.open += records
}

func (c *kafkaGoClient) onCompletion(messages []kafka.Message, err error) {
	c.mu.Lock()
	c.mu.open -= len(messages)
	c.mu.Unlock()
	c.closed.Broadcast()
	for i := range messages {
		if number, named := messages[i].WriterData.(int); named {
			c.outcomes.Report(number, err)
		} else {
			c.outcomes.Count(err)
		}
	}
}

// Flush does nothing, because kafka-go has no such method. Lingering records leave when their time is over.
func (c *kafkaGoClient) Flush(context.Context) error { return nil }

func (c *kafkaGoClient) Outcomes() *client.Outcomes { return c.outcomes }

func (c *kafkaGoClient) Close() { c.writer.Close() }
