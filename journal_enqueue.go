package omnibus

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"
	"weak"

	"github.com/omnibus-kafka/omnibus/internal/accumulator"
	"github.com/omnibus-kafka/omnibus/internal/broker"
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
	// Keep is how long the note stays. A journal has at most a million notes with a Keep, and then evicts the oldest
	// tenth. Default 0: until it is replaced.
	Keep time.Duration
}

const (
	noteNameBytesMax  = 1 << 10
	noteValueBytesMax = 64 << 10
)

// EnqueueAll adds one or more records and a note to the journal atomically: after an error, a crash or a power failure,
// the journal has all of them or none. A program that notes the position of its source, and continues from Producer.Note
// after a restart, sends each record exactly once. It requires a Config.Journal of package journal without Spill.
//
// EnqueueAll blocks like Enqueue. The Delivery is that of the last record, and its Stored covers all records and the
// note. The records are not a Kafka transaction: each has its own outcome, and Config.OnFailure reports the failures.
// An error is a *RecordError for the record that caused it, or else for the first one.
func (p *Producer) EnqueueAll(ctx context.Context, records []Record, note JournalNote) (d Delivery, err error) {
	how := &accumulator.AppendOptions{Result: true, Wait: p.settings.MaxBlock}
	if len(records) == 0 {
		return Delivery{}, p.refused(&Record{}, how, "journal", fmt.Errorf("%w: EnqueueAll needs at least one record", ErrInvalidRecord))
	}
	if err := errors.Join(p.checkNotesSupported(), note.validate()); err != nil {
		return Delivery{}, p.refused(&records[0], how, "journal", err)
	}
	if len(p.settings.Interceptors) == 0 {
		return p.journal.enqueueAll(ctx, records, nil, note, how)
	}
	records = slices.Clone(records) // interceptors change them
	chains := make([]chain, len(records))
	err = errExited // replaced unless an interceptor ends the goroutine
	defer func() {
		for i := 0; err != nil && i < len(records); i++ {
			r := &records[i]
			chains[i].after(Ack{Topic: r.Topic, Partition: -1, Offset: -1, Tag: r.Tag, Opaque: r.Opaque}, err)
		}
	}()
	for i := range records {
		if err := p.interceptInPlace(ctx, &records[i], &chains[i]); err != nil {
			return Delivery{}, p.refused(&records[i], how, "interceptor", err)
		}
	}
	return p.journal.enqueueAll(ctx, records, chains, note, how)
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

var errNotesUnsupported = &specific{"EnqueueAll and Note need a journal that writes every record to disk: use journal.Dir, without Spill",
	[]error{ErrNoJournal}}

func (p *Producer) checkNotesSupported() error {
	if j := p.journal; j == nil || j.log == nil || j.forwarder.Spills() {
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

// stored returns the note as the journal has it, or nil for the zero JournalNote.
func (n *JournalNote) stored() *journal.Note {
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
func (p *Producer) interceptInPlace(ctx context.Context, r *Record, c *chain) (err error) {
	c.producer = p
	next, headers, err := p.wantedBy(ctx, 0, r.Headers)
	if r.Headers = headers; err != nil || next == len(p.settings.Interceptors) {
		return err
	}
	out := r.outgoing(r.Key, r.Value)
	err = c.before(ctx, next, out)
	if *r = out.record(); err == nil {
		err = takeBack(c, &r.Key, &r.Value)
	}
	c.key, c.value = nil, nil // the chain outlives the call
	return err
}

// enqueue does the work of Producer.enqueue.
func (j *journaled) enqueue(
	ctx context.Context, r *Record, callback func(Ack, error), how *accumulator.AppendOptions,
) (Delivery, error) {
	if j.log == nil {
		return Delivery{}, j.producer.refused(r, how, "journal", errOthersWrite)
	}
	var stored [1]journal.Record
	if where, err := j.fill(&stored[0], r, time.Now()); err != nil {
		return Delivery{}, j.producer.refused(r, how, where, err)
	}
	d, err := j.appendOrWait(ctx, journal.Group{Records: stored[:]}, how, func(int) waiter {
		return waiter{callback: callback, labels: r.labels()}
	})
	if err != nil {
		return Delivery{}, j.producer.refused(r, how, "journal", err)
	}
	return d, nil
}

// enqueueAll does the work of Producer.EnqueueAll. chains has the interceptors of each record, or is nil.
func (j *journaled) enqueueAll(
	ctx context.Context, records []Record, chains []chain, note JournalNote, how *accumulator.AppendOptions,
) (Delivery, error) {
	group, now := journal.Group{Records: make([]journal.Record, len(records)), Note: note.stored()}, time.Now()
	for i := range records {
		if where, err := j.fill(&group.Records[i], &records[i], now); err != nil {
			return Delivery{}, j.producer.refused(&records[i], how, where, err)
		}
	}
	if err := j.log.CheckSize(group); err != nil {
		return Delivery{}, j.producer.refused(&records[0], how, "size check", &specific{err.Error(), []error{ErrRecordTooLarge}})
	}
	d, err := j.appendOrWait(ctx, group, how, func(i int) waiter {
		w := waiter{labels: records[i].labels()}
		if chains != nil {
			w.callback = chains[i].around(nil)
		}
		return w
	})
	if err != nil {
		return Delivery{}, j.producer.refused(&records[0], how, "journal", err)
	}
	return d, nil
}

// appendOrWait calls append, and waits for room or for the disk as long as how allows.
func (j *journaled) appendOrWait(
	ctx context.Context, group journal.Group, how *accumulator.AppendOptions, waiterOf func(i int) waiter,
) (Delivery, error) {
	var result *storedRecord
	if how.Result {
		result = &storedRecord{journal: j}
		last := len(group.Records) - 1
		result.result.Begin(group.Records[last].Topic, result, group.Records[last].Timestamp, waiterOf(last).labels)
	}
	for {
		room := j.forwarder.Room() // before the append, so that room made in the meantime ends the wait
		d, err := j.append(group, waiterOf, result)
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
					return j.fullError(context.Cause(ctx), full)
				}
			})
		case errors.Is(err, errDiskBehind):
			err = j.wait(ctx, how, func(ctx context.Context) error {
				err := j.log.WaitRoom(ctx, group)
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

// errOthersWrite means that callers cannot add records to this queue.
var errOthersWrite = errors.New("this producer sends what others write to a table, and takes no records")

// errDiskBehind means that too much data is waiting to be written to disk.
var errDiskBehind = errors.New("the journal's disk is behind")

// fill sets the fields of the journal's record, and checks early for everything that would prevent it from
// being sent.
func (j *journaled) fill(to *journal.Record, r *Record, now time.Time) (where string, err error) {
	*to = journal.Record{Topic: r.Topic, Partition: -1, Tag: r.Tag, Key: r.Key, Value: r.Value}
	if fault := broker.TopicNameFault(r.Topic); fault != "" {
		return "metadata", invalidTopic(r.Topic, fault)
	}
	if n, explicit := r.Partition.Explicit(); explicit {
		if to.Partition = n; n < 0 {
			return "partitioner", pipeline.NegativePartition(n)
		}
	}
	for _, h := range r.Headers {
		to.Headers = append(to.Headers, journal.Header(h))
	}
	if to.Timestamp = now.UnixMilli(); !r.Timestamp.IsZero() {
		to.Timestamp = pipeline.Millis(r.Timestamp)
		j.forwarder.TimestampGiven()
	}
	if to.Timestamp < 0 {
		return "timestamp check", pipeline.InvalidTimestamp(r.Timestamp)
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

// append adds a group to the journal, and registers its callbacks before a record can have an outcome. result, if not
// nil, becomes the Delivery of the last record.
func (j *journaled) append(group journal.Group, waiterOf func(i int) waiter, result *storedRecord) (Delivery, error) {
	var delivery weak.Pointer[storedRecord]
	if result != nil {
		delivery = weak.Make(result)
	}
	j.outcomes.Lock()
	defer j.outcomes.Unlock()
	select {
	case <-j.closing:
		return Delivery{}, ErrClosed
	default:
	}
	first, err := j.log.AppendGroup(j.noWait, group)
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
		j.outcomes.addLocked(first+uint64(i), group.Records[i].Topic, w)
	}
	if result == nil {
		return Delivery{}, nil
	}
	result.position = first + uint64(last)
	return Delivery{result: &result.result}, nil
}

// wait calls something with the remaining time of how.Wait, and subtracts the time that it took.
func (j *journaled) wait(
	ctx context.Context, how *accumulator.AppendOptions, something func(context.Context) error,
) error {
	began := time.Now()
	ctx, cancel := context.WithTimeoutCause(ctx, max(how.Wait, 0), errNoJournalRoom)
	defer cancel()
	err := something(ctx)
	if how.Wait != atOnce {
		how.Wait = max(how.Wait-time.Since(began), 0)
	}
	return err
}

// errNoJournalRoom ends a wait for the journal. The text of ErrBufferFull is about buffer.memory, which does not help here.
var errNoJournalRoom = &specific{"the journal had no room within max.block.ms", []error{ErrBufferFull}}

// oldestRecord is the first record of a journal that has no outcome.
type oldestRecord struct {
	position uint64
	topic    string
}

// fullError returns the error for a record that did not fit into the journal before a wait ended with cause.
func (j *journaled) fullError(cause error, full *journal.FullError) error {
	text := fmt.Sprintf("the journal is full, with %d bytes of BytesMax (%d): ", full.Bytes, full.BytesMax)
	switch oldest := j.oldestWaiting(); {
	case full.Needed > full.BytesMax:
		text = fmt.Sprintf("the record needs %d bytes, and the journal's BytesMax is %d: raise it", full.Needed, full.BytesMax)
	case oldest == nil:
		text += "its records were sent, and their space is being freed; slow down or raise BytesMax"
	case j.outcomes.overflowed(oldest.position):
		text += fmt.Sprintf("its oldest record, number %d for topic %q, was rejected, and %v", oldest.position, oldest.topic, j.refusedFull())
	default:
		text += fmt.Sprintf("its oldest record, number %d for topic %q, ", oldest.position, oldest.topic)
		if why := j.forwarder.WhyWaits(oldest.topic); why != nil {
			text += fmt.Sprintf("waits: %v; fix that, or stop the program and set the topic's records aside: omnibus journal refuse %s %s",
				why, j.log.Dir(), oldest.topic)
		} else {
			text += "is not acknowledged yet; slow down or raise BytesMax"
		}
	}
	if !errors.Is(cause, errNoJournalRoom) {
		text = fmt.Sprintf("%v: %s", cause, text)
	}
	return &specific{text, []error{cause}}
}

// oldestWaiting returns the journal's first record without an outcome, or nil.
func (j *journaled) oldestWaiting() *oldestRecord {
	position, ok := j.log.OldestWaiting()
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
	oldest := &oldestRecord{position, r.Topic}
	j.oldest.Store(oldest)
	return oldest
}

// refusedFull returns the reason why rejected records stay in the journal.
func (j *journaled) refusedFull() error {
	return fmt.Errorf("the journal's folder refused has reached BytesMax, so rejected records stay in the journal: "+
		"stop the program, export that folder, and empty it: omnibus journal empty-refused %s", j.log.Dir())
}
