package omnibus

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/omnibus-kafka/omnibus/internal/callbacks"
	"github.com/omnibus-kafka/omnibus/internal/checkpoint"
	"github.com/omnibus-kafka/omnibus/internal/forwarder"
	"github.com/omnibus-kafka/omnibus/internal/journal"
	"github.com/omnibus-kafka/omnibus/internal/partitioner"
	"github.com/omnibus-kafka/omnibus/internal/pipeline"
	"github.com/omnibus-kafka/omnibus/internal/recordbatch"
)

// Journal stores records until Kafka has them. Package journal stores them on disk, package sqloutbox in a database
// table.
type Journal interface {
	// Validate returns the error that Config.Validate should report. It does not access the disk.
	Validate() error
	// Open opens the journal for one producer, which closes it.
	Open() (journal.Queue, error)
}

// journalProducer is the part of a producer with Config.Journal. Callers append records to the journal, the forwarder sends them,
// and their outcomes come back by position (journal_callbacks.go).
type journalProducer struct {
	producer  *Producer
	queue     journal.Queue
	log       *journal.Log // the queue if it is a *journal.Log, to which callers append; else nil
	forwarder forwarder.Forwarder

	pending         pendingRecords
	oldest          atomic.Pointer[oldestPending] // see oldestPendingRecord
	hasCallbacks    atomic.Bool                   // set before the first record with a callback is appended; until then, the forwarder need not lock pending
	ackCallback     func(Ack, error)              // the callback in batches, for all records with a callback of their own
	unsentCallbacks *callbacks.Queue              // for records that the current pipeline does not send; the forwarder's goroutine owns the field
	deadLetters     struct {
		sync.Mutex
		log    *journal.RefusedLog // opened with the first dead letter
		closed bool
	}
	unstored struct { // records that were not on the disk when the producer was closed
		from uint64
		err  error // nil if there are none
	}

	canceledCtx context.Context // a context that has already ended
	ctx         context.Context // ends when records without an outcome are given up
	cancel      context.CancelCauseFunc
	closing     chan struct{} // closed when no more records are accepted
}

// openJournal opens the journal, and starts to send its records.
func (p *Producer) openJournal(ctx context.Context) error {
	queue, err := p.settings.Journal.Open()
	if err != nil {
		return fmt.Errorf("Config.Journal: %w", err)
	}
	j := &journalProducer{producer: p, queue: queue, closing: make(chan struct{})}
	p.journal, j.ackCallback = j, j.reportAcked
	if j.log, _ = queue.(*journal.Log); j.log != nil {
		if err := j.log.CheckNoMove(""); err != nil {
			j.log.PreserveShutdownState()
			return errors.Join(fmt.Errorf("Config.Journal: %w", err), queue.Close())
		}
		j.log.OnDiskError(j.logDiskState)
		j.warnOfAlterations()
		j.saveFirstCheckpoint()
	}
	var end context.CancelFunc
	j.canceledCtx, end = context.WithCancel(context.Background())
	end()
	j.ctx, j.cancel = context.WithCancelCause(context.WithoutCancel(ctx))
	rule := partitioner.SavedPartitioner{IgnoreKeys: p.settings.IgnoreKeys}
	if s, ok := p.settings.Partitioner.(hashPartitioner); ok {
		rule.Scheme = s.hash
	}
	err = j.forwarder.Start(j.ctx, forwarder.Config{Queue: queue, Rule: rule, Owner: j, Closing: j.closing, Closed: errLeftInJournal, Logger: p.log})
	if err != nil {
		j.cancel(err)
		return errors.Join(err, queue.Close())
	}
	if j.log != nil {
		go j.forwarder.Compact(j.log)
	}
	return nil
}

// saveFirstCheckpoint saves the checkpoint before this process stores a record. So records without a checkpoint show that it was
// deleted, and the end marker follows the records from the first one on.
func (j *journalProducer) saveFirstCheckpoint() {
	cp := checkpoint.Checkpoint{At: time.Now(), Done: j.log.Oldest()}
	if saved := j.log.Checkpoint(); saved != nil {
		var err error
		if cp, err = checkpoint.Parse(saved); err != nil {
			return // the forwarder reports it
		}
	}
	if text, err := cp.Encode(); err == nil {
		j.log.Save(text, 0) // if the disk is full, the forwarder saves a checkpoint before it sends
	}
}

// warnOfAlterations logs that the journal is not as its last process left it.
func (j *journalProducer) warnOfAlterations() {
	verdict := j.log.Verdict()
	for _, a := range verdict.Reportable() {
		args := []any{"dir", j.log.Dir()}
		switch a {
		case journal.MissingCheckpoint:
			args = append(args, "records", j.log.Count(0))
		case journal.MissingRecords:
			args = append(args, "first", verdict.First, "last", verdict.Last)
		case journal.Copied:
			saved, _ := checkpoint.Parse(j.log.Checkpoint()) // the forwarder reports an error
			args = append(args, "checkpoint", saved.At)
		case journal.MissingRefused:
			args = append(args, "records", verdict.LostRefused)
			j.log.AcceptLostRefused() // after an error, the next start warns again
		}
		j.producer.log.Warn(a.Warning(), args...)
	}
	if verdict.RefusedErr != nil {
		j.producer.log.Warn("cannot read the journal's subfolder refused", "dir", j.log.Dir(), "error", verdict.RefusedErr)
	}
}

// logDiskState logs that the disk no longer accepts records, or that it does again.
func (j *journalProducer) logDiskState(diskErr error) {
	if diskErr != nil {
		j.producer.log.Error("the journal rejects new records until its disk is writable again; stored records are still sent", "error", diskErr)
		return
	}
	j.producer.log.Info("the journal accepts records again")
}

// errLeftInJournal is the error of the batches of a pipeline that is closed, usually to be replaced. Logs and traces show it.
var errLeftInJournal = &detailedError{"sending was interrupted; the records stay stored, and will be sent when it resumes", []error{ErrClosed}}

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
	if r.journal.forwarder.SpillsToDisk() {
		return d.waitStoredOrSent(ctx, r)
	}
	return r.journal.log.WaitSynced(ctx, r.position)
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
	err := r.journal.log.WaitSynced(either, r.position)
	if err != nil && d.Done() {
		if _, failure := d.outcome(); failure == nil {
			return nil
		}
	}
	return err
}

// shutdown does the work of Producer.Shutdown. Records without an outcome when ctx ends stay in the journal.
func (j *journalProducer) shutdown(ctx context.Context) error {
	j.pending.Lock()
	close(j.closing)
	j.pending.Unlock()
	stop := context.AfterFunc(ctx, func() { j.cancel(context.Cause(ctx)) })
	defer stop()
	// Only the pipeline can be blocked by the application. Waiting for the disk is not given up.
	if !pipeline.RunWithGracePeriod(ctx, j.forwarder.Wait) && !j.forwarder.Pipeline().Stopped() {
		kept := j.forwarder.PendingRecords()
		go func() { _ = j.closeJournal(ctx) }()
		return &UnsentError{Kept: kept, Err: fmt.Errorf("%w: %w", context.Cause(ctx), pipeline.ErrBlocked)}
	}
	return j.closeJournal(ctx)
}

// closeJournal reports the remaining records and closes the journal, once the forwarder has ended.
func (j *journalProducer) closeJournal(ctx context.Context) error {
	j.forwarder.Wait()
	j.syncRemaining()
	j.failPending()
	unreported := j.producer.callbacks.Drain(ctx)
	j.producer.callbacks.Close()
	j.cancel(ErrClosed) // a callback worker may be waiting for the disk
	missing := j.forwarder.SaveMissing()
	kept := j.forwarder.PendingRecords()
	if err := errors.Join(missing, j.closeDeadLetters(), j.queue.Close()); err != nil { // the queue last: its lock covers both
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
		p.shutdown.err = j.shutdown(ctx)
		close(p.shutdown.done)
	}()
}

// syncTimeout limits how long syncRemaining waits for a disk that neither accepts nor rejects records.
const syncTimeout = 5 * time.Second

// syncRemaining has the remaining records written to disk, because failPending reports which of them are there.
func (j *journalProducer) syncRemaining() {
	if j.log == nil {
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), syncTimeout)
	defer cancel()
	if err := j.log.WaitWritten(ctx); err != nil {
		j.unstored.from, j.unstored.err = j.log.SyncedPosition()+1, fmt.Errorf("%w: %w", errNotOnDisk, err)
	}
}

// errNotOnDisk is the error of a record that the journal's disk had not accepted when the producer was closed.
var errNotOnDisk = errors.New("the producer was closed before the record was written to the journal's disk, so it may be lost")

// closeErrorFor returns the error for a record without an outcome when the producer is closed.
func (j *journalProducer) closeErrorFor(position uint64) error {
	if j.unstored.err != nil && position >= j.unstored.from {
		return j.unstored.err
	}
	return ErrKept
}

func (j *journalProducer) stats() JournalStats {
	s := JournalStats{JournalMissing: int64(len(j.forwarder.MissingPositions())), JournalRecords: j.forwarder.PendingRecords()}
	if err := j.forwarder.BlockedErr(); err != nil && s.JournalRecords > 0 {
		s.JournalTrouble = err.Error()
	}
	if rejected := j.pending.deadLetterOverflowCount(); rejected > 0 {
		s.JournalRecords, s.JournalTrouble = s.JournalRecords+rejected, cmp.Or(s.JournalTrouble, j.deadLettersFullError().Error())
	}
	if j.log != nil {
		// The sum could count a record twice. 0 must mean that nothing is left to do.
		s.JournalRecords = max(s.JournalRecords, j.forwarder.UnstoredRejections())
		for _, segment := range j.log.Segments() {
			s.JournalBytes += segment.Bytes
		}
		notes := j.log.NoteStats()
		s.JournalNotes, s.JournalNotesEvicted, s.JournalOldestNote = int64(notes.Count), notes.Evicted, notes.Age
	}
	return s
}
