package produce

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/admin"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/fetch"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/translate"
	"github.com/omnibus-kafka/omnibus/internal/timestamp"
	"github.com/omnibus-kafka/omnibus/registry"
)

// defaultMessageBytesMax is Kafka's default for max.message.bytes.
const defaultMessageBytesMax = 1048588

func (t *topicSource) isTargetMissing() bool { return t.targetMeta.Partitions() == 0 }

// describeTarget looks up the target, which may be missing.
func (t *topicSource) describeTarget(ctx context.Context) (err error) {
	t.targetMeta, err = t.to.Describe(ctx)
	switch {
	case errors.Is(err, fetch.ErrMissing):
		t.targetMeta = fetch.Metadata{Identity: fetch.Identity{Name: t.targetName}}
	case err != nil:
		return t.targetError(err)
	case t.targetMeta.Is(t.sourceMeta.Identity):
		return cli.UsageError(fmt.Errorf("the topic %s on %s would be copied onto itself: name another TARGET, or the source's cluster with --from-brokers",
			t.targetName, t.run.cluster))
	}
	return nil
}

// inheritedSettings returns those settings of the source with which a missing target is created. source is nil if they are unknown.
func (t *topicSource) inheritedSettings(source map[string]string) (map[string]string, error) {
	if source == nil {
		return nil, cli.UsageError(fmt.Errorf("the target %s does not exist, and the cleanup policy of the source cannot be read: "+
			"create the target, or allow DescribeConfigs on the source", t.targetName))
	}

	inherited := make(map[string]string)
	if policy := source["cleanup.policy"]; policy != "" {
		inherited["cleanup.policy"] = policy
	}
	if messageBytesMax(source) > defaultMessageBytesMax {
		inherited["max.message.bytes"] = source["max.message.bytes"]
	}
	return inherited, nil
}

// createTargetIfMissing creates the target like the source, whose settings are given.
func (t *topicSource) createTargetIfMissing(ctx context.Context, source map[string]string) error {
	if !t.isTargetMissing() {
		return nil
	}
	inherited, err := t.inheritedSettings(source)
	if err != nil {
		return err
	}
	if !t.createsTarget {
		t.run.errors.printTo(t.run.factory.IO.Notes(), fmt.Sprintf("the topic %s would be created with %s", t.targetName, cli.Plural(t.sourceMeta.Partitions(), "partition")))
		return nil
	}

	if t.targetMeta, err = t.to.Create(ctx, t.sourceMeta.Partitions(), inherited); err != nil {
		return t.targetError(err)
	}
	t.created = true
	return nil
}

// checkTargetPartitions returns an error if records keep their partitions, and the target has fewer than the source. Sending them by
// their keys from then on would change the order of keys.
func (t *topicSource) checkTargetPartitions(ctx context.Context, needed int) error {
	if !t.state.KeepsPartitions || t.isTargetMissing() || t.targetMeta.Partitions() >= needed {
		return nil
	}
	now, err := t.to.Describe(ctx)
	if err != nil {
		return t.targetError(err)
	}
	if t.targetMeta = now; now.Partitions() >= needed {
		return nil
	}
	return t.targetError(fmt.Errorf("it has %s, and the source has got more: add them with omnibus topic alter %s --partitions %d, and run the copy again",
		cli.Plural(now.Partitions(), "partition"), t.targetName, needed))
}

// prepareTarget refuses a run that would go wrong from its first records on, and creates a missing target. It checks before it creates,
// as far as the brokers tell in advance which settings a topic would get. source has the source's settings.
func (t *topicSource) prepareTarget(ctx context.Context, source map[string]string) error {
	checked, err := t.checkRetention(ctx, source)
	if err != nil {
		return err
	}
	if err := t.checkFirstSchema(ctx); err != nil {
		return err
	}
	if err := t.createTargetIfMissing(ctx, source); err != nil {
		return err
	}

	if t.created && !checked {
		_, err = t.checkRetention(ctx, source)
	}
	return err
}

// checkRetention returns an error if the target would not keep the oldest records. checked is false if its retention is unknown.
func (t *topicSource) checkRetention(ctx context.Context, source map[string]string) (checked bool, err error) {
	if t.flags.RenewTimestamps {
		return true, nil
	}
	target, err := t.targetSettings(ctx, source)
	if err != nil || target["retention.ms"] == "" {
		return false, err
	}
	return true, t.checkTimestamps(ctx, target)
}

// targetSettings returns the settings that the target has or will get, or nil if they are unknown.
func (t *topicSource) targetSettings(ctx context.Context, source map[string]string) (settings map[string]string, err error) {
	if t.isTargetMissing() {
		if settings, err = t.inheritedSettings(source); err != nil {
			return nil, err
		}
		settings, err = t.to.SettingsIfCreated(ctx, t.sourceMeta.Partitions(), settings)
	} else {
		settings, err = readableSettings(ctx, t.to)
	}
	if err != nil {
		return nil, t.targetError(err)
	}
	return settings, nil
}

// checkTimestamps returns an error if a target with these settings would delete or reject the oldest records.
func (t *topicSource) checkTimestamps(ctx context.Context, target map[string]string) error {
	if target["message.timestamp.type"] == "LogAppendTime" {
		t.run.errors.printLine(fmt.Sprintf("target %s has message.timestamp.type=LogAppendTime, so the records get new timestamps; "+
			"--renew-timestamps says that this is intended", t.targetName))
		return nil
	}

	for _, limit := range []struct {
		age           time.Duration
		setting, verb string
	}{
		{timestamp.Retention(target), "retention.ms", "delete them at once"},
		{admin.MaxTimestampAge(target), admin.AgeSetting, "reject them"},
	} {
		if limit.age == 0 {
			continue
		}
		old, err := t.firstRecordBefore(ctx, time.Now().Add(-limit.age))
		if err != nil {
			return t.sourceError(err)
		}
		if old != nil {
			return cli.UsageError(fmt.Errorf("the source has records from %s, and the target %s would %s (%s=%d): %s",
				old.Timestamp.UTC().Format(time.RFC3339), t.targetName, limit.verb, limit.setting, limit.age.Milliseconds(), t.oldRecordsRemedy(limit.setting)))
		}
	}
	return nil
}

// oldRecordsRemedy says what to do about records that are older than a setting of the target allows.
func (t *topicSource) oldRecordsRemedy(setting string) string {
	if t.continues {
		return "add --renew-timestamps, or give the target a higher " + setting
	}
	return "add --renew-timestamps, leave them out with --since, or give the target a higher " + setting
}

// firstRecordBefore returns a record at the beginning of a span that is older than a time, or nil.
func (t *topicSource) firstRecordBefore(ctx context.Context, cutoff time.Time) (*omnibus.Record, error) {
	offsets, err := t.from.OffsetsAt(ctx, len(t.spans), cutoff)
	if err != nil {
		return nil, err
	}
	spans := slices.Clone(t.spans)
	for i := range spans {
		spans[i].End = min(spans[i].End, offsets[i])
	}

	record, err := t.firstRecord(ctx, spans) // these offsets may have no committed record
	if err != nil || record == nil || record.Timestamp.IsZero() || !record.Timestamp.Before(cutoff) {
		return nil, err
	}
	return record, nil
}

// checkFirstSchema returns an error if the registries cannot translate the first record, for another reason than that record.
func (t *topicSource) checkFirstSchema(ctx context.Context) error {
	// A service that restarts must not wait here for an open transaction while other partitions get records.
	if t.flags.translator == nil || (t.run.Follow && t.continues) {
		return nil
	}
	record, err := t.firstRecord(ctx, t.spans)
	if err != nil {
		return t.sourceError(err)
	}
	if record == nil {
		return nil
	}

	switch err := t.translate(ctx, record); {
	case err == nil, errors.Is(err, translate.ErrBadRecord):
		return nil
	case ctx.Err() != nil:
		return context.Cause(ctx)
	case errors.Is(err, registry.ErrUnreachable):
		return cli.Fatal(err)
	default:
		return cli.UsageError(fmt.Errorf("%s: %w", t.LocationOf(record.Tag), err))
	}
}

// firstRecord returns the first committed record of any of the spans, or nil. It changes no position.
func (t *topicSource) firstRecord(ctx context.Context, spans []fetch.Span) (*omnibus.Record, error) {
	reader := t.from.Read(t.sourceMeta, fetch.ReadOptions{ // the copy itself meets the same losses and truncations
		Spans: spans, OnLoss: func(fetch.Loss) {}, OnTruncation: func(*fetch.TruncatedError) error { return nil }, OnOpenTransaction: t.reportOpenTransaction,
	})
	defer reader.Close()

	for {
		pieces, err := reader.Next(ctx)
		if errors.Is(err, io.EOF) {
			return nil, nil
		}
		if err != nil {
			return nil, err
		}
		for _, piece := range pieces {
			if len(piece.Records) > 0 {
				return t.convert(piece.Records[0]), nil
			}
		}
	}
}
