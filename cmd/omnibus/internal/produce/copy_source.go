package produce

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/admin"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/connect"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/fetch"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/input"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/losses"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/service"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/topiccopy"
	"github.com/omnibus-kafka/omnibus/internal/health"
)

// fetchMemory is what the responses of the source take, with the garbage that they leave.
const fetchMemory = 40 << 20

// largeRecordRemedy has two parts, because a topic's limit counts compressed bytes, and the producer's does not.
const largeRecordRemedy = "raise the limit with -X max.request.size=BYTES; if the source has the record compressed, add --compression zstd as well"

// topicSource gives the records of a topiccopy.Job to a sink.
type topicSource struct {
	config  topiccopy.Config
	origin  *originFlags
	output  copyOutput
	to      *destination
	ledger  *ledger
	display *display

	originCluster *connect.Target // nil if the source is on the target's cluster
	job           *topiccopy.Job
	sizes         sizeCheck
	badRecords    uint64
	stopWatching  func()
	groups        []topiccopy.GroupResult
}

// open finds out what is left to copy, checks that the targets can take it, and creates the missing ones.
func (t *topicSource) open(ctx context.Context) error {
	if err := t.ledger.openDLQ(); err != nil {
		return err
	}
	if err := t.openJob(ctx); err != nil {
		return err
	}
	tuneForCopy(&t.to.config, t.job.MessageBytesMax())
	if t.config.KeepsCodec {
		t.to.config.Internal.CodecOf = t.job.CodecOf
	}
	t.sizes = newSizeCheck(t.to.config)

	if err := t.output.open(ctx); err != nil {
		return err
	}
	if err := t.job.Plan(ctx); err != nil {
		return err
	}
	return t.output.begin(ctx, t.job)
}

// openJob connects to the source, and finds the topics.
func (t *topicSource) openJob(ctx context.Context) (err error) {
	if err := t.completeConfig(ctx); err != nil {
		return err
	}
	if t.job, err = topiccopy.Open(t.config); err != nil {
		return err
	}

	t.display.watchSource(func() service.State {
		return service.State{
			SourceErr: t.job.Trouble(), ClusterErr: t.job.TargetTrouble(), RegistryErr: t.job.RegistryTrouble(),
			Behind: t.job.Behind(), BehindUnit: health.Records,
		}
	})
	return t.job.Describe(ctx)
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

	c.KeepsCodec = !t.to.hasChosenCodec()
	c.Warn = t.ledger.errors.printLine
	c.Inform = t.display.inform
	c.OnTrouble = t.reportTrouble
	c.OnFailure = func(err error) { t.ledger.errors.printLine(cli.MoveHintToOwnLine("gave up: " + err.Error())) }
	c.Recover = t.to.factory.Recover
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
	if !t.config.DryRun {
		t.stopWatching = t.startWatching(ctx)
	}

	checkSize := t.checkSize
	for !t.ledger.stop.Load() {
		group, err := t.job.Next(ctx, checkSize)
		if bad, isBad := errors.AsType[*topiccopy.BadRecordError](err); isBad {
			t.handleBadRecord(bad)
			continue
		}
		if err != nil { // the end, or that of ctx
			break
		}
		if !t.output.send(ctx, group) {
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

func (t *topicSource) handleBadRecord(bad *topiccopy.BadRecordError) {
	letter := t.ledger.deadLetterOfError(&bad.Record, bad.Err)
	letter.Raw = bad.LacksContent // without its bytes, the record must not look like a tombstone
	if !errors.Is(bad, omnibus.ErrRecordTooLarge) {
		letter.Class = classBadInput
	}

	t.badRecords++
	if !t.ledger.handleBadInput(letter, fmt.Errorf("%s: %w", t.LocationOf(bad.Record.Tag), bad)) {
		t.job.Stop()
		return
	}

	t.output.losses().add(func(l *losses.List) { l.SkippedInput = true })
	t.job.Skip()
}

func (t *topicSource) reportTrouble(err error, isOfSource bool) {
	isListed := isOfSource || !t.display.hasProducer.Load() // see State.ClusterErr
	if !isListed || !t.display.service.HasLog() {
		t.ledger.errors.print(fmt.Errorf("still trying: %w", err))
	}
}

func (t *topicSource) reportLoss(loss fetch.Loss) {
	t.output.losses().add(func(l *losses.List) { l.AddOffsets(loss) })
	t.display.service.OnDataLost(omnibus.DataLoss(loss))
	t.ledger.errors.print(fmt.Errorf("source %s, %w, so their records are lost", loss.Topic, loss))
}

// confirm makes sure that the acknowledged records are in the topics that have the targets' names now. Then it moves the groups.
func (t *topicSource) confirm(ctx context.Context) {
	if t.stopWatching != nil {
		t.stopWatching()
	}

	hasEnded := ctx.Err() == nil && !t.ledger.status.fatal
	if hasEnded && !t.config.DryRun {
		if err := t.job.ConfirmTargets(ctx); err != nil && ctx.Err() == nil {
			t.ledger.fail("gave up: " + err.Error())
			hasEnded = false
		}
	}

	if hasEnded {
		t.groups = t.job.MoveGroups(ctx)
	} else {
		for _, group := range t.config.Groups {
			t.groups = append(t.groups, topiccopy.GroupResult{Group: group, Error: "the copy has not ended"})
		}
	}
	if len(t.job.Failures()) > 0 {
		t.ledger.markFailed()
	}
}

func (t *topicSource) finish(s *Summary) error {
	known := t.output.losses().list()
	s.CopySummary = &CopySummary{
		Source: t.config.SourceTopic, Topics: t.job.Topics(), Unfinished: t.job.Failures(), Groups: t.groups,
		Lost: known.OffsetCount(), Losses: known.Offsets, Registered: t.job.Registered(), isDryRun: t.config.DryRun,
	}
	if patterns := t.config.Topics; len(patterns) > 0 {
		s.Source = strings.Join(patterns, ",")
		s.Topic = cli.Plural(s.Topics, "topic")
		s.hasManyTopics = true
	}

	s.Created = t.job.Created()
	s.journal.isPartial = !s.Complete
	s.status.badInput = s.status.badInput || s.Lost > 0

	// The usual advice after a stop is to correct a line, which a topic does not allow.
	s.stoppedAtBadInput = s.status.stopped
	s.status.stopped = false
	return nil
}

func (t *topicSource) close() {
	if t.job != nil {
		t.job.Close()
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

func (t *topicSource) LocationOf(tag uint64) input.RecordLocation { return t.job.LocationOf(tag) }
func (t *topicSource) Progress() (done, total int64)              { return t.job.Progress() }
func (*topicSource) Warnings() []input.Warning                    { return nil }
func (*topicSource) IsTerminal() bool                             { return false }
