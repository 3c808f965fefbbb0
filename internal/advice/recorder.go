package advice

import (
	"sync"
	"time"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/internal/recordbatch"
)

const (
	// recordingWindow is the length of the recording.
	recordingWindow = time.Minute
	// batchesMax and responsesMax bound the size of the recording, together with budgetMax: it takes at most 17 MB. For a
	// producer with more batches per minute, the recording is shorter than a minute.
	batchesMax   = 1 << 16
	responsesMax = 1 << 15

	batchHeaderBytes = recordbatch.BatchHeaderLen
)

// batchMatchTolerance is the accuracy of a batch's beginning, by which its outcome is matched: the sender may be busy between two
// readings of the clock.
const batchMatchTolerance = 20 * time.Millisecond

// topicPartition is a partition to which batches were sent. It is identified by its index in recorder.partitions and workload.partitions.
type topicPartition struct {
	topic     string
	partition int32
}

// sentBatch is a batch, recorded when it is first sent.
type sentBatch struct {
	at            time.Duration   // when it was sent, since the beginning of the recording
	queueTime     time.Duration   // time from its first record until it was sent
	arrivals      []arrivalOffset // arrival times of its records, or of those of a similar batch; nil if they are not known
	age           time.Duration   // time from its first record to its outcome; 0 if it has none yet, or failed
	partition     int32
	records       int32
	bytes         int32 // size of its records, uncompressed
	wire          int32 // size as sent; 0 while it has no outcome
	next          int64 // number in recorder.sent of the partition's next batch
	waited        bool  // a caller waited for it
	lingerExpired bool  // it was sent because linger.ms was over
	full          bool  // it was sent because it was full
	keyless       bool
}

// arrivalOffset is a number of records, with their arrival time relative to the first record of the batch.
type arrivalOffset struct{ micros, records int32 }

// responseSample is a request that got a response.
type responseSample struct {
	at, latency time.Duration
	broker      int32
	batches     int32
	bytes       int32 // size of the records, uncompressed
}

// recorder is a trace that records the last minute of a producer. The send loop fills it.
type recorder struct {
	mu         sync.Mutex
	since      time.Time
	indexes    map[topicPartition]int32
	partitions []partitionState // by number
	sent       ring[sentBatch]
	responses  ring[responseSample]
	// budget is the number of further records that inspectRecords may read, as of the time counted. lastArrivals and keyless are those of the
	// last batch that it read. They are also used for batches that exceed the budget.
	budget       float64
	counted      time.Duration
	lastArrivals []arrivalOffset
	keyless      bool
	samples      batchSampler
	// failed is the number of batches that failed or were resent, and of lost requests.
	failed int
}

// partitionState is the state of a partition.
type partitionState struct {
	topicPartition
	broker int32 // the leader, -1 until a broker has responded
	// open is the number of its oldest batch without an outcome, last the number of the batch that was sent last; 0 if there is
	// none.
	open, last int64
}

func newRecorder() *recorder {
	return &recorder{
		since: time.Now(), indexes: make(map[topicPartition]int32),
		sent: ring[sentBatch]{capacity: batchesMax}, responses: ring[responseSample]{capacity: responsesMax},
	}
}

// trace returns the functions that the producer calls.
func (r *recorder) trace() *omnibus.Trace {
	return &omnibus.Trace{BatchLeaves: r.onBatchSend, BatchDone: r.onBatchDone, BatchRetried: r.onBatchRetried, RequestDone: r.onRequestDone}
}

// partitionIndex returns the index of a partition.
func (r *recorder) partitionIndex(topic string, partition int32) int32 {
	name := topicPartition{topic, partition}
	n, ok := r.indexes[name]
	if !ok {
		n = int32(len(r.partitions))
		r.indexes[name] = n
		r.partitions = append(r.partitions, partitionState{topicPartition: name, broker: -1})
	}
	return n
}

func (r *recorder) onBatchSend(b omnibus.BatchLeave) {
	if b.Reason == "retry" {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	at := time.Since(r.since)
	r.inspectRecords(at, &b)
	n := r.partitionIndex(b.Topic, b.Partition)
	number := r.sent.add(sentBatch{
		at: at, queueTime: b.Boarded, partition: n, records: int32(b.Records), bytes: int32(b.Bytes - batchHeaderBytes),
		waited: b.Reason == "waiter" || b.Reason == "flush", lingerExpired: b.Reason == "linger", full: b.Reason == "full",
		arrivals: r.lastArrivals, keyless: r.keyless,
	})
	state := &r.partitions[n]
	if last := r.sent.at(state.last); last != nil {
		last.next = number
	}
	if state.last = number; r.sent.at(state.open) == nil {
		state.open = number
	}
}

const (
	// budgetMax is the number of records that are read per second, which takes some thousandths of a processor.
	budgetMax = 20_000
	// bytesPerRecord is the number of bytes that count as one record.
	bytesPerRecord = 500
	// timestampSkewMax is the maximum difference between a record's timestamp and its arrival. If it is larger, the program set the
	// timestamp.
	timestampSkewMax = 10 * time.Millisecond
)

// inspectRecords reads the records of a batch if the budget allows it, to find out when they arrived, and whether they have keys.
func (r *recorder) inspectRecords(at time.Duration, b *omnibus.BatchLeave) {
	r.budget = min(r.budget+(at-r.counted).Seconds()*budgetMax, budgetMax)
	r.counted = at
	cost := float64(max(b.Records, b.Bytes/bytesPerRecord))
	if cost > r.budget {
		return
	}
	r.budget -= cost
	r.lastArrivals = make([]arrivalOffset, 0, min(b.Records, int(b.Boarded/time.Millisecond)+2))
	sample := r.samples.beginSample(at)
	defer r.samples.endSample(sample)
	var first time.Time
	var within time.Duration // from the first record's timestamp, in whole milliseconds, to its arrival
	for record := range b.Contents() {
		sample.add(&record)
		if first.IsZero() {
			first, r.keyless = record.Timestamp, record.Key == nil
			if within = time.Since(first) - b.Boarded; within.Abs() > timestampSkewMax {
				r.lastArrivals = nil
			}
		}
		if r.lastArrivals == nil {
			continue
		}
		var micros int32
		if after := record.Timestamp.Sub(first); after > 0 { // on average, a record arrives in the middle of its millisecond
			micros = int32(min(max(after-within+time.Millisecond/2, 0), b.Boarded) / time.Microsecond)
		}
		if last := len(r.lastArrivals) - 1; last < 0 || micros > r.lastArrivals[last].micros {
			r.lastArrivals = append(r.lastArrivals, arrivalOffset{micros, 1})
		} else {
			r.lastArrivals[last].records++
		}
	}
}

// onBatchDone sets the outcome of the partition's oldest batch without one. Except after failures, outcomes arrive in the order in
// which batches were sent.
func (r *recorder) onBatchDone(b omnibus.BatchOutcome) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if b.Err != nil {
		r.failed++
	}
	if b.Attempts == 0 {
		return // it was never sent
	}
	state := &r.partitions[r.partitionIndex(b.Topic, b.Partition)]
	state.broker = b.Broker
	began := time.Since(r.since) - b.Age
	for open := r.sent.at(state.open); open != nil; open = r.sent.at(state.open) {
		away := open.at - open.queueTime - began
		if away > batchMatchTolerance {
			return // this batch was sent before the recording began
		}
		state.open = open.next
		if away < -batchMatchTolerance || open.records != int32(b.Records) {
			continue
		}
		if b.Err == nil {
			open.age, open.wire = b.Age, int32(b.WireBytes)
		}
		return
	}
}

func (r *recorder) onBatchRetried(omnibus.BatchOutcome) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.failed++
}

func (r *recorder) onRequestDone(q omnibus.RequestOutcome) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if q.Err != nil {
		r.failed++
		return
	}
	r.responses.add(responseSample{
		at: time.Since(r.since), latency: q.Latency, broker: q.Broker, batches: int32(q.Batches), bytes: int32(q.Bytes),
	})
}
