package produce

import (
	"context"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/input"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/losses"
	"github.com/omnibus-kafka/omnibus/internal/broker"
	"github.com/omnibus-kafka/omnibus/internal/checkpoint"
)

// doubtCheckInterval is how often a sink that ends in doubt looks for that.
const doubtCheckInterval = 200 * time.Millisecond

// positionSink stores records in groups, each with the position of its source as a note. So the journal has a record if and only if a
// position has passed it. What a position passes without a record reaches the disk before it: dead letters, and losses.
type positionSink struct {
	*journalSink
	// endsInDoubt gives up the run if records in doubt would wait for the user.
	endsInDoubt bool
	// pacesSource keeps the reading close to the target, and shows its progress. It is for a source that keeps its records.
	pacesSource bool

	losses lossNote

	last      atomic.Pointer[omnibus.Delivery] // of the last group
	readAhead readAhead
	outcomes  outcomeCounter // only for the progress
	stopAll   []func()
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

	if p.pacesSource {
		p.readAhead.bytesMax = p.to.setting("buffer.memory") / 2
		p.to.config.Trace = &omnibus.Trace{BatchDone: p.outcomes.addBatch}
	}
	p.onDataLost = func() { p.losses.add(func(l *losses.List) { l.ByKafka = true }) }
	return p.openProducer(ctx)
}

func (p *positionSink) start(ctx, reading context.Context) {
	p.journalSink.start(ctx, reading)

	if p.pacesSource {
		p.stopAll = append(p.stopAll, p.display.showProgress(func() (progress, bool) { return progressOf(p.producer, &p.outcomes), true }))
	}
	if p.endsInDoubt {
		p.stopAll = append(p.stopAll, startWatch(ctx, p.to.factory, p.ledger, p.awaitDoubt))
	}
}

// awaitDoubt returns an error once records wait because they are in doubt, or nil when ctx ends.
func (p *positionSink) awaitDoubt(ctx context.Context) error {
	for {
		select {
		case <-time.After(doubtCheckInterval):
		case <-ctx.Done():
			return nil
		}
		if doubt := p.queue.source.Doubt(p.to.topic); doubt != nil {
			return fmt.Errorf("in doubt: %w; a run with --on-doubt again sends these records, which may duplicate some of them", doubt)
		}
	}
}

// note returns the latest position with a name.
func (p *positionSink) note(ctx context.Context, name string) (value []byte, found bool, err error) {
	text, found, err := p.queue.source.Log().Note(ctx, name)
	return []byte(text), found, err
}

// lastRun returns when an earlier run has last saved the journal's checkpoint. It is zero if that is unknown.
func (p *positionSink) lastRun() time.Time {
	saved, _ := checkpoint.Parse(p.queue.source.Log().Checkpoint()) // the producer reports the error
	return saved.At
}

// store adds records and the position after them atomically. origin finds a record's place in the source.
func (p *positionSink) store(ctx context.Context, records []omnibus.Record, position omnibus.JournalNote, origin func(tag uint64) input.RecordLocation) error {
	for i := range records {
		if err := p.limiter.throttle(ctx, &records[i]); err != nil {
			return err
		}
	}
	if err := p.saveWhatIsPassed(ctx); err != nil {
		return err
	}

	delivery, err := p.retryUntilAccepted(ctx, func() (omnibus.Delivery, error) { return p.producer.EnqueueAll(ctx, records, position) })
	if err != nil {
		return err
	}
	p.last.Store(&delivery)

	group := unsyncedGroup{delivery: delivery, count: len(records), firstTag: records[0].Tag, origin: origin}
	for i := range records {
		group.lines = p.appendLine(group.lines, &records[i])
	}
	p.unsynced <- group

	if p.pacesSource {
		p.readAhead.add(ctx, delivery, records)
	}
	return nil
}

// savePosition stores a position that has moved without any record.
func (p *positionSink) savePosition(ctx context.Context, position omnibus.JournalNote) error {
	if err := p.saveWhatIsPassed(ctx); err != nil {
		return err
	}
	return saveNote(ctx, p.queue.source, position)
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
	for _, stop := range p.stopAll {
		stop()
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
