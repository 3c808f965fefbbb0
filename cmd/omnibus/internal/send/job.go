package send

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
	"github.com/omnibus-kafka/omnibus/internal/broker"
	"github.com/omnibus-kafka/omnibus/internal/syserr"
)

// hurryAfter is the delay after an interrupt before the user is told how long the rest may take, and how to exit at once.
const hurryAfter = 500 * time.Millisecond

// creationTimeout limits the request that finds out why a topic was not created.
const creationTimeout = 5 * time.Second

// errInterrupted is the error of a record that was waiting for buffer space at an interrupt.
var errInterrupted = errors.New("interrupted before the record was sent")

// errReadingEnded is the cause with which the reading context is canceled after a normal end. Later calls of giveUp have no
// effect then.
var errReadingEnded = errors.New("the reading has ended")

// job is the state of one run.
type job struct {
	*work
	factory  *cli.Factory
	producer *omnibus.Producer
	source   *input.Reader
	letters  *letterFile // nil without --dlq
	tally    tally
	errors   *errorPrinter
	acks     *ackPrinter              // nil without -o
	callback func(omnibus.Ack, error) // prints a line that needs no key; nil without -o
	pace     *pacer                   // nil without --rate
	// resumption is nil without --resume.
	resumption *resumption
	// journal is nil without --journal.
	journal *journalRun
	// transactions is nil without --transaction.
	transactions *transactions

	giveUp   context.CancelCauseFunc // cancels the reading; a cause other than errReadingEnded makes the exit code a failure
	stop     atomic.Bool             // read no further record
	patience time.Duration           // how long records may time out without any acknowledgement before the run is given up
	config   omnibus.Config          // the producer's configuration
	cluster  string                  // the cluster's name for messages
	silence  *silence
	tooLarge atomic.Pointer[string] // a topic that has rejected a record for its size

	// own is accessed only by the goroutine of run.
	own struct {
		topics     map[string]bool       // topics that records named
		retentions map[string]*retention // of topics with old records
		passed     uint64                // records that an earlier run finished
		found      uint64                // those of them that only the topic shows
		last       uint64                // tag of the last accepted record
		bytes      uint64
		skipped    uint64
		leftOut    uint64
		bad        bool
		stopped    bool // at bad input
		hungUp     bool // the terminal was closed
		unread     bool // some input was not read: the rest of a file, or all after the record at which --sync stopped
		fatal      bool
	}
}

func newJob(w *work, f *cli.Factory) *job {
	j := &job{work: w, factory: f}
	j.own.topics, j.own.retentions = make(map[string]bool), make(map[string]*retention)
	j.tally.mu.partitions = make(map[broker.TopicPartition]*PartitionSummary)
	return j
}

// count returns the number of records that this run has read.
func (j *job) count() uint64 { return j.source.Count() - j.own.passed }

// run sends every record, closes the producer and returns the summary.
func (j *job) run(ctx context.Context) *Summary {
	began := time.Now()
	var reading context.Context
	reading, j.giveUp = context.WithCancelCause(ctx)
	if j.resumption != nil {
		j.resumption.checkpointer.OnStop(j.giveUp)
	}
	watch := j.startWatch(reading, began)
	j.read(reading)
	j.giveUp(errReadingEnded)
	j.own.fatal = j.own.fatal || gaveUp(reading)
	if j.transactions != nil {
		j.endTransaction(ctx)
	}
	j.finish(ctx)
	watch.end()
	return j.summary(ctx, time.Since(began))
}

// gaveUp reports whether the reading ended for another reason than an interrupt or its normal end.
func gaveUp(reading context.Context) bool {
	return reading.Err() != nil && !cli.Interrupted(reading) && context.Cause(reading) != errReadingEnded
}

// read sends the records one by one. A panic ends the reading but not the run, because the records already sent still get
// their outcomes.
func (j *job) read(ctx context.Context) {
	defer func() {
		if broken := recover(); broken != nil {
			j.factory.Broken(broken)
			j.own.fatal = true
		}
	}()
	plain := j.source.Plain() && j.acks == nil && j.pace == nil && j.transactions == nil && !j.Flags.Sync
	for (!plain || j.sendAtHand(ctx)) && !j.stop.Load() && j.next(ctx) {
	}
}

// sendAtHand sends the records that are already read, and reports whether to continue. It is a fast path: for records of
// 100 bytes, the extra work in next costs a fifth of the producer's time.
func (j *job) sendAtHand(ctx context.Context) bool {
	resumes, given := j.resumption != nil, j.Input.Partition // given, because the record keeps the partition of the last line
	for record := range j.source.AtHand {
		if record.Topic == "" {
			record.Topic = j.Topic
		}
		if resumes && !j.unfinished(ctx, record, given) {
			if j.stop.Load() {
				return false
			}
			continue
		}
		err := j.producer.EnqueueFunc(ctx, *record, nil)
		if err != nil {
			err = j.insist(ctx, record, nil, err)
		}
		if err == nil {
			j.own.last = record.Tag
			j.own.bytes += uint64(len(record.Key) + len(record.Value))
		}
		if err != nil && !j.refused(ctx, record, err) || j.stop.Load() {
			return false
		}
	}
	return true
}

// next sends one record and reports whether to continue.
func (j *job) next(ctx context.Context) bool {
	record, err := j.source.Next(ctx)
	if err != nil {
		return j.noRecord(ctx, err)
	}
	if j.Topic != "" {
		record.Topic = j.Topic
	} else {
		j.own.topics[record.Topic] = true
	}
	if !record.Timestamp.IsZero() {
		j.checkAge(ctx, record)
		if j.resumption != nil && !j.resumption.stamped.Load() {
			j.resumption.stamped.Store(true)
		}
	}
	if j.resumption != nil && !j.unfinished(ctx, record, record.Partition) {
		return true
	}
	if err := j.submit(ctx, record); err != nil {
		return j.refused(ctx, record, err)
	}
	j.own.last = record.Tag
	j.own.bytes += uint64(len(record.Key) + len(record.Value))
	return !j.Flags.Sync || j.awaitOutcome(ctx)
}

// noRecord handles an error of input.Reader.Next and reports whether to continue. Input that was read is counted even if the
// reading was canceled meanwhile.
func (j *job) noRecord(ctx context.Context, err error) bool {
	if left, ok := errors.AsType[*input.LeftOutError](err); ok {
		if left.Letter.Raw {
			return j.badInput(left.Letter, left)
		}
		j.own.skipped++
		j.own.leftOut++
		j.keep(left.Letter)
		return true
	}
	if bad, ok := errors.AsType[*input.BadInputError](err); ok {
		defer j.passBadLine(bad.Tag)
		return j.badInput(&envelope.Failure{
			Record: omnibus.Record{Topic: j.Topic, Value: bad.Raw}, Raw: true,
			File: bad.Origin.File, Line: bad.Origin.Line, Error: bad.What, Class: classBadInput,
		}, bad)
	}
	if errors.Is(err, io.EOF) || ctx.Err() != nil {
		return false
	}
	if j.source.Typed() && syserr.IO(err) { // SIGHUP follows, or has just arrived
		j.own.hungUp = true
		return false
	}
	j.errors.always(err.Error())
	if _, over := errors.AsType[*input.GivenUpError](err); over || j.Follow { // a followed input has no other end
		j.own.fatal = true
		return false
	}
	j.own.bad, j.own.unread = true, true
	if j.resumption != nil { // the next file's positions depend on the rest of this one
		j.errors.always("stopped here: fix the file and run the command again, or leave it out and add --on-doubt again")
		return false
	}
	return j.pastBadInput()
}

// badInput counts an invalid record, prints the error, and reports whether to continue.
func (j *job) badInput(letter *envelope.Failure, err error) bool {
	j.own.skipped++
	j.own.bad = true
	j.errors.print(err)
	if j.Flags.OnBadInput != onBadSkip {
		j.keep(letter)
	}
	return j.pastBadInput()
}

// pastBadInput reports whether to continue after bad input.
func (j *job) pastBadInput() bool {
	j.own.stopped = j.Flags.OnBadInput == onBadFail
	return !j.own.stopped
}

// submit waits for the rate limit, then enqueues the record. Only -o needs a callback. If its format has the key, the
// callback holds a copy.
func (j *job) submit(ctx context.Context, r *omnibus.Record) error {
	if j.pace != nil {
		if err := j.pace.wait(ctx, len(r.Key)+len(r.Value)); err != nil {
			return err
		}
	}
	if j.journal != nil {
		return j.journal.store(ctx, r)
	}
	if j.acks == nil || !j.acks.keys || r.Key == nil {
		return j.enqueue(ctx, r, j.callback)
	}
	kept := int64(len(r.Key)) + keyOverheadBytes
	if !poll(ctx, func() bool { return j.acks.kept.Load() < keptBytesMax }) {
		return context.Cause(ctx)
	}
	j.acks.kept.Add(kept)
	key := bytes.Clone(r.Key)
	err := j.enqueue(ctx, r, func(ack omnibus.Ack, err error) {
		j.printAck(&ack, key, err)
		j.acks.kept.Add(-kept)
	})
	if err != nil {
		j.acks.kept.Add(-kept)
	}
	return err
}

// printAck prints the line of -o if the record was acknowledged.
func (j *job) printAck(ack *omnibus.Ack, key []byte, err error) {
	if err == nil {
		j.acks.print(ack, key, j.source.Origin)
	}
}

// enqueue enqueues the record, within a transaction if the run uses them.
func (j *job) enqueue(ctx context.Context, r *omnibus.Record, callback func(omnibus.Ack, error)) error {
	if j.transactions != nil {
		return j.transactions.put(ctx, j.producer, r, callback)
	}
	err := j.producer.EnqueueFunc(ctx, *r, callback)
	if err != nil {
		err = j.insist(ctx, r, callback, err)
	}
	return err
}

// insist retries a record that the producer refused with err, as long as the producer is busy and other records get
// outcomes. A slow cluster alone must not end the run.
func (j *job) insist(ctx context.Context, r *omnibus.Record, callback func(omnibus.Ack, error), err error) error {
	var told uint64
	for err != nil && j.busy(err, &told) {
		err = j.producer.EnqueueFunc(ctx, *r, callback)
	}
	return err
}

// busy reports whether err only means that the producer is behind, and outcomes have arrived since the last call for the
// same record. Callbacks may be blocked by a reader of standard output that has paused; this does not end the run.
func (j *job) busy(err error, told *uint64) bool {
	if errors.Is(err, omnibus.ErrCallbacksBehind) {
		return true
	}
	if j.resumption != nil && errors.Is(err, omnibus.ErrBufferFull) {
		return true // a run with --resume waits until the cluster is back
	}
	before := *told
	*told = j.tally.counts().outcomes()
	return errors.Is(err, omnibus.ErrBufferFull) && *told > before
}

// refused counts a record that the producer did not accept, prints the error, and reports whether to continue.
func (j *job) refused(ctx context.Context, r *omnibus.Record, err error) bool {
	origin := j.source.Origin(r.Tag)
	if j.transactions != nil { // the refusal ends the transaction
		j.own.skipped++
		if j.own.unread = true; !cli.Interrupted(ctx) {
			j.own.fatal = true
			j.errors.always(fmt.Sprintf("%s: given up here: %v", origin, err))
		}
		return false
	}
	letter := j.letter(r, j.errors.words.Of(cause(err).Error()), classOf(err))
	if errors.Is(err, omnibus.ErrInvalidRecord) || errors.Is(err, omnibus.ErrRecordTooLarge) {
		if j.resumption != nil && j.Flags.OnBadInput != onBadFail {
			defer j.noteRefusal(ctx, r, errors.Is(err, omnibus.ErrRecordTooLarge))()
		}
		return j.badInput(letter, fmt.Errorf("%s: %w", origin, err))
	}
	j.own.skipped++
	switch {
	case cli.Interrupted(ctx):
		letter.Error, letter.Class = errInterrupted.Error(), classInterrupted
	case ctx.Err() != nil: // giveUp was called, and its cause was printed
		letter.Error, letter.Class = context.Cause(ctx).Error(), classGivenUp
		j.errors.always(fmt.Sprintf("%s: reading ended here", origin))
	default:
		j.own.fatal = true
		switch {
		case errors.Is(err, kerr.UnknownTopicOrPartition):
			err = cmp.Or(j.why(ctx, admin.WhyNotCreated, r.Topic), err)
		case errors.Is(err, kerr.TopicAuthorizationFailed):
			err = cmp.Or(j.why(ctx, admin.WhyRefused, r.Topic), err)
		}
		j.errors.always(fmt.Sprintf("%s: given up here: %v", origin, err))
	}
	if j.resumption == nil { // with --resume the next run sends the record
		j.keep(letter)
	}
	return false
}

// why asks the brokers why a topic is not available. It returns nil if they give no reason.
func (j *job) why(ctx context.Context, ask func(context.Context, omnibus.Config, string) error, topic string) error {
	ctx, cancel := context.WithTimeout(ctx, creationTimeout)
	defer cancel()
	if why := ask(ctx, j.config, topic); why != nil {
		return fmt.Errorf("topic %s: %w", topic, why)
	}
	return nil
}

// letter returns the dead-letter entry of a record.
func (j *job) letter(r *omnibus.Record, text, class string) *envelope.Failure {
	origin := j.source.Origin(r.Tag)
	return &envelope.Failure{Record: *r, File: origin.File, Line: origin.Line, Error: text, Class: class}
}

// keep writes a letter to the dead-letter file, unless an earlier run already did.
func (j *job) keep(letter *envelope.Failure) {
	if j.resumption != nil && j.resumption.letters[input.Origin{File: letter.File, Line: letter.Line}] {
		return // an earlier run wrote it
	}
	err := j.letters.Write(letter)
	if j.resumption != nil { // the bookmark may pass the line at any time
		if err = cmp.Or(err, j.letters.Flush()); err != nil {
			j.resumption.checkpointer.Stop(err)
			return
		}
	}
	if err != nil {
		j.errors.always(err.Error())
	}
}

// awaitOutcome waits for the outcome of the last record, and reports whether it was acknowledged. With --sync no other
// record is open.
func (j *job) awaitOutcome(ctx context.Context) bool {
	if j.producer.Flush(ctx) != nil {
		return false
	}
	if counts := j.tally.counts(); counts.notWritten+counts.unknown > 0 {
		j.own.unread = true
		j.errors.always("stopped here: --sync sends nothing behind a record that failed")
		return false
	}
	return true
}

// finish waits for all outcomes and closes the producer. After a signal it waits only for a limited time.
func (j *job) finish(ctx context.Context) {
	accepted := j.count() - j.own.skipped
	if j.resumption != nil && j.endWithCheckpointer(ctx, accepted) {
		return
	}
	if err := j.flush(ctx); err == nil && j.tally.await(ctx, accepted) {
		j.producer.Close()
		return
	}
	hurry := time.AfterFunc(hurryAfter, func() {
		j.errors.always(fmt.Sprintf("interrupted: what was read has %s to arrive; interrupt again to leave at once, "+
			"without a summary and without letters for what is under way", cli.Duration(cli.ArrivalTime)))
	})
	defer hurry.Stop()
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), cli.ArrivalTime)
	defer cancel()
	if err := j.flush(ctx); err != nil {
		cancel() // the time is up: fail the remaining records now
	}
	j.shutDown(ctx, accepted)
}

// shutDown closes the producer, and waits until the failures of the remaining records are counted and written.
func (j *job) shutDown(ctx context.Context, accepted uint64) {
	j.producer.Shutdown(ctx)
	last, cancel := context.WithTimeout(context.WithoutCancel(ctx), lastOutcomes)
	defer cancel()
	j.tally.await(last, accepted)
}
