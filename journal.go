package omnibus

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/omnibus-kafka/omnibus/internal/checkpoint"
	"github.com/omnibus-kafka/omnibus/internal/forwarder"
	"github.com/omnibus-kafka/omnibus/internal/journal"
	"github.com/omnibus-kafka/omnibus/internal/journalsource"
	"github.com/omnibus-kafka/omnibus/internal/partitioner"
	"github.com/omnibus-kafka/omnibus/internal/pipeline"
	"github.com/omnibus-kafka/omnibus/internal/recordbatch"
)

// Journal stores records until Kafka has them. Package journal stores them on disk, package sqloutbox in a database
// table. Programs cannot write a journal of their own.
type Journal interface {
	// Validate returns the error that Config.Validate should report. It does not access the disk.
	Validate() error
	// Open opens the journal for one producer, which closes it.
	Open() (journalsource.Handle, error)
}

// journalProducer is the part of a producer with Config.Journal. Callers append records to the journal, and the forwarder sends them and
// keeps track of their outcomes. This type converts between them and the types of the API.
type journalProducer struct {
	producer  *Producer
	source    forwarder.Source
	disk      *journalsource.Source // the source if callers can append to it, else nil
	forwarder forwarder.Forwarder
	counted   atomic.Pointer[countedPipeline]
	cancel    context.CancelCauseFunc // gives up the records without an outcome
}

// openJournal opens the journal, and starts to send its records.
func (p *Producer) openJournal(ctx context.Context) error {
	opened, err := p.settings.Journal.Open()
	if err != nil {
		return fmt.Errorf("Config.Journal: %w", err)
	}

	source := opened.Source
	j := &journalProducer{producer: p, source: source, disk: opened.Disk}
	p.journal = j
	if j.disk != nil {
		if err := j.disk.Prepare(p.log); err != nil {
			return errors.Join(fmt.Errorf("Config.Journal: %w", err), source.Close())
		}
		j.disk.Log().LimitCache(2 * p.settings.BufferBytes) // a small buffer.memory asks for a small process
	}
	ctx, j.cancel = context.WithCancelCause(context.WithoutCancel(ctx))
	rule := partitioner.SavedPartitioner{IgnoreKeys: p.settings.IgnoreKeys}
	if s, ok := p.settings.Partitioner.(hashPartitioner); ok {
		rule.Scheme = s.hash
	}
	err = j.forwarder.Start(ctx, forwarder.Config{
		Source: source, Rule: rule, Owner: j, Callbacks: p.callbacks, AckCallback: j.reportAcked, Interrupted: errLeftInJournal, Logger: p.log,
		Appended: j.disk != nil,
	})
	if err != nil {
		j.cancel(err)
		return errors.Join(err, source.Close())
	}
	if j.disk != nil {
		j.disk.Start(&j.forwarder, errJournalFull)
	}
	return nil
}

// errJournalFull ends a wait for the journal. The text of ErrBufferFull is about buffer.memory, which does not help here.
var errJournalFull = &detailedError{"the journal did not accept the record within max.block.ms", []error{ErrBufferFull}}

// errLeftInJournal is the error of the batches of a pipeline that is closed, usually to be replaced. Logs and traces show it.
var errLeftInJournal = &detailedError{"sending was interrupted; the records stay stored, and will be sent when it resumes", []error{ErrClosed}}

// OpenPipeline implements forwarder.Owner.
func (j *journalProducer) OpenPipeline(ctx context.Context, checkpointer *checkpoint.Checkpointer, bufferBytesMin int64) *pipeline.Pipeline {
	next := &countedPipeline{pipeline: j.producer.openPipeline(ctx, checkpointer, max(j.producer.settings.BufferBytes, bufferBytesMin))}
	if closed := j.counted.Load(); closed != nil {
		next.earlier = closed.stats()
	}
	j.counted.Store(next)
	return next.pipeline
}

// CountRejection implements forwarder.Owner.
func (j *journalProducer) CountRejection(topic string, partition int32, failure *recordbatch.Failure) {
	failure.Err = j.producer.toPublicError(failure.Err)
	j.producer.failures.countRejection(newRecordError(topic, partition, recordbatch.Labels{}, failure))
}

// Report implements forwarder.Owner.
func (j *journalProducer) Report(r forwarder.Report) {
	if r.Failure == nil {
		unknown := recordbatch.Outcome{Offset: -1, LogAppendTime: -1}
		j.callBack(r, newAck(r.Topic, r.Partition, r.Labels, unknown, r.Timestamp), nil)
		return
	}

	failure := newRecordError(r.Topic, r.Partition, r.Labels, r.Failure)
	ack := failure.toAck()

	if r.Rejected != nil {
		failure.source = &failedRecordView{unbatched: recordFromJournal(r.Rejected), labels: r.Labels}
		defer failure.source.close()

		if onFailure := j.producer.settings.OnFailure; onFailure != nil {
			// Deferred, in case the callback does not return.
			defer j.producer.callWithRecover("Config.OnFailure", func() { onFailure(failure) })
		}
	}

	j.callBack(r, ack, failure)
}

// callBack calls the record's callback, if it has one.
func (j *journalProducer) callBack(r forwarder.Report, ack Ack, err error) {
	if callback, ok := r.Callback.(func(Ack, error)); ok {
		j.producer.callWithRecover("callback", func() { callback(ack, err) })
	}
}

func recordFromJournal(stored *journal.Record) *Record {
	r := &Record{Topic: stored.Topic, Partition: At(stored.Partition), Key: stored.Key, Value: stored.Value, Timestamp: time.UnixMilli(stored.Timestamp)}
	for _, h := range stored.Headers {
		r.Headers = append(r.Headers, Header(h))
	}
	return r
}

// reportAcked is the forwarder.Config.AckCallback. The tag of ack is the record's position. Failures are left to handleFailure.
func (j *journalProducer) reportAcked(ack Ack, err error) {
	if err != nil {
		return
	}
	w := j.forwarder.TakeWaiter(ack.Tag)
	if callback, ok := w.Callback.(func(Ack, error)); ok {
		ack.Tag, ack.Opaque = w.Labels.Tag, w.Labels.Opaque
		callback(ack, nil)
	}
}

// handleFailure is called for each record of a batch that failed, while the record can be read. The tag of e is its position. Records that
// Kafka did not reject permanently are left to the next pipeline.
func (j *journalProducer) handleFailure(from *pipeline.Pipeline, e *RecordError, failure *recordbatch.Failure) {
	if !j.forwarder.IsFinalFailure(failure) {
		return
	}
	r, _ := e.Record()
	stored := &journal.Record{Topic: e.Topic, Partition: e.Partition, Timestamp: r.Timestamp.UnixMilli(), Key: r.Key, Value: r.Value}
	for _, h := range r.Headers {
		stored.Headers = append(stored.Headers, journal.Header(h))
	}
	j.forwarder.RejectSent(from.Checkpointer(), e.Tag, stored, failure)
}

// storedRecord connects a Delivery to its record in the journal.
type storedRecord struct {
	result   recordbatch.Result
	journal  *journalProducer
	position uint64
}

// SkipLinger implements recordbatch.Queue. Records in a journal do not linger.
func (r *storedRecord) SkipLinger() {}

// DelayReason implements recordbatch.Queue.
func (r *storedRecord) DelayReason() error { return r.journal.forwarder.Err() }

// Stored waits until the record is on disk, where it survives a crash of the process and a power failure, or until
// Kafka has it. It requires Config.Journal, with which the record will be sent, if necessary after a restart. Without a
// journal the error is ErrNoJournal. If ctx ends first, Stored returns its error, but the record is still stored and sent:
// call Stored again rather than Enqueue.
func (d Delivery) Stored(ctx context.Context) error {
	if d.result == nil {
		return &RecordError{Partition: -1, Err: ErrInvalidRecord, notWritten: true}
	}
	if _, fake := d.result.Queue.(fakeQueue); fake {
		return nil
	}
	r, ok := d.result.Queue.(*storedRecord)
	if !ok {
		return ErrNoJournal
	}
	if r.journal.disk.Spills() {
		return d.waitStoredOrSent(ctx, r)
	}
	return r.journal.disk.Log().WaitSynced(ctx, r.position)
}

// waitStoredOrSent does the work of Stored for a journal that spills.
func (d Delivery) waitStoredOrSent(ctx context.Context, r *storedRecord) error {
	either, stop := context.WithCancel(ctx)
	defer stop()
	go func() {
		if _, err := d.Wait(either); err == nil {
			stop()
		}
	}()
	err := r.journal.disk.Log().WaitSynced(either, r.position)
	if err != nil && d.Done() {
		if _, failure := d.outcome(); failure == nil {
			return nil
		}
	}
	return err
}

// shutdown does the work of Producer.Shutdown. Records without an outcome when ctx ends stay in the journal.
func (j *journalProducer) shutdown(ctx context.Context) error {
	j.forwarder.BeginClose()
	stop := context.AfterFunc(ctx, func() { j.cancel(context.Cause(ctx)) })
	defer stop()
	// Only the pipeline can be blocked by the application. Waiting for the disk is not given up.
	if !pipeline.RunWithGracePeriod(ctx, func() { <-j.forwarder.Done() }) && !j.forwarder.Pipeline().Stopped() {
		kept := j.forwarder.PendingRecords()
		go func() { _ = j.closeJournal(ctx) }()
		return &UnsentError{Kept: kept, Err: fmt.Errorf("%w: %w", context.Cause(ctx), pipeline.ErrBlocked)}
	}
	return j.closeJournal(ctx)
}

// closeJournal reports the remaining records and closes the journal, once the forwarder has ended.
func (j *journalProducer) closeJournal(ctx context.Context) error {
	<-j.forwarder.Done()
	j.failRemaining()
	unreported := j.producer.callbacks.Drain(ctx)
	j.producer.callbacks.Close()
	j.cancel(ErrClosed) // a callback worker may be waiting for the disk
	missing := j.forwarder.SaveMissing()
	kept := j.forwarder.PendingRecords()
	if err := errors.Join(missing, j.source.Close()); err != nil {
		return fmt.Errorf("Config.Journal: %w", err)
	}
	switch {
	case kept > 0:
		return &UnsentError{Kept: kept, Err: context.Cause(ctx)}
	case unreported != nil:
		return fmt.Errorf("closed before every callback had run: %w", unreported)
	}
	return nil
}

// shutdownAsync runs shutdown in the background. It is for callbacks, because shutdown waits for them.
func (j *journalProducer) shutdownAsync(ctx context.Context) {
	p := j.producer
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), p.settings.CloseTimeout)
	go func() {
		defer cancel()
		p.shutdown.err = p.closePipeline(ctx)
		close(p.shutdown.done)
	}()
}

// syncTimeout limits how long failRemaining waits for a disk that neither accepts nor rejects records.
const syncTimeout = 5 * time.Second

// errNotOnDisk is the error of a record that the journal's disk had not accepted when the producer was closed.
var errNotOnDisk = errors.New("the producer was closed before the record was written to the journal's disk, so it may be lost")

// failRemaining has the records without an outcome written to disk, and tells their callers which of them are there.
func (j *journalProducer) failRemaining() {
	if j.disk == nil { // there are no callers
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), syncTimeout)
	defer cancel()
	err, synced := j.disk.Log().WaitWritten(ctx), j.disk.Log().SyncedPosition()
	kept := &recordbatch.Failure{Err: ErrKept, Where: WhereJournal}
	j.forwarder.FailRemaining(func(position uint64) *recordbatch.Failure {
		if err != nil && position > synced {
			return &recordbatch.Failure{Err: fmt.Errorf("%w: %w", errNotOnDisk, err), Where: WhereJournal}
		}
		return kept
	})
}

func (j *journalProducer) stats() JournalStats {
	s := JournalStats{JournalMissing: int64(len(j.forwarder.MissingPositions())), JournalRecords: j.forwarder.PendingRecords()}
	if err := j.forwarder.BlockedErr(); err != nil && s.JournalRecords > 0 {
		s.JournalErr = err
	}
	if j.disk == nil {
		return s
	}
	if rejected := j.forwarder.OverflowCount(); rejected > 0 {
		s.JournalRecords += rejected
		s.JournalErr = cmp.Or(s.JournalErr, j.disk.OverflowError())
	}
	// The sum could count a record twice. 0 must mean that nothing is left to do.
	s.JournalRecords = max(s.JournalRecords, j.forwarder.Checkpointer().UnstoredRejections())
	s.JournalRecords = min(s.JournalRecords, j.source.Count(0))
	for _, segment := range j.disk.Log().Segments() {
		s.JournalBytes += segment.Bytes
	}
	s.JournalBytesMax = j.disk.Log().BytesMax()
	notes := j.disk.Log().NoteStats()
	s.JournalNotes, s.JournalNotesEvicted, s.JournalOldestNote = int64(notes.Count), notes.Evicted, notes.Age
	return s
}

// fullTopics returns the topics of Stats.JournalFull, each with the reason.
func (j *journalProducer) fullTopics() map[string]error {
	if j.disk == nil {
		return nil
	}
	return j.disk.FullTopics()
}
