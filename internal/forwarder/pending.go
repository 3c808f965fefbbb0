package forwarder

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

// pendingRecords has the records of this process whose outcome has not been reported yet. Records of earlier processes have neither a
// Delivery nor a callback.
type pendingRecords struct {
	sync.Mutex
	open  pendingTable
	first uint64 // the position of this process's first record, or 0. Later records that are not in open have been reported.
	// rejected has the records for which claimRejection was called, and whether they are stored. The size of the dead letters bounds it.
	rejected map[uint64]bool
	// unstored has the rejections that could not be stored yet. Their callbacks are called after they have been stored.
	unstored map[uint64]Report
	// overflow has the rejected records that were reported and stay in the source: see ErrNoRoom.
	overflow map[uint64]bool
	flushes  []*flushState
	closed   bool // set by failRemaining
	// topics has the topics of records with callbacks, and topicIndex the index of each topic. A run only has the
	// index, because there may be a million runs.
	topics     []string
	topicIndex map[string]int32
}

func newPendingRecords() *pendingRecords {
	return &pendingRecords{
		rejected:   make(map[uint64]bool),
		unstored:   make(map[uint64]Report),
		overflow:   make(map[uint64]bool),
		topicIndex: make(map[string]int32),
	}
}

// addLocked adds a record that was appended to the source. delivery is weak, so that a dropped Delivery takes no memory.
func (o *pendingRecords) addLocked(position uint64, w Waiter, delivery weak.Pointer[recordbatch.Result]) {
	r := run{callback: w.Callback, opaque: w.Labels.Opaque, tag: w.Labels.Tag, delivery: delivery}
	if w.Callback != nil {
		r.topic = o.internTopicLocked(w.Topic)
	}

	o.first = cmp.Or(o.first, position)
	o.open.add(position, r)
}

// internTopicLocked returns the index of a topic in o.topics, to which it adds a new topic.
func (o *pendingRecords) internTopicLocked(name string) int32 {
	if index, known := o.topicIndex[name]; known {
		return index
	}

	topic := strings.Clone(name)
	index := int32(len(o.topics))
	o.topics = append(o.topics, topic)
	o.topicIndex[topic] = index
	return index
}

// waiterLocked returns the waiter of an open record. known is false if only the source has the record's tag.
func (o *pendingRecords) waiterLocked(s slot) (w Waiter, known bool) {
	r := s.run()
	if r == nil {
		return w, false
	}

	w.Labels = recordbatch.Labels{Tag: r.tag + uint64(s.offset-r.offset)*r.step, Opaque: r.opaque}
	if r.callback != nil {
		w.Callback = r.callback
		w.Topic = o.topics[r.topic]
	}
	return w, true
}

// peek is like waiterLocked, for any position.
func (o *pendingRecords) peek(position uint64) (w Waiter, known bool) {
	o.Lock()
	defer o.Unlock()
	if s, open := o.open.find(position); open {
		return o.waiterLocked(s)
	}
	return w, false
}

// take removes a record that is about to be reported.
func (o *pendingRecords) take(position uint64) (w Waiter) {
	o.Lock()
	defer o.Unlock()

	delete(o.unstored, position)
	if s, open := o.open.find(position); open {
		w, _ = o.waiterLocked(s)
		o.open.remove(s)
	}
	return w
}

// completeBatchLocked sets the outcome of the records of a batch. The caller submits the callbacks before it unlocks o.
func (o *pendingRecords) completeBatchLocked(partition int32, b *recordbatch.Batch, outcome recordbatch.Outcome) {
	if len(o.open.chunks) == 0 {
		return
	}

	for i := range b.Count() {
		of := outcome
		if of.Offset >= 0 {
			of.Offset += int64(i)
		}
		o.completeLocked(b.Tag(i), partition, of, true)
	}
}

// complete sets the outcome of a record that is not in a batch and has no offset. unreported means that the caller has to submit its
// report, and submitted that this was done before.
func (o *pendingRecords) complete(position uint64, partition int32, failure *recordbatch.Failure) (unreported, submitted bool) {
	o.Lock()
	defer o.Unlock()

	outcome := recordbatch.Outcome{Offset: -1, LogAppendTime: -1, Failure: failure}
	unreported = o.completeLocked(position, partition, outcome, false)

	s, open := o.open.find(position)
	return unreported, open && s.isSubmitted()
}

// completeLocked sets the outcome of a record's Delivery, unless it has one. submitted means that the caller submits the
// report in any case; otherwise the result says whether there is one to submit.
func (o *pendingRecords) completeLocked(position uint64, partition int32, outcome recordbatch.Outcome, submitted bool) (unreported bool) {
	s, open := o.open.find(position)
	if !open || s.isSubmitted() {
		return false
	}

	silent := outcome.Failure == nil // whether there is nothing to report
	if r := s.run(); r != nil {
		if result := r.delivery.Value(); result != nil {
			result.CompleteSingle(partition, outcome)
		}
		r.delivery = weak.Pointer[recordbatch.Result]{}
		silent = silent && r.callback == nil
	}

	if silent || submitted {
		o.setSubmittedLocked(s, true)
	}
	if silent {
		o.open.remove(s)
	}
	return !silent && !submitted
}

// setSubmittedLocked sets whether a record's report was submitted, and updates the flushes that wait for the record.
func (o *pendingRecords) setSubmittedLocked(s slot, submitted bool) {
	if s.isSubmitted() == submitted {
		return
	}
	s.submitted.set(s.offset, submitted)

	for _, f := range o.flushes {
		if s.position() >= f.before {
			continue
		}
		if submitted {
			f.removeRecord()
		} else {
			f.addRecord()
		}
	}
}

// submit submits the job that reports the outcome of a record.
func (o *pendingRecords) submit(position uint64, to *callbacks.Dispatcher, queue *callbacks.Queue, job callbacks.Job) {
	o.Lock()
	defer o.Unlock()

	to.Submit(queue, job)
	if s, open := o.open.find(position); open {
		o.setSubmittedLocked(s, true)
	}
}

// claimRejection reports whether the caller has to store and report a rejection. Several pipelines may see the same rejection, and
// only the first caller claims it. reported means that the record needs nothing more. Both are false while another caller
// is handling the rejection.
func (o *pendingRecords) claimRejection(position uint64) (claimed, reported bool) {
	o.Lock()
	defer o.Unlock()

	_, open := o.open.find(position)
	ofThisProcess := o.first != 0 && position >= o.first
	if !open && o.closed && ofThisProcess {
		return false, true
	}

	// A record that is no longer open may still need this: a broker acknowledged it as the duplicate of another process's batch, and
	// rejected it when it was sent again.
	if stored, before := o.rejected[position]; before {
		return false, stored && !open
	}
	o.rejected[position] = false
	return true, false
}

// markDeadLettered records that the caller of claimRejection has stored the rejection, or with overflow that the record stays in the source.
func (o *pendingRecords) markDeadLettered(position uint64, overflow bool) {
	o.Lock()
	defer o.Unlock()

	if overflow {
		o.overflow[position] = true
	}
	if _, claimed := o.rejected[position]; claimed {
		o.rejected[position] = true
	}
}

// deferRejection is called if a rejection could not be stored. The callback is then not called yet: the next session tries again, or
// failRemaining returns the record. late means that neither will happen any more.
func (o *pendingRecords) deferRejection(position uint64, rejection Report) (late bool) {
	o.Lock()
	defer o.Unlock()

	delete(o.rejected, position)
	s, open := o.open.find(position)
	if !open {
		return false
	}

	if _, before := o.unstored[position]; !before {
		o.unstored[position] = Report{Partition: rejection.Partition, Failure: rejection.Failure}
	}
	if !o.closed {
		o.setSubmittedLocked(s, false)
	}
	return o.closed
}

// asDeferred returns r with the failure of an earlier rejection that could not be stored, if there is one. The Delivery has that failure.
func (o *pendingRecords) asDeferred(position uint64, r Report) Report {
	o.Lock()
	defer o.Unlock()
	if first, deferred := o.unstored[position]; deferred {
		r.Partition = first.Partition
		r.Failure = first.Failure
	}
	return r
}

// failRemaining ends the Deliveries of all records without an outcome. It returns the positions of the records
// whose callback was not submitted.
func (o *pendingRecords) failRemaining(failureOf func(position uint64) *recordbatch.Failure) (unreported []uint64) {
	o.Lock()
	defer o.Unlock()

	o.closed = true
	for s := range o.open.unsubmitted() {
		w, _ := o.waiterLocked(s)
		position := s.position()
		outcome := recordbatch.Outcome{Offset: -1, LogAppendTime: -1, Failure: failureOf(position)}
		o.completeLocked(position, -1, outcome, w.Callback == nil)

		if w.Callback == nil {
			o.open.remove(s)
		} else {
			unreported = append(unreported, position)
		}
	}
	return unreported
}

// flushState is the state of one call of Flush.
type flushState struct {
	before    uint64        // the position of the first record that it does not wait for
	remaining int           // how many earlier records are not submitted yet
	done      chan struct{} // closed when remaining becomes 0
}

func (f *flushState) addRecord() {
	f.remaining++
	if f.remaining == 1 {
		f.done = make(chan struct{})
	}
}

func (f *flushState) removeRecord() {
	f.remaining--
	if f.remaining == 0 {
		close(f.done)
	}
}

// flush waits until the outcomes of all records before a position have been reported.
func (o *pendingRecords) flush(ctx context.Context, dispatcher *callbacks.Dispatcher, before uint64) error {
	f := o.beginFlush(before)
	defer o.endFlush(f)

	for {
		err := dispatcher.Flush(ctx, func(ctx context.Context) error { return o.waitCallbacksSubmitted(ctx, f) })
		_, open := o.flushProgress(f)
		if err != nil || open == 0 { // otherwise a rejection could not be stored, see deferRejection
			return err
		}
	}
}

func (o *pendingRecords) beginFlush(before uint64) *flushState {
	o.Lock()
	defer o.Unlock()

	f := &flushState{before: before, done: make(chan struct{})}
	for s := range o.open.unsubmitted() {
		if s.position() < before {
			f.remaining++
		}
	}
	o.flushes = append(o.flushes, f)
	return f
}

func (o *pendingRecords) endFlush(f *flushState) {
	o.Lock()
	defer o.Unlock()
	o.flushes = slices.DeleteFunc(o.flushes, func(other *flushState) bool { return other == f })
}

func (o *pendingRecords) flushProgress(f *flushState) (none <-chan struct{}, open int) {
	o.Lock()
	defer o.Unlock()
	return f.done, f.remaining
}

// waitCallbacksSubmitted waits until the callbacks of all records that f waits for have been submitted.
func (o *pendingRecords) waitCallbacksSubmitted(ctx context.Context, f *flushState) error {
	for {
		none, open := o.flushProgress(f)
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
