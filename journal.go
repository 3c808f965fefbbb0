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

// journaled is the part of a producer with Config.Journal. Callers append records to the journal, the forwarder sends them,
// and their outcomes come back by position (journal_report.go).
type journaled struct {
	producer  *Producer
	queue     journal.Queue
	log       *journal.Log // the queue if it is a *journal.Log, to which callers append; else nil
	forwarder forwarder.Forwarder

	outcomes outcomes
	oldest   atomic.Pointer[oldestRecord] // see oldestWaiting
	acked    func(Ack, error)             // the callback in batches, for all records with a callback of their own
	unsent   *callbacks.Queue             // for records that the current pipeline does not send; the forwarder's goroutine owns the field
	refused  struct {
		sync.Mutex
		log    *journal.Log // opened with the first refused record
		closed bool
	}
	unstored struct { // records that were not on the disk when the producer was closed
		from uint64
		err  error // nil if there are none
	}

	noWait  context.Context // a context that has already ended
	life    context.Context // ends when records without an outcome are given up
	kill    context.CancelCauseFunc
	closing chan struct{} // closed when no more records are accepted
}

// openJournal opens the journal, and starts to send its records.
func (p *Producer) openJournal(ctx context.Context) error {
	queue, err := p.settings.Journal.Open()
	if err != nil {
		return fmt.Errorf("Config.Journal: %w", err)
	}
	j := &journaled{producer: p, queue: queue, closing: make(chan struct{})}
	p.journal, j.acked = j, j.tellAcked
	if j.log, _ = queue.(*journal.Log); j.log != nil {
		j.log.OnTrouble(j.tellDisk)
		j.createMarks()
		j.warnOfVanished()
	}
	var end context.CancelFunc
	j.noWait, end = context.WithCancel(context.Background())
	end()
	j.life, j.kill = context.WithCancelCause(context.WithoutCancel(ctx))
	rule := partitioner.Stored{IgnoreKeys: p.settings.IgnoreKeys}
	if s, ok := p.settings.Partitioner.(scheme); ok {
		rule.Scheme = s.hash
	}
	err = j.forwarder.Start(j.life, forwarder.Config{Queue: queue, Rule: rule, Owner: j, Closing: j.closing, Closed: errLeftInJournal, Logger: p.log})
	if err != nil {
		j.kill(err)
		return errors.Join(err, queue.Close())
	}
	if j.log != nil {
		go j.forwarder.Compact(j.log)
	}
	return nil
}

// createMarks saves the first marks of a journal before it has a record. So a journal with records and without marks has lost them.
func (j *journaled) createMarks() {
	if j.log.Marks() != nil {
		return
	}
	if records := j.log.Count(0); records > 0 {
		j.producer.log.Warn("the journal has records, but its file marks is missing: all of them are sent, "+
			"and those that were sent before will be in their topics twice", "dir", j.log.Dir(), "records", records)
	}
	marks := checkpoint.Checkpoint{At: time.Now(), Done: j.log.Oldest()}
	if text, err := marks.Encode(); err == nil {
		j.log.Save(text, marks.Done) // if the disk is full, the forwarder saves marks before it sends
	}
}

// warnOfVanished logs that the journal is not as its last process left it.
func (j *journaled) warnOfVanished() {
	if j.log.NewlyVanished() {
		j.producer.log.Warn("the journal lacks records that its marks do not count as sent: the file marks is an older copy, "+
			"or a segment was deleted; if these records were not sent, they are lost", "dir", j.log.Dir())
	}
}

// tellDisk logs that the disk no longer accepts records, or that it does again.
func (j *journaled) tellDisk(trouble error) {
	if trouble != nil {
		j.producer.log.Error("the journal takes no records until its disk does; those that it has are sent", "err", trouble)
		return
	}
	j.producer.log.Info("the journal takes records again")
}

// errLeftInJournal is the error of the batches of a pipeline that is closed, usually to be replaced. Logs and traces show it.
var errLeftInJournal = &specific{"sending was interrupted; the records stay stored, and are sent when it continues", []error{ErrClosed}}

// storedRecord connects a Delivery to its record in the journal.
type storedRecord struct {
	result   recordbatch.Result
	journal  *journaled
	position uint64
}

// Hurry implements recordbatch.Queue. Records in a journal do not linger.
func (r *storedRecord) Hurry() {}

// Trouble implements recordbatch.Queue.
func (r *storedRecord) Trouble() error { return r.journal.forwarder.Err() }

// Stored waits until the record is on disk, where it survives a crash of the process and a power failure, or until
// Kafka has it. It requires Config.Journal, with which the record will be sent, if necessary after a restart. Without a
// journal the error is ErrNoJournal.
func (d Delivery) Stored(ctx context.Context) error {
	if d.result == nil {
		return &RecordError{Partition: -1, Err: ErrInvalidRecord, notWritten: true}
	}
	r, ok := d.result.Queue.(*storedRecord)
	if !ok {
		return ErrNoJournal
	}
	if r.journal.forwarder.Spills() {
		return d.storedOrSent(ctx, r)
	}
	return r.journal.log.WaitSynced(ctx, r.position)
}

// storedOrSent does the work of Stored for a journal that spills.
func (d Delivery) storedOrSent(ctx context.Context, r *storedRecord) error {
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
func (j *journaled) shutdown(ctx context.Context) error {
	j.outcomes.Lock()
	close(j.closing)
	j.outcomes.Unlock()
	stop := context.AfterFunc(ctx, func() { j.kill(context.Cause(ctx)) })
	defer stop()
	// Only the pipeline can be blocked by the application. Waiting for the disk is not given up.
	if !pipeline.Await(ctx, j.forwarder.Wait) && !j.forwarder.Pipeline().Stopped() {
		kept := j.forwarder.Pending()
		go func() { _ = j.release(ctx) }()
		return &UnsentError{Kept: kept, Err: fmt.Errorf("%w: %w", context.Cause(ctx), pipeline.ErrBlocked)}
	}
	return j.release(ctx)
}

// release reports the remaining records and closes the journal, once the forwarder has ended.
func (j *journaled) release(ctx context.Context) error {
	j.forwarder.Wait()
	j.store()
	j.keep()
	untold := j.producer.callbacks.Drain(ctx)
	j.producer.callbacks.Close()
	j.kill(ErrClosed) // a callback worker may be waiting for the disk
	missing := j.forwarder.SaveMissing()
	kept := j.forwarder.Pending()
	if err := errors.Join(missing, j.closeRefused(), j.queue.Close()); err != nil { // the queue last: its lock covers both
		return fmt.Errorf("Config.Journal: %w", err)
	}
	switch {
	case kept > 0:
		return &UnsentError{Kept: kept, Err: context.Cause(ctx)}
	case untold != nil:
		return fmt.Errorf("closed before every callback had run: %w", untold)
	}
	return nil
}

// shutdownLater runs shutdown in the background. It is for callbacks, because shutdown waits for them.
func (j *journaled) shutdownLater(ctx context.Context) {
	p := j.producer
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), p.settings.CloseTimeout)
	go func() {
		defer cancel()
		p.shutdown.err = j.shutdown(ctx)
		close(p.shutdown.done)
	}()
}

// storeMax limits how long store waits for a disk that neither accepts nor refuses records.
const storeMax = 5 * time.Second

// store has the remaining records written to disk, because keep reports which of them are there.
func (j *journaled) store() {
	if j.log == nil {
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), storeMax)
	defer cancel()
	if err := j.log.WaitWritten(ctx); err != nil {
		j.unstored.from, j.unstored.err = j.log.Synced()+1, fmt.Errorf("%w: %w", errUnstored, err)
	}
}

// errUnstored is the error of a record that the journal's disk had not accepted when the producer was closed.
var errUnstored = errors.New("the producer was closed before the record was on the journal's disk, and it may be lost")

// remains returns the error for a record without an outcome when the producer is closed.
func (j *journaled) remains(position uint64) error {
	if j.unstored.err != nil && position >= j.unstored.from {
		return j.unstored.err
	}
	return ErrKept
}

func (j *journaled) stats() JournalStats {
	s := JournalStats{JournalMissing: int64(len(j.forwarder.Missing())), JournalRecords: j.forwarder.Pending()}
	if err := j.forwarder.BlockedErr(); err != nil && s.JournalRecords > 0 {
		s.JournalTrouble = err.Error()
	}
	if rejected := j.outcomes.overflowCount(); rejected > 0 {
		s.JournalRecords, s.JournalTrouble = s.JournalRecords+rejected, cmp.Or(s.JournalTrouble, j.refusedFull().Error())
	}
	if j.log != nil {
		for _, segment := range j.log.Segments() {
			s.JournalBytes += segment.Bytes
		}
		notes := j.log.NoteStats()
		s.JournalNotes, s.JournalNotesEvicted, s.JournalOldestNote = int64(notes.Count), notes.Evicted, notes.Age
	}
	return s
}
