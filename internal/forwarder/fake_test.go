package forwarder

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"math"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/omnibus-kafka/omnibus/internal/accumulator"
	"github.com/omnibus-kafka/omnibus/internal/broker"
	"github.com/omnibus-kafka/omnibus/internal/callbacks"
	"github.com/omnibus-kafka/omnibus/internal/checkpoint"
	"github.com/omnibus-kafka/omnibus/internal/cluster"
	"github.com/omnibus-kafka/omnibus/internal/journal"
	"github.com/omnibus-kafka/omnibus/internal/pipeline"
	"github.com/omnibus-kafka/omnibus/internal/recordbatch"
	"github.com/omnibus-kafka/omnibus/internal/sender/core"
	"github.com/omnibus-kafka/omnibus/internal/sim"
)

// fakeSource is a Source in memory, which removes nothing. The record at position p is records[p-1].
type fakeSource struct {
	traits    Traits
	admit     func(position uint64) Admission // or nil
	completed journal.CompletedSet

	mu        sync.Mutex
	records   []journal.Record
	saved     [][]byte // all checkpoints
	rejected  []uint64
	rejectErr error
}

func (s *fakeSource) add(value string) (position uint64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	position = uint64(len(s.records) + 1)
	s.records = append(s.records, journal.Record{Topic: "t", Timestamp: time.Now().UnixMilli(), Tag: 100 + position, Value: []byte(value)})
	return position
}

func (s *fakeSource) State() State {
	s.mu.Lock()
	defer s.mu.Unlock()
	return State{Oldest: 1, Readable: uint64(len(s.records)), Next: uint64(len(s.records) + 1)}
}

func (s *fakeSource) WaitReadable(ctx context.Context, position uint64) error {
	for s.State().Readable < position {
		if !sleep(ctx, 10*time.Millisecond) {
			return context.Cause(ctx)
		}
	}
	return nil
}

func (s *fakeSource) Traits() Traits                      { return s.traits }
func (s *fakeSource) ReadFrom(position uint64) Reader     { return &fakeReader{s, max(position, 1)} }
func (s *fakeSource) Has(position uint64) bool            { return position < s.State().Next }
func (s *fakeSource) Count(from uint64) int64             { return int64(s.State().Next - from) }
func (s *fakeSource) CountLost(_, _ uint64) int           { return 0 }
func (s *fakeSource) Assign(uint64, string, int32) uint64 { return 0 }
func (s *fakeSource) Complete(n int, at func(int) uint64) { s.completed.Add(n, at) }
func (s *fakeSource) MissingPositions() []uint64          { return nil }
func (s *fakeSource) Close() error                        { return nil }

func (s *fakeSource) Admit(position uint64, _ *journal.Record, _ bool) (Admission, error) {
	if s.admit == nil {
		return Admission{}, nil
	}
	return s.admit(position), nil
}

func (s *fakeSource) Checkpoint() []byte {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.saved) == 0 {
		return nil
	}
	return s.saved[len(s.saved)-1]
}

func (s *fakeSource) Save(cp checkpoint.Checkpoint) error {
	text, err := cp.Encode()
	s.mu.Lock()
	defer s.mu.Unlock()
	s.saved = append(s.saved, text)
	return err
}

// Reject fails once with rejectErr.
func (s *fakeSource) Reject(_ context.Context, position uint64, _ journal.Record, _ string, saveRejection func() error) (uint64, error) {
	err := saveRejection()
	s.mu.Lock()
	defer s.mu.Unlock()
	if err, s.rejectErr = cmp.Or(err, s.rejectErr), nil; err == nil {
		s.rejected = append(s.rejected, position)
	}
	return s.records[position-1].Tag, err
}

type fakeReader struct {
	source *fakeSource
	next   uint64
}

func (r *fakeReader) Seek(position uint64) { r.next = max(position, 1) }

func (r *fakeReader) TryNext() (*journal.Record, uint64, bool, error) {
	r.source.mu.Lock()
	defer r.source.mu.Unlock()
	if r.next > uint64(len(r.source.records)) {
		return nil, 0, false, nil
	}
	r.next++
	return &r.source.records[r.next-2], r.next - 1, true, nil
}

// process is a forwarder with the least that an Owner has to do. It has no callbacks in batches.
type process struct {
	Forwarder
	brokers *sim.Cluster
	kill    context.CancelFunc
	reports chan Report
}

// onCluster runs a test in a bubble, with a broker and the topic "t", which has one partition.
func onCluster(t *testing.T, test func(t *testing.T, brokers *sim.Cluster)) {
	synctest.Test(t, func(t *testing.T) {
		brokers, err := sim.Start(sim.Options{Nodes: 1})
		if err != nil {
			t.Fatal(err)
		}
		defer brokers.Close()
		brokers.AddTopic("t", 1, sim.TopicOptions{})
		test(t, brokers)
	})
}

func start(t *testing.T, brokers *sim.Cluster, source Source) *process {
	ctx, kill := context.WithTimeout(t.Context(), time.Hour)
	p := &process{brokers: brokers, kill: kill, reports: make(chan Report, 100)}
	config := Config{
		Source: source, Owner: p, Callbacks: callbacks.New(callbacks.Config{}), Interrupted: errors.New("interrupted"), Logger: slog.New(slog.DiscardHandler),
	}
	if err := p.Start(ctx, config); err != nil {
		t.Fatal(err)
	}
	return p
}

// finish sends all records, unless the process was killed, and returns its reports.
func (p *process) finish() (reports []Report) {
	defer p.kill()
	p.BeginClose()
	<-p.Done()
	p.FailRemaining(func(uint64) *recordbatch.Failure { return &recordbatch.Failure{Err: errKept} })
	p.Callbacks.Wait(context.Background())
	p.Callbacks.Close()
	for len(p.reports) > 0 {
		reports = append(reports, <-p.reports)
	}
	return reports
}

var errKept = errors.New("kept")

func (p *process) Report(r Report)                                    { p.reports <- r }
func (p *process) CountRejection(string, int32, *recordbatch.Failure) {}

func (p *process) OpenPipeline(ctx context.Context, checkpointer *checkpoint.Checkpointer, _ int64) *pipeline.Pipeline {
	pause := broker.Backoff{Min: 100 * time.Millisecond, Max: time.Second}
	return pipeline.Open(ctx, pipeline.Config{
		BufferBytes: 1 << 20, RequestBytesMax: 1 << 20, Bootstrap: p.brokers.Brokers(), Reconnect: pause, Checkpointer: checkpointer,
		Network:  broker.Config{Dial: p.brokers.Dial, RequestTimeout: 30 * time.Second},
		Metadata: cluster.Config{MaxAge: 5 * time.Minute, MaxIdle: 5 * time.Minute, Retry: pause},
		Sender: core.Config{
			InFlightMax: 5, RequestBytesMax: 1 << 20, Retries: math.MaxInt32, ProduceTimeoutMillis: 10_000, RetryBackoff: pause, Reconnect: pause,
			Encoders: 1, BrokerError: func(_ string, code int16, _ string) error { return kerr.ErrorForCode(code) },
		},
		Topic: func(string) pipeline.TopicConfig {
			return pipeline.TopicConfig{
				Batching: accumulator.PartitionConfig{BatchBytes: 16 << 10, BatchBytesMax: 16 << 10},
				Sender:   core.TopicConfig{Acks: -1, Idempotent: true, DeliveryTimeout: 24 * time.Hour},
			}
		},
		OnBatchDone: func(from *pipeline.Pipeline, part *accumulator.Partition, b *recordbatch.Batch, o recordbatch.Outcome) {
			p.CompleteBatch(part, b, o, func() { from.Accumulator.ReleaseBatch(b) })
		},
		Callbacks: p.Callbacks, OnMetadata: func([]string) {}, Logger: p.Logger,
	})
}
