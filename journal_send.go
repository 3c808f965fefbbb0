package omnibus

import (
	"context"
	"errors"
	"time"

	"github.com/omnibus-kafka/omnibus/internal/accumulator"
	"github.com/omnibus-kafka/omnibus/internal/broker"
	"github.com/omnibus-kafka/omnibus/internal/callbacks"
	"github.com/omnibus-kafka/omnibus/internal/journal"
	"github.com/omnibus-kafka/omnibus/internal/recordbatch"
	"github.com/omnibus-kafka/omnibus/internal/recovery"
	"github.com/omnibus-kafka/omnibus/internal/resume"
)

// journalSender is one inner producer. It sends the records of the journal until an outcome stays unknown or the
// journal is closed.
type journalSender struct {
	*journaled
	producer *Producer
	ledger   *resume.Ledger
	progress *progress
	holds    bool            // whether the queue is a journal.Holder
	ending   chan struct{}   // closed when no more records are sent
	unsent   callbacks.Queue // callbacks of records that have an outcome without being sent
}

// senderPause returns the pause before the next inner producer starts.
func senderPause(failures int) time.Duration {
	return broker.Backoff{Min: 100 * time.Millisecond, Max: 10 * time.Second}.After(failures, .5)
}

// open starts an inner producer that continues where the previous one ended.
func (j *journaled) open(ctx context.Context) (*journalSender, error) {
	marks, err := j.marks()
	if err != nil {
		return nil, err
	}
	s := &journalSender{journaled: j, progress: newProgress(j.queue.Oldest()), ending: make(chan struct{})}
	s.ledger = resume.NewLedger(marks, s.save)
	s.ledger.Place(j.rule, j.begun)
	if !j.whole {
		s.ledger.Fence(j.begun)
	}
	if j.spilling() && j.ledger.Load() != nil { // the last changes of the previous ledger may not have been saved
		if err := s.ledger.Sync(); err != nil {
			s.end()
			return nil, err
		}
	}
	if _, s.holds = j.queue.(journal.Holder); s.holds {
		s.ledger.EndAtRefusal()
	}
	config := j.config
	config.OnFailure = s.failed
	j.sent.Store(s.progress)
	j.ledger.Store(s.ledger)
	if s.producer, err = Open(resume.WithLedger(ctx, s.ledger), config); err != nil {
		s.end()
		return nil, err
	}
	s.producer.settled = s.settle
	j.sender.Store(s.producer)
	return s, nil
}

// run sends records until the journal is closed and all of them have been sent, or until ctx ends.
func (j *journaled) run(ctx context.Context, s *journalSender) {
	defer close(j.ended)
	for failures := 1; ; failures++ {
		err := s.run(ctx)
		if err == nil || ctx.Err() != nil {
			return
		}
		j.trouble.Store(new(err)) // a copy, because err is reused
		if _, damaged := errors.AsType[*journal.DamageError](err); damaged {
			j.producer.log.Error("stored records cannot be sent any more", "err", err)
			return
		}
		if errors.Is(err, recovery.ErrOvertaken) || errors.Is(err, resume.ErrRefused) {
			failures = 0
		} else {
			j.producer.log.Warn("records are sent again from the last that Kafka has", "err", err)
		}
		if s = j.follow(ctx, failures); s == nil {
			return
		}
	}
}

// follow starts the next inner producer after a pause, and retries until it succeeds. It returns nil if ctx ends first.
func (j *journaled) follow(ctx context.Context, failures int) *journalSender {
	for ; ; failures++ {
		select {
		case <-time.After(senderPause(failures)):
		case <-ctx.Done():
			return nil
		}
		s, err := j.open(ctx)
		if err == nil {
			return s
		}
		j.trouble.Store(&err)
		j.producer.log.Warn("the journal's records wait for another producer", "err", err)
	}
}

// run sends the records of the journal. If it returns an error, another inner producer must take over.
func (s *journalSender) run(ctx context.Context) error {
	sending, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	s.ledger.OnStop(stop)
	err := newJournalReading(s).run(sending)
	if err == nil {
		err = s.producer.Flush(sending)
	}
	if err != nil {
		stop(err)
	}
	s.producer.Shutdown(sending) // immediately, if sending has ended
	s.end()
	stopped := s.ledger.Err()
	if stopped == nil || err == nil && journal.NoRoom(stopped) { // all was sent; the next process will detect that
		return err
	}
	return stopped
}

// end saves the marks for the last time.
func (s *journalSender) end() {
	close(s.ending)
	if s.spilling() {
		s.ledger.Sync() // even without changes: the saved marks must cover all records that were released
	}
	s.ledger.Close()
}

// final reports whether a record has its final outcome. Otherwise the record is left to the next inner producer.
func final(failure error, notWritten bool) bool {
	return failure == nil || notWritten && recovery.RecordAtFault(failure)
}

// settle implements Producer.settled.
func (s *journalSender) settle(part *accumulator.Partition, b *recordbatch.Batch, o recordbatch.Outcome) (submitted func()) {
	if o.Failure != nil && !final(o.Failure.Err, o.Failure.NotWritten) {
		return func() {}
	}
	if !s.holds || o.Failure == nil { // else this producer ends, and no record may be sent as if the refused one had never existed
		s.progress.of(part.Topic.Name, part.Number).open.Add(-int64(b.Count()))
	}
	if o.Failure == nil {
		s.queue.Tally().Settle(b.Count(), b.Tag)
	}
	return s.outcomes.settleBatch(part, b, o)
}

// acked is the callback for records with a callback of their own. Failures are reported to failed instead.
func (s *journalSender) acked(ack Ack, err error) {
	if err == nil {
		s.callBack(ack)
	}
}

// callBack calls the callback of an acknowledged record. The tag of ack is the record's position.
func (j *journaled) callBack(ack Ack) {
	if w, _ := j.outcomes.take(ack.Tag); w.callback != nil {
		ack.Tag, ack.Opaque = w.labels.Tag, w.labels.Opaque
		w.callback(ack, nil)
	}
}

// failed is called for each record that failed, while the record can be read.
func (s *journalSender) failed(failure *RecordError) {
	if !final(failure.Err, failure.notWritten) || !s.claim(failure.Tag) {
		return
	}
	record, _ := failure.Record()
	if err := s.refuse(record, failure); err != nil {
		s.ledger.Stop(err)
		if s.outcomes.miss(failure.Tag, failure) {
			s.tellKept(failure.Tag)
		}
	}
}

// refuse stores a record that Kafka refused permanently with the refused records, and reports the failure.
func (s *journalSender) refuse(r Record, failure *RecordError) error {
	if err := s.keepRefused(&r, failure); err != nil {
		return err
	}
	s.kept(r.Tag)
	s.tellRefused(r.Tag, failure)
	return nil
}

// tellRefused reports the failure of a refused record to the application.
func (j *journaled) tellRefused(position uint64, failure *RecordError) {
	defer failure.source.close()
	w, first := j.outcomes.take(position)
	if first != nil { // the error that the Delivery has
		first.Tag, first.Opaque, first.source = failure.Tag, failure.Opaque, failure.source
		failure = first
	}
	if f := j.producer.settings.OnFailure; f != nil {
		defer j.producer.guard("Config.OnFailure", func() { f(failure) }) // deferred, in case the callback does not return
	}
	w.tellFailure(failure)
}

// callLater submits a function that reports the outcome of a record that is not in a batch. It runs on a callback
// worker, after the other jobs of the queue. It must not run on the caller's goroutine, because the callback may send,
// flush or close, and would then wait for the caller.
func (j *journaled) callLater(queue *callbacks.Queue, position uint64, tell func()) {
	j.outcomes.submit(position, j.producer.callbacks, queue, single(func() { j.producer.guard("callback", tell) }))
}

// single is a callbacks.Job for one record.
type single func()

// Run implements callbacks.Job.
func (t single) Run() { t() }

// Records implements callbacks.Job.
func (single) Records() int { return 1 }

// save stores the marks durably, and removes the records that are no longer needed.
func (j *journaled) save(marks resume.Marks) error {
	begin := j.release(&marks)
	marks.Done, marks.Volatile = begin, j.spilling()
	select {
	case <-j.ended:
		j.lookForMissing(&marks, true)
	default:
		j.lookForMissing(&marks, false)
	}
	text, err := marks.Encode()
	if err != nil {
		return err
	}
	if err := j.queue.Save(text, begin); err != nil {
		return err
	}
	j.room.make()
	return nil
}
