package produce

import (
	"bytes"
	"context"
	"fmt"
	"time"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/admin"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/fetch"
	"github.com/omnibus-kafka/omnibus/internal/broker"
	stored "github.com/omnibus-kafka/omnibus/internal/journal"
)

// copyNoteName is the name of the note that has a fetch.State.
const copyNoteName = "omnibus copy"

// loneNoteInterval limits how often positions are saved while they pass no record, as in a long run of aborted transactions.
const loneNoteInterval = time.Second

// copyStallWarning is for a copy whose reading has ended.
const copyStallWarning = "records wait in the journal for the target; after an interrupt, the next run sends them"

// copySink is the sink of copy --resume. It stores records in groups, each with the source's positions as its note. So the journal
// has a record if and only if its note has passed it. It implements positionStore.
type copySink struct {
	*journalSink
	state    *fetch.State
	group    []omnibus.Record
	groupMax int // records; 0 for no limit

	note, storedNote []byte
	storedAt         time.Time
	// hasDropped is set once the state has passed records that the journal lacks. It must not be stored then.
	hasDropped bool

	// unacked has the groups that the target may not have yet, the oldest first.
	unacked                       []storedGroup
	unackedBytes, unackedBytesMax int64

	outcomes     outcomeCounter // only for the progress
	stopProgress func()
}

// storedGroup is a group of records in the journal.
type storedGroup struct {
	last  omnibus.Delivery
	bytes int64
}

func newCopySink(r *run) *copySink {
	c := &copySink{journalSink: newJournalSink(r, r.Resume), groupMax: r.limiter.maxBurstRecords()}
	c.sourceRereads = true
	c.stallWarning = copyStallWarning
	c.outcomes.mu.partitions = make(map[broker.TopicPartition]*PartitionSummary)
	return c
}

// restore opens the journal, because the source needs the note before it can open.
func (c *copySink) restore(ctx context.Context) (*fetch.State, error) {
	c.unackedBytesMax = admin.IntSetting(c.run.config, "buffer.memory") / 2
	c.run.config.Trace = &omnibus.Trace{BatchDone: c.outcomes.addBatch}
	if err := c.journalSink.open(ctx); err != nil {
		return nil, err
	}

	note, found, err := c.producer.Note(ctx, copyNoteName)
	c.storedNote = note
	var state *fetch.State
	if found {
		state, err = fetch.ParseState(note)
	}
	if err != nil {
		c.abandon()
		return nil, cli.Fatal(fmt.Errorf("%s: %w", c.Resume, err))
	}
	return state, nil
}

func (c *copySink) track(state *fetch.State) error {
	if n := len(state.Positions); n > fetch.StoredPartitionsMax {
		return fmt.Errorf("the source has %d partitions, and --resume can store the positions of at most %d", n, fetch.StoredPartitionsMax)
	}
	c.state = state
	return nil
}

// abandon closes the journal at once. Its records stay for the next run.
func (c *copySink) abandon() {
	now, cancel := context.WithCancel(context.Background())
	cancel()
	c.producer.Shutdown(now)
}

// open has nothing left to do after restore.
func (*copySink) open(context.Context) error { return nil }

func (c *copySink) start(ctx, reading context.Context) {
	c.journalSink.start(ctx, reading)
	c.stopProgress = c.showProgress(func() (progress, bool) {
		p := progressOf(c.producer, &c.outcomes)
		p.done, p.total = c.run.source.Progress()
		return p, true
	})
}

// send adds a record to the group. The source's position is still at this record.
func (c *copySink) send(ctx context.Context, record *omnibus.Record) bool {
	isFull := c.groupMax > 0 && len(c.group) >= c.groupMax
	if (isFull && !c.store(ctx)) || c.throttle(ctx, record) != nil {
		c.tally.otherRuns++
		return false
	}
	c.group = append(c.group, *record)
	return true
}

func (c *copySink) store(ctx context.Context) bool {
	if len(c.group) == 0 {
		return time.Since(c.storedAt) < loneNoteInterval || c.saveOrFail(ctx)
	}
	group := c.group
	c.group = c.group[:0]
	defer clear(group) // they point into responses

	c.note = c.state.Append(c.note[:0])
	if err := c.storeGroup(ctx, group, omnibus.JournalNote{Name: copyNoteName, Value: c.note}, c.errors.origin); err != nil {
		c.hasDropped = true
		c.tally.otherRuns += uint64(len(group))
		c.failToStore(ctx, err)
		return false
	}
	c.markNoteStored()
	return c.limitReadAhead(ctx, group)
}

func (c *copySink) save(ctx context.Context) error {
	c.note = c.state.Append(c.note[:0])
	if c.hasDropped || len(c.group) > 0 || bytes.Equal(c.note, c.storedNote) {
		return nil
	}
	if err := c.dlq.Sync(); err != nil { // the note may pass dead letters
		return err
	}

	note := stored.Note{Name: copyNoteName, Value: string(c.note), Written: time.Now().UnixMilli()}
	if err := c.queue.source.Log().SaveNote(ctx, note); err != nil {
		return fmt.Errorf("%s: %w", c.Resume, err)
	}
	c.markNoteStored()
	return nil
}

// saveOrFail calls save, and reports whether to continue.
func (c *copySink) saveOrFail(ctx context.Context) bool {
	err := c.save(ctx)
	if err != nil {
		c.hasDropped = true
		c.failToStore(ctx, err)
	}
	return err == nil
}

func (c *copySink) markNoteStored() {
	c.storedNote = append(c.storedNote[:0], c.note...)
	c.storedAt = time.Now()
}

// failToStore makes the run a failure, unless it was interrupted.
func (c *copySink) failToStore(ctx context.Context, err error) {
	if ctx.Err() != nil {
		return
	}
	c.tally.fatal = true
	c.errors.printLine("gave up: " + unwrapRecordError(err).Error())
	c.hurry() // the same error may keep the journal from being sent
}

// limitReadAhead waits while the reading is far ahead of the target, after a group was stored. The source keeps the records as well as
// a backlog would, and records that are sent soon are still in the journal's memory. It reports whether to continue.
func (c *copySink) limitReadAhead(ctx context.Context, group []omnibus.Record) bool {
	const recordOverhead = 32 // bytes in the journal and in its tables
	added := storedGroup{last: *c.last.Load()}
	for i := range group {
		added.bytes += int64(recordOverhead + len(group[i].Key) + len(group[i].Value))
		for _, header := range group[i].Headers {
			added.bytes += int64(len(header.Key) + len(header.Value))
		}
	}
	c.unacked = append(c.unacked, added)
	c.unackedBytes += added.bytes

	for len(c.unacked) > 0 && (c.unackedBytes > c.unackedBytesMax || c.unacked[0].last.Done()) {
		c.unacked[0].last.Wait(ctx) // onFailure reports an error
		if ctx.Err() != nil {
			return false
		}
		c.unackedBytes -= c.unacked[0].bytes
		c.unacked = c.unacked[1:]
	}
	return true
}

func (c *copySink) drain(ctx context.Context) {
	c.saveOrFail(c.grace)
	c.journalSink.drain(ctx)
	c.stopProgress()
}
