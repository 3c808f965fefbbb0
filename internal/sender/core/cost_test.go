package core

import (
	"fmt"
	"testing"
	"time"

	"github.com/omnibus-kafka/omnibus/internal/accumulator"
	"github.com/omnibus-kafka/omnibus/internal/bufferpool"
	"github.com/omnibus-kafka/omnibus/internal/idempotence"
	"github.com/omnibus-kafka/omnibus/internal/recordbatch"
)

// trips is a stage whose requests are answered at once, with as little as possible around the core. Effects that it does not
// implement must not be called, because the embedded interface is nil.
type trips struct {
	*stage
	Effects
	requests []*Request
	resolved int
	offset   int64 // of the next record, the same in all partitions
}

func (s *trips) Release(b *Batch) { s.stage.Release(b) }

func (s *trips) Send(_ *Node, r *Request) bool {
	r.BuildWire(1000)
	s.requests = append(s.requests, r)
	return true
}

func (s *trips) Connect(*Node) {}

func (s *trips) FetchProducerID() {}

func (s *trips) RefreshMetadata(string) {}

func (s *trips) Resolve(_ *Partition, b *Batch, o recordbatch.Outcome) {
	s.resolved++
	s.tell(b, o)
}

func (s *trips) BatchSent(*Partition, *Batch, recordbatch.SendReason) {}

func (s *trips) RequestDone(*Request, time.Duration, error) {}

// newTrips makes a topic whose partitions are led by one connected broker.
func newTrips(t testing.TB, partitions int) *trips {
	s := &trips{stage: stageOver(t, bufferpool.New(64<<20, bufferpool.Hooks{}))}
	s.core = New(Config{InFlightMax: 5, RequestBytesMax: 1 << 20, Retries: -1, Encoders: 1, BrokerError: refusal}, s)
	topic := s.addTopic("t", partitions, TopicConfig{Acks: -1, Idempotent: true, Linger: 5 * time.Millisecond, DeliveryTimeout: time.Minute},
		&accumulator.PartitionConfig{BatchBytes: 16 << 10, BatchBytesMax: 1 << 20})
	s.core.SetProducerID(s.now, idempotence.ProducerID{ID: 7}, nil)
	s.core.UpdateBrokers(s.now, []Broker{s.broker(1, "b:1")})
	for _, part := range topic.acc.Partitions() {
		s.core.UpdateLeaders(s.now, []Leader{{Partition: part, Leader: 1, Epoch: 1, TopicID: [16]byte{1}}})
	}
	for _, n := range s.core.Nodes {
		s.core.OnConnected(s.now, n, nil)
	}
	return s
}

// trip appends a record to each partition, sends all of them, and answers the requests.
func (s *trips) trip(t testing.TB, value []byte) {
	s.resolved = 0
	s.offset++
	for _, part := range s.topics[0].acc.Partitions() {
		entry := recordbatch.Entry{Record: recordbatch.Record{Value: value}, Timestamp: 1000}
		if _, err := s.acc.Append(t.Context(), part.Topic, &entry, &accumulator.AppendOptions{Partition: part}); err != nil {
			t.Fatal(err)
		}
	}
	s.news()
	s.now += 10 * time.Millisecond // so that the linger is over
	s.core.Tick(s.now)
	for len(s.requests) > 0 {
		r := s.requests[0]
		s.requests = s.requests[1:]
		s.answer(r)
	}
	s.requests = nil
	if want := len(s.topics[0].acc.Partitions()); s.resolved != want {
		t.Fatalf("%d of %d batches have an outcome", s.resolved, want)
	}
}

// answer acknowledges all batches of a request.
func (s *trips) answer(r *Request) {
	for i := range r.responses {
		r.responses[i] = PartitionResponse{Present: true, Offset: s.offset, LogAppendTime: -1}
	}
	s.core.HandleResponse(s.now, r, 0, true, nil)
}

// BenchmarkRequest measures the send loop's decisions about a batch, from its news to its outcome, for different numbers of
// batches in a request. Appending the batch's only record is included.
func BenchmarkRequest(b *testing.B) {
	for _, partitions := range []int{1, 100, 1000} {
		b.Run(fmt.Sprintf("%d batches", partitions), func(b *testing.B) {
			s, value := newTrips(b, partitions), make([]byte, 100)
			b.ReportAllocs()
			for b.Loop() {
				s.trip(b, value)
			}
			b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(b.N*partitions), "ns/batch")
		})
	}
}

// In the steady state, only the test itself allocates memory, because its lists begin anew with every trip. It is the same for
// one batch and for a thousand, except for the growth of slices.
func TestRequestAllocatesNothingForABatch(t *testing.T) {
	s, value := newTrips(t, 1000), make([]byte, 100)
	const warm = 20
	for range warm {
		s.trip(t, value)
	}
	// With the race detector, a sync.Pool drops a quarter of its elements.
	if allocs := testing.AllocsPerRun(20, func() { s.trip(t, value) }); allocs > 500 {
		t.Errorf("%v objects for 1,000 batches", allocs)
	}
}

// Thousands of batches may be ready while callers block, one after the other.
func TestTheSearchUnderMemoryPressureVisitsEachBatchOnce(t *testing.T) {
	s := newTrips(t, 3*pressureBatches)
	s.core.Nodes[0].state = connDialing // so that the batches stay
	for _, part := range s.topics[0].acc.Partitions() {
		if _, err := s.appendRecord(part, nil, false); err != nil {
			t.Fatal(err)
		}
	}
	s.news()
	for call := 1; call <= 3; call++ {
		if next := s.core.open.firstUnsearched(); next.partition.slot.isReady() {
			t.Errorf("call %d begins at batch %d, which is ready already", call, next.id)
		}
		s.core.OnMemoryPressure(s.now)
		if ready := s.core.Nodes[0].ready.waiting; ready != call*pressureBatches {
			t.Errorf("%d partitions are ready after call %d", ready, call)
		}
	}
}
