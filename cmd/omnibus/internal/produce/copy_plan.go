package produce

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/admin"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/fetch"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/service"
)

// open finds out what is left to copy, checks that the target can take it, and creates a missing target.
func (t *topicSource) open(ctx context.Context) (err error) {
	if err := t.run.openDLQ(); err != nil {
		return cli.UsageError(err)
	}
	if err := t.openTopics(ctx); err != nil {
		return err
	}
	if t.sourceMeta, err = t.from.Describe(ctx); err != nil {
		return t.sourceError(err)
	}
	if n := t.sourceMeta.Partitions(); n > tagPartitionCount {
		return cli.UsageError(fmt.Errorf("source %s has %d partitions, and a copy can read at most %d", t.sourceName, n, tagPartitionCount))
	}
	settings, err := readableSettings(ctx, t.from)
	if err != nil {
		return t.sourceError(err)
	}
	tuneForCopy(&t.run.config, settings)
	t.sizes = newSizeCheck(t.run.config)

	last, err := t.positions.restore(ctx)
	if err != nil {
		return err
	}
	if err := t.plan(ctx, last, settings); err != nil {
		t.positions.abandon()
		return err
	}
	return nil
}

// openTopics opens both topics, without a request.
func (t *topicSource) openTopics(ctx context.Context) (err error) {
	sourceConfig := t.run.config
	if t.flags.From.namesCluster(t.run.factory) {
		if t.origin, err = t.flags.From.openCluster(ctx, t.run.factory); err != nil {
			return err
		}
		sourceConfig = t.origin.Config
	}
	if t.from, err = t.openTopic(sourceConfig, t.sourceName, t.sourceError); err != nil {
		return err
	}
	if t.to, err = t.openTopic(t.run.config, t.targetName, t.targetError); err != nil {
		return err
	}

	if t.run.service != nil { // it logs the trouble, also before there is a producer
		t.from.Notify = nil
		t.run.sourceTrouble = t.from.Trouble
		t.run.service.Watch(func() service.State { return service.State{SourceErr: t.from.Trouble()} })
	}
	return nil
}

func (t *topicSource) openTopic(config omnibus.Config, name string, describe func(error) error) (*fetch.Topic, error) {
	topic, err := fetch.Open(config, name)
	if err != nil {
		return nil, err
	}
	if !t.waitsForClusters {
		topic.Patience = max(time.Duration(admin.IntSetting(config, "max.block.ms")), 1) * time.Millisecond
	}
	topic.Notify = func(err error) { t.run.errors.printLine("still trying: " + describe(err).Error()) }
	return topic, nil
}

// sourceError says that an error is the source's, and gives it an exit code.
func (t *topicSource) sourceError(err error) error {
	cluster := t.run.cluster
	if t.origin != nil {
		cluster = t.origin.Cluster
	}
	named := fmt.Errorf("source %s on %s: %w", t.sourceName, cluster, err)
	if errors.Is(err, fetch.ErrMissing) {
		return cli.UsageError(named)
	}
	return cli.Fatal(named)
}

// targetError is sourceError for the target.
func (t *topicSource) targetError(err error) error {
	return cli.Fatal(fmt.Errorf("target %s on %s: %w", t.targetName, t.run.cluster, err))
}

// readableSettings returns a topic's settings, or nil if the user may not read them.
func readableSettings(ctx context.Context, topic *fetch.Topic) (map[string]string, error) {
	settings, err := topic.Settings(ctx)
	if errors.Is(err, kerr.TopicAuthorizationFailed) {
		return nil, nil
	}
	return settings, err
}

// tuneForCopy sets large batches, and lets records of the source's size through, unless the user has set sizes.
func tuneForCopy(config *omnibus.Config, source map[string]string) {
	// The producer compares its limit with an estimate, which is a little above a record's size.
	const estimateMargin = 1 << 10

	tuneForLargeFiles(config)
	needed := min(messageBytesMax(source)+estimateMargin, admin.IntSetting(*config, "buffer.memory"))
	if config.MaxRequestBytes == 0 && needed > admin.IntSetting(*config, "max.request.size") {
		config.MaxRequestBytes = int(needed)
	}
}

// messageBytesMax returns the size limit in a topic's settings, or 0.
func messageBytesMax(settings map[string]string) int64 {
	limit, _ := strconv.ParseInt(settings["max.message.bytes"], 10, 64)
	return limit
}

// plan sets the state and the spans. last is the state of the last run, or nil. settings are the source's.
func (t *topicSource) plan(ctx context.Context, last *fetch.State, settings map[string]string) (err error) {
	if err := t.describeTarget(ctx); err != nil {
		return err
	}
	t.continues = last != nil
	if last == nil {
		t.state, err = t.newState(ctx, t.flags.Since)
	} else {
		t.state, err = t.continueState(ctx, last)
	}
	if err != nil {
		return err
	}
	t.state.Translate = t.flags.translation()
	t.state.RenewsTimestamps = t.flags.RenewTimestamps
	if err := t.checkPartitioner(); err != nil {
		return cli.UsageError(err)
	}

	t.growPositions(t.sourceMeta.Partitions())
	if err := t.positions.track(t.state); err != nil {
		return cli.UsageError(err)
	}
	if err := t.findSpans(ctx); err != nil {
		return t.sourceError(err)
	}
	if err := t.prepareTarget(ctx, settings); err != nil {
		return err
	}

	t.state.Target = t.targetMeta.Identity
	t.extendSpansIfFollowed()
	if err := t.checkTargetPartitions(ctx, t.sourceMeta.Partitions()); err != nil {
		return err
	}

	// A later run would find other offsets for the beginning, and miss the records in between.
	if err := t.positions.save(ctx); err != nil {
		return cli.Fatal(err)
	}
	return nil
}

// newState returns the state of a copy that begins at a time, or else at the source's first records.
func (t *topicSource) newState(ctx context.Context, since timeFlag) (*fetch.State, error) {
	partitions := t.sourceMeta.Partitions()
	var starts []int64
	var err error
	if since.isSet() {
		starts, err = t.from.OffsetsAt(ctx, partitions, since.at)
	} else {
		starts, err = t.from.Starts(ctx, partitions)
	}
	if err != nil {
		return nil, t.sourceError(err)
	}

	state := &fetch.State{Source: t.sourceMeta.Identity, Since: since.text, KeepsPartitions: t.isTargetMissing() || t.targetMeta.Partitions() == partitions}
	for _, offset := range starts {
		state.Positions = append(state.Positions, fetch.Position{Offset: offset, Epoch: fetch.NoEpoch})
	}
	return state, nil
}

// These say what --on-doubt again does.
const (
	replacedSourceRemedy = "copies the source that is there now, from its beginning"
	replacedTargetRemedy = "continues with the records that were not copied yet"
)

// continueState returns the state with which a run continues after the last one.
func (t *topicSource) continueState(ctx context.Context, last *fetch.State) (*fetch.State, error) {
	if last.Source.Name != t.sourceName || last.Target.Name != t.targetName {
		return nil, cli.UsageError(fmt.Errorf("%s belongs to the copy from %s to %s: choose another folder with --resume=DIR", t.run.Resume, last.Source.Name, last.Target.Name))
	}
	if err := t.flags.checkContinues(last); err != nil {
		return nil, cli.UsageError(fmt.Errorf("this run cannot continue the copy in %s: %w", t.run.Resume, err))
	}

	if t.isTargetMissing() || !t.targetMeta.Is(last.Target) {
		if err := t.resolveDoubt("target "+t.targetName, errors.New("it was deleted or recreated, or is on another cluster"), replacedTargetRemedy); err != nil {
			return nil, t.targetError(err)
		}
	}
	if !t.sourceMeta.Is(last.Source) {
		if err := t.resolveDoubt("source "+t.sourceName, fetch.ErrReplaced, replacedSourceRemedy); err != nil {
			return nil, t.sourceError(err)
		}
		return t.restartState(ctx, last)
	}
	if known := len(last.Positions); known > t.sourceMeta.Partitions() {
		return nil, t.sourceError(fmt.Errorf("a broker knows only %d of its %d partitions: run the copy again", t.sourceMeta.Partitions(), known))
	}
	return last, nil
}

// restartState returns the state for a source that has replaced the last one. All of its records are new.
func (t *topicSource) restartState(ctx context.Context, last *fetch.State) (*fetch.State, error) {
	state, err := t.newState(ctx, timeFlag{})
	if err != nil {
		return nil, err
	}
	state.Since = last.Since // so that the same command line stays valid
	return state, nil
}

// resolveDoubt returns nil if the run is to continue although a topic is in doubt: --on-doubt again.
func (t *topicSource) resolveDoubt(topic string, doubt error, remedy string) error {
	if !t.run.resendsInDoubt() {
		return t.explainDoubt(doubt, remedy)
	}
	t.run.errors.printLine(fmt.Sprintf("%s: %v: --on-doubt again %s", topic, doubt, remedy))
	return nil
}

// explainDoubt adds to a doubt what the user can do.
func (t *topicSource) explainDoubt(doubt error, remedy string) error {
	if t.run.Resume == "" {
		return doubt
	}
	return fmt.Errorf("in doubt: %w; a run with --on-doubt again %s; another folder than %s in --resume=DIR begins a new copy", doubt, remedy, t.run.Resume)
}

func (t *topicSource) resolveTruncation(truncated *fetch.TruncatedError) error {
	return t.resolveDoubt("source "+t.sourceName, truncated, fmt.Sprintf("reads it again from offset %d, which may duplicate records", truncated.From))
}

// checkPartitioner returns an error if records go by their keys, and the partitioner would not keep each key in order.
func (t *topicSource) checkPartitioner() error {
	_, hashes := hashSchemes[partitionerName(&t.run.config)]
	if t.state.KeepsPartitions || (hashes && !t.run.config.IgnoreKeys) {
		return nil
	}
	return errors.New("the topics have different numbers of partitions, so records go by their keys: use a partitioner that hashes them, such as the default")
}

// growPositions adds the partitions that the source has got since the copy began. All of their records are new.
func (t *topicSource) growPositions(partitions int) {
	for len(t.state.Positions) < partitions {
		t.state.Positions = append(t.state.Positions, fetch.Position{Epoch: fetch.NoEpoch})
	}
}

// addPartitions is called before records are sent from a source that has at least this many partitions.
func (t *topicSource) addPartitions(ctx context.Context, partitions int) error {
	if partitions <= len(t.state.Positions) {
		return nil
	}
	if err := t.checkTargetPartitions(ctx, partitions); err != nil {
		return err
	}
	t.growPositions(partitions)
	return t.positions.track(t.state)
}

// findSpans sets the spans from the positions to the source's current end, or to --until.
func (t *topicSource) findSpans(ctx context.Context) error {
	partitions := t.sourceMeta.Partitions()
	ends, err := t.from.Ends(ctx, partitions)
	if err != nil {
		return err
	}
	if err := t.rewindTruncated(ctx, ends); err != nil {
		return err
	}
	limits := ends
	if t.flags.Until.isSet() {
		if limits, err = t.from.OffsetsAt(ctx, partitions, t.flags.Until.at); err != nil {
			return err
		}
	}

	for i := range partitions {
		span := fetch.Span{From: t.state.Positions[i], End: min(ends[i], limits[i])}
		t.spans = append(t.spans, span)
		t.total.Add(max(span.End-span.From.Offset, 0))
	}
	return nil
}

// rewindTruncated handles the partitions that end before their positions.
func (t *topicSource) rewindTruncated(ctx context.Context, ends []int64) (err error) {
	var starts []int64
	for i, end := range ends {
		position := &t.state.Positions[i]
		if position.Offset <= end {
			continue
		}
		if starts == nil {
			if starts, err = t.from.Starts(ctx, len(ends)); err != nil {
				return err
			}
		}
		if err := t.resolveTruncation(&fetch.TruncatedError{Partition: int32(i), Offset: position.Offset, From: starts[i]}); err != nil {
			return err
		}
		*position = fetch.Position{Offset: starts[i], Epoch: fetch.NoEpoch}
	}
	return nil
}

func (t *topicSource) extendSpansIfFollowed() {
	if !t.run.Follow {
		return
	}
	for i := range t.spans {
		t.spans[i].End = fetch.NoEnd
	}
	t.total.Store(-1)
}
