package produce

import (
	"context"
	"errors"
	"fmt"
	"io"
	"sync/atomic"
	"time"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/envelope"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/input"
	"github.com/omnibus-kafka/omnibus/internal/timestamp"
)

// errInterrupted is the error of a record that was waiting for buffer space at an interrupt.
var errInterrupted = errors.New("interrupted before the record was sent")

// ledger accounts for each record that a run has read: it is accepted, skipped, or left to another run. It prints why a record fails,
// keeps it as a dead letter, and decides whether the reading goes on. Only the goroutine that reads changes its counts.
type ledger struct {
	input      inputState
	errors     *errorPrinter
	onBadInput string
	dlqPlace   dlqPlace
	dlq        *dlqFile // nil without --dlq, and until openDLQ

	// A sink may replace these before the run begins.
	printBadInput   func(err error)
	writeDeadLetter func(letter *envelope.DeadLetter)

	// abort ends the reading. Unless the cause is errReadingEnded, the run is a failure. giveUp also ends the wait for outcomes.
	abort, giveUp context.CancelCauseFunc
	stop          atomic.Bool // read no further record

	// badInputs counts the records that are skipped for a fault of their own. Other goroutines read it.
	badInputs atomic.Int64

	status    runStatus
	otherRuns uint64 // records that an earlier run has finished, or that are left to the next one
	skipped   uint64
	bytes     uint64 // of the keys and values of accepted records
	lastTag   uint64 // of the last accepted record
}

// dlqPlace is the path of --dlq, with the files that it must not be.
type dlqPlace struct {
	path, bookmark string
	inputs         []string
	stdin          io.Reader
}

func newLedger(stderr io.Writer, onBadInput string, dlq dlqPlace) *ledger {
	l := &ledger{onBadInput: onBadInput, dlqPlace: dlq}
	l.errors = &errorPrinter{out: stderr, origin: l.locationOf}
	l.printBadInput = l.errors.print
	l.writeDeadLetter = l.appendToDLQ
	return l
}

// openDLQ opens the dead-letter file, if there is one. The error carries the exit code.
func (l *ledger) openDLQ() (err error) {
	place := &l.dlqPlace
	if place.path == "" {
		return nil
	}

	if place.bookmark != "" && isSamePath(place.path, place.bookmark) {
		return cli.UsageError(fmt.Errorf("--dlq is %s, which is also the bookmark: choose another file", place.path))
	}
	if l.dlq, err = openDLQFile(place.path); err != nil {
		return cli.UsageError(fmt.Errorf("--dlq: %w: choose a file in an existing, writable folder", err))
	}
	if l.dlq.IsInput(place.inputs, place.stdin) { // reading it would never end
		return cli.UsageError(fmt.Errorf("--dlq is %s, which is also an input: choose another file", place.path))
	}
	return nil
}

func (l *ledger) appendToDLQ(letter *envelope.DeadLetter) {
	if err := l.dlq.Write(letter); err != nil {
		l.errors.printLine(err.Error())
	}
}

// locationOf returns the place of a record in the source.
func (l *ledger) locationOf(tag uint64) input.RecordLocation { return l.input.LocationOf(tag) }

// recordsRead returns the number of records that this run has read.
func (l *ledger) recordsRead() uint64 { return l.input.Count() - l.otherRuns }

// recordsAccepted returns the number of records that the sink has accepted.
func (l *ledger) recordsAccepted() uint64 { return l.recordsRead() - l.skipped }

// countAccepted counts a record that the sink has accepted.
func (l *ledger) countAccepted(record *omnibus.Record) {
	l.lastTag = record.Tag
	l.bytes += uint64(len(record.Key) + len(record.Value))
}

// countSkipped counts a record that the sink has not accepted.
func (l *ledger) countSkipped() { l.skipped++ }

// countBadInput counts a record that is skipped for a fault of its own.
func (l *ledger) countBadInput() {
	l.skipped++
	l.badInputs.Add(1)
	l.status.badInput = true
}

// countLeftOut counts a dead letter that is not sent again because it may have been written.
func (l *ledger) countLeftOut() {
	l.skipped++
	l.status.leftOut++
}

// countOtherRun counts a record that an earlier run has finished, or that is left to the next one.
func (l *ledger) countOtherRun() { l.otherRuns++ }

// countFoundInLog counts a record of another run that was recognized in the topic.
func (l *ledger) countFoundInLog() { l.status.foundInLog++ }

// markInterrupted is for an interrupt that the source has noticed before the signal.
func (l *ledger) markInterrupted() { l.status.interrupted = true }

// markUnread records that some of the input is not read.
func (l *ledger) markUnread() { l.status.unread = true }

// markUnreadable records that the rest of a file cannot be read.
func (l *ledger) markUnreadable() {
	l.status.badInput = true
	l.status.unread = true
	l.status.bad = badInputPlace{endsFile: true}
}

// markBadPlace records where the next bad input is, for the advice after a stop.
func (l *ledger) markBadPlace(place badInputPlace) { l.status.bad = place }

// stopReading leaves the rest of the input to the next run.
func (l *ledger) stopReading() {
	l.markUnread()
	l.stop.Store(true)
}

// markFailed makes the run a failure whose cause is printed elsewhere.
func (l *ledger) markFailed() { l.status.fatal = true }

// fail makes the run a failure, and prints why.
func (l *ledger) fail(why string) {
	l.markFailed()
	l.errors.printLine(why)
}

// failAt is fail with the record at which the run ends.
func (l *ledger) failAt(tag uint64, why string) {
	l.fail(cli.MoveHintToOwnLine(fmt.Sprintf("%s: gave up here: %s", l.locationOf(tag), why)))
}

// hasUnsentInput reports whether the reading has ended before the end of the input.
func (l *ledger) hasUnsentInput() bool { return l.status.stopped || l.status.unread || l.status.fatal }

// handleBadInput counts an invalid record, prints the error, and reports whether to continue.
func (l *ledger) handleBadInput(letter *envelope.DeadLetter, err error) bool {
	l.countBadInput()
	l.printBadInput(err)
	if l.onBadInput != onBadSkip {
		l.writeDeadLetter(letter)
	}
	return l.continueAfterBadInput()
}

// continueAfterBadInput reports whether to continue after bad input.
func (l *ledger) continueAfterBadInput() bool {
	l.status.stopped = l.onBadInput == onBadFail
	return !l.status.stopped
}

// handleEnqueueError counts a record that the producer did not accept, prints the error, and reports whether to continue.
func (l *ledger) handleEnqueueError(ctx context.Context, to *destination, record *omnibus.Record, err error) bool {
	if isInvalidRecord(err) {
		return l.skipInvalid(record, err)
	}
	l.writeDeadLetter(l.giveUpAt(ctx, to, record, err))
	return false
}

// isInvalidRecord reports whether the producer has rejected a record for a fault of the record itself.
func isInvalidRecord(err error) bool {
	return errors.Is(err, omnibus.ErrInvalidRecord) || errors.Is(err, omnibus.ErrRecordTooLarge)
}

// skipInvalid treats a record that cannot be sent as bad input, and reports whether to continue.
func (l *ledger) skipInvalid(record *omnibus.Record, err error) bool {
	return l.handleBadInput(l.deadLetterOfError(record, err), fmt.Errorf("%s: %s", l.locationOf(record.Tag), asSkipped(err)))
}

// giveUpAt counts the record at which the reading ends with an error, prints that, and returns the record's dead letter.
func (l *ledger) giveUpAt(ctx context.Context, to *destination, record *omnibus.Record, err error) *envelope.DeadLetter {
	l.countSkipped()
	letter := l.deadLetterOfError(record, err)

	switch {
	case cli.Interrupted(ctx):
		letter.Error = errInterrupted.Error()
		letter.Class = classInterrupted
	case ctx.Err() != nil: // abort was called, and its cause was printed
		letter.Error = context.Cause(ctx).Error()
		letter.Class = classGivenUp
		l.errors.printLine(fmt.Sprintf("%s: stopped reading here", l.locationOf(record.Tag)))
	default:
		l.failAt(record.Tag, asSkipped(to.explainEnqueueError(ctx, record.Topic, err)))
	}
	return letter
}

// deadLetterOfError returns the dead-letter entry of a record that has failed with an error.
func (l *ledger) deadLetterOfError(record *omnibus.Record, err error) *envelope.DeadLetter {
	return l.newDeadLetter(record, l.errors.words.Rewrite(unwrapRecordError(err).Error()), errorClassOf(err))
}

// newDeadLetter returns the dead-letter entry of a record.
func (l *ledger) newDeadLetter(record *omnibus.Record, text, class string) *envelope.DeadLetter {
	origin := l.locationOf(record.Tag)
	letter := &envelope.DeadLetter{Record: *record, File: origin.File, Line: origin.Line, Error: text, Class: class}
	if record.Timestamp.Equal(timestamp.None) {
		letter.Record.Timestamp = time.Time{}
	}
	return letter
}

// newSummary returns a summary with the ledger's counts.
func (l *ledger) newSummary() *Summary {
	return &Summary{
		Read: l.recordsRead(), Skipped: l.skipped, Accepted: l.recordsAccepted(), Bytes: l.bytes, Notes: l.input.Warnings(), status: l.status,
	}
}
