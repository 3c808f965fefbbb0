package produce

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/connect"
	"github.com/omnibus-kafka/omnibus/internal/forwarder"
	"github.com/omnibus-kafka/omnibus/internal/idempotence"
	stored "github.com/omnibus-kafka/omnibus/internal/journal"
	"github.com/omnibus-kafka/omnibus/internal/journalsource"
	"github.com/omnibus-kafka/omnibus/journal"
)

// unconfirmedMax limits the lines that wait for the disk. It allows for a sync of 10 ms at several hundred thousand lines per second.
const unconfirmedMax = 4096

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

// journalRun is a run with --journal. A line is confirmed when the disk has it; from then on the journal is responsible for it.
type journalRun struct {
	*job
	dir         string
	earlier     int64 // records that were in the journal at the start
	unconfirmed chan unsyncedLine
	stored      uint64 // owned by awaitSyncLoop
	rejected    atomic.Uint64
	queue       checkedJournal
}

// checkedJournal is a journal that tells which records it lacks or has set aside when it is opened.
type checkedJournal struct {
	journal.Journal
	source     *journalsource.Source
	incomplete bool
	refused    int64 // the records in its subfolder refused
}

// Open implements omnibus.Journal.
func (j *checkedJournal) Open() (forwarder.Source, error) {
	source, err := j.Journal.Open()
	if err == nil {
		j.source = source.(*journalsource.Source)
		j.incomplete = j.source.Log().Verdict().Has(stored.MissingRecords)
		j.refused, _ = stored.CountRefused(j.Dir) // the producer logs the error
	}
	return source, err
}

type unsyncedLine struct {
	delivery omnibus.Delivery
	tag      uint64
	key      []byte // only if -o prints it
}

// journalSummary is the output of --summary json. Rejected and Waiting include the records of earlier runs.
type journalSummary struct {
	Read     uint64 `json:"read"`
	Skipped  uint64 `json:"skipped"`
	Stored   uint64 `json:"stored"`
	Earlier  int64  `json:"earlier"` // records that were in the journal at the start
	Rejected uint64 `json:"rejected"`
	Waiting  int64  `json:"waiting"`
	// LostByKafka is set if acknowledged records were found to be missing.
	LostByKafka bool `json:"lost_by_kafka,omitempty"`
	// Created lists the topics that did not exist before the run.
	Created []string `json:"created_topics,omitempty"`

	isPartial bool // the input has further records, which were not read
}

// runWithJournal stores the input, and waits until the journal is empty. The error carries the exit code.
func (j *job) runWithJournal(ctx context.Context, target *connect.Target) (err error) {
	r := &journalRun{job: j, dir: j.Journal, unconfirmed: make(chan unsyncedLine, unconfirmedMax)}
	j.journal = r
	if err := r.open(ctx, target); err != nil {
		return err
	}
	defer j.startExitDeadline(ctx)()
	grace, giveUp := withGracePeriod(ctx)
	defer giveUp()
	var confirming sync.WaitGroup
	confirming.Go(func() {
		defer j.factory.Recover()
		r.awaitSyncLoop(grace)
	})
	r.readLines(ctx)
	confirming.Wait()
	return r.finish(ctx, j.producer.Shutdown(grace))
}

// open opens the producer and its journal. The error carries the exit code.
func (r *journalRun) open(ctx context.Context, target *connect.Target) (err error) {
	r.config = target.Config
	r.queue.Journal = journal.Journal{Dir: r.dir, Again: r.resendsInDoubt()}
	r.config.Journal, r.config.OnFailure = &r.queue, r.onFailure
	r.config.Trace = &omnibus.Trace{DataLost: r.service.OnDataLost}
	r.errors = &errorPrinter{out: r.factory.IO.Err}
	if err := r.config.Validate(); err != nil {
		return cli.UsageError(err)
	}
	if r.Connect.HasUnassignedBacklog(r.dir) {
		r.errors.printLine(connect.BacklogWarning)
	}
	if r.producer, err = omnibus.Open(ctx, r.config); err != nil {
		return cli.Fatal(err)
	}
	r.watch(func() int64 { return r.queue.refused + int64(r.rejected.Load()) }, func() error { return r.queue.source.Refusal(r.Topic) })
	r.earlier = r.producer.Stats().JournalRecords
	if n := r.queue.refused; n > 0 { // the run that stored them may have been killed before its report
		r.errors.printLine(fmt.Sprintf("%s has %s of earlier runs; to export: %s", r.dir, cli.Plural(int(n), "rejected record"), cli.ExportRefusedCommand(r.dir)))
	}
	return nil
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

// readLines stores the input, and prints the warnings about it while the user can still stop the run.
func (r *journalRun) readLines(ctx context.Context) {
	defer close(r.unconfirmed)
	for more, warned := true, 0; more && ctx.Err() == nil; {
		more = r.sendNext(ctx)
		for _, note := range r.source.Warnings()[warned:] {
			r.errors.printLine(note.Text)
			warned++
		}
	}
	if r.reader.UnterminatedLineTag() > 0 {
		r.errors.printLine("the last line has no newline: if its writer was stopped, that record is incomplete")
	}
}

// retryUntilAccepted calls enqueue until the journal has room, and can send the topic. The writer of a piped input waits as long.
func (r *journalRun) retryUntilAccepted(ctx context.Context, enqueue func() (omnibus.Delivery, error)) (omnibus.Delivery, error) {
	for {
		delivery, err := enqueue()
		_, isUnsendable := errors.AsType[*idempotence.QueryError](err)
		mustWait := isUnsendable || errors.Is(err, omnibus.ErrBufferFull)
		if !mustWait || ctx.Err() != nil {
			return delivery, err
		}

		r.errors.print(fmt.Errorf("reading is paused: %w", unwrapRecordError(err)))
		time.Sleep(awaitPoll) // max.block.ms may be 0
		pollUntil(ctx, func() bool { return r.queue.source.Refusal(r.Topic) == nil })
	}
}

// store adds a record to the journal.
func (r *journalRun) store(ctx context.Context, record *omnibus.Record) error {
	delivery, err := r.retryUntilAccepted(ctx, func() (omnibus.Delivery, error) { return r.producer.Enqueue(ctx, *record) })
	if err != nil {
		return err
	}
	line := unsyncedLine{delivery: delivery, tag: record.Tag}
	if r.acks != nil && r.acks.needsKey {
		line.key = bytes.Clone(record.Key)
	}
	r.unconfirmed <- line
	return nil
}

// awaitSyncLoop counts the lines that are on the disk, and prints -o for them. It writes its output before each wait.
func (r *journalRun) awaitSyncLoop(ctx context.Context) {
	noWait, cancel := context.WithCancel(ctx)
	cancel()
	for line := range r.unconfirmed {
		err := line.delivery.Stored(noWait)
		if err != nil {
			r.flushAckOutput()
			err = line.delivery.Stored(ctx)
		}
		if err != nil {
			r.errors.print(fmt.Errorf("%s may not be stored: %w", r.source.LocationOf(line.tag), err))
			continue
		}
		if r.stored++; r.acks != nil {
			r.acks.print(&omnibus.Ack{Topic: r.Topic, Tag: line.tag}, line.key, r.source.LocationOf)
		}
		if len(r.unconfirmed) == 0 {
			r.flushAckOutput()
		}
	}
	r.flushAckOutput()
}

func (r *journalRun) flushAckOutput() {
	if err := r.acks.flush(); err != nil {
		r.errors.printLine(err.Error())
	}
}

// onFailure is the producer's OnFailure. It names no line, because the record may be of an earlier run.
func (r *journalRun) onFailure(err *omnibus.RecordError) {
	r.rejected.Add(1)
	r.errors.print(err)
}

// summary ends the printing of errors, and returns the counts. closed is the error of closing the producer.
func (r *journalRun) summary(read uint64, closed error) journalSummary {
	s := journalSummary{Read: read, Skipped: r.own.skipped, Stored: r.stored, Earlier: r.earlier, Rejected: r.rejected.Load()}
	s.LostByKafka = r.producer.Stats().DataLosses > 0
	s.Created = r.created.Topics()
	if unsent, ok := errors.AsType[*omnibus.UnsentError](closed); ok {
		s.Waiting = unsent.Kept
	} else if closed != nil {
		r.errors.printLine(closed.Error())
		r.own.fatal = true
	}
	r.errors.printHiddenCount()
	return s
}

// finish prints the summary. closed is the error of closing the producer.
func (r *journalRun) finish(ctx context.Context, closed error) error {
	s := r.summary(r.recordsRead(), closed)
	code := cli.MostSevere(
		cli.ExitCodeIf(cli.Interrupted(ctx) || r.own.hungUp, cli.ExitInterrupted),
		cli.ExitCodeIf(r.own.fatal || s.Waiting > 0, cli.ExitFatal),
		cli.ExitCodeIf(s.Stored < s.Read-s.Skipped || r.queue.incomplete || s.LostByKafka, cli.ExitUnknown),
		cli.ExitCodeIf(s.Rejected > 0, cli.ExitNotWritten),
		cli.ExitCodeIf(r.own.badInput, cli.ExitBadInput),
	)
	if !r.Flags.Quiet || code != cli.ExitOK {
		r.errors.printTo(summaryOutput(r.factory.IO, code), s.text(r))
	}
	if r.Flags.Summary == summaryJSON {
		if err := json.NewEncoder(r.factory.IO.Out).Encode(s); err != nil {
			r.errors.printLine(fmt.Sprintf("write the summary: %v", err))
		}
	}
	return cli.Exit(code)
}

func (s *journalSummary) text(r *journalRun) string {
	text := fmt.Sprintf("%s: %s of %s records stored in %s", r.Topic, cli.FormatCount(s.Stored), cli.FormatCount(s.Read), r.dir)
	if s.Earlier > 0 {
		text += fmt.Sprintf(", after %s from earlier runs", cli.FormatCount(uint64(s.Earlier)))
	}
	text += createdText(s.Created)
	if s.Rejected > 0 {
		text += fmt.Sprintf("; Kafka rejected %s (to export: %s)", cli.FormatCount(s.Rejected), cli.ExportRefusedCommand(r.dir))
	}
	isAcked := !r.own.fatal && s.Rejected == 0 && !r.queue.incomplete && !s.LostByKafka
	switch {
	case s.Waiting > 0:
		text += fmt.Sprintf("; %s not sent yet: they stay for the next run", cli.FormatCount(uint64(s.Waiting)))
	case isAcked && s.isPartial:
		text += "; Kafka has acknowledged these"
	case isAcked:
		text += "; Kafka has acknowledged all"
	}
	if s.LostByKafka {
		text += lostByKafkaText
	}
	if r.queue.incomplete {
		text += "; records of earlier runs are missing from the journal"
	}
	if r.own.stopped {
		text += "; stopped at bad input, and the rest was not read: these records are stored, so send only the rest"
		if !r.own.lastBad.endsFile {
			text += " (--on-bad-input skip would have continued)"
		}
	}
	return text
}
