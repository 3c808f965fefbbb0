package client

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/omnibus-kafka/omnibus/bench/internal/workload"
	"github.com/twmb/franz-go/pkg/kgo"
)

// franz-go keeps the caller's *Record until it has called the promise. So records come from slabs that are reused once
// all their promises have been called. In workload A this saves 15 % of its CPU time, compared with new slabs or a
// sync.Pool. A limit of records below the default of 50,000 saves as much, and a third in B: the fewer records wait, the
// more of them are still in a cache when their promise is called.
const (
	slabRecords     = 256
	franzRecordsMax = 10_000
)

func franzFactory() Factory {
	return Factory{Name: "franz-go", Version: ModuleVersion("github.com/twmb/franz-go"), Open: openFranz, Transacts: true, VariesAcks: true, Serializes: true, Differences: []SettingDifference{
		{"zstd", "a window of 64 KiB, which cannot be changed"},
		{"memory for records", "10,000 records instead of 32 MiB, since that costs it less CPU; 32 MiB hold as well"},
	}, Defaults: "acks=all, idempotence, snappy, linger 10 ms"}
}

type franzClient struct {
	Target
	client   *kgo.Client
	outcomes *Outcomes
	encode   func(i int) ([]byte, error) // nil without Workload.Serializer

	mu struct {
		sync.Mutex
		free []*recordBlock // last in, first out: the last one is the likeliest to be in a cache
	}
}

// recordBlock is a number of records that are reused together, after all their promises have been called.
type recordBlock struct {
	records [slabRecords]kgo.Record
	used    int          // number of records in use
	open    atomic.Int64 // promises that have not been called yet
	promise func(*kgo.Record, error)
}

func openFranz(t Target) (Client, error) {
	options, err := franzOptions(t.Load)
	if err != nil {
		return nil, err
	}
	if secured := t.TLS(); secured != nil {
		options = append(options, kgo.DialTLSConfig(secured))
	}
	client, err := kgo.NewClient(append(options, kgo.SeedBrokers(t.Brokers...))...)
	if err != nil {
		return nil, err
	}
	return &franzClient{Target: t, client: client, outcomes: NewOutcomes(), encode: franzEncoder(t.Load.Serializer)}, nil
}

func franzOptions(w workload.Workload) ([]kgo.Opt, error) {
	if w.Defaults {
		return nil, nil
	}
	codec, ok := map[string]kgo.CompressionCodec{
		"none": kgo.NoCompression(), "lz4": kgo.Lz4Compression(), "zstd": kgo.ZstdCompression(),
	}[w.Codec]
	if !ok {
		return nil, fmt.Errorf("codec %q is not known", w.Codec)
	}
	options := []kgo.Opt{
		kgo.RequiredAcks(kgo.AllISRAcks()), // idempotence is the default, with InFlight requests to each broker
		kgo.ProducerLinger(w.Linger),
		kgo.ProducerBatchMaxBytes(BatchBytes),
		kgo.MaxBufferedRecords(franzMaxBufferedRecords(w)),
		kgo.MaxBufferedBytes(w.BufferBytes),
		kgo.ProducerBatchCompression(codec),
		kgo.DisableClientMetrics(),
	}
	if acks, ok := map[string]kgo.Acks{"1": kgo.LeaderAck(), "0": kgo.NoAck()}[w.Acks]; ok {
		options = append(options, kgo.RequiredAcks(acks), kgo.DisableIdempotentWrite(), kgo.MaxProduceRequestsInflightPerBroker(InFlight))
	}
	if w.OneInFlight() { // with idempotence the number is fixed
		options = append(options, kgo.DisableIdempotentWrite(), kgo.MaxProduceRequestsInflightPerBroker(1))
	}
	if w.Transaction > 0 {
		options = append(options, kgo.TransactionalID(fmt.Sprint("bench-franz-", time.Now().UnixNano())))
	}
	return options, nil
}

// franzMaxBufferedRecords is the limit of buffered records. On an emulated network it is as high as the memory allows.
func franzMaxBufferedRecords(w workload.Workload) int {
	if w.Network != nil {
		return w.BufferBytes
	}
	return franzRecordsMax
}

func (c *franzClient) record(i int) kgo.Record {
	return kgo.Record{Topic: c.Topic(i), Key: c.Data.Key(i), Value: c.Data.Value(i)}
}

func (c *franzClient) Produce(from, to int) error {
	ctx := context.Background()
	for from < to {
		s := c.getBlock()
		n := min(slabRecords, to-from)
		s.used = n
		s.open.Store(int64(n))
		for i := range n {
			s.records[i] = kgo.Record{Topic: c.Topic(from + i), Key: c.Data.Key(from + i), Value: c.Data.Value(from + i)} // c.record would copy the record
			if c.encode != nil {
				var err error
				if s.records[i].Value, err = c.encode(from + i); err != nil {
					return err
				}
			}
			c.client.Produce(ctx, &s.records[i], s.promise)
		}
		from += n
	}
	return nil
}

// Transact implements Transactor.
func (c *franzClient) Transact(ctx context.Context, from, to int) error {
	if err := c.client.BeginTransaction(); err != nil {
		return err
	}
	if err := c.Produce(from, to); err != nil {
		return err
	}
	if err := c.client.Flush(ctx); err != nil {
		return err
	}
	return c.client.EndTransaction(ctx, kgo.TryCommit)
}

func (c *franzClient) Send(ctx context.Context, i int) error {
	r := c.record(i)
	return c.client.ProduceSync(ctx, &r).FirstErr()
}

func (c *franzClient) Offer(i int) error {
	r := c.record(i)
	c.client.Produce(context.Background(), &r, func(_ *kgo.Record, err error) { c.outcomes.Report(i, err) })
	return nil
}

// getBlock returns a slab that is not in use.
func (c *franzClient) getBlock() *recordBlock {
	c.mu.Lock()
	defer c.mu.Unlock()
	if n := len(c.mu.free); n > 0 {
		s := c.mu.free[n-1]
		c.mu.free = c.mu.free[:n-1]
		return s
	}
	s := new(recordBlock)
	s.promise = func(_ *kgo.Record, err error) {
		if err != nil {
			c.outcomes.Fail(err)
		}
		if s.open.Add(-1) == 0 {
			c.putBlock(s)
		}
	}
	return s
}

// putBlock returns a slab after all its promises have been called.
func (c *franzClient) putBlock(s *recordBlock) {
	used := s.used
	c.mu.Lock()
	c.mu.free = append(c.mu.free, s)
	c.mu.Unlock()
	c.outcomes.Add(used)
}

func (c *franzClient) Flush(ctx context.Context) error { return c.client.Flush(ctx) }

func (c *franzClient) Outcomes() *Outcomes { return c.outcomes }

func (c *franzClient) Close() { c.client.Close() }
