package produce

import (
	"context"
	"fmt"
	"sync/atomic"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/input"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/losses"
	"github.com/omnibus-kafka/omnibus/internal/broker"
)

// positionSink stores records in groups, each with the position of its source as a note. So the journal has a record if and only if a
// position has passed it. What a position passes without a record reaches the disk before it: dead letters, and losses.
type positionSink struct {
	*journalSink
	// showsProgress is for a source that knows how much it has.
	showsProgress bool

	losses lossNote
	last   atomic.Pointer[omnibus.Delivery] // of the last group

	outcomes     outcomeCounter // only for the progress
	stopProgress func()
}

func newPositionSink(j *journalSink) *positionSink {
	j.sourceRereads = true
	p := &positionSink{journalSink: j}
	p.outcomes.mu.partitions = make(map[broker.TopicPartition]*PartitionSummary)
	return p
}

// openJournal makes the notes available. No record is sent before open.
func (p *positionSink) openJournal(ctx context.Context) error {
	if p.queue.source != nil {
		return nil
	}
	if err := p.journalSink.openJournal(); err != nil {
		return err
	}
	if err := p.losses.load(ctx, &p.queue); err != nil {
		return cli.Fatal(fmt.Errorf("%s: %w", p.queue.Dir, err))
	}
	return nil
}

func (p *positionSink) open(ctx context.Context) error {
	if err := p.openJournal(ctx); err != nil {
		return err
	}

	if p.showsProgress {
		p.to.config.Trace = &omnibus.Trace{BatchDone: p.outcomes.addBatch}
	}
	p.onDataLost = func() { p.losses.add(func(l *losses.List) { l.ByKafka = true }) }
	return p.openProducer(ctx)
}

func (p *positionSink) start(ctx, reading context.Context) {
	p.journalSink.start(ctx, reading)
	if p.showsProgress {
		p.stopProgress = p.display.showProgress(func() (progress, bool) { return progressOf(p.producer, &p.outcomes), true })
	}
}

// note returns the latest position with a name.
func (p *positionSink) note(ctx context.Context, name string) (value []byte, found bool, err error) {
	text, found, err := p.queue.source.Log().Note(ctx, name)
	return []byte(text), found, err
}

// store adds records and the position after them atomically. origin finds a record's place in the source.
func (p *positionSink) store(
	ctx context.Context, records []omnibus.Record, position omnibus.JournalNote, origin func(tag uint64) input.RecordLocation,
) (delivery omnibus.Delivery, err error) {
	for i := range records {
		if err := p.limiter.throttle(ctx, &records[i]); err != nil {
			return delivery, err
		}
	}
	if err := p.saveWhatIsPassed(ctx); err != nil {
		return delivery, err
	}

	delivery, err = p.retryUntilAccepted(ctx, records[0].Topic, func() (omnibus.Delivery, error) { return p.producer.EnqueueAll(ctx, records, position) })
	if err != nil {
		return delivery, err
	}
	p.last.Store(&delivery)

	group := unsyncedGroup{delivery: delivery, count: len(records), firstTag: records[0].Tag, origin: origin}
	for i := range records {
		group.lines = p.appendLine(group.lines, &records[i])
	}
	p.unsynced <- group
	return delivery, nil
}

// savePositions stores positions that have moved without any record.
func (p *positionSink) savePositions(ctx context.Context, positions []omnibus.JournalNote) error {
	if err := p.saveWhatIsPassed(ctx); err != nil || len(positions) == 0 {
		return err
	}
	return saveNotes(ctx, p.queue.source, positions...)
}

// sync waits until the disk has all groups, dead letters and losses so far. It may be called concurrently.
func (p *positionSink) sync(ctx context.Context) error {
	if last := p.last.Load(); last != nil {
		if err := last.Stored(ctx); err != nil {
			return err
		}
	}
	return p.saveWhatIsPassed(ctx)
}

func (p *positionSink) saveWhatIsPassed(ctx context.Context) error {
	if err := p.ledger.dlq.Sync(); err != nil {
		return err
	}
	return p.losses.save(ctx, p.queue.source)
}

func (p *positionSink) drain(ctx context.Context) {
	p.journalSink.drain(ctx)
	if p.showsProgress {
		p.stopProgress()
	}
}

// summarize also adds the losses of earlier runs that were killed or gave up.
func (p *positionSink) summarize(ctx context.Context, s *Summary) {
	p.journalSink.summarize(ctx, s)

	known := p.losses.list()
	s.Missing = known.Files
	s.LostByKafka = s.LostByKafka || known.ByKafka
	s.status.lostByJournal = known.ByJournal
	s.status.skippedEarlier = known.SkippedInput && s.Skipped == 0
	s.status.badInput = s.status.badInput || known.SkippedInput
	s.journal.rejected += uint64(p.queue.refused - known.ToldRejections)
}

func (p *positionSink) close(exitCode int) {
	p.journalSink.close(exitCode)
	if p.producer == nil {
		return
	}

	if err := p.losses.settle(p.queue.Journal, exitCode); err != nil {
		p.ledger.errors.printLine(fmt.Sprintf("%s: the list of losses was not updated: %v", p.queue.Dir, err))
	}
}
