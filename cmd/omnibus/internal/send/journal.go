package send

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
	"github.com/omnibus-kafka/omnibus/journal"
)

// unconfirmedMax limits the lines that wait for the disk. It allows for a sync of 10 ms at several hundred thousand lines per second.
const unconfirmedMax = 4096

// checkJournal returns the mistakes of a command line with --journal.
func (w *work) checkJournal(given func(flag string) bool) error {
	var m cli.Mistakes
	m.If(slices.ContainsFunc(w.Files, func(name string) bool { return name != "-" }),
		"--journal is for standard input, and would send a file again at each run: use --resume for files")
	for _, flag := range []string{"resume", "follow", "transaction", "sync", "dlq", "progress-interval"} {
		m.If(given(flag), "--journal and --%s exclude each other", flag)
	}
	m.If(w.OnDoubt != onDoubtStop && w.OnDoubt != onDoubtAgain, "--on-doubt is %q, want %s or %s", w.OnDoubt, onDoubtStop, onDoubtAgain)
	if format, _ := parseFormat(w.Flags.Output, &cli.IO{}); format != nil {
		m.If(slices.ContainsFunc(format.pieces, func(p piece) bool { return strings.IndexByte("poT", p.verb) >= 0 }),
			"with --journal, --output is printed when the disk has a line, so it cannot have %%p, %%o or %%T: try '%%n\\n'")
	}
	return m.Err()
}

// journalRun is a run with --journal. A line is confirmed when the disk has it; from then on the journal is responsible for it.
type journalRun struct {
	*job
	unconfirmed chan unconfirmedLine
	stored      uint64 // owned by confirm
	rejected    atomic.Uint64
}

type unconfirmedLine struct {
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
}

// runWithJournal stores the input, and waits until the journal is empty. The error carries the exit code.
func (j *job) runWithJournal(ctx context.Context, target *connect.Target) (err error) {
	r := &journalRun{job: j, unconfirmed: make(chan unconfirmedLine, unconfirmedMax)}
	j.journal, j.config = r, target.Config
	j.config.Journal, j.config.OnFailure = &journal.Journal{Dir: j.Journal, Again: j.OnDoubt == onDoubtAgain}, r.reject
	j.errors = &errorPrinter{out: j.factory.IO.Err, origin: j.source.Origin}
	if err := j.config.Validate(); err != nil {
		return cli.Usage(err)
	}
	if j.producer, err = omnibus.Open(ctx, j.config); err != nil {
		return cli.Fatal(err)
	}
	j.watchers.Watch(j.producer)
	defer j.boundEnd(ctx)()
	earlier := j.producer.Stats().JournalRecords

	// After an interrupt, the lines that were read get a limited time to reach the disk and Kafka.
	grace, giveUp := context.WithCancel(context.WithoutCancel(ctx))
	defer giveUp()
	defer context.AfterFunc(ctx, func() { time.AfterFunc(cli.ArrivalTime, giveUp) })()
	var confirming sync.WaitGroup
	confirming.Go(func() {
		defer j.factory.Recover()
		r.confirm(grace)
	})
	r.readLines(ctx)
	confirming.Wait()
	return r.finish(ctx, earlier, j.producer.Shutdown(grace))
}

// readLines stores the input, and prints the warnings about it while the user can still stop the run.
func (r *journalRun) readLines(ctx context.Context) {
	defer close(r.unconfirmed)
	for more, warned := true, 0; more && ctx.Err() == nil; {
		more = r.next(ctx)
		for _, note := range r.source.Notes()[warned:] {
			r.errors.always(note.Text)
			warned++
		}
	}
}

// store adds a record to the journal. If that is full, it waits as long as necessary, and so does the writer of the input.
func (r *journalRun) store(ctx context.Context, record *omnibus.Record) error {
	delivery, err := r.producer.Enqueue(ctx, *record)
	for errors.Is(err, omnibus.ErrBufferFull) && ctx.Err() == nil {
		r.errors.print(fmt.Errorf("reading is paused: %w", cause(err)))
		time.Sleep(awaitPoll) // max.block.ms may be 0
		delivery, err = r.producer.Enqueue(ctx, *record)
	}
	if err != nil {
		return err
	}
	line := unconfirmedLine{delivery: delivery, tag: record.Tag}
	if r.acks != nil && r.acks.keys {
		line.key = bytes.Clone(record.Key)
	}
	r.unconfirmed <- line
	return nil
}

// confirm counts the lines that are on the disk, and prints -o for them. It writes its output before each wait.
func (r *journalRun) confirm(ctx context.Context) {
	noWait, cancel := context.WithCancel(ctx)
	cancel()
	for line := range r.unconfirmed {
		err := line.delivery.Stored(noWait)
		if err != nil {
			r.flushConfirmations()
			err = line.delivery.Stored(ctx)
		}
		if err != nil {
			r.errors.print(fmt.Errorf("%s may not be stored: %w", r.source.Origin(line.tag), err))
			continue
		}
		if r.stored++; r.acks != nil {
			r.acks.print(&omnibus.Ack{Topic: r.Topic, Tag: line.tag}, line.key, r.source.Origin)
		}
		if len(r.unconfirmed) == 0 {
			r.flushConfirmations()
		}
	}
	r.flushConfirmations()
}

func (r *journalRun) flushConfirmations() {
	if err := r.acks.flush(); err != nil {
		r.errors.always(err.Error())
	}
}

// reject is the producer's OnFailure. It names no line, because the record may be of an earlier run.
func (r *journalRun) reject(err *omnibus.RecordError) {
	r.rejected.Add(1)
	r.errors.print(err)
}

// finish prints the summary. closed is the error of closing the producer.
func (r *journalRun) finish(ctx context.Context, earlier int64, closed error) error {
	s := journalSummary{Read: r.count(), Skipped: r.own.skipped, Stored: r.stored, Earlier: earlier, Rejected: r.rejected.Load()}
	if unsent, ok := errors.AsType[*omnibus.UnsentError](closed); ok {
		s.Waiting = unsent.Kept
	} else if closed != nil {
		r.errors.always(closed.Error())
		r.own.fatal = true
	}
	r.errors.close()
	code := cli.Gravest(
		cli.When(cli.Interrupted(ctx) || r.own.hungUp, cli.ExitInterrupted),
		cli.When(r.own.fatal || s.Waiting > 0, cli.ExitFatal),
		cli.When(s.Stored < s.Read-s.Skipped, cli.ExitUnknown),
		cli.When(s.Rejected > 0, cli.ExitNotWritten),
		cli.When(r.own.bad, cli.ExitBadInput),
	)
	if !r.Flags.Quiet || code != cli.ExitOK {
		r.errors.always(s.text(r))
	}
	if r.Flags.Summary == summaryJSON {
		if err := json.NewEncoder(r.factory.IO.Out).Encode(s); err != nil {
			r.errors.always(fmt.Sprintf("write the summary: %v", err))
		}
	}
	return cli.Exit(code)
}

func (s *journalSummary) text(r *journalRun) string {
	text := fmt.Sprintf("%s: %s of %s records stored in %s", r.Topic, cli.Count(s.Stored), cli.Count(s.Read), r.Journal)
	if s.Earlier > 0 {
		text += fmt.Sprintf(", after %s from earlier runs", cli.Count(uint64(s.Earlier)))
	}
	if s.Rejected > 0 {
		text += fmt.Sprintf("; Kafka rejected %s, now in the folder refused: see omnibus journal export", cli.Count(s.Rejected))
	}
	switch {
	case s.Waiting > 0:
		text += fmt.Sprintf("; %s not sent yet: the next run sends them", cli.Count(uint64(s.Waiting)))
	case !r.own.fatal && s.Rejected == 0:
		text += "; all are in Kafka"
	}
	if r.own.stopped {
		text += "; stopped at bad input, and the rest was not read: --on-bad-input skip continues"
	}
	return text
}
