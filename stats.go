package omnibus

import (
	"encoding/json"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/omnibus-kafka/omnibus/internal/bufferpool"
	"github.com/omnibus-kafka/omnibus/internal/checkpoint"
	"github.com/omnibus-kafka/omnibus/internal/pipeline"
	"github.com/omnibus-kafka/omnibus/internal/sender"
)

// Stats has the producer's counters since Open, by stage, and its current state. Counters never decrease. Reading the
// statistics takes a lock for each partition in use, so once a second is fine and once per record is not. Stats can be
// published as JSON with expvar.
type Stats struct {
	RecordStats
	RequestStats
	BufferStats
	TimeStats
	CallbackStats
	NetworkStats
	MetadataStats
	JournalStats

	// Topics has the statistics of each topic. The first 1,000 topics of a producer have their own counters, which are
	// kept when a topic is no longer in use. All later topics share the entry OtherTopics.
	Topics map[string]TopicStats
	// TopicWaits lists the topics whose metadata callers are waiting for, longest wait first. It has at most 1,000
	// topics by name, and a summary of the others.
	TopicWaits []TopicWait
	// JournalWaits lists the topics whose records stay in the journal because they cannot be sent, sorted by name.
	JournalWaits []JournalWait
	// JournalFull lists the topics whose records cannot be sent and have used up their room in the journal, sorted by name.
	JournalFull []JournalWait
	// Brokers has the statistics of the Produce requests to each broker, by broker id. If there are more than 1,000
	// brokers, the later ones share the entry OtherBrokers.
	Brokers map[int32]BrokerStats
}

// OtherTopics and OtherBrokers are the keys in Stats for all topics and brokers after the first 1,000. No topic can
// have this name.
const (
	OtherTopics  = "(other)"
	OtherBrokers = -1
)

// TopicStats are the statistics of one topic. A record counts from when its batch is sent or has ended. RecordStats has
// the totals of all topics.
type TopicStats struct {
	// Acked, NotWritten, Unknown and Aborted count records by outcome. Retries counts the records in retried batches.
	Acked, NotWritten, Unknown, Aborted, Retries int64
	// Batches counts the batches that were sent, including retries.
	Batches int64
	// RecordsBytes is the uncompressed size of the records that were sent. WireBytes is the size, as sent, of the
	// acknowledged batches.
	RecordsBytes, WireBytes int64
	// AckTime is the sum, over AckedBatches batches, of the time from a batch's first record to its acknowledgement.
	AckTime      time.Duration
	AckedBatches int64
}

// BrokerStats are the statistics of the Produce requests to one broker.
type BrokerStats struct {
	// Acked, Batches and WireBytes are the records, batches and bytes that the broker acknowledged. Retries counts the
	// records that were sent again after an attempt at this broker.
	Acked, Batches, WireBytes, Retries int64
	// Requests counts requests with a response, RequestsLost requests whose response never arrived, RequestsInFlight those
	// without a response yet.
	Requests, RequestsLost, RequestsInFlight int64
	// Throttled is the total time for which the broker throttled the producer.
	Throttled time.Duration
	// RequestLatency is the time from passing a request to the connection until the response.
	RequestLatency Distribution[time.Duration]
	// ReceiveWindowBytes is 0 unless the broker's socket buffer (socket.receive.buffer.bytes) has limited throughput.
	// Then it is what one connection carries per round trip. Only Linux reports it.
	ReceiveWindowBytes int64
}

// RecordStats are the statistics of records and their batches.
type RecordStats struct {
	// Accepted counts records that Enqueue accepted, Refused those that it rejected. Without a journal, Accepted is the
	// sum of Acked, NotWritten, Unknown, Aborted and Pending, except for records whose state changed while the counters
	// were read.
	Accepted, Refused int64
	// RefusalTrouble is the reason why the latest rejected record was rejected, or "". For example, the topic does not
	// exist, the client may not write to it, or the buffer is full. For an error from the application's own code, it
	// only names the place. RefusalErr is the same as an error.
	RefusalTrouble string
	RefusalErr     error `json:"-"`
	// Acked counts records that are in the log, NotWritten those that are certainly not, Unknown those that may be, and
	// Pending those without an outcome yet.
	Acked, NotWritten, Unknown, Pending int64
	// Aborted counts records that were not acknowledged before the application aborted their transaction, with an error
	// from the function of Transact or with Tx.Abort. They are not included in NotWritten and Unknown, which count
	// failures. Records of a transaction that was aborted because of a failure are.
	Aborted int64
	// Retries and RetriedBatches count the records and batches of attempts after the first.
	Retries, RetriedBatches int64
	// Batches counts the batches that were sent, by reason: "full", "linger", "waiter", "flush", "pressure", "company",
	// "close", "retry".
	Batches map[string]int64
	// RecordsBytes is the uncompressed size of the records that were sent. WireBytes is the size, as sent, of the
	// acknowledged batches, including their headers.
	RecordsBytes, WireBytes int64
	// CompressionRatio is the compressed size of batches divided by their uncompressed size, or 1 without compression.
	CompressionRatio float64
}

// RequestStats are the statistics of Produce requests.
type RequestStats struct {
	// Requests counts Produce requests with a response, RequestsLost requests whose response never arrived, RequestsInFlight
	// those without a response yet.
	Requests, RequestsLost, RequestsInFlight int64
	// Inquiries counts how often a leader was asked which records it has, because responses were lost or it rejected a
	// sequence number. DataLosses counts how often acknowledged records were missing (Trace.DataLost).
	Inquiries, DataLosses int64
	// Throttled is the total time for which brokers throttled the producer.
	Throttled time.Duration
}

// BufferStats are the statistics of the buffer (Config.BufferBytes) and of the callers that wait for memory.
type BufferStats struct {
	// BufferBytes is the size of the buffer (buffer.memory), BufferUsedBytes the part that records use, BufferHeldBytes
	// the memory that the pool has allocated.
	BufferBytes, BufferUsedBytes, BufferHeldBytes int64
	// Blocked is the number of callers that are waiting for memory, Blocks the number of all waits so far, and
	// BlockedTime their total time, including current waits. BufferExhausted counts the waits that ended without
	// success after max.block.ms.
	Blocked         int64
	Blocks          int64
	BlockedTime     time.Duration
	BufferExhausted int64
	// BlockedLongest is how long the first of the callers that are waiting now has waited, or 0 if none waits.
	BlockedLongest time.Duration
}

// TimeStats are the distributions of latencies and batch sizes.
type TimeStats struct {
	// QueueTime is the time from a batch's first record until the batch is sent. RequestLatency is the time from
	// passing a request to the connection until the response, including writes that block. AckLatency is the time from a
	// batch's first record to its acknowledgement.
	QueueTime, RequestLatency, AckLatency Distribution[time.Duration]
	// BatchRecords is the number of records per batch.
	BatchRecords Distribution[int64]
}

// CallbackStats are the statistics of the application's callbacks.
type CallbackStats struct {
	// CallbacksPending counts records whose callback has not run yet, CallbacksHeld batches whose callbacks took longer
	// than 10 ms together, Panics all panics in the application's code.
	CallbacksPending, CallbacksHeld, Panics int64
	// LogLinesDropped counts the lines that were not logged because the handler of Config.Logger blocked.
	LogLinesDropped int64
}

// NetworkStats are the statistics of all connections, including those for metadata.
type NetworkStats struct {
	// BytesOut and BytesIn count the bytes sent and received, ConnectionsOpened and ConnectionsClosed the connections.
	BytesOut, BytesIn, ConnectionsOpened, ConnectionsClosed int64
	// ConnectionsLost counts closed connections, except for those that were closed because they were idle or no longer
	// needed, or during a request about client metrics. With AcksNone, it is the only sign that brokers reject records.
	ConnectionsLost int64
	// LastAnswer is when a broker last responded to any request. It is zero before the first response. An idle producer sends
	// a request only every few minutes; Ping sends one immediately.
	LastAnswer time.Time
}

// MetadataStats are the statistics of the cluster's metadata.
type MetadataStats struct {
	// MetadataAge is the age of the metadata, or -1 before the first response. MetadataRefreshes and MetadataFailures
	// count metadata requests, LeaderChanges and PartitionsAdded the changes that they found, Rebootstraps how often
	// the producer started again from Config.Brokers.
	MetadataAge                                                                       time.Duration
	MetadataRefreshes, MetadataFailures, LeaderChanges, PartitionsAdded, Rebootstraps int64
	// MetadataWaiting is the number of callers that are waiting for a topic's metadata; Stats.TopicWaits has them by
	// topic. MetadataWaits is the number of all such waits so far, and MetadataWaitTime their total time, including
	// current waits.
	MetadataWaiting, MetadataWaits int64
	MetadataWaitTime               time.Duration
}

// JournalStats are the statistics of the journal (Config.Journal), or 0 without a journal. With a journal, Accepted counts a
// record each time that it is read for sending. So it may exceed the sum of the outcomes and Pending.
type JournalStats struct {
	// JournalRecords is the number of records that are neither in Kafka nor in the subfolder refused yet, JournalBytes the
	// disk space that the journal uses, and JournalBytesMax its limit. An outbox has no bytes.
	JournalRecords, JournalBytes, JournalBytesMax int64
	// JournalErr is the reason why these records are still waiting: the latest error, or nil if none is known. JournalTrouble is its text.
	JournalErr     error `json:"-"`
	JournalTrouble string
	// JournalMissing counts records that were skipped by a bug in this package: they have no outcome although later
	// records of the journal do. They are kept, and included in JournalRecords. The count may be too high for a moment.
	JournalMissing int64
	// JournalNotes is the number of notes (see EnqueueAll). JournalNotesEvicted counts those that were dropped before
	// their Keep had passed, and JournalOldestNote is the age of the oldest one with a Keep.
	JournalNotes, JournalNotesEvicted int64
	JournalOldestNote                 time.Duration
}

// JournalWait describes a topic whose records stay in the journal.
type JournalWait struct {
	// Topic is the name of the topic.
	Topic string
	// InDoubt is set if it is unknown which records the topic has. The records then wait for an operator.
	InDoubt bool
	// Err is the reason, with advice. Trouble is its text.
	Err     error `json:"-"`
	Trouble string
}

// Stats returns the current statistics.
func (p *Producer) Stats() Stats {
	if p.journal == nil {
		s := pipelineStats(p.pipeline)
		s.fillFromProducer(p)
		return s
	}

	s := p.journal.counted.Load().stats()
	s.fillFromProducer(p)
	s.JournalStats = p.journal.stats()
	s.JournalTrouble = errorText(s.JournalErr)
	if s.JournalRecords > 0 {
		s.JournalWaits = journalWaits(p.journal.forwarder.TopicErrors())
		s.JournalFull = journalWaits(p.journal.fullTopics())
	}
	return s
}

// pipelineStats returns the statistics that a pipeline has.
func pipelineStats(pipe *pipeline.Pipeline) Stats {
	var s Stats
	s.Accepted = pipe.AcceptedRecords()
	s.fillFromSender(pipe.Sender.Stats())
	s.Pending = max(s.Accepted-s.Acked-s.NotWritten-s.Unknown-s.Aborted, 0)
	s.fillFromPool(pipe.PoolStats())
	s.fillFromCluster(pipe)
	return s
}

func journalWaits(reasons map[string]error) (waits []JournalWait) {
	for _, topic := range slices.Sorted(maps.Keys(reasons)) {
		_, inDoubt := errors.AsType[*checkpoint.InDoubtError](reasons[topic])
		waits = append(waits, JournalWait{Topic: topic, InDoubt: inDoubt, Err: reasons[topic], Trouble: reasons[topic].Error()})
	}
	return waits
}

func (s *Stats) fillFromSender(from *sender.Stats) {
	s.Acked, s.NotWritten, s.Unknown, s.Aborted = from.Acked.Load(), from.NotWritten.Load(), from.Unknown.Load(), from.Aborted.Load()
	s.Retries, s.RetriedBatches = from.RetriedRecords.Load(), from.RetriedBatches.Load()
	s.Batches = make(map[string]int64)
	for i, name := range sender.ReasonNames() {
		if n := from.Batches[i].Load(); n > 0 {
			s.Batches[name] = n
		}
	}
	s.RecordsBytes, s.WireBytes = from.RecordsBytes.Load(), from.WireBytes.Load()
	s.CompressionRatio = 1
	if before := from.UncompressedBytes.Load(); before > 0 {
		s.CompressionRatio = float64(from.CompressedBytes.Load()) / float64(before)
	}
	s.Requests, s.RequestsLost = from.Requests.Load(), from.RequestsLost.Load()
	s.Inquiries, s.DataLosses = from.LeaderQueries.Load(), from.Losses.Load()
	s.RequestsInFlight = from.InFlight.Load()
	s.Throttled = time.Duration(from.Throttle.Load())
	s.QueueTime = Distribution[time.Duration]{from.Queue.Snapshot()}
	s.RequestLatency = Distribution[time.Duration]{from.Request.Snapshot()}
	s.AckLatency = Distribution[time.Duration]{from.Ack.Snapshot()}
	s.BatchRecords = Distribution[int64]{from.BatchRecords.Snapshot()}
	s.fillTopicsAndBrokers(from)
}

// fillTopicsAndBrokers sets the statistics of single topics and brokers.
func (s *Stats) fillTopicsAndBrokers(from *sender.Stats) {
	s.Topics, s.Brokers = make(map[string]TopicStats), make(map[int32]BrokerStats)
	for name, topic := range from.Topics.All() {
		s.Topics[name] = topicStats(topic)
	}
	if rest := from.Topics.OverflowCounters(); rest != nil {
		s.Topics[OtherTopics] = topicStats(rest)
	}
	for id, broker := range from.Brokers.All() {
		s.Brokers[id] = brokerStats(broker)
	}
	if rest := from.Brokers.OverflowCounters(); rest != nil {
		s.Brokers[OtherBrokers] = brokerStats(rest)
	}
}

func topicStats(from *sender.TopicStats) TopicStats {
	return TopicStats{
		Acked: from.Acked.Load(), NotWritten: from.NotWritten.Load(), Unknown: from.Unknown.Load(),
		Aborted: from.Aborted.Load(), Retries: from.RetriedRecords.Load(),
		Batches: from.Batches.Load(), RecordsBytes: from.RecordsBytes.Load(), WireBytes: from.WireBytes.Load(),
		AckTime: time.Duration(from.AckTime.Load()), AckedBatches: from.AckedBatches.Load(),
	}
}

func brokerStats(from *sender.BrokerStats) BrokerStats {
	return BrokerStats{
		Acked: from.Acked.Load(), Batches: from.Batches.Load(), WireBytes: from.WireBytes.Load(),
		Retries:  from.RetriedRecords.Load(),
		Requests: from.Requests.Load(), RequestsLost: from.RequestsLost.Load(), RequestsInFlight: from.InFlight.Load(),
		Throttled:          time.Duration(from.Throttle.Load()),
		RequestLatency:     Distribution[time.Duration]{from.Request.Snapshot()},
		ReceiveWindowBytes: from.ReceiveWindowBytes.Load(),
	}
}

func (s *Stats) fillFromPool(pool bufferpool.Stats) {
	s.BufferBytes, s.BufferUsedBytes, s.BufferHeldBytes = pool.Total, pool.Used, pool.Held
	s.Blocked, s.Blocks, s.BufferExhausted = int64(pool.Waiters), int64(pool.Waits), int64(pool.Exhausted)
	s.BlockedTime = pool.WaitTime
	s.BlockedLongest = pool.WaitAge
}

func (s *Stats) fillFromProducer(p *Producer) {
	callbacks := p.callbacks.Stats()
	s.CallbacksPending, s.CallbacksHeld = int64(callbacks.PendingRecords), int64(callbacks.SlowJobs)
	s.LogLinesDropped = p.logQueue.Dropped()
	s.Refused = p.failures.rejected.Load()
	s.RefusalErr = p.lastRejectionReason()
	s.RefusalTrouble = errorText(s.RefusalErr)
	s.Panics = p.failures.panics.Load() + int64(callbacks.Panics)
}

func (s *Stats) fillFromCluster(pipe *pipeline.Pipeline) {
	s.BytesOut, s.BytesIn = pipe.Network.BytesOut.Load(), pipe.Network.BytesIn.Load()
	s.ConnectionsOpened, s.ConnectionsClosed = pipe.Network.Opened.Load(), pipe.Network.Closed.Load()
	s.ConnectionsLost = pipe.Network.Lost.Load()
	s.LastAnswer = lastResponseTime(pipe)
	m := pipe.Metadata.Stats()
	s.MetadataAge = m.Age
	s.MetadataRefreshes, s.MetadataFailures = int64(m.Refreshes), int64(m.Failures)
	s.LeaderChanges, s.PartitionsAdded, s.Rebootstraps = int64(m.LeaderChanges), int64(m.PartitionsAdded), int64(m.Rebootstraps)
	s.MetadataWaiting, s.MetadataWaits, s.MetadataWaitTime = m.Waiting, m.Waits, m.WaitTime
	s.TopicWaits = topicWaits(pipe)
}

// lastResponseTime returns when a broker last responded to any request, or zero before the first response.
func lastResponseTime(pipe *pipeline.Pipeline) time.Time {
	if at := pipe.Network.LastResponseAt.Load(); at > 0 {
		return time.Unix(0, at)
	}
	return time.Time{}
}

// Distribution is a snapshot of a histogram of durations or numbers.
type Distribution[T time.Duration | int64] struct{ snapshot sender.HistogramSnapshot }

// Count returns the number of values.
func (d Distribution[T]) Count() int64 { return int64(d.snapshot.Count) }

// Quantile returns the value that a share q of all values, from 0 to 1, does not exceed, or 0 if there are no values.
// Its error is at most about 3 %.
func (d Distribution[T]) Quantile(q float64) T { return T(d.snapshot.Quantile(q)) }

// Max returns the largest value.
func (d Distribution[T]) Max() T { return T(d.snapshot.Max) }

// Mean returns the average value.
func (d Distribution[T]) Mean() T {
	if d.snapshot.Count == 0 {
		return 0
	}
	return T(int64(d.snapshot.Sum) / int64(d.snapshot.Count))
}

// Sum returns the sum of all values.
func (d Distribution[T]) Sum() T { return T(d.snapshot.Sum) }

// UpTo returns the number of values that do not exceed bound, for histograms with other buckets. Values that exceed
// bound by up to 6 % may be included.
func (d Distribution[T]) UpTo(bound T) int64 { return int64(d.snapshot.CountUpTo(int64(bound))) }

// Since returns the distribution of the values that were added since earlier, a previous snapshot of the same
// distribution. The error of its Max is at most about 3 %.
func (d Distribution[T]) Since(earlier Distribution[T]) Distribution[T] {
	return Distribution[T]{d.snapshot.Sub(earlier.snapshot)}
}

// MarshalJSON returns the count, the mean, some quantiles and the maximum. Durations are in nanoseconds.
func (d Distribution[T]) MarshalJSON() ([]byte, error) {
	return json.Marshal(struct {
		Count                          int64
		Mean, P50, P90, P99, P999, Max T
	}{d.Count(), d.Mean(), d.Quantile(.5), d.Quantile(.9), d.Quantile(.99), d.Quantile(.999), d.Max()})
}
