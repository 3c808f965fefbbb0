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
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/input"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/schema"
)

// bookmarkSource reads files from the position in their bookmark.
type bookmarkSource struct {
	*lineSource
	to *bookmarkSink // it holds the bookmark
}

func newBookmarkSource(to *bookmarkSink) *bookmarkSource {
	s := &bookmarkSource{lineSource: newLineSource(to.run), to: to}
	s.needsWholeFiles = true
	return s
}

func (s *bookmarkSource) open(ctx context.Context) error {
	if err := s.to.openResume(ctx, &s.config); err != nil {
		return cli.UsageError(err)
	}
	s.lineReader = s.to.resume.Bookmark
	if err := s.to.restoreFixedHeaders(); err != nil {
		return cli.UsageError(err)
	}
	if err := s.openDLQ(); err != nil {
		return cli.UsageError(err)
	}

	s.to.resume.Watch(ctx)
	return s.openSchemas(ctx)
}

func (s *bookmarkSource) finish(summary *Summary) error { return s.to.finishResume(summary) }

func (s *bookmarkSource) close() {
	if s.to.resume != nil {
		s.to.resume.close()
	}
}

// bookmarkSink sends the records that no earlier run has sent, and saves in a bookmark how far each partition has got.
type bookmarkSink struct {
	*producerSink
	resume *resumeState // nil until the source is open
}

func newBookmarkSink(r *run) *bookmarkSink {
	b := &bookmarkSink{producerSink: newProducerSink(r)}
	b.waitsForCluster = true
	return b
}

// connect turns off the delivery timeout. Records that timed out in an outage would be left to the next run.
func (b *bookmarkSink) connect(ctx context.Context) (*connect.Target, error) {
	b.settings = append(b.settings, connect.Setting{Name: "delivery.timeout.ms", Value: strconv.Itoa(math.MaxInt32), Origin: "--resume"})
	return b.producerSink.connect(ctx)
}

// open also finds the records that are left to send.
func (b *bookmarkSink) open(ctx context.Context) error {
	if err := schema.UseStore(&b.Input, b.resume); err != nil {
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
	b.resume.checkpointer.OnStop(b.abort)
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
	return !b.Flags.Sync || b.awaitOutcome(ctx)
}

// handleUnaccepted takes the place of handleEnqueueError. A record at which the run gives up gets no dead letter, because the next
// run sends it.
func (b *bookmarkSink) handleUnaccepted(ctx context.Context, record *omnibus.Record, err error) bool {
	if !isInvalidRecord(err) {
		b.giveUpAt(ctx, record, err)
		return false
	}
	if b.Flags.OnBadInput != onBadFail {
		defer b.markRejected(ctx, record, errors.Is(err, omnibus.ErrRecordTooLarge))()
	}
	return b.skipInvalid(record, err)
}

// writeDeadLetter writes a dead letter at once, because the bookmark may pass its line at any time.
func (b *bookmarkSink) writeDeadLetter(letter *envelope.DeadLetter) {
	place := input.RecordLocation{File: letter.File, Line: letter.Line}
	if b.resume.deadLettered[place] && b.resume.IsReplayed(letter.Record.Tag) {
		return // an earlier run wrote it
	}
	if err := cmp.Or(b.dlq.Write(letter), b.dlq.Flush()); err != nil {
		b.resume.checkpointer.Stop(err)
	}
}

func (b *bookmarkSink) drain(ctx context.Context) {
	if !b.flushUntilCheckpointerStops(ctx) {
		b.flushAndClose(ctx)
	}
	b.monitor.shutdown()
}
