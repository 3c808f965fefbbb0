package produce

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/admin"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/connect"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/input"
)

// forceExitAfter is how long after an interrupt the process exits in any case, for example when nobody reads its standard
// output.
const forceExitAfter = cli.DrainTimeout + finalOutcomesTimeout + 5*time.Second

// lastMessageTimeout limits the time for the last message before that exit.
const lastMessageTimeout = time.Second

// errReadingEnded is the cause with which the reading context is canceled after a normal end. Later calls of abort have no
// effect then.
var errReadingEnded = errors.New("reading has stopped")

// run takes records from a source and gives them to a sink. It has what all sources and sinks share.
type run struct {
	*options
	factory *cli.Factory
	source  source
	sink    sink
	layout  layout

	settings []connect.Setting // of the flags
	config   omnibus.Config    // of the producer; source and sink may change it until the sink is open
	cluster  string            // the cluster's name for messages

	sourceMemory  int64        // what the source needs beyond memoryOverhead
	sourceTrouble func() error // why the source cannot be read at the moment; may be nil

	errors  *errorPrinter
	dlq     *dlqFile     // nil without --dlq
	acks    *ackPrinter  // nil without -o
	limiter *rateLimiter // nil without --rate

	abort           context.CancelCauseFunc // cancels the reading; a cause other than errReadingEnded makes the exit code a failure
	stop            atomic.Bool             // read no further record
	tally           tally
	warningsPrinted int // of the source; one goroutine at a time prints them
}

// tally is what the reading has met. Only the goroutine that reads accesses it.
type tally struct {
	runStatus
	otherRuns uint64 // records that an earlier run has finished, or that are left to the next one
	skipped   uint64
	bytes     uint64 // of the keys and values of accepted records
	lastTag   uint64 // of the last accepted record
}

// parseFlags checks the flags that every run has, and converts them to settings and to fields of the run.
func (r *run) parseFlags() error {
	var m cli.UsageErrors
	if r.Topic != "" {
		m.Add(admin.CheckTopic(r.Topic))
	}
	m.Add(r.Flags.check())

	var err error
	r.settings, err = r.Flags.settings()
	m.Add(err)
	r.limiter, err = parseRate(r.Flags.Rate)
	m.Add(err)
	r.acks, err = parseFormat(r.Flags.Output, r.factory.IO)
	m.Add(err)
	return m.Err()
}

// execute opens source and sink, passes on every record, and prints the summary. The error carries the exit code.
func (r *run) execute(ctx context.Context) (err error) {
	target, err := r.sink.connect(ctx)
	if err != nil {
		return err
	}
	defer func() { err = JoinCloseError(r.factory, err, target.Close()) }()
	target.LogNotes(r.factory.Logger())
	r.config = target.Config
	r.cluster = target.Cluster

	defer func() {
		r.source.close()
		r.dlq.Close()
	}()
	if err := r.source.open(ctx); err != nil {
		return err
	}
	if err := r.sink.open(ctx); err != nil {
		return err
	}
	defer r.startExitDeadline(ctx)()

	took := r.transfer(ctx)
	summary, err := r.summarize(ctx, took)
	if err != nil {
		return err
	}
	return summary.report(r.factory.IO, &r.Flags, r.layout)
}

// transfer gives the source's records to the sink, and waits for their outcomes. It returns the time that this took.
func (r *run) transfer(ctx context.Context) time.Duration {
	began := time.Now()
	var reading context.Context
	reading, r.abort = context.WithCancelCause(ctx)
	context.AfterFunc(reading, func() { r.stop.Store(true) })

	r.sink.start(ctx, reading)
	r.readAll(reading)
	r.abort(errReadingEnded)
	if wasAborted(reading) {
		r.tally.fatal = true
	}

	r.sink.drain(ctx)
	return time.Since(began)
}

// wasAborted reports whether the reading ended for another reason than an interrupt or its normal end.
func wasAborted(reading context.Context) bool {
	return reading.Err() != nil && !cli.Interrupted(reading) && context.Cause(reading) != errReadingEnded
}

// readAll reads the source. A panic ends the reading but not the run, because the records already sent still get their outcomes.
func (r *run) readAll(ctx context.Context) {
	defer func() {
		if broken := recover(); broken != nil {
			r.factory.ReportPanic(broken)
			r.tally.fatal = true
		}
	}()
	r.source.read(ctx)
}

// summarize returns the summary of a run whose work has ended. After an error there is none.
func (r *run) summarize(ctx context.Context, took time.Duration) (*Summary, error) {
	s := &Summary{
		Read: r.recordsRead(), Skipped: r.tally.skipped, Accepted: r.recordsAccepted(), Bytes: r.tally.bytes,
		Cluster: r.cluster, Topic: r.Topic, Notes: r.source.Warnings(), Created: r.created.Topics(), status: r.tally.runStatus,
	}
	r.sink.summarize(ctx, s)
	s.setTime(took)
	s.setEnd(cli.Interrupted(ctx), r.runsUntilSignal())

	if err := r.dlq.Close(); err != nil {
		r.errors.printLine(err.Error())
	}
	s.status.deadLetters, s.status.lost = r.dlq.Counts()
	if err := r.source.finish(s); err != nil {
		return nil, err
	}
	r.errors.printHiddenCount()
	return s, nil
}

// recordsRead returns the number of records that this run has read.
func (r *run) recordsRead() uint64 { return r.source.Count() - r.tally.otherRuns }

// recordsAccepted returns the number of records that the sink has accepted.
func (r *run) recordsAccepted() uint64 { return r.recordsRead() - r.tally.skipped }

// locationOf returns the place of a record in the source.
func (r *run) locationOf(tag uint64) input.RecordLocation { return r.source.LocationOf(tag) }

// printNewWarnings prints the source's warnings while the user can still stop the run.
func (r *run) printNewWarnings() {
	for _, warning := range r.source.Warnings()[r.warningsPrinted:] {
		r.errors.printLine(warning.Text)
		r.warningsPrinted++
	}
}

// openDLQ opens the dead-letter file, if there is one.
func (r *run) openDLQ() (err error) {
	if r.Flags.DLQ == "" {
		return nil
	}
	if r.Resume != "" && isSamePath(r.Flags.DLQ, r.Resume) {
		return fmt.Errorf("--dlq is %s, which is also the bookmark: choose another file", r.Flags.DLQ)
	}
	if r.dlq, err = openDLQFile(r.Flags.DLQ); err != nil {
		return fmt.Errorf("--dlq: %w: choose a file in an existing, writable folder", err)
	}
	if r.dlq.IsInput(r.Files, r.factory.IO.In) { // reading it would never end
		return fmt.Errorf("--dlq is %s, which is also an input: choose another file", r.Flags.DLQ)
	}
	return nil
}

// startExitDeadline limits the time that the process may take to exit after an interrupt. The caller must call the returned function
// when the run has ended by itself.
func (r *run) startExitDeadline(ctx context.Context) (ended func()) {
	return r.factory.ExitAfterInterrupt(ctx, forceExitAfter, func() {
		r.printFinalMessage("interrupted while blocked on an output that is not being read: exiting without a summary")
	})
}

// printFinalMessage prints a last message. It gives up after lastMessageTimeout, in case standard error is blocked.
func (r *run) printFinalMessage(text string) {
	told := make(chan struct{})
	go func() {
		defer close(told)
		r.errors.printLine(text)
	}()
	select {
	case <-told:
	case <-time.After(lastMessageTimeout):
	}
}

// JoinCloseError joins the error of a command with the error of closing its cluster. The first may be only an exit code.
func JoinCloseError(f *cli.Factory, err, closed error) error {
	if closed == nil {
		return err
	}
	if err != nil && err.Error() != "" {
		fmt.Fprintf(f.IO.Err, "omnibus: %v\n", err)
	}
	return &cli.ExitError{Code: cli.MostSevere(cli.ExitCodeOf(err), cli.ExitFatal), Err: closed}
}
