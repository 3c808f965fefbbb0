package produce

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strconv"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/admin"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/follow"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/input"
	"github.com/omnibus-kafka/omnibus/internal/checkpoint"
	"github.com/omnibus-kafka/omnibus/internal/idempotence"
	"github.com/omnibus-kafka/omnibus/internal/partitioner"
)

// resumeState is the state of a run with --resume: the open bookmark, and the checkpointer that saves its checkpoint there.
type resumeState struct {
	*follow.Bookmark
	checkpointer *checkpoint.Checkpointer
	cursor       *checkpoint.Cursor // set after the log was read
	// rule is the partitioning rule of the configuration. activeRule is the rule that the run uses: the one with which the input
	// was begun.
	rule, activeRule partitioner.SavedPartitioner
	// ruleGuessed is set while activeRule is a guess: the bookmark has no rule, and not all of the log's records were compared yet.
	ruleGuessed bool
	// inFlight is the number of bytes of each partition that an earlier run may still have in flight, and sent the number that this
	// run has sent under that run's producer id.
	inFlight int64
	sent     map[int32]int64
	// appended is set from the first line on that did not exist when the run began.
	appended bool
	// hasTimestamps is set if records have had timestamps of their own.
	hasTimestamps atomic.Bool
	// headersVary is set if a line gets other headers in each run.
	headersVary bool
	headers     []byte // memory for the encoded headers of one record
	// requestSize is the configured max.request.size if the run must keep an earlier value, else 0.
	requestSize int
	// deadLettered has the records that earlier runs wrote to the dead-letter file.
	deadLettered map[input.RecordLocation]bool
}

// SchemaAt returns the id of the schema that the key or value of a record must have, or 0 for any schema. Lines that an
// earlier run may have sent need the same schema again, so that they become the same records in the same partitions.
func (r *resumeState) SchemaAt(key bool, tag uint64) int {
	if !key && r.cursor.CaughtUp(tag) {
		return 0
	}
	return r.Bookmark.SchemaAt(key, tag)
}

// restorePartitioner sets the partitioning rule for the input, which is the same in each run. It is the rule of the first run, as
// far as the bookmark has it.
func (r *resumeState) restorePartitioner() (err error) {
	rule, class := r.Partitioner()
	if rule != "" {
		r.activeRule, err = partitioner.ParseSavedPartitioner(rule)
		return err
	}
	r.activeRule, r.ruleGuessed = partitioner.SavedPartitioner{Scheme: hashSchemes[class], IgnoreKeys: r.rule.IgnoreKeys}, r.Started()
	return nil
}

// confirmGuessedRule saves a guessed partitioning rule once all of the log's records have matched it, up to the line at a position.
func (r *resumeState) confirmGuessedRule(position uint64) {
	if r.ruleGuessed && r.cursor.CaughtUp(position+1) {
		r.ruleGuessed = false
		r.ConfirmPartitioner(r.activeRule.String())
	}
}

// seek prepares assignPartitionIfUnsent, and skips the input that no partition needs.
func (r *resumeState) seek(cursor *checkpoint.Cursor) {
	if r.cursor = cursor; r.LastRunCompleted() {
		cursor.MarkNothingSent()
	}
	r.SkipTo(cursor.StartPosition())
}

// markTimestamps sets hasTimestamps. A store for each record would cost more than the load.
func (r *resumeState) markTimestamps() {
	if !r.hasTimestamps.Load() {
		r.hasTimestamps.Store(true)
	}
}

// isLocalClockError reports whether a rejection is about a timestamp that was taken from this machine's clock.
func (r *resumeState) isLocalClockError(rejection error) bool {
	return errors.Is(rejection, kerr.InvalidTimestamp) && !r.hasTimestamps.Load()
}

// checkpointerStopped reports whether the checkpointer has stopped, so that unfinished records are left to the next run.
func (r *resumeState) checkpointerStopped() bool { return r.checkpointer.Err() != nil }

// close closes the bookmark, so that another run can open it.
func (r *resumeState) close() {
	r.checkpointer.Close()
	r.Close()
}

// hashSchemes are the partitioners that always put a key in the same partition, by name.
var hashSchemes = map[string]partitioner.Scheme{
	"": partitioner.SchemeJava, "sarama-hash": partitioner.SchemeSarama, "sarama-reference-hash": partitioner.SchemeSaramaReference,
	"consistent": partitioner.SchemeConsistent, "consistent_random": partitioner.SchemeConsistentRandom,
}

// partitionerName returns the name under which hashSchemes may have a configuration's partitioner.
func partitionerName(config *omnibus.Config) string {
	if named, ok := config.Partitioner.(fmt.Stringer); ok {
		return named.String()
	}
	return ""
}

// inFlightBatches is twice the number of batches that a partition can have in flight.
const inFlightBatches = 10

// openResume opens the bookmark, and reads from the dead-letter file which records earlier runs wrote there. Its errors
// are usage errors.
func (b *bookmarkSink) openResume(ctx context.Context) error {
	config := &b.to.config
	name := partitionerName(config)
	hash, ok := hashSchemes[name]
	switch {
	case !ok:
		return fmt.Errorf("--resume requires a partitioner that always puts a record in the same partition, and %s does not", name)
	case config.Acks != omnibus.AcksAll || config.DisableIdempotence:
		return errors.New("--resume requires acks=all and enable.idempotence=true, so that brokers detect duplicates")
	}
	requestSize := int(admin.IntSetting(*config, follow.RequestSize))
	b.inputFlags[follow.PartitionerClass], b.inputFlags[follow.RequestSize] = name, strconv.Itoa(requestSize)
	b.inputFlags[follow.CRLFEndsLines] = strconv.FormatBool(!b.files.Input.KeepPlainCRLF)
	if b.files.Input.Format == "raw" {
		b.inputFlags[follow.RawKeepsBytes] = "true"
	}
	mark, err := b.openBookmark(ctx, requestSize)
	if err != nil {
		return err
	}
	r := &resumeState{
		Bookmark: mark, checkpointer: checkpoint.NewCheckpointer(mark.Checkpoint(), mark.Save),
		rule: partitioner.SavedPartitioner{Scheme: hash, IgnoreKeys: config.IgnoreKeys}, sent: make(map[int32]int64), headersVary: b.files.Input.HeadersVary(),
	}
	r.checkpointer.StopOnRejectionIf(b.stopsAtRejection)
	b.resume = r
	b.checkpoints = r.checkpointer
	if kept, err := strconv.Atoi(mark.Option(follow.RequestSize)); err == nil && kept != requestSize {
		config.MaxRequestBytes, r.requestSize = kept, requestSize
	}
	requestBytes, bufferBytes := admin.IntSetting(*config, follow.RequestSize), admin.IntSetting(*config, "buffer.memory")
	r.inFlight = inFlightBatches * max(requestBytes, 1<<20)
	if needed, err := mark.BufferMemory(bufferBytes, requestBytes); err != nil {
		return err
	} else if needed > bufferBytes {
		config.BufferBytes = needed
	}
	if err := r.restorePartitioner(); err != nil {
		return err
	}
	r.checkpointer.SetPartitioner(r.activeRule, 0)
	if !b.files.Follow { // the files of a log share a name, so a dead letter does not tell which one it is from
		r.deadLettered, err = readDLQPositions(b.files.DeadLetters, mark.DeadLetterOffset())
	}
	return err
}

// openBookmark opens the bookmark, and looks at the files.
func (b *bookmarkSink) openBookmark(ctx context.Context, requestSize int) (*follow.Bookmark, error) {
	_, stamped := b.inputFlags["--timestamp"]
	c := follow.BookmarkConfig{
		Config: b.files, Options: b.inputFlags, Again: b.again, OwnTimestamps: stamped || b.files.Input.Format != "lines",
		SyncDeadLetters: func() error { return b.ledger.dlq.Sync() },
	}
	c.RecordBytesMax = requestSize
	c.Recover = b.to.factory.Recover
	c.Notify = b.ledger.errors.printLine
	return follow.OpenBookmark(ctx, c)
}

// restoreFixedHeaders makes this run use the headers of --fixed-header that the bookmark keeps.
func (b *bookmarkSink) restoreFixedHeaders() error {
	type header struct{ Key, Value []byte } // JSON would replace bytes of a string that are not UTF-8
	var headers []header
	for _, h := range b.files.Input.Headers {
		headers = append(headers, header{[]byte(h.Key), h.Value})
	}
	given, err := json.Marshal(headers)
	if err != nil {
		return err
	}
	kept, err := b.resume.PinSetting("--fixed-header", string(given))
	if err != nil || kept == string(given) {
		return err
	}
	if err := json.Unmarshal([]byte(kept), &headers); err != nil {
		return fmt.Errorf("%s: --fixed-header: %w", b.files.State, err)
	}
	b.files.Input.Headers = nil
	for _, h := range headers {
		b.files.Input.Headers = append(b.files.Input.Headers, omnibus.Header{Key: string(h.Key), Value: h.Value})
	}
	fmt.Fprintln(b.to.factory.IO.Err, "omnibus: --fixed-header keeps its value from the last run, which did not finish cleanly; the new headers apply from the next run")
	return nil
}

// skipAlreadySent finds the records that are in the log already and removes them from the source. The error carries the exit code.
func (b *bookmarkSink) skipAlreadySent(ctx context.Context) error {
	err := b.findResumePosition(ctx, time.Duration(b.to.setting("max.block.ms"))*time.Millisecond)
	switch {
	case err != nil && cli.Interrupted(ctx):
		return cli.Exit(cli.ExitInterrupted)
	case err != nil && !b.resume.Started():
		return cli.Fatal(fmt.Errorf("--resume: %w; nothing was sent; a file can also be sent without --resume", err))
	case errors.As(err, new(*idempotence.QueryError)): // the bookmark is right, and deleting it would not help
		return cli.Fatal(fmt.Errorf("--resume: %w; the same command then continues where the last run ended", err))
	case err != nil:
		return cli.Fatal(fmt.Errorf("--resume: %w; %s", err, follow.ResendAdvice(b.files.State)))
	}
	if b.resume.activeRule != b.resume.rule {
		fmt.Fprintf(b.to.factory.IO.Err, "omnibus: the earlier run used the partitioner %s, not %s; keeping it, so that each key stays in its partition\n",
			b.resume.activeRule, b.resume.rule)
	}
	if asked := b.resume.requestSize; asked != 0 {
		fmt.Fprintf(b.to.factory.IO.Err, "omnibus: max.request.size stays %d until the last run's pending records are sent, and is %d from the next run on\n",
			b.to.config.MaxRequestBytes, asked)
	}
	if b.resume.NothingLeftToSend() && !b.isQuiet {
		fmt.Fprintf(b.to.factory.IO.Notes(), "omnibus: the input was already sent, and nothing has been added since; %s\n", follow.ResendAdvice(b.files.State))
	}
	return nil
}

// findResumePosition reads from the log which records it has, and retries until the cluster responds. It prints a message each
// time that patience runs out.
func (b *bookmarkSink) findResumePosition(ctx context.Context, patience time.Duration) error {
	for {
		bounded, cancel := context.WithTimeout(ctx, patience)
		var unresolved error
		left, err := b.resume.checkpointer.Topic(b.to.topic).RecoverOrResend(bounded, func(doubt *checkpoint.InDoubtError) bool {
			unresolved = b.resolveInDoubtPartitions(doubt)
			return unresolved == nil
		})
		away := bounded.Err() != nil && ctx.Err() == nil
		cancel()
		switch {
		case err == nil:
			b.resume.seek(left)
			return nil
		case unresolved != nil:
			return unresolved
		case !away:
			return err
		}
		if !b.display.service.HasLog() { // a service logs the outage
			fmt.Fprintf(b.to.factory.IO.Err, "omnibus: still waiting for the cluster: %v\n", err)
		}
	}
}

// stopsAtRejection reports whether the run ends at a line that a broker rejects, so that the next run sends it again. A line is passed
// only if it is dead-lettered or the user has chosen to skip it, and only if it is at fault itself.
func (b *bookmarkSink) stopsAtRejection(rejection error) bool {
	return b.files.DeadLetters == "" && b.ledger.onBadInput != onBadSkip || b.resume.isLocalClockError(rejection)
}

// flushUntilCheckpointerStops waits for all outcomes, as flushAndClose does. If the checkpointer stops before that, it closes the producer at once and
// returns true.
func (b *bookmarkSink) flushUntilCheckpointerStops(ctx context.Context) bool {
	ctx, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	b.resume.checkpointer.OnStop(stop)
	if b.flush(ctx); !b.resume.checkpointerStopped() {
		return false
	}
	if err := b.resume.checkpointer.Err(); !needsAnotherRun(err, b.again) {
		b.ledger.markFailed()
		next := "the next run of the same command handles the records without an outcome"
		if errors.Is(err, idempotence.ErrNoProducerID) {
			next = noProducerIDAdvice
		}
		b.ledger.errors.printLine(fmt.Sprintf("stopped: %s; %s", b.describeCheckpointerStop(err), next))
	}
	b.closeProducer(ctx, b.ledger.recordsAccepted())
	return true
}

// describeCheckpointerStop returns why the checkpointer has stopped, and what to do about a rejected line.
func (b *bookmarkSink) describeCheckpointerStop(err error) string {
	rejected, ok := errors.AsType[*checkpoint.RejectedError](err)
	if !ok {
		return err.Error()
	}
	remedy := "fix the cause, or continue past such lines with --dlq FILE or --on-bad-input skip"
	if b.resume.isLocalClockError(err) {
		remedy = fmt.Sprintf("the timestamp is from this machine's clock, which shows %s: compare it with the brokers' clocks", time.Now().Format(time.RFC3339))
	}
	return fmt.Sprintf("%s was rejected: %s; %s", b.ledger.locationOf(rejected.Position), b.ledger.errors.words.Rewrite(err.Error()), remedy)
}

// finishResume saves the position that the run reached, and completes the summary. It returns an error if another run must
// follow at once.
func (b *bookmarkSink) finishResume(s *Summary) error {
	r := b.resume
	s.status.resumes = true
	found := r.Result()
	b.history.missing = append(b.history.missing, found.Missing...)
	if len(found.Failed) > 0 {
		s.status.badInput, s.status.unread = true, true
	}

	s.Missing = b.history.missing
	s.Doubts = b.history.doubts
	s.LostByKafka = b.producer.Stats().DataLosses > 0

	unsaved := b.ledger.dlq.Sync() != nil
	if s.Unknown == 0 && !unsaved {
		if r.checkpointer.MarkFinished(); s.Complete && r.checkpointer.UnconfirmedRecords() == 0 {
			r.cursor.MarkNothingSent()
		}
	}
	r.checkpointer.Close()
	switch err := r.checkpointer.Err(); {
	case needsAnotherRun(err, b.again):
		return err
	case err != nil, s.Unknown > 0, unsaved, r.checkpointer.UnconfirmedRecords() > 0:
		return nil // the summary reports it
	}
	err := r.Settle(follow.End{Complete: s.Complete, Stopped: b.ledger.status.stopped, Accepted: b.ledger.lastTag, CaughtUp: r.cursor.CaughtUp})
	s.Complete = s.Complete && !s.status.unread
	return err
}
