package produce

import (
	"cmp"
	"context"
	"errors"
	"math"
	"strconv"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/connect"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/envelope"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/follow"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/input"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/schema"
)

// bookmarkSource reads files from the position in their bookmark.
type bookmarkSource struct {
	*lineSource
	holder *bookmarkSink // it holds the bookmark
}

func (s *bookmarkSource) open(ctx context.Context) error {
	s.holder.files.OnProgress = s.holder.display.watchFiles()

	if err := s.restore.open(ctx, &input.Sources{Files: s.holder.files.Files}); err != nil {
		return err
	}
	if err := s.holder.openResume(ctx); err != nil {
		return cli.UsageError(err)
	}
	s.lineReader = s.holder.resume.Bookmark
	if err := s.holder.restoreFixedHeaders(); err != nil {
		return cli.UsageError(err)
	}
	if err := s.ledger.openDLQ(); err != nil {
		return err
	}

	s.holder.resume.Watch(ctx)
	return s.openSchemas(ctx)
}

func (s *bookmarkSource) finish(summary *Summary) error { return s.holder.finishResume(summary) }

func (s *bookmarkSource) close() {
	if s.holder.resume != nil {
		s.holder.resume.close()
	}
}

// bookmarkSink sends the records that no earlier run has sent, and saves in a bookmark how far each partition has got.
type bookmarkSink struct {
	*producerSink
	bookmarkConfig
	resume *resumeState // nil until the source is open
}

// bookmarkConfig is what a bookmarkSink needs of the flags.
type bookmarkConfig struct {
	files follow.Config
	// inputFlags has the given flags that affect how files become records.
	inputFlags map[string]string
	// again and isQuiet are --on-doubt again and --quiet.
	again, isQuiet bool
	history        *history
}

// history is what the runs of one command have met, for the summary of the last one.
type history struct {
	doubts  []InDoubtPartition
	missing []follow.Loss
}

func newBookmarkSink(s *producerSink, config bookmarkConfig) *bookmarkSink {
	b := &bookmarkSink{producerSink: s, bookmarkConfig: config}
	b.waitsForCluster = true
	b.ledger.writeDeadLetter = b.keepDeadLetter
	return b
}

// connect turns off the delivery timeout. Records that timed out in an outage would be left to the next run.
func (b *bookmarkSink) connect(ctx context.Context) (*connect.Target, error) {
	return b.to.connectForSending(ctx, connect.Setting{Name: "delivery.timeout.ms", Value: strconv.Itoa(math.MaxInt32), Origin: "--resume"})
}

// open also finds the records that are left to send.
func (b *bookmarkSink) open(ctx context.Context) error {
	if err := schema.UseStore(b.files.Input, b.resume); err != nil {
		return cli.Fatal(err)
	}
	if err := b.openProducer(ctx, b.resume.checkpointer); err != nil {
		return err
	}

	err := b.skipAlreadySent(ctx)
	if err != nil {
		b.producer.Close()
	}
	return err
}

func (b *bookmarkSink) start(ctx, reading context.Context) {
	b.resume.checkpointer.OnStop(b.ledger.abort)
	b.producerSink.start(ctx, reading)
}

func (b *bookmarkSink) send(ctx context.Context, record *omnibus.Record) bool {
	if !record.Timestamp.IsZero() {
		b.noteTimestamp(ctx, record)
		b.resume.markTimestamps()
	}

	given := record.Partition
	if !b.assignPartitionIfUnsent(ctx, record) {
		return true
	}
	if err := b.put(ctx, record); err != nil {
		more := b.handleUnaccepted(ctx, record, err)
		record.Partition = given
		return more
	}
	record.Partition = given // the reader may use the record for the next line
	return !b.isSync || b.awaitOutcome(ctx)
}

// handleUnaccepted takes the place of handleEnqueueError. A record at which the run gives up gets no dead letter, because the next
// run sends it.
func (b *bookmarkSink) handleUnaccepted(ctx context.Context, record *omnibus.Record, err error) bool {
	if !isInvalidRecord(err) {
		b.ledger.giveUpAt(ctx, b.to, record, err)
		return false
	}
	if b.ledger.onBadInput != onBadFail {
		defer b.markRejected(ctx, record, errors.Is(err, omnibus.ErrRecordTooLarge))()
	}
	return b.ledger.skipInvalid(record, err)
}

// keepDeadLetter writes a dead letter at once, because the bookmark may pass its line at any time.
func (b *bookmarkSink) keepDeadLetter(letter *envelope.DeadLetter) {
	place := input.RecordLocation{File: letter.File, Line: letter.Line}
	if b.resume.deadLettered[place] && b.resume.IsReplayed(letter.Record.Tag) {
		return // an earlier run wrote it
	}
	if err := cmp.Or(b.ledger.dlq.Write(letter), b.ledger.dlq.Flush()); err != nil {
		b.resume.checkpointer.Stop(err)
	}
}

func (b *bookmarkSink) drain(ctx context.Context) {
	if !b.flushUntilCheckpointerStops(ctx) {
		b.flushAndClose(ctx)
	}
	b.monitor.shutdown()
}
