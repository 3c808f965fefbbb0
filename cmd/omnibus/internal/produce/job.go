package produce

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/admin"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/envelope"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/input"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/text"
	"github.com/omnibus-kafka/omnibus/internal/broker"
	"github.com/omnibus-kafka/omnibus/internal/retention"
	"github.com/omnibus-kafka/omnibus/internal/syserr"
)

// interruptHintDelay is the delay after an interrupt before a message says how long the rest may take, and how to exit at once.
const interruptHintDelay = 500 * time.Millisecond

// creationTimeout limits the request that finds out why a topic was not created.
const creationTimeout = 5 * time.Second

// errInterrupted is the error of a record that was waiting for buffer space at an interrupt.
var errInterrupted = errors.New("interrupted before the record was sent")

// errReadingEnded is the cause with which the reading context is canceled after a normal end. Later calls of abort have no
// effect then.
var errReadingEnded = errors.New("reading has stopped")

// recordSource is an input.Reader or a follow.Bookmark.
type recordSource interface {
	Next(ctx context.Context) (*omnibus.Record, error)
	BufferedRecords(yield func(*omnibus.Record) bool)
	SupportsFastPath() bool
	Count() uint64
	LocationOf(tag uint64) input.RecordLocation
	Progress() (done, total int64)
	Warnings() []input.Warning
	IsTerminal() bool
}

// job is the state of one run.
type job struct {
	*options
	factory  *cli.Factory
	producer *omnibus.Producer
	source   recordSource
	reader   *input.Reader // the source without --resume
	dlq      *dlqFile      // nil without --dlq
	outcomes outcomeCounter
	errors   *errorPrinter
	acks     *ackPrinter              // nil without -o
	callback func(omnibus.Ack, error) // prints a line that needs no key; nil without -o
	limiter  *rateLimiter             // nil without --rate
	// resume is nil without --resume.
	resume *resumeState
	// journal is nil without --journal.
	journal *journalRun
	// transactions is nil without --transaction.
	transactions *transactions

	abort         context.CancelCauseFunc // cancels the reading; a cause other than errReadingEnded makes the exit code a failure
	stop          atomic.Bool             // read no further record
	stallTimeout  time.Duration           // how long records may time out without any acknowledgement before the run is given up
	config        omnibus.Config          // the producer's configuration
	cluster       string                  // the cluster's name for messages
	delays        retention.Checker
	finishDelays  func() // reports the last of them
	startupLog    *startupLogFilter
	pacedBytes    atomic.Int64           // if isPaced: the keys, values and line ends of the accepted records
	tooLargeTopic atomic.Pointer[string] // a topic that has rejected a record for its size

	// own is accessed only by the goroutine of run.
	own struct {
		topics      map[string]bool            // topics that records named
		retentions  map[string]*retentionCheck // of topics with old records
		alreadySent uint64                     // records that an earlier run finished
		foundInLog  uint64                     // those of them that only the topic shows
		lastTag     uint64                     // tag of the last accepted record
		bytes       uint64
		skipped     uint64
		leftOut     uint64
		lastBad     badInputPlace
		badInput    bool
		stopped     bool // at bad input
		interrupted bool // a signal came while a record waited to be enqueued
		hungUp      bool // the terminal was closed
		unread      bool // some input was not read: the rest of a file, or all after the record at which --sync stopped
		fatal       bool
	}
}

func newJob(w *options, f *cli.Factory) *job {
	j := &job{options: w, factory: f}
	j.own.topics, j.own.retentions = make(map[string]bool), make(map[string]*retentionCheck)
	j.outcomes.mu.partitions = make(map[broker.TopicPartition]*PartitionSummary)
	return j
}

// recordsRead returns the number of records that this run has read.
func (j *job) recordsRead() uint64 { return j.source.Count() - j.own.alreadySent }

// run sends every record, closes the producer and returns the summary.
func (j *job) run(ctx context.Context) *Summary {
	began := time.Now()
	var reading context.Context
	reading, j.abort = context.WithCancelCause(ctx)
	if j.resume != nil {
		j.resume.checkpointer.OnStop(j.abort)
	}
	watch := j.startMonitor(reading, began)
	j.sendAll(reading)
	j.abort(errReadingEnded)
	j.own.fatal = j.own.fatal || wasAborted(reading)
	if j.transactions != nil {
		j.endTransaction(ctx)
	}
	j.flushAndClose(ctx)
	watch.shutdown()
	return j.summary(ctx, time.Since(began))
}

// wasAborted reports whether the reading ended for another reason than an interrupt or its normal end.
func wasAborted(reading context.Context) bool {
	return reading.Err() != nil && !cli.Interrupted(reading) && context.Cause(reading) != errReadingEnded
}

// sendAll sends the records one by one. A panic ends the reading but not the run, because the records already sent still get
// their outcomes.
func (j *job) sendAll(ctx context.Context) {
	defer func() {
		if broken := recover(); broken != nil {
			j.factory.ReportPanic(broken)
			j.own.fatal = true
		}
	}()
	plain := j.source.SupportsFastPath() && j.acks == nil && j.limiter == nil && j.transactions == nil && !j.Flags.Sync
	for (!plain || j.sendBuffered(ctx)) && !j.stop.Load() && j.sendNext(ctx) {
	}
}

// sendBuffered sends the records that are already read, and reports whether to continue. It is a fast path: for records of
// 100 bytes, the extra work in sendNext costs a fifth of the producer's time.
func (j *job) sendBuffered(ctx context.Context) bool {
	resumes, given := j.resume != nil, j.Input.Partition // given, because the record keeps the partition of the last line
	for record := range j.source.BufferedRecords {
		if record.Topic == "" {
			record.Topic = j.Topic
		}
		if resumes && !j.assignPartitionIfUnsent(ctx, record, given) {
			if j.stop.Load() {
				return false
			}
			continue
		}
		err := j.producer.EnqueueFunc(ctx, *record, nil)
		if err != nil {
			err = j.retryEnqueue(ctx, record, nil, err)
		}
		if err == nil {
			j.own.lastTag = record.Tag
			j.own.bytes += uint64(len(record.Key) + len(record.Value))
		}
		if err != nil && !j.handleEnqueueError(ctx, record, err) || j.stop.Load() {
			return false
		}
	}
	return true
}

// sendNext sends one record and reports whether to continue.
func (j *job) sendNext(ctx context.Context) bool {
	record, err := j.source.Next(ctx)
	if err != nil {
		return j.handleReadError(ctx, err)
	}
	if j.Topic != "" {
		record.Topic = j.Topic
	} else {
		j.own.topics[record.Topic] = true
	}
	if !record.Timestamp.IsZero() {
		j.checkRetention(ctx, record)
		if j.dlq != nil {
			record.Opaque = givenTimestamp{}
		}
		if j.resume != nil && !j.resume.hasTimestamps.Load() {
			j.resume.hasTimestamps.Store(true)
		}
	}
	if j.resume != nil && !j.assignPartitionIfUnsent(ctx, record, record.Partition) {
		return true
	}
	if err := j.throttleAndEnqueue(ctx, record); err != nil {
		return j.handleEnqueueError(ctx, record, err)
	}
	j.own.lastTag = record.Tag
	j.own.bytes += uint64(len(record.Key) + len(record.Value))
	if j.isPaced() {
		j.pacedBytes.Store(int64(j.own.bytes + j.recordsRead()))
	}
	return (!j.Flags.Sync || j.awaitOutcome(ctx)) && (j.transactions == nil || j.commitIfFull(ctx))
}

// handleReadError handles an error of input.Reader.Next and reports whether to continue. Input that was read is counted even if the
// reading was canceled meanwhile.
func (j *job) handleReadError(ctx context.Context, err error) bool {
	if left, ok := errors.AsType[*input.SkippedError](err); ok {
		if left.Letter.Raw {
			return j.handleBadInput(left.Letter, left)
		}
		j.own.skipped++
		j.own.leftOut++
		j.writeDeadLetter(left.Letter)
		return true
	}
	if bad, ok := errors.AsType[*input.BadInputError](err); ok {
		j.own.lastBad = badInputPlace{tag: bad.Tag, belowHeader: bad.Names != nil, endsFile: bad.EndsFile}
		return j.handleBadInput(bad.DeadLetter(j.Topic, classBadInput), bad)
	}
	// A read that waits when its terminal is closed fails, and a later one returns EOF. Both may precede SIGHUP.
	j.own.hungUp = j.source.IsTerminal() && (syserr.IsIOError(err) || errors.Is(err, io.EOF) && j.reader.IsTerminalClosed())
	if j.own.hungUp || errors.Is(err, io.EOF) || ctx.Err() != nil {
		return false
	}
	j.errors.printLine(err.Error())
	if !errors.As(err, new(*text.ReadError)) || j.Follow { // the registry or the bookmark has failed, or the input has no other end
		j.own.fatal = true
		return false
	}
	j.own.badInput, j.own.unread, j.own.lastBad = true, true, badInputPlace{endsFile: true}
	if j.resume != nil { // the next file's positions depend on the rest of this one
		j.errors.printLine("stopped here: " + unreadFileAdvice(err))
		return false
	}
	return j.continueAfterBadInput()
}

// unreadFileAdvice returns how a run with a bookmark gets past a file that it has not read.
func unreadFileAdvice(err error) string {
	if input.IsRefusal(err) {
		return "add that flag or correct the file; if the bookmark rejects the flag because records were sent without it, send this file with another command"
	}
	return "run the command again when the file is complete and readable"
}

// handleBadInput counts an invalid record, prints the error, and reports whether to continue.
func (j *job) handleBadInput(letter *envelope.DeadLetter, err error) bool {
	j.own.skipped++
	j.own.badInput = true
	j.errors.print(err)
	if j.Flags.OnBadInput != onBadSkip {
		j.writeDeadLetter(letter)
	}
	return j.continueAfterBadInput()
}

// continueAfterBadInput reports whether to continue after bad input.
func (j *job) continueAfterBadInput() bool {
	j.own.stopped = j.Flags.OnBadInput == onBadFail
	return !j.own.stopped
}

// throttleAndEnqueue waits for the rate limit, then enqueues the record. Only -o needs a callback. If its format has the key, the
// callback holds a copy.
func (j *job) throttleAndEnqueue(ctx context.Context, r *omnibus.Record) error {
	if j.limiter != nil {
		if err := j.limiter.wait(ctx, len(r.Key)+len(r.Value)); err != nil {
			return err
		}
	}
	if j.journal != nil {
		return j.journal.store(ctx, r)
	}
	if j.acks == nil || !j.acks.needsKey || r.Key == nil {
		return j.enqueue(ctx, r, j.callback)
	}
	kept := int64(len(r.Key)) + keyOverheadBytes
	if !pollUntil(ctx, func() bool { return j.acks.keyBytes.Load() < keyBytesMax }) {
		return context.Cause(ctx)
	}
	j.acks.keyBytes.Add(kept)
	key := bytes.Clone(r.Key)
	err := j.enqueue(ctx, r, func(ack omnibus.Ack, err error) {
		j.printAck(&ack, key, err)
		j.acks.keyBytes.Add(-kept)
	})
	if err != nil {
		j.acks.keyBytes.Add(-kept)
	}
	return err
}

// printAck prints the line of -o if the record was acknowledged.
func (j *job) printAck(ack *omnibus.Ack, key []byte, err error) {
	if err == nil {
		j.acks.print(ack, key, j.source.LocationOf)
	}
}

// enqueue enqueues the record, within a transaction if the run uses them.
func (j *job) enqueue(ctx context.Context, r *omnibus.Record, callback func(omnibus.Ack, error)) error {
	if j.transactions != nil {
		return j.transactions.enqueue(ctx, j.producer, r, callback)
	}
	err := j.producer.EnqueueFunc(ctx, *r, callback)
	if err != nil {
		err = j.retryEnqueue(ctx, r, callback, err)
	}
	return err
}

// retryEnqueue retries a record that the producer rejected with err, as long as the producer is busy and other records get
// outcomes. A slow cluster alone must not end the run.
func (j *job) retryEnqueue(ctx context.Context, r *omnibus.Record, callback func(omnibus.Ack, error), err error) error {
	var told uint64
	for err != nil && j.shouldRetry(err, &told) {
		err = j.producer.EnqueueFunc(ctx, *r, callback)
	}
	return err
}

// shouldRetry reports whether err only means that the producer is lagging, and outcomes have arrived since the last call for the
// same record. Callbacks may be blocked by a reader of standard output that has paused; this does not end the run.
func (j *job) shouldRetry(err error, told *uint64) bool {
	if errors.Is(err, omnibus.ErrCallbacksBehind) {
		return true
	}
	if j.resume != nil && errors.Is(err, omnibus.ErrBufferFull) {
		return true // a run with --resume waits until the cluster is back
	}
	before := *told
	*told = j.outcomes.counts().total()
	return errors.Is(err, omnibus.ErrBufferFull) && *told > before
}

// handleEnqueueError counts a record that the producer did not accept, prints the error, and reports whether to continue.
func (j *job) handleEnqueueError(ctx context.Context, r *omnibus.Record, err error) bool {
	origin := j.source.LocationOf(r.Tag)
	if j.transactions != nil { // the rejection ends the transaction
		j.own.skipped++
		if j.own.unread = true; !cli.Interrupted(ctx) {
			j.own.fatal = true
			j.errors.printLine(cli.MoveHintToOwnLine(fmt.Sprintf("%s: gave up here: %s", origin, asSkipped(err))))
		}
		return false
	}
	letter := j.newDeadLetter(r, j.errors.words.Rewrite(unwrapRecordError(err).Error()), errorClassOf(err))
	if errors.Is(err, omnibus.ErrInvalidRecord) || errors.Is(err, omnibus.ErrRecordTooLarge) {
		if j.resume != nil && j.Flags.OnBadInput != onBadFail {
			defer j.markRejected(ctx, r, errors.Is(err, omnibus.ErrRecordTooLarge))()
		}
		return j.handleBadInput(letter, fmt.Errorf("%s: %s", origin, asSkipped(err)))
	}
	j.own.skipped++
	switch {
	case cli.Interrupted(ctx):
		letter.Error, letter.Class, j.own.interrupted = errInterrupted.Error(), classInterrupted, true
	case ctx.Err() != nil: // abort was called, and its cause was printed
		letter.Error, letter.Class = context.Cause(ctx).Error(), classGivenUp
		j.errors.printLine(fmt.Sprintf("%s: stopped reading here", origin))
	default:
		j.own.fatal = true
		switch {
		case errors.Is(err, kerr.UnknownTopicOrPartition):
			err = cmp.Or(j.diagnoseTopic(ctx, admin.ExplainCreationFailure, r.Topic), err)
		case errors.Is(err, kerr.TopicAuthorizationFailed):
			err = cmp.Or(j.diagnoseTopic(ctx, admin.ExplainAccessDenied, r.Topic), err)
		default:
			err = cmp.Or(loginFailure(err), err)
		}
		j.errors.printLine(cli.MoveHintToOwnLine(fmt.Sprintf("%s: gave up here: %s", origin, asSkipped(err))))
	}
	if j.resume == nil { // with --resume the next run sends the record
		j.writeDeadLetter(letter)
	}
	return false
}

// diagnoseTopic asks the brokers why a topic is not available. It returns nil if they give no reason.
func (j *job) diagnoseTopic(ctx context.Context, ask func(context.Context, omnibus.Config, string) error, topic string) error {
	ctx, cancel := context.WithTimeout(ctx, creationTimeout)
	defer cancel()
	if why := ask(ctx, j.config, topic); why != nil {
		return fmt.Errorf("topic %s: %w", topic, why)
	}
	return nil
}

// givenTimestamp is the Opaque of a record whose timestamp is from the input. A failed record has a timestamp in any case.
type givenTimestamp struct{}

// newDeadLetter returns the dead-letter entry of a record.
func (j *job) newDeadLetter(r *omnibus.Record, text, class string) *envelope.DeadLetter {
	origin := j.source.LocationOf(r.Tag)
	return &envelope.DeadLetter{Record: *r, File: origin.File, Line: origin.Line, Error: text, Class: class}
}

// writeDeadLetter writes a dead letter to the dead-letter file, unless an earlier run already did.
func (j *job) writeDeadLetter(letter *envelope.DeadLetter) {
	if j.resume != nil && j.resume.deadLettered[input.RecordLocation{File: letter.File, Line: letter.Line}] && j.resume.IsReplayed(letter.Record.Tag) {
		return // an earlier run wrote it
	}
	err := j.dlq.Write(letter)
	if j.resume != nil { // the bookmark may pass the line at any time
		if err = cmp.Or(err, j.dlq.Flush()); err != nil {
			j.resume.checkpointer.Stop(err)
			return
		}
	}
	if err != nil {
		j.errors.printLine(err.Error())
	}
}

// awaitOutcome waits for the outcome of the last record, and reports whether it was acknowledged. With --sync no other
// record is open.
func (j *job) awaitOutcome(ctx context.Context) bool {
	if j.producer.Flush(ctx) != nil {
		return false
	}
	if counts := j.outcomes.counts(); counts.notWritten+counts.unknown > 0 {
		j.own.unread = true
		j.errors.printLine("stopped here: --sync sends nothing after a failed record")
		return false
	}
	return true
}

// flush waits until all records have outcomes that count.
func (j *job) flush(ctx context.Context) error {
	if err := j.producer.Flush(ctx); err != nil || j.resume == nil {
		return err
	}
	return j.resume.checkpointer.WaitConfirmed(ctx)
}

// flushAndClose waits for all outcomes and closes the producer. After a signal it waits only for a limited time.
func (j *job) flushAndClose(ctx context.Context) {
	accepted := j.recordsRead() - j.own.skipped
	if j.resume != nil && j.flushUntilCheckpointerStops(ctx, accepted) {
		return
	}
	if err := j.flush(ctx); err == nil && j.outcomes.await(ctx, accepted) {
		j.producer.Close()
		return
	}
	hurry := time.AfterFunc(interruptHintDelay, func() {
		j.errors.printLine(fmt.Sprintf("interrupted: waiting up to %s for the records already read; interrupt again to exit immediately, "+
			"without a summary and without dead letters for records in flight", cli.FormatDuration(cli.DrainTimeout)))
	})
	defer hurry.Stop()
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), cli.DrainTimeout)
	defer cancel()
	if err := j.flush(ctx); err != nil {
		cancel() // the time is up: fail the remaining records now
	}
	j.closeProducer(ctx, accepted)
}

// closeProducer closes the producer, and waits until the failures of the remaining records are counted and written.
func (j *job) closeProducer(ctx context.Context, accepted uint64) {
	j.producer.Shutdown(ctx)
	last, cancel := context.WithTimeout(context.WithoutCancel(ctx), finalOutcomesTimeout)
	defer cancel()
	j.outcomes.await(last, accepted)
}
