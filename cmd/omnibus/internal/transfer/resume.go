package transfer

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"strconv"
	"time"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/bookmark"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/dlq"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/envelope"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/input"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/tail"
	"github.com/omnibus-kafka/omnibus/internal/partitioner"
	"github.com/omnibus-kafka/omnibus/internal/resume"
)

// Resume makes a run continue where the last run ended.
type Resume struct {
	// Path is the path of the bookmark.
	Path string
	// Work describes the work that the bookmark is for. The run adds the producer's options to its Options.
	Work bookmark.Work
	// Again is --on-doubt again: send records in doubt again instead of stopping.
	Again bool
	// Encoded reports whether a serializer makes the values. It may make other bytes in each run.
	Encoded bool

	mark   *bookmark.File
	left   *resume.Cursor // set after the log was read
	doubts []Doubt        // doubts that were settled

	missing []tail.Loss // from all runs
	half    func() uint64
}

// Seen passes the bytes read from a file to the bookmark.
func (r *Resume) Seen(file int, p []byte) { r.mark.Read(file, p) }

// First returns the position of each file's first line, as saved by earlier runs, for input.Sources.
func (r *Resume) First() []uint64 { return r.mark.First() }

// Follower returns the follower of a rotated file, or nil if the file is not followed.
func (r *Resume) Follower() *tail.Follower { return r.mark.Follower() }

// Number registers the reader of this run. The bookmark takes from it the positions that First returns in later runs.
func (r *Resume) Number(reader *input.Reader) {
	r.mark.Number(reader.First)
	r.half = reader.Half
}

// SchemaAt returns the id of the schema that the key or value of a record must have, or 0 for any schema. Lines that an
// earlier run may have sent need the same schema again, so that they become the same records in the same partitions.
func (r *Resume) SchemaAt(key bool, tag uint64) int {
	if !key && r.left.Over(tag) {
		return 0
	}
	return r.mark.SchemaAt(key, tag)
}

// NoteSchema saves, for later runs, the schema of keys or values from a record on.
func (r *Resume) NoteSchema(key bool, tag uint64, id int) error {
	return r.mark.NoteSchema(key, tag, id)
}

// resumption is the state of a run with --resume.
type resumption struct {
	mark   *bookmark.File
	ledger *resume.Ledger
	left   *resume.Cursor // set after the log was read
	// rule is the partitioning rule of the configuration. kept is the rule that the run uses: the one with which the input
	// was begun.
	rule, kept partitioner.Stored
	// requestSize is the configured max.request.size if the run must keep an earlier value, else 0.
	requestSize int
	// finished reports whether nothing was left to send when the run began. It is saved here because input read later would
	// change the answer.
	finished bool
	// complete reports whether the last run sent all of the input that existed then. All that follows is new and was never
	// sent.
	complete bool
	// goesOn reports whether another run must follow one that ended with this error.
	goesOn func(error) bool
	// half is [input.Reader.Half].
	half func() uint64
	// letters has the records that earlier runs wrote to the dead-letter file.
	letters map[input.Origin]bool
	// endLooks ends job.look, which runs only if a file is followed.
	endLooks context.CancelFunc
}

// hashes are the partitioners that always put a key in the same partition, by name.
var hashes = map[string]partitioner.Scheme{
	"": partitioner.SchemeJava, "sarama-hash": partitioner.SchemeSarama, "sarama-reference-hash": partitioner.SchemeSaramaReference,
	"consistent": partitioner.SchemeConsistent, "consistent_random": partitioner.SchemeConsistentRandom,
}

// openResumption opens the bookmark, and reads from the dead-letter file which records earlier runs wrote there. Its errors
// are usage errors.
func openResumption(ctx context.Context, r *Resume, config *omnibus.Config, letters string) (*resumption, error) {
	name := ""
	if named, ok := config.Partitioner.(fmt.Stringer); ok {
		name = named.String()
	}
	hash, ok := hashes[name]
	switch {
	case !ok:
		return nil, fmt.Errorf("--resume needs a partitioner that puts a record in the same partition each time, and %s does not", name)
	case config.Acks != omnibus.AcksAll || config.DisableIdempotence:
		return nil, errors.New("--resume needs acks=all and enable.idempotence=true, by which brokers recognize what they have")
	}
	r.Work.Options["partitioner.class"] = name
	requestSize := javaNumber(*config, bookmark.RequestSize)
	r.Work.Options[bookmark.RequestSize] = strconv.Itoa(requestSize)
	mark, err := bookmark.Open(ctx, r.Path, r.Work)
	if follow := r.Work.Follow; follow != nil && errors.Is(err, fs.ErrNotExist) { // and no rotated file has unsent lines
		if err := tail.Await(ctx, r.Work.Files[0], follow.Tell); err != nil {
			return nil, err
		}
		mark, err = bookmark.Open(ctx, r.Path, r.Work)
	}
	if err != nil {
		return nil, err
	}
	r.mark = mark
	resumed := &resumption{
		mark: mark, finished: mark.Finished(), complete: mark.Complete(), rule: partitioner.Stored{Scheme: hash, IgnoreKeys: config.IgnoreKeys}, goesOn: r.goesOn,
		half: func() uint64 { return r.half() },
	}
	if kept, err := strconv.Atoi(mark.Option(bookmark.RequestSize)); err == nil && kept != requestSize {
		config.MaxRequestBytes, resumed.requestSize = kept, requestSize
	}
	if resumed.kept, err = keptRule(mark, resumed.rule); err != nil {
		return nil, errors.Join(err, mark.Close())
	}
	resumed.ledger = resume.NewLedger(mark.Marks(), mark.Save)
	resumed.ledger.Place(resumed.kept, 0)
	if !r.Encoded {
		resumed.ledger.Compare()
	}
	if mark.Begun() && r.Work.Follow == nil { // older letters are about another input or another topic
		if resumed.letters, err = dlq.Origins(letters); err != nil {
			return nil, errors.Join(err, resumed.close())
		}
	}
	return resumed, nil
}

// keptRule returns the partitioning rule for the input, which is the same in each run. It is the rule of the first run, as
// far as the bookmark has it.
func keptRule(mark *bookmark.File, configured partitioner.Stored) (partitioner.Stored, error) {
	rule, class := mark.Partitioner()
	if rule != "" {
		return partitioner.ParseStored(rule)
	}
	configured.Scheme = hashes[class]
	return configured, nil
}

// with returns the context for opening the producer. With it, the producer keeps the ledger.
func (r *resumption) with(ctx context.Context) context.Context {
	if r == nil {
		return ctx
	}
	return resume.WithLedger(ctx, r.ledger)
}

// stopped reports whether the ledger has stopped, so that unfinished records are left to the next run.
func (r *resumption) stopped() bool { return r.ledger.Err() != nil }

// end saves the position that the run reached. It returns an error if another run must follow at once.
func (r *resumption) end(s *Summary) error {
	r.ledger.Close()
	if err := r.ledger.Err(); err != nil {
		if r.goesOn(err) {
			return err
		}
		return nil // the summary reports the error
	}
	if s.Unknown > 0 {
		return nil
	}
	return r.mark.End(s.Complete, r.half())
}

// close closes the bookmark, so that another run can open it.
func (r *resumption) close() error {
	if r.endLooks != nil {
		r.endLooks()
	}
	r.ledger.Close()
	return r.mark.Close()
}

// goOn finds the records that are in the log already and removes them from the source. The error carries the exit code.
func (j *job) goOn(ctx context.Context, r *Resume) error {
	err := j.findPosition(ctx, r, time.Duration(javaNumber(j.config, "max.block.ms"))*time.Millisecond)
	switch {
	case err != nil && cli.Interrupted(ctx):
		return &cli.ExitError{Code: cli.ExitInterrupted}
	case err != nil && !j.resumption.mark.Begun():
		return cli.Fatal(fmt.Errorf("--resume: %w; nothing was sent; a file can also be sent without --resume", err))
	case err != nil:
		return cli.Fatal(fmt.Errorf("--resume: %w; %s", err, bookmark.Advice(r.Path)))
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
	case j.resumption.mark.Completes():
		fmt.Fprintf(j.factory.IO.Err, "omnibus: of the last record only the beginning was there when it was sent: it is sent again, whole\n")
	case j.resumption.finished && !j.flags.Quiet:
		fmt.Fprintf(j.factory.IO.Err, "omnibus: the input was sent, and nothing was added since; %s\n", bookmark.Advice(r.Path))
	}
	return nil
}

// findPosition reads from the log which records it has, and retries until the cluster answers. It prints a message each
// time that patience runs out.
func (j *job) findPosition(ctx context.Context, r *Resume, patience time.Duration) error {
	for {
		bounded, cancel := context.WithTimeout(ctx, patience)
		left, _, err := j.resumption.ledger.Topic(j.topic).Recover(bounded)
		away := bounded.Err() != nil && ctx.Err() == nil
		cancel()
		doubt, inDoubt := errors.AsType[*resume.DoubtError](err)
		switch {
		case err == nil:
			r.left, j.resumption.left = left, left
			j.leaveOut(r, left)
			return nil
		case inDoubt:
			if err := j.settleDoubt(r, doubt); err != nil {
				return err
			}
			continue
		case !away:
			return err
		}
		fmt.Fprintf(j.factory.IO.Err, "omnibus: still waiting for the cluster: %v\n", err)
	}
}

// leaveOut makes the source return only the records that are left to send.
func (j *job) leaveOut(r *Resume, left *resume.Cursor) {
	if j.resumption.complete {
		left.AllNew()
	}
	j.source.SkipTo(left.Begin())
	rest := &unfinished{Source: j.source, resumption: j.resumption, keep: j.keepNamed, differs: func(partition int32, position uint64) { j.differs(r, partition, position) }}
	if j.follows() {
		rest.handed = &handed{last: make(map[int32]uint64)}
		j.resumption.mark.Open(rest.handed.open)
	}
	if j.source = rest; j.atHand != nil {
		rest.atHand, j.atHand = j.atHand, rest.AtHand
	}
}

// endWithLedger waits for all outcomes, as finish does. If the ledger stops before that, it closes the producer at once and
// returns true.
func (j *job) endWithLedger(ctx context.Context, accepted uint64) bool {
	ctx, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	j.resumption.ledger.OnStop(stop)
	if j.producer.Flush(ctx) == nil || !j.resumption.stopped() {
		return false
	}
	if err := j.resumption.ledger.Err(); !j.resumption.goesOn(err) {
		j.errors.always(fmt.Sprintf("stopped: %v; what has no outcome is left to the next run of the same command", err))
	}
	j.producer.Shutdown(ctx)
	last, cancelLast := context.WithTimeout(context.WithoutCancel(ctx), lastOutcomes)
	defer cancelLast()
	j.tally.await(last, accepted)
	return true
}

// keepNamed sets the topic of a letter's record, and writes the letter to the dead-letter file.
func (j *job) keepNamed(letter *envelope.Failure) {
	letter.Record.Topic = j.topic
	j.keep(letter)
	j.letters.Flush()
}

// noteRefusal notes in the ledger that the producer did not accept a record. The caller must call the returned function
// after it has written the record's letter.
func (j *job) noteRefusal(ctx context.Context, r *omnibus.Record, tooLarge bool) (kept func()) {
	partition, _ := r.Partition.Explicit()
	position := r.Tag
	open := tooLarge && j.producer.Flush(ctx) != nil
	if !j.resumption.left.Refuse(partition, position, tooLarge, open) {
		return func() {} // the run ends, and the next one reads the record again
	}
	return func() {
		j.letters.Flush()
		j.resumption.ledger.Kept(position)
		j.resumption.ledger.Sync() // before the partition's next record takes the sequence number of this one
	}
}

// letterKept notes in the ledger that a record refused by the broker was written to the dead-letter file, or reported.
func (j *job) letterKept(err error) {
	if record, ok := errors.AsType[*omnibus.RecordError](err); ok {
		j.letters.Flush()
		j.resumption.ledger.Kept(record.Tag)
	}
}

// left counts a record that is left to the next run.
func (t *topicTally) left(err error) {
	if omnibus.NotWritten(err) {
		t.job.tally.notWritten.Add(1)
	} else {
		t.job.tally.unknown.Add(1)
	}
}

// unfinished is the part of a source that is left to send.
type unfinished struct {
	Source
	*resumption
	atHand  func(yield func(*omnibus.Record) bool) // atHand of the source, or nil
	keep    func(*envelope.Failure)
	differs func(partition int32, position uint64) // called when the log has another record at this position
	handed  *handed                                // nil unless the file is followed
	passed  uint64
}

// Next returns the next record that is not in the log. Its partition is the same in every run.
func (u *unfinished) Next(ctx context.Context) (*omnibus.Record, error) {
	for {
		record, err := u.Source.Next(ctx)
		if err != nil {
			return nil, err
		}
		partition := u.partitionOf(record)
		if u.allOpen(partition) || !u.finished(partition, record) {
			record.Partition = omnibus.At(partition)
			return record, nil
		}
	}
}

// AtHand yields the records that the source has already read and that are not in the log.
func (u *unfinished) AtHand(yield func(*omnibus.Record) bool) {
	var given omnibus.Partition // the same for all of these records, or unset
	first := true
	u.atHand(func(record *omnibus.Record) bool {
		if first {
			first, given = false, record.Partition
		}
		record.Partition = given
		partition := u.partitionOf(record)
		if !u.allOpen(partition) && u.finished(partition, record) {
			return true
		}
		record.Partition = omnibus.At(partition)
		return yield(record)
	})
}

// allOpen reports whether all further records of the partition must be sent, so that finished need not be called.
func (u *unfinished) allOpen(partition int32) bool {
	return u.handed == nil && u.left.Passed(partition)
}

// finished reports whether an earlier run finished the record. If that run may have ended before it wrote the record's
// letter, finished writes it now.
func (u *unfinished) finished(partition int32, record *omnibus.Record) bool {
	if u.handed != nil {
		u.handed.note(partition, record.Tag)
	}
	if u.left.Differs(partition, record.Tag, record.Key, record.Value) {
		u.differs(partition, record.Tag)
		if u.stopped() {
			u.passed++
			return true
		}
	}
	finished, refused := u.left.Finished(partition, record.Tag)
	if refused {
		origin := u.Origin(record.Tag)
		u.keep(&envelope.Failure{Record: *record, File: origin.File, Line: origin.Line, Error: "refused in an earlier run", Class: classOther})
		u.ledger.Kept(record.Tag)
	}
	if finished {
		u.passed++
	}
	return finished
}

func (u *unfinished) partitionOf(r *omnibus.Record) int32 {
	if n, ok := r.Partition.Explicit(); ok {
		return n
	}
	return u.left.Partition(r.Key, r.Tag)
}

// Count returns the number of records that Next has returned.
func (u *unfinished) Count() uint64 { return u.Source.Count() - u.passed }
