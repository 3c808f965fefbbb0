package send

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"strconv"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/admin"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/bookmark"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/input"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/tail"
	"github.com/omnibus-kafka/omnibus/internal/checkpoint"
	"github.com/omnibus-kafka/omnibus/internal/partitioner"
	"github.com/omnibus-kafka/omnibus/internal/recovery"
)

// resumption is the state of a run with --resume: the open bookmark, and the checkpointer that saves its marks there.
type resumption struct {
	*bookmark.File
	checkpointer *checkpoint.Checkpointer
	left         *checkpoint.Cursor // set after the log was read
	// rule is the partitioning rule of the configuration. kept is the rule that the run uses: the one with which the input
	// was begun.
	rule, kept partitioner.Stored
	// guessed is set while kept is a guess: the bookmark has no rule, and not all of the log's records were compared yet.
	guessed bool
	// inFlight is the number of bytes of each partition that an earlier run may still have in flight, and sent the number that this
	// run has sent under that run's producer id.
	inFlight int64
	sent     map[int32]int64
	// appended is set from the first line on that did not exist when the run began.
	appended bool
	// stamped is set if records have had timestamps of their own.
	stamped atomic.Bool
	// headersVary is set if a line gets other headers in each run.
	headersVary bool
	headers     []byte // memory for the encoded headers of one record
	// requestSize is the configured max.request.size if the run must keep an earlier value, else 0.
	requestSize int
	// finished reports whether nothing was left to send when the run began. It is saved here because input read later would
	// change the answer.
	finished bool
	// complete reports whether the last run sent all of the input that existed then. All that follows is new and was never
	// sent.
	complete bool
	// letters has the records that earlier runs wrote to the dead-letter file.
	letters map[input.Origin]bool
	// handed is nil unless a file is followed. endLooks then ends job.look.
	handed   *handed
	endLooks context.CancelFunc
}

// SchemaAt returns the id of the schema that the key or value of a record must have, or 0 for any schema. Lines that an
// earlier run may have sent need the same schema again, so that they become the same records in the same partitions.
func (r *resumption) SchemaAt(key bool, tag uint64) int {
	if !key && r.left.CaughtUp(tag) {
		return 0
	}
	return r.File.SchemaAt(key, tag)
}

// hashes are the partitioners that always put a key in the same partition, by name.
var hashes = map[string]partitioner.Scheme{
	"": partitioner.SchemeJava, "sarama-hash": partitioner.SchemeSarama, "sarama-reference-hash": partitioner.SchemeSaramaReference,
	"consistent": partitioner.SchemeConsistent, "consistent_random": partitioner.SchemeConsistentRandom,
}

// openResumption opens the bookmark, and reads from the dead-letter file which records earlier runs wrote there. Its errors
// are usage errors.
func (j *job) openResumption(ctx context.Context, config *omnibus.Config) error {
	name := ""
	if named, ok := config.Partitioner.(fmt.Stringer); ok {
		name = named.String()
	}
	hash, ok := hashes[name]
	switch {
	case !ok:
		return fmt.Errorf("--resume needs a partitioner that puts a record in the same partition each time, and %s does not", name)
	case config.Acks != omnibus.AcksAll || config.DisableIdempotence:
		return errors.New("--resume needs acks=all and enable.idempotence=true, by which brokers recognize what they have")
	}
	requestSize := int(admin.Number(*config, bookmark.RequestSize))
	j.shape["partitioner.class"], j.shape[bookmark.RequestSize] = name, strconv.Itoa(requestSize)
	mark, err := j.openBookmark(ctx)
	if err != nil {
		return err
	}
	r := &resumption{
		File: mark, checkpointer: checkpoint.NewCheckpointer(mark.Marks(), j.save), finished: mark.Finished(), complete: mark.Complete(),
		rule: partitioner.Stored{Scheme: hash, IgnoreKeys: config.IgnoreKeys}, sent: make(map[int32]int64), headersVary: j.Input.HeadersVary(),
	}
	r.checkpointer.StopAt(j.stopsAt)
	j.resumption = r
	if kept, err := strconv.Atoi(mark.Option(bookmark.RequestSize)); err == nil && kept != requestSize {
		config.MaxRequestBytes, r.requestSize = kept, requestSize
	}
	r.inFlight = inFlightBatches * max(admin.Number(*config, bookmark.RequestSize), 1<<20)
	bufferBytes := admin.Number(*config, "buffer.memory")
	if needed, err := mark.Buffer(bufferBytes, admin.Number(*config, bookmark.RequestSize)); err != nil {
		return err
	} else if needed > bufferBytes {
		config.BufferBytes = needed
	}
	if err := r.keepRule(); err != nil {
		return err
	}
	r.checkpointer.SetPartitioner(r.kept, 0)
	if j.Follow {
		ctx, r.endLooks = context.WithCancel(ctx)
		go j.look(ctx)
	} else {
		r.letters, err = letterOrigins(j.Flags.DLQ, mark.LettersFrom())
	}
	return err
}

// inFlightBatches is twice the number of batches that a partition can have in flight.
const inFlightBatches = 10

// save saves marks, after the dead letters of the lines that they pass.
func (j *job) save(marks checkpoint.Checkpoint) error {
	if err := j.letters.Sync(); err != nil {
		return err
	}
	return j.resumption.Save(marks)
}

// stopsAt reports whether the run ends at a line that a broker rejects, so that the next run sends it again. A line is passed
// only if it is kept or the user has chosen to skip it, and only if it is at fault itself.
func (j *job) stopsAt(rejection error) bool {
	return j.Flags.DLQ == "" && j.Flags.OnBadInput != onBadSkip || j.resumption.ownClock(rejection)
}

// ownClock reports whether a rejection is about a timestamp that was taken from this machine's clock.
func (r *resumption) ownClock(rejection error) bool {
	return errors.Is(rejection, kerr.InvalidTimestamp) && !r.stamped.Load()
}

// openBookmark opens the bookmark. It waits for a followed file that does not exist yet.
func (j *job) openBookmark(ctx context.Context) (*bookmark.File, error) {
	work := j.bookmarkWork(j.factory)
	tell := work.Tell
	if j.Follow {
		work.Follow = j.following(ctx, tell)
	}
	mark, err := bookmark.Open(ctx, j.Resume, work)
	if !j.endless() || !errors.Is(err, fs.ErrNotExist) { // ErrNotExist also means that no rotated file has unsent lines
		return mark, err
	}
	if err := tail.Await(ctx, j.Files[0], tell); err != nil {
		return nil, err
	}
	return bookmark.Open(ctx, j.Resume, work)
}

// keepRule sets the partitioning rule for the input, which is the same in each run. It is the rule of the first run, as
// far as the bookmark has it.
func (r *resumption) keepRule() (err error) {
	rule, class := r.Partitioner()
	if rule != "" {
		r.kept, err = partitioner.ParseStored(rule)
		return err
	}
	r.kept, r.guessed = partitioner.Stored{Scheme: hashes[class], IgnoreKeys: r.rule.IgnoreKeys}, r.Begun()
	return nil
}

// stopped reports whether the checkpointer has stopped, so that unfinished records are left to the next run.
func (r *resumption) stopped() bool { return r.checkpointer.Err() != nil }

// endResumption saves the position that the run reached, and completes the summary. It returns an error if another run must
// follow at once.
func (j *job) endResumption(s *Summary) error {
	r := j.resumption
	if j.Follow {
		j.missing = append(j.missing, r.Follower().Losses()...)
	}
	s.Missing, s.Doubts = j.missing, j.doubts
	unsaved := j.letters.Sync() != nil
	if s.Unknown == 0 && !unsaved {
		if r.checkpointer.Finish(); s.Complete && r.checkpointer.Unconfirmed() == 0 {
			r.left.AllNew()
		}
	}
	r.checkpointer.Close()
	switch err := r.checkpointer.Err(); {
	case j.goesOn(err):
		return err
	case err != nil, s.Unknown > 0, unsaved, r.checkpointer.Unconfirmed() > 0:
		return nil // the summary reports it
	}
	return r.End(s.Complete, j.source.Half())
}

// close closes the bookmark, so that another run can open it.
func (r *resumption) close() {
	if r.endLooks != nil {
		r.endLooks()
	}
	r.checkpointer.Close()
	r.Close()
}

// goOn finds the records that are in the log already and removes them from the source. The error carries the exit code.
func (j *job) goOn(ctx context.Context) error {
	err := j.findPosition(ctx, time.Duration(admin.Number(j.config, "max.block.ms"))*time.Millisecond)
	switch {
	case err != nil && cli.Interrupted(ctx):
		return cli.Exit(cli.ExitInterrupted)
	case err != nil && !j.resumption.Begun():
		return cli.Fatal(fmt.Errorf("--resume: %w; nothing was sent; a file can also be sent without --resume", err))
	case errors.As(err, new(*recovery.InquiryError)): // the bookmark is right, and deleting it would not help
		return cli.Fatal(fmt.Errorf("--resume: %w; the same command then continues where the last run ended", err))
	case err != nil:
		return cli.Fatal(fmt.Errorf("--resume: %w; %s", err, bookmark.Advice(j.Resume)))
	}
	if j.resumption.kept != j.resumption.rule {
		fmt.Fprintf(j.factory.IO.Err, "omnibus: the input was begun with the partitioner %s, not %s, and keeps that, so that each key stays in its partition\n",
			j.resumption.kept, j.resumption.rule)
	}
	if asked := j.resumption.requestSize; asked != 0 {
		fmt.Fprintf(j.factory.IO.Err, "omnibus: max.request.size stays %d until what the last run left is sent, and is %d from the next run on\n",
			j.config.MaxRequestBytes, asked)
	}
	switch {
	case j.resumption.Completes():
		fmt.Fprintf(j.factory.IO.Err, "omnibus: of the last record only the beginning was there when it was sent: it is sent again, whole\n")
	case j.resumption.finished && !j.Flags.Quiet:
		fmt.Fprintf(j.factory.IO.Err, "omnibus: the input was sent, and nothing was added since; %s\n", bookmark.Advice(j.Resume))
	}
	return nil
}

// findPosition reads from the log which records it has, and retries until the cluster answers. It prints a message each
// time that patience runs out.
func (j *job) findPosition(ctx context.Context, patience time.Duration) error {
	for {
		bounded, cancel := context.WithTimeout(ctx, patience)
		left, err := j.resumption.checkpointer.Topic(j.Topic).Recover(bounded)
		away := bounded.Err() != nil && ctx.Err() == nil
		cancel()
		doubt, inDoubt := errors.AsType[*checkpoint.DoubtError](err)
		switch {
		case err == nil:
			j.leaveOut(left)
			return nil
		case inDoubt:
			if err := j.settleDoubt(doubt); err != nil {
				return err
			}
			continue
		case !away:
			return err
		}
		fmt.Fprintf(j.factory.IO.Err, "omnibus: still waiting for the cluster: %v\n", err)
	}
}

// leaveOut prepares unfinished, and skips the input that no partition needs.
func (j *job) leaveOut(left *checkpoint.Cursor) {
	r := j.resumption
	if r.left = left; r.complete {
		left.AllNew()
	}
	j.source.SkipTo(left.Begin())
	if j.Follow {
		r.handed = &handed{last: make(map[int32]uint64)}
		r.SentBy(r.handed.sent)
	}
}

// endWithCheckpointer waits for all outcomes, as finish does. If the checkpointer stops before that, it closes the producer at once and
// returns true.
func (j *job) endWithCheckpointer(ctx context.Context, accepted uint64) bool {
	ctx, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	j.resumption.checkpointer.OnStop(stop)
	if j.flush(ctx); !j.resumption.stopped() {
		return false
	}
	if err := j.resumption.checkpointer.Err(); !j.goesOn(err) {
		j.own.fatal = true
		j.errors.always(fmt.Sprintf("stopped: %s; what has no outcome is left to the next run of the same command", j.stopText(err)))
	}
	j.shutDown(ctx, accepted)
	return true
}

// stopText returns why the checkpointer has stopped, and what to do about a rejected line.
func (j *job) stopText(err error) string {
	rejected, ok := errors.AsType[*checkpoint.RejectedError](err)
	if !ok {
		return err.Error()
	}
	remedy := "fix the cause, or go on after such lines with --dlq FILE or --on-bad-input skip"
	if j.resumption.ownClock(err) {
		remedy = fmt.Sprintf("the timestamp is from this machine's clock, which shows %s: compare it with the brokers' clocks", time.Now().Format(time.RFC3339))
	}
	return fmt.Sprintf("%s was rejected: %s; %s", j.source.Origin(rejected.Position), j.errors.words.Of(err.Error()), remedy)
}

// flush waits until all records have outcomes that count.
func (j *job) flush(ctx context.Context) error {
	if err := j.producer.Flush(ctx); err != nil || j.resumption == nil {
		return err
	}
	return j.resumption.checkpointer.Confirm(ctx)
}
