package produce

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/admin"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/connect"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/envelope"
)

// creationTimeout limits the request that finds out why a topic was not created.
const creationTimeout = 5 * time.Second

// errInterrupted is the error of a record that was waiting for buffer space at an interrupt.
var errInterrupted = errors.New("interrupted before the record was sent")

// sink is where the records of a run go. Its errors carry the exit code.
type sink interface {
	// connect reads the configuration for the cluster.
	connect(ctx context.Context) (*connect.Target, error)
	// open opens the producer, after the source is open.
	open(ctx context.Context) error
	// start starts the sink's goroutines. ctx ends at an interrupt, and reading also when no more records are read.
	start(ctx, reading context.Context)
	// send takes a record, or counts it as skipped. It reports whether to continue.
	send(ctx context.Context, record *omnibus.Record) bool
	// drain waits for the outcomes and closes the producer. After an interrupt it waits only for a limited time.
	drain(ctx context.Context)
	// summarize adds the outcomes to the summary.
	summarize(ctx context.Context, s *Summary)

	// printBadInput prints why some input cannot be sent.
	printBadInput(err error)
	// writeDeadLetter keeps a record that has failed, or bad input.
	writeDeadLetter(letter *envelope.DeadLetter)
}

// baseSink has the methods that most sinks share.
type baseSink struct{ *run }

func (s baseSink) printBadInput(err error) { s.errors.print(err) }

func (s baseSink) writeDeadLetter(letter *envelope.DeadLetter) {
	if err := s.dlq.Write(letter); err != nil {
		s.errors.printLine(err.Error())
	}
}

// throttle waits until --rate allows the record.
func (r *run) throttle(ctx context.Context, record *omnibus.Record) error {
	if r.limiter == nil {
		return nil
	}
	return r.limiter.wait(ctx, len(record.Key)+len(record.Value))
}

// countAccepted counts a record that the sink has accepted.
func (r *run) countAccepted(record *omnibus.Record) {
	r.tally.lastTag = record.Tag
	r.tally.bytes += uint64(len(record.Key) + len(record.Value))
}

// handleBadInput counts an invalid record, prints the error, and reports whether to continue.
func (r *run) handleBadInput(letter *envelope.DeadLetter, err error) bool {
	r.tally.skipped++
	r.tally.badInput = true
	r.sink.printBadInput(err)
	if r.Flags.OnBadInput != onBadSkip {
		r.sink.writeDeadLetter(letter)
	}
	return r.continueAfterBadInput()
}

// continueAfterBadInput reports whether to continue after bad input.
func (r *run) continueAfterBadInput() bool {
	r.tally.stopped = r.Flags.OnBadInput == onBadFail
	return !r.tally.stopped
}

// handleEnqueueError counts a record that the producer did not accept, prints the error, and reports whether to continue.
func (r *run) handleEnqueueError(ctx context.Context, record *omnibus.Record, err error) bool {
	if isInvalidRecord(err) {
		return r.skipInvalid(record, err)
	}
	r.sink.writeDeadLetter(r.giveUpAt(ctx, record, err))
	return false
}

// isInvalidRecord reports whether the producer has rejected a record for a fault of the record itself.
func isInvalidRecord(err error) bool {
	return errors.Is(err, omnibus.ErrInvalidRecord) || errors.Is(err, omnibus.ErrRecordTooLarge)
}

// skipInvalid treats a record that cannot be sent as bad input, and reports whether to continue.
func (r *run) skipInvalid(record *omnibus.Record, err error) bool {
	return r.handleBadInput(r.deadLetterOfError(record, err), fmt.Errorf("%s: %s", r.locationOf(record.Tag), asSkipped(err)))
}

// giveUpAt counts the record at which the reading ends with an error, prints that, and returns the record's dead letter.
func (r *run) giveUpAt(ctx context.Context, record *omnibus.Record, err error) *envelope.DeadLetter {
	r.tally.skipped++
	letter := r.deadLetterOfError(record, err)

	switch {
	case cli.Interrupted(ctx):
		letter.Error = errInterrupted.Error()
		letter.Class = classInterrupted
	case ctx.Err() != nil: // abort was called, and its cause was printed
		letter.Error = context.Cause(ctx).Error()
		letter.Class = classGivenUp
		r.errors.printLine(fmt.Sprintf("%s: stopped reading here", r.locationOf(record.Tag)))
	default:
		r.failAt(record.Tag, asSkipped(r.explainEnqueueError(ctx, record.Topic, err)))
	}
	return letter
}

// failAt makes the run a failure, and prints the record at which it ends.
func (r *run) failAt(tag uint64, why string) {
	r.tally.fatal = true
	r.errors.printLine(cli.MoveHintToOwnLine(fmt.Sprintf("%s: gave up here: %s", r.locationOf(tag), why)))
}

// explainEnqueueError returns the cause of an error if a better one can be found, and else the error.
func (r *run) explainEnqueueError(ctx context.Context, topic string, err error) error {
	switch {
	case errors.Is(err, kerr.UnknownTopicOrPartition):
		return cmp.Or(r.diagnoseTopic(ctx, admin.ExplainCreationFailure, topic), err)
	case errors.Is(err, kerr.TopicAuthorizationFailed):
		return cmp.Or(r.diagnoseTopic(ctx, admin.ExplainAccessDenied, topic), err)
	}
	return cmp.Or(loginFailure(err), err)
}

// diagnoseTopic asks the brokers why a topic is not available. It returns nil if they give no reason.
func (r *run) diagnoseTopic(ctx context.Context, ask func(context.Context, omnibus.Config, string) error, topic string) error {
	ctx, cancel := context.WithTimeout(ctx, creationTimeout)
	defer cancel()
	if why := ask(ctx, r.config, topic); why != nil {
		return fmt.Errorf("topic %s: %w", topic, why)
	}
	return nil
}

// deadLetterOfError returns the dead-letter entry of a record that has failed with an error.
func (r *run) deadLetterOfError(record *omnibus.Record, err error) *envelope.DeadLetter {
	return r.newDeadLetter(record, r.errors.words.Rewrite(unwrapRecordError(err).Error()), errorClassOf(err))
}

// newDeadLetter returns the dead-letter entry of a record.
func (r *run) newDeadLetter(record *omnibus.Record, text, class string) *envelope.DeadLetter {
	origin := r.locationOf(record.Tag)
	return &envelope.DeadLetter{Record: *record, File: origin.File, Line: origin.Line, Error: text, Class: class}
}
