package producersim

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/internal/recordbatch"
	"github.com/omnibus-kafka/omnibus/internal/sim/check"
	"github.com/omnibus-kafka/omnibus/internal/sim/harness"
	"github.com/omnibus-kafka/omnibus/internal/sim/simgen"
)

// writer is a goroutine of the application. Once it runs, only that goroutine uses the fields.
type writer struct {
	producer  *omnibus.Producer
	number    int
	strict    bool // it uses only callbacks, and their order is checked
	rng       simgen.Rand
	jobs      chan *burst
	topics    []*topic
	callbacks []func(omnibus.Ack, error) // by topic
	returned  []atomic.Uint32            // by topic: for how many records the call of the producer has returned
	open      []pendingRecord
	value     []byte
}

// pendingRecord is a record whose outcome the writer has not received yet.
type pendingRecord struct {
	delivery omnibus.Delivery
	topic    *topic
	sequence uint32
}

// burst is a number of records that are written together.
type burst struct {
	topic     int
	partition int32 // modulo the number of partitions
	count     int
	keyed     bool // the key decides the partition
	verb      sendMethod
	hurry     time.Duration // how long a call may wait; 0 for no limit
}

// sendMethod is the method with which a record is passed to the producer.
type sendMethod int

const (
	enqueueFunc sendMethod = iota
	enqueue
	send
	sendAll
	tryEnqueue
	verbs
)

// ageMax is the age of the records in aged topics. It is more than the time after which brokers forget a producer.
const ageMax = 25 * time.Hour

// earlyBy is how far in the future the timestamps of early records are. It is more than a topic allows.
const earlyBy = 48 * time.Hour

// recordBytes is the most that a record takes besides its value.
const recordBytes = 20

// application is the goroutines that use the producer.
type application struct {
	writing sync.WaitGroup
	rest    sync.WaitGroup
	hooks   hooks
	mu      struct {
		sync.Mutex
		complaints []string
	}
}

// reportViolation records a broken promise. Any goroutine may call it.
func (a *application) reportViolation(format string, args ...any) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.mu.complaints = append(a.mu.complaints, fmt.Sprintf(format, args...))
}

// scheduleWorkload schedules the records, and the close of the producer.
func (s *schedule) scheduleWorkload() {
	d := simgen.NewRand(s.setup.Seed, simgen.ForLoad)
	for i := range s.setup.Whole.Writers {
		s.addWriter(i)
	}
	most := simgen.Pick(d, 3, 40, 400)
	for left := s.setup.Whole.Records; left > 0; {
		w := s.writers[d.IntN(len(s.writers))]
		b := s.generateBurst(d, w, min(left, 1+d.IntN(most)))
		left -= b.count
		s.After(d.DurationUpTo(simgen.FaultsEnd), func() { w.jobs <- b })
	}
	for range s.setup.Load.Flushes {
		s.After(d.DurationUpTo(simgen.FaultsEnd), func() { s.application.rest.Go(s.flush) })
	}
	s.After(max(simgen.FaultsEnd+time.Millisecond, s.scheduleFinalAcks0Writes()), func() {
		for _, w := range s.writers {
			close(w.jobs)
		}
	})
	early := s.setup.Load.Close
	s.After(max(early, 0), func() {
		if early > 0 {
			s.doing.gaveUp = true
		}
		s.application.rest.Go(func() { s.closeProducer(early > 0) })
	})
}

// Records with acks=0 are written from onFrom to onUntil, after the last fault. The first ones may be lost, because the
// producer notices a dead connection only by losing some. Those from onArrives on must arrive.
const (
	onFrom    = simgen.FaultsEnd + 2*time.Second
	onEvery   = 250 * time.Millisecond
	onArrives = onFrom + 2*time.Second
	onUntil   = onArrives + 2*time.Second
)

// scheduleFinalAcks0Writes schedules records for the topics with acks=0 after the last fault, and returns when the last of them must have arrived.
// It does nothing if a topic refuses records, because each refusal closes the connection and costs the other records on it.
func (s *schedule) scheduleFinalAcks0Writes() (until time.Duration) {
	refuses := func(t *topic) bool { return t.BytesMax < 1<<20 || t.KeylessOf100+t.EarlyOf100 > 0 }
	if s.setup.Load.Close > 0 || s.setup.Client.Halt || slices.ContainsFunc(s.topics, refuses) {
		return 0
	}
	for i, t := range s.topics {
		if t.Acks != 0 {
			continue
		}
		for at, n := onFrom, int32(0); at < onUntil; at, n = at+onEvery, n+1 {
			s.After(at, func() { s.writers[0].jobs <- &burst{topic: i, partition: n, count: 1} })
		}
		s.After(onArrives, func() { t.arriveFrom = t.Histories[0].Count() })
		s.After(onUntil, func() { t.arriveTo = t.Histories[0].Count() }) // later ones may be cut off when the connection closes
		until = onUntil + time.Second
	}
	return until
}

func (s *schedule) addWriter(number int) {
	w := &writer{
		producer: s.producer, number: number, rng: simgen.NewRand(s.setup.Seed, forWriters+uint64(number)), topics: s.topics,
		jobs:  make(chan *burst, s.setup.Whole.Records+100), // large enough that the schedule never blocks
		value: make([]byte, check.StampBytes+s.setup.Whole.PayloadMax), returned: make([]atomic.Uint32, len(s.topics)),
	}
	w.strict = w.rng.Percent(60)
	for _, t := range s.topics {
		h := t.Histories[number]
		if w.strict {
			h.RequireOrderedOutcomes()
		}
		w.callbacks = append(w.callbacks, s.callback(t, h))
	}
	s.writers = append(s.writers, w)
	s.application.writing.Go(w.run)
}

// slowMax is the longest time that a slow callback takes.
const slowMax = 5 * time.Millisecond

// callback returns the callback for all records of a writer to a topic.
func (s *schedule) callback(t *topic, h *check.History) func(omnibus.Ack, error) {
	every := s.setup.Whole.SlowEvery
	return func(a omnibus.Ack, err error) {
		t.recordOutcome(h, a, err)
		if every > 0 && a.Tag%uint64(every) == 0 {
			<-time.After(time.Duration(a.Tag) * time.Microsecond % slowMax)
		}
		s.application.hooks.maybePanic(a.Tag)
	}
}

func (s *schedule) generateBurst(d simgen.Rand, w *writer, count int) *burst {
	b := &burst{topic: d.IntN(len(s.topics)), partition: d.Int32N(60), count: count, keyed: d.Percent(s.setup.Whole.KeyedOf100)}
	if d.Percent(s.setup.Load.HotOf100) {
		b.topic, b.partition = 0, 0
	}
	if !w.strict {
		b.verb = sendMethod(d.IntN(int(verbs)))
	}
	if b.verb == send {
		b.count = min(b.count, 5) // each waits for the previous one
	}
	if d.Percent(5) {
		b.hurry = d.DurationUpTo(20 * time.Millisecond)
	}
	return b
}

// run writes the bursts one after another. At the end it waits for the outcomes that it has not received.
func (w *writer) run() {
	for b := range w.jobs {
		w.writeBurst(b)
	}
	for i := range w.open {
		w.wait(context.Background(), &w.open[i])
	}
}

// writeBurst writes a burst.
func (w *writer) writeBurst(b *burst) {
	ctx := context.Background()
	if b.hurry > 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, b.hurry)
		defer cancel()
	}
	if b.verb == sendAll {
		w.sendAll(ctx, b)
		return
	}
	for i := range b.count {
		w.submitRecord(ctx, b, i)
		w.returned[b.topic].Store(uint32(w.topics[b.topic].Histories[w.number].Count()))
	}
}

// nextRecord creates the next record of a burst. The writer reuses value.
func (w *writer) nextRecord(b *burst, value []byte) (r omnibus.Record, h *check.History, sequence uint32) {
	t := w.topics[b.topic]
	r = omnibus.Record{Topic: t.Name, Key: []byte("k"), Value: value}
	asked := int32(check.NoPartition)
	if b.keyed {
		r.Key = []byte{'k', byte('0' + w.rng.IntN(8))}
	} else {
		asked = b.partition % t.Count.Load()
		r.Partition = omnibus.At(asked)
		if w.rng.Percent(t.KeylessOf100) {
			r.Key = nil
		}
	}
	if t.Aged {
		r.Timestamp = time.Now().Add(-ageMax)
	}
	early := t.EarlyOf100 > 0 && w.rng.Percent(t.EarlyOf100)
	if early {
		r.Timestamp = time.Now().Add(earlyBy)
	}
	h = t.Histories[w.number]
	sequence = h.Add(asked)
	if r.Key == nil || early || recordbatch.BatchHeaderLen+recordBytes+len(value) > t.BytesMax {
		t.refusable.Store(recordRef{h, sequence}, true)
	}
	r.Tag = uint64(sequence)
	h.WriteRecordID(value, r.Key, sequence)
	return r, h, sequence
}

// submitRecord passes a record to the producer.
func (w *writer) submitRecord(ctx context.Context, b *burst, i int) {
	length := check.StampBytes + (i*7+b.count)%(len(w.value)-check.StampBytes)
	r, h, sequence := w.nextRecord(b, w.value[:length])
	one := pendingRecord{topic: w.topics[b.topic], sequence: sequence}
	var err error
	switch b.verb {
	case enqueueFunc:
		if err = w.producer.EnqueueFunc(ctx, r, w.callbacks[b.topic]); err == nil {
			return
		}
	case enqueue:
		one.delivery, err = w.producer.Enqueue(ctx, r)
	case tryEnqueue:
		one.delivery, err = w.producer.TryEnqueue(ctx, r)
	case send:
		ack, err := w.producer.Send(ctx, r)
		w.recordSendResult(h, &one, ack, err)
		return
	}
	if err != nil {
		h.RecordRejection(sequence)
	} else {
		w.open = append(w.open, one)
	}
}

// recordSendResult records the outcome of a record sent with Send. A record that was never in a request counts as refused, because
// the error is the same as for a refused one.
func (w *writer) recordSendResult(h *check.History, one *pendingRecord, ack omnibus.Ack, err error) {
	if pending := (*omnibus.PendingError)(nil); errors.As(err, &pending) {
		one.delivery = pending.Delivery
		w.open = append(w.open, *one)
		return
	}
	if failed := (*omnibus.RecordError)(nil); errors.As(err, &failed) && failed.Attempts == 0 && failed.NotWritten() {
		h.RecordRejection(one.sequence)
		return
	}
	one.topic.recordOutcome(h, ack, err)
}

// sendAll writes a burst with SendAll. It limits the number of records.
func (w *writer) sendAll(ctx context.Context, b *burst) {
	b.count = min(b.count, 100)
	var records []omnibus.Record
	first := uint32(0)
	for i := range b.count {
		value := make([]byte, check.StampBytes+i%5)
		r, _, sequence := w.nextRecord(b, value)
		if i == 0 {
			first = sequence
		}
		records = append(records, r)
	}
	t := w.topics[b.topic]
	for i, result := range w.producer.SendAll(ctx, records) {
		w.recordSendResult(t.Histories[w.number], &pendingRecord{topic: t, sequence: first + uint32(i)}, result.Ack, result.Err)
	}
}

// wait waits for the outcome of a record.
func (w *writer) wait(ctx context.Context, one *pendingRecord) {
	ack, err := one.delivery.Wait(ctx)
	one.topic.recordOutcome(one.topic.Histories[w.number], ack, err)
}

// recordOutcome records an outcome.
func (t *topic) recordOutcome(h *check.History, ack omnibus.Ack, err error) {
	if err == nil {
		if ack.Offset >= 0 {
			t.acked[ack.Partition].Store(true)
		}
		h.RecordOutcome(uint32(ack.Tag), check.Outcome{State: check.Acked, Partition: ack.Partition, Offset: ack.Offset})
		return
	}
	failed := (*omnibus.RecordError)(nil)
	if !errors.As(err, &failed) {
		return // the record stays open, and the checker reports it
	}
	action := check.Unknown
	if omnibus.NotWritten(err) {
		action = check.NotWritten
	}
	if _, refusable := t.refusable.Load(recordRef{h, uint32(failed.Tag)}); !refusable {
		t.failure.CompareAndSwap(nil, failed)
	} else if action == check.Unknown {
		t.unknownRejections.Store(failed, nil)
	}
	h.RecordOutcome(uint32(failed.Tag), check.Outcome{State: action, Partition: failed.Partition, Offset: -1})
}

// flush calls Flush, which must return, and only after the callbacks of all earlier records have run.
func (s *schedule) flush() {
	ctx, cancel := context.WithTimeout(context.Background(), harness.SettledMax)
	defer cancel()
	untold := s.pendingCallbackCounter()
	if err := s.producer.Flush(ctx); err != nil {
		s.application.reportViolation("a flush did not end: %v", err)
		return
	}
	if n := untold(); n > 0 {
		s.application.reportViolation("a flush returned before the callbacks of %d records had run", n)
	}
}

// pendingCallbackCounter returns a function that counts the records enqueued so far whose callback has not run. It covers only the
// writers that use nothing but callbacks.
func (s *schedule) pendingCallbackCounter() func() int {
	before := make(map[*check.History]uint32)
	for _, w := range s.writers {
		for i, t := range s.topics {
			if w.strict {
				before[t.Histories[w.number]] = w.returned[i].Load()
			}
		}
	}
	return func() (records int) {
		for h, count := range before {
			for sequence := range count {
				if h.Outcome(sequence).State == check.Open {
					records++
				}
			}
		}
		return records
	}
}

// closeProducer closes the producer, either in the middle of its work or when all records are done.
func (s *schedule) closeProducer(early bool) {
	limit := closeMax
	if early {
		limit = s.setup.Load.CloseMax
	} else {
		s.application.writing.Wait()
		s.flush()
	}
	began := time.Now()
	ctx, cancel := context.WithTimeout(context.Background(), limit)
	defer cancel()
	err := s.producer.Shutdown(ctx)
	unsent := (*omnibus.UnsentError)(nil)
	switch took := time.Since(began); {
	case err != nil && !early, err != nil && !errors.As(err, &unsent) && ctx.Err() == nil:
		s.application.reportViolation("Shutdown: %v", err)
	case took > limit+closeSlack:
		s.application.reportViolation("Shutdown took %v, bound by %v", took, limit)
	}
	if left := s.producer.Stats().CallbacksPending; err == nil && left > 0 {
		s.application.reportViolation("%d callbacks have not run when Shutdown returns", left)
	}
	for waited := time.Duration(0); waited < lateCallbacksMax && s.producer.Stats().CallbacksPending > 0; waited += slowMax {
		<-time.After(slowMax)
	}
	s.application.writing.Wait()
	s.doing.closed.Store(true)
	s.network.signal()
}

// lateCallbacksMax is how long callbacks may go on after a Shutdown whose timeout was too short.
const lateCallbacksMax = 10 * time.Second

// closeSlack is how far Shutdown may exceed its timeout.
const closeSlack = time.Second
