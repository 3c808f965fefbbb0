package produce

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
	"github.com/omnibus-kafka/omnibus/internal/cluster"
)

// forceExitAfter is how long after an interrupt the process exits in any case, for example when nobody reads its standard
// output.
const forceExitAfter = cli.DrainTimeout + finalOutcomesTimeout + 5*time.Second

// lastMessageTimeout limits the time for the last message before that exit.
const lastMessageTimeout = time.Second

// errReadingEnded is the cause with which the reading context is canceled after a normal end. Later calls of abort have no
// effect then.
var errReadingEnded = errors.New("reading has stopped")

// run takes records from a source and gives them to a sink.
type run struct {
	factory *cli.Factory
	flags   *Flags
	// isEndless is set if a signal is the normal end of the input.
	isEndless bool
	created   *cluster.Creations // by the producers of all runs

	source source
	sink   sink
	layout layout
	to     *destination
	ledger *ledger
}

// execute opens source and sink, passes on every record, and prints the summary. The error carries the exit code.
func (r *run) execute(ctx context.Context) (err error) {
	target, err := r.sink.connect(ctx)
	if err != nil {
		return err
	}
	defer func() { err = JoinCloseError(r.factory, err, target.Close()) }()
	r.to.use(target)

	defer func() {
		r.source.close()
		r.ledger.dlq.Close()
		r.sink.close(cli.ExitCodeOf(err))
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
	return summary.report(r.factory.IO, r.flags, r.layout)
}

// confirmer is a source that has the last word on whether its records have arrived.
type confirmer interface {
	// confirm is called after the sink has drained. ctx has ended if the run was interrupted or given up.
	confirm(ctx context.Context)
}

// transfer gives the source's records to the sink, and waits for their outcomes. It returns the time that this took.
func (r *run) transfer(ctx context.Context) time.Duration {
	began := time.Now()
	l := r.ledger

	var reading context.Context
	ctx, l.giveUp = context.WithCancelCause(ctx)
	defer l.giveUp(nil)
	reading, l.abort = context.WithCancelCause(ctx)
	context.AfterFunc(reading, func() { l.stop.Store(true) })

	r.sink.start(ctx, reading)
	r.readAll(reading)
	l.abort(errReadingEnded)
	if wasAborted(reading) {
		l.markFailed()
	}

	r.sink.drain(ctx)
	took := time.Since(began)

	if source, ok := r.source.(confirmer); ok {
		source.confirm(ctx)
	}
	if wasGivenUp(ctx) {
		l.markFailed()
	}
	return took
}

// errGivenUp is the cause with which a source ends a run whose records would wait for ever. It has printed why.
var errGivenUp = errors.New("the target takes no records")

// wasGivenUp reports whether that has happened. No outcome is waited for then.
func wasGivenUp(ctx context.Context) bool { return context.Cause(ctx) == errGivenUp }

// wasAborted reports whether the reading ended for another reason than an interrupt or its normal end.
func wasAborted(reading context.Context) bool {
	return reading.Err() != nil && !cli.Interrupted(reading) && context.Cause(reading) != errReadingEnded
}

// readAll reads the source. A panic ends the reading but not the run, because the records already sent still get their outcomes.
func (r *run) readAll(ctx context.Context) {
	defer func() {
		if broken := recover(); broken != nil {
			r.factory.ReportPanic(broken)
			r.ledger.markFailed()
		}
	}()
	r.source.read(ctx)
}

// summarize returns the summary of a run whose work has ended. After an error there is none.
func (r *run) summarize(ctx context.Context, took time.Duration) (*Summary, error) {
	l := r.ledger
	s := l.newSummary()
	s.Cluster = r.to.cluster
	s.Topic = r.to.topic
	s.Created = r.created.Topics()

	r.sink.summarize(ctx, s)
	s.setTime(took)
	s.setEnd(cli.Interrupted(ctx), r.isEndless)

	if err := l.dlq.Close(); err != nil {
		l.errors.printLine(err.Error())
	}
	s.status.deadLetters, s.status.lost = l.dlq.Counts()
	if err := r.source.finish(s); err != nil {
		return nil, err
	}
	l.errors.printHiddenCount()
	return s, nil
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
		r.ledger.errors.printLine(text)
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
