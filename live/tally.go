package live

import (
	"errors"
	"math"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/internal/broker"
)

// smoothing is the time over which a partition's rates are averaged.
const smoothing = 2 * time.Second

// laneIdleMax is how long a partition is kept after its last batch was sent.
const laneIdleMax = time.Minute

// departureKept is how long the first departure of a resent batch is kept.
const departureKept = 10 * time.Minute

// reasonNames are the reasons why batches are sent for the first time. The counters of a lane have the same order.
var reasonNames = [...]string{"full", "linger", "waiter", "flush", "pressure", "company", "close"}

// tally is filled by a trace, on the producer's send loop, which it must not slow down. If many batches are sent, it counts
// only some of them, and of finished batches it examines only the slowest and the failed ones.
type tally struct {
	linger time.Duration
	every  atomic.Int64 // one in this number of batches is counted
	left   atomic.Int64 // number of batches since the last reading
	slow   atomic.Int64 // a batch must be older than this, in nanoseconds, to be among the slowest

	mu struct {
		sync.Mutex
		lanes    map[broker.TopicPartition]*lane
		answered map[int32]time.Time // time of each broker's last answer
		requests int                 // number of finished requests
		latency  time.Duration       // latency of the last request
		retried  map[broker.TopicPartition][]departure
		slowest  slowest
		events   events
		boarded  time.Duration // total time that the counted batches waited before they were sent, since the last reading
		filled   time.Duration // the part of that time in which they may have been filling
	}
}

// countedMax is the approximate number of batches per second that are counted.
const countedMax = 4000

// lane has the counters of batches that are sent to one partition.
type lane struct {
	records, batches int // counted since the last reading
	reasons          [len(reasonNames)]int

	rate, batchRate float64 // per second, smoothed
	shares          [len(reasonNames)]float64
	last, listed    time.Time
}

// departure is the time at which a batch that had to be resent was first sent.
type departure struct {
	began   time.Time // the beginning of the batch
	boarded time.Duration
}

const (
	// departuresMax is the number of departures that are kept for a partition.
	departuresMax = 8
	// beginsWithin is the accuracy of a batch's beginning, by which its departure is found: the send loop's clock is slightly
	// behind.
	beginsWithin = 20 * time.Millisecond
)

func newTally(linger time.Duration) *tally {
	t := &tally{linger: linger}
	t.every.Store(1)
	t.slow.Store(-1)
	t.mu.lanes, t.mu.answered, t.mu.retried = make(map[broker.TopicPartition]*lane), make(map[int32]time.Time), make(map[broker.TopicPartition][]departure)
	return t
}

// trace returns the functions that fill the tally.
func (t *tally) trace() *omnibus.Trace {
	return &omnibus.Trace{
		BatchLeaves: t.leaves, BatchDone: t.done, BatchRetried: t.retried, RequestDone: t.answered,
		BrokerConnected: func(broker int32, _ string) {
			t.note(event{Kind: "connected", Broker: broker})
		},
		BrokerDisconnected: func(broker int32, _ string, err error) {
			t.note(event{Kind: "disconnected", Broker: broker, Error: told(err)})
		},
		DataLost: func(l omnibus.DataLoss) {
			t.note(event{Kind: "data lost", Broker: -1, Topic: l.Topic, Partition: l.Partition})
		},
	}
}

func (t *tally) note(e event) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.mu.events.add(time.Now(), e)
}

func (t *tally) leaves(b omnibus.BatchLeave) {
	if t.left.Add(1)%t.every.Load() != 0 || b.Reason == "retry" {
		return
	}
	now := time.Now()
	t.mu.Lock()
	defer t.mu.Unlock()
	at := broker.TopicPartition{Topic: b.Topic, Partition: b.Partition}
	l := t.mu.lanes[at]
	if l == nil {
		l = new(lane)
		t.mu.lanes[at] = l
	}
	l.last = now
	l.records += b.Records
	l.batches++
	if i := slices.Index(reasonNames[:], b.Reason); i >= 0 {
		l.reasons[i]++
	}
	t.mu.boarded += b.Boarded
	t.mu.filled += min(b.Boarded, t.linger)
}

// answered notes the latency for the batches of the request. Their BatchDone calls follow.
func (t *tally) answered(r omnibus.RequestOutcome) {
	now := time.Now()
	t.mu.Lock()
	defer t.mu.Unlock()
	t.mu.requests++
	t.mu.latency = r.Latency
	if r.Err == nil {
		t.mu.answered[r.Broker] = now
	}
	if r.Throttle > 0 {
		t.mu.events.add(now, event{Kind: "throttled", Broker: r.Broker})
	}
}

func (t *tally) retried(b omnibus.BatchOutcome) {
	now := time.Now()
	t.mu.Lock()
	defer t.mu.Unlock()
	t.mu.events.add(now, batchEvent("retried", b))
	at, began := broker.TopicPartition{Topic: b.Topic, Partition: b.Partition}, now.Add(-b.Age)
	if _, known := t.departureOf(at, began); known {
		return
	}
	list := t.mu.retried[at]
	if len(list) == departuresMax {
		list = slices.Delete(list, 0, 1)
	}
	t.mu.retried[at] = append(list, departure{began, max(b.Age-t.mu.latency, 0)})
}

// departureOf returns the first departure of a batch that was resent.
func (t *tally) departureOf(at broker.TopicPartition, began time.Time) (departure, bool) {
	list := t.mu.retried[at]
	i := slices.IndexFunc(list, func(d departure) bool { return d.began.Sub(began).Abs() < beginsWithin })
	if i < 0 {
		return departure{}, false
	}
	return list[i], true
}

func (t *tally) done(b omnibus.BatchOutcome) {
	if b.Err == nil && int64(b.Age) <= t.slow.Load() {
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
	if t.mu.slowest.takes(now, b.Age) {
		t.mu.slowest.add(now, b.Age, t.mu.requests, t.slowBatch(now, b))
	}
	t.slow.Store(int64(t.mu.slowest.threshold(now)))
}

// slowBatch returns a batch with the time that it spent in each stage. A batch fills for at most linger.ms; after that, it is
// ready and waits to be sent.
func (t *tally) slowBatch(now time.Time, b omnibus.BatchOutcome) slowBatch {
	way := min(t.mu.latency, b.Age) // of the last attempt
	boarded := b.Age - way
	switch first, again := t.departureOf(broker.TopicPartition{Topic: b.Topic, Partition: b.Partition}, now.Add(-b.Age)); {
	case again:
		boarded = min(first.boarded, boarded)
	case b.Attempts == 0:
		way, boarded = 0, b.Age
	case errors.Is(b.Err, omnibus.ErrDeliveryTimeout): // there was no answer
		boarded = min(b.Age, t.linger)
		way = b.Age - boarded
	}
	filling := min(boarded, t.linger)
	return slowBatch{
		At: now, Topic: b.Topic, Partition: b.Partition, Broker: b.Broker, Records: b.Records, Attempts: b.Attempts, Error: told(b.Err),
		Millis: millis(b.Age), Filling: millis(filling), Ready: millis(boarded - filling), Retries: millis(b.Age - boarded - way), Way: millis(way),
	}
}

// smooth updates the lanes' rates after the given time, and removes idle lanes. It returns how long the batches that were sent
// meanwhile had waited in total, and for how much of that time they were filling.
func (t *tally) smooth(now time.Time, span time.Duration) (boarded, filled time.Duration) {
	t.mu.Lock()
	defer t.mu.Unlock()
	every := t.every.Load()
	weight := 1 - math.Exp(-float64(span)/float64(smoothing))
	for at, l := range t.mu.lanes {
		if now.Sub(l.last) > laneIdleMax {
			delete(t.mu.lanes, at)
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
		if now.Sub(list[len(list)-1].began) > departureKept {
			delete(t.mu.retried, at)
		}
	}
	t.slow.Store(int64(t.mu.slowest.threshold(now)))
	t.every.Store(max(int64(float64(t.left.Swap(0))/span.Seconds()/countedMax), 1))
	boarded, filled = t.mu.boarded, t.mu.filled
	t.mu.boarded, t.mu.filled = 0, 0
	return boarded, filled
}

// reason returns the most frequent reason why the lane's recent batches were sent.
func (l *lane) reason() string {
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
