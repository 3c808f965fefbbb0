package main

import (
	"context"
	"fmt"
	"sync"

	"github.com/IBM/sarama"
	"github.com/rcrowley/go-metrics"

	"github.com/omnibus-kafka/omnibus/bench/internal/client"
	"github.com/omnibus-kafka/omnibus/bench/internal/workload"
)

func saramaFactory() client.Factory {
	return client.Factory{Name: "sarama", Version: client.ModuleVersion("github.com/IBM/sarama"), Open: openSarama, Differences: []client.SettingDifference{
		{Setting: "requests in flight", Why: "1: with idempotence it allows no more"},
		{Setting: "memory for records", Why: "has no bound of its own; its channels and one request for each broker hold it back"},
		{Setting: "linger", Why: "a timer for each broker, not for each partition"},
		{Setting: "records without a key", Why: "take turns, since it has no sticky partitioner"},
	}, Defaults: "acks=1, no idempotence, no compression, no linger"}
}

// saramaVersion is the Kafka version in sarama's configuration. With it sarama uses the newest Produce that it supports.
func saramaVersion() sarama.KafkaVersion { return sarama.V4_1_0_0 }

type saramaClient struct {
	client.Target
	async    sarama.AsyncProducer // nil for a synchronous load
	sync     sarama.SyncProducer  // nil for any other
	outcomes *client.Outcomes
	records  sync.Pool // of *saramaRecord
	readers  sync.WaitGroup
}

// saramaRecord is a message with all its parts in one reusable piece of memory. A ByteEncoder for the key and one for the
// value would each cost an allocation.
type saramaRecord struct {
	message    sarama.ProducerMessage
	key, value payload
	number     int  // of the record
	named      bool // the outcome is passed to Report, with the number
}

type payload []byte

func (p *payload) Encode() ([]byte, error) { return *p, nil }

func (p *payload) Length() int { return len(*p) }

func openSarama(t client.Target) (client.Client, error) {
	config, err := saramaConfig(t.Load)
	if err != nil {
		return nil, err
	}
	if secured := t.TLS(); secured != nil {
		config.Net.TLS.Enable, config.Net.TLS.Config = true, secured
	}
	c := &saramaClient{Target: t, outcomes: client.NewOutcomes()}
	c.records.New = func() any { return new(saramaRecord) }
	if t.Load.Drive == workload.Synchronous {
		c.sync, err = sarama.NewSyncProducer(t.Brokers, config)
		return c, err
	}
	if c.async, err = sarama.NewAsyncProducer(t.Brokers, config); err != nil {
		return nil, err
	}
	c.readers.Go(c.readSuccesses)
	c.readers.Go(c.readErrors)
	return c, nil
}

func saramaConfig(w workload.Workload) (*sarama.Config, error) {
	config := sarama.NewConfig()
	config.Producer.Return.Successes = true // needed for counting the outcomes
	if w.Strain != nil {
		config.Producer.RequiredAcks = sarama.WaitForAll
	}
	if w.Defaults {
		return config, nil
	}
	metrics.UseNilMetrics = true // as sarama's documentation recommends for users without metrics
	config.MetricRegistry = metrics.NewRegistry()
	codec, ok := map[string]sarama.CompressionCodec{
		"none": sarama.CompressionNone, "lz4": sarama.CompressionLZ4, "zstd": sarama.CompressionZSTD,
	}[w.Codec]
	if !ok {
		return nil, fmt.Errorf("codec %q is not known", w.Codec)
	}
	config.Version = saramaVersion()
	config.Producer.Compression = codec
	config.Producer.RequiredAcks = sarama.WaitForAll
	config.Producer.Idempotent = true
	config.Net.MaxOpenRequests = 1
	config.Producer.MaxMessageBytes = client.BatchBytes
	config.Producer.Partitioner = sarama.NewRoundRobinPartitioner
	if w.Keyed {
		config.Producer.Partitioner = sarama.NewMurmur2Partitioner
	}
	if w.Linger > 0 {
		// Of the sizes from 16 KiB to 1 MiB that end the linger early, this was the cheapest one in workloads A and B.
		config.Producer.Flush.Frequency, config.Producer.Flush.Bytes = w.Linger, client.BatchBytes
	}
	return config, nil
}

// record takes a message from the pool and sets it to the i-th record.
func (c *saramaClient) record(i int) *saramaRecord {
	r := c.records.Get().(*saramaRecord)
	r.number, r.named = i, false
	r.value = c.Data.Value(i)
	r.message = sarama.ProducerMessage{Topic: c.Topic(i), Value: &r.value, Metadata: r}
	if r.key = c.Data.Key(i); r.key != nil {
		r.message.Key = &r.key
	}
	return r
}

func (c *saramaClient) Produce(from, to int) error {
	input := c.async.Input()
	for i := from; i < to; i++ {
		input <- &c.record(i).message
	}
	return nil
}

func (c *saramaClient) Offer(i int) error {
	r := c.record(i)
	r.named = true
	c.async.Input() <- &r.message
	return nil
}

func (c *saramaClient) Send(_ context.Context, i int) error {
	r := c.record(i)
	_, _, err := c.sync.SendMessage(&r.message)
	c.records.Put(r)
	return err
}

func (c *saramaClient) readSuccesses() {
	for message := range c.async.Successes() {
		c.reportOutcome(message, nil)
	}
}

func (c *saramaClient) readErrors() {
	for failure := range c.async.Errors() {
		c.reportOutcome(failure.Msg, failure.Err)
	}
}

func (c *saramaClient) reportOutcome(message *sarama.ProducerMessage, err error) {
	r := message.Metadata.(*saramaRecord)
	if r.named {
		c.outcomes.Report(r.number, err)
	} else {
		c.outcomes.Count(err)
	}
	c.records.Put(r)
}

// Flush does nothing, because sarama has no such method. Lingering records leave when their time is over.
func (c *saramaClient) Flush(context.Context) error { return nil }

func (c *saramaClient) Outcomes() *client.Outcomes { return c.outcomes }

func (c *saramaClient) Close() {
	if c.sync != nil {
		c.sync.Close()
		return
	}
	c.async.AsyncClose()
	c.readers.Wait()
}
