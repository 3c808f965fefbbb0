package produce

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/connect"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/input"
	"github.com/omnibus-kafka/omnibus/internal/idempotence"
	stored "github.com/omnibus-kafka/omnibus/internal/journal"
	"github.com/omnibus-kafka/omnibus/internal/journalsource"
	"github.com/omnibus-kafka/omnibus/journal"
)

// unsyncedMax limits the groups that wait for the disk. It allows for a sync of 10 ms at several hundred thousand lines per second.
const unsyncedMax = 4096

// journalGCPercent is the default of GOGC with a journal. Its backlog takes memory beyond buffer.memory, and a memory limit
// below what is in use would keep the collector running.
const journalGCPercent = 25

// journalSink stores records in a journal. A record is confirmed when the disk has it; from then on the journal is responsible for it.
type journalSink struct {
	to      *destination
	ledger  *ledger
	display *display
	limiter *rateLimiter // nil without --rate

	// sourceRereads is set if the next run reads again what may not have been stored.
	sourceRereads bool
	// waitsForTopic pauses the reading while the journal knows that it cannot send a topic.
	waitsForTopic bool
	// stallWarning is printed if the source was read, and the journal's records do not get through. It may be empty.
	stallWarning string
	// onDataLost is called if Kafka has lost acknowledged records. It may be nil.
	onDataLost func()

	producer *omnibus.Producer
	queue    checkedJournal
	earlier  int64 // records that were in the journal at the start
	rejected atomic.Uint64

	unsynced   chan unsyncedGroup
	confirming sync.WaitGroup
	stored     uint64 // owned by awaitSyncLoop

	grace    context.Context // ends some time after an interrupt, or after hurry
	hurry    func()
	endGrace func()
	closeErr error // of the producer
}

// unsyncedGroup is one or more records that wait for the disk.
type unsyncedGroup struct {
	delivery omnibus.Delivery
	count    int
	firstTag uint64
	origin   func(tag uint64) input.RecordLocation
	lines    []unsyncedLine // only for -o
}

// unsyncedLine is what -o needs of a record.
type unsyncedLine struct {
	tag uint64
	key []byte // only if -o prints it
}

// checkedJournal is a journal that tells which records it lacks or has set aside when it is opened.
type checkedJournal struct {
	journal.Journal
	source     *journalsource.Source
	isTaken    bool // by a producer, which closes it
	incomplete bool
	refused    int64 // the records in its subfolder refused
}

// load opens the journal without sending anything.
func (j *checkedJournal) load() error {
	opened, err := j.Journal.Open()
	if err != nil {
		return err
	}

	j.source = opened.Disk
	j.incomplete = j.source.Log().Verdict().Has(stored.MissingRecords)
	j.refused, _ = stored.CountRefused(j.Dir) // the producer logs the error
	return nil
}

// Open implements omnibus.Journal, after load.
func (j *checkedJournal) Open() (journalsource.Handle, error) {
	j.isTaken = true
	return j.source.Handle(), nil
}

// closeUnused closes a journal that no producer has taken. The next one still has to deal with the requests of a process that crashed.
func (j *checkedJournal) closeUnused() error {
	if j.source == nil || j.isTaken {
		return nil
	}
	j.source.Log().PreserveShutdownState()
	return j.source.Close()
}

func (j *journalSink) connect(ctx context.Context) (*connect.Target, error) {
	return j.to.connectForSending(ctx)
}

// openJournal opens the folder. The error carries the exit code.
func (j *journalSink) openJournal() error {
	j.to.config.Journal = &j.queue
	if err := j.to.config.Validate(); err != nil {
		return cli.UsageError(err)
	}

	if j.to.flags.HasUnassignedBacklog(j.queue.Dir) {
		j.ledger.errors.printLine(connect.BacklogWarning)
	}
	if err := j.queue.load(); err != nil {
		return cli.Fatal(fmt.Errorf("Config.Journal: %w", err))
	}
	return nil
}

func (j *journalSink) open(ctx context.Context) error {
	if err := j.openJournal(); err != nil {
		return err
	}
	return j.openProducer(ctx)
}

// openProducer begins to send the records of the open journal.
func (j *journalSink) openProducer(ctx context.Context) (err error) {
	if j.to.tunesMemory() {
		j.to.factory.SetGCDefault(journalGCPercent)
	}

	config := &j.to.config
	config.OnFailure = j.onFailure
	config.Trace = cmp.Or(config.Trace, new(omnibus.Trace)) // the source may have set hooks
	config.Trace.DataLost = j.reportDataLoss
	if j.producer, err = omnibus.Open(ctx, *config); err != nil {
		return cli.Fatal(err)
	}

	rejected := func() int64 { return j.queue.refused + int64(j.rejected.Load()) }
	j.display.watch(j.producer, rejected, func() error { return j.queue.source.Refusal(j.to.topic) })

	j.earlier = j.producer.Stats().JournalRecords
	if n, dir := j.queue.refused, j.queue.Dir; n > 0 { // the run that stored them may have been killed before its report
		j.ledger.errors.printLine(fmt.Sprintf("%s has %s of earlier runs; to export: %s", dir, cli.Plural(int(n), "rejected record"), cli.ExportRefusedCommand(dir)))
	}
	return nil
}

func (j *journalSink) reportDataLoss(loss omnibus.DataLoss) {
	j.display.service.OnDataLost(loss)
	if j.onDataLost != nil {
		j.onDataLost()
	}
}

func (j *journalSink) close(int) {
	if err := j.queue.closeUnused(); err != nil {
		j.ledger.errors.printLine(err.Error())
	}
}

func (j *journalSink) start(ctx, _ context.Context) {
	ctx, j.hurry = context.WithCancel(ctx)
	j.grace, j.endGrace = withGracePeriod(ctx)
	j.confirming.Go(func() {
		defer j.to.factory.Recover()
		j.awaitSyncLoop(j.grace)
	})
}

// fail makes the run a failure because a record cannot be stored. The same cause may keep the journal from being sent.
func (j *journalSink) fail(why string) {
	j.ledger.fail(why)
	j.hurry()
}

// withGracePeriod returns a context that ends some time after ctx. After an interrupt, the lines that were read get that time to reach the
// disk and Kafka.
func withGracePeriod(ctx context.Context) (grace context.Context, end func()) {
	grace, giveUp := context.WithCancel(context.WithoutCancel(ctx))
	stop := context.AfterFunc(ctx, func() { time.AfterFunc(cli.DrainTimeout, giveUp) })
	return grace, func() {
		stop()
		giveUp()
	}
}

func (j *journalSink) send(ctx context.Context, record *omnibus.Record) bool {
	j.display.printNewWarnings()
	if err := j.limiter.throttle(ctx, record); err != nil {
		return j.ledger.handleEnqueueError(ctx, j.to, record, err)
	}
	delivery, err := j.retryUntilAccepted(ctx, record.Topic, func() (omnibus.Delivery, error) { return j.producer.Enqueue(ctx, *record) })
	if err != nil {
		return j.ledger.handleEnqueueError(ctx, j.to, record, err)
	}

	j.ledger.countAccepted(record)
	j.unsynced <- unsyncedGroup{delivery: delivery, count: 1, firstTag: record.Tag, origin: j.ledger.errors.origin, lines: j.appendLine(nil, record)}
	return true
}

// appendLine appends what -o needs of a record, if that flag is given.
func (j *journalSink) appendLine(lines []unsyncedLine, record *omnibus.Record) []unsyncedLine {
	if j.display.acks == nil {
		return lines
	}
	line := unsyncedLine{tag: record.Tag}
	if j.display.acks.needsKey {
		line.key = bytes.Clone(record.Key)
	}
	return append(lines, line)
}

// retryUntilAccepted calls enqueue until the journal has room, and can send the topic. The writer of a piped input waits as long.
func (j *journalSink) retryUntilAccepted(ctx context.Context, topic string, enqueue func() (omnibus.Delivery, error)) (omnibus.Delivery, error) {
	for {
		delivery, err := enqueue()
		_, isUnsendable := errors.AsType[*idempotence.QueryError](err)
		mustWait := (isUnsendable && j.waitsForTopic) || errors.Is(err, omnibus.ErrBufferFull)
		if !mustWait || ctx.Err() != nil {
			return delivery, err
		}

		j.ledger.errors.print(fmt.Errorf("reading is paused: %w", unwrapRecordError(err)))
		time.Sleep(awaitPoll) // max.block.ms may be 0
		pollUntil(ctx, func() bool { return j.queue.source.Refusal(topic) == nil })
	}
}

// awaitSyncLoop counts the records that are on the disk, and prints -o for them. It writes its output before each wait.
func (j *journalSink) awaitSyncLoop(ctx context.Context) {
	noWait, cancel := context.WithCancel(ctx)
	cancel()
	for group := range j.unsynced {
		err := group.delivery.Stored(noWait)
		if err != nil {
			j.flushAckOutput()
			err = group.delivery.Stored(ctx)
		}
		if err != nil {
			j.printUnstored(&group, err)
			continue
		}

		j.stored += uint64(group.count)
		for _, line := range group.lines {
			j.display.acks.print(&omnibus.Ack{Topic: j.to.topic, Tag: line.tag}, line.key, group.origin)
		}
		if len(j.unsynced) == 0 {
			j.flushAckOutput()
		}
	}
	j.flushAckOutput()
}

func (j *journalSink) printUnstored(group *unsyncedGroup, err error) {
	first := group.origin(group.firstTag)
	if j.sourceRereads {
		j.ledger.errors.print(fmt.Errorf("the records from %s on may not have been stored; if so, they will be read again: %w", first, err))
		return
	}
	j.ledger.errors.print(fmt.Errorf("%s may not be stored: %w", first, err))
}

func (j *journalSink) flushAckOutput() {
	if err := j.display.acks.flush(); err != nil {
		j.ledger.errors.printLine(err.Error())
	}
}

// onFailure is the producer's OnFailure. It names no line, because the record may be of an earlier run.
func (j *journalSink) onFailure(err *omnibus.RecordError) {
	j.rejected.Add(1)
	j.ledger.errors.print(err)
}

// drain waits until the journal is empty.
func (j *journalSink) drain(ctx context.Context) {
	defer j.hurry()
	defer j.endGrace()
	j.display.printNewWarnings()
	close(j.unsynced)
	j.confirming.Wait()

	defer context.AfterFunc(ctx, func() {
		if wasGivenUp(ctx) {
			j.endGrace()
		}
	})()

	closed := make(chan error, 1)
	go func() { closed <- j.producer.Shutdown(j.grace) }()
	j.closeErr = awaitShutdown(closed, func() int64 { return j.producer.Stats().JournalRecords }, func() {
		if j.stallWarning != "" {
			j.ledger.errors.printLine(j.stallWarning)
		}
	})
}

// stallWarningAfter is how long a run that has read its source may wait without progress before it says so.
const stallWarningAfter = 10 * time.Second

// awaitShutdown returns the result of the producer's Shutdown. It warns once if the number of waiting records stops falling.
func awaitShutdown(closed <-chan error, waiting func() int64, warn func()) error {
	for {
		before := waiting()
		select {
		case err := <-closed:
			return err
		case <-time.After(stallWarningAfter):
		}
		if before > 0 && waiting() >= before {
			warn()
			return <-closed
		}
	}
}

func (j *journalSink) summarize(_ context.Context, s *Summary) {
	s.journal = journalResult{dir: j.queue.Dir, stored: j.stored, earlier: j.earlier, rejected: j.rejected.Load()}
	s.LostByKafka = j.producer.Stats().DataLosses > 0
	s.status.lostByJournal = j.queue.incomplete
	if !j.sourceRereads {
		s.Unknown = s.Accepted - j.stored
	}

	if unsent, ok := errors.AsType[*omnibus.UnsentError](j.closeErr); ok {
		s.journal.waiting = unsent.Kept
	} else if j.closeErr != nil {
		j.ledger.errors.printLine(j.closeErr.Error())
		s.status.fatal = true
	}
}
