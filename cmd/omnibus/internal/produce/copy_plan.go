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
	if err := t.openDLQ(); err != nil {
		return cli.UsageError(err)
	}
	if err := t.openTopics(ctx); err != nil {
		return err
	}
	if t.source, err = t.from.Describe(ctx); err != nil {
		return t.sourceError(err)
	}
	if n := t.source.Partitions(); n > tagPartitionCount {
		return cli.UsageError(fmt.Errorf("source %s has %d partitions, and a copy can read at most %d", t.Copy.Topic, n, tagPartitionCount))
	}
	settings, err := readableSettings(ctx, t.from)
	if err != nil {
		return t.sourceError(err)
	}
	tuneForCopy(&t.config, settings)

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
	sourceConfig := t.config
	if t.Copy.From.namesCluster(t.factory) {
		if t.origin, err = t.Copy.From.openCluster(ctx, t.factory); err != nil {
			return err
		}
		sourceConfig = t.origin.Config
	}
	if t.from, err = t.openTopic(sourceConfig, t.Copy.Topic, t.sourceError); err != nil {
		return err
	}
	if t.to, err = t.openTopic(t.config, t.Topic, t.targetError); err != nil {
		return err
	}

	if t.service != nil { // it logs the trouble, also before there is a producer
		t.from.Notify = nil
		t.sourceTrouble = t.from.Trouble
		t.service.Watch(func() service.State { return service.State{SourceErr: t.from.Trouble()} })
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
	topic.Notify = func(err error) { t.errors.printLine("still trying: " + describe(err).Error()) }
	return topic, nil
}

// sourceError says that an error is the source's, and gives it an exit code.
func (t *topicSource) sourceError(err error) error {
	cluster := t.cluster
	if t.origin != nil {
		cluster = t.origin.Cluster
	}
	named := fmt.Errorf("source %s on %s: %w", t.Copy.Topic, cluster, err)
	if errors.Is(err, fetch.ErrMissing) {
		return cli.UsageError(named)
	}
	return cli.Fatal(named)
}

// targetError is sourceError for the target.
func (t *topicSource) targetError(err error) error {
	return cli.Fatal(fmt.Errorf("target %s on %s: %w", t.Topic, t.cluster, err))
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
	if last != nil {
		if t.state, err = t.continueState(last); err != nil {
			return err
		}
	}
	begins := t.state == nil
	if begins {
		if t.state, err = t.newState(ctx); err != nil {
			return err
		}
	}
	if err := t.checkPartitioner(); err != nil {
		return cli.UsageError(err)
	}

	t.growPositions(t.source.Partitions())
	if err := t.positions.track(t.state); err != nil {
		return cli.UsageError(err)
	}
	if err := t.findSpans(ctx); err != nil {
		return t.sourceError(err)
	}
	if begins {
		err = t.prepareTarget(ctx, settings)
	} else {
		err = t.createTargetIfMissing(ctx, settings)
	}
	if err != nil {
		return err
	}

	t.state.Target = t.target.Identity
	t.extendSpansIfFollowed()
	if err := t.checkTargetPartitions(ctx, t.source.Partitions()); err != nil {
		return err
	}

	// A later run would find other offsets for the beginning, and miss the records in between.
	if err := t.positions.save(ctx); err != nil {
		return cli.Fatal(err)
	}
	return nil
}

// newState returns the state of a copy that begins.
func (t *topicSource) newState(ctx context.Context) (*fetch.State, error) {
	partitions := t.source.Partitions()
	var starts []int64
	var err error
	if t.Copy.Since.isSet() {
		starts, err = t.from.OffsetsAt(ctx, partitions, t.Copy.Since.at)
	} else {
		starts, err = t.from.Starts(ctx, partitions)
	}
	if err != nil {
		return nil, t.sourceError(err)
	}

	state := &fetch.State{Source: t.source.Identity, Since: t.Copy.Since.text, KeepsPartitions: t.isTargetMissing() || t.target.Partitions() == partitions}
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

// continueState returns the state with which a run continues after the last one, or nil if the copy begins again.
func (t *topicSource) continueState(last *fetch.State) (*fetch.State, error) {
	if last.Source.Name != t.Copy.Topic || last.Target.Name != t.Topic {
		return nil, cli.UsageError(fmt.Errorf("%s belongs to the copy from %s to %s: choose another folder with --resume=DIR", t.Resume, last.Source.Name, last.Target.Name))
	}
	if since := &t.Copy.Since; since.isSet() && since.text != last.Since {
		return nil, cli.UsageError(fmt.Errorf("--since is %s, but the copy in %s has begun without that: omit the flag to continue it, "+
			"or begin another copy with --resume=DIR", since, t.Resume))
	}

	if t.isTargetMissing() || !t.target.Is(last.Target) {
		if err := t.resolveDoubt("target "+t.Topic, errors.New("it was deleted or recreated, or is on another cluster"), replacedTargetRemedy); err != nil {
			return nil, t.targetError(err)
		}
	}
	if !t.source.Is(last.Source) {
		if err := t.resolveDoubt("source "+t.Copy.Topic, fetch.ErrReplaced, replacedSourceRemedy); err != nil {
			return nil, t.sourceError(err)
		}
		return nil, nil
	}
	if known := len(last.Positions); known > t.source.Partitions() {
		return nil, t.sourceError(fmt.Errorf("a broker knows only %d of its %d partitions: run the copy again", t.source.Partitions(), known))
	}
	return last, nil
}

// resolveDoubt returns nil if the run is to continue although a topic is in doubt: --on-doubt again.
func (t *topicSource) resolveDoubt(topic string, doubt error, remedy string) error {
	if !t.resendsInDoubt() {
		return t.explainDoubt(doubt, remedy)
	}
	t.errors.printLine(fmt.Sprintf("%s: %v: --on-doubt again %s", topic, doubt, remedy))
	return nil
}

// explainDoubt adds to a doubt what the user can do.
func (t *topicSource) explainDoubt(doubt error, remedy string) error {
	if t.Resume == "" {
		return doubt
	}
	return fmt.Errorf("in doubt: %w; a run with --on-doubt again %s; another folder than %s in --resume=DIR begins a new copy", doubt, remedy, t.Resume)
}

func (t *topicSource) resolveTruncation(truncated *fetch.TruncatedError) error {
	return t.resolveDoubt("source "+t.Copy.Topic, truncated, fmt.Sprintf("reads it again from offset %d, which may duplicate records", truncated.From))
}

// checkPartitioner returns an error if records go by their keys, and the partitioner would not keep each key in order.
func (t *topicSource) checkPartitioner() error {
	_, hashes := hashSchemes[partitionerName(&t.config)]
	if t.state.KeepsPartitions || (hashes && !t.config.IgnoreKeys) {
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
	partitions := t.source.Partitions()
	ends, err := t.from.Ends(ctx, partitions)
	if err != nil {
		return err
	}
	if err := t.rewindTruncated(ctx, ends); err != nil {
		return err
	}
	limits := ends
	if t.Copy.Until.isSet() {
		if limits, err = t.from.OffsetsAt(ctx, partitions, t.Copy.Until.at); err != nil {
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
	if !t.Follow {
		return
	}
	for i := range t.spans {
		t.spans[i].End = fetch.NoEnd
	}
	t.total.Store(-1)
}
