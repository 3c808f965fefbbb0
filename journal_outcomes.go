package omnibus

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"sync"
	"weak"

	"github.com/omnibus-kafka/omnibus/internal/callbacks"
	"github.com/omnibus-kafka/omnibus/internal/recordbatch"
)

// outcomes has the records of this process whose outcome has not been reported yet, by position in the journal. Records
// of earlier processes have neither a Delivery nor a callback.
type outcomes struct {
	sync.Mutex
	open  waiters
	first uint64 // the position of this process's first record, or 0. Later records that are not in open have been reported.
	// refused has the refused records of earlier processes for which claim was called, and whether they are stored.
	refused map[uint64]bool
	// unstored has the refusals that could not be stored yet. Their callbacks are called after they have been stored.
	unstored map[uint64]*RecordError
	// overflow has the rejected records that were reported and stay in the journal, because its folder refused is full.
	overflow map[uint64]bool
	flushes  []*flush
	closed   bool // set by keep
	// topics has the topics of records with callbacks, and numbers the index of each topic. A waiter only has the
	// index, because there may be a million waiters.
	topics  []string
	numbers map[string]int32
}

// waiter has the callback and the Delivery of one record.
type waiter struct {
	callback func(Ack, error)
	// delivery is a weak pointer, so that a record whose Delivery was dropped uses almost no memory while it waits for
	// Kafka.
	delivery weak.Pointer[storedRecord]
	labels   recordbatch.Labels
	topic    int32 // index in outcomes.topics, if there is a callback
	open     bool
	settled  bool // the Delivery has the outcome
	// submitted is set when the callback is submitted to the Dispatcher, and claimed when a refusal is about to be
	// stored. The record stays open until the callback is called.
	submitted, claimed bool
}

// addLocked adds a record that was appended to the journal.
func (o *outcomes) addLocked(position uint64, topic string, w waiter) {
	if w.callback != nil {
		number, known := o.numbers[topic]
		if !known {
			if o.numbers == nil {
				o.numbers = make(map[string]int32)
			}
			number = int32(len(o.topics))
			o.topics, o.numbers[topic] = append(o.topics, strings.Clone(topic)), number
		}
		w.topic = number
	}
	o.first = cmp.Or(o.first, position)
	o.open.add(position, w)
}

// topicOf returns the topic of a record with a callback.
func (o *outcomes) topicOf(w waiter) string {
	o.Lock()
	defer o.Unlock()
	return o.topics[w.topic]
}

// settleBatchLocked sets the outcome of the records of a batch. The caller submits the callbacks before it unlocks o.
func (o *outcomes) settleBatchLocked(partition int32, b *recordbatch.Batch, outcome recordbatch.Outcome) {
	for i := range b.Count() {
		of := outcome
		if of.Offset >= 0 {
			of.Offset += int64(i)
		}
		o.settleLocked(b.Tag(i), partition, of, true)
	}
}

// settle sets the outcome of a record. It reports whether the caller has to submit a callback, with callLater.
func (o *outcomes) settle(position uint64, partition int32, outcome recordbatch.Outcome) (untold bool) {
	o.Lock()
	defer o.Unlock()
	return o.settleLocked(position, partition, outcome, false)
}

// fail sets the outcome of a record that is not in a batch. It reports whether a refusal of the record was submitted
// before.
func (o *outcomes) fail(position uint64, e *RecordError) (submitted bool) {
	o.Lock()
	defer o.Unlock()
	failure := &recordbatch.Failure{Err: e.Err, NotWritten: e.notWritten, Where: e.Where}
	o.settleLocked(position, e.Partition, recordbatch.Outcome{Offset: -1, LogAppendTime: -1, Failure: failure}, false)
	w := o.open.at(position)
	return w != nil && w.submitted
}

// claim reports whether the caller has to store and report a refusal. Several pipelines may see the same refusal, and
// only the first caller claims it. told means that the record needs nothing more. Both are false while another caller
// is handling the refusal.
func (o *outcomes) claim(position uint64) (claimed, told bool) {
	o.Lock()
	defer o.Unlock()
	if o.first == 0 || position < o.first {
		if o.refused == nil {
			o.refused = make(map[uint64]bool)
		}
		stored, before := o.refused[position]
		o.refused[position] = stored
		return !before, stored
	}
	w := o.open.at(position)
	if w == nil || w.claimed {
		return false, w == nil
	}
	w.claimed = true
	return true, false
}

// stored notes that the caller of claim has stored the refusal.
func (o *outcomes) stored(position uint64) {
	o.Lock()
	defer o.Unlock()
	if _, claimed := o.refused[position]; claimed {
		o.refused[position] = true
	}
}

// addOverflow notes that a rejected record stays in the journal.
func (o *outcomes) addOverflow(position uint64) {
	o.Lock()
	defer o.Unlock()
	if o.overflow == nil {
		o.overflow = make(map[uint64]bool)
	}
	o.overflow[position] = true
}

// overflowed reports whether addOverflow was called for a record.
func (o *outcomes) overflowed(position uint64) bool {
	o.Lock()
	defer o.Unlock()
	return o.overflow[position]
}

func (o *outcomes) overflowCount() int64 {
	o.Lock()
	defer o.Unlock()
	return int64(len(o.overflow))
}

// settleLocked sets the outcome of a record's Delivery, unless it has one. submitted means that the caller submits the
// callback in any case; otherwise the result reports whether there is a callback to submit.
func (o *outcomes) settleLocked(position uint64, partition int32, outcome recordbatch.Outcome, submitted bool) (untold bool) {
	w := o.open.at(position)
	if w == nil || w.submitted {
		return false
	}
	if !w.settled {
		w.settled = true
		if r := w.delivery.Value(); r != nil {
			r.result.End(partition, outcome)
		}
	}
	silent := w.callback == nil && outcome.Failure == nil
	if silent || submitted {
		o.markLocked(position, w, true)
	}
	untold = !w.submitted
	if silent {
		o.open.remove(position)
	}
	return untold
}

// markLocked sets whether a record's callback was submitted, and updates the flushes that wait for the record. A record
// without a callback counts as submitted.
func (o *outcomes) markLocked(position uint64, w *waiter, submitted bool) {
	if w == nil || w.submitted == submitted {
		return
	}
	w.submitted = submitted
	for _, f := range o.flushes {
		switch {
		case position >= f.before:
		case submitted:
			if f.open--; f.open == 0 {
				close(f.none)
			}
		default:
			if f.open++; f.open == 1 {
				f.none = make(chan struct{})
			}
		}
	}
}

// submit submits the job that reports the outcome of a record.
func (o *outcomes) submit(position uint64, to *callbacks.Dispatcher, queue *callbacks.Queue, job callbacks.Job) {
	o.Lock()
	defer o.Unlock()
	to.Submit(queue, job)
	o.markLocked(position, o.open.at(position), true)
}

// peek returns the waiter of a record of this process that was not reported yet. Otherwise its field open is false.
func (o *outcomes) peek(position uint64) waiter {
	o.Lock()
	defer o.Unlock()
	if w := o.open.at(position); w != nil {
		return *w
	}
	return waiter{}
}

// take removes a record whose callback is about to be called. If a refusal of the record could not be stored at first,
// refusal is the error that the Delivery got.
func (o *outcomes) take(position uint64) (w waiter, refusal *RecordError) {
	o.Lock()
	defer o.Unlock()
	refusal = o.unstored[position]
	delete(o.unstored, position)
	return o.open.remove(position), refusal
}

// miss is called if a refusal could not be stored. The callback is then not called yet: the next pipeline tries again, or
// keep returns the record. late means that neither will happen any more.
func (o *outcomes) miss(position uint64, refusal *RecordError) (late bool) {
	o.Lock()
	defer o.Unlock()
	delete(o.refused, position)
	w := o.open.at(position)
	if w == nil {
		return false
	}
	if o.unstored == nil {
		o.unstored = make(map[uint64]*RecordError)
	}
	if o.unstored[position] == nil {
		o.unstored[position] = refusal
	}
	if o.closed {
		return true
	}
	w.claimed = false
	o.markLocked(position, w, false)
	return false
}

// keep ends the Deliveries of all records without an outcome with ErrKept. It returns the positions of the records
// whose callback was not submitted.
func (o *outcomes) keep(why func(position uint64) error) (untold []uint64) {
	o.Lock()
	defer o.Unlock()
	o.closed = true
	for position, w := range o.open.all() {
		if w.submitted {
			continue
		}
		failure := &recordbatch.Failure{Err: why(position), Where: "journal"}
		o.settleLocked(position, -1, recordbatch.Outcome{Offset: -1, LogAppendTime: -1, Failure: failure}, w.callback == nil)
		if w.callback == nil {
			o.open.remove(position)
		} else {
			untold = append(untold, position)
		}
	}
	return untold
}

// flush is the state of one call of Flush.
type flush struct {
	before uint64        // the position of the first record that it does not wait for
	open   int           // how many earlier records are not submitted yet
	none   chan struct{} // closed when open becomes 0
}

// flush waits until the outcomes of all records before a position have been reported.
func (o *outcomes) flush(ctx context.Context, told *callbacks.Dispatcher, before uint64) error {
	f := o.begin(before)
	defer o.end(f)
	for {
		err := told.Flush(ctx, func(ctx context.Context) error { return o.wait(ctx, f) })
		if _, open := o.state(f); err != nil || open == 0 { // otherwise a refusal could not be stored, see miss
			return err
		}
	}
}

func (o *outcomes) begin(before uint64) *flush {
	o.Lock()
	defer o.Unlock()
	f := &flush{before: before, none: make(chan struct{})}
	for position, w := range o.open.all() {
		if position < before && !w.submitted {
			f.open++
		}
	}
	o.flushes = append(o.flushes, f)
	return f
}

func (o *outcomes) end(f *flush) {
	o.Lock()
	defer o.Unlock()
	o.flushes = slices.DeleteFunc(o.flushes, func(other *flush) bool { return other == f })
}

func (o *outcomes) state(f *flush) (none <-chan struct{}, open int) {
	o.Lock()
	defer o.Unlock()
	return f.none, f.open
}

// wait waits until the callbacks of all records that f waits for have been submitted.
func (o *outcomes) wait(ctx context.Context, f *flush) error {
	for {
		none, open := o.state(f)
		if open == 0 {
			return nil
		}
		select {
		case <-none:
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
}
