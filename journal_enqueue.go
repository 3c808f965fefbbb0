package omnibus

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"
	"weak"

	"github.com/omnibus-kafka/omnibus/internal/accumulator"
	"github.com/omnibus-kafka/omnibus/internal/broker"
	"github.com/omnibus-kafka/omnibus/internal/journal"
	"github.com/omnibus-kafka/omnibus/internal/pipeline"
	"github.com/omnibus-kafka/omnibus/internal/recordbatch"
	"github.com/omnibus-kafka/omnibus/internal/sysfile"
)

// JournalNote is a named value that EnqueueAll stores with records, such as the position of their source. It replaces
// the earlier note of its name, stays after the records were sent, and is never sent to Kafka.
type JournalNote struct {
	// Name has up to 1 KiB. The zero JournalNote, without a name, means none.
	Name string
	// Value has up to 64 KiB.
	Value []byte
	// Keep is how long the note stays. A journal has at most a million notes with a Keep of up to 24 hours, and a million
	// with a longer one. Beyond that it evicts the oldest tenth of that kind. Default 0: until it is replaced.
	Keep time.Duration
}

const (
	noteNameBytesMax  = 1 << 10
	noteValueBytesMax = 64 << 10
)

// EnqueueAll adds one or more records and a note to the journal atomically: after an error, a crash or a power failure,
// the journal has all of them or none. A program that records the position of its source, and continues from Producer.Note
// after a restart, sends each record exactly once. It requires a Config.Journal of package journal without Spill.
//
// EnqueueAll blocks like Enqueue. The Delivery is that of the last record, and its Stored covers all records and the
// note. The records are not a Kafka transaction: each has its own outcome, and Config.OnFailure reports the failures.
// An error is a *RecordError for the record that caused it, or else for the first one.
func (p *Producer) EnqueueAll(ctx context.Context, records []Record, note JournalNote) (d Delivery, err error) {
	opts := &accumulator.AppendOptions{Result: true, Wait: p.settings.MaxBlock}
	if len(records) == 0 {
		return Delivery{}, p.rejectRecord(&Record{}, opts, "journal", fmt.Errorf("%w: EnqueueAll needs at least one record", ErrInvalidRecord))
	}
	if err := errors.Join(p.checkNotesSupported(), note.validate()); err != nil {
		return Delivery{}, p.rejectRecord(&records[0], opts, "journal", err)
	}
	if len(p.settings.Interceptors) == 0 {
		return p.journal.enqueueAll(ctx, records, nil, note, opts)
	}
	records = slices.Clone(records) // interceptors change them
	chains := make([]*interceptorChain, len(records))
	err = errGoexit // replaced unless an interceptor ends the goroutine
	defer func() {
		for i := 0; err != nil && i < len(records) && chains[i] != nil; i++ {
			r := &records[i]
			chains[i].runAfter(Ack{Topic: r.Topic, Partition: -1, Offset: -1, Tag: r.Tag, Opaque: r.Opaque}, err)
		}
	}()
	for i := range records {
		chains[i] = p.newInterceptorChain()
		if err := p.interceptInPlace(ctx, &records[i], chains[i]); err != nil {
			return Delivery{}, p.rejectRecord(&records[i], opts, "interceptor", err)
		}
	}
	return p.journal.enqueueAll(ctx, records, chains, note, opts)
}

// Note returns the value of the latest note with a name, from this process or an earlier one. It waits until that note
// and its records are on disk, or until ctx ends.
func (p *Producer) Note(ctx context.Context, name string) (value []byte, found bool, err error) {
	if err := p.checkNotesSupported(); err != nil {
		return nil, false, err
	}
	text, found, err := p.journal.log.Note(ctx, name)
	if errors.Is(err, journal.ErrClosed) {
		err = ErrClosed
	}
	if !found {
		return nil, false, err
	}
	return []byte(text), true, nil
}

var errNotesUnsupported = &detailedError{"EnqueueAll and Note need a journal that writes every record to disk: use journal.Dir, without Spill",
	[]error{ErrNoJournal}}

func (p *Producer) checkNotesSupported() error {
	if j := p.journal; j == nil || j.log == nil || j.forwarder.SpillsToDisk() {
		return errNotesUnsupported
	}
	return nil
}

func (n *JournalNote) validate() error {
	switch {
	case n.Name == "" && (len(n.Value) > 0 || n.Keep != 0):
		return fmt.Errorf("%w: JournalNote.Name is empty: name the note, or pass the zero JournalNote", ErrInvalidRecord)
	case len(n.Name) > noteNameBytesMax:
		return fmt.Errorf("%w: JournalNote.Name has %d bytes, want at most %d", ErrInvalidRecord, len(n.Name), noteNameBytesMax)
	case len(n.Value) > noteValueBytesMax:
		return fmt.Errorf("%w: JournalNote.Value has %d bytes, want at most %d", ErrInvalidRecord, len(n.Value), noteValueBytesMax)
	case n.Keep < 0:
		return fmt.Errorf("%w: JournalNote.Keep is %v, want a positive duration, or 0 for no expiry", ErrInvalidRecord, n.Keep)
	}
	return nil
}

// toJournal returns the note as the journal has it, or nil for the zero JournalNote.
func (n *JournalNote) toJournal() *journal.Note {
	if n.Name == "" {
		return nil
	}
	now := time.Now()
	stored := &journal.Note{Name: n.Name, Value: string(n.Value), Written: now.UnixMilli()}
	if n.Keep > 0 {
		stored.Expires = now.Add(n.Keep).UnixMilli()
	}
	return stored
}

// interceptInPlace passes a record through the interceptors, and leaves their states in c.
func (p *Producer) interceptInPlace(ctx context.Context, r *Record, c *interceptorChain) error {
	next, headers, err := p.nextInterceptor(ctx, 0, r.Headers)
	if r.Headers = headers; err != nil || next == len(p.settings.Interceptors) {
		return err
	}
	return interceptKeyValue(ctx, c, next, r, &r.Key, &r.Value, false)
}

// enqueue does the work of Producer.enqueue.
func (j *journalProducer) enqueue(
	ctx context.Context, r *Record, callback func(Ack, error), opts *accumulator.AppendOptions,
) (Delivery, error) {
	if j.log == nil {
		return Delivery{}, j.producer.rejectRecord(r, opts, "journal", errReadOnlyQueue)
	}
	var stored [1]journal.Record
	if stage, err := j.convertRecord(&stored[0], r, time.Now()); err != nil {
		return Delivery{}, j.producer.rejectRecord(r, opts, stage, err)
	}
	if callback != nil && !j.hasCallbacks.Load() {
		j.hasCallbacks.Store(true)
	}
	d, err := j.appendOrWait(ctx, journal.RecordGroup{Records: stored[:]}, opts, func(int) pendingRecord {
		return pendingRecord{callback: callback, labels: r.labels()}
	})
	if err != nil {
		return Delivery{}, j.producer.rejectRecord(r, opts, "journal", err)
	}
	return d, nil
}

// groupRecords has the slices of enqueueAll, which would otherwise be most of its garbage.
var groupRecords = sync.Pool{New: func() any { return new([]journal.Record) }}

// enqueueAll does the work of Producer.EnqueueAll. chains has the interceptors of each record, or is nil.
func (j *journalProducer) enqueueAll(
	ctx context.Context, records []Record, chains []*interceptorChain, note JournalNote, opts *accumulator.AppendOptions,
) (Delivery, error) {
	scratch := groupRecords.Get().(*[]journal.Record)
	*scratch = slices.Grow((*scratch)[:0], len(records))[:len(records)]
	defer func() {
		clear(*scratch) // they point into the caller's memory
		groupRecords.Put(scratch)
	}()
	group, now := journal.RecordGroup{Records: *scratch, Note: note.toJournal()}, time.Now()
	for i := range records {
		if stage, err := j.convertRecord(&group.Records[i], &records[i], now); err != nil {
			return Delivery{}, j.producer.rejectRecord(&records[i], opts, stage, err)
		}
	}
	if err := j.log.CheckSize(group); err != nil {
		return Delivery{}, j.producer.rejectRecord(&records[0], opts, "size check", &detailedError{err.Error(), []error{ErrRecordTooLarge}})
	}
	if chains != nil {
		j.hasCallbacks.Store(true)
	}
	d, err := j.appendOrWait(ctx, group, opts, func(i int) pendingRecord {
		w := pendingRecord{labels: records[i].labels()}
		if chains != nil {
			w.callback = chains[i].wrapCallback(nil)
		}
		return w
	})
	if err != nil {
		return Delivery{}, j.producer.rejectRecord(&records[0], opts, "journal", err)
	}
	return d, nil
}

// appendOrWait calls append, and waits for room or for the disk as long as opts allows.
func (j *journalProducer) appendOrWait(
	ctx context.Context, group journal.RecordGroup, opts *accumulator.AppendOptions, waiterOf func(i int) pendingRecord,
) (Delivery, error) {
	var result *storedRecord
	if opts.Result {
		result = &storedRecord{journal: j}
		last := len(group.Records) - 1
		result.result.InitSingle(group.Records[last].Topic, result, group.Records[last].Timestamp, waiterOf(last).labels)
	}
	var room <-chan struct{}
	for ; ; room = j.forwarder.SpaceFreed() { // before the append, so that room made in the meantime ends the wait
		d, err := j.append(group, waiterOf, result)
		if err == nil {
			return d, nil
		}
		switch full, isFull := errors.AsType[*journal.FullError](err); {
		case isFull && room == nil:
			continue
		case isFull:
			err = j.waitWithinMaxBlock(ctx, opts, func(ctx context.Context) error {
				select {
				case <-room:
					return nil
				case <-j.closing:
					return ErrClosed
				case <-ctx.Done():
					return j.fullError(context.Cause(ctx), full)
				}
			})
		case errors.Is(err, errDiskBehind):
			err = j.waitWithinMaxBlock(ctx, opts, func(ctx context.Context) error {
				err := j.log.WaitForSpace(ctx, group)
				if err != nil && j.log.Err() == nil {
					return fmt.Errorf("%w: %w", err, errDiskBehind)
				}
				return err
			})
		}
		if err != nil {
			return Delivery{}, err
		}
	}
}

// errReadOnlyQueue means that callers cannot add records to this queue.
var errReadOnlyQueue = errors.New("this producer relays rows from a table, and does not accept records")

// errDiskBehind means that too much data is waiting to be written to disk.
var errDiskBehind = errors.New("the journal's disk is not keeping up")

// convertRecord sets the fields of the journal's record, and checks early for everything that would prevent it from
// being sent.
func (j *journalProducer) convertRecord(to *journal.Record, r *Record, now time.Time) (stage string, err error) {
	*to = journal.Record{Topic: r.Topic, Partition: -1, Tag: r.Tag, Key: r.Key, Value: r.Value}
	if fault := broker.CheckTopicName(r.Topic); fault != "" {
		return "metadata", invalidTopicError(r.Topic, fault)
	}
	if n, explicit := r.Partition.Explicit(); explicit {
		if to.Partition = n; n < 0 {
			return "partitioner", pipeline.NegativePartitionError(n)
		}
	}
	for _, h := range r.Headers {
		to.Headers = append(to.Headers, journal.Header(h))
	}
	if to.Timestamp = now.UnixMilli(); !r.Timestamp.IsZero() {
		to.Timestamp = pipeline.Millis(r.Timestamp)
		j.forwarder.MarkUserTimestamp()
	}
	if to.Timestamp < 0 {
		return "timestamp check", pipeline.InvalidTimestampError(r.Timestamp)
	}
	s := j.producer.settings
	var space [inlineHeaderBytes]byte
	var entry recordbatch.Entry
	entry.Record.Key, entry.Record.Value, entry.Record.Headers = r.Key, r.Value, appendHeaders(space[:0], r.Headers)
	if size, most := entry.SizeMax(), accumulator.RecordBytesMax(s.MaxRequestBytes, s.BufferBytes); size > most {
		return "size check", s.tooLargeError(size, most)
	}
	return "", nil
}

// append adds a group to the journal, and registers its callbacks before a record can have an outcome. result, if not
// nil, becomes the Delivery of the last record.
func (j *journalProducer) append(group journal.RecordGroup, waiterOf func(i int) pendingRecord, result *storedRecord) (Delivery, error) {
	var delivery weak.Pointer[storedRecord]
	if result != nil {
		delivery = weak.Make(result)
	}
	j.pending.Lock()
	defer j.pending.Unlock()
	select {
	case <-j.closing:
		return Delivery{}, ErrClosed
	default:
	}
	first, err := j.log.AppendGroup(j.canceledCtx, group)
	if errors.Is(err, context.Canceled) {
		return Delivery{}, errDiskBehind
	}
	if err != nil {
		return Delivery{}, err
	}
	last := len(group.Records) - 1
	for i := range group.Records {
		w := waiterOf(i)
		if i == last {
			w.delivery = delivery
		}
		j.pending.addLocked(first+uint64(i), group.Records[i].Topic, w)
	}
	if result == nil {
		return Delivery{}, nil
	}
	result.position = first + uint64(last)
	return Delivery{result: &result.result}, nil
}

// waitWithinMaxBlock calls something with the remaining time of opts.Wait, and subtracts the time that it took.
func (j *journalProducer) waitWithinMaxBlock(
	ctx context.Context, opts *accumulator.AppendOptions, something func(context.Context) error,
) error {
	began := time.Now()
	ctx, cancel := context.WithTimeoutCause(ctx, max(opts.Wait, 0), errJournalFull)
	defer cancel()
	err := something(ctx)
	if opts.Wait != dontWait {
		opts.Wait = max(opts.Wait-time.Since(began), 0)
	}
	return err
}

// errJournalFull ends a wait for the journal. The text of ErrBufferFull is about buffer.memory, which does not help here.
var errJournalFull = &detailedError{"the journal did not accept the record within max.block.ms", []error{ErrBufferFull}}

// oldestPending is the first record of a journal that has no outcome.
type oldestPending struct {
	position uint64
	topic    string
}

// fullError returns the error for a record that did not fit into the journal before a wait ended with cause.
func (j *journalProducer) fullError(cause error, full *journal.FullError) error {
	text := fmt.Sprintf("the journal is full, with %d bytes of BytesMax (%d): ", full.Bytes, full.BytesMax)
	switch oldest := j.oldestPendingRecord(); {
	case full.Needed > full.BytesMax:
		text = fmt.Sprintf("the record needs %d bytes, but the journal's BytesMax is %d: raise it", full.Needed, full.BytesMax)
	case oldest == nil:
		text += "its records were sent, and their space is being freed; slow down or raise BytesMax"
	case j.pending.isDeadLetterOverflow(oldest.position):
		text += fmt.Sprintf("its oldest record, number %d for topic %q, was rejected, and %v", oldest.position, oldest.topic, j.deadLettersFullError())
	default:
		text += fmt.Sprintf("its oldest record, number %d for topic %q, ", oldest.position, oldest.topic)
		if why := j.forwarder.WaitReason(oldest.topic); why != nil {
			text += fmt.Sprintf("is waiting: %v; fix that, or stop the program and set the topic's records aside: omnibus journal refuse %s %s",
				why, sysfile.QuotePath(j.log.Dir()), oldest.topic)
		} else {
			text += "is not acknowledged yet; slow down or raise BytesMax"
		}
	}
	if !errors.Is(cause, errJournalFull) {
		text = fmt.Sprintf("%v: %s", cause, text)
	}
	return &detailedError{text, []error{cause}}
}

// oldestPendingRecord returns the journal's first record without an outcome, or nil.
func (j *journalProducer) oldestPendingRecord() *oldestPending {
	position, ok := j.log.OldestPending()
	if !ok {
		return nil
	}
	if known := j.oldest.Load(); known != nil && known.position == position { // TryEnqueue may fail millions of times
		return known
	}
	reader := j.log.Reader(position)
	defer reader.Seek(0) // releases its memory
	r, position, ok, _ := reader.TryNext()
	if !ok {
		return nil
	}
	oldest := &oldestPending{position, r.Topic}
	j.oldest.Store(oldest)
	return oldest
}

// deadLettersFullError returns the reason why rejected records stay in the journal.
func (j *journalProducer) deadLettersFullError() error {
	return fmt.Errorf("the journal's subfolder refused has reached BytesMax, so rejected records stay in the journal: stop the program, "+
		"export that folder, and empty it: omnibus journal empty-refused %s", sysfile.QuotePath(j.log.Dir()))
}
