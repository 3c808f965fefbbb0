package sender

import (
	"iter"
	"sync/atomic"
	"time"

	"github.com/omnibus-kafka/omnibus/internal/recordbatch"
	"github.com/omnibus-kafka/omnibus/internal/sender/core"
)

// Stats are the sender's counters. They are updated for each batch and may be read at any time.
type Stats struct {
	// Records by outcome.
	Acked, NotWritten, Unknown, Aborted atomic.Int64
	// RetriedBatches and RetriedRecords count attempts after the first.
	RetriedBatches, RetriedRecords atomic.Int64
	// Batches counts departures by reason, including retries. ReasonNames returns the names of the reasons.
	Batches [recordbatch.Reasons]atomic.Int64
	// RecordsBytes counts the uncompressed bytes of departed batches, WireBytes the bytes of acknowledged ones as sent.
	// UncompressedBytes and CompressedBytes count only batches that were compressed.
	RecordsBytes, WireBytes            atomic.Int64
	CompressedBytes, UncompressedBytes atomic.Int64
	// Requests counts Produce requests that got a response, RequestsLost those that did not.
	Requests, RequestsLost atomic.Int64
	// Inquiries counts partitions whose leader was asked which batches it has. Losses counts those that had lost acknowledged
	// records.
	Inquiries, Losses atomic.Int64
	// InFlight is the number of requests in flight.
	InFlight atomic.Int64
	// Throttle is the sum of all throttle times that brokers asked for, in nanoseconds.
	Throttle atomic.Int64
	// Throttles are these times one by one, without those of 0.
	Throttles Histogram

	// Queue is the time from a batch's first record to its departure, Request the time from handing a request to the connection
	// to its response, Ack the time from a batch's first record to its outcome, all in nanoseconds. BatchRecords is the number of
	// records in a batch.
	Queue, Request, Ack, BatchRecords Histogram

	// Topics and Brokers have some of these counters for each topic, by name, and for each broker, by id.
	Topics  Shares[string, TopicStats]
	Brokers Shares[int32, BrokerStats]
}

// TopicStats are the counters of a topic.
type TopicStats struct {
	Acked, NotWritten, Unknown, Aborted, RetriedRecords atomic.Int64
	// Batches counts departures, RecordsBytes the uncompressed bytes in them, and WireBytes the acknowledged bytes, as in Stats.
	Batches, RecordsBytes, WireBytes atomic.Int64
	// AckTime is the sum of the times that Stats.Ack has the distribution of, AckedBatches their number. A Histogram for each
	// topic would take 4 KiB, with up to a thousand topics.
	AckTime, AckedBatches atomic.Int64
}

// BrokerStats are the counters of a broker.
type BrokerStats struct {
	// Acked, Batches and WireBytes count what the broker acknowledged, RetriedRecords what was sent again after an attempt there.
	Acked, Batches, WireBytes, RetriedRecords atomic.Int64
	Requests, RequestsLost, InFlight          atomic.Int64
	Throttle                                  atomic.Int64
	Request                                   Histogram
	// ReceiveWindowBytes is the broker's receive window once that has limited a connection, otherwise 0.
	ReceiveWindowBytes atomic.Int64
}

// ReasonNames returns the names of the reasons, indexed like Stats.Batches.
func ReasonNames() []string {
	names := make([]string, recordbatch.Reasons)
	for r := range recordbatch.Reasons {
		names[r] = r.String()
	}
	return names
}

func (s *Stats) departed(b *core.Batch, why recordbatch.Reason, age time.Duration) {
	s.Batches[why].Add(1)
	topic := s.Topics.Of(b.Topic().Name)
	topic.Batches.Add(1)
	if b.Attempts > 0 {
		s.retried(b)
	}
	if b.State != core.Fresh {
		return
	}
	s.Queue.Record(int64(age))
	s.BatchRecords.Record(int64(b.Count()))
	s.RecordsBytes.Add(int64(b.RecordsBytes()))
	topic.RecordsBytes.Add(int64(b.RecordsBytes()))
}

func (s *Stats) encoded(e encoding) {
	s.UncompressedBytes.Add(int64(e.before))
	s.CompressedBytes.Add(int64(e.after))
}

func (s *Stats) retried(b *core.Batch) {
	s.RetriedBatches.Add(1)
	s.RetriedRecords.Add(int64(b.Count()))
	s.Topics.Of(b.Topic().Name).RetriedRecords.Add(int64(b.Count()))
	s.Brokers.Of(b.Broker).RetriedRecords.Add(int64(b.Count()))
}

// resolved counts an outcome. Records that fail because the caller aborted their transaction are counted as aborted.
func (s *Stats) resolved(b *core.Batch, o recordbatch.Outcome, age time.Duration, recalled bool) {
	records, topic := int64(b.Count()), s.Topics.Of(b.Topic().Name)
	switch {
	case o.Failure == nil:
		s.Acked.Add(records)
		s.WireBytes.Add(int64(b.Bytes()))
		s.Ack.Record(int64(age))
		topic.Acked.Add(records)
		topic.WireBytes.Add(int64(b.Bytes()))
		topic.AckTime.Add(int64(age))
		topic.AckedBatches.Add(1)
		broker := s.Brokers.Of(b.Broker)
		broker.Acked.Add(records)
		broker.Batches.Add(1)
		broker.WireBytes.Add(int64(b.Bytes()))
	case recalled:
		s.Aborted.Add(records)
		topic.Aborted.Add(records)
	case o.Failure.NotWritten:
		s.NotWritten.Add(records)
		topic.NotWritten.Add(records)
	default:
		s.Unknown.Add(records)
		topic.Unknown.Add(records)
	}
}

// handedOver adds to the number of requests in flight. requests is 1 for a request that was sent, and -1 for one that is done.
func (s *Stats) handedOver(n *core.Node, requests int64) {
	s.InFlight.Add(requests)
	s.Brokers.Of(n.ID).InFlight.Add(requests)
}

func (s *Stats) answered(r *core.Request, throttle time.Duration, err error) {
	s.handedOver(r.Node, -1)
	s.Throttle.Add(int64(throttle))
	if throttle > 0 {
		s.Throttles.Record(int64(throttle))
	}
	broker := s.Brokers.Of(r.Node.ID)
	broker.Throttle.Add(int64(throttle))
	if err != nil {
		s.RequestsLost.Add(1)
		broker.RequestsLost.Add(1)
		return
	}
	s.Requests.Add(1)
	broker.Requests.Add(1)
	if !r.AnsweredAt.IsZero() {
		s.Request.Record(int64(r.Latency()))
		broker.Request.Record(int64(r.Latency()))
	}
}

// SharesMax is the number of topics, or of brokers, that get their own counters.
const SharesMax = 1000

// Shares has counters for each key, up to SharesMax keys. All later keys share one set. Keys are never removed, so counters only
// grow. Of is called by the send loop alone; all other methods may be called from any goroutine.
type Shares[K comparable, T any] struct {
	known  map[K]*share[K, T]
	latest *share[K, T] // the last one returned by Of, because the next batch often has the same topic
	first  atomic.Pointer[share[K, T]]
	rest   atomic.Pointer[T]
}

type share[K comparable, T any] struct {
	key      K
	counters T
	next     *share[K, T]
}

// Of returns the counters of the key.
func (s *Shares[K, T]) Of(key K) *T {
	if s.latest != nil && s.latest.key == key {
		return &s.latest.counters
	}
	found := s.known[key]
	switch {
	case found != nil:
	case len(s.known) < SharesMax:
		if s.known == nil {
			s.known = make(map[K]*share[K, T])
		}
		found = &share[K, T]{key: key, next: s.first.Load()}
		s.known[key] = found
		s.first.Store(found)
	default:
		if s.rest.Load() == nil {
			s.rest.Store(new(T))
		}
		return s.rest.Load()
	}
	s.latest = found
	return &found.counters
}

// All returns an iterator over the keys that have their own counters.
func (s *Shares[K, T]) All() iter.Seq2[K, *T] {
	return func(yield func(K, *T) bool) {
		for found := s.first.Load(); found != nil && yield(found.key, &found.counters); {
			found = found.next
		}
	}
}

// Rest returns the counters shared by the keys beyond SharesMax, or nil if there are none.
func (s *Shares[K, T]) Rest() *T { return s.rest.Load() }
