package produce

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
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

// checkJournal returns the mistakes of a command line with --journal.
func (w *options) checkJournal(given func(flag string) bool) error {
	var m cli.UsageErrors
	m.AddIf(slices.ContainsFunc(w.Files, func(name string) bool { return name != "-" }),
		"--journal is for standard input, and would send a file again on every run: use --resume for files")
	for _, flag := range []string{"resume", "follow", "transaction", "sync", "dlq", "progress-interval"} {
		m.AddIf(given(flag), "--journal cannot be used with --%s", flag)
	}
	m.Add(w.checkJournalLimits("--journal"))
	m.Add(stored.CheckNotRefusedDir(w.Journal))
	return m.Err()
}

// checkJournalLimits returns the mistakes of any command line whose lines go through a journal. why names the cause of that.
func (w *options) checkJournalLimits(why string) error {
	var m cli.UsageErrors
	m.AddIf(w.OnDoubt != onDoubtStop && w.OnDoubt != onDoubtAgain, "--on-doubt is %q, want %s or %s", w.OnDoubt, onDoubtStop, onDoubtAgain)
	if format, _ := parseFormat(w.Flags.Output, &cli.IO{}); format != nil {
		m.AddIf(slices.ContainsFunc(format.parts, func(p formatPart) bool { return strings.IndexByte("poT", p.verb) >= 0 }),
			"with %s, --output is printed when a line is on disk, so it cannot contain %%p, %%o or %%T: try '%%n\\n'", why)
	}
	return m.Err()
}

// journalSink stores records in a journal. A record is confirmed when the disk has it; from then on the journal is responsible for it.
type journalSink struct {
	baseSink
	// sourceRereads is set if the next run reads again what may not have been stored.
	sourceRereads bool
	// stallWarning is printed if the source was read, and the journal's records do not get through. It may be empty.
	stallWarning string

	producer *omnibus.Producer
	queue    checkedJournal
	earlier  int64 // records that were in the journal at the start
	rejected atomic.Uint64
	last     atomic.Pointer[omnibus.Delivery] // of the last group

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
	incomplete bool
	refused    int64 // the records in its subfolder refused
}

// Open implements omnibus.Journal.
func (j *checkedJournal) Open() (io.Closer, error) {
	source, err := j.Journal.Open()
	if err == nil {
		j.source = source.(*journalsource.Source)
		j.incomplete = j.source.Log().Verdict().Has(stored.MissingRecords)
		j.refused, _ = stored.CountRefused(j.Dir) // the producer logs the error
	}
	return source, err
}

func newJournalSink(r *run, dir string) *journalSink {
	j := &journalSink{baseSink: baseSink{r}, unsynced: make(chan unsyncedGroup, unsyncedMax)}
	j.queue.Journal = journal.Journal{Dir: dir, Again: r.resendsInDoubt()}
	return j
}

func (j *journalSink) connect(ctx context.Context) (*connect.Target, error) {
	return j.Connect.OpenForProduce(ctx, j.factory, j.settings...)
}

func (j *journalSink) open(ctx context.Context) (err error) {
	if j.tunesMemory() {
		j.factory.SetGCDefault(journalGCPercent)
	}
	j.config.Journal = &j.queue
	j.config.OnFailure = j.onFailure
	j.config.Trace = cmp.Or(j.config.Trace, new(omnibus.Trace)) // the source may have set hooks
	j.config.Trace.DataLost = j.service.OnDataLost
	if err := j.config.Validate(); err != nil {
		return cli.UsageError(err)
	}

	dir := j.queue.Dir
	if j.Connect.HasUnassignedBacklog(dir) {
		j.errors.printLine(connect.BacklogWarning)
	}
	if j.producer, err = omnibus.Open(ctx, j.config); err != nil {
		return cli.Fatal(err)
	}
	j.watch(j.producer, func() int64 { return j.queue.refused + int64(j.rejected.Load()) }, func() error { return j.queue.source.Refusal(j.Topic) })

	j.earlier = j.producer.Stats().JournalRecords
	if n := j.queue.refused; n > 0 { // the run that stored them may have been killed before its report
		j.errors.printLine(fmt.Sprintf("%s has %s of earlier runs; to export: %s", dir, cli.Plural(int(n), "rejected record"), cli.ExportRefusedCommand(dir)))
	}
	return nil
}

func (j *journalSink) start(ctx, _ context.Context) {
	ctx, j.hurry = context.WithCancel(ctx)
	j.grace, j.endGrace = withGracePeriod(ctx)
	j.confirming.Go(func() {
		defer j.factory.Recover()
		j.awaitSyncLoop(j.grace)
	})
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
	j.printNewWarnings()
	if err := j.throttle(ctx, record); err != nil {
		return j.handleEnqueueError(ctx, record, err)
	}
	delivery, err := j.retryUntilAccepted(ctx, func() (omnibus.Delivery, error) { return j.producer.Enqueue(ctx, *record) })
	if err != nil {
		return j.handleEnqueueError(ctx, record, err)
	}

	j.countAccepted(record)
	j.unsynced <- unsyncedGroup{delivery: delivery, count: 1, firstTag: record.Tag, origin: j.errors.origin, lines: j.appendLine(nil, record)}
	return true
}

// storeGroup adds records and a note atomically. The note passes the dead letters so far, so these reach the disk first.
func (j *journalSink) storeGroup(ctx context.Context, records []omnibus.Record, note omnibus.JournalNote, origin func(tag uint64) input.RecordLocation) error {
	if err := j.dlq.Sync(); err != nil {
		return err
	}
	delivery, err := j.retryUntilAccepted(ctx, func() (omnibus.Delivery, error) { return j.producer.EnqueueAll(ctx, records, note) })
	if err != nil {
		return err
	}

	group := unsyncedGroup{delivery: delivery, count: len(records), firstTag: records[0].Tag, origin: origin}
	for i := range records {
		group.lines = j.appendLine(group.lines, &records[i])
	}
	j.last.Store(&delivery)
	j.unsynced <- group
	return nil
}

// appendLine appends what -o needs of a record, if that flag is given.
func (j *journalSink) appendLine(lines []unsyncedLine, record *omnibus.Record) []unsyncedLine {
	if j.acks == nil {
		return lines
	}
	line := unsyncedLine{tag: record.Tag}
	if j.acks.needsKey {
		line.key = bytes.Clone(record.Key)
	}
	return append(lines, line)
}

// awaitGroups waits until the disk has all groups so far.
func (j *journalSink) awaitGroups(ctx context.Context) error {
	if last := j.last.Load(); last != nil {
		return last.Stored(ctx)
	}
	return nil
}

// retryUntilAccepted calls enqueue until the journal has room, and can send the topic. The writer of a piped input waits as long.
func (j *journalSink) retryUntilAccepted(ctx context.Context, enqueue func() (omnibus.Delivery, error)) (omnibus.Delivery, error) {
	for {
		delivery, err := enqueue()
		_, isUnsendable := errors.AsType[*idempotence.QueryError](err)
		mustWait := isUnsendable || errors.Is(err, omnibus.ErrBufferFull)
		if !mustWait || ctx.Err() != nil {
			return delivery, err
		}

		j.errors.print(fmt.Errorf("reading is paused: %w", unwrapRecordError(err)))
		time.Sleep(awaitPoll) // max.block.ms may be 0
		pollUntil(ctx, func() bool { return j.queue.source.Refusal(j.Topic) == nil })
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
			j.acks.print(&omnibus.Ack{Topic: j.Topic, Tag: line.tag}, line.key, group.origin)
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
		j.errors.print(fmt.Errorf("the records from %s on may not have been stored; if so, they will be read again: %w", first, err))
		return
	}
	j.errors.print(fmt.Errorf("%s may not be stored: %w", first, err))
}

func (j *journalSink) flushAckOutput() {
	if err := j.acks.flush(); err != nil {
		j.errors.printLine(err.Error())
	}
}

// onFailure is the producer's OnFailure. It names no line, because the record may be of an earlier run.
func (j *journalSink) onFailure(err *omnibus.RecordError) {
	j.rejected.Add(1)
	j.errors.print(err)
}

// drain waits until the journal is empty.
func (j *journalSink) drain(context.Context) {
	defer j.hurry()
	defer j.endGrace()
	j.printNewWarnings()
	close(j.unsynced)
	j.confirming.Wait()

	closed := make(chan error, 1)
	go func() { closed <- j.producer.Shutdown(j.grace) }()
	j.closeErr = awaitShutdown(closed, func() int64 { return j.producer.Stats().JournalRecords }, func() {
		if j.stallWarning != "" {
			j.errors.printLine(j.stallWarning)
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
	s.journal = journalResult{dir: j.queue.Dir, stored: j.stored, earlier: j.earlier, rejected: j.rejected.Load(), incomplete: j.queue.incomplete}
	s.LostByKafka = j.producer.Stats().DataLosses > 0
	s.status.lostByJournal = j.queue.incomplete
	if !j.sourceRereads {
		s.Unknown = s.Accepted - j.stored
	}

	if unsent, ok := errors.AsType[*omnibus.UnsentError](j.closeErr); ok {
		s.journal.waiting = unsent.Kept
	} else if j.closeErr != nil {
		j.errors.printLine(j.closeErr.Error())
		s.status.fatal = true
	}
}
