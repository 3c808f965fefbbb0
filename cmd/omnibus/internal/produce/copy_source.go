package produce

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/admin"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/connect"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/fetch"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/input"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/losses"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/topiccopy"
)

// fetchMemory is what the responses of the source take, with the garbage that they leave.
const fetchMemory = 40 << 20

// largeRecordRemedy has two parts, because a topic's limit counts compressed bytes, and the producer's does not.
const largeRecordRemedy = "raise the limit with -X max.request.size=BYTES; if the source has the record compressed, add --compression zstd as well"

// topicSource gives the records of a topiccopy.Copy to a sink.
type topicSource struct {
	config  topiccopy.Config
	origin  *originFlags
	output  copyOutput
	to      *destination
	ledger  *ledger
	display *display

	originCluster *connect.Target // nil if the source is on the target's cluster
	copy          *topiccopy.Copy
	sizes         sizeCheck
	badRecords    uint64
	stopWatch     func()
}

// open finds out what is left to copy, checks that the target can take it, and creates a missing target.
func (t *topicSource) open(ctx context.Context) (err error) {
	if err := t.ledger.openDLQ(); err != nil {
		return err
	}
	if err := t.completeConfig(ctx); err != nil {
		return err
	}
	if t.copy, err = topiccopy.Open(t.config); err != nil {
		return err
	}
	t.display.watchSource(t.copy.Trouble)

	if err := t.copy.Describe(ctx); err != nil {
		return err
	}
	tuneForCopy(&t.to.config, t.copy.MessageBytesMax())
	t.sizes = newSizeCheck(t.to.config)

	last, err := t.output.lastState(ctx)
	if err != nil {
		return err
	}
	if err := t.copy.Plan(ctx, last); err != nil {
		return err
	}
	return t.output.begin(ctx, t.copy.State())
}

// completeConfig adds the clusters, and what connects the copy to the run.
func (t *topicSource) completeConfig(ctx context.Context) (err error) {
	c := &t.config
	c.Target.Config = t.to.config
	c.Target.Cluster = t.to.cluster
	c.Source.Config = t.to.config
	c.Source.Cluster = t.to.cluster

	if t.origin.namesCluster(t.to.factory) {
		if t.originCluster, err = t.origin.openCluster(ctx, t.to.factory); err != nil {
			return err
		}
		c.Source.Config = t.originCluster.Config
		c.Source.Cluster = t.originCluster.Cluster
	}

	name := partitionerName(&t.to.config)
	scheme, hashes := hashSchemes[name]
	c.Partitioner = topiccopy.Partitioner{Name: cmp.Or(name, "default"), Scheme: scheme, Hashes: hashes && !t.to.config.IgnoreKeys}

	c.Warn = t.ledger.errors.printLine
	c.Inform = t.display.inform
	c.LogsTroubles = t.display.service != nil
	c.OnLoss = t.reportLoss
	return nil
}

// tuneForCopy sets large batches, and lets records of the source's size through, unless the user has set sizes.
func tuneForCopy(config *omnibus.Config, messageBytesMax int64) {
	// The producer compares its limit with an estimate, which is a little above a record's size.
	const estimateMargin = 1 << 10

	config.DisableTopicCreation = true // a deleted target would come back without its records and its settings
	tuneForLargeFiles(config)
	needed := min(messageBytesMax+estimateMargin, admin.IntSetting(*config, "buffer.memory"))
	if config.MaxRequestBytes == 0 && needed > admin.IntSetting(*config, "max.request.size") {
		config.MaxRequestBytes = int(needed)
	}
}

func (t *topicSource) read(ctx context.Context) {
	if !t.config.DryRun { // it outlasts the reading, because records for a deleted topic would wait for their timeout
		t.stopWatch = startWatch(context.WithoutCancel(ctx), t.to.factory, t.ledger, t.copy.AwaitTargetLoss)
	}

	checkSize := t.checkSize
	for !t.ledger.stop.Load() {
		records, err := t.copy.Next(ctx, checkSize)
		if err != nil && t.handleReadError(ctx, err) {
			continue
		}
		if err != nil {
			break
		}
		if !t.output.send(ctx, records) {
			return
		}
	}
	t.output.end()
}

func (t *topicSource) checkSize(record *omnibus.Record) error {
	if err := t.sizes.check(record); err != nil {
		return fmt.Errorf("%w: %s", err, largeRecordRemedy)
	}
	return nil
}

// handleReadError reports whether to continue.
func (t *topicSource) handleReadError(ctx context.Context, err error) bool {
	failed, isOfRecord := errors.AsType[*topiccopy.RecordError](err)
	switch {
	case errors.Is(err, io.EOF) && !isOfRecord, ctx.Err() != nil:
	case !isOfRecord:
		t.ledger.fail("gave up: " + err.Error())
	case !failed.IsBadInput:
		t.ledger.failAt(failed.Record.Tag, err.Error())
	default:
		return t.handleBadRecord(failed)
	}
	return false
}

func (t *topicSource) handleBadRecord(bad *topiccopy.RecordError) bool {
	letter := t.ledger.deadLetterOfError(&bad.Record, bad.Err)
	letter.Raw = bad.LacksContent // without its bytes, the record must not look like a tombstone
	if !errors.Is(bad, omnibus.ErrRecordTooLarge) {
		letter.Class = classBadInput
	}

	t.badRecords++
	if !t.ledger.handleBadInput(letter, fmt.Errorf("%s: %w", t.LocationOf(bad.Record.Tag), bad)) {
		return false
	}

	t.output.losses().add(func(l *losses.List) { l.SkippedInput = true })
	t.copy.Skip()
	return true
}

func (t *topicSource) reportLoss(loss fetch.Loss) {
	topic := t.config.Source.Topic
	t.output.losses().add(func(l *losses.List) { l.AddOffsets(loss) })
	t.display.service.OnDataLost(omnibus.DataLoss{Topic: topic, Partition: loss.Partition, FromOffset: loss.FromOffset, ToOffset: loss.ToOffset})
	t.ledger.errors.print(fmt.Errorf("source %s, partition %d: the offsets %d to %d were deleted before they were read, so their records are lost",
		topic, loss.Partition, loss.FromOffset, loss.ToOffset))
}

// confirm makes sure that the acknowledged records are in the topic that has the target's name now.
func (t *topicSource) confirm(ctx context.Context) {
	if t.stopWatch == nil {
		return
	}
	t.stopWatch()

	if ctx.Err() != nil || t.ledger.status.fatal {
		return
	}
	if err := t.copy.ConfirmTarget(ctx); err != nil && ctx.Err() == nil {
		t.ledger.fail("gave up: " + err.Error())
	}
}

// CopySummary is the part of a summary that only a copy has.
type CopySummary struct {
	// Source is the name of the topic that was read.
	Source string `json:"source"`
	// Lost is the number of offsets that were deleted before they were read. Losses has their ranges.
	Lost   int64        `json:"lost"`
	Losses []fetch.Loss `json:"losses,omitempty"`
	// Registered has the subject of each schema that was added to the target's registry.
	Registered []string `json:"registered,omitempty"`

	stoppedAtBadInput bool
}

func (t *topicSource) finish(s *Summary) error {
	known := t.output.losses().list()
	s.CopySummary = &CopySummary{Source: t.config.Source.Topic, Lost: known.OffsetCount(), Losses: known.Offsets, Registered: t.copy.Registered()}
	s.journal.isPartial = !s.Complete
	s.status.badInput = s.status.badInput || s.Lost > 0
	if t.copy.HasCreatedTarget() {
		s.Created = []string{t.to.topic}
	}

	// The usual advice after a stop is to correct a line, which a topic does not allow.
	s.stoppedAtBadInput = s.status.stopped
	s.status.stopped = false
	return nil
}

func (t *topicSource) close() {
	if t.copy != nil {
		t.copy.Close()
	}
	if t.originCluster == nil {
		return
	}
	if err := t.originCluster.Close(); err != nil {
		t.ledger.errors.printLine(err.Error())
	}
}

// Count implements inputState, like the methods that follow.
func (t *topicSource) Count() uint64 { return t.output.count() + t.badRecords }

func (t *topicSource) LocationOf(tag uint64) input.RecordLocation { return t.copy.LocationOf(tag) }
func (t *topicSource) Progress() (done, total int64)              { return t.copy.Progress() }
func (*topicSource) Warnings() []input.Warning                    { return nil }
func (*topicSource) IsTerminal() bool                             { return false }
