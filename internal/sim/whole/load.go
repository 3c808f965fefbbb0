package whole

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
	"github.com/omnibus-kafka/omnibus/internal/sim/draw"
	"github.com/omnibus-kafka/omnibus/internal/sim/harness"
)

// writer is a goroutine of the application. Once it runs, only that goroutine uses the fields.
type writer struct {
	producer  *omnibus.Producer
	number    int
	strict    bool // it uses only callbacks, and their order is checked
	dice      draw.Dice
	jobs      chan *burst
	topics    []*topic
	callbacks []func(omnibus.Ack, error) // by topic
	returned  []atomic.Uint32            // by topic: for how many records the call of the producer has returned
	open      []ticket
	value     []byte
}

// ticket is a record whose outcome the writer has not received yet.
type ticket struct {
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
	verb      verb
	hurry     time.Duration // how long a call may wait; 0 for no limit
}

// verb is the method with which a record is passed to the producer.
type verb int

const (
	enqueueFunc verb = iota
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

// complain records a broken promise. Any goroutine may call it.
func (a *application) complain(format string, args ...any) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.mu.complaints = append(a.mu.complaints, fmt.Sprintf(format, args...))
}

// load schedules the records, and the close of the producer.
func (s *schedule) load() {
	d := draw.NewDice(s.setup.Seed, draw.ForLoad)
	for i := range s.setup.Whole.Writers {
		s.addWriter(i)
	}
	most := draw.Pick(d, 3, 40, 400)
	for left := s.setup.Whole.Records; left > 0; {
		w := s.writers[d.IntN(len(s.writers))]
		b := s.drawBurst(d, w, min(left, 1+d.IntN(most)))
		left -= b.count
		s.After(d.Within(draw.FaultsEnd), func() { w.jobs <- b })
	}
	for range s.setup.Load.Flushes {
		s.After(d.Within(draw.FaultsEnd), func() { s.application.rest.Go(s.flush) })
	}
	s.After(max(draw.FaultsEnd+time.Millisecond, s.writeOn()), func() {
		for _, w := range s.writers {
			close(w.jobs)
		}
	})
	early := s.setup.Load.Close
	s.After(max(early, 0), func() {
		if early > 0 {
			s.doing.gaveUp = true
		}
		s.application.rest.Go(func() { s.close(early > 0) })
	})
}

// Records with acks=0 are written from onFrom to onUntil, after the last fault. The first ones may be lost, because the
// producer notices a dead connection only by losing some. Those from onArrives on must arrive.
const (
	onFrom    = draw.FaultsEnd + 2*time.Second
	onEvery   = 250 * time.Millisecond
	onArrives = onFrom + 2*time.Second
	onUntil   = onArrives + 2*time.Second
)

// writeOn schedules records for the topics with acks=0 after the last fault, and returns when the last of them must have arrived.
// It does nothing if a topic refuses records, because each refusal closes the connection and costs the other records on it.
func (s *schedule) writeOn() (until time.Duration) {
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
		producer: s.producer, number: number, dice: draw.NewDice(s.setup.Seed, forWriters+uint64(number)), topics: s.topics,
		jobs:  make(chan *burst, s.setup.Whole.Records+100), // large enough that the schedule never blocks
		value: make([]byte, check.StampBytes+s.setup.Whole.PayloadMax), returned: make([]atomic.Uint32, len(s.topics)),
	}
	w.strict = w.dice.Chance(60)
	for _, t := range s.topics {
		h := t.Histories[number]
		if w.strict {
			h.InOrder()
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
		t.tell(h, a, err)
		if every > 0 && a.Tag%uint64(every) == 0 {
			<-time.After(time.Duration(a.Tag) * time.Microsecond % slowMax)
		}
		s.application.hooks.mayPanic(a.Tag)
	}
}

func (s *schedule) drawBurst(d draw.Dice, w *writer, count int) *burst {
	b := &burst{topic: d.IntN(len(s.topics)), partition: d.Int32N(60), count: count, keyed: d.Chance(s.setup.Whole.KeyedOf100)}
	if d.Chance(s.setup.Load.HotOf100) {
		b.topic, b.partition = 0, 0
	}
	if !w.strict {
		b.verb = verb(d.IntN(int(verbs)))
	}
	if b.verb == send {
		b.count = min(b.count, 5) // each waits for the previous one
	}
	if d.Chance(5) {
		b.hurry = d.Within(20 * time.Millisecond)
	}
	return b
}

// run writes the bursts one after another. At the end it waits for the outcomes that it has not received.
func (w *writer) run() {
	for b := range w.jobs {
		w.write(b)
	}
	for i := range w.open {
		w.wait(context.Background(), &w.open[i])
	}
}

// write writes a burst.
func (w *writer) write(b *burst) {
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
		w.hand(ctx, b, i)
		w.returned[b.topic].Store(uint32(w.topics[b.topic].Histories[w.number].Count()))
	}
}

// record creates the next record of a burst. The writer reuses value.
func (w *writer) record(b *burst, value []byte) (r omnibus.Record, h *check.History, sequence uint32) {
	t := w.topics[b.topic]
	r = omnibus.Record{Topic: t.Name, Key: []byte("k"), Value: value}
	asked := int32(check.NoPartition)
	if b.keyed {
		r.Key = []byte{'k', byte('0' + w.dice.IntN(8))}
	} else {
		asked = b.partition % t.Count.Load()
		r.Partition = omnibus.At(asked)
		if w.dice.Chance(t.KeylessOf100) {
			r.Key = nil
		}
	}
	if t.Aged {
		r.Timestamp = time.Now().Add(-ageMax)
	}
	early := t.EarlyOf100 > 0 && w.dice.Chance(t.EarlyOf100)
	if early {
		r.Timestamp = time.Now().Add(earlyBy)
	}
	h = t.Histories[w.number]
	sequence = h.Add(asked)
	if r.Key == nil || early || recordbatch.BatchHeaderLen+recordBytes+len(value) > t.BytesMax {
		t.refusable.Store(written{h, sequence}, true)
	}
	r.Tag = uint64(sequence)
	h.Stamp(value, r.Key, sequence)
	return r, h, sequence
}

// hand passes a record to the producer.
func (w *writer) hand(ctx context.Context, b *burst, i int) {
	length := check.StampBytes + (i*7+b.count)%(len(w.value)-check.StampBytes)
	r, h, sequence := w.record(b, w.value[:length])
	one := ticket{topic: w.topics[b.topic], sequence: sequence}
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
		w.sent(h, &one, ack, err)
		return
	}
	if err != nil {
		h.Refuse(sequence)
	} else {
		w.open = append(w.open, one)
	}
}

// sent records the outcome of a record sent with Send. A record that was never in a request counts as refused, because
// the error is the same as for a refused one.
func (w *writer) sent(h *check.History, one *ticket, ack omnibus.Ack, err error) {
	if pending := (*omnibus.PendingError)(nil); errors.As(err, &pending) {
		one.delivery = pending.Delivery
		w.open = append(w.open, *one)
		return
	}
	if failed := (*omnibus.RecordError)(nil); errors.As(err, &failed) && failed.Attempts == 0 && failed.NotWritten() {
		h.Refuse(one.sequence)
		return
	}
	one.topic.tell(h, ack, err)
}

// sendAll writes a burst with SendAll. It limits the number of records.
func (w *writer) sendAll(ctx context.Context, b *burst) {
	b.count = min(b.count, 100)
	var records []omnibus.Record
	first := uint32(0)
	for i := range b.count {
		value := make([]byte, check.StampBytes+i%5)
		r, _, sequence := w.record(b, value)
		if i == 0 {
			first = sequence
		}
		records = append(records, r)
	}
	t := w.topics[b.topic]
	for i, result := range w.producer.SendAll(ctx, records) {
		w.sent(t.Histories[w.number], &ticket{topic: t, sequence: first + uint32(i)}, result.Ack, result.Err)
	}
}

// wait waits for the outcome of a record.
func (w *writer) wait(ctx context.Context, one *ticket) {
	ack, err := one.delivery.Wait(ctx)
	one.topic.tell(one.topic.Histories[w.number], ack, err)
}

// tell records an outcome.
func (t *topic) tell(h *check.History, ack omnibus.Ack, err error) {
	if err == nil {
		if ack.Offset >= 0 {
			t.acked[ack.Partition].Store(true)
		}
		h.Tell(uint32(ack.Tag), check.Outcome{Fate: check.Acked, Partition: ack.Partition, Offset: ack.Offset})
		return
	}
	failed := (*omnibus.RecordError)(nil)
	if !errors.As(err, &failed) {
		return // the record stays open, and the checker reports it
	}
	fate := check.Unknown
	if omnibus.NotWritten(err) {
		fate = check.NotWritten
	}
	if _, refusable := t.refusable.Load(written{h, uint32(failed.Tag)}); !refusable || fate == check.Unknown && t.Idempotent {
		t.failure.CompareAndSwap(nil, failed)
	}
	h.Tell(uint32(failed.Tag), check.Outcome{Fate: fate, Partition: failed.Partition, Offset: -1})
}

// flush calls Flush, which must return, and only after the callbacks of all earlier records have run.
func (s *schedule) flush() {
	ctx, cancel := context.WithTimeout(context.Background(), harness.SettledMax)
	defer cancel()
	untold := s.untold()
	if err := s.producer.Flush(ctx); err != nil {
		s.application.complain("a flush did not end: %v", err)
		return
	}
	if n := untold(); n > 0 {
		s.application.complain("a flush returned before the callbacks of %d records had run", n)
	}
}

// untold returns a function that counts the records enqueued so far whose callback has not run. It covers only the
// writers that use nothing but callbacks.
func (s *schedule) untold() func() int {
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
				if h.Outcome(sequence).Fate == check.Open {
					records++
				}
			}
		}
		return records
	}
}

// close closes the producer, either in the middle of its work or when all records are done.
func (s *schedule) close(early bool) {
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
		s.application.complain("Shutdown: %v", err)
	case took > limit+closeSlack:
		s.application.complain("Shutdown took %v, bound by %v", took, limit)
	}
	if left := s.producer.Stats().CallbacksPending; err == nil && left > 0 {
		s.application.complain("%d callbacks have not run when Shutdown returns", left)
	}
	for waited := time.Duration(0); waited < lateCallbacksMax && s.producer.Stats().CallbacksPending > 0; waited += slowMax {
		<-time.After(slowMax)
	}
	s.application.writing.Wait()
	s.doing.closed.Store(true)
	s.network.rouse()
}

// lateCallbacksMax is how long callbacks may go on after a Shutdown whose timeout was too short.
const lateCallbacksMax = 10 * time.Second

// closeSlack is how far Shutdown may exceed its timeout.
const closeSlack = time.Second
