package omnibus

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/omnibus-kafka/omnibus/internal/accumulator"
	"github.com/omnibus-kafka/omnibus/internal/broker"
	"github.com/omnibus-kafka/omnibus/internal/forwarder"
	"github.com/omnibus-kafka/omnibus/internal/journal"
	"github.com/omnibus-kafka/omnibus/internal/pipeline"
	"github.com/omnibus-kafka/omnibus/internal/recordbatch"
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
		return Delivery{}, p.rejectRecord(&Record{}, opts, WhereJournal, fmt.Errorf("%w: EnqueueAll needs at least one record", ErrInvalidRecord))
	}
	defer func() {
		if err != nil { // rejectRecord has counted one of them
			p.failures.rejected.Add(int64(len(records) - 1))
		}
	}()
	if err := errors.Join(p.checkNotesSupported(), note.validate()); err != nil {
		return Delivery{}, p.rejectRecord(&records[0], opts, WhereJournal, err)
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
			return Delivery{}, p.rejectRecord(&records[i], opts, WhereInterceptor, err)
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
	text, found, err := p.journal.disk.Log().Note(ctx, name)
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
	if j := p.journal; j == nil || j.disk == nil || j.disk.Spills() {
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
	if j.disk == nil {
		return Delivery{}, j.producer.rejectRecord(r, opts, WhereJournal, errReadOnlySource)
	}
	var stored [1]journal.Record
	if stage, err := j.convertRecord(&stored[0], r, time.Now()); err != nil {
		return Delivery{}, j.producer.rejectRecord(r, opts, stage, err)
	}
	w := forwarder.Waiter{Topic: r.Topic, Labels: r.labels()}
	if callback != nil {
		w.Callback = callback
		j.forwarder.ExpectCallbacks()
	}
	d, err := j.append(ctx, journal.RecordGroup{Records: stored[:]}, w.Labels, opts, func(int) forwarder.Waiter { return w })
	if err != nil {
		return Delivery{}, j.producer.rejectRecord(r, opts, WhereJournal, err)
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
	if err := j.disk.Log().CheckSize(group); err != nil {
		return Delivery{}, j.producer.rejectRecord(&records[0], opts, WhereSizeCheck, &detailedError{err.Error(), []error{ErrRecordTooLarge}})
	}
	if chains != nil {
		j.forwarder.ExpectCallbacks()
	}
	d, err := j.append(ctx, group, records[len(records)-1].labels(), opts, func(i int) forwarder.Waiter {
		w := forwarder.Waiter{Topic: records[i].Topic, Labels: records[i].labels()}
		if chains != nil {
			w.Callback = chains[i].wrapCallback(nil)
		}
		return w
	})
	if err != nil {
		return Delivery{}, j.producer.rejectRecord(&records[0], opts, WhereJournal, err)
	}
	return d, nil
}

// append adds a group to the journal, and waits for room or for the disk as long as opts allows. The Delivery is that of the last
// record, which has the labels.
func (j *journalProducer) append(
	ctx context.Context, group journal.RecordGroup, labels recordbatch.Labels, opts *accumulator.AppendOptions, waiterOf func(i int) forwarder.Waiter,
) (d Delivery, err error) {
	if !opts.Result {
		_, err = j.disk.Append(ctx, group, &opts.Wait, waiterOf, nil)
		return d, err
	}
	r, last := &storedRecord{journal: j}, &group.Records[len(group.Records)-1]
	r.result.InitSingle(last.Topic, r, last.Timestamp, labels)
	r.position, err = j.disk.Append(ctx, group, &opts.Wait, waiterOf, &r.result)
	return Delivery{result: &r.result}, err
}

// errReadOnlySource means that callers cannot add records to this source.
var errReadOnlySource = errors.New("this producer relays rows from a table, and does not accept records")

// convertRecord sets the fields of the journal's record, and checks early for everything that would prevent it from
// being sent.
func (j *journalProducer) convertRecord(to *journal.Record, r *Record, now time.Time) (stage string, err error) {
	*to = journal.Record{Topic: r.Topic, Partition: -1, Tag: r.Tag, Key: r.Key, Value: r.Value}
	if fault := broker.CheckTopicName(r.Topic); fault != "" {
		return WhereMetadata, invalidTopicError(r.Topic, fault)
	}
	if n, explicit := r.Partition.Explicit(); explicit {
		if to.Partition = n; n < 0 {
			return WherePartitioner, pipeline.NegativePartitionError(n)
		}
	}
	for _, h := range r.Headers {
		to.Headers = append(to.Headers, journal.Header(h))
	}
	if to.Timestamp = now.UnixMilli(); !r.Timestamp.IsZero() {
		to.Timestamp = pipeline.Millis(r.Timestamp)
		j.disk.Log().MarkOwnTimestamps()
	}
	if to.Timestamp == pipeline.InvalidMillis {
		return WhereTimestampCheck, pipeline.InvalidTimestampError(r.Timestamp)
	}
	s := j.producer.settings
	var space [inlineHeaderBytes]byte
	var entry recordbatch.Entry
	entry.Record.Key, entry.Record.Value, entry.Record.Headers = r.Key, r.Value, appendHeaders(space[:0], r.Headers)
	if size, most := entry.SizeMax(), accumulator.RecordBytesMax(s.MaxRequestBytes, s.BufferBytes); size > most {
		return WhereSizeCheck, s.tooLargeError(size, most)
	}
	return "", nil
}
