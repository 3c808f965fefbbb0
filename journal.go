package omnibus

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"
	"weak"

	"github.com/omnibus-kafka/omnibus/internal/accumulator"
	"github.com/omnibus-kafka/omnibus/internal/broker"
	"github.com/omnibus-kafka/omnibus/internal/callbacks"
	"github.com/omnibus-kafka/omnibus/internal/journal"
	"github.com/omnibus-kafka/omnibus/internal/partitioner"
	"github.com/omnibus-kafka/omnibus/internal/recordbatch"
	"github.com/omnibus-kafka/omnibus/internal/resume"
)

// Journal stores records until Kafka has them. Package journal stores them on disk, package sqloutbox in a database
// table.
type Journal interface {
	// Validate returns the error that Config.Validate should report. It does not access the disk.
	Validate() error
	// Open opens the journal for one producer, which closes it.
	Open() (journal.Queue, error)
}

// journaled is the part of a producer with Config.Journal. Callers append records to the journal. One goroutine sends
// them in order, through an inner producer. If an outcome stays unknown, another inner producer takes over, in the same
// way as after a crash of the process (package resume).
type journaled struct {
	producer *Producer // the producer that callers use
	queue    journal.Queue
	log      *journal.Log // the queue if it is a *journal.Log, to which callers append; else nil
	config   Config       // of the inner producers
	rule     partitioner.Stored
	begun    uint64 // the position of the first record of this process
	whole    bool   // whether the queue has every record that the previous process may have sent

	refused struct {
		sync.Mutex
		log    *journal.Log // opened with the first refused record
		closed bool
	}

	released struct { // with Journal.Spill
		sync.Mutex
		begin uint64    // records before this position are not needed any more
		at    time.Time // according to marks from this time or later
	}

	sender   atomic.Pointer[Producer]
	outcomes outcomes
	sent     atomic.Pointer[progress]
	ledger   atomic.Pointer[resume.Ledger]
	room     room
	trouble  atomic.Pointer[error] // the latest error that stopped the sending
	lost     []uint64              // records that earlier processes skipped, in order
	unstored struct {              // records that were not on the disk when the producer was closed
		from uint64
		err  error // nil if there are none
	}
	missing struct {
		sync.Mutex
		missing
	}

	noWait  context.Context // a context that has already ended
	life    context.Context // ends when records without an outcome are given up
	closing chan struct{}   // closed when no more records are accepted
	kill    context.CancelCauseFunc
	ended   chan struct{}
}

// openJournal opens the journal, and the first inner producer that sends its records.
func (p *Producer) openJournal(ctx context.Context, config Config) error {
	queue, err := config.Journal.Open()
	if err != nil {
		return fmt.Errorf("Config.Journal: %w", err)
	}
	j := &journaled{
		producer: p, queue: queue, config: config.ofSender(), closing: make(chan struct{}), ended: make(chan struct{}),
	}
	before, err := resume.ParseMarks(queue.Marks())
	if err != nil {
		return errors.Join(fmt.Errorf("Config.Journal: its marks: %w", err), queue.Close())
	}
	j.log, _ = queue.(*journal.Log)
	j.lost = slices.DeleteFunc(before.Missing, func(position uint64) bool { return !queue.Has(position) })
	j.whole = !before.Volatile || j.log == nil || j.log.Orderly()
	var end context.CancelFunc
	j.noWait, end = context.WithCancel(context.Background())
	end()
	j.begun, j.rule.IgnoreKeys = queue.Next(), config.IgnoreKeys
	if s, ok := config.Partitioner.(scheme); ok {
		j.rule.Scheme = s.hash
	}
	ctx, j.kill = context.WithCancelCause(context.WithValue(context.WithoutCancel(ctx), tracesKey{}, p.traces))
	j.life = ctx
	if j.log != nil {
		j.log.OnTrouble(j.tellDisk)
	}
	first, err := j.open(ctx)
	if err != nil {
		j.kill(err)
		return errors.Join(err, queue.Close())
	}
	p.journal = j
	go j.run(ctx, first)
	if j.spilling() {
		go j.spill()
	}
	return nil
}

// ofSender returns the configuration of an inner producer. Its records must not fail before a broker has answered.
func (c Config) ofSender() Config {
	c.Journal, c.Interceptors, c.OnFailure = nil, nil, nil
	c.DeliveryTimeout, c.Retries, c.MaxBlock = javaIntMax, 0, forever
	c.Topics = maps.Clone(c.Topics)
	for name, t := range c.Topics {
		t.DeliveryTimeout = 0
		c.Topics[name] = t
	}
	return c
}

// sending returns the producer that communicates with the cluster: p, or with a journal the current inner producer.
func (p *Producer) sending() *Producer {
	if p.journal == nil {
		return p
	}
	return p.journal.sender.Load()
}

// enqueue does the work of Producer.enqueue.
func (j *journaled) enqueue(
	ctx context.Context, r *Record, callback func(Ack, error), how *accumulator.AppendOptions,
) (Delivery, error) {
	if j.log == nil {
		return Delivery{}, j.producer.refused(r, how, "journal", errOthersWrite)
	}
	record := journal.Record{Topic: r.Topic, Partition: -1, Tag: r.Tag, Key: r.Key, Value: r.Value}
	if where, err := j.fill(&record, r); err != nil {
		return Delivery{}, j.producer.refused(r, how, where, err)
	}
	for {
		room := j.room.wait() // before the append, so that room made in the meantime ends the wait
		d, err := j.append(&record, r.labels(), callback, how.Result)
		if err == nil {
			return d, nil
		}
		var full *journal.FullError
		switch {
		case errors.As(err, &full):
			err = j.wait(ctx, how, func(ctx context.Context) error {
				select {
				case <-room:
					return nil
				case <-j.closing:
					return ErrClosed
				case <-ctx.Done():
					return fmt.Errorf("%w: %w", context.Cause(ctx), full)
				}
			})
		case errors.Is(err, errDiskBehind):
			err = j.wait(ctx, how, func(ctx context.Context) error {
				err := j.log.WaitRoom(ctx, &record)
				if err != nil && j.log.Err() == nil {
					return fmt.Errorf("%w: %w", err, errDiskBehind)
				}
				return err
			})
		}
		if err != nil {
			return Delivery{}, j.producer.refused(r, how, "journal", err)
		}
	}
}

// errOthersWrite means that callers cannot add records to this queue.
var errOthersWrite = errors.New("this producer sends what others write to a table, and takes no records")

// errDiskBehind means that too much data is waiting to be written to disk.
var errDiskBehind = errors.New("the journal's disk is behind")

// fill sets the remaining fields of the journal's record, and checks early for everything that would prevent it from
// being sent.
func (j *journaled) fill(to *journal.Record, r *Record) (where string, err error) {
	if fault := broker.TopicNameFault(r.Topic); fault != "" {
		return "metadata", invalidTopic(r.Topic, fault)
	}
	if n, explicit := r.Partition.Explicit(); explicit {
		if to.Partition = n; n < 0 {
			return "partitioner", negativePartition(n)
		}
	}
	for _, h := range r.Headers {
		to.Headers = append(to.Headers, journal.Header(h))
	}
	if to.Timestamp = time.Now().UnixMilli(); !r.Timestamp.IsZero() {
		to.Timestamp = millis(r.Timestamp)
	}
	if to.Timestamp < 0 {
		return "timestamp check", invalidTimestamp(r.Timestamp)
	}
	s := j.producer.settings
	var space [headerSpace]byte
	var entry recordbatch.Entry
	entry.Record.Key, entry.Record.Value, entry.Record.Headers = r.Key, r.Value, appendHeaders(space[:0], r.Headers)
	if size, most := entry.SizeMax(), accumulator.RecordBytesMax(s.MaxRequestBytes, s.BufferBytes); size > most {
		return "size check", s.tooLarge(size, most)
	}
	return "", nil
}

// append adds the record to the journal. It registers the callback and the Delivery before the record can have an
// outcome.
func (j *journaled) append(r *journal.Record, labels recordbatch.Labels, callback func(Ack, error), result bool) (Delivery, error) {
	w := waiter{callback: callback, labels: labels}
	var stored *storedRecord
	if result {
		stored = &storedRecord{journal: j}
		stored.result.Begin(r.Topic, stored, r.Timestamp, labels)
		w.delivery = weak.Make(stored)
	}
	j.outcomes.Lock()
	defer j.outcomes.Unlock()
	select {
	case <-j.closing:
		return Delivery{}, ErrClosed
	default:
	}
	position, err := j.log.AppendContext(j.noWait, r)
	if errors.Is(err, context.Canceled) {
		return Delivery{}, errDiskBehind
	}
	if err != nil {
		return Delivery{}, err
	}
	j.outcomes.addLocked(position, r.Topic, w)
	if stored == nil {
		return Delivery{}, nil
	}
	stored.position = position
	return Delivery{result: &stored.result}, nil
}

// wait calls something with the remaining time of how.Wait, and subtracts the time that it took.
func (j *journaled) wait(
	ctx context.Context, how *accumulator.AppendOptions, something func(context.Context) error,
) error {
	began := time.Now()
	ctx, cancel := context.WithTimeoutCause(ctx, max(how.Wait, 0), ErrBufferFull)
	defer cancel()
	err := something(ctx)
	if how.Wait != atOnce {
		how.Wait = max(how.Wait-time.Since(began), 0)
	}
	return err
}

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
	if r.journal.spilling() {
		return d.storedOrSent(ctx, r)
	}
	return r.journal.log.WaitSynced(ctx, r.position)
}

// shutdown does the work of Producer.Shutdown. Records without an outcome when ctx ends stay in the journal.
func (j *journaled) shutdown(ctx context.Context) error {
	j.outcomes.Lock()
	close(j.closing)
	j.outcomes.Unlock()
	stop := context.AfterFunc(ctx, func() { j.kill(context.Cause(ctx)) })
	<-j.ended
	stop()
	j.store()
	j.keep()
	untold := j.producer.callbacks.Drain(ctx)
	j.producer.callbacks.Close()
	j.kill(ErrClosed) // a callback worker may be waiting for the disk
	missing := j.saveMissing()
	kept := j.left()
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

// keep calls the callbacks of records without an outcome with ErrKept: the next start sends these records.
func (j *journaled) keep() {
	queue := new(callbacks.Queue)
	for _, position := range j.outcomes.keep(j.remains) {
		j.callLater(queue, position, func() { j.tellKept(position) })
	}
}

// tellKept calls the callback of a record that is left to the next start. If Kafka refused the record, but the refusal
// could not be stored, the callback gets the refusal, like the Delivery.
func (j *journaled) tellKept(position uint64) {
	w, failure := j.outcomes.take(position)
	if w.callback == nil {
		return
	}
	if failure == nil {
		failure = &RecordError{Topic: j.outcomes.topicOf(w), Partition: -1, Where: "journal", Err: j.remains(position)}
	}
	failure.relabel(w.labels)
	w.tellFailure(failure)
}

// left returns the number of records that Kafka does not have, as far as the current inner producer knows.
func (j *journaled) left() int64 {
	p := j.sent.Load()
	return j.queue.Count(p.read.Load()) + p.behind.Load() + p.open() + int64(len(j.passedOver()))
}

func (j *journaled) stats() Stats {
	s := j.sender.Load().Stats()
	s.Refused += j.producer.failures.refused.Load()
	s.RefusalTrouble = cmp.Or(j.producer.refusalTrouble(), s.RefusalTrouble)
	s.Panics += j.producer.failures.panics.Load()
	s.JournalMissing = int64(len(j.passedOver()))
	s.JournalRecords = j.left()
	if err := j.waits(); err != nil && s.JournalRecords > 0 {
		s.JournalTrouble = err.Error()
	}
	if j.log != nil {
		for _, segment := range j.log.Segments() {
			s.JournalBytes += segment.Bytes
		}
	}
	return s
}

// waits returns the reason why records are not being sent, or nil.
func (j *journaled) waits() error {
	if err := j.queue.Err(); err != nil {
		return err
	}
	if err := j.trouble.Load(); err != nil {
		return *err
	}
	return j.sent.Load().trouble(j.sender.Load().pipeline)
}

// marks returns the marks that earlier producers saved.
func (j *journaled) marks() (resume.Marks, error) {
	if last := j.ledger.Load(); last != nil && j.spilling() { // older marks may refer to records that were already released
		return last.Marks(), nil
	}
	marks, err := resume.ParseMarks(j.queue.Marks())
	if err != nil {
		return marks, fmt.Errorf("Config.Journal: its marks: %w", err)
	}
	marks.OwnTimestamps = true // a record may have waited for days
	marks.Done = cmp.Or(marks.Done, j.queue.Oldest())
	j.forgetLost(&marks)
	return marks, nil
}
