package livepage

import (
	"errors"
	"math"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/internal/broker"
	"github.com/omnibus-kafka/omnibus/internal/health"
)

// smoothingWindow is the time over which a partition's rates are averaged.
const smoothingWindow = 2 * time.Second

// partitionIdleMax is how long a partition is kept after its last batch was sent.
const partitionIdleMax = time.Minute

// firstSendTTL is how long the first send time of a resent batch is kept.
const firstSendTTL = 10 * time.Minute

// reasonNames are the reasons why batches are sent for the first time. The counters of a partition have the same order.
var reasonNames = [...]string{"full", "linger", "waiter", "flush", "pressure", "company", "close"}

// traceStats is filled by a trace, on the producer's send loop, which it must not slow down. If many batches are sent, it counts
// only some of them, and of finished batches it examines only the slowest and the failed ones.
type traceStats struct {
	linger        time.Duration
	sampleEvery   atomic.Int64 // one in this number of batches is counted
	sent          atomic.Int64 // number of batches since the last sample
	slowThreshold atomic.Int64 // a batch must be older than this, in nanoseconds, to be among the slowest

	mu struct {
		sync.Mutex
		partitions  map[broker.TopicPartition]*partitionCounters
		respondedAt map[int32]time.Time // time of each broker's last response
		requests    int                 // number of finished requests
		latency     time.Duration       // latency of the last request
		retried     map[broker.TopicPartition][]firstSend
		slowest     slowestBatches
		events      eventLog
		queueTime   time.Duration // total time that the counted batches waited before they were sent, since the last sample
		fillTime    time.Duration // the part of that time in which they may have been filling
	}
}

// sampledPerSecond is the approximate number of batches per second that are counted.
const sampledPerSecond = 4000

// partitionCounters has the counters of batches that are sent to one partition.
type partitionCounters struct {
	records, batches int // counted since the last sample
	reasons          [len(reasonNames)]int

	rate, batchRate float64 // per second, smoothed
	shares          [len(reasonNames)]float64
	last, listed    time.Time
}

// firstSend is the time at which a batch that had to be resent was first sent.
type firstSend struct {
	began     time.Time // the beginning of the batch
	queueTime time.Duration
}

const (
	// firstSendsMax is the number of first sends that are kept for a partition.
	firstSendsMax = 8
	// batchMatchTolerance is the accuracy of a batch's beginning, by which its first send is found: the send loop's clock is slightly
	// behind.
	batchMatchTolerance = 20 * time.Millisecond
)

func newTraceStats(linger time.Duration) *traceStats {
	t := &traceStats{linger: linger}
	t.sampleEvery.Store(1)
	t.slowThreshold.Store(-1)
	t.mu.partitions, t.mu.respondedAt, t.mu.retried = make(map[broker.TopicPartition]*partitionCounters), make(map[int32]time.Time), make(map[broker.TopicPartition][]firstSend)
	return t
}

// trace returns the functions that fill t.
func (t *traceStats) trace() *omnibus.Trace {
	return &omnibus.Trace{
		BatchLeaves: t.onBatchSend, BatchDone: t.onBatchDone, BatchRetried: t.onBatchRetried, RequestDone: t.onRequestDone,
		BrokerConnected: func(broker int32, _ string) {
			t.addEvent(event{Kind: "connected", Broker: broker})
		},
		BrokerDisconnected: func(broker int32, _ string, err error) {
			t.addEvent(event{Kind: "disconnected", Broker: broker, Cause: health.CauseOf(err), Error: errorText(err)})
		},
		DataLost: func(l omnibus.DataLoss) {
			t.addEvent(event{Kind: "data lost", Broker: -1, Topic: l.Topic, Partition: l.Partition})
		},
	}
}

func (t *traceStats) addEvent(e event) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.mu.events.add(time.Now(), e)
}

// lastEvent returns the latest event of a kind, or the zero event.
func (t *traceStats) lastEvent(kind string) event {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, e := range slices.Backward(t.mu.events.list) {
		if e.Kind == kind {
			return e
		}
	}
	return event{}
}

func (t *traceStats) onBatchSend(b omnibus.BatchLeave) {
	if t.sent.Add(1)%t.sampleEvery.Load() != 0 || b.Reason == "retry" {
		return
	}
	now := time.Now()
	t.mu.Lock()
	defer t.mu.Unlock()
	at := broker.TopicPartition{Topic: b.Topic, Partition: b.Partition}
	l := t.mu.partitions[at]
	if l == nil {
		l = new(partitionCounters)
		t.mu.partitions[at] = l
	}
	l.last = now
	l.records += b.Records
	l.batches++
	if i := slices.Index(reasonNames[:], b.Reason); i >= 0 {
		l.reasons[i]++
	}
	t.mu.queueTime += b.Boarded
	t.mu.fillTime += min(b.Boarded, t.linger)
}

// onRequestDone records the latency for the batches of the request. Their BatchDone calls follow.
func (t *traceStats) onRequestDone(r omnibus.RequestOutcome) {
	now := time.Now()
	t.mu.Lock()
	defer t.mu.Unlock()
	t.mu.requests++
	t.mu.latency = r.Latency
	if r.Err == nil {
		t.mu.respondedAt[r.Broker] = now
	}
	if r.Throttle > 0 {
		t.mu.events.add(now, event{Kind: "throttled", Broker: r.Broker})
	}
}

func (t *traceStats) onBatchRetried(b omnibus.BatchOutcome) {
	now := time.Now()
	t.mu.Lock()
	defer t.mu.Unlock()
	t.mu.events.add(now, batchEvent("retried", b))
	at, began := broker.TopicPartition{Topic: b.Topic, Partition: b.Partition}, now.Add(-b.Age)
	if _, known := t.findFirstSend(at, began); known {
		return
	}
	list := t.mu.retried[at]
	if len(list) == firstSendsMax {
		list = slices.Delete(list, 0, 1)
	}
	t.mu.retried[at] = append(list, firstSend{began, max(b.Age-t.mu.latency, 0)})
}

// findFirstSend returns the first send of a batch that was resent.
func (t *traceStats) findFirstSend(at broker.TopicPartition, began time.Time) (firstSend, bool) {
	list := t.mu.retried[at]
	i := slices.IndexFunc(list, func(d firstSend) bool { return d.began.Sub(began).Abs() < batchMatchTolerance })
	if i < 0 {
		return firstSend{}, false
	}
	return list[i], true
}

func (t *traceStats) onBatchDone(b omnibus.BatchOutcome) {
	if b.Err == nil && int64(b.Age) <= t.slowThreshold.Load() {
		return
	}
	now := time.Now()
	t.mu.Lock()
	defer t.mu.Unlock()
	switch {
	case errors.Is(b.Err, omnibus.ErrTransactionAborted):
		t.mu.events.add(now, batchEvent("aborted", b))
	case b.Err != nil:
		t.mu.events.add(now, batchEvent("failed", b))
	}
	if t.mu.slowest.isAmongSlowest(now, b.Age) {
		t.mu.slowest.add(now, b.Age, t.mu.requests, t.newSlowBatch(now, b))
	}
	t.slowThreshold.Store(int64(t.mu.slowest.threshold(now)))
}

// newSlowBatch returns a batch with the time that it spent in each stage. A batch fills for at most linger.ms; after that, it is
// ready and waits to be sent.
func (t *traceStats) newSlowBatch(now time.Time, b omnibus.BatchOutcome) slowBatch {
	way := min(t.mu.latency, b.Age) // of the last attempt
	queueTime := b.Age - way
	switch first, again := t.findFirstSend(broker.TopicPartition{Topic: b.Topic, Partition: b.Partition}, now.Add(-b.Age)); {
	case again:
		queueTime = min(first.queueTime, queueTime)
	case b.Attempts == 0:
		way, queueTime = 0, b.Age
	case errors.Is(b.Err, omnibus.ErrDeliveryTimeout): // there was no response
		queueTime = min(b.Age, t.linger)
		way = b.Age - queueTime
	}
	filling := min(queueTime, t.linger)
	return slowBatch{
		At: now, Topic: b.Topic, Partition: b.Partition, Broker: b.Broker, Records: b.Records, Attempts: b.Attempts,
		Cause: health.CauseOf(b.Err), Error: errorText(b.Err),
		Millis: millis(b.Age), Filling: millis(filling), Ready: millis(queueTime - filling), Retries: millis(b.Age - queueTime - way), InFlight: millis(way),
	}
}

// updateRates updates the partitions' rates after the given time, and removes idle partitions. It returns how long the batches that were sent
// meanwhile had waited in total, and for how much of that time they were filling.
func (t *traceStats) updateRates(now time.Time, span time.Duration) (queueTime, filled time.Duration) {
	t.mu.Lock()
	defer t.mu.Unlock()
	every := t.sampleEvery.Load()
	weight := 1 - math.Exp(-float64(span)/float64(smoothingWindow))
	for at, l := range t.mu.partitions {
		if now.Sub(l.last) > partitionIdleMax {
			delete(t.mu.partitions, at)
			continue
		}
		approach := func(value *float64, counted int) {
			*value += (float64(counted)*float64(every)/span.Seconds() - *value) * weight
		}
		approach(&l.rate, l.records)
		approach(&l.batchRate, l.batches)
		for i, n := range l.reasons {
			approach(&l.shares[i], n)
		}
		l.records, l.batches, l.reasons = 0, 0, [len(reasonNames)]int{}
	}
	for at, list := range t.mu.retried {
		if now.Sub(list[len(list)-1].began) > firstSendTTL {
			delete(t.mu.retried, at)
		}
	}
	t.slowThreshold.Store(int64(t.mu.slowest.threshold(now)))
	t.sampleEvery.Store(max(int64(float64(t.sent.Swap(0))/span.Seconds()/sampledPerSecond), 1))
	queueTime, filled = t.mu.queueTime, t.mu.fillTime
	t.mu.queueTime, t.mu.fillTime = 0, 0
	return queueTime, filled
}

// mostCommonSendReason returns the most frequent reason why the partition's recent batches were sent.
func (l *partitionCounters) mostCommonSendReason() string {
	most := 0
	for i, share := range l.shares {
		if share > l.shares[most] {
			most = i
		}
	}
	if l.shares[most] == 0 {
		return ""
	}
	return reasonNames[most]
}
